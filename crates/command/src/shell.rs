//! Runs commands as root on the host of a replica: directly on this machine, and through a prefix such as `ssh` on the others.

pub mod template;

use std::process::{Command, Stdio};

use plainsong_client::Resolver;
use plainsong_server::config::{Config, ReplicaConfig, is_local};

use crate::shell::template::{ReplicaLocation, has_placeholder};
use crate::{Exit, Failure};

/// The default of `--via`. Without these options, `ssh` waits for minutes for a host that is down.
pub const SSH: &str = "ssh -oConnectTimeout=15 -oServerAliveInterval=15 {host}";

/// The way to one host. It holds the prefix of each command, or `None` for this machine.
#[derive(Clone, Debug)]
pub struct Shell(Option<String>);

impl Shell {
    /// The shell of this machine.
    pub const LOCAL: Self = Self(None);

    /// Returns the shell for one of several hosts. `via` is used unless the replica runs on this machine.
    pub fn find(config: &Config, place: &ReplicaLocation, via: Option<&str>) -> Result<Self, Failure> {
        check_via(via)?;
        if local_replicas(config).iter().any(|replica| u64::from(replica.id) == place.id) {
            return Ok(Self::LOCAL);
        }
        Self::remote(place, via.unwrap_or(SSH))
    }

    /// Reaches a host through the prefix `via`.
    pub fn remote(place: &ReplicaLocation, via: &str) -> Result<Self, Failure> {
        if !place.is_shell_safe() {
            let why = format!("the `host` of replica {} is not safe in a shell command", place.id);
            return Err(Failure::new(Exit::Config, why));
        }
        if let Some(flag) = via.split_whitespace().find(|word| ["-t", "-tt", "-it", "-ti"].contains(word)) {
            let why = format!(
                "remove {flag} from --via: a terminal would show the secrets that are sent, so `sudo` must work without a password"
            );
            return Err(Failure::new(Exit::Usage, why));
        }
        Ok(Self(Some(place.fill_in(via))))
    }

    /// Returns whether commands run on this machine.
    pub fn is_local(&self) -> bool {
        self.0.is_none()
    }

    /// Returns the line for `sh` that runs `words` on the host. They must need no quoting, because `ssh` removes a level of it.
    pub fn line(&self, words: &str) -> String {
        self.0.as_ref().map_or_else(|| words.to_owned(), |prefix| format!("{prefix} {words}"))
    }

    /// Prepares that line. It keeps the terminal, so `ssh` can ask about a host key.
    pub fn command(&self, words: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", &self.line(words)]).stdin(Stdio::null()).stderr(Stdio::inherit());
        command
    }
}

/// Fails unless `via` can serve for several hosts.
pub fn check_via(via: Option<&str>) -> Result<(), Failure> {
    if via.is_some_and(|via| !has_placeholder(via)) {
        let why = "--via would run the same command for all replicas: include {id} or {host} in it";
        return Err(Failure::new(Exit::Usage, why));
    }
    Ok(())
}

/// Returns the replicas of this machine. Data counts only if no address matches, as behind a NAT, because it may be left over.
fn local_replicas(config: &Config) -> Vec<&ReplicaConfig> {
    let has_local_address = |replica: &&ReplicaConfig| {
        Resolver::global().addresses_blocking(&replica.client_address()).unwrap_or_default().into_iter().any(is_local)
    };
    let by_address: Vec<_> = config.replicas.iter().filter(has_local_address).collect();
    if !by_address.is_empty() {
        return by_address;
    }
    config.replicas.iter().filter(|replica| config.replica_dir(replica.id).exists()).collect()
}
