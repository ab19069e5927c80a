//! Recognizes group chats: private rooms that are named after their people, and notify like direct messages.
//!
//! The web client calls one `#ann-bob-cy`, and an import `#group-ann-bob-cy`. Both cut a long name, and append a number to one that is
//! taken. Nothing else marks a group chat, so those of earlier releases are recognized too. Only accounts that are older than the room
//! count, even deleted ones, so that the answer does not change when people sign up, join or leave.

use crate::storage::Storage;
use crate::types::{AccountId, Name};

/// A room name of this length may have been cut: the web client keeps the whole characters in 60 bytes.
const CUT_BYTES_MIN: usize = 57;
/// A cut name must begin with two account names, or with one of this length.
const LONG_NAME_BYTES: usize = 20;
/// The maximum number of lookups for one reading of a name. Account names can contain hyphens, so there are many ways to split it.
const LOOKUPS_MAX: usize = 32;

/// Returns whether the name alone allows a room to be a group chat.
pub fn may_be_group(room: &Name) -> bool {
    room.is_room() && (room.as_str().matches('-').count() >= 2 || room.as_str().len() >= CUT_BYTES_MIN)
}

/// Returns whether the room with this name and id is a group chat.
pub(crate) fn is_group<S: Storage>(storage: &S, name: &Name, room: AccountId) -> Result<bool, S::Error> {
    if !may_be_group(name) || storage.room(room)?.is_none_or(|room| room.open) {
        return Ok(false);
    }
    storage.is_named_after_people(room, &|| lists_people(storage, name, room))
}

/// Returns whether a room's name is a list of accounts. The answer is cached, so it must depend on nothing that can change.
fn lists_people<S: Storage>(storage: &S, name: &Name, room: AccountId) -> Result<bool, S::Error> {
    let may_be_cut = name.as_str().len() >= CUT_BYTES_MIN;
    for (prefix, people_min) in [("#group-", 2), ("#", 3)] {
        let mut splitter = NameSplitter { storage, room, people_min, may_be_cut, lookups_left: LOOKUPS_MAX };
        if let Some(list) = name.as_str().strip_prefix(prefix)
            && splitter.split(list, "", 0)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Splits the name of a room into account names, in ascending order.
struct NameSplitter<'a, S> {
    storage: &'a S,
    room: AccountId,
    people_min: usize,
    may_be_cut: bool,
    lookups_left: usize,
}

impl<S: Storage> NameSplitter<'_, S> {
    /// Returns whether `rest` completes a list that so far has `count` names, and ends with `previous`.
    fn split(&mut self, rest: &str, previous: &str, count: usize) -> Result<bool, S::Error> {
        let is_at_end = rest.len() <= 2 && rest.bytes().all(|byte| byte.is_ascii_digit());
        if is_at_end && count >= self.people_min || self.may_be_cut && (count >= 2 || previous.len() >= LONG_NAME_BYTES)
        {
            return Ok(true);
        }
        for end in rest.match_indices('-').map(|(at, _)| at).chain([rest.len()]) {
            let name = &rest[..end];
            if name > previous
                && self.look_up(name)?
                && self.split(rest.get(end + 1..).unwrap_or_default(), name, count + 1)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether an account had this name before the room was created.
    fn look_up(&mut self, name: &str) -> Result<bool, S::Error> {
        let Some(name) = Name::from_log(name).ok().filter(|_| self.lookups_left > 0) else { return Ok(false) };
        self.lookups_left -= 1;
        Ok(self.storage.first_account_named(&name)?.is_some_and(|account| account < self.room))
    }
}
