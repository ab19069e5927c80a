//! What all parts of a replica share: the time, the consensus node, the view of the cluster, and the actions of the current turn.

use std::collections::BTreeMap;
use std::time::Duration;

use chat::MessageId;
use plainsong_consensus::mode::Core;
use plainsong_consensus::{Address, Format, Index, Input, Mode, NodeRole, ReplicaId, Term};

use super::alone::draft::Draft;
use super::cluster::condition::{Cluster, Readiness};
use super::cluster::formats::ClusterFormats;
use super::cluster::paging_health::PagingHealth;
use super::cluster::paging_setups::PagingSetups;
use super::events::Action;
use super::maintenance::clocks::Clocks;
use super::settings::{Now, ReplicaSettings};
use crate::wire::PeerLine;

/// After this time without the leader that others still follow, plus a round trip, this replica counts as cut off. If the leader has died
/// instead, the others have reported that by then.
const CUT_OFF_AFTER: Duration = Duration::from_millis(750);

/// The state that every part of a replica may read, and the outputs that every part may add to.
#[derive(Debug)]
pub(crate) struct Context {
    pub settings: ReplicaSettings,
    /// The time at which the current event, or batch of events, is handled.
    pub now: Now,
    pub node: Core,
    pub cluster: Cluster,
    pub clocks: Clocks,
    pub formats: ClusterFormats,
    pub paging_setups: PagingSetups,
    pub paging_health: PagingHealth,
    pub draft: Draft,
    /// Whether an orderly shutdown has begun.
    pub is_stopping: bool,
    /// The I/O actions that the next call of `Replica::turn` returns, in order.
    pub actions: Vec<Action>,
    /// The lines that are queued for each peer, in order.
    pub to_peers: BTreeMap<ReplicaId, Vec<PeerLine>>,
    /// Whether something has happened since sessions and peers were last updated.
    pub needs_turn: bool,
    /// Whether the consensus node may have outputs to collect.
    pub node_is_due: bool,
}

impl Context {
    /// Creates the context of a replica that has just started, and whose members have these addresses.
    pub fn new(settings: ReplicaSettings, node: Core, addresses: BTreeMap<ReplicaId, Address>, now: Now) -> Self {
        let silence_timeout = 2 * settings.election_timeout_max;
        Self {
            cluster: Cluster::new(settings.me, node.mode(), addresses, silence_timeout, now.at),
            clocks: Clocks::new(now.at),
            formats: ClusterFormats::new(settings.me.id, settings.formats, settings.allowed),
            paging_setups: PagingSetups::new(settings.me.id, settings.paging.clone(), settings.is_in_container),
            paging_health: PagingHealth::default(),
            draft: Draft::default(),
            is_stopping: false,
            actions: Vec::new(),
            to_peers: BTreeMap::new(),
            needs_turn: true,
            node_is_due: true,
            settings,
            now,
            node,
        }
    }

    /// Returns this replica's id.
    pub fn id(&self) -> ReplicaId {
        self.settings.me.id
    }

    /// Returns whether this replica is the leader, even if it is shutting down.
    pub fn is_leader(&self) -> bool {
        self.node.status().role == NodeRole::Leader
    }

    /// Returns whether this replica is the leader, has begun to serve, and is not shutting down.
    pub fn is_active_leader(&self) -> bool {
        self.is_leader() && !self.formats.is_below_floor() && !self.is_stopping
    }

    /// Returns the current term and the leader to send requests to, or `None` if no leader is reachable.
    pub fn destination(&self) -> Option<(Term, ReplicaId)> {
        self.cluster.destination(self.node.status())
    }

    /// Returns for how long there has been no leader to send requests to, or `None` if there is one.
    pub fn out_of_contact(&self) -> Option<Duration> {
        self.cluster.out_of_contact(self.now.at)
    }

    /// Returns whether this replica is cut off from a leader that other replicas still have. `lost` is how long it has
    /// been without a leader; a short time does not count.
    pub fn is_cut_off_from_leader(&self, lost: Duration) -> bool {
        self.node.mode() == Mode::Quorum
            && lost >= CUT_OFF_AFTER + self.round_trips(1)
            && self.cluster.network.leader_of_peers(self.id()).is_some()
    }

    /// Evaluates which replicas are fit to take over.
    pub fn readiness(&self) -> Readiness<'_> {
        Readiness::of(&self.cluster, self.node.applied())
    }

    /// Returns the duration of `count` round trips to the farthest peer. It is added to waits that involve other replicas.
    pub fn round_trips(&self, count: u32) -> Duration {
        count * self.cluster.network.longest_round_trip()
    }

    /// Returns the time with which messages are stamped, in Unix milliseconds. It differs from this machine's clock if that is wrong.
    pub fn agreed_time(&self) -> u64 {
        self.clocks.agreed(self.now.wall, self.now.at)
    }

    /// Returns the id that a message in the log entry at `index` has.
    pub fn message_id_at(&self, index: Index) -> MessageId {
        MessageId(self.node.id_at(index))
    }

    /// Passes an input to the consensus node.
    pub fn step(&mut self, input: Input) {
        self.needs_turn = true;
        self.node_is_due = true;
        self.node.step(self.agreed_time(), input);
    }

    /// Queues an I/O action, which `Replica::turn` returns for its caller to perform.
    pub fn act(&mut self, action: Action) {
        self.actions.push(action);
    }

    /// Queues a line for a peer.
    pub fn send_to_peer(&mut self, to: ReplicaId, line: PeerLine) {
        self.to_peers.entry(to).or_default().push(line);
    }

    /// Queues a line for all linked peers.
    pub fn send_to_all_peers(&mut self, line: PeerLine) {
        for id in self.cluster.links.ids() {
            self.send_to_peer(id, line.clone());
        }
    }

    /// Returns the voters that are not known to read log entries of the version `format`.
    pub fn voters_without(&self, format: Format) -> Vec<ReplicaId> {
        self.formats.voters_without(format, self.node.log().voters())
    }

    /// Moves the log towards the newest format: a leader appends the entry that is due, and a follower below the floor waits for it.
    pub fn advance_format(&mut self) {
        let Some((term, leader)) = self.destination() else { return };
        if leader != self.id() {
            if self.formats.is_below_floor() {
                self.formats.record_wait(self.now.at);
            }
        } else if let Some(format) = self.formats.due(term, self.node.log().voters()) {
            let last = self.node.last();
            self.step(Input::Allow(format));
            // A leader that is handing over appends nothing, and may stay the leader.
            if self.node.last() > last {
                log::info!("the log has format {format} from now on");
                self.formats.record_written(term, format);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::Formats;
    use crate::replica::network::map::tests::map_with_cuts;
    use crate::replica::testkit::voter;

    #[test]
    fn a_replica_is_cut_off_when_it_has_lacked_the_leader_of_its_peers_for_a_while() {
        let mut cx = voter(3, Formats::RELEASED).0.cx;
        cx.cluster.network = map_with_cuts(3, &[(1, 2)]);
        assert!(!cx.is_cut_off_from_leader(2 * CUT_OFF_AFTER), "nobody has a leader");
        cx.cluster.network.reports.get_mut(&ReplicaId(3)).expect("it is alive").leader = Some(ReplicaId(2));
        assert!(!cx.is_cut_off_from_leader(CUT_OFF_AFTER / 2), "the report may be from before an election");
        assert!(cx.is_cut_off_from_leader(2 * CUT_OFF_AFTER));
    }
}
