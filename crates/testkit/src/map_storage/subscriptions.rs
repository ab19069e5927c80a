//! Keeps in memory Web Push subscriptions and the cluster's push key.

use std::collections::BTreeMap;

use chat::{AccountId, PushKey, Subscribed, Subscription, SubscriptionId, SubscriptionStorage, TicketStorage as _};

use super::{MapResult, MapStorage};

/// All Web Push subscriptions, and the key with which the cluster signs its pushes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Subscriptions {
    all: BTreeMap<SubscriptionId, Subscription>,
    key: Option<PushKey>,
}

impl Subscriptions {
    fn get(&self, which: Subscribed<'_>, has_ticket: impl Fn(&Subscription) -> bool) -> Vec<Subscription> {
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

    fn set(&mut self, subscription: &Subscription, exists: bool) {
        self.all.remove(&subscription.id);
        if exists {
            self.all.insert(subscription.id, subscription.clone());
        }
    }

    pub(super) fn forget(&mut self, gone: AccountId) {
        self.all.retain(|_, one| one.account != gone);
    }
}

impl SubscriptionStorage for MapStorage {
    fn subscriptions(&self, which: Subscribed<'_>) -> MapResult<Vec<Subscription>> {
        Ok(self.subscriptions.get(which, |one| self.has_ticket(one.account, &one.ticket) == Ok(true)))
    }

    fn set_subscription(&mut self, subscription: &Subscription, exists: bool) -> MapResult<()> {
        self.subscriptions.set(subscription, exists);
        Ok(())
    }

    fn push_key(&self) -> MapResult<Option<PushKey>> {
        Ok(self.subscriptions.key.clone())
    }

    fn set_push_key(&mut self, key: &PushKey) -> MapResult<()> {
        self.subscriptions.key = Some(key.clone());
        Ok(())
    }
}
