//! The tables of `state.db`, designed for speed and size.
//!
//! A message takes one row in `messages`, an entry on a page of each of the two mailboxes, and, if it is not delivered
//! soon, a row in `inbox`. Names are stored once, with the account, also for deleted accounts: their messages keep the
//! name.

use chat::Millis;
use plainsong_consensus::{Boot, Format, Incarnation, Index, Member, ReplicaId};
use rusqlite::{Connection, OptionalExtension as _, TransactionBehavior, params};

use crate::db;
use crate::error::{STATE, StorageError};
use crate::log::LogOwner;
use crate::number::{Bits, Num};

use super::rows;
use super::rows::damaged;
use crate::state::StateProgress;
use crate::state::recent::memtable::FlushPosition;

/// The name of the state's database file.
pub(crate) const FILE: &str = STATE;

/// The version of the tables of release 0.2.0. Later tables are added by [`super::migrations`], because a replica whose log was compacted
/// could not derive its state again. The file's `user_version` is its format.
const SCHEMA: u64 = 8;

/// Creates the tables of a new state.
///
/// - `accounts.undelivered` and `accounts.keys` count the account's rows in `inbox` and `keys`, and `accounts.undelivered_bytes` sums the
///   texts of the former, so that a login and a limited `send` need not count. `meta.accounts` counts the existing accounts.
/// - `accounts.living` is 0 for a deleted account or room, 1 for an account, and 2 for a room. The other properties of an existing room are
///   in `rooms`, and its mailbox is in `pages`, like that of an account. See [`super::rooms`].
/// - `members` lists the accounts in rooms. `reads` says how far an account has read its conversation with a name.
/// - `accounts.name_id` is the first account that ever had this name. Histories are looked up by it. See [`rows::NameId`].
/// - `pages` holds the mailboxes: see [`super::pages`]. `conversations` says on which pages a name occurs, so that the history with one
///   name need not scan them all.
/// - `messages.erased` says from which mailboxes a message was erased ([`rows::FROM_SENDER`], [`rows::FROM_RECIPIENT`]), because the
///   mailbox entries in memory are rebuilt from the messages.
/// - A message to oneself has one mailbox entry, which counts as received.
/// - `messages.waiting` says whether a message is undelivered while it is in the memtable (above `meta.filed_to`); later, its row in
///   `inbox` says so. See [`crate::state::recent::memtable`], also for the other numbers of `meta`.
/// - `tickets` holds the SHA-256 of each ticket, and in `at` the entry that created it. The `keys` of account 0 belong to operators.
/// - `crc` covers all other columns of its row, and `meta.crc` also covers all `streams`. See [`super::rows`].
/// - `deliveries` says which entry delivered what, while a retention is in force ([`chat::Delivery`]). `dates` records the time at some
///   entries ([`chat::AgreedTime`]).
/// - `meta.time` is the time of the newest message, and `falls` says where time went backwards ([`chat::MessageStorage::last_clock_regression`]).
/// - `purges` lists the deleted accounts whose rows still have to be removed.
const TABLES: &str = "
    CREATE TABLE meta (
        one INTEGER PRIMARY KEY CHECK (one = 1), schema INTEGER NOT NULL, cluster TEXT NOT NULL,
        incarnation INTEGER NOT NULL, applied INTEGER NOT NULL, digest INTEGER NOT NULL,
        filed_to INTEGER NOT NULL, filing_to INTEGER NOT NULL, cursor_account INTEGER NOT NULL,
        cursor_id INTEGER NOT NULL, accounts INTEGER NOT NULL, time INTEGER NOT NULL, crc INTEGER NOT NULL) STRICT;
    CREATE TABLE streams (
        replica INTEGER NOT NULL, incarnation INTEGER NOT NULL, boot INTEGER NOT NULL, n INTEGER NOT NULL,
        PRIMARY KEY (replica, incarnation)) STRICT, WITHOUT ROWID;
    CREATE TABLE accounts (
        id INTEGER PRIMARY KEY, living INTEGER NOT NULL, undelivered INTEGER NOT NULL,
        undelivered_bytes INTEGER NOT NULL, keys INTEGER NOT NULL, name_id INTEGER NOT NULL, name TEXT NOT NULL,
        password TEXT, crc INTEGER NOT NULL) STRICT;
    CREATE UNIQUE INDEX names ON accounts (name) WHERE living = 1;
    CREATE UNIQUE INDEX room_names ON accounts (name) WHERE living = 2;
    CREATE INDEX all_names ON accounts (name);
    CREATE TABLE rooms (
        id INTEGER PRIMARY KEY, open INTEGER NOT NULL, owner INTEGER NOT NULL, members INTEGER NOT NULL,
        newest INTEGER NOT NULL, oldest INTEGER NOT NULL, topic TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
    CREATE INDEX rooms_by_age ON rooms (oldest, id) WHERE oldest > 0;
    CREATE TABLE members (
        account INTEGER NOT NULL, room INTEGER NOT NULL, joined INTEGER NOT NULL, brought INTEGER NOT NULL,
        read INTEGER NOT NULL, name TEXT NOT NULL, crc INTEGER NOT NULL, PRIMARY KEY (account, room)) STRICT, WITHOUT ROWID;
    CREATE UNIQUE INDEX members_by_name ON members (room, name);
    CREATE UNIQUE INDEX members_by_age ON members (room, joined);
    CREATE TABLE reads (
        account INTEGER NOT NULL, name_id INTEGER NOT NULL, up_to INTEGER NOT NULL, crc INTEGER NOT NULL,
        PRIMARY KEY (account, name_id)) STRICT, WITHOUT ROWID;
    CREATE TABLE messages (
        id INTEGER PRIMARY KEY, waiting INTEGER NOT NULL, erased INTEGER NOT NULL, sender INTEGER NOT NULL, recipient INTEGER NOT NULL,
        time INTEGER NOT NULL, text TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
    CREATE TABLE pages (
        account INTEGER NOT NULL, first INTEGER NOT NULL, body BLOB NOT NULL, crc INTEGER NOT NULL,
        PRIMARY KEY (account, first)) STRICT, WITHOUT ROWID;
    CREATE TABLE conversations (
        account INTEGER NOT NULL, name_id INTEGER NOT NULL, first INTEGER NOT NULL,
        PRIMARY KEY (account, name_id, first)) STRICT, WITHOUT ROWID;
    CREATE TABLE inbox (
        account INTEGER NOT NULL, id INTEGER NOT NULL, PRIMARY KEY (account, id)) STRICT, WITHOUT ROWID;
    CREATE TABLE keys (
        account INTEGER NOT NULL, key TEXT NOT NULL, at INTEGER NOT NULL, time INTEGER NOT NULL, request INTEGER NOT NULL,
        outcome TEXT NOT NULL, crc INTEGER NOT NULL, PRIMARY KEY (account, key)) STRICT, WITHOUT ROWID;
    CREATE UNIQUE INDEX keys_by_age ON keys (account, at);
    CREATE TABLE tickets (
        account INTEGER NOT NULL, at INTEGER NOT NULL, hash TEXT NOT NULL, crc INTEGER NOT NULL,
        PRIMARY KEY (account, at)) STRICT, WITHOUT ROWID;
    CREATE TABLE deliveries (
        at INTEGER NOT NULL, n INTEGER NOT NULL, time INTEGER NOT NULL, account INTEGER NOT NULL,
        first INTEGER NOT NULL, last INTEGER NOT NULL, crc INTEGER NOT NULL, PRIMARY KEY (at, n)) STRICT, WITHOUT ROWID;
    CREATE TABLE dates (upto INTEGER PRIMARY KEY, time INTEGER NOT NULL, crc INTEGER NOT NULL) STRICT;
    CREATE TABLE falls (upto INTEGER PRIMARY KEY, time INTEGER NOT NULL, crc INTEGER NOT NULL) STRICT;
    CREATE TABLE purges (account INTEGER PRIMARY KEY) STRICT;
";

/// Creates the state's tables in a new file. Fails with `ForeignState` if an existing file was derived from another
/// log.
pub(crate) fn prepare(conn: &mut Connection, me: Member, cluster: &str) -> Result<(), StorageError> {
    let owner = Owner { cluster: cluster.to_owned(), incarnation: me.incarnation };
    let tx = conn.transaction_with_behavior(TransactionBehavior::Immediate)?;
    if tx.table_exists(None, "meta")? {
        // A damaged owner is damage, not another's state.
        if load(&tx)?.0 != owner {
            return Err(StorageError::ForeignState);
        }
    } else {
        tx.execute_batch(TABLES)?;
        let sql = "INSERT INTO meta VALUES (1, ?1, ?2, ?3, 0, 0, 0, 0, 0, 0, 0, 0, ?4)";
        let crc = crc(&owner, &StateProgress::default());
        tx.execute(sql, params![Num(SCHEMA), cluster, Bits(me.incarnation.0), crc])?;
    }
    Ok(tx.commit()?)
}

/// Creates the indexes that belong to no log format, if they are missing. They change the effect of no entry, and SQLite keeps them up to
/// date under an earlier release too, so they do not prevent a rollback.
pub(crate) fn add_local_indexes(conn: &Connection) -> Result<(), StorageError> {
    if conn.table_exists(None, "notes")? {
        conn.execute_batch("CREATE INDEX IF NOT EXISTS replies ON notes (number, message) WHERE kind = 1")?;
    }
    Ok(())
}

/// Returns a state's applied index and digest. Fails if this release cannot read the state, or if `cluster` is given and differs.
pub(crate) fn position(conn: &Connection, cluster: Option<&str>) -> Result<(Index, u64), StorageError> {
    let (owner, progress) = load(conn)?;
    if cluster.is_some_and(|cluster| cluster != owner.cluster) {
        return Err(StorageError::ForeignState);
    }
    Ok((progress.applied, progress.digest))
}

/// Returns a state's applied index and digest. Fails with `ForeignState` unless the state belongs to `owner`'s log.
pub(crate) fn position_for(conn: &Connection, owner: &LogOwner) -> Result<(Index, u64), StorageError> {
    let (found, progress) = load(conn)?;
    if found.belongs_to(owner) { Ok((progress.applied, progress.digest)) } else { Err(StorageError::ForeignState) }
}

/// Makes `me` the owner of a state that was copied from another replica, in the caller's transaction.
pub(crate) fn adopt(conn: &Connection, me: Member) -> Result<(), StorageError> {
    let (owner, progress) = load(conn)?;
    let owner = Owner { incarnation: me.incarnation, ..owner };
    let sql = "UPDATE meta SET incarnation = ?1, crc = ?2";
    conn.execute(sql, params![Bits(owner.incarnation.0), crc(&owner, &progress)])?;
    Ok(())
}

/// Identifies the log that a state was derived from, by the cluster's name and the data directory's incarnation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Owner {
    pub cluster: String,
    pub incarnation: Incarnation,
}

impl Owner {
    /// Whether the state was derived from this log.
    pub fn belongs_to(&self, log: &LogOwner) -> bool {
        self.cluster == log.cluster && self.incarnation == log.member.incarnation
    }
}

/// Computes the checksum that covers the tables `meta` and `streams`.
fn crc(owner: &Owner, progress: &StateProgress) -> u32 {
    let FlushPosition { to, flushing_to, cursor } = progress.flushed;
    let StateProgress { applied, digest, accounts, time, format, .. } = *progress;
    let flushed = [to, flushing_to, cursor.0, cursor.1];
    let mut numbers = vec![SCHEMA, owner.incarnation.0, applied.0, digest, accounts, time.0, format.0];
    numbers.extend(flushed);
    for (member, (boot, n)) in &progress.streams {
        numbers.extend([u64::from(member.id.0), member.incarnation.0, boot.0, *n]);
    }
    rows::crc(&numbers, &[&owner.cluster])
}

/// Reads and verifies a state's metadata: which log it was derived from, and how far it has applied that log. Refuses a
/// schema that this release does not know.
pub(crate) fn load(conn: &Connection) -> Result<(Owner, StateProgress), StorageError> {
    match conn.query_row("SELECT schema FROM meta", [], |row| row.get(0)).optional()? {
        Some(Num(SCHEMA)) => {}
        Some(Num(found)) => return Err(StorageError::Schema { file: FILE, found, known: SCHEMA }),
        None => return Err(damaged("its metadata row is missing")),
    }
    let (owner, progress, stored) = conn.query_row("SELECT * FROM meta", [], |row| {
        let number = |column: &str| row.get::<_, Num>(column).map(|number| number.0);
        let bits = |column: &str| row.get::<_, Bits>(column).map(|bits| bits.0);
        let owner = Owner { cluster: row.get("cluster")?, incarnation: Incarnation(bits("incarnation")?) };
        let cursor = (number("cursor_account")?, number("cursor_id")?);
        let progress = StateProgress {
            applied: Index(number("applied")?),
            digest: bits("digest")?,
            flushed: FlushPosition { to: number("filed_to")?, flushing_to: number("filing_to")?, cursor },
            accounts: number("accounts")?,
            time: Millis(number("time")?),
            ..StateProgress::default()
        };
        Ok((owner, progress, row.get::<_, u32>("crc")?))
    })?;
    let mut statement = conn.prepare("SELECT replica, incarnation, boot, n FROM streams")?;
    let streams = statement.query_map([], |row| {
        let member = Member { id: ReplicaId(row.get(0)?), incarnation: Incarnation(row.get::<_, Bits>(1)?.0) };
        Ok((member, (Boot(row.get::<_, Num>(2)?.0), row.get::<_, Num>(3)?.0)))
    })?;
    let streams = streams.collect::<Result<_, _>>()?;
    let format = Format(conn.query_row("PRAGMA user_version", [], |row| row.get::<_, Num>(0))?.0);
    let progress = StateProgress { format, streams, ..progress };
    if stored == crc(&owner, &progress) {
        Ok((owner, progress))
    } else {
        Err(damaged("the checksum of its progress does not match"))
    }
}

/// Writes the state's progress (its applied index, digest and the like) in the caller's transaction. Parts that are
/// unchanged since `before` may be skipped.
pub(crate) fn save(
    conn: &Connection,
    owner: &Owner,
    before: &StateProgress,
    now: &StateProgress,
) -> Result<(), StorageError> {
    let sql = "UPDATE meta SET applied = ?1, digest = ?2, accounts = ?3, time = ?4, crc = ?5";
    let row = params![Num(now.applied.0), Bits(now.digest), Num(now.accounts), Num(now.time.0), crc(owner, now)];
    db::execute(conn, sql, row)?;
    if before.flushed != now.flushed {
        let FlushPosition { to, flushing_to, cursor } = now.flushed;
        let sql = "UPDATE meta SET filed_to = ?1, filing_to = ?2, cursor_account = ?3, cursor_id = ?4";
        db::execute(conn, sql, [Num(to), Num(flushing_to), Num(cursor.0), Num(cursor.1)])?;
    }
    if before.format != now.format {
        conn.execute_batch(&format!("PRAGMA user_version = {}", now.format))?;
    }
    let sql = "INSERT OR REPLACE INTO streams (replica, incarnation, boot, n) VALUES (?1, ?2, ?3, ?4)";
    let mut statement = conn.prepare_cached(sql)?;
    for (member, position) in &now.streams {
        if before.streams.get(member) != Some(position) {
            let (boot, n) = *position;
            statement.execute(params![member.id.0, Bits(member.incarnation.0), Num(boot.0), Num(n)])?;
        }
    }
    Ok(())
}
