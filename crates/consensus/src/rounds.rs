//! Rounds of heartbeats, and the linearizable reads that wait for one. The leaders of both modes use this; the mode decides how many
//! answers confirm a round.
//!
//! # Promises
//! - A read is answered by a round that was begun after it was asked.
//! - One round serves all reads that wait when it begins, and the next one for reads begins when it is confirmed: however
//!   many ask, no more heartbeats are under way for them.

use std::collections::VecDeque;

use super::types::{Index, Member, ReplicaId, Round};

/// The origin of a request to the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requester {
    /// This replica.
    Own,
    /// Another replica.
    Peer(Member),
}

/// A linearizable read that may be answered, because the replies to a round of heartbeats have confirmed that the leader still leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConfirmedRead {
    /// The replica that requested the read.
    pub requester: Requester,
    /// The number that the requester gave the read.
    pub id: u64,
    /// The read may be served once the state has applied the log up to this index.
    pub index: Index,
}

#[derive(Clone, Debug)]
struct PendingRead {
    requester: Requester,
    id: u64,
    /// The commit index when the read was requested, or `None` until the leader knows what is committed.
    index: Option<Index>,
    /// The first round that began after the read was requested, or `None` until one has.
    needs: Option<Round>,
}

/// A leader's counter of heartbeat rounds (one heartbeat to every follower), with the queue of reads that wait for a round's replies to
/// confirm that it still leads.
#[derive(Clone, Debug, Default)]
pub struct Rounds {
    newest: Round,
    /// The waiting reads, in order of arrival. `needs` never decreases along the queue.
    reads: VecDeque<PendingRead>,
    /// Whether another round must begin as soon as the current one is confirmed.
    wanted: bool,
}

impl Rounds {
    /// Returns the number of the newest round of heartbeats.
    pub fn newest(&self) -> Round {
        self.newest
    }

    /// Returns whether a read waits for the answers to a round of heartbeats.
    #[inline]
    pub fn are_awaited(&self) -> bool {
        !self.reads.is_empty()
    }

    /// Begins a round of heartbeats, for all reads that wait for one, and returns its number.
    pub fn begin(&mut self) -> Round {
        self.newest = self.newest.next();
        self.wanted = false;
        for read in self.reads.iter_mut().filter(|read| read.needs.is_none()) {
            read.needs = Some(self.newest);
        }
        self.newest
    }

    /// Queues a read at the commit index `index`, which is `None` if the leader does not know it yet. Returns whether a round should begin
    /// at once, which is not the case while other reads wait for the running round. A round that no read waits for does not delay the next
    /// one.
    pub fn queue(&mut self, requester: Requester, id: u64, index: Option<Index>, confirmed: Option<Round>) -> bool {
        let newest = Some(self.newest);
        let is_awaited = self.reads.back().is_some_and(|last| last.needs == newest) && confirmed != newest;
        self.reads.push_back(PendingRead { requester, id, index, needs: None });
        let begins = !self.wanted && !is_awaited;
        self.wanted = !begins;
        begins
    }

    /// Removes and returns the reads that the round `confirmed` covers, and whether the next round should begin.
    ///
    /// A read that was queued before the commit index was known gets `commit`, which is at least as new.
    pub fn answer(&mut self, confirmed: Option<Round>, commit: Index) -> (Vec<ConfirmedRead>, bool) {
        if self.reads.is_empty() {
            return (Vec::new(), false);
        }
        let mut ready = Vec::new();
        while let Some(read) = self.reads.front_mut() {
            let index = *read.index.get_or_insert(commit);
            if read.needs.is_none() || read.needs > confirmed {
                break;
            }
            ready.push(ConfirmedRead { requester: read.requester, id: read.id, index });
            self.reads.pop_front();
        }
        (ready, self.wanted && confirmed == Some(self.newest))
    }

    /// Drops the queued reads of a peer whose link is down.
    ///
    /// If they were kept, a stale read could happen:
    ///   1. replica 3 asks for read 1, which takes commit index 10, and restarts before it is confirmed;
    ///   2. entry 11 is committed, and a client sees it;
    ///   3. the restarted replica numbers its reads from 1 again, is given index 10 for its new read 1, and misses entry 11.
    pub fn on_link_down(&mut self, id: ReplicaId) {
        self.reads.retain(|read| !matches!(read.requester, Requester::Peer(requester) if requester.id == id));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COMMIT: Index = Index(7);

    fn queue(rounds: &mut Rounds, id: u64, confirmed: u64) -> bool {
        rounds.queue(Requester::Own, id, Some(COMMIT), Some(Round(confirmed)))
    }

    fn answered(rounds: &mut Rounds, confirmed: u64) -> (Vec<u64>, bool) {
        let (ready, next) = rounds.answer(Some(Round(confirmed)), COMMIT);
        (ready.iter().map(|read| read.id).collect(), next)
    }

    #[test]
    fn a_round_serves_only_the_reads_queued_before_it_began() {
        let mut rounds = Rounds::default();
        assert!(queue(&mut rounds, 1, 0));
        assert_eq!(rounds.begin(), Round(1));
        assert!(!queue(&mut rounds, 2, 0) && !queue(&mut rounds, 3, 0), "round 1 is under way for a read");
        assert_eq!(answered(&mut rounds, 0), (vec![], false));
        assert_eq!(answered(&mut rounds, 1), (vec![1], true));
        rounds.begin();
        assert_eq!(answered(&mut rounds, 1), (vec![], false), "begun before they were asked");
        assert_eq!(answered(&mut rounds, 2), (vec![2, 3], false));
        assert!(!rounds.are_awaited());
    }

    #[test]
    fn a_read_does_not_wait_for_a_round_for_which_nobody_waits() {
        let mut rounds = Rounds::default();
        rounds.begin();
        assert!(queue(&mut rounds, 1, 0), "its answers may be slow");
        rounds.begin();
        assert_eq!(answered(&mut rounds, 1), (vec![], false));
        assert_eq!(answered(&mut rounds, 2), (vec![1], false));
    }

    #[test]
    fn a_read_queued_before_the_commit_index_was_known_uses_the_current_one() {
        let mut rounds = Rounds::default();
        rounds.queue(Requester::Own, 1, None, None);
        rounds.begin();
        let (ready, _) = rounds.answer(Some(Round(1)), Index(9));
        assert_eq!(ready, [ConfirmedRead { requester: Requester::Own, id: 1, index: Index(9) }]);
    }
}
