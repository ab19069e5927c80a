//! The membership as this replica knows it: each replica's addresses, and who votes.
//!
//! The log and `config.yaml` can disagree, and either can be outdated:
//!   - All hosts get new addresses, and all files are corrected. The log has the old ones, and keeps them until there
//!     is a leader.
//!   - A replica moves with `--join`. The files of the others have the old address.
//!
//! So a replica is looked for at both addresses. The handshake proves its id, its cluster and the secret.
//!
//! Each replica reports only its own address. If the log has another one than its own file, it asks the leader to
//! correct the log. So an outdated file does not move other replicas back.

use std::collections::{BTreeMap, BTreeSet};

use plainsong_consensus::mode::Core;
use plainsong_consensus::{Address, Member, Membership, ReplicaId};

use crate::wire::operator::Addresses;

/// The replicas of the cluster and their addresses, as far as this replica knows them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberDirectory {
    /// The addresses of all replicas, including this one. They come from the log once it has addresses.
    pub addresses: BTreeMap<ReplicaId, Address>,
    /// The replicas, each with the id of its data directory, that were removed from the cluster and are not to be replaced.
    pub gone: BTreeSet<Member>,
    /// Whether this replica also dials the replicas with higher ids, because they do not know its address yet.
    pub dials_all: bool,
    /// Internal addresses at which replicas may be besides those in `addresses`.
    pub alternatives: BTreeMap<ReplicaId, String>,
    /// Whether the log lacks this replica's current address, so that it must ask the leader to record it.
    pub needs_address_update: bool,
    /// The voting members, according to the newest membership in the log.
    pub voters: Vec<Member>,
}

impl MemberDirectory {
    /// Builds the membership from the node's log and the addresses `given` at the start. `joins` says whether the replica was started with
    /// `--join`.
    pub fn new(node: &Core, me: Member, given: &Addresses, joins: bool) -> Self {
        let membership = node.log().membership().map(|(_, membership)| membership);
        let mine = given.addresses.iter().find(|at| at.id == me.id);
        let needs_address_update = mine.is_some_and(|at| needs_address_update(membership, me, at, joins));
        let gone = |m: &Membership| m.removed.iter().copied().filter(|r| m.is_dismissed(*r)).collect();
        let addresses = known_addresses(node, given).addresses.into_iter().map(|at| (at.id, at)).collect();
        Self {
            gone: node.committed_membership().map(gone).unwrap_or_default(),
            dials_all: joins && needs_address_update,
            alternatives: alternatives(&addresses, membership.map_or(&[], |m| &m.addresses), &given.addresses),
            needs_address_update,
            voters: membership.map(|m| m.voters.clone()).unwrap_or_default(),
            addresses,
        }
    }

    /// Returns the addresses at which the internal port of the replica `id` may be. The list is empty for an unknown replica.
    pub fn internal(&self, id: ReplicaId) -> Vec<String> {
        let address = self.addresses.get(&id).map(|address| &address.replicas);
        address.into_iter().chain(self.alternatives.get(&id)).cloned().collect()
    }

    /// Returns whether `id` is a known replica, to which a link should exist.
    pub fn knows(&self, id: ReplicaId) -> bool {
        self.addresses.contains_key(&id)
    }

    /// The `web_url` of each replica that has one.
    pub fn web_urls(&self) -> impl Iterator<Item = &str> {
        self.addresses.values().filter_map(|address| address.extra_addresses.web.as_deref())
    }
}

/// Returns the address of each replica. The addresses in the log are used, unless they are older than those that this
/// replica was `given` at its start. Without that comparison, this could happen:
/// 1. Replica 7 joins, and the member that it asks says that the cluster consists of 4, 5 and 6.
/// 2. It receives the log, in which an early entry says that the cluster consists of 1, 2 and 3.
/// 3. It disconnects from 4, 5 and 6, and never receives the rest of the log.
pub fn known_addresses(node: &Core, given: &Addresses) -> Addresses {
    let by_log = node.log().membership().filter(|(_, membership)| !membership.addresses.is_empty());
    match by_log {
        Some((at, membership)) if at >= given.at => {
            Addresses { cluster: node.cluster(), at, addresses: membership.addresses.clone() }
        }
        _ => Addresses { cluster: node.cluster(), ..given.clone() },
    }
}

/// Other possible addresses of each replica: those of the log or the file, whichever `addresses` was not taken from.
fn alternatives(
    addresses: &BTreeMap<ReplicaId, Address>,
    by_log: &[Address],
    by_file: &[Address],
) -> BTreeMap<ReplicaId, String> {
    let is_other = |at: &&Address| addresses.get(&at.id).is_some_and(|address| address.replicas != at.replicas);
    by_log.iter().chain(by_file).filter(is_other).map(|at| (at.id, at.replicas.clone())).collect()
}

/// Whether a replica must ask the leader to write its address from its own file to the log.
///
/// A replica that was started with `--join` also asks while it does not vote, and while the log has no addresses: the
/// files of the others do not name it, or have its old address.
fn needs_address_update(membership: Option<&Membership>, me: Member, at: &Address, joins: bool) -> bool {
    match membership {
        Some(m) if m.votes(me) => !m.addresses.contains(at) && (joins || !m.addresses.is_empty()),
        _ => joins,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::Incarnation;

    fn at(id: u16, host: &str) -> Address {
        Address::new(ReplicaId(id), format!("{host}:5000"), format!("{host}:7000"))
    }

    fn member(id: u16) -> Member {
        Member { id: ReplicaId(id), incarnation: Incarnation(7) }
    }

    #[test]
    fn a_replica_is_dialed_at_its_addresses_from_both_log_and_config() {
        let log = [at(1, "old"), at(2, "same")];
        let file = [at(1, "new"), at(2, "same"), at(3, "no-member")];
        let addresses = log.iter().map(|at| (at.id, at.clone())).collect();
        assert_eq!(alternatives(&addresses, &log, &file), [(ReplicaId(1), "new:7000".to_owned())].into());
        assert_eq!(alternatives(&addresses, &log, &[]), BTreeMap::new());
    }

    #[test]
    fn only_a_member_whose_address_the_log_has_wrong_asks_for_a_correction() {
        let membership = |addresses: &[Address]| Membership {
            voters: vec![member(1), member(2)],
            addresses: addresses.to_vec(),
            ..Membership::default()
        };
        let old = at(1, "old");
        let new = at(1, "new");
        let needs_update = |m: &Membership, id, joins| needs_address_update(Some(m), member(id), &new, joins);
        assert!(needs_update(&membership(&[old]), 1, false));
        assert!(!needs_update(&membership(std::slice::from_ref(&new)), 1, false));
        assert!(!needs_update(&membership(&[]), 1, false), "the files of all rule");
        assert!(needs_update(&membership(&[]), 1, true), "the files of the others do not have it");
        assert!(!needs_update(&membership(&[at(3, "x")]), 3, false), "it does not vote yet");
        assert!(needs_update(&membership(&[at(3, "x")]), 3, true));
        assert!(!needs_address_update(None, member(1), &new, false));
    }
}
