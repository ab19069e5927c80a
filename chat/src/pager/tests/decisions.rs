//! What rule 1 decides where the open incidents do not show it: whether a trigger is ignored, a copy, or recorded.
//!
//! A step is `fire` or `ok`, the millisecond of its arrival, and details: `@20` for the sender's time in seconds, `h2` for the host, `v2`
//! for another text, `late`, `abandoned`, `keyed`, `numbered` and `worse`. Rarer ones are `a2` for other alerts, `f7` for a fingerprint,
//! `~500` for the latest millisecond at which it can have arrived, `>200` for that of its entry, and `old` for the rules of format 19.
//! The steps `open` and `resolve` are not the sender's.

use super::*;
use crate::limits::{RESOLVE_COPIES_MAX, SEEN_NOTIFICATIONS_MAX};
use crate::pager::SenderKind::{Group, Hook, Job, Plain};
use crate::pager::incidents::records::hash_text;
use crate::pager::{Decision, KeyHistory, Latest, Notification, Says, Statement};
use crate::types::pager::arrival::{LATE_MILLIS, as_of_entry};

fn notification(sender: SenderKind, step: &str) -> Notification {
    let words = Vec::from_iter(step.split(' '));
    let number = |prefix| words.iter().find_map(|word| word.strip_prefix(prefix)?.parse::<u64>().ok());
    let arrived = time_of(60_000 + number("").expect("a millisecond"));
    let time_after = |prefix| number(prefix).map_or(arrived, |millis| time_of(60_000 + millis));
    let arrival = Arrival {
        receiver: number("h").unwrap_or(1),
        position: arrived.0,
        earliest: arrived,
        latest: time_after("~"),
        is_late: words.contains(&"late"),
        is_abandoned: words.contains(&"abandoned"),
    };
    let time = number("@").map(|seconds| time_of(seconds * 1_000));
    let fingerprint = number("f").unwrap_or(hash_text(&format!("{} {time:?} {:?}", words[0], number("v"))));
    Notification {
        sender,
        says: if words[0] == "ok" { Says::Recovered } else { Says::Firing },
        statement: Statement { fingerprint, alerts: number("a").unwrap_or(0), time, arrival },
        has_own_key: words.contains(&"keyed"),
        has_expired: false,
        is_numbered: words.contains(&"numbered"),
        is_worse: words.contains(&"worse"),
        counts_if_unseen: !words.contains(&"old"),
        logged: time_after(">"),
    }
}

/// Returns the decision about the last step.
fn decide(sender: SenderKind, steps: &str) -> &'static str {
    let mut history = KeyHistory::default();
    let mut latest = Latest::None;
    let mut last = "";
    for step in steps.split(", ") {
        let new = notification(sender, step);
        let resolved = Latest::Resolved(new.logged);
        if step.starts_with("open") || step.starts_with("resolve") {
            latest = if step.starts_with("open") { Latest::Open } else { resolved };
            continue;
        }
        let decision;
        (decision, history) = history.decide(new, latest);
        (last, latest) = match decision {
            Decision::Ignore => ("ignore", latest),
            Decision::Copy(..) => ("copy", latest),
            Decision::Fire(novelty) => {
                history.remember_reply(&new, TriggerResult::New);
                let word = match novelty {
                    Novelty::Ordinary => "fire",
                    Novelty::NewOutage => "new outage",
                    Novelty::Echo => "echo",
                };
                (word, Latest::Open)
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
        ("fire 0 @10, ok 1 @20, ok 2 @40, fire 3 @15", "ignore"),
        ("fire 0 @10 old, ok 1 @20 old, ok 2 @40 old, fire 3 @15 old", "record"),
        ("fire 0 @10, ok 1 @20, ok 2 @40, fire 3 @30", "record"),
        ("ok 0 @5, fire 1 @10, ok 2 @20, ok 3 @40, fire 4 @15", "ignore"),
        ("fire 0 @10, ok 1, ok 2 @40, fire 3 @30", "record"),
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

#[track_caller]
fn assert_decisions(cases: &[(SenderKind, &str, &str)]) {
    for (sender, steps, expected) in cases {
        assert_eq!(decide(*sender, steps), *expected, "{sender:?}: {steps}");
    }
}

#[test]
fn a_time_in_the_future_is_corrected_only_by_a_new_time_that_is_right() {
    assert_decisions(&[
        (Hook, "fire 0 @900, fire 1 v2, ok 2 @890", "ignore"),
        (Hook, "fire 0 @70, ok 1 @80, fire 15000 @70 h2", "ignore"),
        // The time of this trigger has come meanwhile.
        (Hook, "fire 0 @70, ok 15000 @65", "ignore"),
        // A recovery's copy gets its corrected time, but a trigger with the same fingerprint does not.
        (Group, "fire 0 @900, ok 1 @910, fire 5000 @65, ok 5001 @910 h2", "ignore"),
        (Hook, "ok 0 @20 f7, fire 1 @30 f7, ok 2 @25", "ignore"),
    ]);
}

#[test]
fn a_trigger_is_a_copy_for_an_hour_and_only_if_its_sender_makes_copies() {
    assert_decisions(&[
        (Plain, "fire 0, fire 1", "fire"),
        (Hook, "fire 0 @10, fire 3599999 @10", "copy"),
        (Hook, "fire 0 @10, fire 3600000 @10", "fire"),
        (Hook, "fire 0 @10, resolve 1, fire 2 @10 h2, fire 3 @10 h3", "copy"),
        // Without an incident, any recovery leaves a doubt.
        (Hook, "fire 0 @30, resolve 1, ok 2 @20, fire 3 @30 h2", "fire"),
    ]);
}

#[test]
fn an_unseen_trigger_counts_against_its_time_if_it_arrives_over_two_minutes_after_the_recovery() {
    let set_back = "fire 0 @40, ok 1000 @50, fire 121001 @10";
    assert_decisions(&[
        (Hook, set_back, "fire"),
        (Hook, "fire 0 @40, ok 1000 @50, fire 121000 @10", "ignore"),
        (Hook, "ok 1000 @50, fire 121001 @10", "fire"),
        // The first arrival of each counts, and a recent recovery can still be its own.
        (Hook, "fire 0 @40, ok 1000 @50, ok 100000 @50, fire 121001 @10", "fire"),
        (Hook, "fire 0 @40, ok 1000 @50, fire 121000 @10, fire 130000 @10 h2", "ignore"),
        (Hook, "fire 0 @40, ok 1000 @50, fire 2000 @10 late >200000", "ignore"),
        (Hook, "fire 0 @40, ok 1000 @50, fire 200000 @40 h2", "ignore"),
        (Hook, "ok 0 @20, fire 1 @40, ok 100000 @50, fire 130000 @10", "ignore"),
        (Hook, "fire 0 @40, ok 1000 @50, ok 130000 @20, fire 130001 @10", "ignore"),
        // A recent recovery that is dated before the trigger cannot be its own.
        (Hook, "fire 0 @40, ok 1000 @50, ok 130000 @5, fire 130001 @10", "fire"),
        // Without a later recovery, nothing shows that the clock was set back.
        (Hook, "fire 0 @40, resolve 1, fire 2 @10, fire 3 @40 h2", "fire"),
        // A recovery that has waited in a stalled host may be from before the clock was set back.
        (Hook, "fire 200000 @10, ok 0 @20 >200001", "ignore"),
        (Hook, "fire 200000 @10, ok 0 @20 >200001 old", "accept"),
        // From then on, the new times count, and the copies of the old ones do nothing.
        (Hook, &format!("{set_back}, ok 122000 @50 h2"), "ignore"),
        (Hook, &format!("{set_back}, fire 122000 @40 h2 worse"), "ignore"),
        (Hook, &format!("{set_back}, fire 122000 @40 h2, ok 123000 @20"), "accept"),
        (Hook, &format!("{set_back}, ok 123000 @20, fire 124000 @30"), "fire"),
        (Hook, &format!("{set_back}, ok 123000 @20, fire 124000 @40 h2"), "ignore"),
    ]);
}

#[test]
fn an_unseen_trigger_with_an_older_time_joins_an_open_incident_if_it_is_worse_or_follows_a_recovery() {
    assert_decisions(&[
        (Hook, "fire 0 @40, fire 1 @10 worse", "fire"),
        (Hook, "fire 0 @40, fire 200000 @10", "ignore"),
        (Hook, "fire 0 @40, fire 1 @10, fire 2 @10 h2 worse", "ignore"),
        (Hook, "fire 0 @40, ok 1 @50, fire 2 @10 worse", "ignore"),
        (Hook, "fire 0 @40, fire 1 @10 worse, ok 2 @20", "ignore"),
        // The clock was set back during the outage, so its recovery has ended nothing.
        (Hook, "fire 0 @40, ok 1 @10, fire 120002 @20", "new outage"),
        (Hook, "fire 0 @40, ok 1 @10, fire 120002 @20, fire 120003 @21", "ignore"),
        (Hook, "ok 0 @30, fire 1 @40, fire 120002 @20, ok 120003 @25", "ignore"),
        // It was set back while the recovery waited.
        (Hook, "fire 0 @40, fire 120002 @10 h2, ok 1 @50 late >130000", "ignore"),
        (Hook, "fire 0 @40, fire 120001 @10 h2, ok 1 @50 late >130000", "accept"),
    ]);
}

#[test]
fn after_a_persons_resolve_an_undated_trigger_is_a_copy_only_if_another_host_has_had_it_more_often() {
    assert_decisions(&[
        (Hook, "fire 0, resolve 1, fire 2", "fire"),
        (Hook, "fire 0, fire 1", "copy"),
        (Hook, "fire 0, resolve 1, fire 2 h2, fire 3 h3", "copy"),
        (Hook, "fire 0, resolve 1, fire 2 h2, fire 3 h2", "fire"),
        (Hook, "fire 0, fire 1 h2, resolve 2, fire 3, resolve 4, fire 5 h2", "copy"),
        (Hook, "fire 0, fire 1, fire 2 h2, resolve 3, fire 4 h2", "copy"),
        (Hook, "fire 0, resolve 100000, fire 120000 h2", "fire"),
        (Hook, "fire 0 keyed, resolve 1, fire 2 h2 keyed", "fire"),
        (Hook, "fire 0 numbered, resolve 1, fire 2 numbered", "copy"),
        (Hook, "fire 0 @10, resolve 1, fire 2 @10", "copy"),
        (Group, "fire 0, resolve 1, fire 2", "copy"),
    ]);
}

#[test]
fn only_a_groups_known_alerts_can_be_an_echo() {
    let copies = "fire 1 @20, ".repeat(SEEN_NOTIFICATIONS_MAX);
    assert_decisions(&[
        (Group, "fire 0 @10, ok 1, fire 2 @10", "echo"),
        (Group, "fire 0 @10, ok 1 @20, fire 2 @15", "echo"),
        (Group, &format!("fire 0 @10, {copies}fire 2 @10 v2"), "echo"),
        (Group, "fire 0 @10, ok 1 @20, fire 2", "fire"),
        (Group, "fire 0 @10, ok 1 @20, fire 2 @15 a2", "new outage"),
        (Group, "fire 0 @10, ok 1 @20, fire 2 @15, fire 3 @16", "new outage"),
        (Hook, "fire 0 @10, fire 1 @10 v2", "fire"),
    ]);
}

#[test]
fn a_recovery_is_a_copy_only_if_another_host_can_have_got_the_same_one() {
    assert_decisions(&[
        (Hook, "fire 0, ok 1, ok 2 h2", "ignore"),
        (Hook, "fire 0 @10, ok 1 @20, ok 2 @20 h2", "ignore"),
        (Group, "fire 0 @10, ok 1 @20, ok 2 @20 h2", "accept"),
        (Hook, "fire 0, ok 1, fire 2, ok 3 h2 v2", "accept"),
        (Hook, "fire 0, ok 1, fire 2, ok 3 h2 keyed", "accept"),
        (Hook, "fire 0, ok 1 keyed, fire 2, ok 3 h2", "accept"),
        (Hook, "fire 0, ok 1, fire 2, ok 3 h0", "accept"),
        (Plain, "fire 0, fire 1, ok 2, fire 3, ok 4 h2", "accept"),
    ]);
}

#[test]
fn the_copy_of_a_recovery_outdates_triggers_only_if_it_has_closed_an_incident() {
    assert_decisions(&[
        (Hook, "fire 0, ok 1, fire 2 h2, ok 100 h2, fire 50 h3 v2 late", "ignore"),
        (Hook, "fire 0, ok 1, fire 2 h2, resolve 3, ok 100 h2, fire 50 h3 v2 late", "fire"),
        (Hook, "fire 0, ok 1, fire 2, ok 100 h2, fire 50 h3 v2 late", "fire"),
    ]);
}

#[test]
fn a_trigger_from_before_the_recovery_of_an_incident_is_ignored() {
    assert_decisions(&[
        (Hook, "fire 0 @10, resolve 1, ok 2 @20, fire 3 @15", "ignore"),
        (Hook, "ok 100 h2, fire 0 late >150, ok 200 @20, fire 300 @15", "ignore"),
        // While an incident is open, the recovery's time is not forgotten.
        (Hook, "ok 0 @20, fire 1, fire 3700000 @10", "ignore"),
    ]);
}

#[test]
fn a_late_recovery_must_be_known_to_follow_the_trigger() {
    assert_decisions(&[
        (Job, "open 0, ok 1 late", "accept"),
        (Plain, "open 0, ok 1 late", "ignore"),
        (Plain, "fire 100 h0, ok 110 h0 late", "ignore"),
        (Plain, "fire 0 late, ok 100 h2 late abandoned", "ignore"),
        (Plain, "fire 0 late, fire 1, ok 2 late abandoned", "ignore"),
        (Plain, "ok 100 h2, fire 0 late, ok 1 late abandoned", "ignore"),
    ]);
}

#[test]
fn a_late_trigger_is_ignored_only_if_it_has_waited_through_the_end_of_its_incident() {
    assert_decisions(&[
        (Plain, "fire 0, resolve 100, fire 50 h2 late >200", "ignore"),
        (Plain, "fire 0, resolve 100, fire 50 h2 >200", "fire"),
        (Plain, "fire 0, resolve 100, fire 150 h2 late >200", "fire"),
        // The doubt about its arrival is against a repeat.
        (Group, "fire 0 @10, ok 100 @20, fire 50 ~500 @10 h2 late", "ignore"),
        (Group, "fire 0 @10, ok 100 @20, fire 50 ~500 @10 h2 late v2", "echo"),
        // The clocks were set back.
        (Plain, "fire 0, resolve 100, fire 50 h2 late", "fire"),
        (Plain, "fire 0, ok 10000, fire 100 h2 late v2", "fire"),
    ]);
}

#[test]
fn a_key_remembers_a_bounded_number_of_recoveries() {
    let recoveries = (0..2 * RESOLVE_COPIES_MAX).map(|at| notification(Hook, &format!("ok {at}")));
    let history = recoveries.fold(KeyHistory::default(), |history, new| history.decide(new, Latest::None).1);
    assert_eq!(history.recoveries.len(), RESOLVE_COPIES_MAX);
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
