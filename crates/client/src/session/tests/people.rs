//! Links, and the pins that describe old messages.

use super::extras::{alice, hears};
use crate::ClientExtras;
use crate::session::{ClientSession, LinkAction};

/// Gives the session these lines, and returns the lines that it sends and the final lines of its replies.
fn exchanges(session: &mut ClientSession, lines: &[&str]) -> Vec<String> {
    for line in lines {
        session.line(line);
    }
    let shown = |action| match action {
        LinkAction::Line(line) => Some(String::from_utf8(line).expect("a request")),
        LinkAction::Reply(_, reply) => Some(reply.final_line.to_string()),
        _ => None,
    };
    std::iter::from_fn(|| session.output()).filter_map(shown).collect()
}

/// Replaces the connection, and returns what follows until the new one is greeted.
fn reconnects(session: &mut ClientSession) -> Vec<String> {
    session.lost();
    session.connected();
    exchanges(session, &["hello|1|2|c|0", "ok|ack|0"])
}

#[test]
fn after_a_link_is_redeemed_the_client_reconnects_as_that_account() {
    for done in ["ok|create|zoe", "ok|login|zoe|0"] {
        let mut session = alice(&ClientExtras::default());
        session.request(b"redeem|link-1|Zoe|a|b");
        assert_eq!(exchanges(&mut session, &[done]), ["redeem|link-1|Zoe|a|b", "ticket", done, "chats|1000"]);
        assert_eq!(reconnects(&mut session), ["ack|0", "login|zoe|a|b"]);
    }
}

#[test]
fn after_a_refused_link_the_previous_account_is_logged_in_again() {
    let mut session = alice(&ClientExtras::default());
    session.request(b"50|link-1|zoe|secret");
    assert_eq!(exchanges(&mut session, &["err|FORBIDDEN|used"])[1..], ["err|FORBIDDEN|used", "login|alice"]);
}

#[test]
fn a_link_whose_reply_was_lost_is_redeemed_again_only_if_the_login_fails() {
    for (probed, next) in [("ok|login|zoe|0", "ok|login|zoe|0"), ("err|NO_SUCH_USER|no", "redeem|link-1|zoe|secret")] {
        let mut session = alice(&ClientExtras::default());
        session.request(b"redeem|link-1|zoe|secret");
        reconnects(&mut session);
        assert_eq!(exchanges(&mut session, &["ok|login|alice|0", "ok|chats|0"]), ["chats|1000", "login|zoe|secret"]);
        let lines = exchanges(&mut session, &[probed]);
        assert!(lines.contains(&next.to_owned()), "{lines:?}");
        assert_eq!(lines.iter().any(|line| line.starts_with("redeem")), probed.starts_with("err"), "{lines:?}");
    }
}

#[test]
fn a_link_that_may_have_been_created_is_not_created_again() {
    for request in ["admin|invite|7d|1", "48|reset|bob"] {
        let mut session = alice(&ClientExtras::default());
        session.request(request.as_bytes());
        assert_eq!(exchanges(&mut session, &["retry|NO_LEADER|wait"]), [request]);
        session.resume();
        assert_eq!(exchanges(&mut session, &["retry|UNKNOWN|late"]), [request, "retry|UNKNOWN|late"]);

        session.request(request.as_bytes());
        let lines = reconnects(&mut session);
        assert!(lines[0] == request && lines[1].starts_with("retry|UNKNOWN|"), "{lines:?}");
        assert_eq!(exchanges(&mut session, &["ok|login|alice|0", "ok|chats|0"]), ["chats|1000"]);
    }
}

#[test]
fn the_events_before_pinned_messages_are_part_of_the_reply() {
    for extras in [ClientExtras::default(), ClientExtras::default().bounded_in_bytes()] {
        let mut session = alice(&extras.known_with_replies());
        session.request(b"pins|#ops");
        let lines = [
            "event|#ops|NOW|pinned|undone|5",
            "event|#ops|NOW|unpinned|undone|5",
            "event|#ops|NOW|pinned|other|55",
            "event|#ops|OLD|edited|editor|5",
            "event|#ops|NOW|pinned|old|5",
            "event|#ops|OLD|reacted|reader|5|x|2",
            "past|5|editor|#ops|OLD|text",
            "ok|pins|#ops|1|owner",
        ];
        let known = r#"known: ["editor", "old", "reader"]"#;
        assert_eq!(
            hears(&mut session, &lines),
            ["pins|#ops", "pinned by undone", "unpinned by undone", "pinned by other", known]
        );
    }
}

#[test]
fn a_broadcast_in_a_history_leaves_all_events_with_their_messages() {
    for extras in [ClientExtras::default(), ClientExtras::default().bounded_in_bytes()] {
        let mut session = alice(&extras.known_with_replies());
        session.request(b"history|#ops");
        let lines = [
            "event|#ops|OLD|reacted|reader|5|x|1",
            "event|#ops|OLD|replied|bob|6|5",
            "event|#ops|OLD|broadcast|bob|6",
            "past|5|ann|#ops|OLD|question",
            "past|6|bob|#ops|OLD|answer",
            "ok|history|2",
        ];
        assert_eq!(hears(&mut session, &lines), ["history|#ops", r#"known: ["reader", "bob", "bob"]"#]);
    }
}
