//! Lists what a backup or a replica holds, so that they can be compared on another machine. It has no text and no secret.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use chat::prelude::*;
use chat::{AccountId, Command, IntegrationFilter, Name};
use plainsong_command::progress::ProgressLine;
use plainsong_consensus::{Body, ClusterId, Index, Term};
use plainsong_replica::machine::payload;
use plainsong_storage::series::Extent;
use plainsong_storage::{CurrentState, LogReader, StateStore, StorageError, is_backup};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// How long to wait for a running replica to write its state, before the rest of its log is applied to a copy. One that was killed never does.
const WRITTEN_WITHIN: Duration = Duration::from_millis(1_500);
/// How much of the log is read at a time.
const READ_BYTES_MAX: usize = 1 << 20;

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

/// What people, their programs and the operator have stored. What the cluster writes by itself is left out.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Inventory {
    pub end: LogEnd,
    /// Whether the log includes all of the backup's. If it is compacted too far to tell, it counts as if it did.
    pub continues_backup: bool,
    /// The accounts that exist, by id.
    pub accounts: BTreeMap<u64, Account>,
    /// In the order of their ids.
    pub messages: Vec<Message>,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Account {
    pub name: String,
    /// A fingerprint of the password's hash.
    pub password: u64,
    pub is_suspended: bool,
    /// Its tickets, keys, phones, private rooms and role. Invitations and reset links are not among them, because a restore revokes all.
    pub rights: Vec<Right>,
}

/// Something that can be revoked.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct Right {
    /// The id of the entry that has granted it, if that is recorded.
    pub since: Option<u64>,
    pub fingerprint: u64,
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
}

type MessageFields = (u64, u64, u64, u32, u8);

impl From<MessageFields> for Message {
    fn from((id, time, sender, text, holders): MessageFields) -> Self {
        Self { id, time, sender, text, holders }
    }
}

impl From<Message> for MessageFields {
    fn from(Message { id, time, sender, text, holders }: Message) -> Self {
        (id, time, sender, text, holders)
    }
}

impl Inventory {
    /// Reads a backup, or a data directory whose replica may be running, to compare it with the backup that ends at `backup`. Returns
    /// `None` if it has no cluster's data.
    pub fn of(dir: &Path, backup: LogEnd) -> Result<Option<Self>, StorageError> {
        let end = match Extent::of(dir) {
            Ok(Some(extent)) => LogEnd::from(extent),
            Ok(None) | Err(StorageError::NoLog(_)) => return Ok(None),
            Err(error) => return Err(error),
        };
        let state = CurrentState::open(dir, if is_backup(dir) { Duration::ZERO } else { WRITTEN_WITHIN })?;
        let state = state.store();
        let log = LogReader::open(dir)?;
        let is_related = end.origin == backup.origin;
        let continues_backup =
            is_related && log.has(Index(backup.last), Term(backup.term), backup.time)? != Some(false);
        let automatic = if is_related { pager_entries(&log, Index(backup.last))? } else { BTreeSet::new() };
        let mut accounts = read_accounts(state)?;
        let rooms = add_rights_in_rooms(state, &mut accounts)?;
        let pager = state.first_account_named(&Name::pager())?;
        let mut messages = Vec::new();
        let mut progress = ProgressLine::of("reading", 0, "messages");
        state.visit_messages(|message| {
            let exists = |id: AccountId| accounts.contains_key(&id.0) || rooms.contains(&id);
            let [sender, recipient] = message.holders.map(|holder| u8::from(holder.is_some_and(exists)));
            let holders = sender | recipient << 1;
            if holders != 0 && Some(message.from) != pager && !automatic.contains(&message.id.0) {
                let text = crc32fast::hash(message.text.as_bytes());
                messages.push(Message {
                    id: message.id.0,
                    time: message.time.0,
                    sender: message.from.0,
                    text,
                    holders,
                });
            }
            progress.so_far(messages.len() as u64);
        })?;
        Ok(Some(Self { end, continues_backup, accounts, messages }))
    }
}

/// Returns the ids of the pager's own entries after `after`. The incident of a missed heartbeat is one, although it has an account's name.
fn pager_entries(log: &LogReader, mut after: Index) -> Result<BTreeSet<u64>, StorageError> {
    let mut ids = BTreeSet::new();
    let (Some(record), last) = (log.founding()?, log.last()?) else { return Ok(ids) };
    while after < last {
        let entries = log.read(after.next(), last, READ_BYTES_MAX)?;
        after = entries.last().map_or(last, |entry| entry.index);
        for entry in entries {
            let Body::Command(bytes) = &entry.body else { continue };
            if let Some(Command::Paging(_)) = payload::decode(bytes).ok().and_then(|it| Command::parse(it.command)) {
                ids.insert(record.mode.id(entry.term, entry.index));
            }
        }
    }
    Ok(ids)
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
        let tickets =
            state.tickets(id)?.into_iter().map(|(ticket, hash)| Right::new(Some(ticket.0), &hash.to_string()));
        let mut rights = Vec::from_iter(tickets);
        rights.extend(state.feed_key(id)?.map(|key| Right::new(None, &key.hash.to_string())));
        rights.extend(state.profile(id)?.is_admin.then(|| Right::new(None, "admin")));
        rights
            .extend(state.contacts(id)?.phones().map(|phone| Right::new(Some(phone.version), phone.address.as_str())));
        let hash = password.as_ref().and_then(|hash| hash.without_suspension());
        let account = Account {
            name: name.to_string(),
            password: hash.map_or(0, |hash| fingerprint(hash.as_str())),
            is_suspended: password.is_some_and(|hash| hash.is_suspended()),
            rights,
        };
        accounts.insert(id.0, account);
    }
    Ok(accounts)
}

/// Adds the integration keys, and the memberships in private rooms. Returns the ids of all rooms.
fn add_rights_in_rooms(
    state: &StateStore,
    accounts: &mut BTreeMap<u64, Account>,
) -> Result<BTreeSet<AccountId>, StorageError> {
    let mut rooms = Vec::new();
    state.rooms(None, &mut |room| {
        rooms.push(room);
        true
    })?;
    for room in &rooms {
        let keys = state.integrations(IntegrationFilter::Room(room.id))?.into_iter();
        let keys = keys.map(|key| (key.program, Right::new(Some(key.id.0), &key.hash.to_string())));
        let members = if room.open { Vec::new() } else { state.members(room.id, None, usize::MAX)? };
        let members =
            members.iter().map(|member| (member.account, Right::new(Some(member.joined), room.name.as_str())));
        for (holder, right) in keys.chain(members) {
            accounts.entry(holder.0).and_modify(|account| account.rights.push(right));
        }
    }
    Ok(rooms.iter().map(|room| room.id).collect())
}

impl Right {
    fn new(since: Option<u64>, what: &str) -> Self {
        Self { since, fingerprint: fingerprint(what) }
    }
}

fn fingerprint(text: &str) -> u64 {
    u64::from_be_bytes(*Sha256::digest(text).first_chunk().expect("it has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testkit::store;

    /// Ann is the account 2, and #ops is 3.
    const START: [&str; 2] = ["|1|ann", "ann#2|14|#ops"];
    /// The end of a backup with that start.
    const END: LogEnd = LogEnd { origin: 7, cluster: 7, last: 3, term: 1, time: 3 };

    fn inventory(commands: &[&str], backup: LogEnd) -> Inventory {
        let dir = tempfile::tempdir().expect("a temporary folder");
        store(dir.path(), END.origin, &[&START, commands].concat());
        Inventory::of(dir.path(), backup).expect("it reads").expect("it is founded")
    }

    fn ids(inventory: &Inventory) -> Vec<u64> {
        inventory.messages.iter().map(|message| message.id).collect()
    }

    #[test]
    fn a_log_continues_a_backup_only_if_it_has_its_last_entry_and_its_origin() {
        let backups = [END, LogEnd { time: 4, ..END }, LogEnd { last: 9, ..END }, LogEnd { origin: 8, ..END }];
        assert_eq!(backups.map(|backup| inventory(&["|1|bob"], backup).continues_backup), [true, false, false, false]);
    }

    #[test]
    fn a_missed_heartbeat_after_the_backup_is_left_out_unless_that_is_of_another_cluster() {
        let commands = ["ann#2|40|#ops|job|1h", "|missed|3|job|4", "ann#2|5|#ops|x"];
        assert_eq!(ids(&inventory(&commands, END)), [6]);
        assert_eq!(ids(&inventory(&commands, LogEnd { origin: 8, ..END })), [5, 6]);
    }

    #[test]
    fn the_messages_of_the_pager_and_those_that_nobody_has_are_left_out() {
        let reminded = ["ann#2|5|#ops|x", "ann#2|77|4|1", "|tell|2"];
        assert_eq!(ids(&inventory(&reminded, END)), [4]);
        // The deletion of an account leaves most of its messages to later entries.
        let deleted = [&["|1|bob"][..], &["bob#4|5|bob|x"; 2_000], &["bob#4|4"]].concat();
        assert_eq!(ids(&inventory(&deleted, END)), [0; 0]);
    }

    #[test]
    fn only_the_membership_in_a_private_room_is_a_right() {
        let rights = |commands| inventory(commands, END).accounts[&2].rights.len();
        assert_eq!([rights(&[]), rights(&["ann#2|20|#ops|access|closed"])], [0, 1]);
    }
}
