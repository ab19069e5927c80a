//! The subscriptions to Web Push, and the cluster's key. Before their step, there are no tables, and so none.

use chat::{
    AccountId, Device, MessageId, PushKey, SUBSCRIPTIONS as SINCE, Storage as _, Subscribed, Subscription,
    SubscriptionId, TicketHash,
};

use super::StateStore;
use super::tables::rows::{PUSH_KEY, SUBSCRIPTIONS, damaged};
use crate::storage::error::StorageError;
use crate::storage::number::Num;

fn subscription([id, account, pushed]: [u64; 3], [ticket, p256dh, auth, url]: [&str; 4]) -> Option<Subscription> {
    let (ticket, device) = (TicketHash::parse(ticket)?, Device::new(p256dh, auth, url).ok()?);
    Some(Subscription {
        id: SubscriptionId(id),
        account: AccountId(account),
        ticket,
        device,
        pushed: MessageId(pushed),
    })
}

impl StateStore {
    pub(super) fn subscriptions_of(&self, which: Subscribed<'_>) -> Result<Vec<Subscription>, StorageError> {
        if self.steps() < SINCE {
            return Ok(Vec::new());
        }
        let (table, conn) = (SUBSCRIPTIONS, &self.conn);
        let found = match which {
            Subscribed::Id(id) => table.all(conn, "WHERE id = ?1", [Num::bound(id.0)], subscription),
            Subscribed::Account(id) => {
                table.all(conn, "WHERE account = ?1 ORDER BY id", [Num::bound(id.0)], subscription)
            }
            Subscribed::Login(id, ticket) => table.all(
                conn,
                "WHERE account = ?1 AND ticket = ?2",
                (Num::bound(id.0), ticket.to_string()),
                subscription,
            ),
            Subscribed::Orphans(id) => {
                let which =
                    "WHERE account = ?1 AND ticket NOT IN (SELECT hash FROM tickets WHERE account = ?1) ORDER BY id";
                table.all(conn, which, [Num::bound(id.0)], subscription)
            }
            Subscribed::Endpoint(url) => table.all(conn, "WHERE endpoint = ?1", [url], subscription),
            Subscribed::After(id, limit) => table.all(
                conn,
                "WHERE id > ?1 ORDER BY id LIMIT ?2",
                [id.0, limit as u64].map(Num::bound),
                subscription,
            ),
        };
        found?.into_iter().collect::<Option<_>>().ok_or_else(|| damaged("a subscription cannot be read"))
    }

    pub(super) fn put_subscription(&self, subscription: &Subscription, exists: bool) -> Result<(), StorageError> {
        self.assert_open();
        let Subscription { id, account, ticket, device, pushed } = subscription;
        if exists {
            let texts = [&ticket.to_string(), device.p256dh(), device.auth(), device.url()];
            return SUBSCRIPTIONS.put(&self.conn, [id.0, account.0, pushed.0], texts);
        }
        self.conn.prepare_cached("DELETE FROM subscriptions WHERE id = ?1")?.execute([Num(id.0)])?;
        Ok(())
    }

    pub(super) fn forget_subscriptions(&self, gone: AccountId) -> Result<(), StorageError> {
        self.subscriptions_of(Subscribed::Account(gone))?.iter().try_for_each(|one| self.put_subscription(one, false))
    }

    pub(super) fn stored_push_key(&self) -> Result<Option<PushKey>, StorageError> {
        if self.steps() < SINCE {
            return Ok(None);
        }
        let found = PUSH_KEY.all(&self.conn, "", [], |_, [key]| PushKey::parse(key))?.pop();
        found.map(|key| key.ok_or_else(|| damaged("the key for Web Push cannot be read"))).transpose()
    }

    pub(super) fn put_push_key(&self, key: &PushKey) -> Result<(), StorageError> {
        self.assert_open();
        PUSH_KEY.put(&self.conn, [0], [key.as_str()])
    }
}
