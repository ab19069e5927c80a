//! The request `versions`, by which a client checks its copy of many chats without fetching their messages.

use super::arguments::{BadArguments, required};
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::rights::Deed;
use crate::core::versions::Version;
use crate::features::Feature;
use crate::limits::VERSIONS_MAX;
use crate::storage::{HistoryPage, Storage};
use crate::types::{AccountId, MessageId, Name};

pub(super) const VERSIONS: Op = Op {
    name: "versions",
    deeds: &[Deed::Read],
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
