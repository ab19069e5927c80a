//! Opens rooms and conversations, and shows messages and events.

use std::collections::BTreeMap;
use std::time::Instant;

use chat::limits::CHATS_MAX;
use chat::{ErrCode, Level, MessageEvent, MessageId};
use plainsong_client::{Chat, ChatEvent, Message, Reply, Verdict};

use super::{Console, OpeningChat, PendingRequest};
use crate::client::chats::ChatAlert;
use crate::client::render::refusal;
use crate::client::rooms::{began, chat_of, describe_event, is_room, list, speaker};

/// The maximum number of unread messages that a suggested `/history` command asks for.
const MISSED_MAX: u64 = 200;

/// The maximum number of unread chats that are named at login.
const UNREAD_LISTED_MAX: usize = 10;

/// How many already read messages are shown when a chat is opened.
const CONTEXT: u64 = 8;

/// The maximum total number of messages that are shown when a chat is opened.
const OPENED_MAX: u64 = 100;

/// The regex that matches only this name.
fn exact_name_regex(name: &str) -> String {
    let escaped = name.chars().flat_map(|char| {
        let is_syntax = r"\.+*?()|[]{}^$".contains(char);
        is_syntax.then_some('\\').into_iter().chain([char])
    });
    format!("^{}$", escaped.collect::<String>())
}

impl Console {
    /// Opens a chat: asks for its last messages, and for the members of a room.
    pub(super) fn open(&mut self, name: &str, now: Instant) {
        self.close(now);
        self.to = Some(name.to_owned());
        self.names.add(name);
        self.opening = Some(OpeningChat { chat: name.to_owned(), waiting: Vec::new() });
        // The answer to the `history` repeats all facts that still hold.
        self.recent.ahead.clear();
        let is_person = !is_room(name) && name != chat::PAGER;
        if is_person {
            self.submit_as(format!("list|{}", exact_name_regex(name)), PendingRequest::Account(name.to_owned()), now);
        }
        if is_room(name) && self.chats.topic(name).is_none() {
            // The account has joined the room since the chats were listed.
            self.request_chats(PendingRequest::Mark, now);
        }
        let count = (self.chats.unread(name).0 + CONTEXT).min(OPENED_MAX);
        self.submit_as(format!("history|{name}||{count}"), PendingRequest::HistoryPage(name.to_owned()), now);
        if is_room(name) {
            self.submit_as(format!("members|{name}"), PendingRequest::Members(name.to_owned()), now);
        } else if is_person {
            self.look_up_partner(name, now);
        }
        if let Some(line) = self.returned.take() {
            self.editor.put(line);
        }
    }

    /// Requests the list of chats, which has their topics and unread counts.
    pub(super) fn request_chats(&mut self, purpose: PendingRequest, now: Instant) {
        self.submit_as(format!("chats|{CHATS_MAX}"), purpose, now);
    }

    /// Shows a room's topic. The caller has fetched the list of chats if the topic was unknown.
    pub(super) fn print_topic(&mut self, room: &str) {
        let notice = match self.chats.topic(room) {
            None => format!("{room} is not among your rooms; /rooms lists the public ones with their topics"),
            Some("") => format!("{room} has no topic; /topic TEXT sets one"),
            Some(topic) => format!("{room}: {topic}"),
        };
        self.print_notice(&notice);
    }

    /// Closes the open chat.
    pub(super) fn close(&mut self, now: Instant) {
        self.mark_as_read(now);
        self.to = None;
        if let Some(OpeningChat { waiting, .. }) = self.opening.take() {
            for message in &waiting {
                self.message(message, now);
            }
        }
    }

    /// Shows the newest messages of a chat, unless another one was opened meanwhile.
    pub(super) fn on_history_page(
        &mut self,
        chat: &str,
        reply: &Reply,
        titles: &BTreeMap<MessageId, String>,
        now: Instant,
    ) {
        let Some(OpeningChat { waiting, .. }) = self.opening.take_if(|opening| opening.chat == chat) else { return };
        let last = &reply.final_line;
        if last.verdict() != Verdict::Ok {
            self.drop_chat(chat);
            let next = match last.verdict() {
                Verdict::Err(Some(ErrCode::NotAMember)) => {
                    format!("you are not a member of {chat}; /join {chat} joins it")
                }
                Verdict::Err(Some(ErrCode::NoSuchRoom)) => format!("there is no room {chat}; /join {chat} creates it"),
                _ => refusal(last),
            };
            self.print_notice(&next);
            return;
        }
        let topic = self.chats.topic(chat).unwrap_or_default();
        let topic = if topic.is_empty() { String::new() } else { format!(" ({topic})") };
        let preposition = if is_room(chat) { "in" } else { "with" };
        self.print_notice(&format!("now chatting {preposition} {chat}{topic}; /to alone closes the chat"));
        let (unread, read_to) = self.chats.unread(chat);
        let messages: Vec<Message> = reply.messages().collect();
        let events: Vec<ChatEvent> = reply.known().collect();
        let is_new = |message: &Message| message.id > read_to && Some(&message.from) != self.account.as_ref();
        let first_new = messages.iter().position(is_new).filter(|_| unread > 0);
        let shown = first_new.map_or(0, |at| messages[at..].iter().filter(|message| is_new(message)).count() as u64);
        if shown < unread
            && let Some(oldest) = messages.first()
        {
            let more = unread - shown;
            self.print_notice(&format!("{more} more unread: /history {chat} {} {}", oldest.id, more.min(MISSED_MAX)));
            if is_room(chat) && messages.len() as u64 == OPENED_MAX {
                self.list_skipped_items(chat, oldest.id, now);
            }
        }
        for (at, message) in messages.iter().enumerate() {
            if first_new == Some(at) {
                self.print_notice("-- new --");
            }
            self.learn_old_incident(&events, message, titles.get(&message.id));
            self.show(message, now);
        }
        let newest = messages.last().map_or(MessageId(0), |message| message.id);
        for message in waiting.iter().filter(|message| message.id > newest) {
            self.show(message, now);
        }
        self.report_new_account(chat, MessageId(u64::MAX));
    }

    /// Handles an incoming message. Shows it if it is a direct message or in the open room, and otherwise prints at
    /// most a notice about its room.
    pub(super) fn message(&mut self, message: &Message, now: Instant) {
        let me = self.account.clone().unwrap_or_default();
        let chat = chat_of(message, &me);
        let is_followed = self.recent.is_followed(message.id);
        let is_mention = is_followed || self.recent.is_mention(message.id);
        if message.from != me && self.chats.alerts(chat, is_mention) {
            self.ring_unless_paused();
        }
        if let Some(opening) = self.opening.as_mut().filter(|opening| opening.chat == chat) {
            opening.waiting.push(message.clone());
            return;
        }
        if !is_room(chat) || self.to.as_deref() == Some(chat) {
            self.show(message, now);
            return;
        }
        if message.from == me {
            return;
        }
        match self.chats.on_background_message(chat, message.id, is_mention) {
            Some(ChatAlert::NewMessage) => self.print_notice(&format!("new messages in {chat}; /to {chat} opens it")),
            Some(ChatAlert::Mention) if is_followed => {
                self.print_notice(&format!("{} replied in a thread in {chat}; /activity shows it", message.from))
            }
            Some(ChatAlert::Mention) => {
                self.print_notice(&format!("{} mentioned you in {chat}; /to {chat} opens it", message.from))
            }
            None => {}
        }
    }

    fn show(&mut self, message: &Message, now: Instant) {
        let me = self.account.clone().unwrap_or_default();
        self.report_new_account(chat_of(message, &me), message.id);
        self.remember_message(message);
        self.directory.want(&message.from, now);
        let speaker = speaker(message, &self.directory.label(&message.from), &me, self.to.as_deref());
        self.explain_reply(chat_of(message, &me), message, now);
        self.show_with(message.id, |console| {
            let Some(abridged) = console.known_incidents.abridge(message) else { return };
            for line in console.formatter.message(&abridged, &speaker) {
                console.screen.print(&line);
            }
        });
        self.quote_reminder(message, now);
        self.chats.shown(chat_of(message, &me), message.id, now);
    }

    /// Tells the user, once, that `name` belongs to a new account, if that account was created before the message
    /// `before`.
    pub(super) fn report_new_account(&mut self, name: &str, before: MessageId) {
        if self.chats.take_new_account_notice(name, before) {
            self.print_notice(&began(name));
        }
    }

    /// Returns a copy of a `history` reply with extra lines: a marker where a name passes to a new account, and below
    /// each message its details, such as its file and reactions.
    pub(super) fn with_facts(&mut self, reply: &Reply) -> Reply {
        let me = self.account.clone().unwrap_or_default();
        let mut data = Vec::with_capacity(reply.data.len());
        // The events of an incident come directly before its message, and are shown below it.
        let mut events = Vec::new();
        for line in &reply.data {
            if let Some(event) = ChatEvent::parse(line) {
                events.push(event);
                continue;
            }
            let message = Message::parse(line);
            if let Some(message) = &message
                && let name = chat_of(message, &me)
                && self.chats.take_new_account_notice(name, message.id)
            {
                data.push(began(name));
            }
            data.push(line.clone());
            if let Some(message) = message {
                data.extend(self.recent.facts(message.id));
                data.extend(self.old_incident_events(&std::mem::take(&mut events), &message));
            }
        }
        Reply { data, ..reply.clone() }
    }

    /// Shows an event if it is in the open room, or about or by this account.
    pub(super) fn on_room_event(&mut self, chat: &str, what: &str, by: &str, value: &str) {
        let me = self.account.clone().unwrap_or_default();
        match what {
            "read" => {
                self.chats.read(chat, MessageId(value.parse().unwrap_or(0)));
                return;
            }
            "topic" => self.chats.set_topic(chat, value),
            "joined" => drop(self.held.small_room.take_if(|room| room == chat)),
            "erased" => self.forget_messages(value),
            "notify" => {
                self.chats.set_level(chat, Level::from_token(value));
                return;
            }
            "replied" | "mentioned" | "oncall_mention" | "followed" | "file" | "edited" | "reacted" | "unreacted" => {
                if let Some(event) = MessageEvent::parse(what, value) {
                    self.on_message_event(chat, by, event);
                }
                return;
            }
            "pinned" | "unpinned" => {
                self.on_pin_event(chat, what, by, MessageId(value.parse().unwrap_or(0)));
                return;
            }
            "created" => {
                self.chats.began(chat, MessageId(value.parse().unwrap_or(0)));
                return;
            }
            _ => {}
        }
        let is_open = self.to.as_deref() == Some(chat);
        let is_mine = by == me || value == me && ["joined", "removed", "owner"].contains(&what);
        let is_out = what == "ended" || (what == "removed" && value == me) || (what == "left" && by == me);
        if let Some(words) =
            describe_event(what, by, value, &me).filter(|_| is_open || is_out || is_mine || !is_room(chat))
        {
            let room = if is_open { String::new() } else { format!("{chat}: ") };
            self.print_notice(&format!("{room}{words}"));
        }
        if is_out {
            self.drop_chat(chat);
        }
    }

    /// Closes and forgets a chat that this account cannot use.
    pub(super) fn drop_chat(&mut self, room: &str) {
        self.to = self.to.take().filter(|open| open != room);
        self.opening = self.opening.take().filter(|opening| opening.chat != room);
        self.chats.left(room);
    }

    /// Handles the list of chats. After a login, reports the unread messages.
    pub(super) fn listed(&mut self, chats: &[Chat]) {
        self.chats.listed(chats);
        self.shown_incidents.advance_to(chats.iter().map(Chat::newest_id).max().unwrap_or_default());
        let Some(with_people) = self.unread_report_due.take() else { return };
        let mut unread = self.chats.unread_chats(self.to.as_deref());
        unread.retain(|chat| with_people || is_room(chat));
        // List direct chats first, because their messages are addressed to this account alone.
        unread.sort_by_key(|chat| is_room(chat));
        if let Some(first) = unread.first().and_then(|chat| chat.split(' ').next()) {
            let next = format!("/to {first} opens it");
            self.print_notice(&format!("unread: {}; {next}", list(&unread, ", ", UNREAD_LISTED_MAX)));
        }
    }

    pub(super) fn mark_as_read(&mut self, now: Instant) {
        for mark in self.chats.marks(now) {
            self.submit_as(mark, PendingRequest::Mark, now);
        }
    }
}
