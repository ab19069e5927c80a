//! One replica as a child process: start, supervision, end.

use std::io;
use std::path::PathBuf;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, Command};
use tokio::sync::{mpsc, watch};

use super::story::ChildEvent;
use crate::config::is_built_in;

/// The default of `RUST_LOG` for replicas, because a person reads the terminal. If fewer clients fit than the config
/// allows, that does not matter for a cluster on one machine.
const QUIET_LOG: &str = "warn,plainsong::descriptors=error";

/// The settings for starting every child.
pub(super) struct Launcher {
    pub executable: PathBuf,
    pub config: PathBuf,
    pub data_dir: PathBuf,
}

/// An order of the supervisor to all children.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    /// Continue.
    Run,
    /// Shut down: SIGTERM.
    End,
    /// End at once: SIGKILL.
    Kill,
}

impl Launcher {
    /// Starts a replica.
    pub(super) fn start(&self, id: u16) -> io::Result<Child> {
        let mut command = Command::new(&self.executable);
        // The built-in config has no file. The replica finds it as this process did.
        if !is_built_in(&self.config) {
            command.arg("--config").arg(&self.config);
        }
        command
            .env("RUST_LOG", std::env::var_os("RUST_LOG").unwrap_or_else(|| QUIET_LOG.into()))
            .arg("server")
            .args(["--id", &id.to_string(), "--supervised"])
            .arg("--data")
            .arg(&self.data_dir)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            // A process group of its own: a terminal sends Ctrl-C to the whole foreground group, and the supervisor
            // passes it on.
            .process_group(0)
            .kill_on_drop(true)
            .spawn()
    }
}

/// Waits for the child's end, carries out orders meanwhile, and reports how it ended.
pub(super) async fn mind(
    id: u16,
    mut child: Child,
    mut orders: watch::Receiver<Order>,
    events: mpsc::Sender<ChildEvent>,
) {
    // Held open until the child has ended. `Child::wait` would close it, and the child would then shut down.
    let lifeline = child.stdin.take();
    let mut supervisor_is_there = true;
    let status = loop {
        tokio::select! {
            status = child.wait() => break status,
            changed = orders.changed(), if supervisor_is_there => {
                supervisor_is_there = changed.is_ok();
                carry_out(*orders.borrow_and_update(), &mut child);
            }
        }
    };
    drop(lifeline);
    let status = status.map_err(|error| error.to_string());
    // If the supervisor has ended, nobody needs the report.
    let _ = events.send(ChildEvent::Ended { id, status }).await;
}

/// `Child::id` is `None` as soon as the child was reaped, so no other process with the same number is hit. If a signal
/// fails because the child has ended, the order is fulfilled.
fn carry_out(order: Order, child: &mut Child) {
    match order {
        Order::Run => {}
        Order::End => {
            if let Some(pid) = child.id().and_then(|id| Pid::from_raw(id.cast_signed())) {
                let _ = kill_process(pid, Signal::TERM);
                // A paused process handles SIGTERM only after it continues.
                let _ = kill_process(pid, Signal::CONT);
            }
        }
        Order::Kill => {
            let _ = child.start_kill();
        }
    }
}
