//! Divides a text that is longer than a line of the protocol.
//!
//! The parts of one text always have the same keys. So a repeat with the same key continues where the first try stopped,
//! and stores nothing twice.

use std::borrow::Cow;

use base64ct::{Base64UrlUnpadded, Encoding as _};
use chat::limits::KEY_BYTES_MAX;
use chat::requests::numbers::SEND;
use chat::{Fenced, Key, Name};
use sha2::{Digest as _, Sha256};

use super::LINE_SEPARATOR;

/// The maximum size in bytes of a text that is sent as several messages. A longer text is cut down to its beginning and
/// its end.
pub const REPORT_BYTES_MAX: usize = 64 << 10;

/// The bytes that are reserved for the line that replaces the omitted middle of a text.
const GAP_BYTES: usize = 80;

/// Returns `text` if it fits into `REPORT_BYTES_MAX`. Otherwise returns its beginning and its end, with a line between them that says how
/// much is missing.
pub fn shortened(text: &str) -> Cow<'_, str> {
    if text.len() <= REPORT_BYTES_MAX {
        return text.into();
    }
    let half = (REPORT_BYTES_MAX - GAP_BYTES) / 2;
    let begin = &text[..text.floor_char_boundary(half)];
    let begin = begin.rfind(LINE_SEPARATOR).filter(|at| *at > half / 2).map_or(begin, |at| &begin[..at]);
    let end = &text[text.ceil_char_boundary(text.len() - half)..];
    let line_begin = |at| at + LINE_SEPARATOR.len_utf8();
    let end = end.find(LINE_SEPARATOR).filter(|at| *at < half / 2).map_or(end, |at| &end[line_begin(at)..]);
    let missing = &text[begin.len()..text.len() - end.len()];
    let bytes = missing.len();
    let lines = missing.trim_matches(LINE_SEPARATOR).split(LINE_SEPARATOR).count();
    format!("{begin}{LINE_SEPARATOR}[… {lines} lines with {bytes} bytes are missing here …]{LINE_SEPARATOR}{end}")
        .into()
}

/// Returns the request lines that send `text` to `to`, split into several messages if needed. Each line fits into
/// `line_bytes`, and has no line feed. Their idempotency keys are derived from `key`.
pub fn parts(text: &str, to: &Name, key: &Key, line_bytes: usize) -> Vec<String> {
    parts_after(&format!("{SEND}|{to}"), text, key, line_bytes)
}

/// Like [`parts`], for a request that has the fields `head` between its key and its text.
pub fn parts_after(head: &str, text: &str, key: &Key, line_bytes: usize) -> Vec<String> {
    let line = |key: &Key, text: &str| format!("@{key}|{head}|{text}");
    let whole = line(key, text);
    if whole.len() < line_bytes {
        return vec![whole];
    }
    let text_bytes = line_bytes.saturating_sub(line(key, "").len() + "+999\n".len());
    let messages = split_message(text, text_bytes).into_iter().enumerate();
    messages.map(|(at, message)| line(&key_of_part(key, at), &message)).collect()
}

/// Code that is cut is opened again with at most this many backticks, so that a fence cannot fill the messages.
const REOPENED_FENCE_MAX: usize = 16;

/// Splits a text into messages of at most this many bytes, as [`pieces`] does.
///
/// A block of code that is cut is opened again in the next message. Otherwise an `@all` in the rest of the code would notify the whole
/// room, and the closing fence would turn the text after it into code.
pub fn split_message(text: &str, bytes_max: usize) -> Vec<String> {
    let backticks = text.split(|char| char != '`').map(str::len).max().unwrap_or(0).min(REOPENED_FENCE_MAX);
    let may_cut_code = text.len() > bytes_max && Fenced::find(text).is_some();
    let piece_bytes = bytes_max.saturating_sub(if may_cut_code { backticks + LINE_SEPARATOR.len_utf8() } else { 0 });
    let mut messages: Vec<String> = Vec::new();
    for piece in pieces(text, piece_bytes) {
        messages.push(match messages.last().and_then(|last| Fenced::open_fence(last)) {
            Some(fence) => format!("{}{LINE_SEPARATOR}{piece}", &fence[..fence.len().min(backticks)]),
            None => piece.to_owned(),
        });
    }
    messages
}

/// Derives the idempotency key of part number `at`, counted from 0. The first part has the key of the whole text.
fn key_of_part(key: &Key, at: usize) -> Key {
    if at == 0 {
        return key.clone();
    }
    let derived = format!("{key}+{}", at + 1);
    if derived.len() <= KEY_BYTES_MAX {
        Key::new(&derived).expect("no character is new but a plus")
    } else {
        key_of(&[&derived])
    }
}

/// Derives an idempotency key from the hash of these byte strings.
pub fn key_of(parts: &[&dyn AsRef<[u8]>]) -> Key {
    let mut hash = Sha256::new();
    for part in parts.iter().map(|part| part.as_ref()) {
        hash.update(part.len().to_be_bytes());
        hash.update(part);
    }
    Key::new(&Base64UrlUnpadded::encode_string(&hash.finalize())).expect("letters, digits, - and _")
}

/// Splits a text into parts of at most this many bytes (at least one character): at line ends if possible, which are
/// then dropped, else between words, else between characters.
pub fn pieces(mut text: &str, bytes_max: usize) -> Vec<&str> {
    let mut pieces = Vec::new();
    while text.len() > bytes_max {
        let end = text.floor_char_boundary(bytes_max).max(text.chars().next().map_or(0, char::len_utf8));
        // The line end may come just after the part.
        let with_next = &text[..text.ceil_char_boundary(end + LINE_SEPARATOR.len_utf8())];
        let mut line_ends = with_next.rmatch_indices(LINE_SEPARATOR).map(|(at, _)| at);
        let line_end = line_ends.find(|&at| at > 0 && at <= end);
        let word_end = text[..end].rfind(' ').filter(|&at| at > 0);
        let (cut, next) = match (line_end, word_end) {
            (Some(at), _) => (at, at + LINE_SEPARATOR.len_utf8()),
            (None, Some(at)) => (at, at + 1),
            (None, None) => (end, end),
        };
        pieces.push(&text[..cut]);
        text = &text[next..];
    }
    pieces.push(text);
    // A replica refuses an empty text.
    pieces.retain(|piece| !piece.is_empty());
    pieces
}

#[cfg(test)]
mod tests {
    use super::super::one_line;
    use super::*;

    #[test]
    fn a_long_text_is_cut_at_line_ends_where_it_can_be() {
        for (text, bytes_max, cut) in [
            ("short", 5, &["short"][..]),
            ("one\ntwo\nthree", 8, &["one", "two", "three"]),
            ("one\ntwo\nthree", 9, &["one\u{2028}two", "three"]),
            ("one two three", 8, &["one two", "three"]),
            ("漢字漢字", 7, &["漢字", "漢字"]),
            ("漢字", 1, &["漢", "字"]),
            ("", 5, &[]),
        ] {
            assert_eq!(pieces(&one_line(text), bytes_max), cut, "{text:?}");
        }
    }

    #[test]
    fn code_that_is_cut_mentions_no_one_in_any_message() {
        let text = one_line(&format!("```\n{}``` @anna", "ACL SETUSER app on +@all\n".repeat(9)));
        let messages = split_message(&text, 100);
        let mentions: Vec<_> = messages.iter().map(|message| chat::Mentions::of(message).to_string()).collect();
        assert_eq!(mentions, ["", "", "anna"]);
        assert!(messages.iter().all(|message| message.len() <= 100), "{messages:?}");
        assert_eq!(split_message(&text, text.len()), [text]);
        let nested = one_line(&format!("````\n{}````", "```\n+@all\n```\n".repeat(20)));
        for message in split_message(&nested, 100) {
            assert!(message.len() <= 100 && chat::Mentions::of(&message).is_empty(), "{message}");
        }
    }

    fn key(typed: &str) -> Key {
        Key::new(typed).expect("a key")
    }

    #[test]
    fn each_part_fills_a_line_and_has_its_own_key() {
        let to = Name::fold_room("#ops").expect("a name");
        let report = one_line(&"/dev/sda1 100G 94G 94% /srv\n".repeat(320));
        let lines = parts(&report, &to, &key("k"), 8192);
        assert_eq!(lines.len(), 2);
        assert!(lines[0].starts_with("@k|5|#ops|/dev") && lines[1].starts_with("@k+2|5|#ops|/dev"), "{lines:?}");
        // One more line of the report would not fit.
        assert!((8192 - 31..8192).contains(&lines[0].len()), "{}", lines[0].len());
        assert!(lines.iter().all(|line| line.ends_with("/srv")));
        // The longest text that fits is sent as it is.
        let fits = "x".repeat(8191 - "@k|5|#ops|".len());
        assert_eq!(parts(&fits, &to, &key("k"), 8192).len(), 1);
        assert_eq!(parts(&format!("{fits}x"), &to, &key("k"), 8192).len(), 2);
        let longest = key(&"k".repeat(KEY_BYTES_MAX));
        let keys: Vec<_> = (0..3).map(|at| key_of_part(&longest, at)).collect();
        assert!(keys[0] == longest && keys[1] != keys[2] && keys[1] == key_of_part(&longest, 1));
    }

    #[test]
    fn a_huge_text_keeps_its_beginning_and_its_end() {
        let lines: Vec<String> = (0..20_000).map(|at| format!("line {at}")).collect();
        let text = one_line(&lines.join("\n"));
        let short = shortened(&text);
        assert!((REPORT_BYTES_MAX - 200..=REPORT_BYTES_MAX).contains(&short.len()), "{}", short.len());
        let shown: Vec<&str> = short.split(LINE_SEPARATOR).collect();
        assert_eq!((shown[0], shown[shown.len() - 1]), ("line 0", "line 19999"));
        let gap = shown.iter().position(|line| line.starts_with('[')).expect("it is named");
        let missing = 20_000 - (shown.len() - 1);
        assert!(shown[gap].starts_with(&format!("[… {missing} lines with ")), "{}", shown[gap]);
        assert!(shown.iter().all(|line| lines.iter().any(|known| known == line) || line.starts_with('[')));
        assert!(shortened(&"漢".repeat(100_000)).len() <= REPORT_BYTES_MAX);
        assert_eq!(shortened("short"), "short");
    }
}
