//! Tests of histories, lists and other replies that may be too long for one write to the socket.

use std::time::Instant;

use chat::limits::{REACTIONS_MAX, REACTORS_NAMED_MAX, SAVED_MAX};
use chat::{Command, Name, NoteCode, RetryCode};

use crate::session::SessionConfig;
use crate::session::limits::listings::POOL_BYTES_MAX;
use crate::session::limits::window::PAGE_BYTES_MAX;
use crate::session::limits::{RETRY_PAUSE, WHO_PAGE_NAMES};
use crate::session::messages::SessionUpdate;
use crate::session::testkit::{World, assert_lines, config, last, past_ids as ids};

/// Connection 0 speaks for ann, 1 for bob, 2 for bob as well; their accounts are the entries 1 and 2.
fn ann_and_bob() -> World {
    let mut world = World::new(3);
    world.say(0, "1|ann");
    world.say(1, "1|bob");
    world.say(2, "2|bob");
    world
}

/// Connection 1 of [`ann_and_bob`], which asked for a history that is longer than its socket takes.
fn long_history(messages: usize, request: &str) -> World {
    let mut world = ann_and_bob();
    for _ in 0..messages {
        world.say(0, &format!("5|bob|{}", "x".repeat(5_000)));
    }
    world.conns[1].hear();
    world.conns[1].drains = false;
    world.conns[1].send(request.as_bytes());
    world.run();
    world
}

/// Lets the socket of a connection take everything, bit by bit.
fn drain(world: &mut World, n: usize) -> String {
    let mut heard = String::new();
    loop {
        world.run();
        let unsent = world.conns[n].output.len() as u64 - world.conns[n].written;
        heard += &world.conns[n].hear();
        if unsent == 0 {
            return heard;
        }
        world.conns[n].move_on(4_000, 4_000);
    }
}

#[test]
fn history_has_sent_and_received_messages_and_paginates_both_ways() {
    let mut world = ann_and_bob();
    world.say(0, "5|bob|a\n5|ann|to myself");
    world.say(1, "5|ann|b");
    world.conns[0].hear();
    let heard = world.say(0, "7");
    let [a, myself, b] = ids(&heard)[..] else { panic!("three messages: {heard}") };
    assert_eq!(
        heard,
        format!(
            "past|{a}|ann|bob|1970-01-01T00:00:00.000Z|a\n\
             past|{myself}|ann|ann|1970-01-01T00:00:00.000Z|to myself\n\
             past|{b}|bob|ann|1970-01-01T00:00:00.000Z|b\n\
             ok|history|3\n"
        )
    );
    for (asked, found) in [
        ("7|Bob".to_owned(), &[a, b][..]),
        ("7|ann".to_owned(), &[myself]),
        ("7|nobody".to_owned(), &[]),
        (format!("7||{b}"), &[a, myself]),
        (format!("7||{b}|1"), &[myself]),
        (format!("7||>{a}|1"), &[myself]),
        (format!("7|bob|>{a}"), &[b]),
        ("7|bob||1".to_owned(), &[b]),
    ] {
        let heard = world.say(0, &asked);
        assert_eq!((ids(&heard), last(&heard)), (found.to_vec(), &*format!("ok|history|{}", found.len())), "{asked}");
    }
    assert!(world.say(0, "@k|7|a b").starts_with("@k|err|BAD_NAME|"));
    assert!(world.say(0, "7|bob|1|0").starts_with("err|BAD_REQUEST|"));
    world.say(0, "3");
    assert!(world.say(0, "7|a b").starts_with("err|NOT_LOGGED_IN|"));
}

#[test]
fn an_erased_message_leaves_one_history_and_is_never_delivered() {
    let mut world = ann_and_bob();
    world.say(1, "3");
    world.say(2, "3");
    world.say(0, "5|bob|a\n5|bob|b\n5|bob|c");
    world.say(1, "2|bob");
    assert_lines(
        &world.say(1, "@k|8|3,5,3\n@k|8|5,3\n@k|8|4\n8|3\n8|4,3"),
        "@k|ok|erase|2\n@k|ok|erase|2\n@k|err|KEY_REUSED|…\nerr|NO_SUCH_MESSAGE|…\nerr|NO_SUCH_MESSAGE|…",
    );
    assert_eq!(ids(&world.say(1, "7")), [4]);
    let heard = world.say(1, "6");
    assert!(heard.starts_with("msg|4|") && last(&heard) == "ok|deliver|1|0", "{heard}");
    assert_eq!(ids(&world.say(0, "7|bob")), [3, 4, 5], "the sender keeps them");
}

#[test]
fn a_new_password_replaces_the_old_one_and_its_session_stays_logged_in() {
    let mut world = ann_and_bob();
    assert_eq!(world.say(1, "13|a|b"), "ok|passwd|bob\n");
    assert_eq!(world.say(1, "5|ann|still here"), "ok|sent|ann|4|1970-01-01T00:00:00.000Z\n");
    assert_lines(&world.say(2, "5|ann|and I?"), "note|LOGGED_OUT|…\nerr|NOT_LOGGED_IN|…");
    assert!(world.say(0, "2|bob").starts_with("msg|4|"));
    assert!(world.say(0, "2|bob").starts_with("err|WRONG_PASSWORD|"));
    assert_eq!(world.say(2, "2|bob|a|b\npasswd|c"), "ok|login|bob|0\nok|passwd|bob\n");
    assert!(world.say(0, "2|bob|a|b").starts_with("err|WRONG_PASSWORD|"));
    assert_eq!(world.say(0, "2|bob|c"), "ok|login|bob|0\n");
    assert!(world.say(0, "13").starts_with("err|BAD_REQUEST|"));
    world.say(0, "3");
    assert!(world.say(0, "13|x").starts_with("err|NOT_LOGGED_IN|"));
}

#[test]
fn no_request_overtakes_a_password_change() {
    let mut world = ann_and_bob();
    world.replica.asked.clear();
    world.conns[1].send(b"5|ann|1\n13|new\n2|bob|new\n7\n5|ann|2\n");
    world.run();
    world.replica.asked.retain(|word| *word != "mark");
    assert_eq!(world.replica.asked, ["send", "passwd", "read", "enter", "history", "send"]);
    world.conns[1].hear();
    world.replica.refuse = Some(("passwd", RetryCode::NoQuorum));
    assert_eq!(world.say(1, "@k|13|other"), "@k|retry|NO_QUORUM|try again\n");
}

#[test]
fn listing_online_accounts_needs_no_login_and_handles_long_lists() {
    let mut world = ann_and_bob();
    let nobody = world.connect(config());
    assert_eq!(world.say(nobody, "10"), "user|ann\nuser|bob\nok|who|2\n");
    assert_eq!(world.say(nobody, "@k|who|^b"), "user|bob\n@k|ok|who|1\n");
    assert!(world.say(nobody, "10|(").starts_with("err|BAD_REGEX|"));
    let many = 2 * WHO_PAGE_NAMES;
    for n in 0..many {
        let conn = world.connect(config());
        world.say(conn, &format!("1|u{n:03}"));
    }
    let heard = world.say(nobody, "10|^u\n10|^u.*7$\n12");
    let names: Vec<_> = heard.lines().filter_map(|line| line.strip_prefix("user|")).collect();
    assert_eq!(names.len(), many + (0..many).filter(|n| n % 10 == 7).count());
    assert!(names[..many].is_sorted() && heard.contains(&format!("\nok|who|{many}\n")), "{heard}");
}

#[test]
fn a_long_history_is_printed_as_the_socket_drains_and_nothing_comes_between() {
    let mut world = long_history(100, "7|ann||1000\n12|after\n");
    world.say(0, "5|bob|pushed meanwhile");
    world.conns[1].updates(SessionUpdate::Note(NoteCode::NoQuorum, "held"));
    let heard = drain(&mut world, 1);
    assert!(ids(&heard).len() == 100 && ids(&heard).is_sorted());
    let rest: Vec<_> = heard.lines().skip_while(|line| line.starts_with("past|")).collect();
    assert_lines(&rest.join("\n"), "ok|history|100\nok|ping|after\nnote|NO_QUORUM|held\nmsg|…");
    assert!(world.replica.asked.iter().filter(|word| **word == "rest").count() > 10);
}

#[test]
fn a_history_that_changes_while_it_is_printed_ends_with_retry() {
    let mut world = long_history(20, "7\n");
    let all = ids(&world.say(2, "7"));
    let erased = world.say(2, &format!("8|{},{}", all[0], all[19]));
    assert_eq!(last(&erased), "ok|erase|2", "one is printed already, one is not");
    let heard = drain(&mut world, 1);
    assert!(last(&heard).starts_with("retry|BUSY|"), "{}", last(&heard));
    world.conns[1].drains = true;
    world.conns[1].settle();
    assert_eq!(ids(&world.say(1, "7")), all[1..19]);
}

#[test]
fn a_history_is_aborted_when_its_account_is_deleted() {
    let mut world = long_history(20, "7\n13|new\n");
    assert!(world.say(2, "4").ends_with("ok|delete|bob\n"));
    let heard = drain(&mut world, 1);
    let finals: Vec<_> = heard.lines().skip_while(|line| line.starts_with("past|")).collect();
    assert!(finals.len() == 3 && finals[0].starts_with("err|NOT_LOGGED_IN|"), "{finals:?}");
    assert!(finals.iter().any(|line| line.starts_with("note|LOGGED_OUT|")), "{finals:?}");
}

#[test]
fn a_slow_reader_learns_of_its_logout_before_its_next_login_is_confirmed() {
    let mut world = long_history(20, "7\n1|eve\n");
    assert!(world.say(2, "4").ends_with("ok|delete|bob\n"));
    let heard = drain(&mut world, 1);
    assert!(heard.contains("err|NOT_LOGGED_IN|") && heard.ends_with("\nok|create|eve\n"), "{}", last(&heard));
    assert_lines(heard.lines().nth_back(1).expect("a line"), "note|LOGGED_OUT|…");
}

#[test]
fn a_list_is_whole_for_a_peer_that_reads_and_shorter_for_one_that_does_not() {
    let mut world = World::new(2);
    for n in 0..1_100 {
        let name = Name::fold(&format!("an-account-with-a-long-name-{n:04}")).expect("a name");
        world.replica.apply(&Command::Create { name, password: None }, &mut Vec::new());
    }
    assert_eq!(last(&world.say(0, "0|")), "ok|list|1000|1100");
    assert_eq!(world.say(0, "12|next"), "ok|ping|next\n");
    world.conns[1].drains = false;
    let heard = world.say(1, "0|\n12|next");
    assert!(heard.starts_with("user|") && !heard.contains("ok|"), "{}", last(&heard));
    world.conns[1].wait_until(Instant::now() + RETRY_PAUSE);
    let shown = heard.lines().count();
    let rest = world.conns[1].hear();
    assert_eq!(rest, format!("ok|list|{shown}|1100\n"));
    assert_eq!(drain(&mut world, 1), "ok|ping|next\n");
}

/// Returns a world in which connection 0 has asked for 100 chats with long topics, and has read none.
fn unread_chats(config: SessionConfig) -> World {
    let mut world = World::new(0);
    world.connect(config);
    world.say(0, "1|ann");
    for n in 0..100 {
        world.say(0, &format!("join|#room{n}\nset|#room{n}|topic|{}", "x".repeat(500)));
    }
    world.conns[0].drains = false;
    assert!(!world.say(0, "chats").contains("ok|"));
    world
}

#[test]
fn a_slow_reader_gets_all_chats_because_it_could_not_tell_that_some_are_missing() {
    let mut world = unread_chats(config());
    world.conns[0].wait_until(Instant::now() + 10 * RETRY_PAUSE);
    assert_eq!(last(&drain(&mut world, 0)), "ok|chats|100");
}

#[test]
fn a_listing_that_the_pool_has_dropped_does_not_look_complete() {
    let shared = config();
    let mut world = unread_chats(shared.clone());
    let other = world.connect(shared.clone());
    world.say(other, "2|ann");
    world.conns[other].drains = false;
    let shown = world.say(other, "rooms").lines().count();
    drop(shared.listings.insert(None, &vec![b'\n'; POOL_BYTES_MAX]));
    assert_lines(&drain(&mut world, 0), "retry|BUSY|…");
    assert_eq!(drain(&mut world, other), format!("ok|rooms|{shown}|100\n"));
    world.conns[0].send(b"chats\n");
    assert_eq!(last(&drain(&mut world, 0)), "ok|chats|100");
}

/// The ids of the remaining messages also count towards the connection's memory.
#[test]
fn a_page_of_a_long_history_fits_beside_many_waiting_lines() {
    let lines = format!("5|ann|x\n7|ann||1000\n{}", "12|xxxxxxxxxx\n".repeat(700));
    let heard = drain(&mut long_history(1_000, &lines), 1);
    assert_eq!(last(&heard), "ok|ping|xxxxxxxxxx");
}

#[test]
fn a_search_finds_an_old_message_among_many_that_are_not_indexed_yet() {
    let mut world = ann_and_bob();
    world.say(0, "5|ann|needle");
    world.say(0, &["5|ann|hay"; 1_100].join("\n"));
    assert_lines(&world.say(0, "find|needle"), "past|3|…\nok|find|1");
}

#[test]
fn a_push_does_not_wait_for_a_request_that_has_printed_nothing_yet() {
    let mut world = ann_and_bob();
    world.conns[1].send(b"7\n");
    let unanswered = world.conns[1].requests.pop_front().expect("the history needs a read");
    world.say(0, "5|bob|urgent");
    assert_lines(&world.conns[1].hear(), "msg|3|…");
    world.conns[1].requests.push_back(unanswered);
    world.run();
    assert_lines(&world.conns[1].hear(), "past|3|…\nok|history|1");
}

#[test]
fn reactions_that_exceed_a_page_are_all_printed_before_their_message() {
    let mut world = ann_and_bob();
    world.replica.storage.set_format(2);
    world.say(0, "14|#ops\n5|#ops|lunch?");
    let message = world.replica.index;
    for account in 0..REACTORS_NAMED_MAX {
        world.say(2, &format!("1|{}{account}\n14|#ops", "long".repeat(15)));
        for kind in 0..REACTIONS_MAX {
            world.say(2, &format!("react|{message}|kind{kind}"));
        }
    }
    world.conns[0].hear();
    world.conns[0].drains = false;
    world.conns[0].send(b"7|#ops\n");
    let heard = drain(&mut world, 0);
    assert!(heard.len() > PAGE_BYTES_MAX, "{heard}");
    assert_lines(&heard, &("event|#ops|…\n".repeat(REACTIONS_MAX) + "past|…\nok|history|1"));
}

#[test]
fn a_full_list_of_saved_messages_reaches_a_slow_reader_in_order() {
    let mut world = ann_and_bob();
    world.replica.storage.set_format(chat::NEWEST_FORMAT);
    let room = format!("#{}", "long".repeat(15));
    world.say(0, &format!("join|{room}"));
    let mut expected = String::new();
    for _ in 0..SAVED_MAX {
        world.say(0, &format!("send|{room}|x"));
        let id = world.replica.index;
        assert_lines(&world.say(0, &format!("later|{id}|2090-01-01")), "ok|later");
        expected += &format!("later|{id}|{room}|2090-01-01T00:00:00.000Z\n");
    }
    world.conns[0].drains = false;
    world.conns[0].send(b"later\n");
    assert_lines(&drain(&mut world, 0), &format!("{expected}ok|later|{SAVED_MAX}"));
}
