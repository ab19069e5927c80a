//! Makes text safe for a terminal.

use std::borrow::Cow;

/// Returns whether the character could control a terminal, or hide or reorder text. These are the control characters (Unicode Cc) except
/// tab, the line and paragraph separators, and bidirectional and other format overrides. Joiners are allowed: scripts and emoji need them.
pub fn needs_escaping(char: char) -> bool {
    (char.is_control() && char != '\t')
        || matches!(char,
            '\u{61c}' | '\u{180e}' | '\u{200b}' | '\u{200e}'..='\u{200f}' | '\u{2028}'..='\u{202e}'
            | '\u{2060}'..='\u{206f}' | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e0fff}')
}

/// Replaces unsafe characters with `\u{…}`. All untrusted text passes through this function before it is written to a terminal.
pub fn escape_for_terminal(text: &str) -> Cow<'_, str> {
    if !text.contains(needs_escaping) {
        return Cow::Borrowed(text);
    }
    let mut safe = String::with_capacity(text.len() + 16);
    for char in text.chars() {
        if needs_escaping(char) {
            safe.extend(char.escape_unicode());
        } else {
            safe.push(char);
        }
    }
    Cow::Owned(safe)
}
