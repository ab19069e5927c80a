//! Tells a job that has failed to report from one that could not, because the cluster had no majority.

use std::time::{Duration, Instant};

use chat::Millis;
use chat::pager::{JobHeartbeat, LeaderRecord};

use super::context::{Cx, now};

/// A shorter time without a leader is an election, through which jobs retry.
const OUTAGE_MIN: Duration = Duration::from_secs(60);

/// What this replica knows about the cluster's last outage. Every replica keeps it, because any can lead afterwards.
#[derive(Debug, Default)]
pub(super) struct LastOutage {
    had_leader_at: Option<Instant>,
    /// A process that has just started cannot rule out an outage, so its first leader counts as the end of one.
    ended: Millis,
}

impl LastOutage {
    pub fn update(&mut self, cx: &Cx<'_>) {
        if cx.destination().is_some()
            && self.had_leader_at.replace(cx.now.at).is_none_or(|before| before + OUTAGE_MIN < cx.now.at)
        {
            self.ended = now(cx);
        }
        // The clocks may have been set back.
        self.ended = self.ended.min(now(cx));
    }

    /// Returns the entry for a job that is overdue.
    pub fn judge(&self, job: &JobHeartbeat) -> LeaderRecord {
        let silence = Duration::from_millis(self.ended.0.saturating_sub(job.since.0));
        if silence > OUTAGE_MIN.max(Duration::from_millis(job.timeout.millis())) {
            LeaderRecord::Grace(job.name.clone(), job.version)
        } else {
            LeaderRecord::Missed(job.name.clone(), job.version)
        }
    }
}
