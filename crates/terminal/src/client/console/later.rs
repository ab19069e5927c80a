//! `/later`, which saves messages and lists the saved ones, and `/remind`, which saves a note to oneself.

use std::time::Instant;

use chat::{DataLine, MessageId, OkLine};
use plainsong_client::{Message, Reply};
use plainsong_server::text::one_line;

use super::originals::AfterOriginal;
use super::{Console, PendingRequest};
use crate::client::quiet_hours::pause_value;
use crate::client::render::{LOG_IN_FIRST, counted, refusal};

/// How many of the last saved messages the list quotes. Each takes a request.
const QUOTED_MAX: usize = 20;

const LATER_USAGE: &str = "/later ^1 saves the newest message, and /later ID another one. Add a time such as 2h, tomorrow or \
                           2027-01-04T09:00 for a reminder, or done to remove it";
const REMIND_USAGE: &str = "usage: /remind 2h TEXT, /remind tomorrow TEXT or /remind 2027-01-04T09:00 TEXT";

/// A request of `/later` or `/remind` that is waiting for its reply.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum LaterStep {
    List,
    /// The note of a `/remind`, which is then saved with this time.
    Note {
        text: String,
        due: String,
    },
    /// A change, and the notice that confirms it.
    Change(String),
}

impl Console {
    /// Carries out `/later`. A time without a message is for the newest one of the open chat.
    pub(super) fn run_later_command(&mut self, rest: &str, now: Instant) {
        if rest.is_empty() {
            return self.submit_as("later".to_owned(), PendingRequest::Later(LaterStep::List), now);
        }
        let (first, others) = rest.split_once(' ').unwrap_or((rest, ""));
        let names_message = first.trim_start_matches('^').parse::<u64>().is_ok();
        let (message, when) = if names_message { (first, others.trim()) } else { ("", rest) };
        let due = if when.is_empty() || when == "done" { Some(when.to_owned()) } else { self.due_time(when) };
        match self.find_message(message).zip(due) {
            Some((id, due)) => self.save(id, &due, now),
            None => self.print_notice(&format!("usage: {LATER_USAGE}")),
        }
    }

    /// Carries out `/remind`.
    pub(super) fn remind(&mut self, rest: &str, now: Instant) {
        let Some(me) = self.account.clone() else { return self.print_notice(LOG_IN_FIRST) };
        let Some((due, text)) = rest.split_once(' ').and_then(|(when, text)| Some((self.due_time(when)?, text))) else {
            return self.print_notice(REMIND_USAGE);
        };
        let text = one_line(text.trim_start());
        self.submit_as(format!("send|{me}|{text}"), PendingRequest::Later(LaterStep::Note { text, due }), now);
    }

    /// Converts a typed duration or local time for the protocol.
    fn due_time(&self, typed: &str) -> Option<String> {
        pause_value(typed, &self.formatter.local_time(self.wall_clock)).ok().filter(|due| !due.is_empty())
    }

    /// `due` is the last field of the request, which may be empty.
    fn save(&mut self, id: MessageId, due: &str, now: Instant) {
        let what = self.recent.quote_of(id).unwrap_or_else(|| format!("message {id}"));
        let notice = match due {
            "" => format!("saved for later: {what}"),
            "done" => format!("done: {what}"),
            _ => format!("saved for later, with a reminder whose time /later shows: {what}"),
        };
        let request = format!("later|{id}|{due}").trim_end_matches('|').to_owned();
        self.submit_as(request, PendingRequest::Later(LaterStep::Change(notice)), now);
    }

    pub(super) fn on_later_reply(&mut self, step: LaterStep, reply: &Reply, now: Instant) {
        match (step, reply.final_line.ok_line()) {
            (LaterStep::List, Some(_)) => self.list_saved(reply, now),
            (LaterStep::Note { text, due }, Some(OkLine::Sent { to, id, time, .. })) => {
                self.remember_message(&Message { id, from: to.to_owned(), to: to.to_owned(), time, text });
                self.save(id, &due, now);
            }
            (LaterStep::Change(notice), Some(_)) => self.print_notice(&notice),
            _ => self.print_notice(&format!("error: {}", refusal(&reply.final_line))),
        }
    }

    fn list_saved(&mut self, reply: &Reply, now: Instant) {
        let count = reply.data.len();
        if count == 0 {
            return self.print_notice(&format!("nothing is saved; {LATER_USAGE}"));
        }
        self.print_notice(&format!("{}; /later ID done removes one", counted(count as u64, "saved message")));
        for (at, line) in reply.data_lines().enumerate() {
            let DataLine::Saved { id, chat, due } = line else { continue };
            let reminder =
                due.map(|due| format!(", reminder {}", self.formatter.day_and_time(due))).unwrap_or_default();
            let item = format!("  {id} in {chat}{reminder}");
            if count - at > QUOTED_MAX {
                self.print_notice(&item);
            } else {
                self.request_original(chat, id, AfterOriginal::Quote(format!("{item} > ")), now);
            }
        }
    }
}
