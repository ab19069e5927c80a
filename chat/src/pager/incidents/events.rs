//! What all on-call rules share: the events of incidents, and waking the leader's pager.

use super::archives;
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::grammar::{ErrCode, EventDetail, MessageEvent, PageFields};
use crate::limits::INCIDENT_EVENTS_MAX;
use crate::storage::Storage;
use crate::types::pager::{Incident, IncidentEvent, PageResult, RoomPaging, TimeSpan, Timer};
use crate::types::{AccountId, ConversationEvent, EventKind, Fact, MessageId, Name, Room};

impl From<IncidentEvent> for EventKind {
    fn from(event: IncidentEvent) -> Self {
        match event {
            IncidentEvent::Triggered => Self::Triggered,
            IncidentEvent::Paged => Self::Paged,
            IncidentEvent::PageResult => Self::PageResult,
            IncidentEvent::Acknowledged => Self::Acknowledged,
            IncidentEvent::Escalated => Self::Escalated,
            IncidentEvent::Resolved => Self::Resolved,
            IncidentEvent::Expired => Self::Expired,
        }
    }
}

impl IncidentEvent {
    /// Returns the kind and the value of each `event` line that shows this event. A result has its own line, which older clients ignore.
    pub(crate) fn lines(self, id: MessageId, result: Option<PageResult>) -> impl Iterator<Item = (EventKind, String)> {
        let event = (self != Self::PageResult).then(|| (self.into(), id.to_string()));
        let result = result.map(|result| {
            let reason = result.reason();
            let detail = EventDetail::PageResult(PageFields { outcome: result.outcome(), reason: &reason });
            (EventKind::PageResult, MessageEvent { id, detail }.to_string())
        });
        event.into_iter().chain(result)
    }
}

impl ApplyContext<'_> {
    /// Returns a timer that starts with this log entry.
    pub(in crate::pager) fn timer(&self, millis: u64) -> Timer {
        Timer { since: self.time, millis }
    }

    /// Tells the leader's pager that a timer of the room is due in `millis`.
    pub(crate) fn announce_timer(&mut self, room: AccountId, millis: u64) {
        self.effects.push(Effect::PagingTimer { at: MessageId(self.index), room, timer: self.timer(millis) });
    }

    /// Returns whether a duration is at least `oncall.min_seconds`.
    pub(in crate::pager) fn allows_duration(&self, duration: &TimeSpan) -> bool {
        duration.millis() >= self.quota.paging_min_seconds.unwrap_or_default().saturating_mul(1_000)
    }

    /// Makes an incident page the first account of the order at once. The caller announces the timer.
    pub(in crate::pager) fn restart_paging<S: Storage>(
        &self,
        storage: &mut S,
        incident: &mut Incident,
    ) -> Result<(), S::Error> {
        incident.acknowledged_by = None;
        incident.round.clear();
        incident.steps = 0;
        incident.timer = Some(self.timer(0));
        incident.version = self.index;
        storage.set_incident(incident)
    }

    /// Sends an event to its room, ahead of the entry's own message if that is stored already. A session would drop a later one.
    pub(super) fn notify_before_message(&mut self, event: ConversationEvent) {
        let last = self.effects.iter().rposition(|effect| !matches!(effect, Effect::PagingTimer { .. }));
        let is_own_message = |at: &usize| matches!(&self.effects[*at], Effect::MessagePosted { message, .. } if message.id.0 == self.index);
        self.effects.insert(last.filter(is_own_message).unwrap_or(self.effects.len()), Effect::Event(event));
    }

    /// Stores an event with an incident's message, and notifies the room. The first event and the newest others stay with the message.
    pub(in crate::pager) fn record_incident_event<S: Storage>(
        &mut self,
        storage: &mut S,
        room: &Room,
        id: MessageId,
        what: IncidentEvent,
        by: AccountId,
    ) -> Result<(), S::Error> {
        self.record_event_with_result(storage, room, id, what, by, None)
    }

    pub(super) fn record_event_with_result<S: Storage>(
        &mut self,
        storage: &mut S,
        room: &Room,
        id: MessageId,
        what: IncidentEvent,
        by: AccountId,
        result: Option<PageResult>,
    ) -> Result<(), S::Error> {
        let oldest = {
            let facts = storage.facts(id)?;
            facts.incident_events().nth(1).filter(|_| facts.incident_events().count() > INCIDENT_EVENTS_MAX).cloned()
        };
        if let Some(oldest) = oldest {
            storage.set_fact(id, &oldest, false)?;
            archives::add(storage, id, &oldest)?;
        }
        storage.set_fact(id, &Fact::Incident { at: MessageId(self.index), what, by, time: self.time, result }, true)?;
        if let Some(name) = storage.paged_name(by)? {
            for (kind, value) in what.lines(id, result) {
                let event = self.event(&room.name, kind, &name, value);
                // No event may precede the `triggered` of its incident.
                if id.0 == self.index {
                    self.effects.push(Effect::Event(event));
                } else {
                    self.notify_before_message(event);
                }
            }
        }
        Ok(())
    }
}

/// Returns the id of the account with this name. Refuses if there is none, or if it is not a member of the room.
pub(crate) fn named_member<S: Storage>(storage: &S, room: &Room, name: &Name) -> OrRefused<AccountId, S> {
    let account = storage.account_id(name)?.ok_or(Refused(ErrCode::NoSuchUser))?;
    storage.member(room.id, account)?.map(|_| account).ok_or(Refused(ErrCode::NotAMember))
}

/// Gives a room the default settings if it has none. A new leader looks for timers only in rooms that have settings.
pub(crate) fn register_room<S: Storage>(storage: &mut S, room: AccountId) -> Result<(), S::Error> {
    match storage.room_paging(room)? {
        Some(_) => Ok(()),
        None => storage.set_room_paging(room, &RoomPaging::default()),
    }
}
