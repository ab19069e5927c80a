//! Arguments that several requests share.

use std::borrow::Cow;
use std::num::NonZeroU32;

use super::Request;
use crate::grammar::number;
use crate::limits::MESSAGE_ID_MAX;
use crate::{BadName, ErrCode, MessageId, Millis, Name, Pattern, Point, Refusal, split_field};

/// Wrong arguments. The help of the op takes the place of the text.
pub(super) const WRONG: Refusal = Refusal { code: ErrCode::BadRequest, text: Cow::Borrowed("") };

/// `3` and `3|` are the same.
pub(super) fn no_args(args: &str, request: Request) -> Result<Request, Refusal> {
    if args.is_empty() { Ok(request) } else { Err(WRONG) }
}

/// An empty field is no argument.
pub(super) fn given(field: &str) -> Option<&str> {
    if field.is_empty() { None } else { Some(field) }
}

/// Folds the name of an account, of a room, or of either.
type Fold = fn(&str) -> Result<Name, BadName>;

/// `[>after|]rest`
pub(super) fn after_name(args: &str, fold: Fold) -> Result<(Option<Name>, &str), Refusal> {
    let Some(paged) = args.strip_prefix('>') else { return Ok((None, args)) };
    let (after, rest) = split_field(paged).unwrap_or((paged, ""));
    Ok((Some(fold(after)?), rest))
}

/// `[>after|]regex`. A regex that begins with `>` must be written `[>]`. No name contains a `>`, so nothing is lost.
pub(super) fn page(args: &str, fold: Fold) -> Result<(Option<Name>, Option<Pattern>), Refusal> {
    let (after, regex) = after_name(args, fold)?;
    Ok((after, given(regex).map(Pattern::new).transpose()?))
}

/// A number from 1 to `max`; `None` for an empty field.
pub(super) fn count(field: &str, max: u32) -> Result<Option<NonZeroU32>, Refusal> {
    let count = |digits| NonZeroU32::new(number::parse(digits)?.try_into().ok()?).filter(|count| count.get() <= max);
    given(field).map(|digits| count(digits).ok_or(WRONG)).transpose()
}

pub(super) fn id(digits: &str) -> Result<MessageId, Refusal> {
    number::parse(digits).filter(|id| *id <= MESSAGE_ID_MAX).map(MessageId).ok_or(WRONG)
}

/// The id of a message, or a time.
pub(super) fn point(field: &str) -> Result<Point, Refusal> {
    let wrong = || match number::parse(field) {
        None if !field.is_empty() => {
            Refusal::bad_request("neither the id of a message nor a time; a time is written as 2026-11-21T09:30:00Z")
        }
        _ => WRONG,
    };
    id(field).map(Point::Id).or_else(|_| Millis::parse_typed(field).map(Point::Time).ok_or_else(wrong))
}
