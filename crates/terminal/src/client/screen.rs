//! Produces the terminal's output: permanent text, and below it the prompt with the line that is being typed. If that line is very long,
//! only the rows around the cursor are shown. This module is pure.

use plainsong_command::escape::needs_escaping;
use unicode_width::UnicodeWidthChar;

/// The escape sequence that erases from the beginning of the row to the end of the screen.
const ERASE: &str = "\r\x1b[J";
const CLEAR: &str = "\x1b[H\x1b[2J";

const TAB_COLUMNS: usize = 8;

#[derive(Clone, Copy, Debug)]
pub(super) struct Prompt<'a> {
    pub prompt: &'a str,
    pub text: &'a str,
    /// The cursor's offset in `text`, in bytes.
    pub cursor: usize,
    /// The position of a password in `text`.
    pub password_start: Option<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Screen {
    columns: usize,
    rows: usize,
    /// The layout of the prompt and input line that are currently on the terminal.
    drawn: Option<Layout>,
    /// The output that has not been written to the terminal yet.
    out: String,
}

#[derive(Debug, Default, PartialEq, Eq)]
struct Layout {
    rows: Vec<String>,
    cursor_row: usize,
    cursor_column: usize,
}

impl Screen {
    pub(super) fn new(columns: usize, rows: usize) -> Screen {
        let mut screen = Screen::default();
        screen.resize(columns, rows);
        screen
    }

    pub(super) fn resize(&mut self, columns: usize, rows: usize) {
        // A width of 0 means that the size is unknown.
        self.columns = if columns == 0 { 80 } else { columns.max(TAB_COLUMNS) };
        self.rows = if rows == 0 { 24 } else { rows };
        self.erase();
    }

    /// Prints a line above the prompt.
    pub(super) fn print(&mut self, line: &str) {
        self.erase();
        self.out.push_str(line);
        self.out.push('\n');
    }

    /// Rings the terminal's bell, at most once for each batch of output. Most terminals also mark the window.
    pub(super) fn ring(&mut self) {
        if !self.out.contains('\x07') {
            self.out.push('\x07');
        }
    }

    pub(super) fn clear(&mut self) {
        self.erase();
        self.out.push_str(CLEAR);
    }

    /// Leaves the prompt and input line on the screen, and continues below them.
    pub(super) fn leave(&mut self, draft: Prompt<'_>) {
        self.draw(Prompt { cursor: draft.text.len(), ..draft });
        self.out.push('\n');
        self.drawn = None;
    }

    /// Redraws the prompt and input line, unless they are unchanged.
    pub(super) fn draw(&mut self, draft: Prompt<'_>) {
        let layout = lay_out(draft, self.columns).around_cursor((self.rows / 2).max(1));
        if self.drawn.as_ref() == Some(&layout) {
            return;
        }
        self.erase();
        self.out.push_str(&layout.rows.join("\n"));
        let up = layout.rows.len() - 1 - layout.cursor_row;
        if up > 0 {
            self.out.push_str(&format!("\x1b[{up}A"));
        }
        let is_at_end = up == 0 && draft.cursor == draft.text.len();
        if !is_at_end {
            self.out.push('\r');
            if layout.cursor_column > 0 {
                self.out.push_str(&format!("\x1b[{}C", layout.cursor_column));
            }
        }
        self.drawn = Some(layout);
    }

    pub(super) fn erase(&mut self) {
        if let Some(drawn) = self.drawn.take() {
            if drawn.cursor_row > 0 {
                self.out.push_str(&format!("\x1b[{}A", drawn.cursor_row));
            }
            self.out.push_str(ERASE);
        }
    }

    pub(super) fn take(&mut self) -> String {
        std::mem::take(&mut self.out)
    }
}

/// Splits the prompt and input line into rows that are narrower than the terminal, so that the terminal does not wrap them.
fn lay_out(draft: Prompt<'_>, columns: usize) -> Layout {
    let mut layout = Layout { rows: vec![String::new()], ..Layout::default() };
    let mut column = 0;
    let typed = draft.text.char_indices().map(|(at, char)| (Some(at), char));
    for (at, char) in draft.prompt.chars().map(|char| (None, char)).chain(typed) {
        let is_secret = draft.password_start.is_some_and(|from| at >= Some(from));
        let (shown, width) = match char {
            _ if is_secret => ('*', 1),
            '\n' => (' ', 0),
            '\t' => (' ', TAB_COLUMNS - column % TAB_COLUMNS),
            _ if needs_escaping(char) => (char::REPLACEMENT_CHARACTER, 1),
            _ => (char, char.width().unwrap_or(1)),
        };
        if column + width >= columns {
            layout.rows.push(String::new());
            column = 0;
        }
        if at == Some(draft.cursor) {
            layout.cursor_row = layout.rows.len() - 1;
            layout.cursor_column = column;
        }
        if char == '\n' && !is_secret {
            layout.rows.push(String::new());
            column = 0;
            continue;
        }
        let repeated = if char == '\t' && !is_secret { width } else { 1 };
        let row = layout.rows.last_mut().expect("there is a first row");
        row.extend(std::iter::repeat_n(shown, repeated));
        column += width;
    }
    if draft.cursor == draft.text.len() {
        layout.cursor_row = layout.rows.len() - 1;
        layout.cursor_column = column;
    }
    layout
}

impl Layout {
    /// Keeps only the rows around the cursor, preceded by a row that counts those hidden above.
    fn around_cursor(mut self, rows_max: usize) -> Layout {
        let below = self.rows.len().saturating_sub((self.cursor_row + 1).max(rows_max));
        self.rows.truncate(self.rows.len() - below);
        let above = self.rows.len().saturating_sub(rows_max);
        self.rows.drain(..above);
        self.cursor_row -= above;
        if above > 0 {
            self.rows.insert(0, format!("({above} more rows)"));
            self.cursor_row += 1;
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn draft(text: &str) -> Prompt<'_> {
        Prompt { prompt: "me> ", text, cursor: text.len(), password_start: None }
    }

    #[test]
    fn output_is_printed_above_the_input_line() {
        let mut screen = Screen::new(20, 24);
        screen.draw(draft("half"));
        assert_eq!(screen.take(), "me> half");
        screen.draw(draft("half"));
        assert_eq!(screen.take(), "", "nothing has changed");
        screen.print("news");
        screen.draw(draft("half"));
        assert_eq!(screen.take(), "\r\x1b[Jnews\nme> half");
        screen.leave(draft("half"));
        screen.print("done");
        assert_eq!(screen.take(), "\ndone\n");
    }

    #[test]
    fn a_long_line_wraps_and_the_cursor_is_placed_correctly() {
        let mut screen = Screen::new(10, 24);
        screen.draw(Prompt { cursor: 1, ..draft("123456789") });
        assert_eq!(screen.take(), "me> 12345\n6789\x1b[1A\r\x1b[5C");
        screen.draw(draft("123456789"));
        assert_eq!(screen.take(), "\r\x1b[Jme> 12345\n6789");
        screen.erase();
        assert_eq!(screen.take(), "\x1b[1A\r\x1b[J");
    }

    #[test]
    fn wide_characters_tabs_and_line_ends_are_measured_correctly() {
        let rows = |text| lay_out(draft(text), 12).rows;
        assert_eq!(rows("漢字漢字"), ["me> 漢字漢", "字"]);
        assert_eq!(rows("a\tb\n\nc"), ["me> a   b", "", "c"]);
        assert_eq!(rows("\x1b[2J\u{202e}"), ["me> \u{fffd}[2J\u{fffd}"]);
    }

    #[test]
    fn a_very_long_line_shows_only_the_rows_around_the_cursor() {
        let text = "0\n1\n2\n3\n4\n5\n6";
        let shown = |cursor| lay_out(Prompt { cursor, ..draft(text) }, 80).around_cursor(3);
        assert_eq!(shown(text.len()).rows, ["(4 more rows)", "4", "5", "6"]);
        let first = shown(0);
        assert_eq!((first.rows, first.cursor_row), (["me> 0", "1", "2"].map(str::to_owned).to_vec(), 0));
    }

    #[test]
    fn a_password_is_not_shown() {
        let layout = lay_out(Prompt { password_start: Some(6), ..draft("2|bob|ge\theim") }, 80);
        assert_eq!(layout.rows, ["me> 2|bob|*******"]);
    }
}
