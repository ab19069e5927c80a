//! Collects the messages of one answer, within limits on their number, their bytes, and the facts that are read about them.

use bytes::Bytes;

use super::metadata::{MetadataLines, append_message_line};
use crate::limits::{QUERY_FACTS_MAX, QUERY_FIRST_MESSAGES, QUERY_PAGE_MESSAGES};
use crate::types::{IdRange, Message, MessageId};

/// A message formatted as the `msg|…` or `past|…` line that is sent to a client, with its LF, and the message's id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RenderedMessage {
    /// The message's id.
    pub id: MessageId,
    /// The line with its LF.
    pub line: Bytes,
    /// Whether the account received the message, rather than sent it. Only a received message can be marked as delivered.
    pub received: bool,
}

/// A batch that collects rendered messages until a limit is reached.
pub(crate) struct MessageBatch {
    pub(crate) messages: Vec<RenderedMessage>,
    pub(crate) messages_left: usize,
    bytes_taken: usize,
    facts_read: usize,
    /// The bytes that may still be added. It is 0 once the lines have reached the size limit, or too many facts were read for them.
    pub(crate) bytes_left: usize,
}

impl MessageBatch {
    /// Creates an empty batch for `limit` messages and about `bytes_max` bytes. However small `bytes_max` is, one message fits, so that the
    /// client makes progress.
    pub(crate) fn new(limit: usize, bytes_max: usize) -> Self {
        Self { messages: Vec::new(), messages_left: limit, bytes_taken: 0, facts_read: 0, bytes_left: bytes_max.max(1) }
    }

    pub(crate) fn is_open(&self) -> bool {
        self.messages_left > 0 && self.bytes_left > 0
    }

    /// Adds the messages in `range` page by page, oldest first, until the batch is full. `read` is called with the id after which to
    /// continue, and the number of messages to read.
    pub(crate) fn fill<E>(
        &mut self,
        range: IdRange,
        mut read: impl FnMut(MessageId, usize) -> Result<Vec<Message>, E>,
        about: impl Fn(&Message) -> Result<MetadataLines, E>,
    ) -> Result<(), E> {
        let mut after = range.from.previous();
        while self.is_open() {
            let page_size = self.messages_left.min(self.next_page());
            let page = read(after, page_size)?;
            let exhausted = page.len() < page_size;
            for message in page {
                if !range.contains(message.id) || self.bytes_left == 0 {
                    return Ok(());
                }
                after = message.id;
                self.take(&message, true, about(&message)?);
            }
            if exhausted {
                return Ok(());
            }
        }
        Ok(())
    }

    /// The number of messages to read next: as many as fit if they are as long as the previous ones. So long messages
    /// are not read in vain.
    pub(crate) fn next_page(&self) -> usize {
        match self.bytes_taken.checked_div(self.messages.len()) {
            None => QUERY_FIRST_MESSAGES,
            Some(usual) => (self.bytes_left / usual + 1).min(QUERY_PAGE_MESSAGES),
        }
    }

    /// Renders a message and adds it to the batch. `about` holds the `event` lines that precede its own line.
    pub(crate) fn take(&mut self, message: &Message, received: bool, about: MetadataLines) {
        let line = append_message_line(about.lines, message);
        self.messages_left -= 1;
        self.bytes_taken += line.len();
        self.facts_read += about.facts;
        self.bytes_left =
            if self.facts_read < QUERY_FACTS_MAX { self.bytes_left.saturating_sub(line.len()) } else { 0 };
        self.messages.push(RenderedMessage { id: message.id, line, received });
    }
}
