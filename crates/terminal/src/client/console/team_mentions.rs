//! Asks before a message reaches many people through the rooms that it mentions, and tells its writer who was on call.
//!
//! Only the replica can count those people. While it does, and while the question is open, later messages wait, so they keep their order.

use std::collections::VecDeque;
use std::time::Instant;

use chat::limits::{TEAM_REACH_MAX, TEAM_REACH_UNASKED_MAX};
use chat::{DataLine, Mentions, MessageId};
use plainsong_client::Reply;
use plainsong_server::text::LINE_SEPARATOR;

use super::files::PendingTransfer;
use super::{Console, OpenPrompt, PendingRequest};
use crate::client::editor::TypedLine;
use crate::client::rooms::is_room;

/// A message that the user has entered.
#[derive(Debug)]
pub(super) struct Outgoing {
    pub to: String,
    pub text: String,
    pub form: OutgoingForm,
}

#[derive(Debug)]
pub(super) enum OutgoingForm {
    /// A `send` or a `reply`, as a line of the protocol.
    Request(String),
    /// The text is the caption of this file.
    File(PendingTransfer),
}

#[derive(Debug, Default)]
pub(super) struct HeldMessages {
    /// The first one waits for its count or for the user's answer.
    queue: VecDeque<Outgoing>,
    /// A room that was too small for a question when it was opened, and has not grown since.
    pub small_room: Option<String>,
}

impl Console {
    pub(super) fn note_room_size(&mut self, room: &str, members: u64) {
        self.held.small_room = (members <= TEAM_REACH_UNASKED_MAX + 1).then(|| room.to_owned());
    }

    pub(super) fn send_outgoing(&mut self, message: Outgoing, now: Instant) {
        self.held.queue.push_back(message);
        if self.held.queue.len() == 1 {
            self.send_until_check(now);
        }
    }

    /// Sends the held messages, up to the first one whose people must be counted.
    fn send_until_check(&mut self, now: Instant) {
        while let Some(Outgoing { to, text, .. }) = self.held.queue.front() {
            let may_be_large = is_room(to) && self.held.small_room.as_ref() != Some(to);
            if may_be_large && Mentions::of(text).may_mean_team(|name| self.directory.is_active(name)) {
                return self.submit_as(format!("mentions|{to}|{text}"), PendingRequest::MentionReach, now);
            }
            self.send_first_held(now);
        }
    }

    fn send_first_held(&mut self, now: Instant) {
        let Some(Outgoing { to, text, form }) = self.held.queue.pop_front() else { return };
        match form {
            OutgoingForm::Request(request) => self.submit_as(request, PendingRequest::Message { to, text }, now),
            OutgoingForm::File(transfer) => self.request_transfer(transfer, now),
        }
    }

    /// Handles the count. If it is refused, the message is sent, and so gets its own refusal.
    pub(super) fn on_mention_reach(&mut self, reply: &Reply, now: Instant) {
        let reaches = |line| if let DataLine::Reaches { room, people } = line { Some((room, people)) } else { None };
        let (rooms, counts): (Vec<&str>, Vec<u64>) = reply.data_lines().filter_map(reaches).unzip();
        let people: u64 = counts.iter().sum();
        if people <= TEAM_REACH_UNASKED_MAX || self.held.queue.is_empty() {
            return self.answer_reach(true, now);
        }
        if self.question.is_some() {
            self.print_alert("another question is open");
            return self.answer_reach(false, now);
        }
        let limit = if people >= TEAM_REACH_MAX as u64 { ", which is the most for one message" } else { "" };
        self.interrupted_line = self.editor.take();
        self.question = Some(OpenPrompt::Reach(format!("Notify {people} people in {}{limit}?", rooms.join(", "))));
    }

    /// Sends the first held message or gives it back, and goes on with the others.
    pub(super) fn answer_reach(&mut self, sends: bool, now: Instant) {
        if sends {
            self.send_first_held(now);
        } else if let Some(Outgoing { to, text, .. }) = self.held.queue.pop_front() {
            self.editor.remember(TypedLine { text: text.replace(LINE_SEPARATOR, "\n"), is_pasted: true });
            self.print_notice(&format!("not sent to {to}. Press Up to get your text back"));
        }
        self.send_until_check(now);
    }

    /// Gives up the held messages, because the user quits or the account changes.
    pub(super) fn drop_held_messages(&mut self) {
        self.question.take_if(|question| matches!(question, OpenPrompt::Reach(_)));
        for (request, _) in self.pending_requests.iter_mut().filter(|(what, _)| *what == PendingRequest::MentionReach) {
            *request = PendingRequest::Mark;
        }
        for Outgoing { to, text, .. } in std::mem::take(&mut self.held).queue {
            self.print_notice(&format!("not sent to {to}: {}", text.replace(LINE_SEPARATOR, " / ")));
        }
    }

    /// Fetches a message that was just sent, if it may mention a person on call. Its connection gets no events about it otherwise.
    pub(super) fn look_up_on_call(&mut self, id: MessageId, mentions: &Mentions, now: Instant) {
        if mentions.may_mean_on_call() && self.quit_deadline.is_none() {
            self.submit_as(format!("thread|{id}|{}|1", id.next()), PendingRequest::OwnMessage(id), now);
        }
    }

    pub(super) fn print_on_call(&mut self, id: MessageId) {
        for note in self.recent.take_on_call(id) {
            self.print_notice(&format!("  {note}"));
        }
    }
}
