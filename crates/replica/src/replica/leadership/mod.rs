//! Decides when this replica campaigns, and when it hands leadership over.
//!
//! A leader hands over when it stops, when an operator asks for it, when it is listed in `avoid_as_leader`, when its disk is full or slow,
//! and when one of its links is broken. In each case the successor gets the whole log, and is elected by the usual rules. So a move costs
//! a term, and never an entry. An avoided replica still campaigns, because it may be the only one that can win.
//!
//! A follower that cannot reach the leader serves nobody, and webhooks and `nc` cannot move to another replica. So a leader with a broken
//! link hands over to a replica that reaches all others, if there is one. That replica is a *stand-in*: it may be far from the clients, so
//! it hands back when the links of the original leader have worked for a while. An avoided replica never stands in. It is usually far away,
//! so all clients would wait longer for the sake of the one follower that is cut off.

mod campaign_delay;
mod history;
mod stand_in;

use std::time::Duration;

use chat::Millis;
use plainsong_consensus::{Index, Input, Mode, NodeStatus, ReplicaId};

use super::context::Context;
use super::disks::write_times::WriteTimes;
use crate::wire::PeerLine;
use campaign_delay::CampaignDelay;
use history::LeadershipHistory;
use stand_in::Placement;

/// A stand-in hands back after the links have worked for this long, so that a flapping link does not move the leader each time.
const REPAIRED_FOR: Duration = Duration::from_secs(10);

/// Decides when this replica stands for election and when it hands leadership over, and remembers the changes of
/// leader.
#[derive(Debug, Default)]
pub(crate) struct Leadership {
    pub history: LeadershipHistory,
    pub placement: Placement,
    pub campaign_delay: CampaignDelay,
}

/// The result of an operator's request to move the leader.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum LeaderMove {
    /// The requested replica is this one, and leads already.
    Unneeded,
    /// This leader has begun to hand over.
    Begun,
    /// This replica does not lead, or cannot decide yet.
    NotNow,
    /// The requested replica cannot lead. The text gives the reason, worded to complete the sentence "replica N …".
    Refused(&'static str),
}

impl Leadership {
    /// Handles a change of the node's role, term or leader.
    pub fn on_status(&mut self, cx: &Context, status: NodeStatus) {
        // With views, each replica that comes or goes begins a term.
        let is_same_leader = cx.node.mode() == Mode::PrimaryBackup && status.leader == self.history.leader();
        if let Some(leader) = status.leader.filter(|_| !is_same_leader) {
            self.history.record_leader(cx.id(), leader, status.term, cx.now.at, Millis(cx.now.wall));
        }
        self.placement.on_status(status, cx.now.at);
    }

    /// Starts a campaign, unless slow disks require a wait.
    pub fn campaign(&mut self, cx: &mut Context, times: &WriteTimes) {
        self.history.record_leader_missed();
        self.campaign_delay.campaign(cx, times);
    }

    /// Handles an operator's request to make the replica `to` the leader.
    pub fn move_to(&mut self, cx: &mut Context, to: ReplicaId) -> LeaderMove {
        // A new leader needs a round trip to learn how far its followers are.
        let is_too_early = to != cx.id() && cx.cluster.is_up(to) && cx.node.matched(to) == Some(Index(0));
        if !cx.is_leader() || is_too_early {
            LeaderMove::NotNow
        } else if to == cx.id() {
            self.placement.cancel_hand_back();
            LeaderMove::Unneeded
        } else if cx.cluster.has_broken_link(to) && !cx.cluster.has_broken_link(cx.id()) {
            LeaderMove::Refused("cannot reach all others: see `plainsong status`")
        } else if let Some(why) = why_not_leader(cx, to) {
            LeaderMove::Refused(why)
        } else {
            self.hand_over(cx, to, "an operator asked for it");
            LeaderMove::Begun
        }
    }

    /// Hands leadership over because this replica shuts down. On a follower, the consensus node ignores that.
    pub fn hand_over_to_stop(&mut self, cx: &mut Context, times: &WriteTimes) {
        if cx.is_leader() && !cx.cluster.is_alone() {
            self.history.record_hand_over("it stops", cx.now.at);
        }
        // The node does not know which disks are slow, which replicas are avoided, and which links are broken.
        let knows_better =
            !times.are_quick() || !cx.settings.avoided.is_empty() || cx.cluster.network.cuts().next().is_some();
        let successor = successor(cx).filter(|_| knows_better);
        cx.step(successor.map_or(Input::HandOver, Input::HandOverTo));
    }

    /// Hands leadership over if this leader is listed in `avoid_as_leader`, as soon as a replica that is not listed can lead.
    pub fn hand_over_if_avoided(&mut self, cx: &mut Context) {
        if cx.settings.avoided.contains(&cx.id())
            && cx.is_leader()
            && let Some(to) = successor(cx)
            && why_not_leader(cx, to).is_none()
            && self.history.try_begin_hand_over(cx.now.at)
        {
            cx.step(Input::HandOverTo(to));
        }
    }

    /// Gives up leadership if this leader's disk is so slow that the others commit entries without waiting for it, or could do so.
    pub fn hand_over_if_disk_slow(&mut self, cx: &mut Context, times: &WriteTimes) {
        let hangs = times.outstanding() > cx.settings.election_timeout_max;
        let can_be_spared = cx.cluster.steps_aside() || hangs && another_reaches_a_quick_majority(cx, times);
        if !can_be_spared || !cx.is_leader() {
            return;
        }
        self.history.record_hand_over("its disk is slow", cx.now.at);
        if hangs {
            // An orderly change of leader would wait for this disk.
            cx.step(Input::Stalled);
        } else {
            self.hand_over_if_disk_unfit(cx);
        }
    }

    /// Hands leadership over to a replica with a working disk, if this leader's is full or too slow. In `primary-backup` mode that would
    /// not help, because every disk is needed.
    pub fn hand_over_if_disk_unfit(&mut self, cx: &mut Context) {
        if (cx.cluster.disks.is_full || cx.cluster.steps_aside())
            && cx.node.mode() == Mode::Quorum
            && cx.is_leader()
            && let Some(to) = successor(cx)
        {
            let why = if cx.cluster.disks.is_full { "its disk is full" } else { "its disk is slow" };
            self.hand_over(cx, to, why);
        }
    }

    /// On the leader, hands over if a link to a voter is broken, or hands back if the original leader's links are repaired.
    pub fn route_around_broken_links(&mut self, cx: &mut Context) {
        if !cx.is_active_leader() || cx.node.mode() != Mode::Quorum {
            return;
        }
        if cx.cluster.has_broken_link(cx.id()) {
            self.placement.repaired_at = None;
            self.hand_over_to_stand_in(cx);
        } else if let Some(original) = self.placement.original {
            self.hand_back(cx, original);
        }
    }

    fn hand_over_to_stand_in(&mut self, cx: &mut Context) {
        let network = &cx.cluster.network;
        let voters = cx.node.log().voters().iter().map(|voter| voter.id);
        let living: Vec<ReplicaId> = voters.filter(|id| network.reports.contains_key(id)).collect();
        let candidates = living.iter().filter(|id| **id != cx.id() && why_not_leader(cx, **id).is_none());
        let Some((_, stand_in)) = candidates.filter_map(|id| Some((network.distance(*id, &living)?, *id))).min() else {
            return;
        };
        if !self.placement.begin_attempt(cx.now.at) {
            return;
        }
        let original = self.placement.original.unwrap_or(cx.id());
        if original != stand_in {
            cx.send_to_peer(stand_in, PeerLine::StandIn(original));
        }
        self.hand_over(cx, stand_in, "its link to another replica is broken");
    }

    fn hand_back(&mut self, cx: &mut Context, original: ReplicaId) {
        let now = cx.now.at;
        if cx.cluster.has_broken_link(original) || why_not_leader(cx, original).is_some() {
            self.placement.repaired_at = None;
            return;
        }
        let repaired_at = *self.placement.repaired_at.get_or_insert(now);
        if now >= repaired_at + REPAIRED_FOR && self.placement.begin_attempt(now) {
            self.hand_over(cx, original, "the links of the previous leader work again");
        }
    }

    fn hand_over(&mut self, cx: &mut Context, to: ReplicaId, why: &'static str) {
        self.history.record_hand_over(why, cx.now.at);
        cx.step(Input::HandOverTo(to));
    }
}

/// Returns whether another voter reaches a majority with quick disks that does not include this replica. Voters behind a broken link cannot
/// report their disks here, so those are assumed to be quick.
fn another_reaches_a_quick_majority(cx: &Context, times: &WriteTimes) -> bool {
    let reports = &cx.cluster.network.reports;
    let (mut quick, voters) = cx.cluster.storing_voters(cx.now.at);
    quick.retain(|id| *id != cx.id() && times.of_peer(*id).is_zero());
    let is_cut_off = |id| id != cx.id() && reports.get(&cx.id()).is_some_and(|own| own.misses(id));
    quick.iter().filter_map(|id| reports.get(id)).any(|report| {
        let peers = cx.node.log().voters().iter().filter(|voter| report.round_trip_ms(voter.id).is_some());
        let helpers = peers.filter(|voter| quick.contains(&voter.id) || is_cut_off(voter.id)).count();
        1 + helpers >= cx.cluster.quorum_size(voters)
    })
}

fn successor(cx: &Context) -> Option<ReplicaId> {
    cx.readiness().successor(&cx.settings.avoided)
}

/// Returns why leadership should not be handed to `id`, or `None` if it can be. Writes wait during a hand-over, so none should begin
/// that would fail.
fn why_not_leader(cx: &Context, id: ReplicaId) -> Option<&'static str> {
    let has_answered = cx.node.matched(id).is_some_and(|matched| matched > Index(0));
    if !cx.cluster.addresses().contains_key(&id) {
        Some("is no member")
    } else if cx.settings.avoided.contains(&id) {
        Some("is in `avoid_as_leader` of the leader's config")
    } else if !has_answered || !cx.readiness().can_lead(id) {
        Some("is down, lags, has no vote, or its disk is full or slow: see `plainsong status`")
    } else {
        None
    }
}
