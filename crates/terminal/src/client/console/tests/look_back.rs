//! Tests of clearing a storm, and of the look back.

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
    assert_eq!(alice.types("ll\r"), ["incidents|#ops"]);
    let text = alice.receives_reply(&Vec::from_iter(listed.iter().map(String::as_str)), OkLine::Later("incidents|103"));
    assert!(text.contains("103  #ops  triggered: down\nleft out 1 incident"), "{text:?}");
    assert!(alice.types("")[0].ends_with(",99,100"));
    alice.is_answered(OkLine::Later("resolve|100"));
    assert_eq!(alice.types(""), ["resolve|101,102"]);
    assert!(alice.is_answered(OkLine::Later("resolve|2")).contains("you resolved 102 incidents in #ops"));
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
