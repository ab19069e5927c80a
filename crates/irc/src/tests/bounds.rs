//! The bounds on time and memory. The output buffer refuses more than its limit, which fails a test.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::{Duration, Instant};

use plainsong_bounds::OutputBuffer;
use plainsong_client::{Event, Remark};

use super::Rig;
use super::replica::FakeReplica;
use crate::exchange::DriverAction;
use crate::name_set::stored_bytes;

fn many_lines(id: u64) -> String {
    (0..2000).map(|line| format!("{id}.{line}\u{2028}")).collect()
}

/// A replica whose room has this many members besides alice and bob.
fn large_room(count: usize) -> FakeReplica {
    let mut replica = FakeReplica::with("#ops", [], many_lines);
    replica.members.extend((0..count).map(|n| format!("user{n:04}")));
    replica
}

/// The names in the 353 lines since the last call.
fn names(rig: &mut Rig) -> BTreeSet<String> {
    let lines = rig.lines();
    let lists = lines.iter().filter(|line| line.contains(" 353 ")).filter_map(|line| line.split_once("#ops :"));
    lists.flat_map(|(_, names)| names.split(' ')).map(str::to_owned).collect()
}

#[test]
fn a_long_answer_waits_for_a_client_that_does_not_read_and_is_complete_when_it_does() {
    let mut replica = large_room(5000);
    replica.messages = FakeReplica::with("#ops", 1..=10, many_lines).messages;
    let modes = format!("MODE #ops {}", "x".repeat(490));
    for (command, counted, count) in [
        ("CHATHISTORY LATEST #ops * 1000", " PRIVMSG ", 20_000),
        ("WHO #ops", " 352 ", 5002),
        ("WHO #ops %nr", " :USER", 5000),
        ("NAMES #ops", "user", 5000),
        ("LIST", " 322 ", 1000),
        (&modes, " 472 ", 490),
    ] {
        let mut rig = replica.alice("draft/chathistory batch labeled-response message-tags server-time");
        rig.lines();
        rig.reads = false;
        rig.send(&format!("@label=l {command}"));
        replica.serve(&mut rig);
        let unsent = rig.translator.exchange().borrow().output.len();
        assert!((OutputBuffer::BYTES_MAX / 2..=OutputBuffer::BYTES_MAX).contains(&unsent), "{command}: {unsent}");
        rig.reads = true;
        rig.run();
        replica.serve(&mut rig);
        assert_eq!(rig.output.matches(counted).count(), count, "{command}");
        let lines = rig.lines();
        let [first, inside @ .., last] = &lines[..] else { panic!("{command}: no batch") };
        assert!(first.starts_with("@label=l :chat.irc BATCH +1 ") && last == ":chat.irc BATCH -1", "{first} {last}");
        assert!(inside.iter().all(|line| line.starts_with("@batch=1")), "{command}");
    }
}

#[test]
fn a_long_labelled_answer_without_batches_ends_with_an_ack() {
    let mut replica = large_room(100);
    let mut rig = replica.alice("labeled-response");
    rig.lines();
    rig.send("@label=l WHO #ops");
    replica.serve(&mut rig);
    let lines = rig.lines();
    assert_eq!(lines.iter().filter(|line| line.starts_with('@')).collect::<Vec<_>>(), ["@label=l :chat.irc ACK"]);
    assert_eq!((lines.len(), lines[103].starts_with('@')), (104, true));
}

#[test]
fn a_turn_writes_a_bounded_number_of_lines() {
    let mut rig = Rig::alice("batch");
    rig.pushes(&format!("msg|11|bob|#ops|TIME|{}", "x\u{2028}".repeat(2000)));
    assert_eq!(rig.texts().len(), 2000);
    let line_bytes = ":bob!u@plainsong PRIVMSG #ops :x\r\n".len() as u64;
    assert!(rig.turn_bytes_max <= 256 * line_bytes, "{}", rig.turn_bytes_max);
}

#[test]
fn pushes_before_a_reply_take_bounded_memory_and_come_once_and_in_order() {
    let text = |id| format!("{id:0400}");
    let mut replica = FakeReplica::with("#ops", [], text);
    let mut rig = replica.alice("draft/message-redaction");
    rig.send("PRIVMSG #ops :own");
    rig.answers("send|#ops|own", "ok|sent|#ops|500|TIME");
    rig.lines();
    // The request that moves the read mark waits for its reply.
    for id in 1..=1000 {
        let (from, to) = if id == 500 { ("alice", "#ops") } else { ("bob", if id > 900 { "alice" } else { "#ops" }) };
        replica.messages.push((id, from, to, text(id)));
        if id != 500 {
            rig.pushes(&format!("msg|{id}|bob|{to}|TIME|{}", text(id)));
        }
        if id == 900 {
            rig.pushes("event|#ops|TIME|erased|bob|7");
        }
    }
    assert!(rig.translator.exchange().borrow().pushes.bytes() < 32 * 1024);
    replica.serve(&mut rig);
    assert_eq!(rig.output.lines().position(|line| line.ends_with("REDACT #ops 7")), Some(899));
    assert_eq!(rig.texts(), (1..=1000).filter(|id| *id != 500).map(text).collect::<Vec<_>>());
    rig.translator.on_unacknowledged(Some(0));
    rig.run();
    assert_eq!((rig.actions.pop_front(), rig.bookmark()), (Some(DriverAction::Acknowledge(999)), Some(1000)));
}

#[test]
fn skipped_pushes_are_requested_again_after_an_outage() {
    let text = |id| format!("{id:0400}");
    let mut replica = FakeReplica::with("#ops", 11..=110, text);
    let mut rig = Rig::alice("batch");
    rig.send("PING x");
    for id in 11..=110 {
        rig.pushes(&format!("msg|{id}|bob|#ops|TIME|{}", text(id)));
    }
    rig.answers("ping", "ok|ping|");
    rig.answers("history|#ops|>40|64", "retry|NO_QUORUM|no majority");
    replica.serve(&mut rig);
    assert_eq!(rig.texts(), (11..=110).map(text).collect::<Vec<_>>());
}

#[test]
fn direct_messages_wait_while_the_kernel_of_the_client_lacks_many() {
    let mut rig = Rig::alice("batch");
    for id in 11..=530 {
        rig.pushes(&format!("msg|{id}|bob|alice|TIME|x"));
    }
    assert_eq!(rig.texts().len(), 512);
    assert!(rig.translator.exchange().borrow().ack_points.len() <= 64);
    rig.translator.on_unacknowledged(Some(0));
    rig.run();
    assert_eq!((rig.actions.pop_front(), rig.texts().len()), (Some(DriverAction::Acknowledge(512)), 8));
}

#[test]
fn a_command_without_a_request_still_counts_against_the_rate() {
    let mut rig = Rig::alice("batch");
    rig.counted = 0;
    rig.send("VERSION\nTIME\nNOSUCH\nPONG x\nPRIVMSG\nCAP LS\nPING x");
    assert_eq!(rig.counted, 6);
    rig.answers("ping", "ok|ping|");
    assert_eq!(rig.counted, 6);
}

#[test]
fn logins_to_a_large_room_share_one_list_of_members() {
    let gateway_state = Rc::default();
    let now = Instant::now();
    let mut replica = large_room(300);
    let mut rigs = vec![replica.login(&gateway_state, now, "alice", "batch")];
    let member_lines = replica.member_lines;
    let bytes = stored_bytes();
    let all = names(&mut rigs[0]);
    assert_eq!(all.len(), 302);
    for n in 0..50 {
        let mut rig = replica.login(&gateway_state, now, &format!("user{n:04}"), "batch");
        assert_eq!(names(&mut rig), all);
        rigs.push(rig);
    }
    assert_eq!((replica.member_lines, stored_bytes()), (member_lines, bytes));
    for rig in &mut rigs {
        rig.waits(2);
        replica.serve(rig);
        assert_eq!(rig.lines(), [""; 0]);
    }
    assert_eq!(replica.member_lines, 2 * member_lines, "one list verifies all");
    drop(rigs);
    gateway_state.borrow_mut().forget_expired(now + Duration::from_secs(60));
    assert_eq!(stored_bytes(), 0);
}

#[test]
fn a_shared_list_with_the_right_count_and_a_wrong_name_is_corrected() {
    let gateway_state = Rc::default();
    let now = Instant::now();
    let mut replica = large_room(100);
    replica.login(&gateway_state, now, "alice", "batch");
    replica.members[1] = "carol".to_owned();
    let mut rig = replica.login(&gateway_state, now, "alice", "batch");
    assert!(names(&mut rig).contains("user0000"));
    rig.waits(2);
    replica.serve(&mut rig);
    assert_eq!(rig.lines(), [":user0000 PART #ops", ":carol JOIN #ops"]);
}

#[test]
fn a_shared_list_with_another_count_is_not_used() {
    let gateway_state = Rc::default();
    let now = Instant::now();
    let mut replica = large_room(100);
    replica.login(&gateway_state, now, "alice", "batch");
    replica.members.insert(1, "carol".to_owned());
    let mut rig = replica.login(&gateway_state, now + Duration::from_secs(1), "alice", "batch");
    assert!(names(&mut rig).contains("carol"));
}

#[test]
fn connections_that_have_lost_events_at_the_same_time_ask_for_the_members_once() {
    let gateway_state = Rc::default();
    let now = Instant::now();
    let mut replica = large_room(100);
    let mut rigs: Vec<Rig> = (0..5).map(|_| replica.login(&gateway_state, now, "alice", "batch")).collect();
    replica.members.remove(1);
    replica.member_lines = 0;
    for rig in &mut rigs {
        rig.lines();
        rig.event(Event::Note(Remark { code: "EVENTS_MISSED".to_owned(), text: String::new() }));
    }
    for rig in &mut rigs {
        rig.waits(1);
        replica.serve(rig);
        assert_eq!(rig.lines(), [":user0000 PART #ops"]);
    }
    assert_eq!(replica.member_lines, 101);
}
