//! Looks up many keys with one statement. Starting and finishing a statement costs more than finding a row.

use std::sync::LazyLock;

use rusqlite::types::ValueRef;
use rusqlite::{Connection, Row};

use crate::error::StorageError;
use crate::number::Num;

/// The number of keys in one statement. Those that are not needed cost nothing, because the statement is not stepped that far.
const KEYS: usize = 64;

/// A table of the positions and the keys. SQLite names its columns `column1` and `column2`.
static WANTED: LazyLock<String> = LazyLock::new(|| {
    let rows = Vec::from_iter((0..KEYS).map(|position| format!("({position},?)")));
    format!("(VALUES {})", rows.join(","))
});

/// A query that is run for many keys.
pub(crate) struct Lookup<'a> {
    /// The columns to select before `crc`. The first must never be NULL.
    pub columns: &'a str,
    pub table: &'a str,
    /// The column that has the key.
    pub key: &'a str,
    /// Another column, and the value that it must have.
    pub filter: Option<(&'a str, u64)>,
}

impl Lookup<'_> {
    /// Visits the rows of each key in turn, with the key's position, until `visit` returns `false`. A key that has no row, or is `None`, is
    /// visited once without one.
    pub fn run(
        &self,
        conn: &Connection,
        mut keys: impl ExactSizeIterator<Item = Option<u64>>,
        mut visit: impl FnMut(usize, Option<&Row<'_>>) -> Result<bool, StorageError>,
    ) -> Result<(), StorageError> {
        let total = keys.len();
        if total == 0 {
            return Ok(());
        }
        let mut statement = conn.prepare_cached(&self.sql())?;
        let position_column = statement.column_count() - 1;
        if let Some((_, value)) = self.filter {
            statement.raw_bind_parameter(KEYS + 1, Num::bound(value))?;
        }
        for first in (0..total).step_by(KEYS) {
            for (parameter, key) in (1..=KEYS).zip(&mut keys) {
                statement.raw_bind_parameter(parameter, key.map(Num::bound))?;
            }
            let mut rows = statement.raw_query();
            while let Some(row) = rows.next()? {
                let position = first + usize::from(row.get::<_, u8>(position_column)?);
                let is_found = row.get_ref(0)? != ValueRef::Null;
                if position >= total || !visit(position, is_found.then_some(row))? {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// SQLite never reorders a `LEFT JOIN`, so the rows come in the order of the keys.
    fn sql(&self) -> String {
        let Self { columns, table, key, filter } = *self;
        let filter = filter.map_or([""; 3], |(column, _)| [" AND ", column, " = ?"]);
        let join =
            ["SELECT ", columns, ", crc, column1 FROM ", &WANTED, " LEFT JOIN ", table, " ON ", key, " = column2"];
        [&join[..], &filter].concat().concat()
    }
}
