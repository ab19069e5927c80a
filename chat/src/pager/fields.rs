//! Reads and prints the fields that several on-call entries share in the log.

use std::fmt::{self, Display};

use crate::grammar::field::given;
use crate::grammar::number;
use crate::limits::MESSAGE_ID_MAX;
use crate::types::{AccountId, Name};

pub(super) const TOO_SHORT: &str =
    "the duration is shorter than oncall.min_seconds in the server's config, which is 60 by default";
pub(super) const NO_INCIDENT: &str = "no incident has this id; 'incidents' lists the unresolved ones";

/// Prints a value, or nothing if there is none.
pub(super) struct OrEmpty<'a, T>(pub &'a Option<T>);

impl<T: Display> Display for OrEmpty<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.as_ref().map_or(Ok(()), |value| value.fmt(f))
    }
}

/// Reads a field that may be empty. Returns `None` if it is malformed.
pub(super) fn optional<T>(field: &str, read: impl FnOnce(&str) -> Option<T>) -> Option<Option<T>> {
    given(field).map_or(Some(None), |field| read(field).map(Some))
}

pub(super) fn read_room(word: &str) -> Option<Name> {
    Name::either_from_log(word).ok().filter(Name::is_room)
}

pub(super) fn read_account(digits: &str) -> Option<AccountId> {
    number::parse(digits).filter(|id| (1..=MESSAGE_ID_MAX).contains(id)).map(AccountId)
}
