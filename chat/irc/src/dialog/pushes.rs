//! Shows messages and events to the client.

use std::borrow::Cow;
use std::collections::BTreeMap;

use chat::{Done, MessageId, Millis, ServerLine};
use plainsong_client::{ChatEvent, Event, Message};

use super::Dialog;
use crate::caps::Caps;
use crate::text::{CTCP, LINE_BREAK, has_name, one_line, pieces, size, without_call};
use crate::writer::Author;

/// Messages whose facts wait for them. The library fetches 100 at a time.
const FACTS_MAX: usize = 1024;
/// Chats whose newest message is remembered, besides the rooms.
const PEOPLE_MAX: usize = 4096;
/// The lines of a longer text are not kept for other connections.
const SHARED_BYTES_MAX: usize = 512;
const ACTION: &str = "\x01ACTION ";

/// What is known about a message besides its line.
#[derive(Debug, Default)]
pub(super) struct MessageFacts {
    pub(super) replies_to: Option<String>,
    mentions_me: bool,
    /// Its length and its name.
    file: Option<(u64, String)>,
}

/// Notes what an event says about a message, if it is of such a kind.
pub(super) fn note_fact(facts: &mut BTreeMap<MessageId, MessageFacts>, event: &ChatEvent) {
    let fields: Vec<&str> = event.value.splitn(4, '|').collect();
    let Ok(id) = fields[0].parse().map(MessageId) else { return };
    match (event.what.as_str(), &fields[1..]) {
        ("replied", [to]) => facts.entry(id).or_default().replies_to = Some((*to).to_owned()),
        ("mentioned", []) => facts.entry(id).or_default().mentions_me = true,
        ("file", [bytes, _, name]) => {
            facts.entry(id).or_default().file = Some((bytes.parse().unwrap_or(0), (*name).to_owned()));
        }
        _ => {}
    }
}

impl Dialog {
    /// Shows the pushes that came before the last reply. They are no part of a labelled answer.
    pub(super) async fn show_pushes(&mut self) {
        let answer = self.out.answer.take();
        for _ in 0..self.pushes_ahead {
            self.wait_for_room().await;
            let push = self.exchange.borrow_mut().pushes.pop_front();
            match push {
                Some(Event::Message(message)) => {
                    if message.to.starts_with('#') && !self.rooms.contains_key(&message.to) {
                        // The event that says so was lost. Or the account has just left the room.
                        let _ = Box::pin(self.find_room(&message.to, false)).await;
                    }
                    self.pushed(&message);
                }
                Some(Event::Happened(event)) => Box::pin(self.happened(&event)).await,
                Some(Event::Connected { again: true, .. }) => {
                    self.is_stale = true;
                    Box::pin(self.find_web_address()).await;
                }
                Some(Event::Note(_)) => self.is_stale = true,
                _ => {}
            }
        }
        (self.out.answer, self.pushes_ahead) = (answer, 0);
    }

    pub(super) async fn find_web_address(&mut self) {
        let Ok(reply) = self.ask("status").await else { return };
        let Some(Done::Status { replica: this, .. }) = reply.final_line.done() else { return };
        self.web = reply.data.iter().find_map(|line| match ServerLine::parse(line) {
            ServerLine::Door { replica, kind: "web", address } if replica == this => Some(address.to_owned()),
            _ => None,
        });
    }

    fn pushed(&mut self, message: &Message) {
        self.messages += 1;
        let facts = self.facts.remove(&message.id);
        let is_shown = message.id > self.history_to && self.is_for_client(message);
        if is_shown {
            // Facts and calls depend on the reader.
            match facts {
                None if message.text.len() <= SHARED_BYTES_MAX && !message.text.contains('@') => {
                    self.show_shared(message)
                }
                facts => self.show(message, &facts.unwrap_or_default()),
            }
            self.has_seen(if message.to == self.me { &message.from } else { &message.to }, message.id);
        }
        let needs_ack = message.to == self.me;
        self.exchange.borrow_mut().landmark(is_shown.then_some(message.id), needs_ack.then_some(self.messages));
    }

    /// The first connection writes the lines, and the others copy them.
    fn show_shared(&mut self, message: &Message) {
        let style = self.out.caps.tag_style();
        if let Some(lines) = self.commons.borrow().lines(message, style) {
            return self.exchange.borrow_mut().output.extend_from_slice(lines);
        }
        let start = self.exchange.borrow().output.len();
        self.show(message, &MessageFacts::default());
        self.commons.borrow_mut().keep_lines(message, style, &self.exchange.borrow().output[start..]);
    }

    /// Whether the client has a place for a message that it has not asked for.
    pub(super) fn is_for_client(&self, message: &Message) -> bool {
        match message.to.starts_with('#') {
            true => self.rooms.contains_key(&message.to),
            false => message.to == self.me || self.has(Caps::OWN_LINES),
        }
    }

    pub(super) fn has_seen(&mut self, chat: &str, id: MessageId) {
        match self.newest.get_mut(chat) {
            Some(newest) => *newest = id.max(*newest),
            None => {
                if self.newest.len() > self.rooms.len() + PEOPLE_MAX {
                    self.newest.retain(|chat, _| chat.starts_with('#'));
                }
                self.newest.insert(chat.to_owned(), id);
            }
        }
    }

    /// Writes the lines of a message. Only the first has its id.
    pub(super) fn show(&mut self, message: &Message, facts: &MessageFacts) {
        let Message { id, from, to, time, text } = message;
        let (command, is_action, text) = match (text.strip_prefix("/me "), text.strip_prefix("/notice ")) {
            (Some(action), _) => ("PRIVMSG", true, action),
            (_, Some(notice)) => ("NOTICE", false, notice),
            _ => ("PRIVMSG", false, text.as_str()),
        };
        let joined = self.rooms.get(to);
        // IRC clients ring for the name. At the beginning of the line, it would command a bot.
        let calls = facts.mentions_me && to.starts_with('#') && !has_name(text, &self.me);
        let mut text = match (&facts.file, &self.web) {
            (None, _) => Cow::Borrowed(text),
            (Some(_), Some(web)) => format!("{text} {}/files/{id}", web.trim_end_matches('/')).into(),
            (Some((bytes, name)), None) => {
                let before = if text == name { String::new() } else { format!("{text} ") };
                format!("{before}{name} (a file, {}; open the page)", size(*bytes)).into()
            }
        };
        if calls {
            text.to_mut().extend([" (", &self.me, ")"]);
        }
        if text.trim_start_matches(LINE_BREAK).is_empty() {
            text = " ".into();
        }
        let (id, original) = (id.to_string(), facts.replies_to.as_deref().unwrap_or_default());
        let tags = [("msgid", id.as_str()), ("+reply", original), ("+draft/reply", original)];
        let mut author = Author { tags: &tags[..if original.is_empty() { 1 } else { 3 }], ..Author::at(from, *time) };
        let room = self.out.room(from, &[command, to]) - if is_action { ACTION.len() + CTCP.len_utf8() } else { 0 };
        let is_member = |name: &str| !is_action && joined.is_some_and(|joined| joined.members.contains(name));
        for piece in text.split(LINE_BREAK).flat_map(|line| pieces(without_call(line, is_member), room)) {
            let piece = if is_action { format!("{ACTION}{piece}{CTCP}").into() } else { Cow::Borrowed(piece) };
            self.out.line(author, &[command, to], Some(&piece));
            author.tags = &[];
        }
    }

    pub(super) fn tell_successor(&mut self, name: &str, time: Millis) {
        let text = format!("{name} is a new account; earlier messages are from another one");
        self.out.line(Author::at("", time), &["NOTICE", &self.me], Some(&text));
    }

    /// `what`: `+draft/react` or `+draft/unreact`.
    pub(super) fn tell_reaction(&mut self, author: Author<'_>, target: &str, id: &str, what: &str, reaction: &str) {
        if self.has(Caps::TAGS) {
            let tags = [("+reply", id), ("+draft/reply", id), (what, reaction)];
            self.out.line(Author { tags: &tags, ..author }, &["TAGMSG", target], None);
        }
    }

    async fn happened(&mut self, event: &ChatEvent) {
        let ChatEvent { chat, time, what, by, value } = event;
        let (author, me) = (Author::at(by, *time), self.me.clone());
        match what.as_str() {
            "joined" if (if value.is_empty() { by } else { value }) == &me => {
                if !self.rooms.contains_key(chat) {
                    if !value.is_empty() && *by != me {
                        self.out.line(author, &["INVITE", &me, chat], None);
                    }
                    // After a failure, the rooms are compared.
                    let _ = self.find_room(chat, false).await;
                }
            }
            "joined" => self.member_came(chat, if value.is_empty() { by } else { value }, *time),
            "left" => self.member_went(chat, by, *time, None),
            "removed" => self.member_went(chat, value, *time, Some((by, by))),
            "ended" => self.member_went(chat, &me, *time, Some(("", &format!("{by} has ended the room")))),
            "topic" => self.topic_changed(chat, author, value),
            "owner" => self.owner_changed(chat, author, value),
            "access" => self.access_changed(chat, author, value == "closed"),
            "read" => self.read_moved(chat, MessageId(value.parse().unwrap_or(0))).await,
            "created" => self.tell_successor(by, *time),
            "edited" | "reacted" | "unreacted" | "erased" => self.message_changed(event),
            _ => {
                note_fact(&mut self.facts, event);
                if self.facts.len() > FACTS_MAX {
                    self.facts.pop_first();
                }
            }
        }
    }

    fn message_changed(&mut self, ChatEvent { chat, time, what, by, value }: &ChatEvent) {
        let (is_room, is_own) = (chat.starts_with('#'), *by == self.me);
        let needs_own_lines = is_own && !(is_room && what == "edited");
        if is_room && !self.rooms.contains_key(chat) || needs_own_lines && !self.has(Caps::OWN_LINES) {
            return;
        }
        let (author, target) = (Author::at(by, *time), if is_room || is_own { chat.clone() } else { self.me.clone() });
        match (what.as_str(), value.split_once('|')) {
            ("erased", _) if self.has(Caps::REDACTION) => {
                value.split(',').for_each(|id| self.out.line(author, &["REDACT", &target, id], None));
            }
            // The `* ` keeps bots from obeying it. With the `msgid`, clients would drop it as known.
            ("edited", Some((id, text))) => {
                let joined = self.rooms.get(chat);
                let text = without_call(text, |name| joined.is_some_and(|joined| joined.members.contains(name)));
                let text = one_line(&format!("* {text}"), self.out.room(by, &["PRIVMSG", &target]));
                let tags = [("+reply", id), ("+draft/reply", id)];
                self.out.line(Author { tags: &tags, ..author }, &["PRIVMSG", &target], Some(&text));
            }
            ("reacted" | "unreacted", Some((id, rest))) => {
                // A slow reader gets old reactions directly before their message.
                let newest = self.newest.get(chat).copied().unwrap_or_default().max(self.history_to);
                if id.parse().is_ok_and(|id| MessageId(id) <= newest) {
                    let tag = if what == "reacted" { "+draft/react" } else { "+draft/unreact" };
                    let reaction = rest.rsplit_once('|').map_or(rest, |(reaction, _)| reaction);
                    self.tell_reaction(author, &target, id, tag, reaction);
                }
            }
            _ => {}
        }
    }
}
