//! Stores in SQLite the rows of all tables that are a [`Row`].

use chat::{Encoding as _, Feature, Row, RowOwner, RowStorage, StorageBase as _};

use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::{ACCOUNT_ROWS, INCIDENT_ROWS, Table};

/// Returns the SQL table with an owner's rows, the clause that selects those of one kind, and the owner's id.
fn locate(owner: RowOwner) -> (&'static Table<2, 3>, &'static str, u64) {
    match owner {
        RowOwner::Account(id) => (&ACCOUNT_ROWS, "WHERE account = ?1 AND kind = ?2", id.0),
        RowOwner::Incident(id) => (&INCIDENT_ROWS, "WHERE message = ?1 AND kind = ?2", id.0),
    }
}

impl RowStorage for StateStore {
    fn row<R: Row>(&self, owner: R::Owner, key: &R::Key) -> Result<Option<R>, StorageError> {
        if !self.has_feature(Feature::Rows) {
            return Ok(None);
        }
        let (table, which, id) = locate(owner.into());
        let params = (Num::bound(id), R::TABLE, key.to_stored());
        Ok(self
            .paging_rows(table, &format!("{which} AND key = ?3"), params, |_, [.., value]| R::parse_stored(value))?
            .pop())
    }

    fn set_row<R: Row>(&mut self, owner: R::Owner, key: &R::Key, version: u64, row: &R) -> Result<(), StorageError> {
        let (table, _, id) = locate(owner.into());
        table.put(self.writer(), [id, version], [R::TABLE, &key.to_stored(), &row.to_stored()])
    }

    fn remove_row<R: Row>(&mut self, owner: R::Owner, key: &R::Key) -> Result<(), StorageError> {
        let (table, which, id) = locate(owner.into());
        let sql = format!("DELETE FROM {} {which} AND key = ?3", table.0.name);
        db::execute(self.writer(), &sql, (Num::bound(id), R::TABLE, key.to_stored()))
    }

    fn trim_rows<R: Row>(&mut self, owner: R::Owner, keep: usize) -> Result<(), StorageError> {
        let owner = owner.into();
        let (table, which, id) = locate(owner);
        let index = if let RowOwner::Account(_) = owner { "INDEXED BY recent_rows" } else { "" };
        let rows = format!("FROM {} {index} {which}", table.0.name);
        let sql =
            format!("DELETE {rows} AND version <= (SELECT version {rows} ORDER BY version DESC LIMIT 1 OFFSET ?3)");
        db::execute(self.writer(), &sql, (Num::bound(id), R::TABLE, Num::bound(keep as u64)))
    }
}
