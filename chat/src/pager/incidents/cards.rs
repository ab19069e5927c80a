//! Reads incidents as people see them, for `incidents|ids|cards` and for pages.

use std::cmp::Reverse;

use bytes::{Bytes, BytesMut};

use super::snoozes;
use crate::grammar::DataLine;
use crate::pager::notices::is_program;
use crate::pager::schedule::held::Holding;
use crate::storage::Storage;
use crate::types::pager::{Alert, AlertList, AlertTracking, Incident, IncidentEvent, Severity, Urgency};
use crate::types::{AccountId, MessageId, Name};

const HANDOFF_INCIDENTS_MAX: usize = 3;

/// What is known about an incident without reading its texts.
pub(crate) struct Card {
    pub id: MessageId,
    room: AccountId,
    pub severity: Option<Severity>,
    pub tracking: AlertTracking,
    pub is_from_person: bool,
    /// The message that describes the incident now.
    current: MessageId,
    is_overflow: bool,
    /// Whether it pages only the member who has triggered it.
    is_for_sender: bool,
}

/// The alerts of a card, of which there is at least one. The first gives the card its title.
pub(crate) struct CardAlerts {
    pub list: AlertList,
    /// Whether they were read from the message's text, and so have its markup.
    pub is_from_text: bool,
    /// How much was read for them.
    pub bytes: usize,
}

impl Card {
    fn of_resolved<S: Storage>(storage: &S, room: AccountId, id: MessageId) -> Result<Self, S::Error> {
        let tracking = storage.alert_tracking(id)?;
        let severity = storage.incident_archive(id)?.severity;
        Ok(Self {
            id,
            room,
            severity,
            is_from_person: false,
            current: tracking.latest.unwrap_or(id),
            tracking,
            is_overflow: false,
            is_for_sender: false,
        })
    }

    /// `overflow` is the room's overflow incident.
    pub fn of<S: Storage>(storage: &S, incident: &Incident, overflow: Option<MessageId>) -> Result<Self, S::Error> {
        let Incident { id, room, sender, .. } = *incident;
        let mut card = Self::of_resolved(storage, room, id)?;
        card.is_for_sender = incident.only == Some(sender);
        card.is_overflow = overflow == Some(id);
        // A page is needed for the newest alert that has overflowed, unless an unanswered one is more severe.
        if card.is_overflow
            && (card.severity.is_none() || card.tracking.latest.is_none() || card.tracking.grown == incident.version)
        {
            card.current = incident.last_message;
        }
        let is_alert = incident.dedup.is_some()
            || incident.job.is_some()
            || card.tracking.latest.is_some()
            || card.severity.is_some();
        card.is_from_person = !is_alert && !card.is_overflow && !is_program(storage, room, sender)?;
        Ok(card)
    }

    pub fn urgency(&self) -> Urgency {
        match (self.is_from_person, self.is_for_sender) {
            (true, true) => Urgency::Test,
            (true, false) => Urgency::Person,
            (false, _) => Urgency::of_alert(self.severity.as_ref()),
        }
    }

    /// Returns the key by which every list of incidents is sorted: the most urgent first, and then the oldest.
    pub fn order(&self) -> impl Ord + use<> {
        (!self.is_from_person, Reverse(self.urgency()), self.id)
    }

    /// If the newest message was erased, the first one describes the incident again.
    pub fn alerts<S: Storage>(&self, storage: &S) -> Result<CardAlerts, S::Error> {
        for id in [self.current, self.id] {
            let mut list = storage.alerts(id)?;
            if self.tracking.interrupted.is_some() {
                list.alerts.sort_by_key(|alert| alert.is_resolved || !self.tracking.is_new(alert));
            }
            if let Some(first) = list.alerts.first_mut() {
                if self.is_overflow {
                    first.title.insert_str(0, "Overflow: ");
                }
                return Ok(CardAlerts { bytes: list.to_string().len(), list, is_from_text: false });
            }
            if let Some(message) = storage.message_in_mailbox(self.room, id)? {
                return Ok(CardAlerts::from_text(message.text.as_str()));
            }
        }
        Ok(CardAlerts::from_text(""))
    }
}

/// Returns the few unresolved incidents that a handoff names.
pub(crate) fn for_handoff<S: Storage>(storage: &S, room: AccountId) -> Result<Vec<(Card, Incident)>, S::Error> {
    let overflow = storage.paging_condition(room)?.overflow;
    let mut cards = Vec::new();
    for incident in storage.incidents(room)? {
        cards.push((Card::of(storage, &incident, overflow)?, incident));
    }
    cards.sort_by_key(|(card, _)| card.order());
    cards.truncate(HANDOFF_INCIDENTS_MAX);
    Ok(cards)
}

impl AlertTracking {
    /// Prints the line by which a client tells whether its user has seen all alerts of an incident, however many they are.
    pub(super) fn write_growth(&self, id: MessageId, out: &mut BytesMut) {
        if self.grown > 0 {
            DataLine::IncidentGrown { id, at: MessageId(self.grown) }.write(out);
        }
    }
}

impl CardAlerts {
    fn from_text(text: &str) -> Self {
        let unlisted = text.matches("\u{2028}FIRING ").count() as u64;
        Self {
            list: AlertList { alerts: vec![Alert::from_text(text)], unlisted },
            is_from_text: true,
            bytes: text.len(),
        }
    }
}

/// Prints the card of an incident, resolved or not. Returns false if the id is not that of an incident in one of the account's rooms.
fn write<S: Storage>(storage: &S, account: AccountId, id: MessageId, out: &mut BytesMut) -> Result<bool, S::Error> {
    let Some((room, _)) = storage.room_and_sender(id)? else { return Ok(false) };
    if storage.member(room, account)?.is_none() {
        return Ok(false);
    }
    let Some(message) = storage.message_in_mailbox(room, id)? else { return Ok(false) };
    let incident = storage.incident(id)?;
    let card = match &incident {
        Some(incident) => Card::of(storage, incident, storage.paging_condition(room)?.overflow)?,
        None if storage.facts(id)?.first_event(IncidentEvent::Triggered).is_some() => {
            Card::of_resolved(storage, room, id)?
        }
        None => return Ok(false),
    };
    let CardAlerts { list, is_from_text, .. } = card.alerts(storage)?;
    let key = storage.incident_record(id)?.and_then(|record| record.alert);
    let traits = [("person", card.is_from_person), ("text", is_from_text), ("recurs", key.is_some())];
    DataLine::Card {
        id,
        room: message.to.as_str(),
        from: message.from.as_str(),
        triggered: message.time,
        severity: card.severity.as_ref().map_or("", Severity::as_str),
        rank: card.severity.as_ref().map_or(0, Severity::rank),
        firing: list.firing_count(),
        traits: traits.into_iter().filter_map(|(word, applies)| applies.then_some(word)).collect(),
    }
    .write(out);
    if let Some(latest) = key.map_or(Ok(None), |key| storage.latest_incident_record(room, key))?
        && let Some(snooze) = snoozes::of_incident(storage, room, id, latest.id)?
    {
        let name = storage.name_of(snooze.by)?;
        DataLine::CardSnooze { by: name.as_ref().map_or("", Name::as_str), until: snooze.until }.write(out);
    }
    if let Some(incident) = incident.filter(|one| one.last_paged.is_some() || card.tracking.snooze.is_none()) {
        write_due_step(storage, &incident, out)?;
    }
    card.tracking.write_growth(id, out);
    for alert in &list.alerts {
        write_alert(alert, card.tracking.is_new(alert), out);
    }
    Ok(true)
}

fn write_due_step<S: Storage>(storage: &S, incident: &Incident, out: &mut BytesMut) -> Result<(), S::Error> {
    let is_due = incident.acknowledged_by.is_none() && incident.timer.is_some_and(|timer| timer.millis == 0);
    if !is_due || Holding::read(storage, incident.room)?.holds(storage, incident)? {
        return Ok(());
    }
    let only = incident.only.map_or(Ok(None), |account| storage.name_of(account))?;
    let round = incident.round.iter().map(|account| storage.name_of(*account)).collect::<Result<Vec<_>, _>>()?;
    let round = round.iter().flatten().map(Name::as_str).collect();
    DataLine::CardDue { only: only.as_ref().map_or("", Name::as_str), round }.write(out);
    Ok(())
}

fn write_alert(alert: &Alert, is_new: bool, out: &mut BytesMut) {
    let state = match (alert.is_resolved, is_new) {
        (true, _) => "resolved",
        (false, true) => "new",
        (false, false) => "firing",
    };
    let severity = alert.severity.as_ref().map_or("", Severity::as_str);
    DataLine::Alert { state, severity, name: &alert.name, title: &alert.title }.write(out);
    if !alert.description.is_empty() {
        DataLine::AlertDescription { text: &alert.description }.write(out);
    }
    for (name, value) in &alert.labels {
        DataLine::AlertLabel { name, value }.write(out);
    }
    for link in &alert.links {
        DataLine::AlertLink { name: link.name(), url: link.url() }.write(out);
    }
}

/// Prints cards until the lines reach `bytes_max`. Returns the lines, the number of their cards, and the ids that are left.
pub(crate) fn lines<S: Storage>(
    storage: &S,
    account: AccountId,
    ids: &[MessageId],
    bytes_max: usize,
) -> Result<(Bytes, u64, Vec<MessageId>), S::Error> {
    /// Each id can be that of a message with thousands of reactions.
    const QUERY_CARDS_MAX: usize = 16;
    let mut lines = BytesMut::new();
    let mut count = 0;
    let mut rest = ids.iter().copied();
    for id in rest.by_ref().take(QUERY_CARDS_MAX) {
        count += u64::from(write(storage, account, id, &mut lines)?);
        if lines.len() >= bytes_max {
            break;
        }
    }
    Ok((lines.freeze(), count, rest.collect()))
}
