//! The timeline, the calendars, the preview and the pager must agree on the on-call order at every moment.

use std::collections::BTreeSet;

use chat::pager::{Override, PagingHours, RoomPaging, Roster, Shifts, Target, TargetKind, Targets};
use proptest::prelude::*;

use super::*;
use crate::session::handlers::paging::calendar_lines;

const HOUR: u64 = 3_600_000;
/// The schedules change within this many hours from `now`.
const SPAN_HOURS: u64 = 20 * 24;
const NAMES: [&str; 5] = ["ann", "bob", "cy", "dan", "eve"];

/// An override or an absence: which of the two, its account, its start in hours from `now`, and its length.
type Entry = (bool, u64, u64, u64);

fn entries() -> impl Strategy<Value = Vec<Entry>> {
    prop::collection::vec((any::<bool>(), 0..5_u64, 0..SPAN_HOURS, 1..150_u64), 0..12)
}

fn build(
    now: Millis,
    rotation: u64,
    shifts: Option<(&str, &str)>,
    entries: &[Entry],
    departed: &BTreeSet<u64>,
) -> Schedule {
    let shifts = shifts.and_then(|(length, zone)| Shifts::parse(length, &format!("2027-01-04T02:30[{zone}]")));
    let mut schedule = Schedule {
        paging: RoomPaging { rotation: (0..rotation).map(AccountId).collect(), shifts, ..RoomPaging::default() },
        names: (0..).map(AccountId).zip(NAMES.map(Name::from_stored)).collect(),
        available: (0..5).filter(|account| !departed.contains(account)).map(AccountId).collect(),
        ..Schedule::default()
    };
    for (id, &(is_override, account, start, hours)) in (1..).zip(entries) {
        // Some have begun before now.
        let from = Millis(now.0 + start * HOUR - 48 * HOUR);
        let (account, until) = (AccountId(account), Millis(from.0 + hours * HOUR));
        if is_override {
            schedule.paging.overrides.push(Override { account, from, until, id });
        } else if schedule.available.contains(&account) {
            schedule.absences.entry(account).or_default().push(Absence { id, from, until });
        }
    }
    schedule
}

fn text((lines, _): (BytesMut, u64)) -> String {
    String::from_utf8(lines.into()).expect("lines are text")
}

/// Returns the lines of a reply whose periods include a time.
fn lines_at(reply: &str, at: Millis) -> Vec<DataLine<'_>> {
    let includes = |line: &DataLine<'_>| match *line {
        DataLine::Duty { from, until, .. }
        | DataLine::OwnDuty { from, until, .. }
        | DataLine::Shift { from, until, .. } => from <= at && until.is_none_or(|until| at < until),
        DataLine::Cover { from, until, .. } => (from..until).contains(&at),
        _ => false,
    };
    reply.lines().map(|line| DataLine::parse(line).expect(line)).filter(includes).collect()
}

proptest! {
    /// The two dates are shortly before the clocks change in Berlin and on Lord Howe Island.
    #[test]
    fn the_timeline_the_feeds_and_the_pager_agree_at_every_moment(
        now in prop::sample::select(&["2027-03-24T10:10Z", "2027-09-28T10:10Z", "2027-10-25T10:10Z"][..]),
        rotation in 0..5_u64,
        shifts in prop::option::weighted(0.9, (
            prop::sample::select(&["8h", "1d", "1d mon-fri", "1w", "500m"][..]),
            prop::sample::select(&["Europe/Berlin", "Australia/Lord_Howe", "UTC"][..]),
        )),
        own_entries in entries(),
        departed in prop::collection::btree_set(0..5_u64, 0..3),
        after in 1..3_usize,
        targets in prop::collection::vec((1..5_u64, 0..5_usize, prop::sample::select(&["1d", "1w"][..]), entries(), any::<bool>()), 0..3),
        minutes in prop::collection::vec(0..SPAN_HOURS * 60, 20),
    ) {
        let now = Millis::parse_typed(now).expect("a time");
        let room = Name::from_stored("#ops");
        let schedule = build(now, rotation, shifts, &own_entries, &departed);
        let list = targets.iter().map(|(people, turn, length, entries, has_hours)| {
            let Schedule { paging, available, absences, .. } = build(now, *people, Some((length, "Asia/Tokyo")), entries, &BTreeSet::new());
            let RoomPaging { mut rotation, shifts, overrides, .. } = paging;
            rotation.rotate_left(turn % *people as usize);
            let roster = Roster { rotation, shifts, overrides, available, absences };
            let hours = PagingHours::parse("mon-fri 9-17[Europe/Berlin]").filter(|_| *has_hours);
            Target { id: AccountId(9), kind: TargetKind::Room, roster, hours }
        });
        let with_targets = Schedule { targets: Targets { after, list: list.collect() }, ..schedule.clone() };
        let without_absences = Schedule { absences: [].into(), ..schedule.clone() };
        let [timeline, room_feed] = [duty_lines(&with_targets, now), calendar_lines(&with_targets, now)].map(text);
        let own_feeds = [0, 1, 2, 3, 4].map(|account| text(own_duty_lines(&with_targets, &room, AccountId(account), now)));
        let edges = coming_stretches(&with_targets, now).into_iter().take(20).filter_map(|stretch| stretch.until);
        let moments = edges.flat_map(|edge| [Millis(edge.0 - 1), edge]).chain(minutes.iter().map(|minute| Millis(now.0 + minute * 60_000)));
        for at in moments.filter(|at| at.0 < now.0 + SPAN_HOURS * HOUR) {
            // This is what the pager calls for each step.
            let order = Order::new(&with_targets).at(at);
            let name = |place: usize| order.get(place).map_or("", |account| NAMES[account.0 as usize]);
            let agrees = matches!(lines_at(&timeline, at)[..], [DataLine::Duty { on_call, backup, .. }] if [on_call, backup] == [name(0), name(1)]);
            prop_assert!(agrees, "{at} {order:?}\n{timeline}");
            let agrees = matches!(lines_at(&room_feed, at)[..], [DataLine::Shift { name: on_call, .. }] if on_call == name(0));
            prop_assert!(agrees, "{at} {order:?}\n{room_feed}");
            for (account, feed) in (0..).map(AccountId).zip(&own_feeds) {
                let shown = Vec::from_iter(lines_at(feed, at).iter().map(|line| matches!(line, DataLine::OwnDuty { is_backup: true, .. })));
                let place = order.iter().take(2).position(|one| *one == account);
                prop_assert_eq!(shown, Vec::from_iter(place.map(|place| place == 1)), "{} {:?}\n{}", at, order, feed);
            }

            let is_absent = |account: &AccountId| schedule.absences.get(account).is_some_and(|all| all.iter().any(|one| one.includes(at)));
            let own = Order::new(&schedule).at(at);
            prop_assert!(order.first() == own.first() || own.iter().all(is_absent), "a target is the first only for the absent");
            prop_assert!(own.iter().all(|account| order.contains(account)), "a target removes nobody");
            prop_assert!(order.iter().all(|account| schedule.available.contains(account)));
            prop_assert_eq!(order.len(), BTreeSet::from_iter(&order).len(), "nobody comes twice");

            let (order, plain) = (own, Order::new(&without_absences).at(at));
            prop_assert!(plain.iter().all(|account| order.contains(account)), "an absence removes nobody");
            prop_assert!(order.iter().skip(1).map(is_absent).is_sorted(), "the absent come last");
            prop_assert!(order == plain || order.iter().any(is_absent), "no other shift moves");
        }
    }

    #[test]
    fn the_preview_of_an_absence_says_who_is_on_call_once_it_is_added(
        rotation in 0..5_u64,
        mut entries in entries(),
        (start, hours) in (48..SPAN_HOURS, 1..150_u64),
    ) {
        let now = Millis::parse_typed("2027-03-24T10:10Z").expect("a time");
        let build = |entries: &[Entry]| build(now, rotation, Some(("1d", "Europe/Berlin")), entries, &BTreeSet::new());
        let before = build(&entries);
        entries.push((false, 0, start, hours));
        let after = build(&entries);
        let absence = *after.absences[&AccountId(0)].last().expect("it was added");
        let preview = text(cover_lines(&before, &Name::from_stored("#ops"), AccountId(0), absence));
        for at in (0..hours).map(|hour| Millis(absence.from.0 + hour * HOUR)) {
            let [was, is] = [&before, &after].map(|schedule| Order::new(schedule).at(at).first().copied());
            let expected = is.filter(|_| was == Some(AccountId(0))).map(|account| NAMES[account.0 as usize]);
            let shown = lines_at(&preview, at).into_iter().filter_map(|line| match line {
                DataLine::Cover { name, .. } => Some(name),
                _ => None,
            });
            prop_assert_eq!(Vec::from_iter(shown), Vec::from_iter(expected), "{}\n{}", at, preview);
        }
    }
}
