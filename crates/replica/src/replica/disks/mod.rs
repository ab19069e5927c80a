//! Decides what a replica does while disks are slow or full. [`write_times`] measures them.
//!
//! - **A disk is slow** if a write takes longer than `election_timeout_max_ms`. `status` and the log say so.
//! - **A majority is much faster.** Then its replica *steps aside*: it hands leadership over, and is no spare. It still stores and votes.
//! - **It stays slow.** Only then does a replica that has stepped aside send its clients away, and refuse requests at once. Cloud disks
//!   pause for a moment during a snapshot, and that should not cost anyone a connection.
//! - **The majority needs it.** Then it serves, and requests may take longer.
//! - **This replica's disk is full, and the others can store.** It falls behind, so it serves nothing: it hands leadership over, refuses
//!   requests at once, and ends the sessions that no longer get new messages. What was begun before is finished: see
//!   `plainsong_storage::Reserve`.
//! - **Too many disks are full.** Nothing new is committed, so no replica falls behind, and all of them answer reads.
//!
//! Disks are compared because replicas often share their storage. If each stepped aside at a fixed threshold, none would be left to serve.
//!
//! The conclusions are published in `Cluster::disks`. `requests/refusals.rs` and `leadership/` act on them.

#[cfg(test)]
mod tests;
pub mod write_times;

use std::time::{Duration, Instant};

use chat::ByeCode;
use plainsong_consensus::{Batch, Index, Mode, ReplicaId, Ticket};

use super::context::Context;
use super::delivery::registry::Registry;
use super::events::{Action, LogJob};
use crate::session::messages::SessionUpdate;
use crate::wire::PeerLine;
use write_times::{Write, WriteTimes};

/// A disk is much slower than another one if its writes take more than this many times as long.
pub const MUCH_SLOWER: u32 = 3;
/// A disk counts as staying slow if its recent slow writes together take this many times `election_timeout_max_ms`.
const SUSTAINED_SLOW_FACTOR: u32 = 3;
/// How often a replica reports its disk's write time while there is no leader and a disk is slow. There are no heartbeats then, so a
/// replica that waits would otherwise be silent and count as unreachable.
const REPORT_INTERVAL: Duration = Duration::from_millis(250);
/// The upper limit for the write time that a peer reports for its disk. Longer times are clamped to it.
const REPORTED_TIME_MAX: Duration = Duration::from_secs(86_400);
/// A replica that has committed entries to apply, but applies none for this long, is stuck.
const STUCK_AFTER: Duration = Duration::from_secs(1);

/// Measures this replica's disk, exchanges write times with the peers, and decides which disks count as slow.
#[derive(Debug)]
pub(crate) struct DiskMonitor {
    pub times: WriteTimes,
    /// The write time that the other replicas were told last, and when.
    reported: Option<(Duration, Instant)>,
    /// The index at which the state is stuck although more is committed, and since when. It is tracked only while the disk is full.
    stuck: Option<(Index, Instant)>,
}

impl DiskMonitor {
    pub fn new(now: Instant) -> Self {
        Self { times: WriteTimes::new(now), reported: None, stuck: None }
    }

    /// Hands a batch to the thread that writes the log to disk, and starts to time the write.
    pub fn store(&mut self, cx: &mut Context, batch: Batch) {
        self.times.on_submitted(Write::Batch(batch.ticket), cx.now.at);
        cx.act(Action::Log(LogJob::Persist(batch)));
    }

    pub fn on_stored(&mut self, ticket: Ticket, now: Instant) {
        self.times.on_completed(Write::Batch(ticket), now);
    }

    pub fn on_probed(&mut self, now: Instant) {
        self.times.on_completed(Write::Probe, now);
    }

    pub fn on_link_up(&self, cx: &mut Context, id: ReplicaId) {
        if !self.times.own().is_zero() {
            self.report_to(cx, id);
        }
        report_space_to(cx, id);
    }

    /// Records whether this replica's disk has little space left, and tells the peers.
    pub fn on_low_space(cx: &mut Context, is_low: bool) {
        cx.cluster.disks.set_low_on_space(cx.id(), is_low);
        for id in cx.cluster.links.ids() {
            report_space_to(cx, id);
        }
    }

    pub fn on_link_down(&mut self, id: ReplicaId) {
        self.times.on_peer_report(id, Duration::ZERO);
    }

    /// Records the write time that a peer reports for its disk.
    pub fn on_peer_report(&mut self, id: ReplicaId, millis: u64) {
        self.times.on_peer_report(id, Duration::from_millis(millis).min(REPORTED_TIME_MAX));
    }

    /// Measures how long writes take on this replica's disk, tells the peers, and decides which replicas' disks are slow.
    pub fn tick(&mut self, cx: &mut Context, registry: &mut Registry) {
        let now = cx.now.at;
        self.times.watch(now);
        if cx.cluster.disks.is_full {
            self.times.reset(now);
        } else if !cx.is_stopping && self.times.is_probe_due(now, cx.cluster.reachable_leader().is_none()) {
            self.times.on_submitted(Write::Probe, now);
            cx.act(Action::Log(LogJob::Probe));
        }
        self.report(cx);
        self.evaluate(cx, registry);
    }

    fn report(&mut self, cx: &mut Context) {
        let own = self.times.own();
        let now = cx.now.at;
        let has_changed = own != self.reported.map_or(Duration::ZERO, |(time, _)| time);
        let waits_for_disks = cx.cluster.reachable_leader().is_none() && !self.times.are_quick();
        if has_changed || waits_for_disks && self.reported.is_none_or(|(_, at)| now >= at + REPORT_INTERVAL) {
            self.reported = Some((own, now));
            for id in cx.cluster.links.ids() {
                self.report_to(cx, id);
            }
        }
    }

    fn report_to(&self, cx: &mut Context, id: ReplicaId) {
        cx.send_to_peer(id, PeerLine::Disk(self.times.own().as_millis().try_into().unwrap_or(u64::MAX)));
    }

    /// Decides which disks are slow, and whether this replica sends its clients away.
    pub fn evaluate(&self, cx: &mut Context, registry: &mut Registry) {
        let before = cx.cluster.disks.slow.get(&cx.id()).copied();
        self.find_slow_disks(cx);
        let seconds = self.times.own().as_secs_f64();
        match cx.cluster.disks.slow.get(&cx.id()).copied() {
            same if same == before => {}
            None => log::warn!("the disk is no longer slow"),
            Some(false) => {
                log::warn!("the disk is slow: a write takes {seconds:.1} s or more, and the cluster waits for it")
            }
            Some(true) => {
                log::warn!("the disk is slow: a write takes {seconds:.1} s or more; this replica is no spare")
            }
        }
        let limit = cx.settings.election_timeout_max;
        let did_redirect = cx.cluster.disks.redirects_clients;
        let stays_slow = did_redirect || self.times.time_in_writes_over(limit) >= SUSTAINED_SLOW_FACTOR * limit;
        cx.cluster.disks.redirects_clients = cx.cluster.steps_aside() && stays_slow;
        if cx.cluster.disks.redirects_clients && !did_redirect {
            log::warn!("the disk stays slow; clients are sent to the other replicas");
            registry.notify_all(&SessionUpdate::DiskIsSlow);
        }
    }

    fn find_slow_disks(&self, cx: &mut Context) {
        let (times, needed) =
            if self.times.are_quick() { (Vec::new(), 1) } else { voters_write_times(cx, &self.times) };
        let enough = needed.checked_sub(1).and_then(|last| times.get(last)).copied();
        cx.cluster.disks.majority_write_time = enough.or(times.last().copied()).unwrap_or_default();
        let can_spare =
            |time| cx.node.mode() == Mode::Quorum && enough.is_some_and(|enough| time > MUCH_SLOWER * enough);
        let all = cx.cluster.links.ids().into_iter().chain([cx.id()]).map(|id| (id, write_time(cx, &self.times, id)));
        let slow = all.filter(|(_, time)| *time > cx.settings.election_timeout_max);
        cx.cluster.disks.slow = slow.map(|(id, time)| (id, can_spare(time))).collect();
    }

    /// Disconnects all sessions if a full disk has stopped this replica from applying entries. Clients that only listen get no refusal, so
    /// they would not notice that new messages have stopped arriving.
    pub fn disconnect_clients_if_stuck(&mut self, cx: &Context, registry: &mut Registry) {
        let applied = cx.node.applied();
        if !cx.cluster.disks.is_full || cx.node.commit() <= applied {
            self.stuck = None;
            return;
        }
        let since = self.stuck.filter(|(index, _)| *index == applied).map_or(cx.now.at, |(_, since)| since);
        self.stuck = Some((applied, since));
        if cx.now.at.duration_since(since) >= STUCK_AFTER {
            registry.notify_all(&SessionUpdate::Drain(ByeCode::DiskFull));
        }
    }
}

fn report_space_to(cx: &mut Context, id: ReplicaId) {
    cx.send_to_peer(id, PeerLine::LowSpace(cx.cluster.low_on_space().contains(&cx.id())));
}

/// Returns the disk write times of the voters that are up and have disk space, the shortest first, and the number of
/// voters that must store an entry to commit it.
pub(crate) fn voters_write_times(cx: &Context, times: &WriteTimes) -> (Vec<Duration>, usize) {
    let (storing, voters) = cx.cluster.storing_voters(cx.now.at);
    let mut sorted: Vec<Duration> = storing.into_iter().map(|id| write_time(cx, times, id)).collect();
    sorted.sort_unstable();
    (sorted, cx.cluster.quorum_size(voters))
}

fn write_time(cx: &Context, times: &WriteTimes, id: ReplicaId) -> Duration {
    if id == cx.id() { times.own() } else { times.of_peer(id) }
}
