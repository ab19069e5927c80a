//! Keeps in memory idempotency keys, each with the outcome of its request.

use std::collections::BTreeMap;

use chat::{AccountId, IdempotencyRecord, Key, KeyStorage, OPERATOR};

use super::{MapResult, MapStorage};

/// The idempotency keys of one account, with their stored outcomes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Keys {
    by_key: BTreeMap<Key, (u64, IdempotencyRecord)>,
    /// The keys by the index of their log entries, oldest first.
    by_age: BTreeMap<u64, Key>,
}

impl KeyStorage for MapStorage {
    fn key(&self, account: AccountId, key: &Key) -> MapResult<Option<IdempotencyRecord>> {
        let keys = match account {
            OPERATOR => Some(&self.operator_keys),
            _ => self.mailboxes.get(&account).map(|mailbox| &mailbox.keys),
        };
        Ok(keys.and_then(|keys| keys.by_key.get(key)).map(|(_, record)| record.clone()))
    }

    fn insert_key(
        &mut self,
        account: AccountId,
        key: &Key,
        at: u64,
        record: &IdempotencyRecord,
        keep: usize,
    ) -> MapResult<()> {
        let keys = if account == OPERATOR { &mut self.operator_keys } else { &mut self.mailbox_mut(account).keys };
        assert!(keys.by_key.insert(key.clone(), (at, record.clone())).is_none(), "the key is new");
        keys.by_age.insert(at, key.clone());
        while keys.by_age.len() > keep {
            if let Some((_, oldest)) = keys.by_age.pop_first() {
                keys.by_key.remove(&oldest);
            }
        }
        Ok(())
    }
}
