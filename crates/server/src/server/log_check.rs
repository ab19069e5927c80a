//! Reads a running replica's whole log in small steps, after each start and then once a week. Nothing else reads an old entry until a
//! replica must be filled from it, and then it may be the last copy.

use std::path::Path;
use std::time::{Duration, Instant};

use plainsong_consensus::Index;
use plainsong_storage::{LogReader, StorageError, take_suspect_entry};

/// The time between the beginnings of two rounds.
const ROUND_INTERVAL: Duration = Duration::from_hours(7 * 24);
/// How many entries one step reads. With a step every two seconds, a million entries take a quarter of an hour.
const STEP_ENTRIES: u64 = 2_048;

/// The progress of the check.
#[derive(Debug, Default)]
pub(super) struct LogCheck {
    round_began: Option<Instant>,
    /// Where the next step begins, or `None` between two rounds.
    next: Option<Index>,
    damage: Option<Index>,
}

impl LogCheck {
    /// Takes a step in the data directory `dir` if one is due, and returns the entry from which the log is damaged. A step that has found
    /// damage is repeated, so the finding ends when the entry has left the log.
    pub fn step(&mut self, dir: &Path, now: Instant) -> Option<Index> {
        if self.next.is_none() && self.round_began.is_none_or(|began| now - began >= ROUND_INTERVAL) {
            self.round_began = Some(now);
            self.next = Some(Index(1));
        }
        let from = take_suspect_entry(dir).or(self.next)?;
        self.next = Some(from);
        let read = LogReader::open(dir).and_then(|log| log.check_start().and_then(|()| log.scrub(from, STEP_ENTRIES)));
        match read {
            Ok(progress) => (self.next, self.damage) = (progress.next, None),
            Err(error) if error.is_damage() || error.is_failed_disk() => {
                let index = if let StorageError::Damaged { index, .. } = error { index } else { from };
                if self.damage.replace(index).is_none() {
                    log::error!("{}; `plainsong status` says how to repair that", error.without_advice());
                }
            }
            Err(error) => log::debug!("the log cannot be checked now: {error}"),
        }
        self.damage
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use plainsong_consensus::{Batch, Body, Checkpoint, Entry, ReplicaId, Term};

    use super::*;

    /// It is neither in the first step, nor among the entries that a start reads.
    const SPOILT: u64 = STEP_ENTRIES + 10;

    fn write(dir: &Path, batch: Batch) {
        let mut opened = plainsong_storage::open(dir, ReplicaId(1), "choir").expect("it opens");
        opened.log.write(&[batch]).expect("written");
    }

    fn spoil(dir: &Path, index: u64) {
        let (mut bytes, text) = (fs::read(dir.join("log.db")).expect("it reads"), format!("<{index}>"));
        let at = bytes.windows(text.len()).position(|found| found == text.as_bytes()).expect("it is there");
        bytes[at] ^= 1;
        fs::write(dir.join("log.db"), bytes).expect("written");
    }

    /// Returns a log, and a check that has ended its first round there.
    fn after_a_round(began: Instant) -> (tempfile::TempDir, LogCheck) {
        let dir = tempfile::tempdir().expect("a folder");
        let body = |index| Body::Command(format!("<{index}>").into());
        let entry = |index| Entry { index: Index(index), term: Term(1), time: 0, body: body(index) };
        write(dir.path(), Batch { append: (1..=2 * STEP_ENTRIES).map(entry).collect(), ..Batch::default() });
        let mut check = LogCheck::default();
        assert_eq!([(); 2].map(|()| check.step(dir.path(), began)), [None; 2]);
        assert_eq!(check.next, None);
        (dir, check)
    }

    #[test]
    fn damage_is_found_in_the_next_round_and_reported_until_it_has_left_the_log() {
        let began = Instant::now();
        let (dir, mut check) = after_a_round(began);
        spoil(dir.path(), SPOILT);
        let mut steps = |now| [(); 3].map(|()| check.step(dir.path(), now).map(|index| index.0));
        assert_eq!(steps(began + ROUND_INTERVAL / 2), [None; 3]);
        assert_eq!(steps(began + ROUND_INTERVAL), [None, Some(SPOILT), Some(SPOILT)]);
        write(dir.path(), Batch { cut: Some(Checkpoint { index: Index(SPOILT + 1), digest: 0 }), ..Batch::default() });
        assert_eq!(steps(began + ROUND_INTERVAL), [None; 3]);
    }

    #[test]
    fn an_entry_that_a_backup_suspects_is_read_at_once_and_so_is_what_a_start_needs() {
        for (spoilt, suspect) in [(SPOILT, SPOILT), (2 * STEP_ENTRIES, 1)] {
            let began = Instant::now();
            let (dir, mut check) = after_a_round(began);
            spoil(dir.path(), spoilt);
            fs::write(dir.path().join("suspect"), format!("{suspect}\n")).expect("written");
            assert_eq!([(); 2].map(|()| check.step(dir.path(), began)), [Some(Index(spoilt)); 2]);
        }
    }
}
