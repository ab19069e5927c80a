//! Tests of which messages expire, and when.
//!
//! Holds: An undelivered message never expires.

mod exact;

use super::*;
use crate::{Command, Effect, MapStorage, Quota, apply};

use crate::prelude::*;

const DAY: u64 = 24 * 60 * 60;
const MONTH: Quota = Quota { retention: Some(30 * DAY), ..Quota::NONE };

/// A state, the next index, and the leader's clock in days.
#[derive(Default)]
struct World {
    state: MapStorage,
    index: u64,
    day: u64,
}

impl World {
    /// ann#1 and bob#2.
    fn new() -> Self {
        let mut world = Self::default();
        world.says("|1|ann");
        world.says("|1|bob");
        world
    }

    fn says(&mut self, line: &str) -> String {
        self.says_under(&MONTH, line)
    }

    fn says_under(&mut self, quota: &Quota, line: &str) -> String {
        self.index += 1;
        let command = Command::parse(line).unwrap_or_else(|| panic!("{line}"));
        let time = Millis(self.day * DAY * 1_000);
        let mut effects = Vec::<Effect>::new();
        let Ok(outcome) = apply(&mut self.state, self.index, time, true, quota, &command, &mut effects);
        outcome.to_string()
    }

    /// A step by clocks that are right.
    fn expires(&mut self) -> String {
        self.expires_under(&MONTH)
    }

    fn expires_under(&mut self, quota: &Quota) -> String {
        let time = self.day * DAY * 1_000;
        let upto = self.index;
        self.says_under(quota, &format!("|expire|{time}|{upto}"))
    }

    /// Days pass, each with a step that finds nothing.
    fn passes_to(&mut self, day: u64) {
        while self.day + 1 < day {
            self.day += 1;
            assert_eq!(self.expires(), "ok|expired|0", "day {}", self.day);
        }
        self.day = day;
    }

    fn history(&self, account: u64) -> Vec<u64> {
        let page = crate::HistoryPage::After(MessageId(0));
        let Ok(ids) = self.state.history(AccountId(account), None, page, usize::MAX);
        ids.iter().map(|id| id.0).collect()
    }
}

#[test]
fn delivered_messages_expire_from_both_mailboxes() {
    let mut world = World::new();
    assert_eq!(world.says("ann#1|5|bob|first"), "ok|sent|3");
    assert_eq!(world.says("ann#1|5|bob|second"), "ok|sent|4");
    assert_eq!(world.says("|mark|2:1-3"), "ok|marked");
    assert_eq!(world.expires(), "ok|expired|0");
    world.passes_to(10);
    assert_eq!(world.says("bob#2|9|4|4-4"), "ok|acked|4");
    assert_eq!(world.expires(), "ok|expired|0");
    world.passes_to(29);
    assert_eq!(world.expires(), "ok|expired|0");
    assert_eq!((world.history(1), world.history(2)), (vec![3, 4], vec![3, 4]));
    world.passes_to(30);
    assert_eq!(world.expires(), "ok|expired|1");
    assert_eq!((world.history(1), world.history(2)), (vec![4], vec![4]));
    assert_eq!(world.says("bob#2|8|3"), "err|NO_SUCH_MESSAGE");
    world.passes_to(40);
    assert_eq!(world.expires(), "ok|expired|1");
    assert_eq!((world.history(1), world.history(2)), (vec![], vec![]));
}

#[test]
fn undelivered_messages_never_expire() {
    let mut world = World::new();
    world.says("ann#1|5|bob|waits");
    world.passes_to(100);
    assert_eq!(world.expires(), "ok|expired|0");
    assert_eq!(world.history(2), [3]);
    assert_eq!(world.state.undelivered_count(AccountId(2)), Ok(1));
}

#[test]
fn before_format_9_a_later_mark_expires_its_whole_range_and_a_step_without_a_retention_removes_nothing() {
    let mut world = World::new();
    world.says("ann#1|5|bob|kept");
    world.says_under(&Quota::NONE, "|mark|2:1-3");
    world.says("ann#1|5|bob|goes");
    world.says("|mark|2:1-99");
    assert_eq!(world.expires(), "ok|expired|0");
    world.passes_to(30);
    assert_eq!(world.expires_under(&Quota::NONE), "ok|expired|0");
    assert_eq!(world.expires(), "ok|expired|2", "the later mark says of both that they are delivered");
    assert_eq!(world.history(2), [0; 0]);
}

#[test]
fn a_changed_retention_applies_at_once() {
    let mut world = World::new();
    world.says("ann#1|5|bob|x");
    world.says("|mark|2:1-3");
    assert_eq!(world.expires(), "ok|expired|0");
    world.passes_to(8);
    assert_eq!(world.expires(), "ok|expired|0");
    assert_eq!(world.expires_under(&Quota { retention: Some(7 * DAY), ..Quota::NONE }), "ok|expired|1");
}

#[test]
fn a_step_is_bounded_and_says_that_there_is_more() {
    const IN_ONE_MARK: usize = EXPIRE_MESSAGES_MAX + 1;
    let mut world = World::new();
    for _ in 0..IN_ONE_MARK {
        world.says("ann#1|5|bob|in one mark");
    }
    let last = world.index;
    world.says(&format!("|mark|2:1-{last}"));
    for _ in 0..EXPIRE_MESSAGES_MAX {
        world.says("ann#1|5|bob|in a mark of its own");
        let id = world.index;
        world.says(&format!("|mark|2:{id}-{id}"));
    }
    assert_eq!(world.expires(), "ok|expired|0");
    world.passes_to(30);
    for _ in 0..2 {
        assert_eq!(world.expires(), format!("ok|expired|{EXPIRE_MESSAGES_MAX}|more"));
    }
    assert_eq!(world.expires(), "ok|expired|1");
    assert_eq!(world.history(1), [0; 0]);
}

#[test]
fn expiry_handles_a_deleted_sender_and_a_message_to_oneself() {
    let mut world = World::new();
    world.says("ann#1|5|bob|from the first ann");
    world.says("|mark|2:1-3");
    world.says("ann#1|4");
    world.says("|1|ann");
    world.says("bob#2|5|bob|to myself");
    let own = world.index;
    world.says(&format!("|mark|2:{own}-{own}"));
    assert_eq!(world.expires(), "ok|expired|0");
    world.passes_to(30);
    assert_eq!(world.expires(), "ok|expired|2");
    assert_eq!(world.history(2), [0; 0]);
}

#[test]
fn deliveries_to_an_account_that_is_gone_are_forgotten_and_its_senders_keep_their_copies() {
    let mut world = World::new();
    world.says("ann#1|5|bob|x");
    world.says("|mark|2:1-3");
    world.says("bob#2|4");
    assert_eq!(world.expires(), "ok|expired|0");
    world.passes_to(30);
    assert_eq!(world.expires(), "ok|expired|0");
    assert_eq!(world.state.oldest_delivery(), Ok(None));
    assert_eq!(world.history(1), [3]);
}

#[test]
fn retention_counts_from_when_a_room_message_was_sent() {
    let mut world = World::new();
    assert_eq!(world.says("ann#1|14|#ops"), "ok|joined|1");
    let room = 3;
    for day in [1, 5, 9] {
        world.passes_to(day);
        world.says("ann#1|5|#ops|x");
        assert_eq!(world.expires(), "ok|expired|0");
    }
    for (day, left) in [(31, 2), (35, 1), (39, 0)] {
        world.passes_to(day);
        assert_eq!((world.expires().as_str(), world.history(room).len()), ("ok|expired|1", left), "day {day}");
    }
    world.says("ann#1|5|#ops|x");
    world.says("ann#1|15|#ops");
    assert_eq!(world.expires(), "ok|expired|0");
    world.passes_to(69);
    assert_eq!(world.state.rooms_count(), Ok(1));
    assert_eq!(world.expires(), "ok|expired|1");
    assert_eq!(world.state.rooms_count(), Ok(0), "it has neither members nor messages");
}

#[test]
fn many_room_messages_expire_in_bounded_steps() {
    let mut world = World::new();
    world.says("ann#1|14|#ops");
    let step = EXPIRE_MESSAGES_MAX;
    for _ in 0..2 * step {
        world.says("ann#1|5|#ops|x");
    }
    assert_eq!(world.expires(), "ok|expired|0");
    world.passes_to(30);
    assert_eq!(world.expires(), format!("ok|expired|{step}|more"));
    assert_eq!(world.expires(), format!("ok|expired|{step}|more"));
    assert_eq!(world.expires(), "ok|expired|0");
}

#[test]
fn a_slow_clock_does_not_make_a_delivery_expire_early() {
    let mut world = World::new();
    world.day = 40;
    assert_eq!(world.expires(), "ok|expired|0");
    world.says("ann#1|5|bob|x");
    // The leader's clock began at 1970, as one without a battery does, and is set right a minute later.
    world.day = 0;
    world.says("|mark|2:1-99");
    world.day = 40;
    assert_eq!(world.expires(), "ok|expired|0");
    world.passes_to(70);
    assert_eq!(world.expires(), "ok|expired|1");
}

#[test]
fn a_late_or_repeated_step_does_not_backdate_newer_deliveries() {
    let mut world = World::new();
    let late = format!("|expire|0|{}", world.index);
    // Its leader hangs for 40 days, and then has another one append it.
    world.day = 40;
    world.says("ann#1|5|bob|x");
    world.says("|mark|2:1-99");
    assert_eq!(world.says(&late), "ok|expired|0");
    assert_eq!(world.expires(), "ok|expired|0");
    assert_eq!(world.says(&late), "ok|expired|0");
    world.passes_to(70);
    assert_eq!(world.expires(), "ok|expired|1");
}

#[test]
fn a_temporary_clock_error_of_a_year_counts_as_one_day() {
    for wrong in [1_365, 635] {
        let mut world = World::new();
        world.day = 1_000;
        world.says("ann#1|5|bob|x");
        world.says("|mark|2:1-99");
        assert_eq!(world.expires(), "ok|expired|0");
        world.day = wrong;
        assert_eq!(world.expires(), "ok|expired|0", "{wrong}");
        world.day = 1_000;
        assert_eq!(world.expires(), "ok|expired|0", "{wrong}");
        world.passes_to(1_029);
        assert_eq!(world.expires(), "ok|expired|1", "{wrong}");
    }
}

#[test]
fn few_dates_are_kept_and_expiry_is_late_by_at_most_one_interval() {
    let mut world = World::new();
    let mut hours = 0_u64;
    let mut step = |world: &mut World| {
        hours += 1;
        let upto = world.index;
        world.says(&format!("|expire|{}|{upto}", hours * 60 * 60 * 1_000))
    };
    for _ in 0..45 * 24 {
        step(&mut world);
        assert!(world.state.dates().is_ok_and(|dates| dates.len() as u64 <= 2 * RETENTION_PARTS + 2));
    }
    world.says("ann#1|5|bob|x");
    let id = world.index;
    world.says(&format!("|mark|2:{id}-{id}"));
    let took = (1..).find(|_| step(&mut world) == "ok|expired|1");
    assert!(took.is_some_and(|hours| (30 * 24..=31 * 24).contains(&hours)), "{took:?} hours");
}
