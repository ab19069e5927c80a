//! The report of an import: what is renamed, what is left out, and the totals.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use chat::{Millis, Name};

/// What an import does with an export. `Display` prints it as lines with fields that are separated by tabs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Each name that changes: as the export has it, and as it is here.
    pub renamed: Vec<(String, String)>,
    /// The existing accounts into which people of the export are merged.
    pub merged: BTreeSet<Name>,
    /// Each room of an earlier import with each account that stays out of it, although the export lists it as a member.
    pub not_added: Vec<(Name, Name)>,
    /// The chats that get messages which are older than those of an earlier import. A direct chat is named like `anna,bob`.
    pub out_of_order: BTreeMap<String, OutOfOrder>,
    /// The number of replies that become ordinary messages, because neither the export nor an earlier import has their root.
    pub replies_without_root: u64,
    /// How many things of each kind are not imported.
    pub left_out: BTreeMap<String, u64>,
    /// The number of new accounts, including merged ones.
    pub accounts: u64,
    /// The number of new rooms, including those made of group chats.
    pub rooms: u64,
    /// The number of new messages, after long texts were split.
    pub messages: u64,
    /// The number of messages that have a file.
    pub files: u64,
}

/// The new messages of a chat that would stand after newer ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutOfOrder {
    /// Their number.
    pub messages: u64,
    /// The time of the first of them.
    pub oldest: Millis,
    /// The time of the newest message that was imported into the chat before.
    pub imported_until: Millis,
}

impl Report {
    /// The name in `left_out` for the messages that earlier releases skipped, and that would now stand after newer ones.
    pub const SKIPPED_BEFORE: &str = "skipped-before";

    /// Counts a message from this `time`, which follows one from the time `imported_until`.
    pub(super) fn add_out_of_order(&mut self, from: &Name, to: &Name, time: Millis, imported_until: Millis) {
        let chat = if to.is_room() { to.to_string() } else { format!("{},{}", from.min(to), from.max(to)) };
        self.out_of_order.entry(chat).or_insert(OutOfOrder { messages: 0, oldest: time, imported_until }).messages += 1;
    }

    pub(super) fn leave_out(&mut self, what: &str) {
        let total = self.left_out.entry(what.to_owned()).or_default();
        *total = total.saturating_add(1);
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (old, new) in &self.renamed {
            writeln!(f, "renamed\t{}\t{new}", field(old))?;
        }
        for name in &self.merged {
            writeln!(f, "merged\t{name}")?;
        }
        for (room, account) in &self.not_added {
            writeln!(f, "not-added\t{room}\t{account}")?;
        }
        for (chat, OutOfOrder { messages, .. }) in &self.out_of_order {
            writeln!(f, "out-of-order\t{chat}\t{messages}")?;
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
