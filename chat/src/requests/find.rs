//! `find`: messages with certain words, in all chats of an account.
//!
//! An index beside the state proposes messages, and says up to where it goes. Each is then read from the state, which decides
//! whether the account sees it, and whether it still has the words. What the index does not have yet is searched in the state itself.

use super::about::{ABOUT, seen};
use super::arguments::{WRONG, given, id};
use super::rooms::my_room;
use super::{Op, Request};
use crate::rules::OrRefused;
use crate::words::terms::terms;
use crate::{AccountId, Answer, HistoryPage, Message, MessageId, Name, Note, Refusal, Speaker, Storage};

pub(super) const FIND: Op = Op {
    name: "find",
    needs_login: true,
    help: "find|words: the newest 50 of your messages with all words; \"a phrase\", beg*, from:name, in:name, in:#room and before:id narrow the search",
    read: |args| Wanted::parse(given(args).ok_or(WRONG)?).map(Request::Find),
};

/// Messages in one answer.
pub const FOUND_MAX: usize = 50;
/// Each word of a search costs time, and a frequent one much.
const WORDS_MAX: usize = 32;
/// So many words begin with less than this that an index would take seconds for them.
const BEGINNING_BYTES_MIN: usize = 3;
/// Messages that one step names.
const STEP_MESSAGES: usize = 1_000;
/// Ids that it reads for that, in all mailboxes together.
const STEP_IDS: usize = 16_000;
/// Bytes of the texts that one step reads. Each message counts for some more, whether the account sees it or not.
const STEP_BYTES: usize = 32 << 10;
const MESSAGE_BYTES: usize = 64;

/// What a message must have to be found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wanted {
    /// Each of these.
    pub phrases: Vec<Phrase>,
    /// This sender.
    pub from: Option<Name>,
    /// This chat.
    pub chat: Option<Name>,
    /// A smaller id.
    pub before: Option<MessageId>,
}

/// Words that follow each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Phrase {
    /// As [`terms`] makes them; at least one.
    pub words: Vec<String>,
    /// The last one is only the beginning of a word.
    pub is_open: bool,
}

impl Wanted {
    fn parse(typed: &str) -> Result<Self, Refusal> {
        let (mut wanted, mut rest) = (Self::default(), typed.trim_start());
        while !rest.is_empty() {
            let (word, after) = match rest.strip_prefix('"') {
                Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
                None => rest.split_once(char::is_whitespace).unwrap_or((rest, "")),
            };
            let is_quoted = rest.starts_with('"');
            // `"disk fu"*`
            let is_open = if is_quoted { after.starts_with('*') } else { word.ends_with('*') };
            rest = after.strip_prefix('*').filter(|_| is_quoted).unwrap_or(after).trim_start();
            let narrowing = word.split_once(':').filter(|_| !is_quoted);
            // A phone may begin with a capital letter.
            let narrowing = narrowing.map(|(what, value)| (what.to_ascii_lowercase(), value));
            match narrowing.as_ref().map(|(what, value)| (what.as_str(), *value)) {
                Some(("from", name)) => wanted.from = Some(Name::fold(name)?),
                Some(("in", name)) => wanted.chat = Some(Name::fold_either(name)?),
                Some(("before", before)) => wanted.before = Some(id(before)?),
                _ => {
                    let words = terms(word);
                    wanted.phrases.extend((!words.is_empty()).then_some(Phrase { words, is_open }));
                }
            }
        }
        if wanted.phrases.iter().map(|phrase| phrase.words.len()).sum::<usize>() > WORDS_MAX {
            return Err(Refusal::bad_request("too many words; 32 are enough to find a message"));
        }
        if wanted.phrases.is_empty() && wanted.from.is_none() && wanted.chat.is_none() {
            return Err(Refusal::bad_request("no word to look for; from:name or in:#room would do, too"));
        }
        Ok(wanted)
    }

    /// Whether an index finds messages without all the words.
    pub fn is_vague(&self) -> bool {
        self.phrases.iter().any(|phrase| phrase.indexed().0.len() < phrase.words.len())
    }

    /// `notes` are asked for what is known about the message, if its text does not decide.
    fn is_met_by<E>(
        &self,
        message: &Message,
        me: &Name,
        notes: impl FnOnce() -> Result<Vec<Note>, E>,
    ) -> Result<bool, E> {
        let other = if message.to.is_room() || message.from == *me { &message.to } else { &message.from };
        let is_right = self.from.as_ref().is_none_or(|from| *from == message.from)
            && self.chat.as_ref().is_none_or(|chat| chat == other)
            && self.before.is_none_or(|before| message.id < before);
        if !is_right || self.phrases.is_empty() {
            return Ok(is_right);
        }
        let words = terms(message.text.as_str());
        let mut others = self.phrases.iter().filter(|phrase| !phrase.is_in(&words)).peekable();
        if others.peek().is_none() {
            return Ok(true);
        }
        let named =
            notes()?.into_iter().find_map(|note| if let Note::File(file) = note { Some(file.name) } else { None });
        let named = named.map(|name| terms(name.as_str()));
        Ok(named.is_some_and(|named| others.all(|phrase| phrase.is_in(&named))))
    }
}

impl Phrase {
    /// The words to look up in an index, and whether the last one is only a beginning. The state decides about a short beginning.
    pub fn indexed(&self) -> (&[String], bool) {
        match self.words.split_last() {
            Some((last, before)) if self.is_open && last.len() < BEGINNING_BYTES_MIN => (before, false),
            _ => (&self.words, self.is_open),
        }
    }

    fn is_in(&self, text: &[String]) -> bool {
        let Some((last, before)) = self.words.split_last() else { return true };
        text.windows(self.words.len()).any(|words| {
            let end = &words[before.len()];
            words[..before.len()] == *before && if self.is_open { end.starts_with(last) } else { end == last }
        })
    }
}

/// Where an account can find something.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scope {
    /// The account itself, and its rooms; or the one of them that was named.
    pub mailboxes: Vec<AccountId>,
    /// The first account with the name of the wanted sender.
    pub from: Option<AccountId>,
    /// The same for the person in the wanted chat.
    pub with: Option<AccountId>,
    /// The state records which messages have changed, so an index can follow.
    pub is_followed: bool,
}

/// Where to look, for this account.
pub(crate) fn scope<S: Storage>(storage: &S, me: &Speaker, wanted: &Wanted) -> OrRefused<Scope, S> {
    let mut mailboxes = vec![me.id];
    match &wanted.chat {
        Some(room) if room.is_room() => match my_room(storage, me.id, room)? {
            Ok((room, _)) => mailboxes = vec![room.id],
            Err(why) => return Ok(Err(why)),
        },
        Some(_) => {}
        None => mailboxes.extend(storage.rooms_of(me.id, usize::MAX)?.into_iter().map(|(room, _)| room)),
    }
    // A name that no account ever had is that of no message.
    let nobody = AccountId(u64::MAX);
    let first = |name: &Name| storage.first_of_name(name).map(|first| first.unwrap_or(nobody));
    let from = wanted.from.as_ref().map(first).transpose()?;
    let with = wanted.chat.as_ref().filter(|chat| !chat.is_room()).map(first).transpose()?;
    Ok(Ok(Scope { mailboxes, from, with, is_followed: storage.steps() >= ABOUT }))
}

/// Of the first of these messages, those that the account sees, and that are wanted. Returns the others, too.
pub(crate) fn among<S: Storage>(
    storage: &S,
    me: &Speaker,
    wanted: &Wanted,
    ids: &[MessageId],
) -> Result<Answer, S::Error> {
    let (mut found, mut bytes, mut ids) = (Vec::new(), 0, ids.iter().copied());
    while bytes < STEP_BYTES
        && let Some(id) = ids.next()
    {
        bytes += MESSAGE_BYTES;
        let Ok(seen) = seen(storage, me.id, id)? else { continue };
        bytes += seen.message.text.as_str().len();
        let notes = || storage.notes(id).inspect(|notes| bytes += MESSAGE_BYTES * notes.len());
        if wanted.is_met_by(&seen.message, &me.name, notes)? {
            found.push(id);
        }
    }
    Ok(Answer::Found { found, rest: ids.collect() })
}

/// The newest messages after one and before another, the newest first; and before which id to go on, if there can be more.
pub(crate) fn newest<S: Storage>(
    storage: &S,
    mailboxes: &[AccountId],
    (after, before): (MessageId, MessageId),
) -> Result<Answer, S::Error> {
    let (mut ids, mut known) = (Vec::new(), after);
    let each = (STEP_IDS / mailboxes.len().max(1)).clamp(2, STEP_MESSAGES);
    for mailbox in mailboxes {
        // Most often there are few after the index ends, and an account can have many rooms.
        let mut page = storage.history(*mailbox, None, HistoryPage::After(after), each)?;
        if page.len() < each {
            ids.extend(page.into_iter().filter(|id| *id < before));
            continue;
        }
        page = storage.history(*mailbox, None, HistoryPage::Before(before), each)?;
        // Down to `known`, no mailbox has others.
        if page.len() == each {
            known = known.max(page[0]);
        }
        ids.extend(page.into_iter().filter(|id| *id > after));
    }
    ids.sort_unstable_by_key(|id| std::cmp::Reverse(*id));
    ids.retain(|id| *id >= known);
    let more = ids.get(STEP_MESSAGES - 1).copied().or((known > after).then_some(known));
    ids.truncate(STEP_MESSAGES);
    Ok(Answer::Candidates { ids, more })
}
