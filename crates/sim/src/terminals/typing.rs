//! Chooses the lines that a terminal types next.

use super::{ACCOUNTS, KeyedSend, PASSWORD, ROOMS};
use crate::checkers::Principal;
use crate::oncall;
use crate::world::World;

impl World {
    fn rooms(&self) -> &'static [&'static str] {
        match self.scenario.on_call {
            _ if self.scenario.restless_terminals => &ROOMS,
            Some(_) => &oncall::ROOMS,
            None => &ROOMS[..2],
        }
    }

    fn accounts(&self) -> &'static [&'static str] {
        if self.scenario.on_call.is_some() { &ACCOUNTS } else { &ACCOUNTS[..3] }
    }

    pub(super) fn type_random_request(&mut self, terminal: usize) {
        let connection = self.terminals[terminal].connection.as_ref().expect("it is connected");
        let newest = connection.conversation.newest;
        let account = match connection.conversation.principal {
            Principal::Account(account) => Some(account),
            _ => None,
        };
        if connection.conversation.is_monitor {
            // The web port presents a key only on a session without an account.
            if account.is_none() && connection.conversation.pending_count() > 0 {
                return;
            }
            let lines = self.draw_monitor_request(terminal, account);
            self.type_lines(terminal, lines);
            return;
        }
        // After a `login` without an answer, the account of the next lines is not certain.
        let is_sure = connection.conversation.pending_count() == 0;
        if let Some(account) = account.filter(|_| self.scenario.on_call.is_some() && self.rng.u8(..100) < 70) {
            let lines = self.draw_paging_request(account);
            self.type_lines(terminal, lines);
            return;
        }
        if self.scenario.team && self.rng.u8(..100) < 52 {
            let lines = match account {
                // These come on top of the others, so that the rare cases of those stay as frequent.
                Some(account) if self.rng.u8(..7) == 0 => {
                    [self.draw_later_request(account), self.draw_team_request(account)].concat()
                }
                Some(account) => self.draw_team_request(account),
                None => self.draw_entry(),
            };
            self.type_lines(terminal, lines);
            return;
        }
        let accounts = self.accounts();
        let is_restless = self.scenario.restless_terminals;
        let is_other = self.rng.u8(..) < 40 || is_restless;
        let other = if is_other { self.rng.usize(0..accounts.len()) } else { self.terminals[terminal].home };
        let name = accounts[other % accounts.len()];
        let rooms = self.rooms();
        let room = rooms[self.rng.usize(0..rooms.len())];
        let room_message = connection.conversation.newest_room_message;
        let room_message = room_message.map(|(room, id)| (self.checkers.model.rooms.name(room).to_owned(), id));
        let target =
            room_message.as_ref().map(|(_, id)| *id).filter(|_| self.rng.bool()).or(Some(newest)).filter(|id| *id > 0);
        let lines = match (account, self.rng.u8(0..150)) {
            (Some(_), 135..) => match target {
                Some(id) => self.edit_react_or_reply(id),
                None => vec![format!("join|{room}"), "chats".to_owned()],
            },
            (Some(_), 125..128) => vec!["ticket".to_owned()],
            (Some(account), 128 | 129) => self.draw_device_request(account),
            (Some(_), 130) => vec![format!("passwd|{PASSWORD}")],
            (_, 125..) => self.draw_login_by_ticket(),
            (Some(_), 100..106) => vec![format!("join|{room}")],
            (Some(_), 106 | 107) => vec![format!("leave|{room}")],
            (Some(_), 108..112) => vec!["chats".to_owned()],
            (Some(_), 112..115) => vec![format!("read|{name}|{newest}"), "chats".to_owned()],
            (Some(_), 115..118) => vec![format!("history|{room}")],
            (Some(_), 118..) => match room_message {
                Some((_, id)) if self.rng.u8(..) < 60 => vec![format!("erase|{id}")],
                Some((room, id)) => vec![format!("read|{room}|{id}")],
                None => vec![format!("join|{room}"), "chats".to_owned()],
            },
            (None, 0..8) => vec!["ack|0".to_owned(), format!("login|{name}|{PASSWORD}")],
            (None, 8..50) => vec![format!("create|{name}|{PASSWORD}")],
            (None, 50..55) => vec![format!("login|{name}|wrong")],
            (None, _) => vec![format!("login|{name}|{PASSWORD}"), "deliver".to_owned()],
            (Some(account), 0..45) => self.new_sends(terminal, is_sure.then_some(account)),
            (Some(account), 45..55) if is_sure => self.repeat_keyed_send(terminal, account),
            (_, 55..68) => vec!["deliver".to_owned()],
            (_, 68..71) => vec!["deliver|2".to_owned(), "ping".to_owned()],
            (_, 71..77) if newest > 0 => vec![format!("ack|{newest}")],
            (_, 77..80) => vec!["history".to_owned()],
            (_, 80..83) if newest > 0 => vec![format!("erase|{newest}")],
            (_, 83..86) => vec!["logout".to_owned()],
            (_, 86 | 87) => vec![format!("login|{name}|{PASSWORD}")],
            // A message after a failed login must not be sent from the previous account.
            (_, 88) => {
                self.sessions += 1;
                let send = format!("send|{name}|x{}", self.sessions);
                vec![format!("login|{name}|wrong"), send, "deliver".to_owned()]
            }
            (_, 89) => vec!["logout".to_owned(), format!("login|{name}|{PASSWORD}"), "deliver".to_owned()],
            (_, 90) if self.rng.u8(..) < 100 => vec!["delete".to_owned()],
            (_, 91) => vec!["quit".to_owned()],
            (Some(_), 97..100) if is_restless => vec![format!("login|{name}|{PASSWORD}"), "chats".to_owned()],
            (Some(_), 97) => vec![format!("find|from:{name}")],
            (Some(_), 98..100) => vec![format!("find|in:all from:{name}")],
            (_, 92) => {
                self.close_input(terminal);
                return;
            }
            (_, 93 | 94) => {
                self.stop_reading(terminal);
                return;
            }
            (_, 95) => {
                self.drop_all_packets(terminal);
                return;
            }
            (_, 96) => {
                self.reset_connection(terminal);
                return;
            }
            _ => vec!["help".to_owned()],
        };
        self.type_lines(terminal, lines);
    }

    /// Edits, reacts to, or replies to a message.
    fn edit_react_or_reply(&mut self, id: u64) -> Vec<String> {
        self.sessions += 1;
        let n = self.sessions;
        let first = self.checkers.model.visible_message(id, None).map_or("", |(text, _)| text);
        vec![match self.rng.u8(0..6) {
            // The new text has the same length, so that the size of the mailbox does not change.
            0 | 1 => format!("edit|{id}|{}", first.replace('x', "e")),
            2 => format!("react|{id}|a"),
            3 => format!("unreact|{id}|a"),
            4 if self.rng.bool() => format!("unsend|{id}"),
            _ => format!("reply|{id}|x{n}"),
        }]
    }

    fn new_sends(&mut self, terminal: usize, account: Option<u64>) -> Vec<String> {
        let count = if self.rng.u8(..) < 60 { self.rng.usize(2..6) } else { 1 };
        let mut lines = Vec::with_capacity(count);
        for _ in 0..count {
            self.sessions += 1;
            let names = if self.rng.bool() { self.rooms() } else { self.accounts() };
            let n = self.sessions;
            let to = names[self.rng.usize(0..names.len())];
            let mentioning = if self.rng.u8(..) < 30 { " @pat @all" } else { "" };
            let line = format!("send|{to}|x{n}{mentioning}");
            if let Some(account) = account.filter(|_| self.rng.bool()) {
                let line = format!("@x{n}|{line}");
                // The send is repeated later, whatever its outcome. With the same key and account, that must be harmless.
                self.terminals[terminal].keyed_sends.push(KeyedSend { account, request: line.clone() });
                lines.push(line);
            } else {
                lines.push(line);
            }
        }
        lines
    }

    fn repeat_keyed_send(&mut self, terminal: usize, account: u64) -> Vec<String> {
        let keyed_sends = &mut self.terminals[terminal].keyed_sends;
        match keyed_sends.pop() {
            Some(send) if send.account == account => vec![send.request],
            _ => vec!["ping|again".to_owned()],
        }
    }
}
