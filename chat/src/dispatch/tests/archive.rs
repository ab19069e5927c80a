//! What an archived room refuses, and why it loses no alert.

use super::followers::{say_all, team};
use crate::NEWEST_FORMAT;

#[test]
fn an_archived_room_takes_members_but_no_messages_until_its_owner_reopens_it() {
    let mut world = team(NEWEST_FORMAT);
    assert!(world.say("bob#2|72|#ops").starts_with("err|FORBIDDEN"));
    say_all(&mut world, &["ann#1|5|#ops|root", "ann#1|72|#ops", "bob#2|15|#ops", "bob#2|14|#ops"]);
    for line in ["ann#1|5|#ops|x", "bob#2|26|#ops|10|x", "bob#2|73|#ops"] {
        assert!(world.say(line).starts_with("err|FORBIDDEN"), "{line}");
    }
    say_all(&mut world, &["ann#1|73|#ops", "bob#2|5|#ops|x"]);
}

#[test]
fn a_room_that_pages_cannot_be_archived() {
    for line in ["ann#1|20|#ops|rotation|bob", "bob#2|40|#ops|backup|1h", "bob#2|35|#ops||||disk"] {
        let mut world = team(NEWEST_FORMAT);
        say_all(&mut world, &[line]);
        assert!(world.say("ann#1|72|#ops").starts_with("err|BAD_REQUEST"), "{line}");
    }
}

#[test]
fn an_incident_reopens_an_archived_room() {
    say_all(&mut team(NEWEST_FORMAT), &["ann#1|72|#ops", "bob#2|35|#ops||||disk", "cyd#3|5|#ops|on it"]);
}
