//! Tests of showing messages and marking them as delivered, in directed cases and in seeded random interleavings.
//!
//! Holds: A message is shown once on a connection.
//! Holds: A message counts as delivered only after the recipient's kernel has acknowledged it.

use std::collections::BTreeSet;

use chat::limits::MAILBOX_SCAN_MAX;
use chat::{MessageId, NoteCode, RetryCode};

use super::backlog::Missed;
use super::marks::UNACKNOWLEDGED_MAX;
use crate::session::core::AckPolling;
use crate::session::limits::PAGE_MESSAGES;
use crate::session::messages::{PushKind, SessionOp, SessionUpdate};
use crate::session::testkit::{World, assert_lines, ids, last};
use crate::tier::runs;

/// Connection 0 speaks for eve, who sends; bob exists; connection 1 speaks for nobody.
fn eve_and_bob() -> World {
    let mut world = World::new(2);
    world.say(0, "1|bob\n1|eve");
    world
}

#[test]
fn a_backlog_waits_for_deliver_and_pushes_come_ahead_of_it() {
    let mut world = eve_and_bob();
    world.say(0, "5|bob|a\n5|bob|b\n5|bob|c");
    assert_eq!(world.say(1, "2|bob"), "ok|login|bob|3\n");
    world.say(0, "5|bob|d");
    assert_eq!(ids(&world.conns[1].hear()), [6]);
    assert_eq!(world.replica.undelivered("bob"), [3, 4, 5], "the push was acknowledged and marked");
    let heard = world.say(1, "6|2");
    assert_eq!((ids(&heard), last(&heard)), (vec![3, 4], "ok|deliver|2|1"));
    let heard = world.say(1, "6");
    assert_eq!((ids(&heard), last(&heard)), (vec![5], "ok|deliver|1|0"));
    assert_eq!(world.say(1, "6"), "ok|deliver|0|0\n");
    assert_eq!(world.replica.undelivered("bob"), [0; 0]);
}

/// The session must not count the messages before the second login as missed, or it would search for them until it gives up.
#[test]
fn a_second_login_to_the_same_account_holds_no_push_up() {
    let mut world = eve_and_bob();
    world.say(1, "2|bob");
    world.say(0, "5|eve|something else in the log");
    assert_eq!(world.say(1, "2|bob"), "ok|login|bob|0\n");
    world.say(0, "5|bob|a");
    assert_eq!(ids(&world.conns[1].hear()).len(), 1);
}

#[test]
fn the_final_line_waits_for_the_kernel_and_the_marks_and_nothing_comes_between() {
    let mut world = eve_and_bob();
    world.say(0, "5|bob|a\n5|bob|b");
    world.say(1, "2|bob");
    world.conns[1].drains = false;
    assert_eq!(ids(&world.say(1, "6\n12|after")), [3, 4]);
    world.say(0, "5|bob|pushed meanwhile");
    world.conns[1].updates(SessionUpdate::Note(NoteCode::NoQuorum, "held"));
    world.conns[1].move_on(u64::MAX / 2, 0);
    assert_eq!(world.conns[1].core.watch(), AckPolling::Close);
    world.run();
    assert_eq!(world.conns[1].hear(), "", "not acknowledged");
    assert_eq!(world.replica.undelivered("bob"), [3, 4, 5]);
    world.conns[1].move_on(0, u64::MAX / 2);
    assert_eq!(world.conns[1].hear(), "", "not marked");
    world.run();
    assert_lines(&world.conns[1].hear(), "ok|deliver|2|0\nok|ping|after\nnote|NO_QUORUM|held\nmsg|5|…");
    assert_eq!(world.replica.undelivered("bob"), [5]);
}

#[test]
fn a_message_acknowledged_to_its_sender_is_never_missing_from_deliver() {
    let mut world = eve_and_bob();
    world.say(1, "2|bob");
    world.conns[0].send(b"5|bob|a\n");
    assert!(world.serve(0), "applied; but the push is still on its way to bob");
    world.conns[1].send(b"6\n");
    let push = world.conns[1].updates.pop_front().expect("the push");
    world.run();
    let heard = world.conns[1].hear();
    assert_eq!((ids(&heard), last(&heard)), (vec![3], "ok|deliver|0|0"), "the sync pushed it");
    world.conns[1].updates.push_back(push);
    world.run();
    assert_eq!(world.conns[1].hear(), "", "a late push is a repeat");
}

#[test]
fn skipped_pushes_are_read_from_the_mailbox() {
    let mut world = eve_and_bob();
    world.say(1, "2|bob");
    for _ in 0..5 {
        world.conns[0].send(b"5|bob|x\n");
        world.serve(0);
        world.tell(0);
    }
    let Some(SessionUpdate::Push { account, id, .. }) = world.conns[1].updates.drain(1..).next_back() else {
        panic!("pushes")
    };
    world.conns[1].updates.push_back(SessionUpdate::Missed { account, to: Missed::new(id) });
    world.run();
    assert_eq!(ids(&world.conns[1].hear()), [3, 4, 5, 6, 7]);
    world.say(0, "5|bob|x");
    assert_eq!(ids(&world.conns[1].hear()).len(), 1, "it is told one by one again");
}

#[test]
fn a_burst_larger_than_the_output_buffer_is_pushed_in_parts_without_reading_the_mailbox() {
    let mut world = eve_and_bob();
    world.say(1, "2|bob");
    let line = format!("5|bob|{}\n", "x".repeat(2_000));
    for _ in 0..200 {
        world.conns[0].send(line.as_bytes());
        while world.serve(0) || world.tell(0) {}
    }
    let bob = &mut world.conns[1];
    assert_eq!(bob.updates.len(), 200);
    let mut updates = Vec::from_iter(bob.updates.drain(..)).into_iter();
    while updates.len() > 0 {
        let before = updates.len();
        bob.core.on_some_updates(&mut updates);
        assert!(updates.len() < before, "each call makes progress");
        bob.settle();
    }
    assert_eq!(ids(&bob.hear()), Vec::from_iter(3..203));
}

#[test]
fn a_burst_of_events_takes_few_writes_and_one_note_however_little_room_a_page_leaves() {
    let mut notes = BTreeSet::new();
    for waiting_bytes in (0..8_000).step_by(50) {
        let mut world = eve_and_bob();
        world.say(1, "2|bob");
        let account = world.replica.account("bob").expect("bob exists");
        let bob = &mut world.conns[1];
        bob.send(format!("history|eve\nping|{}", "x".repeat(waiting_bytes)).as_bytes());
        let line = bytes::Bytes::from(format!("event|{}\n", "x".repeat(50)));
        let event = SessionUpdate::Push { account, id: MessageId(9), line, kind: PushKind::Event };
        let mut updates = vec![event; 100].into_iter();
        for _ in 0..3 {
            bob.core.on_some_updates(&mut updates);
            bob.settle();
        }
        assert_eq!(updates.len(), 0, "with {waiting_bytes} bytes of input");
        let heard = bob.hear();
        let count = heard.matches("EVENTS_MISSED").count();
        assert_eq!(count, usize::from(heard.matches("event|").count() < 100), "with {waiting_bytes} bytes of input");
        notes.insert(count);
    }
    assert!(notes.contains(&1), "some events had no room");
}

/// Otherwise each `deliver` would scan all messages that the account has sent since its last push.
#[test]
#[ignore = "slow"]
fn deliver_does_not_scan_the_messages_that_the_connection_sent() {
    let mut world = eve_and_bob();
    world.say(1, "2|bob");
    for has_push_behind in [true, false] {
        for _ in 0..3 * MAILBOX_SCAN_MAX {
            world.say(0, "5|bob|x");
        }
        if has_push_behind {
            world.say(1, "5|eve|for her");
        }
        for _ in 0..2 {
            world.replica.asked.clear();
            assert_eq!(last(&world.say(0, "6")), "ok|deliver|0|0");
            assert_eq!(world.replica.asked.iter().filter(|word| ["sync", "feed"].contains(word)).count(), 1);
        }
    }
    world.say(1, "5|eve|and another");
    assert_eq!(ids(&world.conns[0].hear()).len(), 1);
}

#[test]
fn a_sync_of_several_pages_is_finished_before_the_backlog() {
    let mut world = eve_and_bob();
    world.say(0, "5|bob|backlog");
    world.say(1, "2|bob");
    for _ in 0..3 * PAGE_MESSAGES {
        world.conns[0].send(b"5|bob|x\n");
        world.serve(0);
        world.tell(0);
    }
    let pushes = std::mem::take(&mut world.conns[1].updates);
    let heard = world.say(1, "6");
    let mut want: Vec<_> = (4..4 + 3 * PAGE_MESSAGES as u64).collect();
    want.push(3);
    assert_eq!((ids(&heard), last(&heard)), (want, "ok|deliver|1|0"));
    world.conns[1].updates = pushes;
    world.run();
    assert_eq!(world.conns[1].hear(), "");
}

#[test]
fn the_search_for_a_missed_message_that_is_not_in_the_mailbox_ends() {
    let mut world = eve_and_bob();
    world.say(1, "2|bob");
    let account = world.replica.account("bob").expect("bob");
    world.conns[1].drains = false;
    world.conns[1].send(format!("ping|{}\n", "x".repeat(1_000)).repeat(100).as_bytes());
    let line = bytes::Bytes::from(format!("msg|1000|eve|x|{}\n", "removed ".repeat(1000)));
    world.conns[1].core.on_updates(vec![SessionUpdate::Push {
        account,
        id: MessageId(1000),
        line,
        kind: PushKind::Received,
    }]);
    world.conns[1].drains = true;
    world.conns[1].move_on(u64::MAX / 2, u64::MAX / 2);
    world.replica.asked.clear();
    let mut ticks = 0;
    while world.conns[1].core.paused || !world.conns[1].requests.is_empty() {
        world.run();
        world.conns[1].tick();
        ticks += 1;
        assert!(ticks < 100);
    }
    assert!(ticks > 3, "{ticks}");
    assert!(world.replica.asked.iter().all(|asked| *asked == "feed"));
}

#[test]
fn erased_messages_do_not_count_as_undelivered() {
    let mut world = eve_and_bob();
    world.say(0, "5|bob|a\n5|bob|b\n5|bob|c\n5|bob|d");
    assert_eq!(world.say(1, "9|0\n2|bob\n8|5"), "ok|ack|0\nok|login|bob|4\nok|erase|1\n");
    let heard = world.say(1, "6|1");
    assert_eq!((ids(&heard), last(&heard)), (vec![3], "ok|deliver|1|2"));
}

#[test]
fn in_manual_mode_only_ack_marks_messages_as_delivered() {
    let mut world = eve_and_bob();
    world.say(0, "5|bob|a\n5|bob|b\n5|bob|c");
    assert_eq!(world.say(1, "9|0\n2|bob"), "ok|ack|0\nok|login|bob|3\n");
    world.say(0, "5|bob|d");
    assert_eq!(ids(&world.conns[1].hear()), [6]);
    assert_eq!(world.conns[1].core.watch(), AckPolling::No);
    let heard = world.say(1, "6|2");
    assert_eq!((ids(&heard), last(&heard)), (vec![3, 4], "ok|deliver|2|1"), "the push is not left");
    let heard = world.say(1, "6");
    assert_eq!((ids(&heard), last(&heard)), (vec![3, 4, 5, 6], "ok|deliver|4|0"), "again, the push too");
    assert_eq!(world.say(1, "9|4"), "ok|ack|4\n");
    assert_eq!(world.replica.undelivered("bob"), [5, 6]);
    let heard = world.say(1, "6|1");
    assert_eq!((ids(&heard), last(&heard)), (vec![5], "ok|deliver|1|0"));
    world.say(0, "5|bob|e");
    assert_eq!(ids(&world.conns[1].hear()), [8], "what was printed is not pushed again");
    assert_eq!(world.say(1, "9|999"), "ok|ack|999\n");
    assert_eq!(world.replica.undelivered("bob"), [0; 0]);
}

#[test]
fn an_ack_marks_only_what_was_shown() {
    let mut world = eve_and_bob();
    world.say(0, "5|bob|a\n5|bob|b");
    world.say(1, "9|0\n2|bob");
    world.say(0, "5|bob|c");
    world.say(1, "9|999");
    assert_eq!(world.replica.undelivered("bob"), [3, 4], "the backlog was not printed");
}

#[test]
fn the_first_ack_cancels_marks_that_were_not_submitted() {
    let mut world = eve_and_bob();
    world.say(1, "2|bob");
    world.conns[1].drains = false;
    world.say(0, "5|bob|a\n5|bob|b");
    assert_eq!(world.say(1, "9|3").lines().last(), Some("ok|ack|3"));
    world.conns[1].move_on(u64::MAX / 2, u64::MAX / 2);
    world.run();
    assert_eq!(world.replica.undelivered("bob"), [4]);
}

#[test]
fn refused_marks_are_reported_and_retried_and_no_message_is_repeated() {
    let mut world = eve_and_bob();
    world.say(0, "5|bob|a");
    world.say(1, "2|bob");
    world.replica.refuse = Some(("mark", RetryCode::NoQuorum));
    let heard = world.say(1, "6");
    assert_eq!((ids(&heard), last(&heard)), (vec![3], "retry|NO_QUORUM|try again"));
    assert!(world.conns[1].core.paused);
    world.replica.refuse = None;
    assert_eq!(world.say(1, "6"), "ok|deliver|0|0\n");
    world.conns[1].tick();
    world.run();
    assert_eq!(world.replica.undelivered("bob"), [0; 0]);
}

/// A connection must remember what it was shown, even after logins to many other accounts.
#[test]
fn coming_back_after_many_other_accounts_repeats_nothing() {
    let mut world = World::new(2);
    let names: Vec<String> = (0..30).map(|n| format!("u{n}")).collect();
    for name in &names {
        drop(world.say(0, &format!("1|{name}")));
    }
    world.say(0, "1|eve");
    for name in &names {
        drop(world.say(0, &format!("5|{name}|backlog")));
    }
    world.conns[1].drains = false;
    let mut seen = BTreeSet::new();
    for round in 0..3 {
        for name in &names {
            world.conns[1].send(format!("2|{name}\n").as_bytes());
            world.run();
            world.say(0, &format!("5|{name}|push {round}"));
            world.conns[1].send(b"6\n");
            for _ in 0..20 {
                world.conns[1].move_on(1000, 100);
                world.run();
            }
        }
    }
    read_slowly(&mut world, 1, 1000);
    let heard = world.conns[1].hear();
    assert!(ids(&heard).into_iter().all(|id| seen.insert(id)), "{heard}");
    assert_eq!((seen.len(), finals(&heard, "ok|deliver")), (30 + 90, 90));
}

/// Eve sends more than a page for each page that bob is shown. All pushes are late.
#[test]
#[ignore = "slow"]
fn a_deliver_ends_however_fast_messages_arrive() {
    for manual in [false, true] {
        let mut world = eve_and_bob();
        world.say(0, &"5|bob|backlog\n".repeat(3 * PAGE_MESSAGES));
        world.say(1, if manual { "9|0\n2|bob" } else { "2|bob" });
        world.conns[1].hear();
        let before = world.replica.index;
        let mut late = Vec::new();
        let mut mail = |world: &mut World, count| {
            world.conns[0].send("5|bob|faster\n".repeat(count).as_bytes());
            while world.serve(0) || world.tell(0) {}
            let is_push = |updates: &SessionUpdate| matches!(updates, SessionUpdate::Push { .. });
            let (pushes, others): (Vec<_>, Vec<_>) =
                std::mem::take(&mut world.conns[1].updates).into_iter().partition(is_push);
            late.extend(pushes);
            world.conns[1].updates = others.into();
        };
        mail(&mut world, 4 * PAGE_MESSAGES);
        let there = world.replica.index;
        world.conns[1].send(b"6\n");
        let mut heard = String::new();
        let mut rounds = 0;
        while finals(&heard, "ok|deliver") == 0 {
            mail(&mut world, 2 * PAGE_MESSAGES);
            world.serve(1);
            mail(&mut world, 0);
            while world.tell(1) {}
            heard += &world.conns[1].hear();
            rounds += 1;
            assert!(rounds < 50, "manual: {manual}");
        }
        let shown: BTreeSet<_> = ids(&heard).into_iter().collect();
        assert!((before + 1..=there).all(|id| shown.contains(&id)), "all that was there is shown");
        world.conns[1].updates.extend(late);
        world.run();
        heard += &world.conns[1].hear();
        let pushed: Vec<_> = ids(&heard).into_iter().filter(|id| *id > before).collect();
        let is_ascending = pushed.is_sorted_by(|one, next| one < next);
        assert!(manual || is_ascending, "nothing comes twice but what is not acked");
    }
}

#[test]
fn pushes_for_the_previous_account_stop_after_a_logout_or_a_switch() {
    let mut world = eve_and_bob();
    world.say(1, "2|bob");
    for leave in ["3", "2|bob\n2|eve"] {
        world.conns[0].send(b"5|bob|x\n");
        world.serve(0);
        let push = world.conns[1].updates.pop_back().expect("the push");
        world.say(1, leave);
        world.conns[1].updates.push_back(push);
        world.run();
        assert_eq!(ids(&world.conns[1].hear()), [0; 0], "after {leave}");
        world.say(1, "2|bob");
    }
    world.conns[0].send(b"5|bob|x\n");
    world.serve(0);
    let Some(SessionUpdate::Push { account, line, .. }) = world.conns[1].updates.pop_back() else { panic!("the push") };
    world.say(1, "2|eve");
    world.conns[1].updates.push_back(SessionUpdate::Push {
        account,
        id: MessageId(1000),
        line,
        kind: PushKind::Received,
    });
    world.run();
    assert_eq!(ids(&world.conns[1].hear()), [0; 0], "its account decides, not its age");
}

#[test]
fn a_deletion_during_a_deliver_ends_it() {
    let mut world = World::new(3);
    world.say(0, "1|bob\n1|eve\n5|bob|a");
    world.say(1, "2|bob");
    world.say(2, "2|bob");
    world.conns[1].drains = false;
    world.say(1, "6\n12");
    world.say(2, "4");
    assert_lines(&world.conns[1].hear(), "err|NOT_LOGGED_IN|…\nnote|LOGGED_OUT|…\nok|ping|");
}

/// Reads a little, until nothing more comes.
fn read_slowly(world: &mut World, n: usize, step: u64) {
    let mut quiet = 0;
    while quiet < 3 {
        let before = world.conns[n].acknowledged;
        world.conns[n].move_on(step, step);
        world.run();
        quiet = if world.conns[n].acknowledged == before { quiet + 1 } else { 0 };
    }
}

#[test]
fn a_reader_that_never_reads_costs_no_memory_and_gets_everything_later() {
    for manual in [false, true] {
        let mut world = eve_and_bob();
        world.say(1, if manual { "9|0\n2|bob" } else { "2|bob" });
        world.conns[1].hear();
        world.conns[1].drains = false;
        let text = "x".repeat(200);
        for _ in 0..3000 {
            world.say(0, &format!("5|bob|{text}"));
        }
        read_slowly(&mut world, 1, 777);
        assert_eq!(ids(&world.conns[1].hear()), (3..3003).collect::<Vec<_>>());
        assert_eq!(world.replica.undelivered("bob").len(), if manual { 3000 } else { 0 });
    }
}

#[test]
fn small_messages_stop_at_the_number_that_may_be_unacknowledged() {
    let mut world = eve_and_bob();
    world.say(1, "2|bob");
    world.conns[1].hear();
    world.conns[1].drains = false;
    for _ in 0..2 * UNACKNOWLEDGED_MAX {
        world.say(0, "5|bob|x");
        world.conns[1].move_on(u64::MAX / 2, 0);
    }
    let heard = ids(&world.conns[1].hear());
    assert_eq!(heard.len(), UNACKNOWLEDGED_MAX, "all written, none acknowledged");
    world.conns[1].drains = true;
    world.conns[1].move_on(u64::MAX / 2, u64::MAX / 2);
    world.run();
    assert_eq!(ids(&world.conns[1].hear()).len(), UNACKNOWLEDGED_MAX);
}

#[test]
fn a_big_backlog_is_printed_page_by_page_as_the_reader_reads() {
    for manual in [false, true] {
        let mut world = eve_and_bob();
        let text = "x".repeat(500);
        for _ in 0..1500 {
            world.say(0, &format!("5|bob|{text}"));
        }
        world.say(1, if manual { "9|0\n2|bob" } else { "2|bob" });
        world.conns[1].hear();
        world.conns[1].drains = false;
        let mut heard = world.say(1, "6|1400\n6");
        world.say(0, "5|bob|a push while it prints");
        read_slowly(&mut world, 1, 1111);
        heard += &world.conns[1].hear();
        let finals: Vec<_> = heard.lines().filter(|line| line.starts_with("ok|")).collect();
        if manual {
            assert_eq!(finals, ["ok|deliver|1400|101", "ok|deliver|1501|0"]);
        } else {
            assert_eq!(finals, ["ok|deliver|1400|101", "ok|deliver|100|0"]);
            assert_eq!(ids(&heard).len(), 1501);
            assert_eq!(world.replica.undelivered("bob"), [0; 0]);
        }
        groups_are_whole(&heard);
    }
}

/// The data of each `deliver` are the last lines before its final line.
fn groups_are_whole(heard: &str) {
    let lines: Vec<_> = heard.lines().collect();
    for (at, line) in lines.iter().enumerate() {
        if let Some(rest) = line.strip_prefix("ok|deliver|") {
            let count: usize = rest.split('|').next().and_then(|count| count.parse().ok()).expect("a count");
            assert!(lines[at - count..at].iter().all(|line| line.starts_with("msg|")), "{heard}");
        }
    }
}

/// Serves the next ask of a connection. What it marks must have been acknowledged by its peer's kernel.
fn serve_checked(world: &mut World, n: usize) {
    let conn = &world.conns[n];
    if let Some(SessionOp::Mark { ranges, .. }) = conn.requests.front().map(|ask| &ask.what) {
        let arrived = usize::try_from(conn.acknowledged).expect("small");
        let whole = conn.output[..arrived].iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        let seen: BTreeSet<_> = ids(str::from_utf8(&conn.output[..whole]).expect("UTF-8")).into_iter().collect();
        let open = world.replica.undelivered("bob");
        for id in open.iter().filter(|id| ranges.iter().any(|range| range.contains(MessageId(**id)))) {
            assert!(seen.contains(id), "connection {n} marks {id}, which its peer does not have");
        }
    }
    world.serve(n);
}

/// One random life of two connections of bob's and a sender.
fn live(seed: u64) {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut world = World::new(3);
    world.say(0, "1|bob\n1|eve");
    world.say(0, "5|bob|old\n5|bob|older");
    for n in 1..3 {
        world.say(n, "2|bob");
        world.conns[n].drains = false;
    }
    let login_at = world.replica.index;
    let text = "t".repeat(random.usize(1..3000));
    let sends = random.u32(1..200);
    for _ in 0..random.usize(100..1500) {
        let n = random.usize(1..3);
        match random.u32(0..12) {
            0..3 if world.replica.index < login_at + u64::from(sends) => {
                world.conns[0].send(format!("5|bob|{}\n", &text[..random.usize(1..=text.len())]).as_bytes());
            }
            3 => world.conns[n].send(b"6\n"),
            4 => world.conns[n].send(b"12|x\n6|3\n12|y\n"),
            5 => {
                let step = random.u64(0..100_000);
                world.conns[n].move_on(step, 0);
            }
            6 => {
                let step = random.u64(0..100_000);
                world.conns[n].move_on(step, step);
            }
            7 if random.bool() => {
                world.replica.refuse = [None, Some(("feed", RetryCode::NotReady)), Some(("mark", RetryCode::NoQuorum))]
                    [random.usize(0..3)];
                world.conns[n].tick();
            }
            8 => serve_checked(&mut world, 0),
            9 => serve_checked(&mut world, n),
            _ => {
                world.tell(n);
            }
        }
    }
    world.replica.refuse = None;
    for _ in 0..400 {
        for n in 0..3 {
            world.conns[n].move_on(u64::MAX / 2, u64::MAX / 2);
            world.conns[n].tick();
            while !world.conns[n].requests.is_empty() {
                serve_checked(&mut world, n);
            }
            while world.tell(n) {}
        }
    }
    let all: Vec<_> = (login_at + 1..=world.replica.index).collect();
    for n in 1..3 {
        let heard = world.conns[n].hear();
        groups_are_whole(&heard);
        let mut seen = BTreeSet::new();
        assert!(ids(&heard).into_iter().all(|id| seen.insert(id)), "seed {seed}: connection {n} was shown one twice");
        let pushed: Vec<_> = ids(&heard).into_iter().filter(|id| *id > login_at).collect();
        assert!(pushed.is_sorted(), "seed {seed}: connection {n}: pushes out of order");
        let sent: BTreeSet<_> = all.iter().copied().filter(|id| is_message(&world, *id)).collect();
        assert_eq!(pushed.into_iter().collect::<BTreeSet<_>>(), sent, "seed {seed}: connection {n} misses some");
        assert_eq!(finals(&heard, "ok|deliver") + finals(&heard, "retry|"), world.conns[n].delivers, "seed {seed}");
    }
    assert!(world.replica.undelivered("bob").iter().all(|id| *id <= login_at), "seed {seed}: every push is marked");
}

fn is_message(world: &World, id: u64) -> bool {
    let all = world.conns[0].output.split(|byte| *byte == b'\n');
    let sent = format!("ok|sent|bob|{id}|");
    let queued = format!("ok|queued|bob|{id}|");
    all.into_iter().any(|line| line.starts_with(sent.as_bytes()) || line.starts_with(queued.as_bytes()))
}

fn finals(heard: &str, start: &str) -> usize {
    heard.lines().filter(|line| line.starts_with(start)).count()
}

#[test]
fn nothing_is_lost_repeated_reordered_or_marked_too_early_under_any_interleaving() {
    for seed in 0..runs(40, 300) {
        live(seed);
    }
}
