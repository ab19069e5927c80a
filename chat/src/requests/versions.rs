//! The request `versions`, by which a client checks its copy of many chats without fetching their messages.
//!
//! The *version* of a chat is the index of the last entry that has changed or removed one of its messages. A new message leaves it alone,
//! and so does the event of an incident. A room has one version for all members. Each side of a direct chat has its own, because nobody
//! learns what the other has erased.

use super::arguments::{BadArguments, required};
use super::rooms::abandoned::account_exists;
use super::{Op, OpKind, ReplyShape, Request};
use crate::limits::VERSIONS_MAX;
use crate::storage::encoding::encode_fields;
use crate::{AccountId, Feature, HistoryPage, Message, MessageId, Name, Row, Storage};

pub(super) const VERSIONS: Op = Op {
    name: "versions",
    needs_login: true,
    kind: |_| OpKind::Read,
    help: "versions|chat,chat: for up to 200 chats, the newest id, and a number that changes when an older message does",
    examples: &["versions|#ops,bob"],
    reply: ReplyShape::Pages(&["version"]),
    read: |args| {
        let chats = required(args, "names or rooms")?.split(',');
        if chats.clone().count() > VERSIONS_MAX {
            return Err(BadArguments::Malformed(format!("more than {VERSIONS_MAX} chats")));
        }
        Ok(Request::Versions(chats.map(Name::fold_chat).collect::<Result<_, _>>()?))
    },
};

/// Its owner is the mailbox. Its key is the room, or the first account that had the other side's name.
struct Version(u64);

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

/// What a client needs to check its copy of a chat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChatVersion {
    /// The room, or the other account.
    pub chat: Name,
    /// Only its equality has a meaning for clients.
    pub version: u64,
    /// The newest message, or 0.
    pub newest: MessageId,
}

/// Returns the versions of these chats, without the rooms of which the account is no member, or `None` before the format that has them.
pub(crate) fn list<S: Storage>(
    storage: &S,
    account: AccountId,
    chats: &[Name],
) -> Result<Option<Vec<ChatVersion>>, S::Error> {
    if !storage.has_feature(Feature::ChatVersions) {
        return Ok(None);
    }
    let mut versions = Vec::new();
    for chat in chats {
        let found =
            if chat.is_room() { of_room(storage, account, chat)? } else { Some(of_direct(storage, account, chat)?) };
        versions.extend(found);
    }
    Ok(Some(versions))
}

fn of_room<S: Storage>(storage: &S, account: AccountId, name: &Name) -> Result<Option<ChatVersion>, S::Error> {
    let Some(id) = storage.account_id(name)? else { return Ok(None) };
    let (Some(_), Some(room)) = (storage.member(id, account)?, storage.room(id)?) else { return Ok(None) };
    // A room's id is the index of the entry that has created it, so no earlier room of its name had this version.
    let version = storage.row::<Version>(id, &id)?.map_or(id.0, |version| version.0);
    Ok(Some(ChatVersion { chat: room.name, version, newest: room.newest }))
}

fn of_direct<S: Storage>(storage: &S, account: AccountId, name: &Name) -> Result<ChatVersion, S::Error> {
    let stored = storage.first_account_named(name)?.map(|other| storage.row::<Version>(account, &other)).transpose()?;
    let newest = storage.history(account, Some(name), HistoryPage::Before(MessageId::MAX), 1)?.pop();
    let version = stored.flatten().map_or_default(|version| version.0);
    Ok(ChatVersion { chat: name.clone(), version, newest: newest.unwrap_or_default() })
}
