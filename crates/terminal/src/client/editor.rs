//! The line editor: the line that is being typed, and the previous ones. Pure. Pasted text is never a command, so each line records whether
//! its beginning was pasted.

use super::keys::Keystroke;

/// The maximum number of lines in the input history.
pub(super) const PAST_LINES_MAX: usize = 1000;

/// A line of input. After a paste, it can contain line feeds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct TypedLine {
    pub text: String,
    /// Whether the line's first character was pasted rather than typed.
    pub is_pasted: bool,
}

#[derive(Debug, Default)]
pub(super) struct Editor {
    line: TypedLine,
    /// The cursor's offset in the line, in bytes.
    cursor: usize,
    /// The text that was deleted last.
    cut: String,
    past: Vec<TypedLine>,
    /// The position in `past` of the shown line; its length for a new line.
    place: usize,
    /// The new line, while a previous one is shown.
    draft: TypedLine,
}

impl Editor {
    pub(super) fn text(&self) -> &str {
        &self.line.text
    }

    pub(super) fn cursor(&self) -> usize {
        self.cursor
    }

    pub(super) fn take(&mut self) -> TypedLine {
        self.place = self.past.len();
        self.cursor = 0;
        std::mem::take(&mut self.line)
    }

    pub(super) fn put(&mut self, line: TypedLine) {
        self.cursor = line.text.len();
        self.line = line;
    }

    pub(super) fn remember(&mut self, line: TypedLine) {
        if !line.text.is_empty() && self.past.last() != Some(&line) {
            self.past.push(line);
            let surplus = self.past.len().saturating_sub(PAST_LINES_MAX);
            self.past.drain(..surplus);
        }
        self.place = self.past.len();
    }

    /// Removes the lines that contain `text` from the input history.
    pub(super) fn forget(&mut self, text: &str) {
        self.past.retain(|line| !line.text.contains(text));
        self.place = self.past.len();
    }

    /// Replaces the text between `start` and the cursor.
    pub(super) fn complete(&mut self, start: usize, text: &str) {
        self.line.text.replace_range(start..self.cursor, text);
        self.cursor = start + text.len();
    }

    pub(super) fn press(&mut self, key: Keystroke) {
        match key {
            Keystroke::Char(char) => self.insert(char.encode_utf8(&mut [0; 4]), false),
            Keystroke::Paste(text) => self.insert(&text, true),
            Keystroke::Backspace => self.delete(self.left(), self.cursor),
            Keystroke::Delete => self.delete(self.cursor, self.right()),
            Keystroke::DeleteWord => self.cut(self.word_left(), self.cursor),
            Keystroke::DeleteToStart => self.cut(0, self.cursor),
            Keystroke::DeleteToEnd => self.cut(self.cursor, self.line.text.len()),
            Keystroke::Yank => self.insert(&self.cut.clone(), true),
            Keystroke::Left => self.cursor = self.left(),
            Keystroke::Right => self.cursor = self.right(),
            Keystroke::WordLeft => self.cursor = self.word_left(),
            Keystroke::WordRight => self.cursor = self.word_right(),
            Keystroke::Home => self.cursor = 0,
            Keystroke::End => self.cursor = self.line.text.len(),
            Keystroke::Up if self.place > 0 => self.show_past(self.place - 1),
            Keystroke::Down if self.place < self.past.len() => self.show_past(self.place + 1),
            Keystroke::Up
            | Keystroke::Down
            | Keystroke::Enter
            | Keystroke::Tab
            | Keystroke::ClearScreen
            | Keystroke::Interrupt
            | Keystroke::EndOfInput
            | Keystroke::Suspend => {}
        }
    }

    fn insert(&mut self, text: &str, is_pasted: bool) {
        if self.cursor == 0 && !text.is_empty() {
            self.line.is_pasted = is_pasted;
        }
        self.line.text.insert_str(self.cursor, text);
        self.cursor += text.len();
    }

    fn delete(&mut self, start: usize, end: usize) {
        self.line.text.drain(start..end);
        self.cursor = start;
        // If the pasted beginning was deleted, the rest may have been pasted too.
        self.line.is_pasted &= !self.line.text.is_empty();
    }

    fn cut(&mut self, start: usize, end: usize) {
        if start < end {
            self.cut = self.line.text[start..end].to_owned();
            self.delete(start, end);
        }
    }

    /// Clears the text that was last cut from the input line, because it may be a password.
    pub(super) fn forget_cut(&mut self) {
        self.cut.clear();
    }

    fn show_past(&mut self, place: usize) {
        if self.place == self.past.len() {
            self.draft = std::mem::take(&mut self.line);
        }
        self.place = place;
        let line = self.past.get(place).cloned().unwrap_or_else(|| std::mem::take(&mut self.draft));
        self.put(line);
    }

    fn left(&self) -> usize {
        let before = self.line.text[..self.cursor].char_indices();
        before.rev().find(|(_, char)| !joins(*char)).map_or(0, |(at, _)| at)
    }

    fn right(&self) -> usize {
        let mut after = self.line.text[self.cursor..].char_indices().skip(1);
        after.find(|(_, char)| !joins(*char)).map_or(self.line.text.len(), |(at, _)| self.cursor + at)
    }

    fn word_left(&self) -> usize {
        let before = self.line.text[..self.cursor].trim_end();
        before
            .rfind(char::is_whitespace)
            .map_or(0, |space| self.line.text[space..].find(not_space).unwrap_or(0) + space)
    }

    fn word_right(&self) -> usize {
        let after = &self.line.text[self.cursor..];
        let word = after.find(not_space).unwrap_or(after.len());
        self.cursor + after[word..].find(char::is_whitespace).map_or(after.len(), |space| word + space)
    }
}

fn not_space(char: char) -> bool {
    !char.is_whitespace()
}

/// Returns whether a character combines with the previous one, as an accent does.
fn joins(char: char) -> bool {
    unicode_width::UnicodeWidthChar::width(char) == Some(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::keys::KeyDecoder;

    fn typed(editor: &mut Editor, bytes: &str) -> (String, usize) {
        for key in KeyDecoder::default().read(bytes.as_bytes()) {
            editor.press(key);
        }
        (editor.text().to_owned(), editor.cursor())
    }

    #[test]
    fn keys_move_and_delete_by_characters_and_words() {
        for (bytes, text, cursor) in [
            ("one two\x1b[D\x7fx", "one txo", 6),
            ("one  two\x17", "one  ", 5),
            ("one two\x1bb\x1bb\x1bf!", "one! two", 4),
            ("e\u{301}a\x02\x02\x1b[3~", "a", 0),
            ("one two\x1bb\x0b\x01\x19 ", "two one ", 4),
            ("ab\x02\x15c\x05d", "cbd", 3),
        ] {
            assert_eq!(typed(&mut Editor::default(), bytes), (text.to_owned(), cursor), "{bytes:?}");
        }
    }

    #[test]
    fn the_draft_returns_after_browsing_the_history() {
        let mut editor = Editor::default();
        for text in ["one", "two", "two"] {
            editor.remember(TypedLine { text: text.to_owned(), is_pasted: false });
        }
        assert_eq!(typed(&mut editor, "dra\x1b[A").0, "two");
        assert_eq!(typed(&mut editor, "\x1b[A\x1b[A").0, "one");
        assert_eq!(typed(&mut editor, "\x1b[B\x1b[B\x1b[B").0, "dra");
    }

    #[test]
    fn a_line_records_whether_its_start_was_pasted() {
        let paste = "\x1b[200~/etc\x1b[201~";
        for (bytes, is_pasted) in [
            (paste.to_owned(), true),
            (format!("/to {paste}"), false),
            (format!("{paste}\x01/"), false),
            (format!("{paste}\x15/to"), false),
            (format!("/to\x15{paste}"), true),
        ] {
            let mut editor = Editor::default();
            typed(&mut editor, &bytes);
            assert_eq!(editor.take().is_pasted, is_pasted, "{bytes:?}");
        }
    }
}
