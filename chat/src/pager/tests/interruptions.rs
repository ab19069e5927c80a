//! The details of rules 2 and 3: what ends an answer or a silence, and what does not. [`super::story`] explains the steps.

use super::story::Story;
use crate::pager::SenderKind::{Group, Hook, Job, Plain};

use super::*;

#[track_caller]
fn play_all(sender: SenderKind, stories: &[&str]) {
    for steps in stories {
        Story::after(sender, steps);
    }
}

#[test]
fn a_late_tap_covers_no_worse_alert_and_a_new_one_only_until_the_limit_allows_a_page() {
    for (later, then) in [("fire A B critical", "pages"), ("fire A B C warning", "quiet, wait 300, pages")] {
        let mut story = Story::after(Group, "fire A warning, ack, fire A B warning");
        story.world.change_phone("add");
        let page = story.world.phone_page(&[story.newest]);
        story.play(later);
        assert_eq!(story.world.tap(&page), "ok|tapped|0|1");
        story.play(then);
    }
}

#[test]
fn a_tap_counts_only_for_a_triggered_incident_of_its_room_that_names_nobody_else() {
    for (steps, count) in [("ann#1|37|ID|cy", "1|0"), ("ann#1|37|ID|bob", "0|1"), ("bob#2|36|ID", "0|0")] {
        let mut story = Story::after(Plain, &format!("fire, {steps}"));
        story.world.change_phone("add");
        let page = story.world.phone_page(&[story.newest]);
        story.world.say("cy#5|14|#dev");
        let elsewhere = PhonePage { room: Some(AccountId(story.world.index)), ..page.clone() };
        assert!(story.world.tap(&elsewhere).starts_with("ok|tapped|0|"), "{steps}");
        assert_eq!(story.world.tap(&page), format!("ok|tapped|{count}"), "{steps}");
    }
}

#[test]
fn a_tap_counts_after_twenty_further_events_unless_the_timeline_is_full() {
    for (answers, events, count) in [(2, 25, 1), (210, 19, 1), (210, 20, 0)] {
        let Story { mut world, newest, .. } = Story::after(Plain, "fire");
        world.change_phone("add");
        for _ in 0..answers {
            world.say(&format!("ann#1|36|{newest}"));
        }
        world.say(&format!("ann#1|37|{newest}"));
        let page = world.phone_page(&[newest]);
        for _ in 0..events {
            world.page(newest, 5);
        }
        assert_eq!(world.tap(&page), format!("ok|tapped|{count}|{}", 1 - count), "{answers} answers, {events} events");
    }
}

#[test]
fn an_incident_that_has_given_up_pages_again_when_it_gets_worse_or_grows() {
    play_all(
        Group,
        &[
            "fire A warning, exhaust, fire A warning v2, waits, fire A critical, pages",
            "fire A, ack, fire A B, exhaust, waits, fire A B C, pages",
        ],
    );
}

#[test]
fn an_alert_that_is_left_out_has_recovered_only_if_the_list_is_complete() {
    play_all(
        Group,
        &[
            "fire A B, ack, fire A, fire A B v2, pages",
            "fire A B +1, ack, fire A +1, fire A B +1 v2, quiet",
            "fire A, ack, fire v2, fire ?, fire A v3, quiet",
            // Among alerts that are only counted, a higher count interrupts.
            "fire A +1, ack, fire A +1 v2, quiet, fire A +2, pages",
        ],
    );
}

#[test]
fn a_copy_improves_an_incident_only_if_it_names_a_recovery() {
    play_all(
        Group,
        &[
            "fire A +1, fire A +2, ack, fire A +1 h2, fire A +2 v2, quiet",
            "fire A warning, fire A critical, fire A warning h2, ack, fire A critical v2, quiet",
            "fire A -B warning, fire A B critical, fire A -B warning h2, ack, fire A critical, pages",
        ],
    );
}

#[test]
fn an_echo_interrupts_after_its_wait_unless_it_has_recovered_again() {
    let echo = "fire A B critical @0, fire A -B warning @0, ack, fire A B critical @0";
    play_all(
        Group,
        &[
            &format!("{echo}, fire A B critical @0 v2, quiet, wait 50, pages"),
            &format!("{echo}, fire A B critical @0 v2, fire A -B warning @0, wait 600, quiet"),
            "fire A B @0, ack, fire A -B @0, fire A B @0, fire A B @0 v2, wait 50, pages",
            // The answer to a page covers an echo only if the incident was paging for it.
            "fire A B @0, ack, fire A -B @0, fire A B @0, cy#5|36|ID|ID|seen, wait 50, pages",
            "fire A B @0, fire A -B @0, fire A B @0, cy#5|36|ID|ID|seen, wait 50, quiet",
        ],
    );
}

#[test]
fn a_snooze_covers_only_its_own_alerts_count_and_time() {
    play_all(
        Group,
        &[
            "fire A, flaps, fire A +1, pages",
            "fire A, flaps, ok, fire B, ack, wait 14400, fire A B, pages",
            "fire A critical, flaps, ok, fire B warning, ack, fire B critical, pages",
            "fire A critical, flaps, ok, fire B warning, flaps, ok, fire B critical, pages",
        ],
    );
}

#[test]
fn a_snooze_and_an_acknowledgement_add_up() {
    play_all(
        Group,
        &[
            "fire A, flaps, ok, fire B +1, ack, fire A B +1, wait 300, quiet",
            "fire A warning, flaps, ok, fire B critical, ack, fire A B critical, wait 300, quiet",
            "fire B, flaps, ok, fire A critical, ack, fire A B warning, fire A B critical, quiet",
            "fire A critical, flaps, ok, fire A warning, fire A critical, ann#1|36|ID|0|flaps, fire A critical v2, quiet",
            // The end of a snooze does not hasten the next step.
            "fire A, cy#5|36|ID|1m|flaps, ok, fire B, paged 1, fire A B, wait 60, waits",
        ],
    );
}

#[test]
fn a_snooze_replaces_only_those_that_cover_nothing_else() {
    Story::after(Group, "fire A, flaps, cy#5|36|ID|1m|flaps, ok, wait 60, fire A, pages");
    Story::after(Plain, "fire critical, flaps, ok, fire warning, flaps, ok, fire critical, quiet");
}

#[test]
fn the_room_is_told_if_an_alert_escapes_a_snooze_that_still_runs() {
    for (seconds, is_told) in [(0, true), (14_400, false)] {
        let mut story = Story::after(Group, &format!("fire A, flaps, ack, wait {seconds}, fire A B, pages"));
        assert_eq!(story.world.notice().contains("its snooze across flaps does not cover"), is_told);
    }
}

#[test]
fn a_page_is_repeated_for_a_rise_in_any_alert_that_recurs() {
    Story::after(Job, "fire warning, paged 1, waits, fire critical, pages");
    // A step that replaces the repeat gets its whole wait.
    Story::after(Plain, "fire warning, paged 1, wait 200, fire critical, ack, ann#1|37|ID, paged 1, wait 200, waits");
}

#[test]
fn format_18_repeats_no_page_and_looks_only_at_triggers_with_alerts_or_a_severity() {
    Story::new(Plain, Feature::ThreeRules).play("fire warning, paged 1, fire critical, waits");
    Story::new(Group, Feature::ThreeRules).play("fire A, ack, fire A B, pages");
    for (rules, state) in [(Feature::ThreeRules, "quiet"), (Feature::OneScale, "pages")] {
        let bare = format!("bob#2|monitor|1|{}||hook|new|35|#ops||k||x", time_of(1_000).0);
        Story::new(Hook, rules).play(&format!("fire @0, ack, {bare}, {state}"));
    }
}

#[test]
fn a_trigger_does_not_restart_an_incident_that_stays_held() {
    let story = Story::after(Plain, "fire, paged 1, hold, fire v2");
    assert_eq!(story.world.incident(story.newest).round, [AccountId(1)]);
}

#[test]
fn a_changed_text_mentions_whoever_has_acknowledged_once_if_they_can_be_mentioned() {
    for (steps, text, mentions) in [
        (&["cy#5|36|ID"][..], "worse", 1),
        (&["cy#5|36|ID"], "@cy worse", 1),
        (&["bob#2|36|ID"], "worse", 0),
        (&["cy#5|36|ID", "cy#5|15|#ops"], "worse", 0),
        (&["cy#5|36|ID", "cy#5|29|bob"], "worse", 0),
    ] {
        let mut world = rotation();
        let id = world.open("trigger|#ops||k|disk");
        for step in steps {
            world.say(&step.replace("ID", &id.to_string()));
        }
        let trigger = format!("trigger|#ops||k|{text}");
        assert_eq!(world.request("bob", &trigger), format!("ok|triggered|{id}|changed"));
        let [Effect::MessagePosted { facts, .. }] = &world.effects[..] else { panic!("{:?}", world.effects) };
        assert_eq!(facts.iter().filter(|fact| matches!(fact, Fact::Mentioned(_))).count(), mentions, "{steps:?}");
        assert_eq!(world.request("bob", &trigger), format!("ok|triggered|{id}|same"));
    }
}

/// Returns the events and the messages among the effects, in their order.
fn pushed(world: &World) -> Vec<String> {
    let word = |effect: &Effect| match effect {
        Effect::Event(event) => Some(event.what.to_string()),
        Effect::MessagePosted { .. } => Some("message".to_owned()),
        _ => None,
    };
    world.effects.iter().filter_map(word).collect()
}

#[test]
fn only_the_severity_precedes_the_message_of_a_new_incident() {
    let mut story = Story::after(Hook, "wait 60, ok @20");
    story.notify("fire warning @10", None);
    assert_eq!(pushed(&story.world), ["severity", "message", "resolved"]);
}

#[test]
fn an_event_follows_the_message_of_an_earlier_entry_in_its_batch() {
    let mut world = rotation();
    let id = world.open("trigger|#ops|||disk");
    let command = Command::parse(&format!("cy#5|36|{id}")).expect("a command");
    let Ok(_) = apply(&mut world.state, id + 1, time_of(id + 1), true, &Quota::NONE, &command, &mut world.effects);
    assert_eq!(pushed(&world), ["message", "acknowledged"]);
}
