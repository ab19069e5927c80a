//! Finds the position of a value in a YAML text.
//!
//! Deserializing loses positions, and a hand-written scanner would sooner or later be wrong about quotes, flow style or
//! comments. So the parser runs again: it walks to the value, refuses it there, and its error contains the position.
//! This is done only for a config that is refused, so its cost does not matter.

use std::collections::HashSet;
use std::fmt;
use std::marker::PhantomData;

use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};

/// A line and a column, both counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TextPosition {
    pub line: usize,
    pub column: usize,
}

impl TextPosition {
    /// The start of a text.
    pub(super) const TOP: Self = Self { line: 1, column: 1 };

    /// Returns the position that follows the last character of `text`.
    pub(super) fn after(text: &str) -> Self {
        let last_line = text.rsplit('\n').next().unwrap_or_default();
        Self { line: text.matches('\n').count() + 1, column: last_line.chars().count() + 1 }
    }
}

/// Returns the position in the YAML `text` of the first of `paths` that it contains. A path consists of keys and list
/// indexes, as in `replicas.0.port`. If the text contains none (all have defaults), returns the position of the
/// innermost existing part of the first path.
pub(super) fn locate(text: &str, paths: &[String]) -> TextPosition {
    let around = std::iter::successors(paths.first().map(String::as_str), |path| {
        (!path.is_empty()).then(|| path.rsplit_once('.').map_or("", |(around, _)| around))
    });
    let mut candidates = paths.iter().map(String::as_str).chain(around);
    candidates.find_map(|path| Walk { path, to_repeated_key: false }.through(text)).unwrap_or(TextPosition::TOP)
}

/// The position of the first repeated key in the mapping at this path.
pub(super) fn locate_repeated_key(text: &str, path: &str) -> Option<TextPosition> {
    Walk { path, to_repeated_key: true }.through(text)
}

/// Walks the path. Ends with an error at the value, and without one if the path does not exist. (Text, a number and the like are
/// refused because there is no `visit_*` for them.)
#[derive(Clone, Copy)]
struct Walk<'p> {
    path: &'p str,
    /// Whether the value is a mapping, so that the walk ends at its first repeated key.
    to_repeated_key: bool,
}

impl<'p> Walk<'p> {
    /// Runs the walk over `text`, and returns the position at which it ends, or `None` if the path does not exist.
    fn through(self, text: &str) -> Option<TextPosition> {
        let location = self.deserialize(serde_yaml::Deserializer::from_str(text)).err()?.location()?;
        Some(TextPosition { line: location.line(), column: location.column() })
    }

    /// Splits off the first component of the path, and returns it with the walk of the rest. At the end of the path, it fails on purpose,
    /// to get the position.
    fn step<E: Error>(self) -> Result<(&'p str, Self), E> {
        match self.path.split_once('.').unwrap_or((self.path, "")) {
            ("", _) => Err(E::custom("here")),
            (step, path) => Ok((step, Self { path, ..self })),
        }
    }
}

impl<'de> DeserializeSeed<'de> for Walk<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Walk<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a part of the path")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        if self.path.is_empty() && self.to_repeated_key {
            let mut seen = HashSet::new();
            while map.next_entry_seed(NewKey(&mut seen), PhantomData::<IgnoredAny>)?.is_some() {}
            return Ok(());
        }
        let (wanted, rest) = self.step()?;
        while let Some(key) = map.next_key::<String>()? {
            if key == wanted {
                map.next_value_seed(rest)?;
            } else {
                map.next_value::<IgnoredAny>()?;
            }
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let (wanted, rest) = self.step()?;
        for position in 0.. {
            let is_wanted = wanted.parse() == Ok(position);
            let found =
                if is_wanted { items.next_element_seed(rest)? } else { items.next_element::<IgnoredAny>()?.map(drop) };
            if found.is_none() {
                break;
            }
        }
        Ok(())
    }
}

/// Deserializes a mapping key, and fails at its position if it was seen before.
struct NewKey<'s>(&'s mut HashSet<String>);

impl<'de> DeserializeSeed<'de> for NewKey<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl<'de> Visitor<'de> for NewKey<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a new key")
    }

    fn visit_str<E: Error>(self, key: &str) -> Result<(), E> {
        if self.0.insert(key.to_owned()) { Ok(()) } else { Err(E::custom("here")) }
    }
}
