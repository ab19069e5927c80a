//! `plainsong verify`: checks a replica's files, and the state against the log.
//!
//! In the log it checks the checksum and form of each row, that no entry is missing, that terms never decrease, and the
//! lists next to the entries. In the state it checks the checksum of each row, and compares the state, table by table, with
//! a new one that is derived from the log. If the beginning of the log was removed and not archived, the new one is derived
//! from the base state. Without one, this comparison is impossible, and the command says so.
//!
//! It can run next to the replica. The log is replayed to the state's position at the start, then to its position at
//! the end, and the states are compared there. Later entries are checked, but not applied.
//!
//! If the log and the state are sound, it also checks the search index, and that each attached file is there and matches its hash.
//!
//! A backup first passes the check that `restore` makes, and counts as damaged if a restore would have to repair it.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use chat::FileHash;
use clap::{Args, ValueHint};
use plainsong_command::progress::ProgressLine;
use plainsong_command::{Exit, Failure, output};
use plainsong_consensus::Index;
use plainsong_deploy::backup;
use plainsong_deploy::backup::missing::{self, FETCHED_WITHIN};
use plainsong_deploy::status::LOST_FILES_ADVICE;
use plainsong_replica::machine::MachineStorage as _;
use plainsong_server::text::size;
use plainsong_storage::{
    FileStore, History, LogReader, ReplaySources, ReplayTarget, ScratchDir, StateSource, StateView, StorageError,
    replay,
};

use super::backup::is_serving;
use super::{LogSourceArgs, cannot_proceed};

/// How many entries are checked in one transaction.
const SCRUB_ROWS: u64 = 1 << 14;
/// The pause between two checks for attached files that the replica may still be fetching.
const FETCH_PAUSE: Duration = Duration::from_millis(250);

/// The arguments of `plainsong verify`.
#[derive(Args, Debug)]
pub struct VerifyArgs {
    #[command(flatten)]
    pub files: LogSourceArgs,
    /// The directory for a temporary second state, which is as large as the replica's and is deleted afterwards [default: next to the
    /// replica's data directory]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub scratch: Option<PathBuf>,
}

/// Runs `plainsong verify`: checks a replica's data files, and prints what was found intact. Damage is an error.
pub fn run(args: &VerifyArgs, config: &Path) -> Result<(), Failure> {
    let (dir, archive) = args.files.locate(config)?;
    let from = ReplaySources { log: &dir, archive: archive.as_deref() };
    let scratch = args.scratch.as_deref().unwrap_or(beside(&dir));
    let advise = |error| with_rebuild_advice(error, &dir);
    let mut report = String::new();
    if plainsong_storage::is_backup(&dir) {
        let checked = backup::check(&dir).map_err(|error| match error {
            StorageError::BadBackup(_) => error.into(),
            _ => advise(error.into()),
        })?;
        if let Some(damage) = &checked.damage {
            let repair = backup::describe_repair(damage, &checked);
            let why = format!("a restore would have to repair this backup, because {repair}\nnext: take a new backup");
            return Err(Failure::new(Exit::Data, why));
        }
        report += "backup  the checksums in backup.txt: sound\n";
    }
    report += &verify(from, scratch).map_err(advise)?;
    let index = check_index(&dir).map_err(advise)?;
    let may_fetch = || is_serving(&args.files.source, config).is_ok_and(|serves| serves);
    let files = check_files(&dir, may_fetch).map_err(advise)?;
    let mut problems = Vec::new();
    for finding in [index, files] {
        match finding {
            Finding::Absent => {}
            Finding::Sound(line) => report += &line,
            Finding::Damaged(problem) => problems.push(problem),
        }
    }
    if !problems.is_empty() {
        return Err(Failure::new(Exit::Data, problems.join("\n")));
    }
    Ok(output::print(&format!("{report}sound\n"))?)
}

/// The result of checking the search index or the attached files. Damage to one of them does not stop the check of the other.
enum Finding {
    /// There is nothing to check.
    Absent,
    /// The line for the report.
    Sound(String),
    /// What is wrong, and what to do about it.
    Damaged(String),
}

/// Converts an error into a failure, with advice on how to rebuild if it means damage.
fn with_rebuild_advice(error: Box<dyn Error>, dir: &Path) -> Failure {
    let error = match error.downcast::<StorageError>() {
        Ok(error) if !error.is_damage() => return (*error).into(),
        Ok(error) => error,
        Err(other) => return cannot_proceed(other.to_string()),
    };
    if plainsong_storage::is_backup(dir) {
        return Failure::new(
            Exit::Data,
            format!("{}\nnext: take a new backup from another replica", error.without_advice()),
        );
    }
    let next = if error.is_state_unusable() {
        format!("plainsong rebuild --state {}", dir.display())
    } else {
        "plainsong rebuild --from-others -i ID".to_owned()
    };
    Failure::new(Exit::Data, format!("{error}\nnext: stop the replica, then: {next}"))
}

/// Checks the log and the state, and returns the report's lines about them.
fn verify(from: ReplaySources<'_>, scratch: &Path) -> Result<String, Box<dyn Error>> {
    let dir = from.log;
    let history = History::open(dir, from.archive)?;
    let log = history.log();
    let owner = log.owner()?;
    let reaches = history.first()?;
    let first = log.first()?;
    let last = log.last()?;
    let applied = match StateView::open(dir)? {
        Some(view) if !view.belongs_to(&owner) => return Err(StorageError::ForeignState.into()),
        Some(view) => view.store().applied(),
        None => Index(0),
    };
    if applied > log.last()? {
        return Err(StorageError::LogBehindState { last, applied }.into());
    }
    if applied < first.prev() {
        return Err(StorageError::StateLost { base: first.prev(), applied }.into());
    }
    let (checked, state) = match StateSource::find(&history, dir)?.filter(|origin| origin.at <= applied) {
        _ if applied == Index(0) => (first.prev(), "state  none yet: the replica derives it at its start\n".to_owned()),
        Some(origin) => compare(from, log, applied, origin, scratch)?,
        None => (first.prev(), check_state_rows(dir, reaches)?),
    };
    let end = scrub(log, checked.next())?;
    let entries = (end.0 + 1).saturating_sub(first.0);
    let mut report = format!("log    {entries} entries, {first} to {end}: sound\n");
    if reaches < first && applied > Index(0) && reaches == Index(1) {
        report += &format!("archive  {} entries, {reaches} to {}: sound\n", first.0 - reaches.0, first.prev());
    }
    Ok(report + &state)
}

/// Checks the search index. One that is missing or from another release is no damage, because the replica rebuilds it.
fn check_index(dir: &Path) -> Result<Finding, Box<dyn Error>> {
    match plainsong_storage::verify_index(dir) {
        Ok(None) => Ok(Finding::Absent),
        Ok(Some(_)) => Ok(Finding::Sound("index  search.db: sound\n".to_owned())),
        Err(error @ StorageError::IndexDamaged(_)) => Ok(Finding::Damaged(format!(
            "{error}; no message is lost\nnext: stop the replica, delete {}, and start the replica, which rebuilds the index",
            dir.join("search.db").display()
        ))),
        Err(error) => Err(error.into()),
    }
}

/// Checks the files that are attached to messages. `may_fetch` says whether the replica is running, so that absent files may still arrive.
fn check_files(dir: &Path, may_fetch: impl FnOnce() -> bool) -> Result<Finding, Box<dyn Error>> {
    let is_backup = plainsong_storage::is_backup(dir);
    let mut wanted =
        if is_backup { plainsong_storage::files_of_backup(dir)? } else { plainsong_storage::files_of(dir)? };
    if wanted.is_empty() {
        return Ok(Finding::Absent);
    }
    let store = FileStore::of(dir);
    let total = |files: &[(FileHash, u64)]| files.iter().map(|(_, bytes)| bytes).sum::<u64>();
    let mut progress = ProgressLine::of("checking attached files", total(&wanted) >> 20, "MiB");
    let mut checked = 0;
    let mut bad = Vec::new();
    let mut absent = Vec::new();
    for (hash, bytes) in &wanted {
        match store.is_intact(*hash)? {
            Some(true) => {}
            Some(false) => bad.push(*hash),
            None => absent.push(*hash),
        }
        checked += bytes;
        progress.at(checked >> 20);
    }
    drop(progress);
    if !absent.is_empty() && may_fetch() {
        absent = await_files(&store, absent)?;
    }
    bad.extend(absent);
    bad.sort_unstable();
    let mut missing = if is_backup {
        plainsong_storage::uses_of_files_in_backup(dir, &bad)?
    } else {
        plainsong_storage::messages_with_files(dir, &bad)?
    };
    // The messages with these files may have been erased in the meantime.
    missing.retain(|(_, messages)| !messages.is_empty());
    if missing.is_empty() {
        wanted.retain(|(hash, _)| bad.binary_search(hash).is_err());
        return Ok(Finding::Sound(format!("files  {}, {}: sound\n", wanted.len(), size(total(&wanted)))));
    }
    let next = if is_backup {
        "take a new backup. If that lacks them too"
    } else {
        "a running replica fetches them from the others. If none has them"
    };
    Ok(Finding::Damaged(format!(
        "these files of messages are missing or damaged:\n{}\nnext: {next}, {}",
        missing::list(&missing),
        LOST_FILES_ADVICE
    )))
}

/// Waits for files that the replica is fetching, until none has arrived for [`FETCHED_WITHIN`]. Returns those that are still absent.
fn await_files(store: &FileStore, mut absent: Vec<FileHash>) -> Result<Vec<FileHash>, StorageError> {
    let mut last_arrival = Instant::now();
    while !absent.is_empty() && last_arrival.elapsed() < FETCHED_WITHIN {
        thread::sleep(FETCH_PAUSE);
        for hash in std::mem::take(&mut absent) {
            if store.is_intact(hash)? == Some(true) {
                last_arrival = Instant::now();
            } else {
                absent.push(hash);
            }
        }
    }
    Ok(absent)
}

/// Replays into a scratch state, and compares. Returns the last entry that was read, and a line about the state.
fn compare(
    from: ReplaySources<'_>,
    log: &LogReader,
    applied: Index,
    origin: StateSource,
    scratch: &Path,
) -> Result<(Index, String), Box<dyn Error>> {
    let dir = from.log;
    let begin = origin.at;
    let folder = ScratchDir::new_in(scratch)?;
    let mut state = origin.state(folder.path(), &log.owner()?)?;
    let mut progress = ProgressLine::new("verifying", applied.0 - begin.0);
    replay(from, &mut state, ReplayTarget::index(applied), &mut |index| progress.at(index.0 - begin.0))?;
    drop(progress);
    let view = StateView::open(dir)?.ok_or("the state was moved aside during the check: run the command again")?;
    let applied = view.store().applied();
    replay(from, &mut state, ReplayTarget::index(applied), &mut |_| {})?;
    // Release the source of the initial state, so that the log can discard the entries that have been read.
    drop(origin);
    if applied < state.applied() {
        return Err("the state was rebuilt during the check: run the command again".into());
    }
    let found = view.store().digest();
    let given = state.digest();
    let difference = view.first_difference(&state)?;
    if found != given || difference.is_some() {
        let row = difference.map_or_else(|| "its digest".to_owned(), |difference| difference.to_string());
        return Err(StorageError::corrupt_state(format!(
            "after entry {applied} it does not match the log: digest {found:016x} instead of {given:016x}; the first \
             difference is in {row}"
        ))
        .into());
    }
    // The entries before the base state were not read.
    let checked = if begin > log.base()?.index { log.base()?.index } else { applied };
    Ok((checked, format!("state  after entry {applied}, digest {found:016x}: it matches the log\n")))
}

/// Checks each row of a state that cannot be derived from its log.
fn check_state_rows(dir: &Path, first: Index) -> Result<String, Box<dyn Error>> {
    let Some(view) = StateView::open(dir)? else { return Ok("state  none\n".to_owned()) };
    view.first_difference(view.store())?;
    let applied = view.store().applied();
    let digest = view.store().digest();
    Ok(format!(
        "state  after entry {applied}, digest {digest:016x}: each row is what was written; not compared with the log, \
         which begins at entry {first}\n"
    ))
}

/// Checks the log from an entry to its end, and returns the last entry. A running replica may truncate its log
/// meanwhile.
fn scrub(log: &LogReader, from: Index) -> Result<Index, Box<dyn Error>> {
    let mut end = from.prev();
    // A scrub also reads the entry before the one at which it starts.
    let mut next = Some(from.max(log.first()?.min(log.last()?).next()));
    let mut progress = ProgressLine::new("checking the log", log.last()?.0);
    while let Some(from) = next {
        let scrubbed = log.scrub(from, SCRUB_ROWS)?;
        end = Index(from.0 + scrubbed.rows - 1).max(end);
        next = scrubbed.next;
        progress.at(end.0);
    }
    Ok(end)
}

fn beside(dir: &Path) -> &Path {
    match dir.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        Some(_) | None => Path::new("."),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use plainsong_consensus::{Batch, Body, ClusterId, Entry, Format, Founding, FoundingState, Mode, ReplicaId, Term};

    use super::*;
    use crate::data::ReplicaDirArgs;

    fn verify_folder(folder: &Path) -> Result<(), (Exit, String)> {
        let source = ReplicaDirArgs { folder: Some(folder.to_owned()), ..ReplicaDirArgs::default() };
        let args = VerifyArgs { files: LogSourceArgs { source, archive: None }, scratch: None };
        run(&args, Path::new("unused.yaml")).map_err(|failure| (failure.exit(), failure.to_string()))
    }

    fn new_backup(parent: &Path) -> PathBuf {
        let [data, backup] = ["data", "backup"].map(|name| parent.join(name));
        let mut opened = plainsong_storage::open(&data, ReplicaId(1), "choir").expect("a new directory");
        let record = Founding {
            cluster: ClusterId(1),
            mode: Mode::Quorum,
            members: vec![opened.recovered.me],
            format: Format(0),
        };
        let append = vec![Entry { index: Index(1), term: Term(0), time: 0, body: Body::Founding(record) }];
        opened
            .log
            .write(&[Batch { founding: Some(FoundingState::Sealed), append, ..Batch::default() }])
            .expect("written");
        backup::Source { dir: data, replica: None }.take(&backup).expect("copied");
        backup
    }

    #[test]
    fn a_backup_that_restore_would_refuse_is_damaged() {
        let parent = tempfile::tempdir().expect("a directory");
        let backup = new_backup(parent.path());
        // SQLite ignores byte 80 of its header, so only the checksum shows the change.
        for (name, at) in [("log.db", 80), ("state.db", 80), ("backup.txt", 0)] {
            assert_eq!(verify_folder(&backup), Ok(()));
            let file = backup.join(name);
            let intact = fs::read(&file).expect("readable");
            let mut changed = intact.clone();
            changed[at] ^= 0x80;
            fs::write(&file, changed).expect("written");
            let why = StorageError::BadBackup(file.clone()).to_string();
            assert_eq!(verify_folder(&backup), Err((Exit::Data, why)));
            fs::write(&file, intact).expect("written");
        }
    }

    #[test]
    fn a_backup_in_which_a_replica_has_run_is_checked_as_a_data_directory() {
        let parent = tempfile::tempdir().expect("a directory");
        let backup = new_backup(parent.path());
        drop(plainsong_storage::open(&backup, ReplicaId(1), "choir").expect("it opens"));
        assert!(backup::check(&backup).is_err());
        assert_eq!(verify_folder(&backup), Ok(()));
    }
}
