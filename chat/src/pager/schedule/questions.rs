//! The questions of a shift: the messages that have mentioned a room's person on call. The next handoff links those that are still open.
//!
//! A question is stored as ids. Whether it is answered, erased or no longer public is looked up at the handoff, so replies, reactions and
//! removals need not know of it.

use crate::core::threads::{find_root, walk};
use crate::limits::{QUESTIONS_LINKED_MAX, QUESTIONS_MAX, THREAD_WALK_MAX};
use crate::storage::encoding::encode_fields;
use crate::storage::{HistoryPage, Row, Storage};
use crate::types::{AccountId, MessageId, MessageLink, Name, OnCallMention, Room};

/// So many direct replies to a question are searched for the answer, before its whole thread is.
const DIRECT_REPLIES_MAX: usize = 8;
/// So many questions of a full list are examined for one that can go.
const EXAMINED_MAX: usize = 3;
/// After an entry has read so many replies and reactions, the remaining questions count as unanswered.
const WORK_MAX: usize = 2 * THREAD_WALK_MAX;

#[derive(Clone, Copy)]
struct Question {
    id: MessageId,
    /// The room of the message.
    chat: AccountId,
    /// Who was on call.
    account: AccountId,
}

/// The questions for one room's people on call, the oldest first. The row exists only while it has any.
#[derive(Default)]
struct Questions(Vec<Question>);

encode_fields! { Question { id, chat, account } Questions { 0 } }

impl Row for Questions {
    const TABLE: &'static str = "questions";
    type Owner = AccountId;
    type Key = ();
}

/// Records the message `id`, which `writer` sends to `chat`, with each room whose person on call it mentions.
pub(crate) fn record<S: Storage>(
    storage: &mut S,
    id: MessageId,
    writer: AccountId,
    chat: &Room,
    mentions: &[OnCallMention],
) -> Result<(), S::Error> {
    let mut work = 0;
    for &OnCallMention { room, account, .. } in mentions {
        if account == writer || !may_link(room, chat) || storage.room(room)?.is_none() {
            continue;
        }
        let Questions(mut list) = storage.row(room, &())?.unwrap_or_default();
        // `@oncall` and `@oncall-ops` can mean the same room.
        if list.last().is_some_and(|last| last.id == id) {
            continue;
        }
        if list.len() >= QUESTIONS_MAX {
            list.remove(find_dispensable(storage, room, &list, id, &mut work)?);
        }
        list.push(Question { id, chat: chat.id, account });
        storage.set_row(room, &(), id.0, &Questions(list))?;
    }
    Ok(())
}

/// Returns the position of a question that is no longer open, or else of the oldest. The search begins at another place for each new
/// message, because the open questions gather at the front.
fn find_dispensable<S: Storage>(
    storage: &S,
    room: AccountId,
    list: &[Question],
    new: MessageId,
    work: &mut usize,
) -> Result<usize, S::Error> {
    let start = (new.0 % list.len() as u64) as usize;
    for at in (start..start + EXAMINED_MAX).map(|at| at % list.len()) {
        if list[at].chat_if_open(storage, room, work)?.is_none() {
            return Ok(at);
        }
    }
    Ok(0)
}

/// Ends the questions of everybody but the `next` person on call, and returns the line that links the open ones. That person can have
/// some already, because a handoff is logged a moment after it happens.
pub(super) fn hand_over<S: Storage>(
    storage: &mut S,
    index: u64,
    room: AccountId,
    next: Option<AccountId>,
) -> Result<Option<String>, S::Error> {
    let Some(Questions(list)) = storage.row(room, &())? else { return Ok(None) };
    let (kept, ended): (Vec<_>, Vec<_>) = list.into_iter().partition(|question| Some(question.account) == next);
    if kept.is_empty() {
        storage.remove_row::<Questions>(room, &())?;
    } else {
        storage.set_row(room, &(), index, &Questions(kept))?;
    }
    let mut work = 0;
    let mut links = Vec::new();
    for question in ended {
        let chat = question.chat_if_open(storage, room, &mut work)?;
        links.extend(chat.map(|chat| MessageLink { chat, id: question.id }.to_string()));
    }
    let more = links.len().saturating_sub(QUESTIONS_LINKED_MAX);
    links.truncate(QUESTIONS_LINKED_MAX);
    links.extend((more > 0).then(|| format!("and {more} more")));
    Ok((!links.is_empty()).then(|| format!("Unanswered questions: {}.", links.join(", "))))
}

/// Returns whether all members of `room` may learn of a message in `chat`.
fn may_link(room: AccountId, chat: &Room) -> bool {
    chat.id == room || chat.open
}

impl Question {
    /// Returns the name of the question's room, unless the question is gone, is answered, or must not be linked in `room`.
    fn chat_if_open<S: Storage>(
        self,
        storage: &S,
        room: AccountId,
        work: &mut usize,
    ) -> Result<Option<Name>, S::Error> {
        let Some(chat) = storage.room(self.chat)?.filter(|chat| may_link(room, chat)) else { return Ok(None) };
        let is_open = storage.room_and_sender(self.id)?.is_some() && !self.is_answered(storage, work)?;
        Ok(is_open.then_some(chat.name))
    }

    /// Returns whether the person has reacted to the question, or has replied in its thread since.
    fn is_answered<S: Storage>(self, storage: &S, work: &mut usize) -> Result<bool, S::Error> {
        if self.has_reply_among(storage, &storage.replies(self.id, HistoryPage::After(self.id), DIRECT_REPLIES_MAX)?)? {
            return Ok(true);
        }
        if *work >= WORK_MAX {
            return Ok(false);
        }
        let facts = storage.facts(self.id)?;
        *work += facts.reaction_entries().count();
        if facts.reactions().any(|(_, mut by)| by.any(|by| by == self.account)) {
            return Ok(true);
        }
        let replies = walk(storage, find_root(storage, self.id, work)?)?;
        *work += replies.len();
        self.has_reply_among(storage, &replies)
    }

    fn has_reply_among<S: Storage>(self, storage: &S, replies: &[MessageId]) -> Result<bool, S::Error> {
        for &reply in replies.iter().filter(|reply| **reply > self.id) {
            if storage.sender_and_recipient(reply)?.is_some_and(|(from, _)| from == self.account) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
