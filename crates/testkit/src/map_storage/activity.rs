//! Keeps in memory the activity records of accounts, such as the last login.

use std::collections::BTreeMap;

use chat::{AccountId, ActivityRecord, ActivityStorage};

use super::{MapResult, MapStorage};

/// The activity records of all accounts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Activity(BTreeMap<(AccountId, ActivityRecord), u64>);

impl Activity {
    fn get(&self, account: AccountId, what: ActivityRecord) -> Option<u64> {
        self.0.get(&(account, what)).copied()
    }

    fn set(&mut self, account: AccountId, what: ActivityRecord, value: Option<u64>) {
        match value {
            Some(value) => self.0.insert((account, what), value),
            None => self.0.remove(&(account, what)),
        };
    }

    pub(super) fn forget(&mut self, gone: AccountId) {
        self.0.retain(|(of, _), _| *of != gone);
    }

    fn with(&self, what: ActivityRecord) -> impl Iterator<Item = AccountId> {
        self.0.keys().filter(move |(_, one)| *one == what).map(|(account, _)| *account)
    }
}

impl ActivityStorage for MapStorage {
    fn activity_record(&self, account: AccountId, what: ActivityRecord) -> MapResult<Option<u64>> {
        Ok(self.activity.get(account, what))
    }

    fn set_activity_record(&mut self, account: AccountId, what: ActivityRecord, value: Option<u64>) -> MapResult<()> {
        self.activity.set(account, what, value);
        Ok(())
    }

    fn accounts_with_activity(&self, what: ActivityRecord) -> MapResult<Vec<AccountId>> {
        Ok(self.activity.with(what).collect())
    }
}
