//! Tests of names that a new account has taken over from a deleted one.

use super::*;

const NEW: &str = "-- bob is a new account from here on; earlier messages were exchanged with a deleted one --\n";

/// Bob was deleted, and another person took the name.
fn bob_is_new(at: u64) -> Event {
    let chat = "bob".to_owned();
    let by = "bob".to_owned();
    Event::Happened(ChatEvent { chat, time: noon(), what: "created".to_owned(), by, value: at.to_string() })
}

fn past(id: u64) -> String {
    format!("past|{id}|bob|alice|2026-12-17T12:00:00.000Z|text {id}")
}

impl TestUser {
    /// Opens the conversation with bob. The account began at `at`, and these messages are in the history.
    fn opens_bob(&mut self, at: u64, ids: &[u64]) -> String {
        if self.types("/to bob\r")[0].starts_with("read|") {
            self.is_answered(OkLine::Read { chat: "bob", up_to: MessageId(9) });
        }
        self.receives_reply(&["user|bob"], OkLine::List { shown: 1, matching: 1 });
        assert!(!self.receives(&bob_is_new(at)).contains(NEW));
        let lines: Vec<String> = ids.iter().map(|id| past(*id)).collect();
        let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
        self.receives_reply(&lines, OkLine::History { count: ids.len() as u64 })
    }
}

#[test]
fn a_new_account_with_a_known_name_is_announced() {
    for (ids, expected) in [
        (&[7, 9][..], format!("text 7\n{NEW}12:00 bob: text 9\n")),
        (&[6, 7], format!("text 7\n{NEW}")),
        (&[9], format!("{NEW}12:00 bob: text 9\n")),
        (&[], NEW.to_owned()),
    ] {
        let mut alice = TestUser::logged_in();
        let shown = alice.opens_bob(8, ids);
        assert!(shown.contains(&expected), "{ids:?}: {shown:?}");
        assert!(!alice.opens_bob(8, ids).contains(NEW), "once");
        assert!(alice.opens_bob(20, ids).contains(NEW), "it is another one again");
    }
}

#[test]
fn the_first_message_of_a_new_account_is_preceded_by_a_notice() {
    let mut alice = TestUser::logged_in();
    alice.receives(&bob_is_new(60));
    let from = "bob".to_owned();
    let to = "alice".to_owned();
    let first = Message { id: MessageId(61), from, to, time: noon(), text: "hello".to_owned() };
    let shown = alice.receives(&Event::Message(first));
    assert!(shown.contains(&format!("{NEW}12:00 bob: hello\n")), "{shown:?}");
    let mut alice = TestUser::logged_in();
    alice.opens_chat("bob");
    alice.types("are you there?\r");
    alice.receives(&bob_is_new(6));
    assert!(alice.is_answered(sent("bob", true)).contains(NEW), "7 is the first one");
}

#[test]
fn the_history_marks_where_a_new_account_begins() {
    let mut alice = TestUser::logged_in();
    alice.types("/history bob\r");
    alice.receives(&bob_is_new(8));
    let shown = alice.receives_reply(&[&past(7), &past(9)], OkLine::History { count: 2 });
    assert!(shown.contains(&format!("text 7 (7)\n{NEW}  2026-12-17 12:00 bob to alice: text 9 (9)\n")), "{shown:?}");
}

#[test]
fn a_suspended_account_is_not_reported_as_deleted() {
    let mut alice = TestUser::logged_in();
    let refusal = chat::Reply::Err { code: ErrCode::Forbidden.into(), text: chat::Refusal::SUSPENDED.into() };
    let mut shown = alice.receives(&Event::LoginLost(FinalLine::new(refusal.clone())));
    alice.types("/login alice\r");
    shown += &alice.is_answered(refusal);
    assert_eq!(shown.matches("suspended").count(), 2, "{shown:?}");
    assert!(!shown.contains("deleted"), "{shown:?}");
}

#[test]
fn a_name_with_a_curly_apostrophe_is_refused_for_that_reason() {
    let mut alice = TestUser::logged_in();
    for line in ["/join bob’s\r", "/to o’brien\r"] {
        assert_eq!(alice.types(line), [""; 0]);
        assert!(alice.console.text().contains("curly apostrophe"), "{line}");
    }
}
