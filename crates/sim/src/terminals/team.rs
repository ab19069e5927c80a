//! Chooses a terminal's requests about profiles, pins, admins and links, and for lists. It looks at the model, so that most requests name
//! something that exists.

use super::{ACCOUNTS, PASSWORD, ROOMS};
use crate::world::World;

/// The number of links after which terminals create no more, so that the limit on valid links is never reached.
const LINKS_MAX: usize = 60;
/// The number of names for invited and imported accounts.
const GUESTS: u8 = 8;

impl World {
    /// Returns the lines of a random request by an account.
    pub(super) fn draw_team_request(&mut self, account: u64) -> Vec<String> {
        let admin_percent = if self.checkers.model.is_admin(account) { 45 } else { 4 };
        if self.rng.u8(..100) < admin_percent {
            return self.draw_admin_request();
        }
        let name = self.draw_account();
        let room = self.draw_room();
        let message = self.draw_message(&room);
        self.sessions += 1;
        let n = self.sessions;
        match self.rng.u8(..64) {
            50..55 => self.draw_thread_request(message),
            55 => self.draw_integration_request(&room),
            56 => vec![format!("traits|{name}|{}|{}", self.draw_guest(), self.draw_program())],
            57 => vec![format!("send|{}|x{n}", self.draw_program())],
            58..61 => {
                let group = self.pick(&["#pat-pim-poe", "#pat-pim-poe", "#pat-pg0-pim", "#pim-pat-poe"]);
                let access = self.pick(&["open", "closed", "closed"]);
                vec![
                    format!("join|{group}"),
                    format!("set|{group}|access|{access}"),
                    format!("notify|{group}|default"),
                    "groups".to_owned(),
                    "codes".to_owned(),
                    "typing|on".to_owned(),
                    format!("typing|active|{group}"),
                    format!("unread|{group}|{}", if access == "open" { "off" } else { "7" }),
                    "unread".to_owned(),
                    "join|#attic".to_owned(),
                    format!("{}|#attic", if access == "open" { "unarchive" } else { "archive" }),
                    format!("send|#attic|x{n}"),
                    "archive".to_owned(),
                ]
            }
            61.. if !self.link_tokens.is_empty() => {
                let newest = &self.link_tokens[self.link_tokens.len().saturating_sub(3)..];
                vec![format!("link|{}|accept", newest[self.rng.usize(..newest.len())]), "chats".to_owned()]
            }
            0..6 => vec![format!("pin|{message}"), format!("pins|{room}")],
            6..9 => {
                let pinned = self.checkers.model.pins_at(&room, u64::MAX - 1);
                vec![format!("unpin|{}", self.rng.choice(pinned).unwrap_or(message)), format!("pins|{room}")]
            }
            9..12 => {
                let change = self.pick(&["name|", "pause|24h", "pause|", "quiet|01:00-09:00[UTC]", "quiet|"]);
                vec![format!("profile|{change}"), "profile".to_owned()]
            }
            12 => vec![format!("profile|name|Zoe {n}"), "people|zoe".to_owned()],
            13 => {
                // By a wrong clock, any end may have passed.
                let until = if self.checkers.model.has_wrong_clocks { "" } else { self.pick(&["", "24h"]) };
                let status = if self.rng.u8(..4) == 0 { String::new() } else { format!("{until}|out | {n}") };
                vec![format!("profile|status|{status}"), format!("whois|{}", self.checkers.model.name_of(account))]
            }
            14 | 15 => vec![format!("whois|{name}|{}", self.draw_guest())],
            16 => vec!["people|p".to_owned(), "company|signout".to_owned()],
            17 => vec![format!("block|{name}"), "block".to_owned()],
            18..21 => vec![format!("unblock|{name}"), "block".to_owned()],
            21 => vec![format!("notify|{room}|{}", self.pick(&["all", "nothing", "default"]))],
            22 | 23 => vec![format!("mentions|{message}")],
            42..45 => {
                let text = format!("x{n} @{}", &self.draw_room()[1..]);
                vec![format!("join|{room}"), format!("mentions|{room}|{text}"), format!("send|{room}|{text}")]
            }
            24..27 => vec![self.pick(&["list", "who", "status", "rooms", "profile"]).to_owned()],
            27 | 28 => vec![format!("members|{room}")],
            29 if self.rng.bool() => vec![format!("end|{room}"), "rooms".to_owned()],
            30 | 31 => vec![format!("set|{room}|access|{}", self.pick(&["open", "open", "closed"]))],
            32 => vec![format!("leave|{room}"), format!("members|{room}")],
            33 | 34 => vec![format!("history|{room}"), "chats".to_owned()],
            35 => vec![format!("send|{name}|x{n}")],
            36..42 => self.draw_entry(),
            _ => vec![format!("join|{room}"), format!("send|{room}|x{n} @{name}")],
        }
    }

    /// Returns the lines with which the web port changes a picture, usually that of its own account, and then reads it.
    pub(super) fn draw_picture_request(&mut self, account: u64) -> Vec<String> {
        let own = self.checkers.model.name_of(account).to_owned();
        let name = if self.rng.u8(..4) == 0 { self.draw_account() } else { own };
        // The first three bytes of a JPEG file, and six more.
        let picture = if self.rng.u8(..3) == 0 { String::new() } else { format!("/9j/{:08x}", self.rng.u32(..)) };
        vec![format!("picture|{name}|{picture}"), format!("picture|{name}"), format!("whois|{name}")]
    }

    /// Returns the lines that use one of the newest links, or log in to any account.
    pub(super) fn draw_entry(&mut self) -> Vec<String> {
        let newest = &self.link_tokens[self.link_tokens.len().saturating_sub(4)..];
        let Some(token) = self.rng.choice(newest).cloned().filter(|_| self.rng.u8(..4) > 0) else {
            return vec![format!("login|{}|{PASSWORD}", self.draw_account()), "chats".to_owned()];
        };
        let model = &self.checkers.model;
        let name = match model.link_of(&token).and_then(|link| link.resets) {
            Some(account) if self.rng.u8(..8) > 0 => model.name_of(account).to_owned(),
            _ => self.draw_guest(),
        };
        vec![
            format!("redeem|{token}|{name}|{PASSWORD}"),
            format!("link|{token}"),
            self.pick(&["profile", "chats"]).to_owned(),
        ]
    }

    fn draw_admin_request(&mut self) -> Vec<String> {
        let name = self.draw_account();
        let room = self.draw_room();
        let links = &self.checkers.model.links;
        let may_create = links.len() < LINKS_MAX;
        let link = self.rng.choice(links).map_or(1, |link| link.id);
        match self.rng.u8(..20) {
            15..18 if may_create => {
                let newcomer = self
                    .terminal_accounts()
                    .into_iter()
                    .find(|(_, id)| self.checkers.model.is_newcomer(*id, u64::MAX - 1));
                let name = newcomer.map_or(name, |(name, _)| name);
                vec![format!("admin|welcome|{name}"), format!("traits|{name}")]
            }
            18 => vec![format!("admin|newcomers{}", self.pick(&["", "|>pg3"])), "admin|setup".to_owned()],
            19 => self.draw_integration_request(&room),
            0..4 | 14 if may_create => {
                vec![format!("admin|invite|{}|{}|{room}", self.pick(&["1s", "24h", "24h"]), self.rng.u8(1..5))]
            }
            4..7 if may_create => vec![format!("admin|reset|{name}")],
            7 => vec![format!("admin|revoke|{link}"), "admin|links".to_owned()],
            8 => vec![format!("admin|suspend|{name}"), format!("whois|{name}")],
            9 => vec![format!("admin|resume|{name}"), format!("whois|{name}")],
            10 | 11 => vec![format!("admin|erase|{}", self.draw_message(&room)), format!("pins|{room}")],
            12 | 13 => vec![format!("admin|owner|{room}|{name}"), format!("members|{room}")],
            _ => vec!["admin|links".to_owned()],
        }
    }

    pub fn pick(&mut self, choices: &[&'static str]) -> &'static str {
        choices[self.rng.usize(..choices.len())]
    }

    /// Returns a name that only invitations and imports give to an account.
    pub fn draw_guest(&mut self) -> String {
        format!("pg{}", self.rng.u8(..GUESTS))
    }

    /// Returns the name of one of the terminals' accounts, which usually exists.
    pub fn draw_account(&mut self) -> String {
        let existing = self.rng.choice(self.terminal_accounts()).filter(|_| self.rng.bool());
        existing.map_or_else(|| self.pick(&ACCOUNTS[..3]).to_owned(), |(name, _)| name)
    }

    /// Returns the name of a room, which usually exists.
    pub fn draw_room(&mut self) -> String {
        let known = self.rng.choice(self.checkers.model.rooms.names()).map(str::to_owned);
        known.filter(|_| self.rng.bool()).unwrap_or_else(|| self.pick(&ROOMS[..2]).to_owned())
    }

    /// Returns the id of a message in the room, or sometimes that of a direct or an erased message of any terminal.
    pub fn draw_message(&mut self, room: &str) -> u64 {
        let model = &self.checkers.model;
        let ids: Vec<u64> = match self.rng.u8(..8) {
            0 => model.rooms.all().map(|message| message.id).collect(),
            1 => model.all_mail().filter(|mail| mail.text.starts_with('x')).map(|mail| mail.id).collect(),
            _ => model.rooms.past(room, u64::MAX - 1).map(|message| message.id).collect(),
        };
        self.rng.choice(ids).unwrap_or(1)
    }
}
