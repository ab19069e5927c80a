//! `plainsong setup`: installs the cluster's files on one host, loads its firewall rules, and starts its replica as a service.
//!
//! For another host, it runs itself there through a shell command such as `ssh`, and passes the files on standard input. So no secret is
//! ever an argument or a temporary file.

use std::io::{self, Write as _};
use std::path::Path;
use std::process::Stdio;

use clap::{Args, ValueEnum as _};
use plainsong_server::config::{Config, PACKAGED_FILE, ReplicaConfig};

use super::apply::offer_first_admin;
use super::bundle::Bundle;
use super::local::{self, Step, find_replica};
use crate::operator::upgrade::command::ReplicaLocation;
use crate::operator::upgrade::shell::Shell;
use crate::terminal::output;
use crate::{Exit, Failure};

pub(crate) const HELP: &str = "\
The command copies the config to /etc/plainsong on the host, together with the secret, keys, certificates, paging scripts and \
firewall.nft that are in the same directory. It checks the config there, and enables and starts the services plainsong-firewall and plainsong@ID. The package must be \
installed on that host, and the command must run as root there.

A new replica joins the cluster, and one that is running is not restarted. `plainsong apply` does the same for all hosts, and also \
restarts the replicas whose config has changed.

Examples:
  plainsong setup -i 1
  plainsong setup -i 2 --via 'ssh {host}'
  plainsong setup -i 3 --via 'ssh admin@{host} sudo'";

/// The arguments of `plainsong setup`.
#[derive(Debug, Args)]
pub struct SetupArgs {
    /// The id of the replica whose host is set up
    #[arg(short, long, value_name = "ID")]
    pub id: u16,
    /// The prefix that runs a command as root on that host; {host} stands for its name [default: set up this machine]
    #[arg(long, value_name = "COMMAND")]
    pub via: Option<String>,
    #[command(flatten)]
    pub services: ServiceArgs,
    /// Read the files from standard input. --via sets this on the other host
    #[arg(long, hide = true, conflicts_with = "via")]
    pub from_stdin: bool,
    /// Take only this step. `plainsong apply` sets this on the other host
    #[arg(long, hide = true, requires = "from_stdin")]
    pub step: Option<Step>,
}

/// The options for the services that run beside a replica.
#[derive(Debug, Args)]
pub struct ServiceArgs {
    /// Do not load firewall.nft, because another firewall closes `port` and `internal_port`
    #[arg(long)]
    pub no_firewall: bool,
    /// Take a daily backup in /var/backups/plainsong, and keep this many; 0 turns that off. The choice is stored next to the config, and
    /// applies to every host that is set up from then on
    #[arg(long, value_name = "COUNT")]
    pub backups: Option<u16>,
}

/// Runs `plainsong setup`. `named` is the value of `--config`.
pub fn run(args: &SetupArgs, named: Option<&Path>) -> Result<(), Failure> {
    let no_firewall = args.services.no_firewall;
    if args.from_stdin {
        return local::install(args.id, &Bundle::from_json(io::stdin().lock())?, args.step, no_firewall);
    }
    let (file, config) = load_cluster(named)?;
    let replica = find_replica(&config, args.id)?;
    let shell = args.via.as_ref().map_or(Ok(Shell::LOCAL), |via| Shell::remote(&ReplicaLocation::of(replica), via))?;
    if let Some(count) = args.services.backups {
        let mut edits = Bundle::default();
        edits.set_backups(file, count)?;
        edits.write(file)?;
    }
    Target::reach(replica, shell, Bundle::collect(file, &config, replica)?, no_firewall)?.install(None)?;
    offer_first_admin(file, &config)
}

/// Loads the config that `--config` names, or else the one that `plainsong init` writes.
pub(super) fn load_cluster(named: Option<&Path>) -> Result<(&Path, Config), Failure> {
    let file = named.unwrap_or(Path::new(PACKAGED_FILE));
    let config = file.try_exists().unwrap_or(true).then(|| Config::load(file)).transpose()?;
    let Some(config) = config.filter(|config| config.replicas.iter().any(|replica| replica.exposed().is_some())) else {
        let why =
            format!("{} is not the config of a cluster of hosts: write one with `plainsong init`", file.display());
        return Err(Failure::new(Exit::Config, why));
    };
    Ok((file, config))
}

/// A host that can be reached, with the files that it gets.
pub(super) struct Target<'a> {
    pub replica: &'a ReplicaConfig,
    pub shell: Shell,
    bundle: Bundle,
    no_firewall: bool,
    /// Whether the package there is of release 0.5, whose `setup` has no steps, and knows nothing of scripts, backups and joining.
    pub is_outdated: bool,
}

impl<'a> Target<'a> {
    /// Fails unless the host answers and has the package.
    pub fn reach(replica: &'a ReplicaConfig, shell: Shell, bundle: Bundle, no_firewall: bool) -> Result<Self, Failure> {
        let mut target = Self { replica, shell, bundle, no_firewall, is_outdated: false };
        if !target.shell.is_local() {
            let answer = target.shell.command("plainsong --version").output()?;
            target.judge(answer.status.code())?;
            target.is_outdated = String::from_utf8_lossy(&answer.stdout).contains("plainsong 0.5.");
        }
        if target.is_outdated && target.bundle.has_backups() == Some(true) {
            let next = "install this release there, and repeat the command";
            output::print_stderr(&format!(
                "warning: {} has release 0.5, and takes no daily backups: {next}",
                replica.host
            ));
        }
        Ok(target)
    }

    pub fn takes_backups(&self) -> bool {
        !self.is_outdated && self.bundle.has_backups() == Some(true)
    }

    /// Takes one step on the host, or else copies the files and starts the replica.
    pub fn install(&self, step: Option<Step>) -> Result<(), Failure> {
        if self.shell.is_local() {
            return local::install(self.replica.id, &self.bundle, step, self.no_firewall);
        }
        if !self.is_outdated {
            return self.send(step);
        }
        if matches!(step, None | Some(Step::Copy)) {
            self.send(None)?;
            for name in self.bundle.scripts() {
                if !name.chars().all(|char| char.is_alphanumeric() || "._-".contains(char)) {
                    return Err(Failure::new(
                        Exit::Failed,
                        format!("make {name:?} executable on {}", self.replica.host),
                    ));
                }
                self.judge(self.shell.command(&format!("chmod ug+x /etc/plainsong/{name}")).status()?.code())?;
            }
        }
        Ok(())
    }

    fn send(&self, step: Option<Step>) -> Result<(), Failure> {
        let mut words = format!("plainsong setup -i {}", self.replica.id);
        if self.no_firewall {
            words += " --no-firewall";
        }
        if let Some(step) = step.and_then(|step| step.to_possible_value()) {
            words += &format!(" --step {}", step.get_name());
        }
        let mut child = self.shell.command(&(words + " --from-stdin")).stdin(Stdio::piped()).spawn()?;
        // If the command has ended without reading, its exit code says more than the broken pipe.
        let sent = child.stdin.take().expect("it is a pipe").write_all(&self.bundle.to_json());
        self.judge(child.wait()?.code())?;
        sent.map_err(|error| Failure::of(Exit::Failed, &error).within("--via does not pass on its standard input"))
    }

    /// Turns the exit code of a command on the host into advice.
    fn judge(&self, code: Option<i32>) -> Result<(), Failure> {
        let advice = match code {
            Some(0) => return Ok(()),
            Some(127) => "install the package there first".to_owned(),
            Some(255) | None => format!("check that `{}` works", self.shell.line("true")),
            Some(_) => "correct what it has printed".to_owned(),
        };
        Err(Failure::new(Exit::Failed, format!("{} is not set up: {advice}", self.replica.host)))
    }
}
