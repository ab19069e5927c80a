//! A storage made of maps: for tests, and for the simulation, which holds a whole cluster of them.
//!
//! Two such storages are equal exactly when they hold the same state.

mod accounts;
mod activity;
mod activity_items;
mod alerts;
mod choices;
mod contacts;
mod facts;
mod imports;
mod inboxes;
mod incident_archives;
mod integrations;
mod keys;
mod links;
mod mailboxes;
mod members;
mod messages;
mod paging;
mod profiles;
mod retention;
mod rooms;
mod rows;
mod schedules;
mod subscriptions;
mod threads;
mod tickets;

use std::collections::BTreeMap;
use std::convert::Infallible;

use chat::{
    AccountId, Integration, IntegrationId, KeyReadings, Link, LinkId, MessageId, Name, Profile, Room, RowOwner,
    Storage, StorageBase, ThreadRecord,
};

/// The result of an operation on maps, which cannot fail.
type MapResult<T> = Result<T, Infallible>;

/// An in-memory `Storage`, for tests and the simulation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MapStorage {
    format: u64,
    accounts: accounts::Accounts,
    activity: activity::Activity,
    alerts: BTreeMap<MessageId, alerts::StoredAlerts>,
    archives: incident_archives::Archives,
    choices: choices::Choices,
    /// The mailbox of each existing account and room, with the account's keys and tickets.
    mailboxes: BTreeMap<AccountId, mailboxes::MapMailbox>,
    /// The read marks of direct chats, by account and by the first account of the other name.
    read_marks: BTreeMap<(AccountId, AccountId), MessageId>,
    /// The sender of each message, and the account or room to which it went.
    parties: BTreeMap<MessageId, (AccountId, AccountId)>,
    clock: messages::MessageClock,
    facts: facts::AllFacts,
    imports: imports::Imports,
    items: activity_items::Items,
    rooms: BTreeMap<Name, Room>,
    members: members::Members,
    operator_keys: keys::Keys,
    paging: paging::Paging,
    phones: contacts::Phones,
    profiles: BTreeMap<AccountId, Profile>,
    integrations: BTreeMap<IntegrationId, Integration>,
    key_readings: BTreeMap<IntegrationId, KeyReadings>,
    links: BTreeMap<LinkId, Link>,
    retention: retention::Retention,
    rows: BTreeMap<RowOwner, rows::OwnedRows>,
    schedules: schedules::Schedules,
    subscriptions: subscriptions::Subscriptions,
    /// By room and root.
    threads: BTreeMap<(AccountId, MessageId), ThreadRecord>,
}

impl MapStorage {
    /// Creates an empty storage.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the answer to a read, or the code of its refusal.
    pub fn read<R: chat::Read>(&self, read: R) -> Result<R::Answer, chat::ErrCode> {
        let Ok(answer) = read.run(self);
        answer
    }

    /// Sets the log format under which later commands are applied.
    pub fn set_format(&mut self, format: u64) {
        self.format = format;
    }
}

impl StorageBase for MapStorage {
    type Error = Infallible;

    fn format_version(&self) -> u64 {
        self.format
    }
}

impl Storage for MapStorage {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conformance;

    #[test]
    fn map_storage_passes_the_conformance_checks() {
        for (name, check) in conformance::checks() {
            println!("{name}");
            check(&mut MapStorage::new());
        }
    }
}
