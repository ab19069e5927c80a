//! Runs a cluster of real replica processes, on free loopback ports and in a temporary directory.

mod layout;
mod members;
mod observe;

use std::fs::{self, File};
use std::net::SocketAddr;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

pub use self::layout::{Host, Placing};
use self::layout::{config_text, fresh_dir};
pub use self::observe::STATUS_WAIT;
use super::cleanup::Cleanup;
use super::{DrillError, LineClient, free_ports, wait_until};

/// How long a started replica may take to greet clients, even if it recovers a long log in a debug build.
const GREETING_WAIT: Duration = Duration::from_secs(60);
/// How long a replica may take after SIGTERM to hand over and exit.
const TERM_WAIT: Duration = Duration::from_secs(60);
/// The time limit for a greeting or a `status` request. These need no other replica, so a replica that exceeds it counts as silent.
const QUERY_WAIT: Duration = Duration::from_secs(5);
/// How often a start is tried when another program took a port between the search and the bind.
const START_ATTEMPTS: usize = 3;
/// The exit code for "a port is taken" (EX_UNAVAILABLE of sysexits.h).
const EXIT_PORT_TAKEN: i32 = 69;

/// The size and configuration of a test cluster.
#[derive(Clone, Debug)]
pub struct ClusterOptions {
    /// The number of replicas. Their ids are 1 to this number.
    pub replicas: u16,
    /// Further lines of the configuration file, such as `limits: { connections: 64 }`.
    pub extra: String,
}

impl Default for ClusterOptions {
    /// Returns the options of the shipped cluster: five replicas, and no further settings.
    fn default() -> Self {
        Self { replicas: 5, extra: String::new() }
    }
}

#[derive(Debug)]
struct Replica {
    placing: Placing,
    /// The prefix of the command that starts it, such as `ip netns exec NAME`.
    enter: Vec<String>,
    child: Option<Child>,
    paused: bool,
    /// The replica's own config file, if it does not use the shared one.
    own_config: Option<PathBuf>,
    /// Whether the replica is started with `--join`.
    joins: bool,
    /// Whether the replica was removed from the cluster.
    gone: bool,
}

/// A cluster of replica processes. Dropping it kills them and removes their files. In a panic, their last log lines are printed first.
#[derive(Debug)]
pub struct Cluster {
    binary: PathBuf,
    dir: PathBuf,
    replicas: Vec<Replica>,
    cleanup: Cleanup,
}

impl Replica {
    fn new(placing: Placing, enter: &[String]) -> Self {
        Self { placing, enter: enter.to_vec(), child: None, paused: false, own_config: None, joins: false, gone: false }
    }
}

impl Cluster {
    /// Starts all replicas and waits until they are [ready](Self::await_ready).
    pub fn start(binary: &Path, options: &ClusterOptions) -> Result<Self, DrillError> {
        Self::start_on(binary, options, &Host::loopback(options.replicas), |_| Ok(()))
    }

    /// Starts a cluster like [`Cluster::start`], on these hosts. `before` runs before any replica starts, and may prepare the directories.
    pub fn start_on(
        binary: &Path,
        options: &ClusterOptions,
        hosts: &[Host],
        mut before: impl FnMut(&Self) -> Result<(), DrillError>,
    ) -> Result<Self, DrillError> {
        let mut attempt = 1;
        loop {
            let mut cluster = Self::prepare_on(binary, options, hosts)?;
            before(&cluster)?;
            match cluster.start_all() {
                Ok(()) => return Ok(cluster),
                Err(DrillError::Ended { status, .. })
                    if status.code() == Some(EXIT_PORT_TAKEN) && attempt < START_ATTEMPTS => {}
                Err(other) => {
                    eprintln!("{}", cluster.log_tails());
                    return Err(other);
                }
            }
            attempt += 1;
        }
    }

    /// Creates a cluster's directory and config file, without starting any replica.
    pub fn prepare(binary: &Path, options: &ClusterOptions) -> Result<Self, DrillError> {
        Self::prepare_on(binary, options, &Host::loopback(options.replicas))
    }

    fn prepare_on(binary: &Path, options: &ClusterOptions, hosts: &[Host]) -> Result<Self, DrillError> {
        let ports = free_ports(hosts.len() * 2)?;
        let replicas: Vec<Replica> = (1..)
            .zip(hosts.iter().zip(ports.as_chunks::<2>().0))
            .map(|(id, (host, pair))| {
                Replica::new(Placing { id, host: host.address, port: pair[0], internal_port: pair[1] }, &host.enter)
            })
            .collect();
        let dir = fresh_dir()?;
        let cleanup = Cleanup::start(&dir)?;
        let cluster = Self { binary: binary.to_owned(), dir, replicas, cleanup };
        let text = config_text(&cluster.placings(), &options.extra);
        fs::write(cluster.config(), text).map_err(DrillError::io("write config.yaml"))?;
        Ok(cluster)
    }

    fn start_all(&mut self) -> Result<(), DrillError> {
        for id in self.ids() {
            self.spawn(id)?;
        }
        for id in self.ids() {
            self.await_greeting(id)?;
        }
        self.await_ready()
    }

    /// Returns the path of the shared config file.
    pub fn config(&self) -> PathBuf {
        self.dir.join("config.yaml")
    }

    /// Returns the data directory of replica `id`.
    pub fn data_dir(&self, id: u16) -> PathBuf {
        self.dir.join("data").join(id.to_string())
    }

    /// Returns the cluster's temporary directory, which is removed with the cluster.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Prevents the removal of the cluster's directory, and returns its path.
    pub fn keep_files(&mut self) -> &Path {
        self.cleanup.keep();
        &self.dir
    }

    /// Returns the ids of all members, whether they are running or not.
    pub fn ids(&self) -> Vec<u16> {
        self.replicas.iter().filter(|replica| !replica.gone).map(|replica| replica.placing.id).collect()
    }

    /// Returns the ids of the replicas that are running and not paused.
    pub fn running(&self) -> Vec<u16> {
        let running = self.replicas.iter().filter(|replica| replica.child.is_some() && !replica.paused);
        running.map(|replica| replica.placing.id).collect()
    }

    /// Returns the hosts and ports of all replicas.
    pub fn placings(&self) -> Vec<Placing> {
        self.replicas.iter().map(|replica| replica.placing).collect()
    }

    /// Returns the address at which replica `id` serves clients.
    pub fn address(&self, id: u16) -> SocketAddr {
        let Placing { host, port, .. } = self.replica(id).placing;
        (host, port).into()
    }

    /// Returns the client addresses of these replicas, in the same order.
    pub fn addresses(&self, ids: &[u16]) -> Vec<SocketAddr> {
        ids.iter().map(|&id| self.address(id)).collect()
    }

    /// Returns the address at which replica `id` serves other replicas.
    pub fn internal_address(&self, id: u16) -> SocketAddr {
        let Placing { host, internal_port, .. } = self.replica(id).placing;
        (host, internal_port).into()
    }

    /// Connects a client to replica `id`.
    pub fn connect(&self, id: u16, timeout: Duration) -> Result<LineClient, DrillError> {
        LineClient::connect(self.address(id), timeout)
    }

    /// Starts a replica's process, without waiting for it to serve.
    pub fn spawn(&mut self, id: u16) -> Result<(), DrillError> {
        if self.replica(id).child.is_some() {
            return Err(DrillError::WrongState { id, state: "already running" });
        }
        let log = File::options().create(true).append(true).open(self.log_file(id));
        let log = log.map_err(DrillError::io("open a replica's log"))?;
        let child = self
            .command_at(id)
            .args(["server", "-i", &id.to_string()])
            .args(self.start_arguments(id))
            .env("NO_COLOR", "1")
            .stdin(Stdio::null())
            .stdout(log.try_clone().map_err(DrillError::io("share a replica's log"))?)
            .stderr(log)
            .spawn()
            .map_err(DrillError::io("run the server"))?;
        self.cleanup.register(child.id());
        self.replica_mut(id).child = Some(child);
        Ok(())
    }

    /// Deletes the data of a replica that is not running.
    pub fn empty(&self, id: u16) -> Result<(), DrillError> {
        fs::remove_dir_all(self.data_dir(id)).map_err(DrillError::io("empty a replica's disk"))
    }

    /// Starts a replica and waits until it accepts a client connection and sends its `hello` line.
    pub fn restart(&mut self, id: u16) -> Result<(), DrillError> {
        self.spawn(id)?;
        self.await_greeting(id)
    }

    /// Waits until a replica accepts a client connection and sends its `hello` line.
    pub fn await_greeting(&mut self, id: u16) -> Result<(), DrillError> {
        let address = self.address(id);
        wait_until("a replica greets", GREETING_WAIT, || match self.ended(id) {
            Ok(None) => LineClient::connect(address, QUERY_WAIT).ok().map(|_| Ok(())),
            Ok(Some(status)) => Some(Err(DrillError::Ended { id, status })),
            Err(error) => Some(Err(error)),
        })?
    }

    /// Waits until a replica's process has ended by itself.
    pub fn await_end(&mut self, id: u16, timeout: Duration) -> Result<ExitStatus, DrillError> {
        wait_until("a process ends", timeout, || self.ended(id).transpose())?
    }

    /// Returns the exit status of a replica's process and reaps it, or `None` if it is still running.
    pub fn ended(&mut self, id: u16) -> Result<Option<ExitStatus>, DrillError> {
        let status = self.child(id)?.try_wait().map_err(DrillError::io("check whether a replica has exited"))?;
        if status.is_some() {
            self.reaped(id);
        }
        Ok(status)
    }

    /// Sends SIGKILL to a replica and reaps it, so that the process is gone when this returns.
    pub fn kill(&mut self, id: u16) -> Result<(), DrillError> {
        self.kill_all(&[id])
    }

    /// Sends SIGKILL to all these replicas first, and then reaps them.
    pub fn kill_all(&mut self, ids: &[u16]) -> Result<(), DrillError> {
        for &id in ids {
            self.signal(id, Signal::KILL)?;
        }
        for &id in ids {
            let status = self.child(id)?.wait().map_err(DrillError::io("wait for a replica"))?;
            self.reaped(id);
            if status.signal() != Some(Signal::KILL.as_raw()) {
                return Err(DrillError::Ended { id, status });
            }
        }
        Ok(())
    }

    /// Sends SIGTERM to a replica, and waits for it to exit.
    pub fn terminate(&mut self, id: u16) -> Result<ExitStatus, DrillError> {
        self.ask_to_end(id)?;
        self.await_end(id, TERM_WAIT)
    }

    /// Sends SIGTERM to a replica, without waiting.
    pub fn ask_to_end(&self, id: u16) -> Result<(), DrillError> {
        self.signal(id, Signal::TERM)
    }

    /// Suspends a replica with SIGSTOP, so that it is alive but silent.
    pub fn pause(&mut self, id: u16) -> Result<(), DrillError> {
        self.signal(id, Signal::STOP)?;
        self.replica_mut(id).paused = true;
        Ok(())
    }

    /// Resumes a paused replica with SIGCONT.
    pub fn resume(&mut self, id: u16) -> Result<(), DrillError> {
        self.signal(id, Signal::CONT)?;
        self.replica_mut(id).paused = false;
        Ok(())
    }

    /// Returns the process id of a running replica.
    pub fn pid(&self, id: u16) -> Result<Pid, DrillError> {
        let child = self.replica(id).child.as_ref().ok_or(DrillError::WrongState { id, state: "not running" })?;
        Ok(Pid::from_child(child))
    }

    /// Returns the file that receives a replica's standard output and standard error.
    pub fn log_file(&self, id: u16) -> PathBuf {
        self.dir.join(format!("replica-{id}.log"))
    }

    fn signal(&self, id: u16, signal: Signal) -> Result<(), DrillError> {
        kill_process(self.pid(id)?, signal).map_err(|errno| DrillError::io("send a signal")(errno.into()))
    }

    fn child(&mut self, id: u16) -> Result<&mut Child, DrillError> {
        self.replica_mut(id).child.as_mut().ok_or(DrillError::WrongState { id, state: "not running" })
    }

    fn reaped(&mut self, id: u16) {
        let replica = self.replica_mut(id);
        replica.paused = false;
        if let Some(child) = replica.child.take() {
            self.cleanup.unregister(child.id());
        }
    }

    fn replica(&self, id: u16) -> &Replica {
        &self.replicas[usize::from(id) - 1]
    }

    fn replica_mut(&mut self, id: u16) -> &mut Replica {
        &mut self.replicas[usize::from(id) - 1]
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.log_tails());
        }
        for replica in &mut self.replicas {
            if let Some(child) = &mut replica.child {
                let _ = child.kill();
                let _ = child.wait();
            }
        }
    }
}

#[cfg(test)]
mod tests;
