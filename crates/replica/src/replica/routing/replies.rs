//! Routes the end of a request to whoever waits for it: the outcome of a write, the answer to a read, or a refusal.

use chat::Answer;
use plainsong_consensus::Index;

use crate::replica::Replica;
use crate::replica::cluster::operators;
use crate::replica::events::ProposalResult;
use crate::replica::requests::read_queue::ReadWaiter;
use crate::replica::requests::refusals::Refusal;
use crate::replica::requests::write_queue::WriteWaiter;
use crate::replica::tasks::TaskReply;
use crate::session::messages::{AsOf, RetryLater};

impl Replica {
    /// Delivers the outcome of one of this run's proposals, which the state has applied.
    pub(super) fn deliver_outcome(&mut self, result: ProposalResult) {
        let Self { cx, clients, requests, .. } = self;
        let index = result.index;
        let Some((waiter, arrived, outcome)) = requests.on_applied(cx, result, &clients.online) else { return };
        match waiter {
            WriteWaiter::Nobody => {}
            WriteWaiter::Session(session, slot) => clients.answer_write(cx, (session, slot), arrived, index, outcome),
            WriteWaiter::Receipts(all) => {
                for request in all {
                    clients.registry.answer_receipt(request, outcome.clone(), AsOf(index.0));
                }
            }
            WriteWaiter::Task(request) => {
                self.tasks.on_reply(cx, requests, &clients.online, request, TaskReply::Outcome(outcome))
            }
            WriteWaiter::Operator(number, command) => {
                operators::on_account_changed(cx, requests, number, *command, index, &outcome);
            }
        }
    }

    /// Delivers the state's answer to the query `number`. `applied` is the state's applied index when it answered.
    pub(super) fn deliver_answer(&mut self, number: u64, answer: Answer, applied: Index) {
        let Self { cx, clients, requests, .. } = self;
        match requests.reads.on_answered(number) {
            ReadWaiter::Session { session, slot, login } => {
                clients.answer_read(cx, (session, slot), login, answer, applied)
            }
            ReadWaiter::Operator(number) => operators::on_listed(cx, number, answer, applied),
            ReadWaiter::Files => self.files.on_listed(cx, &answer),
            ReadWaiter::Task(request) => {
                self.tasks.on_reply(cx, requests, &clients.online, request, TaskReply::Answer(answer, applied))
            }
        }
    }

    /// Delivers the refusals that the request queues have collected.
    ///
    /// The queues cannot answer by themselves: a request can belong to a session, an operator or a task, and each of those needs the
    /// queues. This runs in the same turn, so nothing is delayed.
    #[inline]
    pub(in crate::replica) fn deliver_refusals(&mut self) {
        while let Some(refusal) = self.requests.refusals.pop_front() {
            match refusal {
                Refusal::Write(waiter, why) => self.refuse_write(waiter, why),
                Refusal::Read(waiter, why) => self.refuse_read(waiter, why),
            }
        }
    }

    fn refuse_write(&mut self, waiter: WriteWaiter, why: RetryLater) {
        let Self { cx, clients, requests, .. } = self;
        match waiter {
            WriteWaiter::Nobody => {}
            WriteWaiter::Session(session, slot) => clients.refuse_write(session, slot, why),
            WriteWaiter::Receipts(all) => {
                for request in all {
                    clients.answer(request.session, request.slot, Err(why.clone()));
                }
            }
            WriteWaiter::Task(request) => {
                self.tasks.on_reply(cx, requests, &clients.online, request, TaskReply::Refused)
            }
            WriteWaiter::Operator(number, _) => operators::refuse(cx, number, &why),
        }
    }

    fn refuse_read(&mut self, waiter: ReadWaiter, why: RetryLater) {
        let Self { cx, clients, requests, .. } = self;
        match waiter {
            ReadWaiter::Session { session, slot, login } => {
                if let Some((name, _)) = login {
                    // A login that is refused must not leave its account online.
                    clients.announce_logout(cx, &name);
                }
                clients.answer(session, slot, Err(why));
            }
            ReadWaiter::Operator(number) => operators::refuse(cx, number, &why),
            ReadWaiter::Files => self.files.on_list_failed(cx.now.at),
            ReadWaiter::Task(request) => {
                self.tasks.on_reply(cx, requests, &clients.online, request, TaskReply::Refused)
            }
        }
    }
}
