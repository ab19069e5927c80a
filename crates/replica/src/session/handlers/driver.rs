//! Runs request handlers: the session polls a handler, submits what it waits for, and acts on its result.

use std::task::Poll;

use chat::{NoteCode, OkLine, Outcome, Reply, ServerLine};

use super::context::{
    CompletedLogin, HandlerContext, HandlerOutcome, HandlerResult, HandlerSignal, LoginMethod, RunningHandler,
};
use crate::session::barrier::Step;
use crate::session::core::{SessionCore, Ticket};
use crate::session::messages::SessionResponse;

impl SessionCore {
    /// Starts the `async` handler for the barrier request that was just opened.
    pub(crate) fn start<F>(&mut self, create_future: impl FnOnce(HandlerContext) -> F)
    where
        F: Future<Output = HandlerResult> + 'static,
    {
        let key = self.barrier().key.clone();
        let handler = RunningHandler::new(&self.config, key, create_future);
        self.resume_handler(handler, HandlerSignal::Free);
    }

    /// Resumes a handler with the answer that it awaits. Then submits what it waits for next, or finishes the request if it has returned.
    pub(crate) fn resume_handler(&mut self, mut handler: RunningHandler, answer: HandlerSignal) {
        if matches!(answer, HandlerSignal::Answered(Ok(SessionResponse::Outcome(Outcome::Unfinished)))) {
            // Each step has the whole time of a request.
            self.barrier().arrived = self.now;
        }
        let polled = handler.resume(answer, &mut self.output.bytes);
        if handler.prints {
            self.output.replied();
        }
        match polled {
            Poll::Ready(Ok(end)) => self.finish_handler(end),
            Poll::Ready(Err(reply)) => self.finish(&reply),
            Poll::Pending => match handler.take_awaited() {
                HandlerSignal::Request(what) => self.ask_next(what, Step::RunningHandler(handler)),
                HandlerSignal::Job(job) => self.start_next(job, Step::RunningHandler(handler)),
                HandlerSignal::WantsRoom => {
                    // The room that it was given before is used up.
                    self.expected = 0;
                    self.barrier().step = Step::AwaitRoom(handler);
                }
                // The handler awaits a foreign future, and nothing would wake it.
                other => self.on_unexpected_answer(&Step::RunningHandler(handler), &other),
            },
        }
    }

    /// Resumes a handler that waits for room in the output, if a page fits now. Returns whether its request has finished.
    pub(crate) fn resume_if_room(&mut self) -> bool {
        if !matches!(self.step(), Some(Step::AwaitRoom(_))) || !self.has_room_for_page() {
            return false;
        }
        // Measured while the handler's memory still counts.
        let bytes_max = self.expect_page();
        let Step::AwaitRoom(handler) = std::mem::replace(&mut self.barrier().step, Step::Next) else { return false };
        // Each page has the whole time of a request.
        self.barrier().arrived = self.now;
        self.resume_handler(handler, HandlerSignal::HasRoom(bytes_max));
        self.barrier.is_none()
    }

    fn finish_handler(&mut self, end: HandlerOutcome) {
        match end {
            HandlerOutcome::Answered => self.close_barrier(),
            HandlerOutcome::Ticket(text) => {
                self.close_barrier();
                self.remember_ticket(text);
            }
            HandlerOutcome::Password(mark) => {
                self.close_barrier();
                self.password_fingerprint = Some(mark);
            }
            HandlerOutcome::KeyAccepted(program) => {
                self.close_barrier();
                self.principal = Some(program);
            }
            HandlerOutcome::LoginConfirmed(login) => self.entered(login),
            HandlerOutcome::Left(name) => {
                self.log_out_locally();
                self.finish(&Reply::Ok(OkLine::Logout { name: name.as_str() }));
            }
            HandlerOutcome::Lines(lines, kind) => self.begin_listing(&lines, kind),
        }
    }

    fn entered(&mut self, CompletedLogin { principal, entered, by }: CompletedLogin) {
        let Some(entered) = entered else {
            self.finish(&Reply::Ok(OkLine::Login { name: principal.name.as_str(), undelivered: 0 }));
            self.principal = Some(principal);
            return;
        };
        // After a second login to the same account nothing was missed, because pushes never stopped.
        if self.account() != Some(principal.id) {
            self.mailbox.enter(principal.id, entered.pushes_after);
        }
        // A `LOGGED_OUT` note that is held back for a slow reader is about the previous login, so it must not follow this reply. Nor can
        // it be dropped: after a new login to the same account, nothing else shows that pushes had stopped in between.
        for (code, text) in self.notes.extract_if(.., |(code, _)| *code == NoteCode::LoggedOut) {
            self.output.line(&ServerLine::note(code, text));
        }
        let name = principal.name.as_str();
        let undelivered = entered.undelivered;
        let done = match by {
            LoginMethod::Create(_) => OkLine::Create { name },
            LoginMethod::Password(_) | LoginMethod::Ticket(_) => OkLine::Login { name, undelivered },
        };
        self.finish(&Reply::Ok(done));
        (self.ticket, self.password_fingerprint) = match by {
            LoginMethod::Ticket(text) => (Some(Ticket { text, is_login: true }), None),
            LoginMethod::Create(mark) | LoginMethod::Password(mark) => (None, Some(mark)),
        };
        self.principal = Some(principal);
        self.has_logged_in = true;
    }
}
