//! A real Prometheus whose alerts the test controls, and the small HTTP server that it scrapes.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::{fs, thread};

use drill::{free_ports, wait_until};
use rustix::process::{Pid, Signal, kill_process};

use crate::messaging::web::get;
use crate::senders::alerts::Alertmanager;
use crate::support::harness::{Killed, PATIENCE};

const PROGRAM: &str = "prometheus";
/// A scrape that fails on a busy machine must not resolve the alert, so the rule uses the last known value.
const RULES: &str =
    "groups: [{ name: disks, rules: [{ alert: DiskFull, expr: 'last_over_time(disk_full[1h]) == 1' }] }]";

/// An HTTP server that answers all requests with one text, and keeps their bodies.
pub struct Endpoint {
    pub address: SocketAddr,
    texts: Arc<Mutex<Texts>>,
}

#[derive(Default)]
struct Texts {
    answer: String,
    received: Vec<String>,
    is_closed: bool,
}

impl Endpoint {
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let endpoint = Self { address: listener.local_addr().expect("it is bound"), texts: Arc::default() };
        let texts = Arc::clone(&endpoint.texts);
        thread::spawn(move || {
            for stream in listener.incoming().take_while(|_| !texts.lock().expect("not poisoned").is_closed) {
                // Both Prometheus and Alertmanager repeat a request that fails.
                let _ = stream.and_then(|stream| serve(&stream, &texts));
            }
        });
        endpoint
    }

    /// Waits for a request whose body contains `part`, and returns the body.
    pub fn await_body(&self, part: &str) -> String {
        let find =
            || self.texts.lock().expect("not poisoned").received.iter().find(|body| body.contains(part)).cloned();
        wait_until(part, PATIENCE, find).expect("it is posted")
    }
}

impl Drop for Endpoint {
    fn drop(&mut self) {
        self.texts.lock().expect("not poisoned").is_closed = true;
        // This wakes the thread.
        let _ = TcpStream::connect(self.address);
    }
}

fn serve(mut stream: &TcpStream, texts: &Mutex<Texts>) -> io::Result<()> {
    stream.set_read_timeout(Some(PATIENCE))?;
    let mut reader = BufReader::new(stream);
    let head = Vec::from_iter((&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty()));
    let length = head.iter().find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok());
    let body = io::read_to_string(reader.take(length.unwrap_or(0)))?;
    let mut texts = texts.lock().expect("not poisoned");
    texts.received.push(body);
    write!(stream, "HTTP/1.0 200 OK\r\nContent-Type: text/plain; version=0.0.4\r\n\r\n{}", texts.answer)
}

/// A running Prometheus. It ends with this value.
pub struct Prometheus {
    program: Killed,
    exporter: Endpoint,
    address: SocketAddr,
    alertmanagers: Vec<String>,
    _folder: tempfile::TempDir,
}

impl Prometheus {
    /// Starts Prometheus. It repeats each alert after `resend_delay`, and an Alertmanager resolves one after four missed repeats.
    pub fn start(alertmanagers: &[&Alertmanager], resend_delay: &str) -> Self {
        let exporter = Endpoint::start();
        let alertmanagers = Vec::from_iter(alertmanagers.iter().map(|alertmanager| alertmanager.address.to_string()));
        let config = format!(
            "global: {{ scrape_interval: 500ms, evaluation_interval: 200ms }}
rule_files: [rules.yml]
alerting: {{ alertmanagers: [{{ static_configs: [{{ targets: {alertmanagers:?} }}] }}] }}
scrape_configs: [{{ job_name: disks, honor_labels: true, static_configs: [{{ targets: ['{}'] }}] }}]",
            exporter.address
        );
        let folder = tempfile::tempdir().expect("a temporary folder");
        fs::write(folder.path().join("prometheus.yml"), config).expect("written");
        fs::write(folder.path().join("rules.yml"), RULES).expect("written");
        let address = SocketAddr::from(([127, 0, 0, 1], free_ports(1).expect("a free port")[0]));
        let program = Command::new(PROGRAM)
            .args(["--config.file=prometheus.yml", "--storage.tsdb.path=data"])
            .arg(format!("--web.listen-address={address}"))
            .arg(format!("--rules.alert.resend-delay={resend_delay}"))
            .current_dir(folder.path())
            .stderr(Stdio::null())
            .spawn()
            .expect("it starts");
        Self { program: Killed(program), exporter, address, alertmanagers, _folder: folder }
    }

    /// Makes the alerts of these instances fire, and resolves the others. The instances are `db1` and `db2`.
    pub fn set_firing(&self, firing: &[&str]) {
        // Prometheus drops alerts until it has discovered its Alertmanagers. It starts to scrape at about that time.
        self.exporter.await_body("");
        wait_until("Prometheus knows its Alertmanagers", PATIENCE, || {
            let known = get(self.address, "/api/v1/alertmanagers", "").2;
            self.alertmanagers.iter().all(|address| known.contains(address)).then_some(())
        })
        .expect("its config is good");
        let sample = |name| format!("disk_full{{instance=\"{name}\"}} {}\n", u8::from(firing.contains(&name)));
        self.exporter.texts.lock().expect("not poisoned").answer = ["db1", "db2"].map(sample).concat();
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.program.0), signal).expect("it runs");
    }
}
