//! Stores in SQLite the records from which the retention decides when a message expires.

use chat::{AccountId, AgreedTime, Delivery, IdRange, MessageId, Millis, RetentionStorage};

use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::{DATES, DELIVERIES, PROTECTED_RANGES};

impl RetentionStorage for StateStore {
    fn insert_delivery(&mut self, delivery: &Delivery) -> Result<(), StorageError> {
        let Delivery { at, n, time, account, range } = delivery;
        DELIVERIES.put(self.writer(), [*at, *n, time.0, account.0, range.from.0, range.to.0], [])
    }

    fn oldest_delivery(&self) -> Result<Option<Delivery>, StorageError> {
        let read = |[at, n, time, account, first, last]: [u64; 6], []: [&str; 0]| {
            let range = IdRange::new(MessageId(first), MessageId(last));
            Delivery { at, n, time: Millis(time), account: AccountId(account), range }
        };
        Ok(DELIVERIES.all(&self.conn, "ORDER BY at, n LIMIT 1", [], read)?.pop())
    }

    fn remove_delivery(&mut self, at: u64, n: u64) -> Result<(), StorageError> {
        db::execute(self.writer(), "DELETE FROM deliveries WHERE at = ?1 AND n = ?2", [Num(at), Num(n)])
    }

    fn dates(&self) -> Result<Vec<AgreedTime>, StorageError> {
        DATES.all(&self.conn, "ORDER BY upto", [], |[upto, time], []| AgreedTime { time: Millis(time), upto })
    }

    fn set_dates(&mut self, dates: &[AgreedTime]) -> Result<(), StorageError> {
        db::execute(self.writer(), "DELETE FROM dates", [])?;
        dates.iter().try_for_each(|date| DATES.put(&self.conn, [date.upto, date.time.0], []))
    }

    fn protected_ranges(&self) -> Result<Vec<IdRange>, StorageError> {
        let read = |[first, last]: [u64; 2], []: [&str; 0]| IdRange::new(MessageId(first), MessageId(last));
        PROTECTED_RANGES.all(&self.conn, "ORDER BY first", [], read)
    }

    fn insert_protected_ranges(&mut self, ranges: &[IdRange]) -> Result<(), StorageError> {
        ranges.iter().try_for_each(|range| PROTECTED_RANGES.put(self.writer(), [range.from.0, range.to.0], []))
    }
}
