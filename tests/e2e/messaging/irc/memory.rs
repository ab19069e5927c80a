//! The memory that IRC clients cost a replica. `measure irc` has the exact figures; these tests allow for the noise of a whole process.
//!
//! Holds: A slow reader loses nothing and costs at most 32 KiB of memory, or one line if that is longer.

use std::io::BufReader;

use drill::{Cluster, wait_until};
use socket2::{Domain, Socket, Type};

use super::{Raw, cluster, within};
use crate::support::harness::{PATIENCE, alone, together};
use crate::support::person::Person;

/// The promises: the cost of a client that does not read, and of one in a crowd.
const DEAF_BYTES_MAX: u64 = 256 << 10;
const CROWD_BYTES_MAX: u64 = 64 << 10;
/// The growth that does not depend on the clients: caches, and pages of the program that run for the first time.
const NOISE_BYTES: u64 = 16 << 20;

const CAPS: &str = "batch labeled-response message-tags server-time account-tag away-notify draft/chathistory";

fn resident_bytes(cluster: &Cluster) -> u64 {
    cluster.resident_bytes(1).expect("it runs")
}

/// Waits until the replica has grown by no more than `bytes_max`. The allocator returns freed memory with a delay.
fn assert_growth(cluster: &Cluster, before: u64, bytes_max: u64) {
    let growth = || resident_bytes(cluster).saturating_sub(before);
    let kept =
        wait_until("the memory is within its bound", PATIENCE, || (growth() <= bytes_max + NOISE_BYTES).then_some(()));
    assert!(kept.is_ok(), "the replica has grown by {} bytes, and may grow by {bytes_max}", growth());
}

/// Logs in as eve with the smallest receive buffer, and reads up to the end of her room's names.
fn deaf_client(cluster: &Cluster) -> Raw {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    socket.set_recv_buffer_size(4096).and_then(|()| socket.set_read_timeout(Some(PATIENCE))).expect("a socket");
    socket.connect(&within(cluster).into()).expect("it listens");
    let mut raw = Raw(BufReader::new(socket.into()));
    raw.send(&format!("CAP REQ :{CAPS}\r\nNICK eve\r\nUSER u 0 * :u\r\nCAP END"));
    raw.skip_to(" 366 ");
    raw
}

#[test]
#[ignore = "slow"]
fn clients_that_do_not_read_long_histories_and_pushes_cost_256_kib_each_and_lose_nothing() {
    const CLIENTS: u64 = 45;
    const MESSAGES: usize = 100;
    const LINES: usize = 2_000;
    let _turn = together();
    let cluster = cluster(1, "");
    Person::new(&cluster, 1, "eve").expect("join|#long", "ok|join|#long|1");
    let mut bob = Person::new(&cluster, 1, "bob");
    bob.expect("join|#long", "ok|join|#long|2");
    let mut send_long_messages = || {
        for _ in 0..MESSAGES {
            bob.sends("#long", &["x"; LINES].join("\u{2028}"));
        }
    };
    send_long_messages();
    let before = resident_bytes(&cluster);
    let mut clients: Vec<Raw> = (0..CLIENTS).map(|_| deaf_client(&cluster)).collect();
    // A third asks for nothing, and only gets pushes.
    for (client, label) in clients.iter_mut().zip([Some(""), Some("@label=a "), None].into_iter().cycle()) {
        if let Some(label) = label {
            client.send(&format!("{label}CHATHISTORY LATEST #long * 1000"));
            client.skip_to(" chathistory #long");
        }
    }
    send_long_messages();
    bob.sends("#long", "the end");
    // One of them reads at last. By then, the others have had the time to take all the memory that they can.
    let lines = std::iter::from_fn(|| clients[0].line()).take_while(|line| !line.ends_with(":the end"));
    assert_eq!(lines.filter(|line| line.ends_with("PRIVMSG #long :x")).count(), 2 * MESSAGES * LINES);
    assert_growth(&cluster, before, CLIENTS * DEAF_BYTES_MAX);
}

#[test]
#[ignore = "slow"]
fn a_large_room_costs_64_kib_for_each_client_even_after_a_burst() {
    // Few enough for the usual limit of 1,024 descriptors.
    const CLIENTS: u64 = 700;
    const BURST: usize = 200;
    let _turn = alone();
    let cluster = cluster(1, "");
    let mut bob = Person::at(&cluster, 1);
    let names = (0..CLIENTS).map(|n| format!("client{n}")).chain(["bob".to_owned()]);
    let joins = names.flat_map(|name| [format!("create|{name}"), "join|#all".to_owned()]);
    bob.client().request_all(joins).expect("all are members");
    let before = resident_bytes(&cluster);
    let log_in = |n| {
        let mut client = Raw::login(within(&cluster), &format!("client{n}"), CAPS);
        client.skip_to(" 366 ");
        client
    };
    let mut clients: Vec<Raw> = (0..CLIENTS).map(log_in).collect();
    // On a busy machine, some requests of the burst time out. So its answers are not judged, and a last message marks its end.
    let mut sender = Raw::connect(1, cluster.address(1));
    sender.send(&format!("login|bob\n{}quit", "send|#all|a line of a burst\n".repeat(BURST)));
    while sender.line().is_some() {}
    bob.insists("@end|send|#all|the end");
    for client in &mut clients {
        client.skip_to(":a line of a burst");
        client.skip_to(":the end");
    }
    assert_growth(&cluster, before, CLIENTS * CROWD_BYTES_MAX);
}
