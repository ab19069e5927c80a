//! Finds the position of a value in a YAML text.
//!
//! Deserializing loses positions, and a hand-written scanner would sooner or later be wrong about quotes, flow style or
//! comments. So the parser runs again: it walks to the value, refuses it there, and its error contains the position.
//! This is done only for a config that is refused, so its cost does not matter.

use std::collections::HashSet;
use std::fmt;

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

    /// The position of the next character.
    pub(super) fn after(text: &str) -> Self {
        let last_line = text.rsplit('\n').next().unwrap_or_default();
        Self { line: text.matches('\n').count() + 1, column: last_line.chars().count() + 1 }
    }
}

/// The position of the first of these values that the text contains. A path has keys and positions: `replicas.0.port`. If the text
/// contains none (all have defaults), the position of the innermost existing part of the first path.
pub(super) fn locate(text: &str, paths: &[String]) -> TextPosition {
    let around = std::iter::successors(paths.first().map(String::as_str), |path| {
        (!path.is_empty()).then(|| path.rsplit_once('.').map_or("", |(around, _)| around))
    });
    paths
        .iter()
        .map(String::as_str)
        .chain(around)
        .find_map(|path| locate_exactly(text, path))
        .unwrap_or(TextPosition::TOP)
}

/// The position of the first repeated key of a mapping.
pub(super) fn locate_repeated_key(text: &str) -> Option<TextPosition> {
    place_of_error(NoRepeatedKey.deserialize(serde_yaml::Deserializer::from_str(text)))
}

fn locate_exactly(text: &str, path: &str) -> Option<TextPosition> {
    place_of_error(Walk(path).deserialize(serde_yaml::Deserializer::from_str(text)))
}

fn place_of_error(walked: Result<(), serde_yaml::Error>) -> Option<TextPosition> {
    let location = walked.err()?.location()?;
    Some(TextPosition { line: location.line(), column: location.column() })
}

/// Walks the path. Ends with an error at the value, and without one if the path does not exist. (Text, a number and the like are
/// refused because there is no `visit_*` for them.)
#[derive(Clone, Copy)]
struct Walk<'p>(&'p str);

impl Walk<'_> {
    /// The next step, and the way from there.
    fn step<E: Error>(&self) -> Result<(&str, Walk<'_>), E> {
        match self.0.split_once('.').unwrap_or((self.0, "")) {
            ("", _) => Err(E::custom("here")),
            (step, rest) => Ok((step, Walk(rest))),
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

/// Walks everything, and ends with an error at a repeated key. (The parser limits the depth.)
#[derive(Clone, Copy)]
struct NoRepeatedKey;

impl<'de> DeserializeSeed<'de> for NoRepeatedKey {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for NoRepeatedKey {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("mappings without repeated keys")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let mut seen = HashSet::new();
        while map.next_key_seed(NewKey(&mut seen))?.is_some() {
            map.next_value_seed(self)?;
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(self)?.is_some() {}
        Ok(())
    }

    fn visit_bool<E>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E>(self, _: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_u64<E>(self, _: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E>(self, _: f64) -> Result<(), E> {
        Ok(())
    }

    fn visit_str<E>(self, _: &str) -> Result<(), E> {
        Ok(())
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }
}

/// A key. If it was seen before, it is refused at its position.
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
