//! Incoming and outgoing snapshots, and the compaction of the log that makes them necessary.

use std::time::{Duration, Instant};

use plainsong_consensus::{Input, ReplicaId, Snapshot};

use super::log_retention::{Compaction, LogExtent, LogRetention, LogRetentionLimits};
use super::snapshot_download::SnapshotDownload;
use crate::replica::context::Context;
use crate::replica::events::{Action, StateJob, TransferJob};
use crate::replica::state::StateQueue;
use crate::wire::{Chunk, PeerLine};

/// A follower that needs a snapshot and has asked for no chunk for this long gets another offer.
const REOFFER_AFTER: Duration = Duration::from_secs(20);

/// Compacts the log, and sends and fetches snapshots.
#[derive(Debug)]
pub(crate) struct Snapshots {
    pub retention: LogRetention,
    download: SnapshotDownload,
    /// The time of the last job for the thread that transfers snapshots.
    last_job_at: Instant,
}

impl Snapshots {
    pub fn new(keep: LogRetentionLimits, now: Instant) -> Self {
        Self { retention: LogRetention::new(keep), download: SnapshotDownload::default(), last_job_at: now }
    }

    /// Hands a job to the thread that creates, sends and fetches snapshots.
    pub fn send_job(&mut self, cx: &mut Context, job: TransferJob) {
        self.last_job_at = cx.now.at;
        cx.act(Action::Transfer(job));
    }

    /// Lets the consensus node offer a new snapshot to followers, and keeps the entries after it in the log.
    pub fn on_created(&mut self, cx: &mut Context, snapshot: Snapshot) {
        self.retention.pin_snapshot(snapshot.base.index, cx.now.at);
        cx.step(Input::SnapshotMade(snapshot));
    }

    /// Sends a chunk of this replica's snapshot to the peer that asked for it.
    pub fn send_chunk(&mut self, cx: &mut Context, to: ReplicaId, chunk: Chunk) {
        self.retention.on_chunk_requested(cx.now.at);
        cx.send_to_peer(to, PeerLine::Chunk(chunk));
    }

    /// Starts downloading an offered snapshot, unless that download is running.
    pub fn on_offer(&mut self, cx: &mut Context, from: ReplicaId, snapshot: Snapshot) {
        if self.download.on_offer(from, snapshot.checksum, cx.now.at) {
            self.send_job(cx, TransferJob::Fetch(from, snapshot));
        }
    }

    /// Stores a chunk that has arrived.
    pub fn on_chunk(&mut self, cx: &mut Context, from: ReplicaId, chunk: Chunk) {
        self.download.on_chunk(from, chunk.copy, cx.now.at);
        self.send_job(cx, TransferJob::Write(from, chunk));
    }

    /// Passes a downloaded snapshot to the node, or deletes it if it is not needed any more, because it takes the space of a second state.
    pub fn on_fetched(&mut self, cx: &mut Context, snapshot: Snapshot) {
        self.download = SnapshotDownload::default();
        if cx.node.wants(&snapshot) {
            cx.step(Input::SnapshotFetched(snapshot));
        } else {
            self.send_job(cx, TransferJob::Discard);
        }
    }

    pub fn on_link_down(&mut self, id: ReplicaId) {
        self.download.on_link_down(id);
    }

    /// Compacts the log, and repeats the offer to a follower that waits for a snapshot.
    pub fn tick(&mut self, cx: &mut Context, state: &mut StateQueue) {
        let node = &cx.node;
        let log = LogExtent {
            base: node.log().base(),
            last: node.last(),
            applied: node.applied(),
            followed: node.slowest_follower_index(),
        };
        match self.retention.next(log, cx.now.at) {
            None => {}
            Some(Compaction::Sync) => state.send(cx, StateJob::Sync),
            Some(Compaction::Prepare(range)) => cx.act(Action::PrepareCut(range)),
            Some(Compaction::Cut(checkpoint)) => cx.step(Input::Cut(checkpoint)),
        }
        if cx.node.is_offering_snapshot() && cx.now.at.duration_since(self.last_job_at) >= REOFFER_AFTER {
            self.send_job(cx, TransferJob::Create(cx.node.log().base()));
        }
    }
}

#[cfg(test)]
mod tests {
    use plainsong_consensus::founding::Introduction;
    use plainsong_consensus::{Checkpoint, DurableIndex, Frame, Index, Term};

    use super::*;
    use crate::machine::Formats;
    use crate::replica::events::Event;
    use crate::replica::testkit::{member, run_until_idle, voter};

    #[test]
    fn a_follower_that_does_not_fetch_its_snapshot_gets_another_offer_after_a_pause() {
        let (mut replica, now) = voter(3, Formats::RELEASED);
        let [second, third] = [2, 3].map(|id| Introduction { member: member(id), ..replica.introduction() });
        let from_second = |frame| Event::Lines(member(2), vec![PeerLine::Frame(frame)]);
        let (term, index) = (Term(1), Index(2));
        for event in [
            Event::LinkUp(second),
            Event::LeaderLost,
            Event::Campaign,
            from_second(Frame::PreVoteReply { term, granted: true }),
            from_second(Frame::VoteReply { term, granted: true }),
            from_second(Frame::AppendOk { term, matched: DurableIndex::claimed_by_peer(index) }),
        ] {
            replica.handle(now, event);
            run_until_idle(&mut replica, now);
        }
        replica.cx.step(Input::Applied(index));
        replica.cx.step(Input::StateDurable(index));
        replica.cx.step(Input::Cut(Checkpoint { index, digest: 0 }));
        replica.handle(now, Event::LinkUp(third));
        run_until_idle(&mut replica, now);
        assert!(replica.node().is_offering_snapshot(), "replica 3 lacks an entry that was removed");

        let offers_after = |time| {
            replica.cx.now.at = now.at + time;
            replica.snapshots.tick(&mut replica.cx, &mut replica.state);
            replica.cx.actions.drain(..).any(|action| matches!(action, Action::Transfer(TransferJob::Create(_))))
        };
        assert_eq!([1, 2, 3, 4].map(|halves| halves * REOFFER_AFTER / 2).map(offers_after), [false, true, false, true]);
    }
}
