//! Reads and writes the `|`-separated fields of a protocol line. The `lines!` macro derives both directions from one list of fields.

use std::borrow::Cow;
use std::fmt::{self, Formatter};

use super::control::write_escaped;
use super::{ByeCode, Code, Millis, NoteCode, number};
use crate::limits::HUMAN_TEXT_BYTES_MAX;
use crate::types::pager::TriggerResult;
use crate::types::{
    File, IntegrationId, IntegrationKey, KeyPurpose, Level, LinkId, LinkKind, LinkState, LinkToken, MessageId, Reading,
    TicketText,
};

/// Splits `line` at its first `|`. Returns `None` if it has none.
///
/// This is equivalent to `split_once('|')`, but fields are short, and a plain loop finds the `|` before `split_once` has prepared its
/// search. Each replica splits a message eight times.
#[inline]
pub fn split_field(line: &str) -> Option<(&str, &str)> {
    let at = line.bytes().position(|byte| byte == b'|')?;
    Some((&line[..at], &line[at + 1..]))
}

/// The unread fields of a line. Holds `None` once all fields have been read.
pub(super) struct Fields<'a>(pub Option<&'a str>);

impl<'a> Fields<'a> {
    /// Returns the fields of `line` after the leading fields `head`, or `None` if it begins differently.
    pub fn after(head: &str, line: &'a str) -> Option<Self> {
        match line.strip_prefix(head)? {
            "" => Some(Self(None)),
            rest => Some(Self(Some(rest.strip_prefix('|')?))),
        }
    }

    /// Takes the next field, or returns `None` if none is left.
    pub fn word(&mut self) -> Option<&'a str> {
        let text = self.0.take()?;
        let Some((word, rest)) = split_field(text) else { return Some(text) };
        self.0 = Some(rest);
        Some(word)
    }
}

/// An encoding of a value of type `T` as fields of a line. In `lines!`, it is named after the field; the default is [`Plain`].
pub(super) trait As<'a, T> {
    fn write(value: &T, out: &mut Formatter<'_>) -> fmt::Result;
    fn read(from: &mut Fields<'a>) -> Option<T>;
}

macro_rules! field {
    ($($type:ty: $value:ident => $shown:expr, $word:ident => $read:expr;)*) => {$(
        impl<'a> As<'a, $type> for Plain {
            fn write($value: &$type, out: &mut Formatter<'_>) -> fmt::Result {
                write!(out, "{}", $shown)
            }

            fn read(from: &mut Fields<'a>) -> Option<$type> {
                let $word = from.word()?;
                $read
            }
        }
    )*};
}

field! {
    &'a str: text => text, word => Some(word);
    u64: number => number, word => number::parse(word);
    MessageId: id => id, word => number::parse(word).map(MessageId);
    Millis: time => time, word => Millis::parse(word);
    TicketText<'a>: secret => secret.0, word => Some(TicketText(word));
    Code<'a, NoteCode>: code => code.as_str(), word => Some(Code::<NoteCode>::from_token(word));
    Code<'a, ByeCode>: code => code.as_str(), word => Some(Code::<ByeCode>::from_token(word));
    Code<'a, TriggerResult>: code => code.as_str(), word => Some(Code::<TriggerResult>::from_token(word));
    Level: level => level, word => Level::from_token(word);
    LinkId: id => id, word => number::parse(word).map(LinkId);
    LinkKind: kind => kind, word => LinkKind::from_token(word);
    LinkState: state => state, word => LinkState::from_token(word);
    LinkToken: token => token.as_str(), word => LinkToken::new(word).ok();
    IntegrationId: id => id, word => number::parse(word).map(IntegrationId);
    IntegrationKey: key => key.as_str(), word => IntegrationKey::parse(word);
    KeyPurpose: purpose => purpose, word => KeyPurpose::from_token(word);
    Reading: reading => reading, word => Reading::from_token(word);
    File: file => file, word => File::parse(word);
    // An empty field stands for `None`.
    Option<&'a str>: text => text.unwrap_or_default(), word => Some((!word.is_empty()).then_some(word));
    // An id of 0 stands for `None`.
    Option<u64>: id => id.unwrap_or(0), word => number::parse(word).map(|id| Some(id).filter(|id| *id != 0));
}

impl<'a> As<'a, Option<(MessageId, Millis)>> for Plain {
    fn write(value: &Option<(MessageId, Millis)>, out: &mut Formatter<'_>) -> fmt::Result {
        match value {
            Some((id, time)) => write!(out, "{id}|{time}"),
            None => write!(out, "{}|-", MessageId(0)),
        }
    }

    fn read(from: &mut Fields<'a>) -> Option<Option<(MessageId, Millis)>> {
        match (number::parse(from.word()?)?, from.word()?) {
            (0, "-") => Some(None),
            (id, time) => Some(Some((MessageId(id), Millis::parse(time)?))),
        }
    }
}

/// The default field encoding, which follows from the type of the value.
pub(super) struct Plain;

/// The field encoding that takes the rest of the line, including any `|`.
pub(super) struct Rest;

/// The field encoding for human-readable text, which may quote anything: the rest of the line, escaped and shortened when written.
pub(super) struct Human;

/// Declares field encodings that write a `bool` as one of two words. Any other word is read as the value after `else`.
macro_rules! words {
    ($($(#[$doc:meta])* $name:ident: $yes:literal, $no:literal else $other:expr;)*) => {$(
        $(#[$doc])*
        pub(super) struct $name;

        impl As<'_, bool> for $name {
            fn write(value: &bool, out: &mut Formatter<'_>) -> fmt::Result {
                out.write_str(if *value { $yes } else { $no })
            }

            fn read(from: &mut Fields<'_>) -> Option<bool> {
                match from.word()? {
                    $yes => Some(true),
                    $no => Some(false),
                    _ => $other,
                }
            }
        }
    )*};
}

words! {
    /// Encodes whether anybody may join a room.
    Access: "open", "closed" else None;
    /// Encodes whether a member owns the room.
    Owner: "owner", "member" else None;
    /// Encodes whether a member is online.
    Presence: "online", "offline" else None;
    /// Encodes whether an account is an admin.
    Admin: "admin", "member" else Some(false);
    /// Encodes whether an incident is acknowledged.
    Acknowledged: "acknowledged", "triggered" else Some(false);
    /// Encodes whether an item of `activity` is a mention.
    Mention: "mention", "reply" else Some(false);
    /// Encodes whether an item of `activity` is new.
    New: "new", "seen" else Some(false);
    /// Encodes whether a feature waits for the upgrade of a replica.
    Upgrading: "upgrading", "ready" else Some(false);
    /// Encodes whether an account follows a thread.
    Backup: "backup", "on_call" else Some(false);
    Following: "following", "-" else Some(false);
    /// Encodes whether a timeline accounts for all events.
    Complete: "complete", "partial" else Some(false);
    /// Encodes whether a room is in `oncall.rooms`.
    Listed: "listed", "unlisted" else None;
    /// Encodes whether a job has reported in time.
    Up: "up", "down" else Some(false);
    /// Encodes whether an unmatched mention names an account.
    Outside: "outside", "unknown" else Some(false);
    /// Encodes whether every member may set the topic.
    TopicBy: "members", "owner" else Some(false);
}

/// Declares field encodings for an optional time, each with its word for `None`.
macro_rules! optional_times {
    ($($name:ident: $none:literal;)*) => {$(
        pub(super) struct $name;

        impl As<'_, Option<Millis>> for $name {
            fn write(value: &Option<Millis>, out: &mut Formatter<'_>) -> fmt::Result {
                match value {
                    Some(time) => write!(out, "{time}"),
                    None => out.write_str($none),
                }
            }

            fn read(from: &mut Fields<'_>) -> Option<Option<Millis>> {
                match from.word()? {
                    $none => Some(None),
                    time => Millis::parse(time).map(Some),
                }
            }
        }
    )*};
}

optional_times! {
    OrDash: "-";
    OrEmpty: "";
}

impl As<'_, Option<MessageId>> for OrEmpty {
    fn write(value: &Option<MessageId>, out: &mut Formatter<'_>) -> fmt::Result {
        value.map_or(Ok(()), |id| write!(out, "{id}"))
    }

    fn read(from: &mut Fields<'_>) -> Option<Option<MessageId>> {
        match from.word()? {
            "" => Some(None),
            id => number::parse(id).map(|id| Some(MessageId(id))),
        }
    }
}

/// The encoding of a list of names as one field.
pub(super) struct Separated<const BY: char>;
pub(super) type Commas = Separated<','>;
pub(super) type Spaces = Separated<' '>;

impl<'a, const BY: char> As<'a, Vec<&'a str>> for Separated<BY> {
    fn write(names: &Vec<&'a str>, out: &mut Formatter<'_>) -> fmt::Result {
        let Some((first, others)) = names.split_first() else { return Ok(()) };
        out.write_str(first)?;
        others.iter().try_for_each(|name| write!(out, "{BY}{name}"))
    }

    fn read(from: &mut Fields<'a>) -> Option<Vec<&'a str>> {
        Some(from.word()?.split(BY).filter(|name| !name.is_empty()).collect())
    }
}

/// The encoding of a count where a name can stand too. It has no leading zero, so `007` is a name.
pub(super) struct Count;

impl As<'_, u64> for Count {
    fn write(count: &u64, out: &mut Formatter<'_>) -> fmt::Result {
        write!(out, "{count}")
    }

    fn read(from: &mut Fields<'_>) -> Option<u64> {
        from.word().filter(|word| *word == "0" || !word.starts_with('0')).and_then(number::parse)
    }
}

impl<'a> As<'a, &'a str> for Rest {
    fn write(value: &&'a str, out: &mut Formatter<'_>) -> fmt::Result {
        out.write_str(value)
    }

    fn read(from: &mut Fields<'a>) -> Option<&'a str> {
        from.0.take()
    }
}

impl<'a> As<'a, Cow<'a, str>> for Human {
    fn write(value: &Cow<'a, str>, out: &mut Formatter<'_>) -> fmt::Result {
        write_escaped(out, value, HUMAN_TEXT_BYTES_MAX)
    }

    fn read(from: &mut Fields<'a>) -> Option<Cow<'a, str>> {
        from.0.take().map(Cow::Borrowed)
    }
}

/// Implements `Display` and `parse_known` for an enum of protocol lines. Each row gives a line's first word, its variant, and its fields in
/// order.
///
/// `with` sets fields whose values follow from the first word. `[0]` selects the first field of a tuple variant. The arms after `else`
/// write the variants that have no row.
///
/// A row may begin with several fixed fields, rows may share their beginning, and extra fields are ignored. The first row that fits is
/// taken, so a longer one must precede a shorter one, and the most frequent lines come first.
macro_rules! lines {
    (as) => { $crate::grammar::field::Plain };
    (as $as:ident) => { $crate::grammar::field::$as };
    ($type:ident {
        $($word:literal $variant:ident { $($([$at:tt])? $field:ident $(: $as:ident)?),* } $(with { $($known:ident: $value:literal),* })?,)*
        else |$out:ident| { $($other:pat => $write:expr,)* }
    }) => {
        impl ::std::fmt::Display for $type<'_> {
            fn fmt(&self, $out: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                match self {
                    $(Self::$variant { $($($at:)? $field,)* $($($known: $value),*)? } => {
                        $out.write_str($word)?;
                        $(
                            $out.write_str("|")?;
                            <lines!(as $($as)?) as $crate::grammar::field::As<'_, _>>::write($field, $out)?;
                        )*
                        Ok(())
                    })*
                    $($other => $write,)*
                }
            }
        }

        lines!(@parser $type $(
            $word [$($field: lines!(as $($as)?)),*] Self::$variant { $($($at:)? $field,)* $($($known: $value),*)? };
        )*);
    };
    (@parser $type:ident $($head:literal [$($field:ident: $as:ty),*] $value:expr;)*) => {
        impl<'a> $type<'a> {
            /// Parses a line by the first row in `lines!` that fits it.
            fn parse_known(line: &'a str) -> Option<Self> {
                $(
                    if let Some(_from) = &mut $crate::grammar::field::Fields::after($head, line)
                        $(&& let Some($field) = <$as as $crate::grammar::field::As<'a, _>>::read(_from))*
                    {
                        return Some($value);
                    }
                )*
                None
            }
        }
    };
}

pub(super) use lines;

/// Returns the field, or `None` if it is empty. An empty field counts as an omitted argument.
pub(crate) fn given(field: &str) -> Option<&str> {
    if field.is_empty() { None } else { Some(field) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::split_field;

    proptest! {
        #[test]
        fn split_field_agrees_with_split_once(line in "[a|é☺]{0,9}") {
            prop_assert_eq!(split_field(&line), line.split_once('|'));
        }
    }
}
