//! What the result of a page, a retry and an escalation do to a step. [`super::story`] explains the steps of the stories.

use super::story::Story;
use crate::pager::SenderKind::Plain;
use crate::pager::health::readiness;
use crate::pager::incidents::pauses;

use super::*;

impl Story {
    /// Logs a leader's entry that ends with the present step of the newest incident.
    fn log(&mut self, entry: &str) {
        let Incident { id, version, .. } = self.open().expect("it is unresolved");
        self.world.say(&format!("|{entry}|{id}:{version}"));
    }

    fn record(&self) -> IncidentRecord {
        let Ok(record) = self.world.state.incident_record(MessageId(8));
        record.expect("the first incident has one")
    }

    fn has_failure(&self) -> bool {
        self.world.state.paging_condition(ROOM).is_ok_and(|condition| condition.failure.is_some())
    }
}

const NAMED: &str = "bob#2|35|#ops|cy|k||x, fire v2";

#[test]
fn a_failed_page_passes_on_only_at_a_persons_first_turn_in_the_rotation() {
    for steps in
        ["fire, failed 1, pages", "fire, paged 1, ann#1|37|ID, failed 1, waits", &format!("{NAMED}, failed 5, waits")]
    {
        Story::after(Plain, steps);
    }
}

#[test]
fn an_escalation_skips_a_wait_and_ends_even_an_acknowledgement_that_is_due() {
    Story::after(Plain, "fire, paged 1, waits, ann#1|37|ID, paged 2, waits");
    let mut story = Story::after(Plain, "fire, cy#5|36|ID|1m");
    story.world.wait(60);
    story.play("ann#1|37|ID, paged 1, waits");
}

#[test]
fn a_step_with_nobody_to_page_uses_no_turn() {
    let mut story = Story::after(Plain, "fire");
    story.log("page-result|3|3|nobody|listed||");
    assert_eq!(story.world.room_events(), ["page_result @all"]);
    assert_eq!(story.world.incident(story.newest).round, []);
}

#[test]
fn a_result_for_another_room_or_a_step_to_come_has_no_effect() {
    for entry in ["|page-result|9|1|accepted|listed|||8:8", "|page-result|3|1|accepted|listed|||8:999"] {
        let mut story = Story::after(Plain, "fire, ann#1|14|#dev, ann#1|20|#dev|escalate|1m");
        let before = (story.open(), story.record());
        story.play(entry);
        assert_eq!((story.open(), story.record()), before, "{entry}");
    }
}

#[test]
fn the_result_of_a_page_changes_neither_an_acknowledgement_nor_the_turn_of_its_alert() {
    let mut story = Story::after(Plain, "fire, ack");
    let before = story.open();
    story.log("page-result|3|1|accepted|listed||");
    assert_eq!((story.open(), story.record().flapping), (before, Flapping::default()));
}

#[test]
fn the_result_for_an_erased_incident_is_not_shown() {
    let story = Story::after(Plain, "fire, ann#1|8|ID, |page-result|3|1|accepted|listed|||8:8");
    assert!(story.world.room_events().is_empty());
}

#[test]
fn only_a_listed_rooms_rotation_has_a_failure_and_a_failed_round() {
    for (steps, listed, expected) in [
        ("fire", "listed", (true, true)),
        ("fire", "", (false, false)),
        ("fire, ann#1|37|ID|ann", "listed", (true, false)),
    ] {
        let mut story = Story::after(Plain, steps);
        story.log(&format!("page-result|3|1|exited:1|{listed}||1"));
        assert_eq!((story.has_failure(), story.record().has_failed_round), expected, "{steps}");
        assert_eq!(story.world.notice(), "", "only the sender of a named page is told");
    }
}

#[test]
fn a_room_that_is_no_longer_listed_is_reported_until_it_is_retired() {
    for (steps, reported) in [("wait 0", 0), ("|listed|3", 1), ("|listed|3, ann#1|20|#ops|rotation|", 0)] {
        let Ok(rooms) = readiness::read_all(&Story::after(Plain, steps).world.state, &[], time_of(99));
        assert_eq!(rooms.len(), reported, "{steps}");
    }
    for (purpose, reported) in [("page", 1), ("post", 0)] {
        let mut world = Story::after(Plain, "|listed|3, ann#1|20|#ops|rotation|").world;
        world.say(&format!("ann#1|53|#ops|create|{purpose}|monitor|{}|{:064}", PasswordFingerprint::of(None), 1));
        let Ok(rooms) = readiness::read_all(&world.state, &[], time_of(99));
        assert_eq!(rooms.len(), reported, "{purpose}");
    }
}

#[test]
fn a_persons_duty_counts_only_their_own_pages_that_ended_a_step() {
    for (account, step, is_counted) in [(1, "8:8", true), (1, "8:999", false), (3, "8:8", false)] {
        let story = Story::after(Plain, &format!("fire, |page-result|3|{account}|accepted|listed|||{step}"));
        let Ok(record) = story.world.state.last_duty_record(ROOM, DutyEvent::Page(AccountId(account)).kind());
        assert_eq!(record.is_some(), is_counted, "{account} {step}");
    }
}

#[test]
fn an_outage_that_pages_once_ends_with_a_page_that_is_not_retried_or_with_a_hold() {
    for (before, result, state) in [("wait 9", "listed", "waits"), ("wait 9", "", "none"), ("hold, wait 9", "", "none")]
    {
        let mut story = Story::after(Plain, &format!("{before}, ok h2"));
        story.notify("fire", Some(1));
        if !before.starts_with("hold") {
            story.log(&format!("page-result|3|1|exited:1|{result}||1"));
        }
        assert_eq!(story.state(), state, "{before} {result}");
    }
}

#[test]
fn a_retry_counts_only_while_the_last_page_has_failed_and_nobody_has_answered() {
    for (steps, counts) in [
        ("fire, failed 1", true),
        ("fire, failed 1, paged 2", false),
        ("fire, failed 1, ann#1|37|ID", false),
        ("fire, failed 1, exhaust", false),
    ] {
        let mut story = Story::after(Plain, steps);
        let (before, had_failure) = (story.open(), story.has_failure());
        story.log("retried|3|1|accepted");
        assert_eq!((story.open() != before, story.has_failure()), (counts, had_failure && !counts), "{steps}");
    }
}

#[test]
fn a_retry_gives_back_the_turns_of_those_who_came_after_its_person() {
    let mut story = Story::after(Plain, "fire, failed 1, failed 2, failed 5");
    story.log("retried|3|2|accepted");
    let Incident { round, steps, .. } = story.world.incident(story.newest);
    assert_eq!((round, steps), (vec![AccountId(1), AccountId(2)], 2));
}

#[test]
fn a_named_page_goes_to_the_rotation_only_if_its_person_cannot_be_paged() {
    for (steps, is_rerouted) in [("wait 0", false), ("operator|@k|suspend|cy", true)] {
        let mut story = Story::after(Plain, &format!("{NAMED}, {steps}"));
        story.log("reroute|3");
        assert_eq!(story.world.incident(story.newest).only.is_none(), is_rerouted);
        assert_eq!(story.world.notice().contains("so incident 8 pages whoever is on call"), is_rerouted);
    }
}

#[test]
fn a_room_keeps_one_pause_for_each_person_and_urgency_while_it_lasts() {
    for (steps, count) in [("paged 1, paged 2", 2), ("paged 1, paged 1", 1), ("paged 1, wait 60, paged 2", 1)] {
        let story = Story::after(Plain, &format!("fire, {steps}"));
        assert_eq!(pauses::read(&story.world.state, ROOM, &RoomPaging::default()).map(|all| all.len()), Ok(count));
    }
}
