//! Requests of monitors that are applied long after they arrived.
//!
//! Holds: A monitor's request that has waited through a stall does not undo what its sender has said since.

use super::*;
use crate::pager::{AlertId, Arrival, JobName};

const TRIGGER: &str = "trigger|#ops||k|down";
const RESOLVE: &str = "resolve|#ops|k";
const FAIL: &str = "heartbeat|#ops|backup|fail";
const REPORT: &str = "heartbeat|#ops|backup|1m";
const PAIRS: [[&str; 2]; 2] = [[TRIGGER, RESOLVE], [FAIL, REPORT]];

/// These cases end alike under the frozen rules and under today's.
const RULES: [Feature; 2] = [Feature::ArrivalOrder, Feature::ThreeRules];

fn ordered(rules: Feature) -> World {
    let mut world = rotation();
    world.state.set_format(rules.format());
    world
}

impl World {
    /// Lets a request arrive at a frozen replica, and returns the line that it will submit.
    fn stall(&mut self, receiver: u64, is_abandoned: bool, request: &str) -> String {
        self.wait(1);
        let time = self.now();
        self.wait(1);
        let arrival = Arrival { receiver, position: time.0, earliest: time, latest: time, is_late: true, is_abandoned };
        // Each request goes to one host, so none is a copy.
        let keyed = if self.state.has_feature(Feature::ThreeRules) { "keyed|" } else { "" };
        format!("monitor||||{keyed}arrival={arrival}|{request}")
    }

    fn now(&mut self) -> Millis {
        self.request("ann", "heartbeat|#ops|clock");
        self.reported("clock")
    }

    fn reported(&self, job: &str) -> Millis {
        let Ok(heartbeat) = self.state.job_heartbeat(ROOM, &JobName::new(job).expect("a name"));
        let heartbeat = heartbeat.expect("it exists");
        assert_eq!(heartbeat.reported, heartbeat.since);
        heartbeat.since
    }

    /// Applies bob's requests, and returns the number of unresolved incidents.
    fn after(&mut self, lines: &[&str]) -> u64 {
        for line in lines {
            assert!(self.request("bob", line).starts_with("ok|"), "{line}");
        }
        self.unresolved()
    }
}

#[test]
fn the_request_that_arrived_last_decides_in_whatever_order_they_are_applied() {
    for rules in RULES {
        let orders = (0..256).map(|digits| [0, 2, 4, 6].map(|shift| digits >> shift & 3));
        for order in orders.filter(|order: &[usize; 4]| (0..4).all(|at| order.contains(&at))) {
            for (pair, kinds) in PAIRS.into_iter().flat_map(|pair| (0..16).map(move |kinds| (pair, kinds))) {
                for (receivers, is_abandoned) in [(1, true), (3, false)] {
                    let mut world = ordered(rules);
                    let requests = [0, 1, 2, 3].map(|at| pair[kinds >> at & 1]);
                    let lines =
                        [0, 1, 2, 3].map(|at| world.stall(1 + at as u64 % receivers, is_abandoned, requests[at]));
                    let unresolved = world.after(&order.map(|at| &*lines[at]));
                    assert_eq!(unresolved, u64::from(requests[3] == pair[0]), "{requests:?} in the order {order:?}");
                }
            }
        }
    }
}

#[test]
fn a_late_trigger_revives_nothing_and_a_late_resolve_closes_nothing_newer() {
    for rules in RULES {
        for [trigger, resolve] in PAIRS {
            let mut world = ordered(rules);
            let late = world.stall(1, true, trigger);
            assert_eq!(world.after(&[trigger, resolve, &late]), 0);
            assert_eq!(world.effects, []);
            world.after(&[trigger]);
            let late = world.stall(1, false, resolve);
            assert_eq!(world.after(&[trigger, &late]), 1);
        }
    }
}

#[test]
fn an_earlier_incident_is_closed_only_for_a_sender_that_still_waits() {
    for rules in RULES {
        for is_abandoned in [false, true] {
            let mut world = ordered(rules);
            world.open(TRIGGER);
            let late = world.stall(1, is_abandoned, RESOLVE);
            assert_eq!(world.after(&[&late]), u64::from(is_abandoned));
        }
    }
}

#[test]
fn an_unseen_alert_whose_resolve_came_first_pages_once_unless_it_fires_again() {
    for rules in RULES {
        for ([trigger, resolve], fires_again) in PAIRS.into_iter().flat_map(|pair| [(pair, false), (pair, true)]) {
            let mut world = ordered(rules);
            world.after(&[trigger, resolve]);
            let late = world.stall(1, true, trigger);
            assert_eq!(world.after(&[resolve, &late]), 1);
            let id = world.index;
            world.log_result(id, "1|exited:1|listed|");
            if fires_again {
                world.after(&[trigger]);
            }
            world.log_result(id, "2|accepted|listed|");
            assert_eq!(world.unresolved(), u64::from(fires_again));
        }
    }
}

#[test]
fn in_doubt_a_trigger_pages_and_a_resolve_closes_nothing() {
    for rules in RULES {
        let mut world = ordered(rules);
        world.after(&[TRIGGER, RESOLVE]);
        world.wait(1);
        let vague = format!("monitor||||arrival=0.0.0.{}.1.0", world.now().0);
        let id = world.open(&format!("{vague}|{TRIGGER}"));
        world.log_result(id, "1|accepted|listed|");
        assert_eq!(world.after(&[&format!("{vague}|{RESOLVE}")]), 1);
    }
}

#[test]
fn a_request_that_stalls_after_it_was_submitted_is_late_too() {
    for rules in RULES {
        let mut world = ordered(rules);
        let relayed = world.stall(1, false, TRIGGER).replace(".1.0|", ".0.0|");
        world.after(&[TRIGGER, RESOLVE]);
        world.wait(2);
        assert_eq!(world.after(&[&relayed]), 0);
    }
}

#[test]
fn a_late_request_changes_no_newer_text_and_acknowledges_no_newer_incident() {
    for rules in RULES {
        let mut world = ordered(rules);
        let late = [TRIGGER, "acknowledge|#ops|k"].map(|request| world.stall(1, false, request));
        let id = world.open("trigger|#ops||k|worse");
        let before = world.incident(id);
        world.after(&[&late[0], &late[1]]);
        assert_eq!(world.incident(id), before);
    }
}

#[test]
fn a_monitor_acknowledges_what_it_has_triggered_before() {
    for rules in RULES {
        let mut world = ordered(rules);
        let id = world.open(TRIGGER);
        let late = world.stall(1, false, "acknowledge|#ops|k");
        world.after(&[&late]);
        assert!(world.is_acknowledged(id));
    }
}

#[test]
fn a_late_report_ends_a_missed_heartbeat_only_for_a_job_that_still_waits() {
    for is_abandoned in [false, true] {
        let mut world = ordered(Feature::ThreeRules);
        world.request("bob", REPORT);
        let version = world.index;
        world.wait(60);
        world.say(&format!("|missed|3|backup|{version}"));
        let late = world.stall(1, is_abandoned, REPORT);
        assert_eq!(world.after(&[&late]), u64::from(is_abandoned));
    }
}

#[test]
fn a_persons_resolve_outdates_only_a_copy() {
    for rules in RULES {
        let mut world = ordered(rules);
        let id = world.open(TRIGGER);
        let [copy, news] = [TRIGGER, "trigger|#ops||k|worse"].map(|request| world.stall(1, true, request));
        assert_eq!([world.after(&[&format!("resolve|{id}"), &copy]), world.after(&[&news])], [0, 1]);
    }
}

#[test]
fn a_late_report_counts_from_its_arrival() {
    for rules in RULES {
        let mut world = ordered(rules);
        let [older, newer] = [REPORT; 2].map(|request| world.stall(1, true, request));
        world.wait(30);
        world.after(&[&newer, &older]);
        assert_eq!(world.reported("backup"), world.reported("clock"));
        let version = world.index - 1;
        let expired = world.stall(1, false, REPORT);
        world.wait(60);
        world.say(&format!("|missed|3|backup|{version}"));
        assert_eq!(world.after(&[&expired]), 1);
    }
}

#[test]
fn format_16_records_no_arrival() {
    for (mut world, is_recorded) in [(rotation(), false), (ordered(Feature::ArrivalOrder), true)] {
        let id = world.open(TRIGGER);
        let Ok(record) = world.state.incident_record(MessageId(id));
        let alert: AlertId = record.and_then(|record| record.alert).expect("it has a key");
        assert_eq!(world.state.alert_arrivals(ROOM, alert).map(|found| found.is_some()), Ok(is_recorded));
    }
}
