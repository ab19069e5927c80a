//! The rows with content. Each has a crc over its whole content, which is written with it and checked at every read.
//!
//! # Promises
//! - These functions return what was written. Anything else, whatever the cells contain, is [`StorageError::Corrupt`]:
//!   never a panic, and never shown.
//!
//! Rows that consist only of keys (`conversations`, `inbox`, `purges`, `resolved_incidents`, the indexes) have no crc. They are checked
//! against the rows to which they lead, so a row that leads nowhere can be missed. Mailboxes have their own module,
//! [`super::pages`].

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use chat::{Account, AccountId, MessageId, Millis, Name, PasswordHash, Text};
use rusqlite::{Connection, Params, Row, params};

use super::catalog::{ACCOUNTS, Description, Table};
use super::schema::FILE;
use crate::db::{self, inserts::BatchInserts, lookups::Lookup};
use crate::error::StorageError;
use crate::number::{Bits, Num};

/// Creates the error for damage in `state.db`.
pub(crate) fn damaged(what: impl Into<String>) -> StorageError {
    StorageError::corrupt(FILE, what)
}

/// Computes a row's checksum over its numbers and then its texts. Each text is prefixed with its length, so different rows never give the
/// same input.
pub(crate) fn crc(numbers: &[u64], texts: &[&str]) -> u32 {
    const NUMBERS_AT_ONCE: usize = 8;
    let mut hasher = crc32fast::Hasher::new();
    // Hash large slices: most of the cost of an update is its setup.
    for some in numbers.chunks(NUMBERS_AT_ONCE) {
        let mut bytes = [0; NUMBERS_AT_ONCE * size_of::<u64>()];
        for (position, number) in bytes.as_chunks_mut().0.iter_mut().zip(some) {
            *position = number.to_le_bytes();
        }
        hasher.update(&bytes[..size_of_val(some)]);
    }
    for text in texts {
        hasher.update(&(text.len() as u64).to_le_bytes());
        hasher.update(text.as_bytes());
    }
    hasher.finalize()
}

// --- tables --------------------------------------------------------------------------------------------------

impl<const NUMBERS: usize, const TEXTS: usize> Table<NUMBERS, TEXTS> {
    /// Builds the `SELECT` whose rows [`Table::read`] decodes. `which` is the SQL that follows the table's name.
    pub fn select(&self, which: &str) -> String {
        ["SELECT ", self.0.columns, ", crc FROM ", self.0.name, " ", which].concat()
    }

    /// Verifies a row's checksum, and returns its numbers and texts.
    pub fn read<'r>(&self, row: &'r Row<'_>) -> Result<([u64; NUMBERS], [&'r str; TEXTS]), StorageError> {
        let mut numbers = [0; NUMBERS];
        let mut texts = [""; TEXTS];
        let mut read = || {
            for (column, number) in numbers.iter_mut().enumerate() {
                *number = row.get::<_, Bits>(column)?.0;
            }
            for (column, text) in texts.iter_mut().enumerate() {
                *text = row.get_ref(NUMBERS + column)?.as_str()?;
            }
            row.get::<_, u32>(NUMBERS + TEXTS)
        };
        let stored = cells(read(), self.0.name)?;
        if stored == crc(&numbers, &texts) { Ok((numbers, texts)) } else { Err(self.0.wrong_checksum(&numbers)) }
    }

    /// Visits the rows that the SQL clause `which` selects, until `visit` returns `false`. Each row's checksum is verified.
    pub fn visit(
        &self,
        conn: &Connection,
        which: &str,
        params: impl Params,
        mut visit: impl FnMut([u64; NUMBERS], [&str; TEXTS]) -> Result<bool, StorageError>,
    ) -> Result<(), StorageError> {
        let mut statement = conn.prepare_cached(&self.select(which))?;
        let mut rows = statement.query(params)?;
        while let Some(row) = rows.next()? {
            let (numbers, texts) = self.read(row)?;
            if !visit(numbers, texts)? {
                break;
            }
        }
        Ok(())
    }

    /// Returns the query for the rows that have one of many values in the column `key`. [`Table::read`] decodes them.
    pub fn lookup<'a>(&self, key: &'a str, filter: Option<(&'a str, u64)>) -> Lookup<'a> {
        Lookup { columns: self.0.columns, table: self.0.name, key, filter }
    }

    /// Returns for each of `keys` the last number of its row, if it has one.
    pub fn last_numbers(
        &self,
        conn: &Connection,
        (key, keys): (&str, impl ExactSizeIterator<Item = u64>),
        filter: (&str, u64),
    ) -> Result<Vec<Option<u64>>, StorageError> {
        let mut found = vec![None; keys.len()];
        self.lookup(key, Some(filter)).run(conn, keys.map(Some), |position, row| {
            if let Some(row) = row {
                found[position] = self.read(row)?.0.last().copied();
            }
            Ok(true)
        })?;
        Ok(found)
    }

    /// Returns the rows that the SQL clause `which` selects, each converted by `make`.
    pub fn all<T>(
        &self,
        conn: &Connection,
        which: &str,
        params: impl Params,
        make: impl Fn([u64; NUMBERS], [&str; TEXTS]) -> T,
    ) -> Result<Vec<T>, StorageError> {
        let mut all = Vec::new();
        self.visit(conn, which, params, |numbers, texts| {
            all.push(make(numbers, texts));
            Ok(true)
        })?;
        Ok(all)
    }
}

impl Description {
    /// Like [`Table::read`], for code that goes through all tables.
    pub fn read<'r>(&self, row: &'r Row<'_>) -> Result<(Vec<u64>, Vec<&'r str>), StorageError> {
        let mut numbers = Vec::new();
        let mut texts = Vec::new();
        let mut read = || {
            for column in 0..self.numbers + self.texts {
                if column < self.numbers {
                    numbers.push(row.get::<_, Bits>(column)?.0);
                } else {
                    texts.push(row.get_ref(column)?.as_str()?);
                }
            }
            row.get::<_, u32>(self.numbers + self.texts)
        };
        let stored = cells(read(), self.name)?;
        if stored == crc(&numbers, &texts) { Ok((numbers, texts)) } else { Err(self.wrong_checksum(&numbers)) }
    }

    fn wrong_checksum(&self, numbers: &[u64]) -> StorageError {
        damaged(format!("the checksum of a row of {} ({}) does not match", self.name, numbers.first().unwrap_or(&0)))
    }
}

/// Reports an error from reading a row's cells as damage. A wrong type or invalid UTF-8 cannot be the fault of the statement, which reads
/// only its own columns.
pub(crate) fn cells<T>(read: rusqlite::Result<T>, table: &str) -> Result<T, StorageError> {
    read.map_err(|error| damaged(format!("a row of {table} cannot be read: {error}")))
}

// --- accounts ------------------------------------------------------------------------------------------------

/// Identifies a name across the successive accounts that have had it. The value is the id of the first of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct NameId(pub u64);

/// A row of the table `accounts`, which describes an account or a room.
#[derive(Clone, Debug)]
pub(crate) struct AccountRow {
    pub account: Account,
    pub living: bool,
    /// Whether the account is deleted, but its name stays reserved.
    pub keeps_name: bool,
    pub undelivered: u64,
    pub undelivered_bytes: u64,
    pub keys: u64,
    pub name_id: NameId,
}

/// The value of `accounts.living` for a deleted account or room.
const GONE: u64 = 0;
/// The value of `accounts.living` for an existing account.
pub(crate) const ACCOUNT: u64 = 1;
/// The value of `accounts.living` for an existing room.
pub(crate) const ROOM: u64 = 2;
/// The value of `accounts.living` for a deleted account whose name stays reserved. Requires format 1.
const KEPT: u64 = 3;
/// Added to `accounts.living`, when it is read and checksummed, if the account has a password.
const WITH_PASSWORD: u64 = 4;

impl AccountRow {
    /// Creates the row of an account without undelivered messages or idempotency keys. `living` is `false` for a deleted account.
    pub fn empty(account: Account, living: bool, name_id: NameId) -> Self {
        Self { account, living, keeps_name: false, undelivered: 0, undelivered_bytes: 0, keys: 0, name_id }
    }

    /// Decodes a row of [`ACCOUNTS`].
    pub fn new([id, life, undelivered, undelivered_bytes, keys, name_id]: [u64; 6], [name, hash]: [&str; 2]) -> Self {
        let password = (life >= WITH_PASSWORD).then(|| PasswordHash::from_stored(hash));
        let account = Account { id: AccountId(id), name: Name::from_stored(name), password };
        let life = life % WITH_PASSWORD;
        let living = matches!(life, ACCOUNT | ROOM);
        let keeps_name = life == KEPT;
        Self { account, living, keeps_name, undelivered, undelivered_bytes, keys, name_id: NameId(name_id) }
    }

    fn life(&self) -> u64 {
        match (self.living, self.account.name.is_room()) {
            (false, _) if self.keeps_name => KEPT,
            (false, _) => GONE,
            (true, false) => ACCOUNT,
            (true, true) => ROOM,
        }
    }

    /// Computes the row's checksum.
    pub fn crc(&self) -> u32 {
        let Account { id, name, password } = &self.account;
        let life = self.life() + if password.is_some() { WITH_PASSWORD } else { 0 };
        let numbers = [id.0, life, self.undelivered, self.undelivered_bytes, self.keys, self.name_id.0];
        crc(&numbers, &[name.as_str(), password.as_ref().map_or("", PasswordHash::as_str)])
    }

    /// Inserts the row, or updates the existing row of this account.
    pub fn write(&self, conn: &Connection) -> Result<(), StorageError> {
        let sql =
            "INSERT INTO accounts (id, living, undelivered, undelivered_bytes, keys, name_id, name, password, crc)
                   VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9) ON CONFLICT (id) DO UPDATE SET living = ?2,
                   undelivered = ?3, undelivered_bytes = ?4, keys = ?5, password = ?8, crc = ?9";
        let Account { id, name, password } = &self.account;
        let password = password.as_ref().map(PasswordHash::as_str);
        let [id, life, undelivered, bytes, keys, name_id] =
            [id.0, self.life(), self.undelivered, self.undelivered_bytes, self.keys, self.name_id.0].map(Num);
        db::execute(conn, sql, (id, life, undelivered, bytes, keys, name_id, name.as_str(), password, self.crc()))
    }
}

/// Reads the row of the account with this id, whether it exists or was deleted.
pub(crate) fn account_by_id(conn: &Connection, id: AccountId) -> Result<Option<AccountRow>, StorageError> {
    Ok(ACCOUNTS.all(conn, "WHERE id = ?1", [Num::bound(id.0)], AccountRow::new)?.pop())
}

/// Reads the row of an account to which the state refers, so that a missing row counts as damage.
pub(crate) fn known_account(conn: &Connection, id: AccountId) -> Result<AccountRow, StorageError> {
    account_by_id(conn, id)?.ok_or_else(|| damaged(format!("account {id} is missing")))
}

/// Returns the id that stands for a name, or `None` if no account ever had the name.
pub(crate) fn name_id(conn: &Connection, name: &Name) -> Result<Option<NameId>, StorageError> {
    let which = "INDEXED BY all_names WHERE name = ?1 ORDER BY id LIMIT 1";
    match ACCOUNTS.all(conn, which, [name.as_str()], AccountRow::new)?.pop() {
        None => Ok(None),
        Some(first) if first.account.name == *name && first.name_id.0 == first.account.id.0 => Ok(Some(first.name_id)),
        Some(first) => Err(damaged(format!("account {} is not the first of its name", first.account.id))),
    }
}

// --- messages ------------------------------------------------------------------------------------------------

/// The columns of `messages`, in the order that [`message`] expects.
pub(crate) const MESSAGE: &str = "id, waiting, erased, sender, recipient, time, text, crc";
/// The query for many messages by their ids, with the same columns.
pub(crate) const MESSAGES_BY_ID: Lookup<'_> = Lookup {
    columns: "id, waiting, erased, sender, recipient, time, text",
    table: "messages",
    key: "id",
    filter: None,
};

/// The bit of `erased` that says that the message is not in the sender's mailbox.
pub(crate) const FROM_SENDER: u8 = 1;
/// The bit of `erased` that says that the message is not in the recipient's mailbox.
pub(crate) const FROM_RECIPIENT: u8 = 2;

/// A row of the table `messages`.
#[derive(Clone, Debug)]
pub(crate) struct MessageRow {
    pub id: MessageId,
    pub from: AccountId,
    /// The recipient: an account or a room.
    pub to: AccountId,
    pub time: Millis,
    pub text: Text,
    /// Whether the message is undelivered. Valid only while its entries are in the memtable; later, `inbox` decides.
    pub waiting: bool,
    /// Whose copies of the message were erased, as the bits `FROM_SENDER` and `FROM_RECIPIENT`.
    pub erased: u8,
}

/// Returns the value that is stored for a message's crc. All bits are inverted once the message is delivered, so that it can be marked as
/// delivered without being read first.
fn encode_crc(crc: u32, waiting: bool) -> i64 {
    if waiting { i64::from(crc) } else { !i64::from(crc) }
}

impl MessageRow {
    fn stored_crc(&self) -> i64 {
        let Self { id, from, to, time, text, waiting, erased } = self;
        encode_crc(crc(&[id.0, (*erased).into(), from.0, to.0, time.0], &[text.as_str()]), *waiting)
    }

    /// Returns the message's other party, as seen from `account`. For a message to oneself, that is `account` again.
    pub fn other(&self, account: AccountId) -> AccountId {
        if self.from == account { self.to } else { self.from }
    }

    /// Returns the sender and the recipient, unless the message is not in their mailboxes. They may be deleted.
    pub fn holders(&self) -> [Option<AccountId>; 2] {
        [(FROM_SENDER, self.from), (FROM_RECIPIENT, self.to)]
            .map(|(bit, holder)| (self.erased & bit == 0).then_some(holder))
    }

    /// Returns the length of the text in bytes.
    pub fn text_bytes(&self) -> u64 {
        self.text.as_str().len() as u64
    }

    /// Converts the row into the chat rules' message type, with the given names.
    pub fn named(self, from: Name, to: Name) -> chat::Message {
        chat::Message { id: self.id, from, to, time: self.time, text: self.text }
    }
}

/// Inserts rows into the table `messages`, several with each statement.
pub(crate) fn insert_messages<'a>(
    conn: &Connection,
    messages: impl ExactSizeIterator<Item = &'a MessageRow>,
) -> Result<(), StorageError> {
    static INSERTS: LazyLock<BatchInserts<8>> = LazyLock::new(|| BatchInserts::into(&format!("messages ({MESSAGE})")));
    INSERTS.run(conn, messages, |message @ MessageRow { id, from, to, time, text, waiting, erased }, values| {
        values([
            &Num(id.0),
            waiting,
            erased,
            &Num(from.0),
            &Num(to.0),
            &Num(time.0),
            &text.as_str(),
            &message.stored_crc(),
        ])
    })
}

/// Verifies and decodes a row of `messages`.
pub(crate) fn message(row: &Row<'_>) -> Result<MessageRow, StorageError> {
    let number = |column| row.get::<_, Num>(column).map(|number| number.0);
    let read = || {
        let numbers = [number(0)?, number(2)?, number(3)?, number(4)?, number(5)?];
        let waiting = number(1)?;
        let text = row.get_ref(6)?.as_str()?;
        let is_right = waiting <= 1 && row.get::<_, i64>(7)? == encode_crc(crc(&numbers, &[text]), waiting == 1);
        let [id, erased, from, to, time] = numbers;
        // Check the crc before the text is used.
        let message = is_right.then(|| MessageRow {
            id: MessageId(id),
            from: AccountId(from),
            to: AccountId(to),
            time: Millis(time),
            text: Text::from_stored(text),
            waiting: waiting == 1,
            erased: erased as u8,
        });
        Ok((id, message))
    };
    let (id, message) = cells(read(), "messages")?;
    message.ok_or_else(|| damaged(format!("the checksum of message {id} does not match")))
}

/// Reads the message with this id from the table, or returns `None` if it is not there.
pub(crate) fn message_by_id(conn: &Connection, id: MessageId) -> Result<Option<MessageRow>, StorageError> {
    let mut statement = conn.prepare_cached(&format!("SELECT {MESSAGE} FROM messages WHERE id = ?1"))?;
    let mut found = statement.query([Num::bound(id.0)])?;
    Ok(found.next()?.map(message).transpose()?.filter(|message| message.id == id))
}

/// Visits the messages in the table whose id is greater than `after`, in ascending order, until `visit` returns `false`. Returns whether
/// `visit` wanted more.
pub(crate) fn visit_messages(
    conn: &Connection,
    after: MessageId,
    mut visit: impl FnMut(&MessageRow) -> bool,
) -> Result<bool, StorageError> {
    let mut statement = conn.prepare_cached(&format!("SELECT {MESSAGE} FROM messages WHERE id > ?1 ORDER BY id"))?;
    let mut rows = statement.query([Num::bound(after.0)])?;
    while let Some(row) = rows.next()? {
        if !visit(&message(row)?) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Marks the messages in this range of ids as delivered. Unless exactly `count` were undelivered, the state is reported
/// as damaged.
pub(crate) fn mark_delivered(
    conn: &Connection,
    ids: RangeInclusive<MessageId>,
    count: usize,
) -> Result<(), StorageError> {
    let sql = "UPDATE OR FAIL messages SET waiting = 0, crc = ~crc WHERE id BETWEEN ?1 AND ?2 AND waiting = 1";
    let (first, last) = ids.into_inner();
    let is_right = conn.prepare_cached(sql)?.execute([Num(first.0), Num(last.0)])? == count;
    if is_right {
        Ok(())
    } else {
        Err(damaged(format!("one of the messages {first} to {last} is missing or already delivered")))
    }
}

/// Writes from which mailboxes a message was erased, and whether it is undelivered.
pub(crate) fn update_message(conn: &Connection, message: &MessageRow) -> Result<(), StorageError> {
    let sql = "UPDATE messages SET erased = ?2, waiting = ?3, crc = ?4 WHERE id = ?1";
    db::execute(conn, sql, params![Num(message.id.0), message.erased, message.waiting, message.stored_crc()])
}

/// Replaces the stored text of a message.
pub(crate) fn replace_text(conn: &Connection, message: &MessageRow) -> Result<(), StorageError> {
    let row = params![Num(message.id.0), message.text.as_str(), message.stored_crc()];
    db::execute(conn, "UPDATE messages SET text = ?2, crc = ?3 WHERE id = ?1", row)
}

/// Deletes a message that is in no mailbox any more.
pub(crate) fn delete_message(conn: &Connection, id: MessageId) -> Result<(), StorageError> {
    match conn.prepare_cached("DELETE FROM messages WHERE id = ?1")?.execute([Num(id.0)])? {
        1 => Ok(()),
        _ => Err(damaged(format!("message {id} is missing"))),
    }
}
