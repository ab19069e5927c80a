//! `plainsong setup`: installs the cluster's files on one host, loads its firewall rules, and starts its replica as a service.

use std::io;
use std::path::Path;

use clap::Args;
use plainsong_command::access::{routes, tunnel, via};
use plainsong_command::shell::Shell;
use plainsong_command::shell::template::{ReplicaLocation, has_placeholder};
use plainsong_command::{Failure, output};
use plainsong_server::config::PACKAGED_FILE;

use super::bundle::Bundle;
use super::local::{self, Step, find_replica};
use super::options::{ServiceArgs, load_cluster};
use super::review::Review;
use super::target::Target;
use super::watch::offer_first_admin;
use crate::releases::refuse_outdated;

/// The text at the end of `--help`.
pub const HELP: &str = "\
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
    /// The prefix that runs a command as root on that host; {host} stands for its name [default: set up this machine, or
    /// from a laptop the last prefix]
    #[arg(long, value_name = "COMMAND")]
    pub via: Option<String>,
    #[command(flatten)]
    pub(crate) services: ServiceArgs,
    /// Only copy the files, and do not start the replica
    #[arg(long)]
    pub no_start: bool,
    /// Also undo changes on the host that this copy of the config has never seen
    #[arg(long)]
    pub force: bool,
    /// Carry connections to this host over standard input and output. The operator's commands set this on the other host
    #[arg(long, hide = true, conflicts_with_all = ["via", "from_stdin"])]
    pub relay: bool,
    /// Read the files from standard input. --via sets this on the other host
    #[arg(long, hide = true, conflicts_with = "via")]
    pub from_stdin: bool,
    /// Do the task on standard input. The commands for backups and restores set this on the other host
    #[arg(long, hide = true, conflicts_with_all = ["via", "from_stdin", "relay"])]
    pub restore: bool,
    /// Take only this step. `plainsong apply` sets this on the other host
    #[arg(long, hide = true, requires = "from_stdin")]
    pub step: Option<Step>,
}

/// Runs `plainsong setup`. `named` is the value of `--config`.
pub fn run(args: &SetupArgs, named: Option<&Path>) -> Result<(), Failure> {
    let no_firewall = args.services.no_firewall;
    if args.relay {
        return Ok(tunnel::relay(io::stdin().lock(), io::stdout())?);
    }
    if args.restore {
        return crate::tasks::serve(args.id);
    }
    if args.from_stdin {
        let done = local::install(args.id, &Bundle::from_json(io::stdin().lock())?, args.step, no_firewall)?;
        return Ok(output::print(&done)?);
    }
    let (file, config) = load_cluster(named)?;
    let replica = find_replica(&config, args.id)?;
    // A host behind a NAT cannot tell that it is one, but its config is the installed one.
    let is_laptop =
        || file != Path::new(PACKAGED_FILE) && !config.replicas.iter().any(|replica| config.runs_here(replica));
    let via = args.via.clone().or_else(|| via::choose(file, None).filter(|_| is_laptop()));
    let shell = via.as_ref().map_or(Ok(Shell::LOCAL), |via| Shell::remote(&ReplicaLocation::of(replica), via))?;
    routes::use_for(&config, via.as_deref());
    let mut edits = Bundle::default();
    if let Some(count) = args.services.backups {
        edits.set_backups(file, count)?;
    }
    let mut bundle = Bundle::collect(file, &config, replica)?;
    bundle.overlay(&edits);
    let mut targets = [Target::reach(replica, shell, bundle, no_firewall)?];
    refuse_outdated([(&*replica.host, targets[0].installed)], &[])?;
    targets[0].inspect(file)?;
    let review = Review::new(file, &targets);
    if !args.force {
        review.spare_renewed_certificates(&mut targets);
        review.refuse_to_undo(&targets).map_err(|failure| failure.within("nothing was changed"))?;
    }
    edits.write(file)?;
    let revision = review.begin(&targets)?;
    targets[0].install_as(&targets[0].bundle, &revision, args.no_start.then_some(Step::Copy))?;
    review.finish(&revision, !args.no_start);
    via::remember(file, args.via.as_deref().filter(|via| has_placeholder(via)));
    if args.no_start { Ok(()) } else { offer_first_admin(file, &config) }
}
