//! Separates the metadata of old messages from live events. Both are `event` lines, and a push can come directly before the lines of a
//! reply. So events are held while a reply with messages is due, and the line of each message takes those that describe it.

use chat::{EventDetail, MessageId, Millis};

use super::{ClientSession, HeldIncidentEvents, InFlightLine, KeptData, RequestKind};
use crate::Event;
use crate::line::{ChatEvent, Message};

/// With this many undecided events, a client that is bounded in bytes drops further reactions. Live reactions come before the lines of a
/// reply, and so are among the first.
const UNDECIDED_MAX: usize = 64;

impl ChatEvent {
    /// Returns whether this event could be the metadata of an old message in a reply. Any other event is live.
    fn may_be_old(&self) -> bool {
        match self.what.as_str() {
            "replied" | "broadcast" | "file" | "mentioned" | "oncall_mention" | "reacted" | "pinned" | "created" => {
                true
            }
            "edited" => self.about_message().is_some_and(|event| event.detail == EventDetail::Edited { text: None }),
            _ => false,
        }
    }

    /// Returns whether this event is metadata of the message with this id and time. An old reaction has the time of its message, and an old
    /// edit has no text. `digits` is the printed id.
    fn describes(&self, id: MessageId, digits: &str, time: Millis) -> bool {
        // Each message of a reply is compared with all held events, so most must be ruled out without being parsed.
        if !self.value.starts_with(digits) {
            return false;
        }
        let Some(event) = self.about_message().filter(|event| event.id == id) else { return false };
        match event.detail {
            EventDetail::Replied { .. }
            | EventDetail::Broadcast
            | EventDetail::File { .. }
            | EventDetail::Mentioned
            | EventDetail::OnCallMention { .. }
            | EventDetail::Pinned => true,
            EventDetail::Edited { text } => text.is_none(),
            EventDetail::Reacted { .. } => self.time == time,
            _ => false,
        }
    }

    /// Returns whether a program would take this event for a live one even if it only describes an old message.
    fn looks_live(&self) -> bool {
        matches!(self.what.as_str(), "reacted" | "pinned")
    }
}

impl ClientSession {
    /// Returns which data lines the reply that is due next will keep, or `None` if it cannot contain messages.
    pub(super) fn kept_by_pending_read(&mut self) -> Option<KeptData> {
        match self.flights.front().copied() {
            Some(InFlightLine::Page | InFlightLine::Chats) => Some(KeptData::All),
            Some(InFlightLine::Request(id)) => {
                let slot = self.slot(id).filter(|slot| matches!(slot.kind, RequestKind::Other | RequestKind::Deliver));
                slot.map(|slot| slot.kept)
            }
            _ => None,
        }
    }

    /// Reports an event to the program, or holds it back until it is clear whether it is live or describes an old
    /// message in the pending reply.
    pub(super) fn emit_or_defer(&mut self, event: ChatEvent) {
        let Some(kept) = self.kept_by_pending_read().filter(|_| self.keeps_known) else {
            self.emit(Event::Happened(event));
            return;
        };
        // A live `pinned` that has been undone must not become a part of the reply.
        if (self.is_bounded && !event.may_be_old()) || event.what == "unpinned" {
            // No push comes between the lines of a reply, so the events before this one have happened now, too.
            self.emit_undecided();
            self.emit(Event::Happened(event));
            return;
        }
        let is_dispensable = event.what == "reacted" || kept == KeptData::WithoutTexts;
        if !(self.is_bounded && is_dispensable && self.undecided.len() >= UNDECIDED_MAX) {
            self.undecided.push(event);
        }
    }

    fn take_known(&mut self, id: MessageId, time: Millis) -> Vec<ChatEvent> {
        let digits = id.to_string();
        self.undecided.extract_if(.., |event| event.what == "created" || event.describes(id, &digits, time)).collect()
    }

    /// Handles a `msg` line: reports the events that were held back before it, except that message's old reactions and pin.
    pub(super) fn decide_at_message(&mut self, message: &Message) {
        if !self.undecided.is_empty() {
            let digits = message.id.to_string();
            self.undecided.retain(|event| !event.looks_live() || !event.describes(message.id, &digits, message.time));
            self.emit_undecided();
        }
        self.emit_incident_events();
    }

    /// Handles a `past` line, which carries a message from a history, together with the held-back events that describe
    /// that message.
    pub(super) fn past(&mut self, id: MessageId, time: Millis, line: &str) {
        let mut known = if self.undecided.is_empty() { Vec::new() } else { self.take_known(id, time) };
        let incident_events = self.incident_events.take(id);
        if let Some(&InFlightLine::Request(request)) = self.flights.front()
            && let Some(slot) = self.slot(request)
        {
            known.extend(incident_events);
            slot.add_data(&known, line);
            return;
        }
        if self.chats.will_show(id, self.page_bytes_max()) {
            known.extend(incident_events);
        }
        for event in known.into_iter().filter(|event| !event.looks_live()) {
            self.emit(Event::Happened(event));
        }
        self.data(line);
    }

    /// Reports the events that are still held back at the end of a reply. If the reply is incomplete, it drops
    /// reactions, pins and the events of incidents, because they may belong to old messages that never came.
    pub(super) fn decide_at_end(&mut self, is_whole: bool) {
        // A pushed `created` has its message directly after it.
        self.undecided.retain(|event| event.what != "created" && (is_whole || !event.looks_live()));
        self.emit_undecided();
        if is_whole {
            self.emit_incident_events();
        } else {
            self.incident_events = HeldIncidentEvents::default();
        }
    }

    fn emit_undecided(&mut self) {
        for event in std::mem::take(&mut self.undecided) {
            self.emit(Event::Happened(event));
        }
    }
}
