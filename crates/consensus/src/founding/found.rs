//! Carries out the founding of this replica's cluster: sends its messages and stores its progress. It is the same in both modes. [`super`]
//! decides what may be founded, and when.

use super::{Founder, FoundingStep};
use crate::common::CommonState;
use crate::contract::Output;
use crate::frame::Frame;
use crate::types::{Body, ClusterId, Entry, Founding, FoundingState, Index, Member, ReplicaId, Term, Ticket};

impl CommonState {
    /// Takes the next step of the founding, if one is due. Returns whether this replica has just created the founding record.
    pub(crate) fn found(&mut self) -> bool {
        match self.founding.step(&self.peers) {
            FoundingStep::Wait => false,
            FoundingStep::Create(record) => {
                self.store_record(record);
                true
            }
            FoundingStep::Seal => {
                self.set_founding(FoundingState::Sealed);
                false
            }
        }
    }

    /// Copies the founding record that a peer offers, if this replica is blank and may do so. Returns whether it was copied.
    pub(crate) fn copy_record(&mut self, record: &Founding) -> bool {
        let blank = self.founding.state == FoundingState::Blank && self.log.last() == Index(0);
        let copies = blank && self.founding.may_copy(record);
        if copies {
            self.store_record(record.clone());
        }
        copies
    }

    pub(crate) fn store_record(&mut self, record: Founding) {
        self.founding.cluster = Some(record.cluster);
        self.founding.record = Some(record.clone());
        self.append(Entry { index: Index(1), term: Term(0), time: 0, body: Body::Founding(record) });
        self.set_founding(FoundingState::Copied);
    }

    /// Joins the leader's cluster as a learner, when this blank replica receives entry 1 from it. A leader is always sealed, so this
    /// replica is sealed too. It takes the cluster's id from the leader rather than from the record, because the cluster may have been
    /// founded again since.
    pub(crate) fn join_as_learner(&mut self, leader: ReplicaId, record: &Founding) {
        assert!(self.founding.record.is_none(), "a second founding record");
        self.founding.record = Some(record.clone());
        let shown = self.peers.get(&leader).and_then(|peer| peer.cluster);
        self.founding.cluster = shown.or(Some(record.cluster));
        self.batch.cluster = shown.filter(|cluster| *cluster != record.cluster);
        self.set_founding(FoundingState::Sealed);
    }

    fn set_founding(&mut self, state: FoundingState) {
        self.founding.state = state;
        self.batch.founding = Some(state);
    }

    /// Records that the batch with `ticket` and all earlier ones are durable. Returns whether that made a new founding state durable.
    pub(crate) fn confirm_ticket(&mut self, ticket: Ticket) -> bool {
        self.tickets.confirm_ticket(ticket);
        let has_advanced = self.founding.ticket.take_if(|founding| *founding <= ticket).is_some();
        if has_advanced {
            self.founding.durable = self.founding.state;
            self.on_founding_durable();
        }
        has_advanced
    }

    /// Tells the peers of the founding state that has become durable. If it is sealed, commits the record and reports the cluster's id.
    fn on_founding_durable(&mut self) {
        for id in self.peers.keys().copied().collect::<Vec<_>>() {
            self.offer_record(id);
        }
        if self.founding.is_sealed() {
            self.commit_to(self.commit.max(Index(1)));
            if let Some(cluster) = self.founding.cluster {
                self.outputs.push(Output::Founded(cluster));
            }
        }
    }

    pub(crate) fn on_founding_status(&mut self, from: Member, cluster: Option<ClusterId>, state: FoundingState) {
        if let Some(peer) = self.peers.get_mut(&from.id).filter(|p| p.member == from) {
            peer.cluster = cluster;
            peer.founding = state;
        }
    }

    /// Sends a peer the durable founding state, because the one in the link's handshake may be older. A blank peer that the record names is
    /// also sent the record to copy.
    pub(crate) fn offer_record(&mut self, to: ReplicaId) {
        let Some(peer) = self.peers.get(&to) else { return };
        let Founder { durable, cluster, record, .. } = &self.founding;
        if *durable == FoundingState::Blank {
            return;
        }
        self.outputs.push(Output::Send(to, Frame::FoundingStatus { cluster: *cluster, state: *durable }));
        let copies = |r: &&Founding| *cluster == Some(r.cluster) && r.members.contains(&peer.member);
        if let Some(record) = record.as_ref().filter(copies).filter(|_| peer.founding == FoundingState::Blank) {
            self.outputs.push(Output::Send(to, Frame::Found(record.clone())));
        }
    }
}
