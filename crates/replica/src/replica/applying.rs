//! Applies entries to the state, and collects the results that the replica needs. It runs on whichever thread holds the state.

use std::time::Duration;

use chat::{Effect, Storage};
use plainsong_consensus::{Boot, Checkpoint, Entry, Index, Member};

use super::events::{ProposalResult, StateEvent};
use crate::machine::{self, Applied, ErrorOf, MachineStorage, audit};

/// Applies `entries` to `state`. Returns their effects on clients, the state digests to compare with other replicas, and the outcomes of
/// the writes that this process proposed. `me` identifies this process. `lap` is called after each entry, and returns how long that entry
/// took.
pub fn apply<S: MachineStorage>(
    state: &mut S,
    me: (Member, Boot),
    entries: &[Entry],
    mut lap: impl FnMut(&S, &Entry, &Applied) -> Duration,
) -> Result<StateEvent, ErrorOf<S>> {
    let count = entries.len();
    let mut own = Vec::with_capacity(count);
    let mut effects = Vec::with_capacity(count);
    let mut checkpoints = Vec::new();
    for entry in entries {
        let index = entry.index;
        let before = effects.len();
        let applied = machine::apply(state, entry, &mut effects)?;
        let took = lap(state, entry, &applied);
        if index.0.is_multiple_of(audit::CHECKPOINT_INTERVAL) {
            checkpoints.push(Checkpoint { index, digest: state.digest() });
        }
        let (origin, outcome) = match applied {
            Applied::Done { origin, outcome } => (origin, Ok(outcome)),
            Applied::Skipped { origin, expected } => (origin, Err(expected)),
            Applied::Nothing => continue,
        };
        if (origin.member, origin.boot) == me {
            let readers = effects[before..].iter().map(|effect| readers(state.chat(), effect)).sum::<Result<_, _>>()?;
            let is_room_message = effects[before..].iter().any(|effect| matches!(effect, Effect::MessagePosted { .. }));
            own.push(ProposalResult { n: origin.n, index, outcome, took, readers, is_room_message });
        }
    }
    let until = entries.last().map_or(Index(0), |entry| entry.index);
    Ok(StateEvent::Applied { until, own, effects, checkpoints })
}

/// Returns the number of members of the room that is notified of `effect`, or 0 if no room is.
fn readers<S: Storage>(state: &S, effect: &Effect) -> Result<u64, S::Error> {
    let room = match effect {
        Effect::MessagePosted { room, .. } => Some(*room),
        Effect::Event(event)
        | Effect::Joined { event, .. }
        | Effect::Left { event, .. }
        | Effect::NotifyRoom { event, .. } => state.account_id(&event.chat)?,
        _ => None,
    };
    Ok(room.map(|id| state.room(id)).transpose()?.flatten().map_or(0, |room| room.members))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::{MapMachine, Origin, payload};
    use crate::replica::testkit::member;
    use plainsong_consensus::{Body, Format, Term};

    /// Every command that notifies a room is charged for its pushes, not only `send`.
    #[test]
    fn each_result_has_its_reader_count_and_duration() {
        let commands = [
            "|1|ann",
            "|1|bob",
            "ann#1|14|#ops",
            "bob#2|14|#ops",
            "ann#1|5|#ops|hi",
            "bob#2|24|5|x",
            "ann#1|23|5|ho",
            "ann#1|5|bob|hi",
        ];
        let entry = |(n, command)| {
            let payload = payload::encode(Origin { member: member(1), boot: Boot(1), n }, command).freeze();
            Entry { index: Index(n), term: Term(1), time: n, body: Body::Command(payload) }
        };
        let mut state = MapMachine::default();
        let entries = (1..).zip(commands).map(entry).collect::<Vec<_>>();
        let Ok(()) = state.allow(Format(2));
        let result = apply(&mut state, (member(1), Boot(1)), &entries, |_, entry, _| Duration::from_micros(entry.time));
        let Ok(StateEvent::Applied { own, .. }) = result else { panic!("{result:?}") };
        assert_eq!(own.iter().map(|own| own.readers).collect::<Vec<_>>(), [0, 0, 1, 2, 2, 2, 2, 0]);
        assert_eq!(own.iter().filter(|own| own.is_room_message).map(|own| own.n).collect::<Vec<_>>(), [5]);
        assert!(own.iter().all(|own| own.took == Duration::from_micros(own.n)));
    }
}
