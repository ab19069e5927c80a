//! Decides when the state's transaction is committed. It uses no clock of its own.
//!
//! No reply waits for a commit, and after a crash, whatever was not committed is derived from the log again. A busy replica therefore keeps
//! its transaction open for longer: more messages are already delivered when their rows are written, and fewer pages are written twice.
//! This gains 3 to 16 % of the throughput under full load, and costs up to 8 MiB for the uncommitted entries. When the load ends, the
//! commit follows as soon as on a quiet replica, because commands such as `replay` see only what is committed.
//!
//! Each busy transaction has a random length. All replicas apply the same entries, so with equal limits they would all wait for their disks
//! at the same moment.

use std::time::{Duration, Instant};

/// The time between the first entry of a transaction and its commit, unless the transaction is busy.
const QUIET_INTERVAL: Duration = Duration::from_millis(200);
/// With every multiple of this many bytes of entries, about 1,000 short messages, [`QUIET_INTERVAL`] begins again.
const BUSY_BYTES: usize = 256 << 10;
/// The longest time for which a busy transaction stays open.
const BUSY_INTERVAL_MAX: Duration = Duration::from_millis(1_200);
/// The most bytes of entries before a commit is due. The entries stay in memory until then, to be applied again after a rollback.
const BYTES_MAX: usize = 8 << 20;
/// How many bytes of uncommitted entries may accumulate while a full disk prevents the commit.
const POSTPONED_BYTES_MAX: usize = BYTES_MAX + (4 << 20);

/// The size and the deadline of one transaction.
#[derive(Debug)]
pub(super) struct CommitSchedule {
    /// The bytes of the transaction's entries.
    bytes: usize,
    /// When the first entry was applied.
    began_at: Option<Instant>,
    due_at: Option<Instant>,
    is_postponed: bool,
    /// The percentage of [`BUSY_INTERVAL_MAX`] and [`BYTES_MAX`] that this transaction may use.
    percent: u8,
}

impl Default for CommitSchedule {
    fn default() -> Self {
        Self::with_percent(100)
    }
}

impl CommitSchedule {
    /// Creates the schedule of an empty transaction, whose limits depend on a random number.
    pub(super) fn new(random: u64) -> Self {
        Self::with_percent(50 + (random % 51) as u8)
    }

    fn with_percent(percent: u8) -> Self {
        Self { bytes: 0, began_at: None, due_at: None, is_postponed: false, percent }
    }

    /// Records that entries of this size were applied.
    pub(super) fn record_applied(&mut self, bytes: usize, now: Instant) {
        let is_busy = (self.bytes + bytes) / BUSY_BYTES > self.bytes / BUSY_BYTES;
        self.bytes += bytes;
        let began_at = *self.began_at.get_or_insert(now);
        if self.due_at.is_none() || is_busy && !self.is_postponed {
            let latest = began_at + BUSY_INTERVAL_MAX / 100 * u32::from(self.percent);
            self.due_at = Some(latest.min(now + QUIET_INTERVAL));
        }
    }

    /// Returns the deadline for the commit, or `None` if the transaction is empty.
    pub(super) fn due_at(&self) -> Option<Instant> {
        self.due_at
    }

    pub(super) fn is_due(&self, now: Instant) -> bool {
        let is_full = self.bytes >= BYTES_MAX / 100 * usize::from(self.percent) && !self.is_postponed;
        is_full || self.due_at.is_some_and(|at| now >= at)
    }

    /// Postpones the commit because the disk is full. Returns `false`, and changes nothing, if too many entries are uncommitted.
    pub(super) fn try_postpone(&mut self, until: Instant) -> bool {
        let has_room = self.bytes < POSTPONED_BYTES_MAX;
        if has_room {
            self.is_postponed = true;
            self.due_at = Some(until);
        }
        has_room
    }

    pub(super) fn is_postponed(&self) -> bool {
        self.is_postponed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn a_quiet_transaction_is_committed_soon_after_its_first_entry() {
        let start = Instant::now();
        let mut schedule = CommitSchedule::default();
        assert!(!schedule.is_due(start + 1_000 * QUIET_INTERVAL), "there is nothing to commit");
        schedule.record_applied(100, start);
        schedule.record_applied(BUSY_BYTES - 101, start + 150 * MS);
        assert!(!schedule.is_due(start + QUIET_INTERVAL - MS));
        assert!(schedule.is_due(start + QUIET_INTERVAL));
    }

    #[test]
    fn a_transaction_stays_open_while_it_is_busy_but_not_beyond_its_limits() {
        let start = Instant::now();
        let mut schedule = CommitSchedule::with_percent(50);
        for (at, bytes, due) in
            [(0, 1, 200), (150, BUSY_BYTES, 350), (300, 100, 350), (340, BUSY_BYTES, 540), (500, BUSY_BYTES, 600)]
        {
            schedule.record_applied(bytes, start + at * MS);
            assert_eq!(schedule.due_at(), Some(start + due * MS), "at {at} ms");
            assert!(!schedule.is_due(start + at * MS));
        }
        schedule.record_applied(BYTES_MAX / 2 - 3 * BUSY_BYTES, start + 500 * MS);
        assert!(schedule.is_due(start + 500 * MS), "it is full");
    }

    #[test]
    fn a_postponed_commit_keeps_its_time_until_too_many_entries_are_uncommitted() {
        let start = Instant::now();
        let mut schedule = CommitSchedule::default();
        schedule.record_applied(100, start);
        assert!(schedule.try_postpone(start + 10 * MS));
        schedule.record_applied(BYTES_MAX, start);
        assert!(!schedule.is_due(start + 9 * MS) && schedule.is_due(start + 10 * MS));
        assert!(schedule.try_postpone(start + 20 * MS), "a full transaction can be postponed, too");
        schedule.record_applied(POSTPONED_BYTES_MAX - BYTES_MAX, start);
        assert!(!schedule.try_postpone(start + 30 * MS));
    }
}
