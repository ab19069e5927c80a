//! `plainsong check-config --online`: tests DNS, firewalls, clocks, certificates and outside services from this machine.
//!
//! It connects only to the replicas' hosts, and to the outside services that the config names. Other names, and
//! whatever addresses they have, are only looked up.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use hyper::Uri;
use plainsong_command::access::tls::ClientTls;
use plainsong_command::report::Report;
use plainsong_command::{Exit, Failure, output};
use plainsong_server::PeerAccess;
use plainsong_server::acme::AccountKey;
use plainsong_server::config::{Config, ConfigError, without_brackets};
use plainsong_server::outbound::{HostResolver, HttpsConnector, with_causes};
use tokio::net::lookup_host;
use tokio::time::{Instant, sleep, timeout};

use super::findings::{self, Finding, Level};
use super::replica::Checker;
use super::{firewall, login};
use crate::status;

/// The time limit for a DNS lookup, and for a connection to an outside service.
const STEP_MAX: Duration = Duration::from_secs(10);
/// How long a cluster that has just started may take to link its replicas and to get its certificates.
const PENDING_WAIT_MAX: Duration = Duration::from_secs(30);
/// The pause between two checks of such a cluster.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Runs the online checks and prints their findings. Fails if one of them is a problem.
pub(super) async fn run(file: &Path, config: &Config, via: Option<&str>) -> Result<(), Failure> {
    let key = config.acme.as_ref().map(|acme| AccountKey::read(&acme.account_key)).transpose()?;
    let cert = config.certificate().map(|tls| &*tls.cert);
    let ca = config.tls.as_ref().map(|tls| &*tls.ca).filter(|ca| !ca.as_os_str().is_empty());
    let checker = Checker {
        file,
        config,
        access: PeerAccess::of(config).ok(),
        thumbprint: key.map(|key| key.thumbprint().to_owned()),
        tls: ClientTls::trusting(cert, ca)?,
    };
    let (mut found, services) = tokio::join!(check_cluster_until_settled(&checker), check_services(config));
    found.extend(firewall::check(file, config, via).await?);
    found.extend(services?);
    found.extend(login::check(config).await?);
    output::print(&found.iter().map(|finding| output::column(&finding.to_string()) + "\n").collect::<String>())?;
    match found.iter().filter(|finding| matches!(finding.0, Level::Pending | Level::Problem)).count() {
        0 => Ok(()),
        1 => Err(Failure::new(Exit::Failed, "the online check has found a problem")),
        count => Err(Failure::new(Exit::Failed, format!("the online check has found {count} problems"))),
    }
}

/// Repeats the checks of the cluster for a while, as long as all of its problems are those of a start.
async fn check_cluster_until_settled(checker: &Checker<'_>) -> Vec<Finding> {
    let deadline = Instant::now() + PENDING_WAIT_MAX;
    let mut has_told = false;
    loop {
        let found = check_cluster(checker).await;
        let is_waiting = Instant::now() < deadline && found.iter().all(|finding| finding.0 != Level::Problem);
        let Some(pending) = found.iter().find(|finding| is_waiting && finding.0 == Level::Pending) else {
            return found;
        };
        if !has_told {
            has_told = true;
            output::print_stderr(&format!("waiting up to {} s: {}", PENDING_WAIT_MAX.as_secs(), pending.1));
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn check_cluster(checker: &Checker<'_>) -> Vec<Finding> {
    let config = checker.config;
    let shared = shared_names(config);
    let names: BTreeSet<&str> =
        config.replicas.iter().map(|replica| &*replica.host).chain(shared.keys().map(String::as_str)).collect();
    let addresses: BTreeMap<_, _> =
        join_all(names.into_iter().map(async |name| (name, look_up(name).await))).await.into_iter().collect();
    let replicas =
        join_all(config.replicas.iter().map(|replica| checker.check(replica, &addresses[&*replica.host]))).await;
    let judge = |(name, shared): (&String, &SharedName<'_>)| {
        let hosts: Vec<_> =
            shared.hosts.iter().map(|host| (*host, &addresses[host])).filter(|(_, found)| !found.is_empty()).collect();
        findings::shared_name(name, &addresses[name.as_str()], &hosts, shared.severity)
    };
    let mut found: Vec<Finding> = shared.iter().map(judge).collect();
    let mut reports = Vec::new();
    for (of_replica, report) in replicas {
        found.extend(of_replica);
        reports.extend(report);
    }
    found.extend(findings::cluster(&reports, checker.access.is_some()));
    found.extend(check_paging(config, &reports).await);
    let differences = status::files::differences(&reports, Some((checker.file, config)));
    found.extend(
        differences
            .into_iter()
            .chain(status::backups::overdue(&reports, false))
            .map(|line| Finding(Level::Warning, line)),
    );
    found
}

async fn check_paging(config: &Config, reports: &[Report]) -> Vec<Finding> {
    let verdict = status::paging::findings(reports, Some(config)).await;
    if verdict.is_empty() && !config.oncall.rooms.is_empty() && reports.iter().any(|report| report.leader.is_some()) {
        return vec![Finding(Level::Good, "the running replicas find nothing wrong with paging".to_owned())];
    }
    let level = |is_problem| if is_problem { Level::Problem } else { Level::Warning };
    verdict.iter().map(|finding| Finding(level(finding.is_problem()), finding.to_string())).collect()
}

/// A name for browsers that is not the `host` of a replica.
struct SharedName<'a> {
    /// The hosts to which the name should lead.
    hosts: BTreeSet<&'a str>,
    /// How serious it is if the name leads elsewhere. A `web_url` or an origin may rightly be that of a proxy or a NAT, or another site.
    severity: Level,
}

fn shared_names(config: &Config) -> BTreeMap<String, SharedName<'_>> {
    let host_of = |url: &str| url.parse::<Uri>().ok()?.host().map(|host| without_brackets(host).to_ascii_lowercase());
    let mut names = BTreeMap::new();
    for replica in &config.replicas {
        let required =
            config.acme.iter().flat_map(|acme| &acme.names).map(|name| (name.to_ascii_lowercase(), Level::Problem));
        let sites = replica.web_url.iter().chain(&config.web.origins).filter(|_| config.web.proxies.is_empty());
        let sites = sites.filter_map(|url| Some((host_of(url)?, Level::Warning)));
        for (name, severity) in required.chain(sites).filter(|(name, _)| !name.eq_ignore_ascii_case(&replica.host)) {
            names.entry(name).or_insert(SharedName { hosts: BTreeSet::new(), severity }).hosts.insert(&*replica.host);
        }
    }
    names
}

/// Returns the addresses that the system's resolver gives for a name now, without those that replicas remember.
async fn look_up(name: &str) -> BTreeSet<IpAddr> {
    let found = timeout(STEP_MAX, lookup_host((name, 0))).await.ok().and_then(Result::ok);
    found.into_iter().flatten().map(|address: SocketAddr| address.ip()).collect()
}

/// Opens a TLS connection to the certificate authority and to each push service, as a replica would, and sends no request.
async fn check_services(config: &Config) -> Result<Vec<Finding>, Failure> {
    let for_authority = HttpsConnector::from_env(config.own_authorities().map_err(ConfigError::from)?);
    let for_pushes = HttpsConnector::from_env(Vec::new());
    let authority = async {
        let (host, port) = config.acme.as_ref()?.authority()?;
        Some(match connect(&for_authority, &host, port).await {
            Ok(()) => Finding(Level::Good, format!("the certificate authority {host} can be reached")),
            Err(why) => Finding(Level::Problem, format!("the certificate authority {host} cannot be reached: {why}")),
        })
    };
    let push_service = async |entry: &String| {
        // `*.name` stands for many hosts, and the config names none of them.
        let uri: Uri = format!("https://{entry}/").parse().ok().filter(|_| !entry.starts_with('*'))?;
        Some(match connect(&for_pushes, uri.host()?, uri.port_u16().unwrap_or(443)).await {
            Ok(()) => Finding(Level::Good, format!("the push service {entry} can be reached")),
            Err(why) => Finding(
                Level::Warning,
                format!(
                    "the push service {entry} cannot be reached, so the browsers that use it get no notifications: {why}"
                ),
            ),
        })
    };
    let (authority, pushes) = tokio::join!(authority, join_all(config.push.hosts.iter().map(push_service)));
    Ok(authority.into_iter().chain(pushes.into_iter().flatten()).collect())
}

async fn connect(connector: &HttpsConnector, host: &str, port: u16) -> Result<(), String> {
    match timeout(STEP_MAX, connector.connect(HostResolver::default(), host, port)).await {
        Ok(connected) => connected.map(drop).map_err(|error| with_causes(&*error)),
        Err(_) => Err(format!("no connection within {} s", STEP_MAX.as_secs())),
    }
}
