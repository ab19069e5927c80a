//! Decides which handshakes on the internal port continue, and which one is closed when there are too many.
//!
//! Any host can connect to that port and stay silent. So a new connection is never refused: it replaces an older
//! handshake. The choice of that handshake keeps members from being shut out:
//! - Some handshakes are reserved for connections from the addresses of members, and some for all others: a replica
//!   that joins or has moved comes from an address that no member knows yet.
//! - Some are reserved for connections that have sent something. Silence costs an attacker nothing, so silent
//!   connections must not end a handshake that is almost complete.
//! - Within these four groups, the address with the most handshakes loses its oldest one.
//!
//! On one machine, or behind one NAT, a flood has the address of a member. Then the oldest handshake of all is closed.
//! At 300 connections a second, a replica has [`HANDSHAKES_PER_GROUP_MAX`] / 300 s for its first byte, and as long again for its proof.
//!
//! An address counts as a member's if it is a known replica's address, or if a caller from there has proved the secret.

use core::net::IpAddr;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The maximum number of handshakes in progress in each of the four groups.
pub const HANDSHAKES_PER_GROUP_MAX: usize = 32;
/// The maximum number of handshakes in progress on the internal port.
pub const HANDSHAKES_MAX: usize = 4 * HANDSHAKES_PER_GROUP_MAX;
/// The number of handshakes that one replica may need at once, for its links and its requests. Addresses with at most this many count as
/// equal, so a flood from many addresses with one handshake each does not single out a replica's.
const HANDSHAKES_PER_REPLICA: usize = 4;
/// How many of the most recent addresses are remembered from which a caller has proved the secret.
const PROVEN_MAX: usize = 256;

/// Identifies one handshake in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct HandshakeId(u64);

/// The handshakes in progress on the internal port. A `Handle` lets the caller abort a handshake that has been evicted.
#[derive(Debug)]
pub struct Handshakes<Handle> {
    in_progress: BTreeMap<HandshakeId, OpenHandshake<Handle>>,
    /// A logical clock that counts connections and first bytes.
    steps: u64,
    listed: BTreeSet<IpAddr>,
    proven: VecDeque<IpAddr>,
}

#[derive(Debug)]
struct OpenHandshake<Handle> {
    from: IpAddr,
    group: HandshakeGroup,
    /// The value of the logical clock when the handshake entered its group.
    since: u64,
    handle: Handle,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct HandshakeGroup {
    is_member: bool,
    has_sent_data: bool,
}

impl<Handle> Default for Handshakes<Handle> {
    fn default() -> Self {
        Self { in_progress: BTreeMap::new(), steps: 0, listed: BTreeSet::new(), proven: VecDeque::new() }
    }
}

impl<Handle> Handshakes<Handle> {
    /// Sets the IP addresses of the known replicas.
    pub fn set_member_ips(&mut self, addresses: impl IntoIterator<Item = IpAddr>) {
        self.listed = addresses.into_iter().map(|address| address.to_canonical()).collect();
    }

    /// Registers an accepted connection. Returns its number, and the handshake that must be aborted to make room for it, if any.
    pub fn begin(&mut self, from: IpAddr, handle: Handle) -> (HandshakeId, Option<Handle>) {
        let from = from.to_canonical();
        let is_member = self.listed.contains(&from) || self.proven.contains(&from);
        let group = HandshakeGroup { is_member, has_sent_data: false };
        let evicted = self.make_room(group);
        self.steps += 1;
        let number = HandshakeId(self.steps);
        self.in_progress.insert(number, OpenHandshake { from, group, since: self.steps, handle });
        (number, evicted)
    }

    /// Records that a connection has sent its first bytes. Returns the handshake that must be aborted to make room for it, if any.
    pub fn on_first_bytes(&mut self, number: HandshakeId) -> Option<Handle> {
        let mut handshake = self.in_progress.remove(&number)?;
        handshake.group.has_sent_data = true;
        let evicted = self.make_room(handshake.group);
        self.steps += 1;
        handshake.since = self.steps;
        self.in_progress.insert(number, handshake);
        evicted
    }

    /// Removes a handshake that has ended. `is_proven` says whether the other end has proved that it knows the cluster's secret.
    pub fn end(&mut self, number: HandshakeId, is_proven: bool) {
        let Some(OpenHandshake { from, .. }) = self.in_progress.remove(&number) else { return };
        if is_proven {
            self.proven.retain(|known| *known != from);
            self.proven.truncate(PROVEN_MAX - 1);
            self.proven.push_front(from);
        }
    }

    fn make_room(&mut self, group: HandshakeGroup) -> Option<Handle> {
        let inside = || self.in_progress.iter().filter(|(_, handshake)| handshake.group == group);
        if inside().count() < HANDSHAKES_PER_GROUP_MAX {
            return None;
        }
        let mut by_address = BTreeMap::new();
        for (_, handshake) in inside() {
            *by_address.entry(handshake.from).or_insert(0) += 1;
        }
        let most = by_address.values().copied().max().unwrap_or(0).max(HANDSHAKES_PER_REPLICA);
        let has_most = |from| most == HANDSHAKES_PER_REPLICA || by_address.get(from) == Some(&most);
        let oldest = inside().filter(|(_, handshake)| has_most(&handshake.from)).min_by_key(|(_, it)| it.since);
        let number = oldest.map(|(number, _)| *number)?;
        self.in_progress.remove(&number).map(|handshake| handshake.handle)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBER: [u8; 4] = [10, 0, 0, 1];
    const NON_MEMBER: [u8; 4] = [192, 0, 2, 1];
    /// A number of connections that is far above the limit.
    const FLOOD: usize = 20 * HANDSHAKES_PER_GROUP_MAX;

    fn handshakes() -> Handshakes<&'static str> {
        let mut handshakes = Handshakes::default();
        handshakes.set_member_ips([MEMBER.into()]);
        handshakes
    }

    /// Opens `count` connections, which stay silent or send data. Returns the other handshakes that they evicted.
    fn flood(
        handshakes: &mut Handshakes<&'static str>,
        count: usize,
        sends_data: bool,
        from: fn(usize) -> IpAddr,
    ) -> String {
        let mut evicted = Vec::new();
        for n in 0..count {
            let (number, gone) = handshakes.begin(from(n), "flood");
            evicted.extend(gone);
            if sends_data {
                evicted.extend(handshakes.on_first_bytes(number));
            }
            assert!(handshakes.in_progress.len() <= HANDSHAKES_MAX);
        }
        evicted.retain(|gone| *gone != "flood");
        evicted.join(" ")
    }

    fn other_hosts(n: usize) -> IpAddr {
        let [_, _, high, low] = u32::try_from(n).expect("a few").to_be_bytes();
        [198, 18, high, low].into()
    }

    #[test]
    fn other_hosts_never_evict_a_members_handshake() {
        let mut handshakes = handshakes();
        let (silent, _) = handshakes.begin(MEMBER.into(), "silent");
        let (speaking, _) = handshakes.begin(MEMBER.into(), "speaking");
        handshakes.on_first_bytes(speaking);
        for sends_data in [false, true] {
            assert_eq!(flood(&mut handshakes, FLOOD, sends_data, |_| NON_MEMBER.into()), "");
            assert_eq!(flood(&mut handshakes, FLOOD, sends_data, other_hosts), "");
        }
        assert_eq!(handshakes.on_first_bytes(silent), None);
    }

    #[test]
    fn a_flood_from_one_members_address_evicts_no_other_member() {
        let mut handshakes = handshakes();
        let other = [10, 0, 0, 2];
        handshakes.set_member_ips([MEMBER.into(), other.into()]);
        handshakes.begin(other.into(), "other");
        assert_eq!(flood(&mut handshakes, FLOOD, false, |_| MEMBER.into()), "");
    }

    #[test]
    fn handshakes_from_one_address_are_evicted_oldest_first() {
        let mut handshakes = handshakes();
        flood(&mut handshakes, FLOOD, false, |_| MEMBER.into());
        let (number, _) = handshakes.begin(MEMBER.into(), "replica");
        assert_eq!(flood(&mut handshakes, HANDSHAKES_PER_GROUP_MAX - 1, false, |_| MEMBER.into()), "");
        assert_eq!(handshakes.on_first_bytes(number), None, "the group of those that speak is empty");
        assert_eq!(
            flood(&mut handshakes, FLOOD, false, |_| MEMBER.into()),
            "",
            "silent connections do not evict one that has sent data"
        );
        assert_eq!(flood(&mut handshakes, HANDSHAKES_PER_GROUP_MAX - 1, true, |_| MEMBER.into()), "");
        assert_eq!(flood(&mut handshakes, 1, true, |_| MEMBER.into()), "replica", "the oldest goes");
    }

    #[test]
    fn a_moved_replica_survives_a_flood_and_counts_as_a_member_after_its_proof() {
        let mut handshakes = handshakes();
        let moved = [10, 0, 0, 9];
        flood(&mut handshakes, FLOOD, true, |_| NON_MEMBER.into());
        let (link, _) = handshakes.begin(moved.into(), "link");
        handshakes.on_first_bytes(link);
        assert_eq!(flood(&mut handshakes, FLOOD, true, |_| NON_MEMBER.into()), "");
        handshakes.end(link, true);
        handshakes.begin(moved.into(), "next link");
        assert_eq!(flood(&mut handshakes, FLOOD, false, other_hosts), "");
    }

    #[test]
    fn many_addresses_with_one_handshake_each_do_not_single_out_a_replica_with_a_few() {
        let mut handshakes = Handshakes::default();
        flood(&mut handshakes, HANDSHAKES_PER_GROUP_MAX, false, other_hosts);
        for _ in 0..HANDSHAKES_PER_REPLICA {
            handshakes.begin(MEMBER.into(), "replica");
        }
        assert_eq!(flood(&mut handshakes, HANDSHAKES_PER_GROUP_MAX - HANDSHAKES_PER_REPLICA, false, other_hosts), "");
        assert_eq!(flood(&mut handshakes, 1, false, other_hosts), "replica");
    }

    #[test]
    fn addresses_are_canonicalized_and_the_newest_proofs_are_remembered() {
        let mut handshakes = handshakes();
        let mapped: IpAddr = "::ffff:10.0.0.1".parse().expect("an address");
        handshakes.begin(mapped, "mapped");
        assert_eq!(flood(&mut handshakes, FLOOD, false, |_| NON_MEMBER.into()), "");
        for n in 0..2 * PROVEN_MAX {
            let (number, _) = handshakes.begin(other_hosts(n), "caller");
            handshakes.end(number, true);
        }
        assert_eq!(handshakes.proven.len(), PROVEN_MAX);
        assert_eq!(handshakes.proven.front(), Some(&other_hosts(2 * PROVEN_MAX - 1)));
    }
}
