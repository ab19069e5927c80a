//! Converts texts and names between IRC and the chat: formatting codes, line lengths, mentions and wildcard masks.

use anstream::adapter::strip_str;
use chat::Name;

/// The character (U+2028) that stands for a line break inside a message's text.
pub(crate) const LINE_BREAK: char = '\u{2028}';
/// The character that begins and ends a CTCP request.
pub(crate) const CTCP: char = '\x01';

/// Begins and ends struck text in a stored message.
const STRIKE: &str = "~~";

/// Removes the IRC codes for colours, bold type and the like. Strike-through becomes `~~text~~`, because the text would say the
/// opposite without it.
pub(crate) fn without_colours(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut chars = text.chars();
    let mut struck_from = None;
    while let Some(char) = chars.next() {
        match char {
            '\x03' => chars = skip_colour(chars.as_str(), 2, u8::is_ascii_digit).chars(),
            '\x04' => chars = skip_colour(chars.as_str(), 6, u8::is_ascii_hexdigit).chars(),
            '\x1e' if struck_from.is_none() => struck_from = Some(plain.len()),
            '\x1e' | '\x0f' => strike(&mut plain, struck_from.take()),
            '\x02' | '\x11' | '\x16' | '\x1d' | '\x1f' => {}
            _ => plain.push(char),
        }
    }
    strike(&mut plain, struck_from);
    plain
}

/// Marks the end of a text as struck, from this position on. The marks work only directly next to a word.
fn strike(text: &mut String, from: Option<usize>) {
    let Some(from) = from else { return };
    let start = text.len() - text[from..].trim_start().len();
    let end = text.trim_end().len();
    if start < end {
        text.insert_str(end, STRIKE);
        text.insert_str(start, STRIKE);
    }
}

/// Removes terminal escape sequences, and all control characters except tab.
pub(crate) fn without_controls(text: &str) -> String {
    let visible = strip_str(text).flat_map(str::chars);
    visible.filter(|char| *char == '\t' || !char.is_control()).collect()
}

/// Skips `foreground[,background]`.
fn skip_colour(text: &str, digits_max: usize, is_digit: fn(&u8) -> bool) -> &str {
    let digits = |text: &str| text.bytes().take(digits_max).take_while(is_digit).count();
    let rest = &text[digits(text)..];
    match rest.strip_prefix(',') {
        Some(background) if digits(text) > 0 && digits(background) > 0 => &background[digits(background)..],
        _ => rest,
    }
}

/// Truncates a text to at most `bytes_max` bytes, at a character boundary.
pub(crate) fn cut(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

/// Splits a line into non-empty parts of at most `bytes_max` bytes, between words where possible.
pub(crate) fn pieces(mut line: &str, bytes_max: usize) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        if line.len() <= bytes_max {
            return Some(std::mem::take(&mut line)).filter(|last| !last.is_empty());
        }
        let (piece, rest) = match cut(line, bytes_max + 1).rfind(' ') {
            Some(blank @ 1..) => (&line[..blank], &line[blank + 1..]),
            _ => line.split_at(line.floor_char_boundary(bytes_max)),
        };
        line = rest;
        Some(piece)
    })
}

/// Returns whether `name`, which must be in lower case, occurs in `text` as a whole word, ignoring the text's case.
pub(crate) fn has_name(text: &str, name: &str) -> bool {
    let text = text.to_lowercase();
    text.match_indices(name).any(|(at, _)| {
        !text[..at].ends_with(char::is_alphanumeric) && !text[at + name.len()..].starts_with(char::is_alphanumeric)
    })
}

/// Returns the name that a line addresses, if it begins like `bob: ` or `bob, `.
pub(crate) fn addressee(line: &str) -> Option<Name> {
    Name::fold(line.split_once(' ')?.0.strip_suffix([':', ','])?).ok()
}

/// Strips the `@` from the beginning of a line if the name of a member follows.
pub(crate) fn without_mention_sign(line: &str, is_member: impl Fn(&str) -> bool) -> &str {
    let Some(rest) = line.strip_prefix('@') else { return line };
    let word = rest.split([' ', '\t', ':', ',', '!', '?']).next().unwrap_or_default();
    let bare = word.split(['\'', '’']).next().unwrap_or_default().trim_end_matches(['.', ';', ')']);
    if [word, bare].iter().any(|name| Name::fold(name).is_ok_and(|name| is_member(name.as_str()))) {
        rest
    } else {
        line
    }
}

/// Formats a file size in a human-readable unit.
pub(crate) fn size(bytes: u64) -> String {
    match bytes {
        0..1_000 => format!("{bytes} bytes"),
        1_000..999_500 => format!("{} kB", (bytes + 500) / 1_000),
        _ => format!("{:.1} MB", bytes as f64 / 1e6),
    }
}

/// Builds a regex for the names that match one of these masks, in which `*` and `?` stand for other characters.
pub(crate) fn pattern<'a>(masks: impl IntoIterator<Item = &'a str>) -> String {
    let escaped = |char: char| match char {
        '*' => ".*".to_owned(),
        '?' => ".".to_owned(),
        _ if r"\.+()|[]{}^$".contains(char) => format!(r"\{char}"),
        _ => char.to_string(),
    };
    let masks: Vec<String> = masks.into_iter().map(|mask| mask.chars().map(escaped).collect()).collect();
    format!("^(?:{})$", masks.join("|"))
}
