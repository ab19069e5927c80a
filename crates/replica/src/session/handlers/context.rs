//! Connects request handlers to the session. A handler is an `async` function that the session polls when the answer that it awaits has
//! arrived, and at no other time. There is no runtime, and no waker. [`super`] contains all handlers.
//!
//! While a handler waits, its variables stay in memory, even those that it does not use again. So it should consume what it prints.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use bytes::BytesMut;
use chat::{DataLine, Key, Name, OkLine, Password, PasswordFingerprint, Principal, Reply};

use super::lines::ListingKind;
use crate::session::SessionConfig;
use crate::session::jobs::{Job, JobResult};
use crate::session::messages::{LoginConfirmed, RetryLater, SessionOp, SessionResponse, unknown};

/// The value that passes between a handler and the session: first what the handler waits for, then the answer. There is one at a time.
#[derive(Debug, Default)]
pub(crate) enum HandlerSignal {
    #[default]
    Free,
    Request(SessionOp),
    Job(Job),
    Answered(Result<SessionResponse, RetryLater>),
    JobFinished(JobResult),
    WantsRoom,
    /// The output has room for a page of this many bytes.
    HasRoom(usize),
}

/// The state that a handler's [`HandlerContext`] shares with the session's [`RunningHandler`].
#[derive(Default)]
struct HandlerShared {
    signal: Cell<HandlerSignal>,
    /// The connection's output buffer, which the session lends to the handler during a poll.
    output: RefCell<BytesMut>,
    /// The bytes of heap memory that the handler holds while it waits.
    holds: Cell<usize>,
    needs_login: Cell<bool>,
}

/// A request handler's handle to its session, through which it reads, writes, starts jobs and prints lines.
pub(crate) struct HandlerContext {
    shared: Rc<HandlerShared>,
    pub(crate) config: Arc<SessionConfig>,
    /// The idempotency key of the request.
    pub(crate) key: Option<Key>,
}

impl HandlerContext {
    /// Sends a request to the Replicator, and waits for the answer. A `retry` is returned as an error, so that `?` ends the handler.
    pub(crate) fn ask(&self, what: SessionOp) -> impl Future<Output = Result<SessionResponse, Reply<'static>>> {
        let answer = self.exchange(HandlerSignal::Request(what));
        async {
            match answer.await {
                HandlerSignal::Answered(answer) => answer.map_err(Reply::from),
                _ => Err(unexpected_signal()),
            }
        }
    }

    /// Runs a job on a background thread, and waits for its result.
    pub(crate) fn start(&self, job: Job) -> impl Future<Output = Result<JobResult, Reply<'static>>> {
        let work = self.exchange(HandlerSignal::Job(job));
        async {
            match work.await {
                HandlerSignal::JobFinished(done) => Ok(done),
                _ => Err(unexpected_signal()),
            }
        }
    }

    /// Waits until a page of lines fits into the output, and returns the size of that page in bytes.
    pub(crate) async fn room(&self) -> Result<usize, Reply<'static>> {
        match self.exchange(HandlerSignal::WantsRoom).await {
            HandlerSignal::HasRoom(bytes_max) => Ok(bytes_max),
            _ => Err(unexpected_signal()),
        }
    }

    /// Reports the bytes of heap memory that the handler holds, so that they count towards the connection's limit.
    pub(crate) fn holds(&self, bytes: usize) {
        self.shared.holds.set(bytes);
    }

    /// Declares that the handler depends on the current login: it is cancelled if the connection is logged out.
    pub(crate) fn needs_login(&self) {
        self.shared.needs_login.set(true);
    }

    pub(crate) fn print_data(&self, line: &DataLine<'_>) {
        line.write(&mut self.shared.output.borrow_mut());
    }

    pub(crate) fn print_lines(&self, lines: &[u8]) {
        self.shared.output.borrow_mut().extend_from_slice(lines);
    }

    /// Writes an `ok` final line with this result.
    pub(crate) fn done(&self, done: OkLine<'_>) -> HandlerOutcome {
        self.reply(&Reply::Ok(done))
    }

    /// Writes `reply` as the final line.
    pub(crate) fn reply(&self, reply: &Reply<'_>) -> HandlerOutcome {
        reply.write(self.key.as_ref(), &mut self.shared.output.borrow_mut());
        HandlerOutcome::Answered
    }

    /// Hands `signal` to the session, and returns a future for the answer. This happens before the first poll, so that the handler does
    /// not keep the signal in memory while it waits.
    fn exchange(&self, signal: HandlerSignal) -> impl Future<Output = HandlerSignal> {
        let before = self.shared.signal.replace(signal);
        debug_assert!(matches!(before, HandlerSignal::Free), "a handler awaits one thing at a time");
        poll_fn(|_| match self.shared.signal.take() {
            answer @ (HandlerSignal::Answered(_) | HandlerSignal::JobFinished(_) | HandlerSignal::HasRoom(_)) => {
                Poll::Ready(answer)
            }
            awaited => {
                self.shared.signal.set(awaited);
                Poll::Pending
            }
        })
    }
}

/// Builds the `UNKNOWN` reply for an answer of the wrong kind, which only a bug in this process can cause. That reply is true in any case.
fn unexpected_signal() -> Reply<'static> {
    debug_assert!(false, "the handler awaits another kind of answer");
    unknown()
}

/// The result of a request handler. An error is the final line to send.
pub(crate) type HandlerResult = Result<HandlerOutcome, Reply<'static>>;

/// What the session has to do when a request handler has returned.
#[derive(Debug)]
pub(crate) enum HandlerOutcome {
    /// Nothing is left to do: the handler has written the final line.
    Answered,
    /// The final line is written. The session remembers this ticket, so that the connection can revoke it.
    Ticket(Password),
    /// The final line is written. The session records that the connection is logged in with this new password.
    Password(PasswordFingerprint),
    /// The final line is written. The session of an HTTP request acts as this program account from now on.
    KeyAccepted(Principal),
    /// The session logs the connection in, and then writes the final line.
    LoginConfirmed(CompletedLogin),
    /// The session logs the connection out of this account, and then writes the final line.
    Left(Name),
    /// The session writes these lines as the client takes them, and then the final line.
    Lines(BytesMut, ListingKind),
}

#[derive(Debug)]
pub(crate) struct CompletedLogin {
    pub(crate) principal: Principal,
    /// The Replicator's confirmation of the login. `None` for a connection that only sends.
    pub(crate) entered: Option<LoginConfirmed>,
    pub(crate) by: LoginMethod,
}

/// How a connection logged in.
#[derive(Debug)]
pub(crate) enum LoginMethod {
    Create(PasswordFingerprint),
    /// By `login` with the password, or without one if the account has none.
    Password(PasswordFingerprint),
    Ticket(Password),
}

/// The session's handle to a running request handler. Dropping it cancels the handler.
pub(crate) struct RunningHandler {
    shared: Rc<HandlerShared>,
    /// Whether some of the handler's lines are in the output already, so that nothing may come between them.
    pub(crate) prints: bool,
    /// The type name of the handler's future, for `Debug`.
    name: &'static str,
    rest: Pin<Box<dyn Future<Output = HandlerResult>>>,
}

impl RunningHandler {
    pub(crate) fn new<F>(
        config: &Arc<SessionConfig>,
        key: Option<Key>,
        create_future: impl FnOnce(HandlerContext) -> F,
    ) -> Self
    where
        F: Future<Output = HandlerResult> + 'static,
    {
        let shared = Rc::<HandlerShared>::default();
        let ctx = HandlerContext { shared: shared.clone(), config: config.clone(), key };
        Self { shared, prints: false, name: std::any::type_name::<F>(), rest: Box::pin(create_future(ctx)) }
    }

    /// Resumes the handler with the answer that it awaits, and lets it write to `output`. The first call passes [`HandlerSignal::Free`].
    pub(crate) fn resume(&mut self, answer: HandlerSignal, output: &mut BytesMut) -> Poll<HandlerResult> {
        let before = output.len();
        self.shared.signal.set(answer);
        self.shared.output.replace(std::mem::take(output));
        let polled = self.rest.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        *output = self.shared.output.take();
        self.prints |= output.len() > before;
        polled
    }

    /// Returns the bytes of memory that the handler holds.
    pub(crate) fn held(&self) -> usize {
        size_of::<HandlerShared>() + size_of_val(&*self.rest) + self.shared.holds.get()
    }

    pub(crate) fn needs_login(&self) -> bool {
        self.shared.needs_login.get()
    }

    /// Takes what the handler is waiting for.
    pub(crate) fn take_awaited(&self) -> HandlerSignal {
        self.shared.signal.take()
    }
}

impl std::fmt::Debug for RunningHandler {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chat::{AccountId, Answer, HistoryLines, HistoryPage, MessageId, RenderedMessage, reads};

    use super::*;
    use crate::session::handlers::history::history;
    use crate::session::testkit::config;

    /// With more, a connection that holds much besides would never have room for the next page: see
    /// [`crate::session::limits::window`].
    const FUNCTION_BYTES_MAX: usize = 1_024;

    #[test]
    fn a_history_that_waits_for_the_peer_keeps_its_ids_and_no_page() {
        let query = reads::ReadHistory {
            account: AccountId(1),
            with: None,
            page: HistoryPage::After(MessageId(0)).into(),
            limit: 101,
            bytes_max: 1,
        };
        let mut handler = RunningHandler::new(&Arc::new(config()), None, |ctx| history(ctx, query));
        let mut output = BytesMut::new();
        assert!(
            handler.resume(HandlerSignal::Free, &mut output).is_pending()
                && matches!(handler.take_awaited(), HandlerSignal::Request(_))
        );
        assert!(handler.held() < FUNCTION_BYTES_MAX, "{}", handler.held());
        let before = handler.held();
        let line = Bytes::from("past|1|…\n".repeat(1_000));
        let messages = vec![RenderedMessage { id: MessageId(1), line: line.clone(), received: true }];
        let rest = (2..102).map(MessageId).collect();
        let page = HistoryLines { about: bytes::Bytes::new(), messages, rest, noted: 0, mailbox: Some(AccountId(1)) };
        let answer = HandlerSignal::Answered(Ok(SessionResponse::Answer(Answer::ReadHistory(Some(page)))));
        assert!(
            handler.resume(answer, &mut output).is_pending()
                && matches!(handler.take_awaited(), HandlerSignal::WantsRoom)
        );
        assert_eq!((&output[..], handler.held() - before), (&line[..], 100 * size_of::<MessageId>()));
        assert!(line.is_unique(), "the page is still in memory");
    }
}
