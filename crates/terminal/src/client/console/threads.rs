//! `/thread`, which prints a message together with all replies below it, and `/follow` and `/unfollow`.

use std::time::Instant;

use chat::MessageId;
use chat::limits::THREAD_PAGE_MAX;

use super::Console;
use super::message_actions::split_back_reference;

const USAGE: &str =
    "usage: /thread for the newest message, /thread ^3 for the third newest, or /thread ID; /history shows ids";

impl Console {
    /// Carries out `/follow` or `/unfollow`.
    pub(super) fn change_following(&mut self, command: &str, rest: &str, now: Instant) {
        match self.find_message(rest) {
            Some(id) => self.submit(format!("{}|{id}", &command[1..]), now),
            None => self.print_notice(&USAGE.replace("/thread", command)),
        }
    }

    /// Returns the message that an id or `^N` means, or else the newest one of the open chat.
    pub(super) fn find_message(&self, message: &str) -> Option<MessageId> {
        match split_back_reference(message) {
            (back, "") => {
                self.to.as_deref().and_then(|chat| self.recent.nth(chat, back, |_| true)).map(|shown| shown.id)
            }
            (_, id) => id.parse().ok().map(MessageId),
        }
    }

    /// Carries out `/thread`. A second id continues a long thread after that message.
    pub(super) fn show_thread(&mut self, rest: &str, now: Instant) {
        let (message, after) = rest.split_once(' ').unwrap_or((rest, "0"));
        match (self.find_message(message), after.trim().parse::<u64>()) {
            (Some(id), Ok(after)) => self.submit(format!("thread|{id}|>{after}|{THREAD_PAGE_MAX}"), now),
            _ => self.print_notice(USAGE),
        }
    }
}
