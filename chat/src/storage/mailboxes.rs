//! The storage of mailboxes, and of the read marks of direct chats. A *mailbox* is the message history of one account or room.

use super::StorageBase;
use crate::grammar::Millis;
use crate::types::{AccountId, Message, MessageId, Name};

/// Selects a page of a message history, relative to a position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum HistoryPage<P = MessageId> {
    /// Selects the newest messages before this position.
    Before(P),
    /// Selects the oldest messages after this position.
    After(P),
}

/// A position among the past messages of a chat, which a request gives as a message id or as a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum HistoryPosition {
    /// The position of a message, whether it still exists or not.
    Id(MessageId),
    /// A point in time.
    Time(Millis),
}

impl From<HistoryPage> for HistoryPage<HistoryPosition> {
    fn from(page: HistoryPage) -> Self {
        match page {
            HistoryPage::Before(id) => HistoryPage::Before(HistoryPosition::Id(id)),
            HistoryPage::After(id) => HistoryPage::After(HistoryPosition::Id(id)),
        }
    }
}

/// The answer of [`MailboxStorage::received`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Received {
    /// Messages to the account, oldest first.
    pub messages: Vec<Message>,
    /// The id up to which the mailbox was scanned; continue after it. `None` if it was scanned to its end.
    pub read_to: Option<MessageId>,
}

/// One of the messages that are stored for an account or a room, without its text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MailboxItem {
    /// The message's id.
    pub id: MessageId,
    /// Whether this account received the message; otherwise it sent it.
    pub received: bool,
    /// The other party, identified by the first account that had its name; see
    /// [`AccountStorage::first_account_named`](crate::AccountStorage::first_account_named).
    pub other: AccountId,
}

/// Stores the message history of each account and room, which is called its mailbox, and how far each direct chat has been read.
pub trait MailboxStorage: StorageBase {
    /// Returns up to `limit` ids from a page of the account's stored messages, in ascending order. `with` selects messages to and from
    /// accounts of that name, as the messages show it, whether the account exists or not. The account's own name selects its messages to
    /// itself. For a room, `with` must be `None`.
    fn history(
        &self,
        account: AccountId,
        with: Option<&Name>,
        page: HistoryPage,
        limit: usize,
    ) -> Result<Vec<MessageId>, Self::Error>;

    /// Visits the stored messages of an account or a room, the newest first, until `visit` returns `false`. `with` selects only those
    /// exchanged with this name, which is identified by the first account that had it. For a room, it must be `None`.
    fn entries(
        &self,
        mailbox: AccountId,
        with: Option<AccountId>,
        visit: &mut dyn FnMut(MailboxItem) -> bool,
    ) -> Result<(), Self::Error> {
        self.entries_before(mailbox, with, MessageId(u64::MAX), visit)
    }

    /// Like [`MailboxStorage::entries`], but visits only those with an id below `before`.
    fn entries_before(
        &self,
        mailbox: AccountId,
        with: Option<AccountId>,
        before: MessageId,
        visit: &mut dyn FnMut(MailboxItem) -> bool,
    ) -> Result<(), Self::Error>;

    /// Returns up to `limit` people with whom the account has exchanged messages, in ascending order of id. Each is
    /// identified by the first account that ever had that person's name.
    fn partners(&self, account: AccountId, limit: usize) -> Result<Vec<AccountId>, Self::Error>;

    /// Returns up to `limit` messages *to* the account with an id greater than `after`, delivered or not, oldest first. This is used to
    /// delete expired messages. It scans at most [`MAILBOX_SCAN_MAX`](crate::limits::MAILBOX_SCAN_MAX) messages, sent or received, so that
    /// the mailbox of an account that only sends is not searched as a whole.
    fn received(&self, account: AccountId, after: MessageId, limit: usize) -> Result<Received, Self::Error>;

    /// Returns the message `id` if it is among the stored messages of this account or room.
    fn message_in_mailbox(&self, account: AccountId, id: MessageId) -> Result<Option<Message>, Self::Error>;

    /// Returns the id up to which the account has read a direct chat, which is 0 at first. `with` identifies the chat: it is the first
    /// account that ever had the partner's name.
    fn read_up_to(&self, account: AccountId, with: AccountId) -> Result<MessageId, Self::Error>;

    /// Sets the id up to which an existing account has read a direct chat. `with` identifies the chat: it is the first account that ever
    /// had the partner's name.
    fn set_read(&mut self, account: AccountId, with: AccountId, up_to: MessageId) -> Result<(), Self::Error>;
}
