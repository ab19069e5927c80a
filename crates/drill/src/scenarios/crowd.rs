//! Drills with many clients, and with slow ones.

use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use socket2::{Domain, Socket, Type};

use super::absent::{log_in, read_the_rest};
use crate::judge::judge_each;
use crate::stage::{BETWEEN, DrillRun, create_accounts};
use crate::{DrillError, LineClient, read_mailbox};

/// The size of the slow reader's receive buffer.
const RECEIVE_BYTES: usize = 4096;
/// The number of messages that the slow reader leaves unread, which is several megabytes.
const UNREAD: usize = 2000;
/// How much the memory of the slow reader's replica may grow.
const GROWTH_BYTES_MAX: u64 = 64 << 20;
/// How long an active reader waits for its next line.
const LINE_WAIT: Duration = Duration::from_secs(30);
/// The number of clients that reconnect at once.
const CLIENTS: usize = 500;
/// The time within which all reconnecting clients must be served.
const STORM_WAIT: Duration = Duration::from_secs(60);
/// The recipient of the reconnecting clients' messages.
const RECIPIENT: &str = "hall";

/// Sends 8 MB to a reader that has a tiny receive buffer, and has stopped reading. When it continues, that connection must get everything.
/// Its replica may grow by 64 MiB (`grown_kib`).
pub fn slow_reader(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (_, followers) = stage.roles()?;
    stage.await_acks(BETWEEN)?;
    let mut reader = connect_with_small_buffer(stage.cluster.address(followers[1]))?;
    let shown = log_in(&mut reader)?;
    stage.mark_fault("a reader stops reading");
    let before = stage.cluster.resident_bytes(followers[1])?;
    stage.await_acks(UNREAD)?;
    let grown = stage.cluster.resident_bytes(followers[1])?.saturating_sub(before);
    stage.add_fact("grown_kib", grown >> 10);
    stage.check(grown <= GROWTH_BYTES_MAX, "a reader that does not read costs memory");
    stage.heal("it reads");
    read_the_rest(stage, &mut reader, shown)
}

/// Opens a connection with a very small receive buffer.
fn connect_with_small_buffer(address: SocketAddr) -> Result<LineClient, DrillError> {
    let connect = || {
        let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
        // Before connecting: the window is agreed on then.
        socket.set_recv_buffer_size(RECEIVE_BYTES)?;
        socket.connect(&address.into())?;
        Ok(TcpStream::from(socket))
    };
    LineClient::greet(connect().map_err(DrillError::io("connect with a small buffer"))?, LINE_WAIT)
}

/// Kills the leader, and opens 500 connections at once to the other replicas, each with a login and a keyed message. A refused client tries
/// again under its key. `storm_ms` is the time until the last one has its `ok`.
pub fn reconnect_storm(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (leader, followers) = stage.route_through_followers()?;
    let names: Vec<String> = (1..=CLIENTS).map(|n| format!("client{n}")).collect();
    create_accounts(&stage.cluster, leader, &[RECIPIENT])?;
    create_accounts(&stage.cluster, leader, &names)?;
    stage.await_acks(stage.options.messages / 4)?;
    stage.kill(&[leader])?;
    let addresses = stage.cluster.addresses(&followers);
    let began = Instant::now();
    let mut waiting: Vec<&str> = names.iter().map(String::as_str).collect();
    while !waiting.is_empty() && began.elapsed() < STORM_WAIT {
        waiting = storm(&addresses, &waiting);
    }
    stage.add_fact("clients", CLIENTS - waiting.len());
    stage.add_fact("storm_ms", began.elapsed().as_millis());
    stage.check(waiting.is_empty(), "not every client that came back was served");
    stage.await_acks(BETWEEN)?;
    let writers = names.iter().map(|name| {
        let attempted = vec![text_of(name)];
        let acknowledged = if waiting.contains(&name.as_str()) { Vec::new() } else { attempted.clone() };
        (name.as_str(), attempted, acknowledged)
    });
    stage.judge_also(judge_each(writers, &read_mailbox(addresses[0], RECIPIENT)?));
    stage.restart_and_recover(&[leader])
}

fn text_of(name: &str) -> String {
    format!("{name} is back")
}

/// Connects all these clients at once, and lets each log in and send. Returns those whose message was not acknowledged.
fn storm<'a>(addresses: &[SocketAddr], names: &[&'a str]) -> Vec<&'a str> {
    let open = |(n, name): (usize, &&str)| {
        let mut stream = TcpStream::connect_timeout(&addresses[n % addresses.len()], LINE_WAIT).ok()?;
        stream.write_all(format!("2|{name}\n@back|5|{RECIPIENT}|{}\n", text_of(name)).as_bytes()).ok()?;
        Some(stream)
    };
    let is_acknowledged = |stream| {
        let mut client = LineClient::greet(stream, LINE_WAIT).ok()?;
        Some(client.reply().ok()?.is_ok() && client.reply().ok()?.is_ok())
    };
    let streams: Vec<_> = names.iter().enumerate().map(open).collect();
    let answers = streams.into_iter().map(|stream| stream.and_then(is_acknowledged));
    names.iter().zip(answers).filter(|(_, answer)| *answer != Some(true)).map(|(name, _)| *name).collect()
}
