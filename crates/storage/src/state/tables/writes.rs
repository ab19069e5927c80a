//! Writes one row of a table in the catalog.
//!
//! `INSERT OR REPLACE` is always correct, but slow in a table with indexes: it rewrites the row's entry in each, and copies every page that
//! it changes, so that it could undo the statement alone. So the statement for the table's [`UsualWrite`] is tried first.

use rusqlite::Connection;

use super::catalog::{Description, Table, UsualWrite};
use super::rows::crc;
use crate::error::StorageError;
use crate::number::Bits;

impl<const NUMBERS: usize, const TEXTS: usize> Table<NUMBERS, TEXTS> {
    /// Inserts a row, replacing any row with the same key.
    pub fn put(&self, conn: &Connection, numbers: [u64; NUMBERS], texts: [&str; TEXTS]) -> Result<(), StorageError> {
        write_row(conn, self.1.get_or_init(|| statements_for(&self.0)), &numbers, &texts)
    }
}

/// Runs the statements in turn, until one of them has written the row.
fn write_row(conn: &Connection, statements: &[String], numbers: &[u64], texts: &[&str]) -> Result<(), StorageError> {
    let crc = crc(numbers, texts);
    for sql in statements {
        let mut statement = conn.prepare_cached(sql)?;
        for (position, number) in (1_usize..).zip(numbers) {
            statement.raw_bind_parameter(position, Bits(*number))?;
        }
        for (position, text) in (numbers.len() + 1..).zip(texts) {
            statement.raw_bind_parameter(position, *text)?;
        }
        statement.raw_bind_parameter(numbers.len() + texts.len() + 1, crc)?;
        if statement.raw_execute()? > 0 {
            break;
        }
    }
    Ok(())
}

/// Returns the statements to try. All take the same parameters, and the last one always writes.
fn statements_for(table: &Description) -> Vec<String> {
    let Description { name, key, columns, .. } = table;
    let values = "?, ".repeat(table.numbers + table.texts);
    let insert = |on_conflict| format!("INSERT OR {on_conflict} INTO {name} ({columns}, crc) VALUES ({values}?)");
    let usual = match table.usual_write {
        UsualWrite::Any => None,
        UsualWrite::Insert => Some(insert("IGNORE")),
        UsualWrite::Update(kept) => {
            let mut conditions = Vec::new();
            let mut assignments = Vec::new();
            for (position, column) in (1..).zip(columns.split(',').map(str::trim).chain(["crc"])) {
                let is_kept = kept.contains(&column) || key.split(", ").any(|part| part == column);
                let list = if is_kept { &mut conditions } else { &mut assignments };
                list.push(format!("{column} = ?{position}"));
            }
            Some(format!("UPDATE OR FAIL {name} SET {} WHERE {}", assignments.join(", "), conditions.join(" AND ")))
        }
    };
    usual.into_iter().chain([insert("REPLACE")]).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::OnceLock;

    use super::*;
    use crate::state::tables::catalog::DATES;

    #[test]
    fn the_usual_write_of_a_table_does_not_affect_what_is_stored() {
        for usual_write in [UsualWrite::Any, UsualWrite::Insert, UsualWrite::Update(&[]), UsualWrite::Update(&["time"])]
        {
            let mut description = DATES.0;
            description.usual_write = usual_write;
            let table = Table::<2, 0>(description, OnceLock::new());
            let conn = Connection::open_in_memory().expect("it opens");
            conn.execute_batch("CREATE TABLE dates (upto INTEGER PRIMARY KEY, time, crc)").expect("it is created");
            for row in [[1, 10], [2, 10], [1, 10], [3, 10], [2, u64::MAX]] {
                table.put(&conn, row, []).expect("it is written");
            }
            let rows = table.all(&conn, "ORDER BY upto", [], |row, []| row).expect("the checksums are right");
            assert_eq!(rows, [[1, 10], [2, u64::MAX], [3, 10]], "{usual_write:?}");
        }
    }
}
