//! Converts bytes from the terminal to keys and pastes. Pure.
//!
//! A paste is one [`Keystroke::Paste`], including its tabs and empty lines. The terminal normally brackets it (`ESC[200~ … ESC[201~`).
//! Without brackets, several lines that arrive together count as a paste, and so does text that contains a tab, unless it is a slash
//! command followed by a tab. The bytes of one key may arrive in two reads.
//!
//! Libraries such as `crossterm` recognise only a bracketed paste. In other terminals, the tabs of a pasted table could then trigger
//! completion, and run a command.

/// The escape sequence that turns on bracketed paste, so that the terminal marks pastes.
pub(super) const ENABLE_BRACKETED_PASTE: &str = "\x1b[?2004h";
pub(super) const DISABLE_BRACKETED_PASTE: &str = "\x1b[?2004l";

/// The ESC byte, which begins the sequences that the arrow keys and similar keys send.
pub(super) const ESCAPE: u8 = 0x1b;
const PASTE_BEGINS: &[u8] = b"\x1b[200~";
const PASTE_ENDS: &[u8] = b"\x1b[201~";

/// The length at which a paste is split into several.
const PASTE_BYTES_MAX: usize = 1 << 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Keystroke {
    Char(char),
    /// Pasted text, whose lines are separated by `\n`.
    Paste(String),
    Enter,
    Tab,
    Backspace,
    Delete,
    DeleteWord,
    DeleteToStart,
    DeleteToEnd,
    Yank,
    Left,
    Right,
    WordLeft,
    WordRight,
    Home,
    End,
    Up,
    Down,
    ClearScreen,
    /// Ctrl-C.
    Interrupt,
    /// Ctrl-D.
    EndOfInput,
    /// Ctrl-Z.
    Suspend,
}

#[derive(Debug, Default)]
pub(super) struct KeyDecoder {
    /// The bytes of an incomplete key or marked paste.
    rest: Vec<u8>,
    is_pasting: bool,
}

impl KeyDecoder {
    pub(super) fn read(&mut self, arrived: &[u8]) -> Vec<Keystroke> {
        if !self.is_pasting && self.rest == [ESCAPE] && !matches!(arrived.first(), Some(b'[' | b'O')) {
            // The Escape key alone has no effect.
            self.rest.clear();
        }
        self.rest.extend_from_slice(arrived);
        let mut keys = Vec::new();
        loop {
            let mark = if self.is_pasting { PASTE_ENDS } else { PASTE_BEGINS };
            let marked = self.rest.windows(mark.len()).position(|bytes| bytes == mark);
            if self.is_pasting && marked.is_none() && self.rest.len() < PASTE_BYTES_MAX {
                return keys;
            }
            let mut bytes: Vec<u8> = self.rest.drain(..marked.unwrap_or(self.rest.len())).collect();
            if self.is_pasting {
                keys.push(Keystroke::Paste(text(&bytes)));
            } else if let Some((pasted, is_ended)) = unmarked_paste(&bytes) {
                keys.push(Keystroke::Paste(pasted));
                if is_ended {
                    keys.push(Keystroke::Enter);
                }
            } else {
                while let Some((key, length)) = next_key(&bytes) {
                    keys.extend(key);
                    bytes.drain(..length);
                }
                if marked.is_none() {
                    self.rest = bytes;
                }
            }
            if marked.is_none() {
                return keys;
            }
            self.rest.drain(..mark.len());
            self.is_pasting = !self.is_pasting;
        }
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).replace("\r\n", "\n").replace('\r', "\n")
}

/// Detects a paste without marks. Returns its text, and whether it ended with a line break.
fn unmarked_paste(bytes: &[u8]) -> Option<(String, bool)> {
    const CONTROL_C_D_Z: [char; 3] = ['\x03', '\x04', '\x1a'];
    let text = text(bytes);
    let body = text.strip_suffix('\n').unwrap_or(&text);
    // On a slow connection, the Tab key arrives with the letters before it.
    let completes = body.starts_with('/') && body.find(['\n', '\t']) == Some(body.len() - 1);
    let is_paste = body.contains(['\n', '\t']) && has_words(body) && !completes && !body.contains(CONTROL_C_D_Z);
    is_paste.then(|| (body.to_owned(), body.len() < text.len()))
}

/// Returns whether the text contains more than line breaks, tabs and keys such as the arrows.
fn has_words(text: &str) -> bool {
    let mut chars = text.chars();
    while let Some(char) = chars.next() {
        if char == '\x1b' {
            let is_sequence = matches!(chars.next(), Some('[' | 'O'));
            while is_sequence && chars.next().is_some_and(|char| !char.is_ascii_alphabetic() && char != '~') {}
        } else if !char.is_control() {
            return true;
        }
    }
    false
}

/// Decodes the first key. Returns the key (`None` if it has no effect) and its length in bytes, or `None` if it is incomplete.
fn next_key(bytes: &[u8]) -> Option<(Option<Keystroke>, usize)> {
    match *bytes.first()? {
        ESCAPE => escaped(bytes),
        byte if byte.is_ascii_control() => Some((control(byte), 1)),
        _ => match bytes[..bytes.len().min(4)].utf8_chunks().next()?.valid().chars().next() {
            Some(char) => Some((Some(Keystroke::Char(char)), char.len_utf8())),
            // An error without a length means an incomplete character.
            None => str::from_utf8(bytes).err()?.error_len().map(|_| (None, 1)),
        },
    }
}

/// The key for a control character.
fn control(byte: u8) -> Option<Keystroke> {
    Some(match byte {
        b'\r' | b'\n' => Keystroke::Enter,
        b'\t' => Keystroke::Tab,
        0x08 | 0x7f => Keystroke::Backspace,
        0x01 => Keystroke::Home,
        0x02 => Keystroke::Left,
        0x03 => Keystroke::Interrupt,
        0x04 => Keystroke::EndOfInput,
        0x05 => Keystroke::End,
        0x06 => Keystroke::Right,
        0x0b => Keystroke::DeleteToEnd,
        0x0c => Keystroke::ClearScreen,
        0x0e => Keystroke::Down,
        0x10 => Keystroke::Up,
        0x15 => Keystroke::DeleteToStart,
        0x17 => Keystroke::DeleteWord,
        0x19 => Keystroke::Yank,
        0x1a => Keystroke::Suspend,
        _ => return None,
    })
}

/// Decodes a key that begins with Escape: the arrows and similar keys, and Alt with a letter.
fn escaped(bytes: &[u8]) -> Option<(Option<Keystroke>, usize)> {
    let (key, length) = match bytes.get(1)? {
        b'[' | b'O' => {
            let length = 3 + bytes[2..].iter().position(|byte| (0x40..=0x7e).contains(byte))?;
            let key = match &bytes[2..length] {
                b"A" => Keystroke::Up,
                b"B" => Keystroke::Down,
                b"C" => Keystroke::Right,
                b"D" => Keystroke::Left,
                b"H" | b"1~" | b"7~" => Keystroke::Home,
                b"F" | b"4~" | b"8~" => Keystroke::End,
                b"3~" => Keystroke::Delete,
                b"1;3C" | b"1;5C" => Keystroke::WordRight,
                b"1;3D" | b"1;5D" => Keystroke::WordLeft,
                _ => return Some((None, length)),
            };
            (key, length)
        }
        b'b' => (Keystroke::WordLeft, 2),
        b'f' => (Keystroke::WordRight, 2),
        0x08 | 0x7f => (Keystroke::DeleteWord, 2),
        _ => return Some((None, 1)),
    };
    Some((Some(key), length))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> Vec<Keystroke> {
        KeyDecoder::default().read(bytes)
    }

    fn paste(text: &str) -> Keystroke {
        Keystroke::Paste(text.to_owned())
    }

    #[test]
    fn a_typed_line_is_decoded_as_its_characters_and_enter() {
        assert_eq!(read("hé\r".as_bytes()), [Keystroke::Char('h'), Keystroke::Char('é'), Keystroke::Enter]);
        assert_eq!(read(b"\t"), [Keystroke::Tab]);
        assert_eq!(read(b"\x1b[A\r\x1b[A\r"), [Keystroke::Up, Keystroke::Enter, Keystroke::Up, Keystroke::Enter]);
    }

    #[test]
    fn a_bracketed_paste_keeps_tabs_and_empty_lines_however_it_is_split() {
        let bytes = b"a\x1b[200~13|x\r\n\r\n\tat f(\xc3\xa9)\r/quit\r\x1b[201~\r";
        let keys = [Keystroke::Char('a'), paste("13|x\n\n\tat f(é)\n/quit\n"), Keystroke::Enter];
        assert_eq!(read(bytes), keys);
        for cut in 8..bytes.len() {
            let mut reader = KeyDecoder::default();
            let mut found = reader.read(&bytes[..cut]);
            found.extend(reader.read(&bytes[cut..]));
            assert_eq!(found, keys, "cut at {cut}");
        }
    }

    #[test]
    fn lines_that_arrive_together_are_a_paste_even_without_brackets() {
        assert_eq!(read(b"1|apples|3.20\r2|pears|1.10\r"), [paste("1|apples|3.20\n2|pears|1.10"), Keystroke::Enter]);
        assert_eq!(read(b"a\n\nb"), [paste("a\n\nb")]);
        assert_eq!(read(b"\x1b[31mred\x1b[0m\r4\r"), [paste("\x1b[31mred\x1b[0m\n4"), Keystroke::Enter]);
    }

    #[test]
    fn a_tab_in_pasted_cells_does_not_trigger_completion() {
        assert_eq!(read(b"pa\t4\r"), [paste("pa\t4"), Keystroke::Enter]);
        assert_eq!(read(b"delete\t"), [paste("delete\t")]);
        assert_eq!(read(b"/t\t"), [Keystroke::Char('/'), Keystroke::Char('t'), Keystroke::Tab]);
    }

    #[test]
    fn a_key_split_across_reads_is_decoded_and_a_lone_escape_is_ignored() {
        let mut reader = KeyDecoder::default();
        assert_eq!(reader.read(b"\x1b["), []);
        assert_eq!(reader.read(b"1;5D\xc3"), [Keystroke::WordLeft]);
        assert_eq!(reader.read(b"\xa9\xff"), [Keystroke::Char('é')]);
        assert_eq!(reader.read(b"\x1b"), []);
        assert_eq!(reader.read(b"b"), [Keystroke::Char('b')]);
    }
}
