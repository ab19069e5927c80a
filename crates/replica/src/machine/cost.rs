//! Estimates how many messages an entry affects before it is applied, so that a slow entry is not applied on a thread that serves clients.

use plainsong_consensus::{Body, Entry};

use super::apply::{ErrorOf, MachineStorage};
use super::payload;
use chat::pager::{LeaderEntry, LeaderRecord};
use chat::{AccountChange, AccountId, Command, IdRange, Mentions, Name, Storage};

/// Returns an upper bound for the number of messages that applying `entry` reads, changes or deletes. Its running time does not depend on
/// the size of a mailbox.
pub fn affected_messages_max<S: MachineStorage>(storage: &S, entry: &Entry) -> Result<u64, ErrorOf<S>> {
    let Body::Command(payload) = &entry.body else { return Ok(0) };
    let Some(command) = payload::peek_command(payload) else { return Ok(0) };
    if chat::recipient(command).is_some() {
        // Most entries are a `send`, so avoid parsing those twice.
        return Ok(1);
    }
    Ok(match Command::parse(command) {
        // These affect everything that an account has, or a whole batch of expired messages.
        Some(
            Command::Delete { .. }
            | Command::Operator { change: AccountChange::Close | AccountChange::CloseById(_), .. }
            | Command::Expire(_),
        ) => u64::MAX,
        None | Some(Command::Create { .. } | Command::Forget) => 0,
        // Subscriptions end with their tickets.
        Some(Command::Passwd { .. } | Command::Ticket { .. } | Command::Operator { .. }) => {
            chat::limits::TICKETS_PER_ACCOUNT_MAX as u64
        }
        Some(Command::Redeem(_) | Command::Company(_)) => {
            chat::limits::TICKETS_PER_ACCOUNT_MAX.max(chat::limits::LINK_ROOMS_MAX) as u64
        }
        Some(Command::RevokeLinks | Command::FirstAdminLink(_)) => chat::limits::STORED_LINKS_MAX as u64,
        Some(Command::Send { context, .. }) if context.replies_to.is_some() || !context.on_call.is_empty() => {
            chat::limits::THREAD_WALK_MAX as u64
        }
        Some(Command::Send { to, context, .. }) if !context.mentions.is_empty() => {
            examined_members_max(storage.chat(), &to, &context.mentions)?
        }
        // A message to a room.
        Some(Command::Send { .. }) => 1,
        Some(Command::Import(record)) => record.step.rows().into(),
        Some(Command::Change { change, .. }) => change.cost().rows() as u64,
        Some(Command::Erase { ids, .. }) => ids.as_slice().len() as u64,
        Some(Command::OperatorErase(erasure)) => erasure.ids().len() as u64,
        Some(Command::Ack { principal, ranges, .. }) => marked(storage.chat(), principal.id, &ranges)?,
        Some(Command::ActivityRecord { accounts, .. }) => accounts.len() as u64,
        // It reads the threads of the shift's questions.
        Some(Command::Paging(LeaderEntry { record: LeaderRecord::Handoff(_), .. })) => {
            chat::limits::THREAD_WALK_MAX as u64
        }
        Some(Command::Paging(entry)) => entry.rows() as u64,
        Some(Command::Phone(entry)) => entry.rows() as u64,
        Some(Command::Kept(entry)) => entry.rows() as u64,
        Some(Command::Tell(_)) => chat::limits::SAVED_MAX as u64,
        Some(Command::Pushed(pushed)) => pushed.0.len() as u64,
        Some(Command::ShownPushes(shown)) => shown.pushes.len() as u64,
        Some(Command::Mark { marks, reads }) => {
            let mut sum = reads.len() as u64;
            for (account, ranges) in &marks {
                sum = sum.saturating_add(marked(storage.chat(), *account, ranges)?);
            }
            sum
        }
    })
}

/// Each name can mean a room, for which a message examines at most the members of its own room.
fn examined_members_max<S: Storage>(storage: &S, to: &Name, mentions: &Mentions) -> Result<u64, S::Error> {
    let room = storage.account_id(to)?.map_or(Ok(None), |id| storage.room(id))?;
    let members = room.map_or(1, |room| room.members.saturating_mul(mentions.names() as u64));
    Ok(members.min(chat::limits::TEAM_MEMBERS_EXAMINED_MAX as u64))
}

/// Returns the name of the request that `entry` comes from, for the operator's log.
pub fn request_name(entry: &Entry) -> &'static str {
    let Body::Command(payload) = &entry.body else { return "upkeep" };
    let command = payload::decode(payload).ok().and_then(|proposal| Command::parse(proposal.command));
    command.map_or("unknown", |command| command.name())
}

/// Returns an upper bound for the messages that `ranges` mark as delivered: the number of ids, or of undelivered messages if that is lower.
fn marked<S: Storage>(storage: &S, account: AccountId, ranges: &[IdRange]) -> Result<u64, S::Error> {
    let ids = ranges.iter().map(|range| range.to.0.saturating_sub(range.from.0).saturating_add(1));
    let ids = ids.fold(0, u64::saturating_add);
    // Most marks are of a few ids: then the account is not looked at.
    if ids <= 1 { Ok(ids) } else { Ok(ids.min(storage.undelivered_count(account)?)) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::{MapMachine, Origin, apply};
    use plainsong_consensus::{Boot, Incarnation, Index, Member, ReplicaId, Term};

    #[test]
    fn the_cost_of_an_ack_is_bounded_by_the_mailbox_and_by_its_ranges() {
        let mut machine = MapMachine::default();
        let member = Member { id: ReplicaId(1), incarnation: Incarnation(1) };
        let entry = |n: u64, command: &str| {
            let payload = payload::encode(Origin { member, boot: Boot(1), n }, command).freeze();
            Entry { index: Index(n), term: Term(1), time: n, body: Body::Command(payload) }
        };
        for n in 1..=11 {
            let command = if n == 1 { "|1|bob" } else { "bob#1|5|bob|hi" };
            let Ok(_) = apply(&mut machine, &entry(n, command), &mut Vec::new());
        }
        for (command, expected) in [
            ("|1|ann", 0),
            ("bob#1|@k|5|bob|hi", 1),
            ("bob#1|8|3,4,5", 3),
            ("bob#1|9|9|1-3,5-8", 7),
            ("bob#1|9|999|1-999", 10),
            ("|mark|1:1-999;1:5-5;7:1-999", 11),
            ("bob#1|5|#ops|hi", 1),
            ("bob#1|14|#ops", 1_000),
            ("|mark||1:2:3;4:5:6", 2),
            ("bob#1|4", u64::MAX),
            ("operator|@k|4|bob", u64::MAX),
            ("operator|@k|4|bob|1", u64::MAX),
            ("operator|@k|8|3,4", 2),
            ("operator|erase|bob|3,4,5", 3),
            ("operator|@k|13|bob|$x", 20),
            ("|expire|1|1", u64::MAX),
            ("nonsense", 0),
        ] {
            assert_eq!(affected_messages_max(&machine, &entry(12, command)), Ok(expected), "{command}");
        }
    }
}
