//! Tests of reading account names while the state is being written.

use std::collections::BTreeSet;
use std::path::Path;

use chat::prelude::*;
use chat::{Account, AccountId};
use fastrand::Rng;
use plainsong_consensus::{Incarnation, Index, Member, ReplicaId};
use plainsong_replica::machine::MachineStorage as _;

use super::*;

const ME: Member = Member { id: ReplicaId(3), incarnation: Incarnation(7) };

fn open(dir: &Path) -> StateStore {
    StateStore::open(dir, ME, "plainsong").expect("the state opens")
}

fn name(n: u64) -> Name {
    Name::from_stored(&format!("n{n}"))
}

/// Entry `index` creates or deletes the account of a name.
fn apply(state: &mut StateStore, index: u64, name: &Name) {
    match state.account(name).expect("it answers") {
        Some(account) => state.remove_account(&account).expect("it is removed"),
        None => {
            let account = Account { id: AccountId(index), name: name.clone(), password: None };
            state.insert_account(&account).expect("it is inserted");
        }
    }
    state.advance(Index(index), index);
}

fn read(view: &NamesView<'_>) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    let visited = view.visit(None, &mut |name| names.insert(name.to_owned()));
    visited.expect("the names are read, and each is there once");
    assert_eq!(view.count(), names.len() as u64);
    let shown: Vec<Name> = names.iter().map(|name| Name::from_stored(name)).collect();
    view.check(&shown).expect("they are whole");
    names
}

#[test]
#[ignore = "slow"]
fn a_view_is_consistent_and_no_older_than_its_query() {
    for seed in 0..40 {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let mut rng = Rng::with_seed(seed);
        let mut state = open(dir.path());
        let reader = state.names_reader().expect("it opens");
        // What each entry did, and the names after it.
        let mut entries = vec![name(0)];
        let mut moments = vec![BTreeSet::new()];
        let mut committed = 0;
        let mut question = None;
        state.begin().expect("it begins");
        for step in 0..200 {
            match rng.u8(..20) {
                0..12 => {
                    let index = entries.len();
                    let name = name(rng.u64(..8));
                    apply(&mut state, index as u64, &name);
                    let mut names = moments[index - 1].clone();
                    if !names.remove(name.as_str()) {
                        names.insert(name.as_str().to_owned());
                    }
                    entries.push(name);
                    moments.push(names);
                }
                12..14 => {
                    state.commit().expect("it commits");
                    state.begin().expect("it begins");
                    committed = entries.len() - 1;
                }
                // A full disk: the transaction is undone, and what was told is applied again.
                14 => {
                    state.rollback().expect("it is undone");
                    state.begin().expect("it begins");
                    for (index, name) in entries.iter().enumerate().skip(committed + 1) {
                        apply(&mut state, index as u64, name);
                    }
                }
                15..17 => question = Some((entries.len() - 1, state.names_snapshot().expect("it answers"))),
                _ => {
                    let Some((asked, now)) = &question else { continue };
                    let names = read(&reader.view(now).expect("it opens"));
                    let moment = if committed < *asked { *asked } else { committed };
                    assert_eq!(names, moments[moment], "seed {seed}, step {step}: asked at {asked}");
                }
            }
        }
    }
}

#[test]
fn names_are_read_from_their_index_alone() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let state = open(dir.path());
    let plan = state.conn.query_row(&format!("EXPLAIN QUERY PLAN {NAMES}"), [""], |row| row.get::<_, String>(3));
    assert_eq!(plan.expect("a plan"), "SEARCH accounts USING COVERING INDEX names (name>?)");
}

#[test]
fn the_name_of_a_damaged_or_missing_account_fails_the_check() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let mut state = open(dir.path());
    state.begin().expect("it begins");
    for n in 1..=3 {
        apply(&mut state, n, &name(n));
    }
    state.commit().expect("it commits");
    let reader = state.names_reader().expect("it opens");
    state.conn.execute("UPDATE accounts SET undelivered = 9 WHERE id = 2", []).expect("it is damaged");
    let now = state.names_snapshot().expect("it answers");
    let view = reader.view(&now).expect("it opens");
    view.check(&[name(1), name(3)]).expect("these are whole");
    for missed in [name(2), name(4)] {
        assert!(view.check(&[missed]).expect_err("it is missed").is_state_unusable());
    }
}

#[test]
fn no_view_is_opened_while_the_write_ahead_log_is_too_large() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let state = open(dir.path());
    let mut reader = state.names_reader().expect("it opens");
    assert!(!reader.is_wal_too_large());
    reader.wal = dir.path().join("large");
    fs::File::create(&reader.wal).and_then(|wal| wal.set_len(WAL_BYTES_MAX + 1)).expect("a sparse file");
    assert!(reader.is_wal_too_large());
}
