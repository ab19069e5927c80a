//! Fault drills: real replicas in real processes, with injected faults, judged by what their clients saw.
//!
//! [`Cluster`] starts replicas on free ports in a temporary directory, kills, pauses and restarts them by id, and leaves neither a process
//! nor a file behind. [`LineClient`] speaks the client protocol, with a deadline on every wait. [`KeyedWriter`] retries each message under
//! its idempotency key until it gets `ok`, as a careful client does. [`judge`](judge::judge) compares what was sent, what was acknowledged
//! and what was read. `tests/e2e` uses these too.
//!
//! A [`Drill`] runs on a [`DrillRun`]: a cluster with a writer that continues during the faults. [`picture`] draws its timeline.
//!
//! Every wait has a condition and a deadline, and no verdict relies on a replica's own log or files. This crate imports nothing of the
//! server, so that it cannot share a mistake with what it tests. It implements the protocol from docs/reference/protocol.md alone.

mod cleanup;
mod client;
mod cluster;
pub mod enclosure;
mod error;
pub mod judge;
pub mod linux;
pub mod load;
pub mod network;
pub mod page_command;
pub mod picture;
mod ports;
pub mod recipes;
pub mod recorder;
pub mod report;
mod scenarios;
pub mod sites;
pub mod stage;
mod status;
pub mod thin_disk;
pub mod throttle;
mod wait;
mod writer;

use std::path::Path;
use std::time::Duration;

pub use cleanup::Cleanup;
pub use client::{LineClient, Msg, Reply, SERVER_LINE_BYTES_MAX};
pub use cluster::{Cluster, ClusterOptions, Host, Placing, STATUS_WAIT};
pub use error::DrillError;
pub use ports::free_ports;
pub use scenarios::DRILLS;
pub use status::{ReplicaStatus, Status};
pub use wait::{pass, wait_until};
pub use writer::{KeyedWriter, NOBODY, read_mailbox};

use load::Pace;
use picture::Timeline;
use report::Report;
use sites::RoundTrips;
use stage::{DrillRun, Options};

/// What a drill needs of the machine, apart from processes and the loopback interface.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needs {
    /// The drill needs nothing special.
    Nothing,
    /// A private virtual network, whose links the drill cuts.
    Network,
    /// A private virtual network, if the machine permits one. Otherwise the drill runs without cutting links, and says so.
    NetworkIfPermitted,
    /// A private virtual network that simulates three sites with these round-trip times between them.
    Sites(RoundTrips),
    /// A small disk for each replica, which the drill can fill.
    SmallDisks,
    /// One disk for all replicas, with a disk quota for each.
    Quotas,
    /// One disk for all replicas, on thin-provisioned storage that can run out of space underneath it.
    ThinDisk,
}

/// The definition of a drill: its cluster, its load and its faults.
#[derive(Debug)]
pub struct Drill {
    /// The drill's name on the command line.
    pub name: &'static str,
    /// What holds if the drill passes.
    pub claim: &'static str,
    /// What the drill needs of the machine.
    pub needs: Needs,
    /// The number of replicas. Their ids are 1 to this number.
    pub replicas: u16,
    /// Further lines of the configuration file.
    pub config: &'static str,
    /// The function that creates the files that `config` names, before the replicas start.
    pub prepare: fn(&Cluster) -> Result<(), DrillError>,
    /// The rate and size of the messages that the background writer sends throughout the drill.
    pub pace: Pace,
    /// The minimum number of messages that the background writer sends, unless `--messages` says otherwise.
    pub messages: usize,
    /// The duration of the drill, or of a process pause or network partition in it, unless `--seconds` says otherwise.
    pub lasting: Duration,
    /// The function that injects the faults while the background writer sends messages.
    pub play: fn(&mut DrillRun) -> Result<(), DrillError>,
}

/// Runs a drill on a cluster whose replicas run `binary`.
///
/// # Errors
/// When the cluster cannot be started or read, or a fault cannot be injected: then there is no result. [`DrillError::Skip`] when this
/// machine lacks what the drill needs.
pub fn run(drill: &Drill, binary: &Path, options: &Options) -> Result<(Report, Timeline), DrillError> {
    let mut stage = DrillRun::open(binary, drill, options)?;
    if let Err(error) = (drill.play)(&mut stage) {
        if !matches!(error, DrillError::Skip(_)) {
            eprintln!("{}", stage.cluster.log_tails());
        }
        return Err(error);
    }
    stage.close()
}
