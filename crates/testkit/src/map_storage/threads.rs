//! Keeps in memory the followers of threads.

use chat::{AccountId, MessageId, ThreadRecord, ThreadStorage};

use super::{MapResult, MapStorage};

impl ThreadStorage for MapStorage {
    fn thread_record(&self, room: AccountId, root: MessageId) -> MapResult<Option<ThreadRecord>> {
        Ok(self.threads.get(&(room, root)).cloned())
    }

    fn set_thread_record(&mut self, room: AccountId, root: MessageId, record: Option<&ThreadRecord>) -> MapResult<()> {
        match record {
            Some(record) => self.threads.insert((room, root), record.clone()),
            None => self.threads.remove(&(room, root)),
        };
        Ok(())
    }
}
