//! Handlers for the on-call requests that only read: `oncall`, `incidents`, the list of job heartbeats, and the calendar.

use bytes::BytesMut;
use chat::limits::SHIFTS_MAX;
use chat::pager::{HoursFor, IncidentScope, OnCallDetails, Schedule, Shifts, Skip, TargetKind};
use chat::{AccountId, Callers, DataLine, ErrCode, MessageId, Millis, Name, OkLine, Reply, reads};

use super::callers;
use super::context::{HandlerContext, HandlerResult};
use crate::on_call::holds;
use crate::on_call::order::{Order, Period};
use crate::on_call::schedule_changes::{HORIZON_MILLIS, name_in};
use crate::session::messages::SessionOp;

/// Handles `oncall`: prints a room's settings, and its on-call order at the time `at`, or now.
pub async fn oncall(ctx: HandlerContext, account: AccountId, room: Name, at: Option<Millis>) -> HandlerResult {
    let is_now = at.is_none();
    let at = match at {
        Some(at) => at,
        None => ctx.now().await?,
    };
    ctx.needs_login();
    // Messages may have filled the output while the time was requested.
    ctx.room().await?;
    let details = match ctx.try_read(SessionOp::Read, reads::ReadSchedule { account, room: room.clone() }).await? {
        Ok(details) => details,
        Err(ErrCode::NotAMember) if is_now => return Box::pin(callers::person_on_call(ctx, room, at)).await,
        Err(code) => return Err(Reply::err(code)),
    };
    let at = if is_now { details.schedule.duty.time_at(at) } else { at };
    let (lines, next_change) = oncall_lines(&details, at);
    drop(details);
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::OnCall { room: room.as_str(), next_change }))
}

/// Returns the lines, and the next time at which the order can change.
fn oncall_lines(details: &OnCallDetails, at: Millis) -> (BytesMut, Option<Millis>) {
    let OnCallDetails { schedule, subscriptions, takes_callers } = details;
    let name = |account: AccountId| name_in(schedule, account);
    let mut lines = BytesMut::new();
    write_rotation(schedule, &mut lines);
    if !schedule.targets.list.is_empty() {
        // Another account or room may have taken the name of a deleted one.
        let existing = schedule.targets.list.iter().filter(|target| target.kind != TargetKind::Gone);
        let targets = existing.map(|target| name(target.id)).collect();
        DataLine::Then { after: schedule.targets.after as u64, targets }.write(&mut lines);
    }
    for one in schedule.paging.overrides.iter().filter(|one| one.until > at) {
        DataLine::Override { name: name(one.account), from: one.from, until: one.until }.write(&mut lines);
        for part in one.voided_by(schedule.absences_of(one.account), at) {
            DataLine::OverrideVoided { from: part.start, until: part.end }.write(&mut lines);
        }
    }
    let order = Order::new(schedule);
    for account in order.at(at) {
        let subscriptions = subscriptions.get(&account).map_or(0, |count| *count as u64);
        DataLine::OnCall { name: name(account), subscriptions }.write(&mut lines);
    }
    for Skip { target, person, cause } in schedule.skips(at) {
        DataLine::Skipped { target: name(target), name: person.map_or("", name), cause: cause.as_str() }
            .write(&mut lines);
    }
    if *takes_callers {
        DataLine::Callers { who: Callers::Anyone.as_str() }.write(&mut lines);
    }
    write_holds(schedule, at, &mut lines);
    (lines, order.next_change(at))
}

pub(super) fn write_rotation(schedule: &Schedule, lines: &mut BytesMut) {
    let paging = &schedule.paging;
    let names = paging.rotation.iter().map(|account| name_in(schedule, *account)).collect();
    let shift = &paging.shifts.as_ref().map(Shifts::shift).unwrap_or_default();
    let start = paging.shifts.as_ref().map_or("", |shifts| shifts.start.as_str());
    let escalate = paging.escalate.as_str();
    DataLine::Rotation { names, shift, start, escalate, ack_timeout: paging.ack_timeout_text() }.write(lines);
}

fn write_holds(schedule: &Schedule, at: Millis, lines: &mut BytesMut) {
    let duty = &schedule.duty;
    if let Some(maintenance) = duty.maintenance_at(at) {
        DataLine::Maintenance { by: name_in(schedule, maintenance.by), until: maintenance.until }.write(lines);
    }
    if let Some(hours) = &duty.hours {
        DataLine::Hours { hours: &hours.to_string(), next_change: holds::next_change(hours, at) }.write(lines);
    }
    if schedule.hours_for != HoursFor::All {
        DataLine::HoursFor { scope: schedule.hours_for.as_str() }.write(lines);
    }
    if let Some(hold) = holds::hold_at(duty, at) {
        DataLine::Hold { reason: hold.reason.as_str(), until: holds::resumes_after(schedule, hold) }.write(lines);
    }
}

/// Handles `calendar|#room`, which only the HTTP listener sends: prints `shift|name|from|until` for the period in progress and the next
/// ones. The name is empty while nobody is on call.
pub async fn calendar(ctx: HandlerContext, account: AccountId, room: Name) -> HandlerResult {
    let now = ctx.now().await?;
    ctx.needs_login();
    ctx.room().await?;
    let (lines, count) = calendar_lines(&ctx.read(reads::ReadSchedule { account, room }).await?.schedule, now);
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::Calendar { count }))
}

/// Returns the `shift` lines and their number.
pub(super) fn calendar_lines(schedule: &Schedule, now: Millis) -> (BytesMut, u64) {
    let order = Order::new(schedule);
    let mut lines = BytesMut::new();
    let mut count = 0;
    let begins_in_time = |period: &Period| period.from.0.saturating_sub(now.0) <= HORIZON_MILLIS;
    for period in order.periods(now).take(SHIFTS_MAX).take_while(begins_in_time) {
        write_shift(schedule, period, &mut lines);
        count += 1;
    }
    (lines, count)
}

pub(super) fn write_shift(schedule: &Schedule, Period { account, from, until }: Period, lines: &mut BytesMut) {
    DataLine::Shift { name: account.map_or("", |account| name_in(schedule, account)), from, until }.write(lines);
}

/// Handles `incidents`. One linearizable read selects the incidents, and they are then printed as fast as the client takes them.
pub async fn incidents(
    ctx: HandlerContext,
    account: AccountId,
    scope: IncidentScope,
    with_details: bool,
) -> HandlerResult {
    ctx.needs_login();
    let mut ids = ctx.read(reads::SelectIncidents { account, scope }).await?;
    let mut count = 0;
    while !ids.is_empty() {
        ctx.holds(size_of_val(&*ids));
        let bytes_max = ctx.room().await?;
        let (lines, listed, rest) =
            ctx.read_local(reads::PrintIncidents { account, ids, with_details, bytes_max }).await?;
        count += listed;
        ctx.print_lines(&lines);
        ids = rest;
    }
    Ok(ctx.done(OkLine::Incidents { count }))
}

/// Handles `incidents|ids|cards`. Only the first read needs to be linearizable.
pub async fn cards(ctx: HandlerContext, account: AccountId, mut ids: Vec<MessageId>) -> HandlerResult {
    ctx.needs_login();
    let mut count = 0;
    let mut is_first = true;
    while !ids.is_empty() {
        let bytes_max = ctx.room().await?;
        let (lines, listed, rest) = ctx.read_step(is_first, reads::PrintCards { account, ids, bytes_max }).await?;
        count += listed;
        (ids, is_first) = (rest, false);
        ctx.print_in_pieces(lines).await?;
    }
    Ok(ctx.done(OkLine::Incidents { count }))
}

/// Handles `heartbeat|#room`: lists the room's job heartbeats.
pub async fn job_heartbeats(ctx: HandlerContext, account: AccountId, room: Name) -> HandlerResult {
    ctx.needs_login();
    let heartbeats = ctx.read(reads::ListJobHeartbeats { account, room: room.clone() }).await?;
    let count = heartbeats.len();
    let mut lines = BytesMut::new();
    for heartbeat in heartbeats {
        let line = DataLine::Heartbeat {
            job: heartbeat.name.as_str(),
            timeout: heartbeat.timeout.as_str(),
            reported: heartbeat.reported,
            is_up: heartbeat.incident.is_none(),
        };
        line.write(&mut lines);
    }
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::Heartbeat { room: room.as_str(), jobs: count as u64 }))
}
