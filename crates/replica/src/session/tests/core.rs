//! Tests of a session's basic requests, the order of its replies, its limits, and how it closes.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::{ByeCode, NoteCode, RetryCode};

use crate::session::SessionConfig;
use crate::session::limits::{DRAIN, LINGER, READ_BYTES_MAX, REQUESTS_MAX, RETRY_PAUSE};
use crate::session::messages::{SessionId, SessionUpdate};
use crate::session::testkit::{World, assert_lines, config};

/// One connection sends each left side, and hears exactly the right side.
fn converse(table: &[(&str, &str)]) {
    let mut world = World::new(1);
    for (said, heard) in table {
        assert_lines(&world.say(0, said), heard);
    }
}

#[test]
fn accounts_can_be_created_used_listed_and_deleted() {
    converse(&[
        ("1|Bob", "ok|create|bob"),
        ("1|bob", "err|NAME_TAKEN|…"),
        ("3", "err|NOT_LOGGED_IN|…"),
        ("2|bob", "ok|login|bob|0"),
        ("3", "ok|logout|bob"),
        ("3", "err|NOT_LOGGED_IN|…"),
        ("2|bob", "ok|login|bob|0"),
        ("2|bob|pw", "err|WRONG_PASSWORD|…"),
        ("2|eve", "err|NO_SUCH_USER|…"),
        ("5|bob|still bob", "err|NOT_LOGGED_IN|…"),
        ("2|bob", "ok|login|bob|0"),
        ("5|bob|bob again", "msg|2|bob|bob|1970-01-01T00:00:00.000Z|bob again\nok|sent|bob|2|1970-01-01T00:00:00.000Z"),
        ("1|eve|secret|1", "ok|create|eve"),
        ("2|bob", "ok|login|bob|0"),
        ("2|eve", "err|WRONG_PASSWORD|…"),
        ("2|eve|secret", "err|WRONG_PASSWORD|…"),
        ("2|eve|secret|1", "ok|login|eve|0"),
        ("0", "user|bob\nuser|eve\nok|list|2|2"),
        ("0|>bob|", "user|eve\nok|list|1|1"),
        ("4", "ok|delete|eve"),
        ("4", "err|NOT_LOGGED_IN|…"),
        ("0", "user|bob\nok|list|1|1"),
    ]);
}

#[test]
fn local_requests_are_answered_and_bad_lines_are_refused() {
    converse(&[
        ("ping|a|b", "ok|ping|a|b"),
        ("@k|12", "@k|ok|ping|"),
        ("status", "replica|1|leader|h:1|up|0|0\nok|status|1|1|3|0"),
        ("9|0", "ok|ack|0"),
        ("@k|9|5", "@k|err|NOT_LOGGED_IN|…"),
        ("nonsense", "err|BAD_REQUEST|…"),
        ("@a b|12", "err|BAD_REQUEST|…"),
        ("5|x|\u{1b}", "err|NOT_LOGGED_IN|…"),
        ("1|bob\n5|x|\u{1b}", "ok|create|bob\nerr|BAD_TEXT|…"),
        (&format!("12|{}", "x".repeat(8192)), "err|TOO_LONG|…"),
        ("\n\r\n12\r", "ok|ping|"),
        ("GET / HTTP/1.1", "err|BAD_REQUEST|…"),
    ]);
    let mut world = World::new(1);
    let help = world.say(0, "help");
    assert!(help.lines().filter(|line| line.starts_with("help|")).count() >= 12 && help.ends_with("\nok|help\n"));
    world.conns[0].send(b"\xff\n12\n");
    assert_lines(&world.conns[0].hear(), "err|NOT_UTF8|…\nok|ping|");
}

#[test]
fn http_is_refused_on_the_first_line() {
    let mut world = World::new(1);
    assert_lines(&world.say(0, "POST /5|bob|x HTTP/1.1\r\n12\r"), "bye|NOT_HTTP|…");
    assert!(world.conns[0].closed);
}

#[test]
fn before_the_founding_the_cluster_has_no_id() {
    let mut conn = crate::session::testkit::Conn::new(SessionConfig { cluster_id: Arc::default(), ..config() });
    conn.settle();
    assert_eq!(conn.hear(), "hello|1|1|test|-\n");
}

#[test]
fn replies_come_in_request_order_whatever_is_answered_first() {
    let mut world = World::new(1);
    world.say(0, "1|bob");
    world.conns[0].send(b"@a|5|bob|1\n12|x\n9|0\nstatus\n5|nobody|2\nhelp\n5|bob|3\n");
    assert_eq!(world.conns[0].requests.len(), 1, "the status waits for the send, and is waited for");
    world.run();
    // After a refusal writes go one by one, until some were accepted.
    world.say(0, "5|bob|long enough for three short ones");
    world.conns[0].send(b"@a|5|bob|1\n12|x\n9|0\n5|nobody|2\n12|y\n5|bob|3\n");
    assert_eq!(world.conns[0].requests.len(), 3, "writes go out at once");
    while world.serve(0) {}
    let mut answers = std::mem::take(&mut world.conns[0].updates);
    answers.retain(|update| matches!(update, SessionUpdate::Answered(..)));
    for update in answers.into_iter().rev() {
        world.conns[0].updates(update);
    }
    let want = "@a|ok|sent|bob|…\nok|ping|x\nok|ack|0\nerr|NO_SUCH_USER|…\nok|ping|y\nok|sent|bob|…";
    assert_lines(&world.conns[0].hear(), want);
}

#[test]
fn a_request_that_changes_the_account_is_a_barrier() {
    let mut world = World::new(1);
    world.say(0, "1|bob\n1|eve");
    world.replica.asked.clear();
    world.conns[0].send(b"5|bob|1\n5|bob|2\n2|bob\n5|eve|3\n3\n5|eve|4\n");
    assert_eq!(world.conns[0].requests.len(), 2, "the login waits for both");
    world.serve(0);
    world.tell(0);
    assert_eq!(world.conns[0].requests.len(), 1, "for both");
    world.run();
    assert_eq!(world.replica.asked, ["send", "send", "read", "enter", "send", "leave"]);
    assert_lines(
        &world.conns[0].hear(),
        "ok|queued|bob|3|…\nok|queued|bob|4|…\nok|login|bob|2\nok|queued|eve|5|…\nok|logout|bob\nerr|NOT_LOGGED_IN|…",
    );
}

#[test]
fn a_refused_write_neither_blocks_nor_reorders_later_ones() {
    let mut world = World::new(1);
    world.say(0, "1|bob");
    world.conns[0].send(b"5|bob|1\n5|bob|2\n");
    world.replica.refuse = Some(("send", RetryCode::NoQuorum));
    world.serve(0);
    world.replica.refuse = None;
    world.run();
    assert_lines(&world.conns[0].hear(), "retry|NO_QUORUM|try again\nmsg|2…\nok|sent|bob|2|…");
}

#[test]
fn a_refused_login_step_makes_a_create_unknown_and_a_login_retryable() {
    let mut world = World::new(1);
    world.say(0, "1|eve");
    world.replica.refuse = Some(("enter", RetryCode::NoQuorum));
    assert_lines(&world.say(0, "@k|1|bob\n2|bob"), "@k|retry|UNKNOWN|…\nretry|NO_QUORUM|…");
    world.replica.refuse = None;
    assert_eq!(world.say(0, "2|bob"), "ok|login|bob|0\n");
}

#[test]
fn a_deletion_logs_out_all_others_with_a_note() {
    let mut world = World::new(2);
    world.say(0, "1|bob");
    world.say(1, "2|bob");
    assert_eq!(world.say(0, "4"), "ok|delete|bob\n");
    assert_lines(&world.say(1, "3"), "note|LOGGED_OUT|…\nerr|NOT_LOGGED_IN|…");
}

#[test]
fn only_one_of_two_concurrent_deletions_succeeds() {
    let mut world = World::new(2);
    world.say(0, "1|bob");
    world.say(1, "2|bob");
    world.conns[0].send(b"4\n");
    world.conns[1].send(b"4\n12\n");
    world.run();
    assert_eq!(world.conns[0].hear(), "ok|delete|bob\n");
    assert_lines(&world.conns[1].hear(), "err|NO_SUCH_USER|…\nnote|LOGGED_OUT|…\nok|ping|");
}

#[test]
fn quit_closes_the_connection_after_earlier_replies_and_ignores_later_lines() {
    let mut world = World::new(1);
    world.say(0, "1|bob");
    world.conns[0].send(b"5|bob|1\nquit\n5|bob|2\n");
    assert_eq!((world.conns[0].hear().as_str(), world.conns[0].core.readable()), ("", 0), "the send is not answered");
    world.run();
    assert_lines(&world.conns[0].hear(), "msg|2|…\nok|sent|bob|2|…\nok|quit");
    assert!(world.conns[0].closed);
    assert_eq!(world.replica.asked, ["read", "create", "enter", "send", "mark", "leave"]);
}

#[test]
fn a_half_closed_connection_is_offline_once_answered_and_closed_once_read() {
    let mut world = World::new(1);
    world.say(0, "1|bob");
    world.conns[0].drains = false;
    world.conns[0].send(b"5|bob|1\n12|last\n");
    world.conns[0].end();
    assert!(world.replica.speaks(SessionId(0)));
    world.run();
    assert_lines(&world.conns[0].hear(), "msg|2|…\nok|sent|bob|2|…\nok|ping|last");
    assert!(!world.replica.speaks(SessionId(0)) && !world.conns[0].closed, "nothing is read yet");
    world.conns[0].move_on(u64::MAX / 2, 0);
    assert!(!world.conns[0].closed && !world.replica.asked.contains(&"mark"), "nor acknowledged");
    world.conns[0].move_on(0, u64::MAX / 2);
    world.run();
    assert!(world.conns[0].closed && world.replica.asked.contains(&"mark"));
}

#[test]
fn a_stopping_replica_finishes_started_requests_and_refuses_the_rest() {
    for (why, code) in [(ByeCode::Draining, "DRAINING"), (ByeCode::Removed, "REMOVED")] {
        let mut world = World::new(1);
        world.say(0, "1|bob");
        world.conns[0].send(b"5|bob|1\n2|bob\n@k|12\n");
        world.conns[0].core.on_updates(vec![SessionUpdate::Drain(why)]);
        assert_eq!(world.conns[0].core.readable(), 0);
        world.run();
        let want = "msg|2|…\nok|sent|bob|2|…\nretry|DRAINING|…\n@k|retry|DRAINING|…\nbye|";
        assert_lines(&world.conns[0].hear(), &format!("{want}{code}|…"));
        assert!(world.conns[0].closed);
    }
}

#[test]
fn a_broken_connection_marks_only_what_was_acknowledged() {
    let mut world = World::new(2);
    world.say(0, "1|bob");
    world.say(1, "1|eve");
    world.conns[0].drains = false;
    world.say(1, "5|bob|1\n5|bob|2");
    let first = world.conns[0].hear().find('\n').expect("a line") as u64 + 1;
    world.conns[0].move_on(u64::MAX / 2, first);
    world.conns[0].core.on_disconnected();
    world.conns[0].settle();
    assert!(world.conns[0].closed);
    world.run();
    assert_eq!(world.say(1, "2|bob"), "ok|login|bob|1\n");
}

#[test]
fn notes_wait_for_the_end_of_a_reply_and_do_not_pile_up() {
    let mut world = World::new(1);
    let conn = &mut world.conns[0];
    conn.drains = false;
    conn.send("help\n".repeat(200).as_bytes());
    for _ in 0..1000 {
        conn.updates(SessionUpdate::Note(NoteCode::NoQuorum, "it is gone"));
        conn.updates(SessionUpdate::Note(NoteCode::QuorumBack, "it is back"));
    }
    assert!(!conn.hear().contains("note|"));
    for _ in 0..200 {
        conn.move_on(u64::MAX / 2, 0);
    }
    let heard = conn.hear();
    assert!(heard.contains("ok|help\nnote|NO_QUORUM|it is gone\nnote|QUORUM_BACK|it is back\n"));
    assert_eq!(heard.matches("note|").count(), 2);
}

#[test]
fn the_window_closes_on_unanswered_requests_and_opens_again() {
    let mut world = World::new(1);
    world.say(0, "1|bob\n1|eve");
    let sends = 2000;
    // The first sends of a connection are few at a time.
    world.say(0, "5|bob|x\n".repeat(sends).trim_end());
    world.conns[0].send("5|bob|x\n".repeat(sends).as_bytes());
    assert_eq!(world.conns[0].core.readable(), 0);
    let under_way = world.conns[0].requests.len();
    assert!((800..=REQUESTS_MAX).contains(&under_way), "{under_way} at once");
    world.run();
    assert!(world.conns[0].core.readable() > 0);
    assert_eq!(world.conns[0].hear().matches("ok|queued|bob|").count(), sends);
}

#[test]
fn a_flooding_client_is_delayed_then_refused_then_disconnected_with_replies_in_order() {
    let mut world = World::new(0);
    let n = world.connect(SessionConfig { requests_per_second: NonZeroU32::new(10), ..config() });
    world.conns[n].core.at(Instant::now());
    let lines: Vec<String> = (0..200).map(|n| format!("@k{n}|ping")).collect();
    let mut all = world.say(n, &lines.join("\n"));
    assert_eq!(all.lines().count(), 10, "a second's worth at once: {all}");
    while !world.conns[n].closed {
        let at = world.conns[n].core.next_deadline().expect("something is due until it is closed");
        world.conns[n].wait_until(at);
        all += &world.conns[n].hear();
    }
    let answers = (0..120).map(|n| format!("@k{n}|{}|…\n", if n < 20 { "ok|ping" } else { "retry|SLOW_DOWN" }));
    assert_lines(&all, &(answers.collect::<String>() + "bye|FLOOD|…"));
    assert!(world.conns[n].closed);
}

#[test]
fn the_idle_timeout_applies_only_to_connections_that_never_logged_in() {
    const IDLE: Duration = Duration::from_secs(60);
    let mut world = World::new(0);
    let config = || SessionConfig { idle: Some(IDLE), ..config() };
    let guest = world.connect(config());
    let member = world.connect(config());
    let start = Instant::now();
    for n in [guest, member] {
        world.conns[n].core.at(start);
    }
    assert_eq!(world.say(guest, "ping"), "ok|ping|\n");
    assert_eq!(world.say(member, "1|bob\n3"), "ok|create|bob\nok|logout|bob\n");
    assert_eq!(world.conns[member].core.next_deadline(), None);
    assert_eq!(world.conns[guest].core.next_deadline(), Some(start + IDLE));
    for (after, closes) in [(IDLE / 2, false), (IDLE, true)] {
        world.conns[guest].wait_until(start + after);
        assert_eq!(world.conns[guest].closed, closes, "after {after:?}");
    }
    assert_lines(&world.conns[guest].hear(), "bye|IDLE|…");
}

#[test]
fn a_temporarily_refused_mark_is_retried_after_a_pause() {
    let mut world = World::new(2);
    let start = Instant::now();
    world.say(0, "1|eve");
    world.say(1, "1|bob");
    world.conns[1].core.at(start);
    world.replica.refuse = Some(("mark", RetryCode::NoQuorum));
    world.say(0, "5|bob|a");
    world.replica.refuse = None;
    world.replica.asked.clear();
    assert_eq!(world.conns[1].core.next_deadline(), Some(start + RETRY_PAUSE));
    world.conns[1].wait_until(start + RETRY_PAUSE);
    world.run();
    assert_eq!((world.conns[1].core.next_deadline(), &world.replica.asked[..]), (None, &["mark"][..]));
}

#[test]
fn input_after_the_end_is_read_until_the_peer_closes() {
    let mut world = World::new(1);
    world.say(0, "quit");
    let core = &mut world.conns[0].core;
    assert_eq!(core.readable(), READ_BYTES_MAX);
    core.on_input(b"ping\n");
    let turn = core.take_actions();
    assert!(turn.output.is_empty() && !turn.over);
    core.eof();
    assert!(core.take_actions().over);
}

#[test]
fn a_closing_connection_waits_for_its_peer_for_a_limited_time() {
    for (stops, patience) in [(false, LINGER), (true, DRAIN)] {
        let mut world = World::new(1);
        let conn = &mut world.conns[0];
        let start = Instant::now();
        conn.core.at(start);
        conn.drains = !stops;
        conn.send(b"help\n");
        if stops {
            conn.updates(SessionUpdate::Drain(ByeCode::Draining))
        } else {
            conn.send(b"quit\n")
        }
        assert_eq!(conn.core.next_deadline(), Some(start + patience));
        conn.core.at(start + patience);
        conn.core.handle_deadlines();
        assert!(conn.core.take_actions().over);
    }
}

#[test]
fn a_raised_line_limit_lets_lines_through_that_exceed_the_input_buffer() {
    let mut world = World::new(0);
    world.connect(SessionConfig { line_bytes: 40_000, ..config() });
    world.say(0, "1|bob");
    assert_lines(&world.say(0, &format!("5|bob|{}", "x".repeat(30_000))), "msg|2|…\nok|sent|bob|2|…");
}

#[test]
fn the_last_line_of_a_stopping_replica_gives_the_reason() {
    for (why, reason) in
        [(ByeCode::Draining, "shutting down"), (ByeCode::Removed, "removed"), (ByeCode::DiskFull, "disk is full")]
    {
        let mut world = World::new(1);
        world.conns[0].updates(SessionUpdate::Drain(why));
        let heard = world.conns[0].hear();
        assert!(heard.starts_with("bye|") && heard.contains(reason), "{heard}");
    }
}
