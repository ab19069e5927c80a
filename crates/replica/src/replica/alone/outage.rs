//! Notices since when the cluster has stored nothing, as far as this replica can tell.

use std::time::{Duration, Instant};

use chat::Millis;
use plainsong_consensus::Index;

use super::context::{ALONE_AFTER, now};
use crate::replica::context::Context;

/// The disks of a majority hang if a write takes this long.
const HANG_MIN: Duration = Duration::from_secs(5);
/// After this long, the peers are asked whether they serve. An election is over by then.
const ASK_AFTER: Duration = Duration::from_secs(5);
/// How long the pager reads taps into a draft before it pages from that. Within this time, a write that has found no
/// majority is repeated, and Pushover is polled.
pub(super) const TAPS_TIME: Duration = Duration::from_secs(8);
/// A state is outdated after this long without a leader.
const OUTDATED_MILLIS: u64 = 24 * 60 * 60 * 1_000;

#[derive(Debug, Default)]
pub(super) struct Outage {
    /// Since when neither this replica has seen the cluster serve, nor a peer has proved that it does.
    since: Option<Instant>,
    /// Since when it has also lacked a majority, and not only its disks.
    cut_off: Option<Instant>,
    commit: Index,
    /// When this replica last had a leader. After a start, it knows only the time of its last entry.
    pub leader_heard: Millis,
    is_reported: bool,
}

/// Returns whether this replica has a leader that can commit entries.
pub(super) fn is_served(cx: &Context) -> bool {
    !lacks_majority(cx) && !cx.cluster.are_too_many_full() && cx.cluster.disks.majority_write_time < HANG_MIN
}

pub(super) fn lacks_majority(cx: &Context) -> bool {
    cx.destination().is_none() || cx.cluster.blocking_voter.is_some()
}

impl Outage {
    pub fn observe(&mut self, cx: &Context) {
        if cx.destination().is_some() {
            self.leader_heard = now(cx);
        }
        let has_committed = std::mem::replace(&mut self.commit, cx.node.commit()) != cx.node.commit();
        let is_served_elsewhere = cx.out_of_contact().is_some_and(|lost| cx.is_cut_off_from_leader(lost));
        if is_served(cx) || has_committed || is_served_elsewhere {
            self.since = None;
            self.is_reported = false;
        } else {
            self.since.get_or_insert(cx.now.at);
        }
        self.cut_off = self.cut_off.or(Some(cx.now.at)).filter(|_| lacks_majority(cx));
    }

    pub fn on_proof(&mut self, now: Instant) {
        self.since = self.since.and(Some(now));
        self.is_reported = false;
    }

    fn has_lasted(&self, time: Duration, now: Instant) -> bool {
        self.since.is_some_and(|since| since + time <= now)
    }

    /// Returns when the outage began, if there is one.
    pub fn began(&self, cx: &Context) -> Option<Millis> {
        let lasted = u64::try_from(cx.now.at.duration_since(self.since?).as_millis()).ok()?;
        Some(Millis(now(cx).0.saturating_sub(lasted)))
    }

    pub fn is_worth_asking(&self, now: Instant) -> bool {
        self.has_lasted(ASK_AFTER, now)
    }

    /// Returns whether this replica goes on with the open incidents. It leaves that to a leader that it still hears.
    pub fn goes_on_alone(&self, cx: &Context) -> bool {
        self.reads_taps_alone(cx) && self.has_lasted(ALONE_AFTER, cx.now.at)
    }

    /// Returns whether it does so, or soon will. Somebody may have tapped since the last entry.
    pub fn reads_taps_alone(&self, cx: &Context) -> bool {
        let is_silent = |leader| cx.cluster.blocking_voter.is_some_and(|(voter, _)| voter == leader);
        let follows = cx.destination().is_some_and(|(_, leader)| leader != cx.id() && !is_silent(leader));
        cx.cluster.was_in_contact && !follows && self.has_lasted(ALONE_AFTER - TAPS_TIME, cx.now.at)
    }

    /// Returns whether to page about the outage itself now, which happens once.
    pub fn take_due_report(&mut self, cx: &Context, delay: Duration) -> bool {
        self.goes_on_alone(cx)
            && self.cut_off.is_some_and(|since| since + delay <= cx.now.at)
            && self.has_lasted(delay, cx.now.at)
            && !std::mem::replace(&mut self.is_reported, true)
    }

    pub fn is_outdated(&self, now: Millis) -> bool {
        now.0.saturating_sub(self.leader_heard.0) >= OUTDATED_MILLIS
    }
}
