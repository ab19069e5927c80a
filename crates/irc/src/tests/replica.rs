//! A replica in memory that answers the gateway's reads, for tests with more messages and members than fit into a script.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Instant;

use super::Rig;
use crate::exchange::{DriverAction, ReplyPart};
use crate::shared::GatewayShared;

/// Has the room `#ops`, and direct messages from bob to alice.
#[derive(Debug, Default)]
pub(super) struct FakeReplica {
    /// Id, sender, recipient and text, in ascending order.
    pub(super) messages: Vec<(u64, &'static str, &'static str, String)>,
    /// The members of `#ops` besides its owner bob, in ascending order.
    pub(super) members: Vec<String>,
    /// The read mark of both chats.
    pub(super) read: u64,
    pub(super) undelivered: u64,
    /// The lines of members that it has sent.
    pub(super) member_lines: usize,
    /// The lines of history that it has sent.
    pub(super) message_lines: usize,
    /// The number of `whois` requests that it has answered.
    pub(super) lookups: usize,
}

impl FakeReplica {
    /// Bob has sent these messages.
    pub(super) fn with(to: &'static str, ids: impl IntoIterator<Item = u64>, text: impl Fn(u64) -> String) -> Self {
        let messages = ids.into_iter().map(|id| (id, "bob", to, text(id))).collect();
        Self { messages, members: vec!["alice".to_owned()], ..Self::default() }
    }

    pub(super) fn login(
        &mut self,
        gateway_state: &Rc<RefCell<GatewayShared>>,
        now: Instant,
        nick: &str,
        caps: &str,
    ) -> Rig {
        let mut rig = Rig::new(Rc::clone(gateway_state), now);
        rig.send(&format!("CAP REQ :{caps}\nNICK {nick}\nUSER u 0 * :u\nCAP END"));
        self.serve(&mut rig);
        rig
    }

    pub(super) fn alice(&mut self, caps: &str) -> Rig {
        self.login(&Rc::default(), Instant::now(), "alice", caps)
    }

    /// Answers requests until the gateway has no more. Other orders stay.
    pub(super) fn serve(&mut self, rig: &mut Rig) {
        while let Some(at) = rig.actions.iter().position(|action| matches!(action, DriverAction::Ask(..))) {
            let Some(DriverAction::Ask(request, part)) = rig.actions.remove(at) else { unreachable!("it was found") };
            let (mut data, last) = self.answer(&request, part);
            let mut bytes = 0;
            data.retain(|line| {
                let is_kept = part != ReplyPart::Page || bytes < ReplyPart::PAGE_BYTES;
                bytes += size_of::<String>() + line.len();
                is_kept
            });
            data.push(last);
            rig.replies(&data.join("\n"));
        }
    }

    fn answer(&mut self, request: &str, part: ReplyPart) -> (Vec<String>, String) {
        let (data, last): (Vec<String>, String) = match request.split('|').collect::<Vec<_>>()[..] {
            ["login", name, ..] => (Vec::new(), format!("login|{name}|{}", self.undelivered)),
            ["status"] => (Vec::new(), "status|1|1|1|0".to_owned()),
            ["ping"] => (Vec::new(), "ping|".to_owned()),
            ["read", chat, id] => (Vec::new(), format!("read|{chat}|{id}")),
            ["chats", _] => (["#ops", "bob"].map(|chat| self.chat_line(chat)).into(), "chats|2".to_owned()),
            ["rooms", ref after @ .., _] => {
                let rooms = (0..1000).map(|n| format!("#room{n:04}"));
                let rooms = rooms.filter(|room| after.first().is_none_or(|after| **room > after[1..]));
                let lines: Vec<_> = rooms.map(|room| format!("room|{room}|1|open|{}", "t".repeat(300))).collect();
                let last = format!("rooms|{0}|{0}", lines.len());
                (lines, last)
            }
            ["members", "#ops", ref after @ ..] => {
                let owner = after.is_empty().then(|| "member|bob|owner|online".to_owned());
                let others = self.members.iter().filter(|name| after.first().is_none_or(|after| ***name > after[1..]));
                let others = others.map(|name| format!("member|{name}|member|online"));
                let lines: Vec<_> = owner.into_iter().chain(others).take(1000).collect();
                self.member_lines += lines.len();
                let last = format!("members|#ops|{}|{}", lines.len(), self.members.len() + 1);
                (lines, last)
            }
            ["whois", ref names @ ..] => {
                assert!(names.len() <= 100, "a replica refuses {} names", names.len());
                self.lookups += 1;
                let line = |name: &&str| format!("person|{name}|member|active|-|{}", Self::display_name(name));
                (names.iter().map(line).collect(), format!("whois|{}", names.len()))
            }
            ["history", chat, from, count] => {
                let lines = self.history(chat, from, count.parse().expect("a count"), part);
                self.message_lines += lines.len();
                let last = format!("history|{}", lines.len());
                (lines, last)
            }
            _ => panic!("unexpected request: {request}"),
        };
        (data, format!("ok|{last}"))
    }

    /// Returns the display name of an account, which has the greatest possible length.
    pub(super) fn display_name(name: &str) -> String {
        format!("{:x<128}", name.to_uppercase())
    }

    fn messages_in(&self, chat: &str) -> impl DoubleEndedIterator<Item = &(u64, &'static str, &'static str, String)> {
        self.messages.iter().filter(move |(_, _, to, _)| to.starts_with('#') == chat.starts_with('#'))
    }

    fn chat_line(&self, chat: &str) -> String {
        let unread =
            self.messages_in(chat).filter(|(id, from, ..)| *id > self.read && *from == "bob").count().min(1000);
        match self.messages_in(chat).next_back() {
            Some((newest, ..)) => format!("chat|{chat}|{newest}|TIME|{}|{unread}|", self.read),
            None => format!("chat|{chat}|0|-|0|0|"),
        }
    }

    fn history(&self, chat: &str, anchor: &str, count: usize, part: ReplyPart) -> Vec<String> {
        let id: u64 = anchor.trim_start_matches('>').parse().expect("an id");
        let mut page: Vec<_> = if anchor.starts_with('>') {
            self.messages_in(chat).filter(|message| message.0 > id).take(count).collect()
        } else {
            self.messages_in(chat).rev().filter(|message| message.0 < id).take(count).collect()
        };
        page.sort();
        let line = |(id, from, to, text): &(u64, _, _, String)| {
            let text = if part == ReplyPart::WithoutTexts { "" } else { text };
            format!("past|{id}|{from}|{to}|{}|{text}", chat::Millis(*id))
        };
        page.into_iter().map(line).collect()
    }
}

impl Rig {
    /// The texts of the `PRIVMSG` lines since the last call.
    pub(super) fn texts(&mut self) -> Vec<String> {
        let text = |line: String| Some(line.split_once(" PRIVMSG ")?.1.split_once(" :")?.1.to_owned());
        self.lines().into_iter().filter_map(text).collect()
    }
}
