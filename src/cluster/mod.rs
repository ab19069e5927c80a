//! `plainsong cluster`: runs every replica of the config on this machine, as child processes in the foreground.
//!
//! Promises
//! - It prints the output of the replicas, line by line, with their ids.
//! - If a replica exits, it reports that, and the other replicas keep running.
//! - Ctrl-C or SIGTERM shuts all of them down within a time limit. A second Ctrl-C kills them.
//! - No replica outlives this process, however it ends (see `supervised.rs`, the other end of that pipe).
//!
//! It does not restart replicas. The last log lines of a crashed replica are important, and a user who is testing crashes does not want the
//! replica to come back.
//!
//! [`child`] runs one process, [`watch`] looks at the cluster like a client, [`lines`] prints, and [`supervisor_state`] decides
//! what to print. This module connects them.

pub(crate) mod child;
mod lines;
pub(crate) mod supervisor_state;
pub(crate) mod watch;

use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;
use std::{io, thread};

use plainsong_command::{Exit, Failure, block_on};
use plainsong_deploy::first_admin::{self, Offer};
use plainsong_server::config::{Config, ReplicaConfig};
use plainsong_server::machine_check;
use rustix::process::Signal;
use tokio::signal::unix::{self, SignalKind, signal};
use tokio::sync::{mpsc, watch as latest};
use tokio::task::JoinSet;
use tokio::time::timeout;

use self::lines::LinePrinter;
use self::supervisor_state::{ChildEvent, SupervisorState};

/// How long replicas may take to exit after SIGTERM. They transfer leadership and finish the requests in flight within the request timeout,
/// and this limit is several times that timeout's default.
const STOP_WAIT_MAX: Duration = Duration::from_secs(15);

/// How long to wait for killed processes to exit.
const KILL_WAIT_MAX: Duration = Duration::from_secs(5);

/// Events that may wait for the supervisor. Beyond that, senders wait.
const EVENTS_MAX: usize = 256;

/// Runs every replica of `config`, which was read from `file`, until asked to stop.
pub fn run(file: &Path, config: &Config) -> Result<(), Failure> {
    let (lines, finished) = lines::start()?;
    let result = block_on(supervise(file, config, &lines))?;
    lines::finish(lines, &finished);
    result
}

async fn supervise(file: &Path, config: &Config, lines: &LinePrinter) -> Result<(), Failure> {
    let shortfalls = machine_check::check(config)?;
    let mut stop = StopSignals::listen()?;
    let (events_in, mut events) = mpsc::channel(EVENTS_MAX);
    let (offers_in, mut offers) = mpsc::channel(1);
    // The children get only the signals that follow this one.
    let (signals, signal_receiver) = latest::channel(Signal::CONT);
    // Dropped at the end of this function, with all tasks: a child whose task is dropped is killed.
    let mut tasks = JoinSet::new();

    let mut state = SupervisorState::new(config);
    lines.print_line(&state.opening());
    for text in config.signup_warning().into_iter().chain(shortfalls) {
        lines.print_line(&text);
    }
    for replica in &config.replicas {
        if let Some(address) = address_in_use(replica) {
            for line in state.on_event(ChildEvent::AddressInUse { id: replica.id, address }) {
                lines.print_line(&line);
            }
            continue;
        }
        let cannot = |error| {
            let message = format!("cannot start replica {} ({error}): was the program moved?", replica.id);
            Failure::new(Exit::Io, message)
        };
        let mut child = child::start(replica.id, file, &config.data_dir, &[]).map_err(cannot)?;
        lines.forward_lines(replica.id, &mut child)?;
        tasks.spawn(child::supervise_child(replica.id, child, signal_receiver.clone(), events_in.clone()));
        tasks.spawn(watch::readiness(replica.id, replica.client_address(), events_in.clone()));
    }
    let addresses = config.replicas.iter().map(|replica| replica.client_address()).collect();
    tasks.spawn(watch::leadership(addresses, events_in));

    loop {
        if let Some(verdict) = state.verdict() {
            stop_all(&signals, &mut events, &mut state, lines, &mut stop).await;
            return verdict;
        }
        tokio::select! {
                    Some(event) = events.recv() => {
                        let had_served = state.has_served();
                        for line in state.on_event(event) {
                            lines.print_line(&line);
                        }
                        if state.has_served() && !had_served {
                            look_for_accounts(config.clone(), state.browser_url(), offers_in.clone())?;
                        }
                    }
                    Some(Offer { text, link }) = offers.recv() => {
                        lines.print_line(&text);
                        if let Some(link) = link {
         lines.print_link(&link);
        }
                    }
                    () = stop.asked() => {
                        lines.print_line("stopping all replicas; press Ctrl-C again to kill them");
                        stop_all(&signals, &mut events, &mut state, lines, &mut stop).await;
                        let others = config.replicas.iter().filter(|replica| address_in_use(replica).is_some());
                        let others: Vec<_> = others.map(|replica| format!("replica {}", replica.id)).collect();
                        if !others.is_empty() {
                            lines.print_line(&format!("still running, because they were started separately: {}", others.join(", ")));
                        }
                        return Ok(());
                    }
                }
    }
}

/// Sends the offer for the first admin, if there is one. It has a thread that nobody waits for, so that it cannot delay Ctrl-C.
fn look_for_accounts(config: Config, site: Option<String>, offers: mpsc::Sender<Offer>) -> io::Result<()> {
    let look = move || first_admin::offer(&config, site).map(|offer| offers.try_send(offer));
    thread::Builder::new().name("first-admin".to_owned()).spawn(look).map(drop)
}

/// Returns an address of the replica at which another program already listens. The replica would notice this itself, but until then that
/// program, perhaps a replica with the same id, would be mistaken for it and reported as up.
fn address_in_use(replica: &ReplicaConfig) -> Option<String> {
    let is_taken = |port| {
        let listening = replica.listening(port).and_then(TcpListener::bind);
        listening.is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse)
    };
    replica.ports().find(|(_, port)| is_taken(*port)).map(|(_, port)| replica.address(port))
}

/// Stops the replicas that are still running. Sends SIGTERM, and then SIGKILL after [`STOP_WAIT_MAX`] or on a second request to stop.
async fn stop_all(
    signals: &latest::Sender<Signal>,
    events: &mut mpsc::Receiver<ChildEvent>,
    state: &mut SupervisorState,
    lines: &LinePrinter,
    stop: &mut StopSignals,
) {
    signals.send_replace(Signal::TERM);
    let why = tokio::select! {
        ended = timeout(STOP_WAIT_MAX, all_ended(events, state, lines)) => match ended {
            Ok(()) => return,
            Err(_) => format!(", because they did not stop within {} s", STOP_WAIT_MAX.as_secs()),
        },
        () = stop.asked() => String::new(),
    };
    lines.print_line(&format!("killed{why}: {}", state.running()));
    signals.send_replace(Signal::KILL);
    if timeout(KILL_WAIT_MAX, all_ended(events, state, lines)).await.is_err() {
        lines.print_line(&format!("killed, but still running: {}", state.running()));
    }
}

async fn all_ended(events: &mut mpsc::Receiver<ChildEvent>, state: &mut SupervisorState, lines: &LinePrinter) {
    while !state.all_ended() {
        let Some(event) = events.recv().await else { return };
        if let ChildEvent::Ended { .. } = event {
            for line in state.on_event(event) {
                lines.print_line(&line);
            }
        }
    }
}

/// The signals that stop the cluster: SIGINT (Ctrl-C), SIGTERM, and SIGHUP from a closed terminal.
pub(crate) struct StopSignals([unix::Signal; 3]);

impl StopSignals {
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self([signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?, signal(SignalKind::hangup())?]))
    }

    /// Waits for any of the stop signals.
    pub(crate) async fn asked(&mut self) {
        let [interrupt, terminate, hangup] = &mut self.0;
        tokio::select! { _ = interrupt.recv() => {}, _ = terminate.recv() => {}, _ = hangup.recv() => {} }
    }
}
