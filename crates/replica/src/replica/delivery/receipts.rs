//! Collects delivery receipts and read marks of many sessions for a moment, and puts them into one command. One receipt
//! for each message would double the log. A *delivery receipt* records that a client has received certain direct messages, and not
//! that a person has read them.
//!
//! A single read mark goes at once. Marks that come soon after it go together: if 300 members of a room read the same
//! line, that causes two entries. Both kinds share a command if both wait.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::{AccountId, Command, IdRange, MessageId, ReadMark};

use crate::session::messages::{SessionId, Slot};

/// How long a delivery receipt waits for others, so that they can share one log entry.
pub const BATCH_DELAY: Duration = Duration::from_millis(5);
/// The shortest time between two commands with read marks, which record how far accounts have read their chats.
pub const READ_MARK_INTERVAL: Duration = Duration::from_millis(25);
/// The most bytes of delivery receipts in one command, in printed form. If there are more, they are proposed without further delay.
pub const RECEIPTS_BYTES_MAX: usize = 32 << 10;
/// The maximum number of messages that the receipts in one command cover, because each replica applies a command in one step.
pub const RECEIPTS_MESSAGES_MAX: usize = 1024;
/// The longest text of an account's id, with its separators.
const ACCOUNT_BYTES: usize = ";9223372036854775807:".len();
/// The longest text of a range, with its separator.
const RANGE_BYTES: usize = ",9223372036854775807-9223372036854775807".len();

/// The longest text of a read mark, with its separators.
const READ_BYTES: usize = ";9223372036854775807:9223372036854775807:9223372036854775807".len();

/// Collects delivery receipts and read marks, so that many of them share one log entry.
#[derive(Debug, Default)]
pub struct Receipts {
    ranges: BTreeMap<AccountId, Vec<IdRange>>,
    /// The newest read mark for each account and chat.
    reads: BTreeMap<(AccountId, AccountId), MessageId>,
    /// An upper bound for the printed size of the collected receipts and marks, in bytes.
    bytes: usize,
    /// An upper bound for the number of messages that the collected receipts and marks cover.
    messages: usize,
    requests: Vec<ReceiptRequest>,
    since: Option<Instant>,
    /// When the collected receipts must be proposed, or `None` if there are none.
    pub due: Option<Instant>,
    /// When a command with read marks was last proposed.
    read_at: Option<Instant>,
}

/// A session's request to record delivery receipts or a read mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReceiptRequest {
    /// The session that made the request.
    pub session: SessionId,
    /// Identifies the request within its session.
    pub slot: Slot,
    /// Whether the session is waiting for the answer.
    pub awaited: bool,
}

/// Delivery receipts that are recorded by one command, and so share a log entry.
#[derive(Debug)]
pub struct ReceiptBatch {
    /// The requests that the command's outcome answers.
    pub requests: Vec<ReceiptRequest>,
    /// The command that records all collected receipts.
    pub command: Command,
    /// When the first of the requests arrived.
    pub arrived: Instant,
}

impl Receipts {
    /// Adds a session's receipts, which cover at most `messages` messages. If they do not fit into one command with those collected before,
    /// returns the earlier ones to be proposed at once.
    #[must_use]
    pub fn add(
        &mut self,
        request: ReceiptRequest,
        account: AccountId,
        ranges: Vec<IdRange>,
        messages: usize,
        now: Instant,
    ) -> Option<ReceiptBatch> {
        let full = self.join(request, ACCOUNT_BYTES + ranges.len() * RANGE_BYTES, messages, now);
        self.flush_by(now + BATCH_DELAY);
        self.ranges.entry(account).or_default().extend(ranges);
        full
    }

    /// Adds a read mark. If it does not fit into one command with what was collected before, returns the earlier receipts and marks to be
    /// proposed at once.
    #[must_use]
    pub fn add_read(&mut self, request: ReceiptRequest, mark: ReadMark, now: Instant) -> Option<ReceiptBatch> {
        let full = self.join(request, READ_BYTES, 1, now);
        self.flush_by(self.read_at.map_or(now, |last| now.max(last + READ_MARK_INTERVAL)));
        let up_to = self.reads.entry((mark.account, mark.chat)).or_default();
        *up_to = mark.up_to.max(*up_to);
        full
    }

    fn join(&mut self, request: ReceiptRequest, bytes: usize, messages: usize, now: Instant) -> Option<ReceiptBatch> {
        let is_full = self.bytes + bytes > RECEIPTS_BYTES_MAX || self.messages + messages > RECEIPTS_MESSAGES_MAX;
        let full = if is_full { self.take(now) } else { None };
        self.bytes += bytes;
        self.messages += messages;
        self.requests.push(request);
        self.since.get_or_insert(now);
        full
    }

    fn flush_by(&mut self, at: Instant) {
        self.due = Some(self.due.map_or(at, |due| due.min(at)));
    }

    /// Takes the collected receipts and read positions as one command for the log, or returns `None` if there are none.
    pub fn take(&mut self, now: Instant) -> Option<ReceiptBatch> {
        let read_at = if self.reads.is_empty() { self.read_at } else { Some(now) };
        let Self { ranges, reads, requests, since, .. } = std::mem::replace(self, Self { read_at, ..Self::default() });
        let reads = reads.into_iter().map(|((account, chat), up_to)| ReadMark { account, chat, up_to });
        let command = Command::Mark { marks: ranges.into_iter().collect(), reads: reads.collect() };
        Some(ReceiptBatch { requests, command, arrived: since? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(session: SessionId, slot: Slot) -> ReceiptRequest {
        ReceiptRequest { session, slot, awaited: false }
    }

    fn range(id: u64) -> IdRange {
        IdRange::new(MessageId(id), MessageId(id))
    }

    #[test]
    fn receipts_of_one_moment_share_a_command_and_none_is_longer_than_a_line_may_be() {
        let mut receipts = Receipts::default();
        let start = Instant::now();
        assert!(receipts.due.is_none() && receipts.take(start).is_none());
        assert!(receipts.add(request(SessionId(1), Slot(1)), AccountId(7), vec![range(9)], 1, start).is_none());
        assert!(
            receipts
                .add(request(SessionId(2), Slot(5)), AccountId(7), vec![range(11)], 1, start + BATCH_DELAY)
                .is_none()
        );
        assert_eq!(receipts.due, Some(start + BATCH_DELAY), "from the first on");
        let many = (0..RECEIPTS_BYTES_MAX / RANGE_BYTES - 1).map(|id| range(2 * id as u64)).collect();
        let full = receipts.add(request(SessionId(3), Slot(1)), AccountId(8), many, 1, start).expect("no room for all");
        assert_eq!(full.requests, [request(SessionId(1), Slot(1)), request(SessionId(2), Slot(5))]);
        assert_eq!(
            full.command,
            Command::Mark { marks: vec![(AccountId(7), vec![range(9), range(11)])], reads: vec![] }
        );
        let rest = receipts.take(start).expect("the third waits");
        assert_eq!(rest.requests, [request(SessionId(3), Slot(1))]);
        assert!(rest.command.to_string().len() <= RECEIPTS_BYTES_MAX);
    }

    #[test]
    fn read_marks_of_one_moment_share_a_command_with_receipts_at_30_bytes_each() {
        let mut receipts = Receipts::default();
        let start = Instant::now();
        let mark = |account, up_to| ReadMark { account: AccountId(account), chat: AccountId(1_234_567), up_to };
        assert!(receipts.add(request(SessionId(1), Slot(1)), AccountId(7), vec![range(9)], 1, start).is_none());
        let before = receipts.take(start).expect("one").command.to_string();
        assert!(receipts.add(request(SessionId(1), Slot(1)), AccountId(7), vec![range(9)], 1, start).is_none());
        for session in 1..=100 {
            for up_to in [99_999_998, 99_999_999, 5] {
                let request = request(SessionId(session), Slot(2));
                let mark = mark(7_000_000 + session, MessageId(up_to));
                assert!(receipts.add_read(request, mark, start).is_none());
            }
        }
        let gathered = receipts.take(start).expect("all of them");
        assert_eq!((gathered.requests.len(), receipts.due), (301, None));
        let Command::Mark { marks, reads } = &gathered.command else { panic!("another command") };
        assert_eq!((marks.len(), reads.len()), (1, 100));
        assert!(reads.iter().all(|mark| mark.up_to == MessageId(99_999_999)), "a mark never moves back");
        let bytes = gathered.command.to_string().len() - before.len();
        assert!(bytes <= 30 * reads.len(), "{bytes}");
    }

    #[test]
    fn read_marks_within_20_ms_take_two_commands_and_the_first_is_sent_at_once() {
        let mut receipts = Receipts::default();
        let start = Instant::now();
        let ms = Duration::from_millis(1);
        for round in 0..5 {
            let start = start + round * 500 * ms;
            let mut commands = 0;
            for step in 0..=60 {
                let now = start + step * ms;
                for session in 0..15 * u64::from(step < 20) {
                    let mark =
                        ReadMark { account: AccountId(session), chat: AccountId(1), up_to: MessageId(step.into()) };
                    assert!(receipts.add_read(request(SessionId(session), Slot(1)), mark, now).is_none());
                    assert!(step > 0 || receipts.due == Some(now), "at once");
                }
                if receipts.due.is_some_and(|due| due <= now) {
                    commands += u32::from(receipts.take(now).is_some());
                }
            }
            assert_eq!((commands, receipts.due), (2, None));
        }
    }

    /// Marking everything that was read during an outage in one command would stall every replica.
    #[test]
    fn a_command_covers_a_bounded_number_of_messages() {
        let mut receipts = Receipts::default();
        let start = Instant::now();
        let range = IdRange::new(MessageId(1), MessageId(9_999));
        let mut add =
            |session| receipts.add(request(SessionId(session), Slot(1)), AccountId(7), vec![range], 512, start);
        assert!(add(1).is_none() && add(2).is_none());
        assert_eq!(add(3).map(|full| full.requests.len()), Some(RECEIPTS_MESSAGES_MAX / 512));
    }
}
