//! Runs a Redis primary with replicas, each of which syncs every write to its disk.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use drill::{free_ports, pass};
use tempfile::TempDir;

use crate::ANSWER_WAIT;

/// Running nodes, which end when this is dropped.
pub struct Redis {
    pub primary: SocketAddr,
    nodes: Vec<(Child, TempDir)>,
}

impl Redis {
    /// Starts the nodes, and waits until all replicas acknowledge a write.
    pub fn start(count: usize) -> anyhow::Result<Self> {
        let ports = free_ports(count)?;
        let mut redis = Self { primary: (Ipv4Addr::LOCALHOST, ports[0]).into(), nodes: Vec::new() };
        for port in &ports {
            let dir = tempfile::tempdir()?;
            let mut command = Command::new("redis-server");
            command.current_dir(dir.path()).stdout(Stdio::null());
            command.args(["--bind", "127.0.0.1", "--port", &port.to_string(), "--repl-diskless-sync-delay", "0"]);
            command.args(["--appendonly", "yes", "--appendfsync", "always"]);
            // Snapshots and rewrites would slow some runs and not others.
            command.args(["--save", "", "--auto-aof-rewrite-percentage", "0"]);
            if *port != ports[0] {
                command.args(["--replicaof", "127.0.0.1", &ports[0].to_string()]);
            }
            redis.nodes.push((command.spawn().context("cannot run redis-server; install Redis")?, dir));
        }
        let since = Instant::now();
        while !redis.is_replicating().unwrap_or(false) {
            ensure!(since.elapsed() < ANSWER_WAIT, "the replicas of Redis did not connect to their primary");
            pass(Duration::from_millis(50));
        }
        Ok(redis)
    }

    pub fn pids(&self) -> Vec<String> {
        self.nodes.iter().map(|(child, _)| child.id().to_string()).collect()
    }

    fn is_replicating(&self) -> io::Result<bool> {
        let replicas = self.nodes.len() - 1;
        let mut stream = TcpStream::connect(self.primary)?;
        stream.set_read_timeout(Some(ANSWER_WAIT))?;
        write!(stream, "SET ready 1\r\nWAIT {replicas} 200\r\n")?;
        Ok(BufReader::new(stream).lines().nth(1).transpose()? == Some(format!(":{replicas}")))
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        for (child, _) in &mut self.nodes {
            if let Err(error) = child.kill().and_then(|()| child.wait()) {
                eprintln!("cannot stop redis-server: {error}");
            }
        }
    }
}
