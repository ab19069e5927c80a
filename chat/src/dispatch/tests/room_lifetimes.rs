//! Who owns a room next, whose limit it uses, and when it ends, also in earlier formats. [`super::script`] explains the steps.

use super::script::{OPS, play, resume};
use crate::requests::rooms::abandoned::ends_with;
use crate::requests::rooms::groups::is_group;
use crate::{Choice, Room, may_be_group};

use super::*;

fn ops(world: &World) -> Option<Room> {
    let Ok(room) = world.state.room(OPS);
    room
}

#[test]
fn an_empty_room_counts_for_its_creator_or_else_for_its_last_member() {
    let abandon = "cyd#3|5|#ops|x, cyd leave|#ops, account_rooms 1";
    play(&format!("bob leave|#ops, {abandon}, cyd join|#new, bob join|#other -> err|TOO_MANY"));
    play(&format!("bob#2|4, {abandon}, cyd join|#new -> err|TOO_MANY"));
}

#[test]
fn it_is_predicted_whether_a_room_ends_with_an_account() {
    let private = "bob set|#ops|access|closed";
    // Before format 16, a room that ends may have other people's messages.
    for (script, ends_before_format_16, ends_since) in [
        ("bob leave|#ops", true, true),
        ("cyd#3|5|#ops|x", false, false),
        ("cyd leave|#ops", false, false),
        ("bob#2|5|#ops|x, bob leave|#ops", false, false),
        (&format!("{private}, cyd#3|5|#ops|x, bob leave|#ops"), true, true),
        (&format!("{private}, bob#2|5|#ops|x, bob leave|#ops"), true, false),
        ("bob#2|5|#ops|x, bob#2|4, cyd leave|#ops", true, false),
    ] {
        for (format, ends) in [(15, ends_before_format_16), (16, ends_since)] {
            let (mut world, cyd) = (play(&format!("format {format}, {script}")), AccountId(3));
            let room = ops(&world).expect("it exists");
            assert_eq!(ends_with(&world.state, &room, cyd, &mut 0), Ok(ends), "{format}: {script}");
            resume(&mut world, "cyd#3|4");
            assert_eq!(ops(&world).is_none(), ends, "{format}: {script}");
        }
    }
}

#[test]
fn the_notices_of_the_pager_do_not_keep_a_room() {
    assert_eq!(
        ops(&play(
            "cyd leave|#ops, bob set|#ops|rotation|bob, bob#2|53|#ops|create|page|bot|SECRETS, |notice|5, bob#2|4"
        )),
        None
    );
}

#[test]
fn a_room_without_a_creator_can_be_offered_by_its_owner() {
    play("format 0, dan join|#old, format 16, dan set|#old|owner|*, bob join|#old, bob end|#old");
}

#[test]
fn the_first_imported_member_owns_a_room() {
    let steps = ["begin|5|0|8192|0", "account|zed|active|new|$pw", "room|#r|", "member|#r|zed", "open|#r"];
    let entries = steps.iter().zip(1..).map(|(step, number)| format!("operator|import|{:016}|{number}|{step}", 1));
    play(&format!("{}, zed end|#r", Vec::from_iter(entries).join(", ")));
}

#[test]
fn format_0_records_no_creator_no_adder_and_no_departure() {
    for script in [
        "dan join|#old, dan#4|5|#old|x, dan leave|#old, format 1, account_rooms 1, dan join|#new",
        "bob join|#ops|dan, format 1, dan leave|#ops, bob join|#ops|dan",
        "bob join|#ops|dan, bob set|#ops|access|closed, bob leave|#ops|dan, format 1, cyd join|#ops|dan",
        // So the rooms to which an account is added share the limit of those that it has joined.
        "account_rooms 1, dan join|#own, bob join|#ops|dan -> err|TOO_MANY",
    ] {
        play(&format!("format 0, {script}"));
    }
}

#[test]
fn before_format_10_an_offer_outlasts_its_owner_and_declines_nothing() {
    play("format 9, bob set|#ops|owner|*, bob leave|#ops, dan join|#ops, dan end|#ops");
    play("format 9, bob set|#ops|owner|*, dan join|#ops, format 10, dan leave|#ops, bob end|#ops");
}

#[test]
fn since_format_16_an_abandoned_room_loses_its_offer_and_takes_the_operators_owner() {
    for (format, is_offered, reply) in [(15, true, "err|NOT_A_MEMBER"), (16, false, "ok|")] {
        let mut world =
            play(&format!("format {format}, bob#2|5|#ops|x, cyd leave|#ops, bob set|#ops|owner|*, bob leave|#ops"));
        assert_eq!(world.state.choices_about(OPS, OPS).map(|all| all.contains(&Choice::Offered)), Ok(is_offered));
        resume(&mut world, &format!("operator|@a|20|#ops|owner|dan -> {reply}"));
    }
}

#[test]
fn before_format_9_a_room_forgets_its_oldest_message_with_its_last() {
    assert_eq!(ops(&play("format 8, bob#2|5|#ops|x, bob#2|8|8")).map(|room| room.oldest), Some(MessageId(0)));
}

#[test]
fn a_member_who_leaves_keeps_no_mark_of_what_was_seen() {
    let mut world = play("bob#2|5|#ops|x");
    let Ok(()) = world.state.set_seen_mark(OPS, AccountId(3), Some(MessageId(8)));
    resume(&mut world, "cyd leave|#ops");
    assert_eq!(world.state.seen_mark(OPS, AccountId(3)), Ok(None));
}

#[test]
fn a_group_chat_may_end_with_a_number_or_be_cut() {
    let cut = format!("#ann-bob-{}", "z".repeat(48));
    // It can be split in too many ways to try them all.
    let ambiguous = format!("#group{}", "-a".repeat(25));
    for (name, expected) in [("#ann-bob-cyd-2", true), ("#ann-bob-cyd-x", false), (&cut, true), (&ambiguous, false)] {
        let world = play(&format!("|1|a, ann join|{name}, ann set|{name}|access|closed"));
        assert_eq!(is_group(&world.state, &Name::from_stored(name), AccountId(9)), Ok(expected), "{name}");
    }
    for (name, expected) in [("#a-b", false), ("a-b-c", false), (&format!("#{}", "z".repeat(56)), true)] {
        assert_eq!(may_be_group(&Name::from_stored(name)), expected, "{name}");
    }
}
