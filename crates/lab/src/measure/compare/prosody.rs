//! Runs one Prosody, which keeps the history in its own files, and does not wait for the disk.

use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use drill::{free_ports, pass};
use tempfile::TempDir;

use crate::ANSWER_WAIT;

/// The collector's default settings would double the CPU time. Plain passwords only shorten the logins before a measurement.
const SETTINGS: &str = r#"
run_as_root = true
certificates = "."
log = { warn = "*console" }
interfaces = { "127.0.0.1" }
network_settings = { nagle = false }
gc = { mode = "incremental", threshold = 200, speed = 200 }
modules_enabled = { "mam", "register", "saslauth", "smacks" }
modules_disabled = { "s2s", "s2s_auth_certs" }
c2s_require_encryption = false
allow_unencrypted_plain_auth = true
allow_registration = true
authentication = "internal_plain"
archive_expires_after = "never"
storage_archive_item_limit = 10000000
VirtualHost "localhost"
"#;

/// A running server, which ends when this is dropped.
pub struct Prosody {
    pub address: SocketAddr,
    child: Child,
    _dir: TempDir,
}

impl Prosody {
    /// Starts the server, and waits until it accepts connections.
    pub fn start() -> anyhow::Result<Self> {
        let port = free_ports(1)?[0];
        let dir = tempfile::tempdir()?;
        let config = dir.path().join("prosody.cfg.lua");
        std::fs::write(
            &config,
            format!("data_path = [[{}]]\nc2s_ports = {{ {port} }}{SETTINGS}", dir.path().display()),
        )?;
        let mut command = Command::new("prosody");
        command.args(["-F", "--config"]).arg(config).stdout(Stdio::null());
        let child = command.spawn().context("cannot run prosody; install Prosody")?;
        let prosody = Self { address: (Ipv4Addr::LOCALHOST, port).into(), child, _dir: dir };
        let since = Instant::now();
        while TcpStream::connect(prosody.address).is_err() {
            ensure!(since.elapsed() < ANSWER_WAIT, "Prosody did not open its port");
            pass(Duration::from_millis(10));
        }
        Ok(prosody)
    }

    pub fn pid(&self) -> String {
        self.child.id().to_string()
    }
}

impl Drop for Prosody {
    fn drop(&mut self) {
        if let Err(error) = self.child.kill().and_then(|()| self.child.wait()) {
            eprintln!("cannot stop Prosody: {error}");
        }
    }
}
