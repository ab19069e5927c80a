//! Archiving may be interrupted at any step. An archive is read as part of the log, and a corrupt one is refused.
//!
//! Holds: With `log.archive`, entries are archived before they leave the log.

use std::fs;
use std::path::Path;

use plainsong_consensus::{
    Batch, Body, Checkpoint, ClusterId, Entry, Format, Founding, FoundingState, Incarnation, Member, Mode, ReplicaId,
    Term,
};
use plainsong_replica::machine::{MachineStorage as _, apply};
use tempfile::TempDir;

use super::*;
use crate::{LogReader, Opened, ReplaySources, ReplayTarget, StateStore, open, replay};

const ME: ReplicaId = ReplicaId(1);
const LAST: u64 = 3_000;

fn dir() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

fn entry(index: u64) -> Entry {
    let members = vec![Member { id: ME, incarnation: Incarnation(1) }];
    let body = match index {
        1 => Body::Founding(Founding { cluster: ClusterId(7), mode: Mode::Quorum, members, format: Format(0) }),
        n if n % 5 == 0 => Body::Noop,
        n if n % 7 == 0 => Body::Command(bytes::Bytes::from_static(b"any bytes: \xff|\n|")),
        n => Body::Command(format!("+1.a0.7.{n}|bob#2|5|alice|{n}|b").into()),
    };
    // A clock is ahead for a moment.
    let ahead = if (700..705).contains(&index) { 100_000 } else { 0 };
    Entry { index: Index(index), term: Term(index / 1_000), time: 10 * index + ahead, body }
}

fn entries(from: u64, to: u64) -> Vec<Entry> {
    (from..=to).map(entry).collect()
}

/// A replica that has applied all of its log.
fn filled(dir: &Path) -> Opened {
    let mut opened = open(dir, ME, "plainsong").expect("it opens");
    let batch = Batch { founding: Some(FoundingState::Sealed), append: entries(1, LAST), ..Batch::default() };
    opened.log.write(&[batch]).expect("the log takes it");
    opened.state.begin().expect("it begins");
    for index in 1..=LAST {
        apply(&mut opened.state, &entry(index), &mut Vec::new()).expect("it applies");
    }
    opened.state.commit().expect("it commits");
    opened
}

fn digest_at(index: u64) -> u64 {
    let dir = dir();
    let mut state = open(dir.path(), ME, "plainsong").expect("it opens").state;
    state.begin().expect("it begins");
    for index in 1..=index {
        drop(apply(&mut state, &entry(index), &mut Vec::new()).expect("it applies"));
    }
    state.commit().expect("it commits");
    state.digest()
}

fn cut(opened: &mut Opened, index: u64) {
    let mark = Checkpoint { index: Index(index), digest: digest_at(index) };
    opened.log.write(&[Batch { cut: Some(mark), ..Batch::default() }]).expect("the log is cut");
    while opened.log.sweep().expect("a step") {}
}

fn names(dir: &Path) -> Vec<(u64, u64)> {
    list_ranges(dir).expect("they are listed").iter().map(|range| (range.first.0, range.last.0)).collect()
}

fn replayed(data: &Path, archive: &Path) -> Result<u64, StorageError> {
    let into = dir();
    let mut state = StateStore::create_scratch(into.path(), &LogReader::open(data)?.owner()?)?;
    let from = ReplaySources { log: data, archive: Some(archive) };
    replay(from, &mut state, ReplayTarget::index(Index(LAST)), &mut |_| {})?;
    Ok(state.digest())
}

#[test]
fn archive_and_log_form_one_history_wherever_the_log_is_compacted() {
    let data = dir();
    let old = dir();
    let archived = old.path().join("1");
    let mut opened = filled(data.path());
    for at in [64, 128, 1_024, 2_432] {
        archive(data.path(), &archived, Index(at)).expect("it is archived");
        cut(&mut opened, at);
        let history = History::open(data.path(), Some(&archived)).expect("it opens");
        assert_eq!((history.first().expect("it reads"), history.last().expect("it reads")), (Index(1), Index(LAST)));
        let mut found = Vec::new();
        while found.len() < LAST as usize {
            let next = Index(found.len() as u64 + 1);
            found.extend(history.read(next, Index(LAST), 10_000).expect("it reads"));
        }
        assert_eq!(found, entries(1, LAST));
        assert_eq!(history.read(Index(60), Index(63), usize::MAX).expect("it reads"), entries(60, 63));
        assert_eq!(replayed(data.path(), &archived).expect("it is sound"), opened.state.digest());
    }
    assert_eq!(names(&archived), [(1, 64), (65, 128), (129, 1_024), (1_025, 2_432)]);
    let history = History::open(data.path(), Some(&archived)).expect("it opens");
    for (time, last) in [(10, 1), (649, 64), (7_049, 699), (7_050, 705), (24_335, 2_433), (90_000, LAST)] {
        assert_eq!(history.last_at(time, Index(LAST)).expect("it reads"), Some(Index(last)), "{time}");
    }
    assert_eq!(history.last_at(9, Index(LAST)).expect("it reads"), None);
    assert_eq!(history.last_at(90_000, Index(100)).expect("it reads"), Some(Index(100)));
}

/// A kill can leave an unfinished file, or archived entries that are still in the log.
#[test]
fn interrupted_archiving_leaves_no_gap_and_no_duplicate() {
    let data = dir();
    let old = dir();
    let mut opened = filled(data.path());
    archive(data.path(), old.path(), Index(500)).expect("it is archived");
    fs::write(old.path().join(PART), "half a file").expect("written");
    archive(data.path(), old.path(), Index(800)).expect("it is archived");
    assert_eq!(names(old.path()), [(1, 500), (501, 800)]);
    archive(data.path(), old.path(), Index(800)).expect("nothing is left to do");
    assert_eq!(names(old.path()), [(1, 500), (501, 800)]);
    cut(&mut opened, 768);
    archive(data.path(), old.path(), Index(1_000)).expect("it is archived");
    assert_eq!(names(old.path()), [(1, 500), (501, 800), (801, 1_000)]);
    assert_eq!(replayed(data.path(), old.path()).expect("it is sound"), opened.state.digest());
    assert!(!old.path().join(PART).exists());
}

#[test]
#[ignore = "slow"]
fn a_corrupt_archive_file_is_refused() {
    let data = dir();
    let old = dir();
    let mut opened = filled(data.path());
    archive(data.path(), old.path(), Index(1_024)).expect("it is archived");
    cut(&mut opened, 1_024);
    let path = list_ranges(old.path()).expect("one")[0].path(old.path());
    let bytes = fs::read(&path).expect("it reads");
    for at in (0..bytes.len()).step_by(bytes.len() / 40) {
        let mut spoilt = bytes.clone();
        spoilt[at] ^= 0x10;
        fs::write(&path, spoilt).expect("written");
        let error = replayed(data.path(), old.path()).expect_err("a flipped bit");
        assert!(error.is_damage(), "at {at}: {error}");
    }
    for len in [0, 1, 10, bytes.len() / 2, bytes.len() - 1] {
        fs::write(&path, &bytes[..len]).expect("written");
        assert!(replayed(data.path(), old.path()).expect_err("cut off").is_damage(), "{len}");
    }
    fs::rename(&path, ArchiveRange { first: Index(2), last: Index(1_025) }.path(old.path())).expect("renamed");
    assert!(matches!(replayed(data.path(), old.path()), Err(StorageError::CompactedMeanwhile(Index(1)))));
}

/// Returns a data directory whose log has `append`.
fn log_of(append: Vec<Entry>) -> TempDir {
    let data = dir();
    let mut opened = open(data.path(), ME, "plainsong").expect("it opens");
    opened.log.write(&[Batch { append, ..Batch::default() }]).expect("the log takes it");
    data
}

/// Returns an archive with the files up to the entries 300, 600 and 900.
fn three_files() -> TempDir {
    let (data, old) = (log_of(entries(1, 900)), dir());
    [300, 600, 900].into_iter().try_for_each(|to| archive(data.path(), old.path(), Index(to))).expect("archived");
    old
}

fn of_another_cluster() -> TempDir {
    let mut append = entries(1, 1_000);
    let Body::Founding(record) = &mut append[0].body else { panic!("it is the first") };
    record.cluster = ClusterId(8);
    append[899].time += 1;
    log_of(append)
}

#[test]
fn nothing_is_added_to_the_archive_of_another_cluster_or_of_a_longer_log() {
    let old = three_files();
    for data in [of_another_cluster(), log_of(entries(1, 800))] {
        let error = archive(data.path(), old.path(), Index(800)).expect_err("refused");
        assert!(matches!(error, StorageError::ForeignArchive(_)), "{error}");
    }
    assert_eq!(names(old.path()).len(), 3);
}

#[test]
fn the_files_of_a_history_that_the_log_contradicts_are_set_aside() {
    let old = three_files();
    // As after a restore to entry 400.
    let after = entries(401, 700).into_iter().map(|entry| Entry { time: entry.time + 1, ..entry });
    let data = log_of(entries(1, 400).into_iter().chain(after).collect());
    archive(data.path(), old.path(), Index(500)).expect("it goes on");
    assert_eq!(names(old.path()), [(1, 300), (301, 500)]);
    assert_eq!(names(&old.path().join("set-aside-abandoned")), [(301, 600), (601, 900)]);
}

#[test]
fn only_the_files_that_overlap_the_log_are_compared_with_it() {
    let old = three_files();
    let behind = log_of(entries(1, 500));
    assert_eq!(set_aside_contradicting(behind.path(), old.path()).expect("it reads"), None);
    // As after a restore to entry 400, whose log does not reach the last file yet.
    let after = entries(401, 500).into_iter().map(|entry| Entry { time: entry.time + 1, ..entry });
    let data = log_of(entries(1, 400).into_iter().chain(after).collect());
    assert!(set_aside_contradicting(data.path(), old.path()).expect("it reads").is_some());
    assert_eq!(names(old.path()), [(1, 300)]);

    // A file that ends before the log's base is not even opened.
    let data = dir();
    cut(&mut filled(data.path()), 1_024);
    fs::write(old.path().join(list_ranges(old.path()).expect("listed")[0].file_name()), "damaged").expect("written");
    assert_eq!(set_aside_contradicting(data.path(), old.path()).expect("nothing is read"), None);
}

#[test]
fn the_files_beyond_a_backup_or_of_another_cluster_are_set_aside() {
    for (backup, kept) in [(log_of(entries(1, 600)), 2), (log_of(entries(1, 599)), 1), (of_another_cluster(), 0)] {
        let old = three_files();
        let extent = crate::series::Extent::of(backup.path()).expect("it reads").expect("it is founded");
        let folder = set_aside_beyond(backup.path(), old.path(), extent).expect("moved").expect("there are some");
        assert_eq!((names(old.path()).len(), names(&folder).len()), (kept, 3 - kept));
    }
}

#[test]
fn a_forget_entry_deletes_only_the_files_that_begin_or_were_written_before_it() {
    let old = three_files();
    delete_earlier(old.path(), ForgetRecord { index: 301, time: Millis(1) }).expect("deleted");
    assert_eq!(names(old.path()), [(601, 900)]);
    delete_earlier(old.path(), ForgetRecord { index: 2, time: Millis(u64::MAX) }).expect("deleted");
    assert_eq!(names(old.path()), []);
}

/// Replaying the archive must give the state that the log records for its base.
#[test]
fn an_archive_of_a_diverging_history_is_refused() {
    let data = dir();
    let old = dir();
    let other = dir();
    let mut opened = filled(data.path());
    archive(data.path(), old.path(), Index(1_024)).expect("it is archived");
    cut(&mut opened, 1_024);
    let mut changed = open(other.path(), ME, "plainsong").expect("it opens");
    let mut append = entries(1, 1_024);
    append[700].body = Body::Command("another".into());
    changed.log.write(&[Batch { append, ..Batch::default() }]).expect("the log takes it");
    let elsewhere = dir();
    archive(other.path(), elsewhere.path(), Index(1_024)).expect("it is archived");
    assert!(matches!(replayed(data.path(), elsewhere.path()), Err(StorageError::ForeignArchive(_))));
    assert_eq!(replayed(data.path(), old.path()).expect("its own"), opened.state.digest());
}

#[test]
fn an_unwritable_folder_is_named_in_the_error() {
    let data = dir();
    let old = dir();
    let _opened = filled(data.path());
    fs::write(old.path().join("file"), "").expect("written");
    let error = archive(data.path(), &old.path().join("file"), Index(500)).expect_err("no folder");
    assert!(error.to_string().contains("file"), "{error}");
}
