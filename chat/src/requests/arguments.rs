//! Parsers for arguments that several requests share, and the errors that name a mistake in them.

use std::num::NonZeroU32;

use super::{Op, Request};
use crate::grammar::control::Quoted;
use crate::grammar::field::given;
use crate::grammar::{Millis, Refusal, comma_separated, number, split_field};
use crate::limits::{HISTORY_MESSAGES_DEFAULT, MESSAGE_ID_MAX};
use crate::storage::{HistoryPage, HistoryPosition};
use crate::types::{BadName, MessageId, Name, Pattern, Text};

/// Why the arguments of a request are refused.
#[derive(Debug)]
pub(crate) enum BadArguments {
    /// The argument with this name is absent or empty.
    Missing(&'static str),
    /// There are more fields than the request has.
    TooMany,
    /// An argument has the wrong form, as this clause explains.
    Malformed(String),
    /// A refusal that already says what to do.
    Refused(Refusal),
}

impl<T: Into<Refusal>> From<T> for BadArguments {
    fn from(refusal: T) -> Self {
        Self::Refused(refusal.into())
    }
}

impl BadArguments {
    /// Reports that `typed` is not what was `expected`. It is quoted, so it must not be a secret.
    pub(crate) fn invalid(typed: &str, expected: &str) -> Self {
        Self::Malformed(format!("{} is not {expected}", Quoted(typed)))
    }

    /// Reports that `typed` is none of the `choices` for the argument `what`.
    pub(crate) fn unknown(what: &str, typed: &str, choices: impl IntoIterator<Item: ToString>) -> Self {
        let mistake =
            if typed.is_empty() { format!("missing {what}") } else { format!("unknown {what} {}", Quoted(typed)) };
        Refusal::bad_request(format!("{mistake}; use one of: {}", comma_separated(choices))).into()
    }

    /// Builds the refusal, which names the mistake and then shows how `op` is written.
    #[cold]
    pub(crate) fn into_refusal(self, op: &Op) -> Refusal {
        let mistake = match self {
            Self::Missing(what) => format!("missing {what}"),
            Self::TooMany => "too many arguments".to_owned(),
            Self::Malformed(mistake) => mistake,
            Self::Refused(refusal) => return refusal,
        };
        Refusal::bad_request(format!("{mistake}; usage: {}", op.forms()))
    }
}

/// Returns the argument `what`, which must not be empty.
#[inline]
pub(crate) fn required<'a>(field: &'a str, what: &'static str) -> Result<&'a str, BadArguments> {
    if field.is_empty() { Err(BadArguments::Missing(what)) } else { Ok(field) }
}

/// Splits the argument named `first` from the rest, which begins with the one named `second`. Either may be empty, but the `|` is needed.
#[inline]
pub(crate) fn pair<'a>(
    args: &'a str,
    first: &'static str,
    second: &'static str,
) -> Result<(&'a str, &'a str), BadArguments> {
    match split_field(args) {
        Some(fields) => Ok(fields),
        None => Err(BadArguments::Missing(if args.is_empty() { first } else { second })),
    }
}

/// Returns `request` if it has no arguments, and refuses it otherwise. A trailing `|` is allowed: `3` and `3|` are the same.
pub(crate) fn no_args(args: &str, request: Request) -> Result<Request, BadArguments> {
    if args.is_empty() { Ok(request) } else { Err(BadArguments::TooMany) }
}

/// A function that normalizes the name of an account, of a room, or of either.
type Fold = fn(&str) -> Result<Name, BadName>;

/// Parses `[>after|]rest` into the optional name after which a page begins, and the remaining arguments.
pub(crate) fn after_name(args: &str, fold: Fold) -> Result<(Option<Name>, &str), BadArguments> {
    let Some(paged) = args.strip_prefix('>') else { return Ok((None, args)) };
    let (after, rest) = split_field(paged).unwrap_or((paged, ""));
    Ok((Some(fold(after)?), rest))
}

/// Parses the arguments `[>after|]regex`. A regex that begins with `>` must be written `[>]`. No name contains a `>`, so nothing is lost.
pub(crate) fn page(args: &str, fold: Fold) -> Result<(Option<Name>, Option<Pattern>), BadArguments> {
    let (after, regex) = after_name(args, fold)?;
    Ok((after, given(regex).map(Pattern::new).transpose()?))
}

/// Parses a count from 1 to `max`. Returns `None` for an empty field.
pub(crate) fn count(field: &str, max: u32) -> Result<Option<NonZeroU32>, BadArguments> {
    let count = |digits| NonZeroU32::new(number::parse(digits)?.try_into().ok()?).filter(|count| count.get() <= max);
    let wrong = || BadArguments::invalid(field, &format!("a number from 1 to {max}"));
    given(field).map(|digits| count(digits).ok_or_else(wrong)).transpose()
}

pub(crate) fn id(digits: &str) -> Result<MessageId, BadArguments> {
    let id = number::parse(required(digits, "id")?).filter(|id| *id <= MESSAGE_ID_MAX);
    id.map(MessageId).ok_or_else(|| BadArguments::invalid(digits, "an id"))
}

/// Parses a list of at most `max` ids with commas between them.
pub(crate) fn id_list(field: &str, max: usize) -> Result<Vec<MessageId>, BadArguments> {
    if field.split(',').count() > max {
        return Err(BadArguments::Malformed(format!("more than {max} ids")));
    }
    field.split(',').map(id).collect()
}

/// Parses `[before|>after][|n]`, where the positions are ids, and `n` is at most `max`.
pub(crate) fn page_by_id(args: &str, max: u32) -> Result<(HistoryPage<MessageId>, u32), BadArguments> {
    let (position, limit) = split_field(args).unwrap_or((args, ""));
    let page = match position.strip_prefix('>') {
        Some(after) => HistoryPage::After(id(after)?),
        None if position.is_empty() => HistoryPage::Before(MessageId::MAX),
        None => HistoryPage::Before(id(position)?),
    };
    Ok((page, count(limit, max)?.map_or(HISTORY_MESSAGES_DEFAULT, NonZeroU32::get)))
}

/// Removes the last field if it is `word`, and returns whether it was.
pub(crate) fn strip_option<'a>(args: &'a str, word: &str) -> (&'a str, bool) {
    let (rest, last) = args.rsplit_once('|').unwrap_or(("", args));
    if last.eq_ignore_ascii_case(word) { (rest, true) } else { (args, false) }
}

/// Parses a position in a history: a message id or a time.
pub(crate) fn point(field: &str) -> Result<HistoryPosition, BadArguments> {
    required(field, "message id or time")?;
    let wrong = || {
        let example = "2026-11-21T09:30:00Z";
        Refusal::bad_request(format!("{} is not a message id or a time, such as {example}", Quoted(field))).into()
    };
    id(field)
        .map(HistoryPosition::Id)
        .or_else(|_| Millis::parse_typed(field).map(HistoryPosition::Time).ok_or_else(wrong))
}

/// Parses the arguments `id|text`.
pub(crate) fn id_and_text(args: &str) -> Result<(MessageId, Text), BadArguments> {
    let (of, text) = pair(args, "id", "text")?;
    Ok((id(of)?, Text::new(required(text, "text")?)?))
}
