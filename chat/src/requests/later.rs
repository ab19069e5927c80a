//! The request `later`, by which a person saves a message to return to it, and may ask to be reminded of it.
//!
//! An item holds only the id and the time. Whether the account can still read the message is decided each time the item is used, so nothing
//! has to change when a message is erased or a member leaves. `pager::direct_messages` sends the reminders.

use std::fmt::{self, Write};

use super::arguments::{BadArguments, id};
use super::change::Change;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::Deed;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::core::saved::{Saved, SavedItem, chat_of, read_items};
use crate::grammar::{ErrCode, Millis, OkLine, Refusal, number, numbers, split_field};
use crate::limits::SAVED_MAX;
use crate::pager::Until;
use crate::storage::Storage;
use crate::types::pager::TimeSpan;
use crate::types::{AccountId, MessageId, Name, Principal};

const DONE: &str = "done";

/// The most items whose messages one query looks up.
const ITEMS_PER_READ: usize = 100;

pub(super) const LATER: Op = Op {
    name: "later",
    deeds: &[Deed::Read],
    kind: |args| if args.is_empty() { OpKind::Read } else { OpKind::Keyed },
    help: "later|id or later|id|time: saves the message, and @pager reminds you at that time or after that duration; later|id|done: \
           removes it; later: your saved messages",
    examples: &["later", "later|7", "later|7|2h", "later|7|2055-01-04T09:00:00Z", "later|7|done"],
    reply: ReplyShape::Pages(&["later"]),
    read: |args| {
        if args.is_empty() {
            return Ok(Request::Saved);
        }
        let (message, when) = split_field(args).unwrap_or((args, ""));
        let id = id(message)?;
        let action = match when {
            "" => Action::Save(None),
            _ if when.eq_ignore_ascii_case(DONE) => Action::Remove,
            _ => Action::Save(Some(due_time(when)?)),
        };
        Ok(Request::Change(Change::Later(LaterRequest { id, action })))
    },
};

fn due_time(typed: &str) -> Result<Until, BadArguments> {
    let due = TimeSpan::parse_typed(typed).map(Until::After).or_else(|| Millis::parse_typed(typed).map(Until::Time));
    due.ok_or_else(|| {
        BadArguments::invalid(typed, "a duration from 1s to 366d, or a time such as 2027-01-04T09:00:00Z")
    })
}

/// Saved items, each with its chat.
type Located = Vec<(SavedItem, Name)>;

/// Returns those of the items that the account can read.
fn locate<S: Storage>(storage: &S, account: AccountId, items: &[SavedItem]) -> Result<Located, S::Error> {
    let mut readable = Vec::new();
    for item in items {
        readable.extend(chat_of(storage, account, item.id)?.map(|chat| (*item, chat)));
    }
    Ok(readable)
}

/// Returns all messages that an account has saved and can still read, each with its chat.
pub fn saved_messages<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<(SavedItem, Name)>, S::Error> {
    locate(storage, account, &read_items(storage, account)?)
}

/// Like [`saved_messages`], but examines only the first items that were saved after the entry `after`. If more follow, it also returns the
/// entry after which to continue.
pub(crate) fn list_page<S: Storage>(
    storage: &S,
    account: AccountId,
    after: u64,
) -> Result<(Located, Option<u64>), S::Error> {
    let items = read_items(storage, account)?;
    let rest = &items[items.partition_point(|item| item.since <= after)..];
    let page = &rest[..rest.len().min(ITEMS_PER_READ)];
    let next = page.last().filter(|_| page.len() < rest.len()).map(|last| last.since);
    Ok((locate(storage, account, page)?, next))
}

/// A request to save a message, to change the time of its reminder, or to remove it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LaterRequest {
    id: MessageId,
    action: Action,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Action {
    /// A time that has passed is accepted, and reminds at once: the request may have waited on a device without a connection.
    Save(Option<Until>),
    Remove,
}

impl LaterRequest {
    /// Returns the chat of the message to save, and the account's items, among which there is room for it.
    fn make_room<S: Storage>(&self, storage: &S, account: AccountId) -> OrRefused<(Name, Vec<SavedItem>), S> {
        let chat = chat_of(storage, account, self.id)?.ok_or(Refused(ErrCode::NoSuchMessage))?;
        let mut items = read_items(storage, account)?;
        if items.len() >= SAVED_MAX && items.iter().all(|item| item.id != self.id) {
            // The account cannot remove the items that it does not see.
            items = locate(storage, account, &items)?.into_iter().map(|(item, _)| item).collect();
            if items.len() >= SAVED_MAX {
                return Err(Refused(ErrCode::TooMany));
            }
        }
        Ok((chat, items))
    }
}

impl Rule for LaterRequest {
    const KIND: ChangeKind = ChangeKind::Message;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (id, action) = match split_field(args) {
            _ if op != numbers::LATER => return None,
            None => (args, Action::Save(None)),
            Some((id, DONE)) => (id, Action::Remove),
            Some((id, due)) => {
                let time = number::parse(due).filter(|time| i64::try_from(*time).is_ok()).map(Millis);
                (id, Action::Save(Some(time.map(Until::Time).or_else(|| TimeSpan::parse(due).map(Until::After))?)))
            }
        };
        Some(Self { id: MessageId(number::parse(id)?), action })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{}|{}", numbers::LATER, self.id)?;
        match &self.action {
            Action::Save(None) => Ok(()),
            Action::Save(Some(Until::Time(time))) => write!(out, "|{}", time.0),
            Action::Save(Some(Until::After(duration))) => write!(out, "|{duration}"),
            Action::Remove => write!(out, "|{DONE}"),
        }
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        match self.action {
            Action::Save(_) => self.make_room(storage, me.id).map(drop),
            Action::Remove => Ok(()),
        }
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let id = self.id;
        let (items, change) = match &self.action {
            Action::Remove => {
                let mut items = read_items(storage, me.id)?;
                items.retain(|item| item.id != id);
                (items, DONE.to_owned())
            }
            Action::Save(when) => {
                let (chat, mut items) = self.make_room(storage, me.id)?;
                let due = when.as_ref().map(|when| match when {
                    Until::Time(time) => *time,
                    Until::After(duration) => Millis(entry.time.0.saturating_add(duration.millis())),
                });
                match items.iter_mut().find(|item| item.id == id) {
                    Some(item) => item.due = due,
                    None => items.push(SavedItem { id, due, since: entry.index }),
                }
                (items, format!("{chat}|{}", due.map_or_else(|| "-".to_owned(), |due| due.to_string())))
            }
        };
        storage.set_row(me.id, &(), entry.index, &Saved(items))?;
        entry.announce_item(me, format!("{id}|{change}"));
        entry.schedule_pager_message(storage, me.id)?;
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        match code {
            ErrCode::TooMany => {
                Refusal::new(code, format!("you have saved {SAVED_MAX} messages; mark one as done first"))
            }
            _ => Refusal::of(code),
        }
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        (*outcome == Outcome::Noted).then_some(OkLine::Save)
    }

    fn concerns(&self, _: &Name) -> bool {
        false
    }

    fn cost(&self) -> Cost {
        Cost::Flat(SAVED_MAX)
    }
}
