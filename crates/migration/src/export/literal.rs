//! Writes what users have typed so that a Markdown viewer shows it literally. Pure.
//!
//! Whatever is not plain becomes code. Backslash escapes would change the commands that people copy from the file, and GitHub's dialect
//! takes a backslash after a URL for a part of that URL. Blocks are indented rather than fenced, because no content can end an indentation.

use plainsong_server::text::LINE_SEPARATOR;

const LINE_BREAKS: [char; 2] = [LINE_SEPARATOR, '\u{2029}'];
/// The ASCII punctuation that begins no markup in the middle of a line.
const HARMLESS: &str = "!\"#%'()+,-./:;=>?@|";

/// Returns a name or another short value, for the middle of a line. Its line breaks become spaces.
pub(super) fn inline(value: &str) -> String {
    let value = value.replace(LINE_BREAKS, " ");
    if is_plain(&value) && !value.contains(['(', ')']) {
        return value;
    }
    // The shortest delimiter is chosen, because parsers limit its length.
    let runs: Vec<usize> = value.split(|char| char != '`').map(str::len).collect();
    let length = (1..=runs.len() + 1).find(|length| !runs.contains(length)).expect("there are more lengths than runs");
    let delimiter = "`".repeat(length);
    // A viewer removes one space from each end, unless there are only spaces.
    let needs_padding = value.trim_matches(['`', ' ']) != value && value.contains(|char| char != ' ');
    let padding = if needs_padding { " " } else { "" };
    format!("{delimiter}{padding}{value}{padding}{delimiter}")
}

/// Returns a text that follows a label such as `Topic:`, with a final line feed. `indent` is that of the label's paragraph.
pub(super) fn after_label(text: &str, indent: &str) -> String {
    // A viewer joins the lines of a paragraph, so final parentheses would look like one of the details that follow a message.
    if is_plain(text) && !text.ends_with(')') {
        return format!(" {text}\n");
    }
    let lines: String = text.split(LINE_BREAKS).flat_map(|line| [indent, "    ", line, "\n"]).collect();
    format!("\n\n{lines}\n")
}

/// Returns whether a viewer shows this text unchanged in the middle of a line. It may still turn a URL into a link.
fn is_plain(text: &str) -> bool {
    let may_have_entity = text.contains(';');
    let is_harmless = |(at, char): (usize, char)| match char {
        ' ' => at > 0 && text[at + 1..].starts_with(|next| next != ' '),
        '_' => {
            let is_in_word = |char: char| char.is_ascii_alphanumeric();
            text[..at].ends_with(is_in_word) && text[at + 1..].starts_with(is_in_word)
        }
        '&' => !may_have_entity,
        _ if char.is_ascii_punctuation() => HARMLESS.contains(char),
        _ => !char.is_whitespace(),
    };
    text.char_indices().all(is_harmless)
}
