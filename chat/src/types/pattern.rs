//! Patterns: the regexes of `list` and `who`, as typed, and compiled.
//!
//! Names are folded and have at most 64 bytes, so an engine without Unicode tables is enough. With `regex-lite` and
//! hostile patterns within both limits, compiling takes 0.4 ms, and matching the longest name 0.5 ms.

use std::fmt;

use regex_lite::{Regex, RegexBuilder};

use crate::grammar::control::Quoted;
use crate::grammar::{ErrCode, Refusal};
use crate::limits::{PATTERN_BYTES_MAX, PATTERN_COMPILED_BYTES_MAX, PATTERN_NEST_LEVELS_MAX};

/// A regex as a client typed it: short enough, and not compiled yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern(Box<str>);

impl Pattern {
    /// Wraps a regex that a client typed, after checking its length.
    ///
    /// # Errors
    /// `BAD_REGEX` if the regex has more than [`PATTERN_BYTES_MAX`] bytes.
    pub fn new(typed: &str) -> Result<Self, Refusal> {
        if typed.len() > PATTERN_BYTES_MAX {
            let text = format!("the regex has more than {PATTERN_BYTES_MAX} bytes; shorten it");
            return Err(Refusal::new(ErrCode::BadRegex, text));
        }
        Ok(Self(typed.into()))
    }

    /// Compiles the regex within limits on size and nesting, because a pattern of a few bytes can need gigabytes.
    ///
    /// # Errors
    /// `BAD_REGEX` if the regex does not parse, or is too large once compiled.
    pub fn compile(&self) -> Result<Regex, Refusal> {
        let built = RegexBuilder::new(&self.0)
            .size_limit(PATTERN_COMPILED_BYTES_MAX)
            .nest_limit(PATTERN_NEST_LEVELS_MAX)
            .build();
        built.map_err(|why| Refusal::new(ErrCode::BadRegex, format!("in the regex {}: {why}", Quoted(&self.0))))
    }

    /// Returns the refusal for this pattern when matching it against all names takes too long.
    pub fn too_slow(&self) -> Refusal {
        let text = format!("the regex {} takes too long over all names; use a simpler one", Quoted(&self.0));
        Refusal::new(ErrCode::BadRegex, text)
    }
}

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compile(typed: &str) -> Result<Regex, Refusal> {
        Pattern::new(typed).and_then(|pattern| pattern.compile())
    }

    #[test]
    fn an_oversized_pattern_is_refused_in_one_line() {
        let long = "a".repeat(PATTERN_BYTES_MAX + 1);
        let nested = format!("{}a{}", "(".repeat(200), ")".repeat(200));
        for (typed, text) in [
            ("a(b", "in the regex 'a(b': found open group without closing ')'"),
            (r"\w{9999}", r"in the regex '\w{9999}': compiled regex exceeded size limit"),
            ("((a{100}){100}){100}", "in the regex '((a{100}){100}){100}': compiled regex exceeded size limit"),
            (&long, "the regex has more than 1024 bytes; shorten it"),
            (&nested, "nest"),
        ] {
            let refusal = compile(typed).expect_err(typed);
            assert!(refusal.code == ErrCode::BadRegex && refusal.text.contains(text), "{refusal}");
        }
        assert!(compile(&long[1..]).is_ok());
    }

    /// What the protocol promises of `\w`, `\d` and `(?i)`.
    #[test]
    fn character_classes_are_ascii_only_and_a_dot_matches_any_character() {
        for (typed, name, is_found) in [
            (r"^\w+$", "bob_7", true),
            (r"\w", "é", false),
            (r"\d", "٣", false),
            ("(?i)BOB", "bob", true),
            ("(?i)É", "é", false),
            ("^.$", "é", true),
            ("[à-ê]", "é", true),
        ] {
            assert_eq!(compile(typed).expect(typed).is_match(name), is_found, "{typed} in {name}");
        }
    }
}
