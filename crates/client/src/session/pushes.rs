//! Handles pushes, and what the client fetches by itself: messages, events, and the chats after a login.

use chat::DataLine;

use super::{Class, ClientSession, InFlightLine, LinkPhase, RequestKind, SERVERS_MAX};
use crate::Event;
use crate::chats::Fetched;
use crate::line::{ChatEvent, FinalLine, Message, Verdict};
use crate::mailbox::CatchUp;
use crate::options::Fetch;

/// The size limit in bytes of a fetched page, with [`ClientExtras::bounded_in_bytes`](crate::ClientExtras::bounded_in_bytes). The rest of a
/// longer page is dropped, and requested again.
const PAGE_BYTES_BOUNDED: usize = 24 * 1024;

impl ClientSession {
    /// Handles a message that the replica has pushed, or has sent in reply to `deliver`.
    pub(super) fn message(&mut self, message: Message) {
        self.decide_at_message(&message);
        let bytes_max = self.page_bytes_max();
        if !self.is_received(&message) {
            if let Some(message) = self.chats.pushed(message, bytes_max) {
                self.on_ackless_message(message);
            }
            return;
        }
        match &mut self.mailbox.catch_up {
            // A page will contain it, or the history if another device acknowledges it before.
            CatchUp::Wanted => self.chats.dropped(message.id),
            CatchUp::Asked(page) => {
                self.chats.dropped(message.id);
                page.add(message, bytes_max);
            }
            CatchUp::Done => {
                let (position, is_new) = self.mailbox.hand_out(message.id);
                let mut is_push = true;
                if let Some(&InFlightLine::Request(id)) = self.flights.front()
                    && let Some(slot) = self.slot(id)
                    && slot.kind == RequestKind::Deliver
                {
                    slot.shown.push(position);
                    is_push = false;
                }
                if is_push {
                    self.mailbox.pushed(message.id);
                }
                self.chats.received(message.id, is_push);
                if is_new {
                    self.emit(Event::Message(message));
                }
            }
        }
    }

    /// Starts fetching the messages that were left undelivered, at the program's request.
    pub(crate) fn fetch_undelivered(&mut self) {
        if std::mem::take(&mut self.leaves_undelivered) && self.mailbox.catch_up == CatchUp::Done {
            self.mailbox.catch_up = CatchUp::Wanted;
            self.pump();
        }
    }

    /// Ensures that the messages that the program has not acknowledged stay undelivered. An `ack` covers all earlier
    /// messages that the replica has sent since the login, so the client logs out and in again. A second login alone
    /// would not reset that.
    pub(crate) fn leave_undelivered(&mut self) {
        self.leaves_undelivered = true;
        // Without a connection there is nothing to reset, because the next connection starts with a new login.
        self.needs_logout = self.credentials.is_some() && self.phase == LinkPhase::Ready;
        self.on_login_refused();
        self.pump();
    }

    /// Returns the bytes of memory that a page may take when the client fetches it by itself.
    pub(super) fn page_bytes_max(&self) -> usize {
        if self.is_bounded { PAGE_BYTES_BOUNDED } else { usize::MAX }
    }

    /// Returns whether the message needs an `ack`. Messages in rooms, and those sent on this account's other connections, do not.
    fn is_received(&self, message: &Message) -> bool {
        let me = self.credentials.as_ref().map_or("", |who| &who.name);
        !message.to.starts_with('#') && (message.from != me || message.to == me)
    }

    /// Handles a message that needs no `ack`. One of this account may come from a `send` without a reply. Then it waits for that reply, and
    /// so do later messages in that chat.
    fn on_ackless_message(&mut self, message: Message) {
        let is_own = self.credentials.as_ref().is_some_and(|who| who.name == message.from);
        let is_doubtful = is_own && self.slots.iter().any(|slot| slot.is_pending_send_of(&message.text));
        if is_doubtful || self.chats.doubtful.iter().any(|before| before.to == message.to) {
            self.chats.doubtful.push(message);
            return;
        }
        self.mailbox.pass();
        self.emit(Event::Message(message));
    }

    /// Processes again the messages that were held back because they might be the result of an unanswered `send`. Until the reply names its
    /// id, the same text could also come from another device.
    pub(super) fn recheck_doubtful(&mut self) {
        for message in std::mem::take(&mut self.chats.doubtful) {
            self.on_ackless_message(message);
        }
    }

    pub(super) fn on_chat_event(&mut self, event: ChatEvent) {
        let me = self.credentials.as_ref().map_or("", |who| &who.name);
        let is_over = match event.what.as_str() {
            "left" => event.by == me,
            "removed" => event.value == me,
            "ended" => true,
            _ => false,
        };
        if is_over {
            self.chats.left(&event.chat);
        }
        if let Some(event) = self.hold_incident_event(event) {
            self.emit_or_defer(event);
        }
    }

    /// Asks for the account's chats after a login, in order to find missed messages.
    pub(super) fn follow_chats(&mut self) {
        if self.fetch != Fetch::Nothing
            && let Some(who) = &self.credentials
        {
            self.chats.entered(&who.name);
        }
    }

    pub(super) fn pump_chats(&mut self) {
        let is_delivered = self.mailbox.catch_up == CatchUp::Done;
        // After some requests, another account or none is logged in.
        let is_changing = self.kinds_in_flight().any(|kind| kind.class() == Class::Alone);
        if self.credentials.is_some()
            && !is_changing
            && let Some(next_request) = self.chats.next_request(is_delivered)
        {
            self.send_line(next_request.into_bytes(), InFlightLine::Chats);
        }
    }

    pub(super) fn chats_answered(&mut self, last: &FinalLine) {
        let missed = match last.verdict() {
            Verdict::Retry(code) => {
                self.chats.put_back();
                self.on_retry(code);
                return;
            }
            Verdict::Err(_) => self.chats.refused(),
            Verdict::Ok => match self.chats.answered() {
                Fetched::Chats(_) if self.is_bounded => return,
                Fetched::Chats(chats) => {
                    self.emit(Event::Chats(chats));
                    return;
                }
                Fetched::Missed(missed) => missed,
            },
        };
        for message in missed {
            if !self.is_received(&message) {
                self.on_ackless_message(message);
            } else if self.mailbox.record_from_history(message.id) {
                self.emit(Event::Message(message));
            }
        }
    }

    /// Passes a data line to the oldest unanswered request.
    pub(super) fn data(&mut self, line: &str) {
        match self.flights.front().copied() {
            Some(InFlightLine::Request(id)) => {
                if let Some(slot) = self.slot(id) {
                    slot.add_data(&[], line);
                }
            }
            Some(InFlightLine::Learn) => {
                let address = match DataLine::parse(line) {
                    Some(DataLine::Replica(replica)) if !self.has_tls => replica.address,
                    Some(DataLine::Door { kind: "tls", address, .. }) if self.has_tls => address,
                    _ => return,
                };
                if self.learned.len() < SERVERS_MAX {
                    self.learned.push(address.to_owned());
                }
            }
            Some(InFlightLine::Chats) => self.chats.line(line, self.page_bytes_max()),
            _ => self.emit(Event::Other(line.to_owned())),
        }
    }
}
