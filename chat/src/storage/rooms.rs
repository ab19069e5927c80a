//! The storage of rooms and their settings.

use super::MessageStorage;
use crate::types::{AccountId, MessageId, Name, Room};

/// Stores rooms and their settings.
pub trait RoomStorage: MessageStorage {
    /// Returns the room with this id; [`AccountStorage::account_id`](crate::AccountStorage::account_id) finds the id by name. A room's mailbox is read like that of an account, but
    /// [`AccountStorage::account`](crate::AccountStorage::account), `names` and `accounts_count` do not include rooms.
    fn room(&self, id: AccountId) -> Result<Option<Room>, Self::Error>;

    /// Visits rooms by name, only those greater than `after`, until `visit` returns `false`.
    fn rooms(&self, after: Option<&Name>, visit: &mut dyn FnMut(Room) -> bool) -> Result<(), Self::Error>;

    /// Returns the number of rooms, in constant time.
    fn rooms_count(&self) -> Result<u64, Self::Error>;

    /// Returns the room with the smallest `Room::oldest` other than 0. Of several, it returns the one with the smallest id.
    fn oldest_room(&self) -> Result<Option<Room>, Self::Error>;

    /// Returns up to `limit` rooms without members whose `Room::creator` is this account, ordered by id. Requires log format 1.
    fn empty_rooms_of(&self, creator: AccountId, limit: usize) -> Result<Vec<AccountId>, Self::Error>;

    /// Adds a room without members. The caller has checked that the name is free.
    fn insert_room(&mut self, room: &Room) -> Result<(), Self::Error>;

    /// Stores the changes of a room: everything but its id and name.
    fn set_room(&mut self, room: &Room) -> Result<(), Self::Error>;

    /// Deletes a room, with its messages, its members and their read positions. Its name becomes free.
    fn remove_room(&mut self, room: &Room) -> Result<(), Self::Error>;

    /// Returns the room that contains the message, and the account that sent it. `None` if the message is in no room.
    fn room_and_sender(&self, id: MessageId) -> Result<Option<(AccountId, AccountId)>, Self::Error> {
        let Some((from, to)) = self.sender_and_recipient(id)? else { return Ok(None) };
        Ok(self.room(to)?.map(|room| (room.id, from)))
    }
}
