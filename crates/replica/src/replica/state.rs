//! Hands jobs to the thread that holds the state, and counts those that are unanswered.

use plainsong_consensus::{Entry, Index};

use super::context::Context;
use super::events::{Action, StateJob, StopReason};
use crate::machine::audit::Comparison;

/// Tracks the jobs that were sent to the state and are not answered yet.
#[derive(Debug)]
pub(crate) struct StateQueue {
    /// The index of the last entry that was handed to the state.
    last_submitted: Index,
    /// The number of unanswered jobs.
    unanswered: usize,
}

impl StateQueue {
    /// Creates the queue for a state that has applied the log up to `applied`.
    pub fn new(applied: Index) -> Self {
        Self { last_submitted: applied, unanswered: 0 }
    }

    /// Returns the index of the last entry that was handed to the state.
    pub fn last_submitted(&self) -> Index {
        self.last_submitted
    }

    /// Has the state apply `entries`: inline if it has answered all earlier jobs, so that the order is kept, and otherwise as a queued job.
    pub fn apply(&mut self, cx: &mut Context, entries: Vec<Entry>) {
        self.last_submitted = entries.last().map_or(self.last_submitted, |entry| entry.index);
        let is_idle = self.unanswered == 0;
        self.unanswered += 1;
        cx.act(if is_idle { Action::ApplyAtOnce(entries) } else { Action::State(StateJob::Apply(entries)) });
    }

    /// Queues a job for the state.
    pub fn send(&mut self, cx: &mut Context, job: StateJob) {
        self.unanswered += 1;
        cx.act(Action::State(job));
    }

    /// Records that the state has answered one job.
    pub fn on_answered(&mut self) {
        self.unanswered = self.unanswered.checked_sub(1).expect("the state answers each job once");
    }
}

/// Acts on a comparison of state digests. Equal logs must produce equal states, so a replica whose state differs from that of a
/// majority stops serving, and rebuilds its state from its log.
pub(crate) fn act_on_comparison(cx: &mut Context, comparison: Comparison) {
    match comparison {
        Comparison::Agrees => {}
        Comparison::Differs(id, index) => log::error!(
            "the states of this replica and of replica {id} differ after entry {index}, and no majority shows which is \
             wrong: stop the one whose disk or memory you trust less, and start it again without its state.db"
        ),
        Comparison::Outvoted(index) => {
            log::error!("this replica's state after entry {index} differs from that of a majority");
            cx.act(Action::End(StopReason::StateDamaged));
        }
    }
}
