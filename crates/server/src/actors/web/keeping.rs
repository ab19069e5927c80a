//! A monitor's last resort: this replica checks the sender against its own state, and keeps the alert.
//!
//! That state may be outdated, so nothing that it says is passed on. The sender gets the refusal with which the cluster has failed.

use std::time::Duration;

use chat::{RetryCode, split_field};
use tokio::time::{Instant, timeout};

use super::session_pipe::SessionPipe;
use crate::http::posts::reply::{PostReply, RefusalCode, RefusedPost, Success};

/// The time for one request to the session. It is long, because nothing else can save the alert.
const ASK_MAX: Duration = Duration::from_secs(30);
/// A refusal that takes this long comes from a queue, such as that of a replica which has just been thawed, and the request is repeated.
const QUEUED_MIN: Duration = Duration::from_secs(1);
const KEPT: &str = "no replica can store this now, but this one keeps it, and pages for an alert; send it again";

/// The login of a monitor at this replica alone.
pub(super) struct KeepingSession {
    pipe: SessionPipe,
    /// What the sender is told.
    refusal: RefusedPost,
}

/// Returns whether a refusal says that no replica could serve. A throttle is no reason to keep anything.
pub(super) fn is_outage(refused: &RefusedPost) -> bool {
    matches!(refused.code, RefusalCode::Retry(code) if code != Some(RetryCode::SlowDown))
}

fn is_kept(refused: &RefusedPost) -> bool {
    refused.code == RefusalCode::Retry(Some(RetryCode::Unknown))
}

fn is_repeated(refused: &RefusedPost, waited: Duration) -> bool {
    is_outage(refused) && !is_kept(refused) && waited >= QUEUED_MIN
}

impl KeepingSession {
    /// Logs in at a session that keeps alerts, after the cluster has failed with `refusal`. Returns it with the reply to its login, or else
    /// that refusal.
    pub(super) async fn open(
        pipe: SessionPipe,
        login: &str,
        refusal: RefusedPost,
    ) -> Result<(Self, Success), RefusedPost> {
        let mut session = Self { pipe, refusal };
        match session.ask(login).await {
            Some(Ok(entered)) => Ok((session, entered)),
            Some(Err(_)) | None => Err(session.refusal),
        }
    }

    /// Has a request kept, if it is an alert or a recovery. Returns what its sender is told.
    pub(super) async fn keep(&mut self, line: &str) -> RefusedPost {
        if self.ask(line).await.and_then(Result::err).as_ref().is_some_and(is_kept)
            && let Some((code, _)) = self.refusal.line.strip_prefix("retry|").and_then(split_field)
        {
            self.refusal.line = format!("retry|{code}|{KEPT}");
        }
        self.refusal.clone()
    }

    async fn ask(&mut self, line: &str) -> Option<PostReply> {
        let asking = async {
            loop {
                let began = Instant::now();
                match self.pipe.ask(line).await {
                    Some(Err(refused)) if is_repeated(&refused, began.elapsed()) => {}
                    reply => return reply,
                }
            }
        };
        timeout(ASK_MAX, asking).await.ok().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_request_that_has_failed_in_a_queue_is_repeated() {
        for (code, waited, expected) in [
            (RetryCode::Busy, QUEUED_MIN, true),
            (RetryCode::NoQuorum, Duration::ZERO, false),
            (RetryCode::SlowDown, QUEUED_MIN, false),
            (RetryCode::Unknown, QUEUED_MIN, false),
        ] {
            assert_eq!(is_repeated(&RefusedPost::retry(code, "why"), waited), expected, "{code:?}");
        }
    }
}
