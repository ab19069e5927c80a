//! The `ack` request, which takes one command if it marks few messages as delivered, and several otherwise.
//!
//! Each replica applies a command in one piece, which takes 0.5 s for a million messages. So an `ack` of more than [`ACK_MESSAGES_MAX`]
//! runs alone, as a barrier. The state says how far the next step goes, a command marks up to there, and so on. The last command is the
//! `ack` itself, with its key. So `ok` means the same as for a short one, and a repeat under the same key continues where the first attempt
//! ended.

use chat::{Answer, Key, MessageId, Outcome, Principal, Reply, RetryCode, reads};

use super::unacked::ACK_MESSAGES_MAX;
use crate::session::barrier::{AckInProgress, Step};
use crate::session::core::SessionCore;
use crate::session::messages::{RetryLater, SessionOp, SessionResponse, unknown};

impl SessionCore {
    /// Starts an `ack` of the messages up to `id`. Returns `false` if it must wait until earlier requests are answered.
    pub(crate) fn begin_ack(&mut self, key: Option<Key>, cost: usize, principal: Principal, id: MessageId) -> bool {
        let is_long = self.mailbox.unacked.exceeds_one_command();
        if is_long && !self.replies.is_empty() {
            self.next_line_is_blocked = true;
            return false;
        }
        let acking = AckInProgress { principal, shown: self.mailbox.shown, id, is_begun: false };
        let command = acking.command(key.as_ref(), id);
        self.mailbox.switch_to_manual_ack();
        if !is_long {
            self.write(key.as_ref(), cost, command);
            return true;
        }
        let has_key = key.is_some();
        self.open_barrier(key, cost, false);
        if has_key {
            // If the key names another request, or was answered before, nothing is marked.
            self.predict_next(command, Step::Ack(acking));
        } else {
            self.continue_ack(acking);
        }
        true
    }

    fn continue_ack(&mut self, acking: AckInProgress) {
        let AckInProgress { principal, shown, id, .. } = &acking;
        let query = reads::FindAckStep { account: principal.id, shown: *shown, to: *id, limit: ACK_MESSAGES_MAX };
        self.ask_next(SessionOp::ReadLocal(query.into()), Step::Ack(acking));
    }

    pub(crate) fn ack_answered(&mut self, mut acking: AckInProgress, result: Result<SessionResponse, RetryLater>) {
        // Each step has the whole time of a request.
        self.barrier().arrived = self.now;
        match result {
            Ok(SessionResponse::Answer(Answer::Predict(None)) | SessionResponse::Outcome(Outcome::Acked(_))) => {
                self.continue_ack(acking)
            }
            Ok(SessionResponse::Answer(Answer::FindAckStep(Some(to)))) => {
                acking.is_begun = true;
                self.ask_next(SessionOp::Write(acking.command(None, to)), Step::Ack(acking));
            }
            Ok(SessionResponse::Answer(Answer::FindAckStep(None))) => {
                if let Some(barrier) = self.barrier.take() {
                    let key = barrier.key.as_ref();
                    self.write(key, barrier.cost, acking.command(key, acking.id));
                }
            }
            Ok(SessionResponse::Answer(Answer::Predict(Some(outcome))) | SessionResponse::Outcome(outcome)) => {
                let command = acking.command(None, acking.id);
                self.finish(&outcome.reply(&command).unwrap_or(unknown()));
            }
            Ok(done) => self.on_unexpected_answer(&Step::Ack(acking), &done),
            Err(_) if acking.is_begun => {
                let text = "only some of the messages are acknowledged; send the ack again";
                self.finish(&Reply::retry(RetryCode::Unknown, text));
            }
            Err(later) => self.finish(&later.into()),
        }
    }
}
