//! Records the packets between the replicas' hosts, as an attacker in that network could.

use std::io::{ErrorKind, Read as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use socket2::Socket;

use super::{DrillError, linux};

/// The longest packet: the kernel may join several into one.
const PACKET_BYTES_MAX: usize = 64 << 10;
/// The size of the socket's buffer for packets that wait to be recorded.
const BACKLOG_BYTES: usize = 32 << 20;
/// How soon the recorder notices that it is to end.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The TCP payloads that a `Recorder` has captured, one for each packet.
#[derive(Debug, Default)]
pub struct Capture {
    /// The payloads that were sent to or from the ports given to `Recorder::start`.
    pub inside: Vec<Vec<u8>>,
    /// The payloads of all other packets.
    pub outside: Vec<Vec<u8>>,
}

/// A running capture of TCP packets.
#[derive(Debug)]
pub struct Recorder {
    ended: Arc<AtomicBool>,
    thread: JoinHandle<Capture>,
}

impl Recorder {
    /// Starts to record every TCP packet that this host sends, receives or passes on. The payloads that go to or from
    /// `ports` are kept apart from all others.
    ///
    /// # Errors
    /// [`DrillError::Skip`] where the kernel does not allow it.
    pub fn start(ports: Vec<u16>) -> Result<Self, DrillError> {
        let skip = |error| DrillError::Skip(format!("cannot record packets ({error})"));
        let socket = linux::open_packet_socket().map_err(skip)?;
        socket.set_read_timeout(Some(POLL_INTERVAL)).map_err(skip)?;
        socket.set_recv_buffer_size(BACKLOG_BYTES).map_err(skip)?;
        let ended = Arc::new(AtomicBool::new(false));
        let is_over = Arc::clone(&ended);
        Ok(Self { ended, thread: thread::spawn(move || record(socket, &ports, &is_over)) })
    }

    /// Ends the recording, and returns what was captured.
    pub fn stop(self) -> Capture {
        self.ended.store(true, Ordering::Relaxed);
        self.thread.join().expect("nothing in it panics")
    }
}

fn record(mut socket: Socket, ports: &[u16], ended: &AtomicBool) -> Capture {
    let mut capture = Capture::default();
    let mut packet = vec![0; PACKET_BYTES_MAX];
    while !ended.load(Ordering::Relaxed) {
        match socket.read(&mut packet) {
            Ok(len) => {
                if let Some((between, data)) = payload(&packet[..len]) {
                    let is_inside = between.iter().any(|port| ports.contains(port));
                    if is_inside { &mut capture.inside } else { &mut capture.outside }.push(data.to_vec());
                }
            }
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {}
            Err(_) => break,
        }
    }
    capture
}

/// Returns the two ports and the payload of a TCP packet, or `None` if it is not TCP over IPv4 or has no payload.
fn payload(packet: &[u8]) -> Option<([u16; 2], &[u8])> {
    const TCP: u8 = 6;
    let first = *packet.first()?;
    if first >> 4 != 4 || *packet.get(9)? != TCP {
        return None;
    }
    let segment = packet.get(usize::from(first & 0xf) * 4..)?;
    let port = |at: usize| Some(u16::from_be_bytes([*segment.get(at)?, *segment.get(at + 1)?]));
    let data = segment.get(usize::from(*segment.get(12)? >> 4) * 4..)?;
    (!data.is_empty()).then_some(([port(0)?, port(2)?], data))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tcp_packet_is_parsed_and_other_protocols_are_ignored() {
        let mut packet = vec![0x45, 0, 0, 42, 0, 0, 0, 0, 64, 6, 0, 0, 10, 77, 0, 1, 10, 77, 0, 2];
        packet.extend([0x1b, 0x59, 0x9c, 0x40, 0, 0, 0, 0, 0, 0, 0, 0, 0x50, 0x18, 0, 0, 0, 0, 0, 0]);
        assert_eq!(payload(&packet), None, "nothing is said");
        packet.extend(b"hi");
        assert_eq!(payload(&packet), Some(([7001, 40000], &b"hi"[..])));
        packet[9] = 17;
        assert_eq!(payload(&packet), None);
        assert_eq!(payload(&[0x60; 60]), None);
        assert_eq!(payload(&[]), None);
    }
}
