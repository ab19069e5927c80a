//! Tracks the state of the replicas for the supervisor, and decides what to print and when to exit. This module is pure: it takes events
//! and returns lines.

use std::collections::BTreeMap;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use plainsong_command::{Exit, Failure};
use plainsong_server::config::Config;

use super::watch::READY_WAIT_MAX;

/// An event that the supervisor learns about a replica.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ChildEvent {
    /// Another program listens at one of the replica's addresses, so it was not started.
    AddressInUse { id: u16, address: String },
    /// The replica accepts clients and sends them its greeting.
    Ready { id: u16 },
    /// The replica has not sent its greeting to a client in time.
    NotReady { id: u16, why: String },
    /// The replica's process has ended, with this status, or waiting for it has failed.
    Ended { id: u16, status: Result<ExitStatus, String> },
    /// The replica is the leader, as far as the replica that was asked knows.
    Leads { id: u64, term: u64 },
    /// No replica that was asked knows a leader.
    NoLeader,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ChildPhase {
    Starting,
    Ready,
    Silent,
    Ended,
}

struct ChildReplica {
    phase: ChildPhase,
    host: String,
    port: u16,
    /// The URL for browsers.
    web: Option<String>,
    irc: Option<String>,
}

/// The supervisor's record of all replicas and of the first failure. It decides what to print, and when to exit.
pub(super) struct SupervisorState {
    cluster: String,
    replicas: BTreeMap<u16, ChildReplica>,
    first_failure: Option<(String, Exit)>,
    has_leader: bool,
    /// Whether the guide to the next commands has yet to be printed.
    is_guide_due: bool,
}

impl SupervisorState {
    /// Creates the record, with all replicas of the config starting.
    pub(super) fn new(config: &Config) -> Self {
        let replicas = config.replicas.iter().map(|replica| {
            let host = replica.host.clone();
            let port = replica.port;
            let web = config.web_url(replica);
            (replica.id, ChildReplica { phase: ChildPhase::Starting, host, port, web, irc: config.irc_url(replica) })
        });
        Self {
            cluster: config.cluster.clone(),
            replicas: replicas.collect(),
            first_failure: None,
            has_leader: false,
            is_guide_due: true,
        }
    }

    /// Returns the first line that the supervisor prints.
    pub(super) fn opening(&self) -> String {
        format!("starting the {} replicas of {}; press Ctrl-C to stop them", self.replicas.len(), self.cluster)
    }

    /// Handles an event about a replica, and returns the lines to print for it. Late events about a replica that has
    /// ended are ignored.
    pub(super) fn on_event(&mut self, event: ChildEvent) -> Vec<String> {
        match event {
            ChildEvent::Leads { .. } => self.has_leader = true,
            ChildEvent::NoLeader => self.has_leader = false,
            _ => {}
        }
        let change = match event {
            ChildEvent::AddressInUse { id, address } => self.on_address_in_use(id, &address),
            ChildEvent::Ready { id } => self
                .enter(id, ChildPhase::Ready)
                .map(|replica| format!("replica {id} is up: nc {} {}", replica.host, replica.port)),
            ChildEvent::NotReady { id, why } => self
                .enter(id, ChildPhase::Silent)
                .map(|_| format!("replica {id} does not answer after {} s: {why}", READY_WAIT_MAX.as_secs())),
            ChildEvent::Ended { id, status } => self.ended(id, status),
            ChildEvent::Leads { id, term } => Some(format!("replica {id} leads (term {term})")),
            ChildEvent::NoLeader => Some("no replica leads".to_owned()),
        };
        change.into_iter().chain(self.guide()).collect()
    }

    /// Returns the guide to the next commands, once, as soon as a replica leads and none is still starting.
    fn guide(&mut self) -> Option<String> {
        let is_starting = self.replicas.values().any(|replica| replica.phase == ChildPhase::Starting);
        let mut ready = self.replicas.values().filter(|replica| replica.phase == ChildPhase::Ready);
        let first = ready.next().filter(|_| self.is_guide_due && self.has_leader && !is_starting)?;
        let second = ready.next().unwrap_or(first);
        self.is_guide_due = false;
        let browser = first.web.as_ref().map(|url| format!("\n  {url}   in a browser")).unwrap_or_default();
        let irc = first.irc.as_ref().map(|url| format!("\n  {url}   in an IRC client")).unwrap_or_default();
        Some(format!(
            "the cluster serves. To chat, choose one:{browser}{irc}\n  \
             plainsong client   in two other terminals; or with nc:\n  \
             nc {} {}   and type   create|alice\n  \
             nc {} {}   and type   create|bob   then   send|alice|hello\n\
             warnings appear here; the full log: RUST_LOG=info plainsong cluster",
            first.host, first.port, second.host, second.port
        ))
    }

    /// Whether the cluster has begun to serve at some time.
    pub(super) fn has_served(&self) -> bool {
        !self.is_guide_due
    }

    /// Returns the address for browsers of the first replica that is up and has one.
    pub(super) fn browser_url(&self) -> Option<String> {
        self.replicas
            .values()
            .filter(|replica| replica.phase == ChildPhase::Ready)
            .find_map(|replica| replica.web.clone())
    }

    fn enter(&mut self, id: u16, phase: ChildPhase) -> Option<&ChildReplica> {
        let replica = self.replicas.get_mut(&id).filter(|replica| replica.phase != ChildPhase::Ended)?;
        replica.phase = phase;
        Some(replica)
    }

    fn on_address_in_use(&mut self, id: u16, address: &str) -> Option<String> {
        let how = format!("{address} is in use");
        self.enter(id, ChildPhase::Ended)?;
        self.first_failure.get_or_insert((how.clone(), Exit::Unavailable));
        Some(format!("replica {id} was not started: {how}; `ss -ltnp` shows which process"))
    }

    fn ended(&mut self, id: u16, status: Result<ExitStatus, String>) -> Option<String> {
        let (how, failure) = describe_exit(&status);
        self.enter(id, ChildPhase::Ended)?;
        if let Some(exit) = failure {
            self.first_failure.get_or_insert((how.clone(), exit));
        }
        let left = self.replicas.values().filter(|replica| replica.phase != ChildPhase::Ended).count();
        // A replica that exited by itself has already printed what to do.
        let is_killed = status.is_ok_and(|status| status.signal().is_some());
        let next = if is_killed && left > 0 {
            format!("\n  to start it again: plainsong server -i {id}")
        } else {
            String::new()
        };
        Some(format!("replica {id} exited: {how}; {left} still running{next}"))
    }

    /// Whether all replicas have ended.
    pub(super) fn all_ended(&self) -> bool {
        self.replicas.values().all(|replica| replica.phase == ChildPhase::Ended)
    }

    /// Lists the replicas that are still running, for use in a sentence: `replica 1, replica 3`.
    pub(super) fn running(&self) -> String {
        let running = self.replicas.iter().filter(|(_, replica)| replica.phase != ChildPhase::Ended);
        chat::comma_separated(running.map(|(id, _)| format!("replica {id}")))
    }

    /// Returns the command's result once nothing is left to supervise, and `None` before. It is no failure if every replica ended normally.
    pub(super) fn verdict(&mut self) -> Option<Result<(), Failure>> {
        if self.all_ended() {
            return Some(match self.first_failure.take() {
                Some((first, exit)) => {
                    let message =
                        format!("no replica is running; the first failure was: {first}; see the output above");
                    Err(Failure::new(exit, message))
                }
                None => Ok(()),
            });
        }
        let lost = |replica: &ChildReplica| matches!(replica.phase, ChildPhase::Silent | ChildPhase::Ended);
        self.replicas.values().all(lost).then(|| {
            let next = "see their output above, and check that `host` in the config names this machine";
            let message = format!("no replica answers after {} s: {next}", READY_WAIT_MAX.as_secs());
            Err(Failure::new(Exit::Unavailable, message))
        })
    }
}

/// Describes how a process ended, and returns the kind of failure if it failed.
fn describe_exit(status: &Result<ExitStatus, String>) -> (String, Option<Exit>) {
    match status {
        Err(why) => (format!("unknown ({why})"), Some(Exit::Failed)),
        Ok(status) => match (status.code(), status.signal()) {
            (Some(0), _) => ("exit code 0".to_owned(), None),
            (Some(code), _) => {
                let exit = Exit::from_code(code);
                (format!("exit code {code} ({})", exit.meaning()), Some(exit))
            }
            (None, Some(signal)) => (format!("signal {signal}{}", signal_name(signal)), Some(Exit::Failed)),
            (None, None) => (status.to_string(), Some(Exit::Failed)),
        },
    }
}

fn signal_name(signal: i32) -> &'static str {
    match signal {
        6 => " (aborted: a bug, or a disk that failed; see its last lines)",
        9 => " (killed)",
        15 => " (terminated)",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state() -> SupervisorState {
        let text = b"replicas:\n- {id: 1, host: localhost, port: 5001, internal_port: 7001, web_port: 8001}\n\
                     - {id: 2, host: localhost, port: 5002, internal_port: 7002}\n";
        SupervisorState::new(&Config::parse(text).expect("sound"))
    }

    fn ended(id: u16, raw: i32) -> ChildEvent {
        ChildEvent::Ended { id, status: Ok(ExitStatus::from_raw(raw)) }
    }

    #[test]
    fn a_ready_replica_is_announced_with_its_address() {
        assert_eq!(state().on_event(ChildEvent::Ready { id: 2 }), ["replica 2 is up: nc localhost 5002"]);
    }

    #[test]
    fn the_guide_is_printed_once_all_are_up_and_one_leads() {
        let mut state = state();
        assert_eq!(state.on_event(ChildEvent::Ready { id: 1 }).len(), 1);
        assert_eq!(state.on_event(ChildEvent::Leads { id: 1, term: 1 }).len(), 1, "replica 2 is still starting");
        let message = state.on_event(ChildEvent::Ready { id: 2 }).join("\n");
        assert!(message.contains("nc localhost 5001   and type   create|alice"), "{message}");
        assert!(message.contains("nc localhost 5002   and type   create|bob"), "{message}");
        assert!(message.contains("http://localhost:8001   in a browser"), "{message}");
        let columns = message.lines().map(|line| "[cluster] ".len() + line.len()).max();
        assert!(columns <= Some(80), "{message}");
        assert_eq!(state.on_event(ChildEvent::Leads { id: 2, term: 2 }), ["replica 2 leads (term 2)"], "once");
    }

    #[test]
    fn the_exit_of_one_replica_leaves_the_others_running() {
        let mut state = state();
        assert_eq!(
            state.on_event(ended(1, 9)),
            ["replica 1 exited: signal 9 (killed); 1 still running\n  to start it again: plainsong server -i 1"]
        );
        assert!(state.verdict().is_none());
        assert_eq!(state.running(), "replica 2");
        assert!(state.on_event(ChildEvent::Ready { id: 1 }).is_empty(), "it is not up again");
    }

    #[test]
    fn the_first_failure_is_reported_when_all_replicas_have_exited() {
        let mut state = state();
        assert_eq!(
            state.on_event(ended(2, 69 << 8)),
            ["replica 2 exited: exit code 69 (unavailable); 1 still running"]
        );
        state.on_event(ended(1, 1 << 8));
        let error = state.verdict().expect("nothing runs").expect_err("they failed");
        assert_eq!(error.exit(), Exit::Unavailable);
        assert!(error.to_string().contains("exit code 69"), "{error}");
    }

    #[test]
    fn a_replica_whose_port_is_taken_is_not_waited_for() {
        let mut state = state();
        let taken = ChildEvent::AddressInUse { id: 1, address: "localhost:5001".to_owned() };
        assert_eq!(
            state.on_event(taken),
            ["replica 1 was not started: localhost:5001 is in use; `ss -ltnp` shows which process"]
        );
        assert_eq!(state.running(), "replica 2");
        state.on_event(ended(2, 0));
        let error = state.verdict().expect("nothing runs").expect_err("one could not start");
        assert_eq!(error.exit(), Exit::Unavailable);
    }

    #[test]
    fn clean_exits_are_not_a_failure() {
        let mut state = state();
        state.on_event(ended(1, 0));
        state.on_event(ended(2, 0));
        assert!(matches!(state.verdict(), Some(Ok(()))));
    }

    #[test]
    fn a_cluster_that_nobody_can_reach_is_given_up() {
        let mut state = state();
        let silent = |id| ChildEvent::NotReady { id, why: "connection refused".to_owned() };
        assert_eq!(state.on_event(silent(1)), ["replica 1 does not answer after 30 s: connection refused"]);
        assert!(state.verdict().is_none(), "replica 2 may still come up");
        state.on_event(silent(2));
        let error = state.verdict().expect("given up").expect_err("nobody answers");
        assert_eq!(error.exit(), Exit::Unavailable);
    }
}
