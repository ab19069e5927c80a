//! Runs ntfy and Alertmanager on loopback, and makes requests to them.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use drill::{Cluster, free_ports, wait_until};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{ANSWER_WAIT, REQUEST_MAX, ROOMS};

const SETTLE_MAX: Duration = Duration::from_secs(60);

/// A server that ends when this is dropped, or this process ends.
pub struct Program {
    pub address: SocketAddr,
    command: Command,
    /// The request that succeeds once it serves.
    probe: &'static str,
    child: Option<Child>,
    folder: TempDir,
}

impl Program {
    /// Starts ntfy as the manual recommends: with its cache in a file, and no rate limit for the replicas.
    pub fn ntfy(path: &Path) -> anyhow::Result<Self> {
        let mut ntfy = Self::prepare(path, "GET /v1/health")?;
        let config = json!({
            "listen-http": ntfy.address.to_string(),
            "cache-file": ntfy.folder.path().join("cache.db"),
            "visitor-request-limit-exempt-hosts": "127.0.0.1",
        });
        ntfy.command.args(["serve", "--config"]);
        ntfy.start_with(&config)
    }

    /// Starts `count` peers of Alertmanager with the manual's recipes. `keys` are those of [`ROOMS`].
    pub fn alertmanagers(count: u16, path: &Path, cluster: &Cluster, keys: &[String]) -> anyhow::Result<Vec<Self>> {
        let hosts = || cluster.ids().into_iter().filter_map(|id| cluster.port(id, "web_port"));
        let mut receivers = Vec::new();
        for (room, key) in ROOMS.iter().zip(keys) {
            let login = json!({ "authorization": { "credentials": key } });
            let hook = |host| json!({ "url": format!("http://{host}/rooms/{room}/incidents?alertmanager"), "http_config": login });
            let summary = "{{ .CommonAnnotations.summary }}";
            let event = |host| json!({ "url": format!("http://{host}/v2/enqueue"), "routing_key": key, "description": summary });
            receivers.push(if room.starts_with("hook") {
                json!({ "name": room, "webhook_configs": Vec::from_iter(hosts().map(hook)) })
            } else {
                json!({ "name": room, "pagerduty_configs": Vec::from_iter(hosts().map(event)) })
            });
        }
        let routes = ROOMS.map(|room| json!({ "matchers": [format!("room = {room}")], "receiver": room }));
        let route = json!({ "receiver": ROOMS[0], "group_by": ["alertname"], "group_wait": "1s", "group_interval": "10s", "routes": routes });
        let config = json!({ "global": { "resolve_timeout": "1h" }, "route": route, "receivers": receivers });
        let ports = free_ports(count.into())?;
        let mut peers = Vec::new();
        for port in &ports {
            let mut program = Self::prepare(path, "GET /-/ready")?;
            program.command.arg(format!("--web.listen-address={}", program.address));
            program.command.arg(format!("--cluster.listen-address=127.0.0.1:{port}"));
            program.command.arg(format!("--cluster.peer=127.0.0.1:{}", ports[0]));
            program.command.arg("--storage.path").arg(program.folder.path()).arg("--config.file");
            peers.push(program.start_with(&config)?);
        }
        let all_joined = || peers.iter().all(|peer| peer.count_peers() == Some(ports.len())).then_some(());
        wait_until("the peers of Alertmanager know each other", SETTLE_MAX, all_joined)?;
        Ok(peers)
    }

    /// Returns the size of an Alertmanager's cluster, once that has settled.
    fn count_peers(&self) -> Option<usize> {
        let status: Value = serde_json::from_str(&request(self.address, "GET /api/v2/status", "").ok()?).ok()?;
        status["cluster"]["peers"].as_array().map(Vec::len).filter(|_| status["cluster"]["status"] == "ready")
    }

    fn prepare(path: &Path, probe: &'static str) -> anyhow::Result<Self> {
        Command::new(path)
            .arg("--help")
            .output()
            .with_context(|| format!("cannot run {}; .ci/packages installs it", path.display()))?;
        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig", "KILL"]).arg(path).stdout(Stdio::null()).stderr(Stdio::null());
        let address = (Ipv4Addr::LOCALHOST, free_ports(1)?[0]).into();
        Ok(Self { address, command, probe, child: None, folder: tempfile::tempdir()? })
    }

    /// Starts the program with a config file as its last argument.
    fn start_with(mut self, config: &Value) -> anyhow::Result<Self> {
        let file = self.folder.path().join("config.yml");
        fs::write(&file, config.to_string())?;
        self.command.arg(file);
        self.start()?;
        Ok(self)
    }

    pub fn start(&mut self) -> anyhow::Result<()> {
        self.child = Some(self.command.spawn()?);
        wait_until(self.probe, ANSWER_WAIT, || request(self.address, self.probe, "").ok())?;
        Ok(())
    }

    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            // It may have ended by itself.
            let _ = child.kill().and_then(|()| child.wait());
        }
    }

    pub fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        Ok(kill_process(Pid::from_child(self.child.as_ref().context("it does not run")?), signal)?)
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Returns the body of a successful response. With HTTP/1.0, that does not come in chunks.
pub fn request(at: SocketAddr, request: &str, body: &str) -> anyhow::Result<String> {
    let mut stream = TcpStream::connect_timeout(&at, REQUEST_MAX)?;
    stream.set_read_timeout(Some(REQUEST_MAX))?;
    let head =
        format!("{request} HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n", body.len());
    stream.write_all((head + body).as_bytes())?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    ensure!(response.starts_with("HTTP/1.0 200"), "{request} is refused: {response}");
    Ok(response.split_once("\r\n\r\n").unwrap_or_default().1.to_owned())
}
