//! One connection of a benchmark: an account that keeps a number of messages in flight to another account.
//!
//! It speaks the protocol directly, without the client library, so the server is what is measured. With `failover` it
//! continues at another replica after a loss, and repeats requests without an answer under the same keys.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::rc::Rc;
use std::time::{Duration, Instant};

use chat::requests::numbers::SEND;
use plainsong_client::LineStream;
use tokio::sync::{Barrier, watch};

use super::super::access::Servers;
use super::tally::BenchTally;

/// How long to wait for answers after the end.
const DRAIN_MAX: Duration = Duration::from_secs(10);
/// With `failover`: how long to look for a replica, and the pause after each round of all of them.
const LOOK_MAX: Duration = Duration::from_secs(30);
const ROUND_PAUSE: Duration = Duration::from_millis(20);

/// The start signal, with the tally. All connections begin when the last one is connected.
pub(super) type StartSignal = Option<Rc<RefCell<BenchTally>>>;

/// See the module's header.
pub(super) struct BenchSender {
    pub name: String,
    pub to: String,
    pub text: Rc<str>,
    /// Messages in flight.
    pub in_flight: usize,
    pub failover: bool,
    /// All replicas, the preferred one first.
    pub order: VecDeque<String>,
    pub servers: Rc<Servers>,
}

/// A message in flight.
#[derive(Clone, Copy)]
struct InFlightSend {
    n: u64,
    asked: Instant,
}

impl BenchSender {
    /// Creates the account, waits until everybody is ready, and sends from the start to the end.
    pub(super) async fn run(
        mut self,
        everybody: Rc<Barrier>,
        mut start: watch::Receiver<StartSignal>,
    ) -> io::Result<()> {
        let mut stream = self.connect("create", Duration::ZERO).await?;
        everybody.wait().await;
        let Ok(started) = start.wait_for(Option::is_some).await.map(|start| start.clone()) else { return Ok(()) };
        let tally = started.expect("that was waited for");
        let mut pending = VecDeque::new();
        let mut next = 0;
        while let Err(error) = self.pump(&mut stream, &mut pending, &mut next, &tally).await {
            if !self.failover {
                return Err(error);
            }
            tally.borrow_mut().reconnects += 1;
            self.order.rotate_left(1);
            stream = self.connect("login", LOOK_MAX).await?;
            for message in &pending {
                self.put(&mut stream, message.n);
            }
        }
        Ok(())
    }

    /// Deletes the account: a benchmark leaves only its entries in the log.
    pub(super) async fn delete(name: &str, room: Option<&str>, servers: &Servers, server: &str) -> io::Result<()> {
        let mut conversation = servers.open(server).await?;
        said_ok(server, &conversation.ask(&format!("login|{name}")).await?)?;
        if let Some(room) = room {
            // Only the owner may do this, and it does so before its account is deleted.
            conversation.ask(&format!("end|{room}")).await?;
        }
        said_ok(server, &conversation.ask("delete|").await?)
    }

    /// Enters at the first replica that serves. Each is tried once, and again while there is patience.
    async fn connect(&mut self, op: &str, patience: Duration) -> io::Result<LineStream> {
        let began = Instant::now();
        let mut failed = None;
        loop {
            for _ in 0..self.order.len() {
                match self.enter(op).await {
                    Ok(stream) => return Ok(stream),
                    Err(error) => failed.get_or_insert(error),
                };
                self.order.rotate_left(1);
            }
            if began.elapsed() >= patience {
                return Err(failed.expect("there is at least one replica"));
            }
            tokio::time::sleep(ROUND_PAUSE).await;
        }
    }

    /// Connects to the first server and logs in: `1` creates the account, `2` uses it.
    async fn enter(&self, op: &str) -> io::Result<LineStream> {
        let server = self.order.front().expect("there is at least one");
        let named = |error: io::Error| io::Error::new(error.kind(), format!("{server}: {error}"));
        let mut conversation = self.servers.open(server).await.map_err(named)?;
        let mut answer = conversation.ask(&format!("{op}|{}", self.name)).await?;
        // No other run uses these names. So the account was created through a server that was then lost.
        if answer.last().is_some_and(|last| last.starts_with("err|NAME_TAKEN|")) {
            answer = conversation.ask(&format!("login|{}", self.name)).await?;
        }
        said_ok(server, &answer)?;
        if op == "create" && self.to.starts_with('#') {
            said_ok(server, &conversation.ask(&format!("join|{}", self.to)).await?)?;
        }
        Ok(conversation.stream)
    }

    fn put(&self, stream: &mut LineStream, n: u64) {
        if self.failover {
            stream.output.extend_from_slice(format!("@{n}|").as_bytes());
        }
        for part in [SEND, "|", &self.to, "|", &self.text, "\n"] {
            stream.output.extend_from_slice(part.as_bytes());
        }
    }

    /// Sends and counts until the end, then waits until everything is answered.
    async fn pump(
        &self,
        stream: &mut LineStream,
        pending: &mut VecDeque<InFlightSend>,
        next: &mut u64,
        tally: &RefCell<BenchTally>,
    ) -> io::Result<()> {
        let ends = tally.borrow().ends;
        loop {
            let now = Instant::now();
            while now < ends && pending.len() < self.in_flight {
                pending.push_back(InFlightSend { n: *next, asked: now });
                self.put(stream, *next);
                *next += 1;
            }
            if pending.is_empty() {
                return Ok(());
            }
            match tokio::time::timeout_at((ends + DRAIN_MAX).into(), stream.advance(true)).await {
                Ok(moved) => moved?,
                Err(_) => return Ok(()),
            }
            let now = Instant::now();
            while let Some(line) = stream.take_line() {
                self.hear(&line, pending, &mut tally.borrow_mut(), now)?;
            }
        }
    }

    fn hear(
        &self,
        line: &[u8],
        pending: &mut VecDeque<InFlightSend>,
        tally: &mut BenchTally,
        now: Instant,
    ) -> io::Result<()> {
        if line.starts_with(b"msg|") {
            tally.push(now);
            return Ok(());
        }
        let keyless = match line.strip_prefix(b"@") {
            Some(keyed) => keyed.iter().position(|b| *b == b'|').map_or(keyed, |at| &keyed[at + 1..]),
            None => line,
        };
        let text = || String::from_utf8_lossy(keyless).into_owned();
        if keyless.starts_with(b"note|") || keyless.starts_with(b"event|") {
            return Ok(());
        }
        if keyless.starts_with(b"bye|") {
            return Err(io::Error::other(text()));
        }
        let Some(message) = pending.pop_front() else {
            return Err(io::Error::other(format!("an answer without a request: {}", text())));
        };
        if keyless.starts_with(b"ok|") {
            tally.acknowledged(message.asked, now);
        } else if keyless.starts_with(b"retry|") {
            tally.retry(&text());
            if self.failover {
                // Change replicas if this one cannot serve; the refused message is the next to send.
                pending.push_front(message);
                return Err(io::Error::other(text()));
            }
        } else {
            tally.refuse(&text());
        }
        Ok(())
    }
}

fn said_ok(server: &str, answer: &[String]) -> io::Result<()> {
    let last = answer.last().map_or("nothing", String::as_str);
    let kind = match last {
        _ if last.starts_with("ok|") => return Ok(()),
        _ if last.starts_with("err|FORBIDDEN|") => io::ErrorKind::PermissionDenied,
        _ => io::ErrorKind::Other,
    };
    Err(io::Error::new(kind, format!("{server} says {last}")))
}
