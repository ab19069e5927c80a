//! Lists the *items* of a state: all that people, their programs and the operator have stored, apart from accounts, rooms and messages
//! themselves. A restore compares the items of a replica with those of its backup.
//!
//! Every row counts with all its columns, unless [`classes`] declares otherwise. So a new table or column is never overlooked.

mod cells;
mod classes;
#[cfg(test)]
mod tests;

use chat::StorageBase as _;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::StateStore;
use super::compare::ComparedState;
use super::tables::catalog::tables_of;
use crate::error::StorageError;
use cells::Cells;
use classes::Class;

/// What an item is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub enum ItemKind {
    /// An integration key.
    Key,
    /// A job heartbeat, with its timeout.
    Heartbeat,
    /// An account's ntfy topic or Pushover key.
    Phone,
    /// A browser's subscription to Web Push.
    Subscription,
    /// A login's ticket.
    Ticket,
    /// The role of an admin.
    Role,
    /// The key of an account's calendar.
    FeedKey,
    /// An account's link to the company login.
    CompanyLink,
    /// An invitation or a reset link.
    Link,
    /// A membership in a room.
    Membership,
    /// The record that an account has left a room, or declines to inherit it.
    MemberRecord,
    /// The owner, the topic or another setting of a room.
    RoomSetting,
    /// A room's on-call settings, its maintenance, or an account's absences.
    Schedule,
    /// An acknowledgement, an escalation or the resolution of an incident.
    Answer,
    /// One account's block of another.
    Block,
    /// An account's notification level for a chat.
    Level,
    /// A display name, quiet hours, a status or a picture.
    Profile,
    /// A reaction to a message.
    Reaction,
    /// A pinned message.
    Pin,
    /// The followers of a thread.
    Followers,
    /// An account's stars, a message that it has saved, or a reminder.
    Bookmark,
    /// The progress of an import.
    Import,
    /// A row that has no class.
    Other,
}

/// Something that was stored on request. It has no text and no secret, only their fingerprints. An id is 0 if it does not apply.
///
/// It is serialized as a list, because there can be millions.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(from = "ItemFields", into = "ItemFields")]
pub struct Item {
    /// What it is about.
    pub kind: ItemKind,
    /// Identifies it in every state of its cluster.
    pub key: u64,
    /// The fingerprint of its content.
    pub value: u64,
    /// The account or room that it belongs to.
    pub owner: u64,
    /// The room in which its owner has it.
    pub room: u64,
    /// The message with which it is removed.
    pub message: u64,
    /// The entry that has created it, if that is recorded.
    pub since: u64,
    /// The time from which its removal is no change, because the cluster or a restore would remove it anyway. In Unix milliseconds.
    pub lapses: Option<u64>,
    /// The name of a heartbeat.
    pub name: Option<Box<str>>,
}

type ItemFields = (ItemKind, [u64; 6], Option<u64>, Option<Box<str>>);

impl From<ItemFields> for Item {
    fn from((kind, [key, value, owner, room, message, since], lapses, name): ItemFields) -> Self {
        Self { kind, key, value, owner, room, message, since, lapses, name }
    }
}

impl From<Item> for ItemFields {
    fn from(Item { kind, key, value, owner, room, message, since, lapses, name }: Item) -> Self {
        (kind, [key, value, owner, room, message, since], lapses, name)
    }
}

impl Item {
    /// Creates an item that belongs to nothing. No other item of this kind may have the same `key`.
    pub fn new(kind: ItemKind, key: &str, value: &str) -> Self {
        let (key, value) = (fingerprint(key), fingerprint(value));
        Self { kind, key, value, owner: 0, room: 0, message: 0, since: 0, lapses: None, name: None }
    }

    /// Returns what [`StateStore::items`] are sorted by.
    pub fn identity(&self) -> (ItemKind, u64) {
        (self.kind, self.key)
    }
}

/// Returns a number by which texts can be compared without showing them. That of the empty text is 0.
pub fn fingerprint(text: &str) -> u64 {
    if text.is_empty() {
        return 0;
    }
    u64::from_be_bytes(*Sha256::digest(text).first_chunk().expect("it has 32 bytes"))
}

impl StateStore {
    /// Returns all items, sorted by [`Item::identity`]. A table that the state's format lacks counts as empty.
    pub fn items(&self) -> Result<Vec<Item>, StorageError> {
        let compared = ComparedState::new(self)?;
        let mut items = Vec::new();
        for table in tables_of(self.format_version()) {
            let Class::Counts(items_of) = classes::of_table(table.name) else { continue };
            let columns = Vec::from_iter(table.columns.split(',').map(str::trim));
            let mut statement = self.conn.prepare(&format!("SELECT {}, crc FROM {}", table.columns, table.name))?;
            let mut rows = statement.query([])?;
            while let Some(row) = rows.next()? {
                let (numbers, texts) = table.read(row)?;
                let found = items_of(&Cells { table, columns: &columns, numbers: &numbers, texts: &texts });
                if !found.is_empty() && !compared.awaits_deletion(table, row)? {
                    items.extend(found);
                }
            }
        }
        items.sort_unstable_by_key(Item::identity);
        items.dedup_by_key(|item| item.identity());
        Ok(items)
    }
}
