//! The handlers for `absence` and `schedule`, except for the forms that are plain changes, and for a person's own calendar.

mod entries;

use std::ops::Range;

use bytes::BytesMut;
use chat::limits::SHIFTS_MAX;
use chat::pager::{Absence, Period, Schedule, ScheduleChange};
use chat::{
    AccountId, Change, DataLine, ErrCode, IntegrationKey, Millis, Name, OkLine, Outcome, Principal, Read, Refusal,
    Reply, ScheduleRequest, reads,
};

use super::callers::callable_rooms;
use super::changes::attempt;
use super::context::{HandlerContext, HandlerResult};
use super::integrations::hash;
use super::operations::{unexpected_answer, written};
use crate::on_call::holds;
use crate::on_call::order::{Order, Stretch};
use crate::on_call::schedule_changes::{HORIZON_MILLIS, STEPS_MAX, name_in};
use crate::session::messages::SessionOp;

/// A list that covers all of an account's rooms takes no further room once it has this many lines.
const OWN_LINES_MAX: u64 = 2_000;

pub async fn schedule(ctx: HandlerContext, me: Principal, request: Box<ScheduleRequest>) -> HandlerResult {
    ctx.needs_login();
    let now = ctx.now().await?;
    // Each form is boxed, so that a waiting handler holds only the memory of its own.
    match *request {
        ScheduleRequest::OwnAbsences => Box::pin(absences(ctx, vec![me.name], now, true)).await,
        ScheduleRequest::AbsencesOf(names) => Box::pin(absences(ctx, names, now, false)).await,
        ScheduleRequest::Preview(name, period) => Box::pin(preview(ctx, me, name, period, now)).await,
        ScheduleRequest::Room(room) => Box::pin(room_duties(ctx, me.id, room, now)).await,
        ScheduleRequest::Entries(room, draft) => {
            Box::pin(list_entries(ctx, reads::ReadEntries { account: me.id, room, draft: draft.map(Box::new), now }))
                .await
        }
        ScheduleRequest::Own => Box::pin(own_duties(ctx, me, now)).await,
        ScheduleRequest::Past(room, period) => {
            Box::pin(past(ctx, me.id, room, period.start..period.end.min(now))).await
        }
        ScheduleRequest::NewKey => Box::pin(create_key(ctx, me)).await,
        ScheduleRequest::PagingRooms => Box::pin(paging_rooms(ctx, me.id)).await,
        ScheduleRequest::Callable => Box::pin(callable_rooms(ctx, now)).await,
    }
}

/// Handles `calendar|name`, which only the HTTP listener sends. It is answered like `schedule`.
pub async fn own_calendar(ctx: HandlerContext, me: Principal, name: Name) -> HandlerResult {
    if name != me.name {
        return Err(Refusal::new(ErrCode::Forbidden, "only its own account can read this calendar").into());
    }
    schedule(ctx, me, Box::new(ScheduleRequest::Own)).await
}

/// Runs a linearizable read, as soon as the output has room for a page.
async fn ask<R: Read>(ctx: &HandlerContext, read: R) -> Result<R::Answer, Reply<'static>> {
    ctx.room().await?;
    ctx.read(read).await
}

/// Prints the absences of each account that have not ended: `all` of them, or else only one that is in progress.
async fn absences(ctx: HandlerContext, names: Vec<Name>, now: Millis, all: bool) -> HandlerResult {
    ctx.holds(size_of_val(&*names));
    let mut found = ask(&ctx, reads::ListAbsences { names }).await?;
    found.retain(|(_, absence)| absence.until > now && (all || absence.from <= now));
    found.dedup_by(|(name, _), (previous, _)| !all && name == previous);
    let count = found.len() as u64;
    let mut lines = BytesMut::new();
    for (name, absence) in found {
        write_absence(name.as_str(), absence, &mut lines);
    }
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::Absences { count }))
}

fn write_absence(name: &str, Absence { id, from, until }: Absence, lines: &mut BytesMut) {
    DataLine::Absence { id, name, from, until }.write(lines);
}

async fn room_duties(ctx: HandlerContext, account: AccountId, room: Name, now: Millis) -> HandlerResult {
    let (lines, count) = duty_lines(&*ask(&ctx, reads::ReadDuties { account, room: room.clone() }).await?, now);
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::Schedule { room: room.as_str(), count }))
}

async fn paging_rooms(ctx: HandlerContext, account: AccountId) -> HandlerResult {
    let rooms = ask(&ctx, reads::ListOwnPagingRooms { account }).await?;
    let count = rooms.len() as u64;
    let lines = written(rooms.iter().map(|room| DataLine::PagingRoom { room: room.as_str() }));
    drop(rooms);
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::Schedule { room: "", count }))
}

async fn list_entries(ctx: HandlerContext, query: reads::ReadEntries) -> HandlerResult {
    let (room, now) = (query.room.clone(), query.now);
    let (lines, count) = entries::entry_lines(&*ask(&ctx, query).await?, now);
    ctx.print_in_pieces(lines.into()).await?;
    Ok(ctx.done(OkLine::Schedule { room: room.as_str(), count }))
}

/// Returns the stretch in progress, and those that begin within the horizon.
fn coming_stretches(schedule: &Schedule, now: Millis) -> Vec<Stretch> {
    let now = schedule.duty.time_at(now);
    let begins_in_time = |stretch: &Stretch| stretch.from.0.saturating_sub(now.0) <= HORIZON_MILLIS;
    Order::new(schedule).stretches(now).take(SHIFTS_MAX).take_while(begins_in_time).collect()
}

/// Returns the lines of `schedule|#room`, and the number of duties in them.
fn duty_lines(schedule: &Schedule, now: Millis) -> (BytesMut, u64) {
    let name = |account: Option<AccountId>| account.map_or("", |account| name_in(schedule, account));
    let mut lines = BytesMut::new();
    let stretches = coming_stretches(schedule, now);
    for &Stretch { on_call, backup, from, until } in &stretches {
        DataLine::Duty { on_call: name(on_call), backup: name(backup), from, until }.write(&mut lines);
    }
    for (account, absence) in schedule.coming_absences(now) {
        write_absence(name(Some(account)), absence, &mut lines);
    }
    for planned in &schedule.duty.planned {
        DataLine::Planned { by: name(Some(planned.by)), from: planned.since, until: planned.until }.write(&mut lines);
    }
    let horizon = Millis(now.0.saturating_add(HORIZON_MILLIS));
    for held in holds::held_by_hours(schedule, now..horizon).into_iter().take(SHIFTS_MAX) {
        DataLine::Held { from: held.start, until: held.end }.write(&mut lines);
    }
    (lines, stretches.len() as u64)
}

/// Prints the lines that `describe` returns for each room that schedules `name`, or else the account, and returns their number.
async fn for_each_room(
    ctx: &HandlerContext,
    me: Principal,
    name: Option<Name>,
    now: Millis,
    describe: impl Fn(&Name, Schedule, AccountId) -> (BytesMut, u64),
) -> Result<u64, Reply<'static>> {
    let account = me.id;
    let (scheduled, rooms) = ask(ctx, reads::ListScheduledRooms { principal: me, name, now }).await?;
    ctx.holds(size_of_val(&*rooms));
    let mut total = 0;
    for room in rooms {
        ctx.room().await?;
        let query = reads::ReadDuties { account, room: room.clone() };
        // Only a member may read a schedule.
        let (lines, count) = match ctx.try_read(SessionOp::ReadLocal, query).await? {
            Ok(schedule) => describe(&room, *schedule, scheduled),
            Err(_) => continue,
        };
        ctx.print_in_pieces(lines.into()).await?;
        total += count;
        if total >= OWN_LINES_MAX {
            break;
        }
    }
    Ok(total)
}

async fn own_duties(ctx: HandlerContext, me: Principal, now: Millis) -> HandlerResult {
    let count =
        for_each_room(&ctx, me, None, now, |room, schedule, account| own_duty_lines(&schedule, room, account, now))
            .await?;
    Ok(ctx.done(OkLine::Schedule { room: "", count }))
}

/// Returns a line for each unbroken time in which the account is on call, or is the backup, and their number.
fn own_duty_lines(schedule: &Schedule, room: &Name, account: AccountId, now: Millis) -> (BytesMut, u64) {
    let place = |stretch: &Stretch| [stretch.on_call, stretch.backup].iter().position(|one| *one == Some(account));
    let mut lines = BytesMut::new();
    let mut count = 0;
    for run in coming_stretches(schedule, now).chunk_by(|one, next| place(one) == place(next)) {
        if let Some(place) = place(&run[0]) {
            let (from, until) = (run[0].from, run[run.len() - 1].until);
            DataLine::OwnDuty { room: room.as_str(), is_backup: place == 1, from, until }.write(&mut lines);
            count += 1;
        }
    }
    (lines, count)
}

async fn preview(ctx: HandlerContext, me: Principal, name: Option<Name>, period: Period, now: Millis) -> HandlerResult {
    let period = period.at(now).ok_or(Refusal::new(ErrCode::BadRequest, "the absence would end in the past"))?;
    let absence = Absence { id: u64::MAX, from: period.start.max(now), until: period.end };
    let count =
        for_each_room(&ctx, me, name, now, |room, schedule, account| cover_lines(&schedule, room, account, absence))
            .await?;
    Ok(ctx.done(OkLine::AbsencePreview { count }))
}

/// Returns a line for each of the account's times on call during an absence, with who would take it, and their number.
fn cover_lines(schedule: &Schedule, room: &Name, account: AccountId, absence: Absence) -> (BytesMut, u64) {
    let mut absent = schedule.clone();
    let of_targets = absent.targets.list.iter_mut().map(|target| &mut target.roster.absences);
    for absences in of_targets.chain([&mut absent.absences]) {
        absences.entry(account).or_default().push(absence);
    }
    let [before, absent] = [schedule, &absent].map(Order::new);
    let end_of =
        |at| before.next_handoff(at).into_iter().chain(absent.next_handoff(at)).fold(absence.until, Millis::min);
    let parts =
        std::iter::successors(Some(absence.from..end_of(absence.from)), |last| Some(last.end..end_of(last.end)));
    let parts = parts.take(STEPS_MAX).take_while(|part| !part.is_empty());
    let own = parts.filter(|part| before.on_call(part.start) == Some(account));
    let covers = Vec::from_iter(own.map(|part| (absent.on_call(part.start).unwrap_or(account), part)));
    let mut lines = BytesMut::new();
    let mut count = 0;
    for run in
        covers.chunk_by(|(one, earlier), (next, later)| one == next && earlier.end == later.start).take(SHIFTS_MAX)
    {
        let [(on_call, first), (_, last)] = [&run[0], &run[run.len() - 1]];
        DataLine::Cover { room: room.as_str(), name: name_in(schedule, *on_call), from: first.start, until: last.end }
            .write(&mut lines);
        count += 1;
    }
    (lines, count)
}

async fn past(ctx: HandlerContext, account: AccountId, room: Name, period: Range<Millis>) -> HandlerResult {
    let (lines, count, next) = ask(&ctx, reads::PrintPastDuties { account, room, period }).await?;
    ctx.print_in_pieces(lines).await?;
    Ok(ctx.done(OkLine::SchedulePast { count, next }))
}

async fn create_key(ctx: HandlerContext, me: Principal) -> HandlerResult {
    let key = IntegrationKey::from_bits(ctx.random_bits().await?);
    let change = Change::Schedule(Box::new(ScheduleChange::FeedKey(Some(hash(&key)))));
    match attempt(&ctx, &me, None, &change).await? {
        Outcome::Noted => Ok(ctx.done(OkLine::ScheduleKey { key: key.as_str() })),
        Outcome::Refused(refusal) => Err(change.refusal(refusal.code).into()),
        other => Err(unexpected_answer(&other)),
    }
}

#[cfg(test)]
mod tests;
