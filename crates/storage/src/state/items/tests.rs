//! Every table and every [`chat::Row`] has a class, and one that had none would count.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use chat::NEWEST_FORMAT;

use super::*;
use crate::state::tables::catalog::{ACCOUNT_ROWS, Description};

/// Adds the value of each [`chat::Row::TABLE`] in the sources under `folder`.
fn find_row_kinds(folder: &Path, kinds: &mut BTreeSet<String>) {
    for entry in fs::read_dir(folder).expect("the sources are there") {
        let path = entry.expect("it is listed").path();
        if path.is_dir() {
            find_row_kinds(&path, kinds);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let source = fs::read_to_string(&path).expect("it is text");
            for after in source.split("Row for ").skip(1) {
                let (_, value) = after.split_once("const TABLE: &'static str = \"").expect("its name is a literal");
                kinds.extend(value.split('"').next().map(str::to_owned));
            }
        }
    }
}

#[track_caller]
fn assert_classed(existing: &BTreeSet<String>, classes: &[(&str, Class)]) {
    let classed = BTreeSet::from_iter(classes.iter().map(|(name, _)| (*name).to_owned()));
    assert_eq!(classed.len(), classes.len(), "something has two classes");
    let odd = Vec::from_iter(existing.symmetric_difference(&classed));
    assert!(odd.is_empty(), "items/classes.rs must say of exactly what exists whether a restore may undo it: {odd:?}");
}

#[test]
fn every_table_has_a_class() {
    assert_classed(&tables_of(NEWEST_FORMAT).map(|table| table.name.to_owned()).collect(), classes::TABLES);
}

#[test]
fn every_kind_of_row_has_a_class() {
    let mut kinds = BTreeSet::new();
    find_row_kinds(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../chat/src"), &mut kinds);
    assert_classed(&kinds, classes::ROWS);
}

/// Returns the items of a row in which every number is `number`, and every text is `text`.
fn items_of(class: Class, table: &Description, number: u64, text: &str) -> Vec<Item> {
    let Class::Counts(items_of) = class else { return Vec::new() };
    let columns = Vec::from_iter(table.columns.split(',').map(str::trim));
    let (numbers, texts) = (vec![number; table.numbers], vec![text; table.texts]);
    items_of(&Cells { table, columns: &columns, numbers: &numbers, texts: &texts })
}

#[test]
fn a_table_or_a_row_without_a_class_counts_with_its_content() {
    for class in ["a_new_table", "account_rows"].map(classes::of_table) {
        let [one, other] = ["new", "newer"].map(|text| items_of(class, &ACCOUNT_ROWS.0, 1, text));
        assert_eq!((one.len(), one[0].kind), (1, ItemKind::Other));
        assert_ne!(one[0].value, other[0].value);
    }
}

#[test]
fn a_row_that_cannot_be_decoded_counts() {
    for table in tables_of(NEWEST_FORMAT) {
        let class = classes::of_table(table.name);
        assert_eq!(items_of(class, table, 99, "?").is_empty(), !matches!(class, Class::Counts(_)), "{}", table.name);
    }
}
