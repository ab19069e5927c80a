//! Keeps SQLite's read lock from one small commit to the next.
//!
//! A commit takes and releases it with four system calls, which are 3 % of the cost of a lone message. SQLite keeps it as long
//! as a query has not ended. Then it cannot copy the write-ahead log into the file, so some commits do without.

use rusqlite::Connection;

use crate::storage::error::StorageError;

/// It has a row in every log.
const QUERY: &str = "SELECT 1 FROM sqlite_schema";
/// The commits that share the lock, and the bytes of entries in each. Their pages fit into what is reserved for the write-ahead log.
const COMMITS_MAX: u8 = 32;
const BYTES_MAX: usize = 8 << 10;

/// The commits that have shared it so far.
#[derive(Debug, Default)]
pub(super) struct ReadLock(u8);

impl ReadLock {
    /// Call it in the transaction, with the bytes of its entries.
    pub fn before_commit(&mut self, conn: &Connection, bytes: usize) -> Result<(), StorageError> {
        if bytes > BYTES_MAX || self.0 == COMMITS_MAX {
            return self.release(conn);
        }
        if self.0 == 0 {
            let mut query = conn.prepare_cached(QUERY)?;
            let mut rows = query.query([])?;
            rows.next()?;
            // To drop them would end the query. They own nothing.
            std::mem::forget(rows);
        }
        self.0 += 1;
        Ok(())
    }

    pub fn release(&mut self, conn: &Connection) -> Result<(), StorageError> {
        if std::mem::take(&mut self.0) > 0 {
            drop(conn.prepare_cached(QUERY)?.query([])?);
        }
        Ok(())
    }
}
