//! Measures many clients that are logged in and silent: what each costs its replica, and how long a message takes to reach them all.

use std::io::{BufRead, BufReader, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, ensure};
use drill::pass;
use tungstenite::protocol::WebSocketConfig;
use tungstenite::{Message, WebSocket, client::client_with_config};

use super::times::Times;
use super::{ANSWER_WAIT, cluster, follower, proc};

#[derive(clap::Args)]
pub struct Args {
    /// How many clients [default: 1,000; of connections the 20,000 that the shipped configuration allows]
    #[arg(long)]
    clients: Option<usize>,
    /// How many messages each gets [default: 100; of connections 1]
    #[arg(long)]
    messages: Option<usize>,
    /// How many seconds to look at the processor time of a replica with so many silent clients.
    #[arg(long, default_value_t = 10)]
    seconds: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientKind {
    Connections,
    Pages,
    Fanout,
}

/// The pause between two messages.
const PAUSE: Duration = Duration::from_millis(100);
/// The number of connections per source address, which is well below its number of ports.
const PER_ADDRESS: usize = 5_000;
/// The size of a client's read buffer. It reads only short lines.
const BUFFER_BYTES: usize = 1024;
/// The requests that the web client sends after its login, as docs/reference/protocol.md advises.
const WEB_CLIENT_REQUESTS: [&str; 7] =
    ["ack|0", "status", "ticket", "chats", "history|#all||60", "deliver|200", "members|#all"];

pub fn run(kind: ClientKind, args: &Args) -> anyhow::Result<()> {
    let (clients, messages) = if kind == ClientKind::Connections { (20_000, 1) } else { (1_000, 100) };
    let count = proc::raise_descriptor_limit(args.clients.unwrap_or(clients))?;
    let cluster = cluster(3)?;
    let at = follower(&cluster)?;
    let accounts = if kind == ClientKind::Fanout { 1 } else { count };
    let names = || (0..accounts).map(|n| format!("client{n}"));
    let mut sender = cluster.connect(cluster.await_leader()?, ANSWER_WAIT)?;
    sender.request_all(names().chain(["sender".to_owned()]).map(|name| format!("create|{name}")))?;
    let (addresses, recipients) = match kind {
        ClientKind::Connections => (vec![cluster.address(at)], names().collect()),
        ClientKind::Fanout => (cluster.addresses(&cluster.ids()), names().collect()),
        ClientKind::Pages => {
            sender.request_all(["".to_owned()].into_iter().chain(names()).map(|name| format!("join|#all|{name}")))?;
            (vec![cluster.port(at, "web_port").context("it has a web port")?], vec!["#all".to_owned()])
        }
    };
    let memory = || {
        pass(Duration::from_secs(1));
        anyhow::Ok([cluster.resident_bytes(at)?, proc::kernel_tcp_bytes()?])
    };
    let before = memory()?;
    let since = Instant::now();
    let enter = |n: usize| IdleClient::log_in(kind, connect(addresses[n % addresses.len()], n)?, n % accounts);
    let mut listeners = (0..count).map(enter).collect::<Result<Vec<_>, _>>()?;
    let logged_in = since.elapsed().as_millis();
    let silent = memory()?;
    let cpu = proc::cpu_percent(&cluster, &[at], args.seconds)?[0];
    let mut times = Times::default();
    for n in 0..args.messages.unwrap_or(messages) {
        pass(PAUSE);
        times.add(|| {
            sender.request_all(recipients.iter().map(|to| format!("send|{to}|message {n}")))?;
            listeners.iter_mut().try_for_each(|listener| listener.read_until_line("msg|"))
        })?;
    }
    let here = (count / addresses.len()) as u64;
    let [bytes, bytes_after] = [silent, memory()?].map(|now| now[0].saturating_sub(before[0]) / here);
    let kernel = silent[1].saturating_sub(before[1]) / count as u64;
    println!(
        "{}|open={count}|login_all_ms={logged_in}|bytes_each={bytes}|bytes_each_after={bytes_after}|kernel_bytes_each={kernel}\
         |idle_cpu_percent={cpu:.2}|{times}",
        format!("{kind:?}").to_lowercase()
    );
    Ok(())
}

/// Opens connection number `n`, from one of several loopback addresses so that the source ports do not run out.
fn connect(to: SocketAddr, n: usize) -> anyhow::Result<TcpStream> {
    let socket = proc::socket_at(Ipv4Addr::new(127, 0, 0, u8::try_from(n / PER_ADDRESS + 2)?), None)?;
    socket.connect(&to.into())?;
    socket.set_read_timeout(Some(ANSWER_WAIT))?;
    socket.set_tcp_nodelay(true)?;
    Ok(socket.into())
}

enum IdleClient {
    Plain(BufReader<TcpStream>),
    Web(Box<WebSocket<TcpStream>>),
}

impl IdleClient {
    /// Logs in, and catches up.
    fn log_in(kind: ClientKind, mut stream: TcpStream, account: usize) -> anyhow::Result<Self> {
        let login = format!("login|client{account}");
        let (mut listener, last) = if kind == ClientKind::Pages {
            let address = stream.peer_addr()?;
            let config = WebSocketConfig::default().read_buffer_size(BUFFER_BYTES);
            let (mut socket, _) = client_with_config(format!("ws://{address}/lines"), stream, Some(config))
                .map_err(|error| anyhow!("no WebSocket: {error}"))?;
            ["ack|0", &login]
                .into_iter()
                .chain(WEB_CLIENT_REQUESTS)
                .try_for_each(|line| socket.send(Message::text(line)))?;
            (Self::Web(Box::new(socket)), "ok|members|")
        } else {
            stream.write_all(format!("{login}\n").as_bytes())?;
            (Self::Plain(BufReader::with_capacity(BUFFER_BYTES, stream)), "ok|login|")
        };
        listener.read_until_line(last).map(|()| listener)
    }

    /// Reads lines up to and including one that begins with `wanted`.
    fn read_until_line(&mut self, wanted: &str) -> anyhow::Result<()> {
        let mut line = String::new();
        while !line.starts_with(wanted) {
            line.clear();
            match self {
                Self::Plain(stream) => ensure!(stream.read_line(&mut line)? > 0, "a replica closed a connection"),
                Self::Web(socket) => line += socket.read()?.to_text()?,
            }
        }
        Ok(())
    }
}
