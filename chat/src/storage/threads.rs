//! The storage of the followers of threads.

use std::collections::BTreeSet;

use super::StorageBase;
use crate::types::{AccountId, MessageId};

/// What is stored about a thread in a room.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ThreadRecord {
    /// The accounts that follow the thread. Some may have left the room.
    pub followers: BTreeSet<AccountId>,
    /// The accounts that have chosen not to follow it.
    pub unfollowers: BTreeSet<AccountId>,
    /// The number of replies that it has had, including erased ones.
    pub replies: u64,
}

/// Stores the followers of threads. Before [`crate::Feature::Followers`], there are none, and nothing may be written.
pub trait ThreadStorage: StorageBase {
    /// Returns the record of a thread in an existing room. Its root may be gone.
    fn thread_record(&self, room: AccountId, root: MessageId) -> Result<Option<ThreadRecord>, Self::Error>;

    /// Stores or removes the record of a thread. It is deleted with its room.
    fn set_thread_record(
        &mut self,
        room: AccountId,
        root: MessageId,
        record: Option<&ThreadRecord>,
    ) -> Result<(), Self::Error>;
}
