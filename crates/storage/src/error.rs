//! The errors of the storage, sorted by what the caller must do.

use std::io;
use std::path::PathBuf;

use plainsong_consensus::{Index, ReplicaId};
use rusqlite::ErrorCode;
use rusqlite::ffi::{SQLITE_CANTOPEN, SQLITE_IOERR_SHMSIZE, SQLITE_IOERR_WRITE};

/// The name of the state's database file, which is derived from the log.
pub(super) const STATE: &str = "state.db";

/// An error of the storage. Only [`StorageError::Full`] may be retried. After any other error, a serving process stops,
/// because the content of the disk is unknown.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum StorageError {
    #[error("the disk is full: nothing was changed; free some space, and the replica continues")]
    Full,
    #[error(
        "entry {index} of the replay log is damaged ({what}). Nothing was truncated. Check the disk; then set this \
         replica's data directory aside and start it blank: it then copies the data from the other replicas"
    )]
    Damaged { index: Index, what: &'static str },
    #[error(
        "{file} is damaged ({what}). If it is state.db, the replica sets it aside and derives it again from the log. \
         If it is log.db, set the data directory aside and start the replica blank: it then copies the data from the other replicas"
    )]
    Corrupt { file: &'static str, what: String },
    #[error(
        "the replay log ends at entry {last}, but entry {applied} was applied: the disk has lost its tail. This replica \
         counts as wiped: set its files aside and start it blank: it then copies the data from the other replicas"
    )]
    LogBehindState { last: Index, applied: Index },
    #[error(
        "the replay log is blank, but state.db next to it is not: the disk has lost the log. This replica counts as \
         wiped: set its files aside and start it blank: it then copies the data from the other replicas"
    )]
    LogLost,
    #[error("entry {0} was removed from the log while it was read: try again")]
    CompactedMeanwhile(Index),
    #[error(
        "the replay log begins after entry {base}, but the state has applied only {applied} entries: the rest was compacted \
         away, and it cannot be derived again here. This replica counts as wiped: set its files aside and start it blank, \
         so that it copies the data from the other replicas"
    )]
    StateLost { base: Index, applied: Index },
    #[error("another process is reading the files, such as a running or suspended `backup`, `replay` or `verify`")]
    BeingRead,
    #[error("{0}")]
    CannotForget(String),
    #[error("the replica is shutting down")]
    Stopping,
    #[error("the fetched snapshot of the state is damaged ({0}): it is fetched again")]
    BadCopy(&'static str),
    #[error("the search index in search.db is damaged ({0})")]
    IndexDamaged(String),
    #[error("the search index in search.db cannot be used, because {0}")]
    IndexOutdated(&'static str),
    #[error("the file's contents do not match its hash")]
    BadFile,
    #[error(
        "{path} is damaged ({what}): put a file with these entries from another replica's archive in its place, or \
         restore it from a backup"
    )]
    ArchiveDamaged { path: PathBuf, what: &'static str },
    #[error("{0} is the archive of another log: move it away, or name another folder in `log.archive`")]
    ForeignArchive(PathBuf),
    #[error("{0} is not a backup: it has no backup.txt")]
    NoBackup(PathBuf),
    #[error(
        "{0} does not match the backup's record: use another backup; if there is none, `plainsong backup FOLDER --to NEW` makes one of \
         what is intact"
    )]
    BadBackup(PathBuf),
    #[error("these are the files of a replica that had not joined a cluster yet, so there is nothing to restore")]
    NotFounded,
    #[error(
        "a snapshot of the state needs {needed} MiB, including the reserve, but only {free} MiB are free: free some space"
    )]
    NoRoom { needed: u64, free: u64 },
    #[error(
        "it could fill the disk: {folder} needs {needed} MiB, which is twice the backup's size and a reserve, but only {free} MiB are free"
    )]
    NoRoomForBackup { folder: PathBuf, needed: u64, free: u64 },
    #[error(
        "state.db belongs to another log than log.db next to it. Move state.db (and its -wal and -shm) away and start \
         again: it is rebuilt from the log"
    )]
    ForeignState,
    #[error(
        "{path} belongs to replica {found}, not to replica {wanted}: start it with -i {found}, or use another --data"
    )]
    OtherReplica { path: PathBuf, found: ReplicaId, wanted: ReplicaId },
    #[error(
        "{path} belongs to cluster {found:?}, but the configuration says {wanted:?}: correct `cluster` or `data_dir`"
    )]
    OtherCluster { path: PathBuf, found: String, wanted: String },
    #[error("{path} is in use by {holder}: stop that one first, or give this one another --data")]
    InUse { path: PathBuf, holder: String },
    #[error(
        "{0} is a symbolic link, which is not allowed for a replica's files: remove it, and see who can write to its folder; to use \
         another disk, set `data_dir`"
    )]
    Symlink(PathBuf),
    #[error("{0} does not exist: is this the data directory of a replica that has run?")]
    NoLog(PathBuf),
    #[error("{0}: this user may not read it: run this as the user of the replicas")]
    Forbidden(PathBuf),
    #[error("{0} already exists, and is not overwritten: name an empty or new directory, or move this one away")]
    Occupied(PathBuf),
    #[error("{0} already exists; a backup creates its own directory, so name one that does not exist yet")]
    BackupTargetExists(PathBuf),
    #[error(
        "the files of this replica contain entries of a later release of plainsong: install that release again, or a \
         newer one"
    )]
    NewerRelease,
    #[error(
        "{0} was written by version 0.1, whose files later versions cannot read. Set the data directories of all replicas aside, and \
         start again with empty ones: accounts and messages are not taken over. To read the old ones, use version 0.1"
    )]
    ObsoleteRelease(&'static str),
    #[error("{file} has schema {found}, this program knows {known}: use the version of plainsong that wrote it")]
    Schema { file: &'static str, found: u64, known: u64 },
    #[error("SQLite cannot keep a write-ahead log on this file system (it offers {0:?}): use a local disk")]
    NoWal(String),
    #[error("cannot {doing} {path}: {source}{}", advice_for(source))]
    Io { doing: &'static str, path: PathBuf, source: io::Error },
    #[error("SQLite: {0}")]
    Sqlite(rusqlite::Error),
}

fn advice_for(source: &io::Error) -> &'static str {
    match source.kind() {
        // Root once ran the replica by hand, or restored a backup.
        io::ErrorKind::PermissionDenied => "; if it is another user's, give the folder back with `chown -R`",
        _ => "",
    }
}

impl StorageError {
    /// Returns whether the error means that the data files can only be used by a newer or an older release of the
    /// program.
    pub fn is_of_another_release(&self) -> bool {
        matches!(self, Self::NewerRelease | Self::ObsoleteRelease(_) | Self::Schema { .. })
    }

    /// Returns whether the failed write changed nothing, and may be retried.
    pub fn can_retry(&self) -> bool {
        matches!(self, Self::Full)
    }

    /// Returns whether the disk is at fault, rather than the contents of a file.
    pub fn is_failed_disk(&self) -> bool {
        match self {
            Self::Io { .. } => true,
            Self::Sqlite(error) => error.sqlite_error_code() == Some(ErrorCode::SystemIoFailure),
            _ => false,
        }
    }

    /// Returns whether the data directory has lost data that this replica has acknowledged, so that its log and state must be moved aside,
    /// and the replica must start as if its disk had been wiped.
    pub fn counts_as_wiped(&self) -> bool {
        matches!(self, Self::LogBehindState { .. } | Self::LogLost | Self::StateLost { .. })
    }

    /// Returns a short label for this error, for the name of the folder into which the unusable log or state is moved.
    pub fn reason(&self) -> &'static str {
        match self {
            Self::LogBehindState { .. } | Self::LogLost => "log-behind-state",
            Self::StateLost { .. } => "state-behind-log",
            _ => "unusable",
        }
    }

    /// Returns whether the error means that only the state database is unusable, so that it must be moved aside and
    /// rebuilt from the log.
    pub fn is_state_unusable(&self) -> bool {
        matches!(self, Self::Corrupt { file: STATE, .. } | Self::Schema { file: STATE, .. })
    }

    /// Returns whether the error means that files are damaged.
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Damaged { .. } | Self::Corrupt { .. } | Self::ArchiveDamaged { .. } => true,
            Self::BadBackup(_) | Self::IndexDamaged(_) => true,
            Self::LogBehindState { .. } | Self::LogLost | Self::StateLost { .. } => true,
            Self::Sqlite(error) => is_damage(error),
            _ => false,
        }
    }

    /// Describes damage without the advice, which is for a replica's own files.
    pub fn without_advice(&self) -> String {
        match self {
            Self::Damaged { index, what } => format!("entry {index} of the log is damaged ({what})"),
            Self::Corrupt { file, what } => format!("{file} is damaged ({what})"),
            other => other.to_string(),
        }
    }

    /// Classifies an error from using the state database: SQLite errors that only a damaged file can cause become
    /// `Corrupt`, and others are returned unchanged. This is safe to conclude because that file has only one writer,
    /// which uses a few fixed statements.
    pub fn of_state(self) -> Self {
        match self {
            Self::Sqlite(error) if is_damage(&error) => Self::corrupt(STATE, error.to_string()),
            other => other,
        }
    }

    /// Creates the error for a damaged state.
    pub fn corrupt_state(what: impl Into<String>) -> Self {
        Self::corrupt(STATE, what)
    }

    pub(super) fn io(doing: &'static str, path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Self {
        let path = path.into();
        move |source| match source.raw_os_error() {
            // After a failed fsync, something may have changed.
            _ if doing != "sync" && lacks_space(&source) => Self::Full,
            Some(libc::ELOOP) => Self::Symlink(path),
            _ => Self::Io { doing, path, source },
        }
    }

    pub(super) fn corrupt(file: &'static str, what: impl Into<String>) -> Self {
        Self::Corrupt { file, what: what.into() }
    }

    /// Converts SQLite's report of a corrupt database into `Corrupt`, naming `file`. Other errors are returned
    /// unchanged.
    pub(super) fn in_file(self, file: &'static str) -> Self {
        match self {
            Self::Sqlite(rusqlite::Error::SqliteFailure(error, what)) if is_corrupt(error.code) => {
                Self::Corrupt { file, what: what.unwrap_or_else(|| error.to_string()) }
            }
            other => other,
        }
    }
}

/// Returns whether an SQLite error means damage: a fixed statement fails, or finds a cell, row or key that none of ours has written.
fn is_damage(error: &rusqlite::Error) -> bool {
    use rusqlite::Error as Of;
    match error {
        Of::SqliteFailure(error, _) | Of::SqlInputError { error, .. } => {
            is_corrupt(error.code)
                || matches!(error.code, ErrorCode::Unknown | ErrorCode::ConstraintViolation | ErrorCode::TypeMismatch)
        }
        Of::FromSqlConversionFailure(..)
        | Of::IntegralValueOutOfRange(..)
        | Of::InvalidColumnType(..)
        | Of::Utf8Error(..)
        | Of::QueryReturnedNoRows => true,
        _ => false,
    }
}

fn is_corrupt(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase)
}

impl From<rusqlite::Error> for StorageError {
    fn from(error: rusqlite::Error) -> Self {
        if is_full(&error) { Self::Full } else { Self::Sqlite(error) }
    }
}

/// Returns whether SQLite failed for lack of space, and changed nothing. Call it right after the failure: it reads this thread's `errno` to
/// tell an exhausted quota (EDQUOT) from a failing disk.
///
/// SQLite's unix layer turns ENOSPC of a write into SQLITE_FULL, but not EDQUOT. Growing the -shm file has a code of its
/// own. A failed *fsync* for want of space is not among them on purpose: its pages may or may not be on the disk.
pub(super) fn is_full(error: &rusqlite::Error) -> bool {
    let rusqlite::Error::SqliteFailure(error, _) = error else { return false };
    match error.extended_code.get() {
        SQLITE_IOERR_SHMSIZE => true,
        SQLITE_IOERR_WRITE | SQLITE_CANTOPEN => lacks_space(&io::Error::last_os_error()),
        _ => error.code == ErrorCode::DiskFull,
    }
}

/// Whether the disk is full, or a quota used up.
pub(super) fn lacks_space(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
