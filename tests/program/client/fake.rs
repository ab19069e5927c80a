//! A replica that does what the test says, line by line. Every wait is for an event and bounded by `PATIENCE`.

use std::io::ErrorKind;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use plainsong_client::{Client, ClientOptions, Event, Events};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

/// Nothing here takes this long; what does has failed.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// A replica's address.
pub struct Fake {
    listener: TcpListener,
    id: u32,
    /// Whether each client is expected to ask for the status first.
    is_asked: AtomicBool,
}

/// The replica's end of one connection.
pub struct Peer {
    stream: BufReader<TcpStream>,
    id: u32,
}

/// The options that name these replicas, in this order.
pub fn options(replicas: &[&Fake]) -> ClientOptions {
    ClientOptions::new(replicas.iter().map(|replica| replica.address()).collect())
}

/// A client whose connection `replica` has accepted and greeted.
pub async fn connect(replica: &Fake, options: ClientOptions) -> (Client, Events, Peer) {
    let (client, peer) = tokio::join!(Client::connect(options), replica.greet());
    let (client, mut events) = client.expect("a greeted client is connected");
    assert!(matches!(next(&mut events).await, Event::Connected { again: false, .. }));
    (client, events, peer)
}

/// The next event. That there are no chats is none.
pub async fn next(events: &mut Events) -> Event {
    loop {
        let event = timeout(PATIENCE, events.next()).await.expect("an event in time").expect("events until the end");
        if event != Event::Chats(Vec::new()) {
            return event;
        }
    }
}

/// A `msg` line.
pub fn msg(id: u64, text: &str) -> String {
    format!("msg|{id}|bob|al|2026-11-21T14:40:00.000Z|{text}")
}

impl Fake {
    /// A replica that listens, on a port of its own.
    pub async fn listen(id: u32) -> Fake {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        Fake { listener, id, is_asked: AtomicBool::new(false) }
    }

    /// From now on clients ask where the others are, as those do that were given an address by hand. It does not know.
    pub fn is_asked_for_status(&self) {
        self.is_asked.store(true, Ordering::Relaxed);
    }

    /// The server's `host:port`.
    pub fn address(&self) -> String {
        self.listener.local_addr().expect("bound").to_string()
    }

    /// The next connection, as it comes.
    pub async fn accept(&self) -> Peer {
        let (stream, _) = timeout(PATIENCE, self.listener.accept()).await.expect("a client in time").expect("accepted");
        Peer { stream: BufReader::new(stream), id: self.id }
    }

    /// The next connection that answers the greeting, which must be with `first`. A client that dials several replicas at once closes all
    /// connections but one.
    pub async fn hello(&self, first: &str) -> Peer {
        loop {
            let mut peer = self.accept().await;
            let greeting = format!("hello|1|{}|test|c0ffee\n", self.id);
            if peer.stream.get_mut().write_all(greeting.as_bytes()).await.is_ok()
                && let heard = peer.hear().await
                && !heard.is_empty()
            {
                assert_eq!(heard, numbered(first));
                return peer;
            }
        }
    }

    /// Whether a client connects within this time.
    pub async fn is_dialed_within(&self, time: Duration) -> bool {
        timeout(time, self.listener.accept()).await.is_ok()
    }

    /// The next connection, greeted and in manual mode.
    pub async fn greet(&self) -> Peer {
        let mut peer = self.hello("9|0").await;
        peer.say("ok|ack|0").await;
        if self.is_asked.load(Ordering::Relaxed) {
            peer.answer("11|", &format!("ok|status|{}|0|1|0", self.id)).await;
        }
        peer
    }

    /// The next connection, on which `name` is logged in again with so many messages waiting.
    pub async fn welcome_back(&self, name: &str, undelivered: u32) -> Peer {
        let mut peer = self.greet().await;
        peer.answer(&format!("2|{name}"), &format!("ok|login|{name}|{undelivered}")).await;
        peer
    }
}

impl Peer {
    /// Writes one line.
    pub async fn say(&mut self, line: &str) {
        let sent = self.stream.get_mut().write_all(format!("{line}\n").as_bytes()).await;
        sent.expect("the client is there");
    }

    /// The next line from the client. What it asks after a login by itself, which chats there are and what was missed, is answered
    /// outside the script with nothing, unless [`Peer::hear_any`] hears it.
    pub async fn hear(&mut self) -> String {
        loop {
            let line = self.hear_any().await;
            let nothing = match line.as_str() {
                "18|1000" => "ok|chats|0\n",
                _ if line.starts_with("7||>") => "ok|history|0\n",
                _ => return line,
            };
            // The client may have gone meanwhile.
            let _ = self.stream.get_mut().write_all(nothing.as_bytes()).await;
        }
    }

    /// The next line from the client, whatever it is, with the number of the request: the client writes names.
    pub async fn hear_any(&mut self) -> String {
        let mut line = String::new();
        let read = timeout(PATIENCE, self.stream.read_line(&mut line)).await;
        let read = read.unwrap_or_else(|_| panic!("replica {} waited for a line in vain", self.id));
        // So ends a client that does not wait for what it asked by itself.
        if !read.as_ref().is_err_and(|error| error.kind() == ErrorKind::ConnectionReset) {
            read.expect("UTF-8");
        }
        numbered(line.trim_end_matches('\n'))
    }

    /// Hears exactly this.
    pub async fn expect(&mut self, line: &str) {
        assert_eq!(self.hear().await, numbered(line));
    }

    /// Hears exactly this and says that.
    pub async fn answer(&mut self, line: &str, reply: &str) {
        self.expect(line).await;
        self.say(reply).await;
    }

    /// Hears this request under some key, which it returns.
    pub async fn hear_keyed(&mut self, request: &str) -> String {
        let line = self.hear().await;
        let key = line.strip_prefix('@').and_then(|keyed| keyed.strip_suffix(&format!("|{}", numbered(request))));
        key.unwrap_or_else(|| panic!("{request} under a key was expected, not {line}")).to_owned()
    }

    /// Waits until the client has closed the connection.
    pub async fn hear_end(&mut self) {
        let mut line = self.hear().await;
        // A client that has waited for some seconds has pinged.
        while line == "12|" {
            line = self.hear().await;
        }
        assert_eq!(line, "", "the end of the connection");
    }
}

/// A request with the number of its op.
fn numbered(line: &str) -> String {
    let key = if line.starts_with('@') { line.find('|').map_or(0, |end| end + 1) } else { 0 };
    let (op, rest) = line[key..].split_at(line[key..].find('|').unwrap_or(line.len() - key));
    let number = (0..100).map(|number| number.to_string()).find(|number| chat::requests::name_of(number) == Some(op));
    format!("{}{}{rest}", &line[..key], number.as_deref().unwrap_or(op))
}
