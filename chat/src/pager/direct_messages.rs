//! Direct messages from `@pager`: the texts that rules queue for a person, and the reminders of `later`.
//!
//! An entry stores at most one message, so a rule only records when the account's next message is due. The leader then writes
//! `|tell|<account>`, which takes that message out of the state and sends it. The entry names nothing else, so no leader can send one
//! twice, and a new leader finds all that are left.
//!
//! Nobody could be told that one was refused, so a full mailbox takes them too. A suspended account loses them, as it does any other direct
//! message.

use crate::core::context::ApplyContext;
use crate::core::effect::Effect;
use crate::core::membership::account_exists;
use crate::core::outcome::Outcome;
use crate::core::saved;
use crate::features::Feature;
use crate::grammar::Millis;
use crate::storage::encoding::encode_fields;
use crate::storage::{ActivityRecord, Encoding, Row, Storage};
use crate::types::{AccountId, Message, MessageId, Principal, Text};

/// The most texts that wait for one account. Further ones are dropped.
const QUEUED_MAX: usize = 100;

/// The texts that wait for an account, the oldest first.
struct Queue(Vec<QueuedText>);

/// It is stored with a line feed after it, which no text contains.
struct QueuedText(Text);

encode_fields! { Queue { 0 } }

impl Encoding for QueuedText {
    fn encode(&self, out: &mut String) {
        out.extend([self.0.as_str(), "\n"]);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        let (text, after) = rest.split_once('\n')?;
        *rest = after;
        Text::new(text).ok().map(Self)
    }
}

impl Row for Queue {
    const TABLE: &'static str = "pager_messages";
    type Owner = AccountId;
    type Key = ();
}

/// Lists the accounts for which a message waits, each with the time at which the first is due.
pub(crate) fn list_due_times<S: Storage>(storage: &S) -> Result<Vec<(AccountId, Millis)>, S::Error> {
    let mut times = Vec::new();
    for account in storage.accounts_with_activity(ActivityRecord::PagerMessageDue)? {
        let due = storage.activity_record(account, ActivityRecord::PagerMessageDue)?;
        times.extend(due.map(|due| (account, Millis(due))));
    }
    Ok(times)
}

impl ApplyContext<'_> {
    /// Queues a direct message from `@pager`. Does nothing if there is no such account, or `text` is not a valid [`Text`].
    pub(crate) fn tell_person<S: Storage>(
        &mut self,
        storage: &mut S,
        account: AccountId,
        text: String,
    ) -> Result<(), S::Error> {
        let Ok(text) = Text::new(&text) else { return Ok(()) };
        if find_recipient(storage, account)?.is_none() {
            return Ok(());
        }
        let mut queue = storage.row(account, &())?.unwrap_or(Queue(Vec::new()));
        if queue.0.len() < QUEUED_MAX {
            queue.0.push(QueuedText(text));
            storage.set_row(account, &(), self.index, &queue)?;
        }
        self.schedule_pager_message(storage, account)
    }

    /// Records when the account's next message is due, and tells the leader.
    pub(crate) fn schedule_pager_message<S: Storage>(
        &mut self,
        storage: &mut S,
        account: AccountId,
    ) -> Result<(), S::Error> {
        let has_queue = storage.row::<Queue>(account, &())?.is_some();
        let due = if has_queue { Some(Millis(0)) } else { saved::next_reminder(storage, account)? };
        self.effects.extend(due.map(|due| Effect::PagerMessageDue { at: MessageId(self.index), account, due }));
        storage.set_activity_record(account, ActivityRecord::PagerMessageDue, due.map(|due| due.0))
    }

    /// Applies `tell`: sends the account's oldest queued text, or else a reminder that is due. The outcome counts what was sent.
    pub(crate) fn send_pager_message<S: Storage>(
        &mut self,
        storage: &mut S,
        account: AccountId,
    ) -> Result<Outcome, S::Error> {
        let Some(person) = find_recipient(storage, account)? else { return Ok(Outcome::Counted(0)) };
        let text = match self.take_queued(storage, account)? {
            Some(text) => Some(text),
            None => self.take_reminder(storage, &person)?,
        };
        self.schedule_pager_message(storage, account)?;
        let refuses =
            storage.account(&person.name)?.is_some_and(|it| it.is_program()) || storage.is_suspended(account)?;
        let Some(text) = text.filter(|_| !refuses) else { return Ok(Outcome::Counted(0)) };
        let pager = self.pager(storage)?;
        let id = MessageId(self.index);
        storage.insert_message(id, pager.id, account, self.time, &text)?;
        let message = Message { id, from: pager.name, to: person.name, time: self.time, text };
        self.effects.push(Effect::Push { to: account, from: pager.id, message, facts: Vec::new() });
        Ok(Outcome::Counted(1))
    }

    fn take_queued<S: Storage>(&self, storage: &mut S, account: AccountId) -> Result<Option<Text>, S::Error> {
        let Some(Queue(texts)) = storage.row(account, &())? else { return Ok(None) };
        let mut texts = texts.into_iter();
        let oldest = texts.next();
        if texts.len() == 0 {
            storage.remove_row::<Queue>(account, &())?;
        } else {
            storage.set_row(account, &(), self.index, &Queue(texts.collect()))?;
        }
        Ok(oldest.map(|QueuedText(text)| text))
    }
}

/// Returns the account with this id if it exists, and the format has direct messages from `@pager`.
fn find_recipient<S: Storage>(storage: &S, id: AccountId) -> Result<Option<Principal>, S::Error> {
    if !storage.has_feature(Feature::PagerMessages) || !account_exists(storage, Some(id))? {
        return Ok(None);
    }
    Ok(storage.name_of(id)?.filter(|name| !name.is_room()).map(|name| Principal { name, id }))
}
