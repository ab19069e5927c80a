//! Stores in SQLite idempotency keys, each with the outcome of its request.

use chat::{AccountId, IdempotencyRecord, Key, KeyStorage, Millis, OPERATOR};
use rusqlite::params;

use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::KEYS;

/// Deletes the `?2` oldest idempotency keys of account `?1`. The range condition lets SQLite search by age: with `at IN (…)` it would
/// read all keys of the account.
pub(in crate::state) const FORGET_KEYS: &str = "DELETE FROM keys WHERE account = ?1 AND at <=
    (SELECT at FROM keys WHERE account = ?1 ORDER BY at LIMIT 1 OFFSET ?2 - 1)";

impl KeyStorage for StateStore {
    fn key(&self, account: AccountId, key: &Key) -> Result<Option<IdempotencyRecord>, StorageError> {
        // Operators' keys belong to no account.
        if account != OPERATOR
            && self.accounts.borrow_mut().by_id(&self.conn, account)?.is_none_or(|living| living.row.keys == 0)
        {
            return Ok(None);
        }
        let record = |[.., time, request]: [u64; 4], [_, outcome]: [&str; 2]| IdempotencyRecord {
            request,
            outcome: outcome.to_owned(),
            time: Millis(time),
        };
        let which = "WHERE account = ?1 AND key = ?2";
        Ok(KEYS.all(&self.conn, which, params![Num(account.0), key.as_str()], record)?.pop())
    }

    fn insert_key(
        &mut self,
        account: AccountId,
        key: &Key,
        at: u64,
        record: &IdempotencyRecord,
        keep: usize,
    ) -> Result<(), StorageError> {
        self.assert_open();
        let IdempotencyRecord { request, outcome, time } = record;
        KEYS.put(&self.conn, [account.0, at, time.0, *request], [key.as_str(), outcome])?;
        if account == OPERATOR {
            return self.keep_newest("keys", account, keep);
        }
        let accounts = self.accounts.get_mut();
        let living = accounts.by_id(&self.conn, account)?.expect("the rules store keys only for existing accounts");
        let beyond = (living.row.keys + 1).saturating_sub(keep as u64);
        if beyond > 0 {
            db::execute(&self.conn, FORGET_KEYS, [Num(account.0), Num::bound(beyond)])?;
        }
        living.count(|row| row.keys = row.keys + 1 - beyond);
        Ok(())
    }
}
