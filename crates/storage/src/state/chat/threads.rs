//! Stores in SQLite the followers of threads.

use std::collections::BTreeSet;

use chat::{AccountId, Feature, MessageId, StorageBase as _, ThreadRecord, ThreadStorage};

use super::paging::{join, split};
use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::THREADS;
use crate::state::tables::rows::damaged;

fn record([.., replies]: [u64; 3], lists: [&str; 2]) -> Option<ThreadRecord> {
    let [followers, unfollowers] = lists.map(|list| split(list, |[id]| AccountId(id)).map(BTreeSet::from_iter));
    Some(ThreadRecord { followers: followers?, unfollowers: unfollowers?, replies })
}

impl ThreadStorage for StateStore {
    fn thread_record(&self, room: AccountId, root: MessageId) -> Result<Option<ThreadRecord>, StorageError> {
        if !self.has_feature(Feature::Followers) {
            return Ok(None);
        }
        let row =
            THREADS.all(&self.conn, "WHERE room = ?1 AND root = ?2", [room.0, root.0].map(Num::bound), record)?.pop();
        row.map(|record| record.ok_or_else(|| damaged(format!("the followers of thread {root} cannot be decoded"))))
            .transpose()
    }

    fn set_thread_record(
        &mut self,
        room: AccountId,
        root: MessageId,
        record: Option<&ThreadRecord>,
    ) -> Result<(), StorageError> {
        let Some(ThreadRecord { followers, unfollowers, replies }) = record else {
            return db::execute(
                self.writer(),
                "DELETE FROM threads WHERE room = ?1 AND root = ?2",
                [room.0, root.0].map(Num),
            );
        };
        let [followers, unfollowers] = [followers, unfollowers].map(|list| join(list.iter().map(|id| [id.0])));
        THREADS.put(self.writer(), [room.0, root.0, *replies], [&followers, &unfollowers])
    }
}
