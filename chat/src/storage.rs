//! The storage that the rules use: maps in tests and in the simulation, SQLite in the server.
//!
//! Each subject has its own trait, and [`Storage`] is their sum. No trait promises durability: the caller wraps commands and their index
//! in a transaction. `plainsong_testkit::conformance` checks an implementation against the documentation of these traits.

pub(super) mod accounts;
pub(super) mod activity;
pub(super) mod activity_items;
pub(super) mod base;
pub(super) mod choices;
pub(super) mod encoding;
pub(super) mod facts;
pub(super) mod imports;
pub(super) mod inboxes;
pub(super) mod integrations;
pub(super) mod keys;
pub(super) mod links;
pub(super) mod mailboxes;
pub(super) mod members;
pub(super) mod messages;
pub(super) mod names;
pub(super) mod profiles;
pub(super) mod retention;
pub(super) mod rooms;
pub(super) mod rows;
pub(super) mod subscriptions;
pub(super) mod threads;
pub(super) mod tickets;

use crate::{
    AlertStorage, ContactStorage, IncidentArchiveStorage, PagingRecordStorage, PagingStorage, ScheduleStorage,
};
use accounts::AccountStorage;
use activity::ActivityStorage;
use activity_items::ActivityItemStorage;
use choices::ChoiceStorage;
use facts::FactStorage;
use imports::ImportStorage;
use inboxes::InboxStorage;
use integrations::IntegrationStorage;
use keys::KeyStorage;
use links::LinkStorage;
use mailboxes::MailboxStorage;
use members::MemberStorage;
use messages::MessageStorage;
use profiles::ProfileStorage;
use retention::RetentionStorage;
use rooms::RoomStorage;
use rows::RowStorage;
use subscriptions::SubscriptionStorage;
use threads::ThreadStorage;
use tickets::TicketStorage;

/// The storage of accounts, rooms and messages that applying a command needs. It combines the traits for each subject. To call their
/// methods on a concrete type, import [`crate::prelude`].
///
/// Every method is deterministic: it depends only on the calls made before.
///
/// Any account id, any id after which to continue and any range may be passed, up to `u64::MAX`. An account that does not exist (deleted,
/// or never created) has no messages and no idempotency keys, and an empty range contains nothing. Ids and indexes that are *written* fit
/// an `i64`. The digest in an [`IdempotencyRecord`](crate::IdempotencyRecord) takes all 64 bits.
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
