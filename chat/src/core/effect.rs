//! What the rules tell a replica about the changes that they have made.

use crate::grammar::Millis;
use crate::grammar::code::tokens;
use crate::types::pager::Timer;
use crate::types::{
    AccountId, ConversationEvent, DisplayName, Fact, FileHash, Message, MessageId, ReadMark, SubscriptionId, TicketId,
};

/// Something that a replica must do after it has applied a command, usually to notify connected clients. In every
/// variant, `at` is the index of the command's log entry.
#[expect(missing_docs, reason = "the comment of each variant names its fields")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Push the direct message to every connection of the recipient, and to the other connections of the sender. `facts` are its mentions,
    /// its file, and the message to which it replies.
    Push { to: AccountId, from: AccountId, message: Message, facts: Vec<Fact> },
    /// Push the message to every connection of every member of the room.
    MessagePosted { room: AccountId, from: AccountId, message: Message, facts: Vec<Fact> },
    /// The account was deleted by the log entry `at`, or an operator set another password: log out its connections.
    Gone { at: MessageId, account: AccountId },
    /// The account was suspended: close its connections.
    Suspended { at: MessageId, account: AccountId },
    /// These accounts were notified of messages while they were away, or have become active again; `activity_kind` says
    /// which.
    AccountActivity { at: MessageId, activity_kind: ActivityKind, accounts: Vec<AccountId> },
    /// The account has a new Web Push subscription. `all` lists all of its subscriptions, including the new one.
    Subscribed { at: MessageId, account: AccountId, all: Vec<SubscriptionId> },
    /// The entry has started an on-call timer in the room, so the leader must look at the room when that is due.
    PagingTimer { at: MessageId, room: AccountId, timer: Timer },
    /// The account's next direct message from `@pager` is due at this time, so the leader must then send it.
    PagerMessageDue { at: MessageId, account: AccountId, due: Millis },
    /// A `forget` entry with this time was applied, so each replica must rewrite its files without the removed content.
    Forget { at: MessageId, time: Millis },
    /// The cluster was restored or recovered at this time.
    Recovered { at: MessageId, time: Millis },
    /// An imported message has the file with this hash and length, so each replica must store it.
    FileImported { at: MessageId, hash: FileHash, bytes: u64 },
    /// The account has set another password: log out its connections, except the one that asked.
    PasswordChanged { at: MessageId, account: AccountId },
    /// A company login has replaced the password, so the other connections are logged out unless they have a ticket.
    PasswordRetired { at: MessageId, account: AccountId },
    /// The connection that asked has got this ticket.
    TicketCreated { at: MessageId, ticket: TicketId },
    /// The connection that asked has labelled this ticket as its own.
    TicketLabelled { at: MessageId, ticket: TicketId },
    /// The ticket was revoked: log out its connections, except the one that asked. `is_sign_out` says that somebody with the password has
    /// removed it from the account's devices.
    TicketRevoked { at: MessageId, account: AccountId, ticket: TicketId, is_sign_out: bool },
    /// The ticket with this label was revoked or evicted, so the connections that still have it are lingering.
    TicketRemoved { at: MessageId, account: AccountId, ticket: TicketId, label: Option<DisplayName> },
    /// The next message is the first between `reader` and a new account that has the name of an earlier partner: send `event` before it.
    NameReused { reader: AccountId, event: ConversationEvent },
    /// The account joined the room: notify all members, including this one.
    Joined { account: AccountId, event: ConversationEvent },
    /// The account left the room: notify all members, and this account.
    Left { account: AccountId, event: ConversationEvent },
    /// The room was deleted: notify all its members.
    Ended(ConversationEvent),
    /// Any other event in a room: notify all members.
    Event(ConversationEvent),
    /// Send `event` to the connections of this account.
    NotifyAccount { account: AccountId, event: ConversationEvent },
    /// The next message is a reply that concerns these followers without mentioning them: send them `event` before it.
    Followed { room: AccountId, accounts: Box<[AccountId]>, event: ConversationEvent },
    /// Notify the members of the room, except those in `except`.
    NotifyRoom { event: ConversationEvent, except: Vec<AccountId> },
    /// The account has read more of a chat: notify its other connections.
    Read { mark: ReadMark, event: ConversationEvent },
}

impl Effect {
    /// Returns the index of the log entry that caused this effect.
    #[inline]
    pub fn at(&self) -> MessageId {
        match self {
            Effect::Push { message, .. } | Effect::MessagePosted { message, .. } => message.id,
            Effect::Gone { at, .. }
            | Effect::PasswordChanged { at, .. }
            | Effect::PasswordRetired { at, .. }
            | Effect::TicketCreated { at, .. }
            | Effect::TicketLabelled { at, .. }
            | Effect::TicketRevoked { at, .. }
            | Effect::TicketRemoved { at, .. }
            | Effect::Suspended { at, .. }
            | Effect::Subscribed { at, .. }
            | Effect::PagingTimer { at, .. }
            | Effect::PagerMessageDue { at, .. }
            | Effect::Forget { at, .. }
            | Effect::Recovered { at, .. }
            | Effect::FileImported { at, .. }
            | Effect::AccountActivity { at, .. } => *at,
            Effect::Joined { event, .. }
            | Effect::Left { event, .. }
            | Effect::Ended(event)
            | Effect::Event(event)
            | Effect::NotifyAccount { event, .. }
            | Effect::NotifyRoom { event, .. }
            | Effect::Followed { event, .. }
            | Effect::NameReused { event, .. }
            | Effect::Read { event, .. } => event.at,
        }
    }
}

tokens! {
    /// A kind of account activity that a replica records. The log entry holds the kind, and a number for each account.
    ActivityKind {
        /// A login. The number is its time, in Unix milliseconds.
        Login = "login",
        /// The notification program was run for the account because it is away; see `reads/away.rs`. The number is the id of the newest
        /// message that the program was given.
        Called = "called",
        /// The account has read or written something since the notification program was run. The number is unused.
        Back = "back",
        /// A ticket is in use. The number is its id.
        TicketUsed = "used",
    }
}
