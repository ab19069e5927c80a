//! Views: when a replica proposes one, with which members, when it accepts one, and when it is installed.

use crate::{
    Body, Frame, Index, Member, Output, ReplicaId, Run, Term, Ticket, VIEW_NUMBER_MAX, View, ViewFrame, ViewId, Views,
};

use super::node::BackupNode;
use super::role::{BackupRole, LeaderState, ViewReport};

impl BackupNode {
    // --- when to propose -------------------------------------------------------------------------------------

    /// Handles an election timeout. A follower proposes a view only if the leader is gone, because silence alone is no proof. A proposer
    /// proposes again if a peer has promised a newer view.
    pub(super) fn campaign(&mut self) {
        let stands = match self.role {
            BackupRole::Follower { .. } => self.proposer_is_gone(),
            BackupRole::Proposer(_) => self.is_outbid(),
            BackupRole::Leader(_) => false,
        };
        if stands {
            self.propose(None);
        }
    }

    /// Lets a leader propose a higher view if a peer has promised a newer one that was never installed, because that peer accepts nothing
    /// from the current view. It runs only periodically, to give the newer view a chance to be installed.
    pub(super) fn outbid_again(&mut self) {
        if matches!(self.role, BackupRole::Leader(_)) && self.is_outbid() {
            self.propose(None);
        }
    }

    /// Proposes a new view if a member has died, or if this replica leads and a learner has caught up.
    pub(super) fn change_view(&mut self) {
        let joinable_learner = match &self.role {
            BackupRole::Leader(lead) if self.common.commit >= lead.followers.noop => self.joinable_learner(lead),
            BackupRole::Proposer(lead) if lead.installing.is_some() => return,
            BackupRole::Proposer(_) | BackupRole::Leader(_) => None,
            BackupRole::Follower { .. } => return,
        };
        let member_died = self.views.promised.members.iter().any(|(member, run)| self.is_dead(*member, *run));
        if member_died || joinable_learner.is_some() {
            self.propose(joinable_learner);
        }
    }

    /// Asks a successor (`to`, or any linked member) to propose a view of all members, so that no replica has to detect that this leader is
    /// gone.
    pub(super) fn hand_over(&mut self, to: Option<ReplicaId>) {
        let term = self.term();
        let BackupRole::Leader(lead) = &self.role else { return };
        let members = self.views.installed.members.iter().filter(|(m, _)| to.is_none_or(|to| m.id == to));
        let me = self.common.me.id;
        let successor = members.map(|(m, _)| m.id).find(|id| *id != me && lead.followers.progress.contains_key(id));
        if let Some(to) = successor {
            self.common.send_frame(to, Frame::TimeoutNow { term });
        }
    }

    pub(super) fn on_timeout_now(&mut self, from: Member, term: Term) {
        let follows = matches!(self.role, BackupRole::Follower { leader: Some(leader) } if leader == from.id);
        if follows && self.following.number == term.0 && self.warm {
            self.propose(None);
        }
    }

    /// Returns whether the proposer of the promised view is gone, and so can neither install nor lead that view.
    fn proposer_is_gone(&self) -> bool {
        match self.views.promised.leader() {
            None => true,
            // This run would not follow itself: it is the view of an earlier one.
            Some((member, _)) if member == self.common.me => true,
            Some((member, run)) => {
                let linked = self.common.peers.get(&member.id).is_some_and(|p| (p.member, p.run) == (member, run));
                self.is_dead(member, run) || !self.warm && !linked
            }
        }
    }

    fn is_outbid(&self) -> bool {
        self.reports.values().any(|view_report| view_report.promised > self.following)
    }

    /// Returns whether `run` of `member` is proven to have ended. A newer run proves that of the older ones, because only one process can
    /// use a data directory.
    pub(super) fn is_dead(&self, member: Member, run: Run) -> bool {
        self.dead.get(&member).is_some_and(|dead| run.boot <= dead.boot)
            || self.common.runs.get(&member).is_some_and(|newest| run.boot < newest.boot)
    }

    /// Records the proof that `run` of `member` has ended.
    pub(super) fn on_proven_dead(&mut self, member: Member, run: Run) {
        let newest = self.dead.entry(member).or_insert(run);
        *newest = (*newest).max(run);
        self.check_proposer();
    }

    /// Forgets a leader that is proven dead, and asks for an early campaign if the promised view's proposer is gone. The lowest id goes
    /// first.
    pub(super) fn check_proposer(&mut self) {
        if let BackupRole::Follower { leader } = &self.role {
            let head = self.known.leader().filter(|(member, _)| Some(member.id) == *leader);
            if head.is_some_and(|(member, run)| self.is_dead(member, run)) {
                self.role = BackupRole::Follower { leader: None };
            }
            if self.common.founding.is_sealed() && self.proposer_is_gone() {
                self.common.outputs.push(Output::CampaignSoon);
            }
        }
    }

    // --- with which members ---------------------------------------------------------------------------------------------

    /// Proposes a view, if this replica may.
    fn propose(&mut self, joinable_learner: Option<(Member, Run)>) {
        let Some(mut members) = self.members_to_propose() else { return };
        members.extend(joinable_learner);
        members.sort_unstable();
        members.dedup();
        let promised = self.reports.values().map(|view_report| view_report.promised.number);
        let number = promised.max().unwrap_or(0).max(self.views.promised.id.number) + 1;
        if number > VIEW_NUMBER_MAX {
            return;
        }
        let id = ViewId { number, proposer: self.common.me, boot: self.common.run.boot };
        self.promise(View { id, base: self.views.installed.id, members: members.clone() });
        self.role = BackupRole::Proposer(Box::new(LeaderState::new(self.term(), members)));
        for id in self.common.peers.keys().copied().collect::<Vec<_>>() {
            self.send_view_to(id);
        }
    }

    /// Returns the members for a new view, or `None` if this replica may not propose one. A warm replica takes all members that are not
    /// proven dead. A cold one takes all members of its installed view, in their current runs.
    fn members_to_propose(&self) -> Option<Vec<(Member, Run)>> {
        let Views { promised, installed } = &self.views;
        if !self.common.founding.is_sealed() || !installed.has(self.common.me) {
            return None;
        }
        if !self.warm {
            return installed.members.iter().map(|(member, _)| self.run_of_cold(*member)).collect();
        }
        // The promised view may have been installed, and its members may know it: none of them may be left out alive.
        let both = || installed.members.iter().chain(&promised.members).copied();
        // A run is dead, too, if the proposer of one of these views knew a newer one.
        let is_newest = |(member, run): (Member, Run)| both().all(|(m, r)| m != member || r.boot <= run.boot);
        Some(both().filter(|one| is_newest(*one) && !self.is_dead(one.0, one.1)).collect())
    }

    /// Returns the current run of `member` for a cold replica's proposal. Returns `None` unless the member has reported that it is cold
    /// too, and has installed no newer view.
    fn run_of_cold(&self, member: Member) -> Option<(Member, Run)> {
        if member == self.common.me {
            return Some((self.common.me, self.common.run));
        }
        let peer = self.common.peers.get(&member.id).filter(|peer| peer.member == member)?;
        // The proof of death may arrive before the link ends. A view with that run would be replaced by an equal one, endlessly.
        if self.is_dead(member, peer.run) {
            return None;
        }
        let ViewReport { installed, warm, .. } = *self.reports.get(&member.id)?;
        (!warm && installed <= self.views.installed.id).then_some((member, peer.run))
    }

    /// Returns one learner that may join the view: it has caught up, and has reported its views.
    fn joinable_learner(&self, lead: &LeaderState) -> Option<(Member, Run)> {
        let is_member = |id: ReplicaId| self.views.installed.members.iter().any(|(member, _)| member.id == id);
        let mut learners = lead.followers.progress.values().filter(|p| !is_member(p.member.id));
        let joinable_learner = learners.find(|p| {
            let has_reported = self.reports.contains_key(&p.member.id);
            has_reported && !self.is_dead(p.member, p.run) && lead.followers.has_caught_up(&self.common, p)
        });
        joinable_learner.map(|p| (p.member, p.run))
    }

    // --- accepting -------------------------------------------------------------------------------------------

    fn promise(&mut self, view: View) {
        self.following = view.id;
        self.common.verified = Index(0);
        self.set_views(Views { promised: view, installed: self.views.installed.clone() });
    }

    pub(super) fn on_proposal(&mut self, from: Member, run: Run, view: View) {
        let named = view.names(self.common.me, self.common.run);
        if !self.common.founding.is_sealed() || view.leader() != Some((from, run)) || !named {
            return;
        }
        let Views { promised, installed } = &self.views;
        if view.id == promised.id {
            self.send_view_frame(from.id, ViewFrame::Accepted(view.id));
        } else if view.id > promised.id.max(self.following) && installed.id <= view.base {
            let id = view.id;
            self.promise(view);
            self.role = BackupRole::Follower { leader: None };
            self.send_view_frame(from.id, ViewFrame::Accepted(id));
            self.check_proposer();
        } else {
            self.send_view_report(from.id, self.view_report());
        }
    }

    pub(super) fn on_view_report(&mut self, from: Member, view_report: ViewReport) {
        self.reports.insert(from.id, view_report);
        // A cold replica may have heard all now.
        if !self.warm && matches!(self.role, BackupRole::Follower { leader: None }) {
            self.check_proposer();
        }
    }

    // --- installing ------------------------------------------------------------------------------------------

    pub(super) fn accepted(&mut self, from: Member, run: Run, id: ViewId) {
        let named = self.views.promised.names(from, run);
        if let BackupRole::Proposer(lead) = &mut self.role
            && id == self.following
            && named
        {
            lead.accepted.insert(from);
            // Said again over a new link, which has brought it nothing yet.
            if lead.followers.of(from).is_none() {
                self.track(from.id);
            }
        }
    }

    /// Installs the proposed view once all members have accepted it and hold the log as it was at the proposal. A newcomer must hold all of
    /// that log, not just most of it, so that it is safe to continue with the newcomer alone.
    pub(super) fn install(&mut self) {
        let BackupRole::Proposer(lead) = &self.role else { return };
        let last = self.common.log.last();
        let holds = |(member, run): &(Member, Run)| {
            let holds_log = || lead.followers.of(*member).is_some_and(|p| p.run == *run && p.matched == last);
            *member == self.common.me || lead.accepted.contains(member) && holds_log()
        };
        let is_durable = !self.common.is_hard_state_pending() && self.common.tickets.durable().index() == last;
        let is_ready = lead.installing.is_none() && is_durable;
        if is_ready && self.views.promised.members.iter().all(holds) {
            let promised = self.views.promised.clone();
            self.set_views(Views { installed: promised.clone(), promised });
            let ticket = self.common.close_batch();
            if let BackupRole::Proposer(lead) = &mut self.role {
                lead.installing = ticket;
            }
        }
    }

    /// Makes the proposer the leader once the installation is durable, and tells the peers. If they were told earlier, a crash could make
    /// this replica forget a view that others continue from.
    pub(super) fn on_install_durable(&mut self, last_confirmed: Ticket) {
        let mut lead = match &self.role {
            BackupRole::Proposer(lead) if lead.installing.is_some_and(|ticket| ticket <= last_confirmed) => {
                lead.clone()
            }
            BackupRole::Proposer(_) | BackupRole::Leader(_) | BackupRole::Follower { .. } => return,
        };
        self.warm = true;
        self.known = self.views.installed.clone();
        lead.followers.noop = self.common.log.last().next();
        self.role = BackupRole::Leader(lead);
        self.append_as_leader(Body::Noop);
        for id in self.common.peers.keys().copied().collect::<Vec<_>>() {
            self.send_view_to(id);
        }
        self.common.outputs.push(Output::ResetElectionTimer);
    }

    /// Sends a peer the proposed or installed view, when this replica becomes proposer or leader, or when their link comes up.
    pub(super) fn send_view_to(&mut self, id: ReplicaId) {
        let Some(peer) = self.common.peers.get(&id) else { return };
        let member = peer.member;
        let run = peer.run;
        let is_ours = peer.cluster.is_none() || peer.cluster == self.common.founding.cluster;
        match &self.role {
            BackupRole::Proposer(_) if self.views.promised.names(member, run) => {
                let view = self.views.promised.clone();
                self.send_view_frame(id, ViewFrame::Propose(view));
            }
            BackupRole::Leader(lead) if is_ours => {
                let known = lead.followers.progress.contains_key(&id);
                self.send_view_frame(id, ViewFrame::Installed(self.views.installed.clone()));
                if !known {
                    self.track(id);
                }
            }
            BackupRole::Proposer(_) | BackupRole::Leader(_) | BackupRole::Follower { .. } => {}
        }
    }

    /// Handles a leader's announcement that `view` is installed. This replica follows as a member if it has promised the view, or as a
    /// learner if the view does not name this run and is not outdated.
    pub(super) fn on_installed(&mut self, from: Member, run: Run, view: View) {
        if view.leader() != Some((from, run)) {
            return;
        }
        let promised = self.views.promised.id;
        let named = view.names(self.common.me, self.common.run);
        // A view that this replica promised in an earlier run is not one that it is in now.
        let learns = !named && view.id >= promised.max(self.following);
        if named && view.id == promised {
            if self.views.installed.id != view.id {
                self.set_views(Views { promised: view.clone(), installed: view.clone() });
            }
            self.warm = true;
        } else if learns {
            self.common.verified = if self.following == view.id { self.common.verified } else { Index(0) };
            self.warm = false;
        } else {
            self.send_view_report(from.id, self.view_report());
            return;
        }
        self.following = view.id;
        self.known = view;
        self.role = BackupRole::Follower { leader: Some(from.id) };
        self.common.outputs.push(Output::ResetElectionTimer);
        // The sender may have been proven dead since it sent this.
        self.check_proposer();
    }
}
