//! `plainsong backup`: takes a backup here or fetches one from a host, and keeps a series of them.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use plainsong_command::{Failure, load, output};
use plainsong_deploy::backup::{Source, Taken, fetch, pruning};
use plainsong_server::config::is_in_image;
use plainsong_server::mounts::lasting_mount;
use plainsong_storage::{Backup, series};

use super::ReplicaDirArgs;

/// The text at the end of `--help`.
pub const HELP: &str = "\
Without -i or a directory, the command takes the backup on one of the hosts, brings it to this machine, and checks it.

Examples:
  plainsong backup --to ~/backups/monday
  plainsong backup --to ~/backups --keep 14
  plainsong backup -i 1 --to /backups/monday   (on the host of replica 1)

`plainsong apply --backups 14` sets how many daily backups each host keeps.";

/// The arguments of `plainsong backup`.
#[derive(Args, Debug)]
#[command(mut_group("whose", |group| group.required(false)))]
pub struct BackupArgs {
    #[command(flatten)]
    pub source: ReplicaDirArgs,
    /// The directory to create for the backup; without --keep, it must not exist yet
    #[arg(long, value_name = "FOLDER", value_hint = ValueHint::DirPath)]
    pub to: PathBuf,
    /// Create the backup inside FOLDER, named after the time, and then delete all but the newest COUNT such backups there. One that
    /// reaches further than the new one stays, and the exit code is then 1
    #[arg(long, value_name = "COUNT")]
    pub keep: Option<NonZeroUsize>,
    /// The prefix that runs a command as root on another host; {host} stands for its name. It is remembered [default: the last one, or
    /// else ssh {host}]
    #[arg(long, value_name = "COMMAND", conflicts_with = "whose")]
    pub via: Option<String>,
}

/// Runs `plainsong backup`.
pub fn backup(args: &BackupArgs, file: &Path) -> Result<(), Failure> {
    let to = if args.keep.is_some() { args.to.join(series::new_name()) } else { args.to.clone() };
    let dir =
        (args.source.id.is_some() || args.source.folder.is_some()).then(|| args.source.locate(file)).transpose()?;
    let taken = match &dir {
        Some(dir) => take_here(args, file, dir, &to)?,
        None => fetch::run(file, &load(file, &args.source.data)?, &to, args.via.as_deref())?,
    };
    let Backup { extent, applied, bytes, files, is_cut, .. } = taken.backup;
    if is_cut {
        output::print_stderr(&format!(
            "warning: no sound log was found, so the log of this backup is cut after entry {applied}: it can be restored, but \
             `plainsong replay` cannot go further back"
        ));
    }
    if let Some(keep) = args.keep {
        pruning::prune(&args.to, &taken, keep)?;
    }
    if let Some(dir) = &dir {
        plainsong_storage::record_backup(dir, &to);
    }
    if is_in_image() && lasting_mount(&to).is_none() {
        output::print_stderr(&format!(
            "warning: THIS BACKUP WILL BE LOST when the container is replaced, as in an upgrade, because {} is not mounted\n\
             copy it out with `docker cp`, and mount a folder of the host there",
            args.to.display()
        ));
    }
    let to = to.display();
    let last = extent.last;
    let mib = bytes >> 20;
    let files = match files.0 {
        0 => String::new(),
        count => format!(", files: {count}"),
    };
    Ok(output::print(&format!("{to}: entries up to {last}, the state after entry {applied}{files}, {mib} MiB\n"))?)
}

fn take_here(args: &BackupArgs, file: &Path, dir: &Path, to: &Path) -> Result<Taken, Failure> {
    let config = args.source.id.map(|_| load(file, &args.source.data)).transpose()?;
    let source = Source {
        dir: dir.to_owned(),
        replica: config.as_ref().zip(args.source.id).map(|(config, id)| (file, config, id)),
    };
    if args.keep.is_some() {
        source.require_space(&args.to)?;
    }
    source.take(to)
}

/// Returns whether the replica that `source` names is serving clients. It is `false` if `source` gives a directory
/// instead of a replica id.
pub(super) fn is_serving(source: &ReplicaDirArgs, file: &Path) -> Result<bool, Failure> {
    source.id.map_or(Ok(false), |id| plainsong_deploy::backup::is_serving(&load(file, &source.data)?, id))
}
