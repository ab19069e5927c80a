//! Finds how the log of a replica relates to that of a backup, and which of its entries nobody has asked for.
//!
//! A *request* is an entry that may have changed something that people would miss. The log only ever shows that nothing is lost. What is
//! lost is found in the states, because the log may be compacted or damaged.

use std::collections::BTreeSet;
use std::path::Path;

use chat::pager::PhoneEntry;
use chat::{Change, Command, Pushed};
use plainsong_consensus::{Body, Entry, Index, Term};
use plainsong_replica::machine::payload;
use plainsong_storage::series::Extent;
use plainsong_storage::{LogReader, StorageError};
use serde::{Deserialize, Serialize};

use super::inventory::LogEnd;

/// How many entries are read at a time.
const READ_ENTRIES: u64 = 256;

/// Identifies an entry among all logs with one origin. Two logs that have it are equal up to it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct EntryId {
    pub index: u64,
    pub term: u64,
    pub time: u64,
}

impl EntryId {
    fn last_of(end: LogEnd) -> Self {
        Self { index: end.last, term: end.term, time: end.time }
    }

    /// Returns whether the log in `dir` is known to have it.
    pub fn is_in(self, dir: &Path) -> bool {
        LogReader::open(dir).and_then(|log| self.look_up(&log)).is_ok_and(|has| has == Some(true))
    }

    fn look_up(self, log: &LogReader) -> Result<Option<bool>, StorageError> {
        log.has(Index(self.index), Term(self.term), self.time)
    }
}

/// A log, as compared with a backup's.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
pub(crate) struct History {
    pub end: LogEnd,
    /// Whether it includes all of the backup's. If it is compacted or damaged too much to tell, it counts as if it did.
    pub continues_backup: bool,
    /// No later entry is a request.
    pub last_request: EntryId,
}

impl History {
    /// Reads the log in `dir`. Returns `None` if it has no cluster's data.
    pub fn of(dir: &Path, backup: LogEnd) -> Result<Option<Self>, StorageError> {
        let end = match Extent::of(dir) {
            Ok(Some(extent)) => LogEnd::from(extent),
            Ok(None) | Err(StorageError::NoLog(_)) => return Ok(None),
            Err(error) => return Err(error),
        };
        let log = LogReader::open(dir)?;
        let lacks_backup = matches!(EntryId::last_of(backup).look_up(&log), Ok(Some(false)));
        let last_request = find_last_request(&log, end.last).unwrap_or(EntryId::last_of(end));
        Ok(Some(Self { end, continues_backup: end.origin == backup.origin && !lacks_backup, last_request }))
    }

    /// Returns whether the `backup` has all its requests. `backup_has` is asked only if the logs have parted.
    pub fn is_covered_by<E>(
        &self,
        backup: LogEnd,
        backup_has: impl FnOnce(EntryId) -> Result<bool, E>,
    ) -> Result<bool, E> {
        let Self { end, continues_backup, last_request } = *self;
        if end.origin != backup.origin {
            return Ok(false);
        }
        // What a longer log of an earlier term has beyond the backup was never acknowledged.
        if end.cluster == backup.cluster && (end.term, end.last) <= (backup.term, backup.last) {
            return Ok(true);
        }
        Ok(last_request.index <= backup.last && (continues_backup || backup_has(last_request)?))
    }
}

/// Returns the newest request, or else the last entry that is compacted.
fn find_last_request(log: &LogReader, mut last: u64) -> Result<EntryId, StorageError> {
    loop {
        let base = log.base()?;
        if last <= base.index.0 {
            return Ok(EntryId { index: base.index.0, term: base.term.0, time: base.time });
        }
        let before = last.saturating_sub(READ_ENTRIES);
        let entries = log.read(Index(before + 1), Index(last), usize::MAX)?;
        if let Some(entry) = entries.iter().rfind(|entry| is_request(entry)) {
            return Ok(EntryId { index: entry.index.0, term: entry.term.0, time: entry.time });
        }
        last = before;
    }
}

fn command_of(entry: &Entry) -> Option<Command> {
    let Body::Command(bytes) = &entry.body else { return None };
    Command::parse(payload::decode(bytes).ok()?.command)
}

/// Every command is one, unless it is listed here.
pub(super) fn is_request(entry: &Entry) -> bool {
    match command_of(entry) {
        None => matches!(entry.body, Body::Command(_)),
        Some(Command::Phone(phone)) => matches!(*phone, PhoneEntry::Acknowledged(_)),
        Some(Command::Kept(kept)) => kept.alert().is_some(),
        // The cluster writes these by itself.
        Some(
            Command::Paging(_)
            | Command::Tell(_)
            | Command::Expire(_)
            | Command::Pushed(_)
            | Command::ShownPushes(_)
            | Command::Forget
            | Command::RevokeLinks
            | Command::FirstAdminLink(_),
        ) => false,
        // Logging in and reading cause these.
        Some(
            Command::Ticket { ends: false, .. }
            | Command::ActivityRecord { .. }
            | Command::Ack { .. }
            | Command::Mark { .. }
            | Command::Change { change: Change::Seen(_) | Change::Unread(_) | Change::Label(_), .. },
        ) => false,
        Some(_) => true,
    }
}

/// What the cluster has done by itself, where the state cannot tell that from a request.
#[derive(Default)]
pub(super) struct OwnWork {
    /// The ids of the pager's entries. The incident of a missed heartbeat is one, although it has an account's name.
    pub pager_entries: BTreeSet<u64>,
    /// The subscriptions that a push service has reported as gone.
    pub lapsed_subscriptions: BTreeSet<u64>,
}

impl OwnWork {
    /// Reads the entries that follow `after` in the log in `dir`. Those that are damaged are passed over.
    pub fn after(dir: &Path, after: u64) -> Result<Self, StorageError> {
        let log = LogReader::open(dir)?;
        let mut work = Self::default();
        let (Some(record), first, last) = (log.founding()?, log.first()?, log.last()?) else { return Ok(work) };
        for from in (first.0.max(after + 1)..=last.0).step_by(READ_ENTRIES as usize) {
            for entry in log.read(Index(from), last.min(Index(from + READ_ENTRIES - 1)), usize::MAX).unwrap_or_default()
            {
                match command_of(&entry) {
                    Some(Command::Paging(_)) => _ = work.pager_entries.insert(record.mode.id(entry.term, entry.index)),
                    Some(Command::Pushed(Pushed(pushes))) => {
                        let gone = pushes.iter().filter(|(_, upto)| *upto == Pushed::GONE);
                        work.lapsed_subscriptions.extend(gone.map(|(id, _)| id.0));
                    }
                    _ => {}
                }
            }
        }
        Ok(work)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testkit::store;

    /// The end of a backup that has the account ann.
    const END: LogEnd = LogEnd { origin: 7, cluster: 7, last: 2, term: 1, time: 2 };

    fn history(commands: &[&str], backup: LogEnd) -> History {
        let dir = tempfile::tempdir().expect("a temporary folder");
        store(dir.path(), END.origin, &[&["|1|ann"], commands].concat());
        History::of(dir.path(), backup).expect("it reads").expect("it is founded")
    }

    #[test]
    fn a_log_continues_a_backup_only_if_it_has_its_last_entry_and_its_origin() {
        let backups = [END, LogEnd { time: 4, ..END }, LogEnd { last: 9, ..END }, LogEnd { origin: 8, ..END }];
        assert_eq!(backups.map(|backup| history(&["|1|bob"], backup).continues_backup), [true, false, false, false]);
    }

    #[test]
    fn the_last_request_is_found_behind_any_number_of_other_entries() {
        let idle = ["|mark|2:1-2", "|login|2:5", "|tell|2", "|forget", "|recovered|0", "|expire|9|2"].repeat(100);
        assert_eq!(history(&idle, END).last_request, EntryId { index: 2, term: 1, time: 2 });
        assert_eq!(history(&[&["|1|bob"], &idle[..]].concat(), END).last_request.index, 3);
    }

    #[test]
    fn a_backup_covers_a_log_that_is_behind_it_or_whose_last_request_it_has() {
        let backup = LogEnd { origin: 7, cluster: 7, last: 10, term: 2, time: 10 };
        // The cluster, the last term and index, the last request, whether it continues the backup, and whether that has the request.
        let cases = [
            ((7, 2, 10), 10, true, false, true),
            ((7, 1, 15), 15, false, false, true),
            ((7, 3, 9), 9, false, false, false),
            ((7, 2, 15), 10, true, false, true),
            ((7, 2, 15), 11, true, true, false),
            ((9, 1, 8), 8, false, true, true),
            ((9, 1, 8), 8, false, false, false),
        ];
        for ((cluster, term, last), index, continues_backup, has, expected) in cases {
            let end = LogEnd { cluster, term, last, ..backup };
            let history = History { end, continues_backup, last_request: EntryId { index, ..EntryId::default() } };
            assert_eq!(history.is_covered_by(backup, |_| Ok::<_, ()>(has)), Ok(expected), "{history:?}");
            assert_eq!(history.is_covered_by(LogEnd { origin: 8, ..backup }, |_| Ok::<_, ()>(true)), Ok(false));
        }
    }
}
