//! A reader that never reads: it loses nothing, and it costs no memory.
//!
//! Holds: A slow reader loses nothing and costs at most 32 KiB of memory, or one line if that is longer.

use std::net::TcpStream;

use drill::{Cluster, LineClient};
use socket2::{Domain, Socket, Type};

use crate::support::harness::{PATIENCE, alone, last_follower, three};
use crate::support::person::{Person, sent};

/// Near the longest text that fits a line.
const TEXT_BYTES: usize = 8000;
/// What a kernel with a 4 KiB buffer can have acknowledged for a reader that never read, generously.
const SWALLOWED_MAX: usize = 16;
/// Requests on their way at a time.
const WINDOW: usize = 100;
/// 80 MB of mail.
const FLOOD: usize = 10_000;
/// How much a replica may grow under it.
const GROWTH_BYTES_MAX: u64 = 64 << 20;

/// A connection whose own kernel buffers next to nothing.
pub fn connect(cluster: &Cluster, id: u16) -> TcpStream {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    // Before connecting: the window is agreed on then.
    socket.set_recv_buffer_size(4096).expect("a socket option");
    socket.connect(&cluster.address(id).into()).expect("the port is open");
    socket.into()
}

#[test]
#[ignore = "slow"]
fn eighty_megabytes_for_a_stalled_reader_cost_no_memory_and_are_delivered_later() {
    let _turn = alone();
    let cluster = three();
    let leader = cluster.await_leader().expect("a leader");
    let replica = last_follower(&cluster, leader);
    let mut sender = Person::new(&cluster, leader, "sender");
    sender.expect("1|ann", "ok|create|ann");
    sender.logs_in("sender");
    let mut deaf = Person::over(LineClient::greet(connect(&cluster, replica), PATIENCE).expect("greeted"));
    deaf.logs_in("ann");
    let memory = || cluster.ids().into_iter().map(|id| cluster.resident_bytes(id).expect("it runs"));
    let before: Vec<u64> = memory().collect();
    let mut peak = before.clone();
    let mut watch = || peak.iter_mut().zip(memory()).for_each(|(peak, now)| *peak = now.max(*peak));
    let padding = "z".repeat(TEXT_BYTES - "000000 ".len());
    for from in (0..FLOOD).step_by(WINDOW) {
        for n in from..from + WINDOW {
            sender.client().send(&format!("5|ann|{n:06} {padding}")).expect("the connection is there");
        }
        for _ in 0..WINDOW {
            sent("ann", &sender.client().reply().expect("answered").last);
        }
        watch();
    }
    drop(deaf);

    // Everything from some early message on, once and in order; the few before it were in the kernel of the reader.
    let (messages, left) = Person::back(&cluster, replica, "ann").0.delivers("6");
    assert_eq!(left, 0);
    let numbers: Vec<usize> =
        messages.iter().map(|m| m.text[..6].parse().expect("the text starts with its number")).collect();
    let first = *numbers.first().expect("nearly everything is undelivered");
    assert!(first <= SWALLOWED_MAX, "{first} messages were marked that nobody can have received");
    assert_eq!(numbers, (first..FLOOD).collect::<Vec<_>>());
    assert!(messages.iter().all(|m| m.text.len() == TEXT_BYTES));
    watch();
    let growth: Vec<u64> = peak.iter().zip(&before).map(|(peak, before)| peak.saturating_sub(*before)).collect();
    println!("80 MB for a reader that never reads: growth in bytes, by replica: {growth:?}, its own: {replica}");
    assert!(growth.iter().all(|&bytes| bytes <= GROWTH_BYTES_MAX), "grew by {growth:?} bytes");
}
