//! Parses the fields that several on-call requests share.

use crate::grammar::control::Quoted;
use crate::grammar::field::given;
use crate::grammar::{Millis, Refusal};
use crate::pager::{Period, Until};
use crate::requests::arguments::{BadArguments, required};
use crate::types::Name;
use crate::types::pager::TimeSpan;

/// Parses a period. For a refusal, `what` names it, and `form` shows its request.
pub(crate) fn parse_period(from: &str, until: &str, what: &str, form: &str) -> Result<Period, Refusal> {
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

pub(crate) fn parse_time(typed: &str) -> Result<Millis, Refusal> {
    Millis::parse_typed(typed).ok_or_else(|| {
        Refusal::bad_request(format!("{} is not a time, such as 2027-01-13T06:00:00Z or 2027-01-13", Quoted(typed)))
    })
}

pub(crate) fn parse_room(typed: &str) -> Result<Name, BadArguments> {
    Ok(Name::fold_room(required(typed, "room")?)?)
}

/// Splits arguments into at most `N` fields. Those that are missing are empty.
pub(crate) fn fields<const N: usize>(args: &str) -> Result<[&str; N], BadArguments> {
    let mut parts = args.split('|');
    let fields = std::array::from_fn(|_| parts.next().unwrap_or_default());
    if parts.next().is_some() { Err(BadArguments::TooMany) } else { Ok(fields) }
}
