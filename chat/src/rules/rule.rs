//! The interface of a state change that an account requests.

use std::fmt::{self, Write};

use super::context::{ApplyContext, OrRefused};
use crate::{ErrCode, Name, OkLine, Outcome, Principal, Quota, Refusal, Storage};

/// Defines one type of state change: how it is logged, validated, applied and answered.
pub(crate) trait Rule: Sized {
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

    /// Returns an upper bound on the rows that the change reads or writes.
    fn rows(&self) -> u32;
}
