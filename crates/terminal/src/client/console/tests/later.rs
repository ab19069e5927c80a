//! Tests of `/star`, `/later` and `/remind`, and of the chat with `@pager`.

use super::*;

const SAVED: &str = "past|9|bob|#ops|2026-12-17T12:00:00.000Z|rotate the keys";

#[test]
fn commands_become_requests() {
    let mut alice = TestUser::logged_in();
    assert_eq!(alice.types("/star\r"), ["star"]);
    alice.receives_reply(&[], OkLine::Stars { count: 0 });
    alice.opens_ops();
    alice.receives_in_room("#ops", 60, "older");
    alice.receives_in_room("#ops", 61, "newer");
    for (line, requests) in [
        ("/star", &["star|#ops"][..]),
        ("/star off", &["star|#ops|off"]),
        ("/star @Bob off", &["star|bob|off"]),
        ("/star @pager", &["star|@pager"]),
        ("/star a b", &[]),
        ("/later", &["later"]),
        ("/later ^2", &["later|60"]),
        ("/later 2h", &["later|61|2h"]),
        ("/later 9 1h30m", &["later|9|90m"]),
        ("/later 9 done", &["later|9|done"]),
        ("/later 9 off", &[]),
        ("/remind soon call", &[]),
        ("/remind 2h", &[]),
    ] {
        assert_eq!(alice.types(&format!("{line}\r")), requests, "{line}");
    }
}

#[test]
fn a_change_of_a_star_is_followed_by_the_list() {
    let mut alice = TestUser::logged_in();
    alice.types("/star #ops\r");
    alice.is_answered(OkLine::Star);
    assert_eq!(alice.types(""), ["star"]);
    let shown = alice.receives_reply(&["star|bob", "star|#ops"], OkLine::Stars { count: 2 });
    assert!(shown.contains("starred: bob, #ops (3 unread)\n"), "{shown:?}");
}

#[test]
fn remind_saves_a_note_to_oneself() {
    let mut alice = TestUser::logged_in();
    assert_eq!(alice.types("/remind 2h call the bank\r"), ["send|alice|call the bank"]);
    alice.is_answered(OkLine::Sent { to: "alice", id: MessageId(70), online: true, time: noon() });
    assert_eq!(alice.types(""), ["later|70|2h"]);
    assert!(alice.receives_reply(&[], OkLine::Save).contains("alice: call the bank\n"));
}

#[test]
fn the_list_and_a_reminder_quote_the_saved_message() {
    let mut alice = TestUser::logged_in();
    let [from, to, text] = ["@pager", "alice", "Reminder: /#ops/9"].map(str::to_owned);
    alice.receives(&Event::Message(Message { id: MessageId(80), from, to, time: noon(), text }));
    assert_eq!(alice.types(""), ["history|#ops|10|1"]);
    assert!(alice.receives_reply(&[SAVED], OkLine::History { count: 1 }).contains("> bob: rotate the keys\n"));

    alice.types("/later\r");
    alice.receives_reply(&["later|9|#ops|2026-12-18T09:00:00.000Z"], OkLine::Saved { count: 1 });
    assert_eq!(alice.types(""), ["history|#ops|10|1"]);
    let shown = alice.receives_reply(&[SAVED], OkLine::History { count: 1 });
    assert!(shown.contains("9 in #ops, reminder Fri 2026-12-18 09:00 > bob: rotate the keys\n"), "{shown:?}");
}

#[test]
fn the_chat_with_the_pager_opens_with_its_quotes_in_place() {
    let mut alice = TestUser::logged_in();
    assert_eq!(alice.types("/to @pager\r"), ["history|@pager||8"]);
    let history = [
        "past|80|@pager|alice|2026-12-17T12:00:00.000Z|Reminder: /#ops/9",
        "past|81|@pager|alice|2026-12-17T12:00:00.000Z|other",
    ];
    alice.receives_reply(&history, OkLine::History { count: 2 });
    assert_eq!(alice.types(""), ["history|#ops|10|1"]);
    let shown = alice.receives_reply(&[SAVED], OkLine::History { count: 1 });
    assert!(shown.contains("Reminder: /#ops/9\n      > bob: rotate the keys\n12:00 @pager: other\n"), "{shown:?}");
}
