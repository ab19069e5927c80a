//! Remembers for which replica this leader stands in, and when it last tried to hand over. Pure: the time is an argument.

use std::time::{Duration, Instant};

use plainsong_consensus::{NodeRole, NodeStatus, ReplicaId};

/// The pause between two attempts to hand over, because writes wait during each.
const ATTEMPT_PAUSE: Duration = Duration::from_secs(5);
/// A request to stand in is void if this replica has not become the leader within this time.
const REQUEST_VALID_FOR: Duration = Duration::from_secs(10);

/// What a replica remembers when it leads temporarily because a link of the previous leader is broken.
#[derive(Debug, Default)]
pub struct Placement {
    /// The replica for which the leader has asked this one to stand in, and when it asked.
    request: Option<(ReplicaId, Instant)>,
    /// The previous leader, which gets leadership back once its broken links work again.
    pub original: Option<ReplicaId>,
    /// Since when the previous leader has been fit to lead again.
    pub repaired_at: Option<Instant>,
    attempted_at: Option<Instant>,
}

impl Placement {
    /// Records that the leader is about to hand over to this replica, which is to lead until the links of `original` work again.
    pub fn on_request(&mut self, original: ReplicaId, now: Instant) {
        self.request = Some((original, now));
    }

    /// Handles a change of this replica's role or term.
    pub fn on_status(&mut self, status: NodeStatus, now: Instant) {
        let request = self.request.take_if(|_| status.role == NodeRole::Leader);
        self.original = request.filter(|(_, at)| now < *at + REQUEST_VALID_FOR).map(|(original, _)| original);
        self.repaired_at = None;
    }

    /// Cancels the planned return of leadership to the previous leader, because an operator has chosen this replica.
    pub fn cancel_hand_back(&mut self) {
        self.original = None;
    }

    /// Returns whether a hand-over may be attempted now, and if so, records the attempt.
    pub fn begin_attempt(&mut self, now: Instant) -> bool {
        let is_due = self.attempted_at.is_none_or(|at| now >= at + ATTEMPT_PAUSE);
        if is_due {
            self.attempted_at = Some(now);
        }
        is_due
    }
}
