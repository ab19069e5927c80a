//! Keeps in memory which messages to each account are still undelivered.

use std::ops::{Bound, RangeInclusive};

use chat::{AccountId, IdRange, InboxStorage, Message, MessageId};

use super::mailboxes::MapMailbox;
use super::{MapResult, MapStorage};

/// Converts an `IdRange` for `BTreeMap::range`. Returns `None` for an empty one, on which that method would panic.
fn ids(range: IdRange) -> Option<RangeInclusive<MessageId>> {
    if range.is_empty() { None } else { Some(range.from..=range.to) }
}

impl InboxStorage for MapStorage {
    fn undelivered_count(&self, account: AccountId) -> MapResult<u64> {
        Ok(self.mailboxes.get(&account).map_or(0, |mailbox| mailbox.undelivered.len() as u64))
    }

    fn undelivered_bytes(&self, account: AccountId) -> MapResult<u64> {
        Ok(self.mailboxes.get(&account).map_or(0, |mailbox| mailbox.undelivered_bytes))
    }

    fn undelivered_in(&self, account: AccountId, range: IdRange) -> MapResult<u64> {
        let found = self.mailboxes.get(&account).zip(ids(range));
        Ok(found.map_or(0, |(mailbox, ids)| mailbox.undelivered.range(ids).count() as u64))
    }

    fn undelivered(&self, account: AccountId, after: MessageId, limit: usize) -> MapResult<Vec<Message>> {
        let Some(mailbox) = self.mailboxes.get(&account) else {
            return Ok(Vec::new());
        };
        let newer = mailbox.undelivered.range((Bound::Excluded(after), Bound::Unbounded));
        let message = |id| Message::clone(mailbox.messages.get(id).expect("what is undelivered is in the mailbox"));
        Ok(newer.take(limit).map(message).collect())
    }

    fn undelivered_ids(&self, account: AccountId, after: MessageId, limit: usize) -> MapResult<Vec<MessageId>> {
        let newer = |mailbox: &MapMailbox| {
            let ids = mailbox.undelivered.range((Bound::Excluded(after), Bound::Unbounded));
            ids.take(limit).copied().collect()
        };
        Ok(self.mailboxes.get(&account).map(newer).unwrap_or_default())
    }

    fn mark_delivered(&mut self, account: AccountId, range: IdRange) -> MapResult<u64> {
        let Some((mailbox, ids)) = self.mailboxes.get_mut(&account).zip(ids(range)) else {
            return Ok(0);
        };
        let marked: Vec<MessageId> = mailbox.undelivered.range(ids).copied().collect();
        for id in &marked {
            mailbox.undelivered.remove(id);
            let message = mailbox.messages.get(id).expect("what is undelivered is in the mailbox");
            mailbox.undelivered_bytes -= message.text.as_str().len() as u64;
        }
        Ok(marked.len() as u64)
    }
}
