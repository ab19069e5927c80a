//! Who may change a picture or a status, and what is stored.

use super::script::{command, play, resume};
use crate::dispatch::reads;
use crate::limits::PICTURE_BYTES_MAX;
use crate::{AccountProfile, Picture, requests};

use super::*;

fn jpeg(bytes: usize) -> Picture {
    let content = Vec::from_iter([0xff, 0xd8, 0xff].into_iter().chain((0..=250).cycle()).take(bytes));
    Picture::new(&content).expect("a picture")
}

fn look_up(world: &World, name: &str) -> AccountProfile {
    world.state.read(reads::FindPeople { names: vec![Name::from_stored(name)] }).expect("a list").remove(0)
}

fn picture_of(world: &World, name: &str) -> Option<Picture> {
    let parts = world.state.read(reads::ReadPicture { name: Name::from_stored(name) }).expect("it exists");
    let picture = Picture::parse(&parts.concat());
    assert_eq!(look_up(world, name).picture, picture.as_ref().map(Picture::hash));
    picture
}

#[test]
fn a_picture_replaces_all_of_a_longer_one_and_leaves_nothing_when_it_is_removed() {
    let mut world = play("bob#2|43|picture|bob|/9j/, bob#2|43|picture|bob|");
    let before = world.state.clone();
    for picture in [jpeg(PICTURE_BYTES_MAX), jpeg(1_000)] {
        resume(&mut world, &format!("bob#2|43|picture|bob|{picture}"));
        assert_eq!(picture_of(&world, "bob"), Some(picture));
    }
    resume(&mut world, "bob#2|43|picture|bob|, bob#2|43|picture|bob|");
    assert!(world.state == before);
}

#[test]
fn only_its_owner_sets_a_picture_and_an_admin_can_remove_it() {
    let picture = jpeg(9);
    let mut world = play(&format!(
        "bob#2|43|picture|bob|{picture}, ann#1|43|picture|bob|{picture} -> err|FORBIDDEN, \
         cyd#3|43|picture|bob| -> err|FORBIDDEN, ann#1|43|picture|zoe| -> err|NO_SUCH_USER, \
         ann admin|suspend|bob, bob#2|43|picture|bob| -> err|NOT_LOGGED_IN"
    ));
    assert_eq!(picture_of(&world, "bob"), Some(picture));
    resume(&mut world, "ann#1|43|picture|bob|");
    assert!(matches!(&world.effects[..], [Effect::NotifyAccount { account: AccountId(2), .. }]));
    assert_eq!(picture_of(&world, "bob"), None);
}

#[test]
fn a_status_is_set_with_or_without_an_end_and_removed() {
    let mut world = play("bob profile|status|2h|out | for lunch");
    let status_of = |world: &World| look_up(world, "bob").status.map(|status| (status.until, status.text.to_string()));
    let end = Millis(time_of(world.index).0 + 7_200_000);
    assert_eq!(status_of(&world), Some((Some(end), "out | for lunch".to_owned())));
    assert!(world.say("bob#2|43|status|1|x").starts_with("err|BAD_REQUEST"), "its end is past");
    for removal in ["profile|status|", "profile|status||", "profile|status|2h| "] {
        resume(&mut world, "bob profile|status||here");
        assert_eq!(status_of(&world), Some((None, "here".to_owned())));
        resume(&mut world, &format!("bob {removal}"));
        assert_eq!(status_of(&world), None);
    }
    for line in ["profile|status", "profile|status|lunch", "profile|status|soon|lunch", "profile|picture|bob|"] {
        assert!(requests::parse(line, true).request.is_err(), "{line}");
    }
}

#[test]
fn a_new_account_of_the_same_name_has_neither() {
    let world = play(&format!("bob#2|43|picture|bob|{}, bob profile|status||here, bob#2|4, |1|bob|$pw", jpeg(9)));
    assert_eq!((picture_of(&world, "bob"), look_up(&world, "bob").status), (None, None));
}

#[test]
fn both_are_read_back_from_the_log() {
    let world = play("format 20");
    for step in [
        "bob profile|status|2h|a|b",
        "bob profile|status|2030-01-01|a",
        "bob profile|status|",
        "bob#2|43|picture|bob|/9j/",
    ] {
        let command = command(&world, step);
        assert_eq!(Command::parse(&command.to_string()), Some(command));
    }
}
