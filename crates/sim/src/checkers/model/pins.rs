//! Pinned messages. A pin ends with its message.

use super::{Expected, Model, NEVER, OrRefused, number};

const PINS_MAX: usize = 50;

impl Model {
    pub(super) fn set_pinned(&mut self, index: u64, me: u64, id: &str, pins: bool) -> OrRefused<Expected> {
        let id = number(id);
        if !self.is_visible_to(me, id) {
            return Err("NO_SUCH_MESSAGE");
        }
        let room = self.rooms.name(self.rooms.message(id).ok_or("FORBIDDEN")?.room).to_owned();
        let pinned = self.pins_at(&room, NEVER - 1);
        if pinned.contains(&id) == pins {
            return Ok(Expected::Noted);
        }
        if pins && pinned.len() >= PINS_MAX {
            return Err("TOO_MANY");
        }
        *self.pins.entry(id).or_default().change(index) = pins;
        let what = if pins { "pinned" } else { "unpinned" };
        self.notify(index, format!("{room}|{what}|{}|{id}", self.name_of(me)));
        self.tally(what);
        Ok(Expected::Noted)
    }

    /// Returns the pinned messages of a room as of the id `at`, oldest first.
    pub fn pins_at(&self, room: &str, at: u64) -> Vec<u64> {
        let ids = self.rooms.past(room, at).map(|message| message.id);
        ids.filter(|id| self.pins.get(id).is_some_and(|pin| pin.at(at))).collect()
    }
}
