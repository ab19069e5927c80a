//! Removes the rows of deleted accounts and rooms, in short steps between other work.
//!
//! A deleted account is out of reach at once: no code reads the rows of a deleted account, and ids are never reused. So
//! its rows can be removed later, and deleting a mailbox of a million messages does not delay the next entries. The
//! time of the removal is not part of the state: replicas may differ in it, but not in their answers.

use chat::prelude::*;
use chat::{AccountId, Feature, MessageId};

use super::pages;
use super::rows::{self, damaged};
use crate::db;
use crate::error::StorageError;
use crate::number::{Num, number};
use crate::state::StateStore;

/// The most rows of each table that one step deletes: a full page of a mailbox.
const PURGE_ROWS: usize = 128;

impl StateStore {
    /// Deletes one batch of the rows of a deleted account or room, in the running transaction.
    pub(crate) fn purge(&mut self) -> Result<(), StorageError> {
        if !self.purging {
            return Ok(());
        }
        let Some(account) = number(&self.conn, "SELECT account FROM purges ORDER BY account LIMIT 1", [])? else {
            self.purging = false;
            return Ok(());
        };
        if rows::account_by_id(&self.conn, AccountId(account))?.is_none_or(|row| row.living) {
            return Err(damaged(format!("account {account} is listed for purging, but is not deleted")));
        }
        self.buffer.get_mut().empty(&self.conn)?;
        let mut taken = self.purge_pages(AccountId(account))?;
        let departures = "DELETE FROM departures WHERE (room, account, brought) IN
             (SELECT room, account, brought FROM departures WHERE room = ?1 LIMIT ?2)";
        let member_records = "DELETE FROM member_records WHERE room = ?1 AND account IN
             (SELECT account FROM member_records WHERE room = ?1 LIMIT ?2)";
        let incidents = "DELETE FROM incidents WHERE id IN (SELECT id FROM incidents WHERE room = ?1 LIMIT ?2)";
        let job_heartbeats = "DELETE FROM job_heartbeats WHERE room = ?1 AND name IN
             (SELECT name FROM job_heartbeats WHERE room = ?1 LIMIT ?2)";
        let paging_rooms =
            "DELETE FROM paging_rooms WHERE room IN (SELECT room FROM paging_rooms WHERE room = ?1 LIMIT ?2)";
        let incident_records =
            "DELETE FROM incident_records WHERE id IN (SELECT id FROM incident_records WHERE room = ?1 LIMIT ?2)";
        let duties = "DELETE FROM duties WHERE room IN (SELECT room FROM duties WHERE room = ?1 LIMIT ?2)";
        let paging_conditions =
            "DELETE FROM paging_conditions WHERE room IN (SELECT room FROM paging_conditions WHERE room = ?1 LIMIT ?2)";
        let since_format = [
            (1, departures),
            (Feature::MemberRecords.format(), member_records),
            (Feature::Paging.format(), incidents),
            (Feature::Paging.format(), job_heartbeats),
            (Feature::Paging.format(), paging_rooms),
            (Feature::PageResults.format(), incident_records),
            (Feature::PageResults.format(), paging_conditions),
            (Feature::PageResults.format(), duties),
        ];
        let newer_tables =
            since_format.into_iter().filter(|(format, _)| self.format_version() >= *format).map(|(_, sql)| sql);
        let tables = [
            "DELETE FROM inbox WHERE account = ?1 AND id IN (SELECT id FROM inbox WHERE account = ?1 LIMIT ?2)",
            "DELETE FROM conversations WHERE account = ?1 AND (name_id, first) IN
             (SELECT name_id, first FROM conversations WHERE account = ?1 LIMIT ?2)",
            "DELETE FROM members WHERE (account, room) IN (SELECT account, room FROM members WHERE room = ?1 LIMIT ?2)",
            "DELETE FROM reads WHERE account = ?1 AND name_id IN (SELECT name_id FROM reads WHERE account = ?1 LIMIT ?2)",
            "DELETE FROM keys WHERE account = ?1 AND key IN (SELECT key FROM keys WHERE account = ?1 LIMIT ?2)",
            "DELETE FROM tickets WHERE account = ?1 AND at IN (SELECT at FROM tickets WHERE account = ?1 LIMIT ?2)",
        ];
        for sql in tables.into_iter().chain(newer_tables) {
            taken += self.conn.prepare_cached(sql)?.execute([account, PURGE_ROWS as u64].map(Num))?;
        }
        if taken == 0 {
            db::execute(&self.conn, "DELETE FROM purges WHERE account = ?1", [Num(account)])?;
        }
        Ok(())
    }

    /// Deletes some of the account's mailbox pages, and their messages that are in no other mailbox. Returns the number of deleted entries.
    fn purge_pages(&self, account: AccountId) -> Result<usize, StorageError> {
        let mut taken = 0;
        while taken < PURGE_ROWS
            && let Some(page) = pages::oldest(&self.conn, account.0)?
        {
            for entry in &page.entries {
                let message = self.message(account, MessageId(entry.id))?;
                let other = message.other(account);
                if other == account || message.erased != 0 || !self.is_in_mailbox(other, message.id)? {
                    self.delete_message(message.id)?;
                }
            }
            taken += page.entries.len();
            pages::delete_page(&self.conn, account.0, page.first)?;
        }
        Ok(taken)
    }
}
