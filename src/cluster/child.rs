//! Starts, supervises and stops one replica as a child process.

use std::io;
use std::path::Path;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, Command};
use tokio::sync::mpsc::Sender;
use tokio::sync::watch;

use super::supervisor_state::ChildEvent;
use plainsong_server::config::is_built_in;

/// The default of `RUST_LOG` for replicas, because a person reads the terminal. If fewer clients fit than the config
/// allows, that does not matter for a cluster on one machine. The supervisor warns of a limit that is low enough to matter.
const QUIET_LOG: &str = "warn,plainsong_server::descriptors=error";

/// Starts a replica as a child process that runs this program. `file` is the config file, and `variables` are added to its
/// environment.
pub(crate) fn start(id: u16, file: &Path, data_dir: &Path, variables: &[(&str, &str)]) -> io::Result<Child> {
    let mut command = Command::new(std::env::current_exe()?);
    command.envs(variables.iter().copied());
    // The built-in config has no file. The replica finds it as this process did.
    if !is_built_in(file) {
        command.arg("--config").arg(file);
    }
    command.env("RUST_LOG", std::env::var_os("RUST_LOG").unwrap_or_else(|| QUIET_LOG.into()));
    command.args(["server", "--id", &id.to_string(), "--supervised", "--data"]).arg(data_dir);
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    // A process group of its own: a terminal sends Ctrl-C to the whole foreground group, and the supervisor passes it on.
    command.process_group(0).kill_on_drop(true).spawn()
}

/// Waits for the child to exit, and reports its exit status. Until then, it forwards each new signal from `signals` to the child.
pub(crate) async fn supervise_child(
    id: u16,
    mut child: Child,
    mut signals: watch::Receiver<Signal>,
    events: Sender<ChildEvent>,
) {
    // Held open until the child has ended. `Child::wait` would close it, and the child would then shut down.
    let lifeline = child.stdin.take();
    let status = loop {
        tokio::select! {
            status = child.wait() => break status,
            Ok(()) = signals.changed() => end(&child, *signals.borrow_and_update()),
        }
    };
    drop(lifeline);
    let status = status.map_err(|error| error.to_string());
    // If the supervisor has ended, the report is not needed.
    let _ = events.send(ChildEvent::Ended { id, status }).await;
}

/// Sends a signal to the child, unless it has ended. `Child::id` is `None` as soon as the child was reaped, so no other process with the
/// same id is hit. An error is ignored, because it means that the child is already gone.
fn end(child: &Child, signal: Signal) {
    if let Some(pid) = child.id().and_then(|id| Pid::from_raw(id.cast_signed())) {
        let _ = kill_process(pid, signal);
        // A paused process handles SIGTERM only after it continues.
        let _ = kill_process(pid, Signal::CONT);
    }
}
