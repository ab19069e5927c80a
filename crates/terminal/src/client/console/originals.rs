//! Fetches the messages to which shown replies and reminders refer, if those are too old to have been shown themselves.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use chat::{MessageId, MessageLink};
use plainsong_client::{Message, Reply, Verdict};

use super::message_actions::quote;
use super::{Console, PendingRequest};
use crate::client::render::INDENT;

/// What happens when an original has arrived.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum AfterOriginal {
    /// Further originals are on their way.
    Wait,
    /// This history of a chat is shown.
    Open(String, Box<Reply>),
    /// The reply of this sender is on the screen already, so its context follows it.
    Explain(String),
    /// The original is printed after this text.
    Quote(String),
}

impl Console {
    /// Goes on opening a chat once the originals of the replies in its history are known.
    pub(super) fn request_originals(&mut self, chat: String, history: &Reply, now: Instant) {
        let ids = BTreeSet::from_iter(history.messages().map(|message| message.id));
        let originals = ids.iter().filter_map(|id| self.recent.unknown_original(*id));
        let mut missing = BTreeMap::from_iter(originals.filter(|id| !ids.contains(id)).map(|id| (id, chat.clone())));
        let links = history.messages().filter_map(|message| reminder_link(&message));
        missing.extend(links.map(|link| (link.id, link.chat.to_string())));
        let Some((last, last_chat)) = missing.pop_last() else { return self.request_titles(chat, history, now) };
        for (id, of) in missing {
            self.request_original(&of, id, AfterOriginal::Wait, now);
        }
        self.request_original(&last_chat, last, AfterOriginal::Open(chat.clone(), Box::new(history.clone())), now);
    }

    /// Asks for the context of a reply that is about to be shown without it.
    pub(super) fn explain_reply(&mut self, chat: &str, reply: &Message, now: Instant) {
        if let Some(id) = self.recent.unknown_original(reply.id) {
            self.request_original(chat, id, AfterOriginal::Explain(reply.from.clone()), now);
        }
    }

    /// If a message that has just been shown is a reminder, quotes what it is about.
    pub(super) fn quote_reminder(&mut self, message: &Message, now: Instant) {
        let Some(MessageLink { chat, id }) = reminder_link(message) else { return };
        let start = format!("{INDENT}> ");
        match self.recent.quote_of(id) {
            Some(quoted) => self.print_notice(&format!("{start}{quoted}")),
            None => self.request_original(chat.as_str(), id, AfterOriginal::Quote(start), now),
        }
    }

    pub(super) fn request_original(&mut self, chat: &str, id: MessageId, then: AfterOriginal, now: Instant) {
        self.submit_as(format!("history|{chat}|{}|1", id.0.saturating_add(1)), PendingRequest::Original(id, then), now);
    }

    pub(super) fn on_original(&mut self, id: MessageId, then: AfterOriginal, reply: &Reply, now: Instant) {
        let quoted = match reply.messages().find(|message| message.id == id) {
            Some(message) => quote(&message),
            None if reply.final_line.verdict() == Verdict::Ok => "a deleted message".to_owned(),
            None => format!("message {id}"),
        };
        self.recent.remember_quote(id, quoted.clone());
        match then {
            AfterOriginal::Wait => {}
            AfterOriginal::Open(chat, history) => self.request_titles(chat, &history, now),
            AfterOriginal::Explain(from) => self.print_notice(&format!("  {from} wrote that in reply to {quoted}")),
            AfterOriginal::Quote(start) => self.print_notice(&format!("{start}{quoted}")),
        }
    }
}

fn reminder_link(message: &Message) -> Option<MessageLink> {
    chat::reminder_link(&message.text).filter(|_| message.is_from_pager())
}
