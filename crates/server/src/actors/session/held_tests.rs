//! Tests of a connection's memory when its peer reads slowly or not at all. The test kit checks the bound after each turn.
//!
//! Holds: A slow reader loses nothing and costs at most 32 KiB of memory, or one line if that is longer.

use std::io::Write as _;
use std::time::Instant;

use actix::{Handler, Message};
use chat::{NoteCode, Reply, RetryCode};
use plainsong_replica::session::SessionConfig;
use plainsong_replica::session::limits::UNREAD_MAX;
use plainsong_replica::session::limits::window::{HELD_BYTES_MAX, UNUSED_BYTES_MAX};
use plainsong_replica::session::messages::SessionUpdate;
use plainsong_testkit::session::{World, config, last};

use super::Session;
use super::testkit::{Bench, run};

/// One line of a peer that wants its replica to hold as much as can be.
fn hostile_line(random: &mut fastrand::Rng, line_bytes: usize) -> String {
    let long = "x".repeat(random.usize(1..line_bytes));
    let key = "k".repeat(64);
    let name = format!("n{:063}", random.usize(0..200));
    match random.u32(0..22) {
        0..3 => format!("@{key}|5|{name}|hi"),
        3..6 => format!("5|{name}|{long}"),
        6 => format!("12|{long}"),
        7 => "help".to_owned(),
        8 => "0".to_owned(),
        9 => "10".to_owned(),
        10 => "6".to_owned(),
        11 => "6|5".to_owned(),
        12 | 13 => "7|||1000".to_owned(),
        14 => "11".to_owned(),
        15 => format!("@{key}|8|99999"),
        16 => format!("2|{name}"),
        17 => format!("2|{name}|{long}"),
        18 => format!("12|{}", "x".repeat(line_bytes)),
        19 => "3".to_owned(),
        20 => "x\n".repeat(random.usize(1..100)) + "x",
        _ => "12".to_owned(),
    }
}

/// The kit asserts the bound. Here: every line is answered in the end, so nothing waits for room that never comes.
fn live(seed: u64, line_bytes: usize) {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut world = World::new(1);
    for n in 0..200 {
        world.say(0, &format!("1|n{n:063}"));
    }
    let n = world.connect(SessionConfig { line_bytes, ..config() });
    world.say(n, &format!("2|n{:063}", 7));
    world.conns[n].hear();
    world.conns[n].drains = false;
    let mut asked = 0;
    for _ in 0..random.usize(100..600) {
        match random.u32(0..10) {
            0..3 => {
                let line = hostile_line(&mut random, line_bytes);
                asked += line.lines().count();
                world.conns[n].send(format!("{line}\n").as_bytes());
            }
            3 => {
                let text = "y".repeat(random.usize(1..8000));
                world.say(0, &format!("5|n{:063}|{text}", random.usize(6..9)));
            }
            4 => {
                world.conns[n].core.on_updates(vec![SessionUpdate::Note(NoteCode::NoQuorum, "no majority is in reach")])
            }
            5 => {
                let refused = ["send", "mark", "feed", "rest", "page"][random.usize(0..5)];
                world.replica.refuse = random.bool().then_some((refused, RetryCode::Unknown));
                world.conns[n].core.tick();
            }
            6 => {
                let step = random.u64(0..20_000);
                world.conns[n].move_on(step, step / 2);
            }
            7 => {
                world.serve(n);
            }
            _ => {
                world.tell(n);
            }
        }
        world.conns[n].settle();
    }
    world.replica.refuse = None;
    let mut quiet = 0;
    while quiet < 5 {
        let before = world.conns[n].output.len();
        world.conns[n].move_on(5_000, 5_000);
        world.conns[n].core.tick();
        world.conns[n].settle();
        world.run();
        let is_quiet = before == world.conns[n].output.len() && world.conns[n].acknowledged == before as u64;
        quiet = if is_quiet { quiet + 1 } else { 0 };
    }
    let heard = world.conns[n].hear();
    let without_key = |line: &str| line.strip_prefix('@').and_then(|l| l.split_once('|')).map(|l| l.1.to_owned());
    let is_final = |line: &&str| Reply::parse(&without_key(line).unwrap_or((*line).to_owned())).is_some();
    assert_eq!(heard.lines().filter(is_final).count(), asked, "seed {seed}");
}

#[test]
#[ignore = "slow"]
fn a_connection_keeps_its_bound_and_answers_every_line_whatever_its_peer_does() {
    for seed in 0..150 {
        live(seed, 8192);
    }
    for seed in 0..20 {
        live(seed, 256);
        live(seed, 40_000);
    }
}

#[test]
fn a_history_with_more_facts_than_a_page_keeps_the_bound_and_arrives_whole() {
    let mut world = World::new(2);
    world.replica.storage.set_format(2);
    world.say(0, "create|ann\njoin|#ops");
    for n in 0..10 {
        world.say(1, &format!("create|n{n:063}\njoin|#ops"));
    }
    // The facts of the first message nearly fill a page, and those of the second one are more than a page.
    for kinds in [14, 20] {
        let sent = world.say(0, &format!("send|#ops|{}", "x".repeat(8000)));
        let id = last(&sent).split('|').nth(3).expect("it has an id");
        for n in 0..10 {
            world.say(1, &format!("login|n{n:063}"));
            for kind in 0..kinds {
                world.say(1, &format!("react|{id}|{kind:032}"));
            }
        }
    }
    world.conns[0].hear();
    world.conns[0].drains = false;
    world.conns[0].send(b"history|#ops\n");
    for _ in 0..100 {
        world.run();
        world.conns[0].move_on(1_000, 1_000);
    }
    let heard = world.conns[0].hear();
    assert_eq!((heard.matches("|reacted|").count(), last(&heard)), (34, "ok|history|2"));
    assert!(heard.len() > HELD_BYTES_MAX + 8000, "{}", heard.len());
}

#[test]
fn a_client_that_leaves_replies_unread_for_ten_minutes_is_disconnected() {
    let mut world = World::new(1);
    let start = Instant::now();
    world.conns[0].core.at(start);
    world.conns[0].drains = false;
    world.conns[0].send(&b"help\n".repeat(100));
    assert_eq!(world.conns[0].core.unread_deadline(), Some(start + UNREAD_MAX));
    let later = start + UNREAD_MAX / 2;
    world.conns[0].core.at(later);
    world.conns[0].move_on(1, 0);
    assert_eq!(world.conns[0].core.unread_deadline(), Some(later + UNREAD_MAX), "a byte is progress");
    world.conns[0].core.at(later + UNREAD_MAX);
    world.conns[0].core.handle_deadlines();
    world.conns[0].settle();
    assert!(world.conns[0].closed && world.conns[0].hear().lines().last().expect("a bye").starts_with("bye|IDLE|"));
}

#[test]
fn unread_pushes_end_no_connection() {
    let mut world = World::new(2);
    world.say(0, "1|bob");
    world.say(1, "1|eve");
    world.conns[0].drains = false;
    let text = "x".repeat(5_000);
    for _ in 0..100 {
        world.say(1, &format!("5|bob|{text}"));
    }
    world.conns[0].send(b"12|half a li");
    assert_eq!(world.conns[0].core.unread_deadline(), None);
    world.conns[0].send(b"ne\n");
    assert!(world.conns[0].core.unread_deadline().is_some(), "this one waits for a reply");
}

/// Asks a session what it holds.
struct HowMuch;

impl Message for HowMuch {
    type Result = usize;
}

impl Handler<HowMuch> for Session {
    type Result = usize;
    fn handle(&mut self, _: HowMuch, _: &mut Self::Context) -> usize {
        let held = self.core.held();
        held.total() - held.output + self.core.receipts_bytes() + self.outgoing.held()
    }
}

#[test]
fn a_socket_that_is_never_read_costs_32_kib() {
    run(async {
        let bench = Bench::new();
        let bob = bench.client("bob").await;
        let session = bench.session.borrow().clone().expect("it was started");
        let mut socket = bob.stream.into_inner().into_std().expect("a socket");
        let lines = [&b"help\n".repeat(100)[..], b"5|bob|to myself\n", b"12|", &[b'x'; 8000], b"\n"].concat();
        let mut sent = 0;
        // Until all buffers on the way are full, and stay so.
        let mut refused = 0;
        while refused < 100 {
            match socket.write(&lines[sent % lines.len()..]) {
                Ok(bytes) => {
                    sent += bytes;
                    refused = 0;
                }
                Err(_) => refused += 1,
            }
            let held = session.send(HowMuch).await.expect("it lives");
            assert!(held <= HELD_BYTES_MAX + UNUSED_BYTES_MAX, "{held} bytes after {sent} were sent");
        }
        assert!(sent > 100_000, "{sent}");
        drop(socket);
        bench.until_closed(1).await;
    });
}
