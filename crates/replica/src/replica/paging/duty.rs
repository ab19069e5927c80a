//! Compares what the log says about a room's hold and its person on call with the schedule and the clock.

use chat::pager::{
    ContactMethod, DueWork, Handoff, HoldReason, LeaderEntry, LeaderRecord, LocalStart, PagingWay, Schedule,
    ScheduleNews,
};
use chat::{AccountId, Millis, Name, Text, convert_notice_times, reads};

use super::verdict::{Verdict, cluster_findings};
use super::{Cx, Pager, Tag, now};
use crate::on_call::finding::Finding;
use crate::on_call::holds::{hold_at, next_change};
use crate::on_call::order::Order;
use crate::on_call::schedule_changes::{describe_absence, find_news, personalise, warn_of_skips};
use crate::replica::fair_use::user::User;
use crate::replica::tasks::{Consistency, TaskReply};
use crate::time_zones::{find_zone, signed};
use crate::wire::paging::Channel;

/// The number of periods that are searched for the end of a person's time on call.
const PERIODS_MAX: usize = 32;
/// Pushover takes 1,024 characters.
const FORWARDED_BYTES_MAX: usize = 1_000;

/// What the clock and the schedule call for in one room.
#[derive(Debug, PartialEq, Eq)]
struct Review {
    records: Vec<LeaderRecord>,
    /// The strictest reason for a hold that is logged, or is about to be.
    held_by: Option<HoldReason>,
    next: Option<Millis>,
}

impl Pager {
    /// Logs a handoff, or the start or end of a hold, and removes the held incidents from `work`.
    pub(super) fn review_duty(&mut self, cx: &mut Cx<'_>, room: AccountId, work: &mut DueWork) {
        let news = |at| warn_of_skips(find_news(&work.schedule, work.announced.as_ref(), at), work);
        let Review { mut records, held_by, next } =
            review(&work.schedule, news, || ways_to_page(cx, &work.room), now(cx));
        if let Some(reason) = held_by {
            let passes = |id| reason == HoldReason::Hours && work.passing_hours.contains(&id);
            work.incidents.retain(|incident| !incident.can_be_held() || passes(incident.id));
        }
        if records.iter().any(|record| matches!(record, LeaderRecord::Handoff(_))) {
            // A handoff posts the pending notice with its own lines.
            work.has_notice = false;
        } else {
            records.extend(self.forward_notice(cx, room, work));
            records.extend(self.tell_others(cx, room, work));
        }
        let is_listed = cx.paging_setups.is_listed(&work.room);
        for record in records {
            match (record, &mut self.leading) {
                (LeaderRecord::Handoff(handoff), Some(leading)) if is_listed => {
                    if leading.handoffs.insert(room, handoff).is_none() {
                        let query = reads::ReadReadiness { rooms: vec![work.room.clone()], now: now(cx) };
                        cx.read(Tag::Handoff(room), query, Consistency::Local, User::Replica);
                    }
                }
                (record, _) => self.journal.push(LeaderEntry { room, record }, is_listed),
            }
        }
        if let Some(next) = next {
            self.wake_room(room, next);
        }
    }

    /// Logs a listed room's handoff, with a warning if its verdict calls for one.
    pub(super) fn log_handoff(&mut self, cx: &Cx<'_>, room: AccountId, reply: TaskReply) {
        let Some(mut handoff) = self.leading.as_mut().and_then(|leading| leading.handoffs.remove(&room)) else {
            return;
        };
        if let Some((rooms, _)) = reply.answer::<reads::ReadReadiness>() {
            let of_room = Verdict::of(cx, &rooms[0]).for_handoff(handoff.account).cloned();
            let finding = of_room.or_else(|| cluster_findings(cx, cx.now.at).into_iter().find(Finding::is_problem));
            let warnings = handoff.warning.iter().map(ToString::to_string).chain(finding.map(|one| one.to_string()));
            // The rule frames the whole text as one warning.
            handoff.warning = Text::new(&Vec::from_iter(warnings).join(".\u{2028}Warning: ")).ok();
        }
        self.journal.push(LeaderEntry { room, record: LeaderRecord::Handoff(handoff) }, true);
    }

    /// Sends the newest notice for the person on call to their phones, and returns the entry that records it.
    fn forward_notice(&mut self, cx: &mut Cx<'_>, room: AccountId, work: &DueWork) -> Option<LeaderRecord> {
        let duty = &work.schedule.duty;
        let (text, account) = work.unforwarded.as_ref().zip(duty.on_call)?;
        if cx.paging_setups.is_listed(&work.room) {
            if let Err(later) = self.leading.as_mut()?.notice_budgets.entry(room).or_default().take_for_on_call(now(cx))
            {
                self.wake_room(room, later);
                return None;
            }
            let text = personalise(text.as_str(), &work.schedule, account, now(cx));
            self.channels.notify(cx, account, &work.room, for_phone(&work.schedule, &text));
        }
        Some(LeaderRecord::Forwarded(duty.notice))
    }

    /// Sends a notice to the phones of the other people whom it concerns, and returns the entry that records it.
    fn tell_others(&mut self, cx: &mut Cx<'_>, room: AccountId, work: &DueWork) -> Option<LeaderRecord> {
        let notice = work.untold.as_ref()?;
        if let Some(text) = notice.text.as_ref().filter(|_| cx.paging_setups.is_listed(&work.room)) {
            let budget = self.leading.as_mut()?.notice_budgets.entry(room).or_default();
            if let Err(later) = budget.take_for_others(notice.accounts.len(), now(cx)) {
                self.wake_room(room, later);
                return None;
            }
            for account in &notice.accounts {
                let text = personalise(text.as_str(), &work.schedule, *account, now(cx));
                self.channels.notify(cx, *account, &work.room, for_phone(&work.schedule, &text));
            }
        }
        Some(LeaderRecord::Told(notice.id))
    }
}

/// Words a notice for a phone. Its reader's time zone is not known, so the times are in that of the rotation.
fn for_phone(schedule: &Schedule, notice: &str) -> String {
    let name = zone_of(schedule);
    let print = |time: Millis| match find_zone(name).zip(jiff::Timestamp::from_millisecond(signed(time)).ok()) {
        Some((zone, time)) => format!("{} {name}", zone.to_datetime(time).strftime("%a %-d %b %H:%M")),
        None => chat::notice_time(time),
    };
    end_of(&convert_notice_times(notice, print))
}

/// Returns the name of the rotation's time zone.
pub(super) fn zone_of(schedule: &Schedule) -> &str {
    schedule.paging.shifts.as_ref().map_or("UTC", |shifts| shifts.start.zone())
}

/// Returns the last lines of a notice that fit a notification. Those of a handoff come last.
fn end_of(notice: &str) -> String {
    let mut rest = notice;
    while rest.len() > FORWARDED_BYTES_MAX
        && let Some((_, later)) = rest.split_once('\u{2028}')
    {
        rest = later;
    }
    rest.replace('\u{2028}', "\n")
}

fn ways_to_page(cx: &Cx<'_>, room: &Name) -> Vec<PagingWay> {
    let channels = cx.paging_setups.channels(room);
    let ways = [
        (PagingWay::Command, channels.contains(&Channel::Command)),
        (PagingWay::Push, cx.settings.push.is_some()),
        (PagingWay::Ntfy, channels.contains(&Channel::Phone(ContactMethod::Ntfy))),
        (PagingWay::Pushover, channels.contains(&Channel::Phone(ContactMethod::Pushover))),
    ];
    ways.into_iter().filter_map(|(way, is_set_up)| is_set_up.then_some(way)).collect()
}

fn review(
    schedule: &Schedule,
    news: impl FnOnce(Millis) -> ScheduleNews,
    ways: impl FnOnce() -> Vec<PagingWay>,
    now: Millis,
) -> Review {
    let duty = &schedule.duty;
    let at = duty.time_at(now);
    let whole = Order::new(schedule);
    let mut records = Vec::new();
    let hold = hold_at(duty, at);
    let planned = duty.planned.first().map(|planned| planned.since);
    let due = planned.filter(|since| *since <= at);
    // Planned maintenance comes first, so that a hold which it continues does not end in between.
    if let Some(since) = due {
        records.push(LeaderRecord::Planned(since));
    } else if hold != duty.hold {
        records.push(LeaderRecord::Hold(duty.hold_version, hold));
    }
    let order = whole.at(at);
    let account = order.first().copied();
    // The first entry for a schedule from before format 16 is silent, so it must not wait for a real handoff.
    let lacks_first_entry = duty.handoff_version == 0 && whole.next_change(at).is_some();
    let has_news = duty.announced.version != duty.handoff_version || duty.announced.backup != order.get(1).copied();
    let is_handoff = account != duty.on_call || lacks_first_entry;
    if is_handoff || has_news {
        let successor = whole.periods(at).take(PERIODS_MAX).find(|period| period.account != account);
        records.push(LeaderRecord::Handoff(Handoff {
            version: duty.handoff_version,
            account,
            ways: ways(),
            until: successor.and_then(|period| in_utc(period.from)),
            warning: account.and_then(|account| warn_if_absent(schedule, account, at)),
            news: Some(news(at)),
        }));
    }
    let hold_changes = hold.map(|hold| hold.until).or_else(|| next_change(duty.hours.as_ref()?, at));
    let next = whole.next_change(at).into_iter().chain(hold_changes).chain(planned.filter(|since| *since > at)).min();
    // The entry that ends a hold restarts the held incidents, so they wait for it.
    let reasons = hold.iter().chain(&duty.hold).map(|hold| hold.reason).chain(due.map(|_| HoldReason::Maintenance));
    Review { records, held_by: reasons.min_by_key(|reason| *reason == HoldReason::Hours), next }
}

fn warn_if_absent(schedule: &Schedule, account: AccountId, at: Millis) -> Option<Text> {
    let absence = schedule.absences_of(account).iter().find(|absence| absence.includes(at))?;
    Text::new(&describe_absence(schedule, account, absence)).ok()
}

fn in_utc(time: Millis) -> Option<LocalStart> {
    LocalStart::parse(&format!("{}[UTC]", &time.to_string()[.."2027-01-04T09:00".len()]))
}

#[cfg(test)]
mod tests {
    use chat::pager::{Announced, Duty, Hold, PagingHours, RoomPaging, Shifts};

    use super::*;

    fn time(typed: &str) -> Millis {
        Millis::parse_typed(typed).expect(typed)
    }

    /// Returns a schedule in which account 2 takes over from account 1 on 2027-10-25, for a week in which the clocks change.
    fn weekly(duty: Duty) -> Schedule {
        let shifts = Shifts::parse("1w", "2027-10-18T09:00[Europe/Berlin]");
        let accounts = [1, 2].map(AccountId);
        let backup = accounts.into_iter().find(|account| Some(*account) != duty.on_call);
        let duty = Duty { announced: Announced { version: duty.handoff_version, backup, notices: Vec::new() }, ..duty };
        let paging = RoomPaging { rotation: accounts.into(), shifts, ..RoomPaging::default() };
        Schedule { paging, available: accounts.into(), duty, ..Schedule::default() }
    }

    #[test]
    fn a_handoff_is_logged_at_its_time_with_the_end_of_the_shift() {
        let schedule = weekly(Duty { on_call: Some(AccountId(1)), handoff_version: 7, ..Duty::default() });
        let due = time("2027-10-25T07:00Z");
        let early = review(&schedule, |_| ScheduleNews::default(), Vec::new, Millis(due.0 - 1));
        assert_eq!(early, Review { records: Vec::new(), held_by: None, next: Some(due) });
        let until = LocalStart::parse("2027-11-01T08:00[UTC]");
        let handoff = Handoff {
            version: 7,
            account: Some(AccountId(2)),
            ways: Vec::new(),
            until,
            warning: None,
            news: Some(ScheduleNews::default()),
        };
        assert_eq!(
            review(&schedule, |_| ScheduleNews::default(), Vec::new, due).records,
            [LeaderRecord::Handoff(handoff)]
        );
    }

    #[test]
    fn a_phone_gets_the_times_of_a_notice_in_the_zone_of_the_rotation() {
        let notice = "bob is now on call until 2027-11-01 08:00 UTC.\u{2028}cy is the backup.";
        assert_eq!(
            for_phone(&weekly(Duty::default()), notice),
            "bob is now on call until Mon 1 Nov 09:00 Europe/Berlin.\ncy is the backup."
        );
    }

    #[test]
    fn a_leader_with_a_slow_clock_undoes_neither_a_handoff_nor_the_end_of_a_hold() {
        let hours = PagingHours::parse("9-17[Europe/Berlin]");
        let schedule = weekly(Duty {
            on_call: Some(AccountId(2)),
            handoff_version: 7,
            hours,
            changed: time("2027-10-25T07:00Z"),
            ..Duty::default()
        });
        assert_eq!(review(&schedule, |_| ScheduleNews::default(), Vec::new, time("2027-10-25T06:59:50Z")).records, []);
    }

    #[test]
    fn a_leader_that_does_not_know_the_zone_ends_the_hold() {
        let hold = Some(Hold { reason: HoldReason::Hours, until: time("2027-10-21") });
        let hours = PagingHours::parse("9-17[Mars/Olympus]");
        let schedule = weekly(Duty {
            on_call: Some(AccountId(1)),
            handoff_version: 7,
            hours,
            hold,
            hold_version: 9,
            ..Duty::default()
        });
        assert_eq!(
            review(&schedule, |_| ScheduleNews::default(), Vec::new, time("2027-10-20")).records,
            [LeaderRecord::Hold(9, None)]
        );
    }

    #[test]
    fn an_upgraded_room_records_that_nobody_is_on_call_before_an_override_starts() {
        let mut schedule = Schedule { available: [AccountId(1)].into(), ..Schedule::default() };
        let records =
            |schedule: &Schedule| review(schedule, |_| ScheduleNews::default(), Vec::new, time("2027-10-20")).records;
        assert_eq!(records(&schedule), []);
        schedule.paging.overrides.push(chat::pager::Override {
            account: AccountId(1),
            from: time("2027-10-21"),
            until: time("2027-10-22"),
            id: 0,
        });
        assert!(matches!(records(&schedule)[..], [LeaderRecord::Handoff(Handoff { version: 0, account: None, .. })]));
        schedule.duty.handoff_version = 7;
        schedule.duty.announced.version = 7;
        assert_eq!(records(&schedule), []);
    }

    #[test]
    fn planned_maintenance_wakes_the_leader_only_before_it_is_due() {
        let since = time("2027-10-20");
        let planned = vec![chat::pager::Maintenance { by: AccountId(1), since, until: time("2027-10-21") }];
        let schedule = weekly(Duty { on_call: Some(AccountId(1)), handoff_version: 7, planned, ..Duty::default() });
        let next = |at| review(&schedule, |_| ScheduleNews::default(), Vec::new, at).next;
        assert_eq!([Millis(since.0 - 1), since].map(next), [Some(since), Some(time("2027-10-25T07:00Z"))]);
    }
}
