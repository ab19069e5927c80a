//! Takes pushes from the queue, and decides what the client sees of them.

use std::collections::VecDeque;

use chat::{DataLine, EventDetail, MessageEvent, MessageId, OkLine};
use plainsong_client::{ChatEvent, Message};

use super::render::record_metadata;
use super::{Dialog, ReplyResult, code};
use crate::caps::Caps;
use crate::push_queue::{DIRECT, QueuedPush, SkippedMessages};
use crate::writer::Author;

/// The maximum number of messages whose metadata is kept until they arrive. The client library fetches 100 at a time.
const METADATA_MAX: usize = 256;
/// The maximum number of direct chats whose newest message is remembered.
const PEOPLE_MAX: usize = 4096;
/// The maximum number of this client's own messages that are remembered until the pushes have passed them.
const OWN_IDS_MAX: usize = 1024;

impl Dialog {
    /// Sends the IRC client the pushed messages and events that arrived before the replica's last reply. They are not
    /// part of any labelled response.
    pub(super) async fn show_pushes(&mut self) {
        let answer = self.out.answer.take();
        let count = self.pushes_ahead;
        let has_reconnected = std::mem::take(&mut self.exchange.borrow_mut().pushes.has_reconnected);
        if has_reconnected {
            self.watches_typing = false;
            Box::pin(self.find_web_address()).await;
        }
        for _ in 0..count {
            self.until(|exchange| (exchange.may_continue() && !exchange.has_many_in_transit()).then_some(())).await;
            let push = self.exchange.borrow_mut().pushes.pop();
            match push {
                Some(QueuedPush::Message(message, number)) => self.pushed(&message, number).await,
                Some(QueuedPush::Event(event)) => Box::pin(self.on_chat_event(&event)).await,
                Some(QueuedPush::Skipped(mut skipped)) => {
                    if Box::pin(self.show_skipped(&mut skipped)).await.is_err() {
                        self.exchange.borrow_mut().pushes.put_back(QueuedPush::Skipped(skipped));
                        break;
                    }
                }
                None => break,
            }
        }
        self.is_stale |= std::mem::take(&mut self.exchange.borrow_mut().pushes.has_lost_events);
        self.out.answer = answer;
        self.pushes_ahead = 0;
    }

    pub(super) async fn find_web_address(&mut self) {
        let Ok(reply) = self.ask("status").await else { return };
        let Some(OkLine::Status { replica: this, .. }) = reply.final_line.ok_line() else { return };
        self.web = reply.data.iter().find_map(|line| match DataLine::parse(line) {
            Some(DataLine::Door { replica, kind: "web", address }) if replica == this => Some(address.to_owned()),
            _ => None,
        });
    }

    /// Returns the id up to which messages count as history: the IRC client gets them only by a replay or on request,
    /// and not as live messages.
    pub(super) fn history_to(&self) -> MessageId {
        self.exchange.borrow().pushes.history_to
    }

    /// Shows a pushed message if the client should see it, and schedules its acknowledgement. It is the `number`th from the client library.
    async fn pushed(&mut self, message: &Message, number: u64) {
        let metadata = self.metadata.remove(&message.id);
        let needs_ack = message.to == self.me;
        if message.id <= self.history_to() {
            if needs_ack {
                Box::pin(self.settle_undelivered(message.id, number)).await;
            }
            return;
        }
        if self.is_unknown_room(&message.to) {
            let _ = Box::pin(self.find_room(&message.to, false)).await;
        }
        let is_shown = self.is_for_client(message);
        if is_shown {
            // Metadata and mentions depend on the reader. Otherwise the first connection writes the line, and the others copy it.
            let is_shared = metadata.is_none() && !message.text.contains('@');
            if !(is_shared && self.copy_shared_line(message)) {
                let count = Box::pin(self.show(message, &metadata.unwrap_or_default())).await;
                if is_shared && count == 1 {
                    self.gateway_state.borrow_mut().keep_line(message, self.out.caps.tag_style(), self.out.last_line());
                }
            }
            self.mark_seen(if needs_ack { &message.from } else { &message.to }, message.id);
        }
        self.forget_own_ids(message.id);
        self.exchange.borrow_mut().add_ack_point(is_shown.then_some(message.id), needs_ack.then_some(number));
    }

    /// Returns whether `chat` is a room that the IRC client has not been shown as joined. Either the event about the
    /// join was lost, or the account has just left the room.
    pub(super) fn is_unknown_room(&self, chat: &str) -> bool {
        chat.starts_with('#') && !self.rooms.contains_key(chat)
    }

    /// Writes the line that another connection has already formatted for this message. Returns `false` if there is none.
    fn copy_shared_line(&mut self, message: &Message) -> bool {
        let gateway_state = self.gateway_state.borrow();
        let Some(line) = gateway_state.line(message, self.out.caps.tag_style()) else { return false };
        self.exchange.borrow_mut().write(line.as_bytes());
        true
    }

    /// Fetches and shows pushes that did not fit the queue. If the cluster does not answer, `skipped` keeps the rest.
    async fn show_skipped(&mut self, skipped: &mut SkippedMessages) -> ReplyResult<()> {
        while let Some((chat, mut span)) = skipped.chats.pop_first() {
            if span.first <= self.history_to() {
                span.first = MessageId(self.history_to().0 + 1);
                if chat == DIRECT {
                    self.leave_undelivered().await;
                }
            }
            let shown = async {
                if self.is_unknown_room(&chat) && !self.find_room(&chat, false).await? {
                    return Ok(());
                }
                let is_pushed = |dialog: &Self, message: &Message| {
                    dialog.is_for_client(message) && !dialog.own_ids.contains(&message.id)
                };
                self.show_span(&chat, &mut span, is_pushed).await
            };
            match shown.await {
                Err(last) if code(&last).is_none() => {
                    skipped.chats.insert(chat, span);
                    return Err(last);
                }
                // A refusal means that the account has left the room.
                _ if self.rooms.contains_key(&chat) => self.mark_seen(&chat, span.last),
                _ => {}
            }
        }
        self.forget_own_ids(skipped.newest);
        self.exchange.borrow_mut().add_ack_point(Some(skipped.newest), skipped.last_direct);
        Ok(())
    }

    /// Remembers the id of a message that this IRC client has sent. The replica does not push it back, but the history
    /// lists it among the pushed messages.
    pub(super) fn note_own_id(&mut self, id: MessageId) {
        if self.own_ids.len() == OWN_IDS_MAX {
            self.own_ids.pop_front();
        }
        self.own_ids.push_back(id);
    }

    fn forget_own_ids(&mut self, pushed_to: MessageId) {
        self.own_ids.drain(..self.own_ids.partition_point(|id| *id <= pushed_to));
        if self.own_ids.is_empty() {
            self.own_ids = VecDeque::new();
        }
    }

    /// Returns whether the IRC client can display a message that it has not asked for. It must have joined the
    /// message's room. For a direct message to another account, it must support echoes of its own messages.
    pub(super) fn is_for_client(&self, message: &Message) -> bool {
        if message.to.starts_with('#') {
            self.rooms.contains_key(&message.to)
        } else {
            message.to == self.me || self.has(Caps::OWN_LINES)
        }
    }

    pub(super) fn mark_seen(&mut self, chat: &str, id: MessageId) {
        match self.newest.get_mut(chat) {
            Some(newest) => *newest = id.max(*newest),
            None => {
                if self.newest.len() > self.rooms.len() + PEOPLE_MAX {
                    self.newest.retain(|chat, _| chat.starts_with('#'));
                }
                self.newest.insert(chat.to_owned(), id);
            }
        }
    }

    async fn on_chat_event(&mut self, event: &ChatEvent) {
        let ChatEvent { chat, time, what, by, value } = event;
        let author = Author::at(by, *time);
        let me = self.me.clone();
        match what.as_str() {
            "joined" if (if value.is_empty() { by } else { value }) == &me => {
                if !self.rooms.contains_key(chat) {
                    if !value.is_empty() && *by != me {
                        self.out.line(author, &["INVITE", &me, chat], None);
                    }
                    // After a failure, the rooms are compared.
                    let _ = Box::pin(self.find_room(chat, false)).await;
                }
            }
            "joined" => self.on_members_joined(chat, &[if value.is_empty() { by } else { value }], *time).await,
            "left" => self.on_member_left(chat, by, *time, None).await,
            "removed" => self.on_member_left(chat, value, *time, Some((by, by))).await,
            "ended" => self.on_member_left(chat, &me, *time, Some(("", &format!("{by} has deleted the room")))).await,
            "topic" => self.topic_changed(chat, author, value),
            "owner" => self.owner_changed(chat, author, value),
            "access" => self.access_changed(chat, author, value == "closed"),
            "topic_by" => self.topic_lock_changed(chat, author, value != "members"),
            "profile" => self.gateway_state.borrow_mut().display_names.forget(chat),
            "typing" => self.show_typing(event),
            // IRC has no pins.
            "pinned" | "unpinned" => {}
            "read" => self.read_moved(chat, MessageId(value.parse().unwrap_or(0))).await,
            "created" => self.send_new_account_notice(by, *time),
            "edited" | "reacted" | "unreacted" | "erased" => self.message_changed(event).await,
            _ if what == "oncall" || event.related_incident().is_some() => self.on_paging_event(event).await,
            _ => {
                record_metadata(&mut self.metadata, event);
                if self.metadata.len() > METADATA_MAX {
                    self.metadata.pop_first();
                }
            }
        }
    }

    async fn message_changed(&mut self, ChatEvent { chat, time, what, by, value }: &ChatEvent) {
        let is_room = chat.starts_with('#');
        let is_own = *by == self.me;
        let needs_own_lines = is_own && !(is_room && what == "edited");
        if is_room && !self.rooms.contains_key(chat) || needs_own_lines && !self.has(Caps::OWN_LINES) {
            return;
        }
        let author = Author::at(by, *time);
        // A client finds a direct chat by the source of a line that is addressed to it, so only the partner's lines can be.
        let target = if is_room || by != chat { chat.clone() } else { self.me.clone() };
        if what == "erased" && self.has(Caps::REDACTION) {
            for id in value.split(',').filter_map(|id| id.parse().ok()) {
                self.show_erasure(author, &target, MessageId(id)).await;
            }
        }
        let Some(MessageEvent { id, detail }) = MessageEvent::parse(what, value) else { return };
        match detail {
            EventDetail::Edited { text: Some(text) } => self.show_edit(author, &target, &id.to_string(), text).await,
            EventDetail::Reacted { reaction, .. } | EventDetail::Unreacted { reaction, .. } => {
                // A slow reader gets old reactions directly before their message.
                let newest = self.newest.get(chat).copied().unwrap_or_default().max(self.history_to());
                if id <= newest {
                    let tag = if what == "reacted" { "+draft/react" } else { "+draft/unreact" };
                    self.send_reaction(author, &target, &id.to_string(), tag, reaction);
                }
            }
            _ => {}
        }
    }
}
