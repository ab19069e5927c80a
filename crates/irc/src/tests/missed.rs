//! What a client gets after its login, and which direct messages count as delivered by that.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Instant;

use chat::MessageId;

use super::Rig;
use super::replica::FakeReplica;
use crate::exchange::DriverAction;
use crate::shared::GatewayShared;

fn numbered(ids: impl IntoIterator<Item = u64>) -> Vec<String> {
    ids.into_iter().map(|id| id.to_string()).collect()
}

/// Hands out these undelivered messages, all of which reach the client's kernel. Returns the gateway's orders.
fn deliver(replica: &mut FakeReplica, rig: &mut Rig, ids: impl IntoIterator<Item = u64>) -> Vec<DriverAction> {
    for id in ids {
        rig.pushes(&format!("msg|{id}|bob|alice|TIME|{id}"));
    }
    rig.translator.on_unacknowledged(Some(0));
    rig.run();
    replica.serve(rig);
    rig.actions.drain(..).collect()
}

#[test]
fn a_notice_names_the_chat_and_the_number_of_messages_that_are_left_out() {
    for (count, notice) in [
        (100, None),
        (101, Some("1 earlier message is left out in #ops")),
        (850, Some("750 earlier messages are left out in #ops")),
        (20_000, Some("at least 900 earlier messages are left out in #ops")),
    ] {
        let mut replica = FakeReplica::with("#ops", 1..=count, |id| id.to_string());
        let mut rig = replica.alice("server-time batch");
        assert!(replica.message_lines <= 250, "{} messages were read to show 100 of {count}", replica.message_lines);
        let after_names = rig.output.lines().skip_while(|line| !line.contains(" 366 ")).nth(1).unwrap_or_default();
        let told = after_names.split_once(":chat.irc NOTICE alice :").and_then(|(_, text)| text.split(" - ").next());
        assert_eq!(told, notice);
        assert_eq!(rig.texts(), numbered(count - 99..=count));
    }
}

#[test]
fn the_messages_after_a_bookmark_are_counted_in_one_further_page() {
    for (count, notice) in [(131, ":30 earlier messages are left out"), (20_000, ":at least 251 earlier messages")] {
        let gateway_state = Rc::<RefCell<GatewayShared>>::default();
        let now = Instant::now();
        gateway_state.borrow_mut().set_bookmark("alice", "u", MessageId(1), now);
        let mut replica = FakeReplica::with("#ops", 1..=count, |id| id.to_string());
        let rig = replica.login(&gateway_state, now, "alice", "server-time");
        assert!(rig.output.contains(notice), "{count}: {}", rig.output);
    }
}

#[test]
fn a_client_starts_at_the_later_of_its_bookmark_and_the_read_mark() {
    for (bookmark, read, first) in [(Some(3), 6, 7), (Some(6), 3, 7), (None, 6, 7), (Some(3), 9, 10)] {
        let gateway_state = Rc::<RefCell<GatewayShared>>::default();
        let now = Instant::now();
        if let Some(bookmark) = bookmark {
            gateway_state.borrow_mut().set_bookmark("alice", "u", MessageId(bookmark), now);
        }
        let mut replica = FakeReplica { read, ..FakeReplica::with("#ops", 1..=9, |id| id.to_string()) };
        assert_eq!(replica.login(&gateway_state, now, "alice", "server-time").texts(), numbered(first..=9));
    }
}

#[test]
fn old_direct_messages_are_acknowledged_up_to_the_first_that_the_client_was_not_sent() {
    let mut replica = FakeReplica { undelivered: 3, ..FakeReplica::with("alice", [2, 4], |id| id.to_string()) };
    let mut rig = replica.alice("server-time");
    assert_eq!(rig.texts(), ["2", "4"]);
    let actions = deliver(&mut replica, &mut rig, [2, 3, 4]);
    assert_eq!(actions, [DriverAction::FetchUndelivered, DriverAction::Acknowledge(1), DriverAction::LeaveUndelivered]);
    assert_eq!(rig.texts(), [""; 0]);
}

#[test]
fn a_client_with_chathistory_has_its_direct_messages_delivered_when_it_has_asked_for_all() {
    let mut replica = FakeReplica { undelivered: 5, ..FakeReplica::with("alice", 1..=5, |id| id.to_string()) };
    let mut rig = replica.alice("draft/chathistory");
    rig.send("CHATHISTORY LATEST bob * 3");
    replica.serve(&mut rig);
    assert_eq!((rig.texts(), rig.actions.pop_front()), (numbered(3..=5), None));
    rig.send("CHATHISTORY BEFORE bob msgid=3 3");
    replica.serve(&mut rig);
    assert_eq!(deliver(&mut replica, &mut rig, 1..=5), [DriverAction::FetchUndelivered, DriverAction::Acknowledge(5)]);
}

#[test]
fn sending_a_line_does_not_move_the_bookmark_past_messages_that_are_still_to_come() {
    let mut rig = Rig::alice("server-time");
    rig.send("PRIVMSG #ops :mine");
    rig.answers("send|#ops|mine", "ok|sent|#ops|50|TIME");
    rig.translator.on_unacknowledged(Some(0));
    rig.run();
    assert_eq!(rig.bookmark(), Some(10));
}

#[test]
fn the_messages_of_the_account_itself_are_not_among_the_unread_ones() {
    let mut replica = FakeReplica::with("#ops", 1..=3, |id| id.to_string());
    replica.messages[1].1 = "alice";
    assert_eq!(replica.alice("server-time").texts(), ["1", "3"]);
}
