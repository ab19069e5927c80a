//! The storage of integration keys.

use super::StorageBase;
use crate::types::{AccountId, Integration, IntegrationId, KeyReadings, TicketHash};

/// Selects integration keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntegrationFilter {
    /// The keys of this room.
    Room(AccountId),
    /// The keys of this program account, in all rooms.
    Program(AccountId),
    /// The keys that this account has created, in all rooms.
    Creator(AccountId),
    /// The key with this hash.
    Hash(TicketHash),
}

impl IntegrationFilter {
    /// Returns whether the filter selects this key.
    pub fn matches(&self, integration: &Integration) -> bool {
        match self {
            Self::Room(room) => integration.room == *room,
            Self::Program(program) => integration.program == *program,
            Self::Creator(creator) => integration.creator == *creator,
            Self::Hash(hash) => integration.hash == *hash,
        }
    }
}

/// Stores integration keys, which are removed with their room. Before log format 16 there are none, and none can be stored.
pub trait IntegrationStorage: StorageBase {
    /// Returns up to [`PROGRAM_KEYS_BATCH`](crate::limits::PROGRAM_KEYS_BATCH) of the selected keys, the oldest first.
    fn integrations(&self, filter: IntegrationFilter) -> Result<Vec<Integration>, Self::Error>;

    /// Stores a new key, or the changes of one.
    fn set_integration(&mut self, integration: &Integration) -> Result<(), Self::Error>;

    /// Returns the readings of a key. There are none before [`crate::Feature::KeyReadings`].
    fn key_readings(&self, id: IntegrationId) -> Result<Option<KeyReadings>, Self::Error>;

    /// Stores the readings of an existing key.
    fn set_key_readings(&mut self, key: &Integration, readings: KeyReadings) -> Result<(), Self::Error>;

    /// Removes a key with its readings.
    fn remove_integration(&mut self, id: IntegrationId) -> Result<(), Self::Error>;
}
