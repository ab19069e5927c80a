//! `plainsong backup` copies a replica's files.
//!
//! A backup is taken while the replica runs. If the replica is serving, the backup contains everything that any replica had acknowledged
//! before the backup began: the command first sends a read, which the replica answers only once it has applied all of that.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, ValueHint};
use plainsong_command::access::wire::ReplicaConnection;
use plainsong_command::progress::ProgressLine;
use plainsong_command::{Failure, block_on, load, output};
use plainsong_deploy::restore::{settings, warn_of_other_clusters};
use plainsong_deploy::status::LOST_FILES_ADVICE;
use plainsong_server::config::{Config, is_built_in, is_in_image};
use plainsong_server::mounts::lasting_mount;
use plainsong_storage::{Backup, series};

use super::ReplicaDirArgs;
use super::missing::{self, FETCHED_WITHIN};

/// The arguments of `plainsong backup`.
#[derive(Args, Debug)]
pub struct BackupArgs {
    #[command(flatten)]
    pub source: ReplicaDirArgs,
    /// The directory to create for the backup; without --keep, it must not exist yet
    #[arg(long, value_name = "FOLDER", value_hint = ValueHint::DirPath)]
    pub to: PathBuf,
    /// Create the backup inside FOLDER, named after the time, and then delete all but the newest COUNT such backups there
    #[arg(long, value_name = "COUNT")]
    pub keep: Option<NonZeroUsize>,
}

/// Runs `plainsong backup`.
pub fn backup(args: &BackupArgs, config: &Path) -> Result<(), Failure> {
    let dir = args.source.locate(config)?;
    let serves = is_serving(&args.source, config)?;
    if !serves {
        output::print_stderr(
            "this replica is not serving: the backup has only what is on its disk, and may lack newer acknowledged messages",
        );
    }
    if args.keep.is_some() {
        // A timer would otherwise fill the disks of all hosts in the same night.
        plainsong_storage::require_backup_space(&dir, &args.to).map_err(|error| {
            let failure = Failure::from(error);
            let next = format!("if old backups fill {}, delete some, and keep fewer", args.to.display());
            Failure::new(failure.exit(), format!("no backup was taken: {failure}\n{next}"))
        })?;
    }
    let name = series::new_name();
    let to = if args.keep.is_some() { args.to.join(&name) } else { args.to.clone() };
    let patience = if serves { FETCHED_WITHIN } else { Duration::ZERO };
    let (Backup { last, applied, bytes, files, .. }, missing) =
        plainsong_storage::backup(&dir, &to, patience, &mut ProgressLine::callback("copying files", "MiB", 20))?;
    if !missing.is_empty() {
        output::print_stderr(&format!(
            "the backup has all messages, but not these files, which are missing or damaged on this replica:\n{}\nnext: {}",
            missing::list(&missing),
            LOST_FILES_ADVICE
        ));
    }
    if args.source.id.is_some() && !is_built_in(config) {
        settings::save(config, &load(config, &args.source.data)?, &to)
            .map_err(|error| Failure::from(error).within("the backup has all messages, but not the config"))?;
    }
    if let Some(keep) = args.keep {
        let has_missing_file =
            |old: &Path| missing.iter().any(|(hash, _)| old.join("files").join(hash.to_string()).exists());
        let spared = series::prune(&args.to, &name, keep, has_missing_file)
            .map_err(|error| Failure::from(error).within("the backup is complete, but an old one cannot be deleted"))?;
        let others = warn_of_other_clusters(&args.to, &to);
        for name in spared.iter().filter(|name| !others.contains(&args.to.join(name))) {
            output::print_stderr(&format!(
                "{name} is kept, as the last backup from before a restore or a recovery: delete it once you do not need it"
            ));
        }
    }
    if is_in_image() && lasting_mount(&to).is_none() {
        output::print_stderr(&format!(
            "warning: THIS BACKUP WILL BE LOST when the container is replaced, as in an upgrade, because {} is not mounted\n\
             copy it out with `docker cp`, and mount a folder of the host there",
            args.to.display()
        ));
    }
    let to = to.display();
    let mib = bytes >> 20;
    let files = match files.0 {
        0 => String::new(),
        count => format!(", files: {count}"),
    };
    Ok(output::print(&format!("{to}: entries up to {last}, the state after entry {applied}{files}, {mib} MiB\n"))?)
}

/// Returns whether the replica that `source` names is serving clients. It is `false` if `source` gives a directory
/// instead of a replica id.
pub(super) fn is_serving(source: &ReplicaDirArgs, config: &Path) -> Result<bool, Failure> {
    match source.id {
        Some(id) => Ok(block_on(is_current(&load(config, &source.data)?, id))?),
        None => Ok(false),
    }
}

/// Whether the replica has applied everything that was acknowledged before.
async fn is_current(config: &Config, id: u16) -> bool {
    let Some(replica) = config.replica(id) else { return false };
    ReplicaConnection::serving(&replica.client_address()).await.is_some()
}
