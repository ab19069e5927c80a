//! Tests of compacting the log with and without a base state, across restarts, and of rebuilding the state from the remaining entries.

use std::path::Path;
use std::time::Duration;

use plainsong_consensus::{Batch, Body, Entry, ReplicaId, Term};
use tempfile::TempDir;

use super::*;
use crate::{Opened, ReplaySources, ReplayTarget, open, replay};

const ME: ReplicaId = ReplicaId(1);

fn dir() -> TempDir {
    tempfile::tempdir().expect("a temporary folder")
}

fn opened(dir: &Path) -> Opened {
    open(dir, ME, "choir").expect("it opens")
}

/// A replica with so many entries, all applied.
fn filled(dir: &Path, last: u64) -> Opened {
    let mut opened = opened(dir);
    let entry = |index| Entry { index: Index(index), term: Term(3), time: 1_000 * index, body: Body::Noop };
    let append: Vec<Entry> = (opened.log.last().0 + 1..=last).map(entry).collect();
    opened.state.begin().expect("a transaction");
    for entry in (opened.state.applied().0 + 1..=last).map(entry) {
        machine::apply(&mut opened.state, &entry, &mut Vec::new()).expect("it applies");
    }
    opened.state.commit().expect("committed");
    opened.log.write(&[Batch { append, ..Batch::default() }]).expect("written");
    opened
}

fn cut(opened: &mut Opened, mark: Checkpoint) {
    opened.log.write(&[Batch { cut: Some(mark), ..Batch::default() }]).expect("the log is cut");
}

fn advance(dir: &Path, to: u64) -> Option<Checkpoint> {
    BaseState::of(dir).advance(Index(to), &mut || false).expect("it is brought on")
}

fn digest_at(index: u64) -> u64 {
    filled(dir().path(), index).state.digest()
}

/// The state after an entry, as the tools derive it.
fn derived(dir: &Path, to: u64) -> u64 {
    let history = History::open(dir, None).expect("there is a log");
    let origin = StateSource::find(&history, dir).expect("it reads").expect("there is a base state");
    let into = self::dir();
    let mut state = origin.state(into.path(), &history.log().owner().expect("one")).expect("a scratch state");
    let from = ReplaySources { log: dir, archive: None };
    replay(from, &mut state, ReplayTarget::index(Index(to)), &mut |_| {}).expect("it is derived");
    state.digest()
}

fn first(dir: &Path) -> Option<(u64, u64)> {
    let history = History::open(dir, None).expect("there is a log");
    StateSource::find(&history, dir).expect("it reads").map(|origin| (origin.at.0, origin.time))
}

#[test]
#[ignore = "slow"]
fn a_log_compacted_between_restarts_can_be_replayed_from_its_base() {
    let dir = dir();
    for round in 1..=4 {
        let mut opened = filled(dir.path(), round * 500);
        let to = round * 500 - 300;
        let mark = advance(dir.path(), to).expect("it can go");
        assert_eq!(mark, Checkpoint { index: Index(to), digest: digest_at(to) });
        if round == 3 {
            continue; // it ends before the log is cut
        }
        cut(&mut opened, mark);
        assert_eq!(first(dir.path()), Some((to, 1_000 * to)));
        for at in [to, to + 1, round * 500] {
            assert_eq!(derived(dir.path(), at), digest_at(at), "after {at}");
        }
    }
}

#[test]
fn a_log_compacted_without_a_base_state_gets_one_and_is_later_compacted_up_to_it() {
    let dir = dir();
    let mut opened = filled(dir.path(), 500);
    cut(&mut opened, Checkpoint { index: Index(200), digest: digest_at(200) });
    assert_eq!(first(dir.path()), None);
    let there = |at| Checkpoint { index: Index(at), digest: digest_at(at) };
    assert_eq!(BaseState::of(dir.path()).require(&mut || false).expect("a copy"), there(500));
    drop(opened);
    let mut opened = filled(dir.path(), 900);
    assert_eq!(advance(dir.path(), 499), None, "it would be lost");
    assert_eq!(first(dir.path()), Some((500, 500_000)));
    assert_eq!(derived(dir.path(), 700), digest_at(700));
    assert_eq!(advance(dir.path(), 600), Some(there(600)));
    cut(&mut opened, there(600));
    // The log begins behind a snapshot: what was kept does not lead there.
    cut(&mut opened, there(800));
    assert_eq!(first(dir.path()), None);
    assert_eq!(BaseState::of(dir.path()).require(&mut || false).expect("another copy"), there(900));
}

#[test]
fn the_log_is_compacted_even_without_space_for_a_base_state() {
    let dir = dir();
    let base = BaseState::of(dir.path());
    drop(filled(dir.path(), 500));
    advance(dir.path(), 100);
    base.discard_and_mark().expect("it is removed");
    let mut opened = filled(dir.path(), 900);
    assert_eq!(advance(dir.path(), 499), None, "the digest there is not known");
    let mark = advance(dir.path(), 600).expect("the log can begin here");
    assert_eq!(mark, Checkpoint { index: Index(500), digest: digest_at(500) });
    cut(&mut opened, mark);
    assert_eq!(first(dir.path()), None, "there is no state");
    assert_eq!(base.require(&mut || false).expect("there is room again").index, Index(900));
    // A mark that is not whole is none.
    base.discard_and_mark().expect("it is removed");
    let path = dir.path().join(FOLDER).join(MARK);
    let said = fs::read_to_string(&path).expect("it is there");
    fs::write(&path, said.replacen('9', "8", 1)).expect("written");
    assert_eq!(base.require(&mut || false).expect("a copy").index, Index(900));
    assert!(!path.exists());
}

#[test]
#[ignore = "slow"]
fn the_log_waits_for_a_tool_that_reads_an_earlier_base_state() {
    let dir = dir();
    let mut opened = filled(dir.path(), 500);
    let mark = advance(dir.path(), 200).expect("it can go");
    cut(&mut opened, mark);
    let history = History::open(dir.path(), None).expect("there is a log");
    let origin = StateSource::find(&history, dir.path()).expect("it reads").expect("there is a base state");
    let held = BaseState::of(dir.path()).advance(Index(300), &mut || false);
    assert!(matches!(held, Err(StorageError::BeingRead)), "{held:?}");
    drop(origin);
    assert_eq!(advance(dir.path(), 300), Some(Checkpoint { index: Index(300), digest: digest_at(300) }));
}

#[test]
fn a_lost_state_is_rebuilt_from_the_base_of_the_log() {
    let dir = dir();
    let mut opened = filled(dir.path(), 500);
    let mark = advance(dir.path(), 200).expect("it can go");
    cut(&mut opened, mark);
    drop(opened);
    let lose = || db::remove(&dir.path().join(state::FILE)).expect("removed");
    lose();
    assert_eq!(self::opened(dir.path()).recovered.applied, Index(200));
    assert_eq!(filled(dir.path(), 500).state.digest(), digest_at(500));
    // It was moved: if it was damaged, it is not tried again.
    lose();
    let error = open(dir.path(), ME, "choir").expect_err("it cannot be derived");
    assert!(matches!(error, StorageError::StateLost { base: Index(200), .. }), "{error}");
}

#[test]
fn a_damaged_base_state_is_recreated() {
    let dir = dir();
    let mut opened = filled(dir.path(), 500);
    let mark = advance(dir.path(), 200).expect("it can go");
    cut(&mut opened, mark);
    let file = BaseState::of(dir.path()).file();
    fs::write(&file, "no database").expect("written");
    assert_eq!(first(dir.path()), None);
    assert_eq!(advance(dir.path(), 300), None);
    assert_eq!(first(dir.path()), Some((500, 500_000)));
    fs::write(&file, "no database").expect("written");
    drop(opened);
    db::remove(&dir.path().join(state::FILE)).expect("removed");
    let error = open(dir.path(), ME, "choir").expect_err("neither state can be used");
    assert!(matches!(error, StorageError::StateLost { .. }), "{error}");
}

#[test]
fn the_age_limit_is_measured_by_the_timestamps_in_the_log() {
    let dir = dir();
    let mut opened = filled(dir.path(), 500);
    let surplus = |upto: u64, seconds: u64, at_least: u64| {
        let log = LogReader::open(dir.path()).expect("there is a log");
        let found = log.surplus(Index(upto), Some(Duration::from_secs(seconds)), at_least);
        found.expect("it reads").map(|index| index.0)
    };
    assert_eq!(surplus(500, 100, 1), Some(400));
    assert_eq!(surplus(300, 100, 1), Some(300));
    assert_eq!([surplus(500, 100, 401), surplus(500, 500, 1), surplus(500, u64::MAX, 1)], [None; 3]);
    cut(&mut opened, Checkpoint { index: Index(300), digest: 7 });
    assert_eq!([surplus(500, 100, 1), surplus(500, 100, 101), surplus(500, 250, 1)], [Some(400), None, None]);
}
