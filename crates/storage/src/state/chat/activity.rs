//! Stores in SQLite the activity records of accounts, such as the last login.

use chat::{AccountId, ActivityRecord, ActivityStorage, Feature, StorageBase as _};

use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::NOTICES;

/// Returns the value of `notices.kind` for a kind of activity record. The index `away` hard-codes the value 3.
fn kind(what: ActivityRecord) -> u64 {
    match what {
        ActivityRecord::Login => 1,
        ActivityRecord::Called => 2,
        ActivityRecord::Away => 3,
        ActivityRecord::ForgetIndex => 4,
        ActivityRecord::ForgetTime => 5,
        ActivityRecord::NewerThanAlias => 6,
        ActivityRecord::CreatedPrograms => 7,
        ActivityRecord::Bot => 8,
        ActivityRecord::PagerMessageDue => 9,
    }
}

impl ActivityStorage for StateStore {
    fn activity_record(&self, account: AccountId, what: ActivityRecord) -> Result<Option<u64>, StorageError> {
        if !self.has_feature(Feature::Activity) {
            return Ok(None);
        }
        let which = [Num::bound(account.0), Num(kind(what))];
        let found = NOTICES.all(&self.conn, "WHERE account = ?1 AND kind = ?2", which, |[.., value], []| value)?;
        Ok(found.first().copied())
    }

    fn set_activity_record(
        &mut self,
        account: AccountId,
        what: ActivityRecord,
        value: Option<u64>,
    ) -> Result<(), StorageError> {
        let conn = self.writer();
        let key = [account.0, kind(what)];
        match value {
            Some(value) => NOTICES.put(conn, [account.0, kind(what), value], []),
            None => db::execute(conn, "DELETE FROM notices WHERE account = ?1 AND kind = ?2", key.map(Num)),
        }
    }

    fn accounts_with_activity(&self, what: ActivityRecord) -> Result<Vec<AccountId>, StorageError> {
        if !self.has_feature(Feature::Activity) {
            return Ok(Vec::new());
        }
        let which = "WHERE kind = ?1 ORDER BY account";
        NOTICES.all(&self.conn, which, [Num(kind(what))], |[account, ..], []| AccountId(account))
    }
}
