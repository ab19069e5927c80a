//! The rules of log format 15 that depend on time, on limits, or on accounts from earlier releases.

use super::*;
use crate::limits::{PASSWORD_RESETS_MAX, PINS_MAX, STORED_LINKS_MAX, VALID_LINKS_MAX};
use crate::{AccountChange, Fact, Feature, LinkId, LinkState, PasswordFingerprint};

pub(crate) const OPS: AccountId = AccountId(4);

/// Returns a state with the accounts ann#1, bob#2 and here#3, and the room #ops of ann and bob.
fn world(format: u64) -> World {
    let mut world = World::default();
    world.state.set_format(format);
    play(&mut world, &["|1|ann|$ann", "|1|bob|$bob", "|1|here", "ann#1|14|#ops", "bob#2|14|#ops"]);
    world
}

pub(crate) fn world_with_admin() -> World {
    let mut world = world(Feature::Profiles.format());
    operate(&mut world, "ann", AccountChange::Admin(true));
    world
}

#[track_caller]
pub(crate) fn play(world: &mut World, lines: &[&str]) {
    for line in lines {
        let outcome = world.say(line);
        assert!(outcome.starts_with("ok|"), "{line}: {outcome}");
    }
}

pub(crate) fn operate(world: &mut World, name: &str, change: AccountChange) -> String {
    let key = Key::new(&format!("k{}", world.index)).expect("a key");
    world.apply(true, &Command::Operator { key, name: Name::from_stored(name), change }).to_string()
}

/// Lets ann ask for a link, and returns the outcome.
pub(crate) fn ask_for_link(world: &mut World, request: &str) -> String {
    let fingerprint = PasswordFingerprint::of(Some(&PasswordHash::from_stored("$ann")));
    world.say(&format!("ann#1|48|{request}|{fingerprint}|{:064}", world.index))
}

#[track_caller]
pub(crate) fn create_link(world: &mut World, request: &str) -> u64 {
    assert_eq!(ask_for_link(world, request), format!("ok|link|{}", world.index));
    world.index
}

pub(crate) fn state_of(world: &World, id: u64) -> LinkState {
    let Ok(link) = world.state.link(LinkId(id));
    link.expect("the link is stored").state(time_of(world.index))
}

/// Sends `@here` to #ops, and returns whom it mentions.
fn mentioned_by_here(world: &mut World) -> Vec<Fact> {
    play(world, &["ann#1|&here>all|5|#ops|@here"]);
    match &world.effects[..] {
        [Effect::MessagePosted { facts, .. }] => facts.clone(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_mention_here_addresses_the_room_unless_a_member_has_that_name() {
    let mut world = world(Feature::Profiles.format());
    assert_eq!(mentioned_by_here(&mut world), [Fact::Mentioned(OPS)]);
    play(&mut world, &["here#3|14|#ops"]);
    assert_eq!(mentioned_by_here(&mut world), [Fact::Mentioned(AccountId(3))]);
}

#[test]
fn in_earlier_formats_an_account_outside_the_room_takes_the_mention() {
    assert_eq!(mentioned_by_here(&mut world(Feature::Profiles.format() - 1)), []);
}

#[test]
fn a_link_expires_by_the_time_of_the_entry_that_uses_it() {
    let mut world = world_with_admin();
    let link = create_link(&mut world, "invite|1s|5|#ops");
    // Each entry is one millisecond later than the one before it.
    world.index = link + 998;
    assert_eq!(world.say(&format!("|50|{link}|cyd|$cyd")), format!("ok|created|{}", link + 999));
    assert_eq!(world.say(&format!("|50|{link}|dan|$dan")), "err|FORBIDDEN");
    assert_eq!(state_of(&world, link), LinkState::Expired);
}

#[test]
fn the_links_of_an_admin_end_with_the_admins_authority() {
    let new_password = AccountChange::Password(PasswordHash::from_stored("$new"));
    for change in [AccountChange::Admin(false), AccountChange::Suspend, AccountChange::Close, new_password] {
        let mut world = world_with_admin();
        let links = ["invite|1d|1|", "reset|bob"].map(|request| create_link(&mut world, request));
        assert!(operate(&mut world, "ann", change.clone()).starts_with("ok|"));
        assert_eq!(links.map(|link| state_of(&world, link)), [LinkState::Revoked; 2], "{change:?}");
        assert!(ask_for_link(&mut world, "reset|bob").starts_with("err|"), "{change:?}");
    }
}

#[test]
fn a_reset_link_ends_when_its_account_changes() {
    let changes: [fn(&mut World); 5] = [
        |world| drop(operate(world, "bob", AccountChange::Admin(true))),
        |world| drop(operate(world, "bob", AccountChange::Suspend)),
        |world| play(world, &["bob#2|13|$other"]),
        |world| play(world, &["bob#2|4", "|1|bob"]),
        |world| _ = create_link(world, "reset|bob"),
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let mut world = world_with_admin();
        let link = create_link(&mut world, "reset|bob");
        change(&mut world);
        assert_eq!(world.say(&format!("|50|{link}|bob|$stolen")), "err|FORBIDDEN", "change {number}");
    }
}

#[test]
fn a_reset_link_sets_the_password_of_no_other_account() {
    let mut world = world_with_admin();
    let link = create_link(&mut world, "reset|bob");
    assert_eq!(world.say(&format!("|50|{link}|ann|$stolen")), "err|NO_SUCH_USER");
    assert_eq!(state_of(&world, link), LinkState::Valid);
}

#[test]
fn an_invitation_skips_a_room_that_the_admin_can_no_longer_see() {
    let mut world = world_with_admin();
    let link = create_link(&mut world, "invite|1d|1|#ops");
    play(&mut world, &["ann#1|20|#ops|access|closed", "ann#1|15|#ops", &format!("|50|{link}|cyd|$cyd")]);
    assert_eq!(world.state.member(OPS, AccountId(world.index)), Ok(None));
}

#[test]
fn the_numbers_of_links_and_of_recorded_resets_are_bounded() {
    let mut world = world_with_admin();
    for _ in 0..STORED_LINKS_MAX + 5 {
        let link = create_link(&mut world, "reset|bob");
        play(&mut world, &[&format!("|50|{link}|bob|$hash{link}")]);
    }
    assert_eq!(world.state.links().map(|links| links.len()), Ok(STORED_LINKS_MAX));
    assert_eq!(world.state.profile(AccountId(2)).map(|profile| profile.resets.len()), Ok(PASSWORD_RESETS_MAX));
    for _ in 0..VALID_LINKS_MAX {
        create_link(&mut world, "invite|1d|1|");
    }
    assert_eq!(ask_for_link(&mut world, "invite|1d|1|"), "err|TOO_MANY");
}

#[test]
fn a_pin_ends_with_its_message_and_makes_room_for_another() {
    let mut world = world(Feature::Profiles.format());
    let first = world.index + 1;
    let last = first + PINS_MAX as u64;
    for _ in first..=last {
        play(&mut world, &["ann#1|5|#ops|step"]);
    }
    for id in first..last {
        play(&mut world, &[&format!("bob#2|44|{id}")]);
    }
    assert_eq!(world.say(&format!("bob#2|44|{last}")), "err|TOO_MANY");
    play(&mut world, &[&format!("ann#1|44|{first}"), &format!("ann#1|8|{first}"), &format!("bob#2|44|{last}")]);
    assert_eq!(world.state.pins(OPS), Ok((first + 1..=last).map(MessageId).collect()));
}
