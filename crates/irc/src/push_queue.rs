//! The pushes of one connection that wait for the dialog, within a limit in bytes.
//!
//! Usually a full queue takes nothing more, and the replica waits. But a reply comes after all earlier pushes, so the queue must take any
//! number of them while the dialog waits for one. Then it keeps only the ids of further messages, and the dialog fetches these from the
//! history in their turn. Events are kept a little longer. After that they are dropped, as a replica does for a slow reader.

use std::collections::{BTreeMap, VecDeque};

use chat::MessageId;
use plainsong_client::{ChatEvent, Message};

/// The size in bytes from which the queue accepts pushes only while a reply is awaited.
const BYTES_HIGH: usize = 6 * 1024;
/// The size in bytes from which the queue keeps only the ids of further messages.
const MESSAGE_BYTES_MAX: usize = 16 * 1024;
/// The size in bytes from which the queue drops further events.
const EVENT_BYTES_MAX: usize = 24 * 1024;
/// The memory of a push without its text, or of one chat in [`SkippedMessages`].
const PUSH_BYTES: usize = 160;

/// The chat name with which a `history` request lists all direct messages of the account.
pub(crate) const DIRECT: &str = "";

/// A range of consecutive messages of one chat, given by its first and last id.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct MessageSpan {
    pub(crate) first: MessageId,
    pub(crate) last: MessageId,
    /// The number of messages that were added to the range. The history may have gained others between `first` and
    /// `last` since.
    pub(crate) count: usize,
}

impl MessageSpan {
    pub(crate) fn add(&mut self, id: MessageId) {
        self.first = if self.count == 0 { id } else { self.first.min(id) };
        self.last = self.last.max(id);
        self.count += 1;
    }
}

/// Messages that the replica pushed while the queue was full. Only their ids were kept, so they are fetched from the
/// history later.
#[derive(Debug, Default)]
pub(crate) struct SkippedMessages {
    /// The skipped messages by room. All direct messages are under [`DIRECT`].
    pub(crate) chats: BTreeMap<String, MessageSpan>,
    /// The greatest id among the skipped messages.
    pub(crate) newest: MessageId,
    /// The sequence number of the last skipped direct message, if any, among all messages that the client library has
    /// delivered.
    pub(crate) last_direct: Option<u64>,
}

/// One entry of a [`PushQueue`].
#[derive(Debug)]
pub(crate) enum QueuedPush {
    /// A message, and its sequence number among all messages that the client library has delivered.
    Message(Message, u64),
    Event(ChatEvent),
    Skipped(SkippedMessages),
}

impl QueuedPush {
    fn bytes(&self) -> usize {
        match self {
            Self::Message(message, _) => PUSH_BYTES + message.text.len(),
            Self::Event(event) => PUSH_BYTES + event.value.len(),
            Self::Skipped(skipped) => PUSH_BYTES * skipped.chats.len(),
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct PushQueue {
    pushes: VecDeque<QueuedPush>,
    bytes: usize,
    /// The number of messages that the client library has delivered so far.
    pub(crate) messages: u64,
    /// The id up to which messages count as history for the client. They are not shown, so their texts are not kept.
    pub(crate) history_to: MessageId,
    /// Whether events were lost: in this queue, at the replica, or with a connection.
    pub(crate) has_lost_events: bool,
    /// Whether the client library has reconnected, so that another replica may be serving the connection.
    pub(crate) has_reconnected: bool,
}

impl PushQueue {
    pub(crate) fn len(&self) -> usize {
        self.pushes.len()
    }

    /// Returns whether the dialog has pushes, lost events or a reconnection to handle.
    pub(crate) fn has_pending(&self) -> bool {
        !self.pushes.is_empty() || self.has_lost_events || self.has_reconnected
    }

    pub(crate) fn has_room(&self) -> bool {
        self.bytes < BYTES_HIGH
    }

    #[cfg(test)]
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn add_message(&mut self, mut message: Message) {
        self.messages += 1;
        let is_room = message.to.starts_with('#');
        if message.id <= self.history_to {
            // The library fetches the next page of old direct messages only when these are acknowledged.
            if !is_room {
                message.text = String::new();
                self.push_back(QueuedPush::Message(message, self.messages));
            }
            return;
        }
        if self.bytes < MESSAGE_BYTES_MAX {
            self.push_back(QueuedPush::Message(message, self.messages));
            return;
        }
        if !matches!(self.pushes.back(), Some(QueuedPush::Skipped(_))) {
            self.push_back(QueuedPush::Skipped(SkippedMessages::default()));
        }
        let Some(QueuedPush::Skipped(skipped)) = self.pushes.back_mut() else { unreachable!("it was just added") };
        let span = skipped.chats.entry(if is_room { message.to } else { DIRECT.to_owned() }).or_default();
        span.add(message.id);
        if span.count == 1 {
            self.bytes += PUSH_BYTES;
        }
        skipped.newest = skipped.newest.max(message.id);
        if !is_room {
            skipped.last_direct = Some(self.messages);
        }
    }

    pub(crate) fn add_event(&mut self, event: ChatEvent) {
        // These describe the message that follows. If that is skipped, the history repeats them. Typing can be dropped.
        if self.bytes >= MESSAGE_BYTES_MAX
            && matches!(
                event.what.as_str(),
                "replied" | "broadcast" | "mentioned" | "oncall_mention" | "file" | "typing"
            )
        {
            return;
        }
        if self.bytes < EVENT_BYTES_MAX {
            self.push_back(QueuedPush::Event(event));
        } else {
            self.has_lost_events = true;
        }
    }

    fn push_back(&mut self, push: QueuedPush) {
        self.bytes += push.bytes();
        self.pushes.push_back(push);
    }

    /// Puts a push that could not be shown back at the front of the queue.
    pub(crate) fn put_back(&mut self, push: QueuedPush) {
        self.bytes += push.bytes();
        self.pushes.push_front(push);
    }

    pub(crate) fn pop(&mut self) -> Option<QueuedPush> {
        let push = self.pushes.pop_front()?;
        self.bytes -= push.bytes();
        if self.pushes.is_empty() {
            self.pushes = VecDeque::new();
        }
        Some(push)
    }
}
