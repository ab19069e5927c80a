//! The thread of an attacker. It has the lowest priority, takes at most half a core, and its connections stay open until the
//! measurement ends.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::Command;
use std::sync::mpsc::{Receiver, Sender};
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use drill::{LineClient, Reply};
use rustix::process::nice;

use crate::{ANSWER_WAIT, proc};

/// The attacker's source address. Honest users are at 127.0.0.1.
pub const SOURCE: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 66);

/// As many connections as the shipped configuration lets one replica serve.
pub const CONNECTIONS_MAX: usize = 20_000;
/// The niceness of the attacker's thread: the lowest priority.
const NICE: i32 = 19;
/// The maximum share of one core that the attacker may use.
const SHARE_MAX: f64 = 0.5;
/// How often the attacker looks at its processor time, which the kernel counts in steps of 10 ms.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// The addresses of all replicas, the leader's first.
pub struct Ports {
    pub clients: Vec<SocketAddr>,
    pub internal: Vec<SocketAddr>,
    pub web: Vec<SocketAddr>,
    pub irc: Vec<SocketAddr>,
    pub http: Vec<SocketAddr>,
    /// The address of a push service that is down.
    pub push_service: SocketAddr,
}

/// What an operator needs to run commands against the cluster.
pub struct OperatorAccess {
    pub program: PathBuf,
    pub config: PathBuf,
}

/// The context of a running attack: the replicas' addresses, its time and processor budget, and its counters.
pub struct AttackContext {
    pub at: Ports,
    operator: OperatorAccess,
    source: Ipv4Addr,
    /// How many consecutive addresses from `source` on the connections use in turn.
    pub addresses: u32,
    dialed: Cell<u32>,
    /// Counts of what happened, by name.
    pub counts: BTreeMap<&'static str, u64>,
    /// Connections that stay open until the measurement ends.
    pub held: Vec<TcpStream>,
    time: Duration,
    /// The channel that reports that the attack is prepared. `begins` then gives the signal to start.
    ready: Sender<()>,
    begins: Receiver<()>,
    begun: Instant,
    last_check: Instant,
    /// The processor time that was used before the attack.
    used_before: Duration,
}

impl AttackContext {
    pub fn new(
        at: Ports,
        operator: OperatorAccess,
        source: Ipv4Addr,
        time: Duration,
        ready: Sender<()>,
        begins: Receiver<()>,
    ) -> Self {
        let counts = BTreeMap::new();
        let held = Vec::new();
        let now = Instant::now();
        Self {
            at,
            operator,
            source,
            addresses: 1,
            dialed: Cell::new(0),
            counts,
            held,
            time,
            ready,
            begins,
            begun: now,
            last_check: now,
            used_before: Duration::ZERO,
        }
    }

    /// Reports that the attack is prepared, waits for the signal to start, and lowers the thread's priority.
    pub fn begin(&mut self) -> anyhow::Result<()> {
        self.ready.send(())?;
        self.begins.recv().context("the measurement ended before the attack began")?;
        // Of this thread alone, as Linux has it.
        nice(NICE)?;
        self.begun = Instant::now();
        self.used_before = proc::cpu_of_this_thread()?;
        Ok(())
    }

    /// Returns how much of the attack's time is left.
    pub fn left(&self) -> Duration {
        (self.begun + self.time).saturating_duration_since(Instant::now())
    }

    /// Pauses while this thread has used more than its share, and returns whether there is time left. Every loop of an attack calls it.
    pub fn should_continue(&mut self) -> anyhow::Result<bool> {
        if self.last_check.elapsed() >= CHECK_INTERVAL {
            let used = proc::cpu_of_this_thread()?.saturating_sub(self.used_before);
            let due = used.div_f64(SHARE_MAX);
            drill::pass(due.saturating_sub(self.begun.elapsed()).min(self.left()));
            self.last_check = Instant::now();
        }
        Ok(!self.left().is_zero())
    }

    /// Waits until `time` has passed since the attack began, and then acts like [`AttackContext::should_continue`]. It is for loops with a fixed pace.
    pub fn should_continue_at(&mut self, time: Duration) -> anyhow::Result<bool> {
        drill::pass(time.saturating_sub(self.begun.elapsed()));
        self.should_continue()
    }

    pub fn count(&mut self, what: &'static str, more: u64) {
        *self.counts.entry(what).or_default() += more;
    }

    /// Sends requests to the leader before the attack begins. Fails unless all are answered with `ok`.
    pub fn prepare(&self, requests: impl IntoIterator<Item = impl Into<String>>) -> anyhow::Result<Vec<Reply>> {
        Ok(LineClient::connect(self.at.clients[0], ANSWER_WAIT)?.request_all(requests.into_iter().map(Into::into))?)
    }

    /// Lets the operator make an account an admin, before the attack begins.
    pub fn make_admin(&self, name: &str) -> anyhow::Result<()> {
        let OperatorAccess { program, config } = &self.operator;
        let output = Command::new(program).args(["account", "admin", name, "--config"]).arg(config).output()?;
        anyhow::ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    /// Opens a non-blocking connection from the attacker's address, without waiting for it to be established. `receive_bytes` sets the size
    /// of its receive buffer.
    pub fn dial(&self, to: SocketAddr, receive_bytes: Option<usize>) -> anyhow::Result<TcpStream> {
        let offset = self.dialed.replace((self.dialed.get() + 1) % self.addresses);
        let socket = proc::socket_at(Ipv4Addr::from_bits(self.source.to_bits() + offset), receive_bytes)?;
        socket.set_nonblocking(true)?;
        // A connection that this side closes is reset: its port is free again at once.
        socket.set_linger(Some(Duration::ZERO))?;
        match socket.connect(&to.into()) {
            // A port that refuses belongs to a replica that restarts.
            Err(error) if !matches!(error.raw_os_error(), Some(libc::EINPROGRESS | libc::ECONNREFUSED)) => {
                Err(anyhow!(error).context("connect"))
            }
            _ => Ok(socket.into()),
        }
    }
}

/// Returns the message id in the reply to a `send`.
pub fn id_of(reply: &Reply) -> Option<&str> {
    reply.last.split('|').nth(3)
}
