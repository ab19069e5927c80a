//! Stores in SQLite rooms and their settings.

use chat::{Account, AccountId, Name, Room, RoomStorage};

use crate::error::StorageError;
use crate::number::number;
use crate::state::StateStore;
use crate::state::tables::rooms;
use crate::state::tables::rows::{ROOM, damaged};

impl RoomStorage for StateStore {
    fn room(&self, id: AccountId) -> Result<Option<Room>, StorageError> {
        self.accounts.borrow_mut().room(&self.conn, id)
    }

    fn rooms(&self, after: Option<&Name>, visit: &mut dyn FnMut(Room) -> bool) -> Result<(), StorageError> {
        self.visit_by_name(ROOM, after, |account| {
            let room = self.room(account.id)?;
            room.map(&mut *visit).ok_or_else(|| damaged(format!("room {} is missing", account.id)))
        })
    }

    fn rooms_count(&self) -> Result<u64, StorageError> {
        Ok(number(&self.conn, "SELECT count(*) FROM rooms", [])?.unwrap_or(0))
    }

    fn oldest_room(&self) -> Result<Option<Room>, StorageError> {
        self.accounts.borrow_mut().write_rooms(&self.conn)?;
        let sql = "SELECT id FROM rooms WHERE oldest > 0 ORDER BY oldest, id LIMIT 1";
        number(&self.conn, sql, [])?.map_or(Ok(None), |id| self.room(AccountId(id)))
    }

    fn empty_rooms_of(&self, creator: AccountId, limit: usize) -> Result<Vec<AccountId>, StorageError> {
        self.accounts.borrow_mut().write_rooms(&self.conn)?;
        rooms::empty_rooms_of(&self.conn, creator, limit)
    }

    fn insert_room(&mut self, room: &Room) -> Result<(), StorageError> {
        self.insert_account_row(&Account { id: room.id, name: room.name.clone(), password: None })?;
        rooms::put_room(&self.conn, room)
    }

    fn set_room(&mut self, room: &Room) -> Result<(), StorageError> {
        self.assert_open();
        self.accounts.get_mut().set_room(room);
        Ok(())
    }

    fn remove_room(&mut self, room: &Room) -> Result<(), StorageError> {
        self.mark_deleted(&Account { id: room.id, name: room.name.clone(), password: None })?;
        self.memberships.take();
        self.room_cache.get_mut().forget(room.id);
        self.delete_rows_of_room(room.id)
    }
}
