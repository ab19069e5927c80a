//! The web ports: WebSockets, `POST`, `/health`, `/metrics`, and the origins that are allowed.

pub mod http;

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use drill::{Cluster, wait_until};
use tungstenite::protocol::CloseFrame;
use tungstenite::protocol::frame::coding::CloseCode;
use tungstenite::{ClientRequestBuilder, Error, Message, WebSocket, client};

pub use self::http::{basic, get, post};
use crate::network::slow_readers::connect;
use crate::paging::http::Team;
use crate::support::harness::{PATIENCE, shared, together, with_web_ports};
use crate::support::person::{Person, sent};

/// `limits.line_bytes` as shipped.
const LINE_BYTES: usize = 8192;
/// Messages posted around the death of a leader.
const POSTS: usize = 300;

pub fn web(cluster: &Cluster, id: u16) -> SocketAddr {
    cluster.port(id, "web_port").expect("it was given one")
}

fn url(cluster: &Cluster, id: u16) -> String {
    format!("http://{}", web(cluster, id))
}

/// A page.
pub struct Page(WebSocket<TcpStream>);

impl Page {
    pub fn open(at: SocketAddr, origin: Option<&str>) -> Result<Self, u16> {
        let stream = TcpStream::connect(at).expect("the port is open");
        stream.set_read_timeout(Some(PATIENCE)).expect("a socket option");
        let mut request = ClientRequestBuilder::new(format!("ws://{at}/lines").parse().expect("a URL"));
        if let Some(origin) = origin {
            request = request.with_header("Origin", origin);
        }
        match client(request, stream) {
            Ok((socket, _)) => Ok(Self(socket)),
            Err(tungstenite::HandshakeError::Failure(Error::Http(response))) => Err(response.status().as_u16()),
            Err(other) => panic!("no handshake: {other}"),
        }
    }

    pub fn line(&mut self) -> String {
        loop {
            match self.0.read().expect("the connection is there") {
                Message::Text(line) => return line.to_string(),
                Message::Ping(_) | Message::Pong(_) => {}
                other => panic!("{other:?} is no line"),
            }
        }
    }

    pub fn asks(&mut self, message: impl Into<Message>) -> String {
        self.0.send(message.into()).expect("the connection is there");
        self.line()
    }

    /// Sends a close frame, and waits for the end of the connection.
    pub fn close(mut self, reason: &str) {
        let frame = CloseFrame { code: CloseCode::Normal, reason: reason.into() };
        self.0.close(Some(frame)).expect("the connection is there");
        while self.0.read().is_ok() {}
    }
}

#[test]
fn a_web_client_and_a_terminal_exchange_messages() {
    let cluster = shared();
    let mut ann = Person::new(&cluster, 2, "web-ann");
    let mut bob = Page::open(web(&cluster, 1), Some(&url(&cluster, 1))).expect("it is let in");
    assert!(bob.line().starts_with("hello|1|1|drill|"));
    assert_eq!(bob.asks("create|web-bob"), "ok|create|web-bob");
    ann.sends("web-bob", "hé | there");
    assert!(bob.line().ends_with("|hé | there"));
    assert!(bob.asks("@k1|send|web-ann|and you").starts_with("@k1|ok|sent|web-ann|"));
    assert_eq!(ann.hears().text, "and you");
    // What is no line is one refusal, and the next message is served.
    for (message, answer) in [
        (Message::text("send|web-ann|hi\ndelete"), "err|BAD_REQUEST|a message must be text without a line feed;"),
        (Message::binary(b"ping|x".to_vec()), "err|BAD_REQUEST|"),
        (Message::text(format!("ping|{}", "x".repeat(LINE_BYTES))), "err|TOO_LONG|"),
        (Message::text("ping|x"), "ok|ping|x"),
        (Message::text("quit"), "ok|quit"),
    ] {
        let line = bob.asks(message);
        assert!(line.starts_with(answer), "{line}");
    }
    assert!(matches!(bob.0.read(), Ok(Message::Close(Some(frame))) if frame.code == CloseCode::Normal));
    ann.has_heard_nothing();
}

#[test]
fn only_the_clusters_own_origins_may_open_a_websocket() {
    let cluster = shared();
    let at = web(&cluster, 1);
    for origin in [None, Some(url(&cluster, 2)), Some(format!("http://localhost:{}", at.port()))] {
        assert!(Page::open(at, origin.as_deref()).is_ok(), "{origin:?}");
    }
    for origin in ["null", "http://evil.example"] {
        assert_eq!(Page::open(at, Some(origin)).err(), Some(403), "{origin}");
        let (status, _, _) = post(at, "/users/web-ann", &format!("Origin: {origin}\r\n{}", basic("x:")), "hi");
        assert_eq!(status, 403, "{origin}");
    }
    let (status, head, page) = get(at, "/", "");
    assert!(status == 200 && page.contains("<title>"), "{page}");
    for header in ["content-security-policy: default-src 'none'", "nosniff", "no-referrer", "no-cache"] {
        assert!(head.contains(header), "{head}");
    }
    let tag = head.lines().find_map(|line| line.strip_prefix("etag: w/")).expect("it has a validator");
    assert_eq!(get(at, "/", &format!("If-None-Match: W/{tag}\r\n")).0, 304);
    assert!(get(at, "/health", "").1.contains("no-store"));
    for id in cluster.ids() {
        assert!(head.contains(&format!("ws://{}", web(&cluster, id))), "{head}");
    }
    let (_, _, sentence) = get(at, "/", "Host: evil.example\r\n");
    assert!(sentence.contains(&url(&cluster, 1)) && sentence.contains("web.origins"), "{sentence}");
    assert!(!sentence.contains('<'), "{sentence}");
}

#[test]
fn the_steps_of_a_release_share_a_thread() {
    let cluster = shared();
    let mut team = Team::new(&cluster, "steps");
    let key = team.create_key("post", "steps-ci");
    let send = |query: &str, headers: &str, text: &str| {
        post(web(&cluster, 1), &format!("/rooms/steps?{query}"), headers, text)
    };
    let (_, root) = sent("#steps", &send(&format!("key={key}"), "", "release 7").2);
    let reply = format!("key={key}&reply={root}");
    let long = "a line of the log\n".repeat(600);
    for _ in 0..2 {
        assert_eq!(send(&reply, "Idempotency-Key: build\r\n", &long).0, 200);
    }
    assert_eq!(send(&format!("{reply}&slack"), "", r#"{"text":"tested"}"#).2, "ok");
    assert_eq!(send(&format!("{reply}&file=log.txt"), "", "a file").0, 200);
    assert_eq!(send(&format!("reply={root}&broadcast"), &team.login(), "@here it is out").0, 200);

    let (_, elsewhere) = team.owner.sends("steps", "a direct message");
    assert_eq!(send(&format!("key={key}&reply={elsewhere}"), "", "lost").0, 404);
    let (status, _, refusal) = send(&format!("reply={elsewhere}"), &team.login(), "lost");
    assert!(status == 404 && refusal.contains("`reply`"), "{refusal}");
    assert_eq!(send(&format!("key={key}&reply=last"), "", "lost").0, 400);

    let mut count =
        |request: &str| team.owner.reply_to(request).data.iter().filter(|line| line.starts_with("past|")).count();
    // The room also has the notice of the new key.
    assert_eq!([count(&format!("thread|{root}")), count("toplevel|#steps")], [6, 3]);
    let events = team.owner.client().events_so_far();
    assert!(!events.iter().any(|event| event.contains("|mentioned|")), "{events:?}");
    let page = format!("/rooms/steps/incidents?reply={elsewhere}");
    assert_eq!(post(web(&cluster, 1), &page, &team.login(), "db1 is down").0, 200);
}

#[test]
fn a_script_posts_to_rooms_and_people() {
    let cluster = shared();
    let at = web(&cluster, 3);
    let mut ann = Person::new(&cluster, 1, "post-ann");
    ann.expect("join|#post", "ok|join|#post|1");
    let mut cron = Person::new(&cluster, 2, "post-cron");
    cron.expect("passwd|se|cret", "ok|passwd|post-cron");
    cron.expect("join|#post", "ok|join|#post|2");
    cron.expect("quit", "ok|quit");
    let as_cron = basic("post-cron:se|cret");

    let (status, _, line) = post(at, "/rooms/post", &as_cron, "disk 3\r\nis full\n");
    assert!(status == 200 && line.starts_with("ok|sent|#post|"), "{line}");
    let (status, _, line) = post(at, "/users/post-ann", &as_cron, "a|b");
    assert!(status == 200 && line.starts_with("ok|sent|post-ann|"), "{line}");
    assert_eq!([ann.hears().text, ann.hears().text], ["disk 3\u{2028}is full", "a|b"]);

    // The same key is stored once.
    let keyed = format!("{as_cron}Idempotency-Key: k1\r\n");
    let first = post(at, "/users/post-ann", &keyed, "once");
    let again = post(web(&cluster, 1), "/users/post-ann", &keyed, "once");
    assert_eq!((first.0, &first.2), (200, &again.2));
    assert_eq!(post(at, "/users/post-ann", &keyed, "twice").0, 409);
    assert_eq!(ann.hears().text, "once");

    // It is neither online, nor told anything.
    assert!(ann.asks("send|post-cron|are you there?").starts_with("ok|queued|"));
    post(at, "/users/post-ann", &as_cron, "still here");
    Person::at(&cluster, 2).expect("login|post-cron|se|cret", "ok|login|post-cron|1");

    for (path, headers, body, status, code) in [
        ("/rooms/post", "", "hi", 401, "err|NOT_LOGGED_IN|"),
        ("/rooms/post", &basic("post-cron:guess"), "hi", 401, "err|WRONG_PASSWORD|"),
        ("/rooms/nowhere", &as_cron, "hi", 404, "err|NO_SUCH_ROOM|"),
        ("/rooms/a%0A4", &as_cron, "hi", 400, "err|BAD_NAME|"),
        ("/rooms/post", &as_cron, "caf\u{0}", 400, "err|NOT_UTF8|"),
        ("/rooms/post", &format!("{as_cron}Idempotency-Key: a|b\r\n"), "hi", 400, "err|BAD_REQUEST|"),
    ] {
        // On a busy machine, a wrong password may not be checked in time.
        let answered = || Some(post(at, path, headers, body)).filter(|(status, ..)| *status != 503);
        let (got, head, line) = wait_until("it is answered", PATIENCE, answered).expect("the replica serves");
        assert!(got == status && line.starts_with(code), "{path} {body:?}: {got} {line}");
        assert_eq!(head.contains("www-authenticate: basic"), status == 401, "{head}");
    }
    assert_eq!(get(at, "/rooms/post", "").0, 405);
    assert_eq!(get(at, "/nothing", "").0, 404);

    // A body that is too long is refused before it comes.
    let mut stream = http::begin(at, "POST /rooms/x", &as_cron, 1_000_000_000).expect("the port is open");
    let mut answer = [0; 12];
    stream.read_exact(&mut answer).expect("an answer");
    assert_eq!(&answer, b"HTTP/1.1 413");
}

#[test]
fn monitoring_needs_no_login() {
    let cluster = shared();
    let at = web(&cluster, 2);
    assert_eq!(get(at, "/health", "").0, 200);
    let (status, _, text) = get(at, "/metrics", "");
    assert!(status == 200 && text.ends_with("# EOF\n"), "{text}");
    assert!(text.contains("plainsong_replica_up{replica=\"3\"} 1"), "{text}");
    assert_eq!(get(at, "/metrics", "X-Forwarded-For: 127.0.0.1\r\n").0, 403);
}

#[test]
fn metrics_are_read_from_the_addresses_in_the_config() {
    let _turn = together();
    let cluster = with_web_ports("web: { metrics: [10.0.0.9, 192.168.0.0/16], proxies: [127.0.0.1] }");
    let from = |client: &str| get(web(&cluster, 1), "/metrics", &format!("X-Forwarded-For: {client}\r\n"));
    for client in ["10.0.0.9", "192.168.7.7"] {
        assert_eq!(from(client).0, 200, "{client}");
    }
    let (status, _, text) = from("10.0.0.8");
    assert!(status == 403 && text.starts_with("10.0.0.8 may not read this: add it to `web.metrics`"), "{text}");
    assert_eq!(get(web(&cluster, 1), "/metrics", "").0, 200, "this machine");
}

#[test]
#[ignore = "slow"]
fn posts_are_stored_once_while_a_leader_dies_and_status_and_health_report_it() {
    let _turn = together();
    let mut cluster = with_web_ports("request_timeout_ms: 1000");
    Person::new(&cluster, 1, "ann").expect("create|cron", "ok|create|cron");
    let leader = cluster.await_leader().expect("three run");
    let [asked, other] = [1, 2, 3].into_iter().filter(|&id| id != leader).collect::<Vec<_>>()[..] else {
        panic!("two others run");
    };
    let at = web(&cluster, asked);
    let posting = std::thread::spawn(move || {
        for n in 0..POSTS {
            let headers = format!("{}Idempotency-Key: k{n}\r\n", basic("cron:"));
            let stored = || (post(at, "/users/ann", &headers, &n.to_string()).0 == 200).then_some(());
            wait_until("it is stored", PATIENCE, stored).expect("two of three serve");
        }
    });
    cluster.kill(leader).expect("it ran");
    posting.join().expect("all are stored");
    let (mut ann, _) = Person::back(&cluster, other, "ann");
    let stored: Vec<String> = ann.delivers("deliver").0.into_iter().map(|message| message.text).collect();
    assert_eq!(stored, (0..POSTS).map(|n| n.to_string()).collect::<Vec<_>>());

    let shown = ann.reply_to("status").data;
    let doors: Vec<_> = shown.iter().filter(|line| line.starts_with("door|")).cloned().collect();
    assert_eq!(doors, [1, 2, 3].map(|id| format!("door|{id}|web|{}", url(&cluster, id))));

    // Without a majority a replica is well for a while, and then says why it is not.
    cluster.kill(other).expect("it ran");
    let (head, reason) = wait_until("it is not well", PATIENCE, || {
        let (status, head, reason) = get(at, "/health", "");
        (status != 200).then_some((head, reason))
    })
    .expect("nobody leads");
    assert!(head.starts_with("http/1.1 503") && reason.starts_with("no leader for "), "{head} {reason}");
    let (status, head, line) = post(at, "/users/x", &basic("x:"), "hi");
    assert!(status == 503 && line.starts_with("retry|") && head.contains("retry-after: 1"), "{head} {line}");

    // Told to end, it waits for a client that does not read its answers, and load balancers are told.
    let mut deaf = connect(&cluster, asked);
    deaf.set_write_timeout(Some(Duration::from_millis(200))).expect("a socket option");
    while deaf.write_all(format!("ping|{}\n", "x".repeat(8000)).as_bytes()).is_ok() {}
    cluster.ask_to_end(asked).expect("it runs");
    let says_so = || (get(at, "/health", "").2 == "this replica is shutting down\n").then_some(());
    wait_until("a load balancer is told", PATIENCE, says_so).expect("the port is open to the end");
}

/// Otherwise a load balancer would consider the replica dead when its own address reaches the connection limit.
#[test]
fn a_replica_without_a_free_connection_still_reports_that_it_is_healthy() {
    let _turn = together();
    let cluster = with_web_ports("limits: { connections: 1 }");
    let at = web(&cluster, 1);
    let is_free = || cluster.connect(1, PATIENCE).ok();
    let inside = wait_until("the only place is free", PATIENCE, is_free).expect("the start leaves it");
    // On a busy machine, an answer may come too late.
    let is_well = || (get(at, "/health", "").0 == 200).then_some(());
    wait_until("it is well", PATIENCE, is_well).expect("it serves its client");
    let (status, head, why) = get(at, "/metrics", "");
    assert!(status == 503 && why.starts_with("too many connections on this replica"), "{head} {why}");
    assert!(!head.contains("strict-transport-security"), "{head}");
    drop(inside);
}
