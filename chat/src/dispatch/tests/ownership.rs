//! Who inherits a room, and whom its owner can add again.

use super::*;
use crate::limits::READD_INTERVAL_MILLIS;
use crate::{Fact, Feature};

/// Accounts cron#2, ann#3, bob#4 and bot#5, and the room #ops, which cron has created.
fn world(format: u64) -> World {
    let mut world = World::default();
    world.state.set_format(format);
    play(&mut world, &["|mark|", "|1|cron", "|1|ann", "|1|bob", "|1|bot", "cron#2|14|#ops"]);
    world
}

fn play(world: &mut World, lines: &[&str]) {
    for line in lines {
        let outcome = world.say(line);
        assert!(outcome.starts_with("ok|"), "{line}: {outcome}");
    }
}

fn owner(world: &World) -> String {
    let Ok(room) = world.state.room(AccountId(6));
    let Ok(name) = world.state.name_of(room.and_then(|room| room.owner).expect("the room has an owner"));
    name.expect("the owner exists").to_string()
}

/// Applies a command at this many milliseconds after the first entry.
fn say_at(world: &mut World, millis: u64, line: &str) -> String {
    world.index += 1;
    let command = Command::parse(line).expect("a command");
    let time = Millis(time_of(0).0 + millis);
    let Ok(outcome) = apply(&mut world.state, world.index, time, true, &Quota::NONE, &command, &mut world.effects);
    outcome.to_string()
}

#[test]
fn a_program_that_gave_a_room_away_does_not_inherit_it() {
    for departure in ["operator|@k|4|ann", "ann#3|4", "ann#3|15|#ops"] {
        for (format, heir) in [(Feature::MemberRecords.format(), "bob"), (Feature::MemberRecords.format() - 1, "cron")]
        {
            let mut world = world(format);
            play(&mut world, &["cron#2|20|#ops|owner|*", "ann#3|14|#ops", "bob#4|14|#ops", departure]);
            assert_eq!(owner(&world), heir, "{departure} in format {format}");
        }
    }
}

#[test]
fn a_member_that_declines_is_passed_over_until_it_accepts_or_leaves() {
    for (then, heir) in [
        (&[][..], "bob"),
        (&["bot#5|20|#ops|inherit|yes"], "bot"),
        (&["bot#5|15|#ops", "bot#5|14|#ops", "bob#4|15|#ops", "bob#4|14|#ops"], "bot"),
    ] {
        let mut world = world(Feature::MemberRecords.format());
        assert_eq!(world.say("bot#5|20|#ops|inherit|no"), "err|NOT_A_MEMBER");
        play(&mut world, &["bot#5|14|#ops", "bot#5|20|#ops|inherit|no", "bob#4|14|#ops"]);
        play(&mut world, then);
        play(&mut world, &["cron#2|15|#ops"]);
        assert_eq!(owner(&world), heir, "{then:?}");
    }
}

#[test]
fn a_room_with_only_programs_left_belongs_to_the_next_account_that_joins() {
    let mut world = world(Feature::MemberRecords.format());
    play(&mut world, &["cron#2|20|#ops|owner|*", "ann#3|14|#ops", "operator|@k|4|ann"]);
    assert_eq!(owner(&world), "cron");
    play(&mut world, &["bob#4|14|#ops"]);
    assert_eq!(owner(&world), "bob");
    play(&mut world, &["bot#5|14|#ops"]);
    assert_eq!(owner(&world), "bob");
}

#[test]
fn an_heir_is_not_bound_by_the_offer_of_the_owner_that_left() {
    let mut world = world(Feature::MemberRecords.format());
    play(&mut world, &["ann#3|14|#ops", "cron#2|20|#ops|owner|*", "cron#2|15|#ops", "bob#4|14|#ops"]);
    assert_eq!(owner(&world), "ann");
}

/// The room is private. Its owner cron has added bob, who has left.
fn bob_has_left() -> World {
    let mut world = world(Feature::MemberRecords.format());
    play(&mut world, &["cron#2|20|#ops|access|closed", "cron#2|14|#ops|bob", "bob#4|15|#ops"]);
    world
}

const READD_BOB: &str = "cron#2|14|#ops|bob|again";

#[test]
fn the_owner_of_a_private_room_adds_an_account_again_once_a_day() {
    let mut world = bob_has_left();
    assert_eq!(world.say("cron#2|14|#ops|bob"), "err|FORBIDDEN", "entries of earlier formats keep their effect");
    let day = READD_INTERVAL_MILLIS;
    for (millis, outcome) in [(100, "ok|joined|2"), (99 + day, "err|FORBIDDEN"), (100 + day, "ok|joined|2")] {
        assert_eq!(say_at(&mut world, millis, READD_BOB), outcome, "after {millis} ms");
        if outcome.starts_with("ok") {
            assert_eq!(say_at(&mut world, millis, READD_BOB), outcome, "adding a member changes nothing");
            play(&mut world, &["bob#4|15|#ops"]);
        }
    }
    assert_eq!(say_at(&mut world, 100, READD_BOB), "ok|joined|2", "the clock was a day ahead");
}

#[test]
fn no_one_is_added_again_by_a_blocked_owner_by_another_member_or_to_an_open_room() {
    for (before, request) in [
        (&["bob#4|29|cron"][..], READD_BOB),
        (&["cron#2|20|#ops|access|open"], READD_BOB),
        (&["cron#2|14|#ops|ann", "ann#3|14|#ops|bob", "bob#4|15|#ops"], "ann#3|14|#ops|bob|again"),
    ] {
        let mut world = bob_has_left();
        play(&mut world, before);
        assert_eq!(world.say(request), "err|FORBIDDEN", "{before:?}");
    }
}

#[test]
fn a_message_does_not_mention_an_account_that_blocks_its_sender() {
    for (format, mentioned) in
        [(Feature::MemberRecords.format(), vec![4]), (Feature::MemberRecords.format() - 1, vec![3, 4])]
    {
        let mut world = world(format);
        play(&mut world, &["ann#3|14|#ops", "bob#4|14|#ops", "ann#3|29|cron", "cron#2|&ann bob|5|#ops|@ann @bob"]);
        let [Effect::MessagePosted { facts, .. }] = &world.effects[..] else { panic!("{:?}", world.effects) };
        assert_eq!(*facts, mentioned.into_iter().map(|id| Fact::Mentioned(AccountId(id))).collect::<Vec<_>>());
    }
}

#[test]
fn a_restore_makes_a_room_private_although_its_owner_is_suspended() {
    let mut world = world(Feature::RestoredPrivacy.format());
    play(&mut world, &["operator|@a|suspend|cron", "operator|@b|20|#ops|access|closed"]);
    assert!(world.say("ann#3|14|#ops").starts_with("err|FORBIDDEN"));
    assert_eq!(owner(&world), "cron");
    assert!(world.say("operator|@c|20|#gone|access|closed").starts_with("err|NO_SUCH_ROOM"));
    assert_eq!(Command::parse("operator|@d|20|#ops|access|open"), None);
}
