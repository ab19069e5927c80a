//! Applies a few entries *inline*: on the thread that would otherwise send them to the state's thread, while that one is idle.
//!
//! This saves two thread wake-ups for a client that waits for one message. Whatever may take long stays on the state's thread: queries,
//! large groups, commits and a full disk.

use std::time::{Duration, Instant};

use plainsong_consensus::Entry;
use plainsong_replica::machine;
use plainsong_replica::replica::events::StateEvent;

use super::applier::Applier;

/// The maximum number of entries that are applied inline. `INLINE_BYTES_MAX` limits their size. The thread that serves clients waits for
/// them for at most a millisecond.
pub(super) const INLINE_ENTRIES_MAX: usize = 32;
const INLINE_BYTES_MAX: usize = 16 << 10;
/// The maximum number of messages that entries applied inline may change. An `ack` can mark a million messages, which takes seconds, and a
/// leader that stalls for that long is deposed.
pub(super) const INLINE_MESSAGES_MAX: u64 = 64;
/// The time limit for applying entries inline. If it is exceeded, the caller may have waited for the disk, and other clients with it. The
/// state's own thread then applies everything for `INLINE_PAUSE_FACTOR` times the time taken, up to a limit, so the pause is short if the
/// caller was only preempted.
pub(super) const INLINE_TIME_MAX: Duration = Duration::from_millis(3);
const INLINE_PAUSE_FACTOR: u32 = 100;
pub(super) const INLINE_PAUSE_MAX: Duration =
    if cfg!(test) { Duration::from_millis(200) } else { Duration::from_secs(10) };

/// Returns whether the entries are few and short enough to be applied inline.
pub(super) fn is_small(entries: &[Entry]) -> bool {
    entries.len() <= INLINE_ENTRIES_MAX && entries.iter().map(Entry::size).sum::<usize>() <= INLINE_BYTES_MAX
}

impl Applier {
    /// Applies the entries on the calling thread. Returns `None` if that could take long, or if there was an error, which the state's
    /// thread handles next.
    pub(super) fn apply_inline(&mut self, entries: &[Entry]) -> Option<StateEvent> {
        let begun = Instant::now();
        if begun < self.inline_allowed_at || !self.writer.can_apply_inline() || !self.affects_few_messages(entries) {
            return None;
        }
        let updates = self.writer.apply_inline(&mut self.backend, entries)?;
        self.record_applied_inline(begun.elapsed());
        Some(updates)
    }

    /// Returns whether the entries change few enough messages to be applied inline. On an error it returns `false`, and leaves the error to
    /// the state's own thread.
    pub(super) fn affects_few_messages(&self, entries: &[Entry]) -> bool {
        let counts =
            entries.iter().map(|entry| machine::affected_messages_max(&self.backend.store, entry).unwrap_or(u64::MAX));
        counts.fold(0, u64::saturating_add) <= INLINE_MESSAGES_MAX
    }

    pub(super) fn record_applied_inline(&mut self, took: Duration) {
        if took > INLINE_TIME_MAX {
            self.inline_allowed_at = Instant::now() + (took * INLINE_PAUSE_FACTOR).min(INLINE_PAUSE_MAX);
        }
    }
}
