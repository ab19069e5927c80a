//! On-call paging: notices for events, confirmations, and refusals that a real cluster rarely gives.

use super::Rig;

#[test]
fn each_event_is_a_notice_and_only_a_page_for_the_reader_begins_with_the_name() {
    let mut rig = Rig::alice("batch");
    for (event, text) in [
        ("triggered|bob|52", "bob triggered incident 52"),
        ("paged|bob|52", "incident 52 paged bob"),
        ("paged|alice|52", "alice: incident 52 paged you; /quote ACK 52 acknowledges it"),
        ("paged|@all|52", "alice: incident 52 paged @all; /quote ACK 52 acknowledges it"),
        ("page_result|bob|52|accepted|", "incident 52: the page to bob was accepted for delivery"),
        ("page_result|alice|52|failed|it timed out", "incident 52: the page to you failed: it timed out"),
        ("expired|bob|52", "the acknowledgement of incident 52 by bob expired"),
        ("escalated|bob|52", "bob escalated incident 52"),
        ("resolved|bob|52", "bob resolved incident 52"),
        ("oncall|bob|", "bob changed the on-call schedule"),
    ] {
        rig.pushes(&format!("event|#ops|TIME|{event}"));
        assert_eq!(rig.lines(), [format!(":chat.irc NOTICE #ops :{text}")]);
    }
}

#[test]
fn a_confirmation_names_no_id_or_room_that_the_list_did_not_have() {
    let mut rig = Rig::alice("batch");
    for id in [52, 998] {
        rig.pushes(&format!("event|#ops|TIME|paged|bob|{id}"));
    }
    rig.lines();
    rig.send("ACK #ops");
    rig.answers("incidents|#ops", "incident|52|#ops|triggered|bob|full\nok|incidents|900");
    rig.answers("acknowledge|52,998", "ok|acknowledge|1");
    rig.answers("incidents|998|details", "ok|incidents|0");
    rig.send("RESOLVE 999");
    rig.answers("incidents", "incident|52|#ops|acknowledged|alice|full\nok|incidents|900");
    rig.answers("resolve|999", "ok|resolve|1");
    let expected = [
        ":chat.irc NOTICE #ops :alice acknowledged 1 incident",
        ":chat.irc NOTICE #ops :#ops has more incidents than a list can show here; those that you were not shown still page",
        ":chat.irc NOTICE alice :alice resolved incident 999",
    ];
    assert_eq!(rig.lines(), expected);
}

#[test]
fn a_page_that_was_not_confirmed_says_why() {
    let mut rig = Rig::alice("batch");
    for (refusal, line) in [
        ("retry|UPGRADING|missing: 3", ":chat.irc 400 alice PAGE :missing: 3"),
        ("err|TOO_MANY|resolve some", ":chat.irc 400 alice PAGE :resolve some"),
        ("retry|UNKNOWN|no answer", ":chat.irc FAIL PAGE OUTCOME_UNKNOWN #ops :"),
    ] {
        rig.send("PAGE #ops disk | full");
        rig.answers("trigger|#ops|||disk | full", refusal);
        let lines = rig.lines();
        assert!(lines.len() == 1 && lines[0].starts_with(line), "{lines:?}");
    }
}

const ACKNOWLEDGED: &str =
    "incident|52|#ops|acknowledged|bob|a\u{2028}b\nincident_details|52|TIME|bob|unreachable|no device";

#[test]
fn the_acknowledgements_of_one_request_need_one_lookup() {
    let mut rig = Rig::alice("batch");
    rig.pushes("event|#ops|TIME|acknowledged|bob|52");
    rig.answers("incidents|52|details", &format!("{ACKNOWLEDGED}\nok|incidents|1"));
    rig.pushes("event|#ops|TIME|acknowledged|bob|53");
    let expected = [
        "bob acknowledged incident 52",
        "incident 52 stays acknowledged until 2026-11-21 14:40 UTC",
        "bob acknowledged incident 53",
    ];
    assert_eq!(rig.lines(), expected.map(|text| format!(":chat.irc NOTICE #ops :{text}")));
    assert!(rig.actions.is_empty());
}

#[test]
fn the_list_has_details_and_says_if_it_is_cut() {
    let mut rig = Rig::alice("batch");
    rig.send("INCIDENTS #Ops");
    rig.answers("incidents|#ops|details", &format!("{ACKNOWLEDGED}\nok|incidents|900"));
    rig.send("INCIDENTS");
    rig.answers("incidents||details", "incident|52|#ops|triggered|bob|full\nok|incidents|1");
    let expected = [
        "#ops :incident 52 in #ops, acknowledged by bob until 2026-11-21 14:40 UTC (there is no way to reach bob: no device): a / b",
        "#ops :900 unresolved incidents; the list ends after the oldest 1",
        "alice :incident 52 in #ops, triggered, paged bob: full",
        "alice :1 unresolved incident",
    ];
    assert_eq!(rig.lines(), expected.map(|text| format!(":chat.irc NOTICE {text}")));
}

#[test]
fn a_message_of_the_pager_comes_from_the_server() {
    let mut rig = Rig::alice("account-tag");
    rig.pushes("msg|80|@pager|#ops|TIME|one\u{2028}two");
    assert_eq!(rig.lines(), [":chat.irc PRIVMSG #ops :one", ":chat.irc PRIVMSG #ops :two"]);
}

#[test]
fn the_direct_chat_with_the_pager_has_the_name_of_the_server() {
    let mut rig = Rig::alice("draft/read-marker");
    rig.lines();
    rig.pushes("msg|80|@pager|alice|TIME|Reminder: /#ops/7");
    assert_eq!(rig.lines(), [":chat.irc PRIVMSG alice :Reminder: /#ops/7"]);
    rig.send("MARKREAD chat.irc");
    rig.answers("read|@pager|1970-01-01T00:00:00.000Z", "ok|read|@pager|0");
    assert_eq!(rig.lines(), [":chat.irc MARKREAD chat.irc *"]);
}

#[test]
fn only_a_user_in_the_schedule_is_warned_after_parting() {
    for (line, is_warned) in [("oncall|alice|0", true), ("override|alice|TIME|TIME", true), ("oncall|alice2|0", false)]
    {
        let mut rig = Rig::alice("batch");
        rig.send("PART #ops");
        rig.answers("oncall|#ops", &format!("{line}\nok|oncall|#ops|-"));
        rig.answers("leave|#ops", "ok|leave|#ops");
        let warning = ":chat.irc NOTICE alice :alice: you are in the on-call schedule of #ops";
        assert_eq!(rig.lines().iter().any(|line| line.starts_with(warning)), is_warned, "{line}");
    }
}

#[test]
fn acknowledging_a_room_first_shows_unseen_incidents_and_splits_a_list_that_is_too_long() {
    let list = "incident|52|#ops|triggered||full\nincident|53|#ops|triggered||slow\nok|incidents|2";
    let mut rig = Rig::alice("batch");
    rig.send("ACK #ops");
    rig.answers("incidents|#ops", list);
    assert!(rig.actions.is_empty());
    assert_eq!(rig.lines()[1], ":chat.irc NOTICE #ops :incident 53 in #ops, triggered: slow");
    rig.send("ACK #ops");
    rig.answers("incidents|#ops", list);
    rig.answers("acknowledge|52,53", "err|TOO_LONG|the line is too long");
    rig.answers("acknowledge|52", "ok|acknowledge|1");
    rig.answers("acknowledge|53", "ok|acknowledge|1");
    rig.answers("incidents|53|details", "ok|incidents|0");
    assert_eq!(rig.lines(), [52, 53].map(|id| format!(":chat.irc NOTICE #ops :alice acknowledged incident {id}")));
}

#[test]
fn maintenance_is_confirmed_with_the_hold_or_refused_with_the_reason() {
    let mut rig = Rig::alice("batch");
    rig.send("MAINTENANCE #ops 2h");
    rig.answers("maintenance|#ops|2h", "ok|maintenance|#ops");
    rig.answers(
        "oncall|#ops",
        "oncall|bob|1\noncall|cy|0\nhold|maintenance|2027-01-04T09:00:00.000Z\nok|oncall|#ops|-",
    );
    rig.send("MAINTENANCE #ops 2d");
    rig.answers("maintenance|#ops|2d", "err|FORBIDDEN|ask the owner");
    rig.send("ONCALL #ops");
    rig.answers("oncall|#ops", "ok|oncall|#ops|-");
    let expected = [
        ":chat.irc NOTICE #ops :pages are held until 2027-01-04 09:00 UTC; on call in #ops: bob, then cy",
        ":chat.irc 400 alice MAINTENANCE :ask the owner",
        ":chat.irc NOTICE #ops :nobody is on call in #ops",
    ];
    assert_eq!(rig.lines(), expected);
}
