//! The `delete` request. It is an explicit state machine, because the connection may learn that its account is gone before it gets the
//! answer, and because an account in many rooms leaves them in several log entries.

use chat::{Command, NoteCode, OkLine, Outcome, Principal, Reply, RetryCode};

use super::barrier::{DeleteInProgress, Step};
use super::core::SessionCore;
use super::handlers::codes::ACCOUNT_CHANGED;
use super::messages::{RetryLater, SessionOp, SessionResponse, unknown};

impl SessionCore {
    pub(super) fn begin_delete(&mut self, principal: Principal) {
        self.delete(DeleteInProgress { principal, is_gone: false, is_begun: false });
    }

    fn delete(&mut self, deleting: DeleteInProgress) {
        let delete =
            Command::Delete { principal: deleting.principal.clone(), password_fingerprint: self.password_fingerprint };
        self.ask_next(SessionOp::Write(delete), Step::Delete(deleting));
    }

    pub(super) fn delete_answered(&mut self, deleting: DeleteInProgress, result: Result<SessionResponse, RetryLater>) {
        let reply = match result {
            Ok(SessionResponse::Outcome(Outcome::Deleted)) => {
                self.log_out_locally();
                self.finish(&Reply::Ok(OkLine::Delete { name: deleting.principal.name.as_str() }));
                return;
            }
            Ok(SessionResponse::Outcome(Outcome::Unfinished)) => {
                // Each step has the whole time of a request.
                self.barrier().arrived = self.now;
                self.delete(DeleteInProgress { is_begun: true, ..deleting });
                return;
            }
            Ok(SessionResponse::Outcome(Outcome::Refused(refusal))) => refusal.into(),
            Err(_) if deleting.is_begun => {
                Reply::retry(RetryCode::Unknown, "the account has left some of its rooms; delete it again")
            }
            Err(later) => later.into(),
            Ok(_) => unknown(),
        };
        self.finish(&reply);
        if deleting.is_gone {
            self.note(NoteCode::LoggedOut, ACCOUNT_CHANGED);
        }
    }
}
