//! A room's rotation, overrides and absences, and the on-call order that results from them.

use std::collections::BTreeSet;
use std::iter::successors;
use std::ops::RangeInclusive;

use super::calendar::{DAY, HOUR, Zone, is_weekend, minutes_after, parse_local};
use super::targets::{TargetRoster, TargetSetting};

/// The default of `escalate`, in milliseconds.
const ESCALATE_DEFAULT: u64 = 5 * 60 * 1_000;
/// The default of `ack_timeout`, in milliseconds.
const ACK_TIMEOUT_DEFAULT: u64 = 60 * 60 * 1_000;

/// An override or an absence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Period {
    /// The id of the entry that added it.
    pub id: u64,
    pub account: u64,
    pub from: u64,
    pub until: u64,
}

/// The times at which a rotation advances.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shifts {
    /// The length and the start, as they were typed.
    pub text: String,
    length: u64,
    /// Whether the shifts begin only from Monday to Friday. The first one must do so too.
    skips_weekends: bool,
    local_start: u64,
    zone: Zone,
}

impl Shifts {
    /// Parses a length and a start, unless there are no fields.
    pub fn parse(fields: &[&str]) -> Option<Self> {
        let (local_start, zone) = parse_local(fields.get(1)?);
        let length = fields[0].trim_end_matches(" mon-fri");
        let skips_weekends = length != fields[0];
        Some(Self { text: fields.join("|"), length: parse_duration(length), skips_weekends, local_start, zone })
    }

    /// Returns when the shift with this number begins. Shifts of whole days follow the local clock.
    pub fn start_of(&self, number: u64) -> u64 {
        if self.skips_weekends {
            let days = (number / 5 * 7..).map(|later| self.local_start + later * DAY);
            let day = days.filter(|day| !is_weekend(*day)).nth((number % 5) as usize);
            self.zone.to_unix(day.expect("the days never end"))
        } else if self.length.is_multiple_of(DAY) {
            self.zone.to_unix(self.local_start + number * self.length)
        } else {
            self.zone.to_unix(self.local_start) + number * self.length
        }
    }

    pub fn number_at(&self, time: u64) -> u64 {
        let slack = if self.length.is_multiple_of(DAY) { HOUR } else { 0 };
        let estimate = (time + slack).saturating_sub(self.start_of(0)) / self.length;
        if self.skips_weekends {
            let mut numbers = estimate.saturating_sub(1) / 7 * 5..;
            return numbers.find(|number| self.start_of(number + 1) > time).expect("the shifts never end");
        }
        estimate.saturating_sub(u64::from(self.start_of(estimate) > time))
    }
}

/// The on-call settings of a room. All times and durations are in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Roster {
    pub rotation: Vec<u64>,
    /// The shifts, unless the order is fixed.
    pub shifts: Option<Shifts>,
    /// The overrides, oldest first.
    pub overrides: Vec<Period>,
    /// The absences of all accounts, as of the last change that concerned this room.
    pub absences: Vec<Period>,
    pub escalate: u64,
    /// How long an acknowledgement lasts, or 0 if it never expires.
    pub ack_timeout: u64,
    pub then: Option<TargetSetting>,
    /// The schedules of the targets that can be used. A change of one is a change of this roster.
    pub targets: Vec<TargetRoster>,
    pub takes_callers: bool,
}

/// The settings of a new room.
pub static DEFAULT_ROSTER: Roster = Roster {
    rotation: Vec::new(),
    shifts: None,
    overrides: Vec::new(),
    absences: Vec::new(),
    escalate: ESCALATE_DEFAULT,
    ack_timeout: ACK_TIMEOUT_DEFAULT,
    then: None,
    targets: Vec::new(),
    takes_callers: false,
};

impl Roster {
    /// Returns whether the time between two steps is the default.
    pub fn has_default_escalate(&self) -> bool {
        self.escalate == ESCALATE_DEFAULT
    }

    /// Returns the accounts of the rotation and of the overrides.
    pub fn accounts(&self) -> impl Iterator<Item = u64> {
        self.rotation.iter().copied().chain(self.overrides.iter().map(|one| one.account))
    }

    /// Returns the position in the rotation of the account whose shift it is.
    pub fn turn_at(&self, time: u64) -> usize {
        self.shifts.as_ref().map_or(0, |shifts| shifts.number_at(time) as usize % self.rotation.len())
    }

    /// Returns the on-call order at a time.
    pub fn order_at(&self, time: u64, members: &[u64]) -> Vec<u64> {
        let people = Vec::from_iter(self.targets.iter().map(|target| target.person_at(time)));
        self.with_targets(&self.counted_order_at(time, members, None), &people, members)
    }

    /// Returns the order without the targets, and how many at its head are present. Only the first can be so by an override.
    fn counted_order_at(&self, time: u64, members: &[u64], all: Option<u64>) -> (Vec<u64>, usize) {
        let order = self.own_order_at(time, members, all);
        let is_present = |(at, account): &(usize, &u64)| match at {
            0 => !self.is_absent(**account, time),
            _ => newest_at(&self.absences, **account, time).is_none(),
        };
        let present = order.iter().enumerate().take_while(is_present).count();
        (order, present)
    }

    /// Returns whether the first account of the order has an absence that is newer than its overrides.
    pub fn is_absent(&self, first: u64, time: u64) -> bool {
        newest_at(&self.absences, first, time) > newest_at(&self.overrides, first, time)
    }

    /// Returns the last handoff, edge of an override or one of the `other` changes up to a time, and the next one.
    pub fn changes_around(&self, other: &[u64], time: u64) -> (Option<u64>, Option<u64>) {
        let changes = |shifts_ahead| {
            let handoff = self.shifts.as_ref().map(|shifts| shifts.start_of(shifts.number_at(time) + shifts_ahead));
            self.overrides.iter().flat_map(|one| [one.from, one.until]).chain(handoff).chain(other.iter().copied())
        };
        (changes(0).filter(|change| *change <= time).max(), changes(1).filter(|change| *change > time).min())
    }

    /// Returns the times at which a target changes while somebody is absent, and so can change who is on call.
    pub fn target_edges(&self) -> Vec<u64> {
        let mut edges = Vec::new();
        for (absence, target) in
            self.absences.iter().flat_map(|one| self.targets.iter().map(move |target| (one, target)))
        {
            let changes = successors(target.next_change(absence.from), |time| target.next_change(*time));
            edges.extend(changes.take_while(|time| *time < absence.until));
        }
        edges
    }

    /// Returns the order without the targets. `all` follows if it has nothing but the overrides of absent people.
    pub fn own_order_at(&self, time: u64, members: &[u64], all: Option<u64>) -> Vec<u64> {
        let mut order = self.rotation.clone();
        order.rotate_left(self.turn_at(time));
        order.retain(|account| members.contains(account));
        let applies = |one: &&Period| (one.from..one.until).contains(&time) && members.contains(&one.account);
        let is_absent_since =
            |account, id| self.absences.iter().filter(applies).any(|one| one.account == account && one.id > id);
        let has_rotation = !order.is_empty();
        let mut first = None;
        for one in self.overrides.iter().rev().filter(applies) {
            if !is_absent_since(one.account, one.id) {
                first = Some(one.account);
                break;
            }
            order.extend(Some(one.account).filter(|account| !order.contains(account)));
        }
        if let Some(account) = first.filter(|account| order.first() != Some(account)) {
            let replaced = (!order.is_empty()).then(|| order.remove(0));
            order.retain(|other| *other != account);
            order.insert(0, account);
            order.extend(replaced);
        }
        order.sort_by_key(|account| first != Some(*account) && is_absent_since(*account, 0));
        order.extend(all.filter(|_| !has_rotation && first.is_none() && !order.is_empty()));
        order
    }

    /// Returns the starts and ends of the absences of those members who are in the schedule.
    pub fn absence_edges(&self, members: &[u64]) -> Vec<u64> {
        let counts =
            |one: &&Period| members.contains(&one.account) && self.accounts().any(|account| account == one.account);
        self.absences.iter().filter(counts).flat_map(|one| [one.from, one.until]).collect()
    }

    /// Returns every on-call order that is in force at one of these times. The room and its targets may each go by another of them.
    pub fn orders(&self, times: &RangeInclusive<u64>, members: &[u64], all: Option<u64>) -> BTreeSet<Vec<u64>> {
        let mut choices = vec![Vec::new()];
        for target in &self.targets {
            let is_edge = |time: &u64| {
                target.hours.as_ref().is_some_and(|hours| hours.contains(*time) != hours.contains(time - 1))
            };
            let edges = minutes_after(*times.start()).take_while(|time| times.contains(time)).filter(is_edge);
            let moments = target.roster.moments(edges.collect(), times);
            let people = BTreeSet::from_iter(moments.map(|time| target.person_at(time)));
            let extend =
                |chosen: &Vec<_>| Vec::from_iter(people.iter().map(|person| [&chosen[..], &[*person]].concat()));
            choices = choices.iter().flat_map(extend).collect();
        }
        let own =
            BTreeSet::from_iter(self.moments(Vec::new(), times).map(|time| self.counted_order_at(time, members, all)));
        own.iter().flat_map(|own| choices.iter().map(|people| self.with_targets(own, people, members))).collect()
    }

    /// Returns a moment for each order that the room itself has at these times, before and after each of the `other` changes.
    fn moments(&self, other: Vec<u64>, times: &RangeInclusive<u64>) -> impl Iterator<Item = u64> {
        let edges = self.overrides.iter().chain(&self.absences).flat_map(|one| [one.from, one.until]);
        let mut moments: Vec<u64> =
            edges.chain(other).chain([*times.start()]).filter(|time| times.contains(time)).collect();
        if let Some(shifts) = &self.shifts {
            // After each of these moments, the order repeats once every name has had its shift.
            for moment in moments.clone() {
                let handoffs = shifts.number_at(moment);
                moments.extend((1..=self.rotation.len() as u64).map(|more| shifts.start_of(handoffs + more)));
            }
        }
        moments.into_iter().filter(|time| times.contains(time))
    }
}

/// Returns the id of the account's newest period that includes a time.
fn newest_at(periods: &[Period], account: u64, time: u64) -> Option<u64> {
    periods.iter().filter(|one| one.account == account && (one.from..one.until).contains(&time)).map(|one| one.id).max()
}

/// Parses a duration such as `90s`, in milliseconds.
pub fn parse_duration(text: &str) -> u64 {
    if text == "0" {
        return 0;
    }
    let (number, unit) = text.split_at(text.len() - 1);
    let seconds = match unit {
        "s" => 1,
        "m" => 60,
        "h" => 60 * 60,
        "d" => 24 * 60 * 60,
        _ => panic!("terminals do not use the duration {text}"),
    };
    number.parse::<u64>().expect("a number") * seconds * 1_000
}
