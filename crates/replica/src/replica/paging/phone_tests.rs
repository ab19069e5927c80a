//! Decides when a person is asked to test their phone, and when that test is overdue.
//!
//! A phone can stop ringing unnoticed, for example after an update or a move to a new one. So a tap proves it only for [`TESTED_DAYS`].

use std::ops::Range;

use chat::Millis;
use chat::pager::{DueTest, PagedPerson, TESTED_DAYS, Team};
use jiff::tz::TimeZone;

use super::duty::zone_of;
use crate::on_call::order::Order;
use crate::time_zones::{find_zone, signed, to_local};
use crate::wire::paging::Channel;

const HOUR_MILLIS: i64 = 60 * 60 * 1_000;
const DAY_MILLIS: i64 = 24 * HOUR_MILLIS;
/// The hours of the rotation's day in which a person may be asked.
const ASKING_HOURS: Range<i64> = 10..17;
/// A person who has not tested is asked again only after this many days. A weekly shift is always far enough from the last one.
const REPEAT_DAYS: u64 = 6;
/// So many of the coming shifts are looked at.
const PERIODS_MAX: usize = 64;

/// A person's phones, if none of them has had a tap for too long.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unproven {
    /// Their newest tap.
    pub tested: Option<Millis>,
    /// Whether the person was asked since then, and since they added the phones.
    was_asked: bool,
}

impl Unproven {
    /// Looks at the phones that these `channels` ring. Returns `None` if there are none, or one has had a tap in time.
    pub fn of(person: &PagedPerson, channels: &[Channel], now: Millis) -> Option<Self> {
        let phones = || person.phones.iter().filter(|phone| channels.contains(&Channel::Phone(phone.method)));
        let tested = phones().map(|phone| phone.tested).max()?;
        let was_asked = phones().all(|phone| phone.proven_at < person.asked.index);
        tested.is_none_or(|time| days_between(time, now) >= TESTED_DAYS).then_some(Self { tested, was_asked })
    }

    /// Returns whether others are warned. A shift can begin without a request, for example by an override at night.
    pub fn is_overdue(self, is_on_call: bool) -> bool {
        self.was_asked || is_on_call && self.tested.is_some()
    }
}

fn days_between(earlier: Millis, later: Millis) -> u64 {
    later.0.saturating_sub(earlier.0) / DAY_MILLIS.cast_unsigned()
}

/// Returns somebody who must be asked now. That is so from the day before their shift on, and during the shift if their last tap has expired.
pub(super) fn find_due(team: &Team, channels: &[Channel], now: Millis) -> Option<DueTest> {
    let zone = find_zone(zone_of(&team.schedule)).unwrap_or(TimeZone::UTC);
    let local = |time| to_local(&zone, signed(time));
    if !ASKING_HOURS.contains(&(local(now) % DAY_MILLIS / HOUR_MILLIS)) {
        return None;
    }
    let order = Order::new(&team.schedule);
    let by_tomorrow = |time| local(time) / DAY_MILLIS <= local(now) / DAY_MILLIS + 1;
    order.periods(now).take(PERIODS_MAX).take_while(|period| by_tomorrow(period.from)).find_map(|period| {
        let (&account, person) = team.people.get_key_value(&period.account?)?;
        let unproven = Unproven::of(person, channels, now)?;
        let shift = Some(period.from).filter(|from| *from > now);
        let is_repeat = unproven.was_asked && days_between(person.asked.time, now) < REPEAT_DAYS;
        let is_due = !is_repeat && (shift.is_some() || unproven.tested.is_some());
        is_due.then_some(DueTest { account, version: person.asked.index, shift })
    })
}

#[cfg(test)]
mod tests {
    use chat::pager::{ContactMethod, PagedPhone, RoomPaging, Schedule, Shifts, TestRequest};
    use chat::{AccountId, Name};

    use super::*;

    const NTFY: [Channel; 1] = [Channel::Phone(ContactMethod::Ntfy)];
    const BOB: AccountId = AccountId(2);
    const HANDOFF: &str = "2027-03-08T09:00+09:00";

    fn time(typed: &str) -> Millis {
        Millis::parse_typed(typed).expect(typed)
    }

    fn bob(tested: Option<&str>, asked: Option<&str>) -> PagedPerson {
        let phone = PagedPhone {
            method: ContactMethod::Ntfy,
            proven_at: 5,
            is_left_behind: false,
            tested: tested.map(time),
            is_confirmed: true,
        };
        let asked = asked.map_or_default(|typed| TestRequest { index: 9, time: time(typed) });
        PagedPerson { name: Name::from_stored("bob"), phones: vec![phone], asked }
    }

    /// Returns the shift for which bob is asked. His week begins at `HANDOFF`, in Tokyo.
    fn asked_for(bob: PagedPerson, now: &str) -> Option<Option<Millis>> {
        let shifts = Shifts::parse("1w", "2027-03-01T09:00[Asia/Tokyo]");
        let paging = RoomPaging { rotation: vec![AccountId(1), BOB], shifts, ..RoomPaging::default() };
        let schedule = Schedule { paging, available: [AccountId(1), BOB].into(), ..Schedule::default() };
        let team = Team { schedule, people: [(BOB, bob)].into(), ..Team::default() };
        find_due(&team, &NTFY, time(&format!("2027-03-{now}+09:00"))).map(|due| due.shift)
    }

    #[test]
    fn a_person_is_asked_on_the_day_before_their_shift_by_the_clock_of_the_rotation() {
        for (now, is_asked) in
            [("06T16:00", false), ("07T09:59", false), ("07T10:00", true), ("07T16:59", true), ("07T17:00", false)]
        {
            assert_eq!(asked_for(bob(None, None), now), is_asked.then_some(Some(time(HANDOFF))), "{now}");
        }
    }

    #[test]
    fn a_recent_tap_or_request_spares_them() {
        for (tested, asked, is_asked) in [
            (Some("2027-02-05T03:01Z"), None, false),
            (Some("2027-02-05T03:00Z"), None, true),
            (None, Some("2027-03-02"), false),
            (None, Some("2027-03-01"), true),
        ] {
            assert_eq!(asked_for(bob(tested, asked), "07T12:00").is_some(), is_asked, "{tested:?} {asked:?}");
        }
        let with_new_phone =
            PagedPerson { asked: TestRequest { index: 4, time: time("2027-03-06") }, ..bob(None, None) };
        assert!(asked_for(with_new_phone, "07T12:00").is_some());
        assert!(Unproven::of(&bob(None, None), &[Channel::Command], time(HANDOFF)).is_none());
    }

    #[test]
    fn during_a_shift_only_a_tap_that_has_expired_counts() {
        assert_eq!(
            [Some("2027-01-01"), None].map(|tested| asked_for(bob(tested, None), "09T12:00")),
            [Some(None), None]
        );
    }

    #[test]
    fn a_test_is_overdue_after_a_request_or_on_call_with_an_expired_tap() {
        let old = Some("2027-01-01");
        for (tested, asked, expected) in [(None, None, [false; 2]), (old, None, [false, true]), (None, old, [true; 2])]
        {
            let unproven = Unproven::of(&bob(tested, asked), &NTFY, time(HANDOFF)).expect("it has had no tap");
            assert_eq!(
                [false, true].map(|is_on_call| unproven.is_overdue(is_on_call)),
                expected,
                "{tested:?} {asked:?}"
            );
        }
    }
}
