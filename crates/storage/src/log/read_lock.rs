//! Keeps SQLite's read lock from one small commit to the next.
//!
//! A commit takes and releases the lock with four system calls, which are 3 % of the cost of a single message. SQLite keeps the lock as
//! long as a query is unfinished. Meanwhile it cannot checkpoint the write-ahead log, so some commits run without the kept lock.

use rusqlite::Connection;

use crate::error::StorageError;

/// The query that is left unfinished to hold the lock. It returns a row for every log.
const QUERY: &str = "SELECT 1 FROM sqlite_schema";
/// The maximum number of commits that share the lock, and (`BYTES_MAX`) the bytes of entries in each. With these limits, their pages fit
/// into the space reserved for the write-ahead log.
const COMMITS_MAX: u8 = 32;
const BYTES_MAX: usize = 8 << 10;

/// Holds SQLite's read lock across commits. The number counts the commits that have shared the lock so far.
#[derive(Debug, Default)]
pub(super) struct ReadLock(u8);

impl ReadLock {
    /// Takes, keeps or releases SQLite's read lock, which small commits share to save system calls. Call it before each commit, inside the
    /// transaction, with the size of its entries in bytes.
    pub fn before_commit(&mut self, conn: &Connection, bytes: usize) -> Result<(), StorageError> {
        if bytes > BYTES_MAX || self.0 == COMMITS_MAX {
            return self.release(conn);
        }
        if self.0 == 0 {
            let mut query = conn.prepare_cached(QUERY)?;
            let mut rows = query.query([])?;
            rows.next()?;
            // Dropping the rows would end the query. They own no memory.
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
