//! Finds the time of the newest imported message in each chat.
//!
//! A chat shows its messages in the order of their ids, and an id is the index of a log entry. So an import can only append to a chat, and
//! an older message would stand after the newer ones for good.

use std::collections::HashMap;

use chat::{AccountId, ImportId, Millis, Name};

use super::inventory::Inventory;
use crate::error::Result;

/// The time of the newest imported message in each room and each direct chat. Messages that people have written here do not count: they
/// follow every trial.
pub(in crate::import) struct NewestImported<'a> {
    /// The existing accounts and rooms.
    ids: HashMap<&'a Name, AccountId>,
    by_room: HashMap<AccountId, Millis>,
    /// The lower id comes first.
    by_pair: HashMap<[AccountId; 2], Millis>,
}

impl<'a> NewestImported<'a> {
    /// Looks at all imports except `own`. Those of another workspace count too, because merged accounts have only one direct chat.
    pub fn find(inventory: &'a Inventory, own: ImportId) -> Result<Self> {
        let existing = inventory.holders.values().filter(|holder| !holder.is_gone());
        let ids = existing.map(|holder| (&holder.name, holder.id)).collect();
        let mut newest = Self { ids, by_room: HashMap::new(), by_pair: HashMap::new() };
        for import in inventory.imports.iter().filter(|import| import.id != own) {
            // The messages of an untraced import are mixed with ordinary ones, so only those count that the export has too.
            inventory.stamps.visit_messages_by_time(import.id, !import.is_traced(), |message| {
                let time = if inventory.holders.get(&message.to).is_some_and(|to| to.name.is_room()) {
                    newest.by_room.entry(message.to).or_default()
                } else {
                    newest.by_pair.entry(pair(message.from, message.to)).or_default()
                };
                *time = message.time.max(*time);
            })?;
        }
        Ok(newest)
    }

    /// Returns the time for the chat into which a message with this sender and recipient goes.
    pub fn in_chat(&self, from: &Name, to: &Name) -> Option<Millis> {
        let recipient = *self.ids.get(to)?;
        if to.is_room() {
            self.by_room.get(&recipient).copied()
        } else {
            self.by_pair.get(&pair(*self.ids.get(from)?, recipient)).copied()
        }
    }
}

fn pair(one: AccountId, other: AccountId) -> [AccountId; 2] {
    [one.min(other), one.max(other)]
}
