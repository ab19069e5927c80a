//! A certificate authority and a DNS server for a test's own network: Debian's `pebble` and `pebble-challtestsrv`.

use std::fs::{self, File};
use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use drill::wait_until;
use serde_json::{Value, json};

use crate::hosts::HUB;
use crate::{PATIENCE, run};

/// The URL of the authority's ACME directory.
pub const DIRECTORY: &str = "https://10.0.0.254:14000/dir";

/// A process that is killed when this value is dropped.
pub struct Process(pub Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts a server with its output in `log`, and waits until it listens at `port` of the hub.
fn serve(command: &mut Command, log: &Path, port: u16) -> Process {
    let file = File::create(log).expect("the folder is ours");
    let process = Process(command.stdout(file.try_clone().expect("a file")).stderr(file).spawn().expect("it starts"));
    let listens = wait_until("it listens", PATIENCE, || TcpStream::connect((HUB, port)).ok());
    listens.unwrap_or_else(|why| panic!("{why}: {}", fs::read_to_string(log).unwrap_or_default()));
    process
}

/// A DNS server that knows only the names that the test gives it.
pub struct Dns(#[expect(dead_code, reason = "it runs until it is dropped")] Process);

impl Dns {
    pub fn start(folder: &Path) -> Self {
        let mut command = Command::new("pebble-challtestsrv");
        command.args(["-defaultIPv4=", "-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01="]);
        command.args([format!("-dns01={HUB}:53"), format!("-management={HUB}:8055")]);
        Self(serve(&mut command, &folder.join("dns.log"), 8055))
    }

    /// Replaces the addresses of a name. The authority validates at the first.
    pub fn set(&self, name: &str, addresses: &[Ipv4Addr]) {
        let post = |path: &str, body: Value| {
            run(curl().arg("--data").arg(body.to_string()).arg(format!("http://{HUB}:8055/{path}")));
        };
        post("clear-a", json!({ "host": name }));
        post("add-a", json!({ "host": name, "addresses": addresses }));
    }
}

/// An ACME server. It checks each name anew for every order, and refuses a twentieth of all nonces.
pub struct Authority {
    _process: Process,
    /// A PEM file with the certificate of the ACME server, and the root of the certificates that it issues.
    pub trusted: PathBuf,
}

impl Authority {
    /// Starts an authority whose certificates are valid for this many seconds.
    pub fn start(folder: &Path, lifetime: u64) -> Self {
        let own = rcgen::generate_simple_self_signed([HUB.to_string()]).expect("a certificate");
        let [cert, key, config, trusted] =
            ["cert.pem", "key.pem", "pebble.json", "trusted.pem"].map(|name| folder.join(name));
        fs::write(&cert, own.cert.pem()).expect("written");
        fs::write(&key, own.signing_key.serialize_pem()).expect("written");
        let settings = json!({ "pebble": {
            "listenAddress": format!("{HUB}:14000"), "managementListenAddress": format!("{HUB}:15000"),
            "certificate": cert, "privateKey": key, "httpPort": 80, "tlsPort": 443, "certificateValidityPeriod": lifetime,
        } });
        fs::write(&config, settings.to_string()).expect("written");
        let mut command = Command::new("pebble");
        command.arg("-config").arg(config).args(["-strict", "-dnsserver", &format!("{HUB}:53")]);
        command.env_clear().env("PEBBLE_VA_NOSLEEP", "1").env("PEBBLE_AUTHZREUSE", "0");
        let process = serve(&mut command, &folder.join("pebble.log"), 15000);
        let root = run(curl().arg("--cacert").arg(&cert).arg(format!("https://{HUB}:15000/roots/0")));
        fs::write(&trusted, own.cert.pem() + &root).expect("written");
        Self { _process: process, trusted }
    }
}

/// Returns a `curl` that is quiet, fails on errors, and uses no proxy.
pub fn curl() -> Command {
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "20"]);
    curl
}
