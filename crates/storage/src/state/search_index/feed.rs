//! The in-memory queue that passes new messages from the state to the search index.
//!
//! To read them from the file would cost twice as much as to index them, and they are there only after the next commit. The index may
//! be ahead of the file, because an applied entry is committed in the log: after a rollback or a crash, it has the same effect again.
//! The state never waits for the index. What the feed has dropped is read from the file.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

use chat::{AccountId, FileName, MessageId, Millis, Text};

/// The queue's size limit, measured by [`IndexableMessage::bytes`]. Beyond it, the oldest messages are dropped.
const BYTES_MAX: u64 = 4 << 20;
/// The number of queued messages at which the index's thread is woken before the next commit.
const MESSAGES_DUE: usize = 1_024;

/// The parts of a message that the search index needs.
#[derive(Debug)]
pub(crate) struct IndexableMessage {
    pub id: MessageId,
    pub time: Millis,
    pub text: Text,
    pub file: Option<FileName>,
    /// The sender, with the id of the first account that had its name. `to` is the same for the recipient, with `None` for a room.
    pub from: (AccountId, u64),
    pub to: (AccountId, Option<u64>),
}

impl IndexableMessage {
    /// Returns the approximate memory that the message takes, in bytes.
    pub fn bytes(&self) -> u64 {
        (self.text.as_str().len() + size_of::<Self>()) as u64
    }
}

/// A queue of consecutive messages of the state: all those after the id `after`, up to the newest one queued.
#[derive(Debug, Default)]
pub(super) struct FeedQueue {
    after: u64,
    messages: VecDeque<IndexableMessage>,
    bytes: u64,
}

impl FeedQueue {
    fn after(after: u64) -> Self {
        Self { after, ..Self::default() }
    }

    fn newest(&self) -> u64 {
        self.messages.back().map_or(self.after, |last| last.id.0)
    }

    fn push(&mut self, message: IndexableMessage) {
        // Older ones come again after a rollback.
        if message.id.0 > self.newest() {
            self.bytes += message.bytes();
            self.messages.push_back(message);
        }
        while self.bytes > BYTES_MAX {
            self.pop();
        }
    }

    fn pop(&mut self) -> Option<IndexableMessage> {
        let message = self.messages.pop_front()?;
        self.after = message.id.0;
        self.bytes -= message.bytes();
        Some(message)
    }

    /// Drops the messages up to `id`. The index must read them from the state's file instead.
    pub fn drop_upto(&mut self, id: u64) {
        while self.messages.front().is_some_and(|first| first.id.0 <= id) {
            self.pop();
        }
        self.after = self.after.max(id);
    }

    /// Removes and returns the messages after the id `after`, until they add up to `bytes`. Returns `None` if the queue has dropped some of
    /// them.
    pub fn take(&mut self, after: u64, bytes: u64) -> Option<Vec<IndexableMessage>> {
        self.drop_upto(after);
        let left = self.bytes.saturating_sub(bytes);
        (self.after == after).then(|| std::iter::from_fn(|| (self.bytes > left).then(|| self.pop())?).collect())
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct SharedQueue(Arc<Mutex<FeedQueue>>);

impl SharedQueue {
    pub fn lock(&self) -> MutexGuard<'_, FeedQueue> {
        self.0.lock().expect("no thread panics while it holds this: a panic aborts")
    }
}

/// The sending end of the queue through which the state passes new messages to the search index.
#[derive(Debug, Default)]
pub(crate) struct Feed {
    queue: SharedQueue,
    /// Messages of entries that may not be completely applied yet.
    pending: FeedQueue,
}

impl Feed {
    /// Resets the queue and returns the index's end of it. `newest` is the id of the state's current last message.
    pub(super) fn connect(&self, newest: u64) -> SharedQueue {
        *self.queue.lock() = FeedQueue::after(newest);
        self.queue.clone()
    }

    pub fn add(&mut self, message: impl FnOnce() -> IndexableMessage) {
        let has_index = Arc::strong_count(&self.queue.0) > 1;
        if has_index { self.pending.push(message()) } else { self.pending = FeedQueue::default() }
    }

    /// Adds a file name to the newest pending message, if that is the message `id`. A file always comes in the same log entry as its
    /// message.
    pub fn add_file(&mut self, id: MessageId, name: &FileName) {
        if let Some(message) = self.pending.messages.back_mut().filter(|message| message.id == id) {
            message.file = Some(name.clone());
        }
    }

    /// Moves the pending messages to the shared queue, unless it is locked. Call it between two entries. Returns `true` if the queue has
    /// just become long enough to wake the index's thread.
    pub fn publish(&mut self) -> bool {
        let Ok(mut queue) = self.queue.0.try_lock() else { return false };
        let before = queue.messages.len();
        // Some were dropped before they were handed over.
        if queue.newest() < self.pending.after {
            *queue = FeedQueue::after(self.pending.after);
        }
        while let Some(message) = self.pending.pop() {
            queue.push(message);
        }
        before < MESSAGES_DUE && queue.messages.len() >= MESSAGES_DUE
    }
}
