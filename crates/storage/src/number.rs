//! Numbers in the files: converts between `u64` and SQLite's signed integers, reads rows of numbers, and packs numbers into blobs.
//!
//! Counts (index, term, boot, time) stay below 2^63 for longer than any hardware lasts. A greater one is a bug or
//! damage, and is refused in both directions. Digests and random ids use all 64 bits.

use rusqlite::types::{Assign, FromSql, FromSqlError, FromSqlResult, ToSql, ValueRef};
use rusqlite::{Connection, OptionalExtension as _, Params, Row};

use super::error::StorageError;

/// A `u64` below 2^63, stored as the same integer so that it sorts and reads as one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Num(pub u64);

impl Num {
    /// Converts a number for an SQL query, such as an id or the end of a range that a client gave, clamping it to
    /// SQLite's largest integer (`i64::MAX`). No stored value is greater.
    pub fn bound(number: u64) -> Self {
        Self(number.min(i64::MAX as u64))
    }
}

impl ToSql for Num {
    fn to_sql(&self, to: Assign) -> rusqlite::Result<()> {
        match i64::try_from(self.0) {
            Ok(signed) => to.assign_int(signed),
            Err(error) => Err(rusqlite::Error::ToSqlConversionFailure(Box::new(error))),
        }
    }
}

impl FromSql for Num {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        let signed = value.as_i64()?;
        u64::try_from(signed).map(Self).map_err(|_| FromSqlError::OutOfRange(signed))
    }
}

/// A `u64` whose order does not matter, such as a digest or a random id. All 64 bits are stored, as a signed integer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Bits(pub u64);

impl ToSql for Bits {
    fn to_sql(&self, to: Assign) -> rusqlite::Result<()> {
        to.assign_int(self.0.cast_signed())
    }
}

impl FromSql for Bits {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        Ok(Self(value.as_i64()?.cast_unsigned()))
    }
}

/// Reads the first `N` columns of a row as non-negative integers.
pub(super) fn columns<const N: usize>(row: &Row<'_>) -> rusqlite::Result<[u64; N]> {
    let mut numbers = [0; N];
    for (column, number) in numbers.iter_mut().enumerate() {
        *number = row.get::<_, Num>(column)?.0;
    }
    Ok(numbers)
}

/// Runs a query whose `N` columns are non-negative integers, and returns all rows.
pub(super) fn numbers<const N: usize>(
    conn: &Connection,
    sql: &str,
    params: impl Params,
) -> Result<Vec<[u64; N]>, StorageError> {
    Ok(conn.prepare_cached(sql)?.query_map(params, columns)?.collect::<Result<_, _>>()?)
}

/// Runs a query and returns the non-negative integer in its first row, or `None` if there is no row or the value is NULL.
pub(super) fn number(conn: &Connection, sql: &str, params: impl Params) -> Result<Option<u64>, StorageError> {
    let found = conn.prepare_cached(sql)?.query_row(params, |row| row.get::<_, Option<Num>>(0)).optional()?;
    Ok(found.flatten().map(|Num(number)| number))
}

/// Appends a number as LEB128: seven bits in each byte, the lowest first. The eighth says that more follow.
#[inline]
pub(super) fn put(bytes: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

/// Removes a number that [`put`] has encoded from the front of `bytes`. Returns `None` if it is truncated or too long.
#[inline]
pub(super) fn take(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = *bytes.split_off_first()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What SQLite makes of a value.
    fn stored(value: impl ToSql) -> rusqlite::Result<i64> {
        rusqlite::Connection::open_in_memory()?.query_one("SELECT ?", [value], |row| row.get(0))
    }

    #[test]
    fn a_count_is_range_checked_on_writing_and_reading() {
        assert_eq!(stored(Num(i64::MAX as u64)).ok(), Some(i64::MAX));
        assert!(stored(Num(i64::MAX as u64 + 1)).is_err());
        assert_eq!(Num::column_result(ValueRef::Integer(7)).ok(), Some(Num(7)));
        assert!(Num::column_result(ValueRef::Integer(-1)).is_err());
    }

    #[test]
    fn all_64_bits_round_trip() {
        for bits in [0, 1, u64::MAX, 1 << 63] {
            let signed = stored(Bits(bits)).expect("bits are stored as an integer");
            assert_eq!(Bits::column_result(ValueRef::Integer(signed)).ok(), Some(Bits(bits)));
        }
    }
}
