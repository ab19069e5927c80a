//! What becomes of a room that has lost its last member.
//!
//! Such a room counts towards the limit of its `creator`, so that one account cannot use up all rooms. It is deleted with that account,
//! unless it may hold other people's messages. It then stays without a creator, like an imported room.
//!
//! An ordinary empty room goes to the next account that joins it. Released programs rely on that, and its members left knowing the rule.

use crate::core::context::ApplyContext;
use crate::core::membership::account_exists;
use crate::features::Feature;
use crate::limits::LEAVE_BATCH_ROOMS_MAX;
use crate::storage::{HistoryPage, Storage};
use crate::types::{AccountId, MessageId, Name, Principal, Room};

/// A room with more messages than this is kept without a look at their senders, so that an entry takes bounded time. Keeping a room is the
/// mistake that can be undone.
const EXAMINED_MESSAGES_MAX: usize = 1_000;

/// Returns whether the room is deleted as soon as its last member leaves.
pub(super) fn ends_when_left<S: Storage>(storage: &S, room: &Room) -> bool {
    room.newest == MessageId(0) || !room.open && !storage.has_feature(Feature::Safeguards)
}

/// Returns the account towards whose limit the room counts once its `last` member has left.
pub(super) fn creator_after<S: Storage>(
    storage: &S,
    room: &Room,
    last: AccountId,
) -> Result<Option<AccountId>, S::Error> {
    let passes_to_last = if storage.has_feature(Feature::Safeguards) {
        // The last member leaves a private room only by being deleted.
        !room.open || room.creator.is_some() && !account_exists(storage, room.creator)?
    } else {
        storage.has_feature(Feature::RoomOrigins) && room.owner == Some(last) && !account_exists(storage, room.creator)?
    };
    Ok(if passes_to_last { Some(last) } else { room.creator })
}

/// Returns whether an abandoned room is deleted with its creator, and adds the messages that it reads to `examined`.
fn ends_with_creator<S: Storage>(
    storage: &S,
    room: AccountId,
    creator: AccountId,
    examined: &mut usize,
) -> Result<bool, S::Error> {
    Ok(!storage.has_feature(Feature::Safeguards) || is_only_author(storage, room, creator, examined)?)
}

fn is_only_author<S: Storage>(
    storage: &S,
    room: AccountId,
    account: AccountId,
    examined: &mut usize,
) -> Result<bool, S::Error> {
    let ids = storage.history(room, None, HistoryPage::After(MessageId(0)), EXAMINED_MESSAGES_MAX + 1)?;
    *examined += ids.len();
    if ids.len() > EXAMINED_MESSAGES_MAX {
        return Ok(false);
    }
    let pager = storage.first_account_named(&Name::pager())?;
    for id in ids {
        if storage.sender_and_recipient(id)?.is_some_and(|(from, _)| from != account && Some(from) != pager) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Predicts whether deleting the account deletes the room, and adds the messages that it reads to `examined`.
pub(crate) fn ends_with<S: Storage>(
    storage: &S,
    room: &Room,
    account: AccountId,
    examined: &mut usize,
) -> Result<bool, S::Error> {
    let creator = match room.members {
        0 => room.creator,
        1 if storage.member(room.id, account)?.is_some() => {
            if ends_when_left(storage, room) {
                return Ok(true);
            }
            creator_after(storage, room, account)?
        }
        _ => None,
    };
    Ok(creator == Some(account) && ends_with_creator(storage, room.id, account, examined)?)
}

impl ApplyContext<'_> {
    /// Deletes or gives up one batch of the abandoned rooms of an account that is being deleted. Returns whether there may be more.
    pub fn release_abandoned_rooms<S: Storage>(
        &mut self,
        storage: &mut S,
        creator: &Principal,
    ) -> Result<bool, S::Error> {
        if !storage.has_feature(Feature::RoomOrigins) {
            return Ok(false);
        }
        let rooms = storage.empty_rooms_of(creator.id, LEAVE_BATCH_ROOMS_MAX)?;
        let mut examined = 0;
        for id in &rooms {
            let Some(room) = storage.room(*id)? else { continue };
            if ends_with_creator(storage, room.id, creator.id, &mut examined)? {
                self.end(storage, &creator.name, &room)?;
            } else {
                storage.set_room(&Room { creator: None, ..room })?;
            }
            if examined >= EXAMINED_MESSAGES_MAX {
                return Ok(true);
            }
        }
        Ok(rooms.len() == LEAVE_BATCH_ROOMS_MAX)
    }
}
