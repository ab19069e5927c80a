//! Tests of the on-call commands, of the events of incidents, and of the bell.

use super::*;

const BELL: char = '\x07';

#[test]
fn commands_become_requests_and_are_confirmed_in_words() {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    let triggered = "trigger|52|new|2026-12-17T12:00:00.000Z";
    for (line, request, result, shown) in [
        ("/page @Bob: wake up", "trigger|#ops|bob||wake up", triggered, "you triggered incident 52 in #ops"),
        ("/ack 52 53", "acknowledge|52,53", "acknowledge|2", "you acknowledged 2 incidents"),
        ("/ack #lunch", "incidents|#lunch|details", "incidents|0", "no incident in #lunch is triggered"),
        ("/ack 52", "acknowledge|52", "acknowledge|1", "you acknowledged incident 52"),
        ("/ack 52 2h", "acknowledge|52|2h", "acknowledge|1", "you acknowledged incident 52"),
        ("/escalate 52", "escalate|52", "escalate|1", "you escalated incident 52"),
        ("/resolve 52", "resolve|52", "resolve|0", "incident 52 is already resolved"),
        ("/oncall", "oncall|#ops", "oncall|#ops|-", "nobody is on call in #ops"),
        ("/incidents", "incidents||details", "incidents|0", "no unresolved incidents"),
        ("/incidents #lunch", "incidents|#lunch|details", "incidents|0", "no unresolved incidents"),
        ("/override @bob 8h", "override|#ops|bob||8h", "override|#ops", "bob is on call in #ops for the next 8h"),
        ("/override bob off", "override|#ops|bob", "override|#ops", "removed the overrides of bob in #ops"),
    ] {
        assert_eq!(alice.types(&format!("{line}\r")), [request]);
        let text = alice.is_answered(OkLine::Later(result));
        assert!(text.contains(shown), "{line}: {text:?}");
        if shown.starts_with("you acknowledged") {
            assert_eq!(alice.types("").len(), 1, "the expiry is looked up");
            alice.is_answered(OkLine::Later("incidents|0"));
        }
    }
}

#[test]
fn an_incomplete_command_sends_nothing_and_says_what_is_missing() {
    let mut alice = TestUser::logged_in();
    alice.opens_chat("bob");
    for line in ["/page help", "/ack", "/oncall", "/override bob 8h"] {
        assert_eq!(alice.types(&format!("{line}\r")), [""; 0]);
        assert!(alice.console.text().contains("open a room first"), "{line}");
    }
    assert_eq!(alice.types("/page #Ops @bob help\r"), ["trigger|#ops|bob||help"]);
    alice.opens_ops();
    for line in
        ["/page", "/page @bob", "/ack 5x", "/ack 52 2h|x", "/resolve", "/resolve #ops", "/escalate", "/override bob"]
    {
        assert_eq!(alice.types(&format!("{line}\r")), [""; 0]);
        assert!(alice.console.text().contains("usage: /"), "{line}");
    }
    for line in ["/page @bob|x text", "/override bob|x 8h", "/page login|alice|secret"] {
        assert_eq!(alice.types(&format!("{line}\r")), [""; 0], "{line}");
    }
}

#[test]
fn only_a_page_for_this_account_rings_even_in_a_muted_room_that_is_not_open() {
    let mut alice = TestUser::logged_in();
    alice.sees_event("#ops", "notify|alice|nothing");
    assert!(alice.sees_event("#ops", "triggered|bob|52").contains("12:00 #ops: bob triggered incident 52\n"));
    alice.receives_in_room("#ops", 52, "disk 3\u{2028}is full");
    for (event, shown, rings) in [
        ("paged|bob|52", "incident 52 paged bob\n", false),
        ("paged|alice|52", "incident 52 paged you: disk 3; /ack 52 acknowledges it\n", true),
        ("paged|@all|53", "incident 53 paged @all; /ack 53 acknowledges it\n", true),
        (
            "page_result|alice|52|failed|it timed out",
            "#ops: incident 52: the page to you failed: it timed out; tell the operator",
            false,
        ),
        ("acknowledged|alice|52", "you acknowledged incident 52\n", false),
        ("expired|alice|52", "the acknowledgement of incident 52 by you expired\n", false),
        ("escalated|bob|52", "bob escalated incident 52\n", false),
        ("resolved|bob|52", "bob resolved incident 52\n", false),
        ("oncall|bob|", "bob changed the on-call schedule\n", false),
    ] {
        let text = alice.sees_event("#ops", event);
        assert!(text.contains(shown) && text.contains(BELL) == rings, "{event}: {text:?}");
    }
}

#[test]
fn a_storm_tells_the_disks_of_one_host_apart_and_its_page_lists_only_ten_incidents() {
    let mut alice = TestUser::logged_in();
    alice.sees_event("#ops", "triggered|bob|1");
    alice.receives_in_room("#ops", 1, "FIRING DiskFull (instance=db1, job=node, mountpoint=/var)");
    let text = String::from_iter((1..=200).map(|id| alice.sees_event("#ops", &format!("paged|alice|{id}"))));
    assert!(text.contains("incident 1 paged you: DiskFull (/var, db1);"), "{text}");
    assert_eq!([text.matches("acknowledges it").count(), text.matches("more incidents paged you").count()], [10, 1]);
    alice.sees_event("#ops", "severity|bob|201|critical|4");
    assert!(alice.sees_event("#ops", "paged|alice|201").contains("incident 201 paged you"));
}

#[test]
fn a_history_shows_old_events_below_their_message_without_the_bell() {
    let history = [
        "event|#ops|2026-12-17T12:00:00.000Z|triggered|bob|52",
        "event|#ops|2026-12-18T01:00:00.000Z|paged|alice|52",
        "event|#ops|2026-12-18T01:00:00.000Z|page_result|alice|52|unreachable|no device",
        "past|52|bob|#ops|2026-12-17T12:00:00.000Z|full",
    ];
    let events = "      12:00 bob triggered incident 52\n      2026-12-18 01:00 incident 52 paged you\n      \
                  2026-12-18 01:00 incident 52: there is no way to reach you: no device\n";
    let mut alice = TestUser::logged_in();
    alice.types("/history #ops\r");
    let text = alice.receives_reply(&history, OkLine::History { count: 1 });
    assert!(text.contains(&format!("bob to #ops: full (52)\n{events}")) && !text.contains(BELL), "{text:?}");
}

#[test]
fn a_room_opens_with_one_line_for_each_incident() {
    let history = [
        "event|#ops|2026-12-17T12:00:00.000Z|triggered|bob|52",
        "event|#ops|2026-12-17T12:00:01.000Z|paged|alice|52",
        "event|#ops|2026-12-17T12:09:00.000Z|resolved|bob|52",
        "past|52|bob|#ops|2026-12-17T12:00:00.000Z|FIRING Disk: full; 94 % (a=b) http://p.example\u{2028}all: c=d",
        "past|60|bob|#ops|2026-12-17T12:09:00.000Z|RESOLVED Disk: full; 94 % (a=b) http://p.example\u{2028}all: c=d",
    ];
    let card =
        ["card|52|#ops|bob|2026-12-17T12:00:00.000Z|critical|4|1|", "alert|firing|critical|Disk|Disk: full (db1)"];
    for (cards, title) in [(&card[..], "[critical] Disk: full (db1)"), (&[], "Disk: full")] {
        let mut alice = TestUser::logged_in();
        let opening = alice.types("/to #ops\r");
        alice.receives_reply(&history, OkLine::History { count: 2 });
        assert_eq!(alice.types(""), ["incidents|52|cards"]);
        for _ in &opening[1..] {
            alice.is_answered(OkLine::Later("other"));
        }
        let text = alice.receives_reply(cards, OkLine::Later("incidents|1"));
        let lines =
            format!("12:00 * bob triggered incident 52: {title}; resolved by bob\n12:09 bob: recovered: Disk: full\n");
        assert!(text.contains(&lines) && !text.contains(BELL), "{text:?}");
    }
}

#[test]
fn the_failure_of_a_combined_page_is_said_once() {
    let mut alice = TestUser::logged_in();
    let text =
        [52, 53].map(|id| alice.sees_event("#ops", &format!("page_result|alice|{id}|unreachable|no phone"))).concat();
    assert_eq!(text.matches("no phone; /phone sets up your phone").count(), 1, "{text:?}");
}

#[test]
fn a_page_that_was_missed_during_a_failover_rings_afterwards() {
    let mut alice = TestUser::logged_in();
    for (listed, rings) in [
        ("incident|52|#ops|triggered|alice|full", true),
        ("incident|52|#ops|triggered|bob|full", false),
        ("incident|52|#ops|acknowledged|alice|full", false),
    ] {
        alice.receives(&Event::Connected { replica: 2, server: "a:2".to_owned(), again: true });
        assert_eq!(alice.types(""), ["incidents||details"]);
        let text = alice.receives_reply(&[listed], OkLine::Later("incidents|1"));
        assert_eq!(
            [text.contains(BELL), text.contains("incident 52 is waiting for you: full")],
            [rings; 2],
            "{text:?}"
        );
    }
}

#[test]
fn the_commands_have_help_and_completion() {
    let mut alice = TestUser::logged_in();
    alice.types("/help\r");
    assert!(alice.console.text().contains("/help oncall explains /page /ack /escalate"));
    alice.types("/help oncall\r");
    assert!(alice.console.text().contains("  /escalate ID [NAME]   page the next person now, or NAME\n"));
    alice.types("/inc");
    alice.types("\t");
    assert_eq!(alice.types("\r"), ["incidents||details"]);
}

const ACKNOWLEDGED: [&str; 6] = [
    "incident|52|#ops|acknowledged|alice|full",
    "incident_details|52|2026-12-17T13:00:00.000Z|bob|failed|it timed out",
    "incident|53|#ops|acknowledged|bob|slow",
    "incident_details|53|-|||",
    "incident|54|#ops|acknowledged|bob|down",
    "incident_details|54|-|||",
];

#[test]
fn the_expiries_of_acknowledgements_are_looked_up_together() {
    let mut alice = TestUser::logged_in();
    alice.types("/ack 52\r");
    alice.is_answered(OkLine::Later("acknowledge|1"));
    alice.sees_event("#ops", "acknowledged|bob|53");
    alice.sees_event("#ops", "acknowledged|bob|54");
    for (request, shown) in [
        ("incidents|52|details", "incident 52 stays acknowledged until Thu 2026-12-17 13:00\n"),
        ("incidents||details", "incidents 53, 54 stay acknowledged until resolved\n"),
    ] {
        assert_eq!(alice.types(""), [request]);
        let text = alice.receives_reply(&ACKNOWLEDGED, OkLine::Later("incidents|3"));
        assert!(text.contains(shown) && text.matches("until").count() == 1, "{text:?}");
    }
}

#[test]
fn the_list_has_details() {
    let mut alice = TestUser::logged_in();
    alice.types("/incidents\r");
    let text = alice.receives_reply(&ACKNOWLEDGED, OkLine::Later("incidents|3"));
    let details = "full; the page to bob failed: it timed out; stays acknowledged until Thu 2026-12-17 13:00\n";
    assert!(text.contains(details), "{text:?}");
}

#[test]
fn a_phone_is_added_and_tested_and_its_key_stays_out_of_the_history() {
    let mut alice = TestUser::logged_in();
    for (line, request, result, shown) in [
        ("/phone", "contact", "contact|0", "you have no phone"),
        ("/phone pushover uKey", "contact|pushover|uKey", "contact|pushover", "your key is saved"),
        ("/phone test ntfy", "contact|test|ntfy", "contact|test|ntfy|failed|no quota", "failed: no quota"),
        ("/phone remove ntfy", "contact|remove|ntfy", "contact|remove|ntfy", "no more pages through ntfy"),
    ] {
        assert_eq!(alice.types(&format!("{line}\r")), [request]);
        let text = alice.is_answered(OkLine::Later(result));
        assert!(text.contains(shown), "{line}: {text:?}");
        assert_eq!([line, request].map(crate::client::passwords::holds_no_password), [false; 2]);
    }
}

#[test]
fn a_page_goes_out_unasked_if_somebody_is_on_call_or_the_user_quits() {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    assert_eq!(alice.types("/page db is OFF | full\r"), ["oncall|#ops"]);
    alice.receives_reply(&["oncall|bob|0"], OkLine::Later("oncall|#ops|-"));
    assert_eq!(alice.types(""), ["trigger|#ops|||db is OFF | full"]);
    alice.types("/page help\r");
    assert!(alice.types("/quit\r").contains(&"trigger|#ops|||help".to_owned()));
}

#[test]
fn a_page_goes_to_the_room_that_it_names_or_to_nobody() {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    assert_eq!(alice.types("/page #Lunch: @bob help\r"), ["trigger|#lunch|bob||help"]);
    alice.is_answered(OkLine::Later("trigger|52|new|2026-12-17T12:00:00.000Z"));
    assert_eq!(alice.types("/page #sales help\r"), ["oncall|#sales"]);
    assert!(alice.is_answered(chat::Reply::err(ErrCode::NotAMember)).contains("nobody was paged"));
    assert_eq!(alice.types("/page #4711 is down\r"), ["oncall|#4711"]);
    assert!(alice.is_answered(chat::Reply::err(ErrCode::NoSuchRoom)).contains("#4711 is none of your rooms"));
    assert_eq!(alice.types("\r"), [""; 0]);
    alice.types("/page #4711 is down\r");
    alice.is_answered(chat::Reply::err(ErrCode::NoSuchRoom));
    assert_eq!(alice.types("y\r"), ["oncall|#ops"]);
    alice.receives_reply(&["oncall|bob|0"], OkLine::Later("oncall|#ops|-"));
    assert_eq!(alice.types(""), ["trigger|#ops|||#4711 is down"]);
}

#[test]
fn a_page_to_a_room_without_a_rotation_offers_those_with_one() {
    for (answer, sent) in
        [("1", &["trigger|#ops|||help"][..]), ("y", &["trigger|#lunch|||help"]), ("", &[]), ("2", &[])]
    {
        let mut alice = TestUser::logged_in();
        alice.receives_in_room("#ops", 7, "hello");
        assert_eq!(alice.types("/page #lunch help\r"), ["oncall|#lunch"]);
        alice.receives_reply(&["rotation||||5m|0"], OkLine::Later("oncall|#lunch|-"));
        assert_eq!(alice.types(""), ["oncall|#ops"]);
        assert!(
            alice.receives_reply(&["oncall|bob|0"], OkLine::Later("oncall|#ops|-")).contains("1  #ops: bob is on call")
        );
        assert_eq!(alice.types(&format!("{answer}\r")), sent);
    }
}

#[test]
fn only_a_tested_topic_needs_a_confirmation_to_be_replaced() {
    let time = "2027-01-02T10:00:00.000Z";
    for (tested, answer, is_replaced) in [("", "", true), (time, "y\r", true), (time, "\r", false)] {
        let mut alice = TestUser::logged_in();
        assert_eq!(alice.types("/phone ntfy\r"), ["contact"]);
        alice.receives_reply(&[&format!("contact|ntfy|active|{tested}|plainsong-1")], OkLine::Later("contact|1"));
        assert_eq!(alice.types(answer), Vec::from_iter(is_replaced.then_some("contact|ntfy")));
        assert!(
            !is_replaced
                || alice.is_answered(OkLine::Later("contact|ntfy|plainsong-2")).contains("secret topic plainsong-2")
        );
    }
}

#[test]
fn a_second_doubtful_page_does_not_replace_the_question_about_the_first() {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    alice.types("/page #4711 is down\r");
    alice.types("/page #4712 is down\r");
    alice.is_answered(chat::Reply::err(ErrCode::NoSuchRoom));
    let text = alice.is_answered(chat::Reply::err(ErrCode::NoSuchRoom));
    assert!(text.contains("not sent, because another question is open: /page #4712 is down"), "{text:?}");
}
