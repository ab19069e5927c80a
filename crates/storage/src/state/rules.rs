//! The chat's rules and queries, compiled for [`StateStore`].
//!
//! They are generic over the storage, so each optimised crate that called them directly would compile all of them again.

use std::time::Duration;

use chat::{Answer, Query};
use plainsong_consensus::{Boot, Entry, Member};
use plainsong_replica::replica::applying;
use plainsong_replica::replica::events::StateEvent;

use super::StateStore;
use crate::db;
use crate::error::StorageError;

impl StateStore {
    /// Applies entries with [`applying::apply`].
    pub fn apply_entries(
        &mut self,
        me: (Member, Boot),
        entries: &[Entry],
        lap: &mut dyn FnMut(&Entry) -> Duration,
    ) -> Result<StateEvent, StorageError> {
        applying::apply(self, me, entries, |_, entry, _| lap(entry))
    }

    /// Answers a query with [`chat::answer`]. Unless entries are being applied, it gets a transaction of its own, because each of its
    /// statements would otherwise lock and unlock the file. That ends with the query, so it delays no checkpoint for longer.
    pub fn answer(&self, query: &Query) -> Result<Answer, StorageError> {
        if !self.conn.is_autocommit() {
            return chat::answer(self, query);
        }
        db::execute(&self.conn, "BEGIN", [])?;
        let answer = chat::answer(self, query);
        // After some errors, SQLite has ended the transaction already.
        let ended = if self.conn.is_autocommit() { Ok(()) } else { db::execute(&self.conn, "COMMIT", []) };
        answer.and_then(|answer| ended.map(|()| answer))
    }
}
