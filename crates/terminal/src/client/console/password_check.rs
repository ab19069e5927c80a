//! Handles input that is typed while a password is being checked.
//!
//! Such input may be the password itself, typed before the prompt for it appeared, so it is used as the answer if that prompt follows.
//! Otherwise, commands and requests run after the check, provided that it succeeded. Any other text stays hidden in the input line, and is
//! not sent unless the user presses Enter again.

use std::time::Instant;

use super::{Console, OpenPrompt, PendingRequest};
use crate::client::commands::{resolve_alias, starts_with_request};
use crate::client::editor::TypedLine;

impl OpenPrompt {
    pub(super) fn takes_password(&self) -> bool {
        match self {
            OpenPrompt::Password { .. } | OpenPrompt::NewPassword { .. } | OpenPrompt::Again { .. } => true,
            OpenPrompt::PageTarget(_)
            | OpenPrompt::PageHere { .. }
            | OpenPrompt::SendAnyway { .. }
            | OpenPrompt::Reach(_)
            | OpenPrompt::Confirm { .. }
            | OpenPrompt::ReplaceTopic => false,
        }
    }
}

impl Console {
    /// Whether a request with a password, or a login, has no reply yet.
    pub(super) fn is_checking_password(&self) -> bool {
        self.question.is_none() && self.pending_requests.iter().any(|(what, _)| what.takes_password())
    }

    /// Returns whether the line is a command, or a protocol request while no chat is open. Any other line may be a password.
    pub(super) fn is_command(&self, line: &str) -> bool {
        let is_command = !self.is_raw && line.starts_with('/') && !line.starts_with("//");
        is_command || self.to.is_none() && starts_with_request(line)
    }

    /// Returns whether the input line is hidden because it was begun during a password check, and may be a password.
    pub(super) fn is_input_hidden(&self) -> bool {
        let text = self.editor.text();
        self.was_begun_during_check && (text.contains('\n') || !self.is_command(text))
    }

    /// Handles a line that was entered while a password was being checked.
    pub(super) fn on_line_during_check(&mut self, line: &TypedLine, now: Instant) {
        let word = line.text.split(' ').next().unwrap_or_default().to_lowercase();
        match resolve_alias(&word) {
            // These commands do not need a logged-in account.
            "/quit" | "quit" if self.entered.is_empty() && !line.is_pasted => {
                self.leave(now);
                return;
            }
            "/help" | "/status" if !self.is_raw && !line.is_pasted => {
                self.run_command(&line.text, now);
                return;
            }
            _ => {}
        }
        self.are_pasted |= self.to.is_some() && (line.is_pasted || line.text.contains('\n'));
        self.entered.extend(line.text.lines().map(str::to_owned));
        self.has_waited = true;
        if !self.outages.has_no_reported_outage() {
            self.print_notice("waiting for the password check to finish; press Ctrl-D to exit");
        }
    }

    /// Handles the end of a password check, and sends or restores the lines that were entered during it. `is_done` says
    /// whether the check succeeded.
    pub(super) fn on_password_checked(&mut self, is_done: bool, now: Instant) {
        if is_done || self.question.is_some() {
            self.run_queued_lines(now);
        } else {
            self.restore_queued_lines();
        }
        if self.is_input_hidden() && self.question.is_none() && !self.is_checking_password() {
            self.print_notice(
                "what you typed during the password check is hidden and was not sent: Enter shows it, Ctrl-C discards it",
            );
        }
    }

    /// Prompts for the password of the account `name`. A line that the user began to type during the preceding password
    /// check is taken as the beginning of the password.
    pub(super) fn ask_password(&mut self, name: String) {
        let is_begun = self.was_begun_during_check && self.entered.is_empty() && !self.is_command(self.editor.text());
        if self.question.is_none() && !is_begun {
            self.interrupted_line = self.editor.take();
        }
        self.question = Some(OpenPrompt::Password { name });
    }

    /// Puts the lines that were entered during a password check back into the input line, ahead of any unfinished text.
    pub(super) fn restore_queued_lines(&mut self) {
        if self.entered.is_empty() {
            return;
        }
        let mut lines: Vec<String> = self.entered.drain(..).collect();
        let unfinished = self.editor.take().text;
        if !unfinished.is_empty() {
            lines.push(unfinished);
        }
        self.editor.put(TypedLine { text: lines.join("\n"), is_pasted: std::mem::take(&mut self.are_pasted) });
        self.was_begun_during_check = true;
        self.has_waited = false;
    }
}

impl PendingRequest {
    fn takes_password(&self) -> bool {
        matches!(self, PendingRequest::Login { .. } | PendingRequest::Password)
    }
}
