//! The rules of `trigger`, `acknowledge`, `escalate` and `resolve`.

use super::details::TimelineDetails;
use super::events::{named_member, register_room};
use super::{archives, interruptions, records, retention, snoozes, tracking, whole_rooms};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::followers;
use crate::core::message_extras::MessageExtras;
use crate::core::outcome::Outcome;
use crate::core::rights::{Deed, has_blocked, require, room_for};
use crate::features::Feature;
use crate::grammar::ErrCode;
use crate::limits::{INCIDENTS_DURING_HOLD_MAX, INCIDENTS_MAX};
use crate::pager::arguments::{AlertText, IncidentSelector};
use crate::pager::notices::register_monitor;
use crate::pager::{calls, conversions, frozen};
use crate::storage::Storage;
use crate::types::pager::{Dedup, Incident, IncidentEvent, JobName, TimeSpan, Timer, TriggerResult};
use crate::types::{AccountId, EventKind, Fact, MessageId, Name, Principal, Room, Text};

/// What a trigger is going to do.
pub(crate) enum TriggerPlan {
    /// The trigger opens an incident in the room.
    Open(Room, Origin),
    /// The trigger repeats this unresolved incident.
    Repeat(Room, Box<Incident>),
    /// The room is full, so the alert joins its overflow incident.
    Overflow(Room),
}

/// The fields of a new [`Incident`] that depend on how it was triggered.
#[derive(Default)]
pub(crate) struct Origin {
    pub dedup: Option<Dedup>,
    pub job: Option<JobName>,
    pub only: Option<AccountId>,
}

/// Decides what a `trigger` does, or refuses it.
pub(crate) fn check_trigger<S: Storage>(
    storage: &S,
    me: &Principal,
    room: &Name,
    only: Option<&Name>,
    dedup: Option<&Dedup>,
) -> OrRefused<TriggerPlan, S> {
    let room = room_for(storage, me.id, Deed::Page, room)?;
    let only = only.map(|name| named_member(storage, &room, name)).transpose()?;
    if let Some(dedup) = dedup
        && let Some(incident) = storage.incident_with_dedup(room.id, me.id, dedup)?
    {
        return Ok(TriggerPlan::Repeat(room, Box::new(incident)));
    }
    if overflows(storage, &room)? {
        if only.is_none() || storage.duty(room.id)?.hold.is_none() {
            return Ok(TriggerPlan::Overflow(room));
        }
        // The overflow incident is held, so a page that names a person needs its own.
        if storage.incidents_count(room.id)? >= INCIDENTS_DURING_HOLD_MAX as u64 {
            return Err(Refused(ErrCode::TooMany));
        }
    }
    Ok(TriggerPlan::Open(room, Origin { dedup: dedup.cloned(), job: None, only }))
}

/// Returns whether a new alert must join the overflow incident. Before format 16, it is refused instead.
pub(crate) fn overflows<S: Storage>(storage: &S, room: &Room) -> OrRefused<bool, S> {
    let is_full = storage.incidents_count(room.id)? >= INCIDENTS_MAX as u64;
    if is_full && !storage.has_feature(Feature::OverflowIncidents) {
        Err(Refused(ErrCode::TooMany))
    } else {
        Ok(is_full)
    }
}

/// Opens an incident, or stores the new text of an unresolved one.
pub(crate) fn trigger<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    plan: TriggerPlan,
    alert: &AlertText,
) -> OrRefused<Outcome, S> {
    let (id, result) = match plan {
        TriggerPlan::Open(room, origin) => (open(storage, entry, me, room, origin, alert)?, TriggerResult::New),
        TriggerPlan::Repeat(room, incident) => (incident.id, repeat(storage, entry, me, room, *incident, alert)?),
        TriggerPlan::Overflow(room) => overflow(storage, entry, me, room, alert)?,
    };
    Ok(Outcome::Triggered { id, result, time: entry.time })
}

/// Adds an alert to the room's overflow incident, or opens that. It has no deduplication key, so no monitor can resolve it.
pub(crate) fn overflow<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: Room,
    alert: &AlertText,
) -> OrRefused<(MessageId, TriggerResult), S> {
    let mut condition = storage.paging_condition(room.id)?;
    let text = Text::from_stored(&format!("Overflow (too many unresolved incidents): {}", alert.text));
    let alert = AlertText { text, mentions: alert.mentions.clone() };
    let Some(mut incident) = condition.overflow.map_or(Ok(None), |id| storage.incident(id))? else {
        condition.overflow = Some(MessageId(entry.index));
        storage.set_paging_condition(room.id, &condition)?;
        return Ok((open(storage, entry, me, room, Origin::default(), &alert)?, TriggerResult::New));
    };
    if incident.acknowledged_by.is_some() || incident.timer.is_none() {
        entry.restart_paging(storage, &mut incident)?;
        entry.record_incident_event(storage, &room, incident.id, IncidentEvent::Escalated, me.id)?;
        entry.announce_timer(room.id, 0);
    }
    tracking::end_silence(storage, incident.id, entry.time)?;
    tracking::update(storage, incident.id, |tracking| tracking.grown = entry.index)?;
    Ok((incident.id, repeat(storage, entry, me, room, incident, &alert)?))
}

/// Stores the message of a new incident, whose first step is due at once.
pub(crate) fn open<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: Room,
    Origin { dedup, job, only }: Origin,
    alert: &AlertText,
) -> OrRefused<MessageId, S> {
    let id = MessageId(entry.index);
    let extras = MessageExtras { mentions: alert.mentions.clone(), ..MessageExtras::default() };
    let mut facts = extras.facts(storage, me, room.id)?;
    facts.push(Fact::Incident { at: id, what: IncidentEvent::Triggered, by: me.id, time: entry.time, result: None });
    let mut incident = Incident {
        id,
        room: room.id,
        sender: me.id,
        dedup,
        job,
        only,
        last_message: id,
        acknowledged_by: None,
        last_paged: None,
        round: Vec::new(),
        steps: 0,
        is_escalation_pending: false,
        timer: Some(entry.timer(0)),
        version: entry.index,
    };
    register_room(storage, room.id)?;
    if incident.dedup.is_some() && only.is_none() {
        register_monitor(storage, room.id, me.id)?;
    }
    archives::open(storage, id)?;
    records::open(storage, &mut incident, entry.time)?;
    storage.set_incident(&incident)?;
    entry.set_archived(storage, &me.name, &room, false)?;
    entry.store_room_message(storage, me, room, &alert.text, facts)?;
    entry.announce_timer(incident.room, 0);
    Ok(id)
}

/// Stores the text of a repeated trigger as a reply to the incident, unless it equals the last one.
pub(crate) fn repeat<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: Room,
    mut incident: Incident,
    alert: &AlertText,
) -> OrRefused<TriggerResult, S> {
    if storage.message_in_mailbox(room.id, incident.last_message)?.is_some_and(|last| last.text == alert.text) {
        return Ok(TriggerResult::Same);
    }
    let extras =
        MessageExtras { mentions: alert.mentions.clone(), replies_to: Some(incident.id), ..MessageExtras::default() };
    let mut facts = extras.facts(storage, me, room.id)?;
    if let Some(account) = incident.acknowledged_by.filter(|account| *account != me.id)
        && !facts.contains(&Fact::Mentioned(account))
        && storage.member(room.id, account)?.is_some()
        && !has_blocked(storage, account, me.id)?
    {
        facts.push(Fact::Mentioned(account));
    }
    followers::add_quiet_reply(storage, room.id, incident.id, me.id, &facts)?;
    incident.last_message = MessageId(entry.index);
    storage.set_incident(&incident)?;
    entry.store_room_message(storage, me, room, &alert.text, facts)?;
    Ok(TriggerResult::Changed)
}

/// Returns the room of an incident, resolved or not. Refuses if the id is not that of an incident, or the account is not a member.
pub(crate) fn room_of_incident<S: Storage>(storage: &S, account: AccountId, id: MessageId) -> OrRefused<Room, S> {
    let no_incident = || Refused(ErrCode::NoSuchMessage);
    let (room, _) = storage.room_and_sender(id)?.ok_or_else(no_incident)?;
    storage.facts(id)?.incident_events().next().ok_or_else(no_incident)?;
    // A deleted room has no members.
    let room = storage.room(room)?.ok_or(Refused(ErrCode::NotAMember))?;
    require(storage, account, Deed::Answer, &room).map(|()| room)
}

/// Refuses what [`select`] would refuse.
pub(crate) fn check_selector<S: Storage>(storage: &S, me: &Principal, which: &IncidentSelector) -> OrRefused<(), S> {
    match which {
        IncidentSelector::Id(id) => room_of_incident(storage, me.id, *id).map(drop),
        IncidentSelector::Ids(_) => Ok(()),
        IncidentSelector::Dedup(room, _) => room_for(storage, me.id, Deed::Page, room).map(drop),
        IncidentSelector::Triggered(room) => room_for(storage, me.id, Deed::Answer, room).map(drop),
    }
}

/// Returns the selected incidents that are unresolved, oldest first. Neighbours of the same room form a group.
fn select<S: Storage>(
    storage: &S,
    me: &Principal,
    which: &IncidentSelector,
) -> OrRefused<Vec<(Room, Vec<Incident>)>, S> {
    let mut groups = Vec::new();
    match which {
        IncidentSelector::Id(id) => {
            groups.push((room_of_incident(storage, me.id, *id)?, Vec::from_iter(storage.incident(*id)?)));
        }
        IncidentSelector::Dedup(room, dedup) => {
            let room = room_for(storage, me.id, Deed::Page, room)?;
            let incident = storage.incident_with_dedup(room.id, me.id, dedup)?;
            groups.push((room, Vec::from_iter(incident)));
        }
        IncidentSelector::Triggered(room) => {
            let room = room_for(storage, me.id, Deed::Answer, room)?;
            let incidents = storage.triggered_incidents(room.id, usize::MAX)?;
            groups.push((room, incidents));
        }
        // An incident that was erased meanwhile must not keep the others paging, so nothing is refused.
        IncidentSelector::Ids(ids) => {
            for id in ids.as_slice() {
                let Some(incident) = storage.incident(*id)? else { continue };
                if let Some((_, incidents)) = groups.last_mut().filter(|(room, _)| room.id == incident.room) {
                    incidents.push(incident);
                } else if storage.member(incident.room, me.id)?.is_some() {
                    groups.extend(storage.room(incident.room)?.map(|room| (room, vec![incident])));
                }
            }
        }
    }
    Ok(groups)
}

/// Stops the steps of the selected incidents for `duration`, or else for the room's `ack_timeout`. If the person answers a page, `seen` is
/// its [`crate::pager::PhonePage::as_of`].
pub(crate) fn acknowledge<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    which: &IncidentSelector,
    duration: Option<&TimeSpan>,
    seen: Option<u64>,
) -> OrRefused<Outcome, S> {
    if let IncidentSelector::Triggered(room) = which
        && storage.has_feature(Feature::ShortSteps)
    {
        return whole_rooms::acknowledge_some(storage, entry, me, room, duration);
    }
    let mut count = 0;
    for (room, incidents) in select(storage, me, which)? {
        count += incidents.len() as u64;
        acknowledge_in_room(storage, entry, me, &room, incidents, duration, seen)?;
    }
    for id in which.ids() {
        records::answer_late(storage, entry, me.id, *id)?;
    }
    Ok(Outcome::Counted(count))
}

pub(super) fn acknowledge_in_room<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: &Room,
    incidents: Vec<Incident>,
    duration: Option<&TimeSpan>,
    seen: Option<u64>,
) -> Result<(), S::Error> {
    if incidents.is_empty() {
        return Ok(());
    }
    let paging = storage.room_paging(room.id)?.unwrap_or_default();
    let timer = duration.or(paging.ack_timeout.as_ref()).map(|duration| entry.timer(duration.millis()));
    for incident in incidents {
        if let Some(timer) = duration.and(timer) {
            entry.record_snooze(storage, incident.id, timer)?;
        }
        entry.acknowledge_incident(storage, room, incident, me.id, timer, seen)?;
    }
    if let Some(timer) = timer {
        entry.announce_timer(room.id, timer.millis);
    }
    Ok(())
}

/// Ends the acknowledgement of an incident, and makes its next step due at once.
pub(crate) fn escalate<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    id: MessageId,
) -> OrRefused<Outcome, S> {
    let room = room_of_incident(storage, me.id, id)?;
    let Some(mut incident) = storage.incident(id)? else { return Ok(Outcome::Counted(0)) };
    if incident.acknowledged_by.is_none() && incident.timer.is_some_and(|timer| timer.due() <= entry.time) {
        // A page may be on its way. It must still count, or the same account would be paged again instead of the next one.
        incident.is_escalation_pending = true;
    } else {
        incident.acknowledged_by = None;
        incident.version = entry.index;
    }
    incident.timer = Some(entry.timer(0));
    incident.steps = 0;
    storage.set_incident(&incident)?;
    snoozes::end_all(storage, entry, &incident)?;
    entry.record_incident_event(storage, &room, id, IncidentEvent::Escalated, me.id)?;
    entry.announce_timer(room.id, 0);
    Ok(Outcome::Counted(1))
}

/// Resolves the selected incidents.
pub(crate) fn resolve<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    which: &IncidentSelector,
) -> OrRefused<Outcome, S> {
    let mut count = 0;
    for (room, incidents) in select(storage, me, which)? {
        count += incidents.len() as u64;
        for incident in &incidents {
            if let IncidentSelector::Id(_) | IncidentSelector::Ids(_) = which {
                records::answer(storage, incident)?;
            }
            entry.resolve_incident(storage, &room, incident, me.id)?;
        }
        conversions::forget_triggers(storage, room.id, me, which)?;
    }
    Ok(Outcome::Counted(count))
}

impl ApplyContext<'_> {
    /// Acknowledges an incident in the name of the account `by`. The caller announces the timer.
    pub(super) fn acknowledge_incident<S: Storage>(
        &mut self,
        storage: &mut S,
        room: &Room,
        mut incident: Incident,
        by: AccountId,
        timer: Option<Timer>,
        seen: Option<u64>,
    ) -> Result<(), S::Error> {
        incident.acknowledged_by = Some(by);
        incident.is_escalation_pending = false;
        incident.timer = timer;
        incident.version = self.index;
        storage.set_incident(&incident)?;
        records::answer(storage, &incident)?;
        followers::add_responder(storage, room.id, incident.id, by)?;
        self.record_incident_event(storage, room, incident.id, IncidentEvent::Acknowledged, by)?;
        calls::report_answer(storage, self, room.id, incident.id, Some(by), "acknowledged")?;
        if storage.has_feature(Feature::ThreeRules) {
            interruptions::on_acknowledged(storage, self, room, incident, seen)
        } else {
            frozen::alert_groups::limit_acknowledgement(storage, self, room, &mut incident, seen)
        }
    }

    /// Records that this entry's acknowledgement of an incident is a snooze.
    pub(super) fn record_snooze<S: Storage>(
        &self,
        storage: &mut S,
        id: MessageId,
        timer: Timer,
    ) -> Result<(), S::Error> {
        TimelineDetails::update(storage, id, self.index, |details| details.add_snooze(self.index, timer.due()))
    }

    /// Resolves an incident in the name of the account `by`.
    pub(in crate::pager) fn resolve_incident<S: Storage>(
        &mut self,
        storage: &mut S,
        room: &Room,
        incident: &Incident,
        by: AccountId,
    ) -> Result<(), S::Error> {
        self.record_incident_event(storage, room, incident.id, IncidentEvent::Resolved, by)?;
        calls::report_answer(storage, self, room.id, incident.id, Some(by), "resolved")?;
        self.remove_incident(storage, incident)
    }

    /// Resolves the incidents among the messages `ids`, which are being removed from `room`, and notifies the members. `by` is named as the
    /// resolver.
    pub(in crate::pager) fn resolve_incidents_among<S: Storage>(
        &mut self,
        storage: &mut S,
        room: &Room,
        ids: &[MessageId],
        by: &Name,
    ) -> Result<(), S::Error> {
        if !storage.has_feature(Feature::Paging) {
            return Ok(());
        }
        for id in ids {
            if let Some(incident) = storage.incident(*id)? {
                self.effects.push(Effect::Event(self.event(&room.name, EventKind::Resolved, by, id.to_string())));
                calls::report_answer(storage, self, room.id, *id, None, "removed")?;
                self.remove_incident(storage, &incident)?;
            }
        }
        Ok(())
    }

    /// Removes an incident from the unresolved ones, and restarts the timeout of its job heartbeat.
    fn remove_incident<S: Storage>(&mut self, storage: &mut S, incident: &Incident) -> Result<(), S::Error> {
        if let Some(job) = &incident.job
            && let Some(mut heartbeat) = storage.job_heartbeat(incident.room, job)?
        {
            heartbeat.incident = None;
            heartbeat.since = self.time;
            heartbeat.version = self.index;
            storage.set_job_heartbeat(&heartbeat)?;
            self.announce_timer(incident.room, heartbeat.timeout.millis());
        }
        retention::resume(storage, incident)?;
        records::close(storage, incident, self.time)?;
        storage.remove_incident(incident.id)
    }
}
