//! Chooses the on-call requests that a terminal types. It looks at the model, so that most requests name something that exists.

use super::{ACCOUNTS, PASSWORD};
use crate::sim::oncall::ROOMS;
use crate::sim::world::{SECOND, World};

/// The number of unresolved incidents in a room from which terminals resolve one instead of triggering another.
const INCIDENTS_MAX: usize = 5;
const JOBS: [&str; 3] = ["backup", "certs", "sync"];
/// Starts of a rotation: before the world begins, at that moment, and some seconds later.
const STARTS: [&str; 3] = ["1970-01-01T02:40[UTC]", "1970-01-01T03:46:40[Europe/Berlin]", "1970-01-01T02:46:50[UTC]"];

impl World {
    /// Returns the lines of a random on-call request by an account.
    pub(super) fn draw_paging_request(&mut self, account: u64) -> Vec<String> {
        let room = ROOMS[self.rng.usize(..ROOMS.len())];
        let model = &self.checkers.model;
        let Some(id) = model.rooms.living(room).filter(|_| model.rooms.is_member(account, room)) else {
            return vec![format!("join|{room}")];
        };
        let is_owner = model.rooms.owner(id) == Some(account);
        let incidents: Vec<u64> = model.paging.unresolved(id).map(|incident| incident.id).collect();
        // With the default of five minutes, no incident would take a second step before the world ends.
        if model.paging.roster(id).has_default_escalate() {
            return vec![format!("set|{room}|escalate|{}", self.draw_duration(3))];
        }
        let target = self.draw_incident(&incidents);
        let dedup = format!("d{}", self.rng.u8(..2));
        let line = match self.rng.u8(..100) {
            0..25 if is_owner => self.draw_setting(room, id),
            0..8 => self.draw_override(room, id),
            8..25 => format!("oncall|{room}"),
            25..42 if incidents.len() < INCIDENTS_MAX => self.draw_trigger(room, id, &dedup),
            25..45 => format!("resolve|{target}"),
            45 | 46 => format!("resolve|{room}|{dedup}"),
            47..52 => format!("acknowledge|{target}"),
            52..56 => format!("acknowledge|{target}|{}", self.draw_duration(3)),
            56 => format!("acknowledge|{room}"),
            57 | 58 => format!("acknowledge|{room}|{dedup}"),
            59..65 => format!("escalate|{target}"),
            65 => format!("erase|{target}"),
            66 => format!("unsend|{target}"),
            67..80 => self.draw_heartbeat(room),
            80..85 => format!("heartbeat|{room}"),
            85..90 => format!("incidents|{room}"),
            90..93 => format!("history|{room}"),
            _ => return self.draw_subscription(),
        };
        // The second request has the same key, so it must change nothing.
        let is_change = ["trigger", "acknowledge", "escalate", "resolve"].iter().any(|name| line.starts_with(name));
        if is_change && self.rng.u8(..8) == 0 {
            self.sessions += 1;
            return vec![format!("@p{}|{line}", self.sessions); 2];
        }
        vec![line]
    }

    /// Returns the lines of a monitor whose alert flaps, and whose notifications are repeated and come late.
    pub(super) fn draw_monitor_request(&mut self, terminal: usize, account: Option<u64>) -> Vec<String> {
        let name = ACCOUNTS[terminal];
        let room = ROOMS[0];
        let model = &self.checkers.model;
        let time = (self.now / SECOND).saturating_sub(self.rng.u64(..2));
        vec![match (account, self.rng.u8(..30)) {
            (_, 0) => "quit".to_owned(),
            (None, _) if model.living().any(|(living, _)| living == name) => format!("login|{name}|{PASSWORD}"),
            (None, _) => "quit".to_owned(),
            (Some(account), _) if !model.rooms.is_member(account, room) => format!("join|{room}"),
            (_, 1..8) => format!("monitor|{time}|{time}||resolve|{room}|d0"),
            _ => format!("monitor|{time}|{time}||trigger|{room}||d0|down since {time}"),
        }]
    }

    /// Returns one of the incidents, or sometimes the id of any message in a room.
    fn draw_incident(&mut self, incidents: &[u64]) -> u64 {
        let messages: Vec<u64> = self.checkers.model.rooms.all().map(|message| message.id).collect();
        let ids = if incidents.is_empty() || self.rng.u8(..10) == 0 { &messages } else { incidents };
        self.rng.choice(ids).copied().unwrap_or(1)
    }

    fn draw_duration(&mut self, seconds_max: u8) -> String {
        format!("{}s", self.rng.u8(1..=seconds_max))
    }

    /// Returns the names of a room's members in a random order, and sometimes also that of another account.
    fn draw_names(&mut self, room: u64) -> Vec<String> {
        let model = &self.checkers.model;
        let mut names: Vec<String> = model.rooms.member_ids(room).map(|id| model.name_of(id).to_owned()).collect();
        if self.rng.u8(..10) == 0 {
            let other = ACCOUNTS[self.rng.usize(..ACCOUNTS.len())];
            names.retain(|name| name != other);
            names.push(other.to_owned());
        }
        self.rng.shuffle(&mut names);
        names
    }

    fn draw_setting(&mut self, room: &str, id: u64) -> String {
        let mut names = self.draw_names(id);
        names.truncate(self.rng.usize(1..8));
        let names = names.join(",");
        match self.rng.u8(..16) {
            0..5 => format!("set|{room}|rotation|{names}"),
            5..10 => {
                let start = STARTS[self.rng.usize(..STARTS.len())];
                format!("set|{room}|rotation|{names}|{}|{start}", self.draw_duration(9))
            }
            10 => format!("set|{room}|rotation|"),
            11 => format!("set|{room}|escalate|{}", self.draw_duration(3)),
            12 => format!("set|{room}|ack_timeout|0"),
            _ => format!("set|{room}|ack_timeout|{}", self.draw_duration(4)),
        }
    }

    fn draw_override(&mut self, room: &str, id: u64) -> String {
        let name = self.draw_names(id).swap_remove(0);
        match self.rng.u8(..4) {
            0 => format!("override|{room}|{name}"),
            1 => format!("override|{room}|{name}|1970-01-01T02:46:{}Z|{}", self.rng.u8(40..60), self.draw_duration(9)),
            _ => format!("override|{room}|{name}||{}", self.draw_duration(5)),
        }
    }

    fn draw_trigger(&mut self, room: &str, id: u64, dedup: &str) -> String {
        let name = if self.rng.u8(..5) == 0 { self.draw_names(id).swap_remove(0) } else { String::new() };
        self.sessions += 1;
        match self.rng.u8(..4) {
            0 => format!("trigger|{room}|{name}|{dedup}|x{}", self.sessions),
            1 => format!("trigger|{room}|{name}|{dedup}|same text"),
            _ => format!("trigger|{room}|{name}||x{}", self.sessions),
        }
    }

    fn draw_heartbeat(&mut self, room: &str) -> String {
        let job = JOBS[self.rng.usize(..JOBS.len())];
        self.sessions += 1;
        match self.rng.u8(..12) {
            0 => format!("heartbeat|{room}|{job}|0"),
            1 => format!("heartbeat|{room}|{job}|fail|x{}", self.sessions),
            2 | 3 => format!("heartbeat|{room}|{job}"),
            _ => format!("heartbeat|{room}|{job}|{}", self.draw_duration(4)),
        }
    }

    /// Returns the lines that subscribe a new ticket to Web Push.
    pub fn draw_subscription(&mut self) -> Vec<String> {
        self.sessions += 1;
        let keys = format!("{}|{}", "B".repeat(87), "A".repeat(22));
        vec!["ticket".to_owned(), format!("push|{keys}|https://push.example/pager{}", self.sessions)]
    }
}
