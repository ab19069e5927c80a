use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::{Duration, Instant};

use super::*;

fn pair() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a loopback port");
    let client = TcpStream::connect(listener.local_addr().expect("bound")).expect("it listens");
    let (server, _) = listener.accept().expect("a connection waits");
    (server, client)
}

fn until(server: &TcpStream, done: impl Fn(&io::Result<u64>) -> bool) -> io::Result<u64> {
    ask_until(|| unacknowledged(server), done)
}

/// Asks until `done`, which must be soon.
fn ask_until<T>(ask: impl Fn() -> T, done: impl Fn(&T) -> bool) -> T {
    let give_up = Instant::now() + Duration::from_secs(5);
    loop {
        let now = ask();
        if done(&now) || Instant::now() > give_up {
            return now;
        }
        std::thread::yield_now();
    }
}

fn fill(server: &mut TcpStream) -> u64 {
    server.set_nonblocking(true).expect("a socket");
    let mut written = 0;
    let mut tries_without_room = 0;
    while tries_without_room < 20 {
        match server.write(&[b'x'; 65536]) {
            Ok(n) => written += n as u64,
            Err(error) => {
                assert_eq!(error.kind(), io::ErrorKind::WouldBlock);
                tries_without_room += 1;
                std::thread::sleep(Duration::from_millis(5));
            }
        }
    }
    written
}

#[test]
fn bytes_that_fit_the_peers_kernel_buffer_are_acknowledged_without_a_read() {
    let (mut server, _client) = pair();
    server.write_all(&[b'x'; 1000]).expect("room");
    assert_eq!(until(&server, |now| matches!(now, Ok(0))).expect("open"), 0);
}

#[test]
fn bytes_beyond_the_peers_kernel_buffer_are_acknowledged_only_after_a_read() {
    let (mut server, mut client) = pair();
    let written = fill(&mut server);
    let left = unacknowledged(&server).expect("open");
    assert!(left > 0 && left < written, "{left} of {written}");
    let reader = std::thread::spawn(move || {
        let mut read = 0;
        let mut buffer = [0; 65536];
        while read < written {
            read += client.read(&mut buffer).expect("open") as u64;
        }
        client
    });
    assert_eq!(until(&server, |now| matches!(now, Ok(0))).expect("open"), 0);
    drop(reader.join().expect("read it all"));
}

#[test]
fn a_reset_connection_reports_an_error() {
    let (mut server, client) = pair();
    server.write_all(b"lost").expect("room");
    until(&server, |now| matches!(now, Ok(0))).expect("open");
    // Unread data: closing resets.
    drop(client);
    assert!(until(&server, Result::is_err).is_err());
}

#[test]
fn a_half_closed_peer_still_acknowledges() {
    let (mut server, client) = pair();
    client.shutdown(std::net::Shutdown::Write).expect("open");
    server.write_all(b"still heard").expect("room");
    assert_eq!(until(&server, |now| matches!(now, Ok(0))).expect("open"), 0);
}

#[test]
fn only_linux_tells_the_age_of_input() {
    let all =
        Support { unacknowledged: true, input_age: is_linux(), limit_unsent: true, give_up_after: true, state: true };
    assert_eq!(support(), all);
    let unconnected = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    assert_eq!(try_calls(unconnected.as_fd(), false), all);
    // A socket that has received nothing looks like any socket of a sandbox that keeps no counters.
    assert!(!try_calls(unconnected.as_fd(), true).input_age);
}

#[test]
fn each_fallback_tells_an_open_connection_from_a_half_closed_and_a_reset_one() {
    for (state, unacknowledged) in [(false, false), (false, true), (true, false)] {
        let support = Support { state, unacknowledged, input_age: false, ..support() };
        let (mut server, client) = pair();
        let socket = server.as_raw_fd();
        let is_closed = || support.read_state(socket).expect("a socket").input.is_closed;
        let count = || support.count_unacknowledged(socket);
        (&client).write_all(b"unread").expect("room");
        fill(&mut server);
        assert_eq!(count().expect("open") > 0, unacknowledged, "{support:?}");
        assert!(!is_closed(), "{support:?}");

        client.shutdown(std::net::Shutdown::Write).expect("open");
        assert!(ask_until(is_closed, |is_closed| *is_closed) && count().is_ok(), "{support:?}");
        drop(client);
        assert!(ask_until(count, Result::is_err).is_err(), "{support:?}");
    }
}
