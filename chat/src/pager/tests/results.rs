//! What follows from the result of a page, and how a flapping alert escalates.

use super::*;
use crate::pager::{PageResult, PagingProblem};

impl World {
    fn is_due_at_once(&self, id: u64) -> bool {
        self.incident(id).timer.is_some_and(|timer| timer.millis == 0)
    }

    pub(super) fn problems(&self) -> Vec<PagingProblem> {
        let query = reads::ReadReadiness { rooms: vec![Name::from_stored("#ops")], now: time_of(self.index) };
        self.read(query).0.remove(0).problems
    }

    /// Lets an alert fire for 100 seconds and rest for ten. Returns whom it has paged. With `is_slow`, the page ends after the resolve.
    fn flap(&mut self, is_slow: bool) -> u64 {
        let id = self.open("trigger|#ops||k|shop down");
        let round = self.incident(id).round;
        let account = [1, 2, 5].into_iter().find(|account| !round.contains(&AccountId(*account))).unwrap_or(1);
        let result = format!("|page-result|3|{account}|accepted||||{id}:{id}");
        if !is_slow {
            self.say(&result);
        }
        self.wait(100);
        self.request("bob", "resolve|#ops|k");
        self.say(&result);
        self.wait(10);
        account
    }
}

#[test]
fn a_failed_page_escalates_at_once_only_in_the_first_round() {
    let mut world = rotation();
    let id = world.open("trigger|#ops|||disk");
    let at_once = [1, 2, 5, 1, 2].map(|account| {
        world.log_result(id, &format!("{account}|exited:1||online"));
        world.is_due_at_once(id)
    });
    assert_eq!(at_once, [true, true, false, false, false]);
    assert_eq!(world.room_events(), ["paged bob", "page_result bob"]);
}

#[test]
fn a_person_without_a_method_keeps_the_turn_only_while_online() {
    for (report, at_once) in [
        ("1|no-device||online", false),
        ("1|no-contact|listed|online", false),
        ("1|no-device||", true),
        ("1|accepted||", false),
    ] {
        let mut world = rotation();
        let id = world.open("trigger|#ops|||disk");
        world.log_result(id, report);
        assert_eq!(world.is_due_at_once(id), at_once, "{report}");
    }
}

#[test]
fn a_failed_round_lasts_until_an_answer_and_a_failed_page_until_a_success() {
    let mut world = rotation();
    let id = world.open("trigger|#ops|||disk");
    let counts = [1, 2, 5].map(|account| {
        world.log_result(id, &format!("{account}|timed-out|listed|"));
        world.problems().len()
    });
    assert_eq!(counts, [1, 1, 2]);
    world.request("ann", &format!("acknowledge|{id}"));
    assert!(matches!(world.problems()[..], [PagingProblem::LastPageFailed(_, PageResult::TimedOut, _)]));
    let test = world.open("trigger|#ops|bob||test");
    world.log_result(test, "2|accepted|listed|");
    assert_eq!(world.problems(), []);
}

#[test]
fn a_failed_page_to_a_named_person_tells_the_sender_once_and_is_no_problem_of_the_room() {
    let mut world = rotation();
    let id = world.open("trigger|#ops|ann||call me");
    world.log_result(id, "1|exited:1|listed|");
    assert_eq!(world.notice(), format!("The page to ann for incident {id} failed: the command exited with status 1."));
    assert!(
        matches!(&world.effects[0], Effect::MessagePosted { facts, .. } if *facts == [Fact::Mentioned(AccountId(2))])
    );
    for _ in 0..3 {
        world.log_result(id, "1|exited:1|listed|");
    }
    world.wait(3_600);
    assert_eq!((world.notice(), world.problems()), (String::new(), Vec::new()));
}

#[test]
fn a_failure_after_the_resolve_is_shown_once() {
    let mut world = rotation();
    let id = world.open("trigger|#ops||k|disk");
    world.request("bob", "resolve|#ops|k");
    let entry = format!("|page-result|3|1|timed-out|listed||1|{id}:{id}");
    world.say(&entry);
    assert_eq!(world.room_events(), ["page_result ann"]);
    assert!(matches!(world.problems()[..], [PagingProblem::LastPageFailed(..)]));
    world.say(&entry);
    assert!(world.room_events().is_empty());
}

#[test]
fn a_step_is_overdue_a_minute_after_the_longest_pause_for_bundling() {
    let mut world = rotation();
    world.open("trigger|#ops|||disk");
    world.wait(180);
    assert_eq!(world.problems(), []);
    world.wait(1);
    assert!(matches!(world.problems()[..], [PagingProblem::Overdue(_)]));
}

#[test]
fn a_flapping_alert_escalates_at_the_pace_of_one_incident() {
    let mut world = rotation();
    assert_eq!([(); 10].map(|()| world.flap(false)), [1, 1, 1, 2, 2, 2, 5, 5, 5, 1]);
}

#[test]
fn an_alert_that_flaps_faster_than_its_pages_end_still_escalates() {
    let mut world = rotation();
    let mut paged: Vec<u64> = (0..20).map(|_| world.flap(true)).collect();
    paged.dedup();
    assert_eq!(paged, [1, 2, 5, 1, 2]);
}

#[test]
fn an_answer_or_a_quiet_hour_ends_the_flapping() {
    for is_answered in [true, false] {
        let mut world = rotation();
        assert_eq!([(); 4].map(|()| world.flap(false)), [1, 1, 1, 2]);
        if is_answered {
            world.open("trigger|#ops||k|shop down");
            world.request("ann", "acknowledge|#ops");
            world.request("bob", "resolve|#ops|k");
        } else {
            world.wait(3_600);
        }
        assert_eq!(world.flap(false), 1);
    }
}
