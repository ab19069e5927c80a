//! The `plainsong` command line: its arguments, its help text, and the dispatch to each subcommand.
//!
//! Promises
//! - The `--help` of every subcommand includes an example.
//! - Every error becomes a [`Failure`] with one [`Exit`] code.
//! - Results go to standard output, and everything else to standard error.
//! - It is not a failure if the reader closes standard output early, as in `plainsong log -i 1 | head`.

// `println!` panics if the reader has closed the pipe. Use `plainsong_command::output`.
#![cfg_attr(not(test), warn(clippy::print_stdout))]

mod action_help;
mod bench;
mod cluster;
mod command_groups;
mod container;
mod data;
mod demo;
mod drill;
mod irc;
mod manual;
mod operator;
mod supervised;

use std::ffi::OsString;
use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{Args, CommandFactory as _, FromArgMatches as _, Parser, Subcommand, ValueHint};

pub use plainsong_command::Exit;
use plainsong_command::{DataArg, Failure, access, follow_up, load, note_default_config, output, read_config};
use plainsong_deploy::{check_config, host_setup, members, restore, setup, status, upgrade};
use plainsong_replica::replica::cluster::releases::RELEASE;
use plainsong_server::config::default_config_path;
use plainsong_server::server;
use plainsong_terminal::{client, send};

/// The text at the end of `plainsong help --all`. In all help texts, a paragraph is one line, which clap wraps to the width of the
/// terminal, and examples fit in 80 columns.
const EXAMPLES: &str = "\
Examples:
  plainsong demo          try it in a browser, with a failover and a page
  plainsong cluster       run a cluster here; then open http://127.0.0.1:8001
  plainsong client        chat in the terminal (or use: nc 127.0.0.1 5001)
  plainsong status        show the leader and which replicas are up

Exit codes: 0 success, 1 failure, 2 usage error, 65 damaged files, 66 missing or unreadable files, 69 no replica answers or a port is \
in use, 74 I/O error, 75 temporary failure (there is no leader, or a replica must be stopped first), 78 invalid config.

Set RUST_LOG=debug for more detailed logging, and NO_COLOR=1 to turn colours off.";

/// A team chat and on-call pager that stays up when hosts fail. Use it in a browser, a terminal or an IRC client.
#[derive(Debug, Parser)]
#[command(name = "plainsong", version = RELEASE, about, after_help = EXAMPLES, arg_required_else_help = true)]
struct Cli {
    /// The config file [default: config.yaml in the current directory, then /etc/plainsong/config.yaml, then the built-in config]
    #[arg(long, global = true, value_name = "FILE", value_hint = ValueHint::FilePath)]
    config: Option<PathBuf>,
    #[command(subcommand)]
    command: CliCommand,
}

#[derive(Debug, Subcommand)]
enum CliCommand {
    /// Run one replica until it receives SIGTERM
    #[command(after_help = "Examples:\n  plainsong server -i 3 --data /var/lib/plainsong\n  \
                            plainsong server -i 6 --join 10.0.0.1:7001   (any member's internal port)")]
    Server(ServerArgs),
    /// Run a whole cluster on this machine until you press Ctrl-C
    #[command(after_help = "Examples:\n  plainsong cluster\n  plainsong cluster --config test.yaml --data /tmp/test")]
    Cluster(ClusterArgs),
    /// Try it in a browser: chat, kill the leader, and get paged
    #[command(after_help = demo::HELP)]
    Demo,
    /// Write the config, secret and firewall rules of a real cluster
    #[command(after_help = setup::init::HELP)]
    Init(setup::init::InitArgs),
    /// Install the config on this host or another one, and start its replica as a service
    #[command(after_help = setup::install::HELP)]
    Setup(setup::install::SetupArgs),
    /// Install the config on all hosts, or restore a lost cluster
    #[command(after_help = setup::apply::HELP)]
    Apply(setup::apply::ApplyArgs),
    /// Add a host to the cluster, or replace or remove one
    #[command(after_help = setup::host::HELP)]
    Host(setup::host::HostArgs),
    /// Chat from the terminal
    #[command(after_help = client::HELP)]
    Client(client::ClientArgs),
    /// Send one message from a script, and wait until it is stored
    #[command(after_help = send::HELP)]
    Send(send::SendArgs),
    /// Run a gateway for IRC clients until it receives SIGTERM
    #[command(after_help = irc::HELP)]
    Irc(irc::IrcArgs),
    /// Show the leader, and which replicas are up or lagging
    #[command(after_help = "Examples:\n  plainsong status\n  plainsong status --server 127.0.0.1:5003\n  \
                            until plainsong status > /dev/null 2>&1; do sleep 1; done\n  \
                            plainsong status --check   (for monitoring)\n\n\
                            Without --check, the exit code is 75 if the cluster cannot serve clients, and 69 if no replica answers.")]
    Status(status::StatusArgs),
    /// Validate a config file and print a summary of it
    #[command(after_help = "Examples:\n  plainsong check-config test.yaml && plainsong cluster --config test.yaml\n  \
                            plainsong check-config --print > config.yaml   (creates a config to edit)\n  \
                            plainsong check-config --online                (tests the running cluster)\n\n\
                            With --online, the exit code is 1 if a problem is found. It connects only to the hosts, the push services \
                            and the certificate authority in the config.")]
    CheckConfig(check_config::CheckConfigArgs),
    /// Print the replicated log of a replica as text: index|term|time|entry
    #[command(after_help = "Examples:\n  plainsong log -i 1 --tail 3\n  plainsong log -i 1 --follow --account bob\n  \
                            plainsong log data/1 --kind voters --since 2026-11-21T09:30:00Z")]
    Log(data::log::LogArgs),
    /// Reconstruct the state as of any log entry, in a separate directory
    #[command(after_help = "Examples:\n  plainsong replay -i 1 --into then --until 2026-11-21T09:30:00Z\n  \
                            plainsong replay -i 1 --into then --mailbox bob")]
    Replay(data::replay::ReplayArgs),
    /// Check every row of a replica's files, and compare the state with the log
    #[command(after_help = "Example:\n  plainsong verify -i 1 && echo intact\n\n\
                            The exit code is 65 if the files are damaged.")]
    Verify(data::verify::VerifyArgs),
    /// Repair a stopped replica from its own log or from the other replicas
    #[command(after_help = "Examples:\n  plainsong rebuild -i 1 --state\n  plainsong rebuild -i 1 --from-others\n\n\
                            The files that are replaced are moved aside, never deleted.")]
    Rebuild(data::rebuild::RebuildArgs),
    /// Recreate the cluster from one stopped replica, after a majority of the disks is permanently lost
    #[command(after_help = "Example:\n  plainsong recover --force -i 1 --lost 2,3\n\n\
                            With the package, use `plainsong apply --recover`. Otherwise choose the replica whose last entry has the highest \
                            term, and then index. `plainsong log -i 1 --tail 1` prints that of replica 1.")]
    Recover(data::recover::RecoverArgs),
    /// Back up a running replica, in case all disks are lost
    #[command(after_help = data::backup::HELP)]
    Backup(data::backup::BackupArgs),
    /// Restore a backup into the data directory of a replica
    #[command(after_help = restore::HELP)]
    Restore(restore::RestoreArgs),
    /// Create a new cluster without waiting for all replicas in the config
    #[command(after_help = "Example:\n  plainsong found")]
    Found(operator::found::FoundArgs),
    /// Remove a running replica from the cluster
    #[command(after_help = "Example:\n  plainsong leave -i 3\n\nWith the package, use `plainsong host remove`.")]
    Leave(members::MemberArgs),
    /// Remove a replica from the cluster, even if it is down or lost
    #[command(after_help = "Examples:\n  plainsong remove -i 3\n  plainsong remove -i 3 --member 10.0.0.2:7002 --yes")]
    Remove(members::MemberArgs),
    /// Restart the replicas one at a time, as for a new release
    #[command(after_help = upgrade::HELP)]
    Upgrade(upgrade::UpgradeArgs),
    /// Show when and why the leader changed, or transfer leadership to another replica
    #[command(after_help = operator::leader::HELP)]
    Leader(operator::leader::LeaderArgs),
    /// Collect information for a bug report: the status, and each host's release, config and diagnostic log
    #[command(after_help = operator::report::HELP)]
    Report(operator::report::ReportArgs),
    /// Create the first admin, or manage accounts
    #[command(after_help = operator::account::HELP)]
    Account(operator::account::AccountArgs),
    /// List all rooms, give one to another owner, or delete one
    #[command(after_help = operator::room::HELP)]
    Room(operator::room::RoomArgs),
    /// Erase messages for everyone, as the cluster's operator
    #[command(after_help = operator::message::HELP)]
    Message(operator::message::MessageArgs),
    /// Remove deleted messages and files from the disks of all replicas
    #[command(after_help = operator::forget::HELP)]
    Forget(operator::forget::ForgetArgs),
    /// Import a team's history from Slack or Mattermost
    #[command(after_help = operator::import::HELP)]
    Import(operator::import::ImportArgs),
    /// Export the whole chat, one person's messages, or one room
    #[command(after_help = data::export::HELP)]
    Export(data::export::ExportArgs),
    /// Measure how fast the cluster acknowledges messages
    #[command(after_help = "Examples:\n  plainsong bench\n  plainsong bench -n 1 --duration 5\n  \
                            plainsong bench --failover --duration 60   (kill the leader while it runs)\n  \
                            plainsong bench -n 300 --room              (all connections in one room)\n\n\
                            The benchmark creates accounts named bench-… and deletes them when it finishes. The messages that it \
                            sent remain in the replicated log.")]
    Bench(bench::BenchArgs),
    /// Print a completion script for a shell
    #[command(after_help = "Example:\n  plainsong completions bash > /etc/bash_completion.d/plainsong")]
    Completions(manual::CompletionsArgs),
    /// Print a manual page, or write all of them to a directory
    #[command(after_help = "Examples:\n  plainsong man | man -l -\n  plainsong man --to /usr/local/share/man/man1")]
    Man(manual::ManArgs),
    /// Inject a fault into a separate test cluster, and check what its clients observed
    #[command(after_help = "Example:\n  plainsong drill kill_leader")]
    Drill(drill::DrillArgs),
}

/// The arguments of `plainsong server`.
#[derive(Debug, Args)]
struct ServerArgs {
    /// The id of the replica to run, as given in the config
    #[arg(short, long, value_name = "ID", env = "PLAINSONG_ID")]
    pub id: u16,
    #[command(flatten)]
    pub data: DataArg,
    /// Join an existing cluster through the member with this internal address. The option may be left in place for later starts
    #[arg(long, value_name = "HOST:PORT", value_parser = access::internal_address)]
    pub join: Option<String>,
    /// Shut down when standard input closes. `plainsong cluster` sets this so that no replica outlives it
    #[arg(long, hide = true)]
    pub supervised: bool,
}

/// The arguments of `plainsong cluster`.
#[derive(Debug, Args)]
struct ClusterArgs {
    #[command(flatten)]
    pub data: DataArg,
}

/// Runs a command line and returns its exit code. If the command fails, prints the reason to standard error.
pub fn run(arguments: impl IntoIterator<Item: Into<OsString> + Clone>) -> Exit {
    let arguments: Vec<OsString> = arguments.into_iter().map(Into::into).collect();
    let given =
        Cli::command().try_get_matches_from(&arguments).unwrap_or_else(|error| explain(error, &arguments).exit());
    let cli = Cli::from_arg_matches(&given).unwrap_or_else(|error| error.exit());
    follow_up::keep(&given, Cli::command);
    let Err(failure) = execute(cli) else { return Exit::Done };
    let exit = failure.exit();
    if exit != Exit::Done {
        output::print_failure(&failure.within(given.subcommand_name().unwrap_or_default()).to_string());
    }
    exit
}

/// Returns what to print for a command line that is not run. The full help is prepared only now, because formatting it takes time.
fn explain(error: clap::Error, arguments: &[OsString]) -> clap::Error {
    let is_help = |error: &clap::Error| {
        matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand)
    };
    if arguments.ends_with(&["help".into(), "--all".into()]) {
        return command_groups::with_all(Cli::command())
            .try_get_matches_from(["plainsong", "--help"])
            .err()
            .unwrap_or(error);
    }
    let with_help = command_groups::with_common(action_help::with_pages(Cli::command()));
    with_help.try_get_matches_from(arguments).err().filter(is_help).unwrap_or(error)
}

fn execute(cli: Cli) -> Result<(), Failure> {
    let named = container::compose_config(cli.config.as_deref()).or(cli.config);
    let file = named.clone().unwrap_or_else(default_config_path);
    // A replica has its own cache of addresses, and the commands that check and set up hosts need what DNS currently answers. The
    // demo leaves no files behind.
    if !matches!(
        cli.command,
        CliCommand::Server(_)
            | CliCommand::Demo
            | CliCommand::CheckConfig(_)
            | CliCommand::Setup(_)
            | CliCommand::Apply(_)
            | CliCommand::Host(_)
    ) {
        access::known_addresses::use_cache();
    }
    // The commands that change hosts, and those with a --via, choose their routes themselves. People and programs that chat use none.
    if matches!(
        cli.command,
        CliCommand::Status(_)
            | CliCommand::Backup(_)
            | CliCommand::Export(_)
            | CliCommand::Found(_)
            | CliCommand::Leave(_)
            | CliCommand::Remove(_)
            | CliCommand::Leader(_)
            | CliCommand::Account(_)
            | CliCommand::Room(_)
            | CliCommand::Message(_)
            | CliCommand::Forget(_)
            | CliCommand::Import(_)
    ) {
        access::routes::use_for_file(&file);
    }
    match cli.command {
        CliCommand::Server(args) => {
            let mut config = read_config(&file, &args.data)?;
            container::prepare(&file, &mut config, args.id)?;
            config.warn_if_readable(&file);
            if args.supervised {
                supervised::exit_when_stdin_closes()?;
            } else {
                note_default_config(&file, &config);
                if let Some(warning) = config.signup_warning() {
                    log::warn!("{warning}");
                }
            }
            // `plainsong cluster` would show this warning for each replica of a first trial.
            let is_trial = args.supervised && config.is_trial_without_phones();
            let warning = config.push_contact_warning().filter(|_| !is_trial);
            let setup = host_setup::detect(&file, args.id, args.supervised);
            Ok(server::run(&file, &config, args.id, args.join.as_deref(), warning, setup)?)
        }
        CliCommand::Cluster(args) => cluster::run(&file, &load(&file, &args.data)?),
        CliCommand::Demo => demo::run(),
        CliCommand::Init(args) => setup::init::run(&args, named),
        CliCommand::Setup(args) => setup::install::run(&args, named.as_deref()),
        CliCommand::Apply(args) => setup::apply::run(&args, named.as_deref()),
        CliCommand::Host(args) => setup::host::run(&args, named.as_deref()),
        CliCommand::Client(args) => client::run(&args, &file),
        CliCommand::Send(args) => send::run(&args, &file),
        CliCommand::Irc(args) => irc::run(&args, &file),
        CliCommand::Status(args) => status::run(&args, &file),
        CliCommand::CheckConfig(args) => check_config::run(&args, named),
        CliCommand::Log(args) => data::log::run(&args, &file),
        CliCommand::Replay(args) => data::replay::run(&args, &file),
        CliCommand::Verify(args) => data::verify::run(&args, &file),
        CliCommand::Rebuild(args) => data::rebuild::run(&args, &file),
        CliCommand::Recover(args) => data::recover::run(&args, &file),
        CliCommand::Backup(args) => data::backup::backup(&args, &file),
        CliCommand::Restore(args) => restore::run(&args, &file),
        CliCommand::Found(args) => operator::found::run(&args, &load(&file, &args.data)?),
        CliCommand::Leave(args) => members::remove(&args, &load(&file, &args.operator.data)?, true),
        CliCommand::Remove(args) => members::remove(&args, &load(&file, &args.operator.data)?, false),
        CliCommand::Upgrade(args) => upgrade::run(&args, &file),
        CliCommand::Leader(args) => operator::leader::run(&args, &load(&file, &args.data)?),
        CliCommand::Report(args) => operator::report::run(&args, &load(&file, &args.data)?, &file),
        CliCommand::Account(args) => operator::account::run(&args, &load(&file, &args.operator.data)?, &file),
        CliCommand::Room(args) => operator::room::run(&args, &load(&file, &args.operator().data)?),
        CliCommand::Message(args) => operator::message::run(&args, &load(&file, &args.operator().data)?),
        CliCommand::Forget(args) => operator::forget::run(&args, &file, &load(&file, &args.operator.data)?),
        CliCommand::Import(args) => operator::import::run(&args, &load(&file, &args.operator.data)?),
        CliCommand::Export(args) => data::export::run(&args, &file),
        CliCommand::Bench(args) => bench::run(&args, &file),
        CliCommand::Completions(args) => Ok(manual::completions(&args)?),
        CliCommand::Man(args) => Ok(manual::man(&args)?),
        CliCommand::Drill(args) => drill::run(&args),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn every_subcommand_has_an_example() {
        for command in Cli::command().get_subcommands().filter(|command| command.get_name() != "help") {
            let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            assert!(help.contains("plainsong "), "`plainsong {} --help` shows no example", command.get_name());
        }
    }

    /// clap wraps the help text itself, so a paragraph with line breaks would be wrapped twice.
    #[test]
    fn in_the_help_a_paragraph_is_one_line_and_an_example_fits_80_columns() {
        for command in std::iter::once(&Cli::command()).chain(Cli::command().get_subcommands()) {
            let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            let lines: Vec<&str> = help.lines().collect();
            let is_text = |line: &str| !line.is_empty() && !line.starts_with(' ');
            assert!(lines.windows(2).all(|two| !(is_text(two[0]) && is_text(two[1]))), "{help}");
            assert!(lines.iter().all(|line| is_text(line) || line.chars().count() <= 80), "{help}");
        }
    }
}
