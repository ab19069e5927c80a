//! Compares two states of the same entries, by a digest of each table.
//!
//! Equal entries make equal states, but not equal files. Which rows are in memory (see `memtable`), and when the rows
//! of deleted accounts are removed (see `purge`), is not part of the state. So the rows in memory are merged with those
//! of the tables, and only rows that existing accounts can reach are compared.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;
use std::hash::Hash;

use chat::prelude::*;
use chat::{AccountId, MessageId, OPERATOR};
use rusqlite::Row;
use xxhash_rust::xxh3::Xxh3;

use super::tables::catalog::{ACCOUNTS, Comparison, Deletion, Description, tables_of};
use super::tables::pages;
use super::tables::rows::{self, FROM_RECIPIENT, FROM_SENDER, MESSAGE, MessageRow};
use super::{StateProgress, StateStore};
use crate::error::StorageError;
use crate::number::{Num, columns, numbers};

/// The first table in which two states differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The table's name.
    pub table: &'static str,
    /// Whether the table has fewer rows than it should, more, or the right number.
    pub rows: Ordering,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let how = match self.rows {
            Ordering::Less => "rows are missing",
            Ordering::Greater => "it has rows that do not follow from the log",
            Ordering::Equal => "a row is not what the log says",
        };
        write!(f, "the table {}: {how}", self.table)
    }
}

/// Returns the first table in which `left` differs from `right`, the reference. `None` means that the states are equal.
pub(super) fn first_difference(left: &StateStore, right: &StateStore) -> Result<Option<Difference>, StorageError> {
    let format = left.format_version().min(right.format_version());
    let compared = ComparedState::new(left)?;
    let reference = ComparedState::new(right)?;
    for table in tables_of(format) {
        let found = compared.digest(table)?;
        let expected = match table.comparison {
            Comparison::Conversations => compared.expected_conversations()?,
            _ => reference.digest(table)?,
        };
        if (found.rows, found.hasher.digest128()) != (expected.rows, expected.hasher.digest128()) {
            return Ok(Some(Difference { table: found.table, rows: found.rows.cmp(&expected.rows) }));
        }
    }
    Ok(None)
}

/// Reads every row of a state that its accounts can reach, which verifies their checksums.
pub(super) fn read_all(state: &StateStore) -> Result<(), StorageError> {
    let compared = ComparedState::new(state)?;
    tables_of(state.format_version()).try_for_each(|table| compared.digest(table).map(drop))
}

/// The count and the hash of one table's rows, taken in the order of its key.
struct RowsDigest {
    table: &'static str,
    rows: u64,
    hasher: Xxh3,
}

impl RowsDigest {
    fn new(table: &'static str) -> Self {
        Self { table, rows: 0, hasher: Xxh3::new() }
    }

    fn add(&mut self, row: impl Hash) {
        self.rows += 1;
        row.hash(&mut self.hasher);
    }
}

pub(super) struct ComparedState<'a> {
    state: &'a StateStore,
    /// The ids of the accounts and rooms that are not deleted.
    living: BTreeSet<u64>,
}

impl<'a> ComparedState<'a> {
    pub fn new(state: &'a StateStore) -> Result<Self, StorageError> {
        let living = numbers(&state.conn, "SELECT id FROM accounts WHERE living IN (1, 2)", [])?;
        Ok(Self { state, living: living.into_iter().map(|[id]| id).collect() })
    }

    fn account_exists(&self, account: u64) -> bool {
        self.living.contains(&account)
    }

    /// Returns whether the message is in the mailbox of an existing account or room.
    fn has_message(&self, id: MessageId) -> bool {
        let ends = self.state.sender_and_recipient(id).ok().flatten();
        let has =
            |account| self.account_exists(account) && self.state.is_in_mailbox(AccountId(account), id).unwrap_or(false);
        ends.is_some_and(|(from, to)| has(from.0) || has(to.0))
    }

    fn digest(&self, table: &Description) -> Result<RowsDigest, StorageError> {
        let keys = |sql| self.merged::<3>(table.name, sql, Vec::new(), |row| Ok(vec![columns(row)?]));
        match table.comparison {
            Comparison::Rows => self.rows(table),
            Comparison::Local => Ok(RowsDigest::new(table.name)),
            Comparison::Accounts => self.accounts(),
            Comparison::Messages => self.messages(),
            Comparison::Mailboxes => self.views(),
            Comparison::Inbox => self.inbox(),
            Comparison::Conversations => keys(
                "SELECT account, name_id, first FROM conversations WHERE account NOT IN (SELECT id FROM rooms)
                 ORDER BY account, name_id, first",
            ),
            Comparison::ResolvedIncidents => {
                keys("SELECT room, time, message FROM resolved_incidents ORDER BY 1, 2, 3")
            }
            Comparison::Progress => {
                let StateProgress { streams, accounts, time, digest, .. } = &self.state.progress;
                let mut all = RowsDigest::new(table.name);
                all.add((streams, accounts, time, digest));
                Ok(all)
            }
        }
    }

    fn rows(&self, table: &Description) -> Result<RowsDigest, StorageError> {
        let Description { name, key, columns, .. } = table;
        let mut digest = RowsDigest::new(name);
        let mut statement = self.state.conn.prepare(&format!("SELECT {columns}, crc FROM {name} ORDER BY {key}"))?;
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            let content = table.read(row)?;
            if !self.awaits_deletion(table, row)? {
                digest.add(content);
            }
        }
        Ok(digest)
    }

    pub fn awaits_deletion(&self, table: &Description, row: &Row<'_>) -> Result<bool, StorageError> {
        for deletion in table.deletions {
            let is_reachable = match *deletion {
                Deletion::Purged(column) => {
                    let Num(owner) = row.get(column)?;
                    self.account_exists(owner) || owner == OPERATOR.0
                }
                Deletion::WithMessage | Deletion::WithIncident => {
                    self.has_message(MessageId(row.get::<_, Num>("message")?.0))
                }
                Deletion::ByRules | Deletion::WithAccount(_) | Deletion::WithRoom(_) | Deletion::WithMailboxes => true,
            };
            if !is_reachable {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Leaves out the counts of undelivered messages, a part of which is in memory.
    fn accounts(&self) -> Result<RowsDigest, StorageError> {
        let mut digest = RowsDigest::new("accounts");
        ACCOUNTS.visit(&self.state.conn, "ORDER BY id", [], |[id, life, _, _, keys, name], texts| {
            digest.add(([id, life, keys, name], texts));
            Ok(true)
        })?;
        Ok(digest)
    }

    fn messages(&self) -> Result<RowsDigest, StorageError> {
        let mut digest = RowsDigest::new("messages");
        let mut statement = self.state.conn.prepare(&format!("SELECT {MESSAGE} FROM messages ORDER BY id"))?;
        for message in statement.query_and_then([], rows::message)? {
            let MessageRow { id, from, to, time, text, erased, .. } = message?;
            // A message that is in no mailbox may or may not have been purged yet.
            if self.account_exists(from.0) && erased & FROM_SENDER == 0
                || self.account_exists(to.0) && erased & FROM_RECIPIENT == 0
            {
                digest.add((id, from, to, time, erased, text));
            }
        }
        Ok(digest)
    }

    fn views(&self) -> Result<RowsDigest, StorageError> {
        let memtable = self.state.memtable.read();
        let recent = memtable.rows().map(|(account, row)| [account, row.id, row.received.into(), row.other.0]);
        let sql = "SELECT first, body, crc, account FROM pages ORDER BY account, first";
        self.merged("views", sql, recent.collect(), |row| {
            let account = row.get::<_, Num>(3)?.0;
            let entries = pages::read(account, row)?.entries;
            Ok(entries.iter().map(|entry| [account, entry.id, entry.received.into(), entry.other.0]).collect())
        })
    }

    fn inbox(&self) -> Result<RowsDigest, StorageError> {
        let memtable = self.state.memtable.read();
        let recent = memtable.rows().filter(|(_, row)| row.waiting.is_some()).map(|(account, row)| [account, row.id]);
        let sql = "SELECT account, id FROM inbox ORDER BY account, id";
        self.merged("inbox", sql, recent.collect(), |row| Ok(vec![columns(row)?]))
    }

    /// Returns the digest that the table `conversations` should have. Page boundaries are not part of the state, so the rows are computed
    /// from this state's own pages. Rooms need no rows.
    fn expected_conversations(&self) -> Result<RowsDigest, StorageError> {
        let mut expected = RowsDigest::new("conversations");
        for [account] in numbers(&self.state.conn, "SELECT id FROM accounts WHERE living = 1 ORDER BY id", [])? {
            let mut names = pages::names(&self.state.conn, account)?;
            names.sort_unstable();
            for [name, first] in names {
                expected.add([account, name, first]);
            }
        }
        Ok(expected)
    }

    /// Digests a table's rows for existing accounts, merged in order with the `recent` rows that are only in memory. Each row begins with
    /// its account id.
    fn merged<const N: usize>(
        &self,
        table: &'static str,
        sql: &str,
        mut recent: Vec<[u64; N]>,
        read: impl Fn(&Row<'_>) -> Result<Vec<[u64; N]>, StorageError>,
    ) -> Result<RowsDigest, StorageError> {
        recent.sort_unstable();
        let mut digest = RowsDigest::new(table);
        let mut recent = recent.into_iter().peekable();
        for some in self.state.conn.prepare(sql)?.query_and_then([], read)? {
            for flushed in some?.into_iter().filter(|row| self.account_exists(row[0])) {
                while let Some(earlier) = recent.next_if(|row| *row < flushed) {
                    digest.add(earlier);
                }
                digest.add(flushed);
            }
        }
        for row in recent {
            digest.add(row);
        }
        Ok(digest)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::state::recent::memtable::FlushLimits;
    use plainsong_consensus::{Body, Boot, Entry, Incarnation, Index, Member, ReplicaId, Term};
    use plainsong_replica::machine::{self, Origin, payload};

    const ME: Member = Member { id: ReplicaId(1), incarnation: Incarnation(0xa) };

    /// Accounts 1 to 4, of which 4 goes; mail among them, some of it delivered or erased.
    fn entries() -> Vec<Entry> {
        let mut commands: Vec<String> = (1..=4).map(|n| format!("|1|user{n}")).collect();
        let mut random = fastrand::Rng::with_seed(7);
        for _ in 0..200 {
            let from = random.u64(1..=4);
            let to = random.u64(1..=4);
            commands.push(format!("user{from}#{from}|5|user{to}|text {}", commands.len()));
        }
        commands.extend([
            "user1#1|@k|5|user2|keyed".to_owned(),
            format!("user1#1|22|{}", "0a".repeat(32)),
            "operator|@o|13|user2|$x".to_owned(),
            "user4#4|4".to_owned(),
            "|mark|1:1-80;2:9-30".to_owned(),
            "|expire|1000|100".to_owned(),
        ]);
        commands.extend((5..60).map(|id| format!("user{}#{}|8|{id}", id % 3 + 1, id % 3 + 1)));
        let entry = |(command, n): (String, u64)| {
            let origin = Origin { member: ME, boot: Boot(1), n };
            let quota = chat::Quota { retention: Some(60), ..chat::Quota::NONE };
            let body = Body::Command(payload::stamp(&payload::encode(origin, &command), quota, |_| false));
            Entry { index: Index(n), term: Term(1), time: n, body }
        };
        commands.into_iter().zip(1..).map(entry).collect()
    }

    /// The same entries, with so many to a commit, and so many messages in the memtable.
    fn state(dir: &Path, per_commit: usize, memtable: usize) -> StateStore {
        std::fs::create_dir_all(dir).expect("a folder");
        let mut state = StateStore::open(dir, ME, "choir").expect("a new state");
        state.memtable.write().pace = FlushLimits { messages_max: memtable, rows_min: 3, ..FlushLimits::default() };
        for entries in entries().chunks(per_commit) {
            state.begin().expect("begins");
            for entry in entries {
                machine::apply(&mut state, entry, &mut Vec::new()).expect("applies");
            }
            state.commit().expect("commits");
        }
        state
    }

    fn folder() -> tempfile::TempDir {
        tempfile::tempdir().expect("a temporary folder")
    }

    #[test]
    fn equal_entries_make_equal_states_however_they_were_committed() {
        let one = folder();
        let other = folder();
        let right = state(one.path(), 1_000, 1 << 16);
        for (per_commit, memtable) in [(1, 1), (7, 20), (50, 3), (1_000, 10)] {
            let left = state(&other.path().join(format!("{per_commit}-{memtable}")), per_commit, memtable);
            assert_eq!(
                first_difference(&left, &right).expect("both read"),
                None,
                "{per_commit} a commit, {memtable} memtable"
            );
        }
    }

    #[test]
    #[ignore = "slow"]
    fn the_first_table_that_differs_is_named() {
        let right = folder();
        let right = state(right.path(), 1_000, 1 << 16);
        let changes = [
            (
                "DELETE FROM pages WHERE account = 1 AND first = (SELECT max(first) FROM pages WHERE account = 1)",
                "views",
                Ordering::Less,
            ),
            (
                "DELETE FROM conversations WHERE account = 2 AND first = (SELECT max(first) FROM conversations WHERE account = 2)",
                "conversations",
                Ordering::Less,
            ),
            (
                "INSERT INTO conversations SELECT account, 99, first FROM conversations LIMIT 1",
                "conversations",
                Ordering::Greater,
            ),
            ("DELETE FROM inbox WHERE account = 3", "inbox", Ordering::Less),
            ("INSERT INTO inbox VALUES (1, 60)", "inbox", Ordering::Greater),
            ("DELETE FROM keys WHERE key = 'k'", "keys", Ordering::Less),
            ("DELETE FROM keys WHERE account = 0", "keys", Ordering::Less),
            ("DELETE FROM tickets", "tickets", Ordering::Less),
            ("DELETE FROM deliveries WHERE account = 2", "deliveries", Ordering::Less),
            ("DELETE FROM dates", "dates", Ordering::Less),
            ("DELETE FROM messages WHERE id = (SELECT max(id) FROM messages)", "messages", Ordering::Less),
        ];
        for (sql, table, how) in changes {
            let left = folder();
            // All but the last few rows are in the tables.
            let left = state(left.path(), 1, 1);
            assert!(left.conn.execute(sql, []).expect("it is meddled with") > 0, "{sql}");
            let found = first_difference(&left, &right).expect("both read").expect("they differ");
            assert_eq!((found.table, found.rows), (table, how), "{sql}: {found}");
        }
        // A row that has its checksum, and another content.
        let left = folder();
        let left = state(left.path(), 1, 1);
        let mut message = rows::message_by_id(&left.conn, MessageId(205)).expect("it is read").expect("the keyed one");
        message.text = chat::Text::from_stored("other");
        rows::replace_text(&left.conn, &message).expect("it is meddled with");
        let found = first_difference(&left, &right).expect("both read").expect("they differ");
        assert_eq!(found.to_string(), "the table messages: a row is not what the log says");
        left.conn.execute("UPDATE messages SET text = 'other' WHERE id = 150", []).expect("it is meddled with");
        assert!(first_difference(&left, &right).expect_err("its checksum").to_string().contains("message 150"));
    }
}
