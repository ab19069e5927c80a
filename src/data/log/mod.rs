//! `plainsong log`: prints the replicated log as text, one entry per line.
//!
//! ```text
//! 17|3|2026-11-21T09:30:00.125Z|+2.a0.7.41|alice#4|5|bob|hello
//! index, term, time of the leader, and the entry as it is stored
//! ```
//!
//! It can run next to the replica, and prints the entries that existed when the last page was read. The checksum of
//! each row is checked. Texts are printed as they were sent, and the hashes of passwords and tickets as `(hidden)`.
//!
//! The newest entries of a replica may be uncommitted, and a new leader may replace them. `--follow` then says so on
//! standard error, and prints the new ones.

pub mod filter;
mod redact;

use std::collections::VecDeque;
use std::io::{self, BufWriter, Write};
use std::os::fd::AsFd;
use std::path::Path;
use std::time::Duration;

use chat::Millis;
use clap::Args;
use plainsong_command::{Failure, output};
use plainsong_consensus::{Entry, Index, Term};
use plainsong_storage::History;
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::LogSourceArgs;
use filter::Filter;

/// How many bytes of entries are read, and so held in memory, at a time.
const PAGE_BYTES: usize = 1 << 20;
/// How often a followed log is checked: there is no event when another process's file grows.
const FOLLOW_INTERVAL: Duration = Duration::from_millis(200);
/// How many of the newest entries are remembered while the log is followed, to notice when they are replaced.
const FOLLOW_MEMORY: usize = 1024;

/// The arguments of `plainsong log`.
#[derive(Args, Debug)]
pub struct LogArgs {
    #[command(flatten)]
    pub files: LogSourceArgs,
    #[command(flatten)]
    pub filter: Filter,
    /// Print only the last N matching entries
    #[arg(long, value_name = "N")]
    pub tail: Option<usize>,
    /// Keep printing new entries until you press Ctrl-C
    #[arg(short, long, conflicts_with = "until")]
    pub follow: bool,
}

/// Runs `plainsong log`: prints the selected entries of a replica's log.
pub fn run(args: &LogArgs, config: &Path) -> Result<(), Failure> {
    let (dir, archive) = args.files.locate(config)?;
    let reader = History::open(&dir, archive.as_deref())?;
    print_log(reader, args, &mut BufWriter::new(io::stdout().lock()))
}

fn print_log(reader: History, args: &LogArgs, out: &mut impl Write) -> Result<(), Failure> {
    let mut printer = Printer::begin(reader, args)?;
    match args.tail {
        None => printer.print(out)?,
        Some(count) => printer.print_tail(count, out)?,
    }
    out.flush()?;
    while args.follow && wait_for_more()? {
        printer.reader.reopen_if_replaced()?;
        printer.rewind_to_replaced_entry()?;
        printer.print(out)?;
        out.flush()?;
    }
    Ok(())
}

/// Waits for [`FOLLOW_INTERVAL`], and returns `false` if the reader of standard output is gone.
fn wait_for_more() -> io::Result<bool> {
    std::thread::sleep(FOLLOW_INTERVAL);
    let stdout = io::stdout();
    // macOS reports a hang-up only to a poll that asks for some event.
    let mut fds = [PollFd::from_borrowed_fd(stdout.as_fd(), PollFlags::OUT)];
    match poll(&mut fds, Some(&Timespec::default())) {
        Ok(_) => Ok(!fds[0].revents().intersects(PollFlags::ERR | PollFlags::HUP)),
        Err(rustix::io::Errno::INTR) => Ok(true),
        Err(error) => Err(error.into()),
    }
}

struct Printer {
    reader: History,
    /// The filter, with its times converted to indexes.
    filter: Filter,
    /// The newest entries that were read.
    recent: VecDeque<(Index, Term)>,
    next: Index,
}

impl Printer {
    /// Creates a printer that starts at the first entry that can match, so that earlier ones are not read.
    fn begin(reader: History, args: &LogArgs) -> Result<Self, Failure> {
        let first = reader.first()?;
        let last = reader.last()?;
        let asked = &args.filter;
        if first > Index(1) && args.tail.is_none() && asked.from.unwrap_or(1) < first.0 && asked.since.is_none() {
            output::print_stderr(&format!("the log begins at entry {first}: earlier entries were removed"));
        }
        let filter = asked.resolve_times(|time| reader.last_at(time.0, last).map(Option::unwrap_or_default))?;
        let mut next = first.max(Index(filter.from.unwrap_or(0)));
        if let Some(count) = args.tail
            && filter.is_range()
            && filter.to.is_none()
        {
            next = next.max(Index((last.0 + 1).saturating_sub(count as u64)));
        }
        Ok(Self { reader, filter, recent: VecDeque::new(), next })
    }

    fn print(&mut self, out: &mut impl Write) -> Result<(), Failure> {
        self.visit(|entry| print_entry(entry, out))
    }

    /// Prints the last matching entries.
    fn print_tail(&mut self, count: usize, out: &mut impl Write) -> Result<(), Failure> {
        let mut tail = VecDeque::new();
        self.visit(|entry| {
            tail.push_back(entry.clone());
            if tail.len() > count {
                tail.pop_front();
            }
            Ok(())
        })?;
        Ok(tail.iter().try_for_each(|entry| print_entry(entry, out))?)
    }

    /// Visits matching entries, up to the present end of the log.
    fn visit(&mut self, mut visit: impl FnMut(&Entry) -> io::Result<()>) -> Result<(), Failure> {
        let last = self.reader.last()?.min(Index(self.filter.to.unwrap_or(u64::MAX)));
        while self.next <= last {
            let entries = self.reader.read(self.next, last, PAGE_BYTES)?;
            if entries.is_empty() {
                // The replica has truncated its log since `last` was read.
                return Ok(());
            }
            for entry in &entries {
                if self.filter.wants(entry) {
                    visit(entry)?;
                }
                self.next = entry.index.next();
                self.recent.push_back((entry.index, entry.term));
            }
            let surplus = self.recent.len().saturating_sub(FOLLOW_MEMORY);
            self.recent.drain(..surplus);
        }
        Ok(())
    }

    /// Goes back to the first entry that a new leader has replaced.
    fn rewind_to_replaced_entry(&mut self) -> Result<(), Failure> {
        let mut replaced = None;
        // Only committed entries are removed from the beginning of the log.
        let first = self.reader.first()?;
        while let Some(&(index, term)) = self.recent.back().filter(|(index, _)| *index >= first) {
            let stands = self.reader.read(index, index, 0)?.first().is_some_and(|entry| entry.term == term);
            if stands {
                break;
            }
            replaced = Some(index);
            self.recent.pop_back();
        }
        if let Some(index) = replaced {
            self.next = index;
            output::print_stderr(&format!("the entries from {index} on were not committed, and were replaced"));
        }
        Ok(())
    }
}

fn print_entry(entry: &Entry, out: &mut impl Write) -> io::Result<()> {
    write!(out, "{}|{}|{}|", entry.index, entry.term, Millis(entry.time))?;
    out.write_all(&output::stored(&redact::line(&entry.body)))?;
    out.write_all(b"\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::ReplicaDirArgs;
    use plainsong_consensus::{Batch, Body, ReplicaId};
    use plainsong_storage::Opened;

    const TIME: u64 = 1_763_717_400_125;

    fn args(dir: &Path) -> LogArgs {
        let source = ReplicaDirArgs { folder: Some(dir.to_owned()), ..ReplicaDirArgs::default() };
        LogArgs { files: LogSourceArgs { source, archive: None }, filter: Filter::default(), tail: None, follow: false }
    }

    fn entry((index, term, body): (u64, u64, Body)) -> Entry {
        Entry { index: Index(index), term: Term(term), time: TIME + 1_000 * index, body }
    }

    fn filled(dir: &Path, count: u64) -> Opened {
        let mut opened = plainsong_storage::open(dir, ReplicaId(3), "plainsong").expect("a new folder");
        let append = (1..=count).map(|index| entry((index, 4, Body::Noop))).collect();
        opened.log.write(&[Batch { append, ..Batch::default() }]).expect("written");
        opened
    }

    fn indexes(args: &LogArgs) -> Vec<u64> {
        let mut text = Vec::new();
        let dir = args.files.source.folder.as_ref().expect("named");
        print_log(History::open(dir, None).expect("opens"), args, &mut text).expect("read beside its writer");
        let text = String::from_utf8(text).expect("text");
        text.lines().map(|line| line.split('|').next().expect("a field").parse().expect("an index")).collect()
    }

    #[test]
    fn each_entry_is_printed_as_one_line() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let mut opened = plainsong_storage::open(folder.path(), ReplicaId(3), "plainsong").expect("a new folder");
        let command = Body::Command("+1.a0.7.41|bob#2|5|alice|a|b".into());
        let append = [(1, 4, Body::Noop), (2, 4, command)].map(entry).into();
        opened.log.write(&[Batch { append, ..Batch::default() }]).expect("written");

        let mut text = Vec::new();
        let reader = History::open(folder.path(), None).expect("opens");
        print_log(reader, &args(folder.path()), &mut text).expect("read beside its writer");
        assert_eq!(
            String::from_utf8_lossy(&text),
            "1|4|2025-11-21T09:30:01.125Z|noop\n\
             2|4|2025-11-21T09:30:02.125Z|+1.a0.7.41|bob#2|5|alice|a|b\n"
        );
    }

    #[test]
    fn bounds_and_tail_are_found_from_either_end() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let _opened = filled(folder.path(), 30);
        let with = |filter: Filter, tail| LogArgs { filter, tail, ..args(folder.path()) };
        let at = |index: u64| Some(Millis(TIME + 1_000 * index));
        let times = Filter { since: at(7), until: at(9), ..Filter::default() };
        assert_eq!(indexes(&with(times.clone(), None)), [7, 8, 9]);
        assert_eq!(indexes(&with(times, Some(2))), [8, 9]);
        assert_eq!(indexes(&with(Filter::default(), Some(2))), [29, 30]);
        assert_eq!(indexes(&with(Filter::default(), Some(0))), [] as [u64; 0]);
        assert_eq!(indexes(&with(Filter { since: at(31), ..Filter::default() }, None)), [] as [u64; 0]);
        assert_eq!(indexes(&with(Filter { kind: vec![filter::EntryKind::Noop], ..Filter::default() }, Some(1))), [30]);
    }

    #[test]
    fn entries_that_a_new_leader_replaced_are_printed_again() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let mut opened = filled(folder.path(), 5);
        let reader = History::open(folder.path(), None).expect("opens");
        let mut printer = Printer::begin(reader, &args(folder.path())).expect("it reads");
        let mut seen = Vec::new();
        let mut look = |printer: &mut Printer| {
            printer.rewind_to_replaced_entry().expect("it reads");
            let visit = |entry: &Entry| {
                seen.push((entry.index.0, entry.term.0));
                Ok(())
            };
            printer.visit(visit).expect("it reads");
            std::mem::take(&mut seen)
        };
        assert_eq!(look(&mut printer).len(), 5);
        let append = vec![entry((4, 6, Body::Noop))];
        let batch = Batch { truncate_from: Some(Index(4)), append, ..Batch::default() };
        opened.log.write(&[batch]).expect("written");
        assert_eq!(look(&mut printer), [(4, 6)]);
        assert_eq!(look(&mut printer), []);
        opened.log.write(&[Batch { append: vec![entry((5, 6, Body::Noop))], ..Batch::default() }]).expect("written");
        assert_eq!(look(&mut printer), [(5, 6)]);
    }
}
