//! How an alert escalates across its incidents, and what a late answer or a snooze changes. [`super::story`] explains the steps.

use super::story::Story;
use crate::limits::{KNOWN_ALERTS_MAX, ROUND_ACCOUNTS_MAX};
use crate::pager::SenderKind::Plain;
use crate::pager::incidents::records::unanswered_flap;
use crate::pager::incidents::repeats::has_risen;

use super::*;

const NAMED: &str = "bob#2|35|#ops|ann|k||x";

fn flapping(story: &Story) -> Flapping {
    let incident = story.open().map_or(MessageId(story.newest), |incident| incident.id);
    let Ok(record) = story.world.state.incident_record(incident);
    record.expect("it has one").flapping
}

#[test]
fn a_page_to_a_named_person_is_no_flap_and_inherits_no_snooze() {
    for (steps, unanswered) in
        [("fire, ok, fire", 2), (&format!("fire, ok, {NAMED}"), 1), (&format!("{NAMED}, ok, fire"), 1)]
    {
        assert_eq!(flapping(&Story::after(Plain, steps)).unanswered, unanswered, "{steps}");
    }
    Story::after(Plain, &format!("fire, flaps, ok, {NAMED}, pages"));
}

#[test]
fn an_alert_that_was_answered_starts_afresh_even_if_it_has_paged_since() {
    assert_eq!(flapping(&Story::after(Plain, "fire, ack, ann#1|37|ID, paged 1, ok, fire")).turn, None);
}

#[test]
fn an_incident_without_a_key_has_no_coverage_and_never_rises() {
    let story = Story::after(Plain, "bob#2|monitor||||severity=critical|35|#ops||||x");
    let mut world = story.world;
    world.say("|page-result|3|1|accepted|listed|||warning|8:8");
    assert_eq!(world.state.row::<Coverage>(MessageId(8), &()), Ok(None));
    assert_eq!(has_risen(&world.state, MessageId(8)), Ok(false));
}

#[test]
fn only_the_third_incident_continues_the_round() {
    let mut story = Story::after(Plain, "fire, paged 1, paged 2, ok, fire");
    assert_eq!(story.world.incident(story.newest).round, []);
    story.play("paged 1, paged 2, ok, fire");
    assert_eq!(story.world.incident(story.newest).round, [AccountId(1)]);
}

#[test]
fn a_turn_goes_on_only_with_the_first_page_to_the_same_person_in_an_alert_that_flaps() {
    for (unanswered, account, is_first_step, since) in
        [(3, 1, true, 0), (2, 1, true, 9), (3, 2, true, 9), (3, 1, false, 9)]
    {
        let mut flapping = Flapping { unanswered, turn: Some((AccountId(1), Millis(0))), round: Vec::new() };
        assert_eq!(flapping.record_page(AccountId(account), is_first_step, Millis(9)), Millis(since));
    }
}

#[test]
fn a_round_is_bounded() {
    let mut world = team();
    let id = world.open("trigger|#ops|||disk");
    for account in 0..=ROUND_ACCOUNTS_MAX as u64 {
        world.page(id, 100 + account);
    }
    assert_eq!(world.incident(id).round.len(), 1);
}

#[test]
fn a_late_answer_is_for_an_alert_that_has_resolved_itself_unanswered() {
    for (rules, steps, counts) in [
        (Feature::Answers, "fire, ok", true),
        (Feature::IncidentRecords, "bob#2|35|#ops||k||x, bob#2|38|#ops|k", false),
        (Feature::Answers, "fire", false),
        (Feature::Answers, "fire, ack, ok", false),
        (Feature::Answers, "bob#2|35|#ops||||x, ann#1|8|8", false),
    ] {
        let mut story = Story::new(Plain, rules);
        story.play(steps);
        assert_eq!(unanswered_flap(&story.world.state, MessageId(8)).map(|it| it.is_some()), Ok(counts), "{steps}");
    }
}

#[test]
fn a_late_answer_counts_for_an_hour_and_only_from_a_member() {
    for (steps, unanswered) in [("wait 3599", 0), ("wait 3600", 1), ("cy#5|15|#ops", 1)] {
        let story = Story::after(Plain, &format!("fire, ok, {steps}, cy#5|36|ID,999"));
        assert_eq!(flapping(&story).unanswered, unanswered, "{steps}");
    }
}

#[test]
fn a_late_answer_takes_back_only_a_round_that_the_next_incident_has_inherited() {
    let twice = "fire, paged 1, ok, fire, paged 1, ok";
    for (before, after, round) in [
        (twice, "wait 300, fire", Some(&[][..])),
        (twice, "wait 300, fire, paged 2", Some(&[AccountId(2)])),
        (twice, "wait 300, fire, failed 2", None),
        (twice, "wait 300, fire, ann#1|37|ID", None),
        (twice, "fire", None),
        ("fire, paged 1, ok", "fire, paged 1", None),
    ] {
        let mut story = Story::after(Plain, before);
        let resolved = story.newest;
        story.play(after);
        let unanswered = story.open();
        story.play(&format!("cy#5|36|{resolved}"));
        let changed = story.open().filter(|incident| Some(incident) != unanswered.as_ref());
        assert_eq!(changed.map(|incident| incident.round).as_deref(), round, "{before}, {after}");
    }
}

#[test]
fn a_snooze_is_counted_if_it_has_an_effect_and_announced_if_that_outlasts_the_incident() {
    let without_key = "bob#2|35|#ops||||x";
    for (steps, duration, count, is_announced) in [
        ("fire", "1h", 1, true),
        ("fire", "0", 0, false),
        (without_key, "1h", 1, false),
        (&format!("{without_key}, bob#2|38|8"), "1h", 0, false),
        ("fire, ok, fire, ann#1|8|ID", "1h", 0, false),
    ] {
        let mut world = Story::after(Plain, steps).world;
        assert_eq!(world.say(&format!("cy#5|36|8|{duration}|flaps")), format!("ok|counted|{count}"), "{steps}");
        assert_eq!(world.notice().contains("snooze"), is_announced, "{steps}");
    }
}

#[test]
fn a_snooze_of_two_incidents_of_one_key_acknowledges_once() {
    for (rules, subject) in
        [(Feature::Answers, "alert of incident 8 "), (Feature::OneScale, "alerts of incidents 8, 10 ")]
    {
        let mut story = Story::new(Plain, rules);
        story.play("fire, ok, fire, cy#5|36|8,10|1h|flaps");
        assert_eq!(story.world.room_events(), ["acknowledged cy"]);
        let notice = story.world.notice();
        assert!(notice.contains(subject), "{notice}");
    }
}

#[test]
fn a_snooze_that_runs_out_before_the_leader_has_logged_it_pages() {
    let mut story = Story::after(Plain, "fire, flaps, ok");
    story.notify("fire", None);
    story.world.wait(14_400);
    story.world.say(&format!("|snoozed|3|{0}:{0}", story.newest));
    assert_eq!(story.state(), "pages");
}

#[test]
fn the_snoozes_of_a_key_are_bounded_in_number_and_in_alerts() {
    for (alerts, kept) in [(1, 50), (KNOWN_ALERTS_MAX as u64 / 10, 10)] {
        let mut coverage = Coverage::default();
        for index in 0..60 {
            let alerts = (index * alerts..(index + 1) * alerts).map(AlertIdentity).collect();
            let snooze = Snooze { by: AccountId(1), until: Millis(1) };
            coverage.add_snooze(FlapSnooze { snooze, index, firing: Firing { alerts, ..Firing::default() } });
        }
        assert_eq!(coverage.snoozes.len(), kept);
    }
}
