//! `plainsong upgrade`: restarts the replicas one at a time, while the cluster keeps serving.
//!
//! It uses only requests that any client may send, so it works without the secret. [`plan`] makes the decisions,
//! [`view`] assesses the cluster's health, [`links`] watches the replicas, and [`plainsong_command::shell`] runs the shell command.
//! This module connects them.

mod links;
mod plan;
#[cfg(test)]
mod tests;
mod view;

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

pub(crate) use self::plan::Purpose;
use self::plan::{UpgradePlan, UpgradeStep, UpgradeTimes};
use self::view::{ClusterView, StatusLinkEvent};
use crate::backup::before_upgrade::{self, Host, NO_RETURN};
use crate::releases::{Release, refuse_outdated};
use crate::status;
use clap::Args;
use futures_util::future::join_all;
use plainsong_command::access::{Servers, routes, via};
use plainsong_command::output::{self, confirm};
use plainsong_command::progress::ProgressLine;
use plainsong_command::report::Report;
use plainsong_command::shell::template::ReplicaLocation;
use plainsong_command::shell::{Shell, template};
use plainsong_command::{Exit, Failure, block_on, seconds};
use plainsong_server::config::Config;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;
use tokio::time::interval;

/// The examples and advice in the help of `plainsong upgrade`.
pub const HELP: &str = "\
Examples:
  plainsong upgrade
  plainsong upgrade --via 'ssh admin@{host} sudo' --only 2,3
  plainsong upgrade --run 'ssh {host} podman restart plainsong-{id}'

Install the new release on all hosts first. Unless --run is given, the command takes a backup on one of them, which is the only way back \
once all replicas run the new release. The leader is restarted last. The upgrade stops at the first problem and reports how far \
it got, and it is safe to run it again. The restart command runs without a terminal, so `ssh` and `sudo` must not prompt for a \
password.";

const UNCHANGED: &str = "nothing was changed";
/// How often the plan is checked for timeouts.
const TICK_INTERVAL: Duration = Duration::from_millis(50);
/// The maximum number of queued events. Beyond that, the connections wait.
const EVENTS_MAX: usize = 256;

/// The arguments of `plainsong upgrade`.
#[derive(Args, Clone, Debug)]
pub struct UpgradeArgs {
    /// The shell command that restarts one replica. The placeholders {id}, {host} and {address} (host:port) are replaced with that
    /// replica's values. By default, the service plainsong@ID is restarted
    #[arg(long, value_name = "COMMAND")]
    pub run: Option<String>,
    /// The prefix that runs a command as root on another host; {host} stands for its name. It is remembered [default: the last one, or
    /// else ssh {host}]
    #[arg(long, value_name = "COMMAND", conflicts_with = "run")]
    pub via: Option<String>,
    /// Restart only these replicas
    #[arg(long, value_name = "ID,…", value_delimiter = ',')]
    pub only: Vec<u64>,
    /// Stop the upgrade if a replica makes no progress for this long
    #[arg(long, value_name = "SECONDS", default_value = "120", value_parser = seconds)]
    pub timeout: Duration,
    /// How long to watch the cluster between two restarts
    #[arg(long, value_name = "SECONDS", default_value = "5", value_parser = seconds)]
    pub pause: Duration,
    /// Do not ask for confirmation if no backup can be taken, or the cluster is too small to keep serving during a restart
    #[arg(short, long)]
    pub yes: bool,
    /// Query this replica instead of those in the config; may be repeated
    #[arg(long = "server", value_name = "HOST:PORT")]
    pub servers: Vec<String>,
}

/// An event for the upgrade's plan: from the connection to a replica, or the end of the restart command.
#[derive(Debug)]
enum UpgradeEvent {
    Link(u64, StatusLinkEvent),
    CommandEnded(Result<(), String>),
}

/// Runs `plainsong upgrade`: restarts the replicas one at a time, the leader last.
pub fn run(args: &UpgradeArgs, file: &Path) -> Result<(), Failure> {
    if let Some(run) = &args.run {
        if !template::has_placeholder(run) {
            let next = "include {id} or {host} in it";
            return Err(Failure::new(
                Exit::Usage,
                format!("--run would run the same command for all replicas: {next}"),
            ));
        }
        routes::use_for_file(file);
        let servers = Servers::find(&args.servers, file)?;
        let begin = |_: &[ReplicaLocation], reports: &[Report]| {
            refuse_outdated([], reports).map_err(|failure| failure.within(UNCHANGED))?;
            output::print_stderr(&format!("with --run, this command takes no backup\n{NO_RETURN}"));
            Ok(())
        };
        let restart = Restart { purpose: Purpose::Release, begin: &begin, prepare: &|_| Ok(()) };
        restart_in_turn(args, &servers, file, restart, |place| Ok(place.fill_in(run)))?;
        return status::conclude(&args.servers, file);
    }
    let config = Config::load(file)?;
    if !args.servers.is_empty()
        || !file.starts_with("/etc") && config.replicas.iter().all(|replica| replica.exposed().is_none())
    {
        return Err(Failure::new(
            Exit::Usage,
            "without the config of an installed cluster, --run must say how to restart a replica",
        ));
    }
    let args = UpgradeArgs { via: via::choose(file, args.via.as_deref()), ..args.clone() };
    routes::use_for(&config, args.via.as_deref());
    let begin = |places: &[ReplicaLocation], reports: &[Report]| check_and_back_up(&args, &config, places, reports);
    restart_services(&args, &config, file, Restart { purpose: Purpose::Release, begin: &begin, prepare: &|_| Ok(()) })?;
    via::remember(file, args.via.as_deref());
    status::conclude(&[], file)
}

/// Refuses releases that are too old, and takes the backup before a new one. `places` are the replicas that are to be restarted.
fn check_and_back_up(
    args: &UpgradeArgs,
    config: &Config,
    places: &[ReplicaLocation],
    reports: &[Report],
) -> Result<(), Failure> {
    let unchanged = |failure: Failure| failure.within(UNCHANGED);
    let mut hosts = Vec::new();
    for replica in &config.replicas {
        let id = u64::from(replica.id);
        let is_restarted = places.iter().any(|place| place.id == id);
        let shell = Shell::find(config, &ReplicaLocation::of(replica), args.via.as_deref())?;
        let installed = match Release::installed(&replica.host, &shell) {
            Err(_) if !is_restarted => continue,
            installed => installed.map_err(unchanged)?,
        };
        let report = reports.iter().find(|report| report.answered_by == id);
        hosts.push(Host { replica, shell, installed, report, is_started: is_restarted });
    }
    refuse_outdated(hosts.iter().map(|host| (&*host.replica.host, host.installed)), reports).map_err(unchanged)?;
    before_upgrade::ensure(&hosts, args.yes)
}

type Begin<'a> = dyn Fn(&[ReplicaLocation], &[Report]) -> Result<(), Failure> + 'a;

/// Why the replicas are restarted, and what is done beforehand.
#[derive(Clone, Copy)]
pub(crate) struct Restart<'a> {
    pub purpose: Purpose,
    /// Runs once, with the replicas that are to be restarted, and the reports of all that answer.
    pub begin: &'a Begin<'a>,
    /// Gets the id of each replica just before its restart.
    pub prepare: &'a dyn Fn(u64) -> Result<(), Failure>,
}

/// Restarts the services of the replicas in `config` one at a time.
pub(crate) fn restart_services(
    args: &UpgradeArgs,
    config: &Config,
    file: &Path,
    restart: Restart<'_>,
) -> Result<(), Failure> {
    restart_in_turn(args, &Servers::of_config(file)?, file, restart, |place| {
        // The cluster learns a new host name only from this restart.
        let configured = config.replicas.iter().map(ReplicaLocation::of).find(|other| other.id == place.id);
        let shell = Shell::find(config, configured.as_ref().unwrap_or(place), args.via.as_deref())?;
        Ok(shell.line(&format!("systemctl restart plainsong@{}", place.id)))
    })
}

fn restart_in_turn(
    args: &UpgradeArgs,
    servers: &Servers,
    file: &Path,
    Restart { purpose, begin, prepare }: Restart<'_>,
    command_for: impl Fn(&ReplicaLocation) -> Result<String, Failure>,
) -> Result<(), Failure> {
    block_on(async {
        let (queried, silent) = tokio::join!(status::reports(servers, file), silent_addresses(servers));
        let (addresses, reports): (Vec<_>, Vec<_>) =
            queried.map_err(|message| Failure::new(Exit::Unavailable, message))?.into_iter().unzip();
        let asked = BTreeMap::from_iter(reports.iter().map(|report| report.answered_by).zip(addresses));
        let report = reports.iter().max_by_key(|report| report.rank()).expect("one has answered");
        let locations = locations(report, args)?;
        let commands = locations.iter().map(|place| Ok((place.id, command_for(place)?)));
        let commands = commands.collect::<Result<BTreeMap<_, _>, Failure>>()?;
        refuse_if_a_site_is_down(report, &silent)?;
        let is_small = report.survives == 0 && report.replicas().count() < 3;
        if is_small {
            output::print_stderr(
                "this cluster is too small to lose a replica: it will be unavailable during each restart",
            );
            confirm("yes", args.yes)?;
        }
        begin(&locations, &reports)?;
        let ids = report.replicas().map(|replica| replica.id);
        let left = locations.iter().map(|location| (location.id, location.host().to_owned())).collect();
        let times = UpgradeTimes { pause: args.pause, timeout: args.timeout };
        let mut plan =
            UpgradePlan::new(ClusterView::new(ids, is_small), left, times, fastrand::u64(..), Instant::now());
        plan.purpose = purpose;
        let (events_in, events) = mpsc::channel(EVENTS_MAX);
        // Dropped at the end, with all tasks.
        let mut tasks = JoinSet::new();
        for replica in report.replicas() {
            let secure = report.tls_address(replica.id).filter(|_| servers.tls.is_some());
            let (servers, address) = match asked.get(&replica.id).map(String::as_str).or(secure) {
                Some(address) => (servers.clone(), address),
                None => (Servers::default(), replica.address),
            };
            tasks.spawn(links::watch(servers, replica.id, address.to_owned(), events_in.clone()));
        }
        execute(plan, &commands, prepare, events, &events_in, &mut tasks).await
    })?
}

/// Returns the addresses at which a connection times out or is unreachable, rather than being greeted or refused.
async fn silent_addresses(servers: &Servers) -> Vec<&str> {
    let opened = join_all(servers.addresses.iter().map(|address| servers.open(address))).await;
    let is_silent =
        |kind| matches!(kind, ErrorKind::TimedOut | ErrorKind::HostUnreachable | ErrorKind::NetworkUnreachable);
    let all = servers.addresses.iter().zip(opened);
    all.filter(|(_, opened)| opened.as_ref().is_err_and(|error| is_silent(error.kind())))
        .map(|(address, _)| &**address)
        .collect()
}

/// Fails if a replica is down according to the cluster, and also silent to this machine. The plan waits for a replica that is starting, but
/// waiting for this one would be useless.
fn refuse_if_a_site_is_down(report: &Report, silent: &[&str]) -> Result<(), Failure> {
    for replica in report.replicas().filter(|replica| !replica.up) {
        if silent.iter().any(|address| *address == replica.address || Some(*address) == report.tls_address(replica.id))
        {
            let why = format!("replica {} is unreachable (it does not answer)", replica.id);
            return Err(Failure::new(
                Exit::Temporary,
                format!("{why}\nno replica has been upgraded\n{}", plan::REPEAT_ADVICE),
            ));
        }
    }
    Ok(())
}

/// Returns the replicas to restart, sorted by id. Fails if `--only` names an unknown one, or if an address is unsafe in a command.
fn locations(report: &Report, args: &UpgradeArgs) -> Result<Vec<ReplicaLocation>, Failure> {
    let all = report.replicas().map(|replica| ReplicaLocation { id: replica.id, address: replica.address.to_owned() });
    let mut locations: Vec<ReplicaLocation> = all.collect();
    locations.sort_by_key(|location| location.id);
    if let Some(unknown) = args.only.iter().find(|id| locations.iter().all(|location| location.id != **id)) {
        let known = chat::comma_separated(locations.iter().map(|location| location.id));
        return Err(Failure::new(Exit::Usage, format!("--only: there is no replica {unknown}; there are {known}")));
    }
    locations.retain(|location| args.only.is_empty() || args.only.contains(&location.id));
    match locations.iter().find(|location| !location.is_shell_safe()) {
        Some(ReplicaLocation { id, address }) => {
            let next = "correct `host` in its config, and restart it by hand";
            Err(Failure::new(Exit::Failed, format!("replica {id} has the address {address:?}: {next}")))
        }
        None => Ok(locations),
    }
}

async fn execute(
    mut plan: UpgradePlan,
    commands: &BTreeMap<u64, String>,
    prepare: &dyn Fn(u64) -> Result<(), Failure>,
    mut events: mpsc::Receiver<UpgradeEvent>,
    events_in: &mpsc::Sender<UpgradeEvent>,
    tasks: &mut JoinSet<()>,
) -> Result<(), Failure> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut ticks = interval(TICK_INTERVAL);
    let end = Arc::new(Notify::new());
    let mut shown: Option<ProgressLine> = None;
    loop {
        for step in plan.steps(Instant::now()) {
            match step {
                UpgradeStep::Restart(id) => {
                    // This blocks, but the plan has nothing to decide until the command has begun.
                    if let Err(failure) = prepare(id) {
                        plan.command_ended(Err(failure.to_string()), Instant::now());
                        continue;
                    }
                    let command = commands[&id].clone();
                    let end = Arc::clone(&end);
                    let events = events_in.clone();
                    tasks.spawn(async move {
                        let result = template::run(id, command, end).await;
                        // The receiver lives until this task is dropped.
                        let _ = events.send(UpgradeEvent::CommandEnded(result)).await;
                    });
                }
                UpgradeStep::TerminateCommand => end.notify_one(),
                UpgradeStep::Inform(text) => output::print_stderr(&text),
                UpgradeStep::Print(text) => output::print(&text)?,
                UpgradeStep::Finish => {
                    if let Some(warning) = plan.view.mixed_releases() {
                        output::print_stderr(&warning);
                    }
                    return Ok(());
                }
                UpgradeStep::Stop(why, exit) => return Err(Failure::new(exit, why)),
            }
        }
        match plan.progress() {
            Some((most, got)) => shown.get_or_insert_with(|| ProgressLine::new("catching up", most)).at(got),
            None => shown = None,
        }
        tokio::select! {
            Some(event) = events.recv() => match event {
                UpgradeEvent::Link(id, link_event) => plan.on_event(id, link_event, Instant::now()),
                UpgradeEvent::CommandEnded(result) => plan.command_ended(result, Instant::now()),
            },
            _ = ticks.tick() => {}
            _ = interrupt.recv() => plan.interrupted(),
            _ = terminate.recv() => plan.interrupted(),
        }
    }
}
