//! Recognizes a text that says nothing new, although its markup differs. Pure.

use crate::text::emoji_names;

/// Symbols that only lay a text out.
const BULLETS: [char; 3] = ['•', '◦', '▪'];
/// The longest mark of an item in a list, such as `viii` or `12`.
const ITEM_MARK_CHARS_MAX: usize = 4;

/// Returns whether `whole` has all words, mentions and emoji of `text`, in the same order.
pub fn is_repeated_in(text: &str, whole: &str) -> bool {
    let [text, whole] = [text, whole].map(with_all_emoji);
    let mut wanted = text.lines().map(without_nested_mark).flat_map(words).peekable();
    if wanted.peek().is_none() {
        return whole.contains(&text);
    }
    let mut said = words(&whole);
    wanted.all(|word| said.any(|other| other == word))
}

/// Replaces every emoji name with its emoji, and drops those of skin tones.
fn with_all_emoji(text: &str) -> String {
    let mut replaced = String::new();
    let mut copied = 0;
    for (range, name) in emoji_names::candidates(text) {
        let emoji = if emoji_names::is_skin_tone(name) { Some(String::new()) } else { emoji_names::find(name) };
        if let Some(emoji) = emoji.filter(|_| range.start >= copied) {
            replaced.extend([&text[copied..range.start], &emoji]);
            copied = range.end;
        }
    }
    replaced + &text[copied..]
}

/// Slack counts the items of a nested list with letters or Roman numerals, for which the blocks have numbers.
fn without_nested_mark(line: &str) -> &str {
    match line.trim_start().split_once(". ") {
        Some((mark, item)) if line.starts_with(' ') && mark.len() <= ITEM_MARK_CHARS_MAX => item,
        _ => line,
    }
}

/// Splits a text into its words and its emoji. A mention keeps its `@`.
fn words(mut text: &str) -> impl Iterator<Item = &str> {
    let is_in_word = |char: char| char.is_alphanumeric() || char == '@';
    let is_emoji = |char: char| {
        !char.is_ascii() && !BULLETS.contains(&char) && emojis::get(char.encode_utf8(&mut [0; 4])).is_some()
    };
    std::iter::from_fn(move || {
        text = &text[text.find(|char| is_in_word(char) || is_emoji(char))?..];
        let length = text.find(|char| !is_in_word(char)).unwrap_or(text.len());
        let (word, rest) = text.split_at(text.ceil_char_boundary(length.max(1)));
        text = rest;
        Some(word)
    })
}
