//! The `find` request, which searches all chats of an account for messages with certain words.

use std::fmt;
use std::sync::Arc;

use super::arguments::{BadArguments, point, required};
use super::{Op, OpKind, ReplyShape, Request};
use crate::types::terms::{matches_as_prefix, terms};
use crate::{AccountId, Facts, HistoryPosition, Message, MessageId, Name, Refusal};

pub(super) const FIND: Op = Op {
    name: "find",
    needs_login: true,
    kind: |_| OpKind::Read,
    help: "find|words: the newest 50 of your messages with all words; \"a phrase\", beg*, from:name, in:name, in:#room, before: and after: (an id, a date or a time) narrow the search",
    examples: &["find|text", "find|from:ann"],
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
                Some(("in", name)) => wanted.chat = Some(Name::fold_chat(name)?),
                Some(("before", before)) => wanted.before = Some(point(before)?),
                Some(("after", after)) => wanted.after = Some(point(after)?),
                _ => {
                    let words = terms(word);
                    if !words.is_empty() {
                        wanted.phrases.push(Phrase { words, is_open });
                    }
                }
            }
        }
        if wanted.phrases.iter().map(|phrase| phrase.words.len()).sum::<usize>() > WORDS_MAX {
            return Err(Refusal::bad_request("too many words; search for at most 32").into());
        }
        if wanted.phrases.is_empty() && wanted.from.is_none() && wanted.chat.is_none() {
            return Err(Refusal::bad_request("nothing to search for; give a word, from:name or in:#room").into());
        }
        Ok(wanted)
    }

    /// Returns whether `message` matches the query for the reader `me`. `facts` is called only if the text lacks a phrase, which may then
    /// occur in the name of the message's file.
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
            && self.after.is_none_or(|after| compared(message, after).is_gt());
        if !is_right || self.phrases.is_empty() {
            return Ok(is_right);
        }
        let words = terms(message.text.as_str());
        let mut others = self.phrases.iter().filter(|phrase| !phrase.is_in(&words)).peekable();
        if others.peek().is_none() {
            return Ok(true);
        }
        let named = facts()?.file().map(|file| terms(file.name.as_str()));
        Ok(named.is_some_and(|named| others.all(|phrase| phrase.is_in(&named))))
    }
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
    /// that an `in:` filter selects.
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
