//! Tests of a session's requests for rooms and chats.

use crate::session::limits::ROOMS_PER_PAGE;
use crate::session::testkit::{World, ids};

const AT: &str = "1970-01-01T00:00:00.000Z";

/// Connection 0 speaks for ann, 1 for bob: accounts 1 and 2. Both are in #ops, which is entry 3.
fn in_ops() -> World {
    let mut world = World::new(2);
    world.say(0, "1|ann");
    world.say(1, "1|bob");
    assert_eq!(world.say(0, "join|#Ops"), "ok|join|#ops|1\n");
    assert_eq!(world.say(1, "14|#ops"), "ok|join|#ops|2\n");
    world
}

#[test]
fn a_room_is_created_joined_written_to_listed_and_deleted() {
    let mut world = in_ops();
    assert_eq!(world.say(0, "@k|5|#ops|disk 3 is full"), format!("@k|ok|sent|#ops|5|{AT}\n"));
    assert_eq!(
        world.say(1, "7|#ops\n18\n19|#ops|5\n18"),
        format!(
            "msg|5|ann|#ops|{AT}|disk 3 is full\n\
             past|5|ann|#ops|{AT}|disk 3 is full\nok|history|1\n\
             chat|#ops|5|{AT}|0|1|\nok|chats|1\n\
             ok|read|#ops|5\n\
             chat|#ops|5|{AT}|5|0|\nok|chats|1\n"
        )
    );
    assert_eq!(world.say(1, "19|#ops|1"), "ok|read|#ops|5\n", "the mark never moves back");
    assert_eq!(world.say(0, "20|#ops|topic|on | call\n20|#ops|access|closed"), "ok|set|#ops\nok|set|#ops\n");
    assert_eq!(
        world.say(1, "16\n17|#ops"),
        "room|#ops|2|closed|on | call\nok|rooms|1|1\n\
         member|ann|owner|offline\nmember|bob|member|offline\nok|members|#ops|2|2\n"
    );
    assert!(world.say(1, "21|#ops").starts_with("err|FORBIDDEN|"));
    assert_eq!(world.say(1, "15|#ops"), "ok|leave|#ops\n");
    for line in ["7|#ops", "17|#ops", "19|#ops|5", "15|#ops"] {
        assert!(world.say(1, line).starts_with("err|NOT_A_MEMBER|"), "{line}");
    }
    assert_eq!(world.say(1, "16"), "ok|rooms|0|0\n");
    assert_eq!(world.say(0, "@e|21|#ops\n@e|21|#ops"), "@e|ok|end|#ops\n@e|ok|end|#ops\n");
    assert!(world.say(0, "5|#ops|x").starts_with("err|NO_SUCH_ROOM|"));
}

#[test]
fn a_slow_reader_gets_the_messages_of_its_rooms_and_other_devices_in_one_order() {
    let mut world = World::new(3);
    world.say(0, "1|ann");
    world.say(1, "1|bob\n14|#ops\n14|#dev");
    world.say(0, "14|#ops\n5|#ops|before");
    world.say(2, "2|bob");
    world.conns[1].hear();
    world.conns[1].drains = false;
    let mut told = 0;
    for n in 0..200 {
        let (conn, to) = [(0, "#ops"), (0, "bob"), (2, "ann"), (2, "#dev"), (1, "#ops")][n % 5];
        world.conns[conn].send(format!("5|{to}|{}\n", "x".repeat(n * 9 + 1)).as_bytes());
        world.run();
        told += usize::from(conn != 1);
    }
    let core = &world.conns[1].core;
    assert!(core.held().total() - core.held().output + core.receipts_bytes() < 32 << 10);
    world.conns[1].drains = true;
    world.conns[1].move_on(u64::MAX / 2, u64::MAX / 2);
    for _ in 0..100 {
        world.run();
        world.conns[1].tick();
    }
    let heard = world.conns[1].hear();
    assert!(ids(&heard).len() == told && ids(&heard).is_sorted_by(|one, next| one < next), "{:?}", ids(&heard));
    assert_eq!(heard.lines().filter(|line| line.starts_with("ok|sent|#ops|")).count(), 40);
}

#[test]
fn a_refused_change_of_a_room_costs_no_entry() {
    let mut world = in_ops();
    let before = world.replica.index;
    assert!(world.say(1, "20|#ops|topic|x").starts_with("err|FORBIDDEN|"));
    assert!(world.say(1, "14|#ops|eve").starts_with("err|NO_SUCH_USER|"));
    assert_eq!(world.replica.index, before);
}

#[test]
fn a_room_search_covers_all_pages_of_rooms() {
    let mut world = World::new(1);
    world.say(0, "1|ann");
    let rooms = 2 * ROOMS_PER_PAGE + 1;
    for n in 0..rooms {
        world.say(0, &format!("14|#r{n:04}"));
    }
    let heard = world.say(0, "16|7$");
    let shown: Vec<&str> = heard.lines().filter(|line| line.starts_with("room|")).collect();
    let matching = (0..rooms).filter(|n| n % 10 == 7).count();
    assert_eq!((shown.len(), shown[1]), (matching, "room|#r0017|1|open|"));
    assert!(heard.ends_with(&format!("ok|rooms|{matching}|{matching}\n")));
    assert!(world.say(0, &format!("16|>#r{:04}", rooms - 3)).ends_with("ok|rooms|2|2\n"));
    assert!(world.say(0, "16|(").starts_with("err|BAD_REGEX|"));
}

#[test]
fn an_open_room_after_hundreds_of_private_ones_is_listed() {
    let mut world = World::new(2);
    world.say(0, "1|ann");
    world.say(1, "1|bob");
    for n in 0..2 * ROOMS_PER_PAGE {
        world.say(0, &format!("14|#r{n:04}\n20|#r{n:04}|access|closed"));
    }
    world.say(0, "14|#zoo");
    assert_eq!(world.say(1, "16"), "room|#zoo|1|open|\nok|rooms|1|1\n");
}

#[test]
fn an_account_in_many_rooms_is_deleted_with_one_request() {
    let mut world = World::new(1);
    world.say(0, "1|ann");
    for n in 0..3 * chat::limits::LEAVE_BATCH_ROOMS_MAX {
        world.say(0, &format!("14|#r{n}"));
    }
    assert_eq!(world.say(0, "4"), "ok|delete|ann\n");
    world.say(0, "1|bob");
    assert_eq!(world.say(0, "16"), "ok|rooms|0|0\n");
}

/// `#оps` with a Cyrillic `о` looks like `#ops`. Such a room stays usable if an earlier release created it.
#[test]
fn a_room_that_looks_like_another_is_entered_if_it_exists_and_not_created() {
    let mut world = World::new(2);
    world.say(0, "1|bob");
    world.say(1, "1|eve");
    let heard = world.say(0, "14|#оps");
    assert!(heard.starts_with("err|BAD_NAME|") && heard.contains("Cyrillic"), "{heard}");
    let room = chat::Name::fold_room("#оps").expect("a name");
    let principal =
        chat::Principal { name: chat::Name::from_stored("bob"), id: world.replica.account("bob").expect("bob") };
    let change = chat::Change::Room(chat::RoomRequest { room, change: chat::RoomChange::Join(None) });
    world.replica.apply(&chat::Command::Change { principal, key: None, change }, &mut Vec::new());
    assert_eq!(world.say(1, "14|#оps"), "ok|join|#оps|2\n");
    assert_eq!(world.say(1, "14|#оps\n5|#оps|hi\n15|#оps").lines().count(), 3);
    assert_eq!(world.say(1, "14|#ольга"), "ok|join|#ольга|1\n");
}

#[test]
fn a_refusal_to_add_somebody_who_blocks_the_sender_says_so() {
    let mut world = in_ops();
    world.replica.storage.set_format(2);
    world.say(1, "15|#ops\nblock|ann");
    let heard = world.say(0, "14|#ops|bob");
    assert!(heard.starts_with("err|FORBIDDEN|") && heard.contains("block"), "{heard}");
}

#[test]
fn a_deleted_account_can_be_unblocked() {
    let mut world = in_ops();
    world.replica.storage.set_format(6);
    assert_eq!(world.say(0, "block|bob"), "ok|block|bob\n");
    world.say(1, "4");
    assert_eq!(world.say(0, "unblock|bob"), "ok|unblock|bob\n");
    assert!(world.say(0, "unblock|bob").starts_with("err|NO_SUCH_USER|"));
}
