//! Plays a script that sends each alert once, to any replica, and ignores the status. An alert counts as sent if it got a response.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::thread;
use std::time::Duration;

use drill::pass;
use fastrand::Rng;

use super::now;

pub const ROOM: &str = "script";
const INTERVAL: Duration = Duration::from_secs(6);
/// Longer than any replica is frozen.
const RESPONSE_MAX: Duration = Duration::from_secs(120);

pub struct Sent {
    /// The number in its text.
    pub number: usize,
    /// When its response came.
    pub answered: u64,
    pub status: u16,
}

/// Sends alerts for `length`, and returns those that got a response.
pub fn run(web_ports: &[SocketAddr], key: &str, length: Duration, mut rng: Rng) -> Vec<Sent> {
    thread::scope(|scope| {
        let mut requests = Vec::new();
        for number in 0..length.div_duration_f64(INTERVAL) as usize {
            let at = web_ports[rng.usize(..web_ports.len())];
            requests.push(scope.spawn(move || post(at, key, number)));
            pass(INTERVAL);
        }
        requests.into_iter().filter_map(|request| request.join().expect("it does not panic")).collect()
    })
}

fn post(at: SocketAddr, key: &str, number: usize) -> Option<Sent> {
    let body = format!("soak-{number}-once");
    let mut stream = TcpStream::connect(at).ok()?;
    stream.set_read_timeout(Some(RESPONSE_MAX)).ok()?;
    write!(stream, "POST /rooms/{ROOM}/incidents?key={key} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len())
        .ok()?;
    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    Some(Sent { number, answered: now(), status: response.split(' ').nth(1)?.parse().ok()? })
}
