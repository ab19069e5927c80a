//! Decides which replica is restarted next, when, and when to stop. Pure: events and the time go in, steps come out.
//!
//! The servers have no lock for upgrades. These rules keep two upgrades from taking two replicas down at the same time:
//!
//! - All upgrades restart in the same order: followers by id, the leader last. Two that begin at the same moment restart the same
//!   replica.
//! - A restart closes the connections of all running upgrades. An upgrade that did not request that restart stops.
//! - An upgrade watches the cluster before its first restart, for longer than another one waits between two.

use std::time::{Duration, Instant};

use plainsong_command::Exit;
use plainsong_replica::replica::cluster::releases::RELEASE;

use super::view::{ClusterView, StatusLinkEvent};

/// The advice that is printed when an upgrade has stopped before it was complete.
pub(super) const REPEAT_ADVICE: &str =
    "next: when `plainsong status` shows that all replicas are healthy, repeat the command";

/// How long the cluster may be unhealthy between two restarts. On a busy machine, a healthy replica can briefly be shown as down.
const UNHEALTHY_MAX: Duration = Duration::from_secs(10);
/// The time within which a replica closes its connections after it was told to stop.
const GONE_WITHIN: Duration = Duration::from_secs(5);
/// How long a restarted replica may be unhealthy before the operator is told why.
const REPORT_AFTER: Duration = Duration::from_secs(10);
/// The shortest and longest time to watch the cluster before the first restart, in multiples of `--pause`. A random time in this range
/// separates two upgrades that begin at the same moment.
const WATCH: [f64; 2] = [2.0, 3.0];
/// The shortest and longest time to watch the cluster between two restarts, in multiples of `--pause`.
const WATCH_BETWEEN: [f64; 2] = [1.0, 1.25];

/// An action that the upgrade's plan asks for.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum UpgradeStep {
    /// Run the operator's restart command for the replica with this id.
    Restart(u64),
    /// Terminate the running command.
    TerminateCommand,
    /// Show this progress message to the operator.
    Inform(String),
    /// Print a result.
    Print(String),
    /// All replicas are restarted.
    Finish,
    /// Stop the upgrade, with this reason and exit code.
    Stop(String, Exit),
}

/// The pause and the timeout of a rolling restart, which the operator may choose.
#[derive(Clone, Copy, Debug)]
pub(super) struct UpgradeTimes {
    /// How long to watch the cluster between two restarts.
    pub pause: Duration,
    /// How long to wait for each sign of progress.
    pub timeout: Duration,
}

impl UpgradeTimes {
    fn watch(&self, [least, most]: [f64; 2], random: &mut fastrand::Rng) -> Duration {
        self.pause.mul_f64(least + random.f64() * (most - least))
    }
}

/// Why the replicas are restarted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    Release,
    /// A changed config. The command that applies it finds out by itself which replicas are left.
    Config,
}

/// The state machine of a rolling restart. It decides which replica is restarted next, when, and when to stop.
#[derive(Debug)]
pub(super) struct UpgradePlan {
    pub view: ClusterView,
    pub purpose: Purpose,
    times: UpgradeTimes,
    random: fastrand::Rng,
    /// The replicas that are left, by id, with their hosts.
    left: Vec<(u64, String)>,
    done: Vec<u64>,
    has_begun: bool,
    phase: UpgradePhase,
    /// The reason to stop and the exit code, once there is one.
    stop_reason: Option<(String, Exit)>,
    steps: Vec<UpgradeStep>,
}

#[derive(Debug)]
enum UpgradePhase {
    /// Waiting until the cluster has been healthy, with the same leader, for the time `pause`.
    Watching {
        pause: Duration,
        leader: Option<u64>,
        healthy_since: Option<Instant>,
        healthy_at: Instant,
    },
    Restarting(Restart),
}

#[derive(Debug)]
struct Restart {
    id: u64,
    host: String,
    release: Option<String>,
    command: CommandState,
    /// When the connection to the replica ended.
    gone_at: Option<Instant>,
    /// The largest and the smallest number of entries that the replica has lacked since its restart.
    lag: Option<(u64, u64)>,
    progress_at: Instant,
    /// Whether the operator was told why the restart is taking long.
    is_reported: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CommandState {
    Running,
    Terminating,
    Succeeded { at: Instant },
}

impl UpgradePlan {
    /// Creates the plan to restart `replicas`, each given as its id and host.
    pub(super) fn new(
        view: ClusterView,
        mut replicas: Vec<(u64, String)>,
        times: UpgradeTimes,
        seed: u64,
        now: Instant,
    ) -> Self {
        replicas.sort();
        let mut random = fastrand::Rng::with_seed(seed);
        let pause = times.watch(WATCH, &mut random);
        let phase = UpgradePhase::Watching { pause, leader: None, healthy_since: None, healthy_at: now };
        let why =
            format!("watching the cluster for {:.0} s, in case another upgrade is running", pause.as_secs_f64().ceil());
        let steps = vec![UpgradeStep::Inform(why)];
        Self {
            view,
            purpose: Purpose::Release,
            times,
            random,
            left: replicas,
            done: vec![],
            has_begun: false,
            phase,
            stop_reason: None,
            steps,
        }
    }

    /// Handles an event of the connection to replica `id`. Stops the upgrade if a replica goes down unexpectedly.
    pub(super) fn on_event(&mut self, id: u64, link_event: StatusLinkEvent, now: Instant) {
        let Some(why) = self.view.on_event(id, link_event, now) else { return };
        let again = format!(
            "replica {id} went down again after its restart ({why}): check whether another upgrade is running, and read the replica's log"
        );
        let exit = if self.has_begun { Exit::Failed } else { Exit::Temporary };
        let message = match &mut self.phase {
            UpgradePhase::Restarting(restart) if restart.id == id => {
                if restart.gone_at.is_none() {
                    restart.gone_at = Some(now);
                    restart.progress_at = now;
                    return;
                }
                again
            }
            UpgradePhase::Restarting(Restart { id: asked, .. }) => format!(
                "replica {id} went down ({why}) while replica {asked} was being restarted: check whether the command restarts the wrong \
                 replica, or another upgrade is running"
            ),
            UpgradePhase::Watching { .. } if self.done.last() == Some(&id) => again,
            UpgradePhase::Watching { .. } => {
                format!(
                    "replica {id} went down ({why}), but this upgrade did not restart it: another upgrade is running, or the replica \
                     crashed"
                )
            }
        };
        self.stop(message, exit);
    }

    /// Handles the end of the restart command, or the failure to start it.
    pub(super) fn command_ended(&mut self, result: Result<(), String>, now: Instant) {
        let UpgradePhase::Restarting(restart) = &mut self.phase else { return };
        restart.command = CommandState::Succeeded { at: now };
        restart.progress_at = now;
        if let Err(why) = result {
            let message = format!("the command for replica {} failed: {why}", restart.id);
            self.stop(message, Exit::Failed);
        }
    }

    /// Handles the operator's request to stop. A running command is killed only on the second request.
    pub(super) fn interrupted(&mut self) {
        let is_again = self.stop_reason.is_some();
        self.stop("interrupted".to_owned(), Exit::Failed);
        if is_again {
            self.terminate_command();
        }
    }

    /// Marks the upgrade as stopping. Only the first reason is kept.
    fn stop(&mut self, why: String, exit: Exit) {
        if self.stop_reason.is_some() {
            return;
        }
        if let UpgradePhase::Restarting(Restart { id, command: CommandState::Running, .. }) = self.phase {
            let next = format!("waiting for the command for replica {id} to finish; press Ctrl-C to stop it");
            self.steps.push(UpgradeStep::Inform(format!("{why}\n{next}")));
        }
        self.stop_reason = Some((why, exit));
    }

    fn terminate_command(&mut self) {
        if let UpgradePhase::Restarting(restart) = &mut self.phase
            && let CommandState::Running = restart.command
        {
            restart.command = CommandState::Terminating;
            self.steps.push(UpgradeStep::TerminateCommand);
        }
    }

    /// Returns how many log entries the restarted replica lacked, and how many of them it has received, or `None` if it
    /// lacked none.
    pub(super) fn progress(&self) -> Option<(u64, u64)> {
        let UpgradePhase::Restarting(Restart { lag: Some((most, least)), .. }) = self.phase else { return None };
        (most > 0).then_some((most, most - least))
    }

    /// Advances the plan, and returns the steps to carry out now, in order.
    pub(super) fn steps(&mut self, now: Instant) -> Vec<UpgradeStep> {
        match self.phase {
            UpgradePhase::Restarting(_) => self.advance_restart(now),
            UpgradePhase::Watching { .. } => self.watch(now),
        }
        std::mem::take(&mut self.steps)
    }

    fn watch(&mut self, now: Instant) {
        let UpgradePhase::Watching { pause, leader, healthy_since, healthy_at } = &mut self.phase else { return };
        let pause = *pause;
        let fault = self.view.fault(now);
        let leads = self.view.leader(now);
        if fault.is_some() || *leader != leads {
            *leader = leads;
            *healthy_since = None;
        }
        if fault.is_none() {
            *healthy_at = now;
        }
        let since = *healthy_since.get_or_insert(now);
        let unwell = now.duration_since(*healthy_at);
        if let Some((why, exit)) = self.stop_reason.take() {
            self.finish_with(why, exit);
            return;
        }
        match fault {
            Some(why) if unwell > UNHEALTHY_MAX => {
                self.finish_with(why, if self.has_begun { Exit::Failed } else { Exit::Temporary });
            }
            None if now.duration_since(since) >= pause => self.restart_next(leads, now),
            _ => {}
        }
    }

    /// Begins the restart of the next replica. The leader is last, because each change of leadership holds up the chat for a moment.
    fn restart_next(&mut self, leader: Option<u64>, now: Instant) {
        let follower = self.left.iter().position(|(id, _)| Some(*id) != leader);
        let (id, host) = self.left.remove(follower.unwrap_or(0));
        self.steps.push(UpgradeStep::Inform(format!("restarting replica {id} ({host})")));
        self.steps.push(UpgradeStep::Restart(id));
        let release = self.view.release(id).map(str::to_owned);
        let command = CommandState::Running;
        self.phase = UpgradePhase::Restarting(Restart {
            id,
            host,
            release,
            command,
            gone_at: None,
            lag: None,
            progress_at: now,
            is_reported: false,
        });
        self.has_begun = true;
    }

    fn advance_restart(&mut self, now: Instant) {
        let UpgradePhase::Restarting(restart) = &mut self.phase else { return };
        let id = restart.id;
        let timeout = self.times.timeout;
        let seconds = timeout.as_secs_f64();
        // Track the lag even while the command runs, because `systemctl restart` returns only when the replica has caught up.
        if let Some(lag) = self.view.lag(id).filter(|_| restart.gone_at.is_some()) {
            let (most, least) = restart.lag.unwrap_or((lag, u64::MAX));
            if lag < least {
                restart.progress_at = now;
            }
            restart.lag = Some((most.max(lag), least.min(lag)));
        }
        let ended_at = match restart.command {
            CommandState::Terminating => return,
            CommandState::Running if now.duration_since(restart.progress_at) > timeout => {
                let why = format!("did not finish within {seconds} s, in which the replica made no progress");
                self.stop_reason.get_or_insert((format!("the command for replica {id} {why}"), Exit::Failed));
                self.terminate_command();
                return;
            }
            CommandState::Running => return,
            CommandState::Succeeded { at } => at,
        };
        if let Some((why, exit)) = self.stop_reason.take() {
            self.finish_with(why, exit);
            return;
        }
        let Some(gone_at) = restart.gone_at else {
            if now.duration_since(ended_at) > GONE_WITHIN.min(timeout) {
                let why =
                    format!("the command for replica {id} succeeded, but did not restart it: correct the command");
                self.finish_with(why, Exit::Failed);
            }
            return;
        };
        match self.view.fault(now) {
            None => self.restarted(now.duration_since(gone_at), now),
            Some(fault) if now.duration_since(restart.progress_at) > timeout => {
                let next = format!("check the log of replica {id}");
                let why = format!("no progress for {seconds} s: {fault}; {next}");
                self.finish_with(why, Exit::Failed);
            }
            Some(fault) if !restart.is_reported && now.duration_since(gone_at) > REPORT_AFTER => {
                restart.is_reported = true;
                self.steps.push(UpgradeStep::Inform(format!("still waiting: {fault}")));
            }
            Some(_) => {}
        }
    }

    fn restarted(&mut self, took: Duration, now: Instant) {
        let pause = self.times.watch(WATCH_BETWEEN, &mut self.random);
        let watching = UpgradePhase::Watching { pause, leader: None, healthy_since: None, healthy_at: now };
        let UpgradePhase::Restarting(Restart { id, host, release, .. }) = std::mem::replace(&mut self.phase, watching)
        else {
            return;
        };
        let (before, after) = (release.as_deref().unwrap_or_default(), self.view.release(id).unwrap_or_default());
        let warning = (before == after && after != RELEASE && self.purpose == Purpose::Release).then(|| {
            format!(
                "warning: replica {id} is NOT upgraded: it still runs release {after}, and this program is {RELEASE}. Install the release \
                 on {host}. If it is installed, the service starts a different binary: `systemctl cat plainsong@{id}` shows which"
            )
        });
        let instead = if before == after { String::new() } else { format!(" instead of {before}") };
        let release = format!(" with release {after}{instead}");
        let took = took.as_secs_f64();
        self.steps.push(UpgradeStep::Print(format!(
            "replica {id} ({host}): restarted{release}, caught up after {took:.1} s\n"
        )));
        if let Some(warning) = warning {
            self.steps.push(UpgradeStep::Inform(warning));
        }
        self.done.push(id);
        if self.left.is_empty() {
            self.steps.push(UpgradeStep::Finish);
        }
    }

    /// Says what is done, and how to continue.
    fn finish_with(&mut self, why: String, exit: Exit) {
        let list = |ids: &[u64]| ids.iter().map(u64::to_string).collect::<Vec<_>>().join(",");
        let mut left: Vec<u64> = self.left.iter().map(|(id, _)| *id).collect();
        let mut message = why;
        if let UpgradePhase::Restarting(Restart { id, gone_at, .. }) = self.phase {
            left.push(id);
            left.sort_unstable();
            if gone_at.is_some() {
                message += &format!("\nreplica {id} was restarted, but has not caught up yet");
            }
        }
        let next = REPEAT_ADVICE;
        message += &match &self.done[..] {
            _ if self.purpose == Purpose::Config => format!("\nnot restarted yet: {}\n{next}", list(&left)),
            [] => format!("\nno replica has been upgraded\n{next}"),
            done => {
                format!("\ndone: {}; not done: {}\n{next}, with `--only {1}` for the rest", list(done), list(&left))
            }
        };
        self.steps.push(UpgradeStep::Stop(message, exit));
    }
}
