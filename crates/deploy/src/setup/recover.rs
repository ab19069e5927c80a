//! `plainsong apply --recover`: makes a new cluster of the best survivor, and starts it. An ordinary apply then refills the others.
//!
//! Promises
//! - Nothing is changed while the cluster serves, or the hosts that answer have the disks to serve.
//! - The survivors run while the question is open, and are started again after a failure, because they may be all that pages.
//! - No kept alert is deleted before the chosen replica has it on its disk.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use chat::{Millis, comma_separated};
use futures_util::future::join_all;
use hyper::Request;
use plainsong_command::output::{self, confirm};
use plainsong_command::report::Report;
use plainsong_command::shell::Shell;
use plainsong_command::shell::template::{self, ReplicaLocation};
use plainsong_command::{Exit, Failure, block_on};
use plainsong_server::config::{Config, PACKAGED_FILE, ReplicaConfig};
use plainsong_server::outbound::HttpClient;

use super::apply::UNCHANGED;
use super::bundle::Bundle;
use super::local::find_replica;
use super::options::RolloutArgs;
use super::refill::{host_of, read_disk};
use super::target::Target;
use super::watch::query;
use crate::recovery::choice::{self, NoSurvivor};
use crate::recovery::disk::Disk;
use crate::recovery::kept::KeptFiles;
use crate::restore::RECOVERY_EFFECTS;
use crate::tasks::Task;

/// A host that lets nobody log in for this long counts as lost.
const LOGIN_MAX: Duration = Duration::from_secs(20);
/// How long the web port of such a host may take to say that it serves.
const HEALTH_MAX: Duration = Duration::from_secs(5);

/// One run of the command.
pub(super) struct Recovery<'a> {
    pub args: &'a RolloutArgs,
    pub file: &'a Path,
    pub config: &'a Config,
}

/// The result of one look at the survivors.
struct Survey {
    disks: Vec<Disk>,
    /// The replicas whose hosts do not answer, or whose files cannot be read.
    lost: Vec<u16>,
    /// A line for each replica.
    lines: String,
}

impl<'a> Recovery<'a> {
    /// Returns the replicas that are still missing, or `None` after a dry run.
    pub fn run(&self) -> Result<Option<Vec<u16>>, Failure> {
        let unchanged = |failure: Failure| failure.within(UNCHANGED);
        let survivors = self.reach_survivors().map_err(unchanged)?;
        self.refuse_if_serving(&survivors).map_err(unchanged)?;
        let survey = self.survey(&survivors).map_err(unchanged)?;
        output::print(&survey.lines)?;
        let chosen = self.choose(&survey).map_err(unchanged)?;
        verify(host_of(chosen, &survivors)).map_err(unchanged)?;
        output::print(&describe(chosen, &survey.disks))?;
        if self.args.dry_run {
            return Ok(None);
        }
        confirm(&self.config.cluster, self.args.yes)?;
        // Hosts may have returned while the question was open.
        let running = self.refuse_if_serving(&survivors).map_err(unchanged)?;
        let (host, lost) = self.replace_cluster(&survivors, chosen).inspect_err(|_| {
            for target in survivors.iter().filter(|it| running.iter().any(|report| report.answered_by == it.id())) {
                output::print_stderr(&format!("starting replica {} again", target.id()));
                // The failure that has led here matters more, and `systemctl` prints its own.
                let _ = target.systemctl("start", &target.unit());
            }
        })?;
        let id = host.id();
        if !host.systemctl("start", &host.unit())? {
            let next = format!("`journalctl -u {}` on {} says why", host.unit(), host.replica.host);
            return Err(Failure::new(Exit::Failed, format!("replica {id} is recovered, but does not start: {next}")));
        }
        output::print(&format!("replica {id} is recovered, and serves\n"))?;
        Ok(Some(lost))
    }

    /// Tries all hosts at once, because each that is down takes the whole time limit.
    fn reach_survivors(&self) -> Result<Vec<Target<'a>>, Failure> {
        let Self { args, config, .. } = *self;
        args.skip.iter().try_for_each(|id| find_replica(config, *id).map(drop))?;
        let mut hosts = Vec::new();
        for replica in config.replicas.iter().filter(|replica| !args.skip.contains(&replica.id)) {
            output::print_stderr(&format!("checking {}", replica.host));
            hosts.push((replica, Shell::find(config, &ReplicaLocation::of(replica), args.via.as_deref())?));
        }
        let log_in = async |shell: &Shell| {
            let give_up = async {
                tokio::time::sleep(LOGIN_MAX).await;
                "it did not answer in time".to_owned()
            };
            template::capture(&shell.line("echo reached"), give_up).await
        };
        let answers = block_on(join_all(hosts.iter().map(|(_, shell)| log_in(shell))))?;
        let mut survivors = Vec::new();
        for ((replica, shell), (printed, errors)) in hosts.into_iter().zip(answers) {
            if !printed.contains("reached") {
                let why = errors.trim().lines().next().unwrap_or_default();
                output::print_stderr(&format!("{} does not answer: {}", replica.host, output::column(why)));
                continue;
            }
            let target = Target::reach(replica, shell, Bundle::default(), args.services.no_firewall);
            survivors.push(target.map_err(|failure| {
                Failure::new(
                    failure.exit(),
                    format!("{failure}\nto go on without that host, add --skip {}", replica.id),
                )
            })?);
        }
        Ok(survivors)
    }

    /// Returns the reports of the replicas that run.
    fn refuse_if_serving(&self, survivors: &[Target<'_>]) -> Result<Vec<Report>, Failure> {
        let Self { args, file, config } = *self;
        let reports = query(file)?;
        let is_serving = |report: &&Report| report.leader.is_some() && report.health(config.replication).is_ok();
        let by_report = reports.iter().find(is_serving).map(|report| report.answered_by);
        // A failed login says little about a host's replica.
        let is_silent = |replica: &&ReplicaConfig| {
            !args.skip.contains(&replica.id) && survivors.iter().all(|target| target.replica.id != replica.id)
        };
        let client = HttpClient::from_env(config.own_authorities().unwrap_or_default());
        let ask = async |replica: &ReplicaConfig| {
            let request = Request::get(config.web_url(replica)? + "/health").body(Default::default()).ok()?;
            let response = tokio::time::timeout(HEALTH_MAX, client.fetch(request)).await.ok()?.ok()?;
            (response.status().is_success() && response.body().trim_ascii() == b"ok").then_some(replica.id.into())
        };
        let by_health = || block_on(join_all(config.replicas.iter().filter(is_silent).map(ask)));
        let serving = if by_report.is_some() { by_report } else { by_health()?.into_iter().flatten().next() };
        let Some(id) = serving else { return Ok(reports) };
        let next = "`plainsong apply` starts or refills the other replicas, and --skip leaves out hosts that are down";
        Err(Failure::new(
            Exit::Failed,
            format!("replica {id} says that a majority serves, so there is nothing to recover\n{next}"),
        ))
    }

    fn survey(&self, survivors: &[Target<'_>]) -> Result<Survey, Failure> {
        let mut survey = Survey { disks: Vec::new(), lost: Vec::new(), lines: String::new() };
        for replica in &self.config.replicas {
            let target = survivors.iter().find(|target| target.replica.id == replica.id);
            let has = match target.map(|target| read_disk(self.config, target)).transpose()? {
                None => {
                    survey.lost.push(replica.id);
                    "counts as lost".to_owned()
                }
                Some(Err(why)) => {
                    survey.lost.push(replica.id);
                    format!("counts as lost, because its files cannot be read: {why}")
                }
                Some(Ok(None)) => "has no data".to_owned(),
                Some(Ok(Some(disk))) => {
                    let end = disk.end;
                    let vote = if disk.is_voter { "" } else { ", but no vote" };
                    let replaced = if disk.is_stopped() { ", from before a recovery" } else { "" };
                    survey.disks.push(disk);
                    format!("has {} entries up to {}, of term {}{vote}{replaced}", end.last, Millis(end.time), end.term)
                }
            };
            survey.lines += &format!("replica {} on {} {has}\n", replica.id, replica.host);
        }
        Ok(survey)
    }

    fn choose<'s>(&self, survey: &'s Survey) -> Result<&'s Disk, Failure> {
        let skip = if survey.lost.is_empty() { String::new() } else { format!(" --skip {}", listed(&survey.lost)) };
        choice::survivor(&survey.disks, self.config.replication, self.config.replicas.len()).map_err(|why| {
            let why = match why {
                NoSurvivor::NoVoter => "no host that answers has the data of a voter\n\
                    wait for one, or bring a backup back with `plainsong apply --restore BACKUP`"
                    .to_owned(),
                NoSurvivor::TwoClusters => {
                    "the hosts have the data of different clusters: leave out those of one with --skip".to_owned()
                }
                NoSurvivor::NotLost(ids) => format!(
                    "replica {} can serve without a recovery, as a majority\n\
                     `plainsong apply{skip}` starts what is stopped, and `plainsong status` shows what else is wrong",
                    comma_separated(ids)
                ),
            };
            Failure::new(Exit::Failed, why)
        })
    }

    /// Stops the survivors, and recovers the best, which was `shown` while they ran. Returns its host, and the lost replicas.
    fn replace_cluster<'t>(
        &self,
        survivors: &'t [Target<'t>],
        shown: &Disk,
    ) -> Result<(&'t Target<'t>, Vec<u16>), Failure> {
        survivors.iter().try_for_each(Target::stop)?;
        let survey = self.survey(survivors)?;
        let chosen = self.choose(&survey)?;
        let host = host_of(chosen, survivors);
        if chosen.id != shown.id {
            output::print(&format!("replica {} has got further meanwhile, and is taken instead\n", chosen.id))?;
            verify(host)?;
        }
        for other in survey.disks.iter().filter(|disk| disk.id != chosen.id && disk.end.origin == chosen.end.origin) {
            self.move_kept_alerts(host_of(other, survivors), host)?;
        }
        let reversed = chosen.known_successions(&survey.disks);
        if !reversed.is_empty() {
            host.worker()?.run::<()>(&Task::Learn(self.config.replica_dir(chosen.id), reversed))?;
        }
        let all = self.config.replicas.iter().map(|replica| replica.id).chain(chosen.voters.iter().copied());
        let others = Vec::from_iter(BTreeSet::from_iter(all.filter(|id| *id != chosen.id)));
        let lost = if others.is_empty() { String::new() } else { format!(" --lost {}", listed(&others)) };
        // It asks the others once more, from inside the firewalls.
        let (has_succeeded, printed) = run_on(host, &format!("recover --force --yes -i {}{lost}", chosen.id))?;
        if !has_succeeded {
            return Err(Failure::new(Exit::Failed, format!("{} does not recover:\n{printed}", host.replica.host)));
        }
        Ok((host, survey.lost))
    }

    fn move_kept_alerts(&self, from: &Target<'_>, to: &Target<'_>) -> Result<(), Failure> {
        let dir = |target: &Target<'_>| self.config.replica_dir(target.replica.id);
        let files: KeptFiles = from.worker()?.run(&Task::ReadKept(dir(from)))?;
        if files.is_empty() {
            return Ok(());
        }
        let names = Vec::from_iter(files.keys().cloned());
        to.worker()?.run::<()>(&Task::AddKept(dir(to), files))?;
        from.worker()?.run::<()>(&Task::RemoveKept(dir(from), names))?;
        Ok(output::print(&format!("moved the alerts that replica {} has kept to replica {}\n", from.id(), to.id()))?)
    }
}

fn describe(chosen: &Disk, all: &[Disk]) -> String {
    let reversal = if chosen.known_successions(all).is_empty() {
        ""
    } else {
        "this reverses an earlier recovery: its replicas stop, and what only they have leaves the chat\n"
    };
    format!(
        "replica {} will continue as a new cluster, and anything that was acknowledged without it is lost\n\
         the other survivors will be refilled from it, and the lost replicas will stop by themselves when they return\n\
         {reversal}{RECOVERY_EFFECTS}\n",
        chosen.id
    )
}

/// Fails if the files of the host's replica are damaged, because all others would copy them.
fn verify(target: &Target<'_>) -> Result<(), Failure> {
    let id = target.id();
    output::print_stderr(&format!("verifying replica {id}"));
    let (is_sound, printed) = run_on(target, &format!("verify -i {id}"))?;
    if is_sound {
        return Ok(());
    }
    let next = format!(
        "to take another survivor, add --skip {id}; to take this one as it is, run `plainsong recover` on its host"
    );
    Err(Failure::new(Exit::Failed, format!("replica {id} does not pass `plainsong verify`:\n{printed}\n{next}")))
}

/// Runs a command of this program on a host, with its installed config. Returns whether it has succeeded, and what it has printed.
fn run_on(target: &Target<'_>, words: &str) -> Result<(bool, String), Failure> {
    let mut command = target.shell.command(&format!("plainsong --config {PACKAGED_FILE} {words}"));
    let ended = command.stderr(Stdio::piped()).output()?;
    let printed = String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned();
    let lines = printed.lines().map(|line| format!("  {}", output::column(line.trim_start_matches("plainsong: "))));
    Ok((ended.status.success(), Vec::from_iter(lines).join("\n")))
}

/// Prints ids as the value of an option.
fn listed(ids: &[u16]) -> String {
    Vec::from_iter(ids.iter().map(u16::to_string)).join(",")
}
