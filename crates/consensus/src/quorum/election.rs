//! Elections: pre-votes, votes, and what makes a replica grant them.
//!
//! A replica that may have been cut off asks first whether it would be elected (pre-vote), which changes nothing
//! anywhere: a bad link does not make terms climb, and a replica that comes back does not unseat a leader that all
//! others follow. Votes are then requested in a new term, and sent only when durable.

use super::node::Node;
use super::role::{Ballot, Leader, QuorumRole};
use crate::contract::Output;
use crate::frame::Frame;
use crate::types::{Body, Index, Member, Term};

impl Node {
    /// Starts a pre-vote, because the leader has been silent for too long or is known to be gone.
    pub(crate) fn campaign(&mut self) {
        let stands = match self.role {
            QuorumRole::Leader(_) => false,
            QuorumRole::Follower { .. } | QuorumRole::PreCandidate(_) | QuorumRole::Candidate(_) => true,
        };
        if !stands || !self.may_campaign() || self.stalled {
            return;
        }
        self.leader_lost = true;
        let mut ballot = Ballot::new(self.voters());
        ballot.grant(self.common.me);
        self.role = QuorumRole::PreCandidate(ballot);
        self.common.verified = Index(0);
        let term = self.hard.term.next();
        let last = self.common.log.last();
        let last_term = self.common.log.last_term();
        for voter in self.other_voters() {
            self.common.send_frame(voter.id, Frame::PreVote { term, last, last_term });
        }
        self.check_pre_votes();
    }

    pub(crate) fn on_pre_vote(&mut self, from: Member, term: Term, last: Index, last_term: Term) {
        let fresh_enough = self.common.log.is_at_most(last_term, last);
        let leads = matches!(self.role, QuorumRole::Leader(_));
        let granted = term > self.hard.term && fresh_enough && self.leader_lost && !leads && self.may_vote_for(from);
        let answered = if granted { term } else { self.hard.term };
        self.common.send_frame(from.id, Frame::PreVoteReply { term: answered, granted });
        if !granted && !fresh_enough && self.leader_lost && !leads {
            self.common.outputs.push(Output::CampaignSoon);
        }
        if granted {
            self.withdraw_in_favour_of(from, term);
        } else if !self.leader_lost && !leads {
            self.early_pre_votes.retain(|(earlier, _)| earlier.id != from.id);
            self.early_pre_votes.push((from, Frame::PreVote { term, last, last_term }));
        }
    }

    /// Counts the leader as lost, and answers again the requests for pre-votes that came too early, as if the network had delayed them.
    ///
    /// A replica near the leader misses it sooner than a distant one. Without the second answer, it would wait for another timeout.
    pub(crate) fn on_leader_lost(&mut self) {
        self.leader_lost = true;
        for (from, request) in std::mem::take(&mut self.early_pre_votes) {
            self.frame(from, request);
        }
    }

    /// Breaks the tie between two replicas whose pre-votes have crossed: the one with the higher id withdraws.
    ///
    /// Otherwise both would be granted, both would vote for themselves, and the term would have no winner. Between distant replicas that
    /// is the usual case. A replica withdraws only once for a term, because the other one may be unable to reach a majority.
    fn withdraw_in_favour_of(&mut self, candidate: Member, term: Term) {
        let is_rival = matches!(self.role, QuorumRole::PreCandidate(_)) && candidate.id < self.common.me.id;
        if is_rival && self.withdrew_for < term {
            self.withdrew_for = term;
            self.become_follower(None);
        }
    }

    /// Whether this replica may vote for a candidate at all: not for an incarnation that a committed entry removed, and not
    /// before it has seen its cluster sealed.
    ///
    /// Whether its own log names it a voter is not asked: the candidate's log decides whose votes count, and a vote is
    /// as good whether or not the voter knows that it counts. Were it asked, then
    ///   1. replica 3 is wiped; the leader, 1, removes it and adds it again, and 2 holds both entries, but 3 lacks them;
    ///   2. 1 dies: the voters are 1, 2 and the new 3, of which two live and could go on;
    ///   3. 2 is not elected, because 3 does not know yet that it votes, and it will not know until 2 is elected.
    ///
    /// A replica that was removed itself votes no more. Nothing depends on it, because the others do not count it.
    fn may_vote_for(&self, candidate: Member) -> bool {
        let removed = self.common.committed_membership().is_some_and(|m| m.removed.contains(&candidate));
        self.common.founding.is_sealed() && !removed && !self.is_dismissed()
    }

    pub(crate) fn on_pre_vote_reply(&mut self, from: Member, term: Term, granted: bool) {
        if !granted {
            // The voter may be in a later term, which this replica then adopts.
            self.adopt_term(term);
            return;
        }
        if term != self.hard.term.next() {
            // This answers an earlier pre-vote.
            return;
        }
        if let QuorumRole::PreCandidate(ballot) = &mut self.role {
            ballot.grant(from);
            self.check_pre_votes();
        }
    }

    fn check_pre_votes(&mut self) {
        if matches!(&self.role, QuorumRole::PreCandidate(ballot) if ballot.is_won()) {
            self.become_candidate();
        }
    }

    /// Asks for votes in a new term. The own vote is counted when it is durable, like any other.
    fn become_candidate(&mut self) {
        self.set_hard_state(self.hard.term.next(), Some(self.common.me));
        self.role = QuorumRole::Candidate(Ballot::new(self.voters()));
        self.common.outputs.push(Output::ResetElectionTimer);
        let term = self.hard.term;
        let last = self.common.log.last();
        let last_term = self.common.log.last_term();
        for voter in self.other_voters() {
            self.common.send_frame(voter.id, Frame::Vote { term, last, last_term });
        }
    }

    /// Stands for election at the leader's request. There is no pre-vote, because the leader itself is handing over.
    pub(crate) fn timeout_now(&mut self, term: Term) {
        let follows = matches!(self.role, QuorumRole::Follower { leader: Some(_) });
        if term == self.hard.term && follows && self.may_campaign() && !self.stalled {
            self.become_candidate();
        }
    }

    pub(crate) fn on_vote_request(&mut self, from: Member, term: Term, last: Index, last_term: Term) {
        if !self.may_vote_for(from) {
            return;
        }
        self.adopt_term(term);
        let free = self.hard.vote.is_none_or(|vote| vote == from);
        let granted = term == self.hard.term && free && self.common.log.is_at_most(last_term, last);
        if granted {
            if self.hard.vote.is_none() {
                self.set_hard_state(term, Some(from));
            }
            self.common.outputs.push(Output::ResetElectionTimer);
        }
        self.common.send_frame(from.id, Frame::VoteReply { term: self.hard.term, granted });
        if granted {
            // The winner's first append would follow its last entry. If that is missing here, saying so now saves a round trip.
            self.common.reject_if_missing(from.id, term, (last, last_term));
        }
    }

    pub(crate) fn on_vote_reply(&mut self, from: Member, term: Term, granted: bool) {
        self.adopt_term(term);
        if !granted || term != self.hard.term {
            return;
        }
        if let QuorumRole::Candidate(ballot) = &mut self.role {
            ballot.grant(from);
            self.check_votes();
        }
    }

    pub(crate) fn on_own_vote_durable(&mut self) {
        let me = self.common.me;
        let voted_for_me = self.hard.vote == Some(me);
        if let QuorumRole::Candidate(ballot) = &mut self.role {
            assert!(voted_for_me, "a candidate that did not vote for itself in term {}", self.hard.term);
            ballot.grant(me);
            self.check_votes();
        }
    }

    fn check_votes(&mut self) {
        let QuorumRole::Candidate(ballot) = &self.role else { return };
        if !ballot.is_won() {
            return;
        }
        // What earlier terms left uncommitted is committed by the entry that opens this one, and by nothing before it.
        let last = self.common.log.last();
        self.role = QuorumRole::Leader(Box::new(Leader::new(self.hard.term, last.next(), ballot.granted.clone())));
        self.common.append_as_leader(self.hard.term, Body::Noop);
        for id in self.common.peers.keys().copied().collect::<Vec<_>>() {
            self.track(id, last);
        }
        self.begin_round();
    }
}
