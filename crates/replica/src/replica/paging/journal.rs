//! Queues the pager's log entries until they are applied.
//!
//! Each room writes a few at a time, because a member's connection buffers only so many events. Rooms take turns. An entry that is refused
//! is written again, which is safe because each counts only once.

use std::collections::{BTreeMap, VecDeque};

use chat::AccountId;
use chat::limits::STEPS_PER_ENTRY_MAX;
use chat::pager::LeaderEntry;

/// No unlisted room begins to write while the entries in flight change this many incidents and heartbeats. Every other write
/// of the cluster waits while they are applied.
const ROWS_IN_FLIGHT_MAX: usize = 400;

/// The entries that the pager has decided on, and that are not applied yet.
#[derive(Debug, Default)]
pub(super) struct Journal {
    rooms: BTreeMap<AccountId, RoomEntries>,
    /// The rooms that have queued entries and none in flight, in the order of their turns. Listed rooms are at the front.
    ready: VecDeque<AccountId>,
    /// The rooms that wait for the next tick, because an entry was refused.
    paused: Vec<AccountId>,
    rows_in_flight: usize,
}

#[derive(Debug, Default)]
struct RoomEntries {
    queued: VecDeque<LeaderEntry>,
    in_flight: usize,
    was_refused: bool,
    is_listed: bool,
}

impl Journal {
    /// Returns whether the room has entries that are not applied yet. Until they are, the state shows their timers as due.
    pub fn is_writing(&self, room: AccountId) -> bool {
        self.rooms.contains_key(&room)
    }

    /// Returns the number of rooms that have entries which are not applied yet.
    pub fn rooms(&self) -> usize {
        self.rooms.len()
    }

    /// Queues an entry. Listed rooms are exempt from the shared limit on entries in flight.
    pub fn push(&mut self, entry: LeaderEntry, is_listed: bool) {
        let id = entry.room;
        let is_new = !self.is_writing(id);
        let room = self.rooms.entry(id).or_insert_with(|| RoomEntries { is_listed, ..RoomEntries::default() });
        room.queued.push_back(entry);
        if is_new {
            self.make_ready(id);
        }
    }

    /// Lets the rooms whose entries were refused try again.
    pub fn resume(&mut self) {
        for room in std::mem::take(&mut self.paused) {
            self.make_ready(room);
        }
    }

    /// Returns the entries to write now. [`Journal::on_reply`] must follow for each.
    pub fn take(&mut self) -> Vec<LeaderEntry> {
        let mut entries = Vec::new();
        while let Some(room) =
            self.ready.pop_front_if(|room| self.rooms[room].is_listed || self.rows_in_flight < ROWS_IN_FLIGHT_MAX)
        {
            let room = self.rooms.get_mut(&room).expect("a room that is ready has entries");
            let mut rows = 0;
            while rows < STEPS_PER_ENTRY_MAX
                && let Some(entry) = room.queued.pop_front()
            {
                rows += entry.rows();
                room.in_flight += 1;
                self.rows_in_flight += entry.rows();
                entries.push(entry);
            }
        }
        entries
    }

    /// Records that a write has ended. If `retries` is set, the entry is queued again, and its room pauses.
    pub fn on_reply(&mut self, entry: LeaderEntry, retries: bool) {
        let id = entry.room;
        let room = self.rooms.get_mut(&id).expect("a room is kept while it has entries in flight");
        self.rows_in_flight -= entry.rows();
        room.in_flight -= 1;
        if retries {
            room.was_refused = true;
            room.queued.push_back(entry);
        }
        if room.in_flight > 0 {
            return;
        }
        if room.queued.is_empty() {
            self.rooms.remove(&id);
        } else if room.was_refused {
            room.was_refused = false;
            self.paused.push(id);
        } else {
            self.make_ready(id);
        }
    }

    fn make_ready(&mut self, room: AccountId) {
        if self.rooms[&room].is_listed {
            self.ready.push_front(room);
        } else {
            self.ready.push_back(room);
        }
    }
}
