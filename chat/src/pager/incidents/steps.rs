//! The rules that end the steps of incidents, record the results of their pages, and start the following steps.

use super::pauses::BundlingPause;
use super::records::advance_round;
use super::{pauses, records, repeats};
use crate::core::context::ApplyContext;
use crate::limits::INCIDENT_STEPS_MAX;
use crate::pager::health::listed_rooms;
use crate::pager::intake::notifications::resolve_if_over;
use crate::pager::schedule::duty_records;
use crate::pager::schedule::held::Holding;
use crate::pager::{calls, frozen};
use crate::storage::Storage;
use crate::types::pager::{
    Incident, IncidentEvent, IncidentRecord, PageResult, PagingCondition, RoomPaging, Step, Timer, Urgency,
};
use crate::types::{AccountId, Room};

/// What the leader knows about a page that has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PageReport {
    /// The account that was paged, or the room for `@all`.
    pub account: AccountId,
    /// How the page ended.
    pub result: PageResult,
    /// Whether the room is in `oncall.rooms`.
    pub is_listed: bool,
    /// Whether the account was online.
    pub is_online: bool,
    /// The on-call order when the page began. It is left out if the page was accepted.
    pub order: Vec<AccountId>,
    /// How urgent the page was. Entries before format 18 do not say.
    pub urgency: Option<Urgency>,
}

impl PageReport {
    /// Returns the account that was paged, if there was anybody to page.
    fn paged(&self) -> Option<AccountId> {
        (self.result != PageResult::Nobody).then_some(self.account)
    }

    fn may_have_been_noticed(&self) -> bool {
        self.result.is_accepted() || self.result.is_unreachable() && self.is_online
    }

    /// Returns whether the incident's next step is due at once. Later rounds keep their pace, or a broken command would use up all steps
    /// within seconds.
    fn passes_on(&self, incident: &Incident) -> bool {
        let is_first_round = incident.steps <= incident.round.len() as u64 && !incident.round.contains(&self.account);
        let has_next = self.order.iter().any(|next| *next != self.account && !incident.round.contains(next));
        !self.may_have_been_noticed() && incident.only.is_none() && is_first_round && has_next
    }
}

/// Returns the room's incident whose timer still stands for `step`.
pub(crate) fn incident_at<S: Storage>(storage: &S, room: &Room, step: Step) -> Result<Option<Incident>, S::Error> {
    let incident = storage.incident(step.incident)?;
    Ok(incident.filter(|incident| incident.room == room.id && incident.version == step.version))
}

pub(crate) fn triggered_at<S: Storage>(storage: &S, room: &Room, step: Step) -> Result<Option<Incident>, S::Error> {
    Ok(incident_at(storage, room, step)?.filter(|incident| incident.acknowledged_by.is_none()))
}

/// Ends steps with the result of their page.
pub(crate) fn end<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    paging: RoomPaging,
    report: &PageReport,
    steps: &[Step],
) -> Result<(), S::Error> {
    let is_accepted = report.result.is_accepted();
    let mut changes_condition = false;
    let mut has_counted = false;
    for step in steps {
        let record = match triggered_at(storage, room, *step)? {
            Some(incident) => Some(end_step(storage, entry, room, &paging, report, incident)?),
            None => record_late_result(storage, entry, room, report, *step)?,
        };
        if let Some(record) = record.as_ref().filter(|_| is_accepted || !report.is_listed) {
            resolve_if_over(storage, entry, room, record)?;
        }
        has_counted |= record.is_some();
        // Any member can page somebody who has no phone, which says nothing about the room.
        changes_condition |= record.is_some_and(|record| is_accepted || !record.is_named);
    }
    if changes_condition && report.is_listed {
        let mut condition = storage.paging_condition(room.id)?;
        condition.failure = (!is_accepted).then_some((report.result, entry.time));
        storage.set_paging_condition(room.id, &condition)?;
    } else if changes_condition {
        listed_rooms::record_page(storage, entry.index, room.id, is_accepted)?;
    }
    if let Some(account) = report.paged().filter(|account| has_counted && *account != room.id) {
        duty_records::record_page(storage, room.id, entry.time, &paging, account)?;
    }
    let Some(urgency) = report.urgency else {
        return frozen::bundling::start_bundling(storage, entry, room, paging, report.paged());
    };
    let pause = BundlingPause { account: report.account, since: entry.time, urgency, has_failed: !is_accepted };
    pauses::start(storage, entry, room.id, &paging, pause)
}

fn end_step<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    paging: &RoomPaging,
    report: &PageReport,
    mut incident: Incident,
) -> Result<IncidentRecord, S::Error> {
    let PageReport { account, result, .. } = *report;
    let what = if report.paged().is_some() { IncidentEvent::Paged } else { IncidentEvent::PageResult };
    entry.record_event_with_result(storage, room, incident.id, what, account, Some(result))?;

    let mut record = records::of(storage, &incident)?;
    // An incident that was handed to a person returns to the on-call order.
    let was_handed_over = !record.is_named && incident.only.take().is_some();
    record.last_step = incident.version;
    record.failures = if result.is_accepted() { 0 } else { record.failures + 1 };
    record.has_failed_round =
        report.is_listed && !record.is_named && !was_handed_over && record.failures >= report.order.len().max(1) as u64;
    let since = record.flapping.record_page(account, incident.last_paged.is_none(), entry.time);
    storage.set_incident_record(&record)?;

    if record.is_named
        && record.failures == 1
        && let Some(name) = storage.paged_name(account)?
    {
        let line = format!("The page to {name} for incident {} failed: {}.", incident.id, result.reason());
        entry.tell_room(storage, room.id, line, [incident.sender])?;
    }
    let mut timer = Timer { since, millis: paging.escalate.millis() };
    if let Some(urgency) = report.urgency {
        timer.since = repeats::record_page(storage, entry.index, &incident, (account, urgency))?.unwrap_or(since);
    }
    let passes_on = report.passes_on(&incident);
    let may_get_answer = passes_on || report.may_have_been_noticed();
    calls::report_step(storage, entry, room.id, incident.id, if may_get_answer { timer.millis } else { 0 })?;
    let timer = if passes_on { entry.timer(0) } else { timer };
    begin_next_step(storage, entry, room, incident, report.paged(), timer)?;
    // It may have risen while the page was on its way.
    repeats::ring_if_risen(storage, entry, record.id)?;
    Ok(record)
}

/// Records the result of a page that an acknowledgement or a resolve has overtaken. Returns `None` if the step has a result already.
fn record_late_result<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    report: &PageReport,
    step: Step,
) -> Result<Option<IncidentRecord>, S::Error> {
    let is_new = |record: &IncidentRecord| {
        record.room == room.id && record.last_step < step.version && step.version < entry.index
    };
    let Some(mut record) = storage.incident_record(step.incident)?.filter(is_new) else { return Ok(None) };
    record.last_step = step.version;
    storage.set_incident_record(&record)?;
    if storage.message_in_mailbox(room.id, record.id)?.is_some() {
        entry.record_event_with_result(
            storage,
            room,
            record.id,
            IncidentEvent::PageResult,
            report.account,
            Some(report.result),
        )?;
    }
    // An alert that flaps faster than a page goes out must escalate too.
    if let Some(alert) = record.alert.filter(|_| record.flapping.unanswered > 0)
        && let Some(mut latest) = storage.latest_incident_record(room.id, alert)?
    {
        latest.flapping.record_page(report.account, true, entry.time);
        advance_round(&mut latest.flapping.round, report.account);
        storage.set_incident_record(&latest)?;
    }
    Ok(Some(record))
}

impl Incident {
    /// Returns whether its last page has failed, and nobody has acknowledged or escalated it since. An acknowledgement resets the
    /// record's failures, and an escalation the steps.
    pub(crate) fn can_be_retried(&self, record: &IncidentRecord) -> bool {
        record.failures > 0 && self.steps > 0 && self.timer.is_some()
    }
}

/// Records that a retry has reached an account. The incidents continue as if that account's step had only now succeeded, so those whom
/// they passed on to in vain keep their turns.
pub(crate) fn record_retry<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    paging: &RoomPaging,
    (account, result): (AccountId, PageResult),
    steps: &[Step],
) -> Result<(), S::Error> {
    let report = PageReport { account, result, is_listed: true, is_online: false, order: Vec::new(), urgency: None };
    let mut has_counted = false;
    for step in steps {
        let Some(mut incident) = triggered_at(storage, room, *step)? else {
            has_counted |= record_late_result(storage, entry, room, &report, *step)?.is_some();
            continue;
        };
        let mut record = records::of(storage, &incident)?;
        if !incident.can_be_retried(&record) {
            continue;
        }
        has_counted = true;
        entry.record_event_with_result(storage, room, incident.id, IncidentEvent::PageResult, account, Some(result))?;
        record.failures = 0;
        record.has_failed_round = false;
        record.flapping.record_page(account, false, entry.time);
        storage.set_incident_record(&record)?;
        if let Some(position) = incident.round.iter().position(|paged| *paged == account) {
            let passed_on = incident.round.drain(position..).count() as u64 - 1;
            incident.steps = incident.steps.saturating_sub(passed_on).max(1);
        }
        advance_round(&mut incident.round, account);
        incident.last_paged = Some(account);
        incident.timer = Some(entry.timer(paging.escalate.millis()));
        incident.version = entry.index;
        storage.set_incident(&incident)?;
        resolve_if_over(storage, entry, room, &record)?;
    }
    if has_counted {
        let condition = storage.paging_condition(room.id)?;
        storage.set_paging_condition(room.id, &PagingCondition { failure: None, ..condition })?;
    }
    entry.announce_timer(room.id, 0);
    Ok(())
}

pub(crate) fn begin_next_step<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    mut incident: Incident,
    paged: Option<AccountId>,
    timer: Timer,
) -> Result<(), S::Error> {
    if let Some(account) = paged {
        advance_round(&mut incident.round, account);
        incident.last_paged = Some(account);
    }
    let timer = if incident.is_escalation_pending { entry.timer(0) } else { timer };
    incident.steps += 1;
    incident.timer = (incident.steps < INCIDENT_STEPS_MAX).then_some(timer);
    incident.is_escalation_pending = false;
    incident.version = entry.index;
    storage.set_incident(&incident)?;
    if incident.timer.is_none() {
        let line = format!(
            "Incident {} has stopped paging after {INCIDENT_STEPS_MAX} steps. Escalate it to page again.",
            incident.id
        );
        entry.tell_room(storage, room.id, line, room.owner)?;
    }
    Ok(())
}

/// Hands incidents whose named person cannot be paged to the rotation.
pub(crate) fn reroute<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    steps: &[Step],
) -> Result<(), S::Error> {
    for step in steps {
        let Some(mut incident) = triggered_at(storage, room, *step)? else { continue };
        let Some(account) = incident.only.take() else { continue };
        let cause = match storage.member(room.id, account)? {
            None => "has left the room",
            Some(_) if storage.is_suspended(account)? => "is suspended",
            Some(_) => continue,
        };
        entry.restart_paging(storage, &mut incident)?;
        records::update(storage, &incident, |record| {
            record.is_named = false;
            record.failures = 0;
        })?;
        if let Some(name) = storage.name_of(account)? {
            let is_held = Holding::read(storage, room.id)?.holds(storage, &incident)?;
            let wait = if is_held { "waits until the hold ends, and then " } else { "" };
            let line = format!("{name} {cause}, so incident {} {wait}pages whoever is on call.", incident.id);
            entry.tell_room(storage, room.id, line, [incident.sender])?;
        }
    }
    entry.announce_timer(room.id, 0);
    Ok(())
}
