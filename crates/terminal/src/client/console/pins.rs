//! Pinned messages: `/pin`, `/unpin` and `/pins`, and the events that report a pin.

use std::time::Instant;

use chat::MessageId;
use plainsong_client::{Reply, Verdict};

use super::message_actions::{quote, split_back_reference};
use super::{Console, PendingRequest};
use crate::client::render::refusal;
use crate::client::rooms::is_room;

/// A request about pins that is waiting for its reply.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum PinRequest {
    /// `/pin` or `/unpin`. `what` is the name of the event that the other members get.
    Change { what: &'static str, id: MessageId },
    /// `/pins`. The reply is printed.
    List,
}

impl Console {
    /// Carries out `/pin` or `/unpin`, for the message with the given id, or else for the newest or Nth newest one of the open room.
    pub(super) fn change_pin(&mut self, command: &str, rest: &str, now: Instant) {
        match self.message_to_pin(command, rest) {
            Ok(id) => {
                let what = if command == "/pin" { "pinned" } else { "unpinned" };
                let request = PendingRequest::Pin(PinRequest::Change { what, id });
                self.submit_as(format!("{}|{id}", &command[1..]), request, now);
            }
            Err(notice) => self.print_notice(&notice),
        }
    }

    fn message_to_pin(&self, command: &str, rest: &str) -> Result<MessageId, String> {
        if let Ok(id) = rest.parse() {
            return Ok(MessageId(id));
        }
        let (back, "") = split_back_reference(rest) else {
            return Err(format!(
                "usage: {command} for the newest message, {command} ^3 for the third newest, or {command} ID; /pins and /history show ids"
            ));
        };
        let room = self.to.as_deref().filter(|chat| is_room(chat));
        let room = room.ok_or("only messages in rooms can be pinned; open one with /to #ROOM")?;
        let message = self.recent.nth(room, back, |_| true).ok_or("no such message has been shown in this room")?;
        Ok(message.id)
    }

    /// Carries out `/pins`.
    pub(super) fn list_pins(&mut self, room: &str, now: Instant) {
        self.submit_as(format!("pins|{room}"), PendingRequest::Pin(PinRequest::List), now);
    }

    pub(super) fn on_pin_reply(&mut self, request: &PinRequest, reply: &Reply) {
        let last = &reply.final_line;
        match *request {
            _ if last.verdict() != Verdict::Ok => self.print_notice(&format!("error: {}", refusal(last))),
            PinRequest::Change { what, id } => self.report_pin("you", what, id),
            PinRequest::List => self.print_reply(reply),
        }
    }

    /// Handles a `pinned` or an `unpinned` event. A `pinned` looks the same whether it is live or describes a message that follows it.
    pub(super) fn on_pin_event(&mut self, room: &str, what: &str, by: &str, id: MessageId) {
        let who = if self.account.as_deref() == Some(by) { "you" } else { by };
        let is_open = self.to.as_deref() == Some(room);
        let is_before_message = self.recent.nth(room, 1, |message| message.id >= id).is_none();
        if self.is_history_due(room) || is_open && is_before_message {
            self.recent.set_pinned_by(id, (what == "pinned").then(|| who.to_owned()));
        } else if is_open {
            self.report_pin(who, what, id);
        }
    }

    fn report_pin(&mut self, who: &str, what: &str, id: MessageId) {
        let notice = match self.recent.find(id) {
            Some(message) => format!("{who} {what} {}", quote(message)),
            None => format!("{who} {what} message {id}; /pins lists the pinned messages"),
        };
        self.print_notice(&notice);
    }
}
