//! `/activity`, which lists the mentions and the replies in followed threads.

use std::time::Instant;

use chat::limits::{ACTIVITY_ITEMS_MAX, SEEN_IDS_MAX};
use chat::{DataLine, MessageId, OkLine};
use plainsong_client::Reply;
use plainsong_command::escape::escape_for_terminal;
use plainsong_server::text::LINE_SEPARATOR;

use super::{Console, PendingRequest};
use crate::client::render::{INDENT, refusal};

/// The number of items that `/activity` lists.
const PAGE: usize = 20;
const _: () = assert!(PAGE <= SEEN_IDS_MAX);

#[derive(Debug, PartialEq, Eq)]
pub(super) enum ActivityPurpose {
    /// `/activity` was typed.
    List,
    /// This room has more unread messages than opening it has shown, and is about to be marked as read.
    Skipped(String),
}

/// An item with the lines that show it.
struct ListedItem<'a> {
    id: MessageId,
    chat: &'a str,
    is_mention: bool,
    is_new: bool,
    heading: String,
    text: &'a str,
}

impl Console {
    /// Carries out `/activity`. An id continues the list before that message.
    pub(super) fn list_activity(&mut self, before: &str, now: Instant) {
        if !before.is_empty() && before.parse::<u64>().is_err() {
            return self.print_notice("usage: /activity, or /activity ID for the items before that message");
        }
        self.submit_as(format!("activity|{before}|{PAGE}"), PendingRequest::Activity(ActivityPurpose::List), now);
    }

    /// Shows the new items of a room that are older than its first shown message, because the next `read` counts them as seen.
    pub(super) fn list_skipped_items(&mut self, room: &str, before: MessageId, now: Instant) {
        let purpose = PendingRequest::Activity(ActivityPurpose::Skipped(room.to_owned()));
        self.submit_as(format!("activity|{before}|{ACTIVITY_ITEMS_MAX}|new"), purpose, now);
    }

    pub(super) fn on_activity_reply(&mut self, purpose: &ActivityPurpose, reply: &Reply, now: Instant) {
        let mut items = self.read_items(reply);
        if let ActivityPurpose::Skipped(room) = purpose {
            items.retain(|item| item.chat == room);
            if !items.is_empty() {
                self.print_notice("for you, among the earlier unread messages:");
            }
            return self.print_items(&items);
        }
        let Some(OkLine::Activity { next, .. }) = reply.final_line.ok_line() else {
            return self.print_notice(&format!("error: {}", refusal(&reply.final_line)));
        };
        self.print_items(&items);
        self.print_notice(&match next {
            Some(next) => format!("/thread ID shows an item in its thread, and /activity {next} lists older ones"),
            None if items.is_empty() => "no mentions, and no replies in threads that you follow".to_owned(),
            None => "/thread ID shows an item in its thread".to_owned(),
        });
        // A text that is cut off has not been seen.
        let seen = items.iter().filter(|item| item.is_new && !item.text.ends_with(" …"));
        let ids = Vec::from_iter(seen.map(|item| item.id.to_string()));
        if !ids.is_empty() {
            self.submit_as(format!("seen|{}", ids.join(",")), PendingRequest::Mark, now);
        }
    }

    fn read_items<'a>(&self, reply: &'a Reply) -> Vec<ListedItem<'a>> {
        let mut items: Vec<ListedItem<'_>> = Vec::new();
        for line in reply.data_lines() {
            match (line, items.last_mut()) {
                (DataLine::Activity { id, chat, is_mention, is_new }, _) => {
                    items.push(ListedItem { id, chat, is_mention, is_new, heading: String::new(), text: "" });
                }
                (DataLine::ActivityMessage { from, time, text, .. }, Some(item)) => {
                    let verb = if item.is_mention { "mentioned you" } else { "replied" };
                    let place = if item.chat == from { "a direct message" } else { item.chat };
                    item.heading = format!("{} {from} {verb} in {place}", self.formatter.day_and_time(time));
                    item.text = text;
                }
                (DataLine::ActivityRoot { text, .. }, Some(item)) => item.heading += &format!(", under \"{text}\""),
                _ => {}
            }
        }
        items
    }

    /// Prints the newest item last.
    fn print_items(&mut self, items: &[ListedItem<'_>]) {
        for ListedItem { id, is_new, heading, text, .. } in items.iter().rev() {
            let state = if *is_new { "new: " } else { "" };
            for line in [format!("{state}{heading} ({id})"), format!("{INDENT}{text}")] {
                self.screen.print(&escape_for_terminal(&line.replace(LINE_SEPARATOR, " / ")));
            }
        }
    }
}
