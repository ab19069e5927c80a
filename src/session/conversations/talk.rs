//! What lies between a conversation and the core. A conversation is an `async` function that the core polls when the answer to
//! its question has come, and at no other time. There is no runtime, and nothing wakes it. [`super`] has them all.
//!
//! While it waits, its variables stay in memory, also those that it does not use again. So it consumes what it prints.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use bytes::BytesMut;
use chat::{Done, Key, Name, Password, PasswordMark, Reply, ServerLine, Speaker};

use super::lines::LinesOf;
use crate::session::SessionConfig;
use crate::session::jobs::{Job, JobDone};
use crate::session::messages::{Entered, Resolved, RetryLater, What, unknown};

/// One thing at a time: first the question, then its answer.
#[derive(Debug, Default)]
pub(crate) enum Exchange {
    #[default]
    Free,
    Asks(What),
    Starts(Job),
    Answered(Result<Resolved, RetryLater>),
    Worked(JobDone),
    WantsRoom,
    /// For a page of so many bytes.
    HasRoom(usize),
}

/// Between [`Me`] and [`Talk`].
#[derive(Default)]
struct TalkCells {
    line: Cell<Exchange>,
    /// The output of the connection. The core lends it for the time of a poll.
    output: RefCell<BytesMut>,
    /// What the variables of the conversation point to while it waits.
    holds: Cell<usize>,
    needs_login: Cell<bool>,
}

/// The end that a conversation has.
pub(crate) struct Me {
    wire: Rc<TalkCells>,
    pub(crate) config: Arc<SessionConfig>,
    /// Of the request.
    pub(crate) key: Option<Key>,
}

impl Me {
    /// Asks the Replicator. With `?`, a `retry` ends the conversation.
    pub(crate) fn ask(&self, what: What) -> impl Future<Output = Result<Resolved, Reply<'static>>> {
        let answer = self.exchange(Exchange::Asks(what));
        async {
            match answer.await {
                Exchange::Answered(answer) => answer.map_err(Reply::from),
                _ => Err(not_asked()),
            }
        }
    }

    /// Lets another thread work.
    pub(crate) fn start(&self, job: Job) -> impl Future<Output = Result<JobDone, Reply<'static>>> {
        let work = self.exchange(Exchange::Starts(job));
        async {
            match work.await {
                Exchange::Worked(done) => Ok(done),
                _ => Err(not_asked()),
            }
        }
    }

    /// Waits until a page of lines fits into the output. Returns its size.
    pub(crate) async fn room(&self) -> Result<usize, Reply<'static>> {
        match self.exchange(Exchange::WantsRoom).await {
            Exchange::HasRoom(bytes_max) => Ok(bytes_max),
            _ => Err(not_asked()),
        }
    }

    /// Counts memory that the core cannot see.
    pub(crate) fn holds(&self, bytes: usize) {
        self.wire.holds.set(bytes);
    }

    /// What it does is for this account alone: if the connection is logged out, it ends.
    pub(crate) fn needs_login(&self) {
        self.wire.needs_login.set(true);
    }

    pub(crate) fn print(&self, line: &ServerLine<'_>) {
        line.write(&mut self.wire.output.borrow_mut());
    }

    pub(crate) fn print_lines(&self, lines: &[u8]) {
        self.wire.output.borrow_mut().extend_from_slice(lines);
    }

    /// Prints the final line.
    pub(crate) fn done(&self, done: Done<'_>) -> Finish {
        self.reply(&Reply::Ok(done))
    }

    /// The same for any reply.
    pub(crate) fn reply(&self, reply: &Reply<'_>) -> Finish {
        reply.write(self.key.as_ref(), &mut self.wire.output.borrow_mut());
        Finish::Answered
    }

    /// The question is on the line when this returns, so the conversation does not keep it while it waits.
    fn exchange(&self, question: Exchange) -> impl Future<Output = Exchange> {
        let before = self.wire.line.replace(question);
        debug_assert!(matches!(before, Exchange::Free), "one question at a time");
        poll_fn(|_| match self.wire.line.take() {
            answer @ (Exchange::Answered(_) | Exchange::Worked(_) | Exchange::HasRoom(_)) => Poll::Ready(answer),
            question => {
                self.wire.line.set(question);
                Poll::Pending
            }
        })
    }
}

/// Only a bug in this process can cause this. The reply is true in any case.
fn not_asked() -> Reply<'static> {
    debug_assert!(false, "this answers another question");
    unknown()
}

/// What a conversation comes to. An error is its final line.
pub(crate) type Conclusion = Result<Finish, Reply<'static>>;

/// What the core does at the end, besides the final line.
#[derive(Debug)]
pub(crate) enum Finish {
    /// The final line is printed.
    Answered,
    /// The same, and the connection can revoke this ticket.
    Ticket(Password),
    /// The same, and the connection is logged in with this password.
    Password(PasswordMark),
    /// The connection speaks for an account. The final line follows.
    Entered(Entrance),
    /// It speaks for none any more. The final line follows.
    Left(Name),
    /// These lines are printed as the peer takes them, and then the final line.
    Lines(BytesMut, LinesOf),
}

#[derive(Debug)]
pub(crate) struct Entrance {
    pub(crate) speaker: Speaker,
    /// `None`: the connection only sends.
    pub(crate) entered: Option<Entered>,
    pub(crate) by: EnteredBy,
}

/// The way in which a connection came to speak for an account.
#[derive(Debug)]
pub(crate) enum EnteredBy {
    Create(PasswordMark),
    /// Also without a password, if the account has none.
    Password(PasswordMark),
    Ticket(Password),
}

/// The end that the core has. If it is dropped, the conversation is over.
pub(crate) struct Talk {
    wire: Rc<TalkCells>,
    /// Some of its lines are in the output: nothing may come between them.
    pub(crate) prints: bool,
    /// Of the function.
    name: &'static str,
    rest: Pin<Box<dyn Future<Output = Conclusion>>>,
}

impl Talk {
    pub(crate) fn new<F>(config: &Arc<SessionConfig>, key: Option<Key>, conversation: impl FnOnce(Me) -> F) -> Self
    where
        F: Future<Output = Conclusion> + 'static,
    {
        let wire = Rc::<TalkCells>::default();
        let me = Me { wire: wire.clone(), config: config.clone(), key };
        Self { wire, prints: false, name: std::any::type_name::<F>(), rest: Box::pin(conversation(me)) }
    }

    /// Gives it the answer to its last question; [`Exchange::Free`] at first.
    pub(crate) fn go_on(&mut self, answer: Exchange, output: &mut BytesMut) -> Poll<Conclusion> {
        let before = output.len();
        self.wire.line.set(answer);
        self.wire.output.replace(std::mem::take(output));
        let polled = self.rest.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        *output = self.wire.output.take();
        self.prints |= output.len() > before;
        polled
    }

    /// Bytes of memory.
    pub(crate) fn held(&self) -> usize {
        size_of::<TalkCells>() + size_of_val(&*self.rest) + self.wire.holds.get()
    }

    pub(crate) fn needs_login(&self) -> bool {
        self.wire.needs_login.get()
    }

    /// What it waits for now.
    pub(crate) fn question(&self) -> Exchange {
        self.wire.line.take()
    }
}

impl std::fmt::Debug for Talk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chat::{AccountId, Answer, MessageId, Query, Rendered};

    use super::*;
    use crate::session::conversations::history;
    use crate::session::tests::testkit::config;

    /// With more, a connection that holds much besides would never have room for the next page: see
    /// [`crate::session::limits::window`].
    const FUNCTION_BYTES_MAX: usize = 1_024;

    #[test]
    fn a_history_that_waits_for_the_peer_keeps_its_ids_and_no_page() {
        let mut talk = Talk::new(&Arc::new(config()), None, |me| history(me, AccountId(1), Query::Barrier));
        let mut output = BytesMut::new();
        assert!(talk.go_on(Exchange::Free, &mut output).is_pending() && matches!(talk.question(), Exchange::Asks(_)));
        assert!(talk.held() < FUNCTION_BYTES_MAX, "{}", talk.held());
        let (before, line) = (talk.held(), Bytes::from("past|1|…\n".repeat(1_000)));
        let messages = vec![Rendered { id: MessageId(1), line: line.clone(), received: true }];
        let rest = (2..102).map(MessageId).collect();
        let page =
            Answer::History { about: bytes::Bytes::new(), messages, rest, noted: 0, mailbox: Some(AccountId(1)) };
        let answer = Exchange::Answered(Ok(Resolved::Answer(page)));
        assert!(talk.go_on(answer, &mut output).is_pending() && matches!(talk.question(), Exchange::WantsRoom));
        assert_eq!((&output[..], talk.held() - before), (&line[..], 100 * size_of::<MessageId>()));
        assert!(line.is_unique(), "the page is still in memory");
    }
}
