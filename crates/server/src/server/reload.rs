//! Applies changed `limits` of the config file while the replica runs: for new connections, at SIGHUP.
//!
//! The limits of accounts and mailboxes need a restart, because the leader stamps them on entries, and open sessions use them to
//! predict refusals.

use std::cell::{Cell, RefCell};
use std::num::NonZeroU32;
use std::path::Path;
use std::sync::Arc;

use plainsong_replica::replica::cluster::health::{CONFIG_DETAIL, SIGNUP_DETAIL};
use plainsong_replica::replica::events::Event;
use plainsong_replica::session::{HostSetup, SessionConfig};
use tokio::sync::watch;

use crate::actors::clients::client_listener::ConnectionSettings;
use crate::actors::clients::connection_limits::ConnectionLimit;
use crate::config::{Config, Limits, Signup, split_digest};
use crate::descriptors;

fn connection_settings(session: SessionConfig, limits: &Limits, config: &Config) -> ConnectionSettings {
    ConnectionSettings {
        session: Arc::new(SessionConfig {
            line_bytes: limits.line_bytes as usize,
            list: limits.list as usize,
            requests_per_second: NonZeroU32::new(limits.requests_per_second),
            idle: limits.idle(),
            ..session
        }),
        connection_limit: ConnectionLimit {
            all: descriptors::make_room(limits.connections, config) as usize,
            per_address: NonZeroU32::new(limits.connections_per_address),
        },
    }
}

/// The config file that a replica was started with, and the limits that were last loaded from it.
pub(super) struct ConfigFile<'a> {
    pub path: &'a Path,
    pub host_setup: Arc<HostSetup>,
    started_with: &'a Config,
    /// The limits that were applied last. They stay when the replica restarts within its process.
    limits: Cell<Limits>,
    /// The digest of the last config that took effect completely.
    digest: RefCell<String>,
}

impl<'a> ConfigFile<'a> {
    pub(super) fn new(path: &'a Path, started_with: &'a Config, host_setup: HostSetup) -> Self {
        Self {
            path,
            host_setup: Arc::new(host_setup),
            started_with,
            limits: Cell::new(started_with.limits),
            digest: RefCell::new(started_with.digest(path)),
        }
    }

    /// Returns the event that makes `status` show which settings are in force.
    pub(super) fn status_detail(&self) -> Event {
        Event::HostDetail(CONFIG_DETAIL, Some(split_digest(&self.digest.borrow()).0.to_owned()))
    }

    /// Returns the event that makes `status` show `accounts.signup`, which only a restart changes.
    pub(super) fn signup_detail(&self) -> Event {
        let value = match self.started_with.accounts.signup {
            Some(Signup::Open) => "open",
            Some(Signup::Closed) => "closed",
            None => "unset",
        };
        Event::HostDetail(SIGNUP_DETAIL, Some(value.to_owned()))
    }

    /// Returns the limits for new connections, with `session` as the base of their settings.
    pub(super) fn connection_settings(&self, session: SessionConfig) -> ConnectionSettings {
        connection_settings(session, &self.limits.get(), self.started_with)
    }

    /// Reads the file again, and publishes the limits for new connections. An invalid file changes nothing.
    pub(super) fn reload(&self, settings_sender: &watch::Sender<ConnectionSettings>) {
        let read = match Config::load(self.path) {
            Ok(read) => read,
            Err(error) => {
                log::warn!("SIGHUP: the old limits stay in force, because the config cannot be used: {error}");
                return;
            }
        };
        let before = self.limits.replace(read.limits);
        let session = SessionConfig::clone(&settings_sender.borrow().session);
        settings_sender.send_replace(self.connection_settings(session));
        let new_values = changed_limits(&before, &read.limits).filter(|(name, _)| RELOADABLE_SETTINGS.contains(name));
        let new_values: Vec<String> = new_values.map(|(name, value)| format!("{name}: {value}")).collect();
        match &new_values[..] {
            [] => log::info!("SIGHUP: the limits of new connections are as before"),
            new_values => log::info!("SIGHUP: new connections have {}", new_values.join(", ")),
        }
        let waiting = needs_restart(self.started_with, &read);
        if waiting.is_empty() {
            self.digest.replace(read.digest(self.path));
        } else {
            log::warn!("SIGHUP: these changes in the config need a restart: {}", waiting.join(", "));
        }
    }
}

/// The settings that a reload applies without a restart, through [`connection_settings`].
const RELOADABLE_SETTINGS: [&str; 6] = [
    "limits.line_bytes",
    "limits.list",
    "limits.connections",
    "limits.connections_per_address",
    "limits.requests_per_second",
    "limits.idle_seconds",
];

/// The fields that differ, with their new values. All fields have to be named, so that none is forgotten.
macro_rules! changes {
    ($prefix:literal, $of:ident { $($field:ident),* $(,)? }, $old:expr, $new:expr) => {{
        let $of { $($field),* } = $old;
let new = $new;
        let all = [$((concat!($prefix, stringify!($field)), *$field != new.$field, format!("{:?}", new.$field))),*];
        all.into_iter().filter(|(_, is_changed, _)| *is_changed).map(|(name, _, value)| (name, value))
    }};
}

fn changed_limits(old: &Limits, new: &Limits) -> impl Iterator<Item = (&'static str, String)> {
    changes!(
        "limits.",
        Limits {
            line_bytes,
            list,
            connections,
            connections_per_address,
            requests_per_second,
            idle_seconds,
            mailbox_messages,
            mailbox_bytes,
            accounts,
            retention_days,
            rooms_per_account,
            room_members,
            rooms,
            file_bytes,
            files_total,
        },
        old,
        new
    )
}

/// Returns the names of the settings that differ between the `running` config and the one just `read`, and need a restart.
fn needs_restart(running: &Config, read: &Config) -> Vec<&'static str> {
    let settings = changes!(
        "",
        Config {
            cluster,
            replication,
            secret,
            secret_file,
            supplied_secret,
            peer_tls,
            replicas,
            avoid_as_leader,
            heartbeat_interval_ms,
            max_missed_heartbeats,
            election_timeout_min_ms,
            election_timeout_max_ms,
            request_timeout_ms,
            data_dir,
            limits,
            log,
            accounts,
            tls,
            login,
            acme,
            web,
            away,
            push,
            oncall,
        },
        running,
        read
    );
    let all = settings.chain(changed_limits(&running.limits, &read.limits)).map(|(name, _)| name);
    // `--data` may have replaced the file's folder, and `supplied_secret` is not in the file.
    all.filter(|name| !["limits", "data_dir", "supplied_secret"].contains(name) && !RELOADABLE_SETTINGS.contains(name))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_that_need_a_restart_are_named() {
        let running = Config::default();
        let changed = |change: fn(&mut Config)| {
            let mut read = running.clone();
            change(&mut read);
            needs_restart(&running, &read)
        };
        assert!(changed(|read| read.limits.connections = 7).is_empty());
        assert!(changed(|read| read.data_dir = "elsewhere".into()).is_empty(), "`--data` was given");
        assert_eq!(changed(|read| read.limits.accounts = 7), ["limits.accounts"]);
        assert_eq!(changed(|read| read.accounts.require_password = true), ["accounts"]);
        assert_eq!(changed(|read| read.oncall.min_seconds = 1), ["oncall"]);
        assert_eq!(changed(|read| read.secret = "another".into()), ["secret"]);
    }
}
