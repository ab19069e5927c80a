//! Keeps the entries of a draft, so that it can be built again on top of a state that has changed.

use chat::DraftEntry;
use plainsong_consensus::Entry;

use super::backend::StateBackend;
use crate::replica::alone::draft::{DraftJob, DraftResult};

#[derive(Debug, Default)]
pub(super) struct Drafting {
    entries: Vec<DraftEntry>,
    is_built: bool,
}

impl Drafting {
    /// Makes way for a transaction of the state itself.
    pub fn take_down(&mut self, backend: &mut impl StateBackend) {
        if std::mem::take(&mut self.is_built) {
            backend.close_draft();
        }
    }

    /// Does a job. The state has no open transaction, and has yet to commit the `uncommitted` entries.
    pub fn run(&mut self, backend: &mut impl StateBackend, uncommitted: &[Vec<Entry>], job: DraftJob) -> DraftResult {
        match job {
            DraftJob::Change(request, entry) => {
                let drafted = self.build(backend, uncommitted).then(|| backend.change_draft(&entry)).flatten();
                // An entry that fails is left out, so that it does not keep the others from paging.
                if drafted.is_some() || !self.is_built && request.is_none() {
                    self.entries.push(*entry);
                } else {
                    self.take_down(backend);
                }
                DraftResult::Changed(request, drafted.map(Box::new))
            }
            DraftJob::Query(request, query, scope) => {
                let answer = self.build(backend, uncommitted).then(|| backend.ask_draft(&query, scope)).flatten();
                DraftResult::Answered(request, answer)
            }
            DraftJob::Close => {
                self.take_down(backend);
                self.entries = Vec::new();
                DraftResult::Closed
            }
        }
    }

    /// Returns whether the draft is there.
    fn build(&mut self, backend: &mut impl StateBackend, uncommitted: &[Vec<Entry>]) -> bool {
        while !self.is_built && backend.open_draft(uncommitted) {
            self.is_built = true;
            if let Some(failed) = self.entries.iter().position(|entry| backend.change_draft(entry).is_none()) {
                self.entries.remove(failed);
                self.take_down(backend);
            }
        }
        self.is_built
    }
}
