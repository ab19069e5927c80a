//! Tests of when the updates for a session are sent.

use chat::{Message, Millis, Text};

use super::*;
use crate::replica::delivery::fanout::{PAUSE, PUSHES_PER_STEP};

const BOB: AccountId = AccountId(7);
const SESSION: SessionId = SessionId(1);

fn name() -> Name {
    Name::fold("bob").expect("a name")
}

fn registry() -> Registry {
    let mut registry = Registry::default();
    registry.open(SESSION, User::Replica, Backlog::default());
    registry.log_in(SESSION, name(), BOB, []);
    registry
}

fn push(registry: &mut Registry, id: u64) {
    let text = Text::new("hi").expect("a text");
    let message = Message { id: MessageId(id), from: name(), to: name(), time: Millis(0), text };
    registry.on_applied(Effect::Push { to: BOB, from: BOB, message, facts: Vec::new() });
}

/// Flushes the registry, and returns the size of each batch of updates for the first session.
fn flushed(registry: &mut Registry, now: Instant) -> Vec<usize> {
    let of_first = |(session, updates): (SessionId, Vec<SessionUpdate>)| (session == SESSION).then_some(updates.len());
    registry.flush(now).into_iter().filter_map(of_first).collect()
}

#[test]
fn a_push_waits_for_the_answer_to_a_write_but_not_for_long() {
    let mut registry = registry();
    let start = Instant::now();
    push(&mut registry, 1);
    assert_eq!(flushed(&mut registry, start), [1], "nothing waits: at once");
    assert_eq!(registry.next_flush_at(), None);

    registry.await_write(SESSION);
    push(&mut registry, 2);
    assert!(flushed(&mut registry, start).is_empty());
    assert_eq!(registry.next_flush_at(), Some(start + HELD_MAX));
    registry.answer_write(SESSION, Slot(1), Ok(SessionResponse::Outcome(Outcome::Marked)), AsOf(2));
    push(&mut registry, 3);
    assert_eq!(flushed(&mut registry, start), [3], "together with the answer, in order");

    registry.await_write(SESSION);
    push(&mut registry, 4);
    let later = start + HELD_MAX / 2;
    assert!(flushed(&mut registry, later).is_empty());
    assert!(flushed(&mut registry, start + HELD_MAX).is_empty(), "from its own push on");
    assert_eq!(registry.next_flush_at(), Some(later + HELD_MAX));
    assert_eq!(flushed(&mut registry, later + HELD_MAX), [1], "long enough");
    assert_eq!(registry.next_flush_at(), None);
}

#[test]
fn the_answer_to_a_receipt_is_held_unless_it_is_awaited() {
    let mut registry = registry();
    let start = Instant::now();
    let request = |awaited| ReceiptRequest { session: SESSION, slot: Slot(1), awaited };
    registry.answer_receipt(request(false), Outcome::Marked, AsOf(1));
    assert!(flushed(&mut registry, start).is_empty());
    push(&mut registry, 2);
    assert_eq!(flushed(&mut registry, start), [2], "with the next push");
    registry.answer_receipt(request(false), Outcome::Marked, AsOf(3));
    assert!(flushed(&mut registry, start).is_empty());
    assert_eq!(flushed(&mut registry, start + HELD_MAX), [1], "or alone, after a while");
    registry.answer_receipt(request(true), Outcome::Marked, AsOf(4));
    assert_eq!(flushed(&mut registry, start + HELD_MAX), [1], "at once");
}

#[test]
fn a_session_that_handles_nothing_is_told_once_that_it_missed_more() {
    let mut registry = registry();
    let now = Instant::now();
    for id in 1..=10_000 {
        push(&mut registry, id);
    }
    let pieces = flushed(&mut registry, now);
    assert!(matches!(pieces[..], [..=300]), "{pieces:?}");
    for id in 10_001..=20_000 {
        push(&mut registry, id);
    }
    assert!(flushed(&mut registry, now).is_empty(), "it has not read the first");
}

#[test]
fn pushes_stay_in_order_when_an_account_drops_below_the_fanout_limit() {
    let mut registry = registry();
    for session in (2..=FANOUT_CONNECTIONS_MIN as u64).map(SessionId) {
        registry.open(session, User::Replica, Backlog::default());
        registry.log_in(session, name(), BOB, []);
    }
    push(&mut registry, 1);
    registry.log_out(SessionId(2));
    push(&mut registry, 2);
    assert!(registry.due.at_once.is_empty(), "both wait for the end of the turn");
    assert_eq!(flushed(&mut registry, Instant::now()), [2]);
}

#[test]
fn a_wave_ends_when_its_account_is_deleted_or_suspended() {
    let at = MessageId(2);
    for effect in [Effect::Gone { at, account: BOB }, Effect::Suspended { at, account: BOB }] {
        let mut registry = registry();
        let connections = 2 * PUSHES_PER_STEP;
        for session in (2..=connections as u64).map(SessionId) {
            registry.open(session, User::Replica, Backlog::default());
            registry.log_in(session, name(), BOB, []);
        }
        let start = Instant::now();
        push(&mut registry, 1);
        assert_eq!(registry.flush(start).len(), PUSHES_PER_STEP);
        registry.on_applied(effect);
        assert_eq!(registry.flush(start + PAUSE).len(), connections, "each is told that it is logged out");
        assert_eq!(registry.next_flush_at(), None);
    }
}

#[test]
fn other_updates_are_sent_at_once_and_flush_held_pushes() {
    let mut registry = registry();
    let start = Instant::now();
    registry.await_write(SESSION);
    push(&mut registry, 1);
    assert!(flushed(&mut registry, start).is_empty());
    registry.notify(SESSION, SessionUpdate::Drain(chat::ByeCode::Draining));
    assert_eq!(flushed(&mut registry, start), [2]);
    assert!(flushed(&mut registry, start + HELD_MAX).is_empty(), "and not again");
}
