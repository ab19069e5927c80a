//! Free loopback ports that stay free while a replica is down.
//!
//! A port from the ephemeral range would not: as long as a killed replica does not listen, the kernel may give its
//! port to any outgoing connection, even to a peer's own dial, which then connects to itself. So they are looked for
//! below that range, in blocks that each process locks against other tests and drills.

use std::collections::VecDeque;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

use socket2::{Domain, Socket, Type};

use super::DrillError;

/// The lowest port that is used. Well-known services have lower ones, and browsers refuse 10080.
const PORT_MIN: u16 = 10_100;
/// Where Linux starts its ephemeral range unless told otherwise.
const EPHEMERAL_DEFAULT: u16 = 32_768;
const EPHEMERAL_RANGE_FILE: &str = "/proc/sys/net/ipv4/ip_local_port_range";
const PORTS_PER_BLOCK: u16 = 100;
/// The number of blocks that a process keeps locked. Beyond that, it gives up its oldest.
const BLOCKS_MAX: usize = 50;

/// Returns `count` distinct ports on which nothing listens on 127.0.0.1. No other call gets them, in any process, until this process has
/// ended or has taken thousands more. An unrelated program can still take one.
///
/// # Errors
/// [`DrillError::Ports`] when there are not enough.
pub fn free_ports(count: usize) -> Result<Vec<u16>, DrillError> {
    static POOL: Mutex<PortPool> = Mutex::new(PortPool::new());
    POOL.lock().unwrap_or_else(PoisonError::into_inner).take(count)
}

struct PortPool {
    /// A block's first UDP port is its lock, which leaves no file, and ends with its process.
    locks: VecDeque<UdpSocket>,
    /// What remains of the newest block.
    unused: Range<u16>,
}

impl PortPool {
    const fn new() -> Self {
        Self { locks: VecDeque::new(), unused: 0..0 }
    }

    fn take(&mut self, count: usize) -> Result<Vec<u16>, DrillError> {
        let mut ports = Vec::new();
        for _ in 0..BLOCKS_MAX {
            ports.extend(self.unused.by_ref().filter(|port| is_free(*port)).take(count - ports.len()));
            if ports.len() == count {
                return Ok(ports);
            }
            let Some((lock, block)) = lock_block() else { break };
            self.unused = block;
            self.locks.push_front(lock);
            self.locks.truncate(BLOCKS_MAX);
        }
        Err(DrillError::Ports { found: ports.len(), wanted: count })
    }
}

/// Locks a random block that nobody else has.
fn lock_block() -> Option<(UdpSocket, Range<u16>)> {
    let last_start = ephemeral_start().saturating_sub(PORTS_PER_BLOCK);
    let mut starts = Vec::from_iter((PORT_MIN..=last_start).step_by(PORTS_PER_BLOCK.into()));
    fastrand::shuffle(&mut starts);
    starts.into_iter().find_map(|start| {
        Some((UdpSocket::bind((Ipv4Addr::LOCALHOST, start)).ok()?, start + 1..start + PORTS_PER_BLOCK))
    })
}

fn is_free(port: u16) -> bool {
    bind_probe(port).is_ok()
}

/// The probe must not listen. A child that another thread is starting has a copy of it until its `exec`, which would occupy the port.
fn bind_probe(port: u16) -> std::io::Result<Socket> {
    let probe = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    probe.set_reuse_address(true)?;
    probe.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, port)).into())?;
    Ok(probe)
}

fn ephemeral_start() -> u16 {
    fs::read_to_string(EPHEMERAL_RANGE_FILE)
        .ok()
        .and_then(|range| range.split_whitespace().next()?.parse().ok())
        .unwrap_or(EPHEMERAL_DEFAULT)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::net::TcpListener;

    use super::*;

    /// Each pool stands for a process.
    #[test]
    fn ports_are_distinct_and_below_the_ephemeral_range() {
        let mut pools = [const { PortPool::new() }; 20];
        let ports: BTreeSet<u16> = pools.iter_mut().flat_map(|pool| pool.take(150).expect("free ports")).collect();
        assert_eq!(ports.len(), 20 * 150);
        assert!(ports.iter().all(|&port| (PORT_MIN..ephemeral_start()).contains(&port)));
    }

    #[test]
    fn a_port_in_use_is_skipped() {
        let mut pool = PortPool::new();
        let ports = pool.take(2).expect("two free ports");
        let _taken = TcpListener::bind((Ipv4Addr::LOCALHOST, ports[0])).expect("it was free");
        pool.unused.start = ports[0];
        assert_eq!(pool.take(1).expect("a free port"), [ports[1]]);
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
    fn a_probe_that_is_still_open_leaves_its_port_free() {
        let port = free_ports(1).expect("a free port")[0];
        let _inherited = bind_probe(port).expect("it was free");
        TcpListener::bind((Ipv4Addr::LOCALHOST, port)).expect("it is still free");
    }
}
