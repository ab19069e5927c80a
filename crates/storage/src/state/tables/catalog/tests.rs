//! Compares the descriptions with the tables that SQLite has.

use std::collections::BTreeSet;

use chat::prelude::*;
use chat::{Account, AccountId, MessageId, NEWEST_FORMAT, Name};
use plainsong_consensus::{Format, Incarnation, Member, ReplicaId};
use plainsong_replica::machine::{Formats, MachineStorage as _};
use rusqlite::Connection;

use super::*;
use crate::state::StateStore;
use crate::state::compare::first_difference;
use crate::state::tables::purge::batch_sql;
use crate::state::tables::rows::crc;

/// Returns an empty state, inside a transaction.
fn state_in(format: u64) -> StateStore {
    let conn = Connection::open_in_memory().expect("a database");
    let me = Member { id: ReplicaId(1), incarnation: Incarnation(1) };
    let mut state = StateStore::prepare(conn, me, "choir", Formats::RELEASED).expect("a new state");
    state.begin().expect("it begins");
    state.allow(Format(format)).expect("a known format");
    state
}

fn query_texts(state: &StateStore, sql: &str, column: &str) -> Vec<String> {
    let mut statement = state.conn.prepare(sql).expect(sql);
    statement.raw_query().mapped(|row| row.get(column)).collect::<Result<_, _>>().expect(sql)
}

fn columns_of(state: &StateStore, table: &Description, which: &str) -> Vec<String> {
    query_texts(state, &format!("SELECT name FROM pragma_table_info('{}') {which}", table.name), "name")
}

fn compared_by_rows() -> impl Iterator<Item = &'static Description> {
    ALL.iter().copied().filter(|table| table.comparison == Comparison::Rows)
}

/// Inserts a row in which every number is `id`.
fn insert_row(state: &StateStore, table: &Description, id: u64) {
    let crc = crc(&vec![id; table.numbers], &vec![""; table.texts]);
    let values = format!("{id}, ").repeat(table.numbers) + &"'', ".repeat(table.texts);
    let sql = format!("INSERT INTO {} ({}, crc) VALUES ({values}{crc})", table.name, table.columns);
    state.conn.execute(&sql, []).expect(&sql);
}

fn insert_account(state: &mut StateStore, id: u64) -> Account {
    let account = Account { id: AccountId(id), name: Name::from_stored("anna"), password: None };
    state.insert_account(&account).expect("it is stored");
    account
}

#[test]
fn every_table_of_every_format_is_described() {
    for format in 0..=NEWEST_FORMAT {
        let created = query_texts(&state_in(format), "SELECT name FROM sqlite_schema WHERE type = 'table'", "name");
        let described: BTreeSet<String> = tables_of(format).map(|table| table.name.to_owned()).collect();
        let created = BTreeSet::from_iter(created);
        let odd = Vec::from_iter(created.symmetric_difference(&described));
        assert!(odd.is_empty(), "in format {format}, catalog.rs and the SQL disagree about {odd:?}");
    }
}

/// The checksum is that of a state which release 0.6.0 has written.
#[test]
fn the_sql_of_the_released_formats_is_unchanged() {
    let all = query_texts(&state_in(16), "SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY name", "sql");
    assert_eq!(crc32fast::hash(all.join(";").as_bytes()), 0xd75c_45dd);
}

#[test]
fn every_key_and_column_is_described() {
    let state = state_in(NEWEST_FORMAT);
    for &table in ALL {
        assert_eq!(columns_of(&state, table, "WHERE pk > 0 ORDER BY pk").join(", "), table.key, "{}", table.name);
    }
    for table in compared_by_rows() {
        let mut described: Vec<&str> = table.columns.split(',').map(str::trim).chain(["crc"]).collect();
        described.sort_unstable();
        assert_eq!(columns_of(&state, table, "ORDER BY name"), described, "{}", table.name);
    }
}

#[test]
fn rows_that_name_an_account_a_room_or_a_message_are_deleted_with_it() {
    let state = state_in(NEWEST_FORMAT);
    let has_owner = |table| !columns_of(&state, table, "WHERE name IN ('account', 'room', 'message')").is_empty();
    let kept =
        ALL.iter().copied().filter(|table| table.deletions.iter().all(|one| *one == ByRules) && has_owner(*table));
    // These hold only ids and times.
    let exceptions = ["deliveries", "backdated", "quiet_ranges", "purges", "changes"];
    assert_eq!(Vec::from_iter(kept.map(|table| table.name)), exceptions);
}

#[test]
fn a_deletion_removes_its_own_rows_and_no_others() {
    let mut state = state_in(NEWEST_FORMAT);
    let account = insert_account(&mut state, 7);
    for table in compared_by_rows() {
        insert_row(&state, table, 7);
        insert_row(&state, table, 8);
    }
    state.remove_account(&account).expect("it is deleted");
    state.delete_rows_of_room(account.id).expect("they are deleted");
    state.delete_rows_of_message(MessageId(7)).expect("they are deleted");
    state.purge().expect("they are deleted");
    for table in compared_by_rows() {
        let first = table.key.split(',').next().expect("a column");
        let left = query_texts(&state, &format!("SELECT {first} || '' AS id FROM {} ORDER BY 1", table.name), "id");
        assert_eq!(left.join(" "), if table.deletions == [ByRules] { "7 8" } else { "8" }, "{}", table.name);
    }
}

#[test]
fn no_deletion_scans_a_table() {
    let state = state_in(NEWEST_FORMAT);
    for &table in ALL {
        for deletion in table.deletions {
            let sql = match *deletion {
                ByRules | WithMailboxes => continue,
                Purged(column) => batch_sql(table, column),
                WithAccount(column) | WithRoom(column) => format!("DELETE FROM {} WHERE {column} = 1", table.name),
                WithMessage | WithIncident => format!("DELETE FROM {} WHERE message = 1", table.name),
            };
            let plan = query_texts(&state, &format!("EXPLAIN QUERY PLAN {sql}"), "detail");
            assert!(plan.iter().all(|step| !step.starts_with("SCAN")), "{sql}: {plan:?}");
        }
    }
}

#[test]
fn a_surplus_row_in_any_table_is_a_difference() {
    let start = || {
        let mut state = state_in(NEWEST_FORMAT);
        let id = insert_account(&mut state, 7).id;
        let text = chat::Text::from_stored("hi");
        state.insert_imported_message(MessageId(7), id, id, chat::Millis(1), &text).expect("it is stored");
        state.commit().expect("it commits");
        state
    };
    let reference = start();
    for table in compared_by_rows() {
        let state = start();
        insert_row(&state, table, 7);
        let difference = first_difference(&state, &reference).expect("both are read");
        assert_eq!(difference.map(|difference| difference.table), Some(table.name));
    }
}

#[test]
fn both_storages_keep_the_rows_of_any_table_apart() {
    use chat::{Encoding, Row};

    struct Counter<const IS_OTHER: bool>(u64);
    impl<const IS_OTHER: bool> Encoding for Counter<IS_OTHER> {
        fn encode(&self, out: &mut String) {
            self.0.encode(out);
        }
        fn decode(rest: &mut &str) -> Option<Self> {
            u64::decode(rest).map(Self)
        }
    }
    impl<const IS_OTHER: bool> Row for Counter<IS_OTHER> {
        const TABLE: &'static str = if IS_OTHER { "other" } else { "counter" };
        type Owner = AccountId;
        type Key = u64;
    }
    fn check<S: RowStorage>(mut storage: S) -> Result<(), S::Error> {
        let [ann, bob] = [1, 2].map(AccountId);
        storage.set_row(bob, &2, 1, &Counter::<false>(0))?;
        storage.set_row(ann, &2, 1, &Counter::<true>(0))?;
        for (version, key) in (2..).zip([1, 2, 3, 4, 1]) {
            storage.set_row(ann, &key, version, &Counter::<false>(version))?;
        }
        storage.trim_rows::<Counter<false>>(ann, 3)?;
        storage.remove_row::<Counter<false>>(ann, &4)?;
        for (owner, key, value) in
            [(ann, 1, Some(6)), (ann, 2, None), (ann, 3, Some(4)), (ann, 4, None), (bob, 2, Some(0))]
        {
            assert_eq!(storage.row::<Counter<false>>(owner, &key)?.map(|row| row.0), value);
        }
        assert!(storage.row::<Counter<true>>(ann, &2)?.is_some());
        Ok(())
    }
    let mut map = plainsong_testkit::MapStorage::new();
    map.set_format(NEWEST_FORMAT);
    let Ok(()) = check(map);
    check(state_in(NEWEST_FORMAT)).expect("SQLite works");
}
