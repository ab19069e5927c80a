//! Free loopback ports that stay free while a replica is down.
//!
//! A port from the ephemeral range would not: as long as a killed replica does not listen, the kernel may give its
//! port to any outgoing connection, even to a peer's own dial, which then connects to itself. So they are looked for
//! below that range.

use std::fs;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};

use super::DrillError;

/// The lowest port that is used. Well-known services have lower ones.
const PORT_MIN: u16 = 10_000;
/// Where Linux starts its ephemeral range unless told otherwise.
const EPHEMERAL_DEFAULT: u16 = 32_768;
const EPHEMERAL_RANGE_FILE: &str = "/proc/sys/net/ipv4/ip_local_port_range";

/// Returns `count` distinct ports on which nothing listens on 127.0.0.1. Within one process, no port is returned twice until the range is
/// used up. Only a random starting point guards against other processes, so callers must expect that another one takes a port first.
///
/// # Errors
/// [`DrillError::Ports`] when there are not enough.
pub fn free_ports(count: usize) -> Result<Vec<u16>, DrillError> {
    static TURN: LazyLock<AtomicU32> = LazyLock::new(|| AtomicU32::new(fastrand::u16(..).into()));
    let span = ephemeral_start().saturating_sub(PORT_MIN).max(1);
    let ports = (0..span).map(|_| PORT_MIN + (TURN.fetch_add(1, Ordering::Relaxed) % u32::from(span)) as u16);
    let bind = |port| Some((port, TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()?));
    // Held until all are found, so that one port is not found twice.
    let held: Vec<_> = ports.filter_map(bind).take(count).collect();
    if held.len() < count {
        return Err(DrillError::Ports { found: held.len(), wanted: count });
    }
    Ok(held.into_iter().map(|(port, _)| port).collect())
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

    use super::*;

    #[test]
    fn ports_are_distinct_and_below_the_ephemeral_range() {
        let ports: BTreeSet<u16> = (0..4).flat_map(|_| free_ports(10).expect("forty free ports")).collect();
        assert_eq!(ports.len(), 40);
        assert!(ports.iter().all(|&port| (PORT_MIN..ephemeral_start()).contains(&port)));
    }

    #[test]
    fn a_port_in_use_is_skipped() {
        let port = free_ports(1).expect("one free port")[0];
        let _taken = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).expect("it was free");
        assert!(!free_ports(200).expect("plenty").contains(&port));
    }
}
