//! The members, and how they change: replicas that join, that are removed, and that were wiped.
//!
//! One voter comes or goes at a time, so that any two majorities in a row share a replica; each by an entry, in force as
//! soon as it is appended. Two rules hold every one of them back (`Node::may_change`):
//!
//! - *No other change is on its way.* Otherwise two sets of voters could be in force of which two majorities share
//!   nobody: {1, 2, 3} and {1, 2, 3, 4, 5}, and 1 and 2 outvote nobody of 3, 4 and 5.
//! - *An entry of the own term is committed.* Otherwise (found by Ongaro in 2015)
//!   1. replica 1 leads 1 to 4, and appends "5 votes too", which only 1 and 5 hold;
//!   2. 2 is elected by 3 and 4, and appends "1 is removed", which it commits with 3, as two of 2, 3 and 4;
//!   3. 1 is elected by 4 and 5, because its voters are 1 to 5, and overwrites what was committed.

use super::node::Node;
use super::role::{Leader, PendingChange, QuorumRole, Removal};
use crate::change::{ChangeRefusal, ChangeVerdict, MemberChange};
use crate::contract::Output;
use crate::frame::Frame;
use crate::limits;
use crate::majority;
use crate::progress::Progress;
use crate::rounds::Requester;
use crate::types::{Address, Body, Index, Member, Membership, ReplicaId, Round, Term};

/// What a leader does about a change that it admits.
enum MemberStep {
    /// Does nothing, because the change is already in force.
    Nothing,
    /// Waits for this replica to catch up, and then makes it a voter.
    Expect(Member, Address),
    /// Appends this membership.
    Append(Membership),
    /// Hands leadership over, so that the next leader can remove this one when it is asked again.
    HandOver,
}

impl Node {
    /// Starts replicating to a linked peer, if it belongs to this cluster or is blank. Replication begins after `last`, the index at which
    /// the logs probably match.
    pub(crate) fn track(&mut self, id: ReplicaId, last: Index) {
        let Some(peer) = self.common.peers.get(&id) else { return };
        if peer.cluster.is_some() && peer.cluster != self.common.founding.cluster {
            return;
        }
        if let QuorumRole::Leader(leader) = &mut self.role {
            leader.on_link_down(id);
            leader.followers.track(peer, last);
        }
    }

    // --- changes that are asked for ------------------------------------------------------------------------

    /// Passes the requested membership changes to the leader. Like [`Node::submit_reads`], it runs after a batch of inputs, when the leader is
    /// known.
    pub(crate) fn submit_changes(&mut self) {
        if let QuorumRole::Leader(leader) = &mut self.role
            && !leader.removals.is_empty()
        {
            for Removal { requester, id, replica, round } in std::mem::take(&mut leader.removals) {
                self.decide_change(requester, id, MemberChange::Remove(replica), Some(round));
            }
        }
        for (id, change) in std::mem::take(&mut self.requested_changes) {
            match self.role {
                QuorumRole::Leader(_) => self.decide_change(Requester::Own, id, change, None),
                QuorumRole::Follower { leader: Some(leader) } => {
                    self.common.send_frame(leader, Frame::Change { term: self.hard.term, id, change });
                }
                QuorumRole::Follower { leader: None } | QuorumRole::PreCandidate(_) | QuorumRole::Candidate(_) => {}
            }
        }
    }

    pub(crate) fn on_change_request(&mut self, from: Member, term: Term, id: u64, change: MemberChange) {
        self.adopt_term(term);
        if term == self.hard.term && matches!(self.role, QuorumRole::Leader(_)) {
            self.decide_change(Requester::Peer(from), id, change, None);
        }
    }

    pub(crate) fn on_change_reply(&mut self, term: Term, id: u64, verdict: ChangeVerdict) {
        self.adopt_term(term);
        self.common.outputs.push(Output::ChangeAnswered(id, verdict));
    }

    /// `round` is the round of heartbeats that was begun for this request, if it has waited for one.
    fn decide_change(&mut self, requester: Requester, id: u64, change: MemberChange, round: Option<Round>) {
        let QuorumRole::Leader(leader) = &mut self.role else { return };
        // Asked again, after its link or its leader was lost, while the change is on its way.
        if let Some(pending) = leader.pending.as_mut().filter(|p| p.change == change) {
            if !pending.requesters.contains(&(requester, id)) {
                pending.requesters.push((requester, id));
            }
            return;
        }
        let verdict = match self.admit(&change) {
            Err(verdict) => verdict,
            // The entry that made this change is not committed yet, and may still be lost.
            Ok(MemberStep::Nothing) if !self.is_settled() => ChangeVerdict::Later,
            Ok(MemberStep::Nothing) => ChangeVerdict::Done(self.common.commit),
            Ok(MemberStep::Expect(member, address)) => {
                if let Some(leader) = self.leader() {
                    leader.joining.insert(member.id, (member, address));
                }
                ChangeVerdict::Noted
            }
            Ok(MemberStep::HandOver) => {
                self.hand_over(None);
                ChangeVerdict::Later
            }
            Ok(MemberStep::Append(membership)) => {
                if let MemberChange::Remove(replica) = change
                    && !self.has_confirmed(&membership, round)
                {
                    return self.await_round(requester, id, replica, round);
                }
                let index = self.common.log.last().next();
                self.common.append_as_leader(self.hard.term, Body::Membership(membership));
                if let Some(leader) = self.leader() {
                    leader.pending = Some(PendingChange { change, index, requesters: vec![(requester, id)] });
                }
                return;
            }
        };
        self.reply_to_requester(requester, id, verdict);
    }

    /// Returns whether a majority of the voters that remain has answered since a removal was requested. Earlier answers are not enough:
    ///   1. 1 leads 2 and 3; the disk of 2 is lost;
    ///   2. 1, which has not noticed, is asked to remove 3, and writes that the voters are 1 and 2;
    ///   3. neither it nor 3 has a majority any more, ever.
    fn has_confirmed(&self, next: &Membership, round: Option<Round>) -> bool {
        let QuorumRole::Leader(leader) = &self.role else { return false };
        let has_answered = |voter: &&Member| {
            **voter == self.common.me
                || leader.followers.of(**voter).zip(round).is_some_and(|(p, round)| p.round >= round)
        };
        next.voters.iter().filter(has_answered).count() >= majority::majority(next.voters.len())
    }

    /// Keeps a removal until it is confirmed, or is refused because a voter has missed too many heartbeats.
    fn await_round(&mut self, requester: Requester, id: u64, replica: ReplicaId, round: Option<Round>) {
        let QuorumRole::Leader(leader) = &mut self.role else { return };
        if leader.removals.iter().any(|waiting| waiting.requester == requester && waiting.id == id) {
            return;
        }
        if round.is_none() {
            leader.followers.begin_round(&mut self.common);
        }
        leader.removals.push(Removal {
            requester,
            id,
            replica,
            round: round.unwrap_or(leader.followers.rounds.newest()),
        });
    }

    fn reply_to_requester(&mut self, requester: Requester, id: u64, verdict: ChangeVerdict) {
        match requester {
            Requester::Own => self.common.outputs.push(Output::ChangeAnswered(id, verdict)),
            Requester::Peer(peer) => {
                self.common.send_frame(peer.id, Frame::ChangeReply { term: self.hard.term, id, verdict })
            }
        }
    }

    /// Answers the requests for the pending membership change, if its entry is committed.
    pub(crate) fn answer_change(&mut self) {
        let commit = self.common.commit;
        let Some(leader) = self.leader() else { return };
        if let Some(done) = leader.pending.take_if(|p| p.index <= commit) {
            for (requester, id) in done.requesters {
                self.reply_to_requester(requester, id, ChangeVerdict::Done(done.index));
            }
        }
    }

    fn admit(&self, change: &MemberChange) -> Result<MemberStep, ChangeVerdict> {
        let QuorumRole::Leader(leader) = &self.role else { return Err(ChangeVerdict::Later) };
        let Some((_, membership)) = self.common.log.membership() else { return Err(ChangeVerdict::Later) };
        match change {
            MemberChange::Join(member, address) => self.admit_join(leader, membership, *member, address),
            MemberChange::Remove(id) => self.admit_removal(leader, membership, *id),
        }
    }

    fn admit_join(
        &self,
        leader: &Leader,
        now: &Membership,
        joins: Member,
        at: &Address,
    ) -> Result<MemberStep, ChangeVerdict> {
        let id = joins.id;
        let refuse = |why| Err(ChangeVerdict::Refused(why));
        if now.removed.contains(&joins) {
            return refuse(ChangeRefusal::Removed);
        }
        if now.voter(id) == Some(joins) {
            return self.admit_move(leader, now, at);
        }
        if let Some(other) = self.common.member_addresses().iter().find(|known| known.id != id && known.collides(at)) {
            return refuse(ChangeRefusal::AddressInUse(other.id));
        }
        let known = self.common.member_addresses().iter().find(|known| known.id == id);
        match now.voter(id) {
            // The same id at another place is another replica, until an operator says that it is not: with a removal, or in the
            // leader's config.
            Some(_) if known != Some(at) && !self.common.addresses.contains(at) => refuse(ChangeRefusal::IdInUse(id)),
            Some(voter) if self.is_alive(leader, voter) => refuse(ChangeRefusal::IdInUse(id)),
            Some(_) => Ok(MemberStep::Expect(joins, at.clone())),
            None => {
                let expected = leader.joining.get(&id).map(|(member, _)| *member);
                let taken = expected.is_some_and(|member| member != joins && self.is_alive(leader, member));
                if taken { refuse(ChangeRefusal::IdInUse(id)) } else { Ok(MemberStep::Expect(joins, at.clone())) }
            }
        }
    }

    /// Admits the address that a voter reports. It is appended unless the log has it; the leader's config does not count. Otherwise:
    ///   1. 3 moves, and its new address stands in the files of 3 and of 1, which leads; 2 has the old file;
    ///   2. 3 asks, and is answered that it is done;
    ///   3. 2 looks for 3 where it was, for ever.
    fn admit_move(&self, leader: &Leader, now: &Membership, at: &Address) -> Result<MemberStep, ChangeVerdict> {
        if now.addresses.contains(at) {
            return Ok(MemberStep::Nothing);
        }
        let addresses = self.addresses_after_move(at)?;
        self.all_have_addresses(now.voters.iter().filter(|voter| voter.id != at.id))?;
        self.may_change(leader)?;
        Ok(MemberStep::Append(with_addresses(now.clone(), addresses)))
    }

    /// Returns the replicas' addresses with one voter moved to `at`. If the log has another replica there, and this replica's config has
    /// that one elsewhere, it is moved as well: two replicas may have swapped places, and neither could be corrected first.
    fn addresses_after_move(&self, at: &Address) -> Result<Vec<Address>, ChangeVerdict> {
        let mut addresses = self.addresses_with(Some(at));
        let mut settled = vec![at.clone()];
        let is_free =
            |at: &Address, settled: &[Address]| !settled.iter().any(|one| one.id != at.id && one.collides(at));
        // Each iteration settles the address of one more replica.
        while let Some(outdated) = addresses.iter_mut().find(|known| !is_free(known, &settled)) {
            let id = outdated.id;
            let moved = self.common.addresses.iter().find(|known| known.id == id && is_free(known, &settled));
            *outdated = moved.ok_or(ChangeVerdict::Refused(ChangeRefusal::AddressInUse(id)))?.clone();
            settled.push(outdated.clone());
        }
        Ok(addresses)
    }

    /// Refuses the change unless all `voters` have a known address: an entry with addresses must have those of all voters.
    fn all_have_addresses<'a>(&self, mut voters: impl Iterator<Item = &'a Member>) -> Result<(), ChangeVerdict> {
        match voters.find(|voter| !self.common.member_addresses().iter().any(|known| known.id == voter.id)) {
            Some(voter) => Err(ChangeVerdict::Refused(ChangeRefusal::NoAddress(voter.id))),
            None => Ok(()),
        }
    }

    fn admit_removal(&self, leader: &Leader, now: &Membership, id: ReplicaId) -> Result<MemberStep, ChangeVerdict> {
        let refuse = |why| Err(ChangeVerdict::Refused(why));
        let Some(voter) = now.voter(id) else {
            // Asked again after it was done. One that was wiped, and is between removal and addition, is let go.
            return match now.removed.iter().any(|m| m.id == id) {
                true if now.belongs(id) => {
                    self.may_change(leader).map(|()| MemberStep::Append(self.dismissed(now, id)))
                }
                true => Ok(MemberStep::Nothing),
                false => refuse(ChangeRefusal::Unknown(id)),
            };
        };
        let rest: Vec<Member> = now.voters.iter().copied().filter(|m| *m != voter).collect();
        if rest.is_empty() {
            return refuse(ChangeRefusal::LastVoter);
        }
        // Without addresses the entry would mean that the replica is replaced.
        self.all_have_addresses(rest.iter())?;
        self.may_change(leader)?;
        let alive = rest.iter().filter(|m| self.is_responding(leader, **m)).count();
        let needed = majority::majority(rest.len());
        if alive < needed {
            // A new leader has not heard from every voter yet. A silent one soon misses too many heartbeats.
            if rest.iter().filter(|m| self.may_respond(leader, **m)).count() >= needed {
                return Err(ChangeVerdict::Later);
            }
            let count = |n: usize| u16::try_from(n).unwrap_or(u16::MAX);
            let voters = count(rest.len());
            let alive = count(alive);
            let needed = count(needed);
            return refuse(ChangeRefusal::WouldLoseQuorum { voters, alive, needed });
        }
        Ok(if voter == self.common.me { MemberStep::HandOver } else { MemberStep::Append(self.dismissed(now, id)) })
    }

    /// Checks that a membership entry may be appended: an entry of this term is committed, no other change is uncommitted, and leadership
    /// is not being handed over.
    fn may_change(&self, leader: &Leader) -> Result<(), ChangeVerdict> {
        if self.common.commit < leader.followers.noop || leader.transfer.is_some() {
            Err(ChangeVerdict::Later)
        } else if !self.is_settled() {
            Err(ChangeVerdict::Refused(ChangeRefusal::ChangeInProgress))
        } else {
            Ok(())
        }
    }

    /// Returns whether the newest membership is committed.
    fn is_settled(&self) -> bool {
        self.common.log.membership().is_some_and(|(at, _)| at <= self.common.commit)
    }

    /// Returns whether this incarnation of the member is linked, and has answered recently.
    fn is_alive(&self, leader: &Leader, member: Member) -> bool {
        let has_responded = leader.responded.contains(&member) || leader.responded_before.contains(&member);
        member == self.common.me || has_responded && leader.followers.of(member).is_some()
    }

    /// Returns whether `member` has answered one of the last few heartbeats.
    fn is_responding(&self, leader: &Leader, member: Member) -> bool {
        self.is_alive(leader, member) && self.may_respond(leader, member)
    }

    /// Returns whether `member` is linked, and has not missed too many heartbeats. It need not have answered this leader yet.
    fn may_respond(&self, leader: &Leader, member: Member) -> bool {
        member == self.common.me
            || leader.followers.of(member).is_some_and(|p| p.unanswered <= limits::HEARTBEATS_UNANSWERED_MAX)
    }

    // --- learners that have caught up ----------------------------------------------------------------------------

    /// Promotes one learner that has caught up to a voter. A wiped replica takes two entries: its old incarnation is removed, and then its
    /// new one is added. It must have caught up before the first, so that the cluster is short of a voter only for a moment. Lacking few
    /// entries is not enough: it must also hold the term's first entry. Otherwise:
    ///   1. a cluster of three has a log of 300 entries; 3 is wiped, and comes back blank: it lacks only those 300;
    ///   2. it is removed and added, and crashes, still blank; 2 dies;
    ///   3. 1 and 3 are a majority, but a blank replica gives no vote, and never learns that it may.
    pub(crate) fn promote_learners(&mut self) {
        let QuorumRole::Leader(leader) = &self.role else { return };
        let Some((_, membership)) = self.common.log.membership() else { return };
        if self.may_change(leader).is_err() {
            return;
        }
        let followers = &leader.followers;
        let caught_up = |p: &&Progress| followers.has_caught_up(&self.common, p);
        let joins = |p: &Progress| leader.joining.get(&p.member.id).is_some_and(|(m, _)| *m == p.member);
        let comes = |p: &&Progress| {
            !membership.votes(p.member)
                && !membership.removed.contains(&p.member)
                && (membership.belongs(p.member.id) || joins(p))
        };
        let Some(learner) = followers.progress.values().filter(comes).find(caught_up).map(|p| p.member) else { return };
        let joined = leader.joining.get(&learner.id).filter(|(m, _)| *m == learner);
        let mut next = membership.clone();
        match membership.voter(learner.id) {
            Some(old) => {
                next.voters.retain(|m| *m != old);
                next.removed.push(old);
            }
            None => {
                next.voters.push(learner);
                next.voters.sort_unstable();
            }
        }
        let next = with_addresses(next, self.addresses_with(joined.map(|(_, address)| address)));
        self.common.append_as_leader(self.hard.term, Body::Membership(next));
    }

    // --- the next membership ----------------------------------------------------------------------------------------

    /// Returns the replicas' addresses, with `new` added or replacing that replica's old address.
    fn addresses_with(&self, new: Option<&Address>) -> Vec<Address> {
        let rest = self.common.member_addresses().iter().filter(|known| new.is_none_or(|new| new.id != known.id));
        rest.chain(new).cloned().collect()
    }

    /// Returns the membership without the replica `id`, which is removed for good, so that its address is dropped too.
    fn dismissed(&self, now: &Membership, id: ReplicaId) -> Membership {
        let mut next = now.clone();
        if let Some(voter) = now.voter(id) {
            next.voters.retain(|m| *m != voter);
            next.removed.push(voter);
        }
        let mut next = with_addresses(next, self.addresses_with(None));
        next.addresses.retain(|a| a.id != id);
        next
    }
}

/// Returns `next` with the addresses of its members filled in.
fn with_addresses(mut next: Membership, mut addresses: Vec<Address>) -> Membership {
    // A config may name replicas that never were of this cluster.
    addresses.retain(|a| next.voter(a.id).is_some() || next.removed.iter().any(|m| m.id == a.id));
    addresses.sort_unstable();
    // If its config lacks a voter, the leader writes no addresses, rather than that this voter has none.
    if next.voters.iter().all(|v| addresses.iter().any(|a| a.id == v.id)) {
        next.addresses = addresses;
    }
    next
}
