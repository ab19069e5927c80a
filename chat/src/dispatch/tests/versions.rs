//! The versions by which clients check their copies of chats.

use super::script::{play, resume};
use crate::dispatch::reads;
use crate::limits::VERSIONS_MAX;
use crate::{ChatVersion, FLOOR_FORMAT, requests};

use super::*;

const BOB: AccountId = AccountId(2);
const CYD: AccountId = AccountId(3);
/// Message 8 is in the room, and 9 is a direct one.
const TWO_MESSAGES: &str = "bob#2|5|#ops|eight, bob#2|5|cyd|nine";

fn read(world: &World, account: AccountId, chats: &[&str]) -> Option<Vec<ChatVersion>> {
    let chats = chats.iter().copied().map(Name::from_stored).collect();
    world.state.read(reads::ListVersions { account, chats }).expect("it is allowed")
}

/// Returns the versions of the room, of bob's chat with cyd, of cyd's with bob, and of cyd's with dan.
fn versions(world: &World) -> [u64; 4] {
    [(CYD, "#ops"), (BOB, "cyd"), (CYD, "bob"), (CYD, "dan")]
        .map(|(account, chat)| read(world, account, &[chat]).expect("the format is on")[0].version)
}

fn changed(before: [u64; 4], world: &World) -> [bool; 4] {
    let after = versions(world);
    std::array::from_fn(|at| before[at] != after[at])
}

#[test]
fn a_version_changes_for_exactly_those_who_would_see_a_difference_in_an_old_message() {
    const NONE: [bool; 4] = [false; 4];
    const ROOM: [bool; 4] = [true, false, false, false];
    const BOTH: [bool; 4] = [false, true, true, false];
    for (steps, expected) in [
        ("bob#2|5|#ops|new, cyd#3|5|bob|new", NONE),
        ("bob edit|8|eight, bob unreact|8|x", NONE),
        ("bob edit|8|other", ROOM),
        ("cyd react|8|x", ROOM),
        ("bob pin|8", ROOM),
        ("bob#2|8|8", ROOM),
        ("bob unsend|8", ROOM),
        ("ann admin|erase|8", ROOM),
        ("operator|@k|8|8", ROOM),
        ("bob end|#ops, cyd join|#ops", ROOM),
        ("bob edit|9|other", BOTH),
        ("cyd react|9|x", BOTH),
        ("bob unsend|9", BOTH),
        ("operator|@k|8|9", BOTH),
        ("cyd#3|8|9", [false, false, true, false]),
        ("bob#2|8|9, cyd react|9|x", BOTH),
    ] {
        let mut world = play(TWO_MESSAGES);
        let before = versions(&world);
        resume(&mut world, steps);
        assert_eq!(changed(before, &world), expected, "{steps}");
    }
}

#[test]
fn expiry_changes_the_versions() {
    let mut world = play("accounts 9");
    let quota = Quota { retention: Some(1), ..Quota::NONE };
    let step = |world: &mut World, command: &Command| {
        world.index += 1;
        let time = time_of(world.index);
        let Ok(_) = apply(&mut world.state, world.index, time, true, &quota, command, &mut world.effects);
    };
    for line in ["bob#2|5|#ops|eight", "bob#2|5|cyd|nine", "cyd#3|9|9|9-9"] {
        step(&mut world, &Command::parse(line).expect("a command"));
    }
    let before = versions(&world);
    for second in 0..100 {
        let now = crate::AgreedTime { time: Millis(second * 1_000), upto: world.index };
        step(&mut world, &Command::Expire(now));
    }
    assert_eq!(changed(before, &world), [true, true, true, false]);
}

#[test]
fn only_own_rooms_are_listed_and_any_person() {
    let world = play(TWO_MESSAGES);
    let newest = |account| {
        let versions = read(&world, account, &["#none", "#ops", "nobody", "bob"]).expect("the format is on");
        Vec::from_iter(versions.iter().map(|one| format!("{} {}", one.chat, one.newest)))
    };
    assert_eq!(newest(CYD), ["#ops 8", "nobody 0", "bob 9"]);
    assert_eq!(newest(AccountId(4)), ["nobody 0", "bob 0"]);
}

#[test]
fn before_its_format_no_version_is_stored_or_told() {
    let mut world = play(&format!("{TWO_MESSAGES}, format {FLOOR_FORMAT}, bob edit|8|other, bob edit|9|other"));
    assert_eq!(read(&world, CYD, &["#ops"]), None);
    world.state.set_format(Feature::ChatVersions.format());
    assert_eq!(versions(&world), versions(&play(TWO_MESSAGES)));
}

#[test]
fn the_number_of_chats_is_limited() {
    let is_read = |count| requests::parse(&format!("versions|{}", vec!["bob"; count].join(",")), true).request.is_ok();
    assert_eq!([0, 1, VERSIONS_MAX, VERSIONS_MAX + 1].map(is_read), [false, true, true, false]);
}
