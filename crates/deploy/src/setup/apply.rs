//! `plainsong apply`: makes all hosts match the config.
//!
//! It keeps no record of its progress. Each stage compares what it finds with the config, so an interrupted run is simply repeated.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::comma_separated;
use clap::{Args, ValueHint};
use plainsong_command::access::{routes, via};
use plainsong_command::report::Report;
use plainsong_command::shell::SSH;
use plainsong_command::{Exit, Failure, output};
use plainsong_server::config::Config;

use super::bundle::Bundle;
use super::deploy::Deployment;
use super::inspection::have_lost_all_data;
use super::local::Step;
use super::options::{RolloutArgs, load_cluster};
use super::paging::{self, VerdictBefore};
use super::recover::Recovery;
use super::refill::Refill;
use super::restore::Restore;
use super::review::{self, Review};
use super::target::Target;
use super::watch::{offer_first_admin, query, wait_for};
use super::{backups, fetch, preflight, rollout};
use crate::backup::before_upgrade;
use crate::status;

/// The text at the end of `--help`.
pub const HELP: &str = "\
Run this after `plainsong init`, and whenever you have edited the config or a file beside it. It checks the config and every host, and \
shows what will change. Then it copies the files, starts the replicas that are not running, and restarts those with outdated settings, \
one host at a time. If a replica does not start, the old files are put back. If the command is interrupted, run it again.

It refills a host whose cluster a recovery has replaced, after it has shown what only that host has.

It refuses to undo a change that this copy of the config has never seen. `ssh` and `sudo` must not prompt for a password.

Examples:
  plainsong apply --via 'ssh admin@{host} sudo'
  plainsong apply --dry-run
  plainsong apply --fetch
  plainsong apply --backups 14
  plainsong apply --recover
  plainsong apply --restore /var/backups/plainsong";

/// How long replicas may take to notice files that need no restart.
const NOTICED_WITHIN: Duration = Duration::from_secs(6);
pub(super) const UNCHANGED: &str = "nothing was changed";

/// The arguments of `plainsong apply`.
#[derive(Debug, Args)]
pub struct ApplyArgs {
    /// Change no host, but bring the changes that this copy of the config has never seen from the hosts
    #[arg(long, conflicts_with_all = ["force", "backups"])]
    fetch: bool,
    /// Bring a lost cluster back from this backup, or from the one with the newest entry in this folder. It is looked for here, and then on the hosts;
    /// HOST:PATH names one of them. What the hosts have is set aside
    #[arg(long, value_name = "BACKUP", value_hint = ValueHint::DirPath, conflicts_with_all = ["fetch", "new_cluster"])]
    restore: Option<PathBuf>,
    /// Restore the backup although a host has messages or other changes that it lacks
    #[arg(long, requires = "restore")]
    ignore_newer: bool,
    /// Make a new cluster of the best surviving replica, because a majority of the hosts is lost or will be down for long. What was
    /// acknowledged without that replica is lost
    #[arg(long, conflicts_with_all = ["fetch", "restore", "new_cluster"])]
    recover: bool,
    #[command(flatten)]
    options: RolloutArgs,
}

/// Runs `plainsong apply`. `named` is the value of `--config`.
pub fn run(args: &ApplyArgs, named: Option<&Path>) -> Result<(), Failure> {
    let (file, config) = load_cluster(named)?;
    let options = RolloutArgs { is_restore: args.restore.is_some(), ..connect(&args.options, file, &config) };
    if let Some(source) = &args.restore {
        let restore = Restore { args: &options, file, config: &config, source, ignores_newer: args.ignore_newer };
        let Some(report) = restore.run()? else { return Ok(output::print(&format!("dry run: {UNCHANGED}\n"))?) };
        let started = apply(&RolloutArgs { is_restored: true, ..options }, file, &config, Bundle::default());
        // What is undone can only be told now, so it is also printed after a failure.
        output::print(&report)?;
        return started;
    }
    if args.recover {
        let recovery = Recovery { args: &options, file, config: &config };
        let Some(skip) = recovery.run()? else { return Ok(output::print(&format!("dry run: {UNCHANGED}\n"))?) };
        let applied = apply(&RolloutArgs { is_recovered: true, skip, ..options }, file, &config, Bundle::default());
        return applied
            .map_err(|failure| failure.within("the cluster is recovered, but in the `plainsong apply` that follows"));
    }
    if !args.fetch {
        return apply(&options, file, &config, Bundle::default());
    }
    let mut targets = preflight::inspect(&options, file, &config, &Bundle::default())?;
    fetch::run(file, &mut targets, options.dry_run)?;
    if !options.dry_run {
        remember_via(&options, file, &targets);
    }
    Ok(())
}

/// Returns the options with the remembered `--via`, and lets this process reach the replicas through it.
pub(super) fn connect(args: &RolloutArgs, file: &Path, config: &Config) -> RolloutArgs {
    let via = via::choose(file, args.via.as_deref());
    routes::use_for(config, Some(via.as_deref().unwrap_or(SSH)));
    RolloutArgs { via, ..args.clone() }
}

/// A machine that is none of the hosts also remembers the default, because its other commands need a tunnel.
fn remember_via(args: &RolloutArgs, file: &Path, targets: &[Target<'_>]) {
    via::remember(file, args.via.as_deref().or(is_elsewhere(targets).then_some(SSH)));
}

fn is_elsewhere(targets: &[Target<'_>]) -> bool {
    targets.iter().all(|target| !target.shell.is_local())
}

/// Applies `config`, which is what `file` says after the `edits`. Those are written once all checks have passed.
pub(super) fn apply(args: &RolloutArgs, file: &Path, config: &Config, mut edits: Bundle) -> Result<(), Failure> {
    if let Some(count) = args.services.backups {
        edits.set_backups(file, count)?;
    }
    let (mut targets, mut reports, review) =
        check(args, file, config, &edits).map_err(|failure| failure.within(UNCHANGED))?;
    if !args.is_restore {
        review::show(&targets, &reports)?;
    }
    let refill = if args.is_restore { Ok(None) } else { Refill::find(config, &targets) };
    let refill = refill.map_err(|failure| failure.within(UNCHANGED))?;
    if args.dry_run {
        refill.as_ref().map(Refill::show).transpose()?;
        let restarts = comma_separated(rollout::to_restart(&reports, &config.digest(file)));
        let restarts = if restarts.is_empty() {
            "no replica needs a restart".to_owned()
        } else {
            format!("these replicas need a restart: {restarts}")
        };
        return Ok(output::print(&format!("{restarts}\ndry run: {UNCHANGED}\n"))?);
    }
    if !args.yes && !args.force {
        review.confirm_removals(&targets)?;
        paging::confirm_removal(&targets, config)?;
        review::confirm_login_change(&targets, &reports, config)?;
    }
    if let Some(refill) = refill {
        let emptied = refill.run(args, &reports)?;
        reports.retain(|report| !emptied.contains(&report.answered_by));
        for target in &mut targets {
            target.found.is_emptied |= emptied.contains(&target.id());
        }
        targets.sort_by_key(|target| target.found.is_empty());
    }
    if !args.is_restore {
        back_up_before_upgrade(args, &targets, &reports, &config.digest(file))
            .map_err(|failure| failure.within(UNCHANGED))?;
    }
    let verdict = VerdictBefore::read(&targets, &reports, config)?;
    edits.write(file)?;
    if is_elsewhere(&targets) && via::choose(file, None).is_none() {
        // If the first installation stops, the commands that look for the cause need it already.
        remember_via(args, file, &targets);
    }
    let revision = review.begin(&targets)?;
    let deployment = Deployment {
        args,
        file,
        config,
        targets: &targets,
        reports: &reports,
        revision: &revision,
        changed: Default::default(),
    };
    let waiting = deployment.run()?;
    review.finish(&revision, true);
    remember_via(args, file, &targets);
    if !waiting.is_empty() {
        let what = format!("the files are copied, and these replicas need a restart: {}", comma_separated(waiting));
        let next = "run `plainsong apply` when all hosts are back";
        return Err(Failure::new(Exit::Temporary, format!("{what}\na restart could stop the cluster now: {next}")));
    }
    let is_committed =
        |target: &&Target<'_>| target.found.snapshot == Some(target.bundle.snapshot()) && !target.found.is_restoring;
    for target in targets.iter().filter(|target| !is_committed(target)) {
        target.take(Step::Commit)?;
    }
    let ids = BTreeSet::from_iter(targets.iter().map(Target::id));
    let own = status::files::OwnFiles::read(file, config);
    let current = await_notice(file, "files", |report| {
        ids.contains(&report.answered_by) && own.as_ref().is_some_and(|own| !own.missing_on(report).is_empty())
    })?;
    let backed_up = backups::take_unproven(&targets, &reports, &current)?;
    if !backed_up.is_empty() {
        await_notice(file, "backups", |report| {
            backed_up.contains(&report.answered_by) && !status::backups::is_recent(report)
        })?;
    }
    if let Some(before) = verdict {
        before.compare(file, config)?;
    }
    if !args.is_restore {
        output::print(&format!("done: these replicas vote, and run with this config: {}\n", comma_separated(ids)))?;
    }
    if !args.skip.is_empty() {
        let skipped = comma_separated(&args.skip);
        output::print_stderr(&format!(
            "replica {skipped} keeps its old files: run `plainsong apply` when its host is back, or else `plainsong host replace`"
        ));
    }
    if args.is_restore {
        output::print(&status::conclusion(&[], file, true)?)?;
    } else {
        status::conclude(&[], file)?;
    }
    offer_first_admin(file, config)
}

/// A replica that is started or restarted gets the release that its host has installed. `digest` is that of the settings to apply.
fn back_up_before_upgrade(
    args: &RolloutArgs,
    targets: &[Target<'_>],
    reports: &[Report],
    digest: &str,
) -> Result<(), Failure> {
    let outdated = rollout::to_restart(reports, digest);
    let hosts = targets.iter().filter(|target| target.found.has_data).map(|target| {
        let report = reports.iter().find(|report| report.answered_by == target.id());
        let is_started = report.is_none() || outdated.contains(&target.id());
        before_upgrade::Host {
            replica: target.replica,
            shell: target.shell.clone(),
            installed: target.installed,
            report,
            is_started,
        }
    });
    before_upgrade::ensure(&Vec::from_iter(hosts), args.yes)
}

/// Checks the files, the cluster and every host. Returns the hosts, and the replicas' answers to `status`.
pub(super) fn check<'a>(
    args: &RolloutArgs,
    file: &'a Path,
    config: &'a Config,
    edits: &Bundle,
) -> Result<(Vec<Target<'a>>, Vec<Report>, Review<'a>), Failure> {
    preflight::check_files(file, config)?;
    let mut targets = preflight::inspect(args, file, config, edits)?;
    let review = Review::new(file, &targets);
    if !args.force {
        review.spare_renewed_certificates(&mut targets);
        review.refuse_to_undo(&targets)?;
    }
    let found = Vec::from_iter(targets.iter().map(|target| &target.found));
    if !args.new_cluster && !args.is_restore && have_lost_all_data(&found, review.knowledge.has_served()) {
        let why = "this cluster has run before, but no host has its data\n\
            bring a backup back with `plainsong apply --restore BACKUP`, as \"Restoring the cluster\" in docs/hosting/backups.md shows\n\
            to start an empty cluster instead, add --new-cluster";
        return Err(Failure::new(Exit::Failed, why));
    }
    let reports = query(file)?;
    preflight::check_hosts(args, config, &targets, &reports)?;
    Ok((targets, reports, review))
}

/// Waits until no replica `is_late` in reporting `what` it has got, so that `plainsong status` agrees. Returns all reports.
fn await_notice(file: &Path, what: &str, is_late: impl Fn(&Report) -> bool) -> Result<Vec<Report>, Failure> {
    let mut reports = Vec::new();
    let goal = format!("the replicas to notice their {what}");
    let noticed = wait_for(&goal, NOTICED_WITHIN, "`plainsong status` shows them", || {
        reports = query(file)?;
        Ok(reports
            .iter()
            .find(|report| is_late(report))
            .map(|late| format!("replica {} reports other {what}", late.answered_by)))
    });
    if let Err(failure) = noticed {
        output::print_stderr(&format!("warning: {failure}"));
    }
    Ok(reports)
}
