//! What `oncall` shows to members and to callers.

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
