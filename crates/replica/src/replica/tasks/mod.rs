//! The interface for work that the leader does on a timer, such as deleting expired messages or sending notifications.
//!
//! A task exists on every replica and sees every applied entry, so that it is ready when its replica is elected. It acts only through a
//! [`TaskContext`]: it reads the state, proposes log entries, and starts I/O. It must record its progress in the log, because its replica
//! can lose the leadership at any moment, and the next leader has to continue.
//!
//! To add a task, implement [`LeaderTask`] and add it to [`list`].

pub mod list;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::ops::Deref;
use std::time::Instant;

use chat::{Answer, Command, DraftChange, Effect, Name, Outcome, Query, Read};
use plainsong_consensus::{Index, ReplicaId};

use super::context::Context;
use super::delivery::presence::Online;
use super::events::Action;
use super::fair_use::user::User;
use super::requests::read_queue::{QueuedRead, ReadWaiter};
use super::requests::write_queue::{WriteRequest, WriteWaiter};
use super::requests::{Requests, TaskRequest};
use crate::wire::PeerLine;

/// Work that the leader does on a timer.
pub(crate) trait LeaderTask {
    /// The value by which the task recognises the reply to one of its reads or writes.
    type Tag: Debug;

    /// Whether its reads and writes go to the draft while this replica pages alone.
    const WORKS_ON_DRAFT: bool = false;

    /// Observes the effect of an applied entry. This is called on every replica for every message, so it must be cheap.
    fn on_applied(&mut self, _effect: &Effect, _now: Instant) {}

    /// Does the work that is due. This is called on every replica, at least four times a second.
    fn tick(&mut self, cx: &mut TaskContext<'_, Self::Tag>);

    /// Handles the reply to the read or write with this tag. Each gets exactly one, even if the replica no longer leads.
    fn on_reply(&mut self, cx: &mut TaskContext<'_, Self::Tag>, tag: Self::Tag, reply: TaskReply);
}

/// The reply to a read or a write of a task.
#[derive(Debug)]
pub(crate) enum TaskReply {
    /// The answer to a read, and the index that the state had applied then.
    Answer(Answer, Index),
    /// The outcome of a write.
    Outcome(Outcome),
    /// The request was refused or has timed out. A write may still take effect.
    Refused,
}

impl TaskReply {
    /// Returns the answer to a read of the type `R`, or `None` if the read was refused or has timed out.
    pub fn answer<R: Read>(self) -> Option<R::Answer> {
        if let Self::Answer(answer, _) = self { R::unpack(answer).ok() } else { None }
    }
}

/// How current the state must be for a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Consistency {
    /// The read is answered from this replica's state as it is, which may be outdated.
    Local,
    /// A majority confirms the leader first, so that a leader that was replaced cannot act on an outdated state.
    Linearizable,
}

/// A task's access to its replica. It dereferences to the replica's [`Context`] for reading.
pub(crate) struct TaskContext<'a, Tag> {
    cx: &'a mut Context,
    requests: &'a mut Requests,
    online: &'a Online,
    pending: &'a mut BTreeMap<TaskRequest, Tag>,
    works_on_draft: bool,
}

impl<Tag> Deref for TaskContext<'_, Tag> {
    type Target = Context;

    fn deref(&self) -> &Context {
        self.cx
    }
}

impl<Tag> TaskContext<'_, Tag> {
    /// Sends a query to the state, and counts its time against the fair share of `user`. The reply carries `tag`.
    pub fn read(&mut self, tag: Tag, read: impl Into<Query>, consistency: Consistency, user: User) {
        let request = self.register(tag);
        if self.is_drafting() {
            return self.cx.draft.query(request, read.into());
        }
        let waiter = ReadWaiter::Task(request);
        let read = QueuedRead { waiter, arrived: self.cx.now.at, query: read.into(), user };
        match consistency {
            Consistency::Local => self.requests.reads.push_local(read),
            Consistency::Linearizable => self.requests.read(self.cx, read),
        }
    }

    /// Proposes a log entry. The reply carries `tag`.
    pub fn write(&mut self, tag: Tag, command: &Command) {
        let request = self.register(tag);
        if self.is_drafting() {
            return self.cx.change_draft(Some(request), DraftChange::Pager(command.clone()));
        }
        let waiter = WriteWaiter::Task(request);
        self.requests.write(self.cx, command, WriteRequest::internal(waiter, self.cx.now.at));
    }

    /// Proposes a log entry without waiting for a reply. The entry can be lost; [`LeaderTask::on_applied`] shows whether it was applied.
    pub fn write_unawaited(&mut self, command: &Command) {
        if self.is_drafting() {
            return self.cx.change_draft(None, DraftChange::Pager(command.clone()));
        }
        self.requests.write(self.cx, command, WriteRequest::internal(WriteWaiter::Nobody, self.cx.now.at));
    }

    /// Starts I/O, such as a request to a push service. Its result returns as an [`Event`](super::events::Event).
    pub fn act(&mut self, action: Action) {
        self.cx.act(action);
    }

    /// Queues a line for a peer. It is lost if their link is down.
    pub fn send_to_peer(&mut self, to: ReplicaId, line: PeerLine) {
        self.cx.send_to_peer(to, line);
    }

    /// Returns the tags of the reads and writes that have had no reply yet.
    pub fn pending(&self) -> impl Iterator<Item = &Tag> {
        self.pending.values()
    }

    /// Returns whether an account is logged in at any replica.
    pub fn is_online(&self, name: &Name) -> bool {
        self.online.is_online(name.as_str(), |id| self.cx.cluster.is_silent(id))
    }

    /// Returns the replica's context for changes, which only the task that controls the draft makes.
    pub fn replica(&mut self) -> &mut Context {
        self.cx
    }

    fn is_drafting(&self) -> bool {
        self.works_on_draft && self.cx.draft.is_open()
    }

    fn register(&mut self, tag: Tag) -> TaskRequest {
        let request = self.requests.next_task_request();
        self.pending.insert(request, tag);
        self.cx.needs_turn = true;
        request
    }
}

/// A task, together with the tags of its requests that have no reply yet.
#[derive(Debug)]
pub(crate) struct TaskRunner<T: LeaderTask> {
    task: T,
    pending: BTreeMap<TaskRequest, T::Tag>,
}

impl<T: LeaderTask> TaskRunner<T> {
    pub fn new(task: T) -> Self {
        Self { task, pending: BTreeMap::new() }
    }

    /// Returns the task.
    pub fn task(&self) -> &T {
        &self.task
    }

    /// Calls `work` with the task and its context. This is how the results of a task's I/O reach it.
    pub fn run<R>(
        &mut self,
        cx: &mut Context,
        requests: &mut Requests,
        online: &Online,
        work: impl FnOnce(&mut T, &mut TaskContext<'_, T::Tag>) -> R,
    ) -> R {
        let pending = &mut self.pending;
        work(&mut self.task, &mut TaskContext { cx, requests, online, pending, works_on_draft: T::WORKS_ON_DRAFT })
    }
}

#[cfg(test)]
impl super::Replica {
    /// Lets `work` act as a task of this replica. Returns the tags of its reads and writes.
    pub(crate) fn requests_of<Tag>(&mut self, work: impl FnOnce(&mut TaskContext<'_, Tag>)) -> Vec<Tag> {
        let Self { cx, requests, clients, .. } = self;
        let mut pending = BTreeMap::new();
        work(&mut TaskContext { cx, requests, online: &clients.online, pending: &mut pending, works_on_draft: false });
        pending.into_values().collect()
    }
}

/// A [`TaskRunner`] without the type of its task, so that all tasks fit into one list.
pub(crate) trait AnyTask {
    fn on_applied(&mut self, effects: &[Effect], now: Instant);
    fn tick(&mut self, cx: &mut Context, requests: &mut Requests, online: &Online);
    fn is_waiting_for(&self, request: TaskRequest) -> bool;
    fn on_reply(
        &mut self,
        cx: &mut Context,
        requests: &mut Requests,
        online: &Online,
        request: TaskRequest,
        reply: TaskReply,
    );
}

impl<T: LeaderTask> AnyTask for TaskRunner<T> {
    fn on_applied(&mut self, effects: &[Effect], now: Instant) {
        for effect in effects {
            self.task.on_applied(effect, now);
        }
    }

    fn tick(&mut self, cx: &mut Context, requests: &mut Requests, online: &Online) {
        self.run(cx, requests, online, T::tick);
    }

    fn is_waiting_for(&self, request: TaskRequest) -> bool {
        self.pending.contains_key(&request)
    }

    fn on_reply(
        &mut self,
        cx: &mut Context,
        requests: &mut Requests,
        online: &Online,
        request: TaskRequest,
        reply: TaskReply,
    ) {
        let tag = self.pending.remove(&request).expect("the task is waiting for this request");
        self.run(cx, requests, online, |task, cx| task.on_reply(cx, tag, reply));
    }
}
