//! Chooses the requests that extend and read threads.

use crate::world::World;

impl World {
    /// Returns the lines of a request about a recent thread, or else about `message`.
    pub(super) fn draw_thread_request(&mut self, message: u64) -> Vec<String> {
        let recent =
            Vec::from_iter(self.checkers.model.originals.iter().rev().take(4).map(|(reply, to)| (*reply, *to)));
        let (reply, original) = self.rng.choice(recent).filter(|_| self.rng.u8(..4) > 0).unwrap_or((message, message));
        let id = if self.rng.bool() { reply } else { original };
        self.sessions += 1;
        let rooms = &self.checkers.model.rooms;
        let room = rooms.message(id).map_or("#none", |message| rooms.name(message.room)).to_owned();
        let read = match self.rng.u8(..7) {
            0 => format!("thread|{id}"),
            1 => format!("thread|{id}|{reply}|{}", self.rng.u8(1..4)),
            2 => format!("thread|{id}|>{original}|{}", self.rng.u8(1..4)),
            3 => format!("toplevel|{room}"),
            4 => format!("threads|{id}|details"),
            5 => "chats|toplevel".to_owned(),
            _ => format!("threads|{reply},{message},{original}"),
        };
        let change = match self.rng.u8(..8) {
            0 => format!("erase|{id}"),
            1 => format!("broadcast|{id}|x{}", self.sessions),
            _ => format!("reply|{id}|x{}", self.sessions),
        };
        let attention = match self.rng.u8(..6) {
            0 | 1 => format!("follow|{id}"),
            2 => format!("unfollow|{id}"),
            3 => format!("seen|{reply}"),
            _ => format!("skim|{room}|{reply}"),
        };
        vec![change, read, attention, "activity||1000".to_owned()]
    }
}
