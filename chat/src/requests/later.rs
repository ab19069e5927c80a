//! The request `later`, by which a person saves a message to return to it, and may ask to be reminded of it.
//!
//! An item holds only the id and the time. Whether the account can still read the message is decided each time the item is used, so nothing
//! has to change when a message is erased or a member leaves. `pager::direct_messages` sends the reminders.

use std::fmt::{self, Write};

use super::arguments::{BadArguments, id};
use super::change::Change;
use super::visible::{VisibleMessage, visible_message};
use super::{Op, OpKind, ReplyShape, Request, numbers};
use crate::grammar::number;
use crate::limits::SAVED_MAX;
use crate::rules::context::{ApplyContext, OrRefused, Refused, catch_refusal};
use crate::rules::rule::{ChangeKind, Cost, Rule};
use crate::storage::encoding::encode_fields;
use crate::{
    AccountId, Effect, ErrCode, EventKind, MessageId, MessageLink, Millis, Name, OkLine, Outcome, Principal, Quota,
    Refusal, Row, Storage, Text, TimeSpan, Until, split_field,
};

const DONE: &str = "done";
/// What precedes the link in the text of a reminder.
const REMINDER: &str = "Reminder: ";
/// The most items whose messages one query looks up.
const ITEMS_PER_READ: usize = 100;

pub(super) const LATER: Op = Op {
    name: "later",
    needs_login: true,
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

/// A message that an account has saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SavedItem {
    /// The message's id.
    pub id: MessageId,
    /// When the account is to be reminded of it, unless that has happened.
    pub due: Option<Millis>,
    /// The index of the entry that has first saved it.
    since: u64,
}

/// The items of an account, in the order in which it has first saved them.
struct Saved(Vec<SavedItem>);

encode_fields! { SavedItem { id, due, since } Saved { 0 } }

impl Row for Saved {
    const TABLE: &'static str = "saved";
    type Owner = AccountId;
    type Key = ();
}

fn read_items<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<SavedItem>, S::Error> {
    Ok(storage.row::<Saved>(account, &())?.map(|saved| saved.0).unwrap_or_default())
}

/// Returns the chat in which the account has a message, or `None` if it cannot read that.
fn chat_of<S: Storage>(storage: &S, account: AccountId, id: MessageId) -> Result<Option<Name>, S::Error> {
    let chat = |VisibleMessage { message, to, .. }| if to == account { message.from } else { message.to };
    Ok(catch_refusal(visible_message(storage, account, id))?.ok().map(chat))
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

/// Returns the time of the account's next reminder.
pub(crate) fn next_reminder<S: Storage>(storage: &S, account: AccountId) -> Result<Option<Millis>, S::Error> {
    Ok(read_items(storage, account)?.iter().filter_map(|item| item.due).min())
}

/// Returns the message that a reminder is about, given the text of a direct message from `@pager`.
pub fn reminder_link(text: &str) -> Option<MessageLink> {
    MessageLink::parse(text.strip_prefix(REMINDER)?)
}

impl ApplyContext<'_> {
    /// Ends the earliest reminder that is due, and returns its text. Before that, it ends those whose messages the account cannot read.
    pub(crate) fn take_reminder<S: Storage>(
        &mut self,
        storage: &mut S,
        me: &Principal,
    ) -> Result<Option<Text>, S::Error> {
        let mut items = read_items(storage, me.id)?;
        let mut due = Vec::from_iter(items.iter_mut().filter(|item| item.due.is_some_and(|due| due <= self.time)));
        if due.is_empty() {
            return Ok(None);
        }
        due.sort_by_key(|item| item.due);
        let mut text = None;
        for item in due {
            item.due = None;
            if let Some(chat) = chat_of(storage, me.id, item.id)? {
                self.announce_item(me, format!("{}|{chat}|-", item.id));
                text = Some(Text::from_stored(&format!("{REMINDER}{}", MessageLink { chat, id: item.id })));
                break;
            }
        }
        storage.set_row(me.id, &(), self.index, &Saved(items))?;
        Ok(text)
    }

    /// The event is in the account's own chat, because a removed item may belong to none that it can see.
    fn announce_item(&mut self, me: &Principal, value: String) {
        let event = self.event(&me.name, EventKind::Later, &me.name, value);
        self.effects.push(Effect::NotifyAccount { account: me.id, event });
    }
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
