//! Examines one replica over the network, for `plainsong check-config --online`.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use chat::comma_separated;
use futures_util::future::join_all;
use hyper::header::DATE;
use plainsong_client::{Connection, Resolver, Tls};
use plainsong_command::access::routes;
use plainsong_command::access::wire::ReplicaConnection;
use plainsong_command::report::{self, Report};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_server::config::{Config, ReplicaConfig};
use plainsong_server::{PeerAccess, acme, operator, outbound};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::findings::{self, Finding, Level, Port, PortState};

/// The time limit for connecting, and for each exchange after that.
const STEP_MAX: Duration = Duration::from_secs(4);
/// The ports that stay closed until a replica has its first automatic certificate.
const SECURE_PORTS: [&str; 3] = ["tls_port", "web_port", "irc_port"];

/// What the checks of all replicas share.
pub(super) struct Checker<'a> {
    pub file: &'a Path,
    pub config: &'a Config,
    /// The means to prove the secret, if this machine has it.
    pub access: Option<PeerAccess>,
    /// The thumbprint of the ACME account key, if the config has one.
    pub thumbprint: Option<String>,
    pub tls: Arc<dyn Tls>,
}

impl Checker<'_> {
    /// For `plainsong check-config --online`, examines one replica over the network: its ports, identity, cluster
    /// secret, certificate and clock. `addresses` are the IP addresses of its host. Returns the findings to show to the
    /// operator, and the replica's answer to `status`.
    pub async fn check(&self, replica: &ReplicaConfig, addresses: &BTreeSet<IpAddr>) -> (Vec<Finding>, Option<Report>) {
        let who = format!("replica {} ({})", replica.id, replica.host);
        let probes = join_all(addresses.iter().map(async |ip| Some((*ip, probe_ports(replica, *ip).await?)))).await;
        let mut probes: Vec<_> = probes.into_iter().flatten().collect();
        let is_open = |port: &Port| matches!(port.state, PortState::Open(_));
        for (ip, ports) in probes.iter_mut().filter(|(_, ports)| !ports.iter().any(is_open)) {
            if let Some(inside) = routes::inside_nat(replica, *ip) {
                (*ip, *ports) = (inside, probe_ports(replica, inside).await.unwrap_or_default());
            }
        }
        let reached = probes.iter().find(|(_, ports)| ports.iter().any(is_open)).cloned();
        if let Some((open, _)) = &reached {
            // `localhost` is also ::1, where a replica does not listen.
            probes.retain(|(ip, _)| ip == open || !ip.is_loopback());
        }
        let at = |key| {
            let (ip, ports) = reached.as_ref()?;
            ports.iter().find(|port| port.key == key && is_open(port)).map(|port| SocketAddr::new(*ip, port.number))
        };
        let examined = Reached { checker: self, replica, who: who.clone() };
        let (report, wrong_identity) = match examined.ask_status(at("port")).await {
            Ok(report) => (report, None),
            Err(finding) => (None, Some(finding)),
        };
        let lacks_certificate = report.as_ref().is_some_and(Report::lacks_certificate);
        let is_closed = |port: &Port| SECURE_PORTS.contains(&port.key) && port.state == PortState::Refused;
        for (ip, ports) in &mut probes {
            if lacks_certificate {
                ports.retain(|port| !is_closed(port));
            } else if self.config.acme.is_some() && ports.iter().any(is_closed) {
                // The certificate may have arrived since the probe.
                *ports = probe_ports(replica, *ip).await.unwrap_or_default();
            }
        }
        let mut found: Vec<_> = probes.iter().flat_map(|(ip, ports)| findings::ports(&who, *ip, ports)).collect();
        if probes.is_empty() {
            let why = "its name has no address that this machine can use: create its DNS record, or correct `host`";
            found.push(Finding(Level::Problem, format!("{who}: {why}")));
        }
        let Some((ip, _)) = reached else { return (found, None) };
        let mut current = probes.iter().filter(|(probed, _)| *probed == ip).flat_map(|(_, ports)| ports);
        let secure_port = current.find(|port| SECURE_PORTS.contains(&port.key) && is_open(port));
        let (secret, challenge, certificate, clock) = tokio::join!(
            examined.secret(at("internal_port")),
            examined.challenge(at("http_port")),
            examined.certificate(at("tls_port").or(secure_port.map(|port| SocketAddr::new(ip, port.number)))),
            examined.clock(at("http_port"), at("web_port")),
        );
        let level = if lacks_certificate { Level::Pending } else { Level::Warning };
        let delay = report.as_ref().and_then(Report::certificate_delay).map(|why| examined.finding(level, &why));
        found.extend([secret, challenge, certificate, delay, clock, wrong_identity].into_iter().flatten());
        (found, report)
    }
}

/// Connects to each port of a replica. Returns `None` for an IPv6 address if this machine has no IPv6.
async fn probe_ports(replica: &ReplicaConfig, ip: IpAddr) -> Option<Vec<Port>> {
    let probe = async |(key, number): (&'static str, u16)| {
        let server = server(replica, (ip, number).into());
        if routes::has_tunnel(&server) {
            // The login is not part of the round trip.
            let _ = connect(&server).await;
        }
        let began = Instant::now();
        let state = match connect(&server).await.map_err(|error| error.kind()) {
            Ok(_) => PortState::Open(began.elapsed()),
            Err(ErrorKind::ConnectionRefused) => PortState::Refused,
            Err(ErrorKind::NetworkUnreachable | ErrorKind::AddrNotAvailable) if ip.is_ipv6() => return None,
            Err(_) => PortState::Silent,
        };
        Some(Port { key, number, state })
    };
    join_all(replica.ports().map(probe)).await.into_iter().collect()
}

/// Returns what to connect to for one of a replica's ports. A tunnel is found by the replica's name.
fn server(replica: &ReplicaConfig, address: SocketAddr) -> String {
    Some(replica.address(address.port())).filter(|name| routes::has_tunnel(name)).unwrap_or_else(|| address.to_string())
}

async fn connect(server: &str) -> io::Result<TcpStream> {
    Resolver::global().connect(server, STEP_MAX).await
}

/// A replica that accepts connections. Each check is skipped if its port is `None`.
struct Reached<'a> {
    checker: &'a Checker<'a>,
    replica: &'a ReplicaConfig,
    /// How findings name the replica.
    who: String,
}

impl Reached<'_> {
    fn finding(&self, level: Level, text: &str) -> Finding {
        Finding(level, format!("{}: {text}", self.who))
    }

    /// Asks for the status at `port`. Fails unless the right replica answers.
    async fn ask_status(&self, port: Option<SocketAddr>) -> Result<Option<Report>, Finding> {
        let Some(address) = port else { return Ok(None) };
        let asking =
            async { report::ask(&mut ReplicaConnection::open(&server(self.replica, address), None).await?).await };
        let why = match asking.await {
            Ok(report) if report.answered_by == u64::from(self.replica.id) => return Ok(Some(report)),
            Ok(report) => format!("replica {} answers there: correct the DNS record, or `host`", report.answered_by),
            Err(error) => format!("`port` does not answer as a replica: {error}"),
        };
        Err(self.finding(Level::Problem, &why))
    }

    /// Checks that the replica has this machine's cluster name and secret.
    async fn secret(&self, internal_port: Option<SocketAddr>) -> Option<Finding> {
        let access = self.checker.access.as_ref()?;
        let error = operator::ask(&server(self.replica, internal_port?), access, &OperatorRequest::MemberDirectory)
            .await
            .err()?;
        let what = if error.needs_operator() { "refuses this machine's config or secret" } else { "does not answer" };
        Some(self.finding(Level::Problem, &format!("`internal_port` {what}: {error}")))
    }

    /// Checks that the replica answers ACME challenges with this machine's account key.
    async fn challenge(&self, http_port: Option<SocketAddr>) -> Option<Finding> {
        let why = acme::ask_challenge(http_port?, &self.replica.host, self.checker.thumbprint.as_ref()?).await.err()?;
        Some(self.finding(Level::Problem, &format!("`http_port` {why}")))
    }

    /// Checks that clients accept the replica's certificate under each of its names.
    async fn certificate(&self, secure_port: Option<SocketAddr>) -> Option<Finding> {
        let config = self.checker.config;
        let address = secure_port.filter(|_| config.has_tls())?;
        let names = config.certificate_names(self.replica);
        for name in &names {
            if let Err(error) = self.connect_with_tls(address, name).await {
                return Some(self.finding(Level::Problem, &error.to_string()));
            }
        }
        Some(self.finding(Level::Good, &format!("its certificate is valid for {}", comma_separated(names))))
    }

    async fn connect_with_tls(&self, address: SocketAddr, name: &str) -> io::Result<Box<dyn Connection>> {
        let stream = connect(&address.to_string()).await?;
        timeout(STEP_MAX, self.checker.tls.shake_hands(&format!("{name}:{}", address.port()), stream)).await?
    }

    /// Compares the replica's clock with this machine's, by the `Date` header of an HTTP response.
    async fn clock(&self, http_port: Option<SocketAddr>, web_port: Option<SocketAddr>) -> Option<Finding> {
        let config = self.checker.config;
        let stream: Box<dyn Connection> = match (http_port, web_port) {
            (None, None) => {
                return Some(self.finding(Level::Warning, "its clock cannot be checked without an open `web_port`"));
            }
            (None, Some(address)) if config.has_tls() => {
                self.connect_with_tls(address, config.secure_hosts(self.replica).first()?).await.ok()?
            }
            (Some(address), _) | (None, Some(address)) => Box::new(connect(&server(self.replica, address)).await.ok()?),
        };
        let unix_seconds =
            |time: SystemTime| time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs_f64();
        let asked = unix_seconds(SystemTime::now());
        let response = timeout(STEP_MAX, outbound::get(stream, "localhost", "/health")).await.ok()?.ok()?;
        let took = unix_seconds(SystemTime::now()) - asked;
        let date = httpdate::parse_http_date(response.headers().get(DATE)?.to_str().ok()?).ok()?;
        // The header is rounded down to a second, and was written at some time during the exchange.
        Some(findings::clock(&self.who, unix_seconds(date) + 0.5 - (asked + took / 2.0), 0.5 + took / 2.0))
    }
}
