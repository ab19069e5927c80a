//! A thread that carries the packets between the sites through the [`Wan`] model.
//!
//! The router sends every packet between two hosts into a TUN device. The relay reads it there, and writes it back when it is
//! due. Then the router forwards it. This needs no `netem` in the kernel.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, Weak};
use std::thread;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;

use super::wan::{SITES, Wan};
use crate::linux::create_tun_device;
use crate::network::address;

/// The name of the TUN device through which packets between replicas are routed, so that the drill can delay or drop them.
pub const DEVICE: &str = "wan";
/// The MTU of the device.
const PACKET_BYTES_MAX: usize = 1500;
/// The relay reads at most this many packets before it delivers those that are due.
const BATCH_PACKETS_MAX: usize = 64;
/// An idle relay checks this often whether it is still needed.
const IDLE_WAIT: Duration = Duration::from_millis(100);

/// Creates a TUN device, and starts a thread that reads packets from it, lets the network model `wan` delay or drop them, and writes them
/// back. The thread ends when `wan` is dropped.
pub fn start(wan: &Arc<Mutex<Wan>>) -> io::Result<()> {
    let device = create_tun_device(DEVICE)?;
    let wan = Arc::downgrade(wan);
    thread::spawn(move || {
        if let Err(error) = relay(&device, &wan) {
            eprintln!("plainsong: the relay between the sites failed: {error}");
        }
    });
    Ok(())
}

fn relay(device: &File, wan: &Weak<Mutex<Wan>>) -> io::Result<()> {
    while let Some(wan) = wan.upgrade() {
        let next_step = exchange_packets(device, &mut wan.lock().expect("no holder panics"))?;
        let wait = next_step.map_or(IDLE_WAIT, |at| at.saturating_duration_since(Instant::now()));
        let wait = Timespec::try_from(wait).expect("a packet is due within seconds");
        match poll(&mut [PollFd::new(device, PollFlags::IN)], Some(&wait)) {
            Ok(_) | Err(Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

/// Moves packets from the device into the model and back. Returns when the next one is due.
fn exchange_packets(mut device: &File, wan: &mut Wan) -> io::Result<Option<Instant>> {
    let mut buffer = [0; PACKET_BYTES_MAX];
    for _ in 0..BATCH_PACKETS_MAX {
        let packet = match device.read(&mut buffer) {
            Ok(length) => &buffer[..length],
            Err(error) if error.kind() == ErrorKind::WouldBlock => break,
            Err(error) => return Err(error),
        };
        if let Some((from, to)) = endpoints(packet) {
            wan.send(Instant::now(), from, to, packet);
        }
    }
    let now = Instant::now();
    while let Some(packet) = wan.take_arrived(now) {
        device.write_all(&packet)?;
    }
    Ok(wan.next_step())
}

/// Returns the source and the destination of an IPv4 packet between two sites. All other packets are dropped.
fn endpoints(packet: &[u8]) -> Option<(u16, u16)> {
    if packet.first()? >> 4 != 4 {
        return None;
    }
    let site_at = |offset: usize| {
        let found = Ipv4Addr::from(*packet.get(offset..)?.first_chunk::<4>()?);
        SITES.into_iter().find(|&site| address(site) == found)
    };
    Some((site_at(12)?, site_at(16)?))
}
