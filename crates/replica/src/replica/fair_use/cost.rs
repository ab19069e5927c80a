//! Estimates the cost of a write in microseconds, because it enters the log before its real cost is known. Its user is charged the rest
//! when it is applied.

use chat::{AccountChange, Command, Cost, ImportStep};

use crate::replica::delivery::fanout::FANOUT_CONNECTIONS_MIN;

/// The cost of changing a few rows, in microseconds.
const FEW_ROWS: usize = 4;
/// The cost of storing an idempotency key and deleting the oldest one, in microseconds.
const KEY: usize = 12;
/// The cost of storing an imported membership, in microseconds.
const MEMBERSHIP: usize = 24;
/// The cost of a write that can touch thousands of rows, in microseconds. Most touch few, but hundreds of such writes must not be in flight
/// at once.
const MANY_ROWS: usize = 200;
/// The cost of pushing a message to a connection with a socket write of its own, in microseconds.
const PUSH: usize = 4;
/// The cost of pushing a message to one of many readers, in microseconds. They are served in rounds, so the messages of a busy room share
/// their socket writes.
const PUSH_IN_ROUNDS: usize = 1;
/// The number of bytes that are checked, sent and stored in a microsecond.
const BYTES: usize = 64;

/// Estimates the cost in microseconds of a command whose printed form has `bytes` bytes. For a message, `readers` is the number of
/// this replica's connections that will receive it. For an import, it is the number of accounts that are online.
pub fn estimate(command: &Command, bytes: usize, readers: u32) -> u32 {
    let more = match command {
        Command::Send { context, .. } => {
            // Each name may turn out to be a room, whose members are then looked for.
            let mentions = MANY_ROWS * context.mentions.names();
            let followers = if context.replies_to.is_some() { MANY_ROWS } else { 0 };
            let questions = MANY_ROWS * context.on_call.len();
            message_pushes(readers.saturating_sub(1) as usize) + mentions + followers + questions
        }
        Command::Change { change, .. } => match change.cost() {
            Cost::Flat(_) => MANY_ROWS,
            Cost::PerRow(rows) => MANY_ROWS.max(FEW_ROWS * rows),
        },
        Command::Delete { .. } | Command::Ticket { .. } | Command::Redeem(_) | Command::Company(_) => MANY_ROWS,
        Command::Operator { change: AccountChange::Close | AccountChange::CloseById(_), .. } => MANY_ROWS,
        Command::Erase { ids, .. } => ids.as_slice().len(),
        Command::OperatorErase(erasure) => FEW_ROWS * erasure.ids().len(),
        // These are written in batches like a `send`. A higher estimate would leave the log waiting for round trips.
        Command::Import(record) if matches!(record.step, ImportStep::Message(_)) => 0,
        // The room's members get an event, but few people are online before their team is imported.
        Command::Import(record) if matches!(record.step, ImportStep::Member { .. }) => {
            MANY_ROWS.min(MEMBERSHIP + event_pushes(readers as usize))
        }
        Command::Import(record) => FEW_ROWS * record.step.rows() as usize,
        Command::Mark { marks, reads } => marks.len() + reads.len(),
        Command::Paging(entry) => MANY_ROWS + FEW_ROWS * entry.rows(),
        _ => 0,
    };
    u32::try_from(FEW_ROWS + bytes / BYTES + command.key().map_or(0, |_| KEY) + more).unwrap_or(u32::MAX)
}

/// Estimates the work of pushing a message to this many connections, in microseconds. More connections never cost less.
///
/// The connections can be at several replicas, each of which uses rounds only if it has many of them. However they are spread, the
/// estimate covers the work of the busiest replica.
pub fn message_pushes(readers: usize) -> usize {
    (PUSH * readers.min(FANOUT_CONNECTIONS_MIN)).max(PUSH_IN_ROUNDS * readers)
}

/// Estimates the work of pushing an event to this many connections, in microseconds. There is no discount for many readers: with one, a
/// flood of reactions in a large room makes other users wait twice as long.
pub fn event_pushes(readers: usize) -> usize {
    PUSH * readers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_costs_more_for_its_length_its_readers_and_the_messages_that_it_erases() {
        let cost = |line, bytes, readers| estimate(&Command::parse(line).expect(line), bytes, readers) as usize;
        let send = "ann#2|5|#ops|hi";
        assert_eq!(cost(send, 0, 1), FEW_ROWS);
        assert_eq!(cost(send, 10 * BYTES, 1), FEW_ROWS + 10);
        assert_eq!(cost(send, 0, 11), FEW_ROWS + 10 * PUSH);
        assert_eq!(cost(send, 0, 1_001), FEW_ROWS + 1_000 * PUSH_IN_ROUNDS);
        assert_eq!(cost("ann#2|8|70,71,77", 0, 0), FEW_ROWS + 3);
    }

    #[test]
    fn an_action_on_several_incidents_costs_as_much_as_one_on_each() {
        let cost = |line| estimate(&Command::parse(line).expect(line), 0, 0) as usize;
        assert_eq!(["ann#2|38|72", "ann#2|38|72,75,80"].map(cost), [FEW_ROWS + MANY_ROWS, FEW_ROWS + 3 * MANY_ROWS]);
        for answer in ["ann#2|36|72,75,80|4h|flaps", "ann#2|36|72,75,80|90|seen"] {
            assert_eq!(cost(answer), FEW_ROWS + 3 * MANY_ROWS, "{answer}");
        }
    }

    #[test]
    fn an_imported_membership_is_cheap_only_while_few_people_are_online() {
        let [room, account] = ["#ops", "ann"].map(chat::Name::from_stored);
        let step = ImportStep::Member { room, account };
        let command = Command::Import(Box::new(chat::ImportRecord { import: chat::ImportId(1), number: 2, step }));
        let costs = [0, 3, 5_000].map(|online| estimate(&command, 0, online) as usize - FEW_ROWS);
        assert_eq!(costs, [MEMBERSHIP, MEMBERSHIP + 3 * PUSH, MANY_ROWS]);
    }

    #[test]
    fn a_thinly_spread_room_is_charged_for_a_replica_that_uses_no_rounds() {
        for local_readers in 0..FANOUT_CONNECTIONS_MIN {
            assert!(message_pushes(5 * local_readers) >= PUSH * local_readers);
        }
    }

    #[test]
    fn a_larger_room_never_costs_less() {
        assert!((0..2_000).map(message_pushes).is_sorted());
    }

    #[test]
    fn each_mention_is_charged_for_the_team_that_it_may_reach() {
        let mut send = Command::parse("ann#2|5|#ops|@dev @qa").expect("a command");
        let Command::Send { context, .. } = &mut send else { panic!("{send:?}") };
        context.mentions = chat::Mentions::of("@dev @qa");
        assert_eq!(estimate(&send, 0, 1) as usize, FEW_ROWS + 2 * MANY_ROWS);
    }
}
