//! Welcome links, and invitations that existing accounts accept.

use super::people::{OPS, ask_for_link, create_link, operate, play, state_of, world_with_admin};
use crate::limits::{RESET_LINK_MILLIS, WELCOME_LINKS_MAX};
use crate::{AccountChange, Feature, LinkState};

use super::*;

/// Returns a state with the admin ann#1, bob#2 and here#3. The private room #ops has ann and bob.
fn world() -> World {
    let mut world = world_with_admin();
    world.state.set_format(Feature::Welcomes.format());
    play(&mut world, &["ann#1|20|#ops|access|closed"]);
    world
}

fn accept(world: &mut World, who: &str, link: u64) -> Outcome {
    world.apply(true, &Command::parse(&format!("{who}|49|{link}")).expect("a command"))
}

#[test]
fn a_welcome_link_outlasts_a_holiday_and_is_recorded_like_a_reset() {
    let mut world = world();
    let link = create_link(&mut world, "welcome|bob");
    world.index += 13 * RESET_LINK_MILLIS;
    assert_eq!(world.say(&format!("|50|{link}|here|$new")), "err|NO_SUCH_USER");
    assert_eq!(world.say(&format!("|50|{link}|bob|$new")), "ok|passwd");
    assert_eq!(world.state.profile(AccountId(2)).map(|profile| profile.resets.len()), Ok(1));
}

#[test]
fn a_welcome_link_ends_when_its_account_signs_in_or_changes() {
    let changes: [fn(&mut World); 4] = [
        |world| play(world, &["|login|2:5"]),
        |world| drop(operate(world, "bob", AccountChange::Admin(true))),
        |world| drop(operate(world, "bob", AccountChange::Suspend)),
        |world| play(world, &["bob#2|4"]),
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let mut world = world();
        let links = ["welcome|bob", "welcome|here"].map(|request| create_link(&mut world, request));
        change(&mut world);
        assert_eq!(links.map(|link| state_of(&world, link)), [LinkState::Revoked, LinkState::Valid], "change {number}");
        assert!(ask_for_link(&mut world, "welcome|bob").starts_with("err|"), "change {number}");
    }
}

#[test]
fn welcome_links_have_a_limit_of_their_own() {
    let mut world = world();
    for number in 0..WELCOME_LINKS_MAX {
        play(&mut world, &[&format!("|1|user{number}")]);
        create_link(&mut world, &format!("welcome|user{number}"));
    }
    assert_eq!(ask_for_link(&mut world, "welcome|bob"), "err|TOO_MANY");
    for request in ["welcome|user0", "reset|bob", "invite|1d|1|"] {
        create_link(&mut world, request);
    }
}

#[test]
fn accepting_an_invitation_counts_as_a_use_only_if_it_joins_a_room() {
    let mut world = world();
    let link = create_link(&mut world, "invite|1d|1|#ops");
    assert_eq!(accept(&mut world, "bob#2", link), Outcome::Counted(0));
    assert_eq!(accept(&mut world, "here#3", link), Outcome::Counted(1));
    assert_eq!(state_of(&world, link), LinkState::Used);
    assert_eq!(accept(&mut world, "here#3", link), Outcome::Counted(0));
    play(&mut world, &["bob#2|15|#ops"]);
    assert_eq!(accept(&mut world, "bob#2", link), Outcome::refused(ErrCode::Forbidden));
}

#[test]
fn only_a_valid_invitation_can_be_accepted() {
    let mut world = world();
    let links = ["invite|1d|1|#ops", "invite|1s|1|#ops", "reset|here"].map(|request| create_link(&mut world, request));
    play(&mut world, &[&format!("ann#1|48|revoke|{}", links[0])]);
    world.index += 1_000;
    for link in links {
        assert_eq!(accept(&mut world, "here#3", link), Outcome::refused(ErrCode::Forbidden));
    }
}

#[test]
fn an_invitation_does_not_undo_a_removal_from_a_private_room() {
    let mut world = world();
    let link = create_link(&mut world, "invite|1d|5|#ops");
    play(&mut world, &["ann#1|15|#ops|bob"]);
    assert_eq!(accept(&mut world, "bob#2", link), Outcome::Counted(0));
    assert_eq!(world.state.member(OPS, AccountId(2)), Ok(None));
}
