//! The storage that the rules use: maps in tests and in the simulation, SQLite in the server.
//!
//! Each subject has its own trait, and [`Storage`] is their sum. No trait promises durability: the caller wraps commands and their index
//! in a transaction. `plainsong_testkit::conformance` checks an implementation against the documentation of these traits.

mod accounts;
mod activity;
mod activity_items;
mod base;
mod choices;
pub(crate) mod encoding;
mod facts;
mod imports;
mod inboxes;
mod integrations;
mod keys;
mod links;
mod mailboxes;
mod members;
mod messages;
mod names;
pub(crate) mod pager;
mod profiles;
mod retention;
mod rooms;
pub(crate) mod rows;
mod subscriptions;
mod threads;
mod tickets;

pub use accounts::{Account, AccountStorage};
pub use activity::{ActivityRecord, ActivityStorage};
pub use activity_items::{ActivityItemStorage, ItemCause, ItemRecord};
pub use base::StorageBase;
pub use choices::ChoiceStorage;
pub use encoding::Encoding;
pub use facts::FactStorage;
pub use imports::ImportStorage;
pub use inboxes::InboxStorage;
pub use integrations::{IntegrationFilter, IntegrationStorage};
pub use keys::{IdempotencyRecord, KeyStorage, OPERATOR};
pub use links::LinkStorage;
pub use mailboxes::{HistoryPage, HistoryPosition, MailboxItem, MailboxStorage, Received};
pub use members::{MemberStorage, UnreadKind, UnreadTally};
pub use messages::{Envelope, MessageRecord, MessageStorage, RecordVisitor};
pub use names::{AccountNames, NameChanges, NamesSnapshot, NetNameChanges};
pub use profiles::ProfileStorage;
pub use retention::{AgreedTime, Delivery, RetentionStorage};
pub use rooms::RoomStorage;
pub use rows::{Row, RowOwner, RowStorage};
pub use subscriptions::{Subscribed, SubscriptionStorage};
pub use threads::{ThreadRecord, ThreadStorage};
pub use tickets::TicketStorage;

use pager::{
    AlertStorage, ContactStorage, IncidentArchiveStorage, PagingRecordStorage, PagingStorage, ScheduleStorage,
};

/// The storage of accounts, rooms and messages that applying a command needs. It combines the traits for each subject. To call their
/// methods on a concrete type, import [`crate::prelude`].
///
/// Every method is deterministic: it depends only on the calls made before.
///
/// Any account id, any id after which to continue and any range may be passed, up to `u64::MAX`. An account that does not exist (deleted,
/// or never created) has no messages and no idempotency keys, and an empty range contains nothing. Ids and indexes that are *written* fit
/// an `i64`. The digest in an [`IdempotencyRecord`] takes all 64 bits.
pub trait Storage:
    AccountStorage
    + ActivityItemStorage
    + ActivityStorage
    + AlertStorage
    + ChoiceStorage
    + ContactStorage
    + FactStorage
    + ImportStorage
    + InboxStorage
    + IncidentArchiveStorage
    + IntegrationStorage
    + KeyStorage
    + LinkStorage
    + MailboxStorage
    + MemberStorage
    + MessageStorage
    + PagingRecordStorage
    + PagingStorage
    + ProfileStorage
    + RetentionStorage
    + RoomStorage
    + RowStorage
    + ScheduleStorage
    + SubscriptionStorage
    + ThreadStorage
    + TicketStorage
{
}
