//! The logic that connects sessions, consensus and storage on one replica. It uses no clock, socket, randomness or actor, so the simulator
//! runs the same code as a real replica.
//!
//! ```text
//!  sessions, peers, disks, timers          handle(now, event)        queues of the parts, inputs of the node
//!                                  ──────────────────────────────>
//!  Replicator (actor), or simulator                                  Replica
//!                                  <──────────────────────────────
//!  performs them in order                  turn(now) -> actions      the node's outputs, then updates for sessions
//! ```
//!
//! No event waits for anything: whatever must wait is put into a queue. Many events share one turn, so one turn produces one batch for
//! the disk, one append for each follower and one message for each session.
//!
//! [`Replica`] only routes events to its parts. Each part owns its state, and is lent the `Context` that all of them share.
//!
//! | module | decides |
//! |---|---|
//! | `routing` | which parts an event concerns, and in which order they get it |
//! | [`requests`] | the path of a read or a write, and which waiting request is served next |
//! | [`delivery`] | which session gets which update, and when; who is online |
//! | [`cluster`] | who the other replicas are, which of them are alive, what they report, and how the membership changes |
//! | [`network`] | which links work and how long they take; which replicas lag |
//! | `leadership` | when this replica campaigns, and when it hands leadership over |
//! | `disks` | what happens while disks are slow or full |
//! | [`files`] | which replicas have the files that are attached to messages |
//! | [`forgetting`] | when each replica rewrites its files without removed content |
//! | `tasks` | how the leader's work on a timer reads the state and writes to the log |
//! | [`notifications`] | who is notified of unread messages, by Web Push or by the away command |
//! | [`paging`] | who is paged for an incident, and when; which acknowledgements and job heartbeats have run out |
//! | [`alone`] | what becomes of an alert that no replica can store, and when the pager goes on without a majority |
//! | [`maintenance`] | retention, log compaction, snapshots, clocks, warnings and shutdown |
//! | [`fair_use`] | how users share the time of this replica. Other threads use the same rules |

pub mod alone;
pub mod applying;
pub mod cluster;
mod context;
pub mod delivery;
mod disks;
pub mod events;
pub mod fair_use;
pub mod files;
pub mod forgetting;
mod leadership;
pub mod maintenance;
pub mod network;
pub mod notifications;
pub mod paging;
pub mod requests;
mod routing;
mod settings;
mod state;
pub mod state_writer;
mod tasks;
#[cfg(test)]
mod testkit;

use std::time::Instant;

use chat::Name;
use plainsong_consensus::Mode;
use plainsong_consensus::founding::Introduction;
use plainsong_consensus::mode::Core;

use alone::keepers::Keepers;
use cluster::health::{HealthCheck, ReplicaHealth};
use cluster::members::MemberDirectory;
use cluster::membership::Members;
use cluster::peers::Peers;
use context::Context;
use delivery::Clients;
use disks::DiskMonitor;
use events::{Action, Event, StateJob};
use files::FileReplication;
use forgetting::Forgetting;
use leadership::Leadership;
use maintenance::shutdown::Shutdown;
use maintenance::snapshots::Snapshots;
use maintenance::warnings::Warnings;
use requests::Requests;
use requests::metrics::RequestMetrics;
pub use settings::{ExpiryPace, FailedTurns, ForgetSettings, Now, ReplicaSettings};
use state::StateQueue;
use tasks::list::LeaderTasks;

/// The pure state machine of one replica, which connects client sessions, the consensus node and storage.
///
/// Pass events to `handle`, then call `turn` and perform the actions that it returns.
#[derive(Debug)]
pub struct Replica {
    cx: Context,
    requests: Requests,
    clients: Clients,
    state: StateQueue,
    peers: Peers,
    members: Members,
    leadership: Leadership,
    disks: DiskMonitor,
    files: FileReplication,
    snapshots: Snapshots,
    forgetting: Forgetting,
    tasks: LeaderTasks,
    keepers: Keepers,
    warnings: Warnings,
    shutdown: Shutdown,
    next_tick_at: Instant,
}

impl Replica {
    /// Creates a replica around a consensus node that has just started.
    pub fn new(settings: ReplicaSettings, node: Core, now: Now) -> Self {
        let members = Members::new(&node, &settings);
        let addresses = members.directory().addresses.clone();
        Self {
            requests: Requests::new(&settings),
            clients: Clients::default(),
            state: StateQueue::new(node.applied()),
            peers: Peers::new(settings.me.id),
            members,
            leadership: Leadership::default(),
            disks: DiskMonitor::new(now.at),
            files: FileReplication::default(),
            snapshots: Snapshots::new(settings.keep, now.at),
            forgetting: Forgetting::new(&settings.forgetting, now.at),
            tasks: LeaderTasks::new(&settings, now.at),
            keepers: Keepers::default(),
            warnings: Warnings::default(),
            shutdown: Shutdown::default(),
            next_tick_at: now.at,
            cx: Context::new(settings, node, addresses, now),
        }
    }

    /// Returns the consensus node.
    pub fn node(&self) -> &Core {
        &self.cx.node
    }

    /// Returns the current members and their addresses.
    pub fn directory(&self) -> &MemberDirectory {
        self.members.directory()
    }

    /// Returns what this replica says about itself in the handshake of a link.
    pub fn introduction(&self) -> Introduction {
        let Context { formats, node, .. } = &self.cx;
        Introduction { reads: formats.newest_readable(), uses: formats.allowed, ..node.introduction() }
    }

    /// Returns the replica's health and statistics, for load balancers and monitoring.
    pub fn health(&self, now: Instant) -> ReplicaHealth {
        let metrics = RequestMetrics { pages: self.tasks.pager.task().counts(), ..self.clients.metrics };
        self.health_check(now).report(metrics, &self.disks.times)
    }

    fn health_check(&self, now: Instant) -> HealthCheck<'_> {
        HealthCheck {
            cx: &self.cx,
            peers: &self.peers,
            forgetting: &self.forgetting,
            files: self.files.stats(),
            paging: self.tasks.paging_watch.task(),
            now,
        }
    }

    /// Returns whether `turn` must be called again at once.
    pub fn needs_turn(&self) -> bool {
        self.cx.needs_turn
    }

    /// Describes the unfinished writes and reads for diagnostics, or returns `None` if there are none.
    pub fn describe_unfinished(&self) -> Option<String> {
        self.requests.describe_unfinished()
    }

    /// Returns the accounts that are online anywhere, as far as this replica knows: at most `limit` names greater than `after`, in
    /// ascending order.
    pub fn online(&self, after: Option<&Name>, limit: usize) -> Vec<Name> {
        self.clients.online.names(after, limit, |id| self.cx.cluster.is_silent(id))
    }

    /// Lifts the limit on the number of accounts, which this replica writes into log entries while it leads. For simulations.
    pub fn allow_accounts(&mut self) {
        self.cx.settings.quota.accounts = None;
    }

    /// Handles an event. A call of `turn` must follow, but one call may cover many events.
    pub fn handle(&mut self, now: Now, event: Event) {
        self.cx.now = now;
        self.cx.needs_turn = true;
        self.route(event);
    }

    /// Returns the next actions. Perform them in order, pass back the results of entries that were applied at once, and call this again
    /// while [`needs_turn`](Self::needs_turn) is true.
    pub fn turn(&mut self, now: Now) -> Vec<Action> {
        self.cx.now = now;
        self.run_timers();
        // The node's outputs go first. Sessions are notified last, so their updates include the entries that are applied at once.
        while self.cx.needs_turn && self.cx.actions.is_empty() {
            self.deliver_refusals();
            self.submit_to_leader();
            let outputs = if self.cx.node_is_due { self.cx.node.outputs() } else { Vec::new() };
            // With views, a commit can allow the next view.
            self.cx.node_is_due = !outputs.is_empty() && self.cx.node.mode() == Mode::PrimaryBackup;
            if outputs.is_empty() {
                self.cx.needs_turn = false;
                self.finish_turn();
            } else {
                // This can make more possible: a new leader is sent what waited.
                self.on_node_outputs(outputs);
                // Peers write and apply entries at the same time as this replica, not after it.
                let own = std::mem::take(&mut self.cx.actions);
                self.send_lines();
                self.cx.actions.extend(own);
            }
        }
        std::mem::take(&mut self.cx.actions)
    }

    /// Returns the time by which `turn` must be called, even if no event arrives.
    pub fn next_wakeup(&self) -> Instant {
        let times = [
            self.clients.receipts.due,
            self.clients.registry.next_flush_at(),
            self.requests.batcher.due,
            self.requests.writes.next_pause_end(),
        ];
        times.into_iter().flatten().fold(self.next_tick_at, Instant::min)
    }

    /// Sends the waiting writes, reads and membership changes to the leader, which may be this replica's own node.
    fn submit_to_leader(&mut self) {
        let cx = &mut self.cx;
        let destination = cx.destination();
        if let Some(leader) = destination {
            if self.requests.follow_leader(leader) {
                self.members.changes.ask_again(cx.now.at);
            }
            self.requests.send_writes(cx, leader);
        }
        self.requests.watch_state(cx, self.state.last_submitted(), destination.map(|(_, leader)| leader));
        self.requests.propose_batch(cx, &self.clients.online);
        if destination.is_some() {
            self.requests.submit_reads(cx);
        }
        self.members.submit_changes(cx);
    }

    /// Emits everything that this turn has queued for the state, peers, the heartbeat thread and sessions.
    fn finish_turn(&mut self) {
        let cx = &mut self.cx;
        self.requests.query_state(cx, &mut self.state);
        for job in std::mem::take(&mut cx.draft.jobs) {
            self.state.send(cx, StateJob::Draft(job));
        }
        self.files.advance_transfers(cx, &mut self.clients.registry);
        self.members.publish_removals(cx);
        self.send_lines();
        let cx = &mut self.cx;
        self.peers.heartbeats.flush(&cx.node, cx.now.at, &mut cx.actions);
        let updates = self.clients.registry.flush(cx.now.at);
        if !updates.is_empty() {
            cx.act(Action::NotifySessions(updates));
        }
    }

    fn send_lines(&mut self) {
        self.requests.idle_followers.send_lines(&mut self.cx, &self.clients.online);
    }
}
