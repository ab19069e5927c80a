//! The reads, writes and background jobs that request handlers can await.

use bytes::{Bytes, BytesMut};
use chat::{
    AccountId, Answer, Command, DataLine, ErrCode, Millis, Outcome, Password, PasswordHash, Query, Read, Refusal,
    Reply, RetryCode, reads,
};

use super::context::HandlerContext;
use crate::session::jobs::{Job, JobResult};
use crate::session::limits::window::PAGE_BYTES_MAX;
use crate::session::messages::{SessionOp, SessionResponse, unknown};
use crate::session::search::{Search, SearchResult};

/// The maximum number of bytes that are written at a time, if the lines of an answer exceed a page.
const PIECE_BYTES: usize = 8 * 1024;

impl HandlerContext {
    /// Writes `lines` to the output at once if they fit into one page, for which the output must have room. Otherwise
    /// they are written in pieces, as the client reads them.
    pub(super) async fn print_in_pieces(&self, mut lines: Bytes) -> Result<(), Reply<'static>> {
        while lines.len() > PAGE_BYTES_MAX
            && let Some(end) = memchr::memrchr(b'\n', &lines[..PIECE_BYTES])
        {
            self.print_lines(&lines.split_to(end + 1));
            self.room().await?;
        }
        self.print_lines(&lines);
        Ok(())
    }

    /// Runs a linearizable read. A refusal is returned as the final line.
    pub(super) async fn read<R: Read>(&self, read: R) -> Result<R::Answer, Reply<'static>> {
        self.try_read(SessionOp::Read, read).await?.map_err(Reply::err)
    }

    /// Like [`Self::read`], but from this replica's present state.
    pub(super) async fn read_local<R: Read>(&self, read: R) -> Result<R::Answer, Reply<'static>> {
        self.try_read(SessionOp::ReadLocal, read).await?.map_err(Reply::err)
    }

    /// Runs one of a request's several reads. Only the first is linearizable, because the later ones see a state that is at least as new.
    pub(super) async fn read_step<R: Read>(&self, is_first: bool, read: R) -> Result<R::Answer, Reply<'static>> {
        let how = if is_first { SessionOp::Read } else { SessionOp::ReadLocal };
        self.try_read(how, read).await?.map_err(Reply::err)
    }

    /// Like [`Self::read_step`], but a later read first waits for room in the output.
    pub(super) async fn read_page<R: Read>(&self, is_first: bool, read: R) -> Result<R::Answer, Reply<'static>> {
        if !is_first {
            self.room().await?;
        }
        self.read_step(is_first, read).await
    }

    /// Runs a read as the operation `how`, and leaves a refusal to the caller.
    pub(super) fn try_read<R: Read>(
        &self,
        how: fn(Query) -> SessionOp,
        read: R,
    ) -> impl Future<Output = Result<Result<R::Answer, ErrCode>, Reply<'static>>> {
        let response = self.ask(how(read.into()));
        async {
            match response.await? {
                SessionResponse::Answer(Answer::Refused(code)) => Ok(Err(code)),
                SessionResponse::Answer(answer) => R::unpack(answer).map(Ok).map_err(|other| unexpected_answer(&other)),
                other => Err(unexpected_answer(&other)),
            }
        }
    }

    /// Checks a write against the state without submitting it. Returns its outcome if it would change nothing, or
    /// `None` if it has to be submitted. Most refused writes therefore cost no log entry.
    pub(super) async fn predict_outcome(&self, command: Command) -> Result<Option<Outcome>, Reply<'static>> {
        self.read(reads::Predict { write: Box::new((command, self.config.quota)) }).await
    }

    pub(super) async fn write(&self, command: Command) -> Result<Outcome, Reply<'static>> {
        match self.ask(SessionOp::Write(command)).await? {
            SessionResponse::Outcome(outcome) => Ok(outcome),
            other => Err(unexpected_answer(&other)),
        }
    }

    /// Returns the current time, by the clock from which log entries get their timestamps.
    pub(super) async fn now(&self) -> Result<Millis, Reply<'static>> {
        match self.ask(SessionOp::Time).await? {
            SessionResponse::Time(now) => Ok(now),
            other => Err(unexpected_answer(&other)),
        }
    }

    /// Draws the random bits of a ticket or of a link's token.
    pub(super) async fn random_bits(&self) -> Result<u128, Reply<'static>> {
        match self.start(Job::GenerateTicket).await? {
            JobResult::TicketGenerated(bits) => Ok(bits),
            // The unexpected result is not printed, because it could contain a secret.
            _ => Err(unknown()),
        }
    }

    /// Hashes a password on a background thread. `account` is the account that will have it, or `None` for a new account.
    pub(super) async fn hash(
        &self,
        account: Option<AccountId>,
        password: Password,
    ) -> Result<PasswordHash, Reply<'static>> {
        match self.start(Job::Hash { account, password }).await? {
            JobResult::Hash(hash) => Ok(hash),
            other => Err(job_failure_reply(other)),
        }
    }

    /// Checks a password against its stored hash on a background thread, and returns whether it is right.
    pub(super) async fn check(
        &self,
        account: AccountId,
        given: Password,
        stored: PasswordHash,
    ) -> Result<bool, Reply<'static>> {
        match self.start(Job::Check { account, given, stored }).await? {
            JobResult::Right => Ok(true),
            JobResult::Wrong => Ok(false),
            other => Err(job_failure_reply(other)),
        }
    }

    pub(super) async fn search(&self, search: Search) -> Result<SearchResult, Reply<'static>> {
        match self.start(Job::Search(search)).await? {
            JobResult::SearchResult(found @ (SearchResult::Names { .. } | SearchResult::Messages { .. })) => Ok(found),
            other => Err(job_failure_reply(other)),
        }
    }
}

/// Builds the reply for a job that a background thread has refused.
fn job_failure_reply(done: JobResult) -> Reply<'static> {
    let too_many = |code, what: &str| Reply::retry(code, format!("too many {what}; try again in a moment"));
    match done {
        JobResult::SearchResult(SearchResult::Refused(refusal)) => refusal.into(),
        JobResult::SearchResult(SearchResult::Busy) => too_many(RetryCode::Busy, "searches are waiting"),
        JobResult::SlowDown => too_many(RetryCode::SlowDown, "wrong passwords for this account from your address"),
        JobResult::Busy => too_many(RetryCode::Busy, "passwords are waiting to be checked"),
        other => unexpected_answer(&other),
    }
}

/// Gives a reply the text of `refusal`, if it has the same code.
pub(super) fn explain(reply: Reply<'static>, refusal: Refusal) -> Reply<'static> {
    if matches!(&reply, Reply::Err { code, .. } if *code == refusal.code.into()) { refusal.into() } else { reply }
}

/// Builds the `UNKNOWN` reply for an answer of the wrong type, which only a bug in this process can cause. That reply is true in any case.
pub(super) fn unexpected_answer(done: &dyn std::fmt::Debug) -> Reply<'static> {
    debug_assert!(false, "{done:?} is no answer to what was asked");
    unknown()
}

pub(super) fn written<'a>(lines: impl Iterator<Item = DataLine<'a>>) -> BytesMut {
    let mut written = BytesMut::new();
    for line in lines {
        line.write(&mut written);
    }
    written
}
