//! A blocking client for the line protocol, with a deadline on every wait.
//!
//! It separates replies from unsolicited lines: [`LineClient::reply`] returns one request's data and final line, and keeps the pushes and
//! notes that preceded it for [`LineClient::push`] and [`LineClient::note`]. It checks the framing that the protocol promises (line length,
//! nothing between data and final line, pushes once and in order), and returns an error if that is violated.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use super::{DrillError, wait_until};

/// The default maximum length of a request line, with its LF.
const LINE_BYTES: usize = 8192;
/// The longest line a server may send, with its LF.
pub const SERVER_LINE_BYTES_MAX: usize = LINE_BYTES + 256;
/// The maximum bytes of one read from the socket.
const READ_BYTES: usize = 64 * 1024;

/// The number of requests that `request_all` sends before it reads their replies.
const AT_ONCE: usize = 200;

/// Returns whether a line with this first field belongs to a reply. As the protocol says, that may be a word that a client does not know.
fn is_data_line(kind: &str) -> bool {
    !matches!(kind, "" | "hello" | "msg" | "note" | "event")
        && kind.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'_'))
}

/// A parsed line `msg|<id>|<from>|<to>|<time>|<text>`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Msg {
    /// The message's id.
    pub id: u64,
    /// The sender.
    pub from: String,
    /// The recipient, or the room.
    pub to: String,
    /// The time at which the leader accepted the message, as the line shows it.
    pub time: String,
    /// The message's text.
    pub text: String,
}

impl Msg {
    /// Parses a `msg|…` line.
    ///
    /// # Errors
    /// [`DrillError::Protocol`] if the line has another form.
    pub fn parse(line: &str) -> Result<Self, DrillError> {
        let bad = || DrillError::Protocol { what: "a message", line: line.to_owned() };
        let fields: Vec<&str> = line.splitn(6, '|').collect();
        let &["msg", id, from, to, time, text] = fields.as_slice() else {
            return Err(bad());
        };
        let id = id.parse().map_err(|_| bad())?;
        Ok(Self { id, from: from.to_owned(), to: to.to_owned(), time: time.to_owned(), text: text.to_owned() })
    }
}

/// The reply to one request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    /// The request's idempotency key, as the server repeated it in the `ok`, `err` or `retry` line that ends the reply.
    pub key: Option<String>,
    /// The data lines, which come before the `ok`, `err` or `retry` line that ends the reply.
    pub data: Vec<String>,
    /// The `ok`, `err` or `retry` line that ends the reply, without the idempotency key.
    pub last: String,
}

impl Reply {
    /// Returns whether the request succeeded: the reply's last line begins with `ok`.
    pub fn is_ok(&self) -> bool {
        self.last.starts_with("ok|")
    }

    fn accepted(self, request: &str) -> Result<Self, DrillError> {
        if self.is_ok() {
            Ok(self)
        } else {
            Err(DrillError::Refused { request: request.to_owned(), answer: self.last })
        }
    }

    /// Parses the data lines as messages. Use it on the reply to `deliver`.
    ///
    /// # Errors
    /// [`DrillError::Protocol`] if a line is not a message.
    pub fn messages(&self) -> Result<Vec<Msg>, DrillError> {
        self.data.iter().map(|line| Msg::parse(line)).collect()
    }
}

/// A blocking client connection to one replica.
#[derive(Debug)]
pub struct LineClient {
    stream: TcpStream,
    /// Bytes received; those before `taken` were returned as lines.
    received: Vec<u8>,
    taken: usize,
    timeout: Duration,
    hello: String,
    pushes: VecDeque<Msg>,
    /// The id of the last push.
    latest: u64,
    notes: VecDeque<String>,
    events: VecDeque<String>,
}

impl LineClient {
    /// Connects and reads the greeting. `timeout` bounds this and every later wait for a line.
    ///
    /// # Errors
    /// When the port refuses, or the first line is not `hello|1|…`; [`DrillError::Bye`] when the replica is full.
    pub fn connect(address: SocketAddr, timeout: Duration) -> Result<Self, DrillError> {
        let stream = TcpStream::connect_timeout(&address, timeout).map_err(DrillError::io("connect"))?;
        Self::greet(stream, timeout)
    }

    /// Connects and logs in as `account` in manual mode, in which reading a message does not mark it as delivered.
    pub fn visit(address: SocketAddr, account: &str, timeout: Duration) -> Result<Self, DrillError> {
        let mut client = Self::connect(address, timeout)?;
        client.request_ok("9|0")?;
        client.request_ok(&format!("2|{account}"))?;
        Ok(client)
    }

    /// Reads the greeting like [`LineClient::connect`], on a connection that the caller has opened.
    pub fn greet(stream: TcpStream, timeout: Duration) -> Result<Self, DrillError> {
        stream.set_nodelay(true).map_err(DrillError::io("set TCP_NODELAY"))?;
        stream.set_write_timeout(Some(timeout)).map_err(DrillError::io("set the write timeout"))?;
        let mut client = Self {
            stream,
            received: Vec::new(),
            taken: 0,
            timeout,
            hello: String::new(),
            pushes: VecDeque::new(),
            latest: 0,
            notes: VecDeque::new(),
            events: VecDeque::new(),
        };
        let hello = client.line()?;
        if hello.starts_with("bye|") {
            return Err(DrillError::Bye(hello));
        }
        if !hello.starts_with("hello|1|") {
            return Err(DrillError::Protocol { what: "a greeting", line: hello });
        }
        client.hello = hello;
        Ok(client)
    }

    /// Returns the server's greeting line.
    pub fn hello(&self) -> &str {
        &self.hello
    }

    /// Sets the time limit for each later wait for a line.
    pub fn set_timeout(&mut self, timeout: Duration) {
        self.timeout = timeout;
    }

    /// Sends bytes as they are.
    pub fn send_bytes(&mut self, bytes: &[u8]) -> Result<(), DrillError> {
        self.stream.write_all(bytes).map_err(DrillError::io("send"))
    }

    /// Sends one line.
    pub fn send(&mut self, line: &str) -> Result<(), DrillError> {
        self.send_bytes(format!("{line}\n").as_bytes())
    }

    /// Sends one line and returns its reply. No earlier request may be unanswered.
    pub fn request(&mut self, line: &str) -> Result<Reply, DrillError> {
        self.send(line)?;
        self.reply()
    }

    /// Sends a request that must succeed, and returns its reply.
    ///
    /// # Errors
    /// Those of [`LineClient::request`], and [`DrillError::Refused`] if the answer is not `ok`.
    pub fn request_ok(&mut self, line: &str) -> Result<Reply, DrillError> {
        self.request(line)?.accepted(line)
    }

    /// Sends a request like [`LineClient::request_ok`], and repeats it while the answer is `retry`, for at most the connection's timeout.
    /// The request must have an idempotency key, or be safe to repeat without one.
    pub fn request_with_retries(&mut self, line: &str) -> Result<Reply, DrillError> {
        wait_until(&format!("{line:?} is accepted"), self.timeout, || match self.request(line) {
            Ok(reply) if reply.last.starts_with("retry|") => None,
            other => Some(other),
        })??
        .accepted(line)
    }

    /// Pipelines many requests, and returns the replies. Fails unless all are answered with `ok`.
    pub fn request_all(&mut self, requests: impl IntoIterator<Item = String>) -> Result<Vec<Reply>, DrillError> {
        let requests = Vec::from_iter(requests);
        let mut replies = Vec::new();
        for batch in requests.chunks(AT_ONCE) {
            self.send(&batch.join("\n"))?;
            for request in batch {
                replies.push(self.reply()?.accepted(request)?);
            }
        }
        Ok(replies)
    }

    /// Waits for the next reply. Lines that the server sends unasked before it (new messages, `note` and `event` lines) are queued.
    ///
    /// # Errors
    /// [`DrillError::Bye`], [`DrillError::Closed`] or [`DrillError::Timeout`] when there is none;
    /// [`DrillError::Protocol`] when an unrelated line comes between the reply's data lines and its last line.
    pub fn reply(&mut self) -> Result<Reply, DrillError> {
        let mut data = Vec::new();
        let mut messages = Vec::new();
        loop {
            let line = self.line()?;
            let (key, rest) = split_key(&line);
            match rest.split('|').next().unwrap_or_default() {
                "ok" | "err" | "retry" => {
                    let own = messages.len() - self.split_delivered(rest, &messages)?;
                    data.extend(messages.drain(own..));
                    self.keep_pushes(&messages)?;
                    return Ok(Reply { key: key.map(str::to_owned), data, last: rest.to_owned() });
                }
                "msg" if data.is_empty() => messages.push(line),
                "note" if data.is_empty() => self.notes.push_back(line),
                "event" if data.is_empty() => self.events.push_back(line),
                "bye" => return Err(DrillError::Bye(line)),
                kind if rest.contains('|') && is_data_line(kind) => data.push(line),
                _ => return Err(DrillError::Protocol { what: "a line inside a reply", line }),
            }
        }
    }

    /// Waits for the next pushed message, in the order of arrival.
    ///
    /// # Errors
    /// As [`LineClient::reply`]; [`DrillError::Protocol`] when a reply comes instead.
    pub fn push(&mut self) -> Result<Msg, DrillError> {
        self.next_unsolicited(|client| client.pushes.pop_front())
    }

    /// Waits for the next `note` line, in which the server tells the client, unasked, about its connection or the cluster.
    pub fn note(&mut self) -> Result<String, DrillError> {
        self.next_unsolicited(|client| client.notes.pop_front())
    }

    /// Waits for the next `event` line, which reports a change to a room or to how far an account has read a conversation.
    pub fn event(&mut self) -> Result<String, DrillError> {
        self.next_unsolicited(|client| client.events.pop_front())
    }

    /// Takes the pushed messages that have been queued so far, without waiting.
    pub fn pushes_so_far(&mut self) -> Vec<Msg> {
        self.pushes.drain(..).collect()
    }

    /// Takes the `event` lines that have been queued so far, without waiting.
    pub fn events_so_far(&mut self) -> Vec<String> {
        self.events.drain(..).collect()
    }

    /// Reads to the end of the stream, and returns all lines, including a final `bye`.
    pub fn drain(&mut self) -> Result<Vec<String>, DrillError> {
        let mut lines = Vec::new();
        loop {
            match self.line() {
                Ok(line) => lines.push(line),
                Err(DrillError::Closed) => return Ok(lines),
                Err(other) => return Err(other),
            }
        }
    }

    /// Waits for the next line, and returns it unparsed and without its LF.
    ///
    /// # Errors
    /// [`DrillError::Timeout`] after the timeout, [`DrillError::Closed`] at the end of the stream or a reset,
    /// [`DrillError::Protocol`] for a line that is too long or not UTF-8.
    pub fn line(&mut self) -> Result<String, DrillError> {
        let deadline = Instant::now() + self.timeout;
        let mut searched = self.taken;
        loop {
            if let Some(end) = self.received[searched..].iter().position(|&byte| byte == b'\n') {
                return self.take_line(searched + end);
            }
            searched = self.received.len();
            if searched - self.taken > SERVER_LINE_BYTES_MAX {
                return self.take_line(searched);
            }
            // Only here, where at most one unfinished line is kept, does the buffer shrink.
            self.received.drain(..self.taken);
            searched -= self.taken;
            self.taken = 0;
            self.receive(deadline)?;
        }
    }

    fn take_line(&mut self, end: usize) -> Result<String, DrillError> {
        let bytes = &self.received[self.taken..end];
        let bad = |what| DrillError::Protocol { what, line: String::from_utf8_lossy(bytes).into_owned() };
        if bytes.len() >= SERVER_LINE_BYTES_MAX {
            return Err(bad("a line too long"));
        }
        let line = str::from_utf8(bytes).map_err(|_| bad("the answer is not UTF-8"))?.to_owned();
        self.taken = end + 1;
        Ok(line)
    }

    fn receive(&mut self, deadline: Instant) -> Result<(), DrillError> {
        let timeout = || DrillError::Timeout { what: "a line from the server".to_owned(), waited: self.timeout };
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Err(timeout());
        }
        // macOS refuses this after a reset. The read then returns at once, with the last lines.
        if let Err(error) = self.stream.set_read_timeout(Some(left))
            && error.kind() != io::ErrorKind::InvalidInput
        {
            return Err(DrillError::io("set the read timeout")(error));
        }
        let filled = self.received.len();
        self.received.resize(filled + READ_BYTES, 0);
        let read = self.stream.read(&mut self.received[filled..]);
        self.received.truncate(filled + *read.as_ref().unwrap_or(&0));
        match read {
            Ok(0) => Err(DrillError::Closed),
            Ok(_) => Ok(()),
            Err(error) => match error.kind() {
                io::ErrorKind::Interrupted => Ok(()),
                io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut => Err(timeout()),
                io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => Err(DrillError::Closed),
                _ => Err(DrillError::Io { what: "receive".to_owned(), source: error }),
            },
        }
    }

    fn next_unsolicited<T>(&mut self, take: impl Fn(&mut Self) -> Option<T>) -> Result<T, DrillError> {
        loop {
            if let Some(found) = take(self) {
                return Ok(found);
            }
            let line = self.line()?;
            match line.split('|').next().unwrap_or_default() {
                "msg" => self.keep_pushes(&[line])?,
                "note" => self.notes.push_back(line),
                "event" => self.events.push_back(line),
                "bye" => return Err(DrillError::Bye(line)),
                _ => return Err(DrillError::Protocol { what: "nothing was asked", line }),
            }
        }
    }

    /// Returns how many of the `msg` lines before a final line are its data rather than pushes. `ok|deliver` gives that count.
    fn split_delivered(&self, last: &str, messages: &[String]) -> Result<usize, DrillError> {
        let Some(counts) = last.strip_prefix("ok|deliver|") else {
            return Ok(0);
        };
        let count = counts.split('|').next().and_then(|count| count.parse().ok());
        count
            .filter(|&count| count <= messages.len())
            .ok_or_else(|| DrillError::Protocol { what: "a count beyond the messages shown", line: last.to_owned() })
    }

    fn keep_pushes(&mut self, lines: &[String]) -> Result<(), DrillError> {
        for line in lines {
            let push = Msg::parse(line)?;
            if push.id <= self.latest {
                return Err(DrillError::Protocol { what: "a push again, or out of order", line: line.clone() });
            }
            self.latest = push.id;
            self.pushes.push_back(push);
        }
        Ok(())
    }
}

/// Splits `@key|rest`.
fn split_key(line: &str) -> (Option<&str>, &str) {
    match line.strip_prefix('@').and_then(|tail| tail.split_once('|')) {
        Some((key, rest)) => (Some(key), rest),
        None => (None, line),
    }
}

#[cfg(test)]
mod tests;
