//! Remembers how far the other replicas have come with forgetting.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use plainsong_consensus::{Index, ReplicaId};

use crate::wire::forget::{ForgetPhase, ForgetReport};

/// A replica that has not come back from its turn after this time counts as down, so that the others can go on if the cluster can spare
/// them.
const TURN_MAX: Duration = Duration::from_secs(5 * 60);

/// Each other replica's last report on its progress with rewriting its files without removed content, and when it
/// arrived. A report is kept after a disconnect, because a replica has no connections while it rewrites its files.
#[derive(Debug, Default)]
pub(super) struct Reports(BTreeMap<ReplicaId, (ForgetReport, Instant)>);

impl Reports {
    /// Discards what the replica `id` has reported on rewriting its files without removed chat content, because it has
    /// reconnected and its disk may be blank now. It reports again if it knows of a `forget` log entry, which orders
    /// such a rewrite.
    pub fn on_link_up(&mut self, id: ReplicaId) {
        self.0.remove(&id);
    }

    /// Records a replica's own report on its progress with rewriting its files without removed content.
    pub fn record(&mut self, report: ForgetReport, now: Instant) {
        self.0.insert(report.id, (report, now));
    }

    /// Records a progress report that a peer has passed on about a replica to which this one is not connected. It is
    /// ignored unless it names a newer `forget` entry as carried out than was known.
    pub fn record_second_hand(&mut self, report: ForgetReport, now: Instant) {
        if self.done(report.id) < report.done {
            self.record(report, now);
        }
    }

    /// Returns the other replicas' reports on rewriting their files without removed chat content, to send to a peer
    /// that has just connected. What each was doing at the time may be outdated, so its phase is reset to `Serving`.
    pub fn to_pass_on(&self) -> impl Iterator<Item = ForgetReport> {
        self.0.values().map(|(report, _)| ForgetReport { phase: ForgetPhase::Serving, ..*report })
    }

    /// Returns the index of the newest `forget` entry for which the replica `id` is known to have rewritten its files,
    /// or 0 if there is none.
    pub fn done(&self, id: ReplicaId) -> Index {
        self.0.get(&id).map_or(Index(0), |(report, _)| report.done)
    }

    /// Returns whether the replica `id` has yet to rewrite its files without removed chat content, as ordered by the
    /// `forget` log entry at the index `requested`, and is able to. This is assumed if there is no report on that
    /// replica.
    pub fn waits(&self, id: ReplicaId, requested: Index) -> bool {
        self.0.get(&id).is_none_or(|(report, _)| report.done < requested && report.phase != ForgetPhase::Blocked)
    }

    pub fn is_any_in_turn(&self, now: Instant) -> bool {
        self.0.values().any(|(report, at)| report.phase == ForgetPhase::InTurn && now < *at + TURN_MAX)
    }
}
