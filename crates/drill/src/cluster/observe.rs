//! Observes a cluster from outside: the status that its replicas report, their memory, and the end of their logs.

use std::fs;
use std::time::Duration;

use super::{Cluster, QUERY_WAIT};
use crate::{DrillError, Status, wait_until};

/// How long a cluster with a majority may take until all running replicas know its leader.
pub const STATUS_WAIT: Duration = Duration::from_secs(60);
/// How many lines of each replica's log a failure report shows.
const TAIL_LINES: usize = 15;

impl Cluster {
    /// Asks replica `id` for the cluster's status.
    pub fn status(&self, id: u16) -> Result<Status, DrillError> {
        Status::parse(&self.connect(id, QUERY_WAIT)?.request("11|")?)
    }

    /// Waits until all running replicas name the same leader in the same term, and returns its id.
    pub fn await_leader(&self) -> Result<u16, DrillError> {
        wait_until("the running replicas agree on a leader", STATUS_WAIT, || self.agreed_leader())
    }

    fn agreed_leader(&self) -> Option<u16> {
        let running = self.running();
        let seen: Vec<Status> = running.iter().map(|&id| self.status(id).ok()).collect::<Option<_>>()?;
        let first = seen.first()?;
        let leader = first.leader.filter(|id| running.contains(id))?;
        let agreed = seen.iter().all(|status| status.leader == Some(leader) && status.term == first.term);
        let owned = seen.iter().any(|status| {
            status.this == leader && status.replica(leader).is_some_and(|replica| replica.role == "leader")
        });
        (agreed && owned).then_some(leader)
    }

    /// Waits until the leader's own status satisfies `state`, and returns that status. `what` describes the condition
    /// in the error after a timeout.
    pub fn await_state(&self, what: &str, state: impl Fn(&Status) -> bool) -> Result<Status, DrillError> {
        self.await_state_within(what, STATUS_WAIT, state)
    }

    /// Waits like [`Cluster::await_state`], with a time limit of the caller's choice.
    pub fn await_state_within(
        &self,
        what: &str,
        timeout: Duration,
        state: impl Fn(&Status) -> bool,
    ) -> Result<Status, DrillError> {
        wait_until(what, timeout, || {
            let status = self.status(self.agreed_leader()?).ok()?;
            state(&status).then_some(status)
        })
    }

    /// Waits until every replica is up and votes.
    pub fn await_whole(&self) -> Result<(), DrillError> {
        self.await_state("every replica is up and votes", Status::is_whole).map(drop)
    }

    /// Waits like [`Cluster::await_whole`], and until no replica reports another or itself as down or catching up. Only then does
    /// `plainsong status --check` pass, whichever replica it asks.
    pub fn await_ready(&self) -> Result<(), DrillError> {
        self.await_whole()?;
        let is_ready = |id| self.status(id).is_ok_and(|status| status.is_whole() && !status.is_catching_up);
        wait_until("all replicas report that all are ready", STATUS_WAIT, || {
            self.running().into_iter().all(is_ready).then_some(())
        })
    }

    /// Returns a replica's resident memory, in bytes.
    pub fn resident_bytes(&self, id: u16) -> Result<u64, DrillError> {
        let pid = self.pid(id)?.as_raw_nonzero().to_string();
        let bytes = if cfg!(target_os = "linux") {
            let file = format!("/proc/{pid}/status");
            resident_bytes_in(&fs::read_to_string(&file).map_err(DrillError::io(file))?)
        } else {
            let listed = std::process::Command::new("ps").args(["-o", "rss=", "-p", &pid]).output();
            let kib = String::from_utf8_lossy(&listed.map_err(DrillError::io("run ps"))?.stdout).trim().parse::<u64>();
            kib.ok().map(|kib| kib * 1024)
        };
        bytes.ok_or(DrillError::WrongState { id, state: "ended" })
    }

    /// Returns the last lines that each replica has logged.
    pub fn log_tails(&self) -> String {
        let tail = |id: u16| {
            let bytes = fs::read(self.log_file(id)).unwrap_or_default();
            let text = String::from_utf8_lossy(&bytes);
            let lines: Vec<&str> = text.lines().collect();
            let shown = &lines[lines.len().saturating_sub(TAIL_LINES)..];
            shown.iter().map(|line| format!("replica {id}| {line}\n")).collect::<String>()
        };
        self.ids().into_iter().map(tail).collect()
    }
}

pub(super) fn resident_bytes_in(status: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kilobytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kilobytes * 1024)
}
