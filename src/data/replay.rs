//! `plainsong replay`: derives the state after any entry of the log, in a separate directory.
//!
//! It only reads the source, and can run next to the replica. If the directory already contains a state, it is shown
//! without a new replay.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::prelude::*;
use chat::{HistoryPage, MessageId, Millis, Name};
use clap::{Args, ValueHint};
use plainsong_command::progress::ProgressLine;
use plainsong_command::time::past;
use plainsong_command::{Exit, Failure, output};
use plainsong_consensus::Index;
use plainsong_replica::machine::MachineStorage as _;
use plainsong_storage::{
    History, LogReader, ReplaySources, ReplayTarget, ScratchDir, StateSource, StateStore, StateView, is_backup, replay,
};

use super::{LogSourceArgs, WRITTEN_WITHIN, cannot_proceed, spool};

/// How many messages of a mailbox are read at a time.
const PAGE_MESSAGES: usize = 1_000;

/// The arguments of `plainsong replay`.
#[derive(Args, Debug)]
pub struct ReplayArgs {
    #[command(flatten)]
    pub files: LogSourceArgs,
    /// The directory for the reconstructed state: a new one, or the result of an earlier replay
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub into: PathBuf,
    /// Stop after the entry with this index
    #[arg(long, value_name = "INDEX")]
    pub to_index: Option<u64>,
    /// Stop after the last entry written at or before this time. Accepted forms are 2026-11-21T09:30:00Z, '2026-11-21 09:30' (local time),
    /// 2026-11-21 (midnight) and 2h (two hours ago)
    #[arg(long, value_name = "TIME", value_parser = past, conflicts_with = "to_index")]
    pub until: Option<Millis>,
    /// Print the messages that this account had received by then, or those of a room such as '#ops', as one `msg|` line each
    #[arg(long, value_name = "NAME", value_parser = Name::fold_either)]
    pub mailbox: Option<Name>,
}

/// Runs `plainsong replay`: reconstructs the state in a separate directory by applying the log, and shows the result.
pub fn run(args: &ReplayArgs, config: &Path) -> Result<(), Failure> {
    let (dir, archive) = args.files.locate(config)?;
    let from = ReplaySources { log: &dir, archive: archive.as_deref() };
    match StateView::open(&args.into)?.map(|view| view.store().applied()) {
        Some(applied) => reuse_earlier_replay(args, applied)?,
        None => fill(from, args)?,
    }
    let view = StateView::open(&args.into)?.ok_or_else(|| Failure::new(Exit::Data, "the new state has disappeared"))?;
    let summary = summary(&dir, &view)?;
    let Some(mailbox) = &args.mailbox else {
        drop(view);
        return Ok(output::print(&summary)?);
    };
    output::print_stderr(&summary);
    // The directory may also be that of a running replica.
    let counts = spool::print(view, |view, out| print_mailbox(view.store(), mailbox, out))?;
    output::print_stderr(&counts);
    Ok(())
}

/// Says that the state of an earlier replay is shown, or fails if another position was asked for. That replay is not continued, because
/// there is no way to check that its state belongs to this log.
fn reuse_earlier_replay(args: &ReplayArgs, applied: Index) -> Result<(), Failure> {
    let into = args.into.display();
    if args.to_index.is_some_and(|index| Index(index) != applied) || args.until.is_some() {
        let what = format!("{into} already contains a state, after entry {applied}: name a new directory with --into");
        return Err(cannot_proceed(what));
    }
    output::print_stderr(&format!("{into} already contains a state; showing it without a new replay"));
    Ok(())
}

fn fill(from: ReplaySources<'_>, args: &ReplayArgs) -> Result<(), Failure> {
    let history = History::open(from.log, from.archive)?;
    let origin =
        StateSource::find(&history, from.log)?.ok_or_else(|| cannot_proceed(explain_missing_base(&history)))?;
    let goal = goal(&history, &origin, from.log, args)?;
    let mut progress = ProgressLine::new("replaying", goal.apply_to.0 - origin.at.0);
    // A state under its final name is complete: the next run shows it, and does not replay again.
    fs::create_dir_all(&args.into)?;
    let folder = ScratchDir::new_in(&args.into)?;
    let mut state = origin.state(folder.path(), &history.log().owner()?)?;
    replay(from, &mut state, goal, &mut |index| progress.at(index.0 - origin.at.0))?;
    let file = state.finish(folder.path())?;
    if let Some(name) = file.file_name() {
        fs::rename(&file, args.into.join(name))?;
    }
    Ok(())
}

fn goal(history: &History, origin: &StateSource, dir: &Path, args: &ReplayArgs) -> Result<ReplayTarget, Failure> {
    let last = history.last()?;
    let asked = args.to_index.map(Index);
    if let Some(asked) = asked.filter(|asked| *asked > last) {
        return Err(cannot_proceed(format!("the log ends at entry {last}: there is no entry {asked}")));
    }
    // The entries that the replica has applied are committed. Later ones may be committed or replaced.
    let patience = if is_backup(dir) { Duration::ZERO } else { WRITTEN_WITHIN };
    let written = StateView::open_after(dir, asked.unwrap_or(last), patience);
    let committed = written.ok().flatten().map(|view| view.store().applied());
    let index = asked.unwrap_or(committed.unwrap_or(last)).min(last);
    if committed.is_none_or(|committed| index > committed) {
        let known = committed.unwrap_or_default();
        output::print_stderr(&format!(
            "the entries after {known} may not be committed: this replica has not applied them"
        ));
    }
    let found = match args.until {
        None => Some(index),
        // Between the base and the first entry of the log, there is only the base state.
        Some(until) => history.last_at(until.0, index)?.or((origin.time <= until.0).then_some(origin.at)),
    };
    if asked.is_none() && found == Some(index) && index < last {
        output::print_stderr(&format!(
            "the entries after {index} are left out, because this replica has not stored their results. They may include acknowledged \
             messages: to replay them too, use --to-index {last}"
        ));
    }
    match (found, args.until) {
        (Some(Index(0)), Some(until)) => Err(cannot_proceed(format!("all entries are later than {until}"))),
        (Some(found), _) if found >= origin.at => Ok(ReplayTarget::index(found)),
        _ => Err(cannot_proceed(format!(
            "the first state that can be derived is the one after entry {}, of {}: earlier entries were removed from the \
             log. If they were archived, name the directory with --archive",
            origin.at,
            Millis(origin.time)
        ))),
    }
}

/// Returns the text that explains why no state can be derived from this compacted log.
pub(crate) fn explain_missing_base(history: &History) -> String {
    let first = history.first().map_or_else(|_| "a later one".to_owned(), |first| first.to_string());
    format!(
        "the log begins at entry {first}, and the state at that entry was not kept, so no later state can be derived. A replica keeps \
         that state while `log.keep_entries` or `log.keep_days` is set and the disk has room for a second state. `plainsong \
         verify` still checks everything that remains; if the earlier entries were archived, name the directory with --archive"
    )
}

fn summary(dir: &Path, view: &StateView) -> Result<String, Failure> {
    let state = view.store();
    let applied = state.applied();
    let log = LogReader::open(dir)?;
    let time = match (log.read(applied, applied, 0)?.first(), log.base()?) {
        (Some(entry), _) => Millis(entry.time).to_string(),
        (None, base) if base.index == applied => Millis(base.time).to_string(),
        (None, _) => "before the log".to_owned(),
    };
    Ok(format!(
        "entry     {applied}\ntime      {time}\ndigest    {:016x}\naccounts  {}\nrooms     {}\nmessages  {}\n",
        state.digest(),
        state.accounts_count()?,
        state.rooms_count()?,
        state.messages_count()?
    ))
}

/// Prints the messages that the account received or that were posted in the room, oldest first, without erased ones. Returns a
/// sentence that counts them.
fn print_mailbox(state: &StateStore, name: &Name, out: &mut impl Write) -> Result<String, Failure> {
    let Some(owner) = state.account_id(name)? else {
        return Err(cannot_proceed(format!("{name} did not exist at that point in the log")));
    };
    let mut after = MessageId(0);
    let mut count = 0;
    loop {
        let ids = state.history(owner, None, HistoryPage::After(after), PAGE_MESSAGES)?;
        let Some(last) = ids.last() else { break };
        after = *last;
        for id in ids {
            if let Some(message) = state.message_in_mailbox(owner, id)?.filter(|message| message.to == *name) {
                let line = message.line();
                out.write_all(&output::stored(line.strip_suffix(b"\n").unwrap_or(&line)))?;
                out.write_all(b"\n")?;
                count += 1;
            }
        }
    }
    out.flush()?;
    let undelivered = state.undelivered_count(owner)?;
    Ok(format!("{count} messages, {undelivered} of them undelivered"))
}
