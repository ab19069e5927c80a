//! Fetches the messages to which shown replies refer, if those are too old to have been shown themselves.

use std::collections::BTreeSet;
use std::time::Instant;

use chat::MessageId;
use plainsong_client::{Message, Reply, Verdict};

use super::message_actions::quote;
use super::{Console, PendingRequest};

/// What happens when an original has arrived.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum AfterOriginal {
    /// Further originals are on their way.
    Wait,
    /// This history of a chat is shown.
    Open(String, Box<Reply>),
    /// The reply of this sender is on the screen already, so its context follows it.
    Explain(String),
}

impl Console {
    /// Goes on opening a chat once the originals of the replies in its history are known.
    pub(super) fn request_originals(&mut self, chat: String, history: &Reply, now: Instant) {
        let ids = BTreeSet::from_iter(history.messages().map(|message| message.id));
        let originals = ids.iter().filter_map(|id| self.recent.unknown_original(*id));
        let mut missing = BTreeSet::from_iter(originals.filter(|id| !ids.contains(id)));
        let Some(last) = missing.pop_last() else { return self.request_titles(chat, history, now) };
        for id in missing {
            self.request_original(&chat, id, AfterOriginal::Wait, now);
        }
        self.request_original(&chat, last, AfterOriginal::Open(chat.clone(), Box::new(history.clone())), now);
    }

    /// Asks for the context of a reply that is about to be shown without it.
    pub(super) fn explain_reply(&mut self, chat: &str, reply: &Message, now: Instant) {
        if let Some(id) = self.recent.unknown_original(reply.id) {
            self.request_original(chat, id, AfterOriginal::Explain(reply.from.clone()), now);
        }
    }

    fn request_original(&mut self, chat: &str, id: MessageId, then: AfterOriginal, now: Instant) {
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
        }
    }
}
