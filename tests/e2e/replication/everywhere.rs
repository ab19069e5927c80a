//! What one replica has acknowledged, every replica shows: accounts, messages, histories, keys, and online accounts.
//!
//! Each request by itself is tested where it is decided (`chat/src/requests`, `crates/replica/src/session`), and each example of
//! docs/reference/protocol.md is played in [`crate::messaging::protocol_examples`].
//!
//! Holds: A request with a key is done once, also when it is repeated on another replica or after a restart.
//! Holds: Reads are current on every replica (linearizable).
//! Holds: Erasing a message removes it from your history, not from the other person's.
//! Holds: No command and no log line prints a password hash or the cluster's secret.

use std::collections::HashSet;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use drill::wait_until;

use crate::support::harness::{PATIENCE, SHARED_LIST_LIMIT, says, shared, soon};
use crate::support::person::{Person, Presence, matches};

/// As shipped, and as the page of the protocol says.
const KEYS_REMEMBERED: usize = 1024;
/// Presence is gone at most so long after a logout or close.
const PRESENCE_GONE: Duration = Duration::from_millis(250);
/// "Meanwhile". A single one of the hostile patterns once held its replica up for 4 s.
const MEANWHILE: Duration = Duration::from_secs(3);

#[test]
fn two_people_on_two_followers_chat_on_all_their_devices() {
    let cluster = shared();
    let leader = cluster.await_leader().expect("a leader");
    let followers: Vec<u16> = cluster.ids().into_iter().filter(|&id| id != leader).collect();
    let mut ann = Person::new(&cluster, followers[0], "chat-ann");
    let mut bobs = vec![Person::new(&cluster, followers[1], "chat-bob")];
    bobs.extend(cluster.ids().into_iter().map(|id| Person::back(&cluster, id, "chat-bob").0));
    let mut latest = 0;
    for n in 0..20 {
        let (presence, id) = ann.sends("chat-bob", &format!("question {n}"));
        assert!(presence == Presence::Online && id > latest, "ids ascend");
        for bob in &mut bobs {
            let heard = bob.hears();
            assert_eq!((heard.id, heard.text), (id, format!("question {n}")));
        }
        latest = bobs[0].sends("chat-ann", &format!("answer {n}")).1;
        assert_eq!(ann.hears().id, latest);
        for bob in bobs[1..].iter_mut() {
            assert_eq!(bob.hears().id, latest, "what the account said elsewhere");
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_replica_lists_created_and_deleted_accounts_correctly_at_once() {
    let cluster = shared();
    let mut ann = Person::at(&cluster, 1);
    let mut others: Vec<Person> = cluster.ids().into_iter().map(|id| Person::at(&cluster, id)).collect();
    for n in 0..20 {
        let name = format!("seen-{n:02}");
        ann.expect(&format!("1|{name}"), &format!("ok|create|{name}"));
        for other in &mut others {
            let reply = other.reply_to("0|^seen-");
            assert_eq!((reply.data, reply.last.as_str()), (vec![format!("user|{name}")], "ok|list|1|1"));
        }
        ann.expect("4", &format!("ok|delete|{name}"));
        for other in others.iter_mut() {
            other.expect("0|^seen-", "ok|list|0|0");
        }
    }
}

#[test]
fn the_account_list_is_paginated_and_the_online_list_is_not() {
    let cluster = shared();
    let names: Vec<String> = (0..SHARED_LIST_LIMIT + 10).map(|n| format!("page-{n:03}")).collect();
    let people: Vec<Person> = names.iter().map(|name| Person::new(&cluster, 2, name)).collect();
    let lines: Vec<String> = names.iter().map(|name| format!("user|{name}")).collect();
    let mut guest = Person::at(&cluster, 3);
    assert_eq!(guest.reply_to("0|^page-").data, lines[..SHARED_LIST_LIMIT]);
    let rest = guest.reply_to(&format!("0|>{}|^page-", names[SHARED_LIST_LIMIT - 1]));
    assert_eq!(rest.data, lines[SHARED_LIST_LIMIT..]);
    wait_until("all are known to be online", PATIENCE, || (guest.reply_to("10|^page-").data == lines).then_some(()))
        .expect("the news comes");
    drop(people);
}

#[test]
fn hostile_patterns_hold_up_no_other_connection() {
    let cluster = shared();
    let mut ann = Person::new(&cluster, 1, "pattern-ann");
    let mut hostile: Vec<Person> = (0..8).map(|_| Person::at(&cluster, 1)).collect();
    // The first is too long. The second is just short enough, and costs as much as a pattern can.
    let patterns = [1300, 169].map(|times| format!("(?i){}", r"[\w\W]".repeat(times)));
    for person in &mut hostile {
        for pattern in &patterns {
            person.client().send(&format!("0|{pattern}\n10|{pattern}")).expect("the connection is there");
        }
    }
    let begun = Instant::now();
    for n in 0..10 {
        ann.sends("pattern-ann", &format!("meanwhile {n}"));
        ann.hears();
    }
    assert!(begun.elapsed() < soon(MEANWHILE), "ten messages took {:?}", begun.elapsed());
    for person in &mut hostile {
        for expected in ["err|BAD_REGEX|", "err|BAD_REGEX|", "ok|list|0|0", "ok|who|0"] {
            let reply = person.client().reply().expect("each line is answered");
            assert!(reply.last.starts_with(expected), "{}", reply.last);
        }
    }
}

#[test]
fn presence_begins_at_login_and_ends_soon_after_logout_or_disconnection() {
    let cluster = shared();
    let mut ann = Person::new(&cluster, 1, "pres-ann");
    for id in cluster.ids() {
        let name = format!("pres-bob{id}");
        let mut bob = Person::new(&cluster, id, &name);
        assert_eq!(ann.sends(&name, "just created").0, Presence::Online);
        bob.expect("3", &format!("ok|logout|{name}"));
        await_offline(&mut ann, &name);
        bob.logs_in(&name);
        assert_eq!(ann.sends(&name, "just logged in").0, Presence::Online);
        drop(bob);
        await_offline(&mut ann, &name);
    }
}

/// A login takes two requests to the leader, and the connection may break between them.
#[test]
#[ignore = "slow"]
fn logins_that_are_cut_off_leave_nobody_online() {
    const LOGINS: u64 = 400;
    const ROUND_TRIPS: u64 = 20;
    let cluster = shared();
    let mut ann = Person::new(&cluster, 1, "cut-ann");
    drop(Person::new(&cluster, 2, "cut-bob"));
    for n in 0..LOGINS {
        let mut stream = TcpStream::connect(cluster.address(3)).expect("the port is open");
        stream.write_all(b"2|cut-bob\n").expect("room");
        // It breaks after so many round trips of another client, so at different points of the login. The greeting is unread, so
        // closing resets.
        for _ in 0..n % ROUND_TRIPS {
            ann.expect("12|", "ok|ping|");
        }
    }
    await_offline(&mut ann, "cut-bob");
}

fn await_offline(sender: &mut Person, name: &str) {
    wait_until("the recipient counts as offline", soon(PRESENCE_GONE), || {
        (sender.sends(name, "still there?").0 == Presence::Offline).then_some(())
    })
    .expect("presence goes with the session");
}

/// Each message is shown to one device, whichever asks first.
#[test]
fn a_backlog_is_delivered_in_pieces_and_never_again() {
    let cluster = shared();
    let mut ann = Person::new(&cluster, 1, "dlv-ann");
    Person::new(&cluster, 2, "dlv-bob").expect("3", "ok|logout|dlv-bob");
    let ids: Vec<u64> = (0..5).map(|n| ann.sends("dlv-bob", &format!("{n}")).1).collect();
    let (mut bob, waiting) = Person::back(&cluster, 2, "dlv-bob");
    assert_eq!(waiting, 5);
    let shown = |person: &mut Person, request: &str| {
        let (messages, left) = person.delivers(request);
        (messages.into_iter().map(|message| message.id).collect::<Vec<_>>(), left)
    };
    assert_eq!(shown(&mut bob, "6|2"), (ids[..2].to_vec(), 3));
    // The final line comes once what was printed is marked: no other connection gets it any more.
    let (mut other, waiting) = Person::back(&cluster, 3, "dlv-bob");
    assert_eq!(waiting, 3);
    assert_eq!(shown(&mut other, "deliver"), (ids[2..].to_vec(), 0));
    assert_eq!((shown(&mut other, "6"), shown(&mut bob, "6")), ((vec![], 0), (vec![], 0)));
    assert_eq!(Person::back(&cluster, 1, "dlv-bob").1, 0);
}

fn history(person: &mut Person, request: &str) -> Vec<u64> {
    let reply = person.reply_to(request);
    assert_eq!(reply.last, format!("ok|history|{}", reply.data.len()));
    let id = |line: &String| line.strip_prefix("past|")?.split('|').next()?.parse().ok();
    reply.data.iter().map(|line| id(line).unwrap_or_else(|| panic!("no past line: {line}"))).collect()
}

#[test]
fn history_is_the_same_on_all_replicas_and_an_erase_affects_only_one_side() {
    let cluster = shared();
    let mut ann = Person::new(&cluster, 1, "past-ann");
    drop(Person::new(&cluster, 2, "past-bob"));
    let sent: Vec<u64> = (0..4).map(|n| ann.sends("past-bob", &n.to_string()).1).collect();
    let own = ann.sends("past-ann", "to myself").1;
    let (mut bob, _) = Person::back(&cluster, 3, "past-bob");
    bob.expect(&format!("8|{},{}", sent[0], u32::MAX), "err|NO_SUCH_MESSAGE|*");
    assert_eq!(history(&mut bob, "7"), sent, "none of them went");
    bob.expect(&format!("8|{},{}", sent[2], sent[0]), "ok|erase|2");
    for id in cluster.ids() {
        let (mut ann, _) = Person::back(&cluster, id, "past-ann");
        for (request, found) in [
            ("7|Past-BOB".to_owned(), &sent[..]),
            (format!("7|past-bob|{}", sent[2]), &sent[..2]),
            (format!("7||>{}|2", sent[1]), &sent[2..]),
            ("7|past-ann".to_owned(), &[own]),
        ] {
            assert_eq!(history(&mut ann, &request), found, "{request} at replica {id}");
        }
        let (mut bob, _) = Person::back(&cluster, id, "past-bob");
        assert_eq!(history(&mut bob, "7|past-ann"), [sent[1], sent[3]], "at replica {id}");
    }
}

#[test]
#[ignore = "slow"]
fn a_new_password_applies_on_all_replicas_at_once_and_its_session_stays_logged_in() {
    let cluster = shared();
    let mut ann = Person::new(&cluster, 1, "new-pw");
    let (mut also, _) = Person::back(&cluster, 2, "new-pw");
    let mut before = "2|new-pw".to_owned();
    for (round, id) in cluster.ids().into_iter().enumerate() {
        let password = format!("round {round} | of it");
        ann.expect(&format!("13|{password}"), "ok|passwd|new-pw");
        let mut elsewhere = Person::at(&cluster, id);
        elsewhere.expect(&before, "err|WRONG_PASSWORD|*");
        before = format!("2|new-pw|{password}");
        elsewhere.expect(&before, "ok|login|new-pw|0");
    }
    assert!(also.client().note().expect("it is told").starts_with("note|LOGGED_OUT|"));
    // The log reads like the protocol, and holds no password.
    ann.sends("new-pw", "written in the log");
    let log = says(&cluster, 0, &["log", "-i", "1"]);
    assert!(log.contains("|5|new-pw|written in the log") && log.contains("|13|(hidden)"), "{log}");
    assert!(!log.contains("of it"), "{log}");
}

#[test]
fn the_same_key_gives_the_first_ok_on_any_replica_and_another_request_is_refused() {
    let cluster = shared();
    drop(Person::new(&cluster, 1, "idem-bob"));
    let mut ann = Person::new(&cluster, 1, "idem-ann");
    ann.expect("@once|5|idem-eve|pay 5", "@once|err|NO_SUCH_USER|*");
    let first = ann.insists("@once|5|idem-bob|pay 5");
    assert!(matches("@once|ok|*|idem-bob|*", &first), "a refusal is forgotten: {first}");
    for id in cluster.ids() {
        let (mut again, _) = Person::back(&cluster, id, "idem-ann");
        assert_eq!(again.insists("@once|5|idem-bob|pay 5"), first);
        again.expect("@once|5|idem-bob|pay 6", "@once|err|KEY_REUSED|*");
    }
    let (mut bob, _) = Person::back(&cluster, 2, "idem-bob");
    assert_eq!(history(&mut bob, "7").len(), 1);
    // A key is the account's own.
    bob.expect("@once|5|idem-ann|mine", "@once|ok|*|idem-ann|*");
}

/// Sends so many under keys of their own, and takes their answers.
pub fn use_keys(person: &mut Person, to: &str, keys: impl Iterator<Item = usize>) -> Vec<String> {
    let keys: Vec<usize> = keys.collect();
    let mut answers = Vec::new();
    for some in keys.chunks(256) {
        for n in some.iter() {
            person.client().send(&format!("@k{n}|5|{to}|text {n}")).expect("it is sent");
        }
        answers.extend(some.iter().map(|_| person.client().reply().expect("an answer").last));
    }
    answers
}

#[test]
#[ignore = "slow"]
fn the_newest_1024_keys_of_an_account_are_remembered_and_no_more() {
    let cluster = shared();
    drop(Person::new(&cluster, 1, "bound-bob"));
    let mut ann = Person::new(&cluster, 2, "bound-ann");
    let first = use_keys(&mut ann, "bound-bob", 0..KEYS_REMEMBERED);
    let (mut elsewhere, _) = Person::back(&cluster, 3, "bound-ann");
    assert_eq!(use_keys(&mut elsewhere, "bound-bob", 0..KEYS_REMEMBERED), first, "all are remembered");
    // What has no key, and the keys of others, push none out.
    elsewhere.expect("5|bound-bob|without a key", "ok|*|bound-bob|*");
    use_keys(&mut Person::new(&cluster, 3, "bound-eve"), "bound-bob", 0..10);
    assert_eq!(use_keys(&mut ann, "bound-bob", 0..1), first[..1]);
    // One more, and the oldest is forgotten, however lately it was asked for.
    let newest = use_keys(&mut ann, "bound-bob", KEYS_REMEMBERED..=KEYS_REMEMBERED);
    assert_eq!(use_keys(&mut ann, "bound-bob", 1..2), first[1..2], "the second is still there");
    let again = use_keys(&mut ann, "bound-bob", 0..1);
    assert!(again[0].starts_with("ok|") && again[0] != first[0], "{again:?}");
    let ids: HashSet<&String> = first.iter().chain(&newest).chain(&again).collect();
    assert_eq!(ids.len(), KEYS_REMEMBERED + 2);
}

#[test]
fn status_reports_the_same_cluster_on_all_replicas() {
    let cluster = shared();
    // What a status shows of the others came with a heartbeat, a moment after they were up.
    cluster.await_whole().expect("nobody hurts it");
    let leader = cluster.await_leader().expect("a healthy cluster has a leader");
    let mut ids = cluster.ids();
    ids.sort_by_key(|&id| (id != leader, id));
    let expected: Vec<_> = ids
        .into_iter()
        .map(|id| (id, if id == leader { "leader" } else { "follower" }.to_owned(), cluster.address(id).to_string()))
        .collect();
    for id in cluster.ids() {
        let is_told = || {
            let status = cluster.status(id).ok()?;
            let shown: Vec<_> = status.replicas.iter().map(|it| (it.id, it.role.clone(), it.address.clone())).collect();
            let is_right = (status.this, status.leader, status.spare) == (id, Some(leader), 1);
            (is_right && shown == expected).then_some(())
        };
        wait_until(&format!("replica {id} shows the leader first, then all by id"), PATIENCE, is_told)
            .expect("it does");
    }
}

#[test]
fn a_client_on_the_internal_port_is_told_so_in_one_line() {
    let cluster = shared();
    let mut stream = TcpStream::connect(cluster.internal_address(1)).expect("the port is open");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket option");
    stream.write_all(b"2|bob\n").expect("sent");
    let mut told = String::new();
    stream.read_to_string(&mut told).expect("text, and then the end");
    assert!(told.lines().count() == 1 && told.trim_end().len() > 10, "a sentence: {told:?}");
}
