//! Compares two schedules of a room, to find out who gains and who loses a shift.

use std::ops::Range;

use chat::limits::MENTIONS_MAX;
use chat::pager::{Absence, DueWork, Override, Roster, Schedule, ScheduleNews};
use chat::{AccountId, Millis, Name, Text, comma_separated, notice_time};

use crate::on_call::order::Order;
use crate::on_call::skips;

/// How far ahead a change without an end is compared, and the coming duties are listed: 90 days.
pub(crate) const HORIZON_MILLIS: u64 = 90 * 24 * 60 * 60 * 1_000;
/// A comparison looks at this many moments at most.
pub(crate) const STEPS_MAX: usize = 400;
/// An announcement describes this many changed periods, and names this many accounts or entries.
const COVERS_MAX: usize = 2;
const NAMES_MAX: usize = 8;
/// So many periods are searched for a person's next shift.
const NEXT_SHIFTS_MAX: usize = 32;

/// A period with the account that is on call after a change, and the one that was before it. They may be the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Cover {
    on_call: Option<AccountId>,
    replaced: Option<AccountId>,
    from: Millis,
    until: Option<Millis>,
}

/// Returns who is on call by each of two schedules within these `windows`, the earliest period first.
fn compare(before: &Order<'_>, after: &Order<'_>, mut windows: Vec<Range<Millis>>) -> Vec<Cover> {
    windows.sort_by_key(|window| window.start);
    let mut covers: Vec<Cover> = Vec::new();
    let mut at = Millis(0);
    for _ in 0..STEPS_MAX {
        let Some(window) = windows.iter().find(|window| window.end > at.max(window.start)) else { break };
        let from = at.max(window.start);
        let [replaced, on_call] = [before, after].map(|order| order.on_call(from));
        let until = [before, after].into_iter().filter_map(|order| order.next_handoff(from)).min();
        match covers.last_mut() {
            Some(last) if (last.on_call, last.replaced, last.until) == (on_call, replaced, Some(from)) => {
                last.until = until
            }
            _ => covers.push(Cover { on_call, replaced, from, until }),
        }
        let Some(next) = until else { break };
        at = next;
    }
    covers
}

fn has_other_turns(before: &Roster, after: &Schedule) -> bool {
    before.rotation != after.paging.rotation || before.shifts != after.paging.shifts
}

/// Returns the times from `now` on in which two schedules can differ.
fn changed_windows(before: &Roster, after: &Schedule, now: Millis) -> Vec<Range<Millis>> {
    let mut windows = Vec::new();
    let is_skipped_differently =
        |account: &AccountId| before.available.contains(account) != after.available.contains(account);
    if has_other_turns(before, after) || after.paging.rotation.iter().any(is_skipped_differently) {
        windows.push(now..Millis(now.0.saturating_add(HORIZON_MILLIS)));
    }
    let overrides = [&before.overrides, &after.paging.overrides];
    let absences = [&before.absences, &after.absences];
    for (one, other) in [(0, 1), (1, 0)] {
        for changed in overrides[one] {
            if !overrides[other].contains(changed) || is_skipped_differently(&changed.account) {
                windows.push(changed.from.max(now)..changed.until);
            }
        }
        for (account, all) in absences[one] {
            let changed =
                all.iter().filter(|absence| absences[other].get(account).is_none_or(|known| !known.contains(absence)));
            windows.extend(changed.map(|absence| absence.from.max(now)..absence.until));
        }
    }
    windows
}

/// Returns what a room must be told about its schedule at the time `now`. `announced` is what it was last told, if that has changed.
pub(crate) fn find_news(schedule: &Schedule, announced: Option<&Roster>, now: Millis) -> ScheduleNews {
    let whole = Order::new(schedule);
    let (rotation, order) = (&whole.own, whole.at(now));
    let mut news = ScheduleNews { backup: order.get(1).copied(), ..ScheduleNews::default() };
    let Some(before) = announced else { return news };
    let earlier = Order::with_roster(schedule, before);
    let compared = compare(&earlier, &whole, changed_windows(before, schedule, now));
    let covers = Vec::from_iter(compared.iter().copied().filter(|cover| cover.on_call != cover.replaced));
    // Somebody else may have entered a person's absence.
    let absent = before
        .available
        .intersection(&schedule.available)
        .filter(|account| before.absences.get(account) != schedule.absences.get(account));
    for account in covers.iter().flat_map(|cover| [cover.on_call, cover.replaced]).flatten().chain(absent.copied()) {
        if !news.concerned.contains(&account) && news.concerned.len() < MENTIONS_MAX {
            news.concerned.push(account);
        }
    }
    // The handoff in the same message describes a change that takes effect at once.
    let mut lines = Vec::new();
    if has_other_turns(before, schedule) {
        let has_same_duty =
            order.first().copied() == schedule.duty.on_call && news.backup == schedule.duty.announced.backup;
        if has_same_duty && schedule.paging.shifts.is_some() && order.len() > 1 {
            lines.push(format!(
                "Today's order is {}.",
                list_some(order.iter().map(|account| name_in(schedule, *account).to_owned()).collect())
            ));
        }
        let is_outdated =
            |one: &Override| before.overrides.contains(one) && rotation.turns.outdates(one, &earlier.own.turns, now);
        lines.extend(describe_outdated(schedule, is_outdated));
    } else {
        lines.extend(describe_covers(schedule, &covers[covers.partition_point(|cover| cover.from <= now)..]));
    }
    let successor = order.first().copied().filter(|account| schedule.duty.on_call != Some(*account));
    // A handoff has its own warning.
    let absent = find_absent(schedule, before, &compared).into_iter();
    for (account, absence) in
        absent.filter(|(account, one)| successor != Some(*account) || !one.includes(now)).take(COVERS_MAX)
    {
        lines.push(format!("Warning: {}.", describe_absence(schedule, account, &absence)));
    }
    lines.extend(describe_voided(schedule, before, now));
    ScheduleNews { text: Text::new(&lines.join("\u{2028}")).ok(), ..news }
}

/// Adds a warning for each target that is newly skipped. It concerns the owner, who alone can name another.
pub(crate) fn warn_of_skips(mut news: ScheduleNews, work: &DueWork) -> ScheduleNews {
    if work.new_skips.is_empty() {
        return news;
    }
    let warnings = skips::describe(&work.schedule, &work.new_skips);
    let warnings = warnings.iter().map(|(cause, remedy)| format!("Warning: {cause}; {remedy}."));
    let lines = Vec::from_iter(news.text.iter().map(ToString::to_string).chain(warnings));
    if news.concerned.len() < MENTIONS_MAX {
        news.concerned.extend(work.owner.filter(|owner| !news.concerned.contains(owner)));
    }
    ScheduleNews { text: Text::new(&lines.join("\u{2028}")).ok(), ..news }
}

pub(crate) fn name_in(schedule: &Schedule, account: AccountId) -> &str {
    schedule.names.get(&account).map_or("", Name::as_str)
}

pub(super) fn list_some(items: Vec<String>) -> String {
    let listed = comma_separated(items.iter().take(NAMES_MAX));
    if items.len() > NAMES_MAX { format!("{listed} and {} more", items.len() - NAMES_MAX) } else { listed }
}

fn describe_outdated(schedule: &Schedule, is_outdated: impl Fn(&Override) -> bool) -> Option<String> {
    let entries = schedule.paging.overrides.chunk_by(|one, next| one.entry_id() == next.entry_id());
    let outdated = Vec::from_iter(entries.filter(|halves| halves.iter().any(&is_outdated)).map(|halves| {
        let names = Vec::from_iter(halves.iter().map(|one| name_in(schedule, one.account))).join(" and ");
        format!(
            "the {} of {names} from {}",
            if halves.len() > 1 { "swap" } else { "override" },
            notice_time(halves[0].from)
        )
    }));
    (!outdated.is_empty())
        .then(|| format!("Warning: the shifts have moved, so {} may be out of date.", list_some(outdated)))
}

/// Returns the absences during which a change has put their person on call, and the new ones during which their person stays on call.
fn find_absent(schedule: &Schedule, before: &Roster, compared: &[Cover]) -> Vec<(AccountId, Absence)> {
    let mut found = Vec::new();
    for &Cover { on_call, replaced, from, until } in compared {
        let Some(account) = on_call else { continue };
        for &absence in schedule.absences_of(account) {
            let is_new = schedule.absences.contains_key(&account) && !absences_in(before, account).contains(&absence);
            let overlaps = from < absence.until && until.is_none_or(|until| absence.from < until);
            if (on_call != replaced || is_new) && overlaps && !found.contains(&(account, absence)) {
                found.push((account, absence));
            }
        }
    }
    found
}

/// Returns the warning, without a full stop, about an account that is on call during this absence.
pub(crate) fn describe_absence(schedule: &Schedule, account: AccountId, absence: &Absence) -> String {
    let [from, until] = [absence.from, absence.until].map(notice_time);
    format!("{} is on call while absent from {from} until {until}", name_in(schedule, account))
}

fn absences_in(roster: &Roster, account: AccountId) -> &[Absence] {
    roster.absences.get(&account).map_or(&[], Vec::as_slice)
}

/// Warns of the overrides that a new absence voids.
fn describe_voided(schedule: &Schedule, before: &Roster, now: Millis) -> Option<String> {
    let is_newly_voided = |one: &&Override| {
        let is_new = |part| one.voided_by(absences_in(before, one.account), now).all(|known| known != part);
        before.available.contains(&one.account) && one.voided_by(schedule.absences_of(one.account), now).any(is_new)
    };
    let voided =
        Vec::from_iter(
            schedule.paging.overrides.iter().filter(is_newly_voided).map(|one| {
                format!("the override of {} from {}", name_in(schedule, one.account), notice_time(one.from))
            }),
        );
    (!voided.is_empty()).then(|| format!("Warning: while it lasts, the absence voids {}.", list_some(voided)))
}

/// Describes the first of these periods in one sentence.
fn describe_covers(schedule: &Schedule, covers: &[Cover]) -> Option<String> {
    let mut clauses = Vec::from_iter(covers.iter().take(COVERS_MAX).map(|Cover { on_call, replaced, from, until }| {
        let end = until.map_or_else(|| "on".to_owned(), |until| format!("until {}", notice_time(until)));
        let instead =
            replaced.map(|replaced| format!(", in place of {}", name_in(schedule, replaced))).unwrap_or_default();
        let name = on_call.map_or("Nobody", |account| name_in(schedule, account));
        format!("{name} is on call from {} {end}{instead}", notice_time(*from))
    }));
    clauses.extend((covers.len() > COVERS_MAX).then(|| "later shifts change too".to_owned()));
    (!clauses.is_empty()).then(|| format!("{}.", clauses.join("; ")))
}

/// Returns what a notice means for one account: its first line, the clauses that name the account, and its next shift. The person on
/// call gets all that is not about the later shifts of others.
pub(crate) fn personalise(notice: &str, schedule: &Schedule, account: AccountId, now: Millis) -> String {
    let name = name_in(schedule, account);
    let is_named = |text: &&str| text.split(' ').any(|word| word.trim_end_matches([',', '.']) == name);
    let is_on_call = schedule.duty.on_call == Some(account);
    let mut lines = Vec::new();
    let mut names_shift = is_on_call;
    for (at, line) in notice.split('\u{2028}').enumerate() {
        if line.contains(" is on call from ") {
            for clause in line.trim_end_matches('.').split("; ").filter(is_named) {
                lines.push(format!("{clause}."));
                names_shift = true;
            }
        } else if at == 0 || is_on_call || is_named(&line) {
            lines.push(line.to_owned());
        }
    }
    if !names_shift
        && let Some(next) =
            Order::new(schedule).periods(now).take(NEXT_SHIFTS_MAX).find(|period| period.account == Some(account))
    {
        lines.push(format!("Your next shift begins {}.", notice_time(next.from)));
    }
    lines.join("\u{2028}")
}

#[cfg(test)]
mod tests {
    use chat::pager::{LocalStart, RoomPaging, Shifts, Target, TargetKind, Targets};

    use super::*;

    fn time(typed: &str) -> Millis {
        Millis::parse_typed(typed).expect(typed)
    }

    /// Ann, bob and cy take weekly turns from 2027-01-04 on, and dan is a member.
    fn weekly() -> Schedule {
        let shifts = Shifts::parse("1w", "2027-01-04T09:00[UTC]");
        let accounts = [1, 2, 3, 4].map(AccountId);
        let paging = RoomPaging { rotation: accounts[..3].into(), shifts, ..RoomPaging::default() };
        let names = accounts.into_iter().zip(["ann", "bob", "cy", "dan"].map(Name::from_stored)).collect();
        Schedule { paging, names, available: accounts.into(), ..Schedule::default() }
    }

    /// Returns who is told of a change on 2027-01-05, and the lines.
    fn news_of(change: impl FnOnce(&mut Schedule)) -> (Vec<u64>, Vec<String>) {
        let Schedule { paging: RoomPaging { rotation, shifts, .. }, available, .. } = weekly();
        let mut schedule = weekly();
        change(&mut schedule);
        let news = find_news(
            &schedule,
            Some(&Roster { rotation, shifts, available, ..Roster::default() }),
            time("2027-01-05"),
        );
        let lines = news.text.iter().flat_map(|text| text.as_str().split('\u{2028}')).map(str::to_owned).collect();
        (news.concerned.iter().map(|account| account.0).collect(), lines)
    }

    #[test]
    fn both_people_of_a_swap_are_told_however_far_ahead_it_is() {
        let (concerned, lines) = news_of(|schedule| {
            for (account, from, until) in
                [(3, "2027-01-11T09:00Z", "2027-01-18T09:00Z"), (2, "2027-12-20T09:00Z", "2027-12-27T09:00Z")]
            {
                schedule.paging.overrides.push(Override {
                    account: AccountId(account),
                    from: time(from),
                    until: time(until),
                    id: 9,
                });
            }
        });
        assert_eq!(concerned, [3, 2]);
        let expected = ["cy is on call from 2027-01-11 09:00 UTC until 2027-01-18 09:00 UTC, in place of bob; \
             bob is on call from 2027-12-20 09:00 UTC until 2027-12-27 09:00 UTC, in place of cy."];
        assert_eq!(lines, expected);
    }

    #[test]
    fn an_absence_concerns_its_person_and_those_whose_shifts_it_changes() {
        let absent = |account| {
            let absence = Absence { id: 9, from: time("2027-01-12"), until: time("2027-01-14") };
            news_of(|schedule| schedule.absences = [(AccountId(account), vec![absence])].into())
        };
        assert_eq!(
            absent(2),
            (
                vec![3, 2],
                vec!["cy is on call from 2027-01-12 00:00 UTC until 2027-01-14 00:00 UTC, in place of bob.".to_owned()]
            )
        );
        assert_eq!(absent(1), (vec![1], vec![]));
    }

    fn absence(id: u64) -> Absence {
        Absence { id, from: time("2027-01-12"), until: time("2027-01-14") }
    }

    fn cover_by_dan(id: u64) -> Override {
        Override { account: AccountId(4), from: time("2027-01-13"), until: time("2027-01-15"), id }
    }

    #[test]
    fn a_cover_by_an_absent_person_is_warned_of() {
        let (_, lines) = news_of(|schedule| {
            schedule.absences = [(AccountId(4), vec![absence(8)])].into();
            schedule.paging.overrides.push(cover_by_dan(9));
        });
        assert_eq!(
            lines[1..],
            ["Warning: dan is on call while absent from 2027-01-12 00:00 UTC until 2027-01-14 00:00 UTC."]
        );
    }

    #[test]
    fn an_absence_that_voids_an_override_is_warned_of() {
        let (_, lines) = news_of(|schedule| {
            schedule.absences = [(AccountId(4), vec![absence(9)])].into();
            schedule.paging.overrides.push(cover_by_dan(8));
        });
        assert_eq!(
            lines[1..],
            ["Warning: while it lasts, the absence voids the override of dan from 2027-01-13 00:00 UTC."]
        );
    }

    #[test]
    fn if_all_are_absent_a_target_covers_or_else_the_room_is_warned() {
        let roster = Roster { rotation: vec![AccountId(4)], available: [AccountId(4)].into(), ..Roster::default() };
        let dan = Target { id: AccountId(4), kind: TargetKind::Person, roster, hours: None };
        for (list, expected) in
            [(vec![dan], "dan is on call from 2027-01-12"), (Vec::new(), "Warning: bob is on call while")]
        {
            let (_, lines) = news_of(|schedule| {
                schedule.absences = [1, 2, 3].map(|account| (AccountId(account), vec![absence(9)])).into();
                schedule.targets = Targets { after: 1, list };
            });
            assert!(lines.len() == 1 && lines[0].starts_with(expected), "{lines:?}");
        }
    }

    #[test]
    fn a_departure_tells_the_person_who_covers() {
        let (concerned, lines) = news_of(|schedule| _ = schedule.available.remove(&AccountId(3)));
        assert_eq!((concerned, &lines[0][..21]), (vec![1, 3], "ann is on call from 2"));
    }

    #[test]
    fn a_new_rotation_is_announced_in_todays_order() {
        let (concerned, lines) = news_of(|schedule| {
            schedule.duty.on_call = Some(AccountId(1));
            schedule.duty.announced.backup = Some(AccountId(2));
            schedule.paging.rotation = [4, 1, 2, 3].map(AccountId).into();
            schedule.paging.shifts.as_mut().expect("shifts").start =
                LocalStart::parse("2026-12-28T09:00[UTC]").expect("a start");
        });
        assert_eq!(lines, ["Today's order is ann, bob, cy, dan."]);
        assert_eq!(concerned, [4, 1, 2, 3]);
    }

    #[test]
    fn a_phone_gets_the_part_of_a_notice_that_concerns_its_owner() {
        let notice = "ann has changed the schedule.\u{2028}bob is on call from Monday until Tuesday; dan is on call from Tuesday until Friday.";
        let for_account =
            |id| personalise(notice, &weekly(), AccountId(id), time("2027-01-05")).replace('\u{2028}', " ");
        assert_eq!(for_account(2), "ann has changed the schedule. bob is on call from Monday until Tuesday.");
        assert_eq!(for_account(3), "ann has changed the schedule. Your next shift begins 2027-01-18 09:00 UTC.");
        assert_eq!(for_account(4), "ann has changed the schedule. dan is on call from Tuesday until Friday.");
    }
}
