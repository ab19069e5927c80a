//! The search index's database file: the full segments, and which segment indexes each edited message.
//!
//! A missing row would silently hide messages, so a checksum in each row is not enough. Every read also proves that it is complete:
//!
//! | table | contents | how it is checked |
//! |---|---|---|
//! | `reached` | one row, which is rewritten by each commit | its checksum is verified when the file is opened |
//! | `parts` | the segments | it is read only when the file is opened, and the checksum in `reached` covers all of its rows |
//! | `guests` | the edited messages that have moved to a later segment | it is listed only as a whole, and `reached` has the sum of its rows' hashes |
//! | `blocks` | the posting lists | a segment's blocks cover all possible words without a gap, so some block vouches for each word, even an absent one |
//!
//! A block's checksum includes its range of words and its segment's checksum, so a block is valid only in its own place.

use std::fs;
use std::path::Path;

use chat::MessageId;
use rusqlite::{Connection, ErrorCode, OptionalExtension as _, params};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use super::postings::{Block, EncodedLists, PostingLists, Word, WordRanges, overlaps, unpack};
use crate::db;
use crate::error::StorageError;
use crate::number::{Bits, Num, number, numbers};

pub(crate) const FILE: &str = "search.db";

/// The version of the tables, of the tokenizer, [`chat::each_term`], and of [`chat::contains_link`]. A file of another version is rebuilt.
const VERSION: u64 = 6;

const SCHEMA: [&str; 5] = [
    "CREATE TABLE reached (applied INTEGER NOT NULL, changes INTEGER NOT NULL, guests INTEGER NOT NULL, crc INTEGER NOT NULL) STRICT",
    "CREATE TABLE parts (
        number INTEGER PRIMARY KEY, after INTEGER NOT NULL, upto INTEGER NOT NULL, oldest INTEGER NOT NULL, messages INTEGER NOT NULL,
        size INTEGER NOT NULL, stale INTEGER NOT NULL, earliest INTEGER NOT NULL, latest INTEGER NOT NULL,
        crc INTEGER NOT NULL) STRICT",
    "CREATE TABLE blocks (part INTEGER NOT NULL, last BLOB NOT NULL, first BLOB NOT NULL, crc INTEGER NOT NULL, lists BLOB NOT NULL) STRICT",
    "CREATE INDEX words ON blocks (part, last, first)",
    "CREATE TABLE guests (message INTEGER PRIMARY KEY, part INTEGER NOT NULL) STRICT",
];

/// A segment of the search index: a range of messages that are indexed together.
#[derive(Clone, Copy, Debug)]
pub(super) struct Segment {
    pub number: u64,
    /// The segment's own messages have ids greater than this.
    pub after: u64,
    /// The largest id in the segment's own range.
    pub upto: u64,
    /// The smallest indexed id, including edited messages from earlier segments.
    pub oldest: u64,
    pub messages: u64,
    /// The segment's weight in bytes: its memory, plus an allowance for the cost of reading its texts.
    pub size: u64,
    /// How many of the segment's messages were edited or erased after they were indexed.
    pub stale: u64,
    /// Bounds on the times of its messages, in Unix milliseconds.
    pub earliest: u64,
    pub latest: u64,
    /// The checksum of all the segment's blocks, or 0 if it is not in the file yet.
    pub crc: u64,
}

impl Segment {
    fn row(&self) -> [u64; 10] {
        let Self { number, after, upto, oldest, messages, size, stale, earliest, latest, crc } = *self;
        [number, after, upto, oldest, messages, size, stale, earliest, latest, crc]
    }

    fn block_checksum(&self, first: Word, last: Word, bytes: &[u8]) -> u32 {
        let mut hasher = crc32fast::Hasher::new();
        hasher.update([self.number, self.crc].map(u64::to_le_bytes).as_flattened());
        hasher.update([first.0, last.0].map(u128::to_le_bytes).as_flattened());
        hasher.update(bytes);
        hasher.finalize()
    }
}

/// An edited message that is indexed in a later segment than the one whose range has its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MovedMessage {
    pub id: MessageId,
    /// The number of the segment that indexes the message.
    pub segment: u64,
}

impl MovedMessage {
    fn hash(self) -> u64 {
        xxh3_64([self.id.0, self.segment].map(u64::to_le_bytes).as_flattened())
    }
}

/// How far the state had advanced, in log entries and in changes to messages, when the search index file was last
/// written.
#[derive(Clone, Copy, Debug)]
pub(super) struct IndexPosition {
    /// The log index of the last entry that the state had applied.
    pub applied: u64,
    /// The sequence number of the last edit or erasure of a message that the index reflects.
    pub changes: u64,
}

/// What is read from the index file when it is opened.
#[derive(Debug)]
pub(super) struct IndexContents {
    pub position: IndexPosition,
    /// The stored segments, the oldest first.
    pub segments: Vec<Segment>,
}

/// The open index file. Its methods report every error that the file's contents can cause as [`damaged`].
#[derive(Debug)]
pub(super) struct IndexFile {
    conn: Connection,
    /// The wrapping sum of the hashes of the rows that the table `guests` should have.
    moved_sum: u64,
}

impl IndexFile {
    /// Opens the index file and reads its table of contents, or creates an empty one at the position `now`. Returns `None` if another
    /// release has written the file.
    pub fn open(path: &Path, now: IndexPosition) -> Result<Option<(Self, IndexContents)>, StorageError> {
        blaming_file(|| {
            let mut file = Self { conn: db::connect(path, db::create())?, moved_sum: 0 };
            file.conn.execute_batch("PRAGMA cell_size_check = ON; PRAGMA trusted_schema = OFF")?;
            if file.is_blank()? {
                let schema = SCHEMA.join(";");
                let sql = format!("PRAGMA journal_mode = WAL; BEGIN; {schema}; PRAGMA user_version = {VERSION}");
                file.conn.execute_batch(&sql)?;
                file.commit(now, &[])?;
            }
            file.conn.execute_batch("PRAGMA synchronous = NORMAL; PRAGMA secure_delete = ON")?;
            Ok(file.load_if_current()?.map(|contents| (file, contents)))
        })
    }

    /// Checks the whole file without changing it, also while a replica writes it. Returns the number of segments, or `None` if the file is
    /// blank or of another version.
    pub fn verify(path: &Path) -> Result<Option<usize>, StorageError> {
        blaming_file(|| {
            let mut file = Self { conn: db::open_reader(path)?, moved_sum: 0 };
            file.begin()?;
            let Some(IndexContents { segments, .. }) = file.load_if_current()? else { return Ok(None) };
            file.moved_messages()?;
            let mut blocks = 0;
            for segment in &segments {
                blocks += file.check_blocks(segment)?;
            }
            if number(&file.conn, "SELECT count(*) FROM blocks", [])? != Some(blocks) {
                return Err(damaged("it has blocks that belong to no segment"));
            }
            let is_intact = file.conn.query_row("PRAGMA integrity_check(1)", [], |row| {
                Ok(row.get_ref(0)?.as_bytes().is_ok_and(|verdict| verdict == b"ok"))
            })?;
            if is_intact { Ok(Some(segments.len())) } else { Err(damaged("it fails SQLite's integrity check")) }
        })
    }

    pub fn remove(path: &Path) {
        for end in ["", "-wal", "-shm"] {
            // Most often there is none.
            let _ = fs::remove_file(db::companion_path(path, end));
        }
    }

    fn version(&self) -> Result<Option<u64>, StorageError> {
        number(&self.conn, "PRAGMA user_version", [])
    }

    fn is_blank(&self) -> Result<bool, StorageError> {
        Ok(self.version()? == Some(0) && number(&self.conn, "SELECT count(*) FROM sqlite_schema", [])? == Some(0))
    }

    /// Loads the file if it has the current version. The checksum includes the version, so damage to that number is not mistaken for the
    /// work of another release.
    fn load_if_current(&mut self) -> Result<Option<IndexContents>, StorageError> {
        if self.version()? == Some(VERSION) {
            return self.load().map(Some);
        }
        if self.load().is_ok() { Err(damaged("its version number has changed")) } else { Ok(None) }
    }

    /// Reads and checks the schema, the position and the segments.
    fn load(&mut self) -> Result<IndexContents, StorageError> {
        let mut schema = self.conn.prepare("SELECT sql FROM sqlite_schema ORDER BY rowid")?;
        if schema.query_map([], |row| row.get(0))?.collect::<Result<Vec<String>, _>>()? != SCHEMA {
            return Err(damaged("its schema has changed"));
        }
        let mut segments = Vec::new();
        for [number, after, upto, oldest, messages, size, stale, earliest, latest, crc] in
            numbers(&self.conn, "SELECT * FROM parts ORDER BY number", [])?
        {
            segments.push(Segment { number, after, upto, oldest, messages, size, stale, earliest, latest, crc });
        }
        let mut reached = self.conn.prepare("SELECT rowid, applied, changes, guests, crc FROM reached")?;
        let rows = reached.query_map([], |row| <(i64, Num, Num, Bits, Bits)>::try_from(row))?;
        let [(1, Num(applied), Num(changes), Bits(moved_sum), Bits(crc))] = rows.collect::<Result<Vec<_>, _>>()?[..]
        else {
            return Err(damaged("the record of its position is missing or repeated"));
        };
        let position = IndexPosition { applied, changes };
        if crc != checksum(position, moved_sum, &segments) {
            return Err(damaged("the checksum of its segments does not match"));
        }
        self.moved_sum = moved_sum;
        Ok(IndexContents { position, segments })
    }

    /// Begins a transaction, which [`IndexFile::commit`] ends.
    pub fn begin(&self) -> Result<(), StorageError> {
        blaming_file(|| db::execute(&self.conn, "BEGIN", []))
    }

    /// Records `position`, and commits the transaction. `segments` are all those that the file should have now. The checksum is computed
    /// from them and not from the file, so that it never covers up damage.
    pub fn commit(&self, position: IndexPosition, segments: &[Segment]) -> Result<(), StorageError> {
        let crc = checksum(position, self.moved_sum, segments);
        let row = params![Num(position.applied), Num(position.changes), Bits(self.moved_sum), Bits(crc)];
        blaming_file(|| {
            let sql = "REPLACE INTO reached (rowid, applied, changes, guests, crc) VALUES (1, ?1, ?2, ?3, ?4)";
            db::execute(&self.conn, sql, row)?;
            db::execute(&self.conn, "COMMIT", [])
        })
    }

    /// Writes a segment with its posting lists, replacing the segments with the numbers from `first` to its own. Returns the segment with
    /// its checksum.
    pub fn put(&self, first: u64, segment: &Segment, lists: &PostingLists) -> Result<Segment, StorageError> {
        let blocks = lists.blocks();
        let mut hasher = crc32fast::Hasher::new();
        for block in &blocks {
            hasher.update(&block.bytes);
        }
        let segment = Segment { crc: hasher.finalize().into(), ..*segment };
        blaming_file(|| {
            for sql in
                ["DELETE FROM blocks WHERE part BETWEEN ?1 AND ?2", "DELETE FROM parts WHERE number BETWEEN ?1 AND ?2"]
            {
                db::execute(&self.conn, sql, [first, segment.number].map(Num))?;
            }
            db::execute(
                &self.conn,
                "INSERT INTO parts VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10)",
                segment.row().map(Num),
            )?;
            let mut insert = self.conn.prepare_cached("INSERT INTO blocks VALUES (?1, ?2, ?3, ?4, ?5)")?;
            for Block { first, last, bytes } in blocks {
                let crc = segment.block_checksum(first, last, &bytes);
                insert.execute(params![
                    Num(segment.number),
                    last.0.to_be_bytes(),
                    first.0.to_be_bytes(),
                    crc,
                    bytes
                ])?;
            }
            Ok(segment)
        })
    }

    /// Reads the posting lists of the wanted words in one segment.
    pub fn lists(&self, segment: &Segment, wanted: &[WordRanges]) -> Result<EncodedLists, StorageError> {
        let mut lists = EncodedLists::default();
        self.visit_blocks(segment, wanted, |bytes| unpack(bytes, wanted, &mut lists))?;
        Ok(lists)
    }

    /// Checks all blocks of a segment, and returns their number.
    pub fn check_blocks(&self, segment: &Segment) -> Result<u64, StorageError> {
        let mut count = 0;
        self.visit_blocks(segment, &[Word::MIN..=Word::MAX], |_| {
            count += 1;
            Some(())
        })?;
        Ok(count)
    }

    /// Passes the bytes of each block that covers a wanted word to `visit`, which returns `None` if they are malformed. Fails unless each
    /// wanted word is covered by an intact block.
    fn visit_blocks(
        &self,
        segment: &Segment,
        wanted: &[WordRanges],
        mut visit: impl FnMut(&[u8]) -> Option<()>,
    ) -> Result<(), StorageError> {
        let (Some(least), Some(most)) = (wanted.first(), wanted.last()) else { return Ok(()) };
        blaming_file(|| {
            let sql = "SELECT first, last, rowid FROM blocks WHERE part = ?1 AND last >= ?2 ORDER BY last";
            let mut heads = self.conn.prepare_cached(sql)?;
            let mut heads = heads.query(params![Num(segment.number), least.start().0.to_be_bytes()])?;
            let mut block = self.conn.prepare_cached("SELECT crc, lists FROM blocks WHERE rowid = ?1")?;
            // The smallest word that the blocks so far do not cover.
            let mut uncovered = *least.start();
            while let Some(head) = heads.next()? {
                let word = |column| head.get(column).map(|bytes| Word(u128::from_be_bytes(bytes)));
                let first = word(0_usize)?;
                let last = word(1)?;
                if !(first..=last).contains(&uncovered) {
                    break;
                }
                if overlaps(wanted, first, last) {
                    let visited = block.query_row([head.get::<_, i64>(2)?], |row| {
                        let crc = row.get::<_, u32>(0)?;
                        let bytes = row.get_ref(1)?.as_blob()?;
                        Ok(if crc == segment.block_checksum(first, last, bytes) { visit(bytes) } else { None })
                    });
                    visited.optional()?.flatten().ok_or_else(|| damaged("the checksum of a block does not match"))?;
                }
                if last >= *most.end() {
                    return Ok(());
                }
                uncovered = Word(last.0 + 1);
            }
            Err(damaged("a block is missing or out of place"))
        })
    }

    pub fn set_stale(&self, segment: &Segment) -> Result<(), StorageError> {
        let sql = "UPDATE parts SET stale = ?2 WHERE number = ?1";
        blaming_file(|| db::execute(&self.conn, sql, [segment.number, segment.stale].map(Num)))
    }

    /// Deletes the record that an edited message is indexed in a later segment. Returns that segment's number, if there was a record.
    ///
    /// The answer is not checked, so it may only be used to count stale messages. After a wrong one, [`IndexFile::moved_messages`] fails.
    pub fn take_moved_message(&mut self, id: MessageId) -> Result<Option<u64>, StorageError> {
        let sql = "DELETE FROM guests WHERE message = ?1 RETURNING part";
        let found = blaming_file(|| numbers(&self.conn, sql, [Num(id.0)]))?;
        let Some(&[segment]) = found.first() else { return Ok(None) };
        self.moved_sum = self.moved_sum.wrapping_sub(MovedMessage { id, segment }.hash());
        Ok(Some(segment))
    }

    pub fn put_moved_message(&mut self, moved: MovedMessage) -> Result<(), StorageError> {
        self.moved_sum = self.moved_sum.wrapping_add(moved.hash());
        let sql = "INSERT INTO guests VALUES (?1, ?2)";
        blaming_file(|| db::execute(&self.conn, sql, [moved.id.0, moved.segment].map(Num)))
    }

    /// Returns all edited messages that are indexed in a later segment, sorted by id.
    pub fn moved_messages(&self) -> Result<Vec<MovedMessage>, StorageError> {
        let rows = blaming_file(|| numbers(&self.conn, "SELECT message, part FROM guests ORDER BY message", []))?;
        let moved: Vec<_> = rows.into_iter().map(|[id, segment]| MovedMessage { id: MessageId(id), segment }).collect();
        let sum = moved.iter().map(|moved| moved.hash()).fold(0, u64::wrapping_add);
        if sum == self.moved_sum && moved.is_sorted() {
            Ok(moved)
        } else {
            Err(damaged("the checksum of its edited messages does not match"))
        }
    }
}

/// Computes the checksum in the table `reached`.
fn checksum(position: IndexPosition, moved_sum: u64, segments: &[Segment]) -> u64 {
    let mut hasher = Xxh3::new();
    hasher.update([VERSION, position.applied, position.changes, moved_sum].map(u64::to_le_bytes).as_flattened());
    for segment in segments {
        hasher.update(segment.row().map(u64::to_le_bytes).as_flattened());
    }
    hasher.digest()
}

/// Runs `work` on the index file, and reports an error of SQLite as damage unless the machine has caused it. Damage takes many forms: one
/// flipped bit in the header makes SQLite call the file read-only, for example.
fn blaming_file<T>(work: impl FnOnce() -> Result<T, StorageError>) -> Result<T, StorageError> {
    work().map_err(|error| match error {
        StorageError::Sqlite(cause) => match cause.sqlite_error_code() {
            Some(
                ErrorCode::SystemIoFailure
                | ErrorCode::CannotOpen
                | ErrorCode::PermissionDenied
                | ErrorCode::OutOfMemory
                | ErrorCode::DatabaseBusy
                | ErrorCode::DatabaseLocked
                | ErrorCode::FileLockingProtocolFailed,
            ) => StorageError::Sqlite(cause),
            _ => damaged(cause.to_string()),
        },
        other => other,
    })
}

pub(super) fn damaged(what: impl Into<String>) -> StorageError {
    StorageError::IndexDamaged(what.into())
}
