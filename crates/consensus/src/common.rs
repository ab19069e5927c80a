//! The state that a node has in both modes: its log, with the durable, committed and applied positions; its links; and its ordered outputs.
//! The modes differ in which replica leads and which must hold an entry. This code knows neither.
//!
//! Invariants, asserted where they could break:
//! - what is committed is never truncated, and no replica commits beyond its own log;
//! - the log begins within what the state has applied, and all that is applied is in it.
//!
//! No frame leaves before term and vote, or the views, are durable: [`CommonState::send_frame`] is the only way out for those that
//! depend on them.

use std::collections::BTreeMap;

use super::contract::{NodeStatus, Output, Settings};
use super::founding::{Founder, FoundingObstacle, Introduction, Peers};
use super::frame::Frame;
use super::limits;
use super::log::Log;
use super::types::{Address, Body, Entry, Index, Member, Membership, Mode, ReplicaId, Run, Term, Ticket};
use crate::log::applying::ApplyTracker;
use crate::log::stored::{Batch, Recovered};
use crate::log::ticket::Tickets;

/// The part of a consensus node that both modes share: the log with its durable, committed and applied positions, the links to peers, and
/// the pending outputs.
#[derive(Clone, Debug)]
pub(crate) struct CommonState {
    pub(crate) me: Member,
    pub(crate) run: Run,
    pub(crate) log: Log,
    pub(crate) tickets: Tickets,
    pub(crate) commit: Index,
    pub(crate) applying: ApplyTracker,
    /// The index up to which this log is known to match the current leader's: the end of the last accepted append.
    pub(crate) verified: Index,
    pub(crate) founding: Founder,
    /// The linked peers.
    pub(crate) peers: Peers,
    /// The newest known run of each peer's incarnation.
    pub(crate) runs: BTreeMap<Member, Run>,
    /// The configured addresses of the replicas. They apply until the log contains addresses.
    pub(crate) addresses: Vec<Address>,
    /// The numbers of the reads that were requested since the outputs were last taken.
    pub(crate) requested_reads: Vec<u64>,
    /// Frames that wait until term and vote, or the views, are durable.
    deferred: Vec<(ReplicaId, Frame)>,
    /// The writes that have accumulated for the next batch to the store.
    pub(crate) batch: Batch,
    pub(crate) outputs: Vec<Output>,
    /// The wall-clock time of the last input, in Unix milliseconds. It timestamps new entries, and decides when old
    /// ones are dropped from memory.
    pub(crate) clock: u64,
    announced: Option<NodeStatus>,
}

impl CommonState {
    /// Builds the shared part of a node from what was recovered from disk.
    pub(crate) fn new(recovered: &Recovered, settings: Settings, mode: Mode) -> Self {
        let log = Log::recovered(recovered);
        assert!(
            recovered.applied >= recovered.base.index,
            "the log begins after {}, but the state has applied only {}",
            recovered.base.index,
            recovered.applied
        );
        let Settings { run, ids, addresses, config_digest, joins, fresh_cluster, reads } = settings;
        let founding = Founder::new(recovered, mode, ids, config_digest, joins, fresh_cluster, reads);
        // What is applied was committed, even if this log does not show it.
        let commit = recovered.applied.max(if founding.is_sealed() { Index(1) } else { Index(0) });
        assert!(commit <= log.last(), "the state has applied {commit}, but the log ends at {}", log.last());
        Self {
            me: recovered.me,
            run,
            tickets: Tickets::recovered(log.last()),
            log,
            commit,
            applying: ApplyTracker::new(recovered.applied),
            verified: Index(0),
            peers: BTreeMap::new(),
            runs: recovered.peer_runs.iter().copied().collect(),
            addresses,
            requested_reads: Vec::new(),
            deferred: Vec::new(),
            batch: Batch::default(),
            outputs: founding.cluster.filter(|_| founding.is_sealed()).map(Output::Founded).into_iter().collect(),
            founding,
            clock: 0,
            announced: None,
        }
    }

    // --- reading -------------------------------------------------------------------------------

    /// Returns the newest committed membership.
    #[inline]
    pub(crate) fn committed_membership(&self) -> Option<&Membership> {
        self.log.committed_membership(self.commit)
    }

    /// Returns the replicas' addresses: those in the log, or the configured ones while the log has none.
    pub(crate) fn member_addresses(&self) -> &[Address] {
        match self.log.membership() {
            Some((_, membership)) if !membership.addresses.is_empty() => &membership.addresses,
            _ => &self.addresses,
        }
    }

    /// The replicas that the founding of the cluster waits for.
    pub(crate) fn awaited_founders(&self) -> Vec<(ReplicaId, FoundingObstacle)> {
        self.founding.awaited(&self.peers)
    }

    /// Returns what this replica tells a peer about itself when a link comes up. It includes only durable facts.
    pub(crate) fn introduction(&self) -> Introduction {
        self.founding.introduction(self.run, self.tickets.durable().index())
    }

    // --- sending ----------------------------------------------------------------------------------------------

    /// Sends a frame, but not before term and vote, or the views, are durable.
    pub(crate) fn send_frame(&mut self, to: ReplicaId, frame: Frame) {
        if self.is_hard_state_pending() {
            self.deferred.push((to, frame));
        } else {
            self.outputs.push(Output::Send(to, frame));
        }
    }

    /// Sends a heartbeat or its reply. The frame is dropped while term and vote are not durable, because it names a term's leader.
    pub(crate) fn heartbeat(&mut self, to: ReplicaId, frame: Frame) {
        if !self.is_hard_state_pending() {
            self.outputs.push(Output::Heartbeat(to, frame));
        }
    }

    /// Returns whether a change to term and vote, or to the views, is not durable yet.
    pub(crate) fn is_hard_state_pending(&self) -> bool {
        self.batch.writes_hard_state() || !self.tickets.hard_state_is_durable()
    }

    /// Releases the frames that waited for term and vote, or the views, to become durable. Returns `false` if they must still wait.
    pub(crate) fn flush_deferred(&mut self) -> bool {
        let may = !self.is_hard_state_pending();
        if may {
            self.outputs.extend(self.deferred.drain(..).map(|(to, frame)| Output::Send(to, frame)));
        }
        may
    }

    /// Announces role, leader and term, if they changed.
    pub(crate) fn announce(&mut self, status: NodeStatus) {
        if self.announced != Some(status) {
            self.announced = Some(status);
            self.outputs.push(Output::NodeStatus(status));
        }
    }

    // --- storing ---------------------------------------------------------------------------------------------

    pub(crate) fn append(&mut self, entry: Entry) {
        self.batch.append.push(entry.clone());
        self.log.append(entry);
    }

    /// Appends a new entry in `term`, which this replica leads.
    pub(crate) fn append_as_leader(&mut self, term: Term, body: Body) {
        self.append(Entry { index: self.log.last().next(), term, time: self.clock, body });
    }

    pub(crate) fn truncate_from(&mut self, from: Index) {
        assert!(from > self.commit, "entry {from} is committed (up to {}) and would be truncated", self.commit);
        // A batch is appended to only in order: what it holds already goes to the disk first.
        self.close_batch();
        self.log.truncate_from(from);
        self.tickets.truncate_from(from);
        self.batch.truncate_from = Some(from);
    }

    /// Commits up to `index`. What is committed never changes.
    pub(crate) fn commit_to(&mut self, index: Index) {
        assert!(index <= self.log.last(), "commit {index} is beyond the log's end {}", self.log.last());
        self.commit = self.commit.max(index);
    }

    /// Hands the accumulated writes to the store as one batch. Returns its ticket, or `None` if there is nothing to write.
    pub(crate) fn close_batch(&mut self) -> Option<Ticket> {
        if self.batch.is_empty() {
            return None;
        }
        let mut batch = std::mem::take(&mut self.batch);
        let ticket = self.tickets.issue(self.log.last(), batch.writes_hard_state());
        batch.ticket = ticket;
        if batch.founding.is_some() {
            self.founding.ticket = Some(ticket);
        }
        self.outputs.push(Output::Persist(batch));
        Some(ticket)
    }

    // --- the state ---------------------------------------------------------------------------------------------

    /// The last entry that may be applied: it is committed, and durable here.
    fn applicable(&self) -> Index {
        self.commit.min(self.tickets.durable().index())
    }

    pub(crate) fn apply_committed(&mut self) {
        let until = self.applicable();
        self.applying.hand_over(&self.log, until, &mut self.outputs);
    }

    pub(crate) fn loaded_for_state(&mut self, entries: Vec<Entry>) {
        let until = self.applicable();
        if let Some(apply) = self.applying.loaded(entries, until) {
            self.outputs.push(apply);
        }
    }

    /// Drops old entries from the window, provided that they are durable. A state that is far behind its log gets them from the disk.
    pub(crate) fn trim(&mut self) {
        let durable = self.tickets.durable().index();
        self.log.trim(durable, limits::WINDOW_BYTES);
        let unneeded = self.applying.handed.min(durable);
        self.log.trim_older_than(unneeded, limits::OLD_WINDOW_BYTES, self.clock.saturating_sub(limits::WINDOW_AGE_MS));
    }

    // --- links -----------------------------------------------------------------------------------------------

    /// Records a new link to a peer that was not refused, and tells the peer how far the founding is.
    pub(crate) fn link_up(&mut self, peer: Introduction) {
        let id = peer.member.id;
        let member = peer.member;
        let run = peer.run;
        if self.runs.insert(member, run) != Some(run) {
            self.batch.peer_runs.push((member, run));
        }
        self.peers.insert(id, peer);
        self.offer_record(id);
    }

    pub(crate) fn link_down(&mut self, id: ReplicaId) {
        self.peers.remove(&id);
        self.deferred.retain(|(to, _)| *to != id);
    }

    /// Returns the linked peer that sent a frame. Returns `None` if the frame must be ignored, because the link is down or the sender was
    /// refused or belongs to another cluster.
    pub(crate) fn linked(&self, from: Member) -> Option<&Introduction> {
        self.peers.get(&from.id).filter(|peer| peer.member == from && !self.is_foreign_peer(peer))
    }

    /// Returns whether a linked peer belongs to another cluster. Links between two clusters are refused, but a link that came up while this
    /// replica was blank remains after it has joined a cluster. Without this check:
    ///   1. replica 3 is blank, and is linked to 1, whose cluster was founded again, and to 2, of the earlier cluster;
    ///   2. 1 sends 3 its log; 3 acknowledges it, and becomes a voter;
    ///   3. 2 leads what is left of the old cluster, in a higher term: 3 would drop what it has acknowledged to 1.
    pub(crate) fn is_foreign_peer(&self, peer: &Introduction) -> bool {
        matches!((peer.cluster, self.founding.cluster), (Some(theirs), Some(ours)) if theirs != ours)
    }
}
