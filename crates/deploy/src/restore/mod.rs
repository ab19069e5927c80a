//! `plainsong restore`, and what it shares with `plainsong apply --restore`.
//!
//! | file | job |
//! |---|---|
//! | `choice` | finds the backup that a path means |
//! | `history` | finds whether a replica's log has any request that the backup's lacks |
//! | `inventory`, `losses` | list what a backup or a replica holds, and decide what a restore would undo |
//! | `private_rooms` | finds the rooms that must not become public |
//! | `approval` | all checks and the question, before any data is changed |
//! | `replica` | sets a replica's data aside, and fills its directory from a backup |
//! | `refounding` | makes a new cluster of that data |
//! | `settings`, `phones` | compare the config with what the backup has |
//! | `transfer` | carries a backup through a pipe |

pub(crate) mod approval;
pub(crate) mod choice;
pub(crate) mod history;
pub(crate) mod inventory;
pub(crate) mod losses;
mod phones;
mod private_rooms;
mod refounding;
pub(crate) mod replica;
pub mod settings;
#[cfg(test)]
mod tests;
pub(crate) mod transfer;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use chat::comma_separated;
use clap::{Args, ValueHint};
use plainsong_command::access::Servers;
use plainsong_command::output::{self, confirm};
use plainsong_command::{DataArg, Exit, Failure, block_on, load, owner};
use plainsong_server::config::Config;
use plainsong_storage::series;

use crate::status;
use approval::{Contents, Examined, Next, Request, Site};
use choice::Candidate;
use history::EntryId;
use private_rooms::PrivateRooms;
pub use refounding::{RECOVERY_EFFECTS, Refounding};
pub use replica::trim_archive;
use settings::SavedSettings;

/// The text at the end of `--help`.
pub const HELP: &str = "\
With the package, `plainsong apply --restore BACKUP` restores the whole cluster. Without it, stop all replicas, and run this command with \
--whole-cluster for each, with the first one in the config last.

Examples:
  plainsong restore --from /backups -i 1 --whole-cluster
  plainsong restore --from /backups/monday -i 3   (the others still serve)";

/// The arguments of `plainsong restore`.
#[derive(Args, Debug)]
pub struct RestoreArgs {
    /// A backup, or the folder of a series, which stands for its backup with the newest entry
    #[arg(long, value_name = "FOLDER", value_hint = ValueHint::DirPath)]
    pub from: PathBuf,
    /// The id of the replica to restore into. It need not be the replica that was backed up
    #[arg(short, long, value_name = "ID")]
    pub id: u16,
    #[command(flatten)]
    data: DataArg,
    /// Set the replica's data aside. The first replica in the config then becomes a new cluster with the backup's data, and any other
    /// stays empty. Without this option, the data directory must be empty
    #[arg(long)]
    pub whole_cluster: bool,
    /// Go on although the replica has messages or other changes that the backup lacks
    #[arg(long, requires = "whole_cluster")]
    pub ignore_newer: bool,
    /// Check and show the backup, but change nothing
    #[arg(long, requires = "whole_cluster")]
    pub dry_run: bool,
    /// Do not ask for confirmation
    #[arg(short, long, requires = "whole_cluster")]
    pub yes: bool,
}

/// Runs `plainsong restore`, and prints what to do next.
pub fn run(args: &RestoreArgs, file: &Path) -> Result<(), Failure> {
    let config = load(file, &args.data)?;
    owner::write_as_owner(&config.replica_dir(args.id))?;
    let backup = choice::choose(choice::find(&args.from)?, &args.from)?;
    if let Some(folder) = backup.path.parent() {
        warn_of_other_clusters(folder, &backup.path);
    }
    if args.whole_cluster {
        Local { args, file, config: &config }.replace(&backup)
    } else {
        fill(args.id, file, &config, &backup)
    }
}

/// Prints a warning for each cluster in the series at `folder` in whose place that of `dir` may have started empty. Returns their newest
/// backups.
pub fn warn_of_other_clusters(folder: &Path, dir: &Path) -> Vec<PathBuf> {
    // A backup in the current directory has an empty parent.
    let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    let others = series::of_other_clusters(&series::list(folder), dir).unwrap_or_default();
    for other in &others {
        output::print_stderr(status::backups::of_another_cluster(&other.display().to_string()).trim_end());
    }
    others
}

/// One replica's part in the restore of the whole cluster.
struct Local<'a> {
    args: &'a RestoreArgs,
    file: &'a Path,
    config: &'a Config,
}

impl Local<'_> {
    /// Returns the replica that gets the backup's data.
    fn first(&self) -> Option<u16> {
        self.config.replicas.first().map(|replica| replica.id)
    }

    fn replace(&self, backup: &Candidate) -> Result<(), Failure> {
        let Self { args, file, config } = *self;
        let id = args.id;
        let first = config.replica(id).and(self.first());
        let first = first.ok_or_else(|| Failure::new(Exit::Usage, format!("the config has no replica {id}")))?;
        let request = Request { backup, file, config, ignores_newer: args.ignore_newer, is_dry_run: args.dry_run };
        let (next, report) = request.approve(self)?;
        let named = |folders: Vec<PathBuf>| Vec::from_iter(folders.iter().map(|folder| folder.display().to_string()));
        let start = "next: start this replica, and then any others, which must be empty\n";
        Ok(output::print(&match next {
            Next::End => "dry run: nothing was changed\n".to_owned(),
            Next::Start => report.text(&[]) + start,
            Next::Replace if id == first => {
                let folders = replica::found_cluster(&backup.path, backup.end, &report.rooms_to_close, id, config)?;
                // A note that cannot be removed only keeps rooms private.
                let _ = std::fs::remove_file(private_rooms::note_path(&backup.path));
                report.text(&named(folders)) + start
            }
            Next::Replace => {
                output::print(&pass_on(&report.rooms_to_close, &backup.path, first))?;
                let archive = config.archive_dir(id);
                let folders = replica::set_aside(&config.replica_dir(id), archive.as_deref(), id, backup.end)?;
                approval::where_it_is(&named(folders))
                    + &format!("replica {id} is empty, and will copy the data of replica {first}\n")
            }
        })?)
    }
}

/// Notes in the `backup` which rooms replica `first` must make private. Returns what the operator must know of that.
fn pass_on(rooms: &BTreeSet<String>, backup: &Path, first: u16) -> String {
    if rooms.is_empty() {
        return String::new();
    }
    let (note, names) = (private_rooms::note_path(backup), comma_separated(rooms));
    let note = note.display();
    match private_rooms::write_note(backup, rooms) {
        Ok(()) => format!(
            "{note} tells replica {first} to make {names} private: if that has its own copy of the backup, add these lines to the file \
             of that name there before you restore it\n"
        ),
        Err(error) => format!(
            "cannot write {note}: {error}\nif replica {first} is on another host or in another container, add a line for each of {names} \
             to the file of that name in its copy of the backup before you restore it, so that it makes them private\n"
        ),
    }
}

impl Site for Local<'_> {
    fn names(&self) -> Vec<String> {
        vec![format!("replica {}", self.args.id)]
    }

    fn verify(&self, backup: &Candidate) -> Result<Contents, Failure> {
        Ok(Contents::verify(backup)?)
    }

    /// The first replica also needs the private rooms of the others, as far as their directories are on this machine.
    fn examine(&self, _: usize, backup: &Candidate) -> Result<Examined, Failure> {
        let (id, config) = (self.args.id, self.config);
        let others = config.replicas.iter().filter(|other| self.first() == Some(id) && other.id != id);
        let others =
            others.flat_map(|other| PrivateRooms::in_directory(&config.replica_dir(other.id), None, backup.end));
        Ok(Examined::of(&config.replica_dir(id), backup).with(others).with([PrivateRooms::noted_in(&backup.path)]))
    }

    fn has_entry(&self, backup: &Candidate, entry: EntryId) -> Result<bool, Failure> {
        Ok(entry.is_in(&backup.path))
    }

    fn confirm(&self) -> Result<(), Failure> {
        self.stop()?;
        output::print_stderr(&format!("what replica {} has will be set aside", self.args.id));
        confirm(&self.config.cluster, self.args.yes)
    }

    /// The operator stops them.
    fn stop(&self) -> Result<(), Failure> {
        let running = block_on(status::reports(&Servers::of_config(self.file)?, self.file))?.unwrap_or_default();
        let Some((_, report)) = running.first() else { return Ok(()) };
        let why = format!("nothing was changed: replica {} still runs; stop all replicas first", report.answered_by);
        Err(Failure::new(Exit::Temporary, why))
    }
}

/// Fills the empty directory of one replica.
fn fill(id: u16, file: &Path, config: &Config, backup: &Candidate) -> Result<(), Failure> {
    if let Err(failure) = backup.check_cluster(config) {
        output::print_stderr(&failure.to_string());
    }
    if let Some(warning) = SavedSettings::read(&backup.path).differences(&backup.place(), file, config) {
        output::print_stderr(&format!("warning: {warning}"));
    }
    let (opened, lost) = replica::fill(&backup.path, id, config)?;
    if lost > 0 {
        output::print_stderr(&format!(
            "{lost} attached files are missing or damaged in the backup: their messages are restored without them"
        ));
    }
    output::print(&format!(
        "{} holds the backup, up to entry {}\n",
        config.replica_dir(id).display(),
        backup.end.last
    ))?;
    // The cluster of the backup may have had more replicas than the config has.
    let memberships = opened.recovered.memberships;
    let voters = memberships.last().into_iter().flat_map(|(_, membership)| &membership.voters);
    let mut others: BTreeSet<u16> =
        config.replicas.iter().map(|one| one.id).chain(voters.map(|one| one.id.0)).collect();
    others.remove(&id);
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
    Ok(output::print_advice(&(next + again))?)
}
