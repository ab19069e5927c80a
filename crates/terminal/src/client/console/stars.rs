//! `/star`, which sets or removes the star of a chat, and lists the starred ones.

use std::time::Instant;

use chat::{DataLine, OkLine};
use plainsong_client::Reply;

use super::slash_commands::typed_chat;
use super::{Console, PendingRequest};
use crate::client::render::refusal;

const USAGE: &str =
    "/star stars the open chat, /star #ROOM or /star NAME another one, and off after that removes the star";

impl Console {
    /// Carries out `/star`. If it names no chat and none is open, it only lists the stars.
    pub(super) fn change_star(&mut self, rest: &str, now: Instant) {
        let mut words = Vec::from_iter(rest.split_whitespace());
        let off = if words.pop_if(|word| word.eq_ignore_ascii_case("off")).is_some() { "|off" } else { "" };
        let request = match (&words[..], &self.to) {
            ([], None) if off.is_empty() => "star".to_owned(),
            ([], Some(open)) => format!("star|{open}{off}"),
            ([typed], _) => match typed_chat(typed) {
                Ok(chat) => format!("star|{chat}{off}"),
                Err(bad) => return self.print_notice(&bad.to_string()),
            },
            _ => return self.print_notice(&format!("usage: {USAGE}")),
        };
        self.submit_as(request, PendingRequest::Star, now);
    }

    pub(super) fn on_star_reply(&mut self, reply: &Reply, now: Instant) {
        let notice = match reply.final_line.ok_line() {
            Some(OkLine::Star) => return self.submit_as("star".to_owned(), PendingRequest::Star, now),
            Some(OkLine::Stars { count: 0 }) => format!("no chat is starred; {USAGE}"),
            Some(_) => {
                let chats = reply.data_lines().filter_map(|line| match line {
                    DataLine::Star { chat } => Some(match self.chats.unread(chat).0 {
                        0 => chat.to_owned(),
                        unread => format!("{chat} ({unread} unread)"),
                    }),
                    _ => None,
                });
                format!("starred: {}", Vec::from_iter(chats).join(", "))
            }
            None => format!("error: {}", refusal(&reply.final_line)),
        };
        self.print_notice(&notice);
    }
}
