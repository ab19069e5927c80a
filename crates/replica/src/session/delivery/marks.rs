//! Pending delivery receipts, called marks: messages that were shown and are not marked as delivered yet. They wait until the recipient's
//! kernel has acknowledged their bytes, and then until their marks are submitted.
//!
//! A message waits as (end of its line in the output, account, ids). The ids are a range that begins after the message before it:
//! everything of the account in between was shown too, was delivered already, or is not in this mailbox. So neighbouring ranges join,
//! and most messages take 4 bytes: the distances to the one before.

use std::collections::VecDeque;

use chat::{AccountId, IdRange, MessageId};

use crate::session::limits::window::RECEIPTS_BYTES_MAX;
use crate::session::messages::SessionOp;

/// The maximum number of messages that the client's kernel has not acknowledged. At this limit, nothing more is pushed.
pub const UNACKNOWLEDGED_MAX: usize = 512;
/// The maximum number of messages in one request to mark messages as delivered. Without a limit, everything that a
/// client receives while the log is slow would end up in one entry, which each replica must apply in one step.
pub const READY_MAX: usize = UNACKNOWLEDGED_MAX;
/// The maximum number of separate id ranges that a connection tracks.
const RANGES_MAX: usize = 14;

/// The number of messages by which the queue's capacity grows at a time.
const GROWTH: usize = 64;
/// A queue of this capacity is kept when it runs empty.
const KEPT_CAPACITY: usize = GROWTH;

const _: () = {
    let ranges = RANGES_MAX * (size_of::<IdRun>() + size_of::<IdRange>());
    assert!(UNACKNOWLEDGED_MAX * size_of::<IdStep>() + ranges <= RECEIPTS_BYTES_MAX);
};

/// The pending delivery receipts of one connection, in the order of its output.
#[derive(Debug, Default)]
pub struct PendingReceipts {
    /// The messages that wait for the client's kernel, except the first of each run, which is in `runs`.
    waiting: VecDeque<IdStep>,
    runs: VecDeque<IdRun>,
    ready: Vec<(AccountId, IdRange)>,
    /// An upper bound on the number of messages in `ready`.
    ready_messages: usize,
    /// An upper bound on the number of messages in the last submission, which may be given back.
    taken_messages: usize,
    /// The output offset up to which the client's kernel has acknowledged the bytes.
    acknowledged: u64,
}

/// Delivery receipts of one account that are ready to be submitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadyReceipts {
    pub account: AccountId,
    pub ranges: Vec<IdRange>,
    /// An upper bound on the number of messages in `ranges`.
    pub messages: usize,
}

impl ReadyReceipts {
    /// Builds the request that marks these messages as delivered. A large submission counts as awaited even without `is_awaited`, because
    /// the next delivery receipts need the space that it takes.
    pub fn submission(self, is_awaited: bool) -> SessionOp {
        let Self { account, ranges, messages } = self;
        SessionOp::Mark { account, ranges, messages, awaited: is_awaited || messages >= READY_MAX / 2 }
    }
}

/// A waiting message, stored as its distances in output bytes and in ids from the previous one.
#[derive(Clone, Copy, Debug)]
struct IdStep {
    output_bytes: u16,
    ids: u16,
}

/// A run of waiting messages: the first in full, and the number of those that follow it at small distances.
#[derive(Debug)]
struct IdRun {
    account: AccountId,
    /// The output offset at which the first message's line ends.
    end: u64,
    ids: IdRange,
    /// The number of entries of `PendingReceipts::waiting` that belong to this run.
    more: usize,
    /// The end offset and the id of the run's last message.
    last: (u64, MessageId),
}

impl PendingReceipts {
    /// Records a message whose line ends at the output offset `end`. `ids` are marked as delivered once the client's kernel has
    /// acknowledged that offset.
    pub fn shown(&mut self, end: u64, account: AccountId, ids: IdRange) {
        debug_assert!(self.runs.back().is_none_or(|run| run.last.0 < end), "the output only grows");
        if let Some(run) = self.runs.back_mut()
            && run.account == account
            && run.last.1.0.checked_add(1) == Some(ids.from.0)
            && let (Ok(output_bytes), Ok(ids_past)) =
                (u16::try_from(end - run.last.0), u16::try_from(ids.to.0 - run.last.1.0))
        {
            run.last = (end, ids.to);
            run.more += 1;
            if self.waiting.len() == self.waiting.capacity() {
                self.waiting.reserve_exact(GROWTH);
            }
            self.waiting.push_back(IdStep { output_bytes, ids: ids_past });
        } else {
            self.runs.push_back(IdRun { account, end, ids, more: 0, last: (end, ids.to) });
        }
    }

    /// Returns whether one more message may be sent before the client's kernel has to acknowledge some.
    pub fn has_room(&self) -> bool {
        self.room() > 0
    }

    /// Returns how many more messages may be shown before the client's kernel has to acknowledge some.
    #[inline]
    pub fn room(&self) -> usize {
        let ranges = self.runs.len() + self.ready.len();
        if ranges < RANGES_MAX { UNACKNOWLEDGED_MAX.saturating_sub(self.waiting.len() + self.runs.len()) } else { 0 }
    }

    /// Returns the bytes of memory held.
    pub fn held(&self) -> usize {
        self.waiting.capacity() * size_of::<IdStep>()
            + self.runs.capacity() * size_of::<IdRun>()
            + self.ready.capacity() * size_of::<(AccountId, IdRange)>()
    }

    /// Whether sent messages still wait for a TCP acknowledgement from the client's kernel.
    #[inline]
    pub fn wait(&self) -> bool {
        !self.runs.is_empty()
    }

    /// Whether any delivery receipts are ready to be submitted to the log.
    #[inline]
    pub fn has_ready(&self) -> bool {
        !self.ready.is_empty() || self.runs.front().is_some_and(|run| run.end <= self.acknowledged)
    }

    /// Records that the client's kernel has acknowledged the output up to `offset`.
    pub fn acknowledged(&mut self, offset: u64) {
        self.acknowledged = offset;
        self.make_ready();
    }

    fn make_ready(&mut self) {
        while self.ready_messages + self.taken_messages < READY_MAX
            && let Some(run) = self.runs.front_mut()
            && run.end <= self.acknowledged
        {
            let account = run.account;
            let ids = run.ids;
            if run.more > 0 {
                let next = self.waiting.pop_front().expect("so many follow");
                run.end += u64::from(next.output_bytes);
                run.ids = IdRange::new(MessageId(ids.to.0 + 1), MessageId(ids.to.0 + u64::from(next.ids)));
                run.more -= 1;
            } else {
                self.runs.pop_front();
            }
            self.ready_messages += 1;
            self.add_ready(account, ids);
        }
        if self.runs.is_empty() && self.waiting.capacity() > KEPT_CAPACITY {
            self.waiting = VecDeque::new();
            self.runs = VecDeque::new();
        }
    }

    /// Takes back delivery receipts whose submission failed temporarily, so that they are ready again.
    pub fn give_back(&mut self, ReadyReceipts { account, ranges, messages }: ReadyReceipts) {
        self.ready_messages += messages;
        self.taken_messages = 0;
        for ids in ranges {
            self.add_ready(account, ids);
        }
    }

    /// Takes the ready delivery receipts of one account, if there are any. Receipts that were taken earlier cannot be given back after
    /// this.
    pub fn take_ready(&mut self) -> Option<ReadyReceipts> {
        self.taken_messages = 0;
        self.make_ready();
        let (account, _) = *self.ready.first()?;
        let ranges = self.ready.extract_if(.., |(of, _)| *of == account).map(|(_, ids)| ids).collect();
        let messages = self.ready_messages;
        if self.ready.is_empty() {
            self.ready = Vec::new();
            self.ready_messages = 0;
        }
        self.taken_messages = messages;
        Some(ReadyReceipts { account, ranges, messages })
    }

    /// Drops all pending delivery receipts, for the switch to manual mode, where only the client's `ack` request marks messages as
    /// delivered.
    pub fn forget(&mut self) {
        *self = Self::default();
    }

    fn add_ready(&mut self, account: AccountId, ids: IdRange) {
        for (of, range) in &mut self.ready {
            if *of == account && range.to.0.checked_add(1) == Some(ids.from.0) {
                range.to = ids.to;
                return;
            }
        }
        self.ready.push((account, ids));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOB: AccountId = AccountId(1);
    const EVE: AccountId = AccountId(2);

    fn ids(from: u64, to: u64) -> IdRange {
        IdRange { from: MessageId(from), to: MessageId(to) }
    }

    fn taken(marks: &mut PendingReceipts) -> Option<(AccountId, Vec<IdRange>)> {
        marks.take_ready().map(|ready| (ready.account, ready.ranges))
    }

    #[test]
    fn accumulated_receipts_are_submitted_in_bounded_batches() {
        let mut marks = PendingReceipts::default();
        let mut shown = 0;
        for _ in 0..10 {
            while marks.has_room() {
                shown += 1;
                marks.shown(shown, BOB, ids(shown, shown));
            }
            marks.acknowledged(shown);
        }
        let mut marked = 0;
        while let Some(ready) = marks.take_ready() {
            marks.acknowledged(shown);
            marks.give_back(ready);
            let ReadyReceipts { ranges, messages, .. } = marks.take_ready().expect("it was given back");
            assert_eq!(ranges, [ids(marked + 1, marked + messages as u64)], "no more than before");
            assert!(messages <= READY_MAX);
            marked += messages as u64;
        }
        assert!(marked == shown && shown >= READY_MAX as u64, "{marked} of {shown}");
    }

    #[test]
    fn only_acknowledged_ranges_are_ready_and_adjacent_ones_merge() {
        let mut marks = PendingReceipts::default();
        marks.shown(100, BOB, ids(11, 15));
        marks.shown(200, BOB, ids(16, 20));
        marks.shown(300, BOB, ids(21, 29));
        marks.acknowledged(99);
        assert_eq!(taken(&mut marks), None);
        marks.acknowledged(299);
        assert_eq!(taken(&mut marks), Some((BOB, vec![ids(11, 20)])));
        assert!(marks.wait() && !marks.has_ready());
        marks.acknowledged(300);
        assert_eq!(taken(&mut marks), Some((BOB, vec![ids(21, 29)])));
        assert!(!marks.wait());
    }

    #[test]
    fn ranges_stay_separate_for_backlog_and_pushes_and_for_each_account() {
        let mut marks = PendingReceipts::default();
        for (end, account, range) in [
            (1, BOB, ids(101, 110)),
            (2, BOB, ids(1, 5)),
            (3, BOB, ids(111, 120)),
            (4, BOB, ids(6, 9)),
            (5, EVE, ids(1, 3)),
        ] {
            marks.shown(end, account, range);
        }
        marks.acknowledged(5);
        assert_eq!(taken(&mut marks), Some((BOB, vec![ids(101, 120), ids(1, 9)])));
        assert_eq!(taken(&mut marks), Some((EVE, vec![ids(1, 3)])));
        assert_eq!(taken(&mut marks), None);
    }

    #[test]
    fn a_large_batch_of_receipts_awaits_its_answer() {
        for (messages, expected) in [(READY_MAX / 2 - 1, false), (READY_MAX / 2, true)] {
            let ready = ReadyReceipts { account: BOB, ranges: vec![ids(1, messages as u64)], messages };
            let SessionOp::Mark { awaited, .. } = ready.submission(false) else { panic!("it marks") };
            assert_eq!(awaited, expected, "{messages}");
        }
    }

    #[test]
    fn refused_marks_are_ready_again() {
        let mut marks = PendingReceipts::default();
        marks.shown(1, BOB, ids(1, 5));
        marks.acknowledged(1);
        let ready = marks.take_ready().expect("acknowledged");
        marks.give_back(ready);
        marks.shown(2, BOB, ids(6, 6));
        marks.acknowledged(2);
        assert_eq!(taken(&mut marks), Some((BOB, vec![ids(1, 6)])));
    }

    #[test]
    fn capacity_is_bounded_and_acknowledgements_free_it() {
        let mut marks = PendingReceipts::default();
        for n in 1..=UNACKNOWLEDGED_MAX as u64 {
            assert!(marks.has_room());
            marks.shown(n, BOB, ids(n, n));
        }
        assert!(!marks.has_room() && marks.held() <= RECEIPTS_BYTES_MAX);
        marks.acknowledged(1);
        assert_eq!(marks.room(), 1);
        marks.acknowledged(u64::MAX);
        assert_eq!((marks.room(), marks.waiting.capacity()), (UNACKNOWLEDGED_MAX, 0), "and the memory is let go");
    }

    #[test]
    fn adjacent_ranges_of_any_size_merge_and_the_number_of_ranges_is_bounded() {
        let mut marks = PendingReceipts::default();
        let mut end = 0;
        let mut id = 0;
        for step in [1, 70_000, 3, 1 << 40, 5] {
            marks.shown(end + step, BOB, ids(id + 1, id + step));
            end += step;
            id += step;
        }
        marks.acknowledged(end - 1);
        assert_eq!(taken(&mut marks), Some((BOB, vec![ids(1, id - 5)])));
        for n in 1..RANGES_MAX as u64 {
            assert!(marks.has_room());
            marks.shown(end + n + 1, AccountId(n + 10), ids(1, 1));
        }
        assert!(!marks.has_room() && marks.held() <= RECEIPTS_BYTES_MAX);
    }
}
