//! One connection of a benchmark: an account that keeps a number of messages in flight to another account.
//!
//! It speaks the protocol directly, without the client library, so that only the server is measured. With `failover`, it connects to
//! another replica when its own fails, and retries unanswered requests with the same idempotency keys.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::rc::Rc;
use std::time::{Duration, Instant};

use chat::requests::numbers::SEND;
use chat::{Code, ErrCode, Reply};
use plainsong_client::LineStream;
use tokio::time::{sleep, timeout_at};

use super::BenchPlan;
use super::stats::BenchStats;

/// How long to wait for outstanding answers after the measurement ends.
const DRAIN_MAX: Duration = Duration::from_secs(10);
/// How long to search for a serving replica with `--failover`. `ROUND_PAUSE` is the pause after all were tried.
const FAILOVER_SEARCH_MAX: Duration = Duration::from_secs(30);
const ROUND_PAUSE: Duration = Duration::from_millis(20);

/// One connection of a benchmark: an account that keeps a number of messages in flight.
pub(super) struct BenchSender {
    plan: Rc<BenchPlan>,
    name: String,
    /// The request that sends a message, without a key.
    line: String,
    /// The current replica, as an index into the list of addresses, modulo its length.
    server: usize,
    /// When each message in flight was sent.
    pending: VecDeque<Instant>,
    /// The number of answers so far. It is the key of the oldest message in flight.
    answered: usize,
}

impl BenchSender {
    /// Opens the `n`-th connection of a benchmark, and creates its account.
    pub(super) async fn create(plan: Rc<BenchPlan>, n: usize) -> io::Result<(Self, LineStream)> {
        let to = plan.room().unwrap_or_else(|| plan.account((n + 1) % plan.args.connections));
        let line = format!("{SEND}|{to}|{}\n", "x".repeat(plan.args.size));
        let mut sender = Self { name: plan.account(n), plan, line, server: n, pending: VecDeque::new(), answered: 0 };
        let stream = sender.connect("create", Duration::ZERO).await?;
        Ok((sender, stream))
    }

    /// Sends messages and records their replies until the measurement ends, then waits for the outstanding replies.
    pub(super) async fn run(mut self, mut stream: LineStream, stats: Rc<RefCell<BenchStats>>) -> io::Result<()> {
        let deadline = stats.borrow().ends + DRAIN_MAX;
        while let Ok(Err(error)) = timeout_at(deadline.into(), self.pump(&mut stream, &stats)).await {
            if !self.plan.args.failover {
                return Err(error);
            }
            stats.borrow_mut().reconnects += 1;
            self.server += 1;
            stream = self.connect("login", FAILOVER_SEARCH_MAX).await?;
            for place in 0..self.pending.len() {
                self.put(&mut stream, place);
            }
        }
        Ok(())
    }

    /// Logs in at the first replica that serves. Tries each replica once, and then keeps trying until `patience` has elapsed.
    async fn connect(&mut self, op: &str, patience: Duration) -> io::Result<LineStream> {
        let began = Instant::now();
        let addresses = &self.plan.servers.addresses;
        let mut failed = None;
        loop {
            for _ in addresses {
                match self.enter(&addresses[self.server % addresses.len()], op).await {
                    Ok(stream) => return Ok(stream),
                    Err(error) => failed.get_or_insert(error),
                };
                self.server += 1;
            }
            if began.elapsed() >= patience {
                return Err(failed.expect("there is at least one replica"));
            }
            sleep(ROUND_PAUSE).await;
        }
    }

    /// Connects to `server`, and creates the account or logs in: `op` is `create` or `login`.
    async fn enter(&self, server: &str, op: &str) -> io::Result<LineStream> {
        let named = |error: io::Error| io::Error::new(error.kind(), format!("{server}: {error}"));
        let mut connection = self.plan.servers.open(server).await.map_err(named)?;
        let mut answer = connection.ask(&format!("{op}|{}", self.name)).await?;
        // No other run uses these names, so this run created the account through a replica that then failed.
        let last = answer.last().and_then(|last| Reply::parse(last));
        if matches!(last, Some(Reply::Err { code: Code::Known(ErrCode::NameTaken), .. })) {
            answer = connection.ask(&format!("login|{}", self.name)).await?;
        }
        expect_ok(server, &answer)?;
        if let Some(room) = self.plan.room().filter(|_| op == "create") {
            expect_ok(server, &connection.ask(&format!("join|{room}")).await?)?;
        }
        Ok(connection.stream)
    }

    /// Queues the request for the message at position `place` among those in flight.
    fn put(&self, stream: &mut LineStream, place: usize) {
        if self.plan.args.failover {
            stream.output.extend_from_slice(format!("@{}|", self.answered + place).as_bytes());
        }
        stream.output.extend_from_slice(self.line.as_bytes());
    }

    async fn pump(&mut self, stream: &mut LineStream, stats: &RefCell<BenchStats>) -> io::Result<()> {
        loop {
            let now = Instant::now();
            while now < stats.borrow().ends && self.pending.len() < self.plan.args.in_flight {
                self.put(stream, self.pending.len());
                self.pending.push_back(now);
            }
            if self.pending.is_empty() {
                return Ok(());
            }
            stream.advance(true).await?;
            let now = Instant::now();
            while let Some(line) = stream.take_line() {
                self.on_line(&line, &mut stats.borrow_mut(), now)?;
            }
        }
    }

    fn on_line(&mut self, line: &[u8], stats: &mut BenchStats, now: Instant) -> io::Result<()> {
        // Only the first word is read. Parsing each line would take time from the servers that are being measured.
        let keyless = match line.strip_prefix(b"@") {
            Some(keyed) => keyed.iter().position(|b| *b == b'|').map_or(keyed, |at| &keyed[at + 1..]),
            None => line,
        };
        let text = || String::from_utf8_lossy(keyless).into_owned();
        let kind = keyless.split(|byte| *byte == b'|').next().unwrap_or_default();
        match (kind, self.pending.front()) {
            (b"msg", _) => stats.push(now),
            (b"note" | b"event", _) => {}
            (b"bye", _) => return Err(io::Error::other(text())),
            (_, None) => return Err(io::Error::other(format!("an answer without a request: {}", text()))),
            (_, Some(&asked)) => {
                if kind == b"ok" {
                    stats.acknowledged(asked, now)
                } else {
                    stats.refuse(text())
                }
                if kind == b"retry" && self.plan.args.failover {
                    // This replica cannot serve. The message stays in flight, and goes to the next one.
                    return Err(io::Error::other(text()));
                }
                self.pending.pop_front();
                self.answered += 1;
            }
        }
        Ok(())
    }
}

/// Deletes the benchmark's `n`-th account, so that the benchmark leaves nothing behind but its log entries.
pub(super) async fn delete(plan: &BenchPlan, n: usize, server: &str) -> io::Result<()> {
    let mut connection = plan.servers.open(server).await?;
    expect_ok(server, &connection.ask(&format!("login|{}", plan.account(n))).await?)?;
    if let Some(room) = plan.room() {
        // Only the owner may do this, and it does so before its account is deleted.
        connection.ask(&format!("end|{room}")).await?;
    }
    expect_ok(server, &connection.ask("delete|").await?)
}

fn expect_ok(server: &str, answer: &[String]) -> io::Result<()> {
    let last = answer.last().map_or("nothing", String::as_str);
    let kind = match Reply::parse(last) {
        Some(Reply::Ok(_)) => return Ok(()),
        Some(Reply::Err { code: Code::Known(ErrCode::Forbidden), .. }) => io::ErrorKind::PermissionDenied,
        _ => io::ErrorKind::Other,
    };
    Err(io::Error::new(kind, format!("{server} says {last}")))
}
