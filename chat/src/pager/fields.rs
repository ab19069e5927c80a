//! Parses and prints the fields that several on-call requests share, as they are typed and as they are logged.

use std::fmt::{self, Display};

use super::arguments::{Period, Until};
use crate::grammar::control::Quoted;
use crate::grammar::number;
use crate::limits::MESSAGE_ID_MAX;
use crate::requests::arguments::{BadArguments, given, required};
use crate::{AccountId, Millis, Name, Refusal, TimeSpan};

pub(super) const TOO_SHORT: &str =
    "the duration is shorter than oncall.min_seconds in the server's config, which is 60 by default";
pub(super) const NO_INCIDENT: &str = "no incident has this id; 'incidents' lists the unresolved ones";

/// Parses a period. For a refusal, `what` names it, and `form` shows its request.
pub(super) fn parse_period(from: &str, until: &str, what: &str, form: &str) -> Result<Period, Refusal> {
    let from = given(from).map(parse_time).transpose()?;
    let until = match (Millis::parse_typed(until), TimeSpan::parse_typed(until)) {
        (Some(time), _) if from.is_some_and(|from| time <= from) => {
            return Err(Refusal::bad_request(format!("{what} must end after it begins")));
        }
        (Some(time), _) => Until::Time(time),
        (None, Some(duration)) => Until::After(duration),
        (None, None) => {
            let text = format!(
                "missing or invalid end; {what} ends at a time, such as 2027-01-13T06:00:00Z, or after a duration up to \
                        366d, such as 8h: {form}"
            );
            return Err(Refusal::bad_request(text));
        }
    };
    Ok(Period { from, until })
}

pub(super) fn parse_time(typed: &str) -> Result<Millis, Refusal> {
    Millis::parse_typed(typed).ok_or_else(|| {
        Refusal::bad_request(format!("{} is not a time, such as 2027-01-13T06:00:00Z or 2027-01-13", Quoted(typed)))
    })
}

pub(super) fn parse_room(typed: &str) -> Result<Name, BadArguments> {
    Ok(Name::fold_room(required(typed, "room")?)?)
}

/// Splits arguments into at most `N` fields. Those that are missing are empty.
pub(super) fn fields<const N: usize>(args: &str) -> Result<[&str; N], BadArguments> {
    let mut parts = args.split('|');
    let fields = std::array::from_fn(|_| parts.next().unwrap_or_default());
    if parts.next().is_some() { Err(BadArguments::TooMany) } else { Ok(fields) }
}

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
