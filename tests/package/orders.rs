//! Orders of certificates that go wrong. The authority is Pebble, behind a gateway that fails as those of real authorities do.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use std::{fs, thread};

use drill::wait_until;
use plainsong_server::config::{TlsConfig, authorities, provider};
use rustls::{ClientConfig, ClientConnection, RootCertStore, ServerConfig, ServerConnection, StreamOwned};

use crate::authority::{Authority, Dns, curl};
use crate::debian::archive;
use crate::hosts::{HUB, Host, address, three};
use crate::manual::follow;
use crate::network::enclosed;
use crate::program::package;
use crate::{PATIENCE, run};

const GATEWAY_PORT: u16 = 14001;
const UNAVAILABLE: &[u8] = b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n";

/// Passes each request on to Pebble, and replaces some of its answers.
struct Gateway {
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
    /// The number of requests that Pebble has carried out, by the first segment of their path.
    counts: BTreeMap<String, u32>,
    first_order: Vec<u8>,
}

impl Gateway {
    fn new(folder: &Path) -> Self {
        let files = TlsConfig { cert: folder.join("cert.pem"), key: folder.join("key.pem"), ..TlsConfig::default() };
        let server = files.server_config(&files.read().expect("Pebble's files")).expect("a pair");
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(authorities(&files.cert).expect("a certificate"));
        let client = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
        let client = Arc::new(client.expect("supported").with_root_certificates(roots).with_no_client_auth());
        Self { server, client, counts: BTreeMap::new(), first_order: Vec::new() }
    }

    fn relay(&mut self, stream: TcpStream) -> io::Result<()> {
        stream.set_read_timeout(Some(PATIENCE))?;
        let mut replica = StreamOwned::new(ServerConnection::new(Arc::clone(&self.server)).expect("valid"), stream);
        let request = read_request(&mut replica)?;
        let connection = ClientConnection::new(Arc::clone(&self.client), HUB.into()).expect("valid");
        let mut pebble = StreamOwned::new(connection, TcpStream::connect((HUB, 14000))?);
        pebble.write_all(request.replacen("\r\n", "\r\nConnection: close\r\n", 1).as_bytes())?;
        let mut answer = Vec::new();
        pebble.read_to_end(&mut answer)?;
        if answer.starts_with(b"HTTP/1.1 2") {
            let kind = request.split([' ', '/']).nth(2).expect("a path");
            match (kind, *self.counts.entry(kind.to_owned()).and_modify(|count| *count += 1).or_insert(1)) {
                // Let's Encrypt gives the same order to all who ask for the same names, and Pebble does not.
                ("order-plz", 1) => self.first_order.clone_from(&answer),
                ("order-plz", 2) => answer.clone_from(&self.first_order),
                // The download fails for longer than one attempt lasts.
                ("my-order" | "authZ" | "chalZ" | "finalize-order", 1) | ("certZ", 1..=5) => {
                    answer = UNAVAILABLE.into()
                }
                _ => {}
            }
        }
        replica.write_all(&answer).and_then(|()| replica.flush())
    }
}

fn read_request(stream: impl Read) -> io::Result<String> {
    let mut reader = BufReader::new(stream);
    let mut request = String::new();
    while !request.ends_with("\r\n\r\n") {
        if reader.read_line(&mut request)? == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
    }
    let length = request.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    reader.take(length.unwrap_or(0)).read_to_string(&mut request)?;
    Ok(request)
}

fn await_log(host: &Host, text: &str) {
    let found = wait_until(text, 2 * PATIENCE, || host.whole_log().contains(text).then_some(()));
    found.unwrap_or_else(|why| panic!("host {}: {why}\n{}", host.id, host.log()));
}

#[test]
#[ignore = "needs root, mmdebstrap and Pebble"]
fn replicas_get_certificates_despite_outages_a_shared_order_and_a_failed_validation() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    archive();
    let deb = fs::read(package()).expect("the package");
    enclosed(|| {
        let hosts = three(folder.path());
        let dns = Dns::start(folder.path());
        let authority = Authority::start(folder.path(), 24 * 60 * 60);
        for host in hosts.all() {
            host.gets("plainsong_1_amd64.deb", &deb);
            dns.set(&format!("host{}.chat.example", host.id), &[address(0, host.id)]);
        }
        dns.set("chat.example", &[address(0, 1)]);
        follow(&hosts, "**1. Install**");
        let [first, second, third] = [1, 2, 3].map(|id| hosts.get(id));
        fs::copy(&authority.trusted, first.at("etc/plainsong/ca.pem")).expect("copied");
        // All certificates have only the common name.
        first.run(&format!(
            "plainsong init chat.example 10.0.0.1 10.0.0.2 10.0.0.3 --accept-terms --acme-directory https://{HUB}:{GATEWAY_PORT}/dir
             cd /etc/plainsong; sed -i 's/tls_port: 6001,//; s,//host.\\.,//,' config.yaml
             printf 'tls: {{ ca: ca.pem }}\\npush: {{ hosts: [] }}\\n' >> config.yaml"
        ));
        let mut gateway = Gateway::new(folder.path());
        let listener = TcpListener::bind((HUB, GATEWAY_PORT)).expect("all ports are free");
        listener.set_nonblocking(true).expect("set");
        thread::scope(|scope| {
            let (_relaying, stop) = mpsc::channel::<()>();
            let gateway = &mut gateway;
            scope.spawn(move || {
                while stop.recv_timeout(Duration::from_millis(10)) == Err(RecvTimeoutError::Timeout) {
                    // The online check connects without a request.
                    let _ = listener.accept().and_then(|(stream, _)| gateway.relay(stream));
                }
            });
            for host in [first, second] {
                first.run(&format!("plainsong setup -i {} --via 'ssh {{host}}'", host.id));
                await_log(host, "serving clients on https://");
            }
            await_log(first, "the authority answers 503");
            await_log(second, "a replica with the same names has completed the order");

            // Nothing answers challenges there. A reload skips the wait for that address.
            dns.set("chat.example", &[HUB]);
            first.run("plainsong setup -i 3 --via 'ssh {host}'");
            third.run("systemctl reload plainsong@3");
            await_log(third, "the authority cannot validate chat.example");
            let printed = String::from_utf8_lossy(&first.tries("plainsong check-config --online").stdout).into_owned();
            assert!(
                printed.contains("it has no certificate yet: the authority cannot validate chat.example"),
                "{printed}"
            );
            assert!(printed.contains("`systemctl reload plainsong@3`") && !printed.contains("`web_port`"), "{printed}");
            let served_by = || {
                let mut curl = curl();
                curl.arg("--cacert").arg(&authority.trusted).args(["--resolve", "chat.example:443:10.0.0.3,10.0.0.1"]);
                run(curl.args(["--output", "/dev/null", "--write-out", "%{remote_ip}", "https://chat.example/"]))
            };
            assert_eq!(served_by(), "10.0.0.1", "a client goes on to the next address");

            dns.set("chat.example", &[address(0, 1)]);
            third.run("systemctl reload plainsong@3");
            await_log(third, "serving clients on https://");
            assert_eq!(served_by(), "10.0.0.3");
        });
        assert_eq!(gateway.counts["finalize-order"], 3, "no certificate was issued in vain");
    });
}
