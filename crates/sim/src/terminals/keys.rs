//! Chooses the requests that manage integration keys, and those that the web port makes with them.

use crate::oncall::ROOMS;
use crate::world::World;

/// The number of valid keys in a room from which terminals create no more.
const KEYS_MAX: usize = 4;
const PURPOSES: [&str; 5] = ["page", "page", "page", "post", "calendar"];

impl World {
    pub fn draw_program(&mut self) -> &'static str {
        self.pick(&["cronjob", "uptime"])
    }

    pub(super) fn draw_integration_request(&mut self, room: &str) -> Vec<String> {
        let model = &self.checkers.model;
        let ids = Vec::from_iter(
            model.keys_at(u64::MAX - 1).filter(|key| model.rooms.name(key.room) == room).map(|key| key.id),
        );
        let list = format!("integration|{room}");
        if self.rng.usize(..KEYS_MAX) < ids.len() {
            return vec![
                format!("{list}|revoke|{}", ids[0] + u64::from(self.rng.u8(..8) == 0)),
                format!("{list}|readings"),
            ];
        }
        let name = self.draw_program();
        let create = format!("{list}|create|{}|{name}", self.pick(&PURPOSES));
        self.sessions += 1;
        if self.rng.u8(..8) == 0 { vec![format!("@k{}|{create}", self.sessions); 2] } else { vec![create, list] }
    }

    /// Returns the line that presents a key, which may be revoked, or meant for another room or purpose.
    pub(super) fn draw_key_login(&mut self) -> Option<String> {
        let secret = self.rng.choice(&self.integration_keys)?.clone();
        Some(format!("key|{}|{}|{secret}", self.pick(&PURPOSES), self.pick(&["", "", ROOMS[0], ROOMS[1]])))
    }

    /// Returns the line with which the web port records how it has understood a request with one of the room's keys.
    pub(super) fn draw_reading(&mut self, room: &str) -> String {
        let reading = self.pick(&["alert|7", "recovery|0", "ignored|0"]);
        let model = &self.checkers.model;
        let ids = Vec::from_iter(
            model.keys_at(u64::MAX - 1).filter(|key| model.rooms.name(key.room) == room).map(|key| key.id),
        );
        format!("monitor||||integration|{room}|reading|{}|{reading}", self.rng.choice(ids).unwrap_or(1))
    }

    /// Returns a room for which a program has a key, or sometimes any room.
    pub(super) fn draw_room_of_program(&mut self, program: u64) -> String {
        let any = self.pick(&ROOMS);
        let model = &self.checkers.model;
        let key = model.keys_at(u64::MAX - 1).find(|key| key.program == program).filter(|_| self.rng.u8(..8) > 0);
        key.map_or(any, |key| model.rooms.name(key.room)).to_owned()
    }
}
