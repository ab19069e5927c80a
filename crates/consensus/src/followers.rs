//! What a leader does for its followers, in both modes: it replicates its log to them, decides what is committed, and confirms
//! reads. The modes differ in which replicas it waits for: [`CommitQuorum`].

use std::collections::BTreeMap;

use super::common::CommonState;
use super::contract::Output;
use super::founding::Introduction;
use super::frame::Frame;
use super::limits;
use super::majority;
use super::progress::{Flow, Progress};
use super::rounds::{ConfirmedRead, Requester, Rounds};
use super::types::{Entry, Index, Member, ReplicaId, Round, Run, Term};

/// The replicas that must hold an entry before it is committed, and answer a round of heartbeats before it confirms a read.
#[derive(Clone, Debug)]
pub(crate) enum CommitQuorum {
    /// A majority of the voters in the log's newest membership.
    Majority,
    /// Every member of the view, in exactly the run that the view names.
    All(Vec<(Member, Run)>),
}

/// A leader's replication state: the progress of each follower, and the reads that wait for their answers.
#[derive(Clone, Debug)]
pub(crate) struct Followers {
    /// The leader's term, or in `primary-backup` mode the number of its view.
    term: Term,
    needed: CommitQuorum,
    /// The index of the no-op that opened the term. Until it is committed, the leader's commit index may be out of date.
    pub(crate) noop: Index,
    /// The progress of each linked peer of this cluster, including learners.
    pub(crate) progress: BTreeMap<ReplicaId, Progress>,
    /// Rounds of heartbeats, and the reads that wait for them.
    pub(crate) rounds: Rounds,
}

impl Followers {
    /// Creates the replication state of a leader that opens its term with the entry at `noop`.
    pub(crate) fn new(term: Term, needed: CommitQuorum, noop: Index) -> Self {
        Self { term, needed, noop, progress: BTreeMap::new(), rounds: Rounds::default() }
    }

    /// Starts replicating to a linked peer with the entry after `last`, the index at which the logs probably match.
    pub(crate) fn track(&mut self, peer: &Introduction, last: Index) {
        self.progress.insert(peer.member.id, Progress::new(peer.member, peer.run, last));
    }

    /// Forgets a peer whose link is down, and its pending reads, because a new run of it may reuse their numbers.
    pub(crate) fn on_link_down(&mut self, id: ReplicaId) {
        self.progress.remove(&id);
        self.rounds.on_link_down(id);
    }

    /// Returns the progress of `member`, or `None` if that exact incarnation is not tracked.
    pub(crate) fn of(&self, member: Member) -> Option<&Progress> {
        self.progress.get(&member.id).filter(|p| p.member == member)
    }

    /// Returns the progress of `member` mutably, or `None` if that exact incarnation is not tracked.
    pub(crate) fn of_mut(&mut self, member: Member) -> Option<&mut Progress> {
        self.progress.get_mut(&member.id).filter(|p| p.member == member)
    }

    /// Returns whether a learner has caught up: it lacks only a few entries, and it holds the entry that opened the term.
    pub(crate) fn has_caught_up(&self, own: &CommonState, learner: &Progress) -> bool {
        let last = own.log.last().0;
        learner.matched >= self.noop && last - learner.matched.0.min(last) <= limits::LEARNER_LAG_MAX
    }

    /// Returns the followers that need a snapshot, because compaction has removed entries that they lack.
    pub(crate) fn needing_snapshot(&self) -> impl Iterator<Item = ReplicaId> {
        self.progress.values().filter(|p| matches!(p.flow, Flow::Snapshot)).map(|p| p.member.id)
    }

    /// Returns the highest value that all needed replicas have reached. `mine` is this replica's value, and `of` gives a follower's.
    fn reached<T: Ord + Copy + Default>(&self, own: &CommonState, mine: T, of: impl Fn(&Progress) -> T) -> Option<T> {
        match &self.needed {
            CommitQuorum::Majority => {
                let other = |voter: Member| self.of(voter).map(&of).unwrap_or_default();
                let voters = own.log.voters().iter();
                let mut each: Vec<T> = voters.map(|v| if *v == own.me { mine } else { other(*v) }).collect();
                majority::reached_by_majority(&mut each)
            }
            CommitQuorum::All(members) => {
                let other = |member: Member, run: Run| self.of(member).filter(|p| p.run == run).map(&of);
                let each = members.iter().map(|(m, run)| if *m == own.me { Some(mine) } else { other(*m, *run) });
                each.min().flatten()
            }
        }
    }

    // --- replicating -----------------------------------------------------------------------------------------

    /// Sends each follower the appends that are due to it: new entries, or a new commit index.
    pub(crate) fn broadcast(&mut self, own: &mut CommonState) {
        for progress in self.progress.values_mut() {
            let last = self.needed.sendable(own, progress.member);
            while progress.send(own, self.term, last) {}
        }
    }

    /// Records in each follower's progress that another heartbeat interval has passed.
    pub(crate) fn on_heartbeat_due(&mut self) {
        for progress in self.progress.values_mut() {
            progress.on_heartbeat_due();
        }
    }

    /// Accepts entries that were read from disk for the follower `id`.
    pub(crate) fn loaded(&mut self, own: &CommonState, id: ReplicaId, entries: Vec<Entry>) {
        if let Some(progress) = self.progress.get_mut(&id) {
            progress.loaded(own, entries);
        }
    }

    /// Records that a follower holds this log up to `matched`. Returns `false`, and ignores the claim, if it is from another term or beyond
    /// the end of the log.
    pub(crate) fn acknowledged(&mut self, own: &mut CommonState, from: Member, term: Term, matched: Index) -> bool {
        // A peer's frame must not cause a panic: a claim of more than there is has no effect.
        let counts = term == self.term && matched <= own.log.last();
        if let Some(progress) = self.of_mut(from).filter(|_| counts) {
            progress.acknowledged(own, matched);
        }
        counts
    }

    /// Applies Raft's commit rule: commits the highest entry that all needed replicas hold durably, if it is from the current term. Entries
    /// of earlier terms are committed with it, never by counting them (Raft paper, figure 8). Returns whether the commit index advanced.
    pub(crate) fn advance_commit(&mut self, own: &mut CommonState) -> bool {
        if own.commit == own.log.last() {
            return false;
        }
        let durable = own.tickets.durable().index();
        let Some(reached) = self.reached(own, durable, |p| p.matched) else { return false };
        if reached <= own.commit || own.log.term_at(reached) != Some(self.term) {
            return false;
        }
        own.commit_to(reached);
        self.answer_reads(own);
        true
    }

    // --- reads -----------------------------------------------------------------------------------------------

    /// Begins a round of heartbeats. An answer proves that its sender still followed this leader after all earlier reads arrived.
    pub(crate) fn begin_round(&mut self, own: &mut CommonState) {
        let term = self.term;
        let round = self.rounds.begin();
        for (id, progress) in &self.progress {
            let commit = own.commit.min(progress.matched);
            own.heartbeat(*id, Frame::Heartbeat { term, round, commit });
        }
        self.answer_reads(own);
    }

    pub(crate) fn queue_read(&mut self, own: &mut CommonState, requester: Requester, id: u64) {
        let index = (own.commit >= self.noop).then_some(own.commit);
        let confirmed = self.confirmed_round(own);
        if self.rounds.queue(requester, id, index, confirmed) {
            self.begin_round(own);
        }
    }

    pub(crate) fn answer_reads(&mut self, own: &mut CommonState) {
        if own.commit < self.noop || !self.rounds.are_awaited() {
            return;
        }
        let confirmed = self.confirmed_round(own);
        let (ready, next_round) = self.rounds.answer(confirmed, own.commit);
        for ConfirmedRead { requester, id, index } in ready {
            match requester {
                Requester::Own => own.outputs.push(Output::ReadReady(id, index)),
                Requester::Peer(peer) => own.send_frame(peer.id, Frame::ReadIndexReply { term: self.term, id, index }),
            }
        }
        if next_round {
            self.begin_round(own);
        }
    }

    /// Returns the newest round that all needed replicas have answered.
    fn confirmed_round(&self, own: &CommonState) -> Option<Round> {
        self.reached(own, self.rounds.newest(), |p| p.round)
    }
}

impl CommitQuorum {
    /// Returns the last index that may be sent to a follower. In `primary-backup` mode that is the whole log, because a newcomer must hold
    /// it before the view is installed. In `quorum` mode a voter gets the whole log, and any other replica only what is committed.
    /// Otherwise:
    ///   1. replica 1 leads 2 and 3, and appends "3 is removed"; 3 holds it, 2 does not yet, and 1 dies;
    ///   2. 2 needs two votes of three, and 3, whose log is longer, refuses; 3 does not stand, because it votes no more;
    ///   3. two of three live, and none is ever elected.
    fn sendable(&self, own: &CommonState, to: Member) -> Index {
        let is_sent_all = match self {
            Self::Majority => own.log.voters().contains(&to),
            Self::All(_) => true,
        };
        if is_sent_all { own.log.last() } else { own.commit }
    }
}
