//! Tests of `find` without a search index, where the state itself is scanned.

use super::*;
use crate::Request;
use crate::dispatch::reads;
use crate::requests::parse;

/// What ann#2 finds.
fn found(world: &World, typed: &str) -> Vec<u64> {
    found_by(world, ("ann", 2), typed)
}

fn found_by(world: &World, (name, id): (&str, u64), typed: &str) -> Vec<u64> {
    let Ok(Request::Find(wanted)) = parse(&format!("27|{typed}"), true).request else { panic!("{typed}") };
    let principal = Principal { id: AccountId(id), name: Name::from_stored(name) };
    let Ok(mut scope) =
        world.state.read(reads::FindSearchScope { principal: principal.clone(), wanted: wanted.clone() })
    else {
        return Vec::new();
    };
    if wanted.in_all_rooms {
        let rooms = world.state.read(reads::ListRooms { account: principal.id, after: None, limit: 99 });
        scope.add_rooms(&rooms.expect("it is allowed").0);
    }
    let mailboxes = scope.mailboxes;
    let after = scope.after;
    let before = scope.before;
    let Ok((mut ids, None)) = world.state.read(reads::ListNewest { mailboxes, after, before }) else {
        panic!("there are few messages")
    };
    let mut all = Vec::new();
    while !ids.is_empty() {
        let query = reads::CheckCandidates { principal: principal.clone(), wanted: wanted.clone(), ids };
        let (found, rest) = world.state.read(query).expect("it is allowed");
        assert!(found.len() <= 5 || typed != "long", "{} long texts in one step", found.len());
        all.extend(found.iter().map(|id| id.0));
        ids = rest;
    }
    all
}

/// All clients of the replica wait while a step runs.
#[test]
fn long_texts_are_searched_a_few_at_a_time() {
    let mut world = World::default();
    world.state.set_format(2);
    world.say("|expire|0|0");
    world.say("|1|ann");
    for _ in 0..40 {
        world.say(&format!("ann#2|5|ann|{}", "long ".repeat(1_600)));
    }
    assert!(found(&world, "long").into_iter().eq((3..43).rev()));
}

#[test]
fn find_supports_words_phrases_prefixes_senders_and_chats() {
    let mut world = World::default();
    world.state.set_format(2);
    for line in ["|expire|0|0", "|1|ann", "|1|bob", "|1|cyd", "ann#2|14|#ops", "bob#3|14|#ops"] {
        world.say(line);
    }
    for (line, outcome) in [
        ("ann#2|5|bob|Disk full on db1", "ok|sent|7"),
        ("bob#3|5|#ops|full of disks: /var/log", "ok|sent|8"),
        ("bob#3|5|cyd|disk full, but no word to ann", "ok|sent|9"),
        ("bob#3|5|ann|Grüße aus Köln 👍", "ok|sent|10"),
        ("ann#2|5|#ops|障害対応中です", "ok|sent|11"),
    ] {
        assert_eq!(world.say(line), outcome, "{line}");
    }
    for (typed, ids) in [
        ("disk full", &[7][..]),
        ("full disk*", &[8, 7]),
        ("\"full disk\"", &[]),
        ("\"disk full\"", &[7]),
        ("\"full of di\"*", &[8]),
        ("/var/log", &[8]),
        ("koln", &[10]),
        ("KÖLN grüsse", &[10]),
        ("対応", &[11]),
        ("応対", &[]),
        ("from:bob", &[10, 8]),
        ("full from:Bob in:#ops", &[8]),
        ("full in:bob", &[7]),
        ("in:#ops", &[11, 8]),
        ("in:cyd", &[]),
        ("full before:8", &[7]),
        ("full after:7", &[8]),
        ("full after:2026-12-20", &[]),
        ("full before:2026-12-20T09:30+01:00", &[8, 7]),
        ("full before:1970-01-01", &[]),
        ("“disk full”", &[7]),
        ("“full disk”", &[]),
        ("👍", &[10]),
        ("from:nobody", &[]),
    ] {
        assert_eq!(found(&world, typed), ids, "{typed}");
    }
    assert_eq!(found_by(&world, ("cyd", 4), "full"), [9], "what others wrote to each other stays theirs");
    for (typed, ids) in [
        ("full in:#ops", &[8][..]),
        ("In:ALL full", &[9, 8]),
        ("in:all full in:bob", &[9]),
        ("in:#ops full in:all", &[8]),
    ] {
        assert_eq!(found_by(&world, ("cyd", 4), typed), ids, "cyd has not joined the public room: {typed}");
    }
    assert_eq!(world.say("ann#2|23|7|all is well"), "ok|noted");
    assert_eq!((found(&world, "disk"), found(&world, "well")), (vec![], vec![7]), "the new text counts");
}

/// Edited messages are checked whichever room they are in.
#[test]
fn a_candidate_in_a_room_that_is_not_joined_needs_in_all() {
    let mut world = World::default();
    for line in ["|1|ann", "|1|bob", "ann#1|14|#ops", "ann#1|5|#ops|disk"] {
        world.say(line);
    }
    for (typed, count) in [("find|disk", 0), ("find|disk in:all", 1)] {
        let Ok(Request::Find(wanted)) = parse(typed, true).request else { panic!("{typed}") };
        let principal = Principal { id: AccountId(2), name: Name::from_stored("bob") };
        let checked = world.state.read(reads::CheckCandidates { principal, wanted, ids: vec![MessageId(4)] });
        assert_eq!(checked.map(|(found, _)| found.len()), Ok(count), "{typed}");
    }
}

#[test]
fn a_link_begins_with_its_scheme_or_with_www() {
    for text in ["https://a.example", "(HTTP://[::1]/)", "see www.example.org.", "見てhttps://例.jp", "[a](http://b)"]
    {
        assert!(crate::contains_link(text), "{text}");
    }
    for text in
        ["http is down", "https:// is needed", "awww.so cute", "www. And", "ftp://a", "/var/log", "é/é.é", "https://"]
    {
        assert!(!crate::contains_link(text), "{text}");
    }
}

#[test]
fn find_rejects_empty_malformed_and_overlong_queries() {
    for typed in
        ["27", "27|", "27|  ", "27|--", "27|before:7", "27|from:", "27|x in:#", "27|x before:soon", "27|in:all ???"]
    {
        assert!(parse(typed, true).request.is_err(), "{typed}");
    }
    let words = |count| format!("27|{}", "a ".repeat(count));
    assert!(parse(&words(32), true).request.is_ok() && parse(&words(33), true).request.is_err());
}

#[test]
fn the_steps_of_a_search_list_every_message_of_a_busy_and_a_quiet_chat_once() {
    let mut world = World::default();
    for line in ["|1|ann", "ann#1|14|#ops"] {
        world.say(line);
    }
    for n in 0..2_500 {
        world.say(if n % 100 == 0 { "ann#1|5|ann|quiet" } else { "ann#1|5|#ops|busy" });
    }
    // With many mailboxes, a step takes only a few messages from each.
    for empty_mailboxes in [0, 100] {
        let mailboxes: Vec<_> = [1, 2].into_iter().chain(9_000..9_000 + empty_mailboxes).map(AccountId).collect();
        let mut listed = Vec::new();
        let mut next = Some(MessageId(world.index + 1));
        while let Some(before) = next {
            let query = reads::ListNewest { mailboxes: mailboxes.clone(), after: MessageId(0), before };
            let (ids, more) = world.state.read(query).expect("it is allowed");
            assert!(more < next, "each step makes progress");
            listed.extend(ids.iter().map(|id| id.0));
            next = more;
        }
        assert!(listed.into_iter().eq((3..=world.index).rev()), "{empty_mailboxes} empty mailboxes");
    }
}
