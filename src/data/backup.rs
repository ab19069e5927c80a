//! `plainsong backup` copies a replica's files, and `plainsong restore` creates a data directory from the copy.
//!
//! A backup is taken while the replica runs. If the replica is serving, the backup contains everything that any replica had acknowledged
//! before the backup began: the command first sends a read, which the replica answers only once it has applied all of that.

mod phones;
mod series;
mod settings;

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, ValueHint};
use plainsong_command::access::wire::ReplicaConnection;
use plainsong_command::progress::ProgressLine;
use plainsong_command::{DataArg, Failure, block_on, load, output};
use plainsong_consensus::ReplicaId;
use plainsong_deploy::status::LOST_FILES_ADVICE;
use plainsong_server::config::{Config, is_built_in, is_in_image};
use plainsong_server::mounts::lasting_mount;
use plainsong_storage::Backup;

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

/// The arguments of `plainsong restore`.
#[derive(Args, Debug)]
pub struct RestoreArgs {
    /// The directory that contains the backup
    #[arg(long, value_name = "FOLDER", value_hint = ValueHint::DirPath)]
    pub from: PathBuf,
    /// The id of the replica to restore into, whose data directory must be empty. It need not be the replica that was backed up
    #[arg(short, long, value_name = "ID")]
    pub id: u16,
    #[command(flatten)]
    pub data: DataArg,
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
        plainsong_storage::backup(&dir, &to, patience, &mut copy_progress())?;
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
        for name in spared {
            output::print_stderr(&format!(
                "{name} is kept, as the last backup of an earlier or another cluster: delete it once you do not need it"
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

/// Returns a callback that shows the progress of copying attached files.
fn copy_progress() -> impl FnMut(u64, u64) {
    ProgressLine::callback("copying files", "MiB", 20)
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

/// Runs `plainsong restore`, and prints what to do next.
pub fn restore(args: &RestoreArgs, file: &Path) -> Result<(), Failure> {
    let config = load(file, &args.data)?;
    let id = args.id;
    let dir = config.replica_dir(args.id);
    plainsong_command::owner::write_as_owner(&dir)?;
    let (Backup { cluster, replica, last, .. }, lost) =
        plainsong_storage::restore(&args.from, &dir, ReplicaId(id), &mut copy_progress())?;
    if let Some(first) = lost.first() {
        output::print_stderr(&format!(
            "{} attached files are missing or damaged in the backup, such as files/{first}: their messages are restored without them",
            lost.len()
        ));
    }
    if cluster != config.cluster {
        output::print_stderr(&format!(
            "the backup is of cluster {cluster:?}, but the config names {:?}: correct the config",
            config.cluster
        ));
    }
    for loss in
        settings::find_losses(&args.from, &config).into_iter().chain(settings::differences(&args.from, file, &config))
    {
        output::print_stderr(&format!("warning: {loss}"));
    }
    let opened = plainsong_storage::open(&dir, ReplicaId(id), &cluster)?;
    for warning in phones::warnings(&opened.state, settings::saved(&args.from).as_ref(), &config)? {
        output::print_stderr(&format!("warning: {warning}"));
    }
    // The cluster of the backup may have had more replicas than the config has.
    let memberships = opened.recovered.memberships;
    let voters = memberships.last().into_iter().flat_map(|(_, membership)| &membership.voters);
    let mut others: BTreeSet<u16> =
        config.replicas.iter().map(|one| one.id).chain(voters.map(|one| one.id.0)).collect();
    others.remove(&id);
    let held = format!("{} holds the backup of replica {replica}, up to entry {last}\n", dir.display());
    let next = if others.is_empty() {
        format!("next: plainsong recover --force -i {id}; then start it\n")
    } else {
        let lost: Vec<_> = others.iter().map(u16::to_string).collect();
        format!(
            "if the other replicas are serving: start this one; it catches up, and then votes again\n\
             if all of them are lost: plainsong recover --force -i {id} --lost {}; start it; then start the others with empty data \
             directories\n",
            lost.join(",")
        )
    };
    let again = "after `recover`, passwords that were changed since the backup are valid again; to change one: plainsong account \
        password NAME\n";
    Ok(output::print_advice(&(held + &next + again))?)
}
