//! Stores in SQLite the message history of each account and room, and the read marks of direct chats.

use chat::limits::{MAILBOX_SCAN_MAX, MESSAGE_ID_MAX};
use chat::{AccountId, HistoryPage, MailboxItem, MailboxStorage, Message, MessageId, Name, Received};
use foldhash::HashSet;

use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::READS;
use crate::state::tables::pages;
use crate::state::tables::rows::NameId;

/// The most entries that are fetched from the memtable at a time.
const BATCH_ROWS_MAX: usize = 256;

impl MailboxStorage for StateStore {
    fn history(
        &self,
        account: AccountId,
        with: Option<&Name>,
        page: HistoryPage,
        limit: usize,
    ) -> Result<Vec<MessageId>, StorageError> {
        let with = match with.map(|name| self.name_id(name)).transpose()? {
            // No account ever had the name.
            Some(None) => return Ok(Vec::new()),
            known => known.flatten(),
        };
        let mut ids = Vec::new();
        if limit > 0 {
            self.visit_mailbox(account, with, page, &mut |entry| {
                ids.push(entry.id);
                ids.len() < limit
            })?;
        }
        if matches!(page, HistoryPage::Before(_)) {
            ids.reverse();
        }
        Ok(ids)
    }

    fn entries_before(
        &self,
        mailbox: AccountId,
        with: Option<AccountId>,
        before: MessageId,
        visit: &mut dyn FnMut(MailboxItem) -> bool,
    ) -> Result<(), StorageError> {
        let with = with.map(|first| NameId(first.0));
        self.visit_mailbox(mailbox, with, HistoryPage::Before(before), visit)
    }

    fn partners(&self, account: AccountId, limit: usize) -> Result<Vec<AccountId>, StorageError> {
        if !self.account_exists(account)? {
            return Ok(Vec::new());
        }
        let mut found = HashSet::default();
        self.visit_recent_mailbox(account, None, HistoryPage::Before(MessageId(u64::MAX)), |entry| {
            found.insert(AccountId(entry.other.0));
            true
        });
        let mut last = 0;
        for _ in 0..limit {
            let Some(next) = pages::name_after(&self.conn, account.0, last)? else { break };
            found.insert(AccountId(next));
            last = next;
        }
        let mut found = Vec::from_iter(found);
        found.sort_unstable();
        found.truncate(limit);
        Ok(found)
    }

    fn received(&self, account: AccountId, after: MessageId, limit: usize) -> Result<Received, StorageError> {
        let mut ids = Vec::new();
        let mut read = 0;
        let mut read_to = after;
        let mut is_at_end = true;
        self.visit_mailbox(account, None, HistoryPage::After(after), &mut |entry| {
            // Whether there was room for one more.
            is_at_end = ids.len() < limit && read < MAILBOX_SCAN_MAX;
            if is_at_end {
                read += 1;
                read_to = entry.id;
                if entry.received {
                    ids.push(entry.id);
                }
            }
            is_at_end
        })?;
        Ok(Received { messages: self.messages(account, &ids)?, read_to: (!is_at_end).then_some(read_to) })
    }

    fn message_in_mailbox(&self, account: AccountId, id: MessageId) -> Result<Option<Message>, StorageError> {
        // The row says which mailboxes have the message, so the mailbox is read only to notice that a row is lost.
        let message = match self.any_message(id)? {
            Some(message) => message,
            None if self.account_exists(account)? && self.is_in_mailbox(account, id)? => self.message(account, id)?,
            None => return Ok(None),
        };
        Ok(self.record(message)?.filter(|record| record.is_in(account)).map(|record| record.message))
    }

    fn read_up_to(&self, account: AccountId, with: AccountId) -> Result<MessageId, StorageError> {
        let which = "WHERE account = ?1 AND name_id = ?2";
        let of = [Num::bound(account.0), Num::bound(with.0)];
        let mark = READS.all(&self.conn, which, of, |[.., up_to], []| MessageId(up_to))?.pop();
        Ok(mark.unwrap_or_default())
    }

    fn set_read(&mut self, account: AccountId, with: AccountId, up_to: MessageId) -> Result<(), StorageError> {
        READS.put(self.writer(), [account.0, with.0, up_to.0], [])
    }
}

impl StateStore {
    /// Visits the mailbox of an existing account or room until `visit` returns `false`: descending before an id, or ascending after one.
    /// With `with`, visits only the messages exchanged with that name.
    fn visit_mailbox(
        &self,
        account: AccountId,
        with: Option<NameId>,
        page: HistoryPage,
        visit: &mut dyn FnMut(MailboxItem) -> bool,
    ) -> Result<(), StorageError> {
        if !self.account_exists(account)? {
            return Ok(());
        }
        let mut visit = |entry: pages::MailboxEntry| {
            visit(MailboxItem { id: MessageId(entry.id), received: entry.received, other: AccountId(entry.other.0) })
        };
        match page {
            HistoryPage::After(id) => {
                let has_flushed_after = self.memtable.read().has_flushed_after(id);
                if !has_flushed_after || pages::walk(&self.conn, account.0, with, page, &mut visit)? {
                    self.visit_recent_mailbox(account, with, page, visit);
                }
            }
            HistoryPage::Before(_) => {
                if self.visit_recent_mailbox(account, with, page, &mut visit) {
                    pages::walk(&self.conn, account.0, with, page, visit)?;
                }
            }
        }
        Ok(())
    }

    /// Visits the part of a mailbox that is in the memtable, without holding its lock during `visit`. Returns whether `visit` wants more.
    fn visit_recent_mailbox(
        &self,
        account: AccountId,
        with: Option<NameId>,
        page: HistoryPage,
        mut visit: impl FnMut(pages::MailboxEntry) -> bool,
    ) -> bool {
        let mut next = Some(page);
        // Many visits end at the first entry, and each further one of a chat may take a long scan.
        let mut batch_rows = 1;
        while let Some(page) = next {
            let (some, rest) = self.memtable.read().view(account, with, page, batch_rows);
            if !some.into_iter().all(&mut visit) {
                return false;
            }
            next = rest;
            batch_rows = BATCH_ROWS_MAX.min(4 * batch_rows);
        }
        true
    }

    /// Returns whether a message is in an account's mailbox. This also works for a deleted account whose rows are still there.
    pub(in crate::state) fn is_in_mailbox(&self, account: AccountId, id: MessageId) -> Result<bool, StorageError> {
        let is_recent = self.memtable.read().has(account, id);
        Ok(is_recent || (id.0 <= MESSAGE_ID_MAX && pages::has(&self.conn, account.0, id.0)?))
    }
}
