//! The rules of log format 16 for abandoned rooms, heirs, links and the aliases of `@all`.

use super::*;
use crate::{LinkId, LinkState, Room};

const ARCHIVE: [&str; 5] = [
    "begin|5|0|8192|0",
    "account|zed|active|new|$zed",
    "room|#r|",
    "message|zed|#r|2016-01-15T05:55:52.000Z|||||history",
    "open|#r",
];

/// Returns a state with the accounts ann#1, bob#2, cyd#3 and dan#4.
fn world(format: u64) -> World {
    let mut world = World::default();
    world.state.set_format(format);
    play(&mut world, &["|1|ann|$ann", "|1|bob", "|1|cyd", "|1|dan"]);
    world
}

#[track_caller]
fn play(world: &mut World, lines: &[&str]) {
    for line in lines {
        let outcome = world.say(line);
        assert!(outcome.starts_with("ok|"), "{line}: {outcome}");
    }
}

fn import(world: &mut World, steps: &[&str]) {
    for (step, number) in steps.iter().zip(1..) {
        play(world, &[&format!("operator|import|{:016}|{number}|{step}", 1)]);
    }
}

fn room(world: &World) -> Option<Room> {
    let Ok(id) = world.state.account_id(&Name::from_stored("#r"));
    let Ok(room) = world.state.room(id?);
    room
}

fn owner(world: &World) -> Option<u64> {
    room(world).expect("the room exists").owner.map(|owner| owner.0)
}

#[test]
fn an_imported_room_survives_its_only_reader() {
    for (visit_format, close_format, survives) in [(15, 15, false), (15, 16, true), (16, 16, true)] {
        let mut world = world(visit_format);
        import(&mut world, &ARCHIVE);
        play(&mut world, &["bob#2|14|#r", "bob#2|15|#r"]);
        world.state.set_format(close_format);
        assert_eq!(world.say("operator|@k|4|bob"), "ok|deleted");
        assert_eq!(room(&world).is_some(), survives);
    }
}

#[test]
fn a_stranger_does_not_become_the_owner_of_an_imported_room() {
    let mut world = world(16);
    import(&mut world, &ARCHIVE);
    play(&mut world, &["bob#2|14|#r", "bob#2|15|#r", "bob#2|14|#r", "bob#2|14|#r|cyd"]);
    for line in ["bob#2|21|#r", "cyd#3|21|#r", "bob#2|8|8", "bob#2|20|#r|access|closed"] {
        assert_eq!(world.say(line), "err|FORBIDDEN", "{line}");
    }
    play(&mut world, &["operator|@k|20|#r|owner|bob"]);
    assert_eq!(owner(&world), Some(2));
    play(&mut world, &["cyd#3|15|#r", "bob#2|15|#r", "dan#4|14|#r"]);
    assert_eq!(owner(&world), None);
}

#[test]
fn the_next_member_still_owns_an_ordinary_abandoned_room() {
    let mut world = world(16);
    play(&mut world, &["ann#1|14|#r", "ann#1|5|#r|x", "ann#1|15|#r", "bob#2|14|#r"]);
    assert_eq!(owner(&world), Some(2));
}

#[test]
fn a_room_is_deleted_with_an_account_only_if_nobody_else_has_written_in_it() {
    for access in ["open", "closed"] {
        for (author, survives) in [("ann#1", false), ("bob#2", true)] {
            let mut world = world(16);
            play(&mut world, &["ann#1|14|#r", "bob#2|14|#r", &format!("ann#1|20|#r|access|{access}")]);
            play(&mut world, &["ann#1|5|#r|x", &format!("{author}|5|#r|y"), "ann#1|5|#r|z", "bob#2|15|#r"]);
            assert_eq!(world.say("ann#1|4"), "ok|deleted");
            assert_eq!(room(&world).is_some(), survives, "{access} {author}");
        }
    }
}

#[test]
fn a_room_that_is_too_long_to_examine_is_kept() {
    for (messages, survives) in [(1_000, false), (1_001, true)] {
        let mut world = world(16);
        play(&mut world, &["ann#1|14|#r"]);
        play(&mut world, &vec!["ann#1|5|#r|x"; messages]);
        assert_eq!([world.say("ann#1|4"), world.say("ann#1|4")], ["ok|parting", "ok|deleted"]);
        assert_eq!(room(&world).is_some(), survives);
    }
}

#[test]
fn only_the_operator_lets_someone_into_an_abandoned_private_room() {
    let mut world = world(16);
    play(&mut world, &["ann#1|14|#r", "bob#2|14|#r", "ann#1|20|#r|access|closed", "bob#2|5|#r|x"]);
    play(&mut world, &["bob#2|15|#r", "ann#1|4", "operator|@a|13|cyd|$cyd", "operator|@b|role|cyd|admin"]);
    assert_eq!(world.say("cyd#3|14|#r"), "err|FORBIDDEN");
    assert_eq!(world.say("cyd#3|48|owner|#r|cyd"), "err|NO_SUCH_ROOM");
    play(&mut world, &["operator|@c|20|#r|owner|bob"]);
    assert_eq!(owner(&world), Some(2));
    assert_eq!(world.say("operator|@d|20|#r|owner|cyd"), "err|NOT_A_MEMBER");
}

#[test]
fn a_suspended_member_inherits_no_room() {
    let members = ["ann#1|14|#r", "bob#2|14|#r", "cyd#3|14|#r", "dan#4|14|#r", "cyd#3|20|#r|inherit|no"];
    let mut earlier = world(15);
    let mut world = world(16);
    for world in [&mut earlier, &mut world] {
        play(world, &members);
        play(world, &["operator|@k|suspend|bob", "ann#1|15|#r"]);
    }
    assert_eq!((owner(&earlier), owner(&world)), (Some(2), Some(4)));
    for (line, next) in [("dan#4|15|#r", Some(3)), ("cyd#3|15|#r", None), ("ann#1|14|#r", Some(1))] {
        play(&mut world, &[line]);
        assert_eq!(owner(&world), next, "{line}");
    }
}

#[test]
fn an_offer_waits_for_an_account_that_is_not_suspended() {
    let mut world = world(16);
    play(&mut world, &["ann#1|14|#r", "ann#1|20|#r|owner|*", "operator|@k|suspend|bob", "ann#1|14|#r|bob"]);
    assert_eq!(owner(&world), Some(1));
    play(&mut world, &["cyd#3|14|#r"]);
    assert_eq!(owner(&world), Some(3));
}

#[test]
fn links_end_with_their_admins_password_and_with_a_recovery() {
    let fingerprint = PasswordFingerprint::of(Some(&PasswordHash::from_stored("$ann")));
    for (format, line, state) in [
        (15, "ann#1|13|$new", LinkState::Valid),
        (16, "cyd#3|13|$new", LinkState::Valid),
        (16, "ann#1|13|$new", LinkState::Revoked),
        (16, "|revoke-links", LinkState::Revoked),
    ] {
        for request in ["invite|1d|1|", "reset|bob"] {
            let mut world = world(format);
            let create = format!("ann#1|48|{request}|{fingerprint}|{:064}", 1);
            play(&mut world, &["operator|@k|role|ann|admin", &create, line]);
            let Ok(link) = world.state.link(LinkId(6));
            assert_eq!(link.expect("it is stored").state(time_of(7)), state, "{format} {line} {request}");
        }
    }
}

#[test]
fn only_an_account_from_before_the_alias_keeps_the_word_here() {
    let [here, all] = [5, 6].map(AccountId);
    // A webhook's `@here` does not have the candidate `all`.
    for (format, candidates, mentioned) in [(8, "here>all", here), (16, "here>all", all), (16, "here", here)] {
        let mut world = world(format);
        play(&mut world, &["|1|here"]);
        world.state.set_format(16);
        play(&mut world, &["ann#1|14|#r", "here#5|14|#r", &format!("ann#1|&{candidates}|5|#r|@here")]);
        let [Effect::MessagePosted { facts, .. }] = &world.effects[..] else { panic!("{:?}", world.effects) };
        assert_eq!(facts, &[Fact::Mentioned(mentioned)]);
    }
}
