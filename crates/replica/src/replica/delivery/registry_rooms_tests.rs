//! Tests of which sessions are notified of events in a room, and of an account's actions on its other connections.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::{
    AccountId, ConversationEvent, Effect, EventKind, Message, MessageId, Millis, Name, Outcome, ReadMark, Text,
};

use super::push_rounds::MEMBERS_PER_STEP;
use super::registry::Registry;
use crate::replica::fair_use::user::User;
use crate::session::delivery::backlog::Backlog;
use crate::session::messages::{AsOf, PushKind, SessionId, SessionResponse, SessionUpdate, Slot};

const ANN: AccountId = AccountId(1);
const BOB: AccountId = AccountId(2);
const ROOM: AccountId = AccountId(3);
/// Ann has two devices.
const LAPTOP: SessionId = SessionId(11);
const PHONE: SessionId = SessionId(12);
const BOBS: SessionId = SessionId(21);

fn name(text: &str) -> Name {
    Name::from_stored(text)
}

fn registry(rooms: &[&str]) -> Registry {
    let mut registry = Registry::default();
    for (session, account, word) in [(LAPTOP, ANN, "ann"), (PHONE, ANN, "ann"), (BOBS, BOB, "bob")] {
        registry.open(session, User::Replica, Backlog::default());
        registry.log_in(session, name(word), account, rooms.iter().map(|room| name(room)));
    }
    registry
}

fn message(id: u64, to: &str) -> Message {
    Message { id: MessageId(id), from: name("ann"), to: name(to), time: Millis(0), text: Text::from_stored("x") }
}

fn event(at: u64, what: EventKind) -> ConversationEvent {
    let chat = name("#ops");
    let by = name("ann");
    let value = String::new();
    ConversationEvent { at: MessageId(at), chat, time: Millis(0), what, by, value }
}

fn posted(id: u64) -> Effect {
    Effect::MessagePosted { room: ROOM, from: ANN, message: message(id, "#ops"), facts: Vec::new() }
}

/// Answers the session whose request became the entry `id`.
fn answer(registry: &mut Registry, session: SessionId, id: u64) {
    let sent = SessionResponse::Outcome(Outcome::Sent { id: MessageId(id), online: true, time: Millis(0) });
    registry.answer_applied(session, Slot(1), MessageId(id), sent, AsOf(id));
}

/// What each session was told, as letters: a message, one of its own, an event, an answer, the logout.
fn delivered(registry: &mut Registry) -> Vec<(SessionId, String)> {
    let letter = |update: &SessionUpdate| match update {
        SessionUpdate::Push { kind: PushKind::Received, .. } => 'm',
        SessionUpdate::Push { kind: PushKind::Seen, .. } => 's',
        SessionUpdate::Push { kind: PushKind::Own, .. } => 'o',
        SessionUpdate::Push { kind: PushKind::Event, .. } => 'e',
        SessionUpdate::Answered(..) => 'a',
        SessionUpdate::LoggedOut(_) => 'l',
        _ => '?',
    };
    let letters = |(session, updates): (SessionId, Vec<SessionUpdate>)| (session, updates.iter().map(letter).collect());
    let mut delivered: Vec<_> = registry.flush(Instant::now()).into_iter().map(letters).collect();
    delivered.sort_unstable();
    delivered
}

fn all(laptop: &str, phone: &str, bobs: &str) -> Vec<(SessionId, String)> {
    let all = [(LAPTOP, laptop), (PHONE, phone), (BOBS, bobs)];
    all.into_iter()
        .filter(|(_, delivered)| !delivered.is_empty())
        .map(|(session, delivered)| (session, delivered.to_owned()))
        .collect()
}

#[test]
fn a_room_message_is_pushed_to_every_device_except_the_sending_one() {
    let mut registry = registry(&["#ops", "#dev"]);
    assert_eq!(registry.member_count(&name("#ops")), 2);
    answer(&mut registry, LAPTOP, 5);
    registry.on_applied(posted(5));
    assert_eq!(delivered(&mut registry), all("ao", "s", "s"));
    registry.on_applied(posted(6));
    assert_eq!(delivered(&mut registry), all("s", "s", "s"), "nobody was told that it is stored");
}

#[test]
fn a_direct_message_is_copied_to_the_senders_other_devices() {
    let mut registry = registry(&[]);
    answer(&mut registry, LAPTOP, 5);
    registry.on_applied(Effect::Push { to: BOB, from: ANN, message: message(5, "bob"), facts: Vec::new() });
    assert_eq!(delivered(&mut registry), all("ao", "s", "m"));
    answer(&mut registry, LAPTOP, 6);
    registry.on_applied(Effect::Push { to: ANN, from: ANN, message: message(6, "ann"), facts: Vec::new() });
    assert_eq!(delivered(&mut registry), all("am", "m", ""), "a message to oneself is a received one");
}

#[test]
fn members_are_notified_of_joins_and_leaves() {
    let mut registry = registry(&[]);
    registry.on_applied(posted(5));
    assert_eq!(delivered(&mut registry), all("", "", ""));
    registry.on_applied(Effect::Joined { account: ANN, event: event(6, EventKind::Joined) });
    registry.on_applied(posted(7));
    assert_eq!(delivered(&mut registry), all("es", "es", ""));
    registry.on_applied(Effect::Joined { account: BOB, event: event(8, EventKind::Joined) });
    registry.on_applied(Effect::Left { account: ANN, event: event(9, EventKind::Left) });
    registry.on_applied(posted(10));
    assert_eq!(delivered(&mut registry), all("ee", "ee", "ees"));
    registry.on_applied(Effect::Ended(event(11, EventKind::Ended)));
    registry.on_applied(posted(12));
    assert_eq!(delivered(&mut registry), all("", "", "e"));
    assert_eq!(registry.member_count(&name("#ops")), 0);
}

#[test]
fn a_read_mark_is_pushed_to_the_other_devices_of_its_account() {
    let mut registry = registry(&["#ops"]);
    let mark = ReadMark { account: ANN, chat: ROOM, up_to: MessageId(5) };
    registry.record_read_mark(PHONE, mark);
    registry.on_applied(Effect::Read { mark, event: event(6, EventKind::Read) });
    assert_eq!(delivered(&mut registry), all("e", "", ""));
}

#[test]
fn an_account_without_sessions_is_removed_from_the_roster() {
    let mut registry = registry(&["#ops"]);
    registry.log_out(LAPTOP);
    assert_eq!(registry.member_count(&name("#ops")), 2);
    registry.log_out(PHONE);
    assert_eq!(registry.member_count(&name("#ops")), 1);
    registry.on_applied(Effect::Gone { at: MessageId(9), account: BOB });
    assert_eq!(registry.member_count(&name("#ops")), 0);
}

/// The account would stay online if any connection stayed logged in.
#[test]
fn deleting_an_account_logs_out_and_notifies_all_its_sessions() {
    let mut registry = registry(&["#ops"]);
    assert_eq!(registry.on_applied(Effect::Gone { at: MessageId(7), account: ANN }), [name("ann"), name("ann")]);
    assert_eq!(delivered(&mut registry), all("l", "l", ""));
    assert_eq!((registry.close(LAPTOP), registry.close(BOBS)), (None, Some(name("bob"))));
}

/// Pushing to all members at once would stall the replica's other clients, and cost one write per socket for each message.
#[test]
fn members_of_a_large_room_get_batched_pushes_in_rounds() {
    const MEMBERS: usize = 2 * MEMBERS_PER_STEP + 8;
    let mut registry = Registry::default();
    let start = Instant::now();
    for n in 1..=MEMBERS as u64 {
        registry.open(SessionId(n), User::Replica, Backlog::default());
        registry.log_in(SessionId(n), name(&format!("u{n}")), AccountId(100 + n), [name("#ops")]);
    }
    // How many members got one update, and how many two.
    let delivered = |registry: &mut Registry, now: Instant| {
        let delivered = registry.flush(now);
        [1, 2].map(|pieces| delivered.iter().filter(|(_, updates)| updates.len() == pieces).count())
    };
    registry.on_applied(posted(1));
    assert_eq!(delivered(&mut registry, start), [MEMBERS_PER_STEP, 0], "at once, because there was no earlier message");
    assert_eq!(registry.next_flush_at(), Some(start), "the others when everything else that is ready has had its turn");
    registry.on_applied(posted(2));
    assert_eq!(delivered(&mut registry, start), [0, MEMBERS_PER_STEP]);
    assert_eq!(delivered(&mut registry, start), [0, 8], "the end of the round");
    assert_eq!(delivered(&mut registry, start), [0, 0]);
    let next = registry.next_flush_at().expect("some have got only the first message");
    assert!(next > start, "there is a pause between rounds");
    assert_eq!(delivered(&mut registry, next), [MEMBERS_PER_STEP, 0]);
    assert_eq!(registry.next_flush_at(), None);
}

#[test]
fn a_new_password_logs_out_all_sessions_but_the_one_that_set_it() {
    let mut registry = registry(&["#ops"]);
    answer(&mut registry, PHONE, 5);
    assert_eq!(registry.on_applied(Effect::PasswordChanged { at: MessageId(5), account: ANN }), [name("ann")]);
    registry.on_applied(posted(6));
    assert_eq!(delivered(&mut registry), all("l", "as", "s"), "the phone goes on");
    assert_eq!(registry.on_applied(Effect::PasswordChanged { at: MessageId(7), account: ANN }), [name("ann")]);
    registry.on_applied(posted(8));
    assert_eq!(delivered(&mut registry), all("", "l", "s"), "it was set at another replica");
}

/// Ann is logged in on this many further connections, and each counts its messages.
fn open_connections(registry: &mut Registry, connections: u64) -> BTreeMap<SessionId, usize> {
    let sessions = (100..100 + connections).map(SessionId);
    for session in sessions.clone() {
        registry.open(session, User::Replica, Backlog::default());
        registry.log_in(session, name("ann"), ANN, []);
    }
    sessions.map(|session| (session, 0)).collect()
}

#[test]
fn a_connection_that_closes_during_a_fanout_to_150_does_not_affect_the_others() {
    let mut registry = registry(&[]);
    let mut now = Instant::now();
    let mut shown = open_connections(&mut registry, 150);
    registry.on_applied(Effect::Push { to: ANN, from: BOB, message: message(5, "ann"), facts: Vec::new() });
    let mut flush = |registry: &mut Registry, now: Instant| {
        for (session, updates) in registry.flush(now) {
            shown.entry(session).and_modify(|count| *count += updates.len());
        }
    };
    flush(&mut registry, now);
    // Some have got it, some not.
    for session in [100, 110, 249] {
        registry.close(SessionId(session));
    }
    while let Some(at) = registry.next_flush_at() {
        now = now.max(at);
        flush(&mut registry, now);
    }
    shown.retain(|session, _| registry.contains(*session));
    assert_eq!(shown.len(), 147);
    assert!(shown.values().all(|count| *count == 1), "{shown:?}");
}

#[test]
fn a_session_is_told_of_missed_updates_again_after_each_login() {
    let mut registry = registry(&["#ops"]);
    let joined = |at| Effect::Event(event(at, EventKind::Joined));
    let missed = |registry: &mut Registry| {
        let flushed = registry.flush(Instant::now()).into_iter().find(|(session, _)| *session == BOBS);
        let updates = flushed.map(|(_, updates)| updates).unwrap_or_default();
        let of = |one: &SessionUpdate| match one {
            SessionUpdate::Missed { account, .. } => Some(("messages", *account)),
            SessionUpdate::EventsMissed(account) => Some(("events", *account)),
            _ => None,
        };
        updates.iter().filter_map(of).collect::<Vec<_>>()
    };
    let mut id = 0;
    let mut happens = |registry: &mut Registry, times: u64| {
        for _ in 0..times {
            id += 2;
            registry.on_applied(posted(id));
            registry.on_applied(joined(id + 1));
        }
    };
    // It handles none of them.
    happens(&mut registry, 300);
    assert_eq!(missed(&mut registry), [("messages", BOB), ("events", BOB)]);
    happens(&mut registry, 1);
    assert_eq!(missed(&mut registry), [], "it knows");
    for account in [BOB, AccountId(9)] {
        registry.log_in(BOBS, name("bob"), account, [name("#ops")]);
        happens(&mut registry, 2);
        assert_eq!(missed(&mut registry), [("messages", account), ("events", account)]);
    }
}

/// Each member is compared with the accounts that have chosen a level.
#[test]
fn a_new_default_level_in_a_large_room_does_not_stall_the_replica() {
    const MEMBERS: u64 = 10_000;
    let mut registry = Registry::default();
    for n in 1..=MEMBERS {
        registry.open(SessionId(n), User::Replica, Backlog::default());
        registry.log_in(SessionId(n), name(&format!("n{n}")), AccountId(n), [name("#ops")]);
    }
    let times = (0..5).map(|_| {
        let except = (2..=MEMBERS).map(AccountId).collect();
        let begun = Instant::now();
        registry.on_applied(Effect::NotifyRoom { event: event(1, EventKind::Notify), except });
        begun.elapsed()
    });
    let fastest = times.min().expect("five");
    assert!(fastest < Duration::from_millis(100), "{fastest:?}");
    assert_eq!(delivered(&mut registry), [(SessionId(1), "eeeee".to_owned())]);
}
