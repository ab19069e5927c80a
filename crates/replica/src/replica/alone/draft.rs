//! The replica's side of a draft: the jobs for the thread that holds it, and who may page meanwhile.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::pager::FIRST_DRAFT_INDEX;
use chat::{Answer, DraftChange, DraftEntry, DraftScope, Drafted, Millis, Query, Quota};
use plainsong_consensus::{ReplicaId, Term};

use super::messages::KEPT_BYTES_MAX;
use crate::replica::requests::task_request::TaskRequest;

/// A draft has everything that was ever kept during it. At this size, it begins again from what is still kept.
const DRAFT_BYTES_MAX: usize = 3 * KEPT_BYTES_MAX;
/// What an entry adds to that besides its text.
const ENTRY_BYTES: usize = 512;
/// How long a leader waits for the pages and taps that a replica has announced.
const EXPECTED_MAX: Duration = Duration::from_secs(10);
/// How long it waits after its own draft for a peer that has yet to return, and so could announce nothing.
const REJOIN_MAX: Duration = Duration::from_secs(3);

/// A job for the thread that holds the state. That thread builds the draft when it is needed, and again after each change of the state.
#[derive(Debug)]
pub enum DraftJob {
    /// Add an entry to the draft.
    Change(Option<TaskRequest>, Box<DraftEntry>),
    /// Answer a query of the pager.
    Query(TaskRequest, Box<Query>, DraftScope),
    /// Forget the draft.
    Close,
}

/// The result of a [`DraftJob`]. It has no value if the draft could not be built.
#[derive(Debug)]
pub enum DraftResult {
    /// That of a change.
    Changed(Option<TaskRequest>, Option<Box<Drafted>>),
    /// That of a query.
    Answered(TaskRequest, Option<Answer>),
    /// The draft is forgotten.
    Closed,
}

/// Whether the pager works on a draft, and the jobs that are yet to be sent to it.
#[derive(Debug, Default)]
pub(crate) struct Draft {
    scope: Option<DraftScope>,
    /// How many scopes this process has had. The pager starts afresh with each.
    scopes: u64,
    /// How many entries it has made. No index is used twice, so a step of an earlier draft counts for nothing.
    entries: u64,
    bytes: usize,
    pub jobs: Vec<DraftJob>,
    /// The replicas that have pages or taps to log, and when each has said so.
    expected: BTreeMap<ReplicaId, Instant>,
    /// Until when peers may still return from the outage for which the last draft was made.
    rejoin_ends: Option<Instant>,
}

impl Draft {
    pub fn is_open(&self) -> bool {
        self.scope.is_some()
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes > DRAFT_BYTES_MAX
    }

    pub(super) fn set_scope(&mut self, scope: DraftScope) {
        self.scopes += u64::from(self.scope.replace(scope) != Some(scope));
    }

    pub(super) fn close(&mut self, lacks_peer: bool, now: Instant) {
        self.rejoin_ends = lacks_peer.then(|| now + REJOIN_MAX);
        self.scope = None;
        self.bytes = 0;
        self.jobs.push(DraftJob::Close);
    }

    /// Asks the draft, which must be open.
    pub fn query(&mut self, request: TaskRequest, query: Query) {
        self.jobs.push(DraftJob::Query(request, Box::new(query), self.scope.expect("the draft is open")));
    }

    pub fn expect_entries(&mut self, from: ReplicaId, has_entries: bool, now: Instant) {
        if has_entries {
            self.expected.insert(from, now);
        } else {
            self.expected.remove(&from);
        }
    }

    /// Lets the wait for all that is announced begin again, because nothing can be logged yet.
    pub(super) fn renew_expected(&mut self, now: Instant) {
        self.expected.values_mut().for_each(|announced| *announced = now);
    }

    /// Returns whether kept entries are on their way into the log.
    pub fn expects_entries(&self, now: Instant) -> bool {
        !self.is_open() && self.expected.values().any(|announced| now < *announced + EXPECTED_MAX)
    }

    /// Returns whether a replica that has led `since` that time must still wait for kept pages and taps.
    pub fn holds_up_leader(&self, since: Instant, now: Instant) -> bool {
        let is_announced = self.expected.values().any(|announced| now < since.max(*announced) + EXPECTED_MAX);
        !self.is_open() && (is_announced || self.rejoin_ends > Some(now))
    }

    /// Returns a term that no leader has, if the draft is open.
    pub(super) fn term(&self) -> Option<Term> {
        self.is_open().then_some(Term(u64::MAX - self.scopes))
    }

    pub(super) fn add(&mut self, request: Option<TaskRequest>, change: DraftChange, time: Millis, quota: Quota) {
        self.bytes += ENTRY_BYTES + if let DraftChange::Kept(entry) = &change { entry.to_string().len() } else { 0 };
        let entry = DraftEntry { index: FIRST_DRAFT_INDEX + self.entries, time, quota, change };
        self.entries += 1;
        self.jobs.push(DraftJob::Change(request, Box::new(entry)));
    }
}
