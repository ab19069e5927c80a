//! Routes the outputs of the consensus node. Most of them become actions, in the same order.

use chat::ByeCode;
use plainsong_consensus::{Entry, Frame, Membership, NodeStatus, Output};

use crate::replica::Replica;
use crate::replica::cluster::operators;
use crate::replica::events::{Action, LogJob, StopReason, ToElection, ToHeartbeat, TransferJob};
use crate::replica::forgetting::schedule::FOUNDING_ENTRIES;
use crate::wire::PeerLine;

impl Replica {
    pub(in crate::replica) fn on_node_outputs(&mut self, outputs: Vec<Output>) {
        for output in outputs {
            self.on_node_output(output);
        }
    }

    fn on_node_output(&mut self, output: Output) {
        let cx = &mut self.cx;
        match output {
            Output::Persist(batch) => {
                self.leadership.campaign_delay.on_persist(&batch);
                self.disks.store(cx, batch);
            }
            Output::Load(reader, from, to) => cx.act(Action::Log(LogJob::Load(reader, from, to))),
            Output::Apply(entries) => self.apply(entries),
            Output::Send(to, frame) => {
                if let Frame::PreVoteReply { term, granted: true } = frame {
                    self.leadership.campaign_delay.record_prevote(cx, term);
                }
                cx.send_to_peer(to, PeerLine::Frame(frame));
            }
            Output::Heartbeat(to, frame) => self.peers.queue_heartbeat(cx, to, frame),
            Output::MakeSnapshot(at_least) => self.snapshots.send_job(cx, TransferJob::Create(at_least)),
            // While sessions are drained for an installation, offers are ignored, because the snapshot to be installed must stay.
            Output::Fetch(..) if self.shutdown.is_installing() => {}
            Output::Fetch(from, snapshot) => self.snapshots.on_offer(cx, from, snapshot),
            Output::Install(snapshot) => self.shutdown.begin_install(cx, &mut self.clients.registry, snapshot),
            Output::ReadReady(number, index) => self.requests.reads.confirm(number, index),
            Output::ResetElectionTimer => self.peers.heartbeats.heard_leader = true,
            Output::NodeStatus(status) => self.on_status_changed(status),
            Output::CampaignSoon => self.peers.heartbeats.campaign_soon(cx.now.at, &mut cx.actions),
            Output::Founded(cluster) => {
                log::info!("the cluster is founded: {cluster}");
                cx.act(Action::Founded(cluster));
            }
            Output::Voters(membership) => self.on_voters_changed(&membership),
            Output::ChangeAnswered(number, verdict) => {
                if let Some(number) = self.members.changes.on_answer(number, verdict, cx.now.at) {
                    operators::answer(cx, number, verdict, None);
                }
            }
            Output::Dismissed => {
                log::warn!("replica {} was removed from the cluster, and shuts down", cx.settings.me);
                self.on_removed();
            }
            Output::RefuseRemoved(member, run) => {
                log::warn!("replica {member} was removed from the cluster, and is notified");
                cx.send_to_peer(member.id, PeerLine::Removed(member, run));
            }
            Output::RefuseRestored(member, run) => {
                log::warn!("replica {member} has an old copy of its disk: it must start again blank");
                cx.send_to_peer(member.id, PeerLine::Restored(member, run));
            }
        }
    }

    /// Hands committed entries to the state. If this build cannot read the log's format, nothing more is applied, and the replica stops.
    fn apply(&mut self, entries: Vec<Entry>) {
        let cx = &mut self.cx;
        let allows_format = cx.formats.apply(&entries).is_some();
        if !cx.formats.can_read_log() {
            if allows_format {
                cx.act(Action::End(StopReason::Outdated));
            }
            return;
        }
        if allows_format {
            // The leader's tasks begin at the floor.
            self.next_tick_at = cx.now.at;
        }
        if entries.first().is_some_and(|entry| entry.index <= FOUNDING_ENTRIES) {
            self.tasks
                .forget_schedule
                .run(cx, &mut self.requests, &self.clients.online, |schedule, _| schedule.on_first_entries(&entries));
        }
        self.state.apply(cx, entries);
    }

    fn on_status_changed(&mut self, status: NodeStatus) {
        let cx = &mut self.cx;
        let leader = status.leader.map_or_else(|| "nobody".to_owned(), |id| format!("replica {id}"));
        log::info!("term {}: {:?}, led by {leader}", status.term, status.role);
        if status.leader == Some(cx.id()) {
            // The leader's tasks begin with a tick, and a page must not wait for the next one.
            self.next_tick_at = cx.now.at;
        }
        self.leadership.on_status(cx, status);
        cx.cluster.set_status(status, cx.now.at);
        cx.act(Action::Election(ToElection::NodeStatus(status)));
        cx.act(Action::Heartbeat(ToHeartbeat::NodeStatus(status)));
    }

    fn on_voters_changed(&mut self, membership: &Membership) {
        if !membership.voters.is_empty() {
            log::info!("voters: {}", chat::comma_separated(membership.voters.iter().map(|voter| voter.id)));
        }
        self.cx.cluster.voters.clone_from(&membership.voters);
        self.members.publish(&mut self.cx);
    }

    /// Reports that this replica was removed from the cluster, which makes the caller stop it.
    pub(super) fn on_removed(&mut self) {
        self.shutdown.bye_code = ByeCode::Removed;
        self.cx.act(Action::Removed);
    }
}
