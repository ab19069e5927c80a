//! A replica survives random input, bursts and too many connections, and its memory stays bounded.
//!
//! Holds: No input crashes a replica or makes its memory grow without a bound.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::thread;

use drill::{Cluster, wait_until};

use crate::support::harness::{PATIENCE, alone, start, three, together};
use crate::support::person::Person;

const STREAMS: u64 = 100;
const STREAM_BYTES: usize = 1 << 20;
/// How much a replica may have grown after all of it.
const GROWTH_BYTES_MAX: u64 = 16 << 20;
const HASHES_AT_ONCE: usize = 16;
/// What the requests and frames are made of, so that some noise gets past the first field. Few line ends: each line
/// that is a request is a round in the cluster.
const ALPHABET: &[u8] = b"0123456789||||||@@>,ab \r\xc3\xa9appendvotebeathello";
const LINE_END_EVERY: usize = 300;

/// A megabyte of noise: every other one looks a little like the protocol.
fn noise(seed: u64) -> Vec<u8> {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut bytes = vec![0; STREAM_BYTES];
    if seed % 4 < 2 {
        random.fill(&mut bytes);
    } else {
        bytes.fill_with(|| match random.usize(..LINE_END_EVERY) {
            0 => b'\n',
            _ => ALPHABET[random.usize(..ALPHABET.len())],
        });
    }
    bytes
}

/// Sends it, takes whatever comes back, and waits for the end. The server may close early; it must close.
fn pour(address: SocketAddr, bytes: &[u8]) {
    let mut stream = TcpStream::connect(address).expect("the port is open");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket option");
    stream.set_write_timeout(Some(PATIENCE)).expect("a socket option");
    let mut answers = stream.try_clone().expect("a second handle");
    let reader = thread::spawn(move || {
        let mut piece = vec![0; 64 * 1024];
        loop {
            match answers.read(&mut piece) {
                Ok(0) => return,
                Ok(_) => {}
                Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => panic!("the server never closes"),
                Err(_) => return,
            }
        }
    });
    // A refusal in the middle is the server's right.
    let _ = stream.write_all(bytes);
    let _ = stream.shutdown(Shutdown::Write);
    reader.join().expect("the server answers and closes");
}

/// More passwords at once than a small pool has threads.
fn hash_at_the_same_time(cluster: &Cluster) {
    thread::scope(|scope| {
        for n in 0..HASHES_AT_ONCE {
            let mut person = Person::new(cluster, 1, &format!("hashed-{n}"));
            scope.spawn(move || person.expect("@once|13|secret", "@once|ok|passwd|*"));
        }
    });
}

#[test]
#[ignore = "slow"]
fn a_hundred_megabytes_of_noise_on_both_ports_neither_crash_nor_grow_a_replica() {
    let _turn = alone();
    let mut cluster = three();
    let mut person = Person::new(&cluster, 1, "bystander");
    // What any replica needs to have spoken at all is not growth: some noise on each port, and passwords (19 MiB each
    // while hashed), which noise asks for now and then.
    pour(cluster.address(1), &noise(STREAMS));
    pour(cluster.internal_address(1), &noise(STREAMS));
    hash_at_the_same_time(&cluster);
    let before = cluster.resident_bytes(1).expect("it runs");
    for seed in 0..STREAMS {
        let address = if seed % 2 == 0 { cluster.address(1) } else { cluster.internal_address(1) };
        pour(address, &noise(seed));
        assert!(cluster.ended(1).expect("it was running").is_none(), "seed {seed} ended the replica");
    }
    let growth = cluster.resident_bytes(1).expect("it runs").saturating_sub(before);
    println!("100 MiB of noise: growth {growth} bytes");
    assert!(growth <= GROWTH_BYTES_MAX, "grew by {growth} bytes");
    person.expect("5|bystander|still here", "ok|*|bystander|*");
    cluster.await_whole().expect("nobody was driven out");
}

/// This covers the page caches, the tail of the log and the newest messages.
#[test]
#[ignore = "slow"]
fn after_a_burst_of_long_messages_a_replica_gives_the_memory_back() {
    const MESSAGES: usize = 3_000;
    const AT_ONCE: usize = 100;
    const LEFT_BYTES_MAX: u64 = 20 << 20;
    let _turn = together();
    let cluster = start(1, "");
    let mut ann = Person::new(&cluster, 1, "ann");
    drop(Person::new(&cluster, 1, "bob"));
    let before = cluster.resident_bytes(1).expect("it runs");
    let line = format!("5|bob|{}", "x".repeat(8_000));
    for _ in 0..MESSAGES / AT_ONCE {
        for _ in 0..AT_ONCE {
            ann.client().send(&line).expect("the connection is there");
        }
        for _ in 0..AT_ONCE {
            assert!(ann.client().reply().expect("an answer").is_ok());
        }
    }
    let is_back = || (cluster.resident_bytes(1).ok()? <= before + LEFT_BYTES_MAX).then_some(());
    wait_until("the memory is given back", PATIENCE, is_back).expect("nothing else happens");
    ann.sends("bob", "it goes on");
}

/// Only the first few refused connections are given time to read the `bye`, but all must be sent one.
#[test]
fn every_connection_over_the_limit_gets_a_bye() {
    const TOO_MANY: usize = 150;
    let _turn = together();
    let cluster = start(3, "limits: { connections: 1 }");
    let is_free = || cluster.connect(1, PATIENCE).ok();
    let mut inside = wait_until("the only place is free", PATIENCE, is_free).expect("the start leaves it");
    let waiting: Vec<TcpStream> =
        (0..TOO_MANY).map(|_| TcpStream::connect(cluster.address(1)).expect("the port is open")).collect();
    for mut stream in waiting {
        stream.set_read_timeout(Some(PATIENCE)).expect("a socket option");
        let mut told = String::new();
        stream.read_to_string(&mut told).expect("it is closed in good order");
        assert!(told.starts_with("bye|TOO_MANY_CONNECTIONS|"), "{told:?}");
    }
    assert_eq!(inside.request("12|served").expect("it is served").last, "ok|ping|served");
    drop(inside);
    wait_until("the place is given again", PATIENCE, is_free).expect("it is free");
}
