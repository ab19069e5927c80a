//! Decides what the operator reads in the log about the condition of the cluster: each warning once, and again only after
//! the condition has changed.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use log::Level;
use plainsong_consensus::founding::FoundingObstacle;
use plainsong_consensus::{Index, Mode, ReplicaId};

use crate::replica::context::Context;

/// How long the founding may wait for a replica before a warning. Replicas that are started one after the other need none.
const FOUNDING_WARNING_DELAY: Duration = Duration::from_secs(3);
/// The progress of a replica is logged while it lacks more than this many entries.
const BEHIND_ENTRIES_MIN: u64 = 50_000;
/// The minimum interval between two log lines on the progress of one replica.
const BEHIND_INTERVAL: Duration = Duration::from_secs(5);

/// A line for the diagnostic log, with its level.
pub type Warning = (Level, String);

#[derive(Debug, Default)]
pub struct Warnings {
    /// The replicas that the founding waits for, with the reason for each.
    awaited: Debounced<Vec<(ReplicaId, FoundingObstacle)>>,
    /// Whether the next failure stops the cluster.
    lacks_spare: Debounced<bool>,
    /// The position of each replica that is far behind, at its last report.
    behind: BTreeMap<ReplicaId, (u64, Instant)>,
}

/// A condition that is reported once it has lasted for a while.
#[derive(Debug, Default)]
struct Debounced<T> {
    now: T,
    since: Option<Instant>,
    is_reported: bool,
}

impl<T: PartialEq> Debounced<T> {
    /// Records the present condition. Returns `true` once, when it has lasted for `delay`.
    fn observe(&mut self, present: T, now: Instant, delay: Duration) -> bool {
        if self.now != present {
            *self = Self { now: present, since: None, is_reported: false };
        }
        let since = *self.since.get_or_insert(now);
        let is_due = !self.is_reported && now.duration_since(since) >= delay;
        self.is_reported |= is_due;
        is_due
    }
}

impl Warnings {
    /// Logs the changes in the condition of the cluster.
    pub(crate) fn log_changes(&mut self, cx: &Context) {
        let node = &cx.node;
        let now = cx.now.at;
        let margin = cx.is_active_leader().then(|| cx.readiness().margin());
        let mut due = vec![
            self.check_founding(node.awaited_founders(), node.mode(), now),
            self.check_margin(margin, now, cx.cluster.silence_timeout),
            // After a start with an old state or none, catching up may take a while.
            self.check_progress(cx.id(), Some(node.applied()), node.commit(), now),
        ];
        let others = node.member_addresses().iter().map(|address| address.id).filter(|id| *id != cx.id());
        due.extend(others.map(|id| self.check_progress(id, node.matched(id), node.last(), now)));
        for (level, text) in due.into_iter().flatten() {
            log::log!(level, "{text}");
        }
    }

    /// Returns a warning, once, if the first start of the cluster has been waiting for the same `awaited` replicas for a while. The list is
    /// empty as soon as the cluster exists.
    pub fn check_founding(
        &mut self,
        awaited: Vec<(ReplicaId, FoundingObstacle)>,
        mode: Mode,
        now: Instant,
    ) -> Option<Warning> {
        if !self.awaited.observe(awaited, now, FOUNDING_WARNING_DELAY) || self.awaited.now.is_empty() {
            return None;
        }
        let reasons: Vec<String> = self.awaited.now.iter().map(|(id, obstacle)| reason(*id, *obstacle)).collect();
        let way_out = match mode {
            Mode::Quorum => "; to start without one of them, see `plainsong found --help`",
            Mode::PrimaryBackup => "",
        };
        let text = format!(
            "this replica belongs to no cluster yet. The first start needs all replicas of config.yaml, and waits for {}{way_out}",
            reasons.join(", ")
        );
        Some((Level::Warn, text))
    }

    /// Returns a warning if the next failure would stop the cluster, or an informational line when that is over. On the leader, `margin`
    /// holds the number of replicas that may fail and the replicas that are not fit to take over; elsewhere it is `None`. The warning comes
    /// only after `delay`, because the first answers to a new leader's heartbeats take a moment.
    pub fn check_margin(
        &mut self,
        margin: Option<(usize, Vec<ReplicaId>)>,
        now: Instant,
        delay: Duration,
    ) -> Option<Warning> {
        let Some((may_fail, missing)) = margin else {
            self.lacks_spare = Debounced::default();
            return None;
        };
        let was_warned = self.lacks_spare.now && self.lacks_spare.is_reported;
        // One or two replicas never have a margin, which needs no warning.
        let is_due = self.lacks_spare.observe(may_fail == 0 && !missing.is_empty(), now, delay);
        if self.lacks_spare.now {
            let ids = chat::comma_separated(missing.iter());
            let text = format!(
                "the next failure stops the cluster: these replicas are down, full, behind, or were never asked to join: {ids}"
            );
            return is_due.then_some((Level::Warn, text));
        }
        let s = if may_fail == 1 { "" } else { "s" };
        let text = format!("the cluster survives {may_fail} more failure{s}");
        (was_warned && may_fail > 0).then_some((Level::Info, text))
    }

    /// Returns a progress line for a replica that is far behind: it holds the log up to `at`, if that is known, of `last` entries. One that
    /// makes no progress is not reported.
    pub fn check_progress(&mut self, id: ReplicaId, at: Option<Index>, last: Index, now: Instant) -> Option<Warning> {
        let Some(Index(at)) = at.filter(|at| last.0.saturating_sub(at.0) > BEHIND_ENTRIES_MIN) else {
            self.behind.remove(&id);
            return None;
        };
        let (before, reported_at) = *self.behind.entry(id).or_insert((at, now));
        let passed = now.duration_since(reported_at);
        if passed < BEHIND_INTERVAL || at <= before {
            return None;
        }
        self.behind.insert(id, (at, now));
        let rate = (at - before) as f64 / passed.as_secs_f64();
        let left = (last.0 - at) as f64 / rate;
        Some((Level::Info, format!("replica {id} catches up: {at} of {last} entries, {rate:.0}/s, {left:.0} s left")))
    }
}

fn reason(id: ReplicaId, obstacle: FoundingObstacle) -> String {
    match obstacle {
        FoundingObstacle::NotLinked => format!("replica {id} (not linked: start it, or correct its address)"),
        FoundingObstacle::ConfigMismatch => {
            format!(
                "replica {id} (its config.yaml has other `replicas` or another `replication`: make the files equal)"
            )
        }
        FoundingObstacle::Joins => format!("replica {id} (started with --join: start it without)"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_says_once_which_replicas_the_founding_awaits_and_why() {
        let mut warnings = Warnings::default();
        let start = Instant::now();
        let second = (ReplicaId(2), FoundingObstacle::ConfigMismatch);
        let third = (ReplicaId(3), FoundingObstacle::NotLinked);
        let mut observe = |awaited: &[_], seconds| {
            let warning = warnings.check_founding(awaited.to_vec(), Mode::Quorum, start + Duration::from_secs(seconds));
            warning.map(|(_, text)| text).unwrap_or_default()
        };
        assert_eq!(observe(&[second, third], 0), "", "the others may be starting");
        let line = observe(&[second, third], 3);
        assert!(line.contains("replica 2 (its config.yaml") && line.contains("replica 3 (not linked"), "{line}");
        assert_eq!(observe(&[second, third], 60), "", "told");
        assert_eq!(observe(&[third], 61), "");
        assert!(observe(&[third], 64).contains("waits for replica 3 (not linked"));
        assert_eq!(observe(&[], 65), "", "founded");
        assert_eq!(observe(&[], 100), "");
    }

    #[test]
    fn the_leader_warns_once_each_time_the_last_spare_is_lost() {
        let mut warnings = Warnings::default();
        let start = Instant::now();
        let mut observe = |may_fail, missing: &[u16], seconds| {
            let margin = Some((may_fail, missing.iter().copied().map(ReplicaId).collect()));
            let warning = warnings.check_margin(margin, start + Duration::from_secs(seconds), Duration::from_secs(1));
            warning.map(|(_, text)| text).unwrap_or_default()
        };
        assert_eq!(observe(0, &[], 0) + &observe(0, &[], 60), "", "a cluster of one never has a margin");
        assert_eq!(observe(0, &[1, 2, 4, 5], 100), "", "elected a moment ago");
        assert_eq!(observe(1, &[4], 101), "");
        assert_eq!(observe(0, &[1, 4], 110), "");
        assert!(observe(0, &[1, 4], 111).contains("join: 1, 4"));
        assert_eq!(observe(0, &[1, 4], 1_000), "", "told");
        assert_eq!(observe(1, &[1], 1_001), "the cluster survives 1 more failure");
        assert_eq!(observe(2, &[], 1_002), "");
        assert_eq!(observe(0, &[1, 4], 1_003), "");
        assert!(observe(0, &[1, 4], 1_005).contains("join: 1, 4"));
    }

    #[test]
    fn catch_up_progress_is_logged_with_rate_and_remaining_time() {
        let mut warnings = Warnings::default();
        let start = Instant::now();
        let mut observe = |at: Option<u64>, last, seconds| {
            let now = start + Duration::from_secs(seconds);
            let warning = warnings.check_progress(ReplicaId(3), at.map(Index), Index(last), now);
            warning.map(|(_, text)| text).unwrap_or_default()
        };
        assert_eq!(observe(Some(10_000), 400_000, 0), "", "how fast is not known yet");
        assert_eq!(observe(Some(30_000), 400_000, 4), "", "too soon");
        let expected = "replica 3 catches up: 60000 of 410000 entries, 10000/s, 35 s left";
        assert_eq!(observe(Some(60_000), 410_000, 5), expected);
        assert_eq!(observe(Some(60_000), 420_000, 15), "", "it stands still");
        let expected = "replica 3 catches up: 200000 of 420000 entries, 7000/s, 31 s left";
        assert_eq!(observe(Some(200_000), 420_000, 25), expected);
        assert_eq!(observe(Some(380_000), 420_000, 35), "", "it lacks little");
        assert_eq!(observe(None, 420_000, 36), "");
        assert_eq!(observe(Some(1), 420_000, 60), "", "far behind again: how fast is not known yet");
    }
}
