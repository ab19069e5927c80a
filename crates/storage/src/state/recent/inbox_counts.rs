//! Counts of `inbox` rows in ranges of ids, remembered between queries.
//!
//! Why: each page of a `deliver` reports how many messages are left, and so needs the number of shown messages that are
//! still undelivered. A client that acknowledges nothing is shown more and more: with a million messages, each page
//! counted a million rows, which took 0.3 s.
//!
//! The counts stay correct because an account's new rows always come after all its existing ones ([`super::memtable`]), and because removed
//! rows are reported to this module.

use chat::{AccountId, IdRange};
use rusqlite::{Connection, params};

use crate::error::StorageError;
use crate::number::{Num, columns};

/// How many of the most recently used ranges are remembered. A connection asks for two.
const CACHED_COUNTS_MAX: usize = 64;
/// The smallest count that is remembered: recounting fewer rows takes a few microseconds. Tests have few rows.
const ROWS_MIN: u64 = if cfg!(test) { 1 } else { 128 };

/// Remembered counts of an account's `inbox` rows in ranges of ids, so that a repeated count reads only new rows.
#[derive(Debug, Default)]
pub(crate) struct InboxCountCache {
    known: Vec<InboxCount>,
    /// The total number of `inbox` rows that this cache has read from the database.
    #[cfg(test)]
    pub read: u64,
}

#[derive(Clone, Copy, Debug)]
struct InboxCount {
    account: AccountId,
    /// The first id of the range.
    from: u64,
    /// The id of the last row that was counted.
    to: u64,
    rows: u64,
}

impl InboxCountCache {
    /// Counts the account's undelivered messages in the `inbox` table within `range`, continuing from a remembered count if there is one.
    pub fn count(&mut self, conn: &Connection, account: AccountId, range: IdRange) -> Result<u64, StorageError> {
        let from = range.from.0;
        let end = range.to.0;
        let is_it = |tally: &InboxCount| tally.account == account && tally.from == from && tally.to <= end;
        let known = self.known.iter().position(is_it).map(|at| self.known.remove(at));
        let mut tally = known.unwrap_or(InboxCount { account, from, to: from.saturating_sub(1), rows: 0 });

        let sql = "SELECT count(*), coalesce(max(id), 0) FROM inbox WHERE account = ?1 AND id > ?2 AND id <= ?3";
        let beyond = params![Num(account.0), Num::bound(tally.to), Num::bound(end)];
        let [rows, last] = conn.prepare_cached(sql)?.query_row(beyond, columns)?;
        #[cfg(test)]
        {
            self.read += rows;
        }
        if rows > 0 {
            tally.to = last;
            tally.rows += rows;
        }
        if tally.rows >= ROWS_MIN {
            if self.known.len() >= CACHED_COUNTS_MAX {
                self.known.remove(0);
            }
            self.known.push(tally);
        }
        Ok(tally.rows)
    }

    /// Corrects the remembered counts after all of the account's `inbox` rows in `range` were deleted. `rows` is how many were deleted.
    pub fn left(&mut self, account: AccountId, range: IdRange, rows: u64) {
        self.known.retain_mut(|tally| {
            if tally.account != account || range.to.0 < tally.from || tally.to < range.from.0 {
                return true;
            }
            let is_inside = tally.from <= range.from.0 && range.to.0 <= tally.to;
            tally.rows = tally.rows.saturating_sub(rows);
            is_inside
        });
    }
}

#[cfg(test)]
mod tests {
    use chat::MessageId;

    use super::*;

    const ANN: AccountId = AccountId(1);

    fn up_to(id: u64) -> IdRange {
        IdRange::new(MessageId(1), MessageId(id))
    }

    fn inbox(ids: impl IntoIterator<Item = u64>) -> Connection {
        let conn = Connection::open_in_memory().expect("it opens");
        conn.execute("CREATE TABLE inbox (account INTEGER, id INTEGER)", []).expect("it is created");
        for id in ids {
            add(&conn, id);
        }
        conn
    }

    fn add(conn: &Connection, id: u64) {
        conn.execute("INSERT INTO inbox VALUES (1, ?1)", [Num(id)]).expect("it is inserted");
    }

    #[test]
    fn counted_rows_are_not_read_again() {
        let conn = inbox((1..=1000).map(|n| 2 * n));
        let mut inbox_counts = InboxCountCache::default();
        for page in 1..=20 {
            assert_eq!(inbox_counts.count(&conn, ANN, up_to(100 * page)).expect("it counts"), 50 * page);
        }
        assert_eq!(inbox_counts.count(&conn, ANN, up_to(u64::MAX)).expect("it counts"), 1000);
        assert_eq!(inbox_counts.read, 1000, "each row once");
    }

    #[test]
    fn counts_follow_inserted_and_removed_rows() {
        let conn = inbox([10, 20, 30, 40]);
        let mut inbox_counts = InboxCountCache::default();
        let mut count = |range| inbox_counts.count(&conn, ANN, range).expect("it counts");
        assert_eq!((count(up_to(99)), count(up_to(25))), (4, 2), "less than before is another question");
        add(&conn, 50);
        assert_eq!(count(up_to(99)), 5);
        for (range, rows, left) in [((20, 20), 1, 4), ((1, 10), 1, 3), ((60, 99), 0, 3), ((35, 99), 2, 1)] {
            let sql = "DELETE FROM inbox WHERE id BETWEEN ?1 AND ?2";
            assert_eq!(conn.execute(sql, [Num(range.0), Num(range.1)]).expect("they go"), rows);
            inbox_counts.left(ANN, IdRange::new(MessageId(range.0), MessageId(range.1)), rows as u64);
            assert_eq!(inbox_counts.count(&conn, ANN, up_to(99)).expect("it counts"), left, "without {range:?}");
        }
    }
}
