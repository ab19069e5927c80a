//! Writers and readers that go on while a test hurts replicas, and what they must find in the end.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use drill::judge::{judge, judge_each};
use drill::load::{Load, Pace, Written};
use drill::{Cluster, DrillError, KeyedWriter, LineClient, Msg, read_mailbox, wait_until};

use crate::support::harness::{PATIENCE, writer};
use crate::support::person::Person;

/// One message after the other, without a pause.
pub const AT_ONCE: Pace = Pace { between: Duration::ZERO, text_bytes: 0 };
/// A reader gets to the end within this, however often it has to begin again.
const READER_WAIT: Duration = Duration::from_secs(240);
/// A reader that has heard nothing for so long asks whether it is done.
const QUIET: Duration = Duration::from_millis(300);
/// How many messages a reader takes before it acks them.
const ACK_EVERY: usize = 25;
/// Acknowledgements of each writer before and after a leader dies.
const STEADY: usize = 10;

/// One writer, and all of its messages so far. Each is acknowledged before the next is sent. The recipient stays away.
pub struct Story {
    writer: KeyedWriter,
    told: Vec<String>,
}

impl Story {
    /// Makes the accounts `reader` and `writer`.
    pub fn begin(cluster: &Cluster) -> Self {
        let first = cluster.running()[0];
        Person::new(cluster, first, "reader").expect("1|writer", "ok|create|writer");
        Self { writer: writer(cluster, "writer", "reader", &[first]), told: Vec::new() }
    }

    /// So many more, through these replicas.
    #[track_caller]
    pub fn goes_on(&mut self, cluster: &Cluster, through: &[u16], count: usize) {
        self.writer.redirect(cluster.addresses(through));
        for _ in 0..count {
            let n = self.told.len();
            let text = format!("message {n}");
            self.writer.send(&format!("k{n}"), &text, PATIENCE).expect("it is acknowledged");
            self.told.push(text);
        }
    }

    /// Nothing is acknowledged within this time. What was tried is the next message.
    #[track_caller]
    pub fn is_held_up(&mut self, time: Duration) {
        let n = self.told.len();
        self.writer.send(&format!("k{n}"), &format!("message {n}"), time).expect_err("nobody may acknowledge it");
    }

    /// Read at this replica, all of it is there, once and in order.
    #[track_caller]
    pub fn is_whole_at(&self, cluster: &Cluster, id: u16) {
        let read = wait_until("the mailbox is served", PATIENCE, || read_mailbox(cluster.address(id), "reader").ok());
        let read: Vec<String> = read.expect("it is").into_iter().map(|message| message.text).collect();
        let verdict = judge(&self.told, &self.told, &read);
        assert!(verdict.passes(), "at replica {id}: {verdict:?}");
    }

    /// The same at each replica that runs.
    #[track_caller]
    pub fn is_whole(&self, cluster: &Cluster) {
        for id in cluster.running() {
            self.is_whole_at(cluster, id);
        }
    }
}

/// Writers in the background, and a careful reader of all that they write.
pub struct Crew {
    writers: Vec<(String, Load)>,
    reader: Reader,
}

impl Crew {
    /// Makes the accounts, and begins. Each writer goes through its replicas in turn when one dies.
    pub fn start(cluster: &Cluster, routes: &[(&str, &[u16])]) -> Self {
        // The reader must have no other connection: it could receive some of the messages.
        drop(Person::new(cluster, 1, "reader"));
        let begin = |&(name, route): &(&str, &[u16])| {
            drop(Person::new(cluster, 1, name));
            (name.to_owned(), Load::start(writer(cluster, name, "reader", route), AT_ONCE, 0))
        };
        let all = cluster.addresses(&cluster.ids());
        Self { writers: routes.iter().map(begin).collect(), reader: Reader::start("reader", all) }
    }

    /// Waits until each writer got further.
    pub fn gets_on(&self) {
        for (_, load) in self.writers.iter() {
            load.await_acks(STEADY).expect("acknowledgements keep coming");
        }
    }

    /// Ends it. Everything that was sent has been read, once and in order, and nothing else.
    pub fn finish(self) {
        let written: Vec<_> = self.writers.into_iter().map(|(name, load)| (name, load.finish())).collect();
        assert_kept(&written, &self.reader.finish());
    }
}

/// All that these writers sent stands among `read`, once and in order, and nothing else.
#[track_caller]
pub fn assert_kept(written: &[(String, Written)], read: &[Msg]) {
    let writers = written.iter().map(|(name, it)| (name.as_str(), it.attempted.clone(), it.acknowledged().to_vec()));
    let verdict = judge_each(writers, read);
    let gave_up: Vec<_> = written.iter().filter_map(|(_, written)| written.gave_up.as_ref()).collect();
    assert!(verdict.passes(), "{verdict:?} {gave_up:?}");
}

/// Kills one leader after the other under load, and starts each again.
pub fn kill_leaders(cluster: &mut Cluster, count: usize, gets_on: impl Fn()) {
    for _ in 0..count {
        gets_on();
        let leader = cluster.await_leader().expect("the running replicas elect a leader");
        cluster.kill(leader).expect("it ran");
        gets_on();
        cluster.restart(leader).expect("the victim comes back");
    }
}

/// A careful reader that moves from replica to replica: manual mode, and it acks what it has written down.
struct Reader {
    is_done: Arc<AtomicBool>,
    thread: JoinHandle<Vec<Msg>>,
}

impl Reader {
    fn start(account: &str, addresses: Vec<SocketAddr>) -> Self {
        let is_done = Arc::new(AtomicBool::new(false));
        let mut notes = Notes { account: account.to_owned(), seen: BTreeMap::new(), is_done: Arc::clone(&is_done) };
        let thread = thread::spawn(move || {
            let mut turns = addresses.iter().cycle();
            let all = wait_until("the reader gets to the end", READER_WAIT, || {
                match notes.read_at(*turns.next().expect("there is a replica")) {
                    Ok(()) => Some(()),
                    Err(DrillError::Protocol { what, line }) => panic!("{what}: {line}"),
                    Err(_) => None,
                }
            });
            all.expect("one replica or another serves to the end");
            notes.seen.into_values().collect()
        });
        Self { is_done, thread }
    }

    /// Reads what there is by now. Gives all messages, in the order of their ids.
    fn finish(self) -> Vec<Msg> {
        self.is_done.store(true, Ordering::Release);
        self.thread.join().expect("the reader sees no breach of the protocol")
    }
}

/// What the reader has written down.
struct Notes {
    account: String,
    seen: BTreeMap<u64, Msg>,
    is_done: Arc<AtomicBool>,
}

impl Notes {
    /// Reads over one connection until it breaks, or until there is no more after the end.
    fn read_at(&mut self, address: SocketAddr) -> Result<(), DrillError> {
        let mut client = LineClient::visit(address, &self.account, PATIENCE)?;
        loop {
            // Looked at before the mailbox: what was acknowledged by then must be in what follows.
            let is_last = self.is_done.load(Ordering::Acquire);
            for message in client.request_ok("6")?.messages()? {
                self.write_down(message);
            }
            if let Some(latest) = self.seen.keys().next_back() {
                client.request_ok(&format!("9|{latest}"))?;
            }
            if is_last {
                return Ok(());
            }
            client.set_timeout(QUIET);
            for _ in 0..ACK_EVERY {
                match client.push() {
                    Err(DrillError::Timeout { .. }) => break,
                    push => self.write_down(push?),
                }
            }
            client.set_timeout(PATIENCE);
        }
    }

    fn write_down(&mut self, message: Msg) {
        let before = self.seen.insert(message.id, message.clone());
        assert!(before.is_none_or(|before| before == message), "one id is one message");
    }
}
