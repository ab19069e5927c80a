//! Keeps in memory rooms and their settings.

use std::ops::Bound;

use chat::{AccountId, MessageId, Name, Room, RoomStorage};

use super::{MapResult, MapStorage};

impl RoomStorage for MapStorage {
    fn room(&self, id: AccountId) -> MapResult<Option<Room>> {
        Ok(self.accounts.names.get(&id).and_then(|name| self.rooms.get(name)).filter(|room| room.id == id).cloned())
    }

    fn rooms(&self, after: Option<&Name>, visit: &mut dyn FnMut(Room) -> bool) -> MapResult<()> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        for (_, room) in self.rooms.range::<Name, _>((from, Bound::Unbounded)) {
            if !visit(room.clone()) {
                break;
            }
        }
        Ok(())
    }

    fn rooms_count(&self) -> MapResult<u64> {
        Ok(self.rooms.len() as u64)
    }

    fn oldest_room(&self) -> MapResult<Option<Room>> {
        let rooms = self.rooms.values().filter(|room| room.oldest != MessageId(0));
        Ok(rooms.min_by_key(|room| (room.oldest, room.id)).cloned())
    }

    fn empty_rooms_of(&self, creator: AccountId, limit: usize) -> MapResult<Vec<AccountId>> {
        let is_empty = |room: &&Room| room.members == 0 && room.creator == Some(creator);
        let mut found: Vec<_> = self.rooms.values().filter(is_empty).map(|room| room.id).collect();
        found.sort_unstable();
        found.truncate(limit);
        Ok(found)
    }

    fn insert_room(&mut self, room: &Room) -> MapResult<()> {
        self.create_mailbox(room.id, &room.name);
        self.rooms.insert(room.name.clone(), room.clone());
        Ok(())
    }

    fn set_room(&mut self, room: &Room) -> MapResult<()> {
        self.rooms.insert(room.name.clone(), room.clone());
        Ok(())
    }

    fn remove_room(&mut self, room: &Room) -> MapResult<()> {
        self.rooms.remove(&room.name);
        let gone = self.mailboxes.remove(&room.id);
        self.drop_orphans(gone.into_iter().flat_map(|mailbox| mailbox.messages.into_keys()));
        self.members.forget_room(room.id);
        self.choices.forget_room(room.id);
        self.integrations.retain(|_, key| key.room != room.id);
        self.key_readings.retain(|id, _| self.integrations.contains_key(id));
        self.paging.forget_room(room.id);
        self.rows.remove(&room.id.into());
        self.schedules.forget(room.id);
        self.threads.retain(|(of, _), _| *of != room.id);
        self.items.seen_marks.retain(|(of, _), _| *of != room.id);
        Ok(())
    }
}
