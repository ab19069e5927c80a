//! The path of a request from its arrival to its reply, and the order in which waiting requests are served.

pub(super) mod admission;
mod backpressure;
pub(crate) mod batcher;
pub(crate) mod idle_followers;
pub mod metrics;
pub(crate) mod prefetches;
pub(super) mod read_queue;
pub(super) mod refusals;
pub(super) mod task_request;
mod urgent;
pub(super) mod window;
pub(super) mod write_queue;
mod writes;

use std::collections::VecDeque;

use plainsong_consensus::{Input, ReplicaId, Term};

use super::context::Context;
use super::events::{Action, StateJob};
use super::settings::ReplicaSettings;
use super::state::StateQueue;
use batcher::ProposalBatcher;
use idle_followers::IdleFollowers;
use read_queue::{QueuedRead, ReadQueue};
use refusals::Refusal;
pub use task_request::TaskRequest;
use urgent::Passes;
use write_queue::WriteQueue;

/// The reads and writes of one replica that have no reply yet.
#[derive(Debug)]
pub(crate) struct Requests {
    pub writes: WriteQueue,
    pub reads: ReadQueue,
    /// The leader to which requests were sent last.
    sent_to: Option<(Term, ReplicaId)>,
    pub batcher: ProposalBatcher,
    pub backpressure: backpressure::Backpressure,
    /// The urgent writes that have passed the full window, and those that have passed the backpressure.
    window_passes: Passes,
    hold_passes: Passes,
    pub idle_followers: IdleFollowers,
    /// The refusals that are not delivered yet. The replica empties this queue after each batch of events.
    pub refusals: VecDeque<Refusal>,
    last_task_request: TaskRequest,
}

impl Requests {
    pub fn new(settings: &ReplicaSettings) -> Self {
        Self {
            writes: WriteQueue::new(settings.me, settings.boot),
            reads: ReadQueue::default(),
            sent_to: None,
            batcher: ProposalBatcher::default(),
            backpressure: backpressure::Backpressure::default(),
            window_passes: Passes::default(),
            hold_passes: Passes::default(),
            idle_followers: IdleFollowers::default(),
            refusals: VecDeque::new(),
            last_task_request: TaskRequest(0),
        }
    }

    /// Returns a new id for a task's read or write, which routes the reply back to that task.
    pub fn next_task_request(&mut self) -> TaskRequest {
        self.last_task_request.0 += 1;
        self.last_task_request
    }

    /// Returns whether nobody waits for a reply.
    pub fn is_idle(&self) -> bool {
        self.writes.is_idle() && self.reads.is_empty()
    }

    /// Describes the unfinished writes and reads for diagnostics, or returns `None` if there are none.
    pub fn describe_unfinished(&self) -> Option<String> {
        let is_empty = self.writes.is_empty() && self.reads.is_empty();
        (!is_empty).then(|| format!("{:?}, and {:?}", self.writes, self.reads))
    }

    /// Marks all open requests as unsent if there is a new leader, or a new link to it. Returns whether that is the case.
    pub fn follow_leader(&mut self, leader: (Term, ReplicaId)) -> bool {
        let is_new = self.sent_to != Some(leader);
        if is_new {
            self.sent_to = Some(leader);
            self.writes.send_again();
            self.reads.requeue_unconfirmed();
        }
        is_new
    }

    /// Handles a new link. If it leads to the leader, whatever was sent over the previous link may be lost.
    pub fn on_link_up(&mut self, id: ReplicaId) {
        if self.sent_to.is_some_and(|(_, leader)| leader == id) {
            self.sent_to = None;
        }
    }

    /// Queues a linearizable read, or refuses it. The leader confirms an index, and this replica's state answers once it has reached that
    /// index.
    pub fn read(&mut self, cx: &mut Context, read: QueuedRead) {
        match refusals::of_read(cx) {
            Some(why) => self.refuse(cx, Refusal::Read(read.waiter, why)),
            None => self.reads.push(read),
        }
    }

    /// Asks the leader to confirm all reads that wait.
    pub fn submit_reads(&mut self, cx: &mut Context) {
        if let Some(number) = self.reads.begin_confirmation() {
            cx.step(Input::Read(number));
        }
    }

    /// Passes the reads that the leader has confirmed to the state machine, once it has been handed enough of the log. Its queue keeps the
    /// order, so they run after those entries.
    pub fn query_state(&mut self, cx: &mut Context, state: &mut StateQueue) {
        if cx.formats.is_below_floor() {
            return;
        }
        self.reads.release_up_to(state.last_submitted());
        while let Some((number, query)) = self.reads.prefetches.next() {
            cx.act(Action::Prefetch(number, query));
        }
        while let Some(query) = self.reads.next_query() {
            state.send(cx, StateJob::Query(query));
        }
    }

    /// Refuses the requests that have waited for too long.
    pub fn tick(&mut self, cx: &mut Context) {
        self.idle_followers.proposed = None;
        let now = cx.now.at;
        for (waiter, was_sent) in self.writes.expire(now, refusals::write_timeout(cx)) {
            self.refuse(cx, Refusal::Write(waiter, refusals::of_expired_write(cx, was_sent)));
        }
        for (waiter, waits_for) in self.reads.expire(now, refusals::read_timeout(cx)) {
            self.refuse(cx, Refusal::Read(waiter, refusals::of_expired_read(cx, waits_for)));
        }
    }

    fn refuse(&mut self, cx: &mut Context, refusal: Refusal) {
        self.refusals.push_back(refusal);
        cx.needs_turn = true;
    }
}
