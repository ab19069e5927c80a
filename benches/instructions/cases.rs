//! The benchmark cases. Each warms up first, so that it counts the steady state and not the first allocations.

use std::hint::black_box;
use std::time::Duration;

use bytes::BytesMut;
use chat::requests;
use chat::{Framer, Key, LineItem, MessageId, Millis, OkLine, Reply, ServerLine};
use plainsong_consensus::{Batch, Body, Boot, Entry, Index, Member, ReplicaId, Term};
use plainsong_replica::machine::{Origin, apply, payload};
use plainsong_storage::Opened;

use super::cluster::{COMMIT_INTERVAL, Cluster, REPLICAS};
use super::cores::Cores;
use super::meter::Meter;

/// One benchmark case.
pub struct Case {
    pub name: &'static str,
    /// The number of units of work in one run of the case.
    pub units: u64,
    pub unit: &'static str,
    pub run: fn(&Meter),
}

/// The number of repetitions in the cases for small operations.
const MANY: u64 = 2_000;
/// The number of entries in a batch of a busy replica.
const BATCH: u64 = 200;
/// How many single entries are averaged. A fresh page of the allocator costs a quarter of one, and falls on any of them by chance.
const SINGLES: u64 = 64;
const TEXT: &str =
    "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx";
const ACCOUNTS: u64 = 100;

/// A load of one message at a time.
const SINGLE: Load = Load { clients: 3, senders: 1, each: 1, round: Duration::from_millis(1) };
const MANY_AT_ONCE: Load = Load { clients: 60, senders: 60, each: 4, round: Duration::from_millis(25) };

pub const CASES: &[Case] = &[
    Case { name: "replica_single", units: SINGLE.units(), unit: "message", run: |meter| SINGLE.run(meter) },
    Case { name: "replica_many", units: MANY_AT_ONCE.units(), unit: "message", run: |meter| MANY_AT_ONCE.run(meter) },
    Case { name: "parse_line", units: MANY, unit: "line", run: parse_line },
    Case { name: "leader_proposes", units: BATCH, unit: "entry", run: |meter| lead(meter, 1, BATCH) },
    Case { name: "leader_proposes_one", units: SINGLES, unit: "entry", run: |meter| lead(meter, SINGLES, 1) },
    Case { name: "follower_appends", units: BATCH, unit: "entry", run: |meter| follow(meter, 1, BATCH) },
    Case { name: "follower_appends_one", units: SINGLES, unit: "entry", run: |meter| follow(meter, SINGLES, 1) },
    Case { name: "log_append", units: MANY, unit: "entry", run: |meter| log(meter, MANY / BATCH, BATCH) },
    Case { name: "log_append_one", units: 20, unit: "entry", run: |meter| log(meter, 20, 1) },
    Case { name: "apply", units: MANY, unit: "entry", run: apply_entries },
    Case { name: "render_reply", units: MANY, unit: "line", run: render_reply },
    Case { name: "render_msg", units: MANY, unit: "line", run: render_msg },
];

/// A load of 18-word messages, each to an account at another replica.
struct Load {
    clients: usize,
    /// The clients that send in one round, and how many messages each.
    senders: usize,
    each: usize,
    round: Duration,
}

impl Load {
    /// Returns the number of rounds between two commits of the state.
    const fn rounds(&self) -> usize {
        (COMMIT_INTERVAL.as_millis() / self.round.as_millis()) as usize
    }

    const fn messages(&self) -> u64 {
        (self.rounds() * self.senders * self.each) as u64
    }

    /// Returns the number of messages times the number of replicas, because each replica processes each message.
    const fn units(&self) -> u64 {
        self.messages() * REPLICAS as u64
    }

    fn run(&self, meter: &Meter) {
        let mut cluster = Cluster::with_clients(self.clients);
        let mut random = fastrand::Rng::with_seed(1);
        // Few words are frequent, and most are rare.
        let mut word = || format!("w{:x}", (1_u32 << random.u32(1..16)) + random.u32(..64));
        for is_counted in [false, true] {
            let before = cluster.oks();
            for round in 0..self.rounds() {
                for client in (round..round + self.senders).map(|client| client % self.clients) {
                    for _ in 0..self.each {
                        let text = [(); 18].map(|()| word()).join(" ");
                        cluster.type_lines(client, &format!("send|user{}|{text}\n", (client + 1) % self.clients));
                    }
                }
                if is_counted { meter.measure(|| cluster.advance(self.round)) } else { cluster.advance(self.round) }
            }
            assert_eq!(cluster.oks() - before, self.messages(), "all are stored");
        }
    }
}

fn parse_line(meter: &Meter) {
    let lines = |count: u64| -> BytesMut {
        let lines: String = (0..count).map(|n| format!("@k{n}|5|bob|{TEXT}\n")).collect();
        lines.as_bytes().into()
    };
    let mut framer = Framer::new(8192);
    let mut parse = |mut input: BytesMut| {
        let mut count = 0;
        while let Some(item) = framer.next(&mut input) {
            let LineItem::Line(line) = item else { panic!("all lines are good") };
            black_box(requests::parse(&line, true).request).expect("a send");
            count += 1;
        }
        count
    };
    parse(lines(10));
    let input = lines(MANY);
    assert_eq!(meter.measure(|| parse(input)), MANY);
}

fn lead(meter: &Meter, rounds: u64, count: u64) {
    let mut cores = Cores::elected();
    for round in 0..2 + rounds {
        let payloads = (0..count).map(|n| payload_of(cores.leader(), round * count + n + 1)).collect();
        cores.replicate(payloads, |work| if round >= 2 { meter.measure(work) } else { work() }, |work| work());
    }
}

fn follow(meter: &Meter, rounds: u64, count: u64) {
    let mut cores = Cores::elected();
    for round in 0..2 + rounds {
        let payloads = (0..count).map(|n| payload_of(cores.leader(), round * count + n + 1)).collect();
        cores.replicate(payloads, |work| work(), |work| if round >= 2 { meter.measure(work) } else { work() });
    }
}

fn payload_of(member: Member, n: u64) -> bytes::Bytes {
    let from = n % ACCOUNTS + 1;
    let to = n * 7 % ACCOUNTS + 1;
    let command = format!("user{from}#{from}|5|user{to}|{TEXT}");
    payload::encode(Origin { member, boot: Boot(1), n }, &command).freeze()
}

/// Returns log entries that first create accounts, and then send messages between them.
fn entries(member: Member, from: u64, count: u64) -> Vec<Entry> {
    let entry = |n: u64| {
        let account = || payload::encode(Origin { member, boot: Boot(1), n }, &format!("|1|user{n}")).freeze();
        let command = if n <= ACCOUNTS { account() } else { payload_of(member, n) };
        Entry { index: Index(n), term: Term(1), time: 1_800_000_000_000 + n, body: Body::Command(command) }
    };
    (from..from + count).map(entry).collect()
}

fn open(dir: &tempfile::TempDir) -> Opened {
    plainsong_storage::open(dir.path(), ReplicaId(1), "bench").expect("a blank directory")
}

fn log(meter: &Meter, batches: u64, batch: u64) {
    let dir = tempfile::tempdir().expect("a place for files");
    let Opened { mut log, recovered, dir: _lock, .. } = open(&dir);
    let batch_from = |from| [Batch { append: entries(recovered.me, from, batch), ..Batch::default() }];
    log.write(&batch_from(1)).expect("room");
    for n in 1..=batches {
        let batch = batch_from(n * batch + 1);
        meter.measure(|| log.write(&batch)).expect("room");
    }
}

fn apply_entries(meter: &Meter) {
    let dir = tempfile::tempdir().expect("a place for files");
    let Opened { mut state, recovered, dir: _lock, .. } = open(&dir);
    let mut run = |entries: &[Entry]| {
        let mut effects = Vec::new();
        state.begin().expect("no transaction is open");
        for entry in entries {
            black_box(apply(&mut state, entry, &mut effects)).expect("room");
        }
        state.commit().expect("room");
        effects.len()
    };
    run(&entries(recovered.me, 1, ACCOUNTS + BATCH));
    for n in 0..MANY / BATCH {
        let entries = entries(recovered.me, ACCOUNTS + BATCH + n * BATCH + 1, BATCH);
        meter.measure(|| run(&entries));
    }
}

fn render_reply(meter: &Meter) {
    let mut out = BytesMut::with_capacity(1 << 20);
    let key = Key::new("k1").expect("a key");
    let id = MessageId(1_234_567);
    let render = |out: &mut BytesMut| {
        let reply = Reply::Ok(OkLine::Sent { to: "bob", id, online: true, time: Millis(1_800_000_000_000) });
        (0..MANY).for_each(|_| black_box(&reply).write(Some(&key), out));
    };
    meter.measure(|| render(&mut out));
    assert_eq!(out.iter().filter(|byte| **byte == b'\n').count() as u64, MANY);
}

fn render_msg(meter: &Meter) {
    let mut out = BytesMut::with_capacity(1 << 20);
    let line = ServerLine::Msg {
        id: MessageId(1_234_567),
        from: "alice",
        to: "bob",
        time: Millis(1_800_000_000_000),
        text: TEXT,
    };
    meter.measure(|| (0..MANY).for_each(|_| black_box(&line).write(&mut out)));
    assert_eq!(out.iter().filter(|byte| **byte == b'\n').count() as u64, MANY);
}
