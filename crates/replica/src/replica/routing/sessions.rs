//! Routes the requests that client sessions send to the replica.

use std::sync::Arc;

use chat::{Change, Command, Millis, Outcome, reads};

use crate::replica::Replica;
use crate::replica::delivery::receipts::{ReceiptBatch, ReceiptRequest};
use crate::replica::fair_use::user::User;
use crate::replica::requests::read_queue::{QueuedRead, ReadWaiter};
use crate::replica::requests::write_queue::{WriteRequest, WriteWaiter};
use crate::session::messages::{SessionId, SessionOp, SessionRequest, SessionResponse};

impl Replica {
    pub(super) fn on_session_requests(&mut self, session: SessionId, requests: Vec<SessionRequest>) {
        let user = self.clients.registry.user(session);
        for request in requests {
            self.on_session_request(session, user, request);
            self.deliver_refusals();
        }
    }

    fn on_session_request(&mut self, session: SessionId, user: User, request: SessionRequest) {
        let Self { cx, clients, requests, .. } = self;
        let SessionRequest { slot, arrived, what } = request;
        let read =
            |query, login| QueuedRead { waiter: ReadWaiter::Session { session, slot, login }, arrived, query, user };
        match what {
            SessionOp::Write(command) => {
                clients.registry.await_write(session);
                let mut readers = 0;
                if let Command::Send { to, .. } = &command {
                    readers = clients.count_readers(to);
                }
                // A `POST` logs in for one request, without a login that the replica would see.
                if let User::Address(_) = user
                    && let Command::Send { principal, .. }
                    | Command::Change { principal, change: Change::Paging(_) | Change::Monitor(_), .. } = &command
                {
                    clients.record_login(cx, principal.id);
                }
                let waiter = WriteWaiter::Session(session, slot);
                requests.write(cx, &command, WriteRequest { waiter, arrived, user, readers });
            }
            SessionOp::Keep(command, recoveries) => self.keep_alert(session, slot, command, recoveries),
            SessionOp::Read(query) => requests.read(cx, read(query, None)),
            SessionOp::ReadLocal(query) => requests.reads.push_local(read(query, None)),
            SessionOp::Enter { name, account, credential } => {
                // The leader learns of the presence before the read that ends the login, because they travel in this order.
                clients.announce_login(cx, &name);
                requests.read(
                    cx,
                    read(reads::FinishLogin { name: name.clone(), account, credential }.into(), Some((name, account))),
                );
            }
            SessionOp::Mark { account, ranges, messages, awaited } => {
                let request = ReceiptRequest { session, slot, awaited };
                if let Some(batch) = clients.receipts.add(request, account, ranges, messages, cx.now.at) {
                    self.propose_receipts(batch);
                }
            }
            SessionOp::MarkRead(mark) => {
                clients.registry.record_read_mark(session, mark);
                let request = ReceiptRequest { session, slot, awaited: true };
                if let Some(batch) = clients.receipts.add_read(request, mark, cx.now.at) {
                    self.propose_receipts(batch);
                }
            }
            SessionOp::KeepFile(hash, bytes, durability) => {
                self.files.store(cx, (session, slot), hash, bytes, durability)
            }
            SessionOp::TestPush(test) => clients.begin_push_test(cx, session, slot, *test),
            SessionOp::TestPhone(test) => self.test_phone(session, slot, *test),
            SessionOp::PagingServices => {
                let services = Box::new(self.paging_services());
                self.clients.answer(session, slot, Ok(SessionResponse::PagingServices(services)));
            }
            SessionOp::PagingVerdict(room) => {
                let findings = self.paging_findings(Some(&room));
                self.clients.answer(session, slot, Ok(SessionResponse::PagingVerdict(findings)));
            }
            SessionOp::WatchTyping(is_on) => {
                clients.registry.watch_typing(session, is_on);
                clients.answer(session, slot, Ok(SessionResponse::Outcome(Outcome::Noted)));
            }
            SessionOp::Typing(notice) => {
                clients.typing.announce(cx, &mut clients.registry, &notice);
                clients.answer(session, slot, Ok(SessionResponse::Outcome(Outcome::Noted)));
            }
            SessionOp::Leave => {
                clients.log_out(cx, session);
                clients.answer(session, slot, Ok(SessionResponse::Left));
            }
            SessionOp::Time => clients.answer(session, slot, Ok(SessionResponse::Time(Millis(cx.agreed_time())))),
            SessionOp::Status => {
                let registry = &self.clients.registry;
                let reader = registry.account(session);
                let status = self
                    .health_check(self.cx.now.at)
                    .status(|room, is_open| reader.is_some_and(|account| is_open || registry.is_member(account, room)));
                self.clients.answer(session, slot, Ok(SessionResponse::Status(Arc::new(status))));
            }
            SessionOp::Who { after, limit } => {
                let names = self.online(after.as_ref(), limit);
                self.clients.answer(session, slot, Ok(SessionResponse::Who(names)));
            }
        }
    }

    pub(super) fn propose_receipts(&mut self, ReceiptBatch { requests, command, arrived }: ReceiptBatch) {
        self.requests.write(&mut self.cx, &command, WriteRequest::internal(WriteWaiter::Receipts(requests), arrived));
    }
}
