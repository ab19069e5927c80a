//! Stores integration keys in SQLite.

use chat::limits::PROGRAM_KEYS_BATCH;
use chat::{
    AccountId, Feature, Integration, IntegrationFilter, IntegrationId, IntegrationStorage, KeyPurpose, KeyReadings,
    MessageId, Millis, Reading, StorageBase as _, TicketHash,
};
use rusqlite::ToSql;

use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::{INTEGRATIONS, KEY_READINGS};
use crate::state::tables::rows::damaged;

fn from_row(
    [id, room, program, creator, created, is_used, used]: [u64; 7],
    [purpose, hash]: [&str; 2],
) -> Option<Integration> {
    Some(Integration {
        id: IntegrationId(id),
        hash: TicketHash::parse(hash)?,
        room: AccountId(room),
        purpose: KeyPurpose::from_token(purpose)?,
        program: AccountId(program),
        creator: AccountId(creator),
        created: Millis(created),
        used: (is_used == 1).then_some(Millis(used)),
    })
}

fn readings_from_row([_, _, message, has_recovered, recovered]: [u64; 5], [first]: [&str; 1]) -> Option<KeyReadings> {
    Some(KeyReadings {
        first: Reading::from_token(first)?,
        message: (message != 0).then_some(MessageId(message)),
        recovered: (has_recovered == 1).then_some(Millis(recovered)),
    })
}

impl IntegrationStorage for StateStore {
    fn integrations(&self, filter: IntegrationFilter) -> Result<Vec<Integration>, StorageError> {
        if !self.has_feature(Feature::Integrations) {
            return Ok(Vec::new());
        }
        let select = |column: &str, value: &dyn ToSql| {
            INTEGRATIONS.all(
                &self.conn,
                &format!("WHERE {column} = ?1 ORDER BY id LIMIT {PROGRAM_KEYS_BATCH}"),
                [value],
                from_row,
            )
        };
        let rows = match filter {
            IntegrationFilter::Room(room) => select("room", &Num::bound(room.0))?,
            IntegrationFilter::Program(program) => select("program", &Num::bound(program.0))?,
            IntegrationFilter::Creator(creator) => select("creator", &Num::bound(creator.0))?,
            IntegrationFilter::Hash(hash) => select("hash", &hash.to_string())?,
        };
        // An index has no checksum, so a damaged one must not lead to another key.
        let found: Option<Vec<_>> = rows.into_iter().map(|row| row.filter(|found| filter.matches(found))).collect();
        found.ok_or_else(|| damaged("an integration key cannot be read"))
    }

    fn set_integration(&mut self, integration: &Integration) -> Result<(), StorageError> {
        let Integration { id, hash, room, purpose, program, creator, created, used } = integration;
        let numbers =
            [id.0, room.0, program.0, creator.0, created.0, used.is_some().into(), used.unwrap_or_default().0];
        INTEGRATIONS.put(self.writer(), numbers, [purpose.as_str(), &hash.to_string()])
    }

    fn key_readings(&self, id: IntegrationId) -> Result<Option<KeyReadings>, StorageError> {
        if !self.has_feature(Feature::KeyReadings) {
            return Ok(None);
        }
        let row = KEY_READINGS.all(&self.conn, "WHERE id = ?1", [Num::bound(id.0)], readings_from_row)?.pop();
        row.map(|row| row.ok_or_else(|| damaged("the readings of a key cannot be read"))).transpose()
    }

    fn set_key_readings(&mut self, key: &Integration, readings: KeyReadings) -> Result<(), StorageError> {
        let KeyReadings { first, message, recovered } = readings;
        let message = message.unwrap_or_default();
        let numbers = [key.id.0, key.room.0, message.0, recovered.is_some().into(), recovered.unwrap_or_default().0];
        KEY_READINGS.put(self.writer(), numbers, [first.as_str()])
    }

    fn remove_integration(&mut self, id: IntegrationId) -> Result<(), StorageError> {
        if self.has_feature(Feature::KeyReadings) {
            db::execute(self.writer(), "DELETE FROM key_readings WHERE id = ?1", [Num(id.0)])?;
        }
        db::execute(self.writer(), "DELETE FROM integrations WHERE id = ?1", [Num(id.0)])
    }
}
