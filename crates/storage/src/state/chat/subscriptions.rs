//! Stores in SQLite Web Push subscriptions and the cluster's push key.

use chat::{
    AccountId, Device, Feature, MessageId, PushKey, StorageBase as _, Subscribed, Subscription, SubscriptionId,
    SubscriptionStorage, TicketHash,
};

use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::{PUSH_KEY, SUBSCRIPTIONS};
use crate::state::tables::rows::damaged;

const ORPHANS: &str = "account = ?1 AND ticket NOT IN (SELECT hash FROM tickets WHERE account = ?1)";

fn subscription([id, account, pushed]: [u64; 3], [ticket, p256dh, auth, url]: [&str; 4]) -> Option<Subscription> {
    let ticket = TicketHash::parse(ticket)?;
    let device = Device::new(p256dh, auth, url).ok()?;
    let id = SubscriptionId(id);
    let account = AccountId(account);
    let pushed = MessageId(pushed);
    Some(Subscription { id, account, ticket, device, pushed })
}

impl SubscriptionStorage for StateStore {
    fn subscriptions(&self, which: Subscribed<'_>) -> Result<Vec<Subscription>, StorageError> {
        if !self.has_feature(Feature::WebPush) {
            return Ok(Vec::new());
        }
        let (sql, id, text) = match which {
            Subscribed::Id(id) => ("id = ?1", id.0, String::new()),
            Subscribed::Account(id) => ("account = ?1", id.0, String::new()),
            Subscribed::Login(id, ticket) => ("account = ?1 AND ticket = ?2", id.0, ticket.to_string()),
            Subscribed::Orphans(id) => (ORPHANS, id.0, String::new()),
            Subscribed::Endpoint(url) => ("endpoint = ?2", 0, url.to_owned()),
            Subscribed::After(id, _) => ("id > ?1", id.0, String::new()),
        };
        let limit = Num::bound(if let Subscribed::After(_, limit) = which { limit as u64 } else { u64::MAX });
        let sql = format!("WHERE {sql} ORDER BY id LIMIT ?3");
        let found = SUBSCRIPTIONS.all(&self.conn, &sql, (Num::bound(id), text, limit), subscription)?;
        found.into_iter().collect::<Option<_>>().ok_or_else(|| damaged("a subscription cannot be read"))
    }

    fn set_subscription(&mut self, subscription: &Subscription, exists: bool) -> Result<(), StorageError> {
        let Subscription { id, account, ticket, device, pushed } = subscription;
        if exists {
            let texts = [&ticket.to_string(), device.keys()[0], device.keys()[1], device.url()];
            return SUBSCRIPTIONS.put(self.writer(), [id.0, account.0, pushed.0], texts);
        }
        db::execute(self.writer(), "DELETE FROM subscriptions WHERE id = ?1", [Num(id.0)])
    }

    fn push_key(&self) -> Result<Option<PushKey>, StorageError> {
        if !self.has_feature(Feature::WebPush) {
            return Ok(None);
        }
        let found = PUSH_KEY.all(&self.conn, "", [], |_, [key]| PushKey::parse(key))?.pop();
        found.map(|key| key.ok_or_else(|| damaged("the key for Web Push cannot be read"))).transpose()
    }

    fn set_push_key(&mut self, key: &PushKey) -> Result<(), StorageError> {
        PUSH_KEY.put(&self.conn, [0], [key.as_str()])
    }
}
