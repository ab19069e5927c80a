//! Incidents: which requests get a key, which events count as old, and what happens during an upgrade.

use super::extras::{alice, hears};
use crate::ClientExtras;
use crate::session::{ClientSession, KeptData, LinkAction};

fn extras() -> ClientExtras {
    ClientExtras::default().fetching_on_demand().incident_events_with_replies()
}

#[test]
fn a_trigger_is_repeated_with_its_key_and_its_resolve_never_overtakes_it() {
    let mut session = alice(&extras());
    session.request(b"trigger|#ops||db1|full");
    session.request(b"resolve|#ops|db1");
    assert_eq!(hears(&mut session, &["@k.1|retry|UNKNOWN|x"]), ["@k.1|trigger|#ops||db1|full"]);
    session.resume();
    let told = hears(&mut session, &["@k.1|ok|trigger|5|new|NOW"]);
    assert_eq!(told, ["@k.1|trigger|#ops||db1|full", "known: []", "@k.2|resolve|#ops|db1"]);
}

#[test]
fn old_events_come_with_the_history_and_live_ones_of_the_same_incident_as_events() {
    let lines = [
        "event|#ops|NOW|triggered|cron|9",
        "msg|9|cron|#ops|NOW|pushed",
        "event|#ops|NOW|paged|new|9",
        "event|#ops|NOW|paged|newer|5",
        "event|#ops|OLD|triggered|alerts|5",
        "event|#ops|OLD|paged|old|5",
        "event|#ops|NOW|paged|newer|5",
        "past|5|alerts|#ops|OLD|text",
        "ok|history|1",
    ];
    let bounded = ClientExtras::default().fetching_on_demand().known_with_replies().bounded_in_bytes();
    for (extras, known) in
        [(extras(), r#"known: ["alerts", "old", "newer"]"#), (bounded, r#"known: ["alerts", "newer"]"#)]
    {
        let mut session = alice(&extras);
        session.request(b"history|#ops");
        let told = ["history|#ops", "triggered by cron", "message 9", "paged by new", "paged by newer", known];
        assert_eq!(hears(&mut session, &lines), told);
    }
}

#[test]
fn without_the_setting_old_events_are_reported_like_other_metadata() {
    let mut session = alice(&ClientExtras::default());
    session.request(b"history|#ops");
    let lines = ["event|#ops|OLD|triggered|alerts|5", "past|5|alerts|#ops|OLD|text", "ok|history|1"];
    assert_eq!(hears(&mut session, &lines), ["history|#ops", "triggered by alerts", "known: []"]);
}

#[test]
fn the_events_of_an_interrupted_history_are_dropped() {
    let mut session = alice(&extras());
    session.request(b"history|#ops");
    hears(&mut session, &["event|#ops|OLD|triggered|alerts|5", "event|#ops|OLD|paged|alice|5"]);
    session.lost();
    assert_eq!(hears(&mut session, &[]), [""; 0]);
}

#[test]
fn a_long_history_without_texts_reports_no_event() {
    let mut session = alice(&ClientExtras::default().known_with_replies().bounded_in_bytes());
    session.request_keeping(b"history|#ops", KeptData::WithoutTexts);
    for id in 1..=250 {
        let events = ["triggered", "paged", "paged"].map(|what| format!("event|#ops|OLD|{what}|alice|{id}"));
        hears(&mut session, &events.each_ref().map(String::as_str));
    }
    for id in 1..=250 {
        assert_eq!(hears(&mut session, &[&format!("past|{id}|alice|#ops|OLD|text")]), [""; 0]);
    }
    assert_eq!(hears(&mut session, &["ok|history|250"]), ["known: []"]);
}

#[test]
fn after_a_reconnect_a_missed_incident_has_its_first_and_newest_event_and_an_own_one_is_not_repeated() {
    let mut session = alice(&extras());
    session.request(b"trigger|#Ops|||mine");
    hears(&mut session, &["@k.1|ok|trigger|5|new|OLD"]);
    session.lost();
    session.connected();
    let login = ["hello|1|2|c|0", "ok|ack|0", "ok|login|alice|0", "chat|#ops|8|OLD|0|1|", "ok|chats|1"];
    assert_eq!(hears(&mut session, &login).last().map(String::as_str), Some("history|#ops|>0|3"));
    let history = [
        "event|#ops|OLD|triggered|alice|5",
        "event|#ops|OLD|paged|alice|5",
        "event|#ops|OLD|triggered|alerts|8",
        "event|#ops|OLD|paged|alice|8",
        "event|#ops|OLD|acknowledged|bob|8",
        "past|5|alice|#ops|OLD|mine",
        "past|8|alerts|#ops|OLD|missed",
        "ok|history|2",
    ];
    assert_eq!(hears(&mut session, &history), ["triggered by alerts", "acknowledged by bob", "message 8"]);
}

/// Returns the keys and final lines of the replies that are due, and the lines that are sent.
fn drain(session: &mut ClientSession) -> Vec<String> {
    let describe = |action| match action {
        LinkAction::Reply(_, reply) => Some(format!("{:?} {}", reply.key, reply.final_line)),
        LinkAction::Line(line) => String::from_utf8(line).ok(),
        _ => None,
    };
    std::iter::from_fn(|| session.output()).filter_map(describe).collect()
}

#[test]
fn a_request_that_needs_an_upgrade_is_given_up_only_with_the_setting() {
    for (extras, next) in
        [(extras().giving_up_on_upgrades(), "None retry|UPGRADING|missing: 3"), (extras(), "@k.1|resolve|5")]
    {
        let mut session = alice(&extras);
        session.request(b"resolve|5");
        drain(&mut session);
        session.line("@k.1|retry|UPGRADING|missing: 3");
        session.resume();
        assert_eq!(drain(&mut session), [next]);
    }
}

#[test]
fn an_answer_that_has_waited_is_handed_back_with_its_key() {
    let mut session = alice(&extras().returning_delayed_answers());
    session.request(b"acknowledge|5");
    assert_eq!(drain(&mut session), ["@k.1|acknowledge|5"]);
    session.line("@k.1|retry|NO_LEADER|none");
    session.request(b"resolve|6");
    session.request(b"escalate|7");
    assert_eq!(drain(&mut session), [""; 0]);
    session.resume();
    let told = drain(&mut session);
    assert_eq!([&told[0], &told[2]], [r#"Some("k.1") retry|NO_LEADER|none"#, "@k.3|escalate|7"]);
    assert!(told[1].starts_with(r#"Some("k.2") retry|"#), "{told:?}");
}

#[test]
fn old_results_come_with_the_history_and_displace_neither_a_step_nor_other_metadata() {
    let mut session = alice(&ClientExtras::default().fetching_on_demand().known_with_replies().bounded_in_bytes());
    session.request(b"history|#ops");
    let lines = [
        "event|#ops|NOW|page_result|live|5|accepted|",
        "event|#ops|OLD|reacted|reactor|4|x|1",
        "event|#ops|OLD|triggered|alerts|5",
        "event|#ops|OLD|paged|first|5",
        "event|#ops|OLD|page_result|first|5|failed|why",
        "event|#ops|OLD|acknowledged|bob|5",
        "event|#ops|OLD|page_result|second|5|failed|why",
        "past|4|bob|#ops|OLD|text",
        "past|5|alerts|#ops|OLD|text",
        "ok|history|2",
    ];
    let known = r#"known: ["reactor", "alerts", "bob", "second"]"#;
    assert_eq!(hears(&mut session, &lines), ["history|#ops", "page_result by live", known]);
}
