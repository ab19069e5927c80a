//! The messages that an account has saved for later, and their reminders.

use super::context::{ApplyContext, catch_refusal};
use super::effect::Effect;
use super::visible::{VisibleMessage, visible_message};
use crate::grammar::Millis;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::{AccountId, EventKind, MessageId, MessageLink, Name, Principal, Text};

/// What precedes the link in the text of a reminder.
const REMINDER: &str = "Reminder: ";

/// A message that an account has saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SavedItem {
    /// The message's id.
    pub id: MessageId,
    /// When the account is to be reminded of it, unless that has happened.
    pub due: Option<Millis>,
    /// The index of the entry that has first saved it.
    pub(crate) since: u64,
}

/// The items of an account, in the order in which it has first saved them.
pub(crate) struct Saved(pub Vec<SavedItem>);

encode_fields! { SavedItem { id, due, since } Saved { 0 } }

impl Row for Saved {
    const TABLE: &'static str = "saved";
    type Owner = AccountId;
    type Key = ();
}

pub(crate) fn read_items<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<SavedItem>, S::Error> {
    Ok(storage.row::<Saved>(account, &())?.map(|saved| saved.0).unwrap_or_default())
}

/// Returns the chat in which the account has a message, or `None` if it cannot read that.
pub(crate) fn chat_of<S: Storage>(storage: &S, account: AccountId, id: MessageId) -> Result<Option<Name>, S::Error> {
    let chat = |VisibleMessage { message, to, .. }| if to == account { message.from } else { message.to };
    Ok(catch_refusal(visible_message(storage, account, id))?.ok().map(chat))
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
    pub(crate) fn announce_item(&mut self, me: &Principal, value: String) {
        let event = self.event(&me.name, EventKind::Later, &me.name, value);
        self.effects.push(Effect::NotifyAccount { account: me.id, event });
    }
}
