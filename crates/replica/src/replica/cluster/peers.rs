//! What replicas exchange besides the log: their releases, their clocks, and the reports in heartbeats.

use std::collections::BTreeMap;

use plainsong_consensus::founding::Introduction;
use plainsong_consensus::{Frame, ReplicaId};

use super::foreign::ForeignReplicas;
use super::heartbeats::Heartbeats;
use super::releases::RELEASE;
use crate::replica::context::Context;
use crate::replica::network::lag::LAG_TIME_MAX;
use crate::replica::state::act_on_comparison;
use crate::wire::{PeerLine, ReplicaReport};

/// The state of this replica's exchange with its peers.
#[derive(Debug)]
pub(crate) struct Peers {
    pub heartbeats: Heartbeats,
    /// The releases of this replica and of the linked ones.
    pub releases: BTreeMap<ReplicaId, String>,
    pub foreign: ForeignReplicas,
}

impl Peers {
    pub fn new(me: ReplicaId) -> Self {
        Self {
            heartbeats: Heartbeats::default(),
            releases: [(me, RELEASE.to_owned())].into(),
            foreign: ForeignReplicas::default(),
        }
    }

    /// Sends this replica's clock and release over a new link.
    pub fn on_link_up(&mut self, cx: &mut Context, peer: &Introduction) {
        let id = peer.member.id;
        self.foreign.forget(id);
        cx.send_to_peer(id, PeerLine::Clock(cx.now.wall));
        cx.send_to_peer(id, PeerLine::Release(RELEASE.to_owned()));
    }

    pub fn on_link_down(&mut self, id: ReplicaId) {
        self.releases.remove(&id);
    }

    pub fn on_release(&mut self, id: ReplicaId, release: String) {
        if release != RELEASE {
            log::info!("replica {id} runs release {release}, and this one {RELEASE}");
        }
        self.releases.insert(id, release);
    }

    /// Queues a heartbeat or its reply. A heartbeat carries the leader's reports on all replicas, and a reply carries this replica's report
    /// on itself.
    pub fn queue_heartbeat(&mut self, cx: &Context, to: ReplicaId, frame: Frame) {
        let applied = cx.node.applied();
        let reports = match frame {
            Frame::Heartbeat { .. } => cx.cluster.all_reports(applied),
            _ => vec![cx.cluster.own_report(applied)],
        };
        self.heartbeats.lines.push((to, vec![PeerLine::Frame(frame), PeerLine::Report(reports)]));
    }
}

/// Handles the reports that came with a heartbeat or its reply.
pub(crate) fn on_reports(cx: &mut Context, reports: Vec<ReplicaReport>) {
    for comparison in cx.cluster.record_reports(reports) {
        act_on_comparison(cx, comparison);
    }
    // A follower needs two writes of its disk for an entry: the one that has begun, and the next.
    let lag_max = LAG_TIME_MAX + cx.round_trips(4) + 2 * cx.cluster.disks.majority_write_time;
    cx.cluster.track_lag(cx.node.applied(), lag_max, cx.now.at);
}

/// Sends this replica's clock to the peers when that is due, and logs when it begins or ceases to differ from theirs.
pub(crate) fn compare_clocks(cx: &mut Context) {
    let now = cx.now;
    if cx.clocks.take_broadcast_due(now.at) {
        cx.send_to_all_peers(PeerLine::Clock(now.wall));
    }
    match cx.clocks.take_skew_change(now.wall, now.at) {
        None => {}
        Some(0) => log::info!("this machine's clock agrees with most of the others again"),
        Some(off) => log::warn!(
            "this machine's clock is {} s {} most of the others: set it; messages get the time of the others",
            off.unsigned_abs() / 1000,
            if off > 0 { "ahead of" } else { "behind" }
        ),
    }
}
