//! Converts the config into the settings of the parts. Pure.

use std::time::Duration;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use plainsong_consensus::{Address, ExtraAddresses, Index, Mode, ReplicaId};
use plainsong_replica::machine::body::mode_name;
use plainsong_replica::replica::maintenance::log_retention::{CUT_MARGIN, LogRetentionLimits};
use plainsong_replica::wire::operator::Addresses;

use crate::actors::web::WebSettings;
use crate::config::{Config, LogConfig, ReplicaConfig, Replication};
use crate::http::challenge::PlainHttp;

const SECONDS_A_DAY: u64 = 24 * 60 * 60;
/// The log is compacted when it exceeds its limit by one `STEPS`th of that limit.
const STEPS: u64 = 4;
/// The minimum time between two compactions. Without it, a small `log.keep_entries` under heavy load costs a fifth of the throughput.
const STEP_INTERVAL: Duration = Duration::from_secs(10);

/// Returns the addresses of all replicas in the config.
pub(super) fn addresses(config: &Config) -> Addresses {
    Addresses {
        cluster: None,
        at: Index(0),
        addresses: config.replicas.iter().map(|replica| address(config, replica)).collect(),
    }
}

pub(super) fn address(config: &Config, replica: &ReplicaConfig) -> Address {
    let extra_addresses = ExtraAddresses { web: config.web_url(replica), tls: replica.tls_address() };
    Address {
        extra_addresses,
        ..Address::new(ReplicaId(replica.id), replica.client_address(), replica.internal_address())
    }
}

/// Returns the settings of a replica's `http_port`. `thumbprint` is that of the ACME account key, if there is one.
pub(super) fn plain_http(config: &Config, replica: &ReplicaConfig, thumbprint: Option<String>) -> PlainHttp {
    let sites = config.web_url(replica).into_iter().chain(config.web.origins.iter().cloned());
    PlainHttp { thumbprint, sites: sites.filter(|site| site.starts_with("https://")).collect() }
}

pub(super) fn web_settings(config: &Config, me: ReplicaId) -> WebSettings {
    WebSettings {
        me,
        ports: config.replicas.iter().filter_map(|replica| replica.web_port).collect(),
        origins: config.web.origins.clone(),
        common_url: config.common_web_url(),
        login_name: config.login.as_ref().map(|login| utf8_percent_encode(&login.name, NON_ALPHANUMERIC).to_string()),
        is_signup_closed: config.is_signup_closed(),
        is_public: config.replica(me.0).is_some_and(|replica| config.public_site(replica).is_some()),
        proxies: config.web.networks(),
        readers: config.web.readers(),
        file_bytes: config.limits.file_bytes,
        files_total: config.limits.files_total,
        data: config.replica_dir(me.0),
        own: config.replica(me.0).and_then(|replica| Some(replica.address(replica.web_port?))).unwrap_or_default(),
    }
}

/// Returns a digest of the addresses and the mode: a cluster is founded only by replicas that agree on both.
pub(super) fn config_digest(config: &Config) -> u64 {
    let mut lines: Vec<String> =
        config.replicas.iter().map(|r| format!("{}|{}|{}|{}", r.id, r.host, r.port, r.internal_port)).collect();
    lines.sort_unstable();
    lines.push(mode_name(mode(config)).to_owned());
    xxhash_rust::xxh3::xxh3_64(lines.join("\n").as_bytes())
}

/// The mode of a cluster that is founded with this config.
pub(super) fn mode(config: &Config) -> Mode {
    match config.replication {
        Replication::Quorum => Mode::Quorum,
        Replication::PrimaryBackup => Mode::PrimaryBackup,
    }
}

/// Returns the configured limits that the leader writes into log entries, so that all replicas apply the same ones.
pub(super) fn quota(config: &Config) -> chat::Quota {
    let Config { limits, oncall, .. } = config;
    chat::Quota {
        mailbox_messages: unless_zero(limits.mailbox_messages),
        mailbox_bytes: unless_zero(limits.mailbox_bytes),
        accounts: if config.is_signup_closed() { Some(0) } else { unless_zero(limits.accounts) },
        invited_accounts: unless_zero(limits.accounts),
        retention: unless_zero(u64::from(limits.retention_days) * SECONDS_A_DAY),
        account_rooms: unless_zero(limits.rooms_per_account),
        room_members: unless_zero(limits.room_members),
        rooms: unless_zero(limits.rooms),
        paging_min_seconds: Some(oncall.min_seconds),
    }
}

pub(super) fn avoided(config: &Config) -> Vec<ReplicaId> {
    config.avoid_as_leader.iter().copied().map(ReplicaId).collect()
}

/// Returns how long an account must be away before `away.command` runs for it, or `None` if no command is set.
pub(super) fn away(config: &Config) -> Option<Duration> {
    let is_wanted = !config.away.command.as_os_str().is_empty();
    is_wanted.then(|| Duration::from_secs(u64::from(config.away.after_minutes) * 60))
}

/// Returns `push.after_seconds` as a duration, or `None` if Web Push is disabled.
pub(super) fn push(config: &Config) -> Option<Duration> {
    (!config.push.hosts.is_empty()).then(|| Duration::from_secs(config.push.after_seconds.into()))
}

pub(super) fn push_hosts(config: &Config) -> chat::PushHosts {
    chat::PushHosts::new(&config.push.hosts).expect("the config was checked")
}

/// Returns the limits on how much of its log a replica keeps.
pub(super) fn keep(log: &LogConfig) -> LogRetentionLimits {
    let entries = unless_zero(log.keep_entries);
    let time = unless_zero(u64::from(log.keep_days) * SECONDS_A_DAY);
    let archives = !log.archive.as_os_str().is_empty();
    let step = match (archives, entries) {
        // Files with a few entries each would be many.
        (true, _) => entries.unwrap_or(u64::MAX),
        // An operator who keeps few entries expects the others to be removed.
        (false, Some(entries)) => entries / STEPS,
        (false, None) => 1,
    };
    let step = step.min(plainsong_storage::ARCHIVE_ENTRIES);
    LogRetentionLimits { entries, time: time.map(Duration::from_secs), step, pause: STEP_INTERVAL, margin: CUT_MARGIN }
}

/// Returns the interval at which the leader appends a `forget` entry, or `None` if `log.forget_days` is 0.
pub(super) fn forget_interval(log: &LogConfig) -> Option<Duration> {
    unless_zero(u64::from(log.forget_days) * SECONDS_A_DAY).map(Duration::from_secs)
}

/// Converts a limit from the config, where 0 means no limit, to an `Option`.
fn unless_zero(number: u64) -> Option<u64> {
    (number > 0).then_some(number)
}
