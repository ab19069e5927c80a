//! Names behind an `@` in a text. They are found once, before the message enters the log: builds differ in what is a letter.
//!
//! Which of them exist is known only when the entry is applied. So all names that fit are listed.

use std::fmt;

use crate::Name;
use crate::limits::{MENTION_NAMES_MAX, MENTIONS_MAX, NAME_BYTES_MAX};

/// The work for one text, in units of up to 100 instructions. It is enough for [`MENTIONS_MAX`] names in any script. A text that needs
/// more mentions only those that were found until then. `benches/instructions` looks for the worst text.
const EFFORT_MAX: usize = 25_000;
/// To look at a character; for one beyond ASCII, tables are searched.
const LOOK: [usize; 2] = [1, 2];
/// To fold a name. Each of its characters adds one, or more if one is beyond ASCII.
const FOLD: usize = 12;
const FOLD_CHAR: usize = 22;

/// For each `@` of a text, the names that fit, the longest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mentions(Vec<Vec<Name>>);

/// No name contains these.
const BETWEEN_NAMES: char = '>';
const BETWEEN_MENTIONS: char = ' ';

impl Mentions {
    /// Those of a text.
    pub fn of(text: &str) -> Self {
        let (mut found, mut effort) = (Vec::<Vec<Name>>::new(), Effort(EFFORT_MAX));
        for at in memchr::memchr_iter(b'@', text.as_bytes()) {
            let (before, behind) = (text[..at].chars().next_back().unwrap_or(' '), &text[at + 1..]);
            if !effort.looks_at('@') || !effort.looks_at(before) {
                break;
            }
            let is_inside = is_letter(before) || behind.starts_with('@');
            let names = if is_inside { Vec::new() } else { names(behind, &mut effort) };
            if !names.is_empty() && !found.contains(&names) {
                found.push(names);
            }
            if found.len() == MENTIONS_MAX {
                break;
            }
        }
        Self(found)
    }

    /// Whether the text mentions nobody.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The names that are looked up for them.
    pub fn names(&self) -> usize {
        self.0.iter().map(Vec::len).sum()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &[Name]> {
        self.0.iter().map(Vec::as_slice)
    }

    /// Reads what `Display` prints.
    pub(crate) fn parse(printed: &str) -> Option<Self> {
        let names = |names: &str| names.split(BETWEEN_NAMES).map(|name| Name::from_log(name).ok()).collect();
        printed.split(BETWEEN_MENTIONS).map(names).collect::<Option<_>>().map(Self)
    }
}

impl fmt::Display for Mentions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, names) in self.0.iter().enumerate() {
            for (place, name) in names.iter().enumerate() {
                let before = if place > 0 { BETWEEN_NAMES } else { BETWEEN_MENTIONS };
                if at + place > 0 {
                    write!(f, "{before}")?;
                }
                write!(f, "{name}")?;
            }
        }
        Ok(())
    }
}

/// What is left of [`EFFORT_MAX`]. Each method returns whether the work may be done.
struct Effort(usize);

impl Effort {
    fn looks_at(&mut self, char: char) -> bool {
        self.spends(LOOK[usize::from(!char.is_ascii())])
    }

    fn folds(&mut self, typed: &str) -> bool {
        self.spends(FOLD + if typed.is_ascii() { typed.len() } else { FOLD_CHAR * typed.chars().count() })
    }

    fn spends(&mut self, units: usize) -> bool {
        self.0 = self.0.saturating_sub(units);
        self.0 > 0
    }
}

/// The names that a text can begin with.
fn names(text: &str, effort: &mut Effort) -> Vec<Name> {
    // A name can be shorter than what was typed: full-width letters are folded.
    let longest = 3 * NAME_BYTES_MAX;
    let (mut names, mut tried) = (Vec::new(), 0);
    for (at, char) in text.char_indices() {
        let (typed, rest) = text.split_at(at + char.len_utf8());
        let is_in_word = typed.len() <= longest && !char.is_whitespace() && char != '|';
        if !is_in_word || tried == MENTION_NAMES_MAX || !effort.looks_at(char) {
            break;
        }
        if is_end(rest) && effort.folds(typed) {
            tried += 1;
            names.extend(Name::to_look_up(typed));
        }
    }
    names.reverse();
    names
}

/// Or a digit, or an accent that stands behind its letter, as macOS writes some. `is_alphanumeric` takes up to 3,000 instructions.
fn is_letter(char: char) -> bool {
    unicode_ident::is_xid_continue(char) && !matches!(char, '_' | '·' | '・' | '･')
}

/// Whether a name can end before this text.
fn is_end(rest: &str) -> bool {
    let mut rest = rest.chars();
    match rest.next() {
        Some('_' | '-') => false,
        Some('.') => !rest.next().is_some_and(is_letter),
        next => !next.is_some_and(is_letter),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn printed(text: &str) -> String {
        Mentions::of(text).to_string()
    }

    #[test]
    fn a_name_ends_where_a_reader_would_end_it() {
        for (text, names) in [
            ("(@anna)", "anna)>anna"),
            ("thanks @Anna.", "anna.>anna"),
            ("@anna's turn", "anna's>anna"),
            ("@anna.k", "anna.k"),
            ("@annabel", "annabel"),
            ("mail@anna.example", ""),
            ("@anna @bob, @anna", "anna bob,>bob"),
            ("@ann_a-b", "ann_a-b"),
            ("@pia\u{301}", "piá"),
            ("caffe\u{300}@anna", ""),
            ("@Ａnna ＠", "anna"),
            ("@ @@ @| @#ops", ""),
            ("@@bob", "bob"),
        ] {
            assert_eq!(printed(text), names, "{text}");
            let read = if names.is_empty() { Some(Mentions::default()) } else { Mentions::parse(names) };
            assert_eq!(read, Some(Mentions::of(text)), "{text}");
        }
    }

    proptest::proptest! {
        #[test]
        fn a_name_is_looked_up_as_it_is_folded(typed in r"[a-cA-CЖжΣςİıßẞǅＡｶﾞカאÅÅ\u{301}\u{323}\u{307}𐐀0.]{1,6}") {
            if let Ok(name) = Name::fold(&typed) {
                proptest::prop_assert_eq!(Name::to_look_up(&typed), Some(name));
            }
        }
    }

    #[test]
    fn a_text_of_signs_does_not_make_a_long_entry() {
        let text = "@a.!,;:)('\"*+".repeat(600);
        assert!(printed(&text).len() < text.len());
        let text: String = (0..2_000).map(|n| format!("@{n} ")).collect();
        assert_eq!(Mentions::of(&text).iter().count(), MENTIONS_MAX);
    }

    #[test]
    fn the_effort_is_enough_for_all_mentions_of_an_ordinary_text() {
        for name in ["anna.k", "Ольга", "שרה", "田中", "Zoë"] {
            let text: String = (0..MENTIONS_MAX).map(|n| format!("@{name}{n}, ")).collect();
            let mails = "ann@chat.example ".repeat(400);
            assert_eq!(Mentions::of(&format!("{mails}{text}")).iter().count(), MENTIONS_MAX, "{name}");
        }
        assert_eq!(printed(&format!("{} @bob", "@".repeat(8_000))), "bob");
        assert_eq!(printed(&format!("{}@bob", "@anna ".repeat(1_000))), "anna bob");
    }

    /// It took the thread that serves all clients two seconds, and the leader was deposed.
    #[test]
    fn a_text_that_takes_too_much_effort_keeps_its_first_mentions() {
        let names = printed(&format!("@anna {} @bob", "@aא!".repeat(1_600)));
        assert!(names.starts_with("anna ") && !names.contains("bob"), "{names}");
    }
}
