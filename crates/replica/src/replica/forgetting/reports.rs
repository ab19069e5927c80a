//! Remembers how far the other replicas have come with forgetting.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use plainsong_consensus::{Index, ReplicaId};

use crate::wire::forget::{ForgetPhase, ForgetReport};

/// A replica that has not come back from its turn after this time counts as down, so that the others can go on if the cluster can spare
/// them.
const TURN_MAX: Duration = Duration::from_secs(5 * 60);

/// The last report on each other replica, and when it arrived. A report outlives its link, because a replica has no links during its turn.
#[derive(Debug, Default)]
pub(super) struct Reports(BTreeMap<ReplicaId, (ForgetReport, Instant)>);

impl Reports {
    /// Discards the report of a replica that has linked anew. It may have a blank disk, and it reports again if it knows of a `forget`
    /// entry.
    pub fn on_link_up(&mut self, id: ReplicaId) {
        self.0.remove(&id);
    }

    /// Records a replica's report on itself.
    pub fn record(&mut self, report: ForgetReport, now: Instant) {
        self.0.insert(report.id, (report, now));
    }

    /// Records what a peer knows about a replica that this one has no link to, unless this one knows as much.
    pub fn record_second_hand(&mut self, report: ForgetReport, now: Instant) {
        if self.done(report.id) < report.done {
            self.record(report, now);
        }
    }

    /// Returns the reports for a peer that has just linked. They omit the phases, which may be outdated.
    pub fn to_pass_on(&self) -> impl Iterator<Item = ForgetReport> {
        self.0.values().map(|(report, _)| ForgetReport { phase: ForgetPhase::Serving, ..*report })
    }

    /// Returns the index of the newest `forget` entry that a replica is known to have carried out, or 0.
    pub fn done(&self, id: ReplicaId) -> Index {
        self.0.get(&id).map_or(Index(0), |(report, _)| report.done)
    }

    /// Returns whether a replica has yet to carry out the entry at `requested`, and is able to. That is assumed if there is no report on
    /// it.
    pub fn waits(&self, id: ReplicaId, requested: Index) -> bool {
        self.0.get(&id).is_none_or(|(report, _)| report.done < requested && report.phase != ForgetPhase::Blocked)
    }

    pub fn is_any_in_turn(&self, now: Instant) -> bool {
        self.0.values().any(|(report, at)| report.phase == ForgetPhase::InTurn && now < *at + TURN_MAX)
    }
}
