//! The interface of a state change that an account requests.

use std::fmt::{self, Write};

use super::context::{ApplyContext, OrRefused};
use super::outcome::Outcome;
use super::quota::Quota;
use crate::features::Feature;
use crate::grammar::{ErrCode, OkLine, Refusal};
use crate::storage::Storage;
use crate::types::{Name, Principal};

/// What a change is about. `plainsong log --kind` selects entries by it, and describes each.
#[expect(missing_docs, reason = "the program's help describes them")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeKind {
    Admin,
    Choice,
    Message,
    Oncall,
    Push,
    Room,
    Ticket,
}

/// An upper bound on the rows that a change reads or writes, and how its user is charged for them in advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cost {
    /// The bound is small or rarely reached, so all such changes are charged alike.
    Flat(usize),
    /// The client decides how many rows the change touches, and can reach the bound with every request.
    PerRow(usize),
}

impl Cost {
    /// Returns the bound.
    pub fn rows(self) -> usize {
        let (Self::Flat(rows) | Self::PerRow(rows)) = self;
        rows
    }
}

/// Defines one type of state change: how it is logged, validated, applied and answered.
pub(crate) trait Rule: Sized {
    /// What the change is about.
    const KIND: ChangeKind;

    /// Parses exactly the form that [`Rule::write`] writes. Returns `None` for anything else.
    fn read(op: &str, args: &str) -> Option<Self>;

    /// Writes the request for the log, as a client could have typed it. A digest of this text is stored with the idempotency key.
    fn write(&self, out: &mut impl Write) -> fmt::Result;

    /// Refuses the change if [`Rule::apply`] would, without modifying the state.
    fn check<S: Storage>(&self, storage: &S, quota: &Quota, me: &Principal) -> OrRefused<(), S>;

    /// Applies the change to the state, or refuses it.
    fn apply<S: Storage>(&self, storage: &mut S, me: &Principal, entry: &mut ApplyContext<'_>)
    -> OrRefused<Outcome, S>;

    /// Builds the refusal for `code`, with a sentence that fits this change.
    fn refusal(&self, code: ErrCode) -> Refusal;

    /// Returns the final line, or `None` if this change cannot have that outcome, or if its handler builds the line.
    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>>;

    /// Returns whether the change affects the account or room `name`.
    fn concerns(&self, name: &Name) -> bool;

    /// Returns the feature without which the change cannot enter the log, if it is newer than [`crate::FLOOR_FORMAT`].
    fn feature(&self) -> Option<Feature> {
        None
    }

    /// Returns what it can cost to apply the change.
    fn cost(&self) -> Cost;
}
