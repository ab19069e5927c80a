//! Tests of the resolver, with lookups that the test answers.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;

use tokio::net::{TcpListener, TcpSocket};

use super::*;

/// Only a failure takes this long.
const PATIENCE: Duration = Duration::from_secs(10);

fn at(ip: &str) -> SocketAddr {
    SocketAddr::new(ip.parse().expect("an address"), 0)
}

/// A resolver whose lookups hang until the test sends their answer, and the number of lookups so far.
fn scripted() -> (Resolver, mpsc::Sender<io::Result<Vec<SocketAddr>>>, Arc<AtomicUsize>) {
    let (answers, answered) = mpsc::channel();
    let answered = Mutex::new(answered);
    let count = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&count);
    let resolver = Resolver::with_lookup(move |_| {
        counted.fetch_add(1, Ordering::Relaxed);
        answered.lock().expect("no panic").recv().unwrap_or_else(|_| Err(io::Error::other("the test has ended")))
    });
    (resolver, answers, count)
}

/// A listener at 127.0.0.1, and `db.test` with its port.
async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let server = format!("db.test:{}", listener.local_addr().expect("bound").port());
    (listener, server)
}

#[tokio::test]
async fn a_remembered_address_is_used_while_the_only_lookup_hangs() {
    let (resolver, _answers, count) = scripted();
    resolver.names().load("db.test 127.0.0.1\n");
    let (listener, server) = listen().await;
    for _ in 0..3 {
        timeout(PATIENCE, resolver.connect(&server, PATIENCE)).await.expect("in time").expect("connected");
    }
    assert!(count.load(Ordering::Relaxed) <= 1);
    drop(listener);
    let error = timeout(PATIENCE, resolver.connect(&server, PATIENCE)).await.expect("in time").expect_err("closed");
    assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
    assert!(error.to_string().contains("the DNS lookup of db.test has not been answered"), "{error}");
}

#[tokio::test]
async fn a_slow_lookup_does_not_count_for_the_time_limit_and_replaces_an_outdated_address() {
    for remembered in ["", "db.test 127.0.0.2\n"] {
        let (resolver, answers, _) = scripted();
        resolver.names().load(remembered);
        let (_listener, server) = listen().await;
        let limit = Duration::from_secs(1);
        let mut connecting = std::pin::pin!(resolver.connect(&server, limit));
        assert!(timeout(limit + limit / 2, &mut connecting).await.is_err(), "it waits for the lookup");
        answers.send(Ok(vec![at("127.0.0.1")])).expect("the lookup waits");
        connecting.await.expect("connected");
        assert_eq!(resolver.names().next_to_save().as_deref(), Some("db.test 127.0.0.1\n"));
    }
}

#[tokio::test]
async fn a_failed_lookup_is_named_in_the_error() {
    let resolver = Resolver::with_lookup(|_| Err(io::Error::other("no nameserver")));
    let error = resolver.connect("db.test:1", PATIENCE).await.expect_err("no address");
    assert_eq!(error.to_string(), "the DNS lookup of db.test failed (no nameserver)");
    resolver.names().load("db.test 127.0.0.1\n");
    assert_eq!(resolver.addresses_blocking("db.test:0").expect("remembered"), [at("127.0.0.1")]);
    assert!(resolver.look_up("db.test:0").await.is_err(), "a remembered address is no answer");
}

#[test]
fn a_successful_lookup_is_authoritative_and_the_last_working_address_is_the_fallback() {
    let mut names = NameTable::default();
    let start = Instant::now();
    let old = at("192.0.2.1");
    let new = at("192.0.2.2");
    names.load("db.test 192.0.2.1\n");
    assert!(names.begin_if_due("db.test", start) && !names.begin("db.test", start));
    assert!(matches!(names.usable("db.test", start), Resolution::WaitUntil(_)), "the lookup has a head start");
    names.finish("db.test", Ok(vec![new]), start);
    assert!(!names.begin_if_due("db.test", start));
    assert!(names.begin("db.test", start));
    assert_eq!(names.usable("db.test", start), Resolution::Found(vec![new]));
    names.finish("db.test", Err("down".to_owned()), start);
    assert_eq!(names.usable("db.test", start), Resolution::Found(vec![old, new]));
    names.connected("db.test", new);
    assert_eq!(names.usable("db.test", start), Resolution::Found(vec![new]));
}

#[test]
fn damaged_lines_of_a_file_are_ignored() {
    let mut names = NameTable::default();
    names.load("\n\0\0\na.test junk 192.0.2.1 2001:db8::1\nb.test\nc.test 192.0.2.1");
    assert_eq!(names.known("a.test"), [at("192.0.2.1"), at("2001:db8::1")]);
    assert!(names.known("b.test").is_empty() && names.known("c.test").is_empty());
}

#[tokio::test]
async fn addresses_outlast_the_process_and_a_failed_write_is_harmless() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("cache/addresses");
    let blocked = folder.path().join("blocked");
    fs::write(&blocked, "").expect("written");
    let (_listener, server) = listen().await;
    for path in [&blocked.join("addresses"), &file] {
        let resolver = Resolver::with_lookup(|_| Ok(vec![at("127.0.0.1")]));
        resolver.save_to(path);
        resolver.connect(&server, PATIENCE).await.expect("connected");
    }
    let mut looks = tokio::time::interval(Duration::from_millis(10));
    let saved = async {
        while !file.exists() {
            looks.tick().await;
        }
    };
    timeout(PATIENCE, saved).await.expect("it is saved");
    let restarted = Resolver::with_lookup(|_| Err(io::Error::other("no nameserver")));
    restarted.load(&file);
    restarted.connect(&server, PATIENCE).await.expect("connected");
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
async fn a_silent_address_does_not_hide_the_next_one() {
    let silent = TcpSocket::new_v4().expect("a socket");
    silent.bind(at("127.0.0.1")).expect("a free port");
    // The kernel queues one connection, and does not answer the next.
    let silent = silent.listen(0).expect("it listens");
    let silent_at = silent.local_addr().expect("bound");
    let _queued = TcpStream::connect(silent_at).await.expect("there is room for one");
    let (replica, _) = listen().await;
    let replica_at = replica.local_addr().expect("bound");
    let stream = connect_to_any(&[silent_at, replica_at], PATIENCE).await.expect("it does not wait for the first");
    assert_eq!(stream.peer_addr().expect("connected"), replica_at);
}

#[tokio::test]
async fn the_last_error_is_reported_when_no_address_answers() {
    // macOS does not refuse at a port that is only bound. The port of a connection's client refuses everywhere, and stays taken.
    let (listener, _) = listen().await;
    let client = TcpStream::connect(listener.local_addr().expect("bound")).await.expect("it listens");
    let gone = client.local_addr().expect("connected");
    let error = connect_to_any(&[gone, gone], PATIENCE).await.expect_err("nothing listens");
    assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
    let error = connect_to_any(&[], PATIENCE).await.expect_err("no address");
    assert_eq!(error.kind(), io::ErrorKind::NotFound);
}
