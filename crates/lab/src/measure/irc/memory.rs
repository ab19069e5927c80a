//! Measures the memory that IRC clients cost a replica: a crowd in one room, and clients that do not read. Each case has a replica of its
//! own.

use std::io::Write as _;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use drill::{Cluster, ClusterOptions, Host, LineClient, pass, wait_until};

use super::{LONG_HISTORY, UNTIMED, listen, log_in, long_history, many_lines, registration};
use crate::{ANSWER_WAIT, binary, proc};

/// The memory that a client in a crowd may cost. `DEAF_KIB_MAX` is the limit for a client that does not read.
const CROWD_KIB_MAX: f64 = 64.0;
const DEAF_KIB_MAX: f64 = 256.0;
/// The number of messages in a burst.
const BURST: u64 = 500;
/// The number of a burst's messages that are sent at once. With more, the last ones time out on a busy machine.
const BURST_IN_FLIGHT: u64 = 100;
/// The number of long messages that are pushed to clients that do not read.
const PUSHED: usize = 500;
/// The receive buffer of a client that does not read.
const DEAF_RECEIVE_BYTES: usize = 4096;

/// A replica is idle when it has used less than `IDLE_CPU` in each of `IDLE_SECONDS` seconds. That is longer than the pause between
/// two presence checks of the gateway, and than the time after which a replica returns unused memory.
const IDLE_CPU: Duration = Duration::from_millis(250);
const IDLE_SECONDS: u32 = 6;
const SETTLE_SECONDS_MAX: u32 = 180;

/// A cluster of one replica, and a client at its plain port.
struct Replica {
    cluster: Cluster,
    client: LineClient,
    irc: SocketAddr,
}

impl Replica {
    fn start() -> anyhow::Result<Self> {
        let options = ClusterOptions { replicas: 1, ..Default::default() };
        let cluster =
            Cluster::start_on(&binary()?, &options, &Host::loopback(1), |cluster| cluster.add_ports("irc_port"))?;
        let client = cluster.connect(1, ANSWER_WAIT)?;
        let irc = cluster.port(1, "irc_port");
        Ok(Self { cluster, client, irc: irc.context("it has an IRC port")? })
    }

    fn cpu(&self) -> anyhow::Result<Duration> {
        proc::cpu(&self.cluster, 1)
    }

    /// Waits until the replica is idle, and returns its resident memory in KiB.
    fn settled_kib(&self) -> anyhow::Result<f64> {
        let mut idle_seconds = 0;
        for _ in 0..SETTLE_SECONDS_MAX {
            let before = self.cpu()?;
            pass(Duration::from_secs(1));
            idle_seconds = if self.cpu()? - before < IDLE_CPU { idle_seconds + 1 } else { 0 };
            if idle_seconds == IDLE_SECONDS {
                return Ok(self.cluster.resident_bytes(1)? as f64 / 1024.0);
            }
        }
        anyhow::bail!("the replica is still busy after {SETTLE_SECONDS_MAX} s")
    }
}

/// Measures `clients` and twice as many clients in one room, at both ports. Returns whether the promise is kept.
pub fn crowds(clients: usize) -> anyhow::Result<bool> {
    let mut is_kept = true;
    for (count, is_irc) in [(clients, false), (clients, true), (2 * clients, true)] {
        is_kept &= measure_space(proc::raise_descriptor_limit(count)?, is_irc)?;
    }
    Ok(is_kept)
}

fn measure_space(count: usize, is_irc: bool) -> anyhow::Result<bool> {
    let mut replica = Replica::start()?;
    let names = (0..count).map(|n| format!("client{n}")).chain(["sender".to_owned()]);
    replica.client.request_all(names.flat_map(|name| [format!("create|{name}"), "join|#all".to_owned()]))?;
    let address = if is_irc { replica.irc } else { replica.cluster.address(1) };
    let before = replica.settled_kib()?;
    let cpu_before = replica.cpu()?;
    let received = Arc::new(AtomicU64::new(0));

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut listeners = Vec::new();
    for n in 0..count {
        let stream = runtime.block_on(log_in(address, is_irc, n))?;
        listeners.push(runtime.spawn(listen(stream, Instant::now(), Arc::clone(&received))));
    }
    let login_cpu_ms = (replica.cpu()? - cpu_before).as_millis();
    let listening = std::thread::spawn(move || {
        listeners.into_iter().try_for_each(|listener| runtime.block_on(listener)?.map(drop))
    });
    let each = (replica.settled_kib()? - before) / count as f64;

    for _ in 0..BURST / BURST_IN_FLIGHT {
        replica.client.request_all((0..BURST_IN_FLIGHT).map(|_| format!("send|#all|{UNTIMED}")))?;
    }
    let mut peak = 0;
    wait_until("all have the burst", ANSWER_WAIT, || {
        peak = peak.max(replica.cluster.resident_bytes(1).unwrap_or(0));
        (received.load(Relaxed) >= BURST * count as u64).then_some(())
    })?;
    let each_at_peak = (peak as f64 / 1024.0 - before) / count as f64;
    let each_after_burst = (replica.settled_kib()? - before) / count as f64;

    replica.client.request_ok("send|#all|the end")?;
    listening.join().expect("a panic aborts")?;
    let each_after_leaving = (replica.settled_kib()? - before) / count as f64;
    let is_kept = each.max(each_after_burst) <= CROWD_KIB_MAX;
    println!(
        "irc_crowd|port={}|open={count}|login_cpu_ms={login_cpu_ms}|kib_each={each:.1}|in_burst={each_at_peak:.1}\
         |after_burst={each_after_burst:.1}|after_leaving={each_after_leaving:.1}|verdict={}",
        if is_irc { "irc" } else { "plain" },
        verdict(is_kept)
    );
    Ok(is_kept)
}

/// Measures `count` clients that do not read, for each thing that they can wait for. Returns whether the promise is kept.
pub fn deaf(count: usize) -> anyhow::Result<bool> {
    let cases = [
        ("history", format!("{LONG_HISTORY}\r\n"), 0),
        ("labelled_history", format!("@label=a {LONG_HISTORY}\r\n"), 0),
        ("commands", "@label=a VERSION\r\n".repeat(2_000), 0),
        ("pushes", String::new(), PUSHED),
        ("history_and_pushes", format!("{LONG_HISTORY}\r\n"), PUSHED),
    ];
    // Storing the pushed messages takes memory, also if no client waits for them.
    let stored_kib = deaf_growth_kib(0, "", PUSHED)?;
    let mut is_kept = true;
    for (name, commands, pushed) in cases {
        let without_clients = if pushed > 0 { stored_kib } else { 0.0 };
        let each = (deaf_growth_kib(count, &commands, pushed)? - without_clients) / count as f64;
        println!("irc_deaf|waits_for={name}|open={count}|kib_each={each:.1}|verdict={}", verdict(each <= DEAF_KIB_MAX));
        is_kept &= each <= DEAF_KIB_MAX;
    }
    Ok(is_kept)
}

/// Returns by how many KiB a replica grows while `count` clients send `commands` and do not read, and `pushed` long messages arrive.
fn deaf_growth_kib(count: usize, commands: &str, pushed: usize) -> anyhow::Result<f64> {
    let mut replica = Replica::start()?;
    replica.client.request_all(long_history())?;
    // The caches of the storage are full before the measurement.
    replica.client.request_ok("history|#long||1000")?;
    let before = replica.settled_kib()?;
    let mut streams = Vec::new();
    for _ in 0..count {
        let socket = proc::socket_at(Ipv4Addr::LOCALHOST, Some(DEAF_RECEIVE_BYTES))?;
        socket.connect(&replica.irc.into())?;
        socket.set_read_timeout(Some(ANSWER_WAIT))?;
        let mut stream = TcpStream::from(socket);
        stream.write_all(format!("{}{commands}", registration("eve")).as_bytes())?;
        streams.push(stream);
    }
    for stream in &streams {
        ensure!(stream.peek(&mut [0])? > 0, "a replica closed a connection");
    }
    if pushed > 0 {
        replica.settled_kib()?;
        replica.client.request_all(["create|sender", "join|#long"].map(str::to_owned))?;
        for _ in 0..pushed {
            replica.client.request_ok(&format!("send|#long|{}", many_lines()))?;
        }
    }
    Ok(replica.settled_kib()? - before)
}

fn verdict(is_kept: bool) -> &'static str {
    if is_kept { "pass" } else { "fail" }
}
