//! Decides which failures of push services are logged. Any account can cause them, so they must not fill the log. Pure.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use hyper::StatusCode;

/// The same failure of a host is logged again after this time.
const LOGGED_FOR: Duration = Duration::from_secs(3600);
/// The maximum number of problems that are logged within `LOGGED_FOR`. A limit is needed because `*.name` allows any number of hosts.
const LOGGED_MAX: usize = 64;

/// A failed attempt to send a request to a push service, described for the log.
#[derive(Debug)]
pub(super) struct PushFailure {
    /// The HTTP status of the response, if there was one. Each status is logged separately, so that a logged timeout
    /// does not suppress a later refusal.
    pub status: Option<StatusCode>,
    /// The description for the log, worded to follow the host's name: "does not answer".
    pub text: String,
}

/// The failures that were logged recently, by host and status.
#[derive(Debug, Default)]
pub(super) struct FailureLog(BTreeMap<(String, Option<StatusCode>), LoggedFailure>);

#[derive(Debug)]
struct LoggedFailure {
    at: Instant,
    /// Whether the host's recovery from this problem has been logged.
    is_over: bool,
}

impl FailureLog {
    /// Records a failed request to the push service at `host`. Returns whether to log it, which is not the case if the
    /// same failure, or too many others, were logged recently.
    pub(super) fn on_failure(&mut self, host: &str, status: Option<StatusCode>, now: Instant) -> bool {
        self.0.retain(|_, logged| now < logged.at + LOGGED_FOR);
        let key = (host.to_owned(), status);
        let is_new = self.0.len() < LOGGED_MAX && !self.0.contains_key(&key);
        if is_new {
            self.0.insert(key, LoggedFailure { at: now, is_over: false });
        }
        is_new
    }

    /// Records a successful request to the push service at `host`. Returns `true` if this is the first success since a
    /// logged failure, so that the recovery should be logged.
    pub(super) fn on_success(&mut self, host: &str) -> bool {
        let mut has_recovered = false;
        for (_, logged) in self.0.iter_mut().filter(|((known, _), _)| known == host) {
            has_recovered |= !logged.is_over;
            logged.is_over = true;
        }
        has_recovered
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_failure_of_a_host_is_logged_once_an_hour_and_its_recovery_once() {
        let mut failures = FailureLog::default();
        let now = Instant::now();
        let refusal = Some(StatusCode::FORBIDDEN);
        assert!(!failures.on_success("a"));
        assert!(failures.on_failure("a", None, now) && failures.on_failure("b", None, now));
        assert!(failures.on_failure("a", refusal, now), "a timeout hides no refusal");
        assert!(!failures.on_failure("a", refusal, now + LOGGED_FOR / 2));
        assert!(failures.on_failure("a", refusal, now + LOGGED_FOR));
        assert!(failures.on_success("a"));
        assert!(!failures.on_failure("a", refusal, now + LOGGED_FOR), "one account must not fill the log");
        assert!(!failures.on_success("a"));
    }
}
