//! What the operator's tools (`log`, `replay`, `verify`, `rebuild`, `recover`, `backup`, `export`) share: finding the files of a replica, and
//! asking for confirmation.

pub(super) mod backup;
pub(super) mod export;
pub(super) mod log;
pub(super) mod rebuild;
pub(super) mod recover;
pub(super) mod replay;
mod spool;
pub(super) mod verify;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{ArgGroup, Args, ValueHint};
use plainsong_command::{DataArg, Exit, Failure, load};

/// How long a tool waits for a running replica to write its state.
const WRITTEN_WITHIN: Duration = Duration::from_secs(5);

/// The replica whose files a tool uses.
#[derive(Args, Debug, Default)]
#[group(skip)]
#[command(group = ArgGroup::new("whose").required(true))]
pub struct ReplicaDirArgs {
    /// The id of the replica, as given in the config
    #[arg(short, long, value_name = "ID", group = "whose")]
    pub id: Option<u16>,
    #[command(flatten)]
    pub data: DataArg,
    /// The replica's data directory, as an alternative to -i and the config
    #[arg(value_name = "DIR", group = "whose", conflicts_with = "dir", value_hint = ValueHint::DirPath)]
    pub folder: Option<PathBuf>,
}

impl ReplicaDirArgs {
    /// Returns the replica's data directory. A replica that was removed from the config may still have files.
    pub(super) fn locate(&self, config: &Path) -> Result<PathBuf, Failure> {
        if let Some(folder) = &self.folder {
            return Ok(folder.clone());
        }
        let id = self.id.expect("the command line has one of the two");
        let config = load(config, &self.data)?;
        let dir = config.replica_dir(id);
        if config.replica(id).is_none() && dir.try_exists().is_ok_and(|exists| !exists) {
            let next = "choose another id with -i, or another directory with --data";
            let message = format!("no replica {id} in the config, and no log in {}: {next}", dir.display());
            return Err(Failure::new(Exit::Config, message));
        }
        Ok(dir)
    }
}

/// The arguments that select the log which a command reads: that of one replica, and the archive of its compacted entries.
#[derive(Args, Debug, Default)]
#[group(skip)]
pub struct LogSourceArgs {
    #[command(flatten)]
    pub source: ReplicaDirArgs,
    /// The directory of the log archive [default: the replica's subdirectory of `log.archive` in the config]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub archive: Option<PathBuf>,
}

impl LogSourceArgs {
    /// Returns the replica's data directory, and the folder of its archive if there is one.
    pub(super) fn locate(&self, config: &Path) -> Result<(PathBuf, Option<PathBuf>), Failure> {
        let archive = match (&self.archive, self.source.id) {
            (Some(dir), _) => Some(dir.clone()),
            (None, Some(id)) => load(config, &self.source.data)?.archive_dir(id),
            (None, None) => None,
        };
        Ok((self.source.locate(config)?, archive))
    }
}

/// Creates the failure of a tool that cannot do what was asked. `why` gives the reason, and says what to do.
pub(super) fn cannot_proceed(why: impl Into<String>) -> Failure {
    Failure::new(Exit::Failed, why)
}
