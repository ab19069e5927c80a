//! The order of a hook's notifications.

use super::*;
use crate::pager::Arrival;

/// These cases end alike under the frozen rules and under today's.
const RULES: [Feature; 2] = [Feature::HookOrder, Feature::ThreeRules];

fn with_hooks(rules: Feature) -> World {
    let mut world = rotation();
    world.state.set_format(rules.format());
    world
}

fn trigger(time: u64) -> String {
    format!("monitor|{time}|{time}||hook|trigger|#ops||k|down since {time}")
}

fn resolve(time: u64) -> String {
    format!("monitor|{time}|{time}||hook|resolve|#ops|k")
}

impl World {
    /// Applies bob's requests, and returns the number of unresolved incidents.
    fn after_hooks(&mut self, lines: &[String]) -> u64 {
        for line in lines {
            assert!(self.request("bob", line).starts_with("ok|"), "{line}");
        }
        self.unresolved()
    }

    /// Delivers notifications without times, such as `T1` for a trigger at host 1. Returns the number of unresolved incidents.
    fn after_deliveries(&mut self, deliveries: &str) -> u64 {
        for delivery in deliveries.split(' ') {
            self.wait(1);
            let time = time_of(self.index);
            let receiver = delivery[1..].parse().expect("a host");
            let arrival = Arrival { receiver, position: time.0, earliest: time, latest: time, ..Arrival::default() };
            let (fingerprint, request) =
                if delivery.starts_with('T') { (1, "trigger|#ops||k|down") } else { (2, "resolve|#ops|k") };
            self.after_hooks(&[format!("monitor|{fingerprint}|||hook|arrival={arrival}|{request}")]);
        }
        self.unresolved()
    }
}

#[test]
fn the_newest_change_wins_in_every_sequence_of_copies() {
    for rules in RULES {
        let changes = [trigger(100), resolve(200), trigger(300), resolve(400)];
        for digits in 0..4_usize.pow(5) {
            let mut world = with_hooks(rules);
            let mut newest = 0;
            for change in [0, 2, 4, 6, 8].map(|shift| digits >> shift & 3) {
                newest = newest.max(change);
                assert_eq!(world.after_hooks(&changes[change..=change]), u64::from(newest % 2 == 0), "{digits:b}");
            }
        }
    }
}

#[test]
fn an_outage_whose_resolve_came_first_is_recorded_once() {
    for rules in RULES {
        let mut world = with_hooks(rules);
        world.after_hooks(&[resolve(200)]);
        assert_eq!(world.effects, []);
        let id = world.open(&trigger(100));
        assert_eq!((world.room_events().last().map(String::as_str), world.unresolved()), (Some("resolved bob"), 0));
        assert_eq!(world.request("bob", &trigger(100)), format!("ok|triggered|{id}|same"));
        assert_eq!(world.effects, []);
    }
}

#[test]
fn an_older_trigger_does_not_replace_the_text_of_a_newer_one() {
    for rules in RULES {
        let mut world = with_hooks(rules);
        let id = world.open(&trigger(300));
        assert_eq!(world.request("bob", &trigger(100)), format!("ok|triggered|{id}|same"));
        assert_eq!(world.effects, []);
    }
}

#[test]
fn a_resolve_from_a_wrong_clock_silences_its_alert_for_only_an_hour() {
    for rules in RULES {
        let mut world = with_hooks(rules);
        assert_eq!(world.after_hooks(&[trigger(9_000), resolve(9_100), trigger(100)]), 0);
        world.wait(3_600);
        assert_eq!(world.after_hooks(&[trigger(200)]), 1);
        assert_eq!(world.after_hooks(&[resolve(300)]), 0);
        assert_eq!(world.after_hooks(&[trigger(400)]), 1);
    }
}

#[test]
fn equal_times_count_in_the_order_of_their_arrival() {
    for rules in RULES {
        let mut world = with_hooks(rules);
        for _ in 0..2 {
            assert_eq!([world.after_hooks(&[trigger(100)]), world.after_hooks(&[resolve(100)])], [1, 0]);
        }
    }
}

#[test]
fn without_times_a_resolve_is_a_copy_only_if_another_host_has_had_it() {
    for rules in RULES {
        for (deliveries, unresolved) in [
            ("T1 R1 T1 R1", 0),
            ("T1 T2 R1 R2 T1 T2 R2", 0),
            ("T1 T2 R1 T1 T2 R2", 1),
            ("T1 T2 R1 T1 R1 T1 T2 R2 R2", 1),
            ("T1 R1 T2 R2", 0),
            ("T1 R1 T2", 1),
        ] {
            assert_eq!(with_hooks(rules).after_deliveries(deliveries), unresolved, "{deliveries}");
        }
        let mut world = with_hooks(rules);
        world.after_deliveries("T1 R1 T1");
        world.wait(120);
        assert_eq!(world.after_deliveries("R2"), 0, "a sender with one URL can reach any host");
    }
}

#[test]
fn the_text_of_a_hook_mentions_nobody() {
    for rules in RULES {
        for (flag, is_mentioned) in [("", true), ("hook|", false)] {
            let mut world = with_hooks(rules);
            let id = world.open(&format!("monitor||||{flag}trigger|#ops||k|@ann"));
            let Ok(facts) = world.state.facts(MessageId(id));
            assert_eq!(facts.non_reactions().contains(&crate::Fact::Mentioned(AccountId(1))), is_mentioned);
        }
    }
}
