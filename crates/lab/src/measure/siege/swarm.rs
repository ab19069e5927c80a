//! Many connections of one attacker on one thread. Each writes as fast as its replica reads.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::rc::Rc;

use rustix::buffer::spare_capacity;
use rustix::event::Timespec;
use rustix::event::epoll::{self, EventData, EventFlags};
use rustix::fd::OwnedFd;

use super::context::AttackContext;

/// What a connection does next.
pub enum Next {
    Send(Rc<[u8]>),
    /// Sends nothing more, and stays open.
    Wait,
    /// Closes, and begins again as a new connection.
    Reconnect,
}

/// The parameters of an attack with many connections on one thread.
pub struct Swarm {
    /// Connection `n` goes to address `n % at.len()`.
    pub at: Vec<SocketAddr>,
    pub connections: usize,
    /// Whether answers are read.
    pub reads: bool,
}

const EVENTS_AT_ONCE: usize = 128;
const READ_BYTES: usize = 64 << 10;
const CHECK_NANOS: i64 = 20_000_000;
/// The size up to which a line is repeated to fill one write.
const CHUNK_BYTES: usize = 32 << 10;

/// The receive buffer of a connection that does not read. It is small, so that the output stays with the replica.
const DEAF_RECEIVE_BYTES: usize = 4096;
/// Its send buffer. A real attacker's unsent requests lie on another host. Here, they would use up the memory for all TCP sockets.
const DEAF_SEND_BYTES: usize = CHUNK_BYTES;

/// The beginnings of lines that are counted, and the names of their counts.
const COUNTED: [(&str, &str); 11] = [
    ("ok|", "oks"),
    ("err|", "refusals"),
    ("retry|", "refusals"),
    ("bye|", "byes"),
    (":", "irc_lines"),
    ("@batch=", "irc_lines"),
    ("@time=", "irc_lines"),
    ("ERROR ", "byes"),
    ("HTTP/1.1 2", "http_oks"),
    ("HTTP/1.1 4", "http_refusals"),
    ("HTTP/1.1 5", "http_refusals"),
];

struct Connection {
    stream: TcpStream,
    round: u64,
    output: Rc<[u8]>,
    sent_bytes: usize,
    /// Whether the last read ended in the middle of a line.
    inside: bool,
}

/// Returns a line, repeated to fill one write.
pub fn pipelined(line: &str) -> Rc<[u8]> {
    let line = format!("{line}\n");
    line.repeat((CHUNK_BYTES / line.len()).max(1)).into_bytes().into()
}

/// Returns a single line with its LF.
pub fn once(line: &str) -> Rc<[u8]> {
    format!("{line}\n").into_bytes().into()
}

/// Attacks with connections that are spread over all replicas, and read their answers. `next` decides what each sends.
pub fn attack_all_replicas(
    context: &mut AttackContext,
    connections: usize,
    next: impl FnMut(usize, u64) -> Next,
) -> anyhow::Result<()> {
    Swarm { at: context.at.clients.clone(), connections, reads: true }.attack(context, next)
}

/// Attacks all replicas with connections that repeat one line until the end.
pub fn flood(context: &mut AttackContext, connections: usize, line: &str) -> anyhow::Result<()> {
    let chunk = pipelined(line);
    attack_all_replicas(context, connections, |_, _| Next::Send(chunk.clone()))
}

/// Attacks all replicas with connections that send `login` first. Then connection `n` repeats chunk `n % chunks.len()` until the end.
pub fn flood_logged_in(
    context: &mut AttackContext,
    connections: usize,
    login: &str,
    chunks: &[Rc<[u8]>],
) -> anyhow::Result<()> {
    attack_all_replicas(context, connections, |n, round| {
        Next::Send(if round == 0 { once(login) } else { chunks[n % chunks.len()].clone() })
    })
}

impl Swarm {
    /// Ends the preparations, and attacks until the time is over. `next` gets the number of a connection, and how often it was called for
    /// that connection before. A connection that the replica closes is opened again.
    pub fn attack(&self, context: &mut AttackContext, mut next: impl FnMut(usize, u64) -> Next) -> anyhow::Result<()> {
        context.begin()?;
        let epoll = epoll::create(epoll::CreateFlags::CLOEXEC)?;
        let mut connections = Vec::with_capacity(self.connections);
        while connections.len() < self.connections && context.should_continue()? {
            connections.push(self.open(context, &epoll, connections.len())?);
        }
        let mut chunk = vec![0; READ_BYTES];
        let mut events = Vec::with_capacity(EVENTS_AT_ONCE);
        while context.should_continue()? {
            epoll::wait(&epoll, spare_capacity(&mut events), Some(&Timespec { tv_sec: 0, tv_nsec: CHECK_NANOS }))?;
            for event in events.drain(..) {
                let data = event.data;
                let flags = event.flags;
                let n = usize::try_from(data.u64())?;
                let connection = &mut connections[n];
                let mut is_open = !flags.intersects(EventFlags::ERR | EventFlags::HUP);
                if is_open && flags.contains(EventFlags::IN) {
                    is_open = connection.read(&mut chunk, context);
                }
                if is_open && flags.contains(EventFlags::OUT) {
                    is_open = match connection.write_next(|round| next(n, round)) {
                        Ok(true) => true,
                        Ok(false) => {
                            epoll::modify(&epoll, &connection.stream, data, self.interest() - EventFlags::OUT)?;
                            true
                        }
                        Err(_) => false,
                    };
                }
                if !is_open {
                    context.count("reopened", 1);
                    *connection = self.open(context, &epoll, n)?;
                }
            }
        }
        context.count("connections", connections.len() as u64);
        context.held.extend(connections.into_iter().map(|connection| connection.stream));
        Ok(())
    }

    fn interest(&self) -> EventFlags {
        if self.reads { EventFlags::IN | EventFlags::OUT } else { EventFlags::OUT }
    }

    fn open(&self, context: &AttackContext, epoll: &OwnedFd, n: usize) -> anyhow::Result<Connection> {
        let stream = context.dial(self.at[n % self.at.len()], (!self.reads).then_some(DEAF_RECEIVE_BYTES))?;
        if !self.reads {
            socket2::SockRef::from(&stream).set_send_buffer_size(DEAF_SEND_BYTES)?;
        }
        epoll::add(epoll, &stream, EventData::new_u64(n as u64), self.interest())?;
        Ok(Connection { stream, round: 0, output: Rc::default(), sent_bytes: 0, inside: false })
    }
}

impl Connection {
    /// Writes once. Returns whether there is more to send, or an error if the connection is to be closed.
    fn write_next(&mut self, next: impl FnOnce(u64) -> Next) -> Result<bool, ()> {
        if self.sent_bytes == self.output.len() {
            self.output = match next(self.round) {
                Next::Send(bytes) => bytes,
                Next::Wait => return Ok(false),
                Next::Reconnect => return Err(()),
            };
            self.sent_bytes = 0;
            self.round += 1;
        }
        match self.stream.write(&self.output[self.sent_bytes..]) {
            Ok(written) => self.sent_bytes += written,
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Err(_) => return Err(()),
        }
        Ok(true)
    }

    /// Reads once, and counts answers by their first word. Returns whether the connection is still open.
    fn read(&mut self, chunk: &mut [u8], context: &mut AttackContext) -> bool {
        let read = match self.stream.read(chunk) {
            Ok(0) => return false,
            Ok(read) => read,
            Err(error) => return error.kind() == ErrorKind::WouldBlock,
        };
        for part in chunk[..read].split_inclusive(|byte| *byte == b'\n') {
            if !self.inside {
                // A word that is cut by the end of the chunk is not counted.
                for (word, name) in COUNTED {
                    if part.starts_with(word.as_bytes()) {
                        context.count(name, 1);
                    }
                }
            }
            self.inside = part.last() != Some(&b'\n');
        }
        true
    }
}
