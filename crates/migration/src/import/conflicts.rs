//! Finds where a plan would take a name, or show messages to someone, without the operator's consent. Pure.

use std::collections::{BTreeMap, BTreeSet};

use chat::{AccountId, HolderState, Name, NameHolder};

use super::choices::Choices;
use super::earlier::inventory::Inventory;
use super::earlier::known::Known;
use super::names::Assigned;

/// An account or a room that the import cannot use as planned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conflict {
    /// Its name in the cluster.
    pub name: Name,
    /// The name by which `--rename` refers to the person or the chat.
    pub in_export: Name,
    /// What is wrong.
    pub kind: ConflictKind,
}

/// The reason for a [`Conflict`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConflictKind {
    /// The name is in use.
    Taken,
    /// The name belonged to an account that was deleted.
    Reserved,
    /// The account may belong to another person of an earlier export, or to a successor of the name.
    Reused,
    /// Anybody can log in to the account.
    NoPassword,
    /// The account is active, but its namesake in the export would be suspended.
    InactiveNamesake,
    /// The account is active, but its person has been deactivated or removed since an earlier import.
    Deactivated,
    /// The account is active and from an earlier import, but nobody in the export is recognized as its person.
    Missing,
    /// The room is open, but its chat is private.
    OpenRoom,
    /// The room has these members, whom its private chat does not have.
    Outsiders(Vec<Name>),
}

/// Checks the accounts and rooms of a plan, one at a time.
pub(super) struct Checker<'a> {
    inventory: &'a Inventory,
    known: &'a Known,
    choices: &'a Choices,
    /// The accounts or rooms that have had each name, oldest first.
    by_name: BTreeMap<&'a Name, Vec<&'a NameHolder>>,
    pub conflicts: Vec<Conflict>,
    /// The existing accounts that new people are merged into, and the empty rooms that new channels fill.
    pub merged: BTreeSet<Name>,
}

impl<'a> Checker<'a> {
    pub fn new(inventory: &'a Inventory, known: &'a Known, choices: &'a Choices) -> Self {
        let mut by_name = BTreeMap::<_, Vec<_>>::new();
        for holder in inventory.holders.values() {
            by_name.entry(&holder.name).or_default().push(holder);
        }
        Self { inventory, known, choices, by_name, conflicts: Vec::new(), merged: BTreeSet::new() }
    }

    pub fn check_new_account(&mut self, assigned: &Assigned, is_active: bool) {
        let Some((holder, predecessors)) = self.by_name.get(&assigned.name).and_then(|all| all.split_last()) else {
            return;
        };
        let is_later = self.known.is_later;
        let kind = match holder.state {
            HolderState::Deleted if !is_later => return,
            HolderState::Deleted | HolderState::Reserved => Some(ConflictKind::Reserved),
            _ if self.choices.merged.contains(&holder.name) => None,
            _ if self.known.used.contains(&holder.id) || is_later && !predecessors.is_empty() => {
                Some(ConflictKind::Reused)
            }
            HolderState::Open => Some(ConflictKind::NoPassword),
            HolderState::Protected if !is_active => Some(ConflictKind::InactiveNamesake),
            HolderState::Protected | HolderState::Suspended => {
                (!self.choices.merges_accounts).then_some(ConflictKind::Taken)
            }
        };
        match kind {
            Some(kind) => self.add(assigned, kind),
            None => {
                self.merged.insert(assigned.name.clone());
            }
        }
    }

    pub fn check_known_account(&mut self, assigned: &Assigned, holder: &NameHolder, is_active: bool) {
        match holder.state {
            _ if self.choices.merged.contains(&holder.name) => {}
            HolderState::Open => self.add(assigned, ConflictKind::NoPassword),
            HolderState::Protected if !is_active => self.add(assigned, ConflictKind::Deactivated),
            _ => {}
        }
    }

    /// Finds the people of earlier imports who were removed from the workspace, or would get a second account. Call it after the other
    /// checks of accounts.
    pub fn check_missing_accounts(&mut self) {
        let known = self.known.holders.values().map(|holder| &holder.name);
        let reported = self.conflicts.iter().map(|conflict| &conflict.name);
        let settled: BTreeSet<Name> = known.chain(reported).chain(&self.choices.merged).cloned().collect();
        for NameHolder { name, state, .. } in self.known.used.iter().filter_map(|id| self.inventory.holders.get(id)) {
            if *state == HolderState::Protected && !name.is_room() && !settled.contains(name) {
                self.conflicts.push(Conflict {
                    name: name.clone(),
                    in_export: name.clone(),
                    kind: ConflictKind::Missing,
                });
            }
        }
    }

    /// Returns the existing room that a chat fills, if it `is_public`. Any other room of its name is a conflict, because whoever has created
    /// it must not get a private history.
    pub fn check_new_room(&mut self, assigned: &Assigned, is_public: bool) -> Option<AccountId> {
        let room = self.holder(&assigned.name)?;
        if is_public && self.inventory.empty_rooms.contains(&room) {
            return Some(room);
        }
        self.add(assigned, ConflictKind::Taken);
        None
    }

    /// Checks that only the `members` of a private chat can read the existing room that gets its new messages.
    pub fn check_readers(&mut self, assigned: &Assigned, room: &NameHolder, members: &[Name]) {
        if self.choices.merged.contains(&room.name) {
            return;
        }
        let entitled: BTreeSet<AccountId> = members.iter().filter_map(|name| self.holder(name)).collect();
        let readers = self.inventory.members.get(&room.id).into_iter().flatten();
        let outsiders = readers.filter(|id| !entitled.contains(id)).filter_map(|id| self.inventory.holders.get(id));
        let outsiders: Vec<Name> = outsiders.map(|holder| holder.name.clone()).collect();
        if room.state == HolderState::Open {
            self.add(assigned, ConflictKind::OpenRoom);
        } else if !outsiders.is_empty() {
            self.add(assigned, ConflictKind::Outsiders(outsiders));
        }
    }

    /// Returns the account or room that has this name now.
    pub fn holder(&self, name: &Name) -> Option<AccountId> {
        self.by_name.get(name)?.last().filter(|holder| !holder.is_gone()).map(|holder| holder.id)
    }

    fn add(&mut self, assigned: &Assigned, kind: ConflictKind) {
        self.conflicts.push(Conflict { name: assigned.name.clone(), in_export: assigned.derived.clone(), kind });
    }
}
