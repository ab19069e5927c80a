//! What `oncall` shows to members and to callers.

use chat::limits::CALLABLE_ROOMS_MAX;
use chat::pager::Duty;
use chat::prelude::*;
use chat::{Millis, Name};

use crate::session::testkit::World;

/// Ann is on call in the private room `#ops`, which takes callers. The second connection is bob's, who is no member.
fn world() -> World {
    let mut world = World::new(2);
    world.replica.storage.set_format(chat::NEWEST_FORMAT);
    world.say(1, "create|bob");
    world.say(0, "create|ann\njoin|#ops\nset|#ops|access|closed\nset|#ops|rotation|ann\nset|#ops|callers|anyone");
    world
}

#[test]
fn a_caller_learns_only_who_is_on_call_now_and_only_while_the_room_allows_it() {
    let mut world = world();
    assert_eq!(world.say(1, "oncall|#ops"), "oncall|ann|0\nok|oncall|#ops|-\n");
    assert!(world.say(1, "oncall|#ops|2055-01-04").starts_with("err|NOT_A_MEMBER|"));
    assert!(world.say(0, "oncall|#ops").contains("\ncallers|anyone\n"));
    world.say(0, "set|#ops|callers|members");
    assert!(world.say(1, "oncall|#ops").starts_with("err|NOT_A_MEMBER|"));
    assert!(!world.say(0, "oncall|#ops").contains("callers"));
}

#[test]
fn a_deleted_target_is_not_listed_because_its_name_can_be_taken_again() {
    let mut world = world();
    world.say(0, "set|#ops|then|1|bob,ann");
    assert!(world.say(0, "oncall|#ops").contains("\nthen|1|bob,ann\n"));
    world.say(1, "delete");
    assert!(world.say(0, "oncall|#ops").contains("\nthen|1|ann\n"));
}

#[test]
fn the_list_of_rooms_that_take_callers_is_limited() {
    let mut world = world();
    for room in 0..CALLABLE_ROOMS_MAX {
        world.say(0, &format!("join|#r{room}\nset|#r{room}|callers|anyone"));
    }
    assert!(world.say(1, "oncall").ends_with(&format!("|{CALLABLE_ROOMS_MAX}\n")));
}

#[test]
fn a_replica_with_a_slow_clock_shows_the_order_of_the_last_handoff_unless_a_time_is_given() {
    let mut world = world();
    assert!(!world.say(0, "join|#ops|bob\noverride|#ops|bob|1970-01-02T00:00Z|1h").contains("err|"));
    let handoff = Millis::parse_typed("1970-01-02").expect("a day");
    world.replica.now = Millis(handoff.0 - 1_000);
    let storage = &mut world.replica.storage;
    let Ok(Some(room)) = storage.account_id(&Name::from_stored("#ops")) else { panic!("it exists") };
    let Ok(duty) = storage.duty(room);
    let Ok(()) = storage.set_duty(room, &Duty { changed: handoff, ..duty });
    assert!(world.say(0, "oncall|#ops").contains("oncall|bob|0\n"));
    assert!(!world.say(0, "oncall|#ops|1970-01-01T23:59:59Z").contains("oncall|bob|"));
}
