//! Chooses the on-call requests that a terminal types. It looks at the model, so that most requests name something that exists.

use std::collections::BTreeSet;

use super::{ACCOUNTS, PASSWORD};
use crate::checkers::calendar::format_time;
use crate::oncall::ROOMS;
use crate::world::{SECOND, World, true_clock_at};

/// The number of unresolved incidents in a room from which terminals resolve one instead of triggering another.
const INCIDENTS_MAX: usize = 5;
const JOBS: [&str; 3] = ["backup", "certs", "sync"];
/// Starts of a rotation: before the world begins, at that moment, and some seconds later.
const STARTS: [&str; 3] = ["1970-01-01T02:40[UTC]", "1970-01-01T03:46:40[Europe/Berlin]", "1970-01-01T02:46:50[UTC]"];
/// Paging hours that begin 20 seconds into a world, that end then, that include all of it, and that exclude it.
const HOURS: [&str; 5] = [
    "mon-fri 03:47-17:00[Europe/Berlin]",
    "thu 01:00-02:47[UTC]",
    "mon-sun 02:00-09:00[UTC]",
    "sat-sun 02:00-09:00[UTC]",
    "",
];

impl World {
    /// Returns the lines of a random on-call request by an account.
    pub(super) fn draw_paging_request(&mut self, account: u64) -> Vec<String> {
        let room = ROOMS[self.rng.usize(..ROOMS.len())];
        let model = &self.checkers.model;
        let Some(id) = model.rooms.living(room).filter(|_| model.rooms.is_member(account, room)) else {
            return vec![format!("join|{room}")];
        };
        let is_owner = model.rooms.owner(id) == Some(account);
        let takes_callers = model.paging.roster(id).takes_callers;
        let incidents: Vec<u64> = model.paging.unresolved(id).map(|incident| incident.id).collect();
        // With the default of five minutes, no incident would take a second step before the world ends.
        if model.paging.roster(id).has_default_escalate() {
            return vec![format!("set|{room}|escalate|{}", self.draw_duration(3))];
        }
        let target = self.draw_incident(&incidents);
        let dedup = format!("d{}", self.rng.u8(..2));
        let has_phones = self.scenario.on_call.as_ref().is_some_and(|on_call| on_call.has_phones);
        let line = match self.rng.u8(..if has_phones { 130 } else { 114 }) {
            93..96 => return self.draw_schedule_request(account, room, id),
            100..103 => self.draw_several(&incidents),
            103..106 => return self.draw_look_back(room, target),
            106 => return self.draw_thread_request(target),
            107..112 if is_owner => return self.draw_integration_request(room),
            107..112 => self.draw_trigger(room, id, &dedup),
            112.. => return self.draw_contact_request(account, room),
            0..5 if is_owner => self.draw_reach(room, id),
            12..20 if !is_owner && takes_callers => return self.draw_call(room),
            0..25 if is_owner => self.draw_setting(room, id),
            0..8 => self.draw_override(room, id),
            8..12 => self.draw_maintenance(room, id),
            12..25 => self.draw_schedule_read(room, id),
            25..42 if incidents.len() < INCIDENTS_MAX => self.draw_trigger(room, id, &dedup),
            25..45 => format!("resolve|{target}"),
            45 | 46 => format!("resolve|{room}|{dedup}"),
            47 => format!("acknowledge|{target}|{target}|seen"),
            48..52 => format!("acknowledge|{target}"),
            52 | 53 => format!("acknowledge|{target}|{}|flaps", self.pick(&["0", "2s", "3s", "4s"])),
            54 | 55 => format!("acknowledge|{target}|{}", self.draw_duration(3)),
            56 => format!("acknowledge|{room}"),
            57 | 58 => format!("acknowledge|{room}|{dedup}"),
            59 | 60 => format!("escalate|{target}|{}", self.draw_names(id)[0]),
            61..64 => format!("escalate|{target}"),
            64 | 65 => format!("erase|{target}"),
            66 => format!("unsend|{target}"),
            67..80 => self.draw_heartbeat(room),
            80..85 => format!("heartbeat|{room}"),
            85..90 => format!("incidents|{room}"),
            90..93 => format!("history|{room}"),
            96 | 97 => return self.draw_question(room),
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
        if account.is_none()
            && self.rng.bool()
            && let Some(line) = self.draw_key_login()
        {
            return vec![line];
        }
        let program = account.filter(|account| self.checkers.model.is_program(*account));
        if let Some(account) = account.filter(|_| program.is_none() && self.rng.u8(..8) == 0) {
            return self.draw_picture_request(account);
        }
        let room = &program.map_or(ROOMS[0].to_owned(), |program| self.draw_room_of_program(program));
        let severity = self.pick(&["", "severity=critical|", "severity=warning|"]);
        self.sessions += 1;
        let model = &self.checkers.model;
        let time = (self.now / SECOND).saturating_sub(self.rng.u64(..2));
        let list = format!("firing={}\ttitle=down\t", time % 4);
        let alerts = format!("alerts={}:{list}|", list.len());
        let is_hook = self.sessions.is_multiple_of(3);
        let (hook, dedup) =
            if is_hook { (if time % 4 == 1 { "hook|new|" } else { "hook|" }, "h0") } else { ("", "d0") };
        vec![match (account, self.rng.u8(..30)) {
            (_, 0) => "quit".to_owned(),
            (None, _) if model.living().any(|(living, _)| living == name) => format!("login|{name}|{PASSWORD}"),
            (None, _) => "quit".to_owned(),
            (_, 8) if program.is_some() => format!("monitor||||send|{room}|x{}", self.sessions),
            (_, 9) if program.is_some() => format!("send|{room}|x{}", self.sessions),
            (_, 10 | 11) if program.is_some() => self.draw_heartbeat(room),
            (_, 13..16) if program.is_some() => self.draw_reading(room),
            (_, 12) if program.is_some() => format!("calendar|{room}"),
            (Some(account), _) if program.is_none() && !model.rooms.is_member(account, room) => format!("join|{room}"),
            (_, 1..8) => format!("monitor|{time}|{time}||{hook}resolve|{room}|{dedup}"),
            _ => format!("monitor|{time}|{time}||{hook}{severity}{alerts}trigger|{room}||{dedup}|down since {time}"),
        }]
    }

    /// Returns the lines of a question for a person on call, and of what may be the answer to an earlier one.
    fn draw_question(&mut self, room: &str) -> Vec<String> {
        self.sessions += 2;
        let n = self.sessions;
        let questions = self.checkers.model.rooms.all().filter(|message| message.text.contains("@oncall"));
        let earlier = questions.last().map_or(1, |message| message.id);
        let name = self.pick(&["oncall", "oncall", "oncall-ops", "oncall-dev"]);
        let answer = match self.rng.u8(..4) {
            0 => format!("react|{earlier}|ok"),
            1 => format!("reply|{earlier}|x{} @{name}", n - 1),
            _ => format!("mentions|{earlier}"),
        };
        vec![format!("send|{room}|x{n} @{name}"), answer]
    }

    /// Returns one of the incidents, or sometimes the id of any message in a room.
    fn draw_incident(&mut self, incidents: &[u64]) -> u64 {
        let messages: Vec<u64> = self.checkers.model.rooms.all().map(|message| message.id).collect();
        let ids = if incidents.is_empty() || self.rng.u8(..10) == 0 { &messages } else { incidents };
        self.rng.choice(ids).copied().unwrap_or(1)
    }

    fn draw_several(&mut self, incidents: &[u64]) -> String {
        let ids =
            BTreeSet::from([self.draw_incident(incidents), self.draw_incident(incidents), self.draw_incident(&[])]);
        let ids = Vec::from_iter(ids.iter().map(u64::to_string)).join(",");
        match self.rng.u8(..3) {
            0 => format!("resolve|{ids}"),
            1 => format!("acknowledge|{ids}"),
            _ => format!("acknowledge|{ids}|{}", self.draw_duration(3)),
        }
    }

    fn draw_look_back(&mut self, room: &str, incident: u64) -> Vec<String> {
        let last = self.draw_incident(&[]);
        let time = format_time(self.checkers.model.time_of(last));
        let period = if self.rng.bool() { format!("1970-01-01|{time},{last}") } else { format!("{time}|2099-01-01") };
        vec![
            format!("incidents|{room}|resolved|{period}"),
            format!("incidents|{incident}|timeline"),
            format!("incidents|{incident}|cards"),
        ]
    }

    fn draw_schedule_read(&mut self, room: &str, id: u64) -> String {
        let names = self.draw_names(id).join(",");
        match self.rng.u8(..7) {
            0 => format!("oncall|{room}"),
            1 => format!("oncall|{room}|{}", self.pick(&STARTS)),
            2 | 3 => format!("oncall|{room}|{}", format_time(true_clock_at(self.now).cast_unsigned())),
            4 => format!("shifts|{room}{}", self.pick(&["", "|3"])),
            5 => format!("shifts|{room}|2|{names}"),
            _ => format!("shifts|{room}|4|{names}|{}|{}", self.draw_duration(9), self.pick(&STARTS)),
        }
    }

    /// Returns a change of a schedule, and one of the reads that show it.
    fn draw_schedule_request(&mut self, account: u64, room: &str, id: u64) -> Vec<String> {
        let names = self.draw_names(id);
        let later = format!("1970-01-01T02:46:{}.000Z", self.pick(&["44", "48", "52", "56"]));
        let from = if self.rng.bool() { "" } else { &later };
        let duration = self.draw_duration(6);
        let change = match self.rng.u8(..12) {
            0..3 => format!("absence|{from}|{duration}"),
            3 => format!("absence|for|{}|{from}|{duration}", names[0]),
            4 => format!("schedule|{room}|remove|{}", self.checkers.model.newest_entry(room).unwrap_or(1)),
            5 => format!("absence|remove|{}", self.checkers.model.absence_ids(account).pop().unwrap_or(1)),
            6..8 => format!("swap|{room}|{}|{from}|{duration}|{}|{later}|9s", names[0], names[names.len() - 1]),
            8 | 9 => format!("maintenance|{room}|{later}|{}", self.draw_duration(3)),
            10 => format!("maintenance|{room}|{later}|0"),
            _ => self.pick(&["schedule|key", "schedule|key|remove"]).to_owned(),
        };
        let read = match self.rng.u8(..6) {
            0 if from.is_empty() => format!("schedule|{room}|entries"),
            0 => "absence".to_owned(),
            1 => format!("absence|of|{}", names.join("|")),
            2 => format!("absence|preview|{from}|1h"),
            3 => self.pick(&["schedule", "schedule|rooms"]).to_owned(),
            4 => format!("schedule|{room}"),
            _ => format!("schedule|{room}|past|1970-01-01|2099-01-01"),
        };
        vec![change, read]
    }

    fn draw_contact_request(&mut self, account: u64, room: &str) -> Vec<String> {
        let method = self.pick(&["ntfy", "pushover"]);
        let has_phone = self.checkers.model.has_phone_since(account, method, u64::MAX);
        let change = match self.rng.u8(..12) {
            0 => {
                let test = ["contact|test|push", "contact|tested", "contact"].map(str::to_owned);
                return [self.draw_subscription(), test.into()].concat();
            }
            1 => format!("remove|{method}"),
            2 => format!("test|{method}"),
            3..7 if has_phone => format!("test|{method}"),
            7..11 if has_phone => format!("confirm|{method}"),
            _ if method == "ntfy" => method.to_owned(),
            _ => format!("pushover|{}{account:029}", self.pick(&["u", "u", "u", "v", "x"])),
        };
        vec![
            format!("contact|{change}"),
            if self.rng.bool() {
                self.pick(&["contact", "contact", "contact|qr"]).to_owned()
            } else {
                format!("contact|{room}{}", self.pick(&["", "|verdict"]))
            },
        ]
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
        let is_held = self.checkers.model.duty(id).hold.is_some();
        match self.rng.u8(..22) {
            0..8 if is_held => format!("set|{room}|hours|"),
            20.. => {
                format!("set|{room}|hours_for|{}", self.pick(&["warnings", "warnings", "all"]))
            }
            16 | 17 => format!("set|{room}|hours|{}", self.pick(&HOURS)),
            18 | 19 => self.draw_maintenance(room, id),
            0 => format!("set|{room}|rotation|{names}|1d mon-fri|{}", self.pick(&STARTS)),
            1..5 => format!("set|{room}|rotation|{names}"),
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

    /// Returns a change of whom a room pages besides its rotation, or of who may page it.
    fn draw_reach(&mut self, room: &str, id: u64) -> String {
        let mut targets = self.draw_names(id);
        targets.extend(ROOMS.iter().filter(|other| **other != room).map(|other| (*other).to_owned()));
        self.rng.shuffle(&mut targets);
        targets.truncate(self.rng.usize(1..=5));
        match self.rng.u8(..12) {
            0 => format!("set|{room}|then|"),
            1 => format!("set|{room}|callers|members"),
            2..6 => format!("set|{room}|callers|anyone"),
            _ => format!("set|{room}|then|{}|{}", self.pick(&["1", "1", "2"]), targets.join(",")),
        }
    }

    /// Returns the lines with which a member becomes a caller for one page.
    fn draw_call(&mut self, room: &str) -> Vec<String> {
        self.sessions += 1;
        let page = format!("trigger|{room}|||x{}", self.sessions);
        vec![format!("leave|{room}"), "oncall".to_owned(), format!("oncall|{room}"), page, format!("join|{room}")]
    }

    fn draw_maintenance(&mut self, room: &str, id: u64) -> String {
        match self.rng.u8(..12) {
            0 => format!("maintenance|{room}|25h"),
            1..8 if self.checkers.model.duty(id).maintenance.is_some() => format!("maintenance|{room}|0"),
            _ => format!("maintenance|{room}|{}", self.draw_duration(3)),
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
