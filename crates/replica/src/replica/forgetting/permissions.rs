//! Decides whether the leader may allow a turn to forget.

use std::time::{Duration, Instant};

use plainsong_consensus::Term;

use crate::replica::context::Context;

/// Returns for how long after its request a follower may act on a grant.
pub(super) fn grant_lifetime(cx: &Context) -> Duration {
    Duration::from_millis(500) + cx.round_trips(2)
}

/// Returns the time after a grant by which the follower has either let it expire, or its report that its turn has begun has arrived.
fn grant_settles_after(cx: &Context) -> Duration {
    2 * grant_lifetime(cx)
}

/// Returns whether the cluster keeps serving without one more replica. A cluster of one or two voters never does, and would never forget.
/// There it is enough that all replicas are up.
pub(super) fn can_spare_a_replica(cx: &Context) -> bool {
    let (spare, unfit) = cx.readiness().margin();
    let has_no_spare_by_design = cx.cluster.voters.len() <= 2;
    (spare > 0 || has_no_spare_by_design && unfit.is_empty()) && cx.cluster.is_majority_reachable(cx.now.at)
}

/// Tracks the leader's last grant, so that no two grants are valid at the same time.
#[derive(Debug, Default)]
pub(super) struct Permissions {
    /// The term in which this replica leads, and since when.
    leading: Option<(Term, Instant)>,
    /// The time of the last grant.
    granted_at: Option<Instant>,
}

impl Permissions {
    /// Records when this replica begins or ceases to lead. A new leader must wait for its predecessor's grants to expire.
    pub fn track_leadership(&mut self, cx: &Context) {
        let term = cx.node.status().term;
        if !cx.is_leader() {
            self.leading = None;
        } else if self.leading.is_none_or(|(led, _)| led != term) {
            self.leading = Some((term, cx.now.at));
        }
    }

    /// Records a grant and returns `true`, if this replica leads and no grant of this leader or an earlier one can still be valid.
    pub fn try_grant(&mut self, cx: &Context) -> bool {
        self.track_leadership(cx);
        let has_settled = |since: Instant| since + grant_settles_after(cx) <= cx.now.at;
        let is_free =
            self.leading.is_some_and(|(_, since)| has_settled(since)) && self.granted_at.is_none_or(has_settled);
        if is_free {
            self.granted_at = Some(cx.now.at);
        }
        is_free
    }
}
