//! Fingerprints of a state's tables. They are taken with SQL alone, so they depend on no rule or type of the build that takes them.

use std::collections::BTreeMap;
use std::path::Path;

use rusqlite::{Connection, OpenFlags};

/// Replicas write the rows of these tables at different moments, which is no part of the state.
const UNCOMPARED: [&str; 3] = ["meta", "pages", "accounts"];

/// A state after one entry.
#[derive(Clone, Debug, Default)]
pub struct Fingerprint {
    /// The index of that entry.
    pub applied: u64,
    /// The digest of all entries and their outcomes.
    digest: i64,
    /// The sum of the rows' checksums, for each table that has them.
    tables: BTreeMap<String, u32>,
}

impl Fingerprint {
    /// Reads `state.db` in a data directory. Returns `None` while the rows of a deleted account are being purged.
    pub fn read(dir: &Path) -> rusqlite::Result<Option<Self>> {
        let conn = Connection::open_with_flags(dir.join("state.db"), OpenFlags::SQLITE_OPEN_READ_ONLY)?;
        conn.execute_batch("BEGIN")?;
        let number = |sql: &str| conn.query_row(sql, [], |row| row.get::<_, i64>(0));
        if number("SELECT count(*) FROM purges")? > 0 {
            return Ok(None);
        }
        let with_checksums = "SELECT t.name FROM sqlite_schema t, pragma_table_info(t.name) c WHERE c.name = 'crc'";
        let mut tables = BTreeMap::new();
        for name in conn.prepare(with_checksums)?.query_map([], |row| row.get::<_, String>(0))? {
            let name = name?;
            if !UNCOMPARED.contains(&name.as_str()) {
                let sum = number(&format!("SELECT coalesce(sum(crc), 0) FROM {name}"))?;
                tables.insert(name, sum as u32);
            }
        }
        Ok(Some(Self {
            applied: number("SELECT applied FROM meta")? as u64,
            digest: number("SELECT digest FROM meta")?,
            tables,
        }))
    }

    /// Returns a line with the entry, the digest, and the tables that have changed since `before`.
    pub fn line(&self, before: &Self) -> String {
        let changed = self.tables.iter().filter(|(name, sum)| before.tables.get(*name).unwrap_or(&0) != *sum);
        let changed: String = changed.map(|(name, sum)| format!(" {name}={sum:x}")).collect();
        format!("{} {:x}{changed}", self.applied, self.digest)
    }
}
