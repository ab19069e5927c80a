//! Delays this replica's campaigns while disks are slow.
//!
//! A vote counts when it is on a disk, and a new term would void it. So a replica that has taken part in an election does not campaign
//! until the votes can have arrived. Replicas with faster disks campaign first.
//!
//! With slow disks, an election takes up to six fsyncs plus a second. One in a hundred takes longer, because votes can tie.

use std::time::{Duration, Instant};

use plainsong_consensus::{Batch, Input, Term, Ticket};

use crate::replica::context::Context;
use crate::replica::disks::write_times::WriteTimes;
use crate::replica::disks::{MUCH_SLOWER, voters_write_times};
use crate::replica::events::{Action, ToElection};

/// The time for a vote, in writes of the disk: a voter ends the write that it has begun, and then stores its vote.
const WRITES_PER_VOTE: f64 = 2.2;
/// The extra delay of a campaign for each voter with a lower id, so that two candidates whose votes were split do not campaign together
/// again.
const RANK_STEP: Duration = Duration::from_millis(100);

/// Delays this replica's own candidacy while disks are slow, based on the votes and pre-votes that it has recently
/// granted.
#[derive(Debug, Default)]
pub(crate) struct CampaignDelay {
    /// The batch with this replica's newest term and vote, until it is stored.
    unstored_vote: Option<Ticket>,
    /// When the newest vote was stored, or when this replica last granted the first pre-vote for a term.
    voted_at: Option<Instant>,
    /// The last term for which this replica granted a pre-vote.
    prevoted_term: Term,
    is_delayed: bool,
}

impl CampaignDelay {
    /// Records a batch that is handed to the disk, in case it holds a vote.
    pub fn on_persist(&mut self, batch: &Batch) {
        if batch.hard_state.is_some() {
            self.unstored_vote = Some(batch.ticket);
        }
    }

    /// Records that the disk write with the sequence number `ticket` is durable, and so are all earlier ones.
    pub fn on_stored(&mut self, ticket: Ticket, now: Instant) {
        if self.unstored_vote.is_some_and(|vote| vote <= ticket) {
            self.unstored_vote = None;
            self.voted_at = Some(now);
        }
    }

    /// Delays this replica's own campaign, because it has granted a pre-vote for `term`. Only the first grant for a term counts, or a
    /// candidate that cannot win would hold it back for ever.
    pub fn record_prevote(&mut self, cx: &mut Context, term: Term) {
        if self.prevoted_term != term {
            self.prevoted_term = term;
            self.voted_at = Some(cx.now.at);
            cx.act(Action::Election(ToElection::PreVoteGranted));
        }
    }

    /// Starts a campaign, or delays it if slow disks require that.
    pub fn campaign(&mut self, cx: &mut Context, times: &WriteTimes) {
        self.is_delayed = !times.are_quick() && self.must_wait(cx, times);
        if !self.is_delayed {
            cx.step(Input::Campaign);
        }
    }

    /// Returns whether a campaign was delayed, and forgets it. The caller tries again.
    pub fn take_delayed(&mut self) -> bool {
        std::mem::take(&mut self.is_delayed)
    }

    fn must_wait(&self, cx: &Context, times: &WriteTimes) -> bool {
        let own = times.own();
        if self.unstored_vote.is_some() && !own.is_zero() {
            return true;
        }
        let write_time = cx.cluster.disks.majority_write_time;
        let rank = cx.node.voters().iter().filter(|voter| voter.id < cx.id()).count() as u32;
        let election_time = write_time.mul_f64(WRITES_PER_VOTE) + RANK_STEP * rank + cx.round_trips(1);
        if !write_time.is_zero() && self.voted_at.is_some_and(|at| cx.now.at < at + election_time) {
            return true;
        }
        // A much faster replica goes first, but not for ever, because it may lack entries.
        let has_just_lost = cx.out_of_contact().is_none_or(|lost| lost < cx.cluster.silence_timeout);
        has_just_lost && voters_write_times(cx, times).0.first().is_some_and(|fastest| own > MUCH_SLOWER * *fastest)
    }
}

#[cfg(test)]
mod tests {
    use plainsong_consensus::ReplicaId;

    use super::*;
    use crate::machine::Formats;
    use crate::replica::testkit::voter;

    #[test]
    fn a_replica_that_has_granted_a_prevote_waits_until_slow_disks_can_have_stored_the_votes() {
        let write_time = Duration::from_secs(1);
        let mut cx = voter(3, Formats::RELEASED).0.cx;
        let start = cx.now.at;
        let mut times = WriteTimes::new(start);
        for id in [2, 3] {
            times.on_peer_report(ReplicaId(id), write_time);
        }
        cx.cluster.disks.majority_write_time = write_time;
        let mut delay = CampaignDelay::default();
        delay.record_prevote(&mut cx, Term(1));
        for (writes, is_delayed) in [(0, true), (2, true), (3, false)] {
            cx.now.at = start + writes * write_time;
            delay.campaign(&mut cx, &times);
            assert_eq!(delay.take_delayed(), is_delayed, "after {writes} writes");
        }
    }
}
