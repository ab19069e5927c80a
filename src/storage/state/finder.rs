//! An index of all words, for `find`: in a file of its own beside the state.
//!
//! It is derived from the file of the state, by the thread that searches, while that has nothing else to do. Nothing depends on it: it is
//! written without fsync, is no part of snapshots, backups and comparisons, and is built again if it is lost or does not fit. It proposes
//! messages, and the state decides ([`chat::Wanted`]). What was erased is not proposed from then on, and leaves the file once it is a
//! tenth of some part.
//!
//! Each message has two columns: its words, and where it is found. The second one makes a frequent word cheap for an account that is in
//! few chats:
//!
//! | word | says |
//! |---|---|
//! | `r5` | it is in room 5 |
//! | `a2` | it is in the mailbox of account 2 |
//! | `a2n3` | there, it was exchanged with a name that account 3 had first |
//! | `s3` | an account with that name has sent it |

use std::collections::HashMap;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use chat::{AccountId, File, MessageId, Scope, Wanted, terms};
use rusqlite::{Connection, params};

use super::StateStore;
use crate::storage::db;
use crate::storage::error::StorageError;
use crate::storage::number::Num;
use crate::storage::state::tables::rows;
use crate::storage::state::tables::rows::{MESSAGE, damaged};

pub(in crate::storage) const FILE: &str = "search.db";

/// Messages that are added in one step: some 10 ms.
const STEP_MESSAGES: u32 = 512;
/// Names that are kept in memory.
const NAMES_MAX: usize = 10_000;
/// So often SQLite asks whether a search may go on: each page of the index takes a few steps.
const STEPS: i32 = 100;
/// Messages that one search proposes.
pub const PROPOSED_MAX: usize = 200;

/// A process that dies leaves the file whole. A machine that dies may not: then `is_closed` is 0, and the machine has started since.
const TABLES: &str = "
    PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF;
    CREATE VIRTUAL TABLE IF NOT EXISTS found USING fts5(text, place, content = '', contentless_delete = 1, tokenize = 'ascii');
    CREATE TABLE IF NOT EXISTS progress (
        one INTEGER PRIMARY KEY, messages INTEGER NOT NULL, changes INTEGER NOT NULL, is_closed INTEGER NOT NULL, start TEXT NOT NULL);
    INSERT OR IGNORE INTO progress VALUES (1, 0, 0, 1, '');";

/// Of the rules of [`chat::terms`]. An index with words by other rules is made again.
const WORDS: u64 = 2;

/// Another value after each start of the machine.
const START_ID: &str = "/proc/sys/kernel/random/boot_id";
/// The state records so many changes. An index that is further behind begins again.
const CHANGES_KEPT: u64 = 1 << 16;

/// The index for one thread, as long as it can be read and written. A full disk stops it, and nothing else: then only the newest
/// messages are found.
#[derive(Debug)]
pub struct WordIndex {
    state: PathBuf,
    finder: Option<Finder>,
    /// This was said in the log.
    is_failing: bool,
}

#[derive(Debug)]
struct Finder {
    state: Connection,
    path: PathBuf,
    index: Connection,
    /// Messages up to here are in the index.
    messages: u64,
    /// Changes of messages up to this one are.
    changes: u64,
    /// The first account of the name of each, and whether it is a room.
    names: HashMap<u64, (u64, bool)>,
}

/// What the index proposes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proposed {
    /// The newest first.
    pub ids: Vec<MessageId>,
    /// Newer messages are not in the index.
    pub messages: MessageId,
    /// Nor are later changes.
    pub changes: u64,
}

impl StateStore {
    /// The index of this state, for another thread.
    pub fn index(&self) -> Result<WordIndex, StorageError> {
        Ok(WordIndex { state: self.path()?.to_owned(), finder: None, is_failing: false })
    }
}

impl WordIndex {
    /// Adds what is new in the file of the state, some at a time. Returns whether there may be more.
    pub fn go_on(&mut self) -> bool {
        let finder = self.finder.take().map_or_else(|| Finder::open(&self.state), Ok);
        let done = finder.and_then(|mut finder| {
            let more = finder.go_on()?;
            self.finder = Some(finder);
            Ok(more)
        });
        self.is_failing &= done.is_err();
        done.unwrap_or_else(|error| {
            self.fails(&error);
            false
        })
    }

    /// Messages that may be wanted, older than `before`. `None`: `may_go_on` said no. It is asked again and again, because to find that
    /// words never follow each other takes time for each message with these words.
    pub fn propose(
        &mut self,
        scope: &Scope,
        wanted: &Wanted,
        before: MessageId,
        may_go_on: impl Fn() -> bool + Send + 'static,
    ) -> Option<Proposed> {
        let Some(finder) = &mut self.finder else { return Some(Proposed::default()) };
        finder.propose_within(scope, wanted, before, may_go_on).unwrap_or_else(|error| {
            self.fails(&error);
            Some(Proposed::default())
        })
    }

    /// The next step goes on from what the file has.
    fn fails(&mut self, error: &StorageError) {
        self.finder = None;
        if error.is_damage() {
            remove(&self.state.with_file_name(FILE));
        }
        if !std::mem::replace(&mut self.is_failing, true) {
            log::warn!("`find` finds only the newest messages, because its index cannot be used: {error}");
        }
    }

    /// What was written is on the disk.
    pub fn close(self) {
        if let Some(Err(error)) = self.finder.map(Finder::close) {
            log::warn!("the index for `find` was not closed, and may be built again: {error}");
        }
    }
}

/// The state in this folder is replaced by another one.
pub(in crate::storage) fn forget(dir: &Path) {
    remove(&dir.join(FILE));
}

fn remove(path: &Path) {
    for end in ["", "-wal", "-shm"] {
        // Most often there is none.
        let _ = fs::remove_file(db::beside(path, end));
    }
}

/// A word in ASCII, so that the index does not split it.
fn in_ascii(word: String) -> String {
    if word.is_ascii() {
        return word;
    }
    let mut plain = String::with_capacity(word.len());
    for char in word.chars() {
        match char.is_ascii() {
            true => plain.push(char),
            false => write!(plain, "z{:05x}", u32::from(char)).expect("a String takes any text"),
        }
    }
    plain
}

impl Finder {
    fn open(state: &Path) -> Result<Self, StorageError> {
        let path = state.with_file_name(FILE);
        let index = open_index(&path).or_else(|_| {
            // Whatever is wrong with it.
            remove(&path);
            open_index(&path)
        })?;
        let state = db::open_reader(state)?;
        let mut finder = Self { state, path, index, messages: 0, changes: 0, names: HashMap::new() };
        let start = fs::read_to_string(START_ID).unwrap_or_default();
        let sql = "SELECT messages, changes, is_closed OR start = ?1 FROM progress";
        let (messages, changes, is_whole) = finder.index.query_row(sql, [&start], |row| {
            Ok((row.get::<_, Num>(0)?.0, row.get::<_, Num>(1)?.0, row.get::<_, bool>(2)?))
        })?;
        (finder.messages, finder.changes) = (messages, changes);
        if !is_whole || !finder.fits()? {
            finder.begin_again()?;
        }
        finder.index.execute("UPDATE progress SET is_closed = 0, start = ?1", [&start])?;
        Ok(finder)
    }

    /// Whether the state goes on where the index ends.
    fn fits(&self) -> Result<bool, StorageError> {
        if !self.has_changes()? {
            return Ok(self.changes == 0);
        }
        let sql = "SELECT coalesce(min(n), 1), coalesce(max(n), 0) FROM changes";
        let (first, last) =
            self.state.query_row(sql, [], |row| Ok((row.get::<_, Num>(0)?.0, row.get::<_, Num>(1)?.0)))?;
        Ok(self.changes <= last && first <= self.changes + 1)
    }

    fn has_changes(&self) -> Result<bool, StorageError> {
        Ok(self.state.table_exists(None, "changes")?)
    }

    fn begin_again(&mut self) -> Result<(), StorageError> {
        self.index = Connection::open_in_memory()?;
        remove(&self.path);
        self.index = open_index(&self.path)?;
        // What happened before concerns no message that is there.
        let last = if self.has_changes()? {
            self.state.query_row("SELECT coalesce(max(n), 0) FROM changes", [], |row| row.get::<_, Num>(0))?.0
        } else {
            0
        };
        (self.messages, self.changes) = (0, last);
        Ok(())
    }

    fn go_on(&mut self) -> Result<bool, StorageError> {
        self.index.execute_batch("BEGIN")?;
        let done = self.follow_changes().and_then(|changed| Ok(changed | self.add_messages()?));
        match done {
            Ok(true) => {
                let progress = [Num(self.messages), Num(self.changes)];
                self.index.prepare_cached("UPDATE progress SET messages = ?1, changes = ?2")?.execute(progress)?;
                self.index.execute_batch("COMMIT")?;
                Ok(true)
            }
            other => {
                self.index.execute_batch("ROLLBACK")?;
                other
            }
        }
    }

    fn add_messages(&mut self) -> Result<bool, StorageError> {
        let sql = format!("SELECT {MESSAGE} FROM messages WHERE id > ?1 ORDER BY id LIMIT ?2");
        let found: Vec<rows::Message> = {
            let mut statement = self.state.prepare_cached(&sql)?;
            let mut rows = statement.query(params![Num(self.messages), STEP_MESSAGES])?;
            let mut found = Vec::new();
            while let Some(row) = rows.next()? {
                found.push(rows::message(row)?);
            }
            found
        };
        let mut named = found.last().map_or_else(|| Ok(HashMap::new()), |last| self.named(self.messages, last.id.0))?;
        for message in &found {
            self.add(message, named.remove(&message.id.0))?;
            self.messages = message.id.0;
        }
        Ok(!found.is_empty())
    }

    /// Replaces or removes messages that have changed since they were added.
    fn follow_changes(&mut self) -> Result<bool, StorageError> {
        if !self.has_changes()? {
            return Ok(false);
        }
        let changes: Vec<(u64, u64)> = {
            let mut statement =
                self.state.prepare_cached("SELECT n, message FROM changes WHERE n > ?1 ORDER BY n LIMIT ?2")?;
            let found = statement.query_map(params![Num(self.changes), STEP_MESSAGES], |row| {
                Ok((row.get::<_, Num>(0)?.0, row.get::<_, Num>(1)?.0))
            })?;
            found.collect::<Result<_, _>>()?
        };
        for (n, id) in &changes {
            if *id <= self.messages {
                self.index.prepare_cached("DELETE FROM found WHERE rowid = ?1")?.execute([Num(*id)])?;
                if let Some(message) = rows::message_by_id(&self.state, MessageId(*id))? {
                    let name = self.named(*id - 1, *id)?.remove(id);
                    self.add(&message, name)?;
                }
            }
            self.changes = *n;
        }
        Ok(!changes.is_empty())
    }

    /// The names of files, by message, after one and up to another.
    fn named(&self, after: u64, to: u64) -> Result<HashMap<u64, String>, StorageError> {
        if !self.has_changes()? {
            return Ok(HashMap::new());
        }
        let sql = "SELECT message, word FROM notes WHERE message > ?1 AND message <= ?2 AND kind = 5";
        let mut statement = self.state.prepare_cached(sql)?;
        let files = statement.query_map([Num(after), Num(to)], |row| Ok((row.get::<_, Num>(0)?.0, row.get(1)?)))?;
        files.collect::<Result<_, _>>().map_err(StorageError::from)
    }

    /// `file` contains the name of its file.
    fn add(&mut self, message: &rows::Message, file: Option<String>) -> Result<(), StorageError> {
        let name = file.as_deref().and_then(File::parse).map(|file| file.name);
        let texts = [message.text.as_str(), name.as_ref().map_or("", |name| name.as_str())];
        let words: Vec<String> = texts.into_iter().flat_map(terms).map(in_ascii).collect();
        let ((from, to), (sender, _), (other, is_room)) =
            ((message.from.0, message.to.0), self.name(message.from)?, self.name(message.to)?);
        let place = match is_room {
            true => format!("r{to} s{sender}"),
            false => format!("a{from} a{to} a{from}n{other} a{to}n{sender} s{sender}"),
        };
        let sql = "INSERT INTO found (rowid, text, place) VALUES (?1, ?2, ?3)";
        self.index.prepare_cached(sql)?.execute(params![Num(message.id.0), words.join(" "), place])?;
        Ok(())
    }

    fn name(&mut self, account: AccountId) -> Result<(u64, bool), StorageError> {
        if let Some(known) = self.names.get(&account.0) {
            return Ok(*known);
        }
        let row = rows::account_by_id(&self.state, account)?;
        let row = row.ok_or_else(|| damaged(format!("account {account} is missing")))?;
        let name = (row.name_id.0, row.account.name.is_room());
        if self.names.len() >= NAMES_MAX {
            self.names.clear();
        }
        self.names.insert(account.0, name);
        Ok(name)
    }

    fn close(self) -> Result<(), StorageError> {
        let end = "UPDATE progress SET is_closed = 1; PRAGMA synchronous = FULL; PRAGMA wal_checkpoint(TRUNCATE);";
        Ok(self.index.execute_batch(end)?)
    }

    fn propose_within(
        &mut self,
        scope: &Scope,
        wanted: &Wanted,
        before: MessageId,
        may_go_on: impl Fn() -> bool + Send + 'static,
    ) -> Result<Option<Proposed>, StorageError> {
        let is_over = Arc::new(AtomicBool::new(false));
        let ends = Arc::clone(&is_over);
        self.index.progress_handler(STEPS, Some(move || !may_go_on() && !ends.swap(true, Ordering::Relaxed)))?;
        let proposed = self.propose(scope, wanted, before);
        self.index.progress_handler(0, None::<fn() -> bool>)?;
        // Whatever error SQLite makes of it.
        if is_over.load(Ordering::Relaxed) { Ok(None) } else { proposed.map(Some) }
    }

    fn propose(&self, scope: &Scope, wanted: &Wanted, before: MessageId) -> Result<Proposed, StorageError> {
        let sql =
            "SELECT rowid FROM found WHERE found MATCH ?1 AND rowid < ?2 AND rowid > ?4 ORDER BY rowid DESC LIMIT ?3";
        let mut statement = self.index.prepare_cached(sql)?;
        let within =
            params![matching(scope, wanted), Num::bound(before.0), PROPOSED_MAX as u32, Num::bound(scope.after.0)];
        let ids = statement.query_map(within, |row| Ok(MessageId(row.get::<_, Num>(0)?.0)))?;
        Ok(Proposed { ids: ids.collect::<Result<_, _>>()?, messages: MessageId(self.messages), changes: self.changes })
    }
}

fn open_index(path: &Path) -> Result<Connection, StorageError> {
    let index = Connection::open(path)?;
    let words = index.query_row("PRAGMA user_version", [], |row| row.get::<_, Num>(0))?.0;
    if words != WORDS && index.table_exists(None, "found")? {
        return Err(damaged("its words are those of another release"));
    }
    index.execute_batch(TABLES)?;
    index.execute_batch(&format!("PRAGMA user_version = {WORDS}"))?;
    Ok(index)
}

/// What is wanted, in the language of the index.
fn matching(scope: &Scope, wanted: &Wanted) -> String {
    let [first, rooms @ ..] = &scope.mailboxes[..] else { return String::from("place : none") };
    let named_room = wanted.chat.as_ref().is_some_and(chat::Name::is_room);
    let mut places = vec![match (named_room, scope.with) {
        (true, _) => format!("r{first}"),
        (false, Some(with)) => format!("a{first}n{with}"),
        (false, None) => format!("a{first}"),
    }];
    if scope.with.is_none() {
        places.extend(rooms.iter().map(|room| format!("r{room}")));
    }
    let mut parts = vec![format!("place : ({})", places.join(" OR "))];
    parts.extend(scope.from.map(|from| format!("place : s{from}")));
    for phrase in &wanted.phrases {
        let word = |(word, is_open)| format!("\"{}\"{}", in_ascii(String::from(word)), if is_open { " *" } else { "" });
        let words: Vec<String> = phrase.indexed().map(word).collect();
        parts.extend((!words.is_empty()).then(|| format!("text : {}", words.join(" + "))));
    }
    parts.join(" AND ")
}

/// Records for the index that a message has another text, or is gone.
pub(super) fn changed(conn: &Connection, id: MessageId) -> Result<(), StorageError> {
    conn.prepare_cached("INSERT INTO changes (message) VALUES (?1)")?.execute([Num(id.0)])?;
    let sql = "DELETE FROM changes WHERE n <= last_insert_rowid() - ?1";
    conn.prepare_cached(sql)?.execute([Num(CHANGES_KEPT)])?;
    Ok(())
}

/// The messages that were changed after one change, at most so many.
pub(super) fn changed_after(conn: &Connection, n: u64, limit: usize) -> Result<Vec<MessageId>, StorageError> {
    let mut statement = conn.prepare_cached("SELECT message FROM changes WHERE n > ?1 ORDER BY n LIMIT ?2")?;
    let ids =
        statement.query_map([Num::bound(n), Num::bound(limit as u64)], |row| Ok(MessageId(row.get::<_, Num>(0)?.0)))?;
    Ok(ids.collect::<Result<_, _>>()?)
}
