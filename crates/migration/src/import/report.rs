//! The report of an import: what is renamed, what is left out, and the totals.

use std::collections::BTreeMap;
use std::fmt;

/// What an import does with an export. `Display` prints it as lines with fields that are separated by tabs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Each name that changes: as the export has it, and as it is here.
    pub renamed: Vec<(String, String)>,
    /// How many things of each kind are not imported.
    pub left_out: BTreeMap<String, u64>,
    /// The number of accounts, including merged ones.
    pub accounts: u64,
    /// The number of rooms, including those made of group chats.
    pub rooms: u64,
    /// The number of messages, after long texts were split.
    pub messages: u64,
    /// The number of messages that have a file.
    pub files: u64,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (old, new) in &self.renamed {
            writeln!(f, "renamed\t{}\t{new}", field(old))?;
        }
        for (what, count) in &self.left_out {
            writeln!(f, "left-out\t{}\t{count}", field(what))?;
        }
        let Self { accounts, rooms, messages, files, .. } = self;
        writeln!(f, "accounts\t{accounts}\nrooms\t{rooms}\nmessages\t{messages}\nfiles\t{files}")
    }
}

/// Escapes a text from the export, so that it can neither begin another field or line, nor control a terminal.
pub(super) fn field(text: &str) -> String {
    let is_unsafe = |char: char| char.is_control() || matches!(char, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    text.chars()
        .map(|char| if is_unsafe(char) { char.escape_unicode().to_string() } else { char.to_string() })
        .collect()
}
