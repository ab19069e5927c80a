//! The chat's rules and queries, compiled for [`StateStore`].
//!
//! They are generic over the storage, so each optimised crate that called them directly would compile all of them again.

use std::time::Duration;

use chat::{Answer, Query};
use plainsong_consensus::{Boot, Entry, Member};
use plainsong_replica::replica::applying;
use plainsong_replica::replica::events::StateEvent;

use super::StateStore;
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

    /// Answers a query with [`chat::answer`].
    pub fn answer(&self, query: &Query) -> Result<Answer, StorageError> {
        chat::answer(self, query)
    }
}
