//! The subscriptions to Web Push, and the cluster's key.

use std::collections::BTreeMap;

use crate::{AccountId, PushKey, Subscribed, Subscription, SubscriptionId};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Subscriptions {
    all: BTreeMap<SubscriptionId, Subscription>,
    pub(super) key: Option<PushKey>,
}

impl Subscriptions {
    pub(super) fn get(&self, which: Subscribed<'_>, has_ticket: impl Fn(&Subscription) -> bool) -> Vec<Subscription> {
        let is_wanted = |one: &&Subscription| match which {
            Subscribed::Id(id) => one.id == id,
            Subscribed::Account(account) => one.account == account,
            Subscribed::Login(account, ticket) => (one.account, one.ticket) == (account, ticket),
            Subscribed::Orphans(account) => one.account == account && !has_ticket(one),
            Subscribed::Endpoint(url) => one.device.url() == url,
            Subscribed::After(id, _) => one.id > id,
        };
        let limit = if let Subscribed::After(_, limit) = which { limit } else { usize::MAX };
        self.all.values().filter(is_wanted).take(limit).cloned().collect()
    }

    pub(super) fn set(&mut self, subscription: &Subscription, exists: bool) {
        self.all.remove(&subscription.id);
        self.all.extend(exists.then(|| (subscription.id, subscription.clone())));
    }

    pub(super) fn forget(&mut self, gone: AccountId) {
        self.all.retain(|_, one| one.account != gone);
    }
}
