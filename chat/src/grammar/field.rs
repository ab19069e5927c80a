//! Fields of a line, `|` between them. `lines!` says for each line of an enum which fields it has, for both directions.

use std::borrow::Cow;
use std::fmt::{self, Formatter};

use super::control::write_escaped;
use super::number;
use crate::limits::HUMAN_TEXT_BYTES_MAX;
use crate::{ByeCode, Code, MessageId, Millis, NoteCode, TicketText};

/// The text before the first `|`, and the text behind it.
///
/// The same as `split_once`. But fields are short, and a plain loop finds the `|` before `split_once` has prepared its
/// search. Each replica splits a message eight times.
pub fn split_field(line: &str) -> Option<(&str, &str)> {
    let at = line.bytes().position(|byte| byte == b'|')?;
    Some((&line[..at], &line[at + 1..]))
}

/// The fields of a line that are not read yet. `None`: all are.
pub(super) struct Fields<'a>(pub Option<&'a str>);

impl<'a> Fields<'a> {
    /// The next one.
    pub fn word(&mut self) -> Option<&'a str> {
        let text = self.0.take()?;
        let Some((word, rest)) = split_field(text) else { return Some(text) };
        self.0 = Some(rest);
        Some(word)
    }
}

/// A way to write a value of type `T` as fields. `lines!` names it behind the field, unless it is [`Plain`].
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
    // 0: there is none.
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

/// As its type says.
pub(super) struct Plain;

/// All that is left, with every `|`.
pub(super) struct Rest;

/// The same, made safe: it may quote anything.
pub(super) struct Human;

/// One field. Later versions may add others behind it.
pub(super) struct Last;

/// `true` and `false` as two words.
macro_rules! words {
    ($($(#[$doc:meta])* $name:ident: $yes:literal, $no:literal;)*) => {$(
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
                    _ => None,
                }
            }
        }
    )*};
}

words! {
    /// Whether anybody may join.
    Access: "open", "closed";
    /// Whether it is the owner.
    Owner: "owner", "member";
    /// Whether it is online.
    Presence: "online", "offline";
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

impl<'a> As<'a, &'a str> for Last {
    fn write(value: &&'a str, out: &mut Formatter<'_>) -> fmt::Result {
        out.write_str(value)
    }

    fn read(from: &mut Fields<'a>) -> Option<&'a str> {
        let word = from.word();
        from.0 = None;
        word
    }
}

/// Each line of an enum: its first word, its variant, and the fields in their order. `with`: fields that follow from the word. The arms
/// behind `else` write the variants that are not listed. `[0]`: the first value of a variant without names.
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

        impl<'a> $type<'a> {
            /// Reads a line that is listed, with these fields and no others.
            fn parse_known(line: &'a str) -> Option<Self> {
                let mut from = $crate::grammar::field::Fields(Some(line));
                let read = match from.word()? {
                    $($word => {
                        $(let $field = <lines!(as $($as)?) as $crate::grammar::field::As<'a, _>>::read(&mut from)?;)*
                        Self::$variant { $($($at:)? $field,)* $($($known: $value),*)? }
                    })*
                    _ => return None,
                };
                from.0.is_none().then_some(read)
            }
        }
    };
}

pub(super) use lines;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::split_field;

    proptest! {
        #[test]
        fn it_says_what_split_once_says(line in "[a|é☺]{0,9}") {
            prop_assert_eq!(split_field(&line), line.split_once('|'));
        }
    }
}
