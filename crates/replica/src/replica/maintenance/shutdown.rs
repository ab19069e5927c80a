//! An orderly shutdown: the replica hands leadership over, ends its sessions, and stops. It also stops this way to install a snapshot,
//! and to take its turn to forget.

use std::time::{Duration, Instant};

use chat::ByeCode;
use plainsong_consensus::Snapshot;

use crate::replica::context::Context;
use crate::replica::delivery::registry::Registry;
use crate::replica::events::{Action, StopReason};
use crate::session::messages::SessionUpdate;

/// How long a leader that shuts down waits for another to take over, in addition to three round trips.
const HAND_OVER_MAX: Duration = Duration::from_millis(1_500);
/// How long a replica that shuts down waits for its sessions to end.
const DRAIN_MAX: Duration = Duration::from_secs(5);
/// How long a replica waits for its sessions to end before it restarts by itself. It is shorter than at a shutdown, because the replica
/// answers nothing meanwhile, and the logs of the others continue.
const RESTART_DRAIN_MAX: Duration = Duration::from_secs(1);

/// The progress of an orderly shutdown.
#[derive(Debug)]
pub(crate) struct Shutdown {
    phase: Phase,
    /// Why the replica stops. Any reason but [`StopReason::Stopped`] means that it starts again.
    reason: StopReason,
    /// The code in the `bye` line with which clients are disconnected.
    pub bye_code: ByeCode,
}

#[derive(Debug)]
enum Phase {
    Serving,
    /// The replica waits for another one to take over as the leader.
    HandingOver {
        since: Instant,
    },
    /// The replica waits for its sessions to end.
    Draining {
        since: Instant,
    },
}

impl Default for Shutdown {
    fn default() -> Self {
        Self { phase: Phase::Serving, reason: StopReason::Stopped, bye_code: ByeCode::Draining }
    }
}

impl Shutdown {
    /// Returns the code with which a new session is ended at once, or `None` while the replica serves.
    pub fn bye_code_if_stopping(&self) -> Option<ByeCode> {
        (!matches!(self.phase, Phase::Serving)).then_some(self.bye_code)
    }

    /// Returns whether the replica stops in order to install a snapshot.
    pub fn is_installing(&self) -> bool {
        matches!(self.reason, StopReason::Install(_))
    }

    /// Begins the shutdown. Returns `false` if it had begun already; otherwise the caller hands leadership over.
    pub fn begin(&mut self, cx: &mut Context, bye_code: ByeCode) -> bool {
        self.bye_code = bye_code;
        // A replica that must stop does not restart.
        self.reason = StopReason::Stopped;
        let was_serving = matches!(self.phase, Phase::Serving);
        if was_serving {
            self.phase = Phase::HandingOver { since: cx.now.at };
            cx.is_stopping = true;
        }
        was_serving
    }

    /// Begins to stop for this replica's turn to forget. The caller hands leadership over.
    pub fn begin_turn_to_forget(&mut self, cx: &mut Context) {
        debug_assert!(!cx.is_stopping, "no turn begins during a shutdown");
        self.begin(cx, ByeCode::Draining);
        self.reason = StopReason::Forget;
    }

    /// Begins to install a downloaded snapshot. All sessions are ended first, because this replica will continue from a different state.
    pub fn begin_install(&mut self, cx: &mut Context, registry: &mut Registry, snapshot: Snapshot) {
        log::info!("fetched the state after entry {}: restarting from it", snapshot.base.index);
        if matches!(self.phase, Phase::Serving) {
            self.reason = StopReason::Install(Box::new(snapshot));
            self.drain(cx, registry);
        }
    }

    /// Moves on to the next phase when the present one is complete or has timed out.
    pub fn tick(&mut self, cx: &mut Context, registry: &mut Registry) {
        let now = cx.now.at;
        match &mut self.phase {
            Phase::Serving => {}
            Phase::HandingOver { since } => {
                let is_late = now.duration_since(*since) >= HAND_OVER_MAX + cx.round_trips(3);
                if !cx.is_leader() || cx.cluster.is_alone() || is_late {
                    self.drain(cx, registry);
                }
            }
            Phase::Draining { since } => {
                let is_idle = registry.is_empty() && !cx.node.is_storing();
                let limit = if self.reason == StopReason::Stopped { DRAIN_MAX } else { RESTART_DRAIN_MAX };
                if is_idle || now.duration_since(*since) >= limit {
                    cx.act(Action::End(self.reason.clone()));
                }
            }
        }
    }

    fn drain(&mut self, cx: &mut Context, registry: &mut Registry) {
        registry.notify_all(&SessionUpdate::Drain(self.bye_code));
        self.phase = Phase::Draining { since: cx.now.at };
        cx.is_stopping = true;
    }
}
