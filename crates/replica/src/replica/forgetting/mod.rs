//! Decides when a replica takes its *turn* to forget: it stops serving, rewrites its files without removed content, and starts again.
//!
//! A replica must forget while its state has applied a `forget` entry that its files have not carried out. The leader hands out the turns:
//!
//! ```text
//!  a follower that must forget                      the leader
//!  checks that its disk has room
//!                          ask|7   ──────────>      no other turn is running, and the cluster can spare a replica
//!                          grant|7 <──────────
//!  to all:      report|2|0|turn
//!  stops, rewrites its files, starts
//!  to all:      report|2|41|serving                 when no follower that is up still waits, it hands over and takes its own turn
//! ```
//!
//! # Promises
//! - A turn begins only while the cluster can survive another failure. One or two voters never can, so there it begins while all are up.
//! - A grant expires before the leader gives another one, and before a new leader gives its first. So a delayed line starts no second turn.
//! - Nothing here is stored. After a restart or an election, the reports say who still has to forget.

mod own_turn;
mod permissions;
mod reports;
pub mod schedule;
#[cfg(test)]
mod tests;

use std::time::Instant;

use chat::Effect;
use plainsong_consensus::{ChangeVerdict, Index, Mode, ReplicaId};

use super::cluster::operators;
use super::context::Context;
use super::events::{Action, TransferJob};
use super::settings::ForgetSettings;
use crate::session::messages::DetailStatus;
use crate::wire::PeerLine;
use crate::wire::forget::{ForgetLine, ForgetPhase, ForgetReport, ForgetStatus, FreeSpace, NO_CUT_IN_PRIMARY_BACKUP};
use crate::wire::operator_reply::OperatorReply;
use own_turn::OwnTurn;
use permissions::{Permissions, can_spare_a_replica};
use reports::Reports;

/// This replica's part in forgetting: its own turn, what it knows about the others, and the turns that it hands out as the leader.
#[derive(Debug)]
pub(crate) struct Forgetting {
    /// The index of the newest `forget` entry that the state has applied, or 0.
    requested: Index,
    own: OwnTurn,
    /// The report on this replica that its peers got last.
    announced: Option<ForgetReport>,
    reports: Reports,
    permissions: Permissions,
    /// The operators' requests that wait for the disk space to be measured.
    status_requests: Vec<u64>,
}

impl Forgetting {
    pub fn new(settings: &ForgetSettings, now: Instant) -> Self {
        Self {
            requested: Index(settings.requested.map_or(0, |record| record.index)),
            own: OwnTurn::new(settings.done, settings.failures.clone(), now),
            announced: None,
            reports: Reports::default(),
            permissions: Permissions::default(),
            status_requests: Vec::new(),
        }
    }

    /// Notices the `forget` entries among those that were applied.
    #[inline]
    pub fn on_applied(&mut self, effects: &[Effect]) {
        for effect in effects {
            if let Effect::Forget { at, .. } = effect {
                self.requested = Index(at.0);
            }
        }
    }

    /// Tells a newly linked peer how far this replica and the others have come.
    pub fn on_link_up(&mut self, cx: &mut Context, peer: ReplicaId) {
        self.reports.on_link_up(peer);
        for report in self.announced.into_iter().chain(self.reports.to_pass_on()) {
            cx.send_to_peer(peer, PeerLine::Forget(ForgetLine::Report(report)));
        }
    }

    /// Handles a line from a peer. Returns whether this replica must now stop for its turn.
    pub fn on_peer_line(&mut self, cx: &mut Context, from: ReplicaId, line: ForgetLine) -> bool {
        match line {
            ForgetLine::Report(report) if report.id == from => self.reports.record(report, cx.now.at),
            ForgetLine::Report(report) if report.id != cx.id() && !cx.cluster.links.contains(report.id) => {
                self.reports.record_second_hand(report, cx.now.at);
            }
            ForgetLine::Report(_) => {}
            ForgetLine::Ask(number) => {
                if self.may_begin_turn(cx) && self.permissions.try_grant(cx) {
                    cx.send_to_peer(from, PeerLine::Forget(ForgetLine::Grant(number)));
                }
            }
            ForgetLine::Grant(number) => {
                let is_from_leader = cx.destination().is_some_and(|(_, leader)| leader == from);
                if is_from_leader && self.own.is_grant_valid(cx, number) && self.may_begin_turn(cx) {
                    self.begin_turn(cx);
                    return true;
                }
            }
        }
        false
    }

    /// Does the work that is due. Returns whether this replica, as the leader, must now stop for its turn.
    pub fn tick(&mut self, cx: &mut Context) -> bool {
        self.permissions.track_leadership(cx);
        cx.cluster.is_any_forgetting = self.reports.is_any_in_turn(cx.now.at);
        if self.requested == Index(0) || cx.is_stopping {
            return false;
        }
        let must_forget = self.own.done < self.requested;
        if must_forget && self.own.take_room_check_due(cx.now.at) {
            cx.act(Action::Transfer(TransferJob::MeasureSpace));
        }
        self.announce(cx);
        let Some((_, leader)) = cx.destination().filter(|_| must_forget && self.own.is_ready(cx.now.at)) else {
            return false;
        };
        if leader != cx.id() {
            if let Some(number) = self.own.take_request_due(cx) {
                cx.send_to_peer(leader, PeerLine::Forget(ForgetLine::Ask(number)));
            }
            return false;
        }
        let follower_waits = cx.cluster.links.ids().into_iter().any(|id| {
            cx.cluster.addresses().contains_key(&id) && cx.cluster.is_up(id) && self.reports.waits(id, self.requested)
        });
        let begins = !follower_waits && self.may_begin_turn(cx) && self.permissions.try_grant(cx);
        if begins {
            self.begin_turn(cx);
        }
        begins
    }

    /// Handles an operator's request for this replica's status. It is answered when the disk space has been measured.
    pub fn on_status_request(&mut self, cx: &mut Context, number: u64) {
        if cx.node.mode() == Mode::PrimaryBackup {
            let reply = OperatorReply::Impossible(NO_CUT_IN_PRIMARY_BACKUP.to_owned());
            return operators::answer(cx, number, ChangeVerdict::Later, Some(reply));
        }
        if self.status_requests.is_empty() {
            cx.act(Action::Transfer(TransferJob::MeasureSpace));
        }
        self.status_requests.push(number);
    }

    /// Records how much disk space a turn needs and how much is free, and answers the status requests that waited for it.
    pub fn on_space_measured(&mut self, cx: &mut Context, space: FreeSpace) {
        if self.own.done < self.requested {
            self.own.on_space_measured(space, cx.now.at);
        }
        let status = ForgetStatus { id: cx.id(), done: self.own.done, space, failure: self.own.failure(cx.now.at) };
        for number in std::mem::take(&mut self.status_requests) {
            let verdict = ChangeVerdict::Done(cx.node.applied());
            operators::answer(cx, number, verdict, Some(OperatorReply::Forgetting(status.clone())));
        }
    }

    /// Returns a row of `status` for each member that is not known to have carried out the newest `forget` entry.
    pub fn details(&self, cx: &Context) -> impl Iterator<Item = DetailStatus> {
        let done = move |id| if id == cx.id() { self.own.done } else { self.reports.done(id) };
        let pending = cx.cluster.addresses().keys().filter(move |id| done(**id) < self.requested);
        pending.map(|id| DetailStatus { id: id.0, what: "must", value: "forget".into() })
    }

    fn may_begin_turn(&self, cx: &Context) -> bool {
        !cx.is_stopping && !self.reports.is_any_in_turn(cx.now.at) && can_spare_a_replica(cx)
    }

    fn begin_turn(&mut self, cx: &mut Context) {
        log::info!("this replica's turn to forget begins: it stops serving until it has rewritten its files");
        self.own.begin();
        self.announce(cx);
    }

    /// Sends this replica's report to its peers if it has changed.
    fn announce(&mut self, cx: &mut Context) {
        let phase = if self.own.done < self.requested { self.own.phase(cx.now.at) } else { ForgetPhase::Serving };
        let report = ForgetReport { id: cx.id(), done: self.own.done, phase };
        if self.announced.replace(report) == Some(report) {
            return;
        }
        for peer in cx.cluster.links.ids() {
            cx.send_to_peer(peer, PeerLine::Forget(ForgetLine::Report(report)));
        }
    }
}
