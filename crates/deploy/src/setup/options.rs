//! The options that `plainsong setup`, `apply` and `host` share, and the config that they read.

use std::fs;
use std::path::Path;
use std::time::Duration;

use clap::Args;
use plainsong_command::{Exit, Failure, seconds};
use plainsong_server::config::{Config, PACKAGED_FILE};

use super::bundle::{CONFIG_FILE, is_packaged_default};

/// The options of `plainsong apply` and `plainsong host`.
#[derive(Clone, Debug, Args)]
pub struct RolloutArgs {
    /// The prefix that runs a command as root on another host; {host} stands for its name. It is remembered [default: the last one, or
    /// else ssh {host}]
    #[arg(long, value_name = "COMMAND")]
    pub via: Option<String>,
    /// Check the config and the hosts, and show what would change, but change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Also undo changes on the hosts that this copy of the config has never seen
    #[arg(long)]
    pub force: bool,
    /// Start an empty cluster, although one has run with this config or on these hosts
    #[arg(long)]
    pub new_cluster: bool,
    /// Whether `--restore` is given.
    #[arg(skip)]
    pub(crate) is_restore: bool,
    /// Whether that backup is on a host by now, so that the replicas only have to be started.
    #[arg(skip)]
    pub(crate) is_restored: bool,
    /// Whether `--recover` has just made a new cluster.
    #[arg(skip)]
    pub(crate) is_recovered: bool,
    #[command(flatten)]
    pub(crate) services: ServiceArgs,
    /// Leave out the hosts of these replicas, because they are down. No replica is restarted then
    #[arg(long, value_name = "ID,…", value_delimiter = ',')]
    pub skip: Vec<u16>,
    /// How long to wait for a DNS record, for the replicas to vote, and for progress after a restart
    #[arg(long, value_name = "SECONDS", default_value = "120", value_parser = seconds)]
    pub timeout: Duration,
    /// How long to watch the cluster between two restarts
    #[arg(long, value_name = "SECONDS", default_value = "5", value_parser = seconds)]
    pub pause: Duration,
    /// Do not ask for confirmation, as when the cluster is too small to keep serving during a restart
    #[arg(short, long)]
    pub yes: bool,
}

/// The options for the services that run beside a replica.
#[derive(Clone, Debug, Args)]
pub struct ServiceArgs {
    /// Do not load firewall.nft, because another firewall closes `port` and `internal_port`
    #[arg(long)]
    pub no_firewall: bool,
    /// Take a daily backup in /var/backups/plainsong, and keep this many; 0 turns that off. The choice is stored next to the config, and
    /// applies to every host that is set up from then on
    #[arg(long, value_name = "COUNT")]
    pub backups: Option<u16>,
}

/// Loads the config that `--config` names. Otherwise it is the one in /etc/plainsong, unless this user has no cluster there, and the
/// current directory has a config.
pub(super) fn load_cluster(named: Option<&Path>) -> Result<(&Path, Config), Failure> {
    let is_installed = || fs::read(PACKAGED_FILE).is_ok_and(|text| !is_packaged_default(&text));
    let here = Path::new(CONFIG_FILE);
    let file = named.unwrap_or_else(|| if here.exists() && !is_installed() { here } else { Path::new(PACKAGED_FILE) });
    let config = file.try_exists().unwrap_or(true).then(|| Config::load(file)).transpose()?;
    let Some(config) = config.filter(|config| config.replicas.iter().any(|replica| replica.exposed().is_some())) else {
        let next = "go to the directory that has it, or write one with `plainsong init`";
        return Err(Failure::new(
            Exit::Config,
            format!("{} is not the config of a cluster of hosts: {next}", file.display()),
        ));
    };
    Ok((file, config))
}
