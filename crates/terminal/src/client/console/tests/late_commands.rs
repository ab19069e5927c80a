//! Commands of several requests, of which the first has waited for a long time.

use chat::RetryCode;
use jiff::SignedDuration;

use super::*;

/// Alice types a command in #ops, and its first request is answered after these minutes. Returns what is shown, and what is sent next.
fn answer_after(command: &str, minutes: i64, reply: chat::Reply<'_>) -> (String, Vec<String>) {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    alice.types("");
    assert_eq!(alice.types(command).len(), 1, "{command}");
    alice.console.set_wall_clock(Timestamp::UNIX_EPOCH + SignedDuration::from_mins(minutes));
    (alice.is_answered(reply), alice.types(""))
}

#[test]
fn a_page_is_not_sent_if_its_lookup_has_taken_more_than_15_minutes() {
    let refused = || chat::Reply::err(ErrCode::BadRequest);
    assert_eq!(answer_after("/page disk full\r", 15, refused()).1, ["trigger|#ops|||disk full"]);
    for typed in ["disk full", "#db disk full"] {
        let (shown, sent) = answer_after(&format!("/page {typed}\r"), 16, refused());
        assert!(shown.contains(&format!("more than 15 minutes: /page {typed}\n")), "{shown:?}");
        assert_eq!(sent, [""; 0]);
    }
}

#[test]
fn an_answer_is_not_repeated_after_an_hour() {
    let returned = || chat::Reply::retry(RetryCode::NoQuorum, "no majority");
    assert_eq!(answer_after("/ack 52\r", 60, returned()).1.len(), 1);
    let (shown, sent) = answer_after("/ack 52\r", 61, returned());
    assert!(shown.contains("has waited for more than an hour"), "{shown:?}");
    assert_eq!(sent, [""; 0]);
}
