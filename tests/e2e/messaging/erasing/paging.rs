//! An operator's deletions and erasures say what they do to incidents and heartbeats.

use drill::Cluster;

use super::cluster_with_people;
use crate::support::harness::{says, together};
use crate::support::person::Person;

/// Runs a command that must succeed, and returns its output without the program's name.
#[track_caller]
fn operate(cluster: &Cluster, words: &[&str]) -> String {
    says(cluster, 0, words).replace("plainsong: ", "")
}

#[track_caller]
fn ask(person: &mut Person, request: &str) -> String {
    person.client().request_ok(request).expect("it is accepted").last
}

/// Triggers an incident, and returns its id.
fn trigger(person: &mut Person, room: &str, text: &str) -> String {
    ask(person, &format!("trigger|{room}|||{text}")).split('|').nth(2).expect("an id").to_owned()
}

#[test]
#[ignore = "slow"]
fn closing_an_account_lists_what_ends_with_its_rooms_and_what_stays() {
    let _turn = together();
    let (cluster, [mut anna, mut bob, _]) = cluster_with_people();
    ask(&mut anna, "set|#ops|rotation|anna,bob");
    ask(&mut anna, "heartbeat|#ops|unaffected");
    ask(&mut anna, "join|#annas");
    for room in ["#ops", "#annas", "#alone", "#left"] {
        ask(&mut bob, &format!("join|{room}"));
        ask(&mut bob, &format!("send|{room}|hello"));
        ask(&mut bob, &format!("heartbeat|{room}|backup"));
    }
    ask(&mut anna, "leave|#annas");
    ask(&mut bob, "leave|#left");
    let stays = trigger(&mut bob, "#ops", "slow");
    let ends = trigger(&mut bob, "#alone", "full");

    let said = operate(&cluster, &["account", "close", "bob", "--yes"]);
    let expected = format!(
        "\
this ends 1 unresolved incident, which will page nobody any more:
  #alone  {ends}: full
this ends 2 heartbeats, so a missed report will page nobody:
  #alone  backup
  #left  backup
a member will have to resolve 1 incident that the account triggered:
  #ops  {stays}: slow
2 heartbeats will be missed unless another account sends the reports:
  #ops  backup
  #annas  backup
the account drops out of 1 on-call rotation:
  #ops
1 room will have no member left to page:
  #annas
deleted account bob"
    );
    assert!(said.starts_with(&expected), "{said}");
    let rooms = operate(&cluster, &["room", "list"]);
    assert_eq!(rooms.lines().filter_map(|row| row.split('\t').next()).collect::<Vec<_>>(), ["#annas", "#ops"]);

    let said = operate(&cluster, &["account", "close", "bob", "--erase"]);
    assert!(said.contains(&format!("page nobody any more:\n  #ops  {stays}: slow\n")), "{said}");
    assert_eq!(ask(&mut anna, "incidents"), "ok|incidents|0");
}

#[test]
#[ignore = "slow"]
fn deleting_a_room_or_erasing_messages_lists_only_their_incidents_and_at_most_twenty() {
    let _turn = together();
    let (cluster, [mut anna, ..]) = cluster_with_people();
    // With so many, the second room needs a second query.
    anna.client().request_all(vec!["trigger|#ops|||slow".to_owned(); 500]).expect("they are accepted");
    ask(&mut anna, "heartbeat|#ops|backup");
    ask(&mut anna, "join|#db");
    let [first, second] = [(); 2].map(|()| trigger(&mut anna, "#db", "full"));
    for (selection, id) in [(&[first.as_str()][..], &first), (&["--room", "#db", "--before", "2099-01-01"], &second)] {
        let said = operate(&cluster, &[&["message", "erase"], selection].concat());
        assert!(
            said.contains("this ends 1 unresolved incident,") && said.contains(&format!("  #db  {id}: full\n")),
            "{said}"
        );
    }
    assert!(!operate(&cluster, &["room", "end", "#db"]).contains("this ends"));

    let said = operate(&cluster, &["room", "end", "#ops"]);
    for part in ["this ends 500 unresolved incidents", "  and 480 more\nthis ends 1 heartbeat", "  #ops  backup\n"] {
        assert!(said.contains(part), "{said}");
    }
    assert_eq!(said.matches(": slow").count(), 20);
}
