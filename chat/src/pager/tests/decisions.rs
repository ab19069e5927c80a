//! What rule 1 decides where the open incidents do not show it: whether a trigger is ignored, a copy, or recorded.
//!
//! A step is `fire` or `ok`, the millisecond of its arrival, and details: `@20` for the sender's time in seconds, `h2` for the host, `v2`
//! for another text, `late`, and `abandoned`.

use super::*;
use crate::SenderKind::{Hook, Plain};
use crate::pager::incidents::records::hash_text;
use crate::pager::intake::arrival::{LATE_MILLIS, as_of_entry};
use crate::pager::intake::outages::{Decision, KeyHistory, Latest, Notification, Says, Statement};

fn notification(sender: SenderKind, step: &str) -> Notification {
    let words = Vec::from_iter(step.split(' '));
    let number = |prefix| words.iter().find_map(|word| word.strip_prefix(prefix)?.parse::<u64>().ok());
    let arrived = time_of(60_000 + number("").expect("a millisecond"));
    let arrival = Arrival {
        receiver: number("h").unwrap_or(1),
        position: arrived.0,
        earliest: arrived,
        latest: arrived,
        is_late: words.contains(&"late"),
        is_abandoned: words.contains(&"abandoned"),
    };
    let time = number("@").map(|seconds| time_of(seconds * 1_000));
    let fingerprint = hash_text(&format!("{} {time:?} {:?}", words[0], number("v")));
    Notification {
        sender,
        says: if words[0] == "ok" { Says::Recovered } else { Says::Firing },
        statement: Statement { fingerprint, alerts: 0, time, arrival },
        has_own_key: false,
        has_expired: false,
        logged: arrived,
    }
}

/// Returns the decision about the last step.
fn decide(sender: SenderKind, steps: &str) -> &'static str {
    let mut history = KeyHistory::default();
    let mut latest = Latest::None;
    let mut last = "";
    for new in steps.split(", ").map(|step| notification(sender, step)) {
        let decision;
        (decision, history) = history.decide(new, latest);
        let resolved = Latest::Resolved(new.logged);
        (last, latest) = match decision {
            Decision::Ignore => ("ignore", latest),
            Decision::Copy(..) => ("copy", latest),
            Decision::Fire(_) => {
                history.remember_reply(&new, TriggerResult::New);
                ("fire", Latest::Open)
            }
            Decision::PageOnce => ("page once", Latest::Open),
            Decision::Record => ("record", resolved),
            Decision::Accept => ("accept", if latest == Latest::Open { resolved } else { latest }),
        };
    }
    last
}

#[test]
fn an_outage_that_is_over_is_recorded_only_if_it_has_had_no_incident() {
    for (steps, expected) in [
        ("fire 0 @10, ok 1 @20, fire 2 @15", "ignore"),
        ("fire 0 @10, ok 1 @20, ok 2 @20, fire 3 @15", "ignore"),
        ("fire 0 @10, ok 1 @20, ok 2 @40, fire 3 @10", "ignore"),
        ("fire 0 @10, ok 1 @20, ok 2 @40, fire 3 @30", "record"),
        // The times of a fast clock are compared as they are, for as long as it stays fast.
        ("fire 0 @900, ok 1 @910, fire 2 @905", "ignore"),
    ] {
        assert_eq!(decide(Hook, steps), expected, "{steps}");
    }
}

#[test]
fn an_outdated_recovery_leaves_the_copies_of_a_trigger_copies() {
    assert_eq!(decide(Hook, "fire 0 @30, ok 1 @20, fire 2 @30 h2"), "copy");
}

#[test]
fn a_trigger_without_a_time_does_not_let_an_outdated_recovery_count() {
    assert_eq!(decide(Hook, "fire 0 @30, fire 1, ok 2 @20"), "ignore");
}

#[test]
fn arrivals_within_their_precision_count_against_a_repeat_and_a_recovery_and_for_any_other_trigger() {
    for (steps, expected) in [
        ("fire 0, ok 100, fire 119 h2 late", "ignore"),
        ("fire 0, ok 100, fire 120 h2 late", "fire"),
        ("fire 0, ok 100, fire 80 h2 v2 late", "fire"),
        ("fire 0, ok 100, fire 79 h2 v2 late", "ignore"),
        ("fire 100, ok 120 h2 late", "ignore"),
        ("fire 100, ok 121 h2 late", "accept"),
    ] {
        assert_eq!(decide(Plain, steps), expected, "{steps}");
    }
}

#[test]
fn an_abandoned_recovery_ends_only_an_incident_whose_triggers_have_all_waited_with_it() {
    assert_eq!(decide(Plain, "fire 0 late, fire 1 late, ok 2 late abandoned"), "accept");
    assert_eq!(decide(Plain, "fire 0, fire 1 late, ok 2 late abandoned"), "ignore");
}

#[test]
fn a_host_with_a_fast_clock_cannot_date_an_arrival_far_after_its_entry() {
    let arrival = notification(Plain, "fire 3600000").statement.arrival;
    let Arrival { earliest, latest, .. } = as_of_entry(Some(arrival), time_of(0));
    assert_eq!([earliest, latest], [time_of(LATE_MILLIS); 2]);
}

#[test]
fn the_longest_arrival_fits_its_limit() {
    let most = crate::limits::MESSAGE_ID_MAX;
    let word = format!("{most}.{most}.{most}.{most}.1.1");
    assert_eq!(Arrival::parse(&word).map(|arrival| arrival.to_string()).as_ref(), Some(&word));
    assert!(word.len() <= Arrival::BYTES_MAX);
}

#[test]
fn each_detail_of_a_monitors_request_waits_for_its_format() {
    for (details, feature) in [
        ("", Feature::IncidentRecords),
        ("arrival=1.1.1.1.0.0|", Feature::ArrivalOrder),
        ("hook|", Feature::HookOrder),
        ("hook|new|", Feature::ThreeRules),
        ("keyed|", Feature::ThreeRules),
    ] {
        let Some(Command::Change { change: change @ Change::Monitor(_), .. }) =
            Command::parse(&format!("bob#2|monitor||||{details}38|#ops|k"))
        else {
            panic!("{details}")
        };
        assert_eq!(change.feature(), Some(feature), "{details}");
    }
}
