//! The grammar of requests: examples, and random lines.

use proptest::prelude::*;

use super::*;
use crate::limits::{ERASE_IDS_MAX, TOPIC_BYTES_MAX};

/// The request of a logged-in connection.
fn read(line: &str) -> Result<Request, Refusal> {
    parse(line, true).request
}

fn refuses(code: ErrCode, lines: &[&str]) {
    for line in lines {
        assert_eq!(read(line).map_err(|refusal| refusal.code), Err(code), "{line}");
    }
}

#[test]
fn every_form_of_every_request_is_read() {
    for (line, request) in [
        ("0", "List { pattern: None, after: None }"),
        ("LIST|^a|b$", r#"List { pattern: Some(Pattern("^a|b$")), after: None }"#),
        ("0|>Bob", r#"List { pattern: None, after: Some("bob") }"#),
        ("0|>bob|", r#"List { pattern: None, after: Some("bob") }"#),
        ("0|>bob|x|y", r#"List { pattern: Some(Pattern("x|y")), after: Some("bob") }"#),
        ("0|[>]", r#"List { pattern: Some(Pattern("[>]")), after: None }"#),
        ("1|Bob", r#"Create { name: "bob", password: None }"#),
        ("1|bob|", r#"Create { name: "bob", password: None }"#),
        ("Create|bob|hunter2", r#"Create { name: "bob", password: Some(Password(…)) }"#),
        ("2|Bob", r#"Login { name: "bob", password: None }"#),
        ("Login|bob|hunter2", r#"Login { name: "bob", password: Some(Password(…)) }"#),
        ("2|bob|ticket-1", r#"Login { name: "bob", password: Some(Password(…)) }"#),
        ("3", "Logout"),
        ("Logout|", "Logout"),
        ("4", "Delete"),
        ("5|ALICE|a|b\tc|", r#"Send { to: "alice", text: "a|b\tc|" }"#),
        ("Send|#Ops| ", r##"Send { to: "#ops", text: " " }"##),
        ("6|", "Deliver { limit: None }"),
        ("DELIVER|1000000000", "Deliver { limit: Some(1000000000) }"),
        ("7", "History { with: None, page: Before(Id(MessageId(18446744073709551615))), limit: 20 }"),
        ("7|||", "History { with: None, page: Before(Id(MessageId(18446744073709551615))), limit: 20 }"),
        ("7|||50", "History { with: None, page: Before(Id(MessageId(18446744073709551615))), limit: 50 }"),
        ("7|Bob|120|1000", r#"History { with: Some("bob"), page: Before(Id(MessageId(120))), limit: 1000 }"#),
        ("7||>0|", "History { with: None, page: After(Id(MessageId(0))), limit: 20 }"),
        (
            "7|#ops|>2026-01-02T03:04:05.678Z",
            r##"History { with: Some("#ops"), page: After(Time(Millis(1767323045678))), limit: 20 }"##,
        ),
        ("Erase|9,007,9", "Erase { ids: MessageIds([MessageId(7), MessageId(9)]) }"),
        ("9|000", "Manual"),
        ("Ack|9223372036854775807", "Ack { id: MessageId(9223372036854775807) }"),
        ("10|", "Who { pattern: None }"),
        ("WHO|>a|b$", r#"Who { pattern: Some(Pattern(">a|b$")) }"#),
        ("11", "Status"),
        ("12", "Ping { text: None }"),
        ("ping|a|b|", r#"Ping { text: Some("a|b|") }"#),
        ("Passwd|pass word", "Passwd { new: Password(…) }"),
        ("JOIN|#Ops|", r##"Change(Room(RoomRequest { room: "#ops", change: Join(None) }))"##),
        ("14|#ops|Bob", r##"Change(Room(RoomRequest { room: "#ops", change: Join(Some("bob")) }))"##),
        ("15|#ops", r##"Change(Room(RoomRequest { room: "#ops", change: Leave(None) }))"##),
        ("leave|#ops|Bob", r##"Change(Room(RoomRequest { room: "#ops", change: Leave(Some("bob")) }))"##),
        ("16|>#Ops|x|y", r##"Rooms { pattern: Some(Pattern("x|y")), after: Some("#ops") }"##),
        ("rooms", "Rooms { pattern: None, after: None }"),
        ("17|#ops|", r##"Members { room: "#ops", after: None }"##),
        ("members|#ops|>Bob", r##"Members { room: "#ops", after: Some("bob") }"##),
        ("18", "Chats { after: None, limit: 100, counts_top_level: false }"),
        ("chats|1000", "Chats { after: None, limit: 1000, counts_top_level: false }"),
        ("18|>#Ops|7", r##"Chats { after: Some("#ops"), limit: 7, counts_top_level: false }"##),
        ("chats|>Bob", r#"Chats { after: Some("bob"), limit: 100, counts_top_level: false }"#),
        ("19|#Ops|007", r##"Read { chat: "#ops", up_to: Id(MessageId(7)) }"##),
        ("read|bob|2026-01-02T03:04:05.678Z", r#"Read { chat: "bob", up_to: Time(Millis(1767323045678)) }"#),
        ("SET|#ops|Topic|a|b", r##"Change(Room(RoomRequest { room: "#ops", change: Topic(Some("a|b")) }))"##),
        ("20|#ops|topic|", r##"Change(Room(RoomRequest { room: "#ops", change: Topic(None) }))"##),
        ("20|#ops|access|closed", r##"Change(Room(RoomRequest { room: "#ops", change: Open(false) }))"##),
        ("20|#ops|owner|Bob", r##"Change(Room(RoomRequest { room: "#ops", change: Owner("bob") }))"##),
        ("END|#Ops", r##"Change(Room(RoomRequest { room: "#ops", change: End }))"##),
        ("22|", "Ticket { ends: false }"),
        ("Ticket|end", "Ticket { ends: true }"),
        (&format!("22|end|Bob|{}", "0f".repeat(32)), r#"Revoke { name: "bob", ticket: TicketHash(…) }"#),
        ("23|61|a|b", r#"Change(Message(MessageRequest { id: MessageId(61), change: Edit("a|b") }))"#),
        ("React|61|👀", r#"Change(Message(MessageRequest { id: MessageId(61), change: React(Reaction("👀")) }))"#),
        ("25|61|👀", r#"Change(Message(MessageRequest { id: MessageId(61), change: Unreact(Reaction("👀")) }))"#),
        ("unsend|61", "Change(Message(MessageRequest { id: MessageId(61), change: Unsend }))"),
        ("20|#ops|owner|*", r##"Change(Room(RoomRequest { room: "#ops", change: Offer }))"##),
        ("reply|61|yes", r#"Reply { id: MessageId(61), text: "yes", is_broadcast: false }"#),
        ("28|", "Levels"),
        ("notify|#Ops", r##"RoomLevels("#ops")"##),
        ("notify|#Ops|Default", r##"Change(Choice(ChoiceRequest { about: "#ops", action: Level(None) }))"##),
        ("28|Bob|nothing", r#"Change(Choice(ChoiceRequest { about: "bob", action: Level(Some(Nothing)) }))"#),
        ("29", "Blocked"),
        ("block|Bob", r#"Change(Choice(ChoiceRequest { about: "bob", action: Block(true) }))"#),
        ("30|bob", r#"Change(Choice(ChoiceRequest { about: "bob", action: Block(false) }))"#),
        ("set|#ops|notify|all", r##"Change(Room(RoomRequest { room: "#ops", change: Notify(All) }))"##),
        ("HELP|", "Help"),
        ("quit", "Quit"),
    ] {
        assert_eq!(read(line).map(|request| format!("{request:?}")).as_deref(), Ok(request), "{line}");
    }
    for (line, password) in [("1|bob|a|b", "a|b"), ("2|bob||", "|"), ("13||", "|")] {
        let Ok(
            Request::Create { password: Some(given), .. }
            | Request::Login { password: Some(given), .. }
            | Request::Passwd { new: given },
        ) = read(line)
        else {
            panic!("{line}")
        };
        assert_eq!(given.as_str(), password, "{line}: it takes the rest of the line");
    }
}

#[rustfmt::skip]
const BAD_REQUESTS: &[&str] = &[
    "", "|", "-1", "05", "00", " 3", "3 ", "23", "lis", "lists", "frob|x", "GET / HTTP/1.1", "５|alice|hi",
    "1", "1|", "1||", "1|bob|ticket-1", "2", "2||", "3|x", "3||", "4|x", "5", "5|", "5|alice", "5|alice|", "5||",
    "6|0", "6|-1", "6|+1", "6|x", "6|1|", "6| 1", "6|1000000001", "6|4294967296", "6|99999999999999999999",
    "7|bob|>", "7|bob|x", "7|bob|-1", "7|bob|>>1", "7|bob|> 1", "7|bob|9223372036854775808", "7|bob|1|0",
    "7|bob|1|1001", "7|bob|1|+1", "7|bob|1|20|", "7|bob|1|20|x", "7|bob|1||", "7|bob||x", "7|a b|x",
    "8", "8|", "8|x", "8|1,", "8|,1", "8|1,,2", "8|1, 2", "8|1|2", "8|-1", "8|1-2", "8|9223372036854775808",
    "9", "9|", "9|x", "9|-1", "9|1|", "9|1,2", "9|9223372036854775808", "11|x", "13", "13|", "13|ticket-",
    "14", "14|", "14||bob", "14|#ops|bob|x", "15", "17", "17||>bob", "17|#ops|bob", "17|#ops|>bob|x",
    "18|0", "18|1001", "18|x", "18|1|", "19", "19|bob", "19|bob|", "19|bob|x", "19|bob|1|2", "20", "20|#ops",
    "20|#ops|topic", "20|#ops|colour|red", "20|#ops|access|", "20|ops|access|shut", "21", "21|", "22|END",
    "22|end|", "22|end|bob", "22|end|bob|", "22|end|bob|0f", "22|x", "help|x", "quit|x",
];

#[rustfmt::skip]
const BAD_NAMES: &[&str] = &[
    "0|>", "0|>#x|a", "1||pw", "1|a b", "1|#a", "1|a>b", "1|a,b", "1|~a", "1|аb", "1|a b|ticket-1", "2||pw", "2|#a",
    "5||hi", "5|a b|\0", "7|a b", "7|#", "7|@a", "7|>5", "7|>5|1|1", "14|ops", "14|#", "14|#ops|#bob", "14|#a b",
    "15|ops", "16|>ops", "17|ops", "17|#ops|>", "17|#ops|>#a", "19||1", "19|#|1", "19|a b|1", "20|ops|topic|x",
    "20|ops|topic|\0", "20|#ops|owner|#a", "20|#ops|owner|", "21|ops", "21|#ops|x",
];

#[test]
fn malformed_requests_are_refused_by_the_parser() {
    refuses(ErrCode::BadRequest, BAD_REQUESTS);
    refuses(ErrCode::BadName, BAD_NAMES);
    let topic = format!("20|#ops|topic|{}", "x".repeat(TOPIC_BYTES_MAX));
    assert!(read(&topic).is_ok());
    refuses(ErrCode::BadText, &["5|alice|\u{1b}[2J", "12|\u{7}", "20|#ops|topic|\0", &format!("{topic}x")]);
    let regex = "a".repeat(crate::limits::PATTERN_BYTES_MAX + 1);
    refuses(ErrCode::BadRegex, &[&format!("0|{regex}"), &format!("10|{regex}"), &format!("16|{regex}")]);
    let ids = vec!["7"; ERASE_IDS_MAX].join(",");
    assert!(read(&format!("8|{ids}")).is_ok());
    refuses(ErrCode::BadRequest, &[&format!("8|{ids},7")]);
}

#[test]
fn ops_have_the_kind_that_the_protocol_promises() {
    let token = LinkToken::from_bits(1);
    let token = token.as_str();
    let reads = format!(
        "list history who status ping rooms members|#a chats find|x notify notify|#a block oncall|#a shifts|#a incidents heartbeat|#a \
         heartbeat|#a| people whois|a profile pins|#a mentions|1 thread|1|>0|5 threads|1,2 admin|Links link|{token} help \
         groups traits|a admin|newcomers|>a activity activity|9|5|new toplevel|#a|>1 threads|1|details chats|5|toplevel \
         versions|a,#b device absence absence|of|a absence|preview||1h schedule schedule|#a schedule|#a|past|2027-01-01|2027-01-02"
    );
    let keyed = "send|a|x erase|1 ack|1 join|#a leave|#a set|#a|topic|x set|#a|escalate|5m end|#a edit|1|x react|1|x unreact|1|x \
                 reply|1|x notify|#a|all block|a unblock|a unsend|1 override|#a|a maintenance|#a|0 trigger|#a|||x acknowledge|1 escalate|1 \
                 resolve|1 heartbeat|#a|job profile|name| pin|1 unpin|1 admin|revoke|1 admin|suspend|a admin|resume|a \
                 admin|erase|1 admin|owner|#a|a integration|#a|create|page|a integration|#a|revoke|1 follow|1 unfollow|1 \
                 seen|1,2 broadcast|1|x absence||1h absence|remove|1 swap|#a|a||1h|b||2h schedule|key|remove";
    let unkeyed = format!(
        "create|a login|a logout delete deliver ack|0 ack|00 passwd|x push push|end admin|invite|1d|1 admin|Reset|a \
         admin|welcome|a link|{token}|accept redeem|{token}|a|x contact|ntfy contact|test|push schedule|key \
         device|remove|1 device|label|a quit"
    );
    for (kind, lines) in [
        (OpKind::Read, reads.as_str()),
        (OpKind::Keyed, keyed),
        (OpKind::Repeatable, "read|a|1 skim|#a|1 ticket ticket|end"),
        (OpKind::Unkeyed, unkeyed.as_str()),
    ] {
        for line in lines.split(' ') {
            let (word, args) = split_field(line).unwrap_or((line, ""));
            assert_eq!(classify(word, args).expect(line).1, kind, "{line}");
            let request = parse(line, true).request;
            assert_eq!(request.expect(line).carries_key(), kind == OpKind::Keyed, "{line}");
        }
    }
}

#[test]
fn request_keys_are_parsed_and_validated() {
    let k1 = Some(Key::new("k1").expect("a key"));
    for (line, key, code) in [
        ("@k1|3", k1.clone(), None),
        ("@k1|HELP|", k1.clone(), None),
        ("@k1|", k1.clone(), Some(ErrCode::BadRequest)),
        ("@k1|@k2|3", k1.clone(), Some(ErrCode::BadRequest)),
        ("@k1|9|x", k1.clone(), Some(ErrCode::BadRequest)),
        ("@k1", None, Some(ErrCode::BadRequest)),
        ("@|3", None, Some(ErrCode::BadRequest)),
        ("@a b|3", None, Some(ErrCode::BadRequest)),
        ("@a\u{7}|3", None, Some(ErrCode::BadRequest)),
        ("3", None, None),
    ] {
        let parsed = parse(line, true);
        assert_eq!((&parsed.key, super::key(line)), (&key, key.clone()), "{line}");
        assert_eq!(parsed.request.map_err(|refusal| refusal.code).err(), code, "{line}");
    }
    assert_eq!(key(&format!("@{}|3", "k".repeat(65))), None);
}

#[test]
fn without_a_login_most_requests_are_refused_after_their_syntax_and_before_their_fields() {
    let revocation = format!("22|end|a|{}", "0".repeat(64));
    for line in ["0", "1|a", "2|a", "9|0", "9|000", "10", "11", "12", &revocation, "help", "quit"] {
        assert_eq!(parse(line, false), parse(line, true), "{line}");
    }
    let lines = "3 4 5|a|b 5|#|b 6 7 8|1 9|1 13|x 14|#a 14|a 15|#a 16 17|#a 18 19|a|1 20|#a|topic| 21|#a 22";
    for line in lines.split(' ') {
        let refusal = parse(line, false).request.expect_err(line);
        assert_eq!(refusal.code, ErrCode::NotLoggedIn, "{line}");
    }
    assert_eq!(parse("5|a", false), parse("5|a", true));
}

#[test]
fn each_op_has_valid_examples() {
    for (_, op) in OPS {
        assert!(!op.examples.is_empty(), "{}", op.name);
        for line in op.examples {
            let parsed = parse(line, true);
            assert_eq!((parsed.op.to_string().as_str(), parsed.request.err()), (op.name, None), "{line}");
        }
    }
}

#[test]
fn help_lists_exactly_what_is_served() {
    let lines: Vec<String> = help_lines().collect();
    let numbers: Vec<&str> = lines.iter().map(|line| line.split('|').next().expect("a word")).collect();
    let served: Vec<String> =
        (0..OPS.len() - 2).map(|number| number.to_string()).chain(["help".into(), "quit".into()]).collect();
    assert_eq!(numbers, served);
    for line in lines {
        let mut words = line.splitn(3, '|');
        let name = words.nth(1);
        let help = words.next().expect("a line of help");
        assert!(help.starts_with(name.expect("a name")) && help.contains(": "), "{line}");
        assert_eq!(name.map(str::to_lowercase).as_deref(), name);
        assert!(
            !crate::grammar::control::has_control(&line) && line.len() < crate::limits::HUMAN_TEXT_BYTES_MAX,
            "{line}"
        );
    }
}

#[test]
fn a_refusal_shows_the_usage_and_echoes_nothing_that_could_harm_a_terminal() {
    for (line, text) in [
        ("\u{1b}]0;x\u{7}", r"no such op: '\u{1b}]0;x\u{7}'; 'help' lists all requests"),
        ("hello bob", "no such op: 'hello bob'; 'help' lists all requests"),
        ("send bob hi", "a '|' separates the fields, not a space: send|name|text or send|#room|text"),
        ("5\tbob hi", "a '|' separates the fields, not a space: send|name|text or send|#room|text"),
        ("@k|LOGIN bob hunter2", "a '|' separates the fields, not a space: login|name or login|name|password"),
        ("quit now", "a '|' separates the fields, not a space: quit"),
    ] {
        assert_eq!(read(line).expect_err(line).text, text, "{line}");
    }
}

#[test]
fn a_usage_error_names_the_mistake_and_then_the_remedy() {
    let settings = "use one of: topic, topic_by, access, notify, inherit, owner, rotation, then, escalate, ack_timeout, hours, hours_for, callers";
    for (line, mistake, remedy) in [
        ("set|#ops|x|y", "unknown setting 'x'", settings),
        ("set|#ops|X", "unknown setting 'X'", settings),
        ("set|#ops||y", "missing setting", settings),
        ("set|#ops|access|shut", "unknown value 'shut'", "use one of: open, closed"),
        ("profile|\u{1b}|y", r"unknown setting '\u{1b}'", "use one of: name, pause, quiet, status"),
        ("send", "missing recipient", "usage: send|name|text or send|#room|text"),
        ("send|bob", "missing text", "usage: send|name|text or send|#room|text"),
        ("13|", "missing password", "usage: passwd|new"),
        ("notify|bob", "missing level", "usage: notify|name|level or notify|#room|level or notify|#room or notify"),
        ("resolve|#ops", "missing deduplication key", "usage: resolve|id[,id...] or resolve|#room|dedup"),
        ("pin|last", "'last' is not an id", "usage: pin|id"),
        (
            "chats|0",
            "'0' is not a number from 1 to 1000",
            "usage: chats or chats|n or chats|>after|n or chats|n|toplevel",
        ),
        ("quit|now", "too many arguments", "usage: quit"),
    ] {
        assert_eq!(read(line), Err(Refusal::bad_request(format!("{mistake}; {remedy}"))), "{line}");
    }
}

#[test]
fn every_op_that_needs_arguments_names_the_first_one() {
    for (_, op) in OPS {
        assert!(op.forms().starts_with(op.name), "{}", op.name);
        if let Err(Refusal { code, text }) = read(op.name) {
            assert!(code == ErrCode::BadRequest && text.starts_with("missing "), "{}: {text}", op.name);
        }
    }
}

#[test]
fn a_usage_error_quotes_no_secret() {
    for line in [
        "ticket|hunter2",
        "ticket|end|bob|hunter2",
        "redeem|hunter2",
        "contact|hunter2",
        "contact|pushover|hunter2",
        "contact|test|hunter2",
        "push|hunter2",
        "push|a|hunter2",
        "delete|hunter2",
    ] {
        assert!(!read(line).expect_err(line).text.contains("hunter2"), "{line}");
    }
}

proptest! {
    #[test]
    fn any_line_is_answered(
        line in "(@[a-z |]{0,3}\\|)?([0-9]{1,2}|list|send|ack|erase)?(\\|[>a-z0-9,|\\PC]{0,8}){0,3}",
        other in any::<String>(),
    ) {
        for line in [line, other] {
let stranger = parse(&line, false);
let account = parse(&line, true);
            let refused = stranger.request.as_ref().err().map(|refusal| refusal.code);
            prop_assert!(stranger == account || refused == Some(ErrCode::NotLoggedIn), "{:?}", stranger);
            if let Err(refusal) = account.request {
                let codes = [ErrCode::BadRequest, ErrCode::BadName, ErrCode::BadText, ErrCode::BadRegex];
                prop_assert!(codes.contains(&refusal.code) && !refusal.text.is_empty(), "{:?}", refusal);
            }
        }
    }
}

#[test]
fn a_change_concerns_only_the_accounts_and_rooms_that_it_names() {
    for (line, named) in [
        ("ann#1|29|bob", Some("bob")),
        ("ann#1|37|9|bob", Some("bob")),
        ("ann#1|59|9", None),
        ("ann#1|62|9", None),
        ("ann#1|63|#ops|9", Some("#ops")),
        ("ann#1|monitor||||38|#ops|k", Some("#ops")),
    ] {
        let Some(crate::Command::Change { change, .. }) = crate::Command::parse(line) else { panic!("{line}") };
        for name in ["bob", "cyd", "#ops"] {
            assert_eq!(change.concerns(&Name::from_stored(name)), named == Some(name), "{line}: {name}");
        }
    }
}

#[test]
fn a_refused_subscription_blames_the_ticket_only_if_it_is_forbidden() {
    let line = format!("ann#1|31|{:064}|end", 1);
    let Some(crate::Command::Change { change, .. }) = crate::Command::parse(&line) else { panic!("a change") };
    assert!(change.refusal(ErrCode::Forbidden).text.contains("ticket"));
    assert_eq!(change.refusal(ErrCode::NotLoggedIn), Refusal::of(ErrCode::NotLoggedIn));
}
