//! What the parts of this task share, and how the replica's context reaches the draft.

use std::time::Duration;

use chat::{DraftChange, DraftScope, KeptEntry, Millis};
use plainsong_consensus::Term;

use crate::replica::context::Context;
use crate::replica::requests::TaskRequest;
use crate::replica::tasks::TaskContext;

/// How long the cluster gets to store an alert, or to show that it serves, before this replica pages alone.
pub const ALONE_AFTER: Duration = Duration::from_secs(30);

pub(super) type Cx<'a> = TaskContext<'a, Source>;

/// Whose entries they are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Own,
    /// Those of the offer with this number.
    Peer(u64),
}

pub(super) fn now(cx: &Context) -> Millis {
    Millis(cx.agreed_time())
}

impl Context {
    /// Returns the term in which this replica pages: that of its leadership, or while it is alone, one that no leader has.
    pub fn paging_term(&self) -> Option<Term> {
        self.draft.term().or_else(|| self.is_active_leader().then(|| self.node.status().term))
    }

    pub fn open_draft(&mut self, scope: DraftScope, kept: Vec<KeptEntry>) {
        self.draft.set_scope(scope);
        if scope.has_restarted {
            let first = kept.iter().map(KeptEntry::time).fold(Millis(self.agreed_time()), Millis::min);
            self.add_to_draft(None, DraftChange::Restarted, first);
        }
        for entry in kept {
            self.change_draft(None, DraftChange::Kept(entry));
        }
    }

    /// Does nothing unless a draft is open. A kept entry counts as of its own time, unless the clock was set back.
    pub fn change_draft(&mut self, request: Option<TaskRequest>, change: DraftChange) {
        let now = Millis(self.agreed_time());
        let time = if let DraftChange::Kept(entry) = &change { entry.time().min(now) } else { now };
        if self.draft.is_open() {
            self.add_to_draft(request, change, time);
        }
    }

    fn add_to_draft(&mut self, request: Option<TaskRequest>, change: DraftChange, time: Millis) {
        self.draft.add(request, change, time, self.settings.quota);
        self.needs_turn = true;
    }
}
