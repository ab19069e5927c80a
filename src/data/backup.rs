//! `plainsong backup`: takes a backup here or fetches one from a host, and keeps a series of them.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use plainsong_command::{Failure, load, output};
use plainsong_deploy::backup::{Source, Taken, fetch};
use plainsong_deploy::restore::warn_of_other_clusters;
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
    /// Create the backup inside FOLDER, named after the time, and then delete all but the newest COUNT such backups there
    #[arg(long, value_name = "COUNT")]
    pub keep: Option<NonZeroUsize>,
}

/// Runs `plainsong backup`.
pub fn backup(args: &BackupArgs, file: &Path) -> Result<(), Failure> {
    let name = series::new_name();
    let to = if args.keep.is_some() { args.to.join(&name) } else { args.to.clone() };
    let Taken { backup: Backup { last, applied, bytes, files, .. }, missing } = match args.source {
        ReplicaDirArgs { id: None, folder: None, .. } => fetch::run(file, &load(file, &args.source.data)?, &to)?,
        _ => take_here(args, file, &to)?,
    };
    if let Some(keep) = args.keep {
        let has_missing_file =
            |old: &Path| missing.iter().any(|hash| old.join("files").join(hash.to_string()).exists());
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

fn take_here(args: &BackupArgs, file: &Path, to: &Path) -> Result<Taken, Failure> {
    let dir = args.source.locate(file)?;
    let config = args.source.id.map(|_| load(file, &args.source.data)).transpose()?;
    let source = Source { dir, replica: config.as_ref().zip(args.source.id).map(|(config, id)| (file, config, id)) };
    if args.keep.is_some() {
        source.require_space(&args.to)?;
    }
    let taken = source.take(to)?;
    plainsong_storage::record_backup(&source.dir, to);
    Ok(taken)
}

/// Returns whether the replica that `source` names is serving clients. It is `false` if `source` gives a directory
/// instead of a replica id.
pub(super) fn is_serving(source: &ReplicaDirArgs, file: &Path) -> Result<bool, Failure> {
    source.id.map_or(Ok(false), |id| plainsong_deploy::backup::is_serving(&load(file, &source.data)?, id))
}
