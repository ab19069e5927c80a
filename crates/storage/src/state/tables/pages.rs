//! The mailboxes on disk. A *mailbox* lists the messages of an account or a room, and is stored as *pages* of up to [`ENTRIES_MAX`]
//! entries, each one row of `pages`. `conversations` has one row for each page and each name on it, except in rooms: see
//! [`NameIndex`].
//!
//! `conversations` is keyed by name and not by account, because a `history` covers every account that has ever had the name.
//!
//! Why: one row for each entry and one for each conversation were four rows a message, and most of its cost in the state. Recent messages
//! are written many at a time, in the order of accounts (see [`crate::state::recent::memtable`]), so most pages are full. The price is that
//! `erase` rewrites a page, and that the history of one conversation reads whole pages. That would be the wrong trade if most messages were
//! erased.
//!
//! # Promises
//! - A page's key is at most its smallest id, and stays when that entry is removed. So the pages of an account do not
//!   overlap, and are sorted by their keys.
//! - Reads return what was written: the crc covers account, key and body, and the order of ids is checked.
//! - A history with a name reads only pages that contain the name.

use chat::{Feature, HistoryPage, MessageId};
use plainsong_consensus::Format;
use rusqlite::{Connection, Row, params};

use super::rows::{NameId, damaged};
use crate::db;
use crate::error::StorageError;
use crate::number::{Num, number, put, take};

/// The maximum number of entries on a mailbox page. Even with a different name in each, the body is about 900 bytes, and so stays within
/// one database page.
pub(crate) const ENTRIES_MAX: usize = 128;

/// The usual encoded size of an entry, used for the initial capacity of a body.
const ENTRY_BYTES_USUAL: usize = 4;

/// Whether `conversations` has all rows for a mailbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NameIndex {
    Complete,
    /// New pages get no rows, but older ones may have them.
    Abandoned,
}

impl NameIndex {
    /// No query reads the rows of a room, and in a large state each of them changes another database page. But releases that cannot read
    /// format 16 take a missing row for damage.
    pub fn of_rooms(format: Format) -> Self {
        if format.0 < Feature::UnindexedRooms.format() { Self::Complete } else { Self::Abandoned }
    }
}

/// The entry of one message in a mailbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MailboxEntry {
    pub id: u64,
    /// `true` if the account received the message, `false` if it sent it.
    pub received: bool,
    /// The id of the name of the message's other party.
    pub other: NameId,
}

/// A page of one account's mailbox: entries in the order of their ids.
#[derive(Debug)]
pub(crate) struct MailboxPage {
    pub first: u64,
    pub entries: Vec<MailboxEntry>,
}

impl MailboxPage {
    /// Returns the distinct name ids of the other parties on this page, in the order of their first appearance.
    pub fn names(&self) -> Vec<NameId> {
        let mut names: Vec<NameId> = Vec::new();
        for entry in &self.entries {
            if !names.contains(&entry.other) {
                names.push(entry.other);
            }
        }
        names
    }

    /// Encodes the page as LEB128 numbers: the number of names and the names; then, for each entry, the difference from the previous id,
    /// and twice the position of its name, plus one if it was received.
    fn body(&self) -> Vec<u8> {
        let names = self.names();
        let mut body = Vec::with_capacity(ENTRY_BYTES_USUAL * self.entries.len());
        put(&mut body, names.len() as u64);
        for name in names.iter() {
            put(&mut body, name.0);
        }
        let mut before = self.first;
        for entry in &self.entries {
            let position = names.iter().position(|name| *name == entry.other).expect("all names are in it");
            put(&mut body, entry.id - before);
            put(&mut body, (position as u64) << 1 | u64::from(entry.received));
            before = entry.id;
        }
        body
    }

    /// Decodes what [`MailboxPage::body`] has encoded. Returns `None` if the bytes are malformed.
    fn parse(first: u64, mut body: &[u8]) -> Option<Self> {
        let count = usize::try_from(take(&mut body)?).ok().filter(|count| *count <= ENTRIES_MAX)?;
        let names = (0..count).map(|_| take(&mut body).map(NameId)).collect::<Option<Vec<_>>>()?;
        let mut entries: Vec<MailboxEntry> = Vec::with_capacity(body.len() / 2);
        let mut id = first;
        while !body.is_empty() {
            let step = take(&mut body)?;
            id = id.checked_add(step).filter(|_| step > 0 || entries.is_empty())?;
            let position = take(&mut body)?;
            let other = *names.get(usize::try_from(position >> 1).ok()?)?;
            entries.push(MailboxEntry { id, received: position & 1 == 1, other });
        }
        (!entries.is_empty()).then_some(Self { first, entries })
    }
}

fn crc(account: u64, first: u64, body: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&account.to_le_bytes());
    hasher.update(&first.to_le_bytes());
    hasher.update(body);
    hasher.finalize()
}

/// Verifies and decodes a mailbox page from a row with the columns `first`, `body` and `crc`.
pub(crate) fn read(account: u64, row: &Row<'_>) -> Result<MailboxPage, StorageError> {
    let cells = || {
        let first = row.get::<_, Num>(0)?.0;
        let crc = row.get::<_, u32>(2)?;
        Ok::<_, rusqlite::Error>((first, row.get_ref(1)?.as_blob()?, crc))
    };
    let (first, body, stored) =
        cells().map_err(|error| damaged(format!("a page of account {account} cannot be read: {error}")))?;
    let page = (stored == crc(account, first, body)).then(|| MailboxPage::parse(first, body)).flatten();
    page.ok_or_else(|| damaged(format!("the checksum of page {first} of account {account} does not match")))
}

/// Appends a page to an account's mailbox. The entries, at most [`ENTRIES_MAX`], must be sorted by id and newer than all existing ones.
pub(crate) fn add(
    conn: &Connection,
    account: u64,
    entries: Vec<MailboxEntry>,
    index: NameIndex,
) -> Result<(), StorageError> {
    let Some(first) = entries.first().map(|entry| entry.id) else { return Ok(()) };
    let page = MailboxPage { first, entries };
    let sql = "INSERT INTO pages (account, first, body, crc) VALUES (?1, ?2, ?3, ?4)";
    let body = page.body();
    let crc = crc(account, first, &body);
    db::execute(conn, sql, params![Num(account), Num(first), body, crc])?;
    if index == NameIndex::Abandoned {
        return Ok(());
    }
    let mut conversations =
        conn.prepare_cached("INSERT INTO conversations (account, name_id, first) VALUES (?1, ?2, ?3)")?;
    for name in page.names() {
        conversations.execute([Num(account), Num(name.0), Num(first)])?;
    }
    Ok(())
}

/// Returns the page of the account's mailbox that would contain the message `id`.
fn page_containing(conn: &Connection, account: u64, id: u64) -> Result<Option<MailboxPage>, StorageError> {
    let sql = "SELECT first, body, crc FROM pages WHERE account = ?1 AND first <= ?2 ORDER BY first DESC LIMIT 1";
    let within = [account, id].map(Num::bound);
    conn.prepare_cached(sql)?.query_and_then(within, |row| read(account, row))?.next().transpose()
}

/// Returns whether the message is on a page of the account's mailbox.
pub(crate) fn has(conn: &Connection, account: u64, id: u64) -> Result<bool, StorageError> {
    let page = page_containing(conn, account, id)?;
    Ok(page.is_some_and(|page| page.entries.binary_search_by_key(&id, |entry| entry.id).is_ok()))
}

/// Removes messages from the account's mailbox, and returns their entries. `ids` must ascend. If one is missing, the state is reported as
/// damaged.
pub(crate) fn remove(
    conn: &Connection,
    account: u64,
    mut ids: &[u64],
    index: NameIndex,
) -> Result<Vec<MailboxEntry>, StorageError> {
    let mut removed = Vec::with_capacity(ids.len());
    while let Some(id) = ids.first() {
        let missing = || damaged(format!("message {id} has inconsistent entries in the mailbox of account {account}"));
        let mut page = page_containing(conn, account, *id)?.ok_or_else(missing)?;
        // A page is written once, however many of its messages go.
        let last = page.entries.last().map_or(0, |entry| entry.id);
        let (here, elsewhere) = ids.split_at(ids.partition_point(|id| *id <= last));
        let gone: Vec<MailboxEntry> =
            page.entries.extract_if(.., |entry| here.binary_search(&entry.id).is_ok()).collect();
        if gone.is_empty() || gone.len() != here.len() {
            return Err(missing());
        }
        let left = page.names();
        let before = MailboxPage { first: page.first, entries: gone };
        for name in before.names().into_iter().filter(|name| !left.contains(name)) {
            let sql = "DELETE FROM conversations WHERE account = ?1 AND name_id = ?2 AND first = ?3";
            let deleted = conn.prepare_cached(sql)?.execute([Num(account), Num(name.0), Num(page.first)])?;
            if deleted != 1 && index == NameIndex::Complete {
                return Err(missing());
            }
        }
        if page.entries.is_empty() {
            delete_page(conn, account, page.first)?;
        } else {
            let body = page.body();
            let crc = crc(account, page.first, &body);
            let sql = "UPDATE pages SET body = ?3, crc = ?4 WHERE account = ?1 AND first = ?2";
            db::execute(conn, sql, params![Num(account), Num(page.first), body, crc])?;
        }
        removed.extend(before.entries);
        ids = elsewhere;
    }
    Ok(removed)
}

/// Returns the rows that `conversations` should have for the account: each name on each page, with the page's key.
pub(crate) fn names(conn: &Connection, account: u64) -> Result<Vec<[u64; 2]>, StorageError> {
    let mut statement = conn.prepare_cached("SELECT first, body, crc FROM pages WHERE account = ?1")?;
    let mut rows = statement.query([Num(account)])?;
    let mut all = Vec::new();
    while let Some(row) = rows.next()? {
        let page = read(account, row)?;
        all.extend(page.names().into_iter().map(|name| [name.0, page.first]));
    }
    Ok(all)
}

/// Returns the oldest page of the account's mailbox, or `None` if it has no pages.
pub(crate) fn oldest(conn: &Connection, account: u64) -> Result<Option<MailboxPage>, StorageError> {
    let sql = "SELECT first, body, crc FROM pages WHERE account = ?1 ORDER BY first LIMIT 1";
    conn.prepare_cached(sql)?.query_and_then([Num(account)], |row| read(account, row))?.next().transpose()
}

/// Returns the smallest name id after `name` that occurs in the account's mailbox pages.
pub(crate) fn name_after(conn: &Connection, account: u64, name: u64) -> Result<Option<u64>, StorageError> {
    let sql = "SELECT min(name_id) FROM conversations WHERE account = ?1 AND name_id > ?2";
    number(conn, sql, [account, name].map(Num::bound))
}

/// Deletes the page with the key `first` from the account's mailbox. The caller must delete the page's rows in the table `conversations`.
pub(crate) fn delete_page(conn: &Connection, account: u64, first: u64) -> Result<(), StorageError> {
    db::execute(conn, "DELETE FROM pages WHERE account = ?1 AND first = ?2", [Num(account), Num(first)])
}

/// Visits the entries of the account's mailbox until `visit` returns `false`: descending before an id, or ascending after one, as `page`
/// says. `with` restricts them to the messages exchanged with that name. Returns `false` if `visit` stopped early.
pub(crate) fn walk(
    conn: &Connection,
    account: u64,
    with: Option<NameId>,
    page: HistoryPage,
    mut visit: impl FnMut(MailboxEntry) -> bool,
) -> Result<bool, StorageError> {
    let (HistoryPage::Before(MessageId(bound)) | HistoryPage::After(MessageId(bound))) = page;
    let mut statement = conn.prepare_cached(sql_of(with, page))?;
    let name = with.map(|name| Num(name.0));
    let mut rows = statement.query(params![Num::bound(account), name, Num::bound(bound)])?;
    let mut last = None;
    let is_in_order = |last: &mut Option<u64>, id: u64| match (last.replace(id), page) {
        (None, _) => true,
        (Some(last), HistoryPage::Before(_)) => id < last,
        (Some(last), HistoryPage::After(_)) => id > last,
    };
    while let Some(row) = rows.next()? {
        let mut entries = read(account, row)?.entries;
        entries.retain(|entry| with.is_none_or(|name| entry.other == name));
        if entries.is_empty() {
            return Err(damaged(format!("the conversations of account {account} do not match its mailbox")));
        }
        if matches!(page, HistoryPage::Before(_)) {
            entries.reverse();
        }
        for entry in entries {
            if !is_in_order(&mut last, entry.id) {
                return Err(damaged(format!("the mailbox of account {account} is out of order")));
            }
            let is_beyond = match page {
                HistoryPage::Before(_) => entry.id < bound,
                HistoryPage::After(_) => entry.id > bound,
            };
            if is_beyond && !visit(entry) {
                return Ok(false);
            }
        }
    }
    Ok(true)
}

/// Returns the query for the pages that `walk` visits. A row of `conversations` without a page yields an unreadable row, which is reported
/// as damage. An ascending walk begins on the page that would contain the bound.
fn sql_of(with: Option<NameId>, page: HistoryPage) -> &'static str {
    match (with, page) {
        (None, HistoryPage::Before(_)) => {
            "SELECT first, body, crc FROM pages WHERE account = ?1 AND ?2 IS NULL AND first <= ?3 ORDER BY first DESC"
        }
        (None, HistoryPage::After(_)) => {
            "SELECT first, body, crc FROM pages WHERE account = ?1 AND ?2 IS NULL AND first >=
             coalesce((SELECT max(first) FROM pages WHERE account = ?1 AND first <= ?3), 0) ORDER BY first"
        }
        (Some(_), HistoryPage::Before(_)) => {
            "SELECT conversations.first, body, crc FROM conversations LEFT JOIN pages USING (account, first)
             WHERE account = ?1 AND name_id = ?2 AND first <= ?3 ORDER BY first DESC"
        }
        (Some(_), HistoryPage::After(_)) => {
            "SELECT conversations.first, body, crc FROM conversations LEFT JOIN pages USING (account, first)
             WHERE account = ?1 AND name_id = ?2 AND first >=
             coalesce((SELECT max(first) FROM conversations WHERE account = ?1 AND name_id = ?2 AND first <= ?3), 0)
             ORDER BY first"
        }
    }
}

/// Returns the entries of all mailboxes, each with its account and the key of its page.
#[cfg(test)]
pub(crate) fn all(conn: &Connection) -> Result<Vec<(u64, u64, MailboxEntry)>, StorageError> {
    let mut statement = conn.prepare("SELECT first, body, crc, account FROM pages")?;
    let mut rows = statement.query([])?;
    let mut all = Vec::new();
    while let Some(row) = rows.next()? {
        let account = row.get::<_, Num>(3)?.0;
        let page = read(account, row)?;
        all.extend(page.entries.iter().map(|entry| (account, page.first, *entry)));
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn page() -> impl Strategy<Value = MailboxPage> {
        let id = prop_oneof![0..1_000_u64, any::<u64>()];
        let name = prop_oneof![0..4_u64, any::<u64>()];
        let entries = proptest::collection::btree_map(id, (any::<bool>(), name), 1..ENTRIES_MAX);
        (entries, any::<u64>()).prop_map(|(entries, before)| {
            let entry = |(id, (received, name))| MailboxEntry { id, received, other: NameId(name) };
            let entries: Vec<MailboxEntry> = entries.into_iter().map(entry).collect();
            MailboxPage { first: entries[0].id - before.min(entries[0].id), entries }
        })
    }

    proptest! {
        #[test]
        fn mailbox_pages_round_trip(page in page()) {
            let again = MailboxPage::parse(page.first, &page.body()).expect("it was written");
            prop_assert_eq!(again.entries, page.entries);
        }

        #[test]
        fn any_bytes_are_read_without_a_panic(first in any::<u64>(), body in proptest::collection::vec(any::<u8>(), 0..60)) {
            if let Some(page) = MailboxPage::parse(first, &body) {
                prop_assert!(page.entries.is_sorted_by(|one, next| one.id < next.id));
            }
        }
    }

    #[test]
    fn a_full_mailbox_page_fits_in_one_database_page() {
        let entries = (0..ENTRIES_MAX as u64)
            .map(|n| MailboxEntry { id: 1_000_000 + n * 1_000, received: true, other: NameId(100_000 + n * 50) })
            .collect();
        let body = MailboxPage { first: 1_000_000, entries }.body();
        assert!(body.len() < 950, "{}", body.len());
    }
}
