//! A legitimate login succeeds while other clients flood the same replica with password checks.
//!
//! Holds: One client cannot stop the others.

use std::net::{Shutdown, SocketAddr, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use drill::{LineClient, wait_until};
use socket2::{Domain, Socket, Type};

use crate::support::harness::{PATIENCE, alone, three};
use crate::support::person::Person;

const HERE: [u8; 4] = [127, 0, 0, 1];
/// The threads that hash are the last to run on a busy machine.
const HASHED_MAX: Duration = Duration::from_secs(120);

/// A connection from another address of this machine.
fn connect(source: [u8; 4], to: SocketAddr) -> TcpStream {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    socket.bind(&SocketAddr::from((source, 0)).into()).expect("all of 127/8 is this machine");
    socket.connect(&to.into()).expect("the port is open");
    TcpStream::from(socket)
}

fn person_from(source: [u8; 4], to: SocketAddr) -> Person {
    let mut client = LineClient::greet(connect(source, to), PATIENCE).expect("greeted");
    client.set_timeout(HASHED_MAX);
    Person::over(client)
}

/// Lets attackers ask one request after the other while `run` runs, which begins once each has asked.
fn during<T>(attackers: u8, attack: impl Fn(u8, u32) -> String + Sync, at: SocketAddr, run: impl FnOnce() -> T) -> T {
    let source = |n: u8| if n.is_multiple_of(2) { HERE } else { [127, 20, 0, 1 + n % 10] };
    let streams: Vec<TcpStream> = (0..attackers).map(|n| connect(source(n), at)).collect();
    let asked = AtomicU32::new(0);
    let ask = |n: u8, stream: &TcpStream| {
        let stream = stream.try_clone().expect("a descriptor");
        let mut client = LineClient::greet(stream, HASHED_MAX).expect("greeted");
        for request in 0.. {
            asked.fetch_add(u32::from(request == 0), Ordering::Relaxed);
            if client.request(&attack(n, request)).is_err() {
                // The attack is over.
                break;
            }
        }
    };
    thread::scope(|scope| {
        for (n, stream) in (0..attackers).zip(&streams) {
            let _ = scope.spawn(move || ask(n, stream));
        }
        let all = || (asked.load(Ordering::Relaxed) >= u32::from(attackers)).then_some(());
        let begun = wait_until("all attackers have asked", HASHED_MAX, all);
        // A panic here must not wait for them.
        let result = catch_unwind(AssertUnwindSafe(run));
        for stream in &streams {
            // One that the server has closed is no harm.
            let _ = stream.shutdown(Shutdown::Both);
        }
        begun.expect("the attack is under way");
        result.unwrap_or_else(|panic| resume_unwind(panic))
    })
}

#[test]
#[ignore = "slow"]
fn neither_a_flood_of_hashes_nor_a_guesser_locks_the_owner_out() {
    const USERS: u32 = 4;
    let _turn = alone();
    let cluster = three();
    let address = cluster.address(1);
    for n in 0..USERS {
        person_from(HERE, address).expect(&format!("1|user{n}|right"), &format!("ok|create|user{n}"));
    }
    // New accounts, and some wrong passwords for these, also from the address of the users.
    let attack = |n: u8, request: u32| match n % 8 {
        6 | 7 => format!("2|guest{}x0|wrong{request}", n - 6),
        _ => format!("1|guest{n}x{request}|x"),
    };
    let log_in = |source: [u8; 4], name: &str| {
        let begun = Instant::now();
        person_from(source, address).expect(&format!("2|{name}|right"), &format!("ok|login|{name}|0"));
        begun.elapsed()
    };
    let times: Vec<Duration> = during(200, attack, address, || {
        let source = |n: u32| if n.is_multiple_of(2) { HERE } else { [127, 30, 0, 1] };
        (0..2 * USERS).map(|n| log_in(source(n), &format!("user{}", n % USERS))).collect()
    });
    println!("the logins took {times:?}");

    // The owner comes from the address where others guess the password.
    let guess = |_, request| format!("2|user0|wrong{request}");
    let time = during(20, guess, address, || log_in(HERE, "user0"));
    println!("the owner's took {time:?}");
}
