//! Lists what a backup or a replica holds, so that they can be compared on another machine. It has no text and no secret.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use chat::prelude::*;
use chat::{AccountId, Name};
use plainsong_command::progress::ProgressLine;
use plainsong_consensus::{ClusterId, Index, Term};
use plainsong_storage::series::Extent;
use plainsong_storage::{CurrentState, Item, ItemKind, StateStore, StorageError, fingerprint, is_backup};
use serde::{Deserialize, Serialize};

use super::history::{History, OwnWork};

/// How long to wait for a running replica to write its state, before the rest of its log is applied to a copy. One that was killed never does.
pub(super) const WRITTEN_WITHIN: Duration = Duration::from_millis(1_500);

/// The fields of an [`Extent`] that another machine needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct LogEnd {
    pub origin: u64,
    pub cluster: u64,
    pub last: u64,
    pub term: u64,
    pub time: u64,
}

impl From<Extent> for LogEnd {
    fn from(Extent { origin, cluster, last, term, time, .. }: Extent) -> Self {
        Self { origin: origin.0, cluster: cluster.0, last: last.0, term: term.0, time }
    }
}

impl From<LogEnd> for Extent {
    fn from(LogEnd { origin, cluster, last, term, time }: LogEnd) -> Self {
        let (origin, cluster) = (ClusterId(origin), ClusterId(cluster));
        Self { origin, cluster, last: Index(last), term: Term(term), time, founded_at: None }
    }
}

/// What people, their programs and the operator have stored.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Inventory {
    pub history: History,
    /// The accounts that exist, by id.
    pub accounts: BTreeMap<u64, Account>,
    /// The rooms that exist, by id.
    pub rooms: BTreeMap<u64, Room>,
    /// Those that somebody has, in the order of their ids.
    pub messages: Vec<Message>,
    /// All else, sorted by [`Item::identity`].
    pub items: Vec<Item>,
    /// The ids of the subscriptions that the cluster has removed by itself since the backup, in ascending order.
    pub lapsed_subscriptions: Vec<u64>,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Account {
    pub name: String,
    /// A fingerprint of the password's hash.
    pub password: u64,
    pub is_suspended: bool,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Room {
    pub name: String,
    pub is_private: bool,
}

/// It is sent as a list, because there can be millions.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(from = "MessageFields", into = "MessageFields")]
pub(crate) struct Message {
    pub id: u64,
    pub time: u64,
    pub sender: u64,
    /// The checksum of its text.
    pub text: u32,
    /// One bit for the sender and one for the recipient, if they still have it.
    pub holders: u8,
    /// Whether the cluster has written it by itself.
    pub is_automatic: bool,
}

type MessageFields = (u64, u64, u64, u32, u8, bool);

impl From<MessageFields> for Message {
    fn from((id, time, sender, text, holders, is_automatic): MessageFields) -> Self {
        Self { id, time, sender, text, holders, is_automatic }
    }
}

impl From<Message> for MessageFields {
    fn from(Message { id, time, sender, text, holders, is_automatic }: Message) -> Self {
        (id, time, sender, text, holders, is_automatic)
    }
}

impl Inventory {
    /// Reads a backup, or a data directory whose replica may be running, to compare it with the backup that ends at `backup`. Returns
    /// `None` if it has no cluster's data.
    pub fn of(dir: &Path, backup: LogEnd) -> Result<Option<Self>, StorageError> {
        let Some(history) = History::of(dir, backup)? else { return Ok(None) };
        let state = CurrentState::open(dir, if is_backup(dir) { Duration::ZERO } else { WRITTEN_WITHIN })?;
        let shared = if history.continues_backup { backup.last } else { 0 };
        Self::of_state(state.store(), history, &OwnWork::after(dir, shared)?).map(Some)
    }

    pub(super) fn of_state(state: &StateStore, history: History, own_work: &OwnWork) -> Result<Self, StorageError> {
        let (accounts, rooms) = (read_accounts(state)?, read_rooms(state)?);
        let pager = state.first_account_named(&Name::pager())?;
        let is_automatic =
            |entry: u64, by: u64| Some(AccountId(by)) == pager || own_work.pager_entries.contains(&entry);
        let mut items = state.items()?;
        items.retain(|item| item.kind != ItemKind::Answer || !is_automatic(item.since, item.owner));
        let mut messages = Vec::new();
        let mut progress = ProgressLine::of("reading", 0, "messages");
        state.visit_messages(|message| {
            let exists = |id: AccountId| accounts.contains_key(&id.0) || rooms.contains_key(&id.0);
            let [sender, recipient] = message.holders.map(|holder| u8::from(holder.is_some_and(exists)));
            let holders = sender | recipient << 1;
            if holders != 0 {
                messages.push(Message {
                    id: message.id.0,
                    time: message.time.0,
                    sender: message.from.0,
                    text: crc32fast::hash(message.text.as_bytes()),
                    holders,
                    is_automatic: is_automatic(message.id.0, message.from.0),
                });
            }
            progress.so_far(messages.len() as u64);
        })?;
        let lapsed_subscriptions = own_work.lapsed_subscriptions.iter().copied().collect();
        Ok(Self { history, accounts, rooms, messages, items, lapsed_subscriptions })
    }

    /// Returns the name of an account or a room that exists.
    pub fn name_of(&self, id: u64) -> Option<&str> {
        let account = self.accounts.get(&id).map(|account| &*account.name);
        account.or_else(|| self.rooms.get(&id).map(|room| &*room.name))
    }

    pub fn message(&self, id: u64) -> Option<&Message> {
        self.messages.binary_search_by_key(&id, |message| message.id).ok().map(|position| &self.messages[position])
    }

    /// Returns its own version of another inventory's item.
    pub fn item(&self, like: &Item) -> Option<&Item> {
        self.items.binary_search_by_key(&like.identity(), Item::identity).ok().map(|position| &self.items[position])
    }
}

fn read_accounts(state: &StateStore) -> Result<BTreeMap<u64, Account>, StorageError> {
    let mut names = Vec::new();
    state.names(None, &mut |name| {
        names.push(name.clone());
        true
    })?;
    let mut accounts = BTreeMap::new();
    for name in &names {
        let Some(chat::Account { id, password, .. }) = state.account(name)? else { continue };
        let hash = password.as_ref().and_then(|hash| hash.without_suspension());
        let account = Account {
            name: name.to_string(),
            password: hash.map_or(0, |hash| fingerprint(hash.as_str())),
            is_suspended: password.is_some_and(|hash| hash.is_suspended()),
        };
        accounts.insert(id.0, account);
    }
    Ok(accounts)
}

pub(super) fn read_rooms(state: &StateStore) -> Result<BTreeMap<u64, Room>, StorageError> {
    let mut rooms = BTreeMap::new();
    state.rooms(None, &mut |room| {
        rooms.insert(room.id.0, Room { name: room.name.to_string(), is_private: !room.open });
        true
    })?;
    Ok(rooms)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testkit::store;

    /// Ann is the account 2, and #ops is 3.
    const START: [&str; 2] = ["|1|ann", "ann#2|14|#ops"];
    /// The end of a backup with that start.
    const END: LogEnd = LogEnd { origin: 7, cluster: 7, last: 3, term: 1, time: 3 };

    /// Returns the id of each message, and whether it is automatic.
    fn messages(commands: &[&str]) -> Vec<(u64, bool)> {
        let dir = tempfile::tempdir().expect("a temporary folder");
        store(dir.path(), END.origin, &[&START, commands].concat());
        let inventory = Inventory::of(dir.path(), END).expect("it reads").expect("it is founded");
        inventory.messages.iter().map(|message| (message.id, message.is_automatic)).collect()
    }

    #[test]
    fn a_missed_heartbeat_and_a_message_of_the_pager_are_automatic() {
        assert_eq!(messages(&["ann#2|40|#ops|job|1h", "|missed|3|job|4", "ann#2|5|#ops|x"]), [(5, true), (6, false)]);
        assert_eq!(messages(&["ann#2|5|#ops|x", "ann#2|77|4|1", "|tell|2"]), [(4, false), (6, true)]);
    }

    #[test]
    fn the_messages_that_nobody_has_are_left_out() {
        // The deletion of an account leaves most of its messages to later entries.
        let deleted = [&["|1|bob"][..], &["bob#4|5|bob|x"; 2_000], &["bob#4|4"]].concat();
        assert_eq!(messages(&deleted), []);
    }
}
