//! An `ack` of many messages.

use chat::RetryCode;

use super::unacked::ACK_MESSAGES_MAX;
use crate::session::testkit::World;

const MESSAGES: usize = 3 * ACK_MESSAGES_MAX;
/// Bob's first message. Two accounts were made before it.
const FIRST: usize = 3;
const LAST: usize = FIRST + MESSAGES - 1;

/// Connection 0 speaks for eve, who has sent [`MESSAGES`]; connection 1 for bob, who was shown all of them.
fn shown() -> World {
    let mut world = World::new(2);
    world.say(0, "1|bob\n1|eve");
    for _ in 0..MESSAGES {
        world.say(0, "5|bob|x");
    }
    let heard = world.say(1, "9|0\n2|bob\n6");
    assert!(heard.ends_with(&format!("ok|deliver|{MESSAGES}|0\n")));
    world.replica.asked.clear();
    world
}

fn undelivered(world: &World) -> usize {
    world.replica.undelivered("bob").len()
}

/// Marking a million messages in one command would stall every replica.
#[test]
fn a_command_marks_a_bounded_number_of_messages() {
    let mut world = shown();
    world.conns[1].send(format!("9|{LAST}\n5|eve|after it\n").as_bytes());
    let mut before = undelivered(&world);
    while world.serve_one() {
        let after = undelivered(&world);
        assert!(before - after <= ACK_MESSAGES_MAX, "{before} to {after}");
        assert!(after == 0 || !world.replica.asked.contains(&"send"), "nothing overtakes it");
        before = after;
        world.tell(1);
    }
    assert_eq!(before, 0);
    world.run();
    let heard = world.conns[1].hear();
    assert!(heard.starts_with(&format!("ok|ack|{LAST}\nok|sent|eve|")), "{heard}");
}

#[test]
fn a_partial_ack_marks_shown_messages_up_to_its_id() {
    let mut world = shown();
    let id = FIRST + MESSAGES / 2;
    assert_eq!(world.say(1, &format!("9|{id}")), format!("ok|ack|{id}\n"));
    assert_eq!(undelivered(&world), LAST - id);
    world.replica.asked.clear();
    assert_eq!(world.say(1, &format!("9|{LAST}\n9|{LAST}")), format!("ok|ack|{LAST}\n").repeat(2));
    assert_eq!(undelivered(&world), 0);
    assert_eq!(world.replica.asked.last(), Some(&"ack"), "the last one is short again");
}

#[test]
fn a_key_is_checked_before_the_first_step_and_stored_with_the_last() {
    let mut world = shown();
    assert!(world.say(1, "@k|5|eve|x").starts_with("@k|ok|sent|eve|"));
    let heard = world.say(1, &format!("@k|9|{LAST}"));
    assert!(heard.starts_with("@k|err|KEY_REUSED|") && undelivered(&world) == MESSAGES, "{heard}");
    let ack = format!("@l|9|{LAST}");
    world.replica.refuse = Some(("ack", RetryCode::Busy));
    assert!(world.say(1, &ack).starts_with("@l|retry|UNKNOWN|"), "some of it may be done");
    world.replica.refuse = None;
    assert_eq!(world.say(1, &ack), format!("@l|ok|ack|{LAST}\n"));
    assert_eq!(undelivered(&world), 0);
    assert_eq!(world.say(1, &ack), format!("@l|ok|ack|{LAST}\n"));
}

#[test]
fn an_ack_is_refused_when_its_account_is_deleted() {
    let mut world = shown();
    world.conns[1].send(format!("9|{LAST}\n").as_bytes());
    assert!(world.serve(1) && world.tell(1), "the first step is known");
    let other = world.connect(crate::session::testkit::config());
    world.conns[other].send(b"2|bob\n4\n");
    while world.serve(other) || world.tell(other) {}
    assert!(world.conns[other].hear().ends_with("ok|delete|bob\n"));
    world.run();
    let heard = world.conns[1].hear();
    assert!(heard.contains("err|NOT_LOGGED_IN|"), "{heard}");
}
