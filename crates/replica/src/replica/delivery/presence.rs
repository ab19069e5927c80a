//! Knows who is online in the cluster. Pure.
//!
//! Each replica sends the accounts with live sessions at it to all others: the whole list when a link comes up, then
//! every change, on the same ordered link as everything else. So if a replica asks the leader something after a login,
//! the leader already knows of the login. When a link ends, the list of that replica is dropped. Whole lists would be too long beyond about
//! 100,000 online accounts for each replica.
//!
//! A process that hangs keeps its links. The list of a *silent* replica does not count as long as it is silent, and
//! counts again when it continues: it is sent only once. Other code decides which replica is silent.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use chat::Name;
use plainsong_consensus::ReplicaId;

use crate::wire::Presence;

#[derive(Debug, Default)]
pub struct Online {
    /// The number of sessions of this replica for each name.
    local: BTreeMap<Name, u32>,
    remote: BTreeMap<ReplicaId, BTreeSet<Name>>,
}

impl Online {
    /// Records that a session of this replica has logged in to `name`. Returns the update for the other replicas if it is the first.
    pub fn enter(&mut self, name: &Name) -> Option<Presence> {
        let sessions = self.local.entry(name.clone()).or_insert(0);
        *sessions += 1;
        (*sessions == 1).then(|| Presence { online: vec![name.clone()], ..Presence::default() })
    }

    /// Records that a session of this replica has logged out of `name`. Returns the update for the other replicas if it was the last.
    pub fn leave(&mut self, name: &Name) -> Option<Presence> {
        let sessions = self.local.get_mut(name)?;
        *sessions -= 1;
        if *sessions > 0 {
            return None;
        }
        self.local.remove(name);
        Some(Presence { offline: vec![name.clone()], ..Presence::default() })
    }

    /// Returns the number of sessions at this replica that are logged in to the account `name`.
    pub fn session_count(&self, name: &Name) -> u32 {
        self.local.get(name).copied().unwrap_or(0)
    }

    /// Returns the number of accounts that are online, counting each once for every replica at which it has a session.
    pub fn count(&self) -> usize {
        self.local.len() + self.remote.values().map(BTreeSet::len).sum::<usize>()
    }

    /// Whether any account is online at that other replica.
    pub fn has_any_at(&self, id: ReplicaId) -> bool {
        self.remote.get(&id).is_some_and(|accounts| !accounts.is_empty())
    }

    /// Returns the updates that begin a new link: one that clears the peer's list, and one with all accounts that are online here.
    pub fn initial_updates(&self) -> [Presence; 2] {
        let online = self.local.keys().cloned().collect();
        [Presence { full: true, ..Presence::default() }, Presence { online, ..Presence::default() }]
    }

    /// Applies a presence update from the replica `from`.
    pub fn on_peer_update(&mut self, from: ReplicaId, update: Presence) {
        let accounts = self.remote.entry(from).or_default();
        if update.full {
            accounts.clear();
        }
        accounts.extend(update.online);
        for name in &update.offline {
            accounts.remove(name);
        }
    }

    /// Forgets the accounts that were online at a replica whose link has ended.
    pub fn on_link_down(&mut self, id: ReplicaId) {
        self.remote.remove(&id);
    }

    /// Returns the accounts that are online, ignoring sessions at replicas that have stopped answering (`is_silent`): at most `limit` names
    /// greater than `after`, in ascending order.
    pub fn names(&self, after: Option<&Name>, limit: usize, is_silent: impl Fn(ReplicaId) -> bool) -> Vec<Name> {
        let range = (after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded);
        let mut names: BTreeSet<&Name> = self.local.range::<Name, _>(range).map(|(name, _)| name).take(limit).collect();
        for (_, accounts) in self.remote.iter().filter(|(id, _)| !is_silent(**id)) {
            names.extend(accounts.range::<Name, _>(range).take(limit));
        }
        names.into_iter().take(limit).cloned().collect()
    }

    /// Whether the account with this case-folded name is online, ignoring sessions at replicas that have stopped answering (`is_silent`).
    pub fn is_online(&self, name: &str, is_silent: impl Fn(ReplicaId) -> bool) -> bool {
        let is_listed = |(id, accounts): (&ReplicaId, &BTreeSet<Name>)| accounts.contains(name) && !is_silent(*id);
        self.local.contains_key(name) || self.remote.iter().any(is_listed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(text: &str) -> Name {
        Name::fold(text).expect("a good name")
    }

    /// Builds an update in which these names go online and offline.
    fn update(online: &str, offline: &str) -> Presence {
        let names = |text: &str| text.split_whitespace().map(name).collect();
        Presence { online: names(online), offline: names(offline), ..Presence::default() }
    }

    fn names(online: &Online, after: Option<&str>, limit: usize, silent: &[u16]) -> String {
        let found = online.names(after.map(name).as_ref(), limit, |id| silent.contains(&id.0));
        found.iter().map(Name::as_str).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn presence_at_a_silent_replica_is_ignored_until_it_answers() {
        let mut online = Online::default();
        online.enter(&name("ann"));
        online.on_peer_update(ReplicaId(2), update("ann bob", ""));
        online.on_peer_update(ReplicaId(3), update("ann bob", ""));
        assert!(online.is_online("bob", |id| id == ReplicaId(2)), "at 3");
        assert!(!online.is_online("bob", |_| true) && online.is_online("ann", |_| true), "ann is here");
        assert_eq!(names(&online, None, 9, &[2, 3]), "ann");
        assert_eq!(names(&online, None, 9, &[]), "ann bob", "nothing is forgotten");
        assert_eq!(online.count(), 5, "an account counts once for each replica");
    }

    #[test]
    fn only_the_first_login_and_the_last_logout_are_announced() {
        let mut online = Online::default();
        assert_eq!(online.enter(&name("bob")), Some(update("bob", "")));
        assert_eq!((online.enter(&name("bob")), online.leave(&name("bob"))), (None, None));
        assert_eq!(names(&online, None, 9, &[]), "bob");
        assert_eq!(online.leave(&name("bob")), Some(update("", "bob")));
        assert_eq!((online.leave(&name("bob")), names(&online, None, 9, &[])), (None, String::new()));
    }

    #[test]
    fn names_are_paginated_without_duplicates() {
        let mut online = Online::default();
        online.enter(&name("d"));
        online.enter(&name("a"));
        online.on_peer_update(ReplicaId(2), update("c a", ""));
        online.on_peer_update(ReplicaId(3), update("b e", ""));
        for (after, limit, expected) in [
            (None, 9, "a b c d e"),
            (None, 2, "a b"),
            (Some("b"), 2, "c d"),
            (Some("bb"), 9, "c d e"),
            (Some("e"), 9, ""),
        ] {
            assert_eq!(names(&online, after, limit, &[]), expected);
        }
    }

    #[test]
    fn a_peers_presence_is_cleared_when_its_link_ends_or_restarts() {
        let mut online = Online::default();
        online.on_peer_update(ReplicaId(2), update("bob eve", ""));
        online.on_peer_update(ReplicaId(2), update("", "eve"));
        assert_eq!(names(&online, None, 9, &[]), "bob");
        online.on_peer_update(ReplicaId(2), Presence { full: true, ..Presence::default() });
        assert_eq!(names(&online, None, 9, &[]), "");
        online.on_peer_update(ReplicaId(3), update("bob", ""));
        online.on_link_down(ReplicaId(3));
        assert_eq!(names(&online, None, 9, &[]), "");
    }
}
