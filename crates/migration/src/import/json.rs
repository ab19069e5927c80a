//! Reads large JSON lists and JSONL files one item at a time, and tolerates the types that real exports mix up.

use std::borrow::Cow;
use std::fmt;
use std::io::{BufRead, BufReader, Read};
use std::ops::Deref;

use encoding_rs::{Encoding, UTF_8};
use serde::de::{self, DeserializeOwned, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use crate::error::{MigrationError, Result};

/// The maximum size of one line of a JSONL file, or one item of a list.
const ITEM_BYTES_MAX: usize = 16 << 20;
const BUFFER_BYTES: usize = 64 << 10;

/// Splits a file into JSON values without parsing them.
pub(super) struct Items<'a> {
    input: BufReader<Box<dyn Read + 'a>>,
    file: &'a str,
    /// The number of the line that is being read.
    line: u64,
    /// The number of the line in which `item` begins.
    pub item_line: u64,
    item: Vec<u8>,
    /// The number of bytes consumed so far.
    pub bytes_read: u64,
    list: ListState,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ListState {
    Unopened,
    Open,
    Closed,
}

/// Tracks strings and nesting, to find where an item of a list ends.
#[derive(Default)]
struct Nesting {
    depth: usize,
    is_in_string: bool,
    is_escaped: bool,
}

impl Nesting {
    /// Takes the next byte, and returns whether it is the `,` or `]` after the item.
    fn ends_item(&mut self, byte: u8) -> bool {
        match byte {
            _ if self.is_escaped => self.is_escaped = false,
            b'"' => self.is_in_string = !self.is_in_string,
            _ if self.is_in_string => self.is_escaped = byte == b'\\',
            b',' | b']' if self.depth == 0 => return true,
            b'{' | b'[' => self.depth += 1,
            b'}' | b']' => self.depth = self.depth.saturating_sub(1),
            _ => {}
        }
        false
    }
}

impl<'a> Items<'a> {
    /// Begins to read a file, and skips its byte order mark. `file` names it in errors.
    pub fn new(input: Box<dyn Read + 'a>, file: &'a str) -> Result<Self> {
        let input = BufReader::with_capacity(BUFFER_BYTES, input);
        let list = ListState::Unopened;
        let mut items = Self { input, file, line: 1, item_line: 1, item: Vec::new(), bytes_read: 0, list };
        if let Some((encoding, mark_bytes)) = Encoding::for_bom(items.peek()?) {
            if encoding != UTF_8 {
                return Err(items.error("the file is in UTF-16; save it as UTF-8"));
            }
            items.input.consume(mark_bytes);
        }
        Ok(items)
    }

    /// Returns the first byte that is not white space, without consuming it, or `None` at the end of the file.
    pub fn peek_past_space(&mut self) -> Result<Option<u8>> {
        let mut skipped = 0;
        loop {
            self.item.clear();
            self.item_line = self.line;
            let buffer = self.peek()?;
            let spaces = buffer.len() - buffer.trim_ascii_start().len();
            if spaces == 0 {
                return Ok(buffer.first().copied());
            }
            skipped += spaces;
            if skipped > ITEM_BYTES_MAX {
                return Err(self.too_large());
            }
            self.take(spaces)?;
        }
    }

    /// Moves to the next line that is not blank. Returns `false` at the end of the file.
    pub fn next_line(&mut self) -> Result<bool> {
        if self.peek_past_space()?.is_none() {
            return Ok(false);
        }
        self.take_until(|buffer| memchr::memchr(b'\n', buffer))?;
        Ok(true)
    }

    /// Returns whether the file begins with a JSON array. Call it before `next_item`.
    pub fn is_list(&mut self) -> Result<bool> {
        Ok(self.peek_past_space()? == Some(b'['))
    }

    /// Moves to the next item of a file that is one JSON array. Returns `false` after the last one.
    pub fn next_item(&mut self) -> Result<bool> {
        if self.list == ListState::Unopened {
            // Tools that are written in Go save an empty list as `null`.
            if self.peek_past_space()? == Some(b'n') {
                self.take_until(|_| None)?;
                self.list = ListState::Closed;
                return self.parse::<()>().map(|()| false);
            }
            if !self.is_list()? {
                return Err(self.error("broken JSON: the file does not begin with a list"));
            }
            self.input.consume(1);
            self.list = ListState::Open;
            if self.peek_past_space()? == Some(b']') {
                self.input.consume(1);
                self.list = ListState::Closed;
            }
        }
        let next = self.peek_past_space()?;
        if self.list == ListState::Closed {
            return if next.is_none() { Ok(false) } else { Err(self.error("broken JSON: text follows the list")) };
        }
        let mut nesting = Nesting::default();
        match self.take_until(|buffer| buffer.iter().position(|byte| nesting.ends_item(*byte)))? {
            Some(b']') => self.list = ListState::Closed,
            Some(_) => {}
            None => {
                // The parser can say more exactly what is wrong, if it is the item itself.
                self.parse::<IgnoredAny>()?;
                return Err(self.error("broken JSON: the file ends inside of the list"));
            }
        }
        self.input.consume(1);
        Ok(true)
    }

    /// Parses the current line or item.
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T> {
        serde_json::from_slice(&without_lone_surrogates(&self.item)).map_err(|error| {
            let text = error.to_string();
            // The position that the parser gives is relative to the item.
            let what = text.rsplit_once(" at line ").map_or(text.as_str(), |(what, _)| what);
            let line = self.item_line + error.line().saturating_sub(1) as u64;
            MigrationError::at_line(self.file, line, format!("broken JSON: {what:.200}"))
        })
    }

    /// Returns the length of the current line or item.
    pub fn item_bytes(&self) -> usize {
        self.item.len()
    }

    /// Creates the error for a problem with the current value. It names the file, and the line at which that value begins.
    pub fn error(&self, what: impl ToString) -> MigrationError {
        MigrationError::at_line(self.file, self.item_line, what)
    }

    fn too_large(&self) -> MigrationError {
        self.error(format!("this line or item is larger than {} MiB", ITEM_BYTES_MAX >> 20))
    }

    fn peek(&mut self) -> Result<&[u8]> {
        self.input.fill_buf().map_err(|error| MigrationError::at_line(self.file, self.line, error))
    }

    /// Appends bytes to the item, up to the one that `find_end` finds in a buffer. Returns that byte, or `None` at the end of the file.
    fn take_until(&mut self, mut find_end: impl FnMut(&[u8]) -> Option<usize>) -> Result<Option<u8>> {
        loop {
            let buffer = self.peek()?;
            let end = find_end(buffer);
            let last = end.map(|at| buffer[at]);
            let length = end.unwrap_or(buffer.len());
            self.take(length)?;
            if end.is_some() || length == 0 {
                return Ok(last);
            }
        }
    }

    /// Moves this many buffered bytes to the item.
    fn take(&mut self, length: usize) -> Result<()> {
        if self.item.len() + length > ITEM_BYTES_MAX {
            return Err(self.too_large());
        }
        let bytes = &self.input.buffer()[..length];
        self.item.extend_from_slice(bytes);
        self.line += memchr::memchr_iter(b'\n', bytes).count() as u64;
        self.bytes_read += length as u64;
        self.input.consume(length);
        Ok(())
    }
}

/// Replaces each escaped half of a surrogate pair that lacks its other half by U+FFFD. Programs that shorten a text cut emoji like that.
fn without_lone_surrogates(json: &[u8]) -> Cow<'_, [u8]> {
    const ESCAPE_BYTES: usize = r"\u0000".len();
    let unit_at = |at: usize| {
        let digits = json.get(at..at + ESCAPE_BYTES)?.strip_prefix(br"\u")?;
        u16::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()
    };
    let mut fixed = Cow::Borrowed(json);
    let mut at = 0;
    while let Some(distance) = json.get(at..).and_then(|rest| memchr::memchr(b'\\', rest)) {
        at += distance;
        at += match unit_at(at) {
            Some(0xd800..0xdc00) if matches!(unit_at(at + ESCAPE_BYTES), Some(0xdc00..0xe000)) => 2 * ESCAPE_BYTES,
            Some(0xd800..0xe000) => {
                fixed.to_mut()[at..at + ESCAPE_BYTES].copy_from_slice(br"\ufffd");
                ESCAPE_BYTES
            }
            _ => 2,
        };
    }
    fixed
}

/// A JSON string, number or boolean as text, because exports put numbers in quotes and the other way round. Any other value is empty.
#[derive(Clone, Debug, Default)]
pub(super) struct Scalar(pub String);

impl Scalar {
    /// Returns the text, unless it is empty.
    pub fn given(&self) -> Option<&str> {
        Some(self.0.as_str()).filter(|text| !text.is_empty())
    }

    /// Reads the value as a flag: returns whether it is present and not empty, and neither `false` nor `0`.
    pub fn is_set(&self) -> bool {
        !matches!(self.0.as_str(), "" | "false" | "0")
    }

    /// Reads this JSON value as a decimal number, and returns it multiplied by ten to the power of `digits`, without
    /// further digits: `1.239` with 2 digits gives 123. Returns `None` if it is not such a number, or does not fit.
    pub fn scaled(&self, digits: usize) -> Option<u64> {
        let (whole, fraction) = self.0.split_once('.').unwrap_or((&self.0, ""));
        let mut number: u64 = whole.parse().ok()?;
        for digit in fraction.chars().chain(std::iter::repeat('0')).take(digits) {
            number = number.checked_mul(10)?.checked_add(digit.to_digit(10)?.into())?;
        }
        Some(number)
    }
}

impl Deref for Scalar {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Self, D::Error> {
        deserializer.deserialize_any(ScalarVisitor).map(Self)
    }
}

struct ScalarVisitor;

macro_rules! visit_as_text {
    ($($method:ident: $type:ty),*) => {$(
        fn $method<E: de::Error>(self, value: $type) -> std::result::Result<String, E> {
            Ok(value.to_string())
        }
    )*};
}

impl<'de> Visitor<'de> for ScalarVisitor {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    visit_as_text!(visit_str: &str, visit_bool: bool, visit_u64: u64, visit_i64: i64, visit_f64: f64);

    fn visit_unit<E: de::Error>(self) -> std::result::Result<String, E> {
        Ok(String::new())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> std::result::Result<String, A::Error> {
        IgnoredAny.visit_seq(list).map(|_| String::new())
    }

    fn visit_map<A: MapAccess<'de>>(self, object: A) -> std::result::Result<String, A::Error> {
        IgnoredAny.visit_map(object).map(|_| String::new())
    }
}

/// A JSON list. `null` counts as an empty one, and items that are `null` are skipped.
#[derive(Debug, Deserialize)]
#[serde(transparent)]
pub(super) struct List<T>(Option<Vec<Option<T>>>);

impl<T> Default for List<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T> List<T> {
    pub fn iter(&self) -> impl Iterator<Item = &T> + Clone {
        self.0.iter().flatten().flatten()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn items(text: &str) -> std::result::Result<Vec<Value>, String> {
        let read = || {
            let mut items = Items::new(Box::new(text.as_bytes()), "a.json")?;
            let mut values = Vec::new();
            while items.next_item()? {
                values.push(items.parse()?);
            }
            Ok(values)
        };
        read().map_err(|error: MigrationError| error.to_string())
    }

    #[test]
    fn a_list_is_split_at_its_own_commas_only() {
        assert_eq!(items("\u{feff} [\r\n]\n"), Ok(Vec::new()));
        let expected = vec![json!({ "a": ["],\"\\", {}] }), json!(2), json!("😀 \u{fffd} \\ud83d")];
        assert_eq!(items(r#"[{"a": ["],\"\\", {}]} , 2,"\ud83d\ude00 \ud83d \\ud83d"]"#), Ok(expected));
    }

    #[test]
    fn an_error_names_the_line() {
        for (text, error) in [
            ("", "line 1: broken JSON: the file does not begin with a list"),
            ("[1,\n{\n\"a\" 1}]", "line 3: broken JSON: expected `:`"),
            ("[1,\n2", "line 2: broken JSON: the file ends inside of the list"),
            ("[1,\n]", "line 2: broken JSON: EOF while parsing a value"),
            ("[1]\n\n[2]", "line 3: broken JSON: text follows the list"),
        ] {
            assert_eq!(items(text), Err(format!("a.json, {error}")));
        }
    }

    #[test]
    fn an_endless_item_is_refused_at_the_limit() {
        for start in ["[\"", "[1", "["] {
            let endless = start.as_bytes().chain(std::io::repeat(b' '));
            let error = Items::new(Box::new(endless), "a.json").and_then(|mut items| items.next_item());
            assert!(error.is_err_and(|error| error.to_string().ends_with("larger than 16 MiB")), "{start}");
        }
    }

    #[test]
    fn a_decimal_is_truncated_and_not_rounded() {
        let scaled = |text: &str| Scalar(text.to_owned()).scaled(3);
        assert_eq!(
            ["1.9999", "1.5", "7", "-1", "1.x", ""].map(scaled),
            [Some(1999), Some(1500), Some(7000), None, None, None]
        );
    }
}
