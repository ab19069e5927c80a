//! Limits the open attempts to push, so that a push service that hangs delays no other. Pure.

use std::collections::BTreeMap;
use std::sync::Arc;

use chat::AccountId;

use super::outgoing::{Subscriber, of_account};

/// The maximum number of concurrent attempts to send a Web Push notification.
pub const ATTEMPTS_MAX: usize = 48;
/// The maximum number of concurrent attempts at one push service's host.
pub(super) const HOST_ATTEMPTS_MAX: usize = 16;
/// The maximum number of concurrent attempts for one account.
pub(super) const ACCOUNT_ATTEMPTS_MAX: usize = 2;

/// The host and port of a push service.
pub(super) type PushHost = Arc<str>;

/// The attempts to push that are in progress. Each lasts from the query before the push until the push service answers.
#[derive(Debug, Default)]
pub(super) struct AttemptSlots(BTreeMap<Subscriber, PushHost>);

impl AttemptSlots {
    pub(super) fn insert(&mut self, subscriber: Subscriber, host: PushHost) {
        self.0.insert(subscriber, host);
    }

    pub(super) fn remove(&mut self, subscriber: Subscriber) {
        self.0.remove(&subscriber);
    }

    pub(super) fn contains(&self, subscriber: Subscriber) -> bool {
        self.0.contains_key(&subscriber)
    }

    pub(super) fn is_full(&self) -> bool {
        self.0.len() >= ATTEMPTS_MAX
    }

    /// Returns whether another attempt at `host` may begin. A host's share shrinks as the free slots run out. So slots are left for others
    /// even if many hosts hang, as they do when a service with many names is down.
    pub(super) fn has_room_for_host(&self, host: &PushHost) -> bool {
        let taken = self.0.values().filter(|other| *other == host).count();
        taken < HOST_ATTEMPTS_MAX && 2 * taken < ATTEMPTS_MAX - self.0.len()
    }

    /// Returns whether `account` may begin another attempt at `host`. If it `uses_other_hosts`, its second slot is reserved for those.
    pub(super) fn has_room_for_account(
        &self,
        account: AccountId,
        host: &PushHost,
        uses_other_hosts: impl FnOnce() -> bool,
    ) -> bool {
        let taken = || self.0.range(of_account(account)).map(|(_, host)| host);
        taken().count() < ACCOUNT_ATTEMPTS_MAX && !(taken().any(|other| other == host) && uses_other_hosts())
    }
}
