//! Runs the demo's replicas as child processes, and watches which one leads.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::time::Duration;

use drill::Cleanup;
use plainsong_command::{Exit, Failure};
use plainsong_deploy::host_setup::DEMO_VARIABLE;
use rustix::process::Signal;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, ChildStderr};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::site::Site;
use super::state::Event;
use crate::cluster::child;
use crate::cluster::supervisor_state::ChildEvent;
use crate::cluster::watch::leadership;

/// How many lines of a replica's log are shown if it stops by itself.
const LOG_LINES_MAX: usize = 5;
/// How long to wait for killed processes to exit.
const KILL_WAIT_MAX: Duration = Duration::from_secs(5);

struct Process {
    pid: u32,
    signals: watch::Sender<Signal>,
}

/// The replicas that run. Dropping this value kills them, and removes their folder.
pub(super) struct Replicas {
    config_file: PathBuf,
    data_dir: PathBuf,
    running: BTreeMap<u16, Process>,
    /// Each task ends with the [`Event::Exited`] of its process.
    exits: JoinSet<Event>,
    leaders: mpsc::Receiver<ChildEvent>,
    cleanup: Cleanup,
}

impl Replicas {
    /// Begins to watch the cluster, but starts no replica yet.
    pub(super) fn new(site: &Site, cleanup: Cleanup) -> Self {
        let (sender, leaders) = mpsc::channel(1);
        tokio::spawn(leadership(site.addresses(), sender));
        Self {
            config_file: site.config_file.clone(),
            data_dir: site.config.data_dir.clone(),
            running: BTreeMap::new(),
            exits: JoinSet::new(),
            leaders,
            cleanup,
        }
    }

    pub(super) fn start(&mut self, id: u16) -> Result<(), Failure> {
        let child = child::start(id, &self.config_file, &self.data_dir, &[(DEMO_VARIABLE, "1")]).map_err(|error| {
            Failure::new(Exit::Io, format!("cannot start replica {id} ({error}): was the program moved?"))
        })?;
        let pid = child.id().expect("the child has not been awaited");
        // The child gets only the signals that follow this one.
        let (signals, receiver) = watch::channel(Signal::CONT);
        self.cleanup.register(pid);
        self.running.insert(id, Process { pid, signals });
        self.exits.spawn(wait_for_exit(id, child, receiver));
        Ok(())
    }

    /// Sends SIGKILL to a replica. An [`Event::Exited`] follows.
    pub(super) fn kill(&self, id: u16) {
        if let Some(process) = self.running.get(&id) {
            process.signals.send_replace(Signal::KILL);
        }
    }

    /// Kills all replicas, and waits until they have exited. Their data is about to be deleted, so they need not shut down in order.
    pub(super) async fn kill_all(&mut self) {
        self.running.keys().for_each(|id| self.kill(*id));
        let all_exited = async {
            while !self.running.is_empty() {
                self.next().await;
            }
        };
        // The cleanup process kills those that are left.
        let _ = timeout(KILL_WAIT_MAX, all_exited).await;
    }

    /// Returns the id of the running replica that has this process id.
    pub(super) fn with_process(&self, pid: u32) -> Option<u16> {
        self.running.iter().find(|(_, process)| process.pid == pid).map(|(id, _)| *id)
    }

    /// Waits until a replica exits, or the leader changes. Cancel-safe.
    pub(super) async fn next(&mut self) -> Event {
        loop {
            tokio::select! {
                Some(exit) = self.exits.join_next() => {
                    let event = exit.expect("a panic aborts the process");
                    if let Event::Exited { id, .. } = &event
                        && let Some(process) = self.running.remove(id)
                    {
                        self.cleanup.unregister(process.pid);
                    }
                    return event;
                }
                Some(change) = self.leaders.recv() => {
                    if let ChildEvent::Leads { id, .. } = change
                        && let Ok(id) = id.try_into()
                    {
                        return Event::Leads(id);
                    }
                }
            }
        }
    }
}

async fn wait_for_exit(id: u16, mut child: Child, signals: watch::Receiver<Signal>) -> Event {
    let stderr = child.stderr.take().expect("it is piped");
    let (sender, mut ended) = mpsc::channel(1);
    let ((), log) = tokio::join!(child::supervise_child(id, child, signals, sender), read_last_lines(stderr));
    let code = match ended.recv().await {
        Some(ChildEvent::Ended { status: Ok(status), .. }) => status.code(),
        _ => None,
    };
    Event::Exited { id, code, log }
}

async fn read_last_lines(log: ChildStderr) -> String {
    let mut lines = BufReader::new(log).split(b'\n');
    let mut last = VecDeque::new();
    while let Ok(Some(line)) = lines.next_segment().await {
        if last.len() == LOG_LINES_MAX {
            last.pop_front();
        }
        last.push_back(String::from_utf8_lossy(&line).into_owned());
    }
    Vec::from(last).join("\n")
}
