//! `plainsong export`: writes the whole chat or one person's messages in Mattermost's format, or one room as Markdown.
//!
//! Like a backup, it reads one replica's files. If that replica is serving, the export has everything that was acknowledged before it began.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use chat::{FileHash, Millis, Name};
use clap::{ArgGroup, Args, ValueHint};
use plainsong_command::progress::ProgressLine;
use plainsong_command::time::utc;
use plainsong_command::{Exit, Failure, output};
use plainsong_deploy::backup::missing::{self, FETCHED_WITHIN};
use plainsong_deploy::status::LOST_FILES_ADVICE;
use plainsong_migration::MigrationError;
use plainsong_migration::export::{ExportSummary, Period, Selection, write_markdown, write_zip};
use plainsong_platform::disk;
use plainsong_storage::{CurrentState, FileStore};

use super::backup::is_serving;
use super::{ReplicaDirArgs, WRITTEN_WITHIN, cannot_proceed, spool};

pub const HELP: &str = "Examples:\n  plainsong export -i 1 --to team.zip\n  plainsong export -i 1 --account bob --to bob.zip\n  \
    plainsong export -i 1 --room '#ops' --since 2026-11-21 > ops.md\n\n\
    The ZIP is in Mattermost's bulk format, which `plainsong import` can also read.";

/// What no ZIP contains. The manual has the complete list.
const LEFT_OUT: &str = "an export is not a backup: it leaves out passwords, tickets, links, push subscriptions, read marks, blocks, quiet \
    hours, on-call settings and job heartbeats; see docs/reference/import.md";

/// The pause between two checks for a file that the replica is still fetching.
const FETCH_PAUSE: Duration = Duration::from_millis(500);

/// The arguments of `plainsong export`.
#[derive(Args, Debug)]
#[command(group = ArgGroup::new("output").required(true))]
pub struct ExportArgs {
    #[command(flatten)]
    pub source: ReplicaDirArgs,
    /// The ZIP file to create; it must not exist yet
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, group = "output")]
    pub to: Option<PathBuf>,
    /// With --to: export only the messages, reactions and files that this account has sent
    #[arg(long, value_name = "NAME", value_parser = Name::fold, conflicts_with = "room")]
    pub account: Option<Name>,
    /// Print this room as Markdown
    #[arg(long, value_name = "ROOM", value_parser = Name::fold_known_room, group = "output")]
    pub room: Option<Name>,
    /// With --room: leave out earlier messages. TIME is RFC 3339 or a date, in UTC unless it has an offset
    #[arg(long, value_name = "TIME", value_parser = utc, conflicts_with = "to")]
    pub since: Option<Millis>,
    /// With --room: leave out later messages. A date means the midnight at its start
    #[arg(long, value_name = "TIME", value_parser = utc, conflicts_with = "to")]
    pub until: Option<Millis>,
}

/// Runs `plainsong export`.
pub fn run(args: &ExportArgs, config: &Path) -> Result<(), Failure> {
    let dir = args.source.locate(config)?;
    if let Some(to) = args.to.as_deref().filter(|to| fs::symlink_metadata(to).is_ok()) {
        return Err(exists(to));
    }
    let serves = is_serving(&args.source, config)?;
    if !serves {
        output::print_stderr(
            "this replica is not serving: the export has only what is on its disk, and may lack newer acknowledged messages",
        );
    }
    let Some(to) = &args.to else {
        let room = args.room.as_ref().expect("the command line has one of the two");
        let period = Period { since: args.since, until: args.until };
        let state = CurrentState::open(&dir, if serves { WRITTEN_WITHIN } else { Duration::ZERO })?;
        return spool::print(state, |state, out| Ok(write_markdown(state.store(), room, period, out)?));
    };
    let selection = args.account.clone().map_or(Selection::Everything, Selection::Account);
    let state = if serves { open_with_files(&dir)? } else { CurrentState::open(&dir, Duration::ZERO)? };
    let ExportSummary { accounts, rooms, messages, files, missing, cut_texts } =
        write_file(state, &selection, &dir, to)?;
    if !missing.is_empty() {
        output::print_stderr(&format!(
            "the export has all messages, but not these files, which are missing or damaged on this replica:\n{}\nnext: {}",
            missing::list(&plainsong_storage::messages_with_files(&dir, &missing)?),
            LOST_FILES_ADVICE
        ));
    }
    if cut_texts > 0 {
        output::print_stderr(&format!(
            "texts that are too long for Mattermost: {cut_texts}; it gets their beginning, and `plainsong import` all of them"
        ));
    }
    output::print_stderr(LEFT_OUT);
    let to = to.display();
    Ok(output::print(&format!("{to}: accounts: {accounts}, rooms: {rooms}, messages: {messages}, files: {files}\n"))?)
}

/// Opens the state of a serving replica once that has all attached files, or has had the time to fetch them. No view is held meanwhile.
fn open_with_files(dir: &Path) -> Result<CurrentState, Failure> {
    let store = FileStore::of(dir);
    let deadline = Instant::now() + FETCHED_WITHIN;
    loop {
        let state = CurrentState::open(dir, WRITTEN_WITHIN)?;
        let has_all = state.store().attached_files()?.into_iter().all(|(hash, _)| store.path(hash).exists());
        if has_all || Instant::now() >= deadline {
            return Ok(state);
        }
        drop(state);
        std::thread::sleep(FETCH_PAUSE);
    }
}

/// Writes the ZIP under a temporary name that only this user can read, and names it `to` once it is on stable storage.
fn write_file(state: CurrentState, selection: &Selection, dir: &Path, to: &Path) -> Result<ExportSummary, Failure> {
    let cannot_write = |error: io::Error| Failure::new(Exit::Io, format!("cannot write {}: {error}", to.display()));
    let folder = to.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let part = tempfile::Builder::new().prefix(".plainsong-export-").tempfile_in(folder).map_err(cannot_write)?;
    let store = FileStore::of(dir);
    let mut open = |hash| open_attached(&store, hash);
    let now = Millis::from_system_time(SystemTime::now());
    let mut on_progress = ProgressLine::callback("exporting", "messages and files", 0);
    let summary = write_zip(state.store(), selection, now, &mut open, part.as_file(), &mut on_progress)?;
    drop(state);
    disk::sync(part.as_file()).map_err(cannot_write)?;
    part.persist_noclobber(to).map_err(|lost| match lost.error.kind() {
        ErrorKind::AlreadyExists => exists(to),
        _ => cannot_write(lost.error),
    })?;
    File::open(folder).and_then(|folder| disk::sync(&folder)).map_err(cannot_write)?;
    Ok(summary)
}

/// Opens an attached file if it is intact.
fn open_attached(store: &FileStore, hash: FileHash) -> Result<Option<File>, MigrationError> {
    let is_intact = store.is_intact(hash)?;
    Ok(File::open(store.path(hash)).ok().filter(|_| is_intact == Some(true)))
}

fn exists(file: &Path) -> Failure {
    cannot_proceed(format!("{} exists: name a new file, or move this one away", file.display()))
}
