//! Strips the markup from a message, for places that show only plain text, such as a phone's notification. Pure.
//!
//! The marks are those that the web client draws (`crates/web/assets/store/text/inline.js`). Struck text keeps its marks, because
//! without them it would say the opposite. Lists and quotes read well as they are.

use chat::{Fenced, is_cjk_punctuation, is_unspaced};

use super::{LINE_SEPARATOR, emoji};

/// Bold and italic. `**` comes before `*`, which would also match it.
const EMPHASIS: [&str; 3] = ["**", "*", "_"];

/// Converts a message to plain text: strips its markup, and gives it line feeds and emoji as its reader would see them. The name `sender`
/// replaces a leading `/me`.
pub fn without_markup(sender: &str, text: &str) -> String {
    let text = text.replace(LINE_SEPARATOR, "\n");
    let mut out = String::with_capacity(text.len());
    let mut rest = text.strip_prefix("/notice ").unwrap_or(&text);
    if let Some(action) = text.strip_prefix("/me ") {
        out = format!("{sender} ");
        rest = action;
    }
    while let Some(Fenced { before, code, after, .. }) = Fenced::find(rest).filter(|fenced| !fenced.code.is_empty()) {
        write_prose(before, &mut out);
        let after = after.unwrap_or_default();
        let code = code.strip_prefix('\n').unwrap_or(code);
        out += if after.is_empty() || after.starts_with('\n') { code.strip_suffix('\n').unwrap_or(code) } else { code };
        rest = after;
    }
    write_prose(rest, &mut out);
    out
}

/// Appends text that is outside of fences.
fn write_prose(text: &str, out: &mut String) {
    let mut written = 0;
    let mut at = 0;
    let mut previous = ' ';
    while let Some(next) = text[at..].chars().next() {
        let rest = &text[at..];
        // Between two letters an underscore may be a part of a file name, and Korean has spaces before its words.
        let follows_word = next == '*' && is_unspaced(previous) && !('가'..='힣').contains(&previous);
        let may_open =
            previous.is_whitespace() || ",([{\"'".contains(previous) || is_cjk_punctuation(previous) || follows_word;
        let verbatim = code_span(rest).or_else(|| link(rest));
        let Some((inside, length)) = verbatim.or_else(|| may_open.then(|| emphasis(rest)).flatten()) else {
            previous = next;
            at += next.len_utf8();
            continue;
        };
        *out += &emoji::shown(&text[written..at]);
        if verbatim.is_some() {
            *out += inside;
        } else {
            write_prose(inside, out);
        }
        previous = next;
        at += length;
        written = at;
    }
    *out += &emoji::shown(&text[written..]);
}

/// If the text begins with code between backquotes, returns that code, and its length with the backquotes.
fn code_span(text: &str) -> Option<(&str, usize)> {
    let rest = text.strip_prefix('`')?;
    let (code, after) = rest.split_at(rest.find(['`', '\n'])?);
    (!code.is_empty() && after.starts_with('`')).then_some((code, code.len() + 2))
}

/// If the text begins with a URL, returns the URL and its length.
fn link(text: &str) -> Option<(&str, usize)> {
    if !text.starts_with("https://") && !text.starts_with("http://") {
        return None;
    }
    let url = text.split(char::is_whitespace).next()?;
    Some((url, url.len()))
}

/// If the text begins with bold or italic words, returns those words, and their length with the marks.
fn emphasis(text: &str) -> Option<(&str, usize)> {
    let mark = EMPHASIS.into_iter().find(|mark| text.starts_with(mark))?;
    let rest = &text[mark.len()..];
    // `*.log` and `2 * 3` begin no bold text.
    let first = rest.chars().find(|letter| !"*_~".contains(*letter))?;
    if first.is_whitespace() || first.is_ascii_punctuation() && !"\"'(@#`:".contains(first) {
        return None;
    }
    let mut end = 0;
    loop {
        end += rest[end..].find(|letter| letter == '`' || letter == '\n' || mark.starts_with(letter))?;
        match code_span(&rest[end..]) {
            Some((_, length)) => end += length,
            None => break,
        }
    }
    let inside = &rest[..end];
    let after = rest[end..].strip_prefix(mark)?;
    let ends_in_word = inside.chars().next_back().is_some_and(|last| !last.is_whitespace());
    let is_apart = after.chars().next().is_none_or(|next| {
        next.is_whitespace() || ".,:;!?)]}\"'".contains(next) || is_cjk_punctuation(next) || is_unspaced(next)
    });
    (ends_in_word && is_apart).then_some((inside, end + 2 * mark.len()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn marks_are_removed_and_emoji_names_are_replaced() {
        for (text, expected) in [
            (":rotating_light: *db1* is down", "🚨 db1 is down"),
            ("/notice backup failed", "backup failed"),
            ("/me restarts *db1*", "alice restarts db1"),
            ("**very** (_really_) *_both_*, *:fire: `a*b`*", "very (really) both, 🔥 a*b"),
            ("run `rm *.log :fire: _x_` now", "run rm *.log :fire: _x_ now"),
            ("log:\u{2028}```\u{2028}*a* :x:\u{2028}```\u{2028}*end*", "log:\n*a* :x:\nend"),
            ("```one``` and ```\u{2028}never closed", "one and never closed"),
            ("*see https://a.example/x*", "see https://a.example/x"),
            ("````\u{2028}```\u{2028}*a*\u{2028}```\u{2028}````", "```\n*a*\n```"),
            ("这是*重要*的通知，*注意*：*중요*합니다", "这是重要的通知，注意：중요합니다"),
        ] {
            assert_eq!(without_markup("alice", text), expected);
        }
    }

    #[test]
    fn text_that_only_resembles_markup_stays_as_it_is() {
        for text in [
            "2 * 3 * 4",
            "rm *.log *.tmp",
            "snake_case_name and __init__",
            "~~db1 is down~~",
            "https://a.example/:fire:/(_x_)",
            "a ` b",
            "*open",
            "会議_議事録_最終版.docx",
            "/method /me x",
            "```",
        ] {
            assert_eq!(without_markup("alice", text), text);
        }
    }

    proptest! {
        #[test]
        fn only_marks_and_line_breaks_are_ever_removed(text in "[*_`~ aé(\u{2028}]{0,24}") {
            let words = |text: &str| text.replace(['*', '_', '`', '\n', LINE_SEPARATOR], "");
            prop_assert_eq!(words(&without_markup("alice", &text)), words(&text));
        }
    }
}
