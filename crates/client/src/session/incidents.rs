//! Separates the old events of incidents from live ones, so that a program does not take a page in a history for a new one.
//!
//! Both have the same form, and only their order tells them apart. A history prints the events of each incident together, beginning with
//! `triggered`, and its messages after all events. A live `triggered` is followed by its message before any other event of the incident.
//! So while a history is due, a `triggered` and the incident's events directly after it are held until the message shows what they are.

use chat::MessageId;

use super::{ClientSession, InFlightLine, KeptData};
use crate::Event;
use crate::line::ChatEvent;

/// With this many held events, those for a reply without texts are dropped. A live event comes before the reply, and so is among the first.
const HELD_WITHOUT_TEXTS_MAX: usize = 64;

/// The events of incidents whose messages have not arrived yet.
#[derive(Debug, Default)]
pub(super) struct HeldIncidentEvents {
    events: Vec<ChatEvent>,
    /// The incident of the last `triggered`, until a message or a final line arrives.
    current: Option<MessageId>,
}

impl HeldIncidentEvents {
    /// Removes and returns the events of the incident `id`.
    pub(super) fn take(&mut self, id: MessageId) -> Vec<ChatEvent> {
        self.current = None;
        self.events.extract_if(.., |event| event.related_incident() == Some(id)).collect()
    }

    /// Drops the current incident's previous result if `newer` is a result, and otherwise its previous step.
    fn drop_superseded(&mut self, newer: &ChatEvent) {
        let is_step = |event: &ChatEvent| event.incident().is_some();
        let mut current = self
            .events
            .iter()
            .enumerate()
            .rev()
            .take_while(|(_, held)| held.what != "triggered" && held.related_incident() == self.current);
        if let Some((at, _)) = current.find(|(_, held)| is_step(held) == is_step(newer)) {
            self.events.remove(at);
        }
    }
}

impl ClientSession {
    /// Holds back an incident's event that may be part of a history rather than live, and returns `None`. Any other
    /// event is returned to the caller.
    pub(super) fn hold_incident_event(&mut self, event: ChatEvent) -> Option<ChatEvent> {
        let Some(id) = event.related_incident().filter(|_| self.keeps_incident_events) else { return Some(event) };
        let Some(kept) = self.kept_by_pending_read() else { return Some(event) };
        // A program that has missed an incident needs to know where it stands, and must not be alarmed by a page that was answered since.
        let keeps_only_newest = self.is_bounded || self.flights.front() == Some(&InFlightLine::Chats);
        let held = &mut self.incident_events;
        if event.what == "triggered" {
            held.current = Some(id);
        } else if held.current != Some(id) {
            return Some(event);
        } else if keeps_only_newest {
            held.drop_superseded(&event);
        }
        if kept != KeptData::WithoutTexts || held.events.len() < HELD_WITHOUT_TEXTS_MAX {
            held.events.push(event);
        }
        None
    }

    /// Reports the incident events that were held back, because they have turned out to be live rather than part of a
    /// history.
    pub(super) fn emit_incident_events(&mut self) {
        for event in std::mem::take(&mut self.incident_events).events {
            self.emit(Event::Happened(event));
        }
    }
}
