//! The storage of Web Push subscriptions and the cluster's push key.

use super::StorageBase;
use crate::types::{AccountId, PushKey, Subscription, SubscriptionId, TicketHash};

/// Selects Web Push subscriptions for [`SubscriptionStorage::subscriptions`].
#[derive(Clone, Copy, Debug)]
pub enum Subscribed<'a> {
    /// The subscription with this id.
    Id(SubscriptionId),
    /// All subscriptions of this account.
    Account(AccountId),
    /// The subscription of this account's login whose token has this hash.
    Login(AccountId, TicketHash),
    /// The subscriptions of this account whose tickets do not exist any more.
    Orphans(AccountId),
    /// The subscription with this endpoint URL.
    Endpoint(&'a str),
    /// The subscriptions after this id, up to the given number.
    After(SubscriptionId, usize),
}

/// Stores Web Push subscriptions and the cluster's push key.
pub trait SubscriptionStorage: StorageBase {
    /// Returns the Web Push subscriptions that `which` selects, in ascending order. There are none before log format 7.
    fn subscriptions(&self, which: Subscribed<'_>) -> Result<Vec<Subscription>, Self::Error>;

    /// Stores or updates a subscription, or removes it if `exists` is false. The caller ensures that no other one has its endpoint.
    /// Subscriptions are deleted with their account.
    fn set_subscription(&mut self, subscription: &Subscription, exists: bool) -> Result<(), Self::Error>;

    /// Returns the cluster's key for Web Push, or `None` if it has none yet.
    fn push_key(&self) -> Result<Option<PushKey>, Self::Error>;

    /// Stores the cluster's key for Web Push.
    fn set_push_key(&mut self, key: &PushKey) -> Result<(), Self::Error>;
}
