//! Tests of rooms, read marks and several devices of one account, as clients see them.

use std::net::SocketAddr;
use std::thread;

use drill::load::Load;
use drill::{DrillError, LineClient, Msg, wait_until};

use crate::support::harness::{PATIENCE, five, shared, together, writer};
use crate::support::load::{AT_ONCE, assert_kept, kill_leaders};
use crate::support::person::{Person, sent};

/// Acknowledgements of each writer before and after a kill.
const STEADY: usize = 20;
/// What is said last.
const THE_END: &str = "the end";
/// Lines that a listener asks for at a time.
const PAGE: usize = 1000;

/// Listens in a room, at one replica after the other, as a client should: what was said while it was away is in the history.
struct Listener {
    account: &'static str,
    heard: Vec<Msg>,
}

impl Listener {
    fn newest(&self) -> u64 {
        self.heard.last().map_or(0, |message| message.id)
    }

    fn take(&mut self, message: Msg) {
        if message.id > self.newest() {
            self.heard.push(message);
        }
    }

    /// Listens until the last line was said.
    fn listen(mut self, addresses: Vec<SocketAddr>) -> Vec<Msg> {
        let mut turns = addresses.iter().cycle();
        wait_until("the last line is heard", 8 * PATIENCE, || {
            match self.listen_at(*turns.next().expect("there is a replica")) {
                Ok(()) => Some(()),
                Err(DrillError::Protocol { what, line }) => panic!("{}: {what}: {line}", self.account),
                Err(_) => None,
            }
        })
        .expect("a replica serves in time");
        self.heard
    }

    fn listen_at(&mut self, address: SocketAddr) -> Result<(), DrillError> {
        let mut client = LineClient::connect(address, PATIENCE)?;
        client.request_ok(&format!("2|{}", self.account))?;
        loop {
            let reply = client.request_ok(&format!("7|#ops|>{}|{PAGE}", self.newest()))?;
            for line in &reply.data {
                self.take(Msg::parse(&line.replacen("past|", "msg|", 1))?);
            }
            if reply.data.len() < PAGE {
                break;
            }
        }
        while self.heard.last().is_none_or(|message| message.text != THE_END) {
            self.take(client.push()?);
        }
        Ok(())
    }
}

#[test]
#[ignore = "slow"]
fn all_members_get_every_message_once_and_in_order_while_five_leaders_die() {
    let _turn = together();
    let mut cluster = five();
    for name in ["ann", "bob", "cyd"] {
        Person::new(&cluster, 1, name).expect("join|#ops", "ok|join|#ops|*");
    }
    // Those with low ids lead most often: so most listeners keep their connection.
    let listeners = [("ann", [3, 4, 5]), ("bob", [4, 5, 3]), ("cyd", [5, 3, 4])].map(|(account, route)| {
        let addresses = cluster.addresses(&route);
        let listener = Listener { account, heard: Vec::new() };
        thread::spawn(move || listener.listen(addresses))
    });
    let speakers = [("ann", [5, 4, 3, 2, 1]), ("bob", [4, 3, 2, 1, 5])]
        .map(|(name, route)| (name.to_owned(), Load::start(writer(&cluster, name, "#ops", &route), AT_ONCE, 0)));
    kill_leaders(&mut cluster, 5, || {
        for (_, load) in speakers.iter() {
            load.await_acks(STEADY).expect("acknowledgements keep coming");
        }
    });
    let written = speakers.map(|(name, load)| (name, load.finish()));
    let last = writer(&cluster, "ann", "#ops", &cluster.running()).send("end", THE_END, PATIENCE);
    last.expect("it is acknowledged");
    let heard = listeners.map(|listener| {
        let mut heard = listener.join().expect("a listener sees no breach of the protocol");
        heard.pop();
        heard
    });
    assert_kept(&written, &heard[0]);
    assert!(heard[1..].iter().all(|other| *other == heard[0]), "all hear the same");
}

/// Three people at three replicas, one of them with two devices.
#[test]
fn room_events_reach_every_device_except_the_one_that_caused_them() {
    let cluster = shared();
    let mut ann = Person::new(&cluster, 1, "hall-ann");
    let mut bob = Person::new(&cluster, 2, "hall-bob");
    let mut cyd = Person::new(&cluster, 3, "hall-cyd");
    let (mut phone, _) = Person::back(&cluster, 3, "hall-ann");
    ann.expect("join|#hall", "ok|join|#hall|1");
    phone.talk("< event|#hall|*|joined|hall-ann|");
    bob.expect("join|#hall", "ok|join|#hall|2");
    ann.talk("< event|#hall|*|joined|hall-bob|");
    phone.talk("< event|#hall|*|joined|hall-bob|");
    ann.expect("join|#hall|hall-cyd", "ok|join|#hall|3");
    for person in [&mut phone, &mut bob, &mut cyd] {
        person.talk("< event|#hall|*|joined|hall-ann|hall-cyd");
    }

    let (_, id) = sent("#hall", &phone.asks("send|#hall|disk 3 is full"));
    for person in [&mut ann, &mut bob, &mut cyd] {
        assert_eq!(person.hears().id, id);
    }
    ann.expect(&format!("read|#hall|{id}"), &format!("ok|read|#hall|{id}"));
    phone.talk(&format!("< event|#hall|*|read|hall-ann|{id}"));
    ann.expect("read|#hall|1", &format!("ok|read|#hall|{id}"));
    bob.talk(&format!(
        "> chats
         < chat|#hall|{id}|*|0|1|
         < ok|chats|1"
    ));
    bob.talk(
        "> members|#hall
         < member|hall-ann|owner|online
         < member|hall-bob|member|online
         < member|hall-cyd|member|online
         < ok|members|#hall|3|3",
    );

    for (line, event) in [
        ("set|#hall|topic|on | call", "topic|hall-ann|on | call"),
        ("set|#hall|access|closed", "access|hall-ann|closed"),
        ("leave|#hall|hall-cyd", "removed|hall-ann|hall-cyd"),
    ] {
        assert!(ann.reply_to(line).is_ok(), "{line}");
        for person in [&mut phone, &mut bob, &mut cyd] {
            person.talk(&format!("< event|#hall|*|{event}"));
        }
    }
    cyd.expect("send|#hall|x", "err|NOT_A_MEMBER|*");
    let (_, id) = sent("#hall", &bob.asks("send|#hall|without cyd"));
    assert_eq!((ann.hears().id, phone.hears().id), (id, id));
    bob.expect(&format!("erase|{id}"), "ok|erase|1");
    ann.talk(&format!("< event|#hall|*|erased|hall-bob|{id}"));
    ann.expect("set|#hall|owner|hall-bob", "ok|set|#hall");
    bob.talk("< event|#hall|*|owner|hall-ann|hall-bob");
    bob.expect("end|#hall", "ok|end|#hall");
    ann.talk("< event|#hall|*|ended|hall-bob|");
    cyd.has_heard_nothing();
}
