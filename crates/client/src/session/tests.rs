//! The session against a model of a cluster with random faults: lost connections, `retry`, and `UNKNOWN`.
//!
//! A seed decides everything. Checked: each send is stored once, and with one in flight in order; replies come in order; each message is
//! shown once, also those in rooms and from other devices; none is acknowledged before it was handled.
//!
//! Holds: `plainsong client` and the web client send each message once and show it once when their replica dies.
//! Holds: A client with TLS never falls back to plain text.

mod accounts;
mod extras;
mod incidents;
mod patience;
mod people;
mod tickets;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};

use chat::MessageId;
use fastrand::Rng;

use super::{ClientSession, LinkAction};
use crate::line::{Message, Verdict};
use crate::{ClientOptions, Event};

impl ClientSession {
    fn request(&mut self, line: &[u8]) -> super::RequestId {
        self.request_keeping(line, super::KeptData::All)
    }
}

const SEEDS: u64 = 300;
const STEPS: u32 = 600;
/// One in so many answers is a `retry`, and one in so many steps cuts the connection.
const FAULT_ONE_IN: u32 = 12;

const TIME: &str = "2026-11-21T14:40:00.000Z";

#[derive(Default)]
struct Cluster {
    ids: u64,
    stored: Vec<String>,
    keys: HashMap<String, u64>,
    /// By id: sender, recipient and text.
    messages: BTreeMap<u64, (&'static str, String, String)>,
    undelivered: BTreeSet<u64>,
}

/// The replica's end of a connection.
#[derive(Default)]
struct Connection {
    requests: VecDeque<String>,
    replies: VecDeque<String>,
    /// Messages that are not written yet. Replies can overtake them.
    pushes: VecDeque<u64>,
    is_logged_in: bool,
    shown: BTreeSet<u64>,
}

struct World {
    rng: Rng,
    session: ClientSession,
    cluster: Cluster,
    connection: Option<Connection>,
    /// Sends on a connection that was cut.
    strays: Vec<String>,
    is_paused: bool,
    has_faults: bool,
    asked: u32,
    shown: Vec<Message>,
    done: HashSet<u64>,
    replies: Vec<String>,
    /// The newest message in the first list of chats.
    told_to: Option<u64>,
}

impl Cluster {
    fn say(&mut self, from: &'static str, to: &str, text: &str) -> u64 {
        self.ids += 1;
        self.messages.insert(self.ids, (from, to.to_owned(), text.to_owned()));
        if to == "alice" {
            self.undelivered.insert(self.ids);
        }
        self.ids
    }

    /// Returns the id, and whether it is new.
    fn store(&mut self, key: &str, args: &str) -> (u64, bool) {
        if let Some(id) = self.keys.get(key) {
            return (*id, false);
        }
        let (to, text) = args.split_once('|').expect("a recipient and a text");
        let id = self.say("alice", to, text);
        self.stored.push(args.to_owned());
        self.keys.insert(key.to_owned(), id);
        (id, true)
    }

    fn line(&self, word: &str, id: u64) -> String {
        let (from, to, text) = &self.messages[&id];
        format!("{word}|{id}|{from}|{to}|{TIME}|{text}")
    }

    fn chat(&self, room: &str) -> impl DoubleEndedIterator<Item = u64> {
        let in_chat = move |to: &str| if room.is_empty() { !to.starts_with('#') } else { to == room };
        self.messages.iter().filter(move |(_, (_, to, _))| in_chat(to)).map(|(id, _)| *id)
    }
}

impl Connection {
    /// Handles one request.
    fn serve(&mut self, cluster: &mut Cluster, fault: Option<u32>, done: &HashSet<u64>) {
        let Some(line) = self.requests.pop_front() else { return };
        let (key, request) = split_key(&line);
        let echo = key.map_or(String::new(), |key| format!("@{key}|"));
        let is_local = request == "ack|0";
        let code = match fault.filter(|_| !is_local) {
            Some(0) => Some("NO_LEADER"),
            Some(1) => Some("NO_QUORUM"),
            Some(_) => Some("UNKNOWN"),
            None => None,
        };
        // `UNKNOWN`: changes may be done.
        let is_change = request.starts_with("send|") || request.starts_with("ack|");
        let is_done = code.is_none() || (fault == Some(2) && is_change);
        let answer = if is_done { self.execute(cluster, key, request, code.is_some(), done) } else { String::new() };
        let answer = code.map_or(answer, |code| format!("retry|{code}|by chance"));
        self.replies.push_back(echo + &answer);
    }

    fn execute(
        &mut self,
        cluster: &mut Cluster,
        key: Option<&str>,
        request: &str,
        is_unknown: bool,
        done: &HashSet<u64>,
    ) -> String {
        let (op, args) = request.split_once('|').unwrap_or((request, ""));
        match op {
            "login" => {
                self.is_logged_in = true;
                format!("ok|login|alice|{}", cluster.undelivered.len())
            }
            _ if !self.is_logged_in && args != "0" => "err|NOT_LOGGED_IN|log in".to_owned(),
            "send" => {
                let (id, is_new) = cluster.store(key.expect("a send has a key"), args);
                // If the reply is not `ok`, the message is pushed, too.
                if is_unknown && is_new {
                    self.pushes.push_back(id);
                }
                let to = args.split('|').next().unwrap_or_default();
                format!("ok|sent|{to}|{id}|{TIME}")
            }
            "deliver" => {
                while self.push(cluster) {}
                let page: Vec<u64> = cluster.undelivered.iter().copied().take(args.parse().unwrap_or(100)).collect();
                self.replies.extend(page.iter().map(|id| cluster.line("msg", *id)));
                self.shown.extend(&page);
                format!("ok|deliver|{}|0", page.len())
            }
            "history" => {
                let fields: Vec<&str> = args.split('|').collect();
                let after: u64 = fields[1].trim_start_matches('>').parse().expect("an id");
                let count: usize = fields[2].parse().expect("a number");
                let page: Vec<u64> = cluster.chat(fields[0]).filter(|id| *id > after).take(count).collect();
                self.replies.extend(page.iter().map(|id| cluster.line("past", *id)));
                format!("ok|history|{}", page.len())
            }
            "ack" => {
                let to: u64 = args.parse().expect("an id");
                for id in self.shown.iter().filter(|&&id| id <= to) {
                    if cluster.undelivered.remove(id) {
                        assert!(done.contains(id), "{id} is marked, and its reader is not done with it");
                    }
                }
                format!("ok|ack|{to}")
            }
            "chats" => {
                let newest = |room| cluster.chat(room).next_back();
                let listed = [("bob", newest("")), ("#ops", newest("#ops"))];
                let lines =
                    listed.into_iter().filter_map(|(name, id)| Some(format!("chat|{name}|{}|{TIME}|0|0|", id?)));
                self.replies.extend(lines);
                "ok|chats|2".to_owned()
            }
            other => panic!("the session does not send {other}"),
        }
    }

    fn push(&mut self, cluster: &Cluster) -> bool {
        let Some(id) = self.pushes.pop_front() else { return false };
        self.replies.push_back(cluster.line("msg", id));
        if cluster.messages[&id].1 == "alice" {
            self.shown.insert(id);
        }
        true
    }
}

fn session(in_flight_max: usize) -> ClientSession {
    ClientSession::new("k".to_owned(), &ClientOptions { in_flight_max, ..ClientOptions::new(Vec::new()) })
}

fn split_key(line: &str) -> (Option<&str>, &str) {
    match line.strip_prefix('@').and_then(|keyed| keyed.split_once('|')) {
        Some((key, request)) => (Some(key), request),
        None => (None, line),
    }
}

impl World {
    fn new(seed: u64, in_flight_max: usize) -> World {
        let mut session = session(in_flight_max);
        session.request(b"login|alice");
        World {
            rng: Rng::with_seed(seed),
            session,
            cluster: Cluster::default(),
            connection: None,
            strays: Vec::new(),
            is_paused: false,
            has_faults: true,
            asked: 0,
            shown: Vec::new(),
            done: HashSet::new(),
            replies: Vec::new(),
            told_to: None,
        }
    }

    fn step(&mut self) {
        match self.rng.u32(0..12) {
            0 if self.has_faults => self.ask(),
            1 if self.has_faults => self.arrive(),
            2 if self.has_faults && self.rng.u32(0..FAULT_ONE_IN) == 0 => self.cut(),
            3 if self.is_paused => {
                self.is_paused = false;
                self.session.resume();
            }
            4 | 5 => self.read_message(),
            6 | 7 => {
                let is_fault = self.has_faults && self.rng.u32(0..FAULT_ONE_IN) == 0;
                let fault = is_fault.then(|| self.rng.u32(0..4));
                if let Some(connection) = &mut self.connection {
                    connection.serve(&mut self.cluster, fault, &self.done);
                }
            }
            8 | 9 => {
                if let Some(line) = self.connection.as_mut().and_then(|connection| connection.replies.pop_front()) {
                    self.session.line(&line);
                }
            }
            10 => {
                if let Some(connection) = &mut self.connection {
                    connection.push(&self.cluster);
                }
            }
            11 => self.stray(),
            _ => {}
        }
        self.carry_out();
        if self.connection.is_none() {
            let hello = VecDeque::from(["hello|1|1|test|c0ffee".to_owned()]);
            self.connection = Some(Connection { replies: hello, ..Connection::default() });
            self.session.connected();
        }
    }

    fn ask(&mut self) {
        if self.rng.u32(0..8) == 0 {
            self.session.request(if self.rng.bool() { b"deliver|" } else { b"deliver|2" });
        } else {
            self.asked += 1;
            let to = if self.rng.bool() { "bob" } else { "#ops" };
            self.session.request(format!("send|{to}|{}", self.asked).as_bytes());
        }
    }

    /// A message comes from bob or from another device of alice, or that device acknowledges hers.
    fn arrive(&mut self) {
        let id = match self.rng.u32(0..6) {
            0 | 1 => self.cluster.say("bob", "alice", "x"),
            2 | 3 => self.cluster.say("bob", "#ops", "x"),
            4 => {
                let to = if self.rng.bool() { "bob" } else { "#ops" };
                // The same text as here.
                self.cluster.say("alice", to, &self.asked.to_string())
            }
            _ => return self.cluster.undelivered.clear(),
        };
        self.push(id);
    }

    fn push(&mut self, id: u64) {
        if let Some(connection) = self.connection.as_mut().filter(|connection| connection.is_logged_in) {
            connection.pushes.push_back(id);
        }
    }

    /// A send takes effect after its connection was cut.
    fn stray(&mut self) {
        let Some(line) = self.strays.pop() else { return };
        let (key, request) = split_key(&line);
        if let (Some(key), Some(args)) = (key, request.strip_prefix("send|")) {
            let (id, is_new) = self.cluster.store(key, args);
            if is_new {
                self.push(id);
            }
        }
    }

    fn read_message(&mut self) {
        if let Some(message) = self.shown.get(self.done.len()) {
            self.done.insert(message.id.0);
            self.session.done(self.done.len() as u64);
        }
    }

    fn cut(&mut self) {
        let requests = self.connection.take().map_or(VecDeque::new(), |connection| connection.requests);
        self.strays.extend(requests.into_iter().find(|line| line.contains("|5|")));
        self.is_paused = false;
        self.session.lost();
    }

    fn carry_out(&mut self) {
        while let Some(output) = self.session.output() {
            match output {
                LinkAction::Line(line) => {
                    let line = String::from_utf8(line).expect("UTF-8");
                    if let Some(connection) = &mut self.connection {
                        connection.requests.push_back(line.clone());
                    }
                }
                LinkAction::Emit(Event::Message(message)) => self.shown.push(message),
                LinkAction::Emit(Event::Chats(chats)) => {
                    self.told_to.get_or_insert(chats.iter().map(|chat| chat.newest_id().0).max().unwrap_or(0));
                }
                LinkAction::Reply(_, reply) => {
                    assert_eq!(reply.final_line.verdict(), Verdict::Ok, "{}", reply.final_line);
                    self.replies.push(reply.final_line.to_string());
                }
                LinkAction::RetryLater { elsewhere: true } if self.rng.bool() => self.cut(),
                LinkAction::RetryLater { .. } => self.is_paused = true,
                LinkAction::Up(_) | LinkAction::Servers(_) => {}
                other => panic!("not in this world: {other:?}"),
            }
        }
    }

    /// Continues without faults until nothing is left to do.
    fn settle(&mut self) {
        self.has_faults = false;
        self.session.request(b"deliver|");
        self.come_to_rest();
        // Messages from a history are remembered until a newer one is pushed.
        let last = self.cluster.say("bob", "alice", "the last one");
        self.push(last);
        self.come_to_rest();
    }

    fn come_to_rest(&mut self) {
        let is_quiescent = |world: &World| world.session.is_settled() && world.done.len() == world.shown.len();
        let is_quiet = |world: &World| {
            world.connection.as_ref().is_some_and(|one| {
                one.requests.is_empty() && one.replies.is_empty() && one.pushes.is_empty() && one.is_logged_in
            })
        };
        for _ in 0..200_000 {
            if is_quiescent(self)
                && is_quiet(self)
                && !self.is_paused
                && self.strays.is_empty()
                && self.told_to.is_some()
            {
                return;
            }
            self.step();
        }
        panic!("it does not come to rest: {:?}", self.session);
    }

    fn shown_of(&self, room: &str) -> Vec<u64> {
        let is_meant = |message: &&Message| {
            let to = &message.to;
            if room.is_empty() { !to.starts_with('#') } else { to == room }
        };
        self.shown.iter().filter(is_meant).map(|message| message.id.0).collect()
    }
}

fn run(seed: u64, in_flight_max: usize) -> World {
    let mut world = World::new(seed, in_flight_max);
    for _ in 0..STEPS {
        world.step();
    }
    world.settle();
    world
}

#[test]
fn each_send_is_stored_once_and_each_message_is_shown_once() {
    for seed in 0..SEEDS {
        let world = run(seed, 8);
        let sends = world.asked as usize;
        let stored: HashSet<&String> = world.cluster.stored.iter().collect();
        assert_eq!((stored.len(), world.cluster.stored.len()), (sends, sends), "seed {seed}: stored once");
        let sent: BTreeSet<u64> = world.cluster.keys.values().copied().collect();
        for room in ["", "#ops"] {
            let shown = world.shown_of(room);
            let ids: BTreeSet<u64> = shown.iter().copied().collect();
            assert_eq!(ids.len(), shown.len(), "seed {seed}, {room}: shown once");
            // Messages from before the first list need not be shown.
            let missed = world.cluster.chat(room).filter(|id| !ids.contains(id) && !sent.contains(id));
            let missed: Vec<u64> = missed.filter(|id| Some(*id) > world.told_to).collect();
            assert_eq!(missed, [0; 0], "seed {seed}, {room}: all are shown");
            assert_eq!(ids.intersection(&sent).count(), 0, "seed {seed}, {room}: nobody is told what he said here");
        }
        assert!(world.shown_of("#ops").is_sorted(), "seed {seed}: in the order of their ids");
        assert!(world.cluster.undelivered.is_empty(), "seed {seed}: all are marked");
        assert!(world.session.mailbox.is_empty(), "seed {seed}: nothing is remembered for ever");
    }
}

#[test]
fn order_is_preserved_under_faults_with_one_request_in_flight() {
    for seed in 0..SEEDS {
        let world = run(seed, 1);
        let asked: Vec<String> = (1..=world.asked).map(|text| text.to_string()).collect();
        let stored: Vec<&str> = world.cluster.stored.iter().filter_map(|args| args.split('|').nth(1)).collect();
        assert_eq!(stored, asked, "seed {seed}");
    }
}

#[test]
fn replies_come_in_the_order_of_the_requests() {
    for seed in 0..SEEDS {
        let world = run(seed, 8);
        let sent = world.replies.iter().filter(|line| line.starts_with("ok|sent"));
        let sent: Vec<&str> = sent.filter_map(|line| line.split('|').nth(3)).collect();
        // The n-th reply has the id with which the n-th text was stored.
        let by_key = (1..).map_while(|key| world.cluster.keys.get(&format!("k.{key}")));
        assert_eq!(sent, by_key.map(u64::to_string).collect::<Vec<_>>(), "seed {seed}");
    }
}

#[test]
fn a_message_from_another_device_is_reported_although_this_one_sent_the_same_text() {
    let mut session = session(8);
    let mut told = Vec::new();
    let mut say = |session: &mut ClientSession, line: &str| {
        session.line(line);
        while let Some(output) = session.output() {
            if let LinkAction::Emit(Event::Message(message)) = output {
                told.push(message.id);
            }
        }
    };
    session.connected();
    for line in ["hello|1|1|test|c0ffee", "ok|ack|0"] {
        say(&mut session, line);
    }
    session.request(b"login|alice");
    for line in ["ok|login|alice|0", "ok|chats|0"] {
        say(&mut session, line);
    }
    session.request(b"send|#ops|ok");
    for line in [
        "msg|7|alice|#ops|2026-11-21T14:40:00.000Z|ok",
        "msg|8|alice|#ops|2026-11-21T14:40:00.000Z|ok",
        "msg|9|alice|#ops|2026-11-21T14:40:00.000Z|so",
        "@k.1|ok|sent|#ops|8|2026-11-21T14:40:00.000Z",
    ] {
        say(&mut session, line);
    }
    assert_eq!(told, [MessageId(7), MessageId(9)], "8 was said here");
}

#[test]
fn a_client_with_tls_learns_no_address_for_plain_text() {
    for (has_tls, expected) in [(false, "h:5002"), (true, "h:6002")] {
        let mut session = session(1);
        session.learns = true;
        session.has_tls = has_tls;
        session.connected();
        for line in [
            "hello|1|1|c|00",
            "ok|ack|0",
            "replica|2|follower|h:5002|up|0|0",
            "door|2|web|https://h:8002",
            "door|2|tls|h:6002",
            "ok|status|1|1|1|0",
        ] {
            session.line(line);
        }
        let mut outputs = std::iter::from_fn(|| session.output());
        assert!(outputs.any(|output| output == LinkAction::Servers(vec![expected.to_owned()])), "TLS: {has_tls}");
    }
}
