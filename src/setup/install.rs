//! `plainsong setup`: installs the cluster's files on one host, loads its firewall rules, and starts its replica as a service.
//!
//! For another host, it runs itself there through a shell command such as `ssh`, and passes the files on standard input. So no secret is
//! ever an argument or a temporary file.

use std::io::{self, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use chat::comma_separated;
use clap::Args;
use plainsong_server::config::{Config, PACKAGED_FILE, ReplicaConfig, without_padding};

use super::FIREWALL_FILE;
use super::bundle::{Bundle, CONFIG_FILE};
use crate::operator::upgrade::command::ReplicaLocation;
use crate::terminal::output;
use crate::{Exit, Failure, check_config};

pub(crate) const HELP: &str = "\
The command copies the config to /etc/plainsong on the host, together with the secret, keys, certificates and firewall.nft that are in the \
same directory. It checks the config there, and enables and starts the services plainsong-firewall and plainsong@ID. The package must be \
installed on that host, and the command must run as root there.

Run it again to copy a changed config. A replica that is running is not restarted; `plainsong upgrade` restarts them one at a time.

Examples:
  plainsong setup -i 1
  plainsong setup -i 2 --via 'ssh {host}'
  plainsong setup -i 3 --via 'ssh admin@{host} sudo'";

/// The service that loads the firewall rules, now and at each boot.
const FIREWALL_UNIT: &str = "plainsong-firewall";

/// The arguments of `plainsong setup`.
#[derive(Debug, Args)]
pub struct SetupArgs {
    /// The id of the replica whose host is set up
    #[arg(short, long, value_name = "ID")]
    pub id: u16,
    /// The prefix that runs a command as root on that host; {host} stands for its name [default: set up this machine]
    #[arg(long, value_name = "COMMAND")]
    pub via: Option<String>,
    /// Do not load firewall.nft, because another firewall closes `port` and `internal_port`
    #[arg(long)]
    pub no_firewall: bool,
    /// Read the files from standard input. --via sets this on the other host
    #[arg(long, hide = true, conflicts_with = "via")]
    pub from_stdin: bool,
}

/// Runs `plainsong setup`: installs the cluster's files on one host, loads its firewall rules, and starts its replica
/// as a service. `named` is the value of `--config`; the default is the file that `plainsong init` writes.
pub fn run(args: &SetupArgs, named: Option<&Path>) -> Result<(), Failure> {
    if args.from_stdin {
        return install(args, &Bundle::from_json(io::stdin().lock())?);
    }
    let file = named.unwrap_or(Path::new(PACKAGED_FILE));
    let config = file.try_exists().unwrap_or(true).then(|| Config::load(file)).transpose()?;
    let Some(config) = config.filter(|config| config.replicas.iter().any(|replica| replica.exposed().is_some())) else {
        let why =
            format!("{} is not the config of a cluster of hosts: write one with `plainsong init`", file.display());
        return Err(Failure::new(Exit::Config, why));
    };
    let replica = find_replica(&config, args.id)?;
    let bundle = Bundle::collect(file, &config, replica)?;
    match &args.via {
        Some(via) => send(args, via, replica, &bundle),
        None => install(args, &bundle),
    }
}

fn find_replica(config: &Config, id: u16) -> Result<&ReplicaConfig, Failure> {
    config.replica(id).ok_or_else(|| {
        let known = comma_separated(config.replicas.iter().map(|replica| replica.id));
        Failure::new(Exit::Usage, format!("the config has no replica {id}; it has {known}"))
    })
}

/// Runs `plainsong setup` on the replica's host. The command keeps the terminal, so `ssh` can ask about a host key or for a password.
fn send(args: &SetupArgs, via: &str, replica: &ReplicaConfig, bundle: &Bundle) -> Result<(), Failure> {
    let place = ReplicaLocation { id: replica.id.into(), address: replica.client_address() };
    if !place.is_shell_safe() {
        return Err(Failure::new(
            Exit::Config,
            format!("the `host` of replica {} is not safe in a shell command", args.id),
        ));
    }
    if let Some(flag) = via.split_whitespace().find(|word| ["-t", "-tt", "-it", "-ti"].contains(word)) {
        let why = format!(
            "remove {flag} from --via: a terminal would show the secrets that are sent, so `sudo` must work without a password"
        );
        return Err(Failure::new(Exit::Usage, why));
    }
    let option = if args.no_firewall { " --no-firewall" } else { "" };
    let prefix = place.fill_in(via);
    let command = format!("{prefix} plainsong setup -i {}{option} --from-stdin", args.id);
    let mut child = Command::new("sh").args(["-c", &command]).stdin(Stdio::piped()).spawn()?;
    // If the command has ended without reading, its exit code says more than the broken pipe.
    let sent = child.stdin.take().expect("it is a pipe").write_all(&bundle.to_json());
    let advice = match child.wait()?.code() {
        Some(0) => return Ok(sent?),
        Some(127) => "install the package there first".to_owned(),
        _ => format!("correct what it has printed, or check that `{prefix} true` works"),
    };
    Err(Failure::new(Exit::Failed, format!("{} is not set up: {advice}", replica.host)))
}

/// Sets up this machine.
fn install(args: &SetupArgs, bundle: &Bundle) -> Result<(), Failure> {
    if !rustix::process::geteuid().is_root() {
        return Err(Failure::new(Exit::Failed, "only root can set up a host: use `sudo`, also at the end of --via"));
    }
    let file = Path::new(PACKAGED_FILE);
    let config = Config::parse(bundle.get(CONFIG_FILE).unwrap_or_default().as_bytes()).map_err(|problems| {
        Failure::new(Exit::Config, format!("{}: install the same release on all hosts", problems[0].what))
    })?;
    let replica = find_replica(&config, args.id)?;
    check_host(&config, replica)?;
    check_no_other_cluster(file, &config, bundle)?;
    let changed = bundle.write(file)?;
    for warning in check_config::warnings(file, &Config::load(file)?)? {
        output::print_stderr(&format!("warning: {warning}"));
    }
    if !args.no_firewall && bundle.get(FIREWALL_FILE).is_some() {
        let advice = "install the package nftables, or add --no-firewall if another firewall closes the ports";
        systemctl(&["enable", FIREWALL_UNIT], advice)?;
        systemctl(&["restart", FIREWALL_UNIT], advice)?;
    }
    let unit = format!("plainsong@{}", args.id);
    let was_running = config.replica_dir(args.id).exists() && is_active(&unit);
    systemctl(&["enable", "--now", &unit], &format!("`journalctl -u {unit}` says why"))?;
    let ReplicaConfig { id, host, .. } = replica;
    if was_running && changed.iter().any(|name| name == CONFIG_FILE) {
        return Ok(output::print(&format!(
            "{host}: replica {id} keeps running, and uses the new config after its restart\n"
        ))?);
    }
    Ok(output::print(&format!("{host}: replica {id} is running\n"))?)
}

/// Fails if this machine is evidently the host of another replica, as after a mistake in `-i` or `--via`.
fn check_host(config: &Config, replica: &ReplicaConfig) -> Result<(), Failure> {
    let here: Vec<_> = config.replicas.iter().filter(|other| config.runs_here(other)).collect();
    match here.first() {
        Some(other) if here.iter().all(|other| other.host != replica.host) => {
            let why = format!(
                "this machine is {}, the host of replica {}: to set up {}, add --via 'ssh {{host}}'",
                other.host, other.id, replica.host
            );
            Err(Failure::new(Exit::Usage, why))
        }
        _ => Ok(()),
    }
}

/// Fails if a replica has run on this machine with another cluster name or secret. Overwriting them would lock it out of its cluster.
fn check_no_other_cluster(file: &Path, new: &Config, bundle: &Bundle) -> Result<(), Failure> {
    let Ok(old) = Config::load(file) else { return Ok(()) };
    let Some(dir) = old.replicas.iter().map(|replica| old.replica_dir(replica.id)).find(|dir| dir.exists()) else {
        return Ok(());
    };
    let new_secret = new.secret_file.file_name().and_then(|name| bundle.get(name.to_str()?));
    let has_other_secret =
        old.read_secret().ok().zip(new_secret).is_some_and(|(old, new)| without_padding(&old) != without_padding(new));
    if old.cluster == new.cluster && !has_other_secret {
        return Ok(());
    }
    let dir = dir.display();
    let why = if old.cluster == new.cluster {
        format!(
            "{dir} has the data of a cluster with another secret, so nothing was changed\nto change the cluster's secret, stop all \
             replicas, and copy the new one to {} on every host\nif that data is from an earlier cluster, stop its replica, and move \
             the directory aside",
            old.secret_file.display()
        )
    } else {
        format!(
            "{dir} has the data of another cluster ({}), so nothing was changed: stop its replica, and move that directory aside",
            old.cluster
        )
    };
    Err(Failure::new(Exit::Failed, why))
}

fn is_active(unit: &str) -> bool {
    Command::new("systemctl")
        .args(["is-active", "--quiet", unit])
        .stdin(Stdio::null())
        .status()
        .is_ok_and(|status| status.success())
}

fn systemctl(arguments: &[&str], advice: &str) -> Result<(), Failure> {
    let command = format!("systemctl {}", arguments.join(" "));
    let why = match Command::new("systemctl").args(arguments).stdin(Stdio::null()).status() {
        Ok(status) if status.success() => return Ok(()),
        Ok(_) => format!("`{command}` has failed: {advice}"),
        Err(error) => format!(
            "cannot run `{command}` ({error}): the files are installed, so start `plainsong server` in another way"
        ),
    };
    Err(Failure::new(Exit::Failed, why))
}
