//! Opens SQLite files.
//!
//! `locking_mode` stays NORMAL. EXCLUSIVE would save the -shm file, but then no second process could read the log of a
//! running replica, and `plainsong log` must. The lock on the data directory keeps second *writers* out.
//!
//! A warning: SQLite uses POSIX locks, which a process loses when it closes *any* descriptor of the file. So code in a
//! serving process must open `log.db` and `state.db` only through SQLite.
//!
//! No file of a replica is opened for writing through a symbolic link. Where other users can write, such as in /tmp,
//! one of them could have put a link there, to a file that only this user may write.
//!
//! **After a failed fsync, nothing in the system's memory is trusted.** Linux reports the error once, and keeps the pages
//! as if they had been written. So the process ends after such an error, and the next one writes the write-ahead log
//! again before it reads it: see [`rewrite_cached_data`]. Checkpoints report their errors, too: see [`open_writer`].

pub(super) mod inserts;
pub(super) mod lookups;
mod wal;

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rusqlite::backup::{Backup, StepResult};
use rusqlite::config::DbConfig;
use rusqlite::ffi::SQLITE_CANTOPEN_SYMLINK;
use rusqlite::hooks::Wal;
use rusqlite::types::ValueRef;
use rusqlite::{Connection, Error, ErrorCode, OpenFlags, Params, TransactionBehavior};
use rustix::fs::{Access, access};
use rustix::io::Errno;

use super::dir;
use super::error::{StorageError, is_full};

pub use wal::WalCopier;
pub(super) use wal::{reserve, rewrite_cached_data};

/// How long a writer waits for a reader that is just recovering or resetting the write-ahead log.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// The capacity of a connection's cache of prepared statements. Only those that are rarely used have to be prepared again.
const STATEMENTS_CACHED: usize = 192;

/// The size limit of a write-ahead log. One that grew larger, because a long reader delayed it, is truncated as soon as possible.
pub(super) const WAL_BYTES_KEPT: u32 = 64 << 20;

/// How much of its page cache an idle store keeps. The operating system still caches the other pages while it has memory.
const IDLE_CACHE_KIB: u32 = 1 << 10;

/// How many pages one step of a database copy transfers: 4 MiB.
const COPIED_PAGES: i32 = 1024;

/// The durability that a commit guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sync {
    /// Each commit is on the disk when it returns. This takes one fsync.
    Full,
    /// A commit survives a crash of the process, but not of the machine. It is never applied partly. No fsync.
    Normal,
}

/// Returns options for opening a file that refuse a symbolic link.
pub(super) fn no_follow_options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.custom_flags(libc::O_NOFOLLOW);
    options
}

/// Creates or truncates a file. Refuses a symbolic link.
pub(super) fn overwrite(path: &Path) -> io::Result<File> {
    no_follow_options().write(true).create(true).truncate(true).open(path)
}

/// Runs a statement that returns no rows. It is prepared once.
pub(super) fn execute(conn: &Connection, sql: &str, params: impl Params) -> Result<(), StorageError> {
    conn.prepare_cached(sql)?.execute(params)?;
    Ok(())
}

/// Opens a database, which must not be a symbolic link. The path of its folder may contain links: SQLite would refuse those too, so they
/// are resolved first.
pub(super) fn connect(path: &Path, flags: OpenFlags) -> Result<Connection, StorageError> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let folder = fs::canonicalize(folder).map_err(StorageError::io("find", folder))?;
    let resolved = path.file_name().map_or_else(|| folder.clone(), |name| folder.join(name));
    let flags = flags | OpenFlags::SQLITE_OPEN_NO_MUTEX | OpenFlags::SQLITE_OPEN_NOFOLLOW;
    Connection::open_with_flags(resolved, flags).map_err(|error| match error {
        Error::SqliteFailure(code, _) if code.extended_code.get() == SQLITE_CANTOPEN_SYMLINK => {
            StorageError::Symlink(path.to_owned())
        }
        other => other.into(),
    })
}

/// Returns the flags with which [`connect`] opens a file for writing, and creates it if it is missing.
pub(super) fn create() -> OpenFlags {
    OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_CREATE
}

/// Opens or creates a database for its only writer. First rewrites the write-ahead log with [`rewrite_cached_data`], so that nothing is trusted
/// that may not reach the disk.
pub(super) fn open_writer(path: &Path, sync: Sync, cache_kib: u32) -> Result<Connection, StorageError> {
    rewrite_cached_data(path)?;
    open_without_wal_rewrite(path, sync, cache_kib)
}

/// Opens or creates a database for writing without rewriting its write-ahead log, so this process may already have a writer open.
///
/// A commit that finds many pages in the write-ahead log copies them into the file. SQLite's own hook for this ignores
/// errors. But a page of the file whose fsync has failed is not written again once the next fsync succeeds, and the
/// write-ahead log begins again without it. Here the commit fails, and the process ends.
pub(super) fn open_without_wal_rewrite(path: &Path, sync: Sync, cache_kib: u32) -> Result<Connection, StorageError> {
    let mut conn = connect(path, create())?;
    prepare(&conn)?;
    let mode: String = conn.query_row("PRAGMA journal_mode = WAL", [], |row| row.get(0))?;
    if mode != "wal" {
        return Err(StorageError::NoWal(mode));
    }
    let synchronous = match sync {
        Sync::Full => "FULL",
        Sync::Normal => "NORMAL",
    };
    conn.execute_batch(&format!(
        "PRAGMA synchronous = {synchronous};
         PRAGMA journal_size_limit = {WAL_BYTES_KEPT};
         PRAGMA cache_size = -{cache_kib};
         PRAGMA temp_store = MEMORY;"
    ))?;
    let after_commit = move |wal: &mut Wal, pages| ignore_postponed(wal::checkpoint_if_due(wal, sync, pages));
    conn.wal_hook(Some(after_commit))?;
    Ok(conn)
}

/// Copies the write-ahead log into the database, as far as that is possible without waiting for a reader.
pub(super) fn checkpoint(conn: &Connection) -> Result<(), StorageError> {
    Ok(ignore_postponed(conn.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], |_| Ok(())))?)
}

/// Ignores the error of a checkpoint that a reader, a query of this connection or a full disk has prevented. A later one copies its pages.
fn ignore_postponed(checkpoint: rusqlite::Result<()>) -> rusqlite::Result<()> {
    match checkpoint {
        Err(error)
            if matches!(error.sqlite_error_code(), Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked)) =>
        {
            Ok(())
        }
        Err(error) if is_full(&error) => Ok(()),
        done => done,
    }
}

/// Shrinks the page cache to the most recently used [`IDLE_CACHE_KIB`]. It may then grow to `cache_kib` again.
pub(super) fn shrink_cache(conn: &Connection, cache_kib: u32) -> Result<(), StorageError> {
    Ok(conn.execute_batch(&format!("PRAGMA cache_size = -{IDLE_CACHE_KIB}; PRAGMA cache_size = -{cache_kib};"))?)
}

/// Returns the path of a database's write-ahead log.
pub(super) fn wal_path(file: &Path) -> PathBuf {
    companion_path(file, "-wal")
}

/// Returns the path of a database's companion file with the suffix `end`, such as `-wal`.
pub(super) fn companion_path(file: &Path, end: &str) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(end);
    name.into()
}

/// Removes a database that is not open, and the files next to it.
pub(super) fn remove(file: &Path) -> Result<(), StorageError> {
    dir::remove(file)?;
    ["-journal", "-wal", "-shm"].iter().try_for_each(|end| dir::remove(&companion_path(file, end)))
}

/// Copies a database as of one commit, while its writer continues. Runs `look` on that same commit, and returns its result.
pub(super) fn copy<T>(
    from: &Path,
    to: &Path,
    look: impl FnOnce(&Connection) -> Result<T, StorageError>,
) -> Result<T, StorageError> {
    let source = open_snapshot(from)?;
    let found = look(&source)?;
    copy_in_transaction(&source, to, &mut || false)?;
    Ok(found)
}

/// Copies the database as `source` sees it, which must come from [`open_snapshot`]. Fails with [`StorageError::Stopping`] if `should_stop`
/// returns `true`.
pub(super) fn copy_in_transaction(
    source: &Connection,
    to: &Path,
    should_stop: &mut dyn FnMut() -> bool,
) -> Result<(), StorageError> {
    let mut copy = connect(to, create())?;
    copy.execute_batch("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF;")?;
    copy_pages(source, &mut copy, should_stop)?;
    // A single file, without a write-ahead log.
    let _: String = copy.query_row("PRAGMA journal_mode = DELETE", [], |row| row.get(0))?;
    close(copy)
}

/// Opens a scratch database that has the contents of `from`, or is empty if that is missing. It is one of SQLite's temporary files, which
/// have no name: no other user can read it, and it ends with the process.
pub(super) fn private_copy(from: &Path) -> Result<Connection, StorageError> {
    let mut copy = as_scratch(Connection::open("")?)?;
    if from.exists() {
        copy_pages(&open_snapshot(from)?, &mut copy, &mut || false)?;
    }
    Ok(copy)
}

fn copy_pages(
    source: &Connection,
    copy: &mut Connection,
    should_stop: &mut dyn FnMut() -> bool,
) -> Result<(), StorageError> {
    let backup = Backup::new(source, copy)?;
    while backup.step(COPIED_PAGES)? != StepResult::Done {
        if should_stop() {
            return Err(StorageError::Stopping);
        }
    }
    Ok(())
}

/// Writes the rows of a database to the new file `to`, without any bytes of deleted rows. The caller syncs the file.
pub(super) fn vacuum_into(conn: &Connection, to: &Path) -> Result<(), StorageError> {
    conn.execute("VACUUM INTO ?1", [path_parameter(to)])?;
    Ok(())
}

/// Fails unless the pages of the database `file` fit together, and its indexes match their tables.
pub(super) fn check_pages(conn: &Connection, file: &'static str) -> Result<(), StorageError> {
    let finding: String = conn.query_row("PRAGMA integrity_check(1)", [], |row| row.get(0))?;
    if finding == "ok" { Ok(()) } else { Err(StorageError::corrupt(file, finding.replace('\n', " "))) }
}

/// Returns a path as the parameter of a statement. It need not be UTF-8.
pub(super) fn path_parameter(path: &Path) -> ValueRef<'_> {
    ValueRef::Text(path.as_os_str().as_encoded_bytes())
}

/// Checkpoints all commits into the main file, and syncs it. Fails with `BeingRead` if a reader prevents that.
pub(super) fn checkpoint_and_sync(conn: &Connection) -> Result<(), StorageError> {
    let is_read: bool = conn.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get(0))?;
    if is_read { Err(StorageError::BeingRead) } else { Ok(()) }
}

/// Runs `change` in one transaction on the database file `copy`, which is a copy of a live database. The caller syncs
/// the file.
pub(super) fn change(
    copy: &Path,
    change: impl FnOnce(&Connection) -> Result<(), StorageError>,
) -> Result<(), StorageError> {
    let mut conn = connect(copy, create())?;
    let _: String = conn.query_row("PRAGMA journal_mode = DELETE", [], |row| row.get(0))?;
    let tx = conn.transaction_with_behavior(TransactionBehavior::Immediate)?;
    change(&tx)?;
    tx.commit()?;
    close(conn)
}

/// Closes a database and reports any error, which dropping the connection would lose. Use it when the file is accessed by name next.
pub(super) fn close(conn: Connection) -> Result<(), StorageError> {
    Ok(conn.close().map_err(|(_, error)| error)?)
}

/// SQLite's page cache for a file from which no replica serves.
const SCRATCH_CACHE_KIB: u32 = 128 << 10;

/// Creates a database that is worthless until it is finished: it has no journal, no fsync and no second user. Code that keeps the file must
/// sync it after closing it.
pub(super) fn create_scratch(path: &Path) -> Result<Connection, StorageError> {
    as_scratch(connect(path, create())?)
}

fn as_scratch(conn: Connection) -> Result<Connection, StorageError> {
    prepare(&conn)?;
    conn.execute_batch(&format!(
        "PRAGMA locking_mode = EXCLUSIVE;
         PRAGMA journal_mode = OFF;
         PRAGMA synchronous = OFF;
         PRAGMA cache_size = -{SCRATCH_CACHE_KIB};
         PRAGMA temp_store = MEMORY;"
    ))?;
    Ok(conn)
}

/// Opens a file without locks and without its write-ahead log. This does not delay the writer, but the pages can be inconsistent.
pub(super) fn open_unlocked(path: &Path) -> Result<Connection, StorageError> {
    let name = path.to_str().ok_or_else(|| StorageError::NoLog(path.to_owned()))?;
    let name = name.replace('%', "%25").replace('?', "%3f").replace('#', "%23");
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let conn = Connection::open_with_flags(format!("file:{name}?immutable=1"), flags)?;
    prepare(&conn)?;
    Ok(conn)
}

/// Opens an existing file that another process may be writing.
pub(super) fn open_reader(path: &Path) -> Result<Connection, StorageError> {
    match access(path, Access::READ_OK) {
        Ok(()) => {}
        Err(Errno::ACCESS) => return Err(StorageError::Forbidden(path.to_owned())),
        Err(_) => return Err(StorageError::NoLog(path.to_owned())),
    }
    let conn = connect(path, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    prepare(&conn)?;
    Ok(conn)
}

/// Opens an existing file, and shows it as it is now for as long as the connection is open. Until then, its write-ahead log can only grow.
pub(super) fn open_snapshot(path: &Path) -> Result<Connection, StorageError> {
    let conn = open_reader(path)?;
    conn.execute_batch("BEGIN")?;
    // The snapshot is taken by the first read. Without one, a copy would begin again after each commit of the writer.
    conn.query_row("PRAGMA schema_version", [], |_| Ok(()))?;
    Ok(conn)
}

fn prepare(conn: &Connection) -> Result<(), StorageError> {
    conn.busy_timeout(BUSY_TIMEOUT)?;
    conn.set_prepared_statement_cache_capacity(STATEMENTS_CACHED);
    // Otherwise SQLite parses each statement with a `LIMIT ?` or `OFFSET ?` again for each execution, to see whether another
    // number wants another plan: half of the time of a request with a key.
    conn.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    // A damaged page must give an error, not a wild read; damaged schema text must not run functions.
    conn.execute_batch("PRAGMA cell_size_check = ON; PRAGMA trusted_schema = OFF;")?;
    // On macOS, fsync leaves the data in the drive's cache. Other systems ignore these settings.
    conn.execute_batch("PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON;")?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commits_and_checkpoints_flush_the_drive_on_macos() {
        let folder = tempfile::tempdir().expect("a folder");
        let writer = open_writer(&folder.path().join("log.db"), Sync::Full, IDLE_CACHE_KIB).expect("it opens");
        for setting in ["fullfsync", "checkpoint_fullfsync"] {
            assert_eq!(writer.query_row(&format!("PRAGMA {setting}"), [], |row| row.get(0)), Ok(true), "{setting}");
        }
    }

    #[test]
    fn a_copy_ends_although_its_source_commits_after_every_step() {
        let folder = tempfile::tempdir().expect("a folder");
        let [from, to] = ["from.db", "to.db"].map(|name| folder.path().join(name));
        let writer = open_writer(&from, Sync::Normal, IDLE_CACHE_KIB).expect("it opens");
        let three_steps = 10 << 20;
        writer.execute_batch("CREATE TABLE rows (value)").expect("written");
        writer.execute("INSERT INTO rows VALUES (zeroblob(?1))", [three_steps]).expect("written");
        let mut commits = 0;
        let mut commit = || {
            writer.execute("INSERT INTO rows VALUES (1)", []).expect("written");
            commits += 1;
            commits > 10
        };
        copy_in_transaction(&open_snapshot(&from).expect("it opens"), &to, &mut commit).expect("it ends");
        assert_eq!(commits, 2);
        let copy = open_reader(&to).expect("it opens");
        assert_eq!(copy.query_row("SELECT count(*) FROM rows", [], |row| row.get(0)), Ok(1));
    }
}
