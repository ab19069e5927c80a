//! The operator's answers to what an import cannot decide.

use std::collections::BTreeSet;

use chat::{Millis, Name};

/// The options of `plainsong import` that concern what the cluster already has.
#[derive(Clone, Debug, Default)]
pub struct Choices {
    /// Whether accounts with the same name belong to the same people, unless there is a reason for doubt.
    pub merges_accounts: bool,
    /// The accounts and rooms that get the export's messages despite such a reason.
    pub merged: BTreeSet<Name>,
    /// When the export was made that release 0.5.0 has imported.
    pub imported_until: Option<Millis>,
    /// Whether messages may stand after newer ones of an earlier import.
    pub allows_out_of_order: bool,
}
