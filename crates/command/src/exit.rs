//! Exit codes, and why a subcommand failed. Scripts can rely on the codes.

use std::error::Error;
use std::io;
use std::process::ExitCode;

use plainsong_client::ConnectError;
use plainsong_migration::MigrationError;
use plainsong_server::config::ConfigError;
use plainsong_server::server::ServerError;
use plainsong_storage::StorageError;

/// An exit code. The numbers are those of BSD's `sysexits.h`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    /// The command succeeded, or the reader closed standard output early (`plainsong log -i 1 | head`).
    Done = 0,
    /// Failed, without a more specific code.
    Failed = 1,
    /// The command line is invalid. For errors that clap detects, clap itself exits with this code.
    Usage = 2,
    /// Files are damaged.
    Data = 65,
    /// The named files do not exist, or this user may not read them.
    NoInput = 66,
    /// Nothing answers, or a port is in use.
    Unavailable = 69,
    /// Reading or writing failed.
    Io = 74,
    /// A temporary failure, for example because there is no leader or the replica is still running.
    Temporary = 75,
    /// The config is missing or wrong.
    Config = 78,
}

impl Exit {
    /// Exit code 1, which monitoring systems read as a warning.
    pub const WARNING: Self = Self::Failed;
    /// Exit code 2, which monitoring systems read as critical.
    pub const CRITICAL: Self = Self::Usage;

    /// Interprets the nonzero exit code of one of our own processes. An unknown code becomes `Failed`.
    #[must_use]
    pub fn from_code(code: i32) -> Self {
        const KNOWN: [Exit; 7] =
            [Exit::Usage, Exit::Data, Exit::NoInput, Exit::Unavailable, Exit::Io, Exit::Temporary, Exit::Config];
        KNOWN.into_iter().find(|&exit| exit as i32 == code).unwrap_or(Self::Failed)
    }

    /// Returns the code's meaning in a few words.
    #[must_use]
    pub fn meaning(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Failed => "failed",
            Self::Usage => "wrong usage",
            Self::Data => "damaged files",
            Self::NoInput => "no such files",
            Self::Unavailable => "unavailable",
            Self::Io => "input or output failed",
            Self::Temporary => "no leader",
            Self::Config => "bad config",
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

/// Why a subcommand failed: a text that says what to do, and the exit code. No caller tells errors apart any further, and the code that
/// fails is best placed to choose both.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct Failure {
    exit: Exit,
    message: String,
}

impl Failure {
    /// Creates a failure whose `message` says what happened, and what to do.
    pub fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self { exit, message: message.into() }
    }

    /// Creates a failure from an error and its chain of causes. A cause that the text already ends with is not repeated.
    pub fn of(exit: Exit, error: &dyn Error) -> Self {
        let mut message = error.to_string();
        let mut cause = error.source();
        while let Some(error) = cause {
            let why = format!(": {error}");
            if !message.ends_with(&why) {
                message += &why;
            }
            cause = error.source();
        }
        Self { exit, message }
    }

    /// Prefixes the failure's text with what failed.
    pub fn within(self, what: &str) -> Self {
        Self { message: format!("{what}: {self}"), ..self }
    }

    /// Returns the failure's exit code.
    #[must_use]
    pub fn exit(&self) -> Exit {
        self.exit
    }
}

impl From<ConfigError> for Failure {
    fn from(error: ConfigError) -> Self {
        Self::of(Exit::Config, &error)
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        let exit = if error.kind() == io::ErrorKind::BrokenPipe { Exit::Done } else { Exit::Io };
        Self::of(exit, &error)
    }
}

impl From<ConnectError> for Failure {
    fn from(error: ConnectError) -> Self {
        let exit = if error == ConnectError::NoServers { Exit::Usage } else { Exit::Unavailable };
        Self::of(exit, &error)
    }
}

impl From<StorageError> for Failure {
    fn from(error: StorageError) -> Self {
        let exit = match error {
            StorageError::NoLog(_) | StorageError::Forbidden(_) | StorageError::NoBackup(_) => Exit::NoInput,
            StorageError::InUse { .. } => Exit::Temporary,
            _ if error.is_damage() => Exit::Data,
            _ => Exit::Io,
        };
        Self::of(exit, &error)
    }
}

impl From<MigrationError> for Failure {
    fn from(error: MigrationError) -> Self {
        let exit = match error {
            MigrationError::Storage(error) => return error.into(),
            MigrationError::Io(error) if error.kind() == io::ErrorKind::BrokenPipe => return error.into(),
            MigrationError::NoInput { .. } => Exit::NoInput,
            MigrationError::Damaged(_) => Exit::Data,
            MigrationError::Refused(_) => Exit::Failed,
            MigrationError::Io(_) | MigrationError::Sorting(_) => Exit::Io,
        };
        Self::of(exit, &error)
    }
}

impl From<ServerError> for Failure {
    fn from(error: ServerError) -> Self {
        let exit = match error {
            ServerError::NoSuchReplica { .. }
            | ServerError::Config(_)
            | ServerError::JoinRefused(_)
            | ServerError::OtherRelease(_)
            | ServerError::Removed { .. }
            | ServerError::Succeeded { .. } => Exit::Config,
            ServerError::PortTaken { .. } | ServerError::DuplicateId { .. } => Exit::Unavailable,
            ServerError::Storage(_)
            | ServerError::DiskFull
            | ServerError::PortClosed(_)
            | ServerError::System { .. } => Exit::Io,
        };
        Self::new(exit, error.to_string())
    }
}
