//! Checks what a monitor outside the cluster sees of paging: each replica's `status`, and the requests to the watchdog.

use std::collections::{BTreeMap, BTreeSet};

use chat::Name;
use plainsong_replica::machine::MachineStorage as _;
use plainsong_replica::on_call::finding::Finding;

use super::COMMAND_ROOMS;
use crate::checkers::{Problem, Untried, ensure};
use crate::net::{Kind, Wire};
use crate::world::{SECOND, Time, World, host_of};

/// How far the `status` of a healthy replica may lag behind its state.
const STATUS_LAG_MAX: Time = 2 * SECOND;
/// The longest time from the start of a read to its answer on a healthy host.
const READ_MAX: Time = 5 * SECOND;
/// The time after a fault within which two replicas count on each other again.
const RECOVERY_MAX: Time = 2 * SECOND;

/// What has been observed of one host.
#[derive(Debug, Default)]
pub struct Observations {
    /// When its `status` was last right, or excused by a fault.
    status_right_at: Time,
    /// The newest id in its state at the previous look.
    applied: u64,
    unhealthy_at: Time,
    /// When it last received lines from each peer.
    pub heard_at: BTreeMap<usize, Time>,
    /// When a link to each peer last came up.
    pub linked_at: BTreeMap<usize, Time>,
    /// Until when the whole network was last slow, or lost heartbeats.
    bad_network_until: Time,
    pub watchdog_requests: Vec<Time>,
}

impl World {
    /// Runs the checks that need to know which faults there have been.
    pub fn observe_paging(&mut self) {
        if self.scenario.on_call.is_none() || !self.checkers.has_model() {
            return;
        }
        for host in 0..self.scenario.hosts {
            let until = &mut self.hosts[host].observed.bad_network_until;
            *until = self.slow_net_until.max(self.lossy_heartbeats_until).max(*until);
            self.check_status(host);
        }
        for Untried { incident, leader, hosts, attempts, since } in std::mem::take(&mut self.checkers.paging.untried) {
            let configured = hosts.into_iter().filter(|host| self.is_configured(*host));
            let (reachable, others): (Vec<_>, Vec<_>) =
                configured.partition(|host| self.has_been_reachable(leader, *host, since));
            let is_excused = reachable.is_empty() || others.len() >= attempts;
            ensure!(Attempts, is_excused, "host {leader} gives up a page for {incident} without hosts {reachable:?}");
        }
    }

    fn has_been_reachable(&self, one: usize, other: usize, since: Time) -> bool {
        let is_calm = |(host, peer): (usize, usize)| {
            let machine = &self.hosts[host];
            let linked_at = machine.observed.linked_at.get(&peer).copied().unwrap_or(self.now);
            let disturbed_at = machine.disturbed_at.max(machine.observed.bad_network_until).max(linked_at);
            disturbed_at + RECOVERY_MAX < since
                && [Kind::Data, Kind::Heartbeat]
                    .iter()
                    .all(|kind| self.net.holds(Wire::between(*kind, host, peer), host))
        };
        let loses_packets = self.scenario.sites.as_ref().is_some_and(|sites| sites.lost_per_mille > 0);
        !loses_packets && [(one, other), (other, one)].into_iter().all(is_calm)
    }

    pub fn paging_findings(&self, host: usize, room: Option<&str>) -> Vec<Finding> {
        let Some(process) = &self.hosts[host].replica else { return Vec::new() };
        process.replica.paging_findings(room.map(Name::from_stored).as_ref())
    }

    /// Returns the causes of the problems that a replica finds for `#ops`, or for the whole cluster.
    #[cfg(test)]
    pub fn paging_status(&self, host: usize) -> Vec<String> {
        let problems = self.paging_findings(host, Some(COMMAND_ROOMS[0])).into_iter().filter(Finding::is_problem);
        problems.map(|finding| finding.cause).collect()
    }

    fn check_status(&mut self, host: usize) {
        let shown: BTreeSet<Problem> =
            self.paging_findings(host, None).iter().filter_map(|finding| parse_problem(&finding.cause)).collect();
        let is_configured = self.is_configured(host);
        let model = &self.checkers.model;
        let machine = &mut self.hosts[host];
        let is_healthy = machine.is_healthy(self.now);
        let applied = model.id_at(machine.stores.state.applied());
        let observed = &mut machine.observed;
        let expected: Vec<_> = model.problems_between(observed.applied.min(applied), applied).collect();
        observed.applied = applied;
        if !is_healthy {
            observed.unhealthy_at = self.now;
        }
        // A replica without the `oncall` section may not have heard of the rooms.
        if !is_healthy || expected.contains(&&shown) || !is_configured && shown.is_empty() {
            observed.status_right_at = self.now;
        }
        let is_recent = self.now <= observed.status_right_at.max(machine.ended_at) + STATUS_LAG_MAX;
        ensure!(Status, is_recent, "host {host} shows {shown:?}, and not {expected:?}");
    }

    /// Checks that a majority can have confirmed, since the host's previous request, that paging works.
    pub fn on_watchdog_requested(&mut self, host: usize) {
        self.note(|| format!("host {host} requests the watchdog"));
        let machine = &self.hosts[host];
        let observed = &machine.observed;
        let previous = observed.watchdog_requests.last().copied().unwrap_or(0).max(machine.ended_at);
        let recently = self.now.saturating_sub(READ_MAX);
        let since = if observed.unhealthy_at < recently { previous.max(recently) } else { previous };

        let voters = machine.replica.as_ref().expect("it runs").node().voters();
        let has_answered = |peer: usize| peer == host || observed.heard_at.get(&peer).is_some_and(|at| *at >= since);
        let answers = voters.iter().filter(|voter| has_answered(host_of(voter.id))).count();
        ensure!(Watchdog, 2 * answers > voters.len(), "host {host} has heard {answers} of {voters:?} since {since}");
        if !self.checkers.has_model() {
            return;
        }

        let model = &self.checkers.model;
        let paging = &mut self.checkers.paging;
        let mut problems = model.problems_between(paging.committed_before(since), u64::MAX);
        let was_well = problems.any(|all| !all.iter().any(|problem| matches!(problem, Problem::RoundFailed(_))));
        ensure!(Watchdog, was_well, "host {host} ignores a round of failed pages");
        let overdue = paging.find_overdue(model, since);
        ensure!(Watchdog, overdue.is_none(), "host {host} ignores that a step of {overdue:?} is overdue");
        paging.count("watchdog_requests");
        self.hosts[host].observed.watchdog_requests.push(self.now);
    }

    /// Returns the number of requests that the watchdog has got since a time.
    pub fn watchdog_requests_since(&self, since: Time) -> usize {
        self.hosts.iter().flat_map(|host| &host.observed.watchdog_requests).filter(|at| **at >= since).count()
    }
}

fn parse_problem(line: &str) -> Option<Problem> {
    let room = line.split([' ', ':']).find(|word| word.starts_with('#'))?.to_owned();
    ensure!(Status, COMMAND_ROOMS.contains(&room.as_str()), "{room} is not listed: {line}");
    if line.contains("the last page") {
        Some(Problem::LastPageFailed(room))
    } else {
        line.contains("a whole round").then_some(Problem::RoundFailed(room))
    }
}
