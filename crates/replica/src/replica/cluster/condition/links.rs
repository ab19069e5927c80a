//! The data links of this replica, and which of the linked peers answer heartbeats.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use plainsong_consensus::{Incarnation, Member, ReplicaId};

/// The peers to which this replica has a data link: the connection that carries the log, votes and reads.
#[derive(Debug, Default)]
pub struct PeerLinks {
    links: BTreeMap<ReplicaId, Link>,
    /// The replicas that answer heartbeats, according to this replica's heartbeat actor.
    living: BTreeSet<ReplicaId>,
}

#[derive(Debug)]
struct Link {
    incarnation: Incarnation,
    last_line_at: Instant,
    /// Whether the replica has stopped answering heartbeats after having answered some.
    is_silent: bool,
}

impl PeerLinks {
    pub(super) fn insert(&mut self, peer: Member, now: Instant) {
        self.links.insert(peer.id, Link { incarnation: peer.incarnation, last_line_at: now, is_silent: false });
    }

    pub(super) fn remove(&mut self, id: ReplicaId) {
        self.links.remove(&id);
    }

    /// Returns the ids of the linked peers, in ascending order.
    pub fn ids(&self) -> Vec<ReplicaId> {
        self.links.keys().copied().collect()
    }

    /// Returns whether there is a link to the replica `id`.
    pub fn contains(&self, id: ReplicaId) -> bool {
        self.links.contains_key(&id)
    }

    /// Records that a line has arrived from the replica `id`.
    pub fn record_line(&mut self, id: ReplicaId, now: Instant) {
        if let Some(link) = self.links.get_mut(&id) {
            link.last_line_at = now;
        }
    }

    /// Sets which replicas answer heartbeats. A connected peer that drops out of `living` counts as hanging. One that
    /// has just connected and was never in it does not, because it may not have been sent a heartbeat yet.
    pub fn set_living(&mut self, living: BTreeSet<ReplicaId>) {
        for (id, link) in &mut self.links {
            link.is_silent = !living.contains(id) && (link.is_silent || self.living.contains(id));
        }
        self.living = living;
    }

    /// Returns whether the replica is linked and answers heartbeats. Without a link, it may have a blank disk, and the last report on it
    /// may be about its former disk.
    pub(super) fn is_up(&self, id: ReplicaId) -> bool {
        self.living.contains(&id) && self.contains(id)
    }

    pub(super) fn is_silent(&self, id: ReplicaId) -> bool {
        self.links.get(&id).is_some_and(|link| link.is_silent)
    }

    pub(super) fn last_line_at(&self, id: ReplicaId) -> Option<Instant> {
        self.links.get(&id).map(|link| link.last_line_at)
    }

    pub(super) fn incarnation(&self, id: ReplicaId) -> Option<Incarnation> {
        self.links.get(&id).map(|link| link.incarnation)
    }
}
