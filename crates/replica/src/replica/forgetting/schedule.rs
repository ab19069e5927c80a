//! Decides when the leader appends a `forget` entry by itself (`log.forget_days`).

use std::time::{Duration, Instant};

use chat::{Command, Effect};
use plainsong_consensus::{Entry, Index, Term};

use crate::replica::settings::ForgetSettings;
use crate::replica::tasks::{LeaderTask, TaskContext, TaskReply};

/// The last entry whose time counts as that of the founding. The founding record has no time, and the first leader's entry follows it.
pub const FOUNDING_ENTRIES: Index = Index(2);
/// A time that is further in the future than this, in milliseconds, came from a wrong clock.
const FUTURE_MS_MAX: u64 = 60 * 60 * 1_000;
/// The pause after an entry was proposed. If it was lost, it is then proposed again.
const RETRY_PAUSE: Duration = Duration::from_secs(10);

/// Appends a `forget` entry whenever the last one is old enough.
#[derive(Debug)]
pub struct ForgetSchedule {
    interval: Option<Duration>,
    /// The time of the last `forget` entry or founding, in Unix milliseconds. It is unknown if the log was compacted. A restore counts as
    /// a founding, or an entry that the backup makes overdue would delete what the restore has just set aside.
    since: Option<u64>,
    /// The term in which this replica leads, and the entry up to which it must have applied the log to know the last `forget` entry.
    leading: Option<(Term, Index)>,
    paused_until: Option<Instant>,
}

impl ForgetSchedule {
    /// Creates the schedule for a replica that has just started.
    pub fn new(settings: &ForgetSettings) -> Self {
        let since = settings.requested.map(|record| record.time.0).max(settings.founded_at);
        Self { interval: settings.interval, since, leading: None, paused_until: None }
    }

    /// Learns the time of the founding from the first entries of the log. The wait for the first `forget` entry counts from then.
    pub fn on_first_entries(&mut self, entries: &[Entry]) {
        self.since = self.since.or(founding_time(entries));
    }

    /// Returns whether an entry is due at the time `now`, in Unix milliseconds. When in doubt it is, because removed content must not stay
    /// on disk for longer than was configured.
    pub(super) fn is_due(&self, now: u64) -> bool {
        let Some(interval) = self.interval else { return false };
        self.since.is_none_or(|since| {
            Duration::from_millis(now.saturating_sub(since)) >= interval || since.saturating_sub(now) > FUTURE_MS_MAX
        })
    }
}

/// Returns when the cluster was founded, in Unix milliseconds, if `entries` begin early enough to show that.
pub fn founding_time(entries: &[Entry]) -> Option<u64> {
    entries.iter().take_while(|entry| entry.index <= FOUNDING_ENTRIES).map(|entry| entry.time).find(|time| *time > 0)
}

impl LeaderTask for ForgetSchedule {
    type Tag = ();

    fn on_applied(&mut self, effect: &Effect, _: Instant) {
        if let Effect::Forget { time, .. } | Effect::Recovered { time, .. } = effect {
            self.since = Some(time.0);
            self.paused_until = None;
        }
    }

    fn tick(&mut self, cx: &mut TaskContext<'_, ()>) {
        if self.interval.is_none() || !cx.is_active_leader() {
            return;
        }
        let term = cx.node.status().term;
        self.leading = self.leading.filter(|(led, _)| *led == term);
        let (_, inherited) = *self.leading.get_or_insert((term, cx.node.last()));
        let is_paused = self.paused_until.is_some_and(|until| cx.now.at < until);
        if cx.node.applied() < inherited || is_paused || !self.is_due(cx.agreed_time()) {
            return;
        }
        log::info!("`log.forget_days` have passed: all replicas forget what was removed");
        self.paused_until = Some(cx.now.at + RETRY_PAUSE);
        cx.write_unawaited(&Command::Forget);
    }

    fn on_reply(&mut self, _: &mut TaskContext<'_, ()>, (): (), _: TaskReply) {
        unreachable!("the schedule waits for no reply");
    }
}
