//! Why an import or an export fails.

use std::io;
use std::path::PathBuf;

use plainsong_storage::StorageError;

/// Why an import or an export has failed.
#[derive(Debug, thiserror::Error)]
pub enum MigrationError {
    /// The export, or a file in it, does not exist or may not be read.
    #[error("cannot open {}", path.display())]
    NoInput {
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The input is not an export, is damaged, or exceeds a limit. The text names the file, and the line if there is one.
    #[error("{0}")]
    Damaged(String),
    /// The operator asked for something that cannot be done.
    #[error("{0}")]
    Refused(String),
    /// The output or a temporary file cannot be written.
    #[error("cannot write the output or a temporary file")]
    Io(#[from] io::Error),
    /// The temporary database in which messages are sorted has failed.
    #[error("cannot sort the messages in the temporary directory, which TMPDIR chooses")]
    Sorting(#[from] rusqlite::Error),
    /// The replica's files cannot be read.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl MigrationError {
    /// Creates the error for a problem with a whole file of the export.
    pub(crate) fn in_file(file: &str, what: impl ToString) -> Self {
        Self::Damaged(format!("{}: {}", file.escape_debug(), what.to_string()))
    }

    /// Creates the error for a problem in one line of a file of the export.
    pub(crate) fn at_line(file: &str, line: u64, what: impl ToString) -> Self {
        Self::Damaged(format!("{}, line {line}: {}", file.escape_debug(), what.to_string()))
    }
}

impl From<std::convert::Infallible> for MigrationError {
    fn from(never: std::convert::Infallible) -> Self {
        match never {}
    }
}

pub(crate) type Result<T> = std::result::Result<T, MigrationError>;
