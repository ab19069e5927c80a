//! Keeps in memory which replies concern an account, and what it has seen.

use std::collections::BTreeMap;

use chat::{AccountId, ActivityItemStorage, IdRange, ItemRecord, MessageId};

use super::{MapResult, MapStorage};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Items {
    pub records: BTreeMap<AccountId, BTreeMap<MessageId, ItemRecord>>,
    /// By room and account.
    pub seen_marks: BTreeMap<(AccountId, AccountId), MessageId>,
}

impl ActivityItemStorage for MapStorage {
    fn item_records(&self, account: AccountId, range: IdRange, limit: usize) -> MapResult<Vec<ItemRecord>> {
        let older = self.items.records.get(&account).into_iter().flat_map(|records| records.range(..=range.to).rev());
        Ok(older.map(|(_, record)| *record).take_while(|record| record.id >= range.from).take(limit).collect())
    }

    fn set_item_record(&mut self, account: AccountId, record: &ItemRecord) -> MapResult<()> {
        self.items.records.entry(account).or_default().insert(record.id, *record);
        Ok(())
    }

    fn trim_item_records(&mut self, account: AccountId, kept: usize, limit: usize) -> MapResult<()> {
        let Some(records) = self.items.records.get_mut(&account) else { return Ok(()) };
        for id in Vec::from_iter(records.keys().rev().skip(kept).take(limit).copied()) {
            records.remove(&id);
        }
        Ok(())
    }

    fn seen_mark(&self, room: AccountId, account: AccountId) -> MapResult<Option<MessageId>> {
        Ok(self.items.seen_marks.get(&(room, account)).copied())
    }

    fn set_seen_mark(&mut self, room: AccountId, account: AccountId, mark: Option<MessageId>) -> MapResult<()> {
        match mark {
            Some(mark) => self.items.seen_marks.insert((room, account), mark),
            None => self.items.seen_marks.remove(&(room, account)),
        };
        Ok(())
    }
}
