//! The config file. Server and client read the same one.
//!
//! Promises: a [`Config`] from [`Config::load`] is complete and valid, so no other code checks it again. Every error
//! names the file, line, column and what to do. An unknown key is never ignored.
//!
//! Not here: `limits` that change while a replica runs (see `server/reload.rs`), and membership. When a cluster is
//! founded, only its log says which replicas are members, and this file is its address book.

mod acme;
mod addresses;
mod backup_plan;
mod built_in;
mod check;
mod copied_files;
mod digest;
mod environment;
mod error;
mod host_names;
mod hosts;
mod locate;
mod login;
pub mod new_file;
mod oncall;
mod pasted_secrets;
mod paths;
mod phones;
mod print;
pub mod program_files;
mod programs;
mod push;
mod secret;
mod signup;
mod text;
mod tls;
mod web;

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use serde::{Deserialize, Serialize};

pub use acme::{AcmeConfig, LETS_ENCRYPT, is_dns_name};
pub use addresses::ClientAddresses;
pub use backup_plan::{BACKUP_FILE, BACKUP_PLAN_DETAIL, BackupPlan};
pub use built_in::{PACKAGED_FILE, default_config_path, is_built_in};
use check::Violation;
pub use copied_files::{COPIED_DETAIL, CopiedFiles};
pub use digest::split_digest;
use environment::Environment;
pub use environment::{IMAGE_VARIABLE, URL_VARIABLE, is_in_image};
pub use error::{ConfigError, Problem, read_error_advice};
pub use host_names::{is_host, without_brackets, without_password};
pub use hosts::{is_behind_nat, is_local};
pub use login::LoginConfig;
pub(crate) use login::is_https_url;
pub use oncall::{OnCallConfig, RINGS_DETAIL};
pub use pasted_secrets::SETTINGS as SECRET_FILE_SETTINGS;
pub use paths::resolve;
pub use phones::{PhoneService, ServiceConfig};
pub use programs::program_problem;
pub use push::PushConfig;
pub use secret::{SECRET_BYTES_MIN, Secret, SuppliedSecret, generate_secret, is_readable_by_all, without_padding};
pub use text::utf8;
pub use tls::chain::Validity;
pub use tls::pem::{BadPem, Item};
pub use tls::{Pem, TlsConfig, TlsError, authorities, provider, read_pem, system_authorities};
pub use web::{MetricsFor, WebConfig};

/// The file with the firewall rules, next to the config. `plainsong-firewall.service` loads it.
pub const FIREWALL_FILE: &str = "firewall.nft";

/// The highest replica id: an id must fit ten bits, so that numbers with an id in them stay small.
pub const REPLICA_ID_MAX: u16 = 1023;
/// The smallest `limits.line_bytes`: a request with the longest name, an idempotency key and a few words must fit.
pub const LINE_BYTES_MIN: u32 = 256;
/// The largest `limits.line_bytes`: every connection may hold a few lines in memory.
pub const LINE_BYTES_MAX: u32 = 1 << 20;
/// The longest cluster name, in bytes. The first line that a replica sends on every client connection contains the name.
pub const CLUSTER_NAME_BYTES_MAX: usize = 64;

/// The smallest `log.keep_entries`: a follower that is slightly behind must get entries, not a snapshot.
pub const KEEP_ENTRIES_MIN: u64 = 1_000;

/// The content of the config file. Durations are in milliseconds here; the methods return [`Duration`]s.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// The cluster's name, which clients are told when they connect: not empty, no `|`, no space, no control character.
    pub cluster: String,
    /// The replication mode.
    pub replication: Replication,
    /// The shared secret with which replicas authenticate each other. If it is empty, [`Config::read_secret`] reads it from a file.
    #[serde(skip_serializing)]
    pub secret: Secret,
    /// The file with the secret, or an empty path for none. [`Config::load`] resolves it against the config file's folder.
    pub secret_file: PathBuf,
    /// The secret, if this process has it from elsewhere. It is not a setting of the file.
    #[serde(skip)]
    pub supplied_secret: SuppliedSecret,
    /// Which connections between replicas are encrypted.
    pub peer_tls: PeerTls,
    /// All replicas, by id in ascending order. Never empty after [`Config::load`].
    pub replicas: Vec<ReplicaConfig>,
    /// The ids of replicas that lead only while no other one can.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub avoid_as_leader: Vec<u16>,
    /// The time between two heartbeats of the leader, in milliseconds.
    pub heartbeat_interval_ms: u32,
    /// The number of missed heartbeats after which a replica counts as down.
    pub max_missed_heartbeats: u32,
    /// The shortest time that a follower waits for the leader before it starts an election. It must exceed two
    /// heartbeat intervals.
    pub election_timeout_min_ms: u32,
    /// The longest time that a follower waits for the leader before it starts an election. It must be greater than
    /// `election_timeout_min_ms`.
    pub election_timeout_max_ms: u32,
    /// How long a request is held while there is no leader, counted from its arrival.
    pub request_timeout_ms: u32,
    /// The folder that contains each replica's data folder. [`Config::load`] resolves it against the config file's folder.
    pub data_dir: PathBuf,
    /// Limits for clients.
    pub limits: Limits,
    /// How much of the replicated log is kept.
    pub log: LogConfig,
    /// Rules for accounts.
    pub accounts: Accounts,
    /// The company login.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub login: Option<LoginConfig>,
    /// The certificate of `web_port`, `tls_port` and `irc_port`, and the authorities that clients trust.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls: Option<TlsConfig>,
    /// The settings of automatic certificates, which replicas use in place of the files in `tls`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acme: Option<AcmeConfig>,
    /// Who may use `web_port`, and how.
    pub web: WebConfig,
    /// The program that notifies people who are away.
    pub away: AwayConfig,
    /// Web Push to phones and closed tabs.
    pub push: PushConfig,
    /// On-call paging.
    pub oncall: OnCallConfig,
}

/// How the cluster replicates its log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Replication {
    /// Raft: a majority of the voters holds every acknowledged entry.
    #[default]
    Quorum,
    /// Every replica of the current view, the agreed set of running replicas, holds every acknowledged entry. This works down to the last
    /// replica, if crashes are the only faults.
    PrimaryBackup,
}

/// Which connections between replicas are encrypted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum PeerTls {
    /// Only connections from one host to another are encrypted.
    #[default]
    BetweenHosts,
    /// All connections are encrypted, even within a machine.
    Always,
}

/// The id, host and ports of one replica in the config file.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct ReplicaConfig {
    /// The replica's id: 1 to [`REPLICA_ID_MAX`], unique, and permanent.
    pub id: u16,
    /// The host name or IP address at which clients and other replicas reach this replica.
    #[serde(deserialize_with = "host_names::read_host")]
    pub host: String,
    /// The port for clients.
    pub port: u16,
    /// The port for connections from other replicas and from admin commands.
    pub internal_port: u16,
    /// The address on which to listen, if it is not `host`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bind: Option<IpAddr>,
    /// The port for browsers and HTTP, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web_port: Option<u16>,
    /// The URL at which browsers reach `web_port`, if it is not `host` and `web_port`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web_url: Option<String>,
    /// The address on which `web_port` listens, if it differs from that of the other ports. Only [`URL_VARIABLE`] sets it.
    #[serde(skip)]
    pub web_bind: Option<IpAddr>,
    /// The port for clients with TLS, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_port: Option<u16>,
    /// The port for IRC clients, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub irc_port: Option<u16>,
    /// The port for plain HTTP, if any. It answers the challenges of a certificate authority, and redirects browsers to HTTPS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http_port: Option<u16>,
}

/// Limits for clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// The maximum length of a request line in bytes, including its line feed: [`LINE_BYTES_MIN`] to [`LINE_BYTES_MAX`].
    pub line_bytes: u32,
    /// The maximum number of names in the reply to one `list` request.
    pub list: u32,
    /// The maximum number of concurrent client connections.
    pub connections: u32,
    /// The maximum number of concurrent client connections from one address; 0 means no limit.
    pub connections_per_address: u32,
    /// The maximum number of requests per second on one connection; 0 means no limit.
    pub requests_per_second: u32,
    /// The seconds of silence after which a connection that never logged in is closed; 0 means never.
    pub idle_seconds: u32,
    /// The maximum number of undelivered messages of an account; 0 means no limit.
    pub mailbox_messages: u64,
    /// The maximum total bytes of an account's undelivered texts, at least `line_bytes`; 0 means no limit.
    pub mailbox_bytes: u64,
    /// The maximum number of accounts; 0 means no limit.
    pub accounts: u64,
    /// The days after its delivery at which a message is removed; 0 means never.
    pub retention_days: u32,
    /// The maximum number of rooms that an account is in; 0 means no limit.
    pub rooms_per_account: u64,
    /// The maximum number of members of a room; 0 means no limit.
    pub room_members: u64,
    /// The maximum number of rooms; 0 means no limit.
    pub rooms: u64,
    /// The maximum size of one attached file in bytes; 0 disables files.
    pub file_bytes: u64,
    /// The maximum total size of all attached files in bytes; 0 means no limit.
    pub files_total: u64,
}

/// How much of the replicated log is kept. An entry is removed when it exceeds every limit that is set. By default none is set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct LogConfig {
    /// The number of newest entries to keep, at least [`KEEP_ENTRIES_MIN`]; 0: no such limit.
    pub keep_entries: u64,
    /// Keeps entries that were applied within this many days; 0: no such limit.
    pub keep_days: u32,
    /// The interval in days at which all replicas rewrite their files to purge deleted content; 0 means never.
    pub forget_days: u32,
    /// The folder for entries that are removed from the log, or an empty path for none. [`Config::load`] resolves it against the config
    /// file's folder.
    pub archive: PathBuf,
}

/// Rules for accounts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct Accounts {
    /// Who creates accounts. While it is not set, only connections that are not strangers' do: see [`crate::http::strangers`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signup: Option<Signup>,
    /// Refuse a `create` without a password, and a `login` to an account that has none.
    pub require_password: bool,
    /// Who can see the names of accounts, and which of them are online.
    pub names: Audience,
}

/// The settings of the external program that notifies people who are away of their unread messages.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct AwayConfig {
    /// The program to run, or an empty path for none. [`Config::load`] resolves it against the config file's folder.
    pub command: PathBuf,
    /// The program runs when a message has waited for this many minutes, and its recipient has neither read nor written anything for as
    /// long.
    pub after_minutes: u32,
}

impl Default for AwayConfig {
    fn default() -> Self {
        Self { command: PathBuf::new(), after_minutes: 10 }
    }
}

/// Who can see the names of accounts, and which of them are online.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Audience {
    /// Everybody who can reach a replica.
    #[default]
    Everyone,
    /// Only connections that have logged in.
    Members,
}

/// Who creates accounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Signup {
    /// Everybody who can reach a replica.
    Open,
    /// Only an operator, with `plainsong account`.
    Closed,
}

impl Default for Config {
    /// Returns the default of every setting, and no replicas.
    fn default() -> Self {
        Self {
            cluster: "plainsong".to_owned(),
            replication: Replication::default(),
            secret: Secret::default(),
            secret_file: PathBuf::new(),
            supplied_secret: SuppliedSecret::None,
            peer_tls: PeerTls::default(),
            replicas: Vec::new(),
            avoid_as_leader: Vec::new(),
            heartbeat_interval_ms: 50,
            max_missed_heartbeats: 5,
            election_timeout_min_ms: 250,
            election_timeout_max_ms: 500,
            request_timeout_ms: 3000,
            data_dir: PathBuf::from("data"),
            limits: Limits::default(),
            log: LogConfig::default(),
            accounts: Accounts::default(),
            login: None,
            tls: None,
            acme: None,
            web: WebConfig::default(),
            away: AwayConfig::default(),
            push: PushConfig::default(),
            oncall: OnCallConfig::default(),
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            line_bytes: 8192,
            list: 1000,
            connections: 20_000,
            connections_per_address: 0,
            requests_per_second: 0,
            idle_seconds: 600,
            mailbox_messages: 0,
            mailbox_bytes: 0,
            accounts: 0,
            retention_days: 0,
            rooms_per_account: 1000,
            room_members: 10_000,
            rooms: 0,
            file_bytes: 10 << 20,
            files_total: 10 << 30,
        }
    }
}

impl Limits {
    /// Returns how long a connection that never logged in may be silent, or `None` if there is no limit.
    #[must_use]
    pub fn idle(&self) -> Option<Duration> {
        (self.idle_seconds > 0).then(|| Duration::from_secs(self.idle_seconds.into()))
    }

    /// Returns the age at which messages expire, or `None` if they never do.
    #[must_use]
    pub fn retention(&self) -> Option<Duration> {
        (self.retention_days > 0).then(|| Duration::from_hours(24 * u64::from(self.retention_days)))
    }
}

impl Config {
    /// Reads and checks a config file. Relative paths in it are resolved against the file's folder. An empty `path` loads the built-in
    /// config. Some environment variables replace its settings.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let bytes = read(path)?;
        let bad = |problems| ConfigError::bad(path, problems);
        let (text, mut config) = Self::parse_unchecked(&bytes).map_err(bad)?;
        let environment = Environment::read()?;
        environment.apply(&mut config)?;
        if environment.hides_names(text) {
            config.accounts.names = Audience::Members;
        }
        let mut config = config.checked(text).map_err(bad)?;
        if is_built_in(path) {
            config.data_dir = built_in::data_dir()?;
        }
        let folder = path.parent().unwrap_or(Path::new(""));
        config.oncall.command_as_written.clone_from(&config.oncall.command);
        let mut violations = Vec::new();
        for (key, named) in config.paths_mut() {
            if pasted_secrets::SETTINGS.contains(&key) && pasted_secrets::may_be_secret(folder, named) {
                *named = pasted_secrets::PLACEHOLDER.into();
            }
            match paths::resolve(folder, named) {
                Ok(meant) => *named = meant,
                Err(advice) => violations.push(Violation::new(&[key], format!("`{key}` is {named:?}"), advice)),
            }
        }
        if !violations.is_empty() {
            return Err(bad(error::located(text, violations)));
        }
        config.oncall.load_watchdog_url();
        Ok(config)
    }

    /// All files and folders that the config names, with their keys.
    pub fn paths_mut(&mut self) -> impl Iterator<Item = (&'static str, &mut PathBuf)> {
        let others = [
            ("data_dir", &mut self.data_dir),
            ("log.archive", &mut self.log.archive),
            ("secret_file", &mut self.secret_file),
            ("away.command", &mut self.away.command),
            ("oncall.command", &mut self.oncall.command),
            ("oncall.watchdog_url_file", &mut self.oncall.watchdog_url_file),
        ];
        let tls = self
            .tls
            .iter_mut()
            .flat_map(|TlsConfig { cert, key, ca }| [("tls.cert", cert), ("tls.key", key), ("tls.ca", ca)]);
        let acme = self.acme.iter_mut().map(|acme| ("acme.account_key", &mut acme.account_key));
        let ntfy = self.oncall.ntfy.iter_mut().map(|ntfy| ("oncall.ntfy.token_file", &mut ntfy.token_file));
        let pushover =
            self.oncall.pushover.iter_mut().map(|pushover| ("oncall.pushover.token_file", &mut pushover.token_file));
        let login = self.login.iter_mut().map(|login| ("login.client_secret_file", &mut login.client_secret_file));
        tls.chain(acme)
            .chain(login)
            .chain(ntfy)
            .chain(pushover)
            .chain(others)
            .filter(|(_, path)| !path.as_os_str().is_empty())
    }

    /// The part of [`Config::load`] that does no I/O: returns a valid config, or all errors in the bytes of a file.
    pub fn parse(bytes: &[u8]) -> Result<Self, Vec<Problem>> {
        let (text, config) = Self::parse_unchecked(bytes)?;
        config.checked(text)
    }

    /// Returns the text of a file and its settings, which may still violate rules.
    fn parse_unchecked(bytes: &[u8]) -> Result<(&str, Self), Vec<Problem>> {
        let text = error::text(bytes).map_err(|problem| vec![problem])?;
        let config = serde_yaml::from_str(text).map_err(|error| vec![error::from_yaml(text, &error)])?;
        Ok((text, config))
    }

    /// Returns the config if it is valid, or else its problems with their places in `text`.
    fn checked(mut self, text: &str) -> Result<Self, Vec<Problem>> {
        let violations = check::violations(&self);
        if !violations.is_empty() {
            return Err(error::located(text, violations));
        }
        self.replicas.sort_by_key(|replica| replica.id);
        Ok(self)
    }

    /// Returns the replica with this id, if the config names it.
    #[must_use]
    pub fn replica(&self, id: u16) -> Option<&ReplicaConfig> {
        self.replicas.iter().find(|replica| replica.id == id)
    }

    /// Returns the folder with the log and the state of the replica `id`.
    #[must_use]
    pub fn replica_dir(&self, id: u16) -> PathBuf {
        self.data_dir.join(id.to_string())
    }

    /// Returns the file in which the replica `id` remembers the addresses of host names.
    #[must_use]
    pub fn addresses_file(&self, id: u16) -> PathBuf {
        self.replica_dir(id).join("addresses")
    }

    /// Returns the folder of the log archive of the replica `id`, or `None` if `log.archive` is not set.
    #[must_use]
    pub fn archive_dir(&self, id: u16) -> Option<PathBuf> {
        let archive = &self.log.archive;
        (!archive.as_os_str().is_empty()).then(|| archive.join(id.to_string()))
    }

    /// Returns the URL at which browsers reach a replica, without a path. `None` if the replica has no `web_port`.
    #[must_use]
    pub fn web_url(&self, replica: &ReplicaConfig) -> Option<String> {
        let scheme = if self.has_tls() { "https" } else { "http" };
        let port = replica.web_port?;
        let usual = || format!("{scheme}://{}", replica.address(port));
        Some(replica.web_url.as_ref().map_or_else(usual, |url| url.trim_end_matches('/').to_owned()))
    }

    /// How often the leader sends heartbeats.
    #[must_use]
    pub fn heartbeat_interval(&self) -> Duration {
        Duration::from_millis(self.heartbeat_interval_ms.into())
    }

    /// How long a replica may be silent before it counts as down.
    #[must_use]
    pub fn silence_max(&self) -> Duration {
        self.heartbeat_interval() * self.max_missed_heartbeats
    }

    /// The shortest time without a leader before a follower campaigns.
    #[must_use]
    pub fn election_timeout_min(&self) -> Duration {
        Duration::from_millis(self.election_timeout_min_ms.into())
    }

    /// The longest time without a leader before a follower campaigns.
    #[must_use]
    pub fn election_timeout_max(&self) -> Duration {
        Duration::from_millis(self.election_timeout_max_ms.into())
    }

    /// How long a request is held while there is no leader.
    #[must_use]
    pub fn request_timeout(&self) -> Duration {
        Duration::from_millis(self.request_timeout_ms.into())
    }
}

impl ReplicaConfig {
    /// The address for clients, as `host:port`.
    #[must_use]
    pub fn client_address(&self) -> String {
        self.address(self.port)
    }

    /// Returns the address at which other replicas reach this one, as `host:port`.
    #[must_use]
    pub fn internal_address(&self) -> String {
        self.address(self.internal_port)
    }

    /// The address for clients with TLS, as `host:port`.
    #[must_use]
    pub fn tls_address(&self) -> Option<String> {
        self.tls_port.map(|port| self.address(port))
    }

    /// Returns `host:port` for one of the replica's ports.
    pub fn address(&self, port: u16) -> String {
        host_port(&self.host, port)
    }

    /// Returns all ports of the replica, each with the name of its config key.
    pub fn ports(&self) -> impl Iterator<Item = (&'static str, u16)> {
        let optional = [
            ("web_port", self.web_port),
            ("tls_port", self.tls_port),
            ("irc_port", self.irc_port),
            ("http_port", self.http_port),
        ];
        let optional = optional.into_iter().filter_map(|(key, port)| Some((key, port?)));
        [("port", self.port), ("internal_port", self.internal_port)].into_iter().chain(optional)
    }

    /// If other machines can reach this replica, returns the config key that makes it reachable (`host` or `bind`), and
    /// its value. Returns `None` if only this machine can.
    ///
    /// All ports listen on `bind` where it is set. A host name other than `localhost` may resolve to any address.
    pub fn exposed(&self) -> Option<(&'static str, String)> {
        match self.bind {
            _ if self.has_public_host() => Some(("host", self.host.clone())),
            Some(ip) if !is_loopback(ip) => Some(("bind", ip.to_string())),
            _ => None,
        }
    }

    /// Whether `host` is neither `localhost` nor a loopback address.
    fn has_public_host(&self) -> bool {
        !self.host.eq_ignore_ascii_case("localhost") && !self.host.parse().is_ok_and(is_loopback)
    }
}

fn read(path: &Path) -> Result<Vec<u8>, ConfigError> {
    if is_built_in(path) {
        return Ok(built_in::TEXT.into());
    }
    fs::read(path).map(utf8).map_err(|cause| match cause.kind() {
        io::ErrorKind::NotFound => ConfigError::Missing { path: path.to_owned() },
        _ => ConfigError::Unreadable { path: path.to_owned(), cause },
    })
}

fn is_loopback(ip: IpAddr) -> bool {
    ip.to_canonical().is_loopback()
}

/// Formats `host:port`, with brackets around an IPv6 address, which has colons of its own.
fn host_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shipped_file_has_the_default_values() {
        let shipped = Config::parse(built_in::TEXT.as_bytes()).expect("the shipped config.yaml is sound");
        let replicas = (1..=5)
            .map(|id| ReplicaConfig {
                id,
                host: "127.0.0.1".to_owned(),
                port: 5000 + id,
                internal_port: 7000 + id,
                bind: None,
                web_port: Some(8000 + id),
                web_url: None,
                web_bind: None,
                tls_port: None,
                irc_port: None,
                http_port: None,
            })
            .collect();
        assert_eq!(shipped, Config { replicas, ..Config::default() });
    }

    #[test]
    fn replicas_are_sorted_by_id_and_other_settings_have_defaults() {
        let text = "replicas:\n- {id: 9, host: a, port: 1, internal_port: 2}\n- {id: 2, host: b, port: 1, internal_port: 2}\n\
                    secret: long-enough-to-be-one\n";
        let config = Config::parse(text.as_bytes()).expect("sound");
        assert_eq!(config.replicas.iter().map(|replica| replica.id).collect::<Vec<_>>(), [2, 9]);
        assert_eq!(config.limits, Limits::default());
        assert_eq!(config.silence_max(), Duration::from_millis(250));
    }

    #[test]
    fn only_a_relative_data_dir_is_resolved_against_the_config_file() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("c.yaml");
        let replicas = "replicas: [{id: 1, host: localhost, port: 1, internal_port: 2}]\n";
        fs::write(&file, format!("{replicas}data_dir: here/d\n")).expect("written");
        let config = Config::load(&file).expect("sound");
        assert_eq!(config.replica_dir(1), folder.path().join("here/d/1"));
        fs::write(&file, format!("{replicas}data_dir: /d\n")).expect("written");
        assert_eq!(Config::load(&file).expect("sound").data_dir, Path::new("/d"));
        assert_eq!(Config::load(&file).expect("sound").archive_dir(1), None);
        fs::write(&file, format!("{replicas}log: {{keep_days: 1, archive: old}}\n")).expect("written");
        assert_eq!(Config::load(&file).expect("sound").archive_dir(1), Some(folder.path().join("old/1")));
    }

    #[test]
    fn a_byte_order_mark_is_ignored() {
        let text = "\u{feff}replicas: [{id: 1, host: localhost, port: 1, internal_port: 2}]\ndata_dir: d\n";
        assert_eq!(Config::parse(text.as_bytes()).expect("sound").data_dir, Path::new("d"));
        let problems = Config::parse("\u{feff}replicsa: []".as_bytes()).expect_err("misspelt");
        assert_eq!((problems[0].line, problems[0].column), (1, 1));
    }

    #[test]
    fn an_ipv6_host_is_bracketed() {
        assert_eq!(host_port("::1", 5001), "[::1]:5001");
        assert_eq!(host_port("chat.example", 5001), "chat.example:5001");
    }
}
