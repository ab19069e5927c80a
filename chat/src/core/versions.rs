//! The *version* of a chat is the index of the last entry that has changed or removed one of its messages.
//!
//! A new message leaves it alone, and so does the event of an incident. A room has one version for all members. Each side of a direct chat
//! has its own, because nobody learns what the other has erased.

use super::membership::account_exists;
use crate::features::Feature;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::{AccountId, Message};

/// Its owner is the mailbox. Its key is the room, or the first account that had the other side's name.
pub(crate) struct Version(pub u64);

encode_fields! { Version { 0 } }

impl Row for Version {
    const TABLE: &'static str = "chat_versions";
    type Owner = AccountId;
    type Key = AccountId;
}

/// Records that the entry at `index` changes or removes messages of a room.
pub(crate) fn advance_room<S: Storage>(storage: &mut S, index: u64, room: AccountId) -> Result<(), S::Error> {
    if storage.has_feature(Feature::ChatVersions) {
        storage.set_row(room, &room, index, &Version(index))
    } else {
        Ok(())
    }
}

/// Records that the entry at `index` changes or removes a message in one mailbox that has it.
pub(crate) fn advance<S: Storage>(
    storage: &mut S,
    index: u64,
    mailbox: AccountId,
    message: &Message,
) -> Result<(), S::Error> {
    if message.to.is_room() {
        return advance_room(storage, index, mailbox);
    }
    if !storage.has_feature(Feature::ChatVersions) || !account_exists(storage, Some(mailbox))? {
        return Ok(());
    }
    let is_sender = storage.name_of(mailbox)?.as_ref() == Some(&message.from);
    let Some(other) = storage.first_account_named(if is_sender { &message.to } else { &message.from })? else {
        return Ok(());
    };
    storage.set_row(mailbox, &other, index, &Version(index))
}

/// Removes a direct message from one mailbox that has it.
pub(crate) fn erase_direct<S: Storage>(
    storage: &mut S,
    index: u64,
    mailbox: AccountId,
    message: &Message,
) -> Result<(), S::Error> {
    advance(storage, index, mailbox, message)?;
    storage.erase(mailbox, message.id)
}
