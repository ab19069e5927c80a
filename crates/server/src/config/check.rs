//! The rules of a config beyond its grammar: ranges, uniqueness, relations. Pure. Finds all violations at once.
//!
//! Relations, and the reasons:
//! - `2 × heartbeat_interval < election_timeout_min`: one heartbeat lost or late must not start an election.
//! - `election_timeout_min < election_timeout_max`: without a range, followers campaign together and split the vote for
//!   ever.
//!
//! `max_missed_heartbeats` has no relation: it only decides when a replica is *shown* as down.

use std::collections::HashMap;

use plainsong_web::origins::is_site;

use super::host_names::{self, is_host, without_password};
use super::{
    CLUSTER_NAME_BYTES_MAX, Config, KEEP_ENTRIES_MIN, LINE_BYTES_MAX, LINE_BYTES_MIN, MetricsFor, PushConfig,
    REPLICA_ID_MAX, ReplicaConfig, Replication, SECRET_BYTES_MIN, SuppliedSecret,
};
use crate::http::proxies::Network;

/// A validation rule that the config violates, and the value that violates it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Violation {
    /// The key path of the offending value, such as `replicas.0.port`, followed by the paths of related values. The
    /// later paths locate the error if the first value has its default, and so does not appear in the file.
    pub paths: Vec<String>,
    pub what: String,
    pub advice: String,
}

impl Violation {
    pub(super) fn new(paths: &[&str], what: impl Into<String>, advice: impl Into<String>) -> Self {
        let paths = paths.iter().map(|&path| path.to_owned()).collect();
        Self { paths, what: what.into(), advice: advice.into() }
    }
}

/// Returns all rules that the config violates, in no particular order.
pub(super) fn violations(config: &Config) -> Vec<Violation> {
    let mut found = Violations::default();
    names(config, &mut found);
    secret(config, &mut found);
    numbers(config, &mut found);
    log(config, &mut found);
    timeouts(config, &mut found);
    replicas(config, &mut found);
    avoided(config, &mut found);
    tls(config, &mut found);
    web(config, &mut found);
    push(&config.push, &mut found);
    found.0.extend(config.oncall.violations());
    found.0.extend(super::login::violations(config));
    found.0.extend(super::acme::violations(config));
    found.0
}

#[derive(Default)]
struct Violations(Vec<Violation>);

impl Violations {
    fn add(&mut self, paths: &[&str], what: impl Into<String>, advice: impl Into<String>) {
        self.0.push(Violation::new(paths, what, advice));
    }
}

fn names(config: &Config, found: &mut Violations) {
    let cluster = &config.cluster;
    if cluster.is_empty() || cluster.len() > CLUSTER_NAME_BYTES_MAX || !is_field(cluster) {
        let advice = format!("use 1 to {CLUSTER_NAME_BYTES_MAX} bytes without `|`, spaces and control characters");
        found.add(&["cluster"], format!("`cluster` is {cluster:?}"), advice);
    }
    if config.data_dir.as_os_str().is_empty() {
        found.add(&["data_dir"], "`data_dir` is empty", "name a folder, or remove the key to use `data`");
    }
}

fn avoided(config: &Config, found: &mut Violations) {
    for id in config.avoid_as_leader.iter().filter(|id| config.replica(**id).is_none()) {
        let what = format!("`avoid_as_leader` names replica {id}, and `replicas` does not");
        found.add(&["avoid_as_leader"], what, "correct the id, or remove it");
    }
}

/// Whether the text can be one field of a line.
fn is_field(text: &str) -> bool {
    !text.chars().any(|c| c == '|' || c.is_whitespace() || c.is_control())
}

fn secret(config: &Config, found: &mut Violations) {
    let has_secret = !config.secret.is_empty();
    let has_file = !config.secret_file.as_os_str().is_empty();
    if has_secret && has_file {
        found.add(&["secret_file"], "`secret` and `secret_file` are both set", "keep one of them");
    }
    let bytes = config.secret.trim().len();
    if has_secret && bytes < SECRET_BYTES_MIN {
        let what = format!("`secret` has only {bytes} bytes, and could be guessed");
        found.add(&["secret"], what, format!("use at least {SECRET_BYTES_MIN}: `openssl rand -hex 32` generates one"));
    }
    if has_secret || has_file || config.supplied_secret != SuppliedSecret::None {
        return;
    }
    // Without either, the first replica that starts generates a file, which only this machine has. Invalid hosts are reported elsewhere.
    let exposed = |(position, replica): (usize, &ReplicaConfig)| {
        Some((position, replica.id, replica.exposed().filter(|_| is_host(&replica.host))?))
    };
    if let Some((position, id, (key, address))) = config.replicas.iter().enumerate().find_map(exposed) {
        let address = address.escape_debug();
        found.add(
            &["secret", "secret_file", &format!("replicas.{position}.{key}")],
            format!("`secret` is not set, but other machines reach replica {id}: its `{key}` is {address}"),
            "they could join the cluster: generate one with `openssl rand -hex 32`, and give every host the same, here or in a \
             `secret_file`",
        );
    }
}

fn numbers(config: &Config, found: &mut Violations) {
    let limits = &config.limits;
    for (path, value) in [
        ("heartbeat_interval_ms", config.heartbeat_interval_ms),
        ("max_missed_heartbeats", config.max_missed_heartbeats),
        ("election_timeout_min_ms", config.election_timeout_min_ms),
        ("election_timeout_max_ms", config.election_timeout_max_ms),
        ("request_timeout_ms", config.request_timeout_ms),
        ("limits.list", limits.list),
        ("limits.connections", limits.connections),
    ] {
        if value == 0 {
            found.add(&[path], format!("`{path}` is 0"), "write 1 or more, or leave it out for the default");
        }
    }
    let line_bytes = limits.line_bytes;
    if !(LINE_BYTES_MIN..=LINE_BYTES_MAX).contains(&line_bytes) {
        let advice = format!("write {LINE_BYTES_MIN} to {LINE_BYTES_MAX}");
        found.add(&["limits.line_bytes"], format!("`limits.line_bytes` is {line_bytes}"), advice);
    }
    let mailbox_bytes = limits.mailbox_bytes;
    if (1..u64::from(line_bytes)).contains(&mailbox_bytes) {
        found.add(
            &["limits.mailbox_bytes", "limits.line_bytes"],
            format!("`limits.mailbox_bytes` is {mailbox_bytes}, less than `limits.line_bytes`, {line_bytes}"),
            "a message of the maximum length would not fit in a mailbox: write more, or 0 for no limit",
        );
    }
}

fn log(config: &Config, found: &mut Violations) {
    let keep = config.log.keep_entries;
    let days = config.log.keep_days;
    let archive = &config.log.archive;
    if (1..KEEP_ENTRIES_MIN).contains(&keep) {
        let advice = format!("write {KEEP_ENTRIES_MIN} or more, or 0 for no limit");
        found.add(&["log.keep_entries"], format!("`log.keep_entries` is {keep}"), advice);
    }
    if !archive.as_os_str().is_empty() && (keep, days) == (0, 0) {
        let advice = "set `log.keep_entries` or `log.keep_days` too, or leave it out";
        found.add(&["log.archive"], "`log.archive` is set, but no entries are ever removed from the log", advice);
    }
    if !archive.as_os_str().is_empty() && *archive == config.data_dir {
        let advice = "name another one, on another disk if there is one";
        found.add(&["log.archive"], "`log.archive` is the same folder as `data_dir`", advice);
    }
    for (path, value) in
        [("log.keep_entries", keep), ("log.keep_days", days.into()), ("log.forget_days", config.log.forget_days.into())]
    {
        if value > 0 && config.replication == Replication::PrimaryBackup {
            found.add(
                &[path, "replication"],
                format!("`{path}` is {value}, but with `replication: primary-backup` the log is kept whole"),
                "leave it out, or choose `replication: quorum` before the cluster is founded",
            );
        }
    }
}

fn push(PushConfig { hosts, after_seconds, contact }: &PushConfig, found: &mut Violations) {
    if let Err(at) = chat::PushHosts::new(hosts) {
        let advice =
            "write the name of a push service, or `*.name` for all below it, each with `:port` if that is not 443";
        found.add(&[&format!("push.hosts.{at}"), "push.hosts"], format!("`push.hosts` has {:?}", hosts[at]), advice);
    }
    if !(2..=3600).contains(after_seconds) {
        found.add(&["push.after_seconds"], format!("`push.after_seconds` is {after_seconds}"), "write 2 to 3600");
    }
    let rest = ["mailto:", "https://"].iter().find_map(|scheme| contact.strip_prefix(scheme));
    if !contact.is_empty() && rest.is_none_or(|rest| rest.is_empty() || !is_field(rest)) {
        let advice = "write `mailto:` and a mail address, or a URL that begins with `https://`";
        found.add(&["push.contact"], format!("`push.contact` is {contact:?}"), advice);
    }
}

fn timeouts(config: &Config, found: &mut Violations) {
    let Config { heartbeat_interval_ms: heartbeat, election_timeout_min_ms: min, election_timeout_max_ms: max, .. } =
        *config;
    if heartbeat == 0 || min == 0 || max == 0 {
        // A zero is already reported, and a relation to it would only repeat that.
        return;
    }
    if u64::from(heartbeat) * 2 >= u64::from(min) {
        found.add(
            &["heartbeat_interval_ms", "election_timeout_min_ms"],
            format!("two heartbeats of {heartbeat} ms are not shorter than `election_timeout_min_ms`, {min} ms"),
            "one lost heartbeat would start an election: lower this, or raise both election timeouts",
        );
    }
    if min >= max {
        found.add(
            &["election_timeout_min_ms", "election_timeout_max_ms"],
            format!("`election_timeout_min_ms`, {min}, is not below `election_timeout_max_ms`, {max}"),
            "followers draw a random time between the two so as not to campaign at once: set the second to twice the first",
        );
    }
}

fn replicas(config: &Config, found: &mut Violations) {
    if config.replicas.is_empty() {
        let advice = "list at least one, as in: - { id: 1, host: 127.0.0.1, port: 5001, internal_port: 7001 }";
        found.add(&["replicas"], "there are no `replicas`", advice);
    }
    let mut ids = HashMap::new();
    let mut ports = HashMap::new();
    for (position, replica) in config.replicas.iter().enumerate() {
        let ReplicaConfig { id, host, .. } = replica;
        let mut add = |key: &str, what: String, advice: &str| {
            found.add(&[&format!("replicas.{position}.{key}")], what, advice);
        };
        if !(1..=REPLICA_ID_MAX).contains(id) {
            add("id", format!("id {id} is out of range"), &format!("choose 1 to {REPLICA_ID_MAX}"));
        }
        if ids.insert(id, position).is_some() {
            add("id", format!("id {id} is given twice"), "give each replica an id of its own");
        }
        if let Some((what, advice)) = host_names::fault(host) {
            add("host", what, &advice);
        }
        for (key, port) in replica.ports() {
            if port == 0 {
                add(key, format!("`{key}` is 0"), "choose 1 to 65535: others must know where to connect");
            }
            if let Some(owner) = ports.insert((host_key(host), port), id) {
                let what = format!("`{key}` {port} on {host} is already used by replica {owner}");
                add(key, what, "all ports share one space on a host: choose a free one");
            }
        }
        if replica.tls_port.is_some() && !config.has_tls() {
            let advice = "add `tls: { cert: FILE, key: FILE }` or `acme`, which only the config of a client may lack, or remove the port";
            add("tls_port", "`tls_port` is set, but there is no certificate".to_owned(), advice);
        }
        if replica.http_port.is_some() && !config.has_tls() {
            let advice = "it only redirects to HTTPS: add `acme` or `tls`, or use `web_port` for plain HTTP";
            add("http_port", "`http_port` is set, but there is no certificate".to_owned(), advice);
        }
        match &replica.web_url {
            Some(_) if replica.web_port.is_none() => {
                let what = "`web_url` is set, but there is no `web_port`".to_owned();
                add("web_url", what, "add a `web_port`, or leave it out");
            }
            Some(url) if !is_web_url(url) => {
                add("web_url", format!("`web_url` is {:?}", without_password(url)), SITE);
            }
            _ => {}
        }
    }
}

fn tls(config: &Config, found: &mut Violations) {
    let Some(tls) = &config.tls else { return };
    let [cert, key, ca] = [&tls.cert, &tls.key, &tls.ca].map(|file| !file.as_os_str().is_empty());
    let what = match (cert, key) {
        (true, false) => "`tls` has a `cert`, but no `key`",
        (false, true) => "`tls` has a `key`, but no `cert`",
        (false, false) if !ca => "`tls` names no file",
        _ => return,
    };
    found.add(
        &["tls"],
        what,
        "write `tls: { cert: FILE, key: FILE }` for replicas, or `tls: { ca: FILE }` for clients alone",
    );
}

fn web(config: &Config, found: &mut Violations) {
    for (position, origin) in config.web.origins.iter().enumerate().filter(|(_, origin)| !is_site(origin)) {
        let what = format!("`web.origins` has {:?}", without_password(origin));
        found.add(&[&format!("web.origins.{position}")], what, SITE);
    }
    for (position, proxy) in config.web.proxies.iter().enumerate() {
        if let Err(bad) = proxy.parse::<Network>() {
            let path = format!("web.proxies.{position}");
            found.add(&[&path], format!("`web.proxies` has {proxy:?}"), bad.to_string());
        }
    }
    let MetricsFor::Listed(readers) = &config.web.metrics else { return };
    for (position, reader) in readers.iter().enumerate().filter(|(_, reader)| reader.parse::<Network>().is_err()) {
        let advice =
            "write `loopback`, `everybody`, or a list of addresses and networks, such as [10.0.0.9, 192.168.0.0/16]";
        // It may be one word, and no list.
        let paths = [&format!("web.metrics.{position}"), "web.metrics"];
        found.add(&paths, format!("`web.metrics` has {reader:?}"), advice);
    }
}

pub(super) fn is_web_url(url: &str) -> bool {
    is_site(url) && url.len() <= WEB_URL_BYTES_MAX
}

pub(super) const SITE: &str = "write scheme, host and port, and no path, as in https://chat.example:8001";
/// The maximum length of `web_url`: that of the longest DNS name with a port.
const WEB_URL_BYTES_MAX: usize = 262;

/// Unifies the two usual spellings of the local host. Others would need a resolver.
fn host_key(host: &str) -> String {
    let host = host.to_ascii_lowercase();
    if host == "localhost" { "127.0.0.1".to_owned() } else { host }
}
