//! Combines what all earlier imports of a workspace say about an export.

use std::collections::{BTreeMap, BTreeSet};

use chat::{AccountId, HolderState, ImportId, MessageId, Name, NameHolder};
use sha2::{Digest as _, Sha256};

use super::gaps::mark_erased_posts;
use super::inventory::Inventory;
use super::matching::{Comparison, Identities};
use super::roots::find_roots;
use crate::error::{MigrationError, Result};
use crate::import::choices::Choices;
use crate::import::names::Names;
use crate::import::spool::IrregularThreads;
use crate::import::team::{Party, Team};

/// The people and chats that the cluster has, or has had. The old posts are marked in the inventory's stamps.
#[derive(Default)]
pub(in crate::import) struct Known {
    /// Whether the workspace was imported before.
    pub is_later: bool,
    pub holders: BTreeMap<Party, NameHolder>,
    /// The accounts and rooms that stand for a party of an earlier export.
    pub used: BTreeSet<AccountId>,
    /// Each room with each account that an earlier export listed as its member.
    pub memberships: BTreeSet<(AccountId, AccountId)>,
    /// The accounts and rooms of untraced imports, whose `memberships` are unknown.
    pub untraced: BTreeSet<AccountId>,
    /// The rooms that an interrupted import has left before their first member.
    pub unfinished: BTreeSet<AccountId>,
    /// The imported roots that the export lacks, by the numbers of their threads.
    pub roots: BTreeMap<u64, MessageId>,
    /// Whether the posts that earlier releases skipped are added even where they stand after newer messages.
    pub adds_skipped: bool,
}

impl Known {
    /// Compares the export with all imports except `ignored`.
    pub fn find(
        team: &Team,
        threads: &IrregularThreads,
        names: &Names,
        inventory: &Inventory,
        choices: &Choices,
        ignored: Option<ImportId>,
    ) -> Result<Self> {
        inventory.stamps.clear_old()?;
        let mut known = Self { adds_skipped: choices.allows_out_of_order, ..Self::default() };
        let mut identities = Identities::new();
        let mut untraced = Vec::new();
        let mut matched = Vec::new();
        let mut completed = BTreeSet::new();
        for import in inventory.imports.iter().filter(|import| Some(import.id) != ignored) {
            let comparison = Comparison { team, names, inventory, import };
            let Some(found) = comparison.find_match(&identities)? else { continue };
            matched.push(import.id);
            comparison.mark_old_posts(&found.identities)?;
            let ids: BTreeSet<AccountId> = found.identities.values().copied().collect();
            identities.retain(|_, id| !ids.contains(id));
            identities.extend(&found.identities);
            known.used.extend(&found.used);
            known.memberships.extend(&import.memberships);
            completed.extend(ids.iter().copied().filter(|_| import.is_finished()));
            if !import.is_traced() {
                known.untraced.extend(ids);
                untraced.push((comparison, found));
            }
        }
        known.is_later = !identities.is_empty();
        for (comparison, found) in untraced {
            known.is_later |= mark_erased_posts(&comparison, &found, choices.imported_until)?;
        }
        for (party, id) in identities {
            let Some((assigned, holder)) = names.of(party).zip(inventory.holders.get(&id)) else { continue };
            let has_new_name = assigned.is_renamed() && assigned.name != holder.name;
            if has_new_name && !holder.name.is_room() && !holder.is_gone() {
                let (old, new, name) = (&assigned.derived, &assigned.name, &holder.name);
                return Err(MigrationError::Refused(format!(
                    "--rename '{old}={new}': this person was already imported as {name}; omit the option"
                )));
            }
            let has_successor = holder.is_gone() && !holder.name.is_room() && choices.merged.contains(&assigned.name);
            if !has_new_name && !has_successor {
                known.holders.insert(party, holder.clone());
            }
            let is_empty_room =
                holder.name.is_room() && holder.state == HolderState::Protected && !inventory.members.contains_key(&id);
            if is_empty_room && !completed.contains(&id) {
                known.unfinished.insert(id);
            }
        }
        known.roots = find_roots(team, &threads.without_root, &known.holders, &inventory.stamps, &matched)?;
        Ok(known)
    }

    /// Returns the name of each known party.
    pub fn names(&self) -> BTreeMap<Party, Name> {
        self.holders.iter().map(|(party, holder)| (*party, holder.name.clone())).collect()
    }

    /// Returns whether the party's account or room was deleted.
    pub fn is_gone(&self, party: Party) -> bool {
        self.holders.get(&party).is_some_and(NameHolder::is_gone)
    }

    /// Returns the id of the import. It covers everything on which the records depend, so an import is resumed only if they are the same.
    /// Otherwise a new one builds on it.
    pub fn import_id(&self, export: ImportId, inventory: &Inventory) -> Result<ImportId> {
        if !self.is_later {
            return Ok(export);
        }
        let mut hasher = Sha256::new();
        inventory.stamps.hash_old(&mut hasher)?;
        for (party, holder) in &self.holders {
            let is_open_room = holder.name.is_room() && holder.state == HolderState::Open;
            hasher.update(format!("{party:?} {} {} {is_open_room}", holder.id.0, holder.is_gone()));
        }
        hasher.update(format!("{export} {:?} {:?} {:?}", self.memberships, self.untraced, self.unfinished));
        if self.adds_skipped {
            hasher.update("with skipped posts");
        }
        for (thread, root) in &self.roots {
            hasher.update([*thread, root.0].map(u64::to_le_bytes).as_flattened());
        }
        Ok(ImportId(u64::from_be_bytes(*hasher.finalize().first_chunk().expect("SHA-256 has 32 bytes"))))
    }
}
