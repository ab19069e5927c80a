//! Tests of answers that cover only what the user has seen, and of the look back.

use super::*;

#[test]
fn an_incident_that_arrives_while_the_command_is_typed_stays_open() {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    let listed = Vec::from_iter((1..=103).map(|id| format!("incident|{id}|#ops|triggered||down")));
    for id in 1..=102 {
        alice.sees_event("#ops", &format!("triggered|bob|{id}"));
    }
    alice.types("/resolve a");
    alice.sees_event("#ops", "triggered|bob|103");
    assert_eq!(alice.types("ll\r"), ["incidents|#ops|details"]);
    let text = alice.receives_reply(&Vec::from_iter(listed.iter().map(String::as_str)), OkLine::Later("incidents|103"));
    assert!(text.contains("103  #ops  triggered: down\nleft out 1 incident"), "{text:?}");
    assert!(alice.types("")[0].ends_with(",99,100"));
    alice.is_answered(OkLine::Later("resolve|100"));
    assert_eq!(alice.types(""), ["resolve|101,102"]);
    assert!(alice.is_answered(OkLine::Later("resolve|2")).contains("you resolved 102 incidents in #ops"));
}

/// Alice has #ops open, and has been shown the warnings 1 and 2.
fn with_two_warnings() -> TestUser {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    for id in [1, 2] {
        alice.sees_event("#ops", &format!("severity|bob|{id}|warning|2"));
        alice.sees_event("#ops", &format!("triggered|bob|{id}"));
    }
    alice
}

const LEFT_OUT: &str = "left out incident 2, which has become critical since you saw it";

#[test]
fn an_incident_that_worsens_while_the_command_is_typed_is_left_out_until_that_is_repeated() {
    for (command, sent) in [("/ack 1 2 8h", "acknowledge|1|8h"), ("/ack 1 2 8h flaps", "acknowledge|1|8h|flaps")] {
        let mut alice = with_two_warnings();
        alice.types(command);
        alice.sees_event("#ops", "severity|bob|1|info|1");
        assert!(alice.sees_event("#ops", "severity|bob|2|critical|4").contains("has the severity critical"));
        assert_eq!(alice.types("\r"), [sent]);
        assert!(alice.console.text().contains(LEFT_OUT));
        assert_eq!(alice.types("/resolve 2\r"), ["resolve|2"]);
    }
}

#[test]
fn an_incident_that_has_worsened_unnoticed_is_left_out_of_its_room() {
    let mut alice = with_two_warnings();
    let list = [
        "incident|1|#ops|triggered||full",
        "incident_details|1||||",
        "incident_severity|1|warning|2",
        "incident|2|#ops|triggered||full",
        "incident_details|2||||",
        "incident_severity|2|critical|4",
    ];
    alice.types("/resolve all\r");
    assert!(alice.receives_reply(&list, OkLine::Later("incidents|2")).contains(LEFT_OUT));
    assert_eq!(alice.types(""), ["resolve|1"]);

    let mut alice = with_two_warnings();
    alice.receives(&Event::Connected { replica: 2, server: "a:2".to_owned(), again: true });
    let shown = alice.answers("incidents||details", &list, "incidents|2");
    assert!(shown.contains("incident 2 has the severity critical") && !shown.contains("incident 1"), "{shown:?}");
}

#[test]
fn an_answer_that_has_waited_reads_its_incidents_again_and_keeps_its_key() {
    for last in [OkLine::Later("resolve|1").into(), chat::Reply::err(ErrCode::KeyReused)] {
        let mut alice = with_two_warnings();
        assert_eq!(alice.types("/resolve 1 2\r"), ["resolve|1,2"]);
        let final_line = FinalLine::new(chat::Reply::retry(chat::RetryCode::Unknown, "lost"));
        alice.receives(&Event::Reply(Reply { data: Vec::new(), key: Some("k.1".to_owned()), final_line }));
        let cards = [
            "card|1|#ops|bob|2026-12-17T12:00:00.000Z|warning|2|1|",
            "card|2|#ops|bob|2026-12-17T12:00:00.000Z|critical|4|1|",
        ];
        assert!(alice.answers("incidents|1,2|cards", &cards, "incidents|2").contains(LEFT_OUT));
        assert_eq!(alice.types(""), ["@k.1|resolve|1"]);
        assert!(alice.is_answered(last).contains("you resolved 1 incident\n"));
    }
}

#[test]
fn an_answer_that_has_waited_leaves_out_a_group_with_another_alert_until_it_is_repeated() {
    let mut alice = with_two_warnings();
    alice.receives(&Event::Chats(vec![listed("#ops", 800, 800, 0)]));
    alice.types("");
    assert_eq!(alice.types("/resolve 1 2\r"), ["resolve|1,2"]);
    let final_line = FinalLine::new(chat::Reply::retry(chat::RetryCode::Unknown, "lost"));
    alice.receives(&Event::Reply(Reply { data: Vec::new(), key: None, final_line }));
    let cards = [
        "card|1|#ops|bob|2026-12-17T12:00:00.000Z|warning|2|1|",
        "incident_grown|1|800",
        "card|2|#ops|bob|2026-12-17T12:00:00.000Z|warning|2|1|",
        "incident_grown|2|801",
    ];
    assert!(
        alice
            .answers("incidents|1,2|cards", &cards, "incidents|2")
            .contains("left out incident 2, which has got a new alert")
    );
    assert_eq!(alice.types(""), ["resolve|1"]);
    assert_eq!(alice.types("/resolve 2\r"), ["resolve|2"]);
}

#[test]
fn each_further_request_of_an_answer_that_has_waited_reads_its_incidents_first() {
    let mut alice = TestUser::logged_in();
    let ids = Vec::from_iter((1..=101).map(|id: u64| id.to_string()));
    alice.types(&format!("/resolve {}\r", ids.join(" ")));
    let final_line = FinalLine::new(chat::Reply::retry(chat::RetryCode::Unknown, "lost"));
    alice.receives(&Event::Reply(Reply { data: Vec::new(), key: None, final_line }));
    alice.answers(&format!("incidents|{}|cards", ids[..100].join(",")), &[], "incidents|0");
    assert_eq!(alice.types(""), [format!("resolve|{}", ids[..100].join(","))]);
    alice.is_answered(OkLine::Later("resolve|100"));
    assert_eq!(alice.types(""), ["incidents|101|cards"]);
}

#[test]
fn only_a_resolve_of_a_whole_room_covers_its_acknowledged_incidents() {
    for (command, sent) in [("/resolve all\r", "resolve|1,2"), ("/ack all\r", "acknowledge|2")] {
        let mut alice = with_two_warnings();
        alice.types(command);
        let list = [
            "incident|1|#ops|acknowledged|bob|full",
            "incident_details|1||||",
            "incident_severity|1|warning|2",
            "incident|2|#ops|triggered||full",
            "incident_details|2||||",
            "incident_severity|2|warning|2",
        ];
        alice.receives_reply(&list, OkLine::Later("incidents|2"));
        assert_eq!(alice.types(""), [sent]);
    }
}

#[test]
fn an_unknown_severity_is_no_worse_only_than_itself_and_critical() {
    use crate::client::oncall::may_be_worse;
    for (before, now) in
        [("warning", "critical"), ("warning", ""), ("", "error"), ("error", "urgent"), ("odd", "urgent")]
    {
        assert!(may_be_worse(now, before), "{before} to {now}");
    }
    for (before, now) in [("", ""), ("critical", "crit"), ("error", ""), ("critical", "urgent"), ("urgent", "urgent")] {
        assert!(!may_be_worse(now, before), "{before} to {now}");
    }
}

#[test]
fn the_owner_who_lets_warnings_wait_sees_which_alerts_those_were() {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    alice.console.set_wall_clock("2026-12-17T12:00:00Z".parse().expect("a time"));
    alice.types("/hours warnings\r");
    alice.is_answered(OkLine::Later("set|#ops"));
    let open = ["incident|9|#ops|triggered||slow", "incident_details|9||||", "incident_severity|9|info|1"];
    alice.answers("incidents|#ops|details", &open, "incidents|1");
    let resolved = [("warning|2", "Disk"), ("warning|2", "Disk"), ("critical|4", "Fire"), ("|0", "Job")]
        .map(|(severity, alert)| format!("incident_summary|1|#ops|{severity}|{}|||||{alert}|text", noon()));
    let request = "incidents|#ops|resolved|2026-11-17T12:00:00.000Z|2026-12-18T12:00:00.000Z";
    let shown = alice.answers(request, &resolved.each_ref().map(String::as_str), "incidents|resolved|4|");
    assert!(shown.contains("would have waited:\n      1  slow\n      2  Disk\nif one"), "{shown:?}");
}

#[test]
fn a_timeline_tells_a_snooze_and_a_hand_over_from_other_answers() {
    let mut alice = TestUser::logged_in();
    alice.types("/timeline 52\r");
    let events = [
        "incident_event|2026-12-17T12:00:00.000Z|acknowledged|bob||",
        "incident_snooze|2026-12-17T16:00:00.000Z",
        "incident_event|2026-12-17T12:01:00.000Z|escalated|cy||",
        "incident_hand_over|bob",
    ];
    alice.answers("", &events, "incidents|timeline|2|0|complete");
    let shown = alice.answers("thread|52|>52|200", &[], "thread|52|0|");
    assert!(
        shown.contains("bob snoozed it until Thu 2026-12-17 16:00") && shown.contains("cy handed it to bob"),
        "{shown:?}"
    );
}

#[test]
fn a_line_that_is_too_long_becomes_one_request_for_each_id() {
    let mut alice = TestUser::logged_in();
    assert_eq!(alice.types("/ack 52, 53 2h\r"), ["acknowledge|52,53|2h"]);
    alice.is_answered(chat::Reply::err(chat::ErrCode::TooLong));
    assert_eq!(alice.types(""), ["acknowledge|52|2h"]);
    alice.is_answered(chat::Reply::err(chat::ErrCode::NoSuchMessage));
    assert_eq!(alice.types(""), ["acknowledge|53|2h"]);
    assert!(alice.is_answered(OkLine::Later("acknowledge|1")).contains("you acknowledged 1 incident\n"));
}

#[test]
fn the_list_can_be_sorted_by_severity() {
    let mut alice = TestUser::logged_in();
    assert_eq!(alice.types("/incidents severity\r"), ["incidents||details"]);
    let list = [
        "incident|52|#ops|triggered||a",
        "incident_details|52||||",
        "incident|53|#ops|triggered||b",
        "incident_details|53||||",
        "incident_severity|53|error|3",
    ];
    let text = alice.receives_reply(&list, OkLine::Later("incidents|2"));
    assert!(text.contains("  53  #ops  triggered: [error] b\n  52  #ops  triggered: a\n"), "{text:?}");
}

fn summary(id: u64, acknowledged: &str) -> String {
    format!(
        "incident_summary|{id}|#ops|page|4|2026-12-16T03:00:00.000Z|{acknowledged}|2026-12-16T04:30:00.000Z|cy|Disk|a|b"
    )
}

#[test]
fn a_review_counts_all_pages_of_its_period() {
    let mut alice = TestUser::logged_in();
    let request = "incidents|#ops|resolved|2026-12-14T00:00:00.000Z";
    assert_eq!(alice.types("/review #ops 2026-12-14 2026-12-16\r"), [format!("{request}|2026-12-17T00:00:00.000Z")]);
    alice.receives_reply(
        &[&summary(54, "2026-12-16T03:01:00.000Z|bob"), &summary(53, "|")],
        OkLine::Later("incidents|resolved|2|next"),
    );
    assert_eq!(alice.types(""), [format!("{request}|next")]);
    let text =
        alice.receives_reply(&[&summary(52, "2026-12-16T03:04:00.000Z|bob")], OkLine::Later("incidents|resolved|1|"));
    for shown in [
        "52  Wed 2026-12-16 03:00  [page] a|b\n      acknowledged by bob after 4m00s, resolved by cy after 1h30m\n",
        "2026-12-16 Wed     3  ###\nmedian time to acknowledge: 2m30s (2 of 3)\nmost frequent alerts:\n      3  Disk\n",
    ] {
        assert!(text.contains(shown), "{text:?}");
    }
}

#[test]
fn a_timeline_has_its_replies_in_order_and_names_its_gaps() {
    let mut alice = TestUser::logged_in();
    assert_eq!(alice.types("/timeline 52\r"), ["incidents|52|timeline"]);
    let page = "incident_event|2026-12-16T03:05:00.000Z|paged|bob|failed|it timed out";
    alice.receives_reply(&[&summary(52, "|"), page], OkLine::Later("incidents|timeline|1|7|complete"));
    assert_eq!(alice.types(""), ["thread|52|>52|200"]);
    let text = alice.receives_reply(&["past|60|cy|#ops|2026-12-16T03:02:00.000Z|on it"], OkLine::Later("thread|52|1|"));
    let shown = "cy replied: on it\n  2026-12-16 03:05:00  page to bob failed: it timed out\n7 events from the middle";
    assert!(text.contains(shown), "{text:?}");
}

#[test]
fn a_snooze_is_ended_also_for_an_incident_that_has_worsened() {
    let mut alice = with_two_warnings();
    alice.types("/ack 1 2 off flaps");
    alice.sees_event("#ops", "severity|bob|2|critical|4");
    assert_eq!(alice.types("\r"), ["acknowledge|1,2|0|flaps"]);
}

#[test]
fn a_list_without_details_changes_no_severity_and_one_without_a_severity_makes_it_unrated() {
    let mut alice = with_two_warnings();
    let list = ["incident|1|#ops|triggered||full", "incident_details|1||||"];
    alice.receives(&Event::Connected { replica: 2, server: "a:2".to_owned(), again: true });
    assert!(!alice.answers("incidents||details", &list[..1], "incidents|1").contains("incident 1"));
    alice.types("/resolve all\r");
    assert!(alice.receives_reply(&list, OkLine::Later("incidents|1")).contains("which has become unrated"));
}

#[test]
fn an_answer_to_a_room_without_such_incidents_says_only_that() {
    for (command, state) in [("/resolve all\r", "unresolved"), ("/ack all\r", "triggered")] {
        let mut alice = with_two_warnings();
        alice.types(command);
        let text = alice.is_answered(OkLine::Later("incidents|0"));
        assert!(text.contains(&format!("no incident in #ops is {state}")) && !text.contains("0 incidents"), "{text:?}");
    }
}

#[test]
fn a_refusal_ends_an_answer_and_says_what_was_done_before_it() {
    let mut alice = TestUser::logged_in();
    let too_long = || chat::Reply::err(ErrCode::TooLong);
    alice.types("/resolve 52\r");
    let text = alice.is_answered(too_long());
    assert!(text.contains("error: ") && !text.contains("resolved") && alice.types("").is_empty(), "{text:?}");
    alice.types("/resolve 52 53\r");
    alice.is_answered(too_long());
    alice.answers("resolve|52", &[], "resolve|1");
    alice.types("");
    assert!(alice.is_answered(too_long()).contains("; you resolved 1 incident\n"));
}

#[test]
fn only_an_acknowledgement_that_has_matched_has_its_expiry_looked_up() {
    for (command, result, lookups) in
        [("/ack 52\r", "acknowledge|1", 1), ("/ack 52\r", "acknowledge|0", 0), ("/resolve 52\r", "resolve|1", 0)]
    {
        let mut alice = TestUser::logged_in();
        alice.types(command);
        alice.is_answered(OkLine::Later(result));
        assert_eq!(alice.types("").len(), lookups, "{result}");
    }
}
