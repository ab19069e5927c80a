//! Runs ntfy, Prometheus and Alertmanager on loopback, and makes requests to them.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use drill::{Cluster, free_ports, recipes, wait_until};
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
        let config = alertmanager_config(cluster, keys)?;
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

    /// Starts a Prometheus that scrapes `exporter` every second, and waits until it has found its Alertmanagers.
    pub fn prometheus(path: &Path, exporter: SocketAddr, alertmanagers: &[Self]) -> anyhow::Result<Self> {
        let mut program = Self::prepare(path, "GET /-/ready")?;
        // A scrape that fails on a busy machine must not resolve an alert.
        let annotations = json!({ "summary": "soak-{{ $value }}-down" });
        let rule = json!({ "alert": "Down", "expr": "last_over_time(soak[1m]) >= 0", "annotations": annotations });
        let rules = program.folder.path().join("rules.yml");
        fs::write(&rules, json!({ "groups": [{ "name": "soak", "rules": [rule] }] }).to_string())?;
        let peers = Vec::from_iter(alertmanagers.iter().map(|peer| peer.address.to_string()));
        let config = json!({
            "global": { "scrape_interval": "1s", "evaluation_interval": "1s" },
            "rule_files": [rules],
            "alerting": { "alertmanagers": [{ "static_configs": [{ "targets": peers }] }] },
            "scrape_configs": [{ "job_name": "soak", "honor_labels": true, "static_configs": [{ "targets": [exporter] }] }],
        });
        program.command.arg(format!("--web.listen-address={}", program.address));
        program.command.arg("--storage.tsdb.path").arg(program.folder.path().join("data")).arg("--config.file");
        let program = program.start_with(&config)?;
        let shows = |query, part: &str| request(program.address, query, "").is_ok_and(|body| body.contains(part));
        let is_ready = || {
            let knows_all = peers.iter().all(|peer| shows("GET /api/v1/alertmanagers", peer));
            (knows_all && shows("GET /api/v1/targets", r#""health":"up""#)).then_some(())
        };
        wait_until("Prometheus finds its targets", SETTLE_MAX, is_ready)?;
        Ok(program)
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

/// Returns the manual's config, with a copy of its last route and its last receiver for each of [`ROOMS`].
fn alertmanager_config(cluster: &Cluster, keys: &[String]) -> anyhow::Result<Value> {
    let (mut routes, mut receivers) = (Vec::new(), Vec::new());
    let mut config = Value::Null;
    for (room, key) in ROOMS.iter().zip(keys) {
        let templates = recipes::alertmanager_as_pagerduty()
            .replace("- url:", "- description: '{{ .CommonAnnotations.summary }}'\n        url:");
        let recipe = if room.starts_with("hook") { recipes::ALERTMANAGER.text() } else { &templates };
        let mut text = recipe.replace("PAGE_KEY", key).replace("/ops/", &format!("/{room}/")).replace("oncall", room);
        for id in cluster.ids() {
            let host = cluster.port(id, "web_port").context("a replica has no web port")?;
            text = text.replace(&format!("https://host{id}.chat.example"), &format!("http://{host}"));
        }
        config = serde_yaml::from_str(&text)?;
        let mut route =
            config["route"]["routes"].as_array_mut().and_then(Vec::pop).context("the recipe has no route")?;
        route["matchers"] = json!([format!("room = {room}")]);
        routes.push(route);
        receivers.extend(config["receivers"].as_array_mut().and_then(Vec::pop));
    }
    config["route"]["routes"].as_array_mut().context("the recipe has no routes")?.extend(routes);
    config["receivers"].as_array_mut().context("the recipe has no receivers")?.extend(receivers);
    Ok(config)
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
