//! Where replicas live: their hosts, ports and files.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

use super::Cluster;
use crate::{DrillError, free_ports};

/// A host that a replica runs on: its address, and how the test runs commands there.
#[derive(Clone, Debug)]
pub struct Host {
    /// The host's IP address, for clients and replicas.
    pub address: Ipv4Addr,
    /// The command prefix that runs a program on this host, or nothing for the local host. It must `exec` the program,
    /// because signals are sent to the process that was started.
    pub enter: Vec<String>,
}

impl Host {
    /// Returns `count` hosts that are all the local machine.
    pub fn loopback(count: u16) -> Vec<Self> {
        let host = Self { address: Ipv4Addr::LOCALHOST, enter: Vec::new() };
        vec![host; usize::from(count)]
    }
}

/// The id, host and ports of one replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Placing {
    /// The replica's id.
    pub id: u16,
    /// The IP address of the replica's host.
    pub host: Ipv4Addr,
    /// The port for clients.
    pub port: u16,
    /// The port for other replicas.
    pub internal_port: u16,
}

impl Placing {
    /// Returns the replica's line in the `replicas` list of a config file.
    pub fn line(&self) -> String {
        let Self { id, host, port, internal_port } = self;
        format!("- {{ id: {id}, host: {host}, port: {port}, internal_port: {internal_port} }}")
    }
}

impl Cluster {
    /// Adds a free port under `key`, such as `web_port`, to each replica in the config. Call it before the replicas start.
    pub fn add_ports(&self, key: &str) -> Result<(), DrillError> {
        let placings = self.placings();
        let mut text = self.read_config()?;
        for (placing, port) in placings.iter().zip(free_ports(placings.len())?) {
            let line = placing.line();
            let usual = line.trim_end_matches(" }");
            text = text.replace(usual, &format!("{usual}, {key}: {port}"));
        }
        fs::write(self.config(), text).map_err(DrillError::io("write config.yaml"))
    }

    /// Returns the address of a port that [`Cluster::add_ports`] added, or `None` if the replica has no such port.
    pub fn port(&self, id: u16, key: &str) -> Option<SocketAddr> {
        let line = self.placings()[usize::from(id) - 1].line();
        let text = self.read_config().ok()?;
        let (_, more) = text.split_once(line.trim_end_matches(" }"))?;
        let (_, port) = more.lines().next()?.split_once(&format!(" {key}: "))?;
        let port = port.split([',', ' ']).next()?.parse().ok()?;
        Some((self.placings()[usize::from(id) - 1].host, port).into())
    }

    /// Returns a command that runs the `plainsong` binary on the host of replica `id`.
    pub fn command_at(&self, id: u16) -> Command {
        command_under(&self.replica(id).enter, &self.binary)
    }

    fn read_config(&self) -> Result<String, DrillError> {
        fs::read_to_string(self.config()).map_err(DrillError::io("read config.yaml"))
    }
}

pub(super) fn command_under(enter: &[String], binary: &Path) -> Command {
    let Some((first, rest)) = enter.split_first() else {
        return Command::new(binary);
    };
    let mut command = Command::new(first);
    command.args(rest).arg(binary);
    command
}

pub(super) fn fresh_dir() -> Result<PathBuf, DrillError> {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    let name = format!("plainsong-drill-{}-{count}-{:08x}", std::process::id(), fastrand::u32(..));
    let dir = std::env::temp_dir().join(name);
    fs::create_dir(&dir).map_err(DrillError::io("create a temporary directory"))?;
    Ok(dir)
}

pub(super) fn config_text(placings: &[Placing], extra: &str) -> String {
    let replicas: String = placings.iter().map(|placing| format!("  {}\n", placing.line())).collect();
    format!("cluster: drill\nreplicas:\n{replicas}data_dir: data\n{extra}\n")
}
