//! The link that creates the first admin.

use super::people::{operate, play, state_of};
use crate::limits::{FIRST_ADMIN_LINK_MILLIS, STORED_LINKS_MAX};
use crate::{AccountChange, Feature, LinkId, LinkState};

use super::*;

fn world() -> World {
    let mut world = World::default();
    world.state.set_format(Feature::FirstAdmin.format());
    world
}

fn request(number: u64) -> String {
    format!("|first-admin|{number:064}")
}

#[track_caller]
fn create_link(world: &mut World) -> u64 {
    play(world, &[&request(world.index)]);
    world.index
}

fn admins(world: &World) -> Vec<AccountId> {
    let Ok(admins) = world.state.admins();
    admins
}

#[test]
fn the_link_makes_one_admin_and_plain_sign_up_none() {
    let mut world = world();
    let link = create_link(&mut world);
    play(&mut world, &["|1|bob|$bob"]);
    assert!(world.say(&format!("|50|{link}|bob|$x")).contains("NAME_TAKEN"));
    assert_eq!(admins(&world), []);
    play(&mut world, &[&format!("|50|{link}|ann|$ann")]);
    let ann = AccountId(world.index);
    assert!(world.say(&format!("|50|{link}|eve|$eve")).contains("FORBIDDEN"));
    assert!(world.say(&request(99)).contains("FORBIDDEN"));
    assert_eq!((admins(&world), state_of(&world, link)), (vec![ann], LinkState::Used));
}

#[test]
fn the_link_stays_dead_after_the_only_admin_is_removed_again() {
    let mut world = world();
    play(&mut world, &["|1|bob|$bob", &request(7)]);
    let link = world.index;
    operate(&mut world, "bob", AccountChange::Admin(true));
    operate(&mut world, "bob", AccountChange::Admin(false));
    // A late copy of the operator's request.
    play(&mut world, &[&request(7)]);
    assert!(world.say(&format!("|50|{link}|eve|$eve")).contains("FORBIDDEN"));
    let Ok(links) = world.state.links();
    assert_eq!((links.len(), state_of(&world, link)), (1, LinkState::Revoked));
}

#[test]
fn only_the_newest_link_is_valid_for_an_hour_and_the_stored_ones_are_bounded() {
    let mut world = world();
    let ids = Vec::from_iter((0..STORED_LINKS_MAX + 2).map(|_| create_link(&mut world)));
    let [.., previous, newest] = ids[..] else { panic!("{ids:?}") };
    assert_eq!([previous, newest].map(|id| state_of(&world, id)), [LinkState::Revoked, LinkState::Valid]);
    let Ok(links) = world.state.links();
    let last = links.last().expect("a link");
    assert_eq!((links.len(), last.id), (STORED_LINKS_MAX, LinkId(newest)));
    assert_eq!(last.expires.0 - time_of(newest).0, FIRST_ADMIN_LINK_MILLIS);
}
