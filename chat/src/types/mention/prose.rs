//! Finds the parts of a text in which an `@` can mention someone: everything except code and web addresses.
//!
//! Code is what stands between backticks, as in the web client. Each function takes time in proportion to the length of the text.

use crate::types::{Fenced, is_cjk_punctuation, is_unspaced};

const LINE_BREAK: char = '\u{2028}';

/// The signs that begin a mention. Keyboards for Chinese and Japanese type the full-width and small forms.
pub(super) const AT_SIGNS: [char; 3] = ['@', '＠', '﹫'];

/// An at sign outside of code and web addresses.
pub(super) struct AtSign<'a> {
    /// The character before the `@`, or a space if there is none.
    pub before: char,
    /// The text after the `@`, up to the next piece that is formatted as code.
    pub after: &'a str,
}

/// Returns the at signs of a text that are neither in code nor in a web address.
pub(super) fn at_signs(text: &str) -> impl Iterator<Item = AtSign<'_>> {
    outside(text, fenced_code).flat_map(|part| outside(part, inline_code)).flat_map(outside_addresses)
}

/// Returns the parts of a text around the ranges that `find` reports, one after the other.
fn outside(text: &str, find: fn(&str) -> Option<(usize, usize)>) -> impl Iterator<Item = &str> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let text = rest.take()?;
        let Some((start, end)) = find(text) else { return Some(text) };
        rest = Some(&text[end..]);
        Some(&text[..start])
    })
}

/// Finds the first fenced code.
fn fenced_code(text: &str) -> Option<(usize, usize)> {
    let Fenced { before, after, .. } = Fenced::find(text)?;
    Some((before.len(), text.len() - after.map_or(0, str::len)))
}

/// Finds the first code between two backticks on one line.
fn inline_code(text: &str) -> Option<(usize, usize)> {
    let mut backticks = memchr::memchr_iter(b'`', text.as_bytes());
    let mut opening = backticks.next()?;
    for closing in backticks {
        let code = &text[opening + 1..closing];
        if !code.is_empty() && !code.contains(LINE_BREAK) {
            return Some((opening, closing + 1));
        }
        opening = closing;
    }
    None
}

fn outside_addresses(text: &str) -> impl Iterator<Item = AtSign<'_>> {
    let mut previous = ' ';
    let mut is_in_address = false;
    // Inside braces and square brackets, where dashboards put JSON, a quotation mark does not end an address.
    let mut depth = 0_usize;
    text.char_indices().filter_map(move |(at, char)| {
        let before = std::mem::replace(&mut previous, char);
        if is_in_address {
            match char {
                '{' | '[' => depth += 1,
                '}' | ']' => depth = depth.saturating_sub(1),
                '"' => is_in_address = depth > 0,
                _ => is_in_address = !ends_address(char),
            }
        } else if char == '/' {
            depth = 0;
            is_in_address = (before == ':' && text[at..].starts_with("//")) || ends_with_host(&text[..at]);
        }
        // Chinese and Japanese writers put no space after an address either.
        let counts = AT_SIGNS.contains(&char) && (!is_in_address || is_unspaced(before));
        counts.then(|| AtSign { before, after: &text[at + char.len_utf8()..] })
    })
}

fn ends_address(char: char) -> bool {
    char.is_whitespace() || matches!(char, '<' | '>') || is_cjk_punctuation(char)
}

/// Whether a text ends with a host name such as `social.example`. `@anna.kim` is a mention, not a host.
fn ends_with_host(text: &str) -> bool {
    let before = text.trim_end_matches(is_host_char);
    !before.ends_with(AT_SIGNS) && is_host(&text[before.len()..])
}

/// Whether a text begins with a host name such as `social.example`.
pub(super) fn starts_with_host(text: &str) -> bool {
    let host = &text[..text.find(|char| !is_host_char(char)).unwrap_or(text.len())];
    is_host(host.trim_end_matches('.'))
}

fn is_host_char(char: char) -> bool {
    char.is_ascii_alphanumeric() || matches!(char, '.' | '-')
}

fn is_host(word: &str) -> bool {
    let Some((name, domain)) = word.rsplit_once('.') else { return false };
    name.ends_with(|char: char| char.is_ascii_alphanumeric())
        && domain.len() >= 2
        && domain.bytes().all(|byte| byte.is_ascii_alphabetic())
}
