//! One table for each of the three rules. [`super::story`] explains the steps.
//!
//! Holds: Every outage that still lasts pages, and a recovery ends only what began before it.
//! Holds: An answer covers what was firing when it was given, at that severity.
//! Holds: What is more urgent than a person's last page rings at once.

use super::story::Story;
use crate::pager::SenderKind::{Group, Hook, Job, Plain};

use super::*;

#[test]
fn every_outage_that_lasts_pages_and_a_recovery_ends_only_what_began_before_it() {
    let cases = [
        (Hook, "wait 60, fire @10, pages, ok @20, none, fire @10 h2, none, fire @30, pages, ok @20 h2, pages"),
        (Hook, "wait 60, ok @20, fire @10, none"),
        // A fast clock, which is then corrected.
        (Hook, "fire @900, ok @910, fire @900 h2, none, wait 5, fire @5, pages, ok @910 h2, pages, ok @6, none"),
        (Hook, "fire @900, wait 5, ok @5, none"),
        (Group, "fire A @900, wait 5, ok @5, none"),
        // Copies without times, and a failover proxy.
        (Hook, "fire, ok, fire, ok h2, pages, ok, none"),
        (Plain, "fire, fire h2, ok, fire, ok h2, pages, ok, none"),
        (Plain, "fire, ok, fire, ok h2, none"),
        (Hook, "fire, ok keyed, fire, ok keyed h2, none"),
        (Job, "fire, fire h2, ok, fire, ok h2, none"),
        (Group, "fire A, ok, fire A, ok h2, pages"),
        // Alertmanager's peers, and an alert that fires again with its old start.
        (Group, "wait 60, fire A @10, ok @20, fire A @10, waits, wait 40, waits, ok @20, none"),
        (Group, "wait 60, fire A @10, ok @20, fire A @10 v2, fire A @10 v2 h2, waits, wait 50, pages"),
        (Group, "wait 60, fire A @10, ok @20, fire A @10, ann#1|20|#ops|escalate|1h, wait 50, pages"),
        (Group, "wait 60, fire A @10, ok @20, fire A @10, fire A B @30, pages"),
        (Group, "wait 60, fire A @10, ok @20, fire A @30, pages, ok @20, pages"),
        (Group, "wait 60, fire A @10, ok @20, wait 120, fire A @10, pages"),
        (Group, "wait 60, fire A @10, ok @30, fire A @20, waits"),
        (Group, "fire A @0, resolve, fire A @0 h2, none, wait 120, fire A @0, pages"),
    ];
    for (sender, steps) in cases {
        for rules in [Feature::OneScale, Feature::UnseenTriggers] {
            Story::new(sender, rules).play(steps);
        }
    }
}

#[test]
fn a_clock_that_is_set_back_and_a_repeated_event_page_from_format_20_on() {
    for (steps, expected) in [
        ("wait 700, fire warning @700, ack, fire critical @100", ["quiet", "pages"]),
        ("wait 700, fire warning @700, flaps, fire @100", ["quiet", "pages"]),
        ("wait 700, fire error @700, ack, fire warning @100, fire error @101", ["quiet", "quiet"]),
        ("wait 700, fire warning @700, ack, fire reminder @100", ["quiet", "quiet"]),
        ("wait 700, fire @690, ok @700, wait 121, fire @221", ["none", "pages"]),
        ("wait 700, fire @700, ack, ok @100, wait 121, fire @221", ["quiet", "pages"]),
        ("fire, resolve, fire", ["none", "pages"]),
        ("fire, ack, fire, fire h2", ["quiet", "quiet"]),
    ] {
        for (rules, expected) in [Feature::OneScale, Feature::UnseenTriggers].into_iter().zip(expected) {
            Story::new(Hook, rules).play(&format!("{steps}, {expected}"));
        }
    }
    Story::after(Hook, "fire numbered, resolve, fire numbered, none");
}

#[test]
fn a_time_from_a_fast_clock_counts_as_its_arrival_if_a_right_time_has_overtaken_it() {
    // The steps before the late notification arrives, those while it waits, the notification, and the result in formats 18 and 19.
    for (before, meanwhile, late, expected) in [
        ("fire @900", "fire @5 h2", "ok @910", ["none", "pages"]),
        ("wait 0", "ok @5 h2", "fire @900", ["pages", "none"]),
        // Nothing shows that the clock was corrected, or the late time is right.
        ("wait 0", "fire @900 h2", "ok @910", ["none", "none"]),
        ("fire @900", "ok h2, fire @905 h2", "ok @910", ["none", "none"]),
        ("wait 60", "fire @10 h2", "ok @5", ["pages", "pages"]),
        // The clock has only now become fast.
        ("wait 60, fire @59, ok @60", "wait 0", "fire @900", ["pages", "pages"]),
    ] {
        for (rules, expected) in [Feature::ThreeRules, Feature::OvertakenTimes].into_iter().zip(expected) {
            let mut story = Story::new(Hook, rules);
            story.play(before);
            let arrived = story.world.index;
            story.play(&format!("wait 5, {meanwhile}"));
            story.notify(late, Some(arrived));
            story.play(expected);
        }
    }
}

#[test]
fn an_overtaken_copy_from_a_fast_clock_does_not_let_an_old_recovery_end_a_newer_outage() {
    let mut story = Story::new(Hook, Feature::UnseenTriggers);
    story.play("fire @900");
    let arrived = story.world.index;
    story.play("wait 5, fire @5 h2");
    story.notify("fire @900", Some(arrived));
    story.play("ok @4, pages");
}

#[test]
fn a_late_recovery_of_an_earlier_outage_does_not_let_a_resolved_one_be_recorded_again() {
    for (rules, is_recorded_again) in [(Feature::OneScale, true), (Feature::UnseenTriggers, false)] {
        let mut story = Story::new(Hook, rules);
        let newest_message = |story: &Story| story.world.state.room(ROOM).map(|room| room.expect("it exists").newest);
        story.play("wait 60, fire @10, resolve, ok @5, ok @30");
        let before = newest_message(&story);
        story.play("fire @20 v2, none");
        assert_eq!(newest_message(&story) != before, is_recorded_again, "{rules:?}");
    }
}

#[test]
fn an_answer_covers_what_was_firing_at_that_severity() {
    let cases = [
        (Plain, "fire warning, ack, fire warning v2, quiet, fire critical, pages"),
        (Hook, "fire warning, ack, fire reminder v2, quiet, fire v3, pages, ack, fire warning v4, fire v5, quiet"),
        (Plain, "fire critical, fire v2, ack, fire critical, quiet"),
        (Plain, "fire critical, ack, fire warning, fire critical, quiet"),
        (Hook, "fire critical, fire warning, ack, fire critical, pages"),
        (Job, "fire warning, ack, fire critical, pages"),
        // A job that has warned stops reporting. Further warnings show that it runs.
        (Job, "fire warning, cy#5|36|ID|9d, wait 80000, fire warning, wait 80000, quiet, wait 10001, pages"),
        (Job, "fire warning, cy#5|36|ID|9d, wait 90001, pages, cy#5|36|ID|9d, wait 90001, quiet"),
        (Job, "fire, cy#5|36|ID|9d, wait 90001, quiet"),
        (Job, "fire warning, flaps, ok, bob#2|40|#ops|backup|1m, wait 61, pages"),
        (Job, "fire, flaps, ok, bob#2|40|#ops|backup|1m, wait 61, wait 0, quiet"),
        // The word of a group changes when its worst alert recovers.
        (Group, "fire A B urgent @0, ack, fire -A B down @0, fire -A B @0, quiet"),
        (Hook, "wait 60, fire new @10, ack, fire new @10 h2, fire @20, quiet, fire new @30, pages"),
        // An alert returns to its group. Only a higher severity interrupts twice within `escalate`.
        (Group, "fire A B @0, ack, fire A -B @0, quiet, fire A B @1, pages"),
        (Group, "fire A B @0, fire A @0, ack, fire A B @1, pages"),
        (Group, "fire A @0, ack, fire A B @1, ack, fire A B C @2, wait 299, quiet, wait 1, pages"),
        (Group, "fire A @0, ack, fire A B @1, ack, fire A B C @2, ack, wait 300, quiet"),
        (Group, "fire A @0, ack, fire A B @1, ack, fire A B C critical @2, pages"),
        (Group, "fire A @0, fire A B @1, ack, fire A @0 h2, fire A B @1 h2, wait 60, quiet"),
        (Group, "fire A B @0, ack, fire A -B @0, fire A B @0, wait 40, fire A -B @0, wait 600, quiet"),
        (Group, "fire A B @0, ack, fire A -B @0, fire A B @0, quiet, wait 50, pages"),
        // The answer to a page that showed only the warning.
        (Plain, "fire warning, fire critical, cy#5|36|ID|ID|seen, pages"),
        // Snoozes across flaps.
        (Plain, "fire warning, flaps, ok, fire warning, quiet, ok, fire critical, pages, ok, fire warning, quiet"),
        (Plain, "fire warning, flaps, fire critical, pages"),
        (Job, "fire, ok, flaps, fire, quiet, wait 14400, pages, ok, fire, pages"),
        (Group, "fire A, flaps, ok, fire B, pages, flaps, ok, fire A, quiet, fire A B, quiet, fire C, pages"),
        (Group, "fire A B, fire A -B, flaps, ok, fire B, pages"),
        (Group, "fire A, flaps, ok, fire B, ack, fire A B, quiet, wait 14400, pages"),
        (Plain, "fire, flaps, ann#1|37|ID, pages, ok, fire, pages"),
        (Plain, "fire, flaps, ann#1|36|ID|0|flaps, ok, fire, pages"),
        // The member departs, and may come back.
        (Plain, "fire, ack, cy#5|15|#ops, pages"),
        (Plain, "fire, ack, cy#5|4, pages"),
        (Plain, "fire, ack, operator|@a|suspend|cy, pages, operator|@b|resume|cy, ack, ann#1|15|#ops, quiet"),
        (Plain, "fire, flaps, ok, cy#5|15|#ops, cy#5|14|#ops, fire, pages"),
    ];
    for (sender, steps) in cases {
        Story::new(sender, Feature::OneScale).play(steps);
    }
}

#[test]
fn the_upgrade_ends_no_answer_and_keeps_the_order() {
    let cases = [
        (Group, "fire A B warning @0, ack, upgrade, fire A B warning @0 v2, quiet, fire A B critical @0, pages"),
        (Group, "fire A B, ack, fire A -B, upgrade, quiet, fire A B v2, pages"),
        (Group, "fire A warning, flaps, ok, upgrade, fire A warning, quiet, fire A B warning, pages"),
        (Hook, "wait 60, fire @10, ok @20, upgrade, fire @10 h2, none"),
        (Hook, "wait 60, fire @30, upgrade, ok @20, pages, ok @40, none"),
        (Hook, "fire, ok, fire, upgrade, ok h2, pages"),
        // Until then, the earlier rules hold.
        (Plain, "fire warning, ack, fire critical, cy#5|15|#ops, quiet"),
    ];
    for (sender, steps) in cases {
        Story::new(sender, Feature::Alerts).play(steps);
    }
    let cases = [
        (Plain, "fire warning, ack, fire urgent, fire v2, quiet"),
        (Plain, "fire warning, ack, fire urgent, upgrade, quiet, fire urgent, pages"),
        (Plain, "fire urgent, ack, upgrade, fire urgent v2, quiet, fire down, pages"),
        (Plain, "fire urgent, flaps, ok, upgrade, fire urgent, quiet"),
        (Plain, "fire, flaps, ok, upgrade, fire warning, quiet, fire v2, quiet"),
        (Group, "fire A urgent, ack, upgrade, fire A urgent v2, quiet"),
        (Job, "fire warning, cy#5|36|ID|9d, wait 90001, quiet"),
        (Job, "ok, fire warning, cy#5|36|ID|9d, wait 90001, upgrade, quiet"),
        (Plain, "fire, cy#5|36|ID, |recovered|0, quiet"),
    ];
    for (sender, steps) in cases {
        Story::new(sender, Feature::ThreeRules).play(steps);
    }
}

#[test]
fn a_departure_ends_only_that_members_maintenance() {
    for departure in ["cy#5|15|#ops", "cy#5|4", "operator|@k|suspend|cy"] {
        let mut story = Story::new(Plain, Feature::OneScale);
        story.play(
            "cy#5|57|#ops|1h, cy#5|57|#ops|2030-01-01T00:00:00.000Z|1h, bob#2|57|#ops|2031-01-01T00:00:00.000Z|1h",
        );
        story.play(departure);
        let duty = story.work().schedule.duty;
        assert_eq!(
            (duty.maintenance, Vec::from_iter(duty.planned.iter().map(|one| one.by))),
            (None, vec![AccountId(2)])
        );
        assert!(story.world.notice().contains("The maintenance that cy had started or planned is cancelled"));
    }
}

#[test]
fn what_is_more_urgent_than_the_last_page_rings_at_once() {
    let [test, person, down] = ["trigger|#ops|bob||x", "trigger|#ops|ann||x", "trigger|#ops||k|x"];
    let [warning, critical] =
        ["monitor||||severity=warning|trigger|#ops|||x", "monitor||||severity=critical|trigger|#ops|||x"];
    for (first, result, second, seconds) in [
        (warning, "accepted", warning, 60),
        (warning, "accepted", down, 0),
        (warning, "accepted", critical, 0),
        (down, "accepted", warning, 60),
        (down, "accepted", critical, 0),
        (critical, "accepted", down, 60),
        (critical, "accepted", person, 0),
        (critical, "accepted", test, 0),
        (person, "accepted", person, 60),
        (test, "accepted", warning, 0),
        (test, "accepted", test, 10),
        (critical, "exited:1", warning, 10),
    ] {
        let mut story = Story::new(Plain, Feature::OneScale);
        let id = story.world.open(first);
        story.play(&format!("|page-result|3|1|{result}|listed|||{}|{id}:{id}", story.world.summary().urgency));
        let id = MessageId(story.world.open(second));
        let DueWork { pauses, urgencies, schedule, .. } = story.work();
        let until = pauses[0].holds_until(urgencies[&id], schedule.paging.bundling_millis());
        assert_eq!(until.map_or(0, |until| until.0 - pauses[0].since.0), seconds * 1_000, "{first}, {second}");
    }
}

#[test]
fn a_recovered_cluster_has_no_answers_and_no_maintenance() {
    for steps in [
        "fire, ack, |recovered|0, pages",
        "fire, cy#5|36|ID, |recovered|0, pages",
        "ann#1|20|#ops|ack_timeout|0, fire, cy#5|36|ID, |recovered|0, pages",
        "fire, flaps, ok, |recovered|0, fire, pages, flaps, ok, fire, quiet",
        "cy#5|57|#ops|1h, |recovered|0",
    ] {
        let mut story = Story::new(Plain, Feature::OneScale);
        story.play(steps);
        assert_eq!(story.work().schedule.duty.maintenance, None);
    }
}
