//! Tests of log compaction, of snapshots taken during writes, and of interrupted installations.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use plainsong_consensus::{
    Batch, Body, Checkpoint, ClusterId, Entry, Format, Founding, FoundingState, Incarnation, Member, Membership, Mode,
    Recovered, ReplicaId, Term,
};
use plainsong_replica::machine::{MachineStorage as _, apply};
use tempfile::TempDir;

use super::*;
use crate::number::Num;
use crate::{Opened, StateStore, install, open};

const CLUSTER: &str = "plainsong";
const SOURCE: ReplicaId = ReplicaId(1);
const TARGET: ReplicaId = ReplicaId(2);
const LAST: u64 = 2_000;
const NAMED: u64 = 700;
const CUT: u64 = 1_500;

fn dir() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

fn member(id: u16) -> Member {
    Member { id: ReplicaId(id), incarnation: Incarnation(u64::from(id)) }
}

fn founding() -> Founding {
    Founding { cluster: ClusterId(7), mode: Mode::Quorum, members: vec![member(1), member(2)], format: Format(0) }
}

fn changed() -> Membership {
    Membership { voters: vec![member(1)], removed: vec![member(2)], addresses: Vec::new() }
}

fn entry(index: u64) -> Entry {
    let body = match index {
        1 => Body::Founding(founding()),
        NAMED => Body::Membership(changed()),
        _ => Body::Noop,
    };
    Entry { index: Index(index), term: Term(index / 1_000), time: index, body }
}

fn entries(from: u64, to: u64) -> Vec<Entry> {
    (from..=to).map(entry).collect()
}

fn at(dir: &Path, id: ReplicaId) -> Opened {
    open(dir, id, CLUSTER).expect("it opens")
}

fn log(opened: &mut Opened, to: u64) {
    let append = entries(opened.log.last().0 + 1, to);
    opened.log.write(&[Batch { append, ..Batch::default() }]).expect("the log takes it");
}

fn apply_to(state: &mut StateStore, to: u64) {
    state.begin().expect("it begins");
    for entry in entries(state.applied().0 + 1, to) {
        apply(state, &entry, &mut Vec::new()).expect("the state takes it");
    }
    state.commit().expect("it commits");
}

fn digest_at(index: u64) -> u64 {
    let dir = dir();
    let mut opened = at(dir.path(), SOURCE);
    apply_to(&mut opened.state, index);
    opened.state.digest()
}

fn cut(opened: &mut Opened, index: u64) {
    let mark = Checkpoint { index: Index(index), digest: digest_at(index) };
    opened.log.write(&[Batch { cut: Some(mark), ..Batch::default() }]).expect("the log is cut");
}

/// A replica whose log begins behind [`CUT`].
fn source(dir: &Path) -> Opened {
    let mut opened = at(dir, SOURCE);
    log(&mut opened, LAST);
    apply_to(&mut opened.state, LAST);
    cut(&mut opened, CUT);
    opened
}

fn rows(dir: &Path) -> u64 {
    let conn = Connection::open(dir.join("log.db")).expect("the file opens");
    conn.query_row("SELECT count(*) FROM entries", [], |row| row.get::<_, Num>(0)).expect("they are counted").0
}

#[test]
fn compacted_entries_are_deleted_in_steps_and_memberships_are_kept() {
    let dir = dir();
    let mut opened = source(dir.path());
    assert!(opened.log.needs_sweep(), "not all in one transaction");
    assert_eq!(opened.log.read(Index(1), Index(LAST), usize::MAX).expect("none of it is read"), []);
    assert_eq!(opened.log.read(Index(CUT + 1), Index(LAST), usize::MAX).expect("it reads"), entries(CUT + 1, LAST));
    let before = rows(dir.path());
    assert!(opened.log.sweep().expect("a step"), "more is left");
    assert!(rows(dir.path()) < before);
    drop(opened);

    let mut opened = at(dir.path(), SOURCE);
    let base = Base { index: Index(CUT), term: Term(1), time: CUT, digest: digest_at(CUT) };
    assert_eq!(opened.recovered.base, base);
    assert_eq!(opened.recovered.last, Index(LAST));
    assert_eq!(opened.recovered.record, Some(founding()));
    assert_eq!(opened.recovered.memberships.last(), Some(&(Index(NAMED), changed())));
    while opened.log.sweep().expect("a step") {}
    assert_eq!(rows(dir.path()), LAST - CUT + 2, "what is left: the tail, and what names voters");
    let reader = LogReader::open(dir.path()).expect("it opens");
    assert_eq!(reader.base().expect("it reads"), base);
    assert_eq!(reader.read(Index(1), Index(LAST), usize::MAX).expect("it reads"), entries(CUT + 1, LAST));
    assert_eq!(reader.scrub(Index(1), LAST).expect("in order").rows, LAST - CUT);

    // Everything behind the base goes, and something else follows it.
    let batch = Batch { truncate_from: Some(Index(CUT + 1)), append: entries(CUT + 1, CUT + 3), ..Batch::default() };
    opened.log.write(&[batch]).expect("the log takes it");
    assert_eq!(opened.log.last(), Index(CUT + 3));
}

#[test]
fn an_uncompacted_log_keeps_the_schema_of_earlier_versions() {
    let dir = dir();
    let schema = || -> u64 {
        let conn = Connection::open(dir.path().join("log.db")).expect("the file opens");
        conn.query_row("SELECT schema FROM meta", [], |row| row.get::<_, Num>(0)).expect("it is there").0
    };
    let mut opened = at(dir.path(), SOURCE);
    log(&mut opened, LAST);
    apply_to(&mut opened.state, LAST);
    assert_eq!(schema(), 3);
    cut(&mut opened, CUT);
    assert_eq!(schema(), 4, "an earlier version must refuse it");
}

#[test]
fn a_state_behind_the_base_counts_as_wiped() {
    let dir = dir();
    drop(source(dir.path()));
    for name in ["state.db", "state.db-wal", "state.db-shm"] {
        remove(&dir.path().join(name)).expect("it is removed");
    }
    let error = open(dir.path(), SOURCE, CLUSTER).map(drop).expect_err("it is refused");
    assert!(matches!(error, StorageError::StateLost { base: Index(CUT), applied: Index(0) }), "{error}");
    assert!(error.counts_as_wiped());
}

#[test]
fn a_snapshot_taken_during_writes_holds_a_committed_state() {
    const COMMITS: u64 = 300;
    let dir = dir();
    let Opened { state, log: mut store, .. } = at(dir.path(), SOURCE);
    store.write(&[Batch { append: entries(1, COMMITS), ..Batch::default() }]).expect("the log takes it");
    let known = Mutex::new(BTreeMap::from([(Index(0), 0)]));
    let done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut state = state;
            for index in 1..=COMMITS {
                // Before it can be seen.
                let mut known = known.lock().expect("nobody panics with it");
                apply_to(&mut state, index);
                known.insert(Index(index), state.digest());
            }
            done.store(true, Ordering::Release);
        });
        let mut copies = 0;
        while !done.load(Ordering::Acquire) || copies == 0 {
            let copy = OutgoingSnapshot::create(dir.path()).expect("a copy").expect("nothing is cut").snapshot.clone();
            if copy.base.index > Index(0) {
                let known = known.lock().expect("nobody panics with it");
                assert_eq!(known.get(&copy.base.index), Some(&copy.base.digest));
                copies += 1;
            }
        }
    });
}

/// Sends a copy in pieces. Returns what is fetched.
fn send(outgoing: &OutgoingSnapshot, to: &Path) -> IncomingSnapshot {
    const PIECE: usize = 7_000;
    let mut incoming = IncomingSnapshot::begin(to, outgoing.snapshot.clone()).expect("it begins");
    while !incoming.is_whole() {
        let offset = incoming.offset();
        let piece = outgoing.read(offset, PIECE).expect("it reads");
        assert!(incoming.write(offset, &piece).expect("it is written"));
        assert!(!incoming.write(offset, &piece).expect("nothing is written"), "a piece that came twice");
    }
    incoming
}

/// A replica that holds a little of the log, and has fetched a copy of the source's state.
fn fetched(source: &Opened, from: &Path, to: &Path) -> Snapshot {
    let mut opened = at(to, TARGET);
    let me = opened.recovered.me;
    log(&mut opened, 10);
    apply_to(&mut opened.state, 5);
    let copy = OutgoingSnapshot::create(from).expect("a copy").expect("nothing is cut meanwhile");
    assert_eq!(copy.snapshot.base.index, source.state.applied());
    assert_eq!(copy.snapshot.named, [entry(1), entry(NAMED)]);
    send(&copy, to).finish(me, CLUSTER).expect("it is whole")
}

fn is_installed(to: &Path, source: &Opened) {
    let mut opened = at(to, TARGET);
    let Recovered { base, last, applied, memberships, record, founding, .. } = opened.recovered.clone();
    assert_eq!((base.index, last, applied), (Index(LAST), Index(LAST), Index(LAST)));
    assert_eq!((base.term, base.time), (Term(2), LAST));
    assert_eq!(opened.state.digest(), source.state.digest());
    assert_eq!(memberships.last(), Some(&(Index(NAMED), changed())));
    assert_eq!(record, Some(self::founding()));
    assert_eq!(founding, FoundingState::Sealed);
    assert!(!to.join(INCOMING).exists());
    // And it goes on.
    log(&mut opened, LAST + 5);
    apply_to(&mut opened.state, LAST + 5);
    while opened.log.sweep().expect("a step") {}
    drop(opened);
    assert_eq!(rows(to), 7, "five entries, and what names voters");
    assert_eq!(at(to, TARGET).recovered.applied, Index(LAST + 5));
}

#[test]
fn an_installation_interrupted_after_any_step_is_finished_by_the_next_start() {
    let from = dir();
    let source = source(from.path());
    for step in 1..=4 {
        let to = dir();
        let copy = fetched(&source, from.path(), to.path());
        if step == 1 {
            let opened = at(to.path(), TARGET);
            assert_eq!((opened.recovered.last, opened.recovered.applied), (Index(10), Index(5)), "as it was");
            assert!(!to.path().join(INCOMING).exists(), "and the copy is gone");
            continue;
        }
        assert!(install(to.path(), TARGET, CLUSTER, &copy).expect("the log begins again"));
        if step >= 3 {
            remove(&to.path().join("state.db-wal")).expect("it is removed");
            remove(&to.path().join("state.db-shm")).expect("it is removed");
        }
        if step >= 4 {
            fs::rename(to.path().join(INCOMING), to.path().join("state.db")).expect("it is renamed");
        }
        is_installed(to.path(), &source);
        assert!(!install(to.path(), TARGET, CLUSTER, &copy).expect("it looks"), "a copy that comes late");
    }
}

#[test]
fn an_old_write_ahead_log_is_not_applied_to_an_installed_snapshot() {
    let from = dir();
    let to = dir();
    let source = source(from.path());
    let mut opened = at(to.path(), TARGET);
    log(&mut opened, 10);
    apply_to(&mut opened.state, 10);
    let wal = fs::read(to.path().join("state.db-wal")).expect("it is there while the state is open");
    assert!(!wal.is_empty());
    drop(opened);
    let copy = fetched(&source, from.path(), to.path());
    install(to.path(), TARGET, CLUSTER, &copy).expect("the log begins again");
    // As a kill leaves it.
    fs::write(to.path().join("state.db-wal"), wal).expect("it is put back");
    is_installed(to.path(), &source);
}

#[test]
fn a_log_that_already_has_the_snapshots_last_entry_is_kept() {
    let from = dir();
    let to = dir();
    let source = source(from.path());
    let copy = fetched(&source, from.path(), to.path());
    let mut opened = at(to.path(), TARGET);
    log(&mut opened, LAST + 1);
    drop(opened);
    assert!(!install(to.path(), TARGET, CLUSTER, &copy).expect("it looks"));
    let recovered = at(to.path(), TARGET).recovered;
    assert_eq!((recovered.base, recovered.last), (Base::default(), Index(LAST + 1)));
}

#[test]
fn a_snapshot_other_than_the_one_that_the_log_names_is_refused() {
    let from = dir();
    let to = dir();
    let mut source = source(from.path());
    let copy = fetched(&source, from.path(), to.path());
    install(to.path(), TARGET, CLUSTER, &copy).expect("the log begins again");
    log(&mut source, LAST + 9);
    apply_to(&mut source.state, LAST + 9);
    let other = OutgoingSnapshot::create(from.path()).expect("a copy").expect("nothing is cut meanwhile");
    send(&other, to.path()).finish(member(2), CLUSTER).expect("it is whole");
    let error = open(to.path(), TARGET, CLUSTER).map(drop).expect_err("it is refused");
    assert!(matches!(error, StorageError::StateLost { base: Index(LAST), applied: Index(5) }), "{error}");
}

#[test]
fn a_snapshot_that_differs_from_its_offer_is_refused() {
    let from = dir();
    let to = dir();
    let _source = source(from.path());
    let copy = OutgoingSnapshot::create(from.path()).expect("a copy").expect("nothing is cut meanwhile");
    let incoming = send(&copy, to.path());
    let part = to.path().join(INCOMING_PART);
    let mut bytes = fs::read(&part).expect("it reads");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&part, bytes).expect("it is written");
    assert!(matches!(incoming.finish(member(2), CLUSTER), Err(StorageError::BadCopy(_))));
    assert!(!IncomingSnapshot::has_partial(to.path()) && !part.exists(), "it is not gone on with");

    let mut lied = send(&copy, to.path());
    lied.snapshot.base.digest ^= 1;
    assert!(matches!(lied.finish(member(2), CLUSTER), Err(StorageError::BadCopy(_))));
    assert!(matches!(send(&copy, to.path()).finish(member(2), "chant"), Err(StorageError::ForeignState)));
    assert!(!to.path().join(INCOMING).exists());
}

#[test]
fn a_snapshot_transfer_resumes_from_the_synced_bytes_after_a_restart() {
    const PIECE: usize = 7_000;
    let from = dir();
    let to = dir();
    let mut source = source(from.path());
    let copy = OutgoingSnapshot::create(from.path()).expect("a copy").expect("nothing is cut meanwhile");
    let begin = |copy: &OutgoingSnapshot| IncomingSnapshot::begin(to.path(), copy.snapshot.clone()).expect("it begins");
    let write = |incoming: &mut IncomingSnapshot| {
        let piece = copy.read(incoming.offset(), PIECE).expect("it reads");
        incoming.write(incoming.offset(), &piece).expect("it is written")
    };
    let mut incoming = begin(&copy);
    assert!(write(&mut incoming) && write(&mut incoming) && write(&mut incoming));
    drop(incoming);
    // As a crash of the machine may leave what was not synced, and the word on it.
    let part = to.path().join(INCOMING_PART);
    let mut bytes = fs::read(&part).expect("it is there");
    bytes[2 * PIECE..].fill(0);
    fs::write(&part, bytes).expect("written");
    let marks = fs::read_to_string(to.path().join(INCOMING_AS)).expect("it is there");
    fs::write(to.path().join(INCOMING_AS), format!("{marks}2100")).expect("written");
    drop(at(to.path(), TARGET));

    let mut incoming = begin(&copy);
    assert_eq!(incoming.offset(), 2 * PIECE as u64, "two pieces were synced");
    while !incoming.is_whole() {
        assert!(write(&mut incoming));
    }
    incoming.finish(member(2), CLUSTER).expect("it is whole, and what was offered");

    // Half of one copy is no beginning of another.
    let mut half = begin(&copy);
    assert!(write(&mut half) && write(&mut half), "enough to be synced");
    drop(half);
    assert_eq!(begin(&copy).offset(), 2 * PIECE as u64);
    log(&mut source, LAST + 9);
    apply_to(&mut source.state, LAST + 9);
    drop(copy);
    let other = OutgoingSnapshot::create(from.path()).expect("a copy").expect("nothing is cut meanwhile");
    assert_eq!(begin(&other).offset(), 0);
}

/// Another snapshot may arrive while the sessions are closing.
#[test]
fn a_missing_snapshot_is_not_installed() {
    let from = dir();
    let to = dir();
    let mut source = source(from.path());
    let copy = fetched(&source, from.path(), to.path());
    log(&mut source, LAST + 9);
    apply_to(&mut source.state, LAST + 9);
    let other = OutgoingSnapshot::create(from.path()).expect("a copy").expect("nothing is cut meanwhile");
    send(&other, to.path()).finish(member(2), CLUSTER).expect("it is whole");
    assert!(!install(to.path(), TARGET, CLUSTER, &copy).expect("it looks"));
    IncomingSnapshot::discard_complete(to.path()).expect("removed");
    assert!(!install(to.path(), TARGET, CLUSTER, &other.snapshot).expect("it looks"));
    let recovered = at(to.path(), TARGET).recovered;
    assert_eq!(
        (recovered.base, recovered.last, recovered.applied),
        (Base::default(), Index(10), Index(5)),
        "as it was"
    );
}

/// On a full disk, the space of a partial snapshot must be freed at once.
#[test]
fn a_failed_snapshot_leaves_no_file() {
    let dir = dir();
    let mut opened = source(dir.path());
    let old = fs::read(dir.path().join("state.db")).expect("it reads");
    cut(&mut opened, LAST);
    drop(opened);
    // A state behind the log's base: nobody can be given it.
    for name in ["state.db", "state.db-wal", "state.db-shm"] {
        remove(&dir.path().join(name)).expect("removed");
    }
    let fresh = self::dir();
    drop(at(fresh.path(), SOURCE));
    fs::copy(fresh.path().join("state.db"), dir.path().join("state.db")).expect("copied");
    assert!(OutgoingSnapshot::create(dir.path()).expect("it is tried").is_none());
    fs::write(dir.path().join("state.db"), &old[..old.len() / 2]).expect("written");
    OutgoingSnapshot::create(dir.path()).expect_err("it is damaged");
    assert!(!dir.path().join(OUTGOING_PART).exists());
    assert!(matches!(require_space(dir.path(), u64::MAX / 2), Err(StorageError::NoRoom { .. })));
}
