//! Which rooms are group chats, and whom they notify.

use super::people::play;
use crate::dispatch::reads;
use crate::{Feature, Level};

use super::*;

const BOB: AccountId = AccountId(2);
const ROOM: AccountId = AccountId(6);

/// Returns a state in which ann has a private room with bob and cy.
fn world(format: u64, room: &str) -> World {
    let mut world = two();
    world.state.set_format(format);
    play(&mut world, &["|1|cy", "|1|ann-marie", "|1|maximiliane-von-hohenberg"]);
    for request in ["14|ROOM", "20|ROOM|access|closed", "14|ROOM|bob", "14|ROOM|cy"] {
        play(&mut world, &[&format!("ann#1|{}", request.replace("ROOM", room))]);
    }
    world
}

fn level_of_bob(world: &World, room: &str) -> Level {
    world.state.read(reads::ReadRoomLevels { account: BOB, room: Name::from_stored(room) }).expect("bob is a member").0
}

fn waiting_for_bob(world: &World) -> u64 {
    world
        .state
        .read(reads::SummarizeUnread { account: BOB })
        .expect("it is allowed")
        .map_or(0, |summary| summary.messages)
}

#[test]
fn only_a_room_that_is_named_after_people_is_a_group_chat() {
    for (room, level) in [
        ("#ann-bob-cy", Level::All),
        ("#ann-bob-cy-2", Level::All),
        ("#ann-marie-bob-cy", Level::All),
        ("#group-ann-bob", Level::All),
        ("#group-ann-ann-marie-bob-cy-10", Level::All),
        ("#ann-bob-cy-maximiliane-von-hohenberg-wolfgang-amadeus-theop", Level::All),
        ("#maximiliane-von-hohenberg-wolfgang-amadeus-theophilus-mozar", Level::All),
        ("#ann-bob", Level::Mentioned),
        ("#ann-bob-2", Level::Mentioned),
        ("#ann-bob-wedding", Level::Mentioned),
        ("#ann-bob-cy-2027", Level::Mentioned),
        ("#cy-bob-ann", Level::Mentioned),
        ("#group-team-leads", Level::Mentioned),
        ("#ann-has-a-room-with-a-very-long-name-that-is-no-list-at-all", Level::Mentioned),
    ] {
        assert_eq!(level_of_bob(&world(Feature::Profiles.format(), room), room), level, "{room}");
    }
}

#[test]
fn a_group_chat_outlasts_changes_of_its_people_until_it_is_opened() {
    let mut world = world(Feature::GroupChats.format(), "#ann-bob-cy");
    play(&mut world, &["cy#3|4", "ann#1|14|#ann-bob-cy|ann-marie"]);
    assert_eq!(level_of_bob(&world, "#ann-bob-cy"), Level::All);
    play(&mut world, &["ann#1|20|#ann-bob-cy|access|open"]);
    assert_eq!(level_of_bob(&world, "#ann-bob-cy"), Level::Mentioned);
}

#[test]
fn a_new_account_does_not_turn_a_room_into_a_group_chat() {
    let mut world = world(Feature::GroupChats.format(), "#ann-bob-wedding");
    play(&mut world, &["|1|wedding"]);
    assert_eq!(world.state.read(reads::ListGroupMembers { room: ROOM }), Ok(Vec::new()));
}

#[test]
fn a_message_in_a_group_chat_waits_for_those_who_have_chosen_no_lower_level() {
    let mut world = world(Feature::Profiles.format(), "#ann-bob-cy");
    play(&mut world, &["ann#1|5|#ann-bob-cy|lunch?"]);
    assert_eq!(waiting_for_bob(&world), 1);
    let recent = world.state.read(reads::FindRecent { ids: vec![MessageId(world.index)] }).expect("it is allowed");
    assert_eq!(recent[0].to, [1, 2, 3].map(AccountId));
    play(&mut world, &["bob#2|28|#ann-bob-cy|mentioned"]);
    assert_eq!(waiting_for_bob(&world), 0);
}

#[test]
fn entries_use_the_default_of_a_group_chat_only_from_format_16() {
    let command = Command::parse("bob#2|28|#ann-bob-cy|default").expect("a command");
    assert_eq!(
        world(Feature::Profiles.format(), "#ann-bob-cy").apply(true, &command),
        Outcome::Level(Level::Mentioned)
    );
    let mut world = world(Feature::GroupChats.format(), "#ann-bob-cy");
    assert_eq!(world.apply(true, &command), Outcome::Level(Level::All));
    play(&mut world, &["ann#1|20|#ann-bob-cy|notify|mentioned"]);
    assert_eq!(level_of_bob(&world, "#ann-bob-cy"), Level::Mentioned);
}
