//! The storage of messages as they are sent, edited and erased.

use super::StorageBase;
use crate::grammar::Millis;
use crate::types::{AccountId, Message, MessageId, Text};

/// The sender and the recipient of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// The message's id.
    pub id: MessageId,
    /// The account that sent it.
    pub from: AccountId,
    /// The account or room that received it.
    pub to: AccountId,
}

/// A message with the ids of its parties, and the mailboxes that have it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageRecord {
    /// The message.
    pub message: Message,
    /// The account that sent it.
    pub from: AccountId,
    /// The account or room that received it.
    pub to: AccountId,
    /// The sender and the recipient, each if it exists and has the message in its mailbox.
    pub holders: [Option<AccountId>; 2],
}

impl MessageRecord {
    /// Returns whether the message is in the mailbox of this account or room.
    pub fn is_in(&self, mailbox: AccountId) -> bool {
        self.holders.contains(&Some(mailbox))
    }
}

/// Receives an id, with its message if there is one, and returns whether it wants the next.
pub type RecordVisitor<'a, E> = dyn FnMut(MessageId, Option<MessageRecord>) -> Result<bool, E> + 'a;

/// Stores messages as they are sent, edited and erased.
pub trait MessageStorage: StorageBase {
    /// Stores one message in the mailboxes of sender and recipient, and as undelivered for the recipient. A message to oneself is stored
    /// once. One to a room is only in the room's mailbox, and is never undelivered. `@pager`, which is no existing account, keeps no copy.
    fn insert_message(
        &mut self,
        id: MessageId,
        from: AccountId,
        to: AccountId,
        time: Millis,
        text: &Text,
    ) -> Result<(), Self::Error>;

    /// Returns the sender of a message, and the account or room that received it. `None` if the message is not stored.
    fn sender_and_recipient(&self, id: MessageId) -> Result<Option<(AccountId, AccountId)>, Self::Error>;

    /// Visits `ids` in their order, each with its message if any mailbox has that. This costs much less than a call for each.
    fn visit_records(&self, ids: &[MessageId], visit: &mut RecordVisitor<'_, Self::Error>) -> Result<(), Self::Error>;

    /// Returns the envelopes of the next messages after `after`, whichever mailboxes they are in, oldest first. It returns at most `limit`,
    /// and fewer if their texts are long, so only an empty result means that there are no more.
    ///
    /// The result may include messages that only deleted accounts and rooms had. Replicas differ in that, so no rule may use this.
    fn envelopes(&self, after: MessageId, limit: usize) -> Result<Vec<Envelope>, Self::Error>;

    /// Replaces the text of a message for each account or room that stores it. The caller has checked that the message exists. Requires
    /// format 2.
    fn set_text(&mut self, id: MessageId, text: &Text) -> Result<(), Self::Error>;

    /// Removes a message from the account's message history, and from its undelivered messages. The caller has checked that it is there.
    /// The other account keeps its copy.
    fn erase(&mut self, account: AccountId, id: MessageId) -> Result<(), Self::Error>;

    /// Removes messages from a room. The caller has checked that they are there; their ids ascend.
    fn erase_room_messages(&mut self, room: AccountId, ids: &[MessageId]) -> Result<(), Self::Error>;

    /// Returns up to `limit` messages that were edited since `changes_count` was `n`, for the search index. The result may include other
    /// messages.
    fn changed_after(&self, n: u64, limit: usize) -> Result<Vec<MessageId>, Self::Error>;

    /// Returns the number of changes to messages so far, as `changed_after` counts them.
    fn changes_count(&self) -> Result<u64, Self::Error>;

    /// Finds a clock regression: the last message before `id` whose time is earlier than its predecessor's, and not later than `time`. The
    /// newest [`CLOCK_REGRESSIONS_MAX`](crate::limits::CLOCK_REGRESSIONS_MAX) regressions are remembered, even if their messages were erased.
    fn last_clock_regression(&self, id: MessageId, time: Millis) -> Result<Option<MessageId>, Self::Error>;
}
