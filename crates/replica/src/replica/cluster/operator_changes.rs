//! Tracks the membership changes that this replica was asked for, until the leader has answered them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use plainsong_consensus::{ChangeRefusal, ChangeVerdict, MemberChange};

use crate::wire::operator::Addresses;
use crate::wire::operator_reply::OperatorReply;

/// How long an operator's membership change may wait for the leader's answer, before the operator is told to try again
/// later.
pub const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause before a leader that said "later" is asked again.
const ASK_AGAIN: Duration = Duration::from_millis(100);

/// A replica's answer to an operator's request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperatorAnswer {
    /// Whether the request was carried out, postponed or refused.
    pub verdict: ChangeVerdict,
    /// The present address of each replica.
    pub members: Addresses,
    /// The result, for the requests that have one besides their verdict.
    pub reply: Option<OperatorReply>,
}

/// The membership changes that operators have asked this replica for, until the leader answers them.
#[derive(Debug, Default)]
pub struct PendingChanges {
    /// The unanswered changes, by request number.
    open: BTreeMap<u64, Open>,
}

#[derive(Debug)]
struct Open {
    change: MemberChange,
    deadline: Instant,
    /// When the change is to be sent to the leader next, or `None` while its answer is awaited.
    due: Option<Instant>,
    asked: u32,
}

impl PendingChanges {
    /// Queues a membership change to be sent to the leader. `number` identifies the operator's request for it.
    pub fn open(&mut self, number: u64, change: MemberChange, now: Instant) {
        self.open.insert(number, Open { change, deadline: now + CHANGE_TIMEOUT, due: Some(now), asked: 0 });
    }

    /// Schedules all pending membership changes to be sent again. Call it when the leader or the link to it has
    /// changed, because earlier requests may never be answered.
    pub fn ask_again(&mut self, now: Instant) {
        for open in self.open.values_mut() {
            open.due = Some(now);
        }
    }

    /// Returns the changes to send to the leader now, each with its request number.
    pub fn take_due(&mut self, now: Instant) -> Vec<(u64, MemberChange)> {
        let mut changes = Vec::new();
        for (number, open) in &mut self.open {
            if open.due.is_some_and(|at| at <= now) {
                open.due = None;
                open.asked += 1;
                changes.push((*number, open.change.clone()));
            }
        }
        changes
    }

    /// Handles the leader's answer. Returns the request's number if the answer is final, and `None` if the change will be retried or is
    /// unknown.
    pub fn on_answer(&mut self, number: u64, verdict: ChangeVerdict, now: Instant) -> Option<u64> {
        let open = self.open.get_mut(&number)?;
        // 1. The change is requested, and appended. 2. The leader changes before it is committed. 3. The next leader is
        // asked again, and finds a change in progress: this very one.
        let own = open.asked > 1 && verdict == ChangeVerdict::Refused(ChangeRefusal::ChangeInProgress);
        if own || verdict == ChangeVerdict::Later {
            open.due = Some(now + ASK_AGAIN);
            return None;
        }
        self.open.remove(&number).map(|_| number)
    }

    /// Returns `true` if no membership change that an operator has requested at this replica is still pending.
    pub fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Gives up the changes that have timed out, and returns their numbers. They may still take effect.
    pub fn expire(&mut self, now: Instant) -> Vec<u64> {
        self.open.extract_if(.., |_, open| open.deadline <= now).map(|(number, _)| number).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::{Index, ReplicaId};

    #[test]
    fn a_change_is_resent_until_it_is_answered() {
        let mut admin = PendingChanges::default();
        let start = Instant::now();
        admin.open(1, MemberChange::Remove(ReplicaId(3)), start);
        assert_eq!(admin.take_due(start).len(), 1);
        assert_eq!(admin.take_due(start + CHANGE_TIMEOUT), [], "its answer is awaited");
        assert_eq!(admin.on_answer(1, ChangeVerdict::Later, start), None);
        assert_eq!(admin.take_due(start), []);
        assert_eq!(admin.take_due(start + ASK_AGAIN).len(), 1);
        let in_progress = admin.on_answer(1, ChangeVerdict::Refused(ChangeRefusal::ChangeInProgress), start);
        assert_eq!(in_progress, None, "the change under way may be this one");
        assert_eq!(admin.on_answer(1, ChangeVerdict::Done(Index(4)), start), Some(1));
        assert!(admin.is_empty());
    }

    #[test]
    fn a_concurrent_change_is_refused_and_an_unanswered_one_expires() {
        let mut admin = PendingChanges::default();
        let start = Instant::now();
        admin.open(1, MemberChange::Remove(ReplicaId(3)), start);
        admin.take_due(start);
        assert_eq!(
            admin.on_answer(1, ChangeVerdict::Refused(ChangeRefusal::ChangeInProgress), start),
            Some(1),
            "another one"
        );
        admin.open(2, MemberChange::Remove(ReplicaId(3)), start);
        assert_eq!(admin.expire(start + CHANGE_TIMEOUT), [2]);
        assert!(admin.expire(start + CHANGE_TIMEOUT).is_empty());
    }
}
