//! The queries about group chats.

use crate::requests::rooms::groups::{is_group, may_be_group};
use crate::storage::Storage;
use crate::types::{AccountId, Name};

/// The maximum number of possible group chats that one query examines. Their lines fit into one page of the output.
const EXAMINED_MAX: usize = 12;
/// The maximum number of members that are named for one group chat.
const NAMED_MAX: usize = 9;

/// A group chat, as one of its members sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupSummary {
    /// The name of its room.
    pub room: Name,
    /// The number of all members.
    pub members: u64,
    /// The first of the other members, by name.
    pub others: Vec<Name>,
}

/// Lists a page of the account's group chats whose ids follow `after`.
pub(crate) fn list<S: Storage>(
    storage: &S,
    account: AccountId,
    after: AccountId,
) -> Result<(Vec<GroupSummary>, Option<AccountId>), S::Error> {
    let mut found = Vec::new();
    let mut examined = 0;
    for (id, _) in storage.rooms_of(account, usize::MAX)?.into_iter().filter(|(id, _)| *id > after) {
        let Some(room) = storage.room(id)?.filter(|room| !room.open && may_be_group(&room.name)) else { continue };
        if is_group(storage, &room.name, id)? {
            let others = storage.members(id, None, NAMED_MAX + 1)?.into_iter().filter(|one| one.account != account);
            let others = others.take(NAMED_MAX).map(|member| member.name).collect();
            found.push(GroupSummary { room: room.name, members: room.members, others });
        }
        examined += 1;
        if examined == EXAMINED_MAX {
            return Ok((found, Some(id)));
        }
    }
    Ok((found, None))
}

/// Returns the members of a room if it is a group chat, and otherwise nobody.
pub(crate) fn members<S: Storage>(storage: &S, room: AccountId) -> Result<Vec<AccountId>, S::Error> {
    match storage.name_of(room)? {
        Some(name) if is_group(storage, &name, room)? => {
            Ok(storage.members(room, None, usize::MAX)?.iter().map(|member| member.account).collect())
        }
        _ => Ok(Vec::new()),
    }
}
