//! A replica can still open links and files while silent connections flood its client port and its internal port.
//!
//! Holds: One client cannot stop the others.

use std::collections::VecDeque;
use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use drill::{Cluster, ClusterOptions, Host, pass, wait_until};

use crate::support::harness::{PATIENCE, alone, binary};
use crate::support::person::Person;

/// The replicas may open so many files.
const FILES_MAX: usize = 512;
/// So many connections stay open on this side, more than a replica can take; the oldest is closed first.
const KEPT: usize = 600;
/// A full queue of the kernel does not answer. Then the flood goes on elsewhere.
const CONNECT_WITHIN: Duration = Duration::from_millis(100);
/// The pause between two connections, and how many there are before anything else happens.
const EVERY: Duration = Duration::from_millis(1);
const BEFORE: usize = 2_000;

/// Connects to these in turn until it is told to stop.
fn flood(to: &[SocketAddr], opened: &AtomicUsize, stop: &AtomicBool) {
    let mut kept = VecDeque::new();
    let begun = Instant::now();
    for (n, address) in (1_u32..).zip(to.iter().cycle()) {
        if stop.load(Ordering::Relaxed) {
            return;
        }
        // A replica that is down refuses.
        if let Ok(stream) = TcpStream::connect_timeout(address, CONNECT_WITHIN) {
            kept.push_back(stream);
            opened.fetch_add(1, Ordering::Relaxed);
        }
        if kept.len() > KEPT {
            kept.pop_front();
        }
        pass((begun + EVERY * n).saturating_duration_since(Instant::now()));
    }
}

/// Silent connections must not occupy all handshake slots, or a restarted replica could not link. Refused clients must not use up the
/// descriptors that links and files need.
#[test]
#[ignore = "slow"]
fn floods_of_silent_connections_keep_no_replica_out_and_leave_descriptors_for_links_and_files() {
    let _turn = alone();
    let limited = format!("ulimit -n {FILES_MAX} && exec \"$0\" \"$@\"");
    let enter = ["sh", "-c", &limited].map(str::to_owned).to_vec();
    let hosts: Vec<Host> = Host::loopback(3).into_iter().map(|host| Host { enter: enter.clone(), ..host }).collect();
    let options = ClusterOptions { replicas: 3, ..ClusterOptions::default() };
    let mut cluster = Cluster::start_on(binary(), &options, &hosts, |_| Ok(())).expect("it starts");
    let mut inside = Person::new(&cluster, 1, "inside");
    // The highest id dials all others.
    let victim = 3;
    let to = [cluster.address(1), cluster.internal_address(1), cluster.internal_address(2)];
    let opened = AtomicUsize::new(0);
    let stop = AtomicBool::new(false);
    let linked = thread::scope(|scope| {
        scope.spawn(|| flood(&to, &opened, &stop));
        let come = || (opened.load(Ordering::Relaxed) >= BEFORE).then_some(());
        let linked = wait_until("the flood has come", PATIENCE, come).and_then(|()| {
            cluster.kill(victim)?;
            cluster.spawn(victim)?;
            let log = cluster.log_file(1);
            let is_linked = || fs::read_to_string(&log).ok()?.contains("(boot 2) is up").then_some(());
            wait_until("the restarted replica is linked", PATIENCE, is_linked)
        });
        stop.store(true, Ordering::Relaxed);
        linked
    });
    linked.expect("the flood does not matter");
    cluster.await_whole().expect("all are up");
    inside.sends("inside", "still served");
    for id in cluster.ids() {
        let log = fs::read_to_string(cluster.log_file(id)).expect("it logs");
        assert!(!log.contains("Too many open files"), "replica {id}: {log}");
    }
}
