//! `plainsong apply`: makes all hosts match the config.
//!
//! It keeps no record of its progress. Each stage compares what it finds with the config, so an interrupted run is simply repeated.

use std::net::IpAddr;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use chat::comma_separated;
use clap::Args;
use plainsong_replica::replica::cluster::health::{BACKUP_DETAIL, CONFIG_DETAIL};
use plainsong_server::acme::AccountKey;
use plainsong_server::config::{Config, FIREWALL_FILE, is_local, program_problem};

use super::bundle::Bundle;
use super::hosts::look_up;
use super::install::{ServiceArgs, Target, load_cluster};
use super::local::{Step, find_replica};
use super::{firewall, rollout};
use crate::access::Servers;
use crate::files::program_files::{programs, sibling_name};
use crate::operator::first_admin::{self, Offer};
use crate::operator::upgrade::command::{self, ReplicaLocation};
use crate::operator::upgrade::shell::Shell;
use crate::operator::upgrade::{self, Purpose, UpgradeArgs};
use crate::status::{self, Report};
use crate::terminal::output;
use crate::{Exit, Failure, block_on, seconds};

pub(crate) const HELP: &str = "\
Run this as root after you have edited a file in /etc/plainsong. It checks the config and every host before it changes anything. Then it \
copies the files as `plainsong setup` does, starts the replicas that are not running, and restarts those with outdated settings one at a \
time. If it is interrupted, run it again. `ssh` and `sudo` must not prompt for a password.

Examples:
  plainsong apply
  plainsong apply --backups 14
  plainsong apply --via 'ssh admin@{host} sudo'";

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long replicas that are all up may take to found their cluster.
const FOUNDING_MAX: Duration = Duration::from_secs(10);

/// The arguments of `plainsong apply`, which `plainsong host` shares.
#[derive(Debug, Args)]
pub struct ApplyArgs {
    /// The prefix that runs a command as root on another host; {host} stands for its name [default: ssh {host}]
    #[arg(long, value_name = "COMMAND")]
    pub via: Option<String>,
    #[command(flatten)]
    pub services: ServiceArgs,
    /// Leave out the hosts of these replicas, because they are down. No replica is restarted then
    #[arg(long, value_name = "ID,…", value_delimiter = ',')]
    pub skip: Vec<u16>,
    /// How long to wait for a DNS record, for the replicas to vote, and for progress after a restart
    #[arg(long, value_name = "SECONDS", default_value = "120", value_parser = seconds)]
    pub timeout: Duration,
    /// How long to watch the cluster between two restarts
    #[arg(long, value_name = "SECONDS", default_value = "5", value_parser = seconds)]
    pub pause: Duration,
    /// Do not ask for confirmation if the cluster is too small to keep serving during a restart
    #[arg(short, long)]
    pub yes: bool,
}

/// Runs `plainsong apply`. `named` is the value of `--config`.
pub fn run(args: &ApplyArgs, named: Option<&Path>) -> Result<(), Failure> {
    let (file, config) = load_cluster(named)?;
    apply(args, file, &config, Bundle::default())
}

/// Applies `config`, which is what `file` says after the `edits`. Those are written once all checks have passed.
pub(super) fn apply(args: &ApplyArgs, file: &Path, config: &Config, mut edits: Bundle) -> Result<(), Failure> {
    if let Some(count) = args.services.backups {
        edits.set_backups(file, count)?;
    }
    let targets = check(args, file, config, &edits).map_err(|failure| failure.within("nothing was changed"))?;
    edits.write(file)?;
    // All firewalls must admit a new host before its replica starts.
    for step in [Step::Copy, Step::Start] {
        targets.iter().try_for_each(|target| target.install(Some(step)))?;
    }
    let isolated = rollout::isolated(&query(file)?, &config.digest(file));
    for target in targets.iter().filter(|target| isolated.contains(&target.replica.id.into())) {
        let id = target.replica.id;
        output::print_stderr(&format!(
            "restarting replica {id}, which has other settings and no contact with the leader"
        ));
        // If this fails, the following wait names the replica.
        target.shell.command(&format!("systemctl restart plainsong@{id}")).status()?;
    }
    let ids: Vec<u64> = targets.iter().map(|target| target.replica.id.into()).collect();
    let mut reports = Vec::new();
    wait_for("all replicas to vote", args.timeout, "`plainsong check-config --online` looks for the cause", || {
        reports = query(file)?;
        Ok(rollout::obstacle(&ids, &reports))
    })?;
    restart_outdated(args, file, config, &reports)?;
    for target in targets.iter().filter(|target| target.takes_backups()) {
        if reports.iter().all(|report| report.detail(target.replica.id.into(), BACKUP_DETAIL).is_none()) {
            take_first_backup(target)?;
        }
    }
    output::print(&format!("done: these replicas vote, and run with this config: {}\n", comma_separated(ids)))?;
    offer_first_admin(file, config)
}

/// Offers a link for the first admin if the cluster serves, or is about to, and has no accounts.
pub(super) fn offer_first_admin(file: &Path, config: &Config) -> Result<(), Failure> {
    let deadline = Instant::now() + FOUNDING_MAX;
    loop {
        let reports = query(file).unwrap_or_default();
        if rollout::leading(&reports).is_some() {
            break;
        }
        // The first start needs all replicas.
        if reports.len() < config.replicas.len() || Instant::now() >= deadline {
            return Ok(());
        }
        thread::sleep(POLL_INTERVAL);
    }
    let Some(Offer { text, link }) = first_admin::offer(config, None) else { return Ok(()) };
    output::print_stderr(&text);
    Ok(link.map_or(Ok(()), |link| output::print(&format!("{link}\n")))?)
}

/// Checks the files, the cluster and every host. Returns the hosts, this machine first: after a restore, it has the data.
fn check<'a>(args: &ApplyArgs, file: &Path, config: &'a Config, edits: &Bundle) -> Result<Vec<Target<'a>>, Failure> {
    for id in &args.skip {
        find_replica(config, *id)?;
    }
    check_files(file, config)?;
    let reports = query(file)?;
    if let Some(id) = rollout::unlisted_member(config, &reports) {
        let next = format!("use the config of a host that lists it, or run `plainsong remove -i {id}` first");
        return Err(Failure::new(Exit::Config, format!("replica {id} is a member, but is not in the config: {next}")));
    }
    let mut targets = Vec::new();
    for replica in config.replicas.iter().filter(|replica| !args.skip.contains(&replica.id)) {
        output::print_stderr(&format!("checking {}", replica.host));
        let shell = Shell::find(config, &ReplicaLocation::of(replica), args.via.as_deref())?;
        let mut bundle = Bundle::collect(file, config, replica)?;
        bundle.overlay(edits);
        if let Some(rules) = bundle.get(FIREWALL_FILE).filter(|_| !args.services.no_firewall && targets.is_empty()) {
            check_firewall(rules, config, &args.skip)?;
        }
        let target = Target::reach(replica, shell, bundle, args.services.no_firewall).map_err(|failure| {
            Failure::new(
                failure.exit(),
                format!("{failure}\nif that host is down, add --skip {} to go on without it", replica.id),
            )
        })?;
        if target.is_outdated && rollout::leading(&reports).is_some_and(|best| !best.is_voter(replica.id.into())) {
            let why = format!(
                "{} has release 0.5, whose `setup` cannot join a cluster: install this release there",
                replica.host
            );
            return Err(Failure::new(Exit::Failed, why));
        }
        check_unattended(&target.shell, args.timeout)?;
        target.install(Some(Step::Check))?;
        targets.push(target);
    }
    targets.sort_by_key(|target| !target.shell.is_local());
    Ok(targets)
}

/// Checks the content of the files next to the config. Each host checks that it has the others.
fn check_files(file: &Path, config: &Config) -> Result<(), Failure> {
    config.read_secret()?;
    config.acme.as_ref().map(|acme| AccountKey::read(&acme.account_key)).transpose()?;
    config.certificate_warnings()?;
    for mut service in config.oncall.services() {
        service.token_file = service.token_file.and_then(|path| Some(file.with_file_name(sibling_name(file, &path)?)));
        service.read_token().map_err(|why| Failure::new(Exit::Config, why))?;
    }
    for program in programs(config).filter_map(|path| sibling_name(file, path)).map(|name| file.with_file_name(name)) {
        if let Some(why) = program_problem(&program) {
            return Err(Failure::new(Exit::Config, format!("{} {why}", program.display())));
        }
    }
    Ok(())
}

/// Fails if the rules would cut a replica off or expose it. All hosts load them at once, so a mistake could cost the majority.
fn check_firewall(rules: &str, config: &Config, skipped: &[u16]) -> Result<(), Failure> {
    for replica in config.replicas.iter().filter(|replica| !skipped.contains(&replica.id)) {
        let mut addresses = look_up(&replica.host).unwrap_or_default();
        // Behind a NAT, the others know this machine by another address than it does.
        addresses
            .retain(|address| !matches!(address, IpAddr::V4(own) if own.is_private() && is_local((*own, 0).into())));
        let problem = if config.replicas.len() > 1 && firewall::shuts_out(rules, &addresses) {
            format!("does not admit {} ({})", replica.host, comma_separated(&addresses))
        } else if firewall::leaves_open(rules, replica.internal_port) {
            format!("does not close the internal port {}", replica.internal_port)
        } else {
            continue;
        };
        return Err(Failure::new(
            Exit::Config,
            format!("{FIREWALL_FILE} {problem}: correct it, or use a host that has the current files"),
        ));
    }
    Ok(())
}

/// Fails unless commands run without a terminal, as the restarts do.
fn check_unattended(shell: &Shell, limit: Duration) -> Result<(), Failure> {
    let line = shell.line("echo reached");
    let give_up = async {
        tokio::time::sleep(limit).await;
        "it did not finish in time".to_owned()
    };
    let (printed, errors) = block_on(command::capture(&line, give_up))?;
    if printed.contains("reached") {
        return Ok(());
    }
    Err(Failure::new(
        Exit::Failed,
        format!("`{line}` must work without a prompt, so use a key or an agent: {}", errors.trim()),
    ))
}

/// Returns the reports of the replicas that answer, which may be none.
fn query(file: &Path) -> Result<Vec<Report>, Failure> {
    let answers = block_on(status::reports(&Servers::of_config(file)?, file))?;
    Ok(answers.unwrap_or_default().into_iter().map(|(_, report)| report).collect())
}

/// Polls `find_obstacle` until there is none, and prints each new one.
pub(super) fn wait_for(
    goal: &str,
    limit: Duration,
    advice: &str,
    mut find_obstacle: impl FnMut() -> Result<Option<String>, Failure>,
) -> Result<(), Failure> {
    let began = Instant::now();
    let mut shown = String::new();
    while let Some(obstacle) = find_obstacle()? {
        if began.elapsed() >= limit {
            let why = format!("gave up waiting for {goal}: {obstacle}\n{advice}; then repeat the command");
            return Err(Failure::new(Exit::Temporary, why));
        }
        if obstacle != shown {
            output::print_stderr(&format!("waiting up to {} s for {goal}: {obstacle}", limit.as_secs()));
            shown = obstacle;
        }
        thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

fn restart_outdated(args: &ApplyArgs, file: &Path, config: &Config, reports: &[Report]) -> Result<(), Failure> {
    let digest = config.digest(file);
    let only = rollout::to_restart(reports, &digest);
    if only.is_empty() {
        return Ok(());
    }
    let ApplyArgs { timeout, pause, yes, .. } = *args;
    let waiting = format!("the files are copied, and these replicas need a restart: {}", comma_separated(&only));
    if !args.skip.is_empty() {
        let next = "run `plainsong apply` when all hosts are back";
        return Err(Failure::new(Exit::Temporary, format!("{waiting}\na restart could stop the cluster now: {next}")));
    }
    output::print_stderr(&waiting);
    let restart = UpgradeArgs { run: None, via: args.via.clone(), only, timeout, pause, yes, servers: Vec::new() };
    upgrade::restart_services(&restart, config, file, Purpose::Config).map_err(|failure| failure.within("restart"))?;
    let differs = |report: &Report| report.own_detail(CONFIG_DETAIL).is_some_and(|own| own != digest);
    if let Some(id) = query(file)?.into_iter().find(differs).map(|report| report.answered_by) {
        let next = format!("`systemctl cat plainsong@{id}` on its host shows which config it reads");
        return Err(Failure::new(Exit::Failed, format!("replica {id} still runs with other settings: {next}")));
    }
    Ok(())
}

/// Runs the service that the timer will run, so that a problem shows now and not at night.
fn take_first_backup(target: &Target<'_>) -> Result<(), Failure> {
    let host = &target.replica.host;
    let unit = format!("plainsong-backup@{}", target.replica.id);
    output::print_stderr(&format!("waiting for the first backup on {host}"));
    if target.shell.command(&format!("systemctl start {unit}")).status()?.success() {
        return Ok(());
    }
    Err(Failure::new(Exit::Failed, format!("the backup on {host} has failed: `journalctl -u {unit}` there says why")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_firewall_must_admit_every_host_that_is_not_skipped() {
        let replicas =
            comma_separated((1..=2).map(|id| format!("{{id: {id}, host: 192.0.2.{id}, port: 1, internal_port: 2}}")));
        let config = Config::parse(format!("secret_file: s\nreplicas: [{replicas}]").as_bytes()).expect("it is valid");
        let rules = "ip saddr { 192.0.2.1 } accept\ntcp dport { 1, 2 } iif != lo drop\n";
        assert!(
            check_firewall(rules, &config, &[]).is_err_and(|why| why.to_string().contains("does not admit 192.0.2.2"))
        );
        assert!(check_firewall(rules, &config, &[2]).is_ok());
    }
}
