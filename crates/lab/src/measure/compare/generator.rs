//! Drives each system from one thread. With a thread for each of 1,000 connections, the clients would cost more than the servers.

mod xmpp;

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail, ensure};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::{ANSWER_WAIT, proc};

const TEXT_BYTES: usize = 100;
const READ_BYTES: usize = 32 << 10;
/// Makes Redis answer once a replica has the writes of the connection.
const WAIT: &str = "WAIT 1 0\r\n";
const WARM_UP: Duration = Duration::from_secs(1);

/// A number of unacknowledged messages, divided evenly among connections.
#[derive(Clone, Copy)]
pub struct Workload {
    pub in_flight: usize,
    pub connections: usize,
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.in_flight, self.connections)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    Plainsong,
    Xmpp,
    /// Redis adds all messages to one stream, which nobody reads.
    Redis,
    /// Redis adds each message to its recipient's stream, and publishes it to the recipient's connection.
    RedisChat,
}

/// The system under load.
pub struct Target {
    pub protocol: Protocol,
    pub addresses: Vec<SocketAddr>,
    pub pids: Vec<String>,
}

pub struct Sample {
    /// Acknowledged messages a second.
    pub rate: f64,
    /// The processor time of all nodes for one message.
    pub cpu_micros: f64,
}

/// Runs a workload for `time`. Fails if any message is refused.
pub fn measure(target: &Target, workload: Workload, time: Duration) -> anyhow::Result<Sample> {
    let cpu = || target.pids.iter().map(|pid| proc::cpu_of(pid)).sum::<anyhow::Result<Duration>>();
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let acked = Arc::<AtomicU64>::default();
        let mut clients =
            timeout(ANSWER_WAIT, start_clients(target, workload, &acked)).await.context("connecting")??;
        sleep(WARM_UP).await;
        acked.store(0, Relaxed);
        let cpu_before = cpu()?;
        let since = Instant::now();
        sleep(time).await;
        // A client ends only if it fails.
        if let Some(ended) = clients.try_join_next() {
            ended??;
        }
        let count = acked.load(Relaxed) as f64;
        ensure!(count > 0.0, "no message was acknowledged");
        let rate = count / since.elapsed().as_secs_f64();
        Ok(Sample { rate, cpu_micros: (cpu()? - cpu_before).as_secs_f64() * 1e6 / count })
    })
}

async fn start_clients(
    target: &Target,
    workload: Workload,
    acked: &Arc<AtomicU64>,
) -> anyhow::Result<JoinSet<anyhow::Result<()>>> {
    let run = fastrand::u32(..);
    let name = |n: usize| format!("u{run:x}-{}", n % workload.connections);
    let window = workload.in_flight / workload.connections;
    let mut clients = Vec::new();
    for (n, address) in target.addresses.iter().cycle().take(workload.connections).enumerate() {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let stream = BufReader::with_capacity(READ_BYTES, stream);
        let mut client = Client { stream, line: String::new(), window, acked: Arc::clone(acked) };
        match target.protocol {
            Protocol::Plainsong => {
                client.stream.write_all(format!("create|{}\n", name(n)).as_bytes()).await?;
                client.expect("hello|").await?;
                client.expect("ok|").await?;
            }
            Protocol::Xmpp => client.register(&name(n)).await?,
            Protocol::Redis => {}
            Protocol::RedisChat => client.subscribe(&name(n)).await?,
        }
        clients.push(client);
    }
    let mut tasks = JoinSet::new();
    for (n, client) in clients.into_iter().enumerate() {
        match target.protocol {
            Protocol::Plainsong => tasks.spawn(client.send_messages(name(n + 1))),
            Protocol::Xmpp => tasks.spawn(client.send_stanzas(name(n + 1))),
            Protocol::Redis => tasks.spawn(client.add_entries()),
            Protocol::RedisChat => tasks.spawn(client.add_and_publish(name(n + 1))),
        };
    }
    Ok(tasks)
}

struct Client {
    stream: BufReader<TcpStream>,
    line: String,
    /// This connection's number of messages in flight.
    window: usize,
    acked: Arc<AtomicU64>,
}

impl Client {
    async fn read_line(&mut self) -> anyhow::Result<&str> {
        self.line.clear();
        ensure!(self.stream.read_line(&mut self.line).await? > 0, "the server closed a connection");
        Ok(self.line.trim_end())
    }

    async fn expect(&mut self, prefix: &str) -> anyhow::Result<()> {
        let line = self.read_line().await?;
        ensure!(line.starts_with(prefix), "the server answered {line}");
        Ok(())
    }

    /// Sends to an account that is online, and reads its own messages, until the task is dropped.
    async fn send_messages(mut self, to: String) -> anyhow::Result<()> {
        let request = format!("5|{to}|{}\n", "x".repeat(TEXT_BYTES));
        let requests = request.repeat(self.window);
        let mut free = self.window;
        loop {
            // Acknowledgements that arrive together cause one write.
            if free > 0 && self.stream.buffer().is_empty() {
                self.stream.write_all(&requests.as_bytes()[..free * request.len()]).await?;
                free = 0;
            }
            let line = self.read_line().await?;
            if line.starts_with("ok|") {
                free += 1;
                self.acked.fetch_add(1, Relaxed);
            } else if line.starts_with("err|") || line.starts_with("retry|") {
                bail!("the server answered {line}");
            }
        }
    }

    /// Adds batches to a Redis stream until the task is dropped. `WAIT` blocks its connection, so there is one for each batch.
    async fn add_entries(mut self) -> anyhow::Result<()> {
        let batch = redis_command(&["XADD", "chat", "*", "m", &"x".repeat(TEXT_BYTES)]).repeat(self.window) + WAIT;
        loop {
            self.stream.write_all(batch.as_bytes()).await?;
            for _ in 0..self.window {
                // The length of the entry's id, and then the id.
                self.expect("$").await?;
                self.read_line().await?;
            }
            self.expect(":").await?;
            self.acked.fetch_add(self.window as u64, Relaxed);
        }
    }

    /// Subscribes to a Redis channel. With version 3 of the protocol, the connection can still send commands.
    async fn subscribe(&mut self, channel: &str) -> anyhow::Result<()> {
        self.stream.write_all(format!("HELLO 3\r\nSUBSCRIBE {channel}\r\nPING\r\n").as_bytes()).await?;
        while self.read_redis_line().await? != "+PONG" {}
        Ok(())
    }

    /// Sends batches to a subscriber, and reads its own messages, until the task is dropped.
    async fn add_and_publish(mut self, to: String) -> anyhow::Result<()> {
        let text = "x".repeat(TEXT_BYTES);
        let message = redis_command(&["XADD", &to, "*", "m", &text]) + &redis_command(&["PUBLISH", &to, &text]);
        let batch = message.repeat(self.window) + WAIT;
        loop {
            self.stream.write_all(batch.as_bytes()).await?;
            // Only `PUBLISH` and `WAIT` answer with a number: that of the readers, and that of the replicas.
            let mut numbers = 0;
            while numbers <= self.window {
                let line = self.read_redis_line().await?;
                ensure!(line != ":0", "a message has reached no reader or no replica");
                numbers += usize::from(line.starts_with(':'));
            }
            self.acked.fetch_add(self.window as u64, Relaxed);
        }
    }

    async fn read_redis_line(&mut self) -> anyhow::Result<&str> {
        let line = self.read_line().await?;
        ensure!(!line.starts_with('-'), "the server answered {line}");
        Ok(line)
    }
}

fn redis_command(words: &[&str]) -> String {
    let fields = Vec::from_iter(words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len())));
    format!("*{}\r\n{}", words.len(), fields.concat())
}
