//! Decides how much of the log is kept, and when entries may be removed. Pure: the time is an argument.
//!
//! An entry is removed when it exceeds every limit that is set. The limits count what the log itself holds: its entries, and
//! their times. So a restart changes nothing. Entries leave the log many at a time. First another thread prepares this: it
//! archives them, brings the *base state* on to the last of them, and finds the digest there, which a cut of the log needs. Only
//! entries that the state on stable storage is well beyond are removed.
//!
//! Replicas that are away have no influence: a dead one must not fill the disks of the others. But the log waits for a
//! replica that makes progress, for a limited time and number of entries. Otherwise, with few entries kept and many new
//! ones:
//!   1. A follower gets a snapshot of the state after 90, and begins its log there.
//!   2. Meanwhile, the log was compacted at 200. The follower gets another snapshot, after 250.
//!   3. By then, the log is compacted at 300; and so on for ever.

use std::time::{Duration, Instant};

use plainsong_consensus::{Checkpoint, Index};

/// The number of entries that compaction leaves in the log although the state on disk already includes them.
pub const CUT_MARGIN: u64 = 256;
/// The log may grow to this many times its limit while a follower catches up.
const CATCH_UP_GROWTH_MAX: u64 = 4;
/// How long a snapshot that is being sent holds back compaction after the last request for a chunk. Its receiver needs that time to restart
/// and link again.
const SNAPSHOT_PIN_IDLE_MAX: Duration = Duration::from_secs(30);
/// The longest total time for which one snapshot holds back compaction.
const SNAPSHOT_PIN_MAX: Duration = Duration::from_secs(600);
/// How often the log is searched for entries that have become old enough.
const AGES_INTERVAL: Duration = Duration::from_secs(3600);

/// How much of the log to keep at least. If no limit is set, all entries are kept for ever.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogRetentionLimits {
    /// The number of newest entries to keep.
    pub entries: Option<u64>,
    /// Keeps the entries that are at most this much older than the newest one.
    pub time: Option<Duration>,
    /// The minimum number of entries that are removed at a time.
    pub step: u64,
    /// The minimum time between two removals. Each syncs some files, which delays the log's own writes.
    pub pause: Duration,
    /// The state on disk must be at least this many entries ahead of the last entry that compaction removes: usually [`CUT_MARGIN`].
    pub margin: u64,
}

impl LogRetentionLimits {
    /// Returns whether a limit is set, so that the log is compacted at all.
    pub fn has_limit(&self) -> bool {
        self.entries.is_some() || self.time.is_some()
    }
}

/// The entries that compaction may remove from the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompactionRange {
    /// The highest index that may be removed.
    pub upto: Index,
    /// If set, only entries that are at least this much older than the newest one may be removed.
    pub age: Option<Duration>,
    /// If fewer than this many entries can be removed, none are.
    pub at_least: u64,
}

/// What a compaction needs next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compaction {
    /// Sync the state to disk, so that it no longer depends on the entries that are to be removed.
    Sync,
    /// Prepare the removal of these entries.
    Prepare(CompactionRange),
    /// Compact the log up to here.
    Cut(Checkpoint),
}

/// The positions in the log that compaction depends on.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogExtent {
    /// The last entry that was already removed. The log begins after it.
    pub base: Index,
    /// The last entry of the log.
    pub last: Index,
    /// The last applied entry.
    pub applied: Index,
    /// The position of the slowest follower that has a link and is being sent entries.
    pub followed: Option<Index>,
}

/// Decides when the log is compacted and how far, from the configured limits, the durable state, and the needs of followers.
#[derive(Debug, Default)]
pub struct LogRetention {
    keep: LogRetentionLimits,
    durable: Index,
    syncing: bool,
    /// Whether the state was synced since the last removal was prepared.
    has_synced: bool,
    /// The snapshot that is being sent: its entry, since when, and the time of the last request for a chunk.
    pinned: Option<(Index, Instant, Instant)>,
    /// The index up to which a removal was last requested, and when.
    asked: Option<(Index, Instant)>,
    preparing: bool,
    /// The checkpoint up to which a removal is prepared, so that the log can be compacted.
    prepared: Option<Checkpoint>,
}

impl LogRetention {
    /// Creates the policy for a replica that has just started.
    pub fn new(keep: LogRetentionLimits) -> Self {
        Self { keep, ..Self::default() }
    }

    /// Records that the state is on stable storage up to `index`.
    pub fn on_state_synced(&mut self, index: Index) {
        self.durable = self.durable.max(index);
        self.syncing = false;
        self.has_synced = true;
    }

    /// Records that a removal has been prepared up to `checkpoint`. `None` means that no entries may be removed yet.
    pub fn on_prepared(&mut self, checkpoint: Option<Checkpoint>) {
        self.preparing = false;
        self.prepared = checkpoint;
    }

    /// Records that a snapshot as of `index` is being offered to followers, so that the entries after it are kept for a while.
    pub fn pin_snapshot(&mut self, index: Index, now: Instant) {
        let since = self.pinned.filter(|(pinned, ..)| *pinned == index).map_or(now, |(_, since, _)| since);
        self.pinned = Some((index, since, now));
    }

    /// Records that a follower has requested a chunk of this replica's snapshot, so that the log entries after the
    /// snapshot are still needed.
    pub fn on_chunk_requested(&mut self, now: Instant) {
        if let Some((.., last)) = &mut self.pinned {
            *last = now;
        }
    }

    /// The last entry up to which others allow compaction: the snapshot that is being sent, and the slowest of the
    /// followers that are being sent entries.
    fn compaction_limit(&mut self, last: Index, followed: Option<Index>, now: Instant) -> Index {
        let ends = |(_, since, asked): &mut (_, Instant, Instant)| {
            now.duration_since(*asked) >= SNAPSHOT_PIN_IDLE_MAX || now.duration_since(*since) >= SNAPSHOT_PIN_MAX
        };
        self.pinned.take_if(ends);
        let needed = self.pinned.map(|(index, ..)| index).into_iter().chain(followed).min();
        let most =
            self.keep.entries.map_or(0, |entries| last.0.saturating_sub(entries.saturating_mul(CATCH_UP_GROWTH_MAX)));
        needed.map_or(last, |needed| needed.max(Index(most)))
    }

    /// Returns the next step of compaction, or `None` if there is nothing to do.
    pub fn next(&mut self, log: LogExtent, now: Instant) -> Option<Compaction> {
        let LogRetentionLimits { entries, time, step, pause, margin } = self.keep;
        if self.preparing || !self.keep.has_limit() {
            return None;
        }
        let LogExtent { base, last, applied, followed } = log;
        let held = self.compaction_limit(last, followed, now);
        if self.prepared.is_some() {
            // Meanwhile, another replica may have begun to need them.
            return self.prepared.take_if(|checkpoint| checkpoint.index <= held).map(Compaction::Cut);
        }
        let at_least = step.max(1);
        let pause = if time.is_some() { AGES_INTERVAL } else { pause };
        if self.asked.is_some_and(|(_, at)| now.duration_since(at) < pause) {
            return None;
        }
        // If the last request removed nothing, the next one waits for another step of entries.
        let asked = self.asked.filter(|_| time.is_none()).map_or(Index(0), |(asked, _)| asked);
        let is_due = |upto: u64| upto >= base.max(asked).0 + at_least;
        let surplus = last.0.saturating_sub(entries.unwrap_or(0)).min(held.0);
        let upto = |state: Index| surplus.min(state.0.saturating_sub(margin));
        // An old durable index allows only a small step. One sync since the last removal is enough, even if more was applied since.
        let is_known = self.has_synced || surplus + margin <= self.durable.0;
        if is_known && is_due(upto(self.durable)) {
            let upto = Index(upto(self.durable));
            self.has_synced = false;
            self.asked = Some((upto, now));
            self.preparing = true;
            return Some(Compaction::Prepare(CompactionRange { upto, age: time, at_least }));
        }
        let sync = !self.syncing && is_due(upto(applied));
        self.syncing |= sync;
        sync.then_some(Compaction::Sync)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAUSE: Duration = Duration::from_secs(5);
    const KEEP: LogRetentionLimits =
        LogRetentionLimits { entries: Some(1_000), time: None, step: 250, pause: PAUSE, margin: CUT_MARGIN };

    fn log() -> LogExtent {
        LogExtent { base: Index(0), last: Index(6_400), applied: Index(6_400), followed: None }
    }

    /// Returns a policy whose state is durable up to the end of the log.
    fn retention(keep: LogRetentionLimits) -> LogRetention {
        let mut retention = LogRetention::new(keep);
        retention.on_state_synced(Index(6_400));
        retention
    }

    fn surplus(upto: u64) -> Option<Compaction> {
        Some(Compaction::Prepare(CompactionRange { upto: Index(upto), age: None, at_least: 250 }))
    }

    fn checkpoint(index: u64) -> Checkpoint {
        Checkpoint { index: Index(index), digest: 7 * index }
    }

    #[test]
    fn a_log_without_limits_is_never_compacted() {
        let mut retention = retention(LogRetentionLimits::default());
        assert_eq!(retention.next(LogExtent { last: Index(u64::MAX), ..log() }, Instant::now()), None);
    }

    #[test]
    fn no_entry_is_removed_before_the_state_is_durable_beyond_it() {
        let now = Instant::now();
        let mut retention = LogRetention::new(KEEP);
        assert_eq!(
            retention.next(LogExtent { applied: Index(250 + CUT_MARGIN - 1), ..log() }, now),
            None,
            "not applied far"
        );
        assert_eq!(retention.next(log(), now), Some(Compaction::Sync));
        assert_eq!(retention.next(log(), now), None, "asked once");
        retention.on_state_synced(Index(250 + CUT_MARGIN - 1));
        assert_eq!(retention.next(log(), now), Some(Compaction::Sync));
        retention.on_state_synced(Index(3_000 + CUT_MARGIN));
        assert_eq!(retention.next(log(), now), surplus(3_000), "it need not wait for the rest");
    }

    #[test]
    fn a_log_is_as_short_after_a_restart_as_before() {
        let now = Instant::now();
        for _ in 0..3 {
            // Each run is shorter than what is kept.
            let at = LogExtent { base: Index(5_400 - 250), ..log() };
            assert_eq!(retention(KEEP).next(at, now), surplus(5_400));
            assert_eq!(
                retention(KEEP).next(LogExtent { base: Index(5_400 - 249), ..log() }, now),
                None,
                "not for so few"
            );
        }
    }

    #[test]
    fn no_entry_is_removed_before_it_is_archived() {
        let now = Instant::now();
        let mut retention = retention(KEEP);
        assert_eq!(retention.next(log(), now), surplus(5_400));
        assert_eq!(retention.next(log(), now), None, "it is under way");
        retention.on_prepared(Some(checkpoint(5_400)));
        assert_eq!(retention.next(log(), now), Some(Compaction::Cut(checkpoint(5_400))));
        let cut = LogExtent { base: Index(5_400), ..log() };
        assert_eq!(retention.next(cut, now), None, "the next are too young");
    }

    #[test]
    fn a_declined_removal_is_retried_after_more_entries() {
        let now = Instant::now();
        let mut retention = retention(KEEP);
        assert_eq!(retention.next(log(), now), surplus(5_400));
        retention.on_prepared(None);
        retention.on_state_synced(Index(6_650));
        let more = |last| LogExtent { last: Index(last), applied: Index(6_650), ..log() };
        assert_eq!(retention.next(more(6_649), now + PAUSE), None);
        assert_eq!(retention.next(more(6_650), now + PAUSE - Duration::from_millis(1)), None, "not so often");
        assert_eq!(retention.next(more(6_650), now + PAUSE), surplus(5_650));
    }

    #[test]
    fn all_removable_entries_are_removed_in_one_step() {
        let now = Instant::now();
        let mut retention = retention(KEEP);
        assert_eq!(retention.next(log(), now), surplus(5_400));
        retention.on_prepared(Some(checkpoint(5_400)));
        assert_eq!(retention.next(log(), now), Some(Compaction::Cut(checkpoint(5_400))));
        let grown = LogExtent { base: Index(5_400), last: Index(20_000), applied: Index(20_000), followed: None };
        assert_eq!(retention.next(grown, now + PAUSE), Some(Compaction::Sync), "6,144 would be a small step");
        retention.on_state_synced(Index(20_000));
        assert_eq!(retention.next(grown, now + PAUSE), surplus(19_000));
    }

    #[test]
    fn entry_ages_are_checked_at_the_start_and_periodically() {
        let start = Instant::now();
        let day = Duration::from_secs(86_400);
        let mut retention = retention(LogRetentionLimits { entries: Some(6_000), time: Some(day), step: 1, ..KEEP });
        let old = CompactionRange { upto: Index(400), age: Some(day), at_least: 1 };
        assert_eq!(retention.next(log(), start), Some(Compaction::Prepare(old)), "what any limit keeps is kept");
        retention.on_prepared(None);
        assert_eq!(retention.next(log(), start + AGES_INTERVAL - Duration::from_millis(1)), None);
        assert_eq!(retention.next(log(), start + AGES_INTERVAL), Some(Compaction::Prepare(old)));
    }

    #[test]
    fn compaction_waits_a_limited_time_for_a_replica_that_catches_up() {
        let start = Instant::now();
        let ms = Duration::from_millis(1);
        // A copy holds the log as long as it is asked for, and a while longer.
        let pinned = || {
            let mut retention = retention(KEEP);
            retention.pin_snapshot(Index(5_000), start);
            retention.on_chunk_requested(start + SNAPSHOT_PIN_IDLE_MAX);
            retention
        };
        assert_eq!(pinned().next(log(), start + 2 * SNAPSHOT_PIN_IDLE_MAX - ms), surplus(5_000), "held");
        assert_eq!(pinned().next(log(), start + 2 * SNAPSHOT_PIN_IDLE_MAX), surplus(5_400), "unused");
        // Not for ever, however slowly it is fetched, or often it is offered.
        let mut offered = retention(KEEP);
        for at in 0..SNAPSHOT_PIN_MAX.as_secs() {
            offered.pin_snapshot(Index(5_000), start + Duration::from_secs(at));
        }
        let cut = LogExtent { base: Index(5_000), ..log() };
        assert_eq!(offered.next(cut, start + SNAPSHOT_PIN_MAX - ms), None);
        assert_eq!(offered.next(cut, start + SNAPSHOT_PIN_MAX), surplus(5_400));
        // So is a follower that is sent entries; beyond four times what is kept the log waits for none.
        assert_eq!(retention(KEEP).next(LogExtent { followed: Some(Index(3_000)), ..log() }, start), surplus(3_000));
        assert_eq!(retention(KEEP).next(LogExtent { followed: Some(Index(7)), ..log() }, start), surplus(2_400));
    }

    #[test]
    fn a_new_snapshot_delays_a_prepared_removal() {
        let now = Instant::now();
        let mut retention = retention(KEEP);
        assert_eq!(retention.next(log(), now), surplus(5_400));
        retention.pin_snapshot(Index(5_000), now);
        retention.on_prepared(Some(checkpoint(5_400)));
        assert_eq!(retention.next(log(), now), None);
        assert_eq!(retention.next(log(), now + SNAPSHOT_PIN_IDLE_MAX), Some(Compaction::Cut(checkpoint(5_400))));
    }
}
