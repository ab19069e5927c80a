//! A push that the replica hands to the sending thread, and the ways in which it can end.

use std::ops::RangeInclusive;
use std::time::Duration;

use chat::{AccountId, Command, Message, MessageId, Name, PushKey, ShownPushes, Subscription, SubscriptionId};

pub use crate::replica::notifications::schedule::Subscriber;

/// Returns the range of keys that covers all subscriptions of `account`.
pub(super) fn of_account(account: AccountId) -> RangeInclusive<Subscriber> {
    (account, SubscriptionId(0))..=(account, SubscriptionId(u64::MAX))
}

/// A Web Push notification, with everything that the request to the push service needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutgoingPush {
    /// The subscription that gets the push.
    pub subscription: Subscription,
    /// The cluster's key, which signs the request to the push service.
    pub key: PushKey,
    /// The room or the other person. A test notification has the name of the account itself, which no other push has.
    pub chat: Name,
    /// The content of the notification.
    pub content: PushContent,
}

impl OutgoingPush {
    /// Returns its subscription.
    pub fn subscriber(&self) -> Subscriber {
        (self.subscription.account, self.subscription.id)
    }

    /// Returns the message whose text it shows.
    pub fn shown(&self) -> Option<MessageId> {
        if let PushContent::Message(message, _) = &self.content { Some(message.id) } else { None }
    }

    /// Returns the entry that must be in the log before it is sent, if it shows a text.
    pub fn entry(&self) -> Option<Command> {
        let pushes = vec![(self.subscription.id, self.shown()?)];
        Some(Command::ShownPushes(ShownPushes { is_shown: true, pushes }))
    }
}

/// The content of a Web Push notification.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PushContent {
    /// An unread message.
    Message(Message, UnreadCounts),
    /// Replaces the notification of a message that was taken back.
    TakenBack {
        /// The id of the message that was taken back.
        id: MessageId,
        /// The sender of the message that was taken back.
        from: Name,
        /// The counts of messages that are still unread.
        unread: UnreadCounts,
    },
    /// The notification that `push|test` asks for.
    Test {
        /// Whether `contact|test|push` has asked, so that a tap acknowledges it.
        is_page: bool,
    },
}

/// The counts of those unread messages that an account should be notified of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreadCounts {
    /// The number of unread messages that warrant a notification, in the chat that this notification is about.
    pub count: u64,
    /// The number of unread messages that warrant a notification, in all chats.
    pub badge: u64,
    /// The chats that have unread messages which warrant a notification.
    pub chats: Vec<Name>,
}

/// The result of a request to a push service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushEnd {
    /// The push service has accepted the push.
    Done,
    /// The push service reports that the subscription does not exist any more.
    Gone,
    /// The push service will never take this push.
    Refused,
    /// The request has failed, but may succeed later. Holds the time to wait, if the push service has named one.
    Failed(Option<Duration>),
}
