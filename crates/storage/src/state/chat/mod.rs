//! Implements the chat rules' storage traits on SQLite, one in each file. The traits document what each method does.
//!
//! All of them share the store's connection and transaction. They combine the tables with what is kept in memory, so that no caller needs
//! to know which of the two has a message.
//!
//! | module | contains |
//! |---|---|
//! | [`crate::state::recent::write_buffer`] | messages that are not in their table yet |
//! | [`crate::state::recent::memtable`] | mailbox entries that are not on pages yet, and which of them are undelivered |
//! | [`crate::state::tables::pages`] | the mailboxes on disk, and the index of conversations |
//! | [`crate::state::recent::account_cache`] | a cache of accounts and rooms |
//! | [`crate::state::recent::inbox_counts`] | counts of undelivered messages |

mod accounts;
mod activity;
mod activity_items;
mod alerts;
pub(super) mod choices;
mod contacts;
pub(super) mod duties;
pub(super) mod facts;
mod imports;
mod inboxes;
mod incident_archives;
mod integrations;
pub(super) mod keys;
pub(super) mod links;
mod mailboxes;
mod members;
mod messages;
mod paging;
mod paging_records;
mod profiles;
mod retention;
mod rooms;
mod rows;
mod schedules;
mod subscriptions;
mod threads;
mod tickets;

use chat::{Storage, StorageBase};

use super::StateStore;
use crate::error::StorageError;

impl StorageBase for StateStore {
    type Error = StorageError;

    #[inline]
    fn format_version(&self) -> u64 {
        self.progress.format.0
    }
}

impl Storage for StateStore {}
