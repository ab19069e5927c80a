//! Publishes changes of the membership, and passes operators' requests for such changes to the leader.

use plainsong_consensus::mode::Core;
use plainsong_consensus::{Input, Mode};

use super::members::MemberDirectory;
use super::operator_changes::PendingChanges;
use crate::replica::context::Context;
use crate::replica::events::Action;
use crate::replica::settings::ReplicaSettings;
use crate::wire::operator::Addresses;

/// The membership as this replica last published it, and the changes that it was asked for.
#[derive(Debug)]
pub(crate) struct Members {
    directory: MemberDirectory,
    /// The number of incarnations that had been removed when `directory` was last published.
    removed: usize,
    pub changes: PendingChanges,
}

impl Members {
    pub fn new(node: &Core, settings: &ReplicaSettings) -> Self {
        Self { directory: current_directory(node, settings), removed: 0, changes: PendingChanges::default() }
    }

    pub fn directory(&self) -> &MemberDirectory {
        &self.directory
    }

    /// Publishes the members and their addresses, if they have changed.
    pub fn publish(&mut self, cx: &mut Context) {
        let directory = current_directory(&cx.node, &cx.settings);
        if directory != self.directory {
            cx.cluster.set_addresses(directory.addresses.clone());
            self.directory = directory.clone();
            cx.act(Action::Publish(directory));
        }
    }

    /// Publishes the members if a removal has become final. The voters change when an entry is appended, which the node reports, but a
    /// removal is final only when it is committed.
    pub fn publish_removals(&mut self, cx: &mut Context) {
        let removed = cx.node.committed_membership().map_or(0, |membership| membership.removed.len());
        if removed != self.removed {
            self.removed = removed;
            self.publish(cx);
        }
    }

    /// Sends the membership changes that are due to the leader.
    pub fn submit_changes(&mut self, cx: &mut Context) {
        // With views, every change is refused, whether there is a leader or not.
        if !self.changes.is_empty() && (cx.node.mode() == Mode::PrimaryBackup || cx.destination().is_some()) {
            for (number, change) in self.changes.take_due(cx.now.at) {
                cx.step(Input::Change(number, change));
            }
        }
    }

    /// Adopts the other replicas' addresses from `newer`, if they are newer than those that this replica was given at
    /// its start. Otherwise this could happen:
    /// 1. Replica 2 joins a cluster of 1 and 3, and installs a snapshot.
    /// 2. Meanwhile 1 and 3 are replaced by replicas with other addresses.
    /// 3. Neither the log of 2 nor the addresses that it was given name a replica that still exists.
    pub fn adopt_addresses(&mut self, cx: &mut Context, mut newer: Addresses) {
        let me = cx.id();
        let given = &mut cx.settings.given;
        if newer.at > given.at {
            newer.addresses.retain(|address| address.id != me);
            newer.addresses.extend(given.addresses.iter().find(|address| address.id == me).cloned());
            *given = newer;
            self.publish(cx);
        }
    }
}

fn current_directory(node: &Core, settings: &ReplicaSettings) -> MemberDirectory {
    MemberDirectory::new(node, settings.me, &settings.given, settings.joins)
}

#[cfg(test)]
mod tests {
    use plainsong_consensus::{Address, Index, ReplicaId};

    use super::*;
    use crate::machine::Formats;
    use crate::replica::testkit::voter;

    /// The addresses of these replicas on one host, as of the entry `at`.
    fn addresses(at: u64, host: &str, ids: &[u16]) -> Addresses {
        let address = |id: &u16| Address::new(ReplicaId(*id), format!("{host}:500{id}"), format!("{host}:700{id}"));
        Addresses { cluster: None, at: Index(at), addresses: ids.iter().map(address).collect() }
    }

    #[test]
    fn newer_addresses_replace_those_of_the_others_but_not_the_own_one() {
        let (mut replica, _) = voter(3, Formats::RELEASED);
        replica.cx.settings.given = addresses(5, "old", &[1, 2, 3]);
        replica.members.adopt_addresses(&mut replica.cx, addresses(9, "new", &[1, 4, 5]));
        replica.members.adopt_addresses(&mut replica.cx, addresses(7, "late", &[1, 2, 4]));
        let known: Vec<_> = replica.directory().addresses.values().cloned().collect();
        assert_eq!(known, [addresses(5, "old", &[1]).addresses, addresses(9, "new", &[4, 5]).addresses].concat());
    }
}
