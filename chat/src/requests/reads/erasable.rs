//! Finds the messages that an operator wants to erase, one bounded page at a time. `rules/erasure.rs` erases them.
//!
//! Searches and pages are printed as fields of a line, in which they travel between the operator's command and a replica.

use std::fmt;

use super::by_time::Timeline;
use crate::core::context::{OrRefused, Refused};
use crate::core::membership::{account_exists, room};
use crate::grammar::{ErrCode, Millis, number, split_field};
use crate::limits::{ERASE_IDS_MAX, SENDER_SCAN_MAX};
use crate::requests::erasure::stored_message;
use crate::storage::{HistoryPage, Storage};
use crate::types::message::parse_ids;
use crate::types::{AccountId, MessageId, MessageIds, Name};

/// The messages that an operator wants to erase.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ErasureTarget {
    /// The messages with these ids, as far as they exist. There are at most [`ERASE_IDS_MAX`], so they fit in one page
    /// of results.
    Ids(MessageIds),
    /// The messages in the named room that were sent before the given time.
    RoomBefore(Name, Millis),
    /// The messages that the newest account of this name has sent to rooms and to other accounts. The account may be deleted.
    SentBy(Name),
}

/// The position from which a search for messages to erase continues. The default is the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ErasureCursor {
    /// The id of the room or sender, or 0 until the first page has resolved its name. A later one of the same name is never searched.
    pub subject: AccountId,
    /// The id up to which messages have been examined.
    pub after: MessageId,
}

/// A request for one page of the messages that an operator wants to erase.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ErasureSearch {
    /// The messages to find.
    pub target: ErasureTarget,
    /// Where the page begins.
    pub cursor: ErasureCursor,
}

/// One page of the messages that an operator wants to erase.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ErasurePage {
    /// At most [`ERASE_IDS_MAX`] messages, in ascending order. A page can be empty without being the last.
    pub ids: Vec<MessageId>,
    /// The position at which the next page begins. After the last page, searching from here finds the messages that
    /// have been sent since.
    pub cursor: ErasureCursor,
    /// Whether the search has reached the newest message.
    pub is_last: bool,
    /// Whether the sender's account is already deleted. It is always false unless the search is by sender.
    pub is_sender_deleted: bool,
}

/// Answers a search. Refuses it if there is no such room, or if no account ever had the name.
pub(crate) fn search<S: Storage>(storage: &S, search: &ErasureSearch) -> OrRefused<ErasurePage, S> {
    match &search.target {
        ErasureTarget::Ids(listed) => {
            let mut ids = Vec::new();
            for id in listed.as_slice().iter().take(ERASE_IDS_MAX) {
                ids.extend(stored_message(storage, *id)?.map(|_| *id));
            }
            Ok(ErasurePage { ids, is_last: true, ..ErasurePage::default() })
        }
        ErasureTarget::RoomBefore(name, before) => in_room(storage, name, *before, search.cursor),
        ErasureTarget::SentBy(name) => sent_by(storage, name, search.cursor),
    }
}

fn in_room<S: Storage>(storage: &S, name: &Name, before: Millis, cursor: ErasureCursor) -> OrRefused<ErasurePage, S> {
    let subject = if cursor.subject == AccountId(0) { room(storage, name)?.id } else { cursor.subject };
    let end = match before.0.checked_sub(1) {
        Some(until) => Timeline { storage, mailbox: subject, with: None }.last_until(Millis(until))?,
        None => MessageId(0),
    };
    let mut examined = storage.history(subject, None, HistoryPage::After(cursor.after), ERASE_IDS_MAX)?;
    examined.retain(|id| *id <= end);
    let mut ids = Vec::new();
    for id in &examined {
        // Where a clock was corrected, a message with a later time can precede `end`.
        if storage.message_in_mailbox(subject, *id)?.is_some_and(|message| message.time < before) {
            ids.push(*id);
        }
    }
    let after = examined.last().copied().unwrap_or(cursor.after);
    let is_last = examined.len() < ERASE_IDS_MAX;
    Ok(ErasurePage { ids, cursor: ErasureCursor { subject, after }, is_last, is_sender_deleted: false })
}

/// Examines the messages of all accounts, because nothing records in which rooms an account has written, or which recipients still have a
/// message that it has erased from its own mailbox.
fn sent_by<S: Storage>(storage: &S, name: &Name, cursor: ErasureCursor) -> OrRefused<ErasurePage, S> {
    let subject = match cursor.subject {
        AccountId(0) => {
            storage.accounts_ever_named(name, AccountId(0), 1)?.pop().ok_or(Refused(ErrCode::NoSuchUser))?
        }
        known => known,
    };
    let is_sender_deleted = !account_exists(storage, Some(subject))?;
    // An account is older than its messages.
    let mut after = cursor.after.max(MessageId(subject.0));
    let examined = storage.envelopes(after, SENDER_SCAN_MAX)?;
    let mut ids = Vec::new();
    let mut sent = 0;
    for envelope in &examined {
        after = envelope.id;
        if envelope.from != subject || envelope.to == subject {
            continue;
        }
        if storage.message_in_mailbox(envelope.to, envelope.id)?.is_some() {
            ids.push(envelope.id);
        }
        sent += 1;
        if sent == ERASE_IDS_MAX {
            break;
        }
    }
    Ok(ErasurePage { ids, cursor: ErasureCursor { subject, after }, is_last: examined.is_empty(), is_sender_deleted })
}

impl fmt::Display for ErasureCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.subject, self.after)
    }
}

impl ErasureCursor {
    fn parse(field: &str) -> Option<Self> {
        let (subject, after) = field.split_once(':')?;
        Some(Self { subject: AccountId(number::parse(subject)?), after: MessageId(number::parse(after)?) })
    }
}

impl fmt::Display for ErasureSearch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cursor = self.cursor;
        match &self.target {
            ErasureTarget::Ids(ids) => write!(f, "{cursor}|ids|{ids}"),
            ErasureTarget::RoomBefore(room, before) => write!(f, "{cursor}|room|{room}|{}", before.0),
            ErasureTarget::SentBy(name) => write!(f, "{cursor}|sender|{name}"),
        }
    }
}

impl ErasureSearch {
    /// Parses the fields that `Display` prints.
    pub fn parse(fields: &str) -> Option<Self> {
        let (cursor, target) = split_field(fields)?;
        let target = match split_field(target)? {
            ("ids", ids) => ErasureTarget::Ids(parse_ids(ids)?),
            ("room", args) => {
                let (room, before) = split_field(args)?;
                let room = Name::either_from_log(room).ok().filter(Name::is_room)?;
                ErasureTarget::RoomBefore(room, Millis(number::parse(before)?))
            }
            ("sender", name) => ErasureTarget::SentBy(Name::from_log(name).ok()?),
            _ => return None,
        };
        Some(Self { target, cursor: ErasureCursor::parse(cursor)? })
    }
}

impl fmt::Display for ErasurePage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}|{}|{}|", self.cursor, self.is_last, self.is_sender_deleted)?;
        MessageIds::new(self.ids.clone()).map_or(Ok(()), |ids| ids.fmt(f))
    }
}

impl ErasurePage {
    /// Parses the fields that `Display` prints.
    pub fn parse(fields: &str) -> Option<Self> {
        let mut fields = fields.splitn(4, '|');
        let mut field = || fields.next();
        Some(Self {
            cursor: ErasureCursor::parse(field()?)?,
            is_last: field()?.parse().ok()?,
            is_sender_deleted: field()?.parse().ok()?,
            ids: match field()? {
                "" => Vec::new(),
                ids => parse_ids(ids)?.as_slice().to_vec(),
            },
        })
    }
}
