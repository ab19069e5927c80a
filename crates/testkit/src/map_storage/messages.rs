//! Keeps in memory messages as they are sent, edited and erased.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use chat::limits::CLOCK_REGRESSIONS_MAX;
use chat::{
    AccountId, AccountStorage, Envelope, Message, MessageId, MessageRecord, MessageStorage, Millis, RecordVisitor, Text,
};

use super::{MapResult, MapStorage};

/// The time of the newest message, and the messages at which time went backwards.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct MessageClock {
    newest: Millis,
    /// The messages with an earlier time than their predecessor.
    regressions: BTreeMap<MessageId, Millis>,
}

impl MessageClock {
    pub(super) fn advance_to(&mut self, time: Millis) {
        self.newest = self.newest.max(time);
    }

    fn record(&mut self, id: MessageId, time: Millis) {
        if time < self.newest {
            self.regressions.insert(id, time);
        }
        self.newest = time;
        if self.regressions.len() > CLOCK_REGRESSIONS_MAX {
            self.regressions.pop_first();
        }
    }
}

impl MapStorage {
    pub(super) fn store_message(&mut self, id: MessageId, from: AccountId, to: AccountId, time: Millis, text: &Text) {
        // `@pager` has a name, but no mailbox.
        let Ok(sender) = self.name_of(from);
        let sender = sender.expect("the sender has been an account");
        let recipient = self.mailbox_mut(to).owner.clone();
        self.parties.insert(id, (from, to));
        let message = Arc::new(Message { id, from: sender, to: recipient, time, text: text.clone() });
        self.mailbox_mut(to).messages.insert(id, message.clone());
        if message.to.is_room() {
            return;
        }
        if !message.from.is_pager() {
            self.mailbox_mut(from).messages.insert(id, message);
        }
        let mailbox = self.mailbox_mut(to);
        mailbox.undelivered.insert(id);
        mailbox.undelivered_bytes += text.as_str().len() as u64;
    }

    fn record(&self, id: MessageId) -> Option<MessageRecord> {
        let (from, to) = *self.parties.get(&id)?;
        let copy_of = |holder| self.mailboxes.get(&holder)?.messages.get(&id);
        let message = Message::clone(copy_of(to).or_else(|| copy_of(from))?);
        Some(MessageRecord { message, from, to, holders: [from, to].map(|holder| copy_of(holder).map(|_| holder)) })
    }

    /// Drops the sender, the recipient and the facts of each of these messages that is in no mailbox any more.
    pub(super) fn drop_orphans(&mut self, ids: impl IntoIterator<Item = MessageId>) {
        for id in ids {
            if self.record(id).is_none() {
                self.parties.remove(&id);
                self.facts.forget(id);
                self.archives.remove(&id);
                self.alerts.remove(&id);
                self.rows.remove(&id.into());
            }
        }
    }
}

impl MessageStorage for MapStorage {
    fn insert_message(
        &mut self,
        id: MessageId,
        from: AccountId,
        to: AccountId,
        time: Millis,
        text: &Text,
    ) -> MapResult<()> {
        self.clock.record(id, time);
        self.store_message(id, from, to, time, text);
        Ok(())
    }

    fn sender_and_recipient(&self, id: MessageId) -> MapResult<Option<(AccountId, AccountId)>> {
        Ok(self.parties.get(&id).copied())
    }

    fn visit_records(&self, ids: &[MessageId], visit: &mut RecordVisitor<'_, Self::Error>) -> MapResult<()> {
        for id in ids {
            if !visit(*id, self.record(*id))? {
                break;
            }
        }
        Ok(())
    }

    fn envelopes(&self, after: MessageId, limit: usize) -> MapResult<Vec<Envelope>> {
        let later = self.parties.range((Bound::Excluded(after), Bound::Unbounded));
        Ok(later.map(|(&id, &(from, to))| Envelope { id, from, to }).take(limit).collect())
    }

    fn set_text(&mut self, id: MessageId, text: &Text) -> MapResult<()> {
        let (from, to) = self.parties.get(&id).copied().unwrap_or_default();
        for mailbox in BTreeSet::from([from, to]) {
            if let Some(mailbox) = self.mailboxes.get_mut(&mailbox) {
                mailbox.set_text(id, text);
            }
        }
        Ok(())
    }

    fn erase(&mut self, account: AccountId, id: MessageId) -> MapResult<()> {
        let mailbox = self.mailbox_mut(account);
        let message = mailbox.messages.remove(&id);
        if mailbox.undelivered.remove(&id) {
            mailbox.undelivered_bytes -= message.map_or(0, |message| message.text.as_str().len() as u64);
        }
        self.drop_orphans([id]);
        Ok(())
    }

    fn erase_room_messages(&mut self, room: AccountId, ids: &[MessageId]) -> MapResult<()> {
        for id in ids {
            self.mailbox_mut(room).messages.remove(id);
        }
        self.drop_orphans(ids.iter().copied());
        Ok(())
    }

    fn changed_after(&self, _: u64, limit: usize) -> MapResult<Vec<MessageId>> {
        Ok(self.facts.edited().take(limit).collect())
    }

    fn changes_count(&self) -> MapResult<u64> {
        Ok(self.facts.edited().count() as u64)
    }

    fn last_clock_regression(&self, id: MessageId, time: Millis) -> MapResult<Option<MessageId>> {
        Ok(self.clock.regressions.range(..id).rfind(|(_, to)| **to <= time).map(|(id, _)| *id))
    }
}
