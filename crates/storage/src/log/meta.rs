//! The log's single metadata row: the owner of the log, its term and its vote.
//!
//! SQLite has no checksums for its pages, and a vote that changes by one flipped bit is a second vote. So the row has
//! its own crc, over its whole content.

use std::path::Path;

use plainsong_consensus::{
    Base, Boot, ClusterId, FoundingState, HardState, Incarnation, Index, Member, ReplicaId, Term,
};
use plainsong_replica::machine::body::parse_member;
use rusqlite::{Connection, OptionalExtension as _, params};

use crate::db;
use crate::error::StorageError;
use crate::number::{Bits, Num, columns};

/// The name of the log's database file.
pub(crate) const FILE: &str = "log.db";

/// Version of the tables. A program refuses a newer one, and those of version 0.1, which are older than [`SCHEMA_UNCOMPACTED`].
const SCHEMA: u64 = 4;
/// The version for a log that was never compacted: programs that do not know a base may read it. The first compaction
/// changes it to [`SCHEMA`].
const SCHEMA_UNCOMPACTED: u64 = 3;

/// The SQL that creates the log's tables. It runs in one transaction with the first `meta` row.
const TABLES: &str = "
    CREATE TABLE meta (
        one INTEGER PRIMARY KEY CHECK (one = 1), schema INTEGER NOT NULL, replica INTEGER NOT NULL,
        cluster TEXT NOT NULL, incarnation INTEGER NOT NULL, boot INTEGER NOT NULL, term INTEGER NOT NULL,
        vote TEXT NOT NULL, founding TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
    CREATE TABLE entries (
        idx INTEGER PRIMARY KEY, term INTEGER NOT NULL, time INTEGER NOT NULL, kind INTEGER NOT NULL,
        line ANY NOT NULL, crc INTEGER NOT NULL) STRICT;
    CREATE TABLE terms (term INTEGER PRIMARY KEY, first_idx INTEGER NOT NULL) STRICT;
    CREATE TABLE memberships (idx INTEGER PRIMARY KEY) STRICT;
    CREATE TABLE peer_runs (
        replica INTEGER NOT NULL, incarnation INTEGER NOT NULL, boot INTEGER NOT NULL, nonce INTEGER NOT NULL,
        PRIMARY KEY (replica, incarnation)) STRICT, WITHOUT ROWID;
";

/// The table whose single row describes the base, the last compacted entry. A file of [`SCHEMA_UNCOMPACTED`] may lack this table.
const BASE_TABLE: &str = "
    CREATE TABLE IF NOT EXISTS base (
        one INTEGER PRIMARY KEY CHECK (one = 1), idx INTEGER NOT NULL, term INTEGER NOT NULL,
        time INTEGER NOT NULL, digest INTEGER NOT NULL, crc INTEGER NOT NULL) STRICT;
";

/// The metadata of a log file: the replica and cluster that it belongs to, and that replica's term and vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Meta {
    /// The version of the tables.
    schema: u64,
    /// The replica whose disk this is.
    pub replica: ReplicaId,
    /// The cluster's name in the configuration. It is stored so that the directory cannot be used for another cluster.
    pub cluster: String,
    /// The random id of the data directory, which was drawn when the log file was created.
    pub incarnation: Incarnation,
    /// How often the replica has started with this file.
    pub boot: Boot,
    /// The current term, and the vote cast in it.
    pub hard_state: HardState,
    /// How far the creation of the cluster has come on this replica.
    pub founding: FoundingState,
    /// The cluster's id if it differs from the one in the log's first entry, because the cluster was created again.
    pub cluster_id: Option<ClusterId>,
}

impl Meta {
    /// Creates the metadata for a new log file.
    pub(super) fn new(replica: ReplicaId, cluster: &str, incarnation: Incarnation) -> Self {
        Self {
            schema: SCHEMA_UNCOMPACTED,
            replica,
            cluster: cluster.to_owned(),
            incarnation,
            boot: Boot(0),
            hard_state: HardState::default(),
            founding: FoundingState::Blank,
            cluster_id: None,
        }
    }

    /// Returns the member that owns the log.
    pub fn me(&self) -> Member {
        Member { id: self.replica, incarnation: self.incarnation }
    }

    /// Checks that the file belongs to this replica and cluster.
    pub(super) fn check(&self, dir: &Path, replica: ReplicaId, cluster: &str) -> Result<(), StorageError> {
        let path = || dir.to_owned();
        if self.replica != replica {
            return Err(StorageError::OtherReplica { path: path(), found: self.replica, wanted: replica });
        }
        if self.cluster != cluster {
            let found = self.cluster.clone();
            let wanted = cluster.to_owned();
            return Err(StorageError::OtherCluster { path: path(), found, wanted });
        }
        Ok(())
    }

    fn vote_text(&self) -> String {
        self.hard_state.vote.map_or_else(String::new, |vote| vote.to_string())
    }

    /// Returns the text of the `founding` column: `sealed`, for example, or `sealed|<id>` in a cluster that was founded again. Both are in
    /// one cell, so that a release that does not know the second form refuses the file instead of showing the old cluster's id.
    fn founding_text(&self) -> String {
        let founding = founding_text(self.founding);
        self.cluster_id.map_or_else(|| founding.to_owned(), |cluster| format!("{founding}|{cluster}"))
    }

    fn crc(&self) -> u32 {
        let founding = self.founding_text();
        let text = format!(
            "{}|{}|{}|{}|{}|{}|{founding}|{}",
            self.schema,
            self.replica,
            self.incarnation,
            self.boot,
            self.hard_state.term,
            self.vote_text(),
            self.cluster
        );
        crc32fast::hash(text.as_bytes())
    }
}

/// Creates the log's tables. The caller must save the metadata row in the same transaction.
pub(super) fn create_tables(conn: &Connection) -> Result<(), StorageError> {
    Ok(conn.execute_batch(TABLES)?)
}

/// Reads and verifies the metadata row. Returns `None` for a file that was just created.
pub(crate) fn load(conn: &Connection) -> Result<Option<Meta>, StorageError> {
    if !conn.table_exists(None, "meta")? {
        return Ok(None);
    }
    let schema: Option<Num> = conn.query_row("SELECT schema FROM meta", [], |row| row.get(0)).optional()?;
    let schema = match schema {
        None => return Err(StorageError::corrupt(FILE, "its metadata row is missing")),
        Some(Num(found)) if found < SCHEMA_UNCOMPACTED => return Err(StorageError::ObsoleteRelease(FILE)),
        Some(Num(found)) if found > SCHEMA => {
            return Err(StorageError::Schema { file: FILE, found, known: SCHEMA });
        }
        Some(Num(known)) => known,
    };
    let sql = "SELECT replica, cluster, incarnation, boot, term, vote, founding, crc FROM meta";
    let (meta, crc) = conn.query_row(sql, [], |row| {
        let (vote, founding): (String, String) = (row.get(5)?, row.get(6)?);
        let meta = Meta {
            schema,
            replica: ReplicaId(row.get(0)?),
            cluster: row.get(1)?,
            incarnation: Incarnation(row.get::<_, Bits>(2)?.0),
            boot: Boot(row.get::<_, Num>(3)?.0),
            hard_state: HardState { term: Term(row.get::<_, Num>(4)?.0), vote: parse_member(&vote) },
            // An unreadable one fails the crc below, which is taken over what was read.
            founding: parse_founding(founding.split('|').next().unwrap_or_default()).unwrap_or_default(),
            cluster_id: founding.split_once('|').and_then(|(_, id)| u64::from_str_radix(id, 16).ok()).map(ClusterId),
        };
        Ok(((meta, vote, founding), row.get::<_, u32>(7)?))
    })?;
    let (meta, vote, founding) = meta;
    let as_read = vote == meta.vote_text() && founding == meta.founding_text();
    if !as_read || crc != meta.crc() {
        return Err(StorageError::corrupt(FILE, "term, vote and owner do not match their checksum"));
    }
    Ok(Some(meta))
}

/// Writes the metadata row, in the caller's transaction.
pub(super) fn save(conn: &Connection, meta: &Meta) -> Result<(), StorageError> {
    let sql =
        "INSERT OR REPLACE INTO meta (one, schema, replica, cluster, incarnation, boot, term, vote, founding, crc)
               VALUES (1, ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)";
    conn.prepare_cached(sql)?.execute(params![
        Num(meta.schema),
        meta.replica.0,
        meta.cluster,
        Bits(meta.incarnation.0),
        Num(meta.boot.0),
        Num(meta.hard_state.term.0),
        meta.vote_text(),
        meta.founding_text(),
        meta.crc()
    ])?;
    Ok(())
}

/// Reads the log's base. All its fields are zero if the log was never compacted.
pub(super) fn load_base(conn: &Connection) -> Result<Base, StorageError> {
    if !conn.table_exists(None, "base")? {
        return Ok(Base::default());
    }
    let row = conn
        .prepare_cached("SELECT idx, term, time, digest, crc FROM base")?
        .query_row([], |row| {
            let [index, term, time] = columns(row)?;
            let base = Base { index: Index(index), term: Term(term), time, digest: row.get::<_, Bits>(3)?.0 };
            Ok((base, row.get::<_, u32>(4)?))
        })
        .optional()?;
    match row {
        None => Ok(Base::default()),
        Some((base, crc)) if crc == base_crc(&base) => Ok(base),
        Some(_) => Err(StorageError::corrupt(FILE, "where the log begins does not match its checksum")),
    }
}

/// Stores a new base, in the caller's transaction. Also sets the schema version in `meta` to that of a compacted log.
pub(super) fn save_base(conn: &Connection, meta: &mut Meta, base: &Base) -> Result<(), StorageError> {
    meta.schema = SCHEMA;
    conn.execute_batch(BASE_TABLE)?;
    let sql = "INSERT OR REPLACE INTO base (one, idx, term, time, digest, crc) VALUES (1, ?1, ?2, ?3, ?4, ?5)";
    let row = params![Num(base.index.0), Num(base.term.0), Num(base.time), Bits(base.digest), base_crc(base)];
    db::execute(conn, sql, row)
}

fn base_crc(base: &Base) -> u32 {
    let Base { index, term, time, digest } = base;
    crc32fast::hash(format!("{index}|{term}|{time}|{digest:x}").as_bytes())
}

fn founding_text(founding: FoundingState) -> &'static str {
    match founding {
        FoundingState::Blank => "blank",
        FoundingState::Copied => "copied",
        FoundingState::Sealed => "sealed",
    }
}

fn parse_founding(text: &str) -> Option<FoundingState> {
    [FoundingState::Blank, FoundingState::Copied, FoundingState::Sealed]
        .into_iter()
        .find(|&founding| founding_text(founding) == text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::LogReader;

    #[test]
    fn a_reader_does_not_mistake_a_concurrent_change_of_the_schema_for_damage() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let conn = db::open_writer(&dir.path().join(FILE), db::Sync::Normal, 64).expect("the file is created");
        let mut meta = Meta::new(ReplicaId(1), "plainsong", Incarnation(1));
        create_tables(&conn).and_then(|()| save(&conn, &meta)).expect("the row is written");
        let reader = LogReader::open(dir.path()).expect("the log opens");
        let writer = std::thread::spawn(move || {
            for schema in [SCHEMA, SCHEMA_UNCOMPACTED].repeat(1_000) {
                meta.schema = schema;
                save(&conn, &meta).expect("the row is written");
            }
        });
        while !writer.is_finished() {
            assert_eq!(reader.owner().expect("the row is intact").cluster, "plainsong");
        }
        writer.join().expect("the writer succeeds");
    }
}
