//! Stores in SQLite messages as they are sent, edited and erased.

use chat::limits::CLOCK_REGRESSIONS_MAX;
use chat::{
    AccountId, Envelope, Feature, IdRange, Message, MessageId, MessageRecord, MessageStorage, Millis, RecordVisitor,
    StorageBase as _, Text,
};

use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::search_index::{self, IndexableMessage};
use crate::state::tables::catalog::FALLS;
use crate::state::tables::pages;
use crate::state::tables::rows::{self, FROM_RECIPIENT, FROM_SENDER, damaged};

/// A scan of the table `messages` ends once it has read this many bytes of text, which it must read to verify the checksums.
const SCAN_BYTES_MAX: u64 = 2 << 20;

impl MessageStorage for StateStore {
    fn insert_message(
        &mut self,
        id: MessageId,
        from: AccountId,
        to: AccountId,
        time: Millis,
        text: &Text,
    ) -> Result<(), StorageError> {
        self.record_message_time(id, time)?;
        self.store_message(id, from, to, time, text)
    }

    fn sender_and_recipient(&self, id: MessageId) -> Result<Option<(AccountId, AccountId)>, StorageError> {
        Ok(self.any_message(id)?.map(|message| (message.from, message.to)))
    }

    fn visit_records(
        &self,
        ids: &[MessageId],
        visit: &mut RecordVisitor<'_, StorageError>,
    ) -> Result<(), StorageError> {
        let unbuffered = ids.iter().map(|id| self.buffer.borrow().get(*id).is_none().then_some(id.0));
        rows::MESSAGES_BY_ID.run(&self.conn, unbuffered, |position, row| {
            let id = ids[position];
            let message = match row {
                Some(row) => Some(rows::message(row)?).filter(|message| message.id == id),
                None => self.buffer.borrow().get(id).cloned(),
            };
            visit(id, message.map(|message| self.record(message)).transpose()?.flatten())
        })
    }

    fn envelopes(&self, after: MessageId, limit: usize) -> Result<Vec<Envelope>, StorageError> {
        let envelope = |message: &rows::MessageRow| Envelope { id: message.id, from: message.from, to: message.to };
        let mut found = Vec::new();
        let mut bytes = 0;
        let is_at_end = rows::visit_messages(&self.conn, after, |message| {
            let has_room = found.len() < limit && bytes < SCAN_BYTES_MAX;
            if has_room {
                found.push(envelope(message));
                bytes += message.text_bytes();
            }
            has_room
        })?;
        if is_at_end {
            let buffer = self.buffer.borrow();
            let newest = buffer.unwritten().filter(|message| message.id > after);
            found.extend(newest.take(limit - found.len()).map(envelope));
        }
        Ok(found)
    }

    fn set_text(&mut self, id: MessageId, text: &Text) -> Result<(), StorageError> {
        self.assert_open();
        self.buffer.get_mut().empty(&self.conn)?;
        let mut message = self.any_message(id)?.ok_or_else(|| damaged(format!("message {id} is missing")))?;
        let before = message.text_bytes();
        message.text = text.clone();
        rows::replace_text(&self.conn, &message)?;
        search_index::changed(&self.conn, id)?;
        if self.memtable.write().resize(message.to, id, message.text_bytes()) {
            return Ok(());
        }
        let sql = "SELECT id FROM inbox WHERE account = ?1 AND id = ?2";
        if self.conn.prepare_cached(sql)?.exists([Num(message.to.0), Num(id.0)])?
            && let Some(living) = self.accounts.get_mut().by_id(&self.conn, message.to)?
        {
            living.count(|row| row.undelivered_bytes = row.undelivered_bytes + message.text_bytes() - before);
        }
        Ok(())
    }

    fn erase(&mut self, account: AccountId, id: MessageId) -> Result<(), StorageError> {
        self.assert_open();
        self.buffer.get_mut().empty(&self.conn)?;
        let mut message = self.message(account, id)?;
        self.room_cache.get_mut().forget(account);
        let other = message.other(account);
        let erased = self.memtable.write().erase(account, id);
        match erased {
            Some(waited) => message.waiting &= !waited,
            None => self.remove_from_tables(account, &message)?,
        }
        // The message is in this mailbox, so an `erased` bit that is set belongs to the other one.
        if other == account || message.erased != 0 || !self.is_in_mailbox(other, id)? {
            return self.delete_message(id);
        }
        message.erased |= if message.from == account { FROM_SENDER } else { FROM_RECIPIENT };
        rows::update_message(&self.conn, &message)
    }

    fn erase_room_messages(&mut self, room: AccountId, ids: &[MessageId]) -> Result<(), StorageError> {
        self.assert_open();
        self.buffer.get_mut().empty(&self.conn)?;
        self.room_cache.get_mut().forget(room);
        let mut memtable = self.memtable.write();
        let flushed: Vec<u64> = ids.iter().filter(|id| memtable.erase(room, **id).is_none()).map(|id| id.0).collect();
        drop(memtable);
        pages::remove(&self.conn, room.0, &flushed, pages::NameIndex::of_rooms(self.progress.format))?;
        ids.iter().try_for_each(|id| self.delete_message(*id))
    }

    fn changed_after(&self, n: u64, limit: usize) -> Result<Vec<MessageId>, StorageError> {
        let changes = if self.has_feature(Feature::MessageFacts) {
            search_index::changes(&self.conn, n, limit)?
        } else {
            Vec::new()
        };
        Ok(changes.into_iter().map(|[_, id]| MessageId(id)).collect())
    }

    fn changes_count(&self) -> Result<u64, StorageError> {
        if self.has_feature(Feature::MessageFacts) { search_index::last_change(&self.conn) } else { Ok(0) }
    }

    fn last_clock_regression(&self, id: MessageId, time: Millis) -> Result<Option<MessageId>, StorageError> {
        let which = "WHERE upto < ?1 AND time <= ?2 ORDER BY upto DESC LIMIT 1";
        let within = [Num::bound(id.0), Num::bound(time.0)];
        Ok(FALLS.all(&self.conn, which, within, |[upto, _], []| MessageId(upto))?.pop())
    }
}

impl StateStore {
    /// Stores a new message: adds it to the mailboxes of its sender and recipient, or of its room, and queues it for the search index and
    /// the table `messages`.
    #[inline]
    pub(super) fn store_message(
        &mut self,
        id: MessageId,
        from: AccountId,
        to: AccountId,
        time: Millis,
        text: &Text,
    ) -> Result<(), StorageError> {
        let accounts = self.accounts.get_mut();
        let (sender, has_mailbox) = accounts.sender(&self.conn, from)?;
        let recipient = accounts.recipient(&self.conn, to)?;
        let mut message = rows::MessageRow { id, from, to, time, text: text.clone(), waiting: true, erased: 0 };
        if let Some(recipient) = recipient {
            message.erased = if has_mailbox { 0 } else { FROM_SENDER };
            let from = (has_mailbox.then_some(from), sender);
            self.memtable.write().add(id, from, (to, recipient), message.text_bytes());
        } else {
            // It is stored as erased from the sender's mailbox, so it is only in the room's.
            message.waiting = false;
            message.erased = FROM_SENDER;
            self.memtable.write().add_to_room(id, to, sender);
        }
        let from = (from, sender.0);
        let to = (to, recipient.map(|name| name.0));
        self.feed.add(|| IndexableMessage { id, time, text: text.clone(), file: None, from, to });
        self.buffer.get_mut().add(&self.conn, message)
    }

    /// Returns the message with this id, whether it is still buffered in memory or already in the table, without
    /// checking which account may see it. Returns `None` if it does not exist.
    pub(super) fn any_message(&self, id: MessageId) -> Result<Option<rows::MessageRow>, StorageError> {
        match self.buffer.borrow().get(id) {
            Some(message) => Ok(Some(message.clone())),
            None => rows::message_by_id(&self.conn, id),
        }
    }

    /// Adds the names of a message's parties. Returns `None` if the message only waits for its purge.
    pub(super) fn record(&self, message: rows::MessageRow) -> Result<Option<MessageRecord>, StorageError> {
        let rows::MessageRow { from, to, .. } = message;
        let mut accounts = self.accounts.borrow_mut();
        let (sender, sender_exists) = accounts.name_and_existence(&self.conn, from)?;
        let (recipient, recipient_exists) = accounts.name_and_existence(&self.conn, to)?;
        let [at_sender, at_recipient] = message.holders();
        let holders = [at_sender.filter(|_| sender_exists), at_recipient.filter(|_| recipient_exists)];
        Ok((holders != [None; 2]).then(|| MessageRecord {
            message: message.named(sender, recipient),
            from,
            to,
            holders,
        }))
    }

    /// Loads a message that is in the account's mailbox. If the message is missing, the state is reported as damaged.
    pub(in crate::state) fn message(
        &self,
        account: AccountId,
        id: MessageId,
    ) -> Result<rows::MessageRow, StorageError> {
        let found = self.any_message(id)?.filter(|found| [found.from, found.to].contains(&account));
        let found = found.or_else(|| self.prefetch_placeholder(account, id));
        found.ok_or_else(|| damaged(format!("message {id} is missing in the history of account {account}")))
    }

    /// Loads messages that an account has received, by id. Returns none for a deleted account.
    pub(super) fn messages(&self, account: AccountId, ids: &[MessageId]) -> Result<Vec<Message>, StorageError> {
        let mut accounts = self.accounts.borrow_mut();
        let Some(to) = accounts.by_id(&self.conn, account)?.map(|living| living.row.account.name.clone()) else {
            return Ok(Vec::new());
        };
        let mut messages = Vec::with_capacity(ids.len());
        for &id in ids {
            let found = self.any_message(id)?.filter(|found| found.to == account);
            let Some(message) = found.or_else(|| self.prefetch_placeholder(account, id)) else {
                return Err(damaged(format!("message {id} is missing in the mailbox of account {account}")));
            };
            let from = accounts.name(&self.conn, message.from)?;
            messages.push(message.named(from, to.clone()));
        }
        Ok(messages)
    }

    /// Removes a message from an account's mailbox pages and from `inbox`. Its entry must be in the tables, not in the memtable.
    fn remove_from_tables(&mut self, account: AccountId, message: &rows::MessageRow) -> Result<(), StorageError> {
        let id = message.id;
        let accounts = self.accounts.get_mut();
        let other = accounts.name_id(&self.conn, message.other(account))?;
        let removed = pages::remove(&self.conn, account.0, &[id.0], pages::NameIndex::Complete)?;
        if removed.iter().any(|entry| entry.other != other) {
            return Err(damaged(format!("message {id} has inconsistent entries in the mailbox of account {account}")));
        }
        let sql = "DELETE FROM inbox WHERE account = ?1 AND id = ?2";
        if self.conn.prepare_cached(sql)?.execute([Num(account.0), Num(id.0)])? > 0 {
            let living = accounts.by_id(&self.conn, account)?.expect("the rules erase only for existing accounts");
            living.take(1, message.text_bytes())?;
            self.inbox_counts.get_mut().left(account, IdRange::new(id, id), 1);
        }
        Ok(())
    }

    /// Deletes a message that is in no mailbox any more, together with its facts.
    pub(in crate::state) fn delete_message(&self, id: MessageId) -> Result<(), StorageError> {
        if self.has_feature(Feature::MessageFacts) {
            self.facts_cache.borrow_mut().forget(id);
            self.delete_rows_of_message(id)?;
            search_index::changed(&self.conn, id)?;
        }
        rows::delete_message(&self.conn, id)
    }

    /// Records the time of a new message, and notes if time went backwards, as it does when a wrong clock is corrected.
    fn record_message_time(&mut self, id: MessageId, time: Millis) -> Result<(), StorageError> {
        self.assert_open();
        let before = std::mem::replace(&mut self.progress.time, time);
        if time < before { self.record_clock_regression(id, time) } else { Ok(()) }
    }

    /// Records that time went backwards at this message. Only the newest such records are kept.
    fn record_clock_regression(&self, id: MessageId, time: Millis) -> Result<(), StorageError> {
        FALLS.put(&self.conn, [id.0, time.0], [])?;
        let sql = "DELETE FROM falls WHERE upto <= (SELECT upto FROM falls ORDER BY upto DESC LIMIT 1 OFFSET ?1)";
        db::execute(&self.conn, sql, [Num(CLOCK_REGRESSIONS_MAX as u64)])
    }
}
