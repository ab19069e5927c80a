//! Ordinary traffic: ten messages and four reads a second, and an alert every second or two. Each client moves on if its replica fails.

use std::fs;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, Weak};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use drill::{Cluster, LineClient, Reply, page_command, pass, wait_until};

use super::history::Texts;
use crate::ANSWER_WAIT;

/// A little longer than the room holds pages back after one has gone out.
const ALERT_PAUSE: Duration = Duration::from_millis(1_400);

/// The longest waits for a message's `ok`, for a read, and from an alert to the start of its page.
#[derive(Clone, Copy, Default)]
pub struct Waits {
    pub write: Duration,
    pub read: Duration,
    pub page: Duration,
}

/// The waits of one client.
#[derive(Default)]
struct Record {
    longest: Duration,
    waiting_since: Option<Instant>,
    failure: Option<anyhow::Error>,
}

/// The clients end when this is dropped.
pub struct Traffic {
    writers: Vec<Arc<Mutex<Record>>>,
    reader: Arc<Mutex<Record>>,
    monitor: Arc<Mutex<Record>>,
}

impl Traffic {
    pub fn start(cluster: &Cluster) -> anyhow::Result<Self> {
        let mut writers = Vec::new();
        for id in cluster.ids() {
            let mut texts = Texts::new(id.into());
            let write = move |client: &mut Client, n: u64| {
                client.ask(&format!("@m{n}|send|#r0{}|{}", 2 + n % 4, texts.next_text())).map(drop)
            };
            writers.push(Client::new(cluster, &format!("writer{id}"), id)?.repeat(Duration::from_millis(300), write));
        }
        let read = |client: &mut Client, n: u64| {
            client.ask(["history|#r02||50", "chats", "toplevel|#r03||50", "activity"][n as usize % 4]).map(drop)
        };
        let calls = cluster.dir().join(page_command::CALLS_FILE);
        let page = move |client: &mut Client, n: u64| {
            let triggered = client.ask(&format!("@t{n}|trigger|#ops||live{n}|service {n} is down"))?;
            let call = format!("|{}\n", triggered.last.split('|').nth(2).context("it names the incident")?);
            let is_called = || fs::read_to_string(&calls).ok()?.contains(&call).then_some(());
            wait_until("the page goes out", ANSWER_WAIT, is_called)?;
            client.ask(&format!("resolve|#ops|live{n}")).map(drop)
        };
        let reader = Client::new(cluster, "reader", 2)?.repeat(Duration::from_millis(250), read);
        Ok(Self { writers, reader, monitor: Client::new(cluster, "monitor", 3)?.repeat(ALERT_PAUSE, page) })
    }

    /// Returns the longest waits since the last call, including those that have not ended. Fails if a client has given up.
    pub fn take_waits(&self) -> anyhow::Result<Waits> {
        let take = |record: &Arc<Mutex<Record>>| {
            let mut record = record.lock().expect("no client panics");
            let current = record.waiting_since.as_mut().map(|since| std::mem::replace(since, Instant::now()).elapsed());
            record.failure.take().map_or(Ok(std::mem::take(&mut record.longest).max(current.unwrap_or_default())), Err)
        };
        let write =
            self.writers.iter().try_fold(Duration::ZERO, |longest, writer| anyhow::Ok(longest.max(take(writer)?)))?;
        Ok(Waits { write, read: take(&self.reader)?, page: take(&self.monitor)? })
    }
}

struct Client {
    name: String,
    /// The replicas, beginning with the one in use.
    addresses: Vec<SocketAddr>,
    connection: Option<LineClient>,
}

impl Client {
    fn new(cluster: &Cluster, name: &str, home: u16) -> anyhow::Result<Self> {
        let joins = ["#ops", "#r00", "#r02", "#r03", "#r04", "#r05"].map(|room| format!("join|{room}"));
        cluster.connect(home, ANSWER_WAIT)?.request_all([format!("create|{name}")].into_iter().chain(joins))?;
        let mut addresses = cluster.addresses(&cluster.ids());
        addresses.rotate_left(usize::from(home) - 1);
        Ok(Self { name: name.to_owned(), addresses, connection: None })
    }

    /// Sends a request, which must be safe to repeat, to one replica after the other until one accepts it.
    fn ask(&mut self, request: &str) -> anyhow::Result<Reply> {
        let accepted = wait_until(request, ANSWER_WAIT, || {
            let reply = self.try_ask(request).ok();
            if reply.is_none() {
                self.addresses.rotate_left(1);
            }
            reply
        });
        Ok(accepted?)
    }

    fn try_ask(&mut self, request: &str) -> anyhow::Result<Reply> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => LineClient::visit(self.addresses[0], &self.name, ANSWER_WAIT)?,
        };
        let reply = connection.request_ok(request)?;
        drop((connection.pushes_so_far(), connection.events_so_far()));
        self.connection = Some(connection);
        Ok(reply)
    }

    /// Repeats `act` with a pause on a thread of its own, until the returned record is dropped.
    fn repeat(
        mut self,
        pause: Duration,
        mut act: impl FnMut(&mut Self, u64) -> anyhow::Result<()> + Send + 'static,
    ) -> Arc<Mutex<Record>> {
        let record = Arc::default();
        let shared: Weak<Mutex<Record>> = Arc::downgrade(&record);
        thread::spawn(move || {
            for n in 0.. {
                let Some(record) = shared.upgrade() else { return };
                let lock = || record.lock().expect("no client panics");
                lock().waiting_since = Some(Instant::now());
                let result = act(&mut self, n);
                let mut record = lock();
                let waited = record.waiting_since.take().map_or(Duration::ZERO, |since| since.elapsed());
                record.longest = record.longest.max(waited);
                record.failure = record.failure.take().or(result.err());
                drop(record);
                pass(pause);
            }
        });
        record
    }
}
