//! The `find` request, which searches the chats of an account, and public rooms, for messages with certain words.

use std::fmt;
use std::sync::Arc;

use super::arguments::{BadArguments, point, required};
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::rights::Deed;
use crate::core::visible::Reach;
use crate::grammar::Refusal;
use crate::storage::HistoryPosition;
use crate::types::terms::{matches_as_prefix, terms};
use crate::types::{AccountId, Facts, Message, MessageId, Name, Room};

pub(super) const FIND: Op = Op {
    name: "find",
    deeds: &[Deed::LookInto],
    kind: |_| OpKind::Read,
    help: "find|words: the newest 50 of your messages with all words; \"a phrase\", beg*, from:name, in:name, in:#room, has:file, has:link, before: and after: (an id, a date or a time) narrow the search; in:all adds all public rooms",
    examples: &["find|text", "find|from:ann", "find|in:all"],
    reply: ReplyShape::Pages(&["past"]),
    read: |args| SearchQuery::parse(required(args, "words")?).map(Request::Find),
};

/// The maximum number of messages in one answer to `find`.
pub const SEARCH_RESULTS_MAX: usize = 50;
/// The maximum number of words in a search. Each word costs time, especially a frequent one.
const WORDS_MAX: usize = 32;
/// The quotation marks that enclose a phrase, as keyboards and phones of many languages type them.
const QUOTES: [char; 8] = ['"', '“', '”', '„', '«', '»', '「', '」'];

/// A parsed search query: the conditions that a message must meet to be found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SearchQuery {
    /// The phrases that must all occur. A single word is a phrase too.
    pub phrases: Vec<Phrase>,
    /// The required sender, from `from:`.
    pub from: Option<Name>,
    /// The required chat, from `in:`.
    pub chat: Option<Name>,
    /// Whether public rooms are searched that the account has not joined. That is `in:all`, without another `in:`.
    pub in_all_rooms: bool,
    /// Whether only messages with a file match.
    pub has_file: bool,
    /// Whether only messages with a web address match.
    pub has_link: bool,
    /// Only messages with a smaller id or an earlier time match.
    pub before: Option<HistoryPosition>,
    /// Only messages with a greater id or a later time match.
    pub after: Option<HistoryPosition>,
}

/// A sequence of search words that must occur next to each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Phrase {
    /// The words, normalized by [`terms`]. There is at least one.
    pub words: Vec<String>,
    /// Whether the last word is a prefix, as in `beg*`.
    pub is_open: bool,
}

impl SearchQuery {
    fn parse(typed: &str) -> Result<Self, BadArguments> {
        let mut wanted = Self::default();
        let mut has_ignored_text = false;
        let mut rest = typed.trim_start();
        while !rest.is_empty() {
            let (word, after) = match rest.strip_prefix(QUOTES) {
                Some(quoted) => quoted.split_once(QUOTES).unwrap_or((quoted, "")),
                None => rest.split_once(char::is_whitespace).unwrap_or((rest, "")),
            };
            let is_quoted = rest.starts_with(QUOTES);
            // `"disk fu"*`
            let is_open = if is_quoted { after.starts_with('*') } else { word.ends_with('*') };
            rest = after.strip_prefix('*').filter(|_| is_quoted).unwrap_or(after).trim_start();
            let filter = word.split_once(':').filter(|_| !is_quoted);
            // A phone may begin with a capital letter.
            let filter = filter.map(|(what, value)| (what.to_ascii_lowercase(), value));
            match filter.as_ref().map(|(what, value)| (what.as_str(), *value)) {
                Some(("from", name)) => wanted.from = Some(Name::fold(name)?),
                Some(("in", name)) if name.eq_ignore_ascii_case("all") => wanted.in_all_rooms = true,
                Some(("has", what)) if what.eq_ignore_ascii_case("file") => wanted.has_file = true,
                Some(("has", what)) if what.eq_ignore_ascii_case("link") => wanted.has_link = true,
                Some(("in", name)) => wanted.chat = Some(Name::fold_chat(name)?),
                Some(("before", before)) => wanted.before = Some(point(before)?),
                Some(("after", after)) => wanted.after = Some(point(after)?),
                _ => {
                    let words = terms(word);
                    has_ignored_text |= words.is_empty();
                    if !words.is_empty() {
                        wanted.phrases.push(Phrase { words, is_open });
                    }
                }
            }
        }
        if wanted.phrases.iter().map(|phrase| phrase.words.len()).sum::<usize>() > WORDS_MAX {
            return Err(Refusal::bad_request("too many words; search for at most 32").into());
        }
        wanted.in_all_rooms &= wanted.chat.is_none();
        let is_narrowed = wanted.from.is_some() || wanted.chat.is_some() || wanted.has_file || wanted.has_link;
        // Clients add `in:all` to whatever a person types, and a search for `???` must not list everything.
        let lists_all = wanted.in_all_rooms && !has_ignored_text;
        if wanted.phrases.is_empty() && !is_narrowed && !lists_all {
            return Err(Refusal::bad_request("nothing to search for; give a word, from:name or in:#room").into());
        }
        Ok(wanted)
    }

    /// Returns the rooms in which the query may find messages.
    pub(crate) fn reach(&self) -> Reach {
        if self.in_all_rooms || self.chat.is_some() { Reach::Public } else { Reach::Joined }
    }

    /// Returns whether `message` matches the query for the reader `me`. `facts` is called only if a file is required, or the text lacks a
    /// phrase, which may then occur in the name of the message's file.
    pub(crate) fn is_matched_by<E>(
        &self,
        message: &Message,
        me: &Name,
        facts: impl FnOnce() -> Result<Arc<Facts>, E>,
    ) -> Result<bool, E> {
        let other = if message.to.is_room() || message.from == *me { &message.to } else { &message.from };
        let is_right = self.from.as_ref().is_none_or(|from| *from == message.from)
            && self.chat.as_ref().is_none_or(|chat| chat == other)
            && self.before.is_none_or(|before| compared(message, before).is_lt())
            && self.after.is_none_or(|after| compared(message, after).is_gt())
            && (!self.has_link || contains_link(message.text.as_str()));
        if !is_right {
            return Ok(false);
        }
        let words = if self.phrases.is_empty() { Vec::new() } else { terms(message.text.as_str()) };
        let mut others = self.phrases.iter().filter(|phrase| !phrase.is_in(&words)).peekable();
        if others.peek().is_none() && !self.has_file {
            return Ok(true);
        }
        let named = facts()?.file().map(|file| terms(file.name.as_str()));
        Ok(named.is_some_and(|named| others.all(|phrase| phrase.is_in(&named))))
    }
}

/// Returns whether a text has a web address, which begins with `http://`, `https://` or `www.`. The search index stores the answer, so a
/// change here needs a new version in `storage/state/search_index/file.rs`.
pub fn contains_link(text: &str) -> bool {
    let begins_address = |at: usize, start: &str| {
        let Some(from) = (at + 1).checked_sub(start.len()) else { return false };
        let is_in_word = text.as_bytes()[..from].last().is_some_and(u8::is_ascii_alphanumeric);
        let has_host = text[at + 1..].starts_with(|char: char| char.is_alphanumeric() || char == '[');
        text.as_bytes()[from..=at].eq_ignore_ascii_case(start.as_bytes()) && has_host && !is_in_word
    };
    memchr::memchr2_iter(b'/', b'.', text.as_bytes())
        .any(|at| ["http://", "https://", "www."].iter().any(|start| begins_address(at, start)))
}

fn compared(message: &Message, to: HistoryPosition) -> std::cmp::Ordering {
    match to {
        HistoryPosition::Id(id) => message.id.cmp(&id),
        HistoryPosition::Time(time) => message.time.cmp(&time),
    }
}

/// Prints the query as it was understood.
impl fmt::Display for SearchQuery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let phrase =
            |Phrase { words, is_open }: &Phrase| format!("\"{}{}\"", words.join(" "), if *is_open { "*" } else { "" });
        let mut parts: Vec<String> = self.phrases.iter().map(phrase).collect();
        parts.extend(self.from.iter().map(|name| format!("from {name}")));
        parts.extend(self.chat.iter().map(|name| format!("in {name}")));
        for (is_set, filter) in
            [(self.in_all_rooms, "in all rooms"), (self.has_file, "with a file"), (self.has_link, "with a link")]
        {
            parts.extend(is_set.then(|| filter.to_owned()));
        }
        for (side, point) in [("after", self.after), ("before", self.before)] {
            parts.extend(point.map(|point| match point {
                HistoryPosition::Id(id) => format!("{side} message {id}"),
                HistoryPosition::Time(time) => format!("{side} {time}"),
            }));
        }
        f.write_str(&parts.join(", "))
    }
}

impl Phrase {
    /// Returns each word of the phrase, and whether it matches as a prefix.
    pub fn parts(&self) -> impl Iterator<Item = (&str, bool)> {
        let is_open =
            |(at, word): (usize, &'_ String)| self.is_open && at + 1 == self.words.len() || matches_as_prefix(word);
        self.words.iter().map(String::as_str).zip(self.words.iter().enumerate().map(is_open))
    }

    pub(crate) fn is_in(&self, text: &[String]) -> bool {
        let parts: Vec<_> = self.parts().collect();
        let fits = |(found, (word, is_open)): (&String, &(&str, bool))| {
            if *is_open { found.starts_with(word) } else { found == word }
        };
        parts.is_empty() || text.windows(parts.len()).any(|words| words.iter().zip(&parts).all(fits))
    }
}

/// What a search has to cover: the accounts and rooms whose stored messages are searched, and the range of ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SearchScope {
    /// The accounts and rooms whose stored messages are searched: the searching account and its rooms, or only the one
    /// that an `in:` filter selects. For `in:all`, [`SearchScope::add_rooms`] adds the public rooms.
    pub mailboxes: Vec<AccountId>,
    /// The sender that a `from:` filter requires, as the id of the first account that ever had that name.
    pub from: Option<AccountId>,
    /// The other person of the direct chat that an `in:` filter requires, as the id of the first account that ever had
    /// that name.
    pub with: Option<AccountId>,
    /// Only messages with a greater id can match.
    pub after: MessageId,
    /// Only messages with a smaller id can match.
    pub before: MessageId,
    /// An upper bound on the ids of the messages to be searched. A search index that covers this id has all of them.
    pub newest: MessageId,
    /// The current [`MessageStorage::changes_count`](crate::MessageStorage::changes_count). A search index that has
    /// caught up with this count includes every edit.
    pub changes: u64,
}

impl SearchScope {
    /// Adds those of `rooms` that have messages. They may be in the scope already.
    pub fn add_rooms(&mut self, rooms: &[Room]) {
        for room in rooms.iter().filter(|room| room.newest > self.after) {
            self.mailboxes.push(room.id);
            self.newest = self.newest.max(room.newest);
        }
        // The stable sort is fast when most are sorted already.
        self.mailboxes.sort();
        self.mailboxes.dedup();
    }
}
