//! `plainsong status`: shows which replica leads, which are up, which lag, and whether the cluster serves.
//!
//! It queries all replicas concurrently, and shows the answer with the highest term that has a leader, preferably the leader's own. A
//! replica that is cut off may also answer, but with outdated information.

pub(crate) mod backups;
mod certificates;
mod damage;
pub(crate) mod files;
pub(crate) mod paging;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{self, Path, PathBuf};
use std::time::{Duration, SystemTime};

use chat::{Millis, comma_separated};
use clap::Args;
use futures_util::future::join_all;
use plainsong_command::access::{Servers, via};
use plainsong_command::report::{Report, ask, links};
use plainsong_command::{Exit, Failure, block_on, follow_up, output};
use plainsong_replica::on_call::finding::Finding;
use plainsong_replica::replica::cluster::foreign::{FOREIGN_REPLICA_DETAIL, LEFT_BEHIND_DETAIL};
use plainsong_server::config::{Config, FIREWALL_FILE, PACKAGED_FILE};
use plainsong_server::server::host_files::{ARCHIVE_SET_ASIDE_DETAIL, SET_ASIDE_DETAIL};
use tokio::time::{Instant, interval};

/// How long to keep asking before the cluster is reported as not serving. An election and its first heartbeats take less time.
const ELECTION_WAIT_MAX: Duration = Duration::from_secs(1);

/// How often the replicas are asked while the cluster does not serve.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The cluster id that a replica reports before it belongs to a cluster.
pub(crate) const BLANK: &str = "-";

/// The advice to an operator about attached files that no replica has.
pub const LOST_FILES_ADVICE: &str = "copy the files from an earlier backup into the directory `files` of any replica, or erase their \
    messages with `plainsong message erase ID`";

/// The arguments of `plainsong status`.
#[derive(Debug, Args)]
pub struct StatusArgs {
    /// Query this replica instead of those in the config; may be repeated
    #[arg(long = "server", value_name = "HOST:PORT")]
    pub servers: Vec<String>,
    /// Use exit codes for monitoring: 0 if the cluster can survive a failure; 1 if the next failure would stop it, a link is broken, a
    /// second cluster is running, a log is damaged, an attached file is lost, an automatic certificate is not renewed or paging has a problem; 2
    /// if it cannot serve clients
    #[arg(long)]
    pub check: bool,
    /// Let problems with paging not affect the exit code, for scripts that ask whether a replica may be restarted. With it, a
    /// cluster of one replica always exits with 1
    #[arg(long, requires = "check")]
    pub ignore_paging: bool,
    /// Also exit with 1 if a backup is overdue, or there is none
    #[arg(long, requires = "check")]
    pub backups: bool,
    /// Also exit with 1 if a replica has other settings, or other tokens, scripts or firewall rules
    #[arg(long, requires = "check")]
    pub files: bool,
}

/// Runs `plainsong status`: asks all replicas for the cluster's status, and prints the best-informed answer.
pub fn run(args: &StatusArgs, file: &Path) -> Result<(), Failure> {
    let servers = Servers::find(&args.servers, file)?;
    let replication = servers.replication;
    let [silent, stopped] = if args.check { [Exit::CRITICAL; 2] } else { [Exit::Unavailable, Exit::Temporary] };
    let (report, all) =
        block_on(wait_for_report(&servers, file))?.map_err(|response| Failure::new(silent, response))?;
    let config = (file.is_file() || servers.is_complete).then(|| Config::load(file).ok()).flatten();
    let findings = block_on(paging::findings(&all, config.as_ref()))?;
    let (host_lines, differences) = host_lines(&servers, file, &all);
    let holds = block_on(paging::hold_lines(&all, config.as_ref()))?;
    output::print(&(report.table(replication) + &host_lines + &warnings(&all, &findings) + &holds))?;
    if report.health(replication).is_err() {
        let next = if report.broken_links.is_empty() {
            "start the replicas that are down, and free space on full disks; if they all look healthy, try again in a second"
        } else {
            links::ADVICE
        };
        let last_resort = "\nif a majority will not return soon, `plainsong apply --recover` goes on from a survivor, or without the package \
            `plainsong recover`: see docs/hosting/outage.md";
        let last_resort = if report.leader.is_none() { last_resort } else { "" };
        return Err(Failure::new(stopped, format!("the cluster does not serve: {next}{last_resort}")));
    }
    if args.check && second_cluster(&all).is_some() {
        return Err(Failure::new(Exit::WARNING, "a second cluster runs"));
    }
    if args.check && !report.broken_links.is_empty() {
        return Err(Failure::new(Exit::WARNING, format!("a link is broken: {}", links::ADVICE)));
    }
    if args.check
        && let Some(why) = damage::of_logs(&all).next()
    {
        return Err(Failure::new(Exit::WARNING, why.trim_end()));
    }
    if args.check && lost_files(&all).is_some() {
        return Err(Failure::new(
            Exit::WARNING,
            "attached files are lost: restore them from a backup, or erase their messages",
        ));
    }
    if args.check && certificate_warnings(&all).iter().any(|warning| warning.is_automatic) {
        return Err(Failure::new(Exit::WARNING, "an automatic certificate is missing, refused or not renewed"));
    }
    // A single replica never has a margin, so that would hide every other finding. A script that restarts it must still be told.
    let is_alone = config.is_some_and(|config| config.replicas.len() == 1) && report.replicas().count() == 1;
    if args.check && report.survives == 0 && (!is_alone || args.ignore_paging) {
        let why = "the next failure stops the cluster; start the replicas that are down, fix full or slow disks, or wait \
                   until all have caught up";
        return Err(Failure::new(Exit::WARNING, why));
    }
    if args.check
        && !args.ignore_paging
        && let Some(problem) = findings.iter().find(|finding| finding.is_problem())
    {
        return Err(Failure::new(
            Exit::WARNING,
            format!("pages may wake nobody: {}", output::column(&problem.to_string())),
        ));
    }
    let overdue = backups::overdue(&all, true).filter(|_| args.backups);
    match overdue.or(differences.into_iter().next().filter(|_| args.files)) {
        Some(why) => Err(Failure::new(Exit::WARNING, why)),
        None => Ok(()),
    }
}

/// Returns the findings of `plainsong status` for the end of a command that has changed the cluster, with the table if it `has_table`.
/// `given` are the values of `--server`. What it finds does not make that command fail.
pub(crate) fn conclusion(given: &[String], file: &Path, has_table: bool) -> Result<String, Failure> {
    let servers = Servers::find(given, file)?;
    let (report, all) = match block_on(wait_for_report(&servers, file))? {
        Ok(reports) => reports,
        Err(why) => return Ok(format!("warning: {why}\n")),
    };
    let config = (file.is_file() || servers.is_complete).then(|| Config::load(file).ok()).flatten();
    let findings = block_on(paging::findings(&all, config.as_ref()))?;
    let cluster = if has_table { report.table(servers.replication) } else { report.summary(servers.replication) };
    let holds = block_on(paging::hold_lines(&all, config.as_ref()))?;
    Ok(cluster + &host_lines(&servers, file, &all).0 + &warnings(&all, &findings) + &holds)
}

/// Prints those findings to standard error, because scripts read the other lines of `apply` and `upgrade`.
pub(crate) fn conclude(given: &[String], file: &Path) -> Result<(), Failure> {
    conclusion(given, file, false).map(|findings| output::print_stderr(&findings))
}

/// Returns what `plainsong status` prints, for `plainsong report`. It names the replicas' release even if all run the same one.
pub async fn for_report(file: &Path) -> Result<String, Failure> {
    let servers = Servers::find(&[], file)?;
    let (report, all) =
        wait_for_report(&servers, file).await.map_err(|response| Failure::new(Exit::Unavailable, response))?;
    // A report is for strangers, so it names no people and no rooms.
    let warnings = warnings(&all, &paging::findings(&all, None).await) + &paging::hold_lines(&all, None).await;
    let equal = report.release_line(1..2);
    Ok(report.table(servers.replication) + &equal + &host_lines(&servers, file, &all).0 + &warnings)
}

/// Returns the folders that the running replicas have set aside, with the id of each one's replica.
pub async fn set_aside_folders(file: &Path, config: &Config) -> Result<Vec<(u16, PathBuf)>, Failure> {
    let mut folders = Vec::new();
    for (_, report) in reports(&Servers::of_config(file)?, file).await.unwrap_or_default() {
        let Ok(id) = u16::try_from(report.answered_by) else { continue };
        let places =
            [(SET_ASIDE_DETAIL, Some(config.replica_dir(id))), (ARCHIVE_SET_ASIDE_DETAIL, config.archive_dir(id))];
        for (detail, parent) in places {
            let names = report.own_detail(detail).unwrap_or_default().split_terminator('/');
            folders.extend(names.map(|name| (id, parent.clone().unwrap_or_default().join(name))));
        }
    }
    Ok(folders)
}

/// Returns the best report and those of all replicas, as soon as the best says that the cluster serves, or else after
/// [`ELECTION_WAIT_MAX`].
async fn wait_for_report(servers: &Servers, file: &Path) -> Result<(Report, Vec<Report>), String> {
    let deadline = Instant::now() + ELECTION_WAIT_MAX;
    let mut ticks = interval(POLL_INTERVAL);
    loop {
        ticks.tick().await;
        let reports: Vec<Report> = reports(servers, file).await?.into_iter().map(|(_, report)| report).collect();
        let best = reports.iter().max_by_key(|report| report.rank()).expect("one has answered");
        if best.health(servers.replication).is_ok() || Instant::now() >= deadline {
            return Ok((Report { broken_links: links::broken(best, &reports), ..best.clone() }, reports));
        }
    }
}

/// Asks all `servers` for their status, and returns the address and report of each one that answers. If none does, it
/// fails with the errors of all of them.
pub(super) async fn reports(servers: &Servers, file: &Path) -> Result<Vec<(String, Report)>, String> {
    let answers = join_all(servers.addresses.iter().map(|server| report_from(servers, server))).await;
    let mut reports = Vec::new();
    let mut failures = String::new();
    for (server, answer) in servers.addresses.iter().zip(answers) {
        match answer {
            Ok(report) => reports.push((server.clone(), report)),
            Err(error) => failures += &format!("  {server}: {error}\n"),
        }
    }
    if reports.is_empty() {
        return Err(format!("no replica answers:\n{failures}{}", servers.start_advice(file)));
    }
    Ok(reports)
}

/// Returns the warnings that need the reports of all replicas: about a `tls_port` that is not open yet, certificates, a second cluster,
/// damaged logs, lost files, disk space and paging.
fn warnings(reports: &[Report], findings: &[Finding]) -> String {
    let closed = comma_separated(reports.iter().filter(|report| report.lacks_tls).map(|report| report.answered_by));
    let next = "clients with this config reach it only after its restart (`plainsong upgrade --help`)";
    let closed = (!closed.is_empty()).then(|| format!("`tls_port` is not open yet on replica {closed}: {next}\n"));
    let certificates = certificate_warnings(reports).into_iter().map(|warning| warning.text + "\n");
    closed
        .into_iter()
        .chain(certificates)
        .chain(second_cluster(reports))
        .chain(left_behind(reports))
        .chain(damage::of_logs(reports))
        .chain(lost_files(reports))
        .chain(low_space(reports))
        .chain(findings.iter().map(paging::line))
        .collect()
}

/// Returns the lines about backups, settings and copied files, and apart from that the differences among them. They affect the exit code
/// only on request.
fn host_lines(servers: &Servers, file: &Path, reports: &[Report]) -> (String, Vec<String>) {
    // Only the config of a host or of the operator is compared, because a client's need not have all settings.
    let config = (servers.is_complete && file.is_file()).then(|| Config::load(file).ok()).flatten();
    let is_for_hosts = file.with_file_name(FIREWALL_FILE).exists() || via::choose(file, None).is_some();
    let config = config
        .filter(|config| is_for_hosts || config.replicas.iter().any(|replica| config.replica_dir(replica.id).exists()));
    let is_installed =
        config.is_some() && (is_for_hosts || path::absolute(file).is_ok_and(|file| file == Path::new(PACKAGED_FILE)));
    let differences = files::differences(reports, config.as_ref().map(|config| (file, config)));
    let overdue = backups::overdue(reports, false).map(|why| format!("warning: {why}"));
    let removal = config.as_ref().and_then(|config| paging::removal(reports, config));
    let lines =
        backups::ages(reports, is_installed).into_iter().chain(overdue).chain(differences.clone()).chain(removal);
    let others = backups::other_clusters(reports, config.as_ref().map(|config| (file, config)));
    (lines.map(|line| line + "\n").chain(others).collect(), differences)
}

fn certificate_warnings(reports: &[Report]) -> Vec<certificates::CertificateWarning> {
    certificates::warnings(reports, Millis::from_system_time(SystemTime::now()))
}

/// Returns a warning if a replica has found that no replica has the files of some messages. Each one finds that out by itself.
fn lost_files(reports: &[Report]) -> Option<String> {
    let report = reports.iter().max_by_key(|report| report.lost_files())?;
    let count = report.lost_files();
    let id = report.answered_by;
    let next = LOST_FILES_ADVICE;
    (count > 0).then(|| {
        format!("lost files of messages: {count}, which no replica has; `plainsong verify -i {id}` lists them\nnext: {next}\n")
    })
}

/// Returns a warning if any replica knows of a disk with little space left.
fn low_space(reports: &[Report]) -> Option<String> {
    let low = reports.iter().flat_map(|report| report.details("disk")).filter(|(_, value)| *value == "low");
    let ids = BTreeSet::from_iter(low.map(|(id, _)| id));
    let next = "free some or enlarge the disk, because alerts are refused once most disks are full";
    (!ids.is_empty()).then(|| format!("warning: disk space is low on replica {}: {next}\n", comma_separated(ids)))
}

/// Returns a warning that names the clusters, if the replicas that have answered, and those that have dialed them, are not all in one.
fn second_cluster(reports: &[Report]) -> Option<String> {
    let mut clusters = BTreeMap::<&str, BTreeSet<u64>>::new();
    for report in reports.iter().filter(|report| report.cluster != BLANK) {
        clusters.entry(&report.cluster).or_default().insert(report.answered_by);
        for (replica, cluster) in report.details(FOREIGN_REPLICA_DETAIL) {
            clusters.entry(cluster).or_default().insert(replica);
        }
    }
    let each = clusters.iter().map(|(cluster, ids)| format!("replica {} of cluster {cluster}", comma_separated(ids)));
    let next =
        "messages do not pass between them. Stop the replicas of the one that you give up, and move their data aside";
    (clusters.len() > 1).then(|| format!("a second cluster runs: {}\n{next}\n", each.collect::<Vec<_>>().join("; ")))
}

/// Returns a line about the replicas that have not joined since a recovery, because starting them is not enough.
fn left_behind(reports: &[Report]) -> Option<String> {
    let best = reports.iter().max_by_key(|report| report.rank())?;
    let ids = comma_separated(best.details(LEFT_BEHIND_DETAIL).filter(|(_, by)| *by == "recovery").map(|(id, _)| id));
    let next = "when its host is back, `plainsong apply` refills it; without the package, run `plainsong rebuild --from-others -i ID` \
        there, and start it";
    (!ids.is_empty())
        .then(|| follow_up::complete(&format!("replica {ids} has not joined since the recovery: {next}\n")))
}

async fn report_from(servers: &Servers, server: &str) -> io::Result<Report> {
    let (mut connection, tls_error) = servers.open_for_status(server).await?;
    let report = ask(&mut connection).await?;
    if tls_error.is_some() && report.lacks_certificate() {
        return Ok(Report { tls_failure: report.certificate_delay(), ..report });
    }
    let lacks_tls = tls_error.as_ref().is_some_and(|error| error.kind() == io::ErrorKind::ConnectionRefused);
    let tls_failure = tls_error.filter(|_| !lacks_tls).map(|error| error.to_string());
    Ok(Report { lacks_tls, tls_failure, ..report })
}
