//! The rows of all tables that are a [`Row`]. They are encoded here too, so that every test checks their encodings.

use std::collections::BTreeMap;

use chat::{Encoding as _, Feature, Row, RowStorage, StorageBase as _};

use super::{MapResult, MapStorage};

/// The version and the text of one owner's rows, by table and key.
pub(super) type OwnedRows = BTreeMap<(&'static str, String), (u64, String)>;

impl MapStorage {
    /// Returns the number of rows in the table with this name.
    pub fn count_rows(&self, table: &str) -> usize {
        self.rows.values().flat_map(BTreeMap::keys).filter(|(name, _)| *name == table).count()
    }
}

impl RowStorage for MapStorage {
    fn row<R: Row>(&self, owner: R::Owner, key: &R::Key) -> MapResult<Option<R>> {
        let stored = self.rows.get(&owner.into()).and_then(|rows| rows.get(&(R::TABLE, key.to_stored())));
        Ok(stored.map(|(_, text)| R::parse_stored(text).expect("what was encoded can be decoded")))
    }

    fn set_row<R: Row>(&mut self, owner: R::Owner, key: &R::Key, version: u64, row: &R) -> MapResult<()> {
        assert!(self.has_feature(Feature::Rows), "{} is written before its format", R::TABLE);
        self.rows.entry(owner.into()).or_default().insert((R::TABLE, key.to_stored()), (version, row.to_stored()));
        Ok(())
    }

    fn remove_row<R: Row>(&mut self, owner: R::Owner, key: &R::Key) -> MapResult<()> {
        if let Some(rows) = self.rows.get_mut(&owner.into()) {
            rows.remove(&(R::TABLE, key.to_stored()));
        }
        Ok(())
    }

    fn trim_rows<R: Row>(&mut self, owner: R::Owner, keep: usize) -> MapResult<()> {
        let Some(rows) = self.rows.get_mut(&owner.into()).filter(|rows| rows.len() > keep) else { return Ok(()) };
        let mut versions =
            Vec::from_iter(rows.iter().filter(|((table, _), _)| *table == R::TABLE).map(|(_, (version, _))| *version));
        versions.sort_unstable();
        if let Some(last_removed) = versions.into_iter().nth_back(keep) {
            rows.retain(|(table, _), (version, _)| *table != R::TABLE || *version > last_removed);
        }
        Ok(())
    }
}
