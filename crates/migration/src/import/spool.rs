//! Keeps the messages of an export in temporary files, and returns them oldest first.
//!
//! The *root* of a thread is the message to which its replies refer. An *early* reply is older than its root, which happens if the clocks
//! of a product's servers differ.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::OptionalExtension as _;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::read_ahead::{Output, read_ahead};
use super::sorter::Sorter;
use super::team::{ChatId, PersonId, Post, Team};
use crate::error::Result;
use crate::scratch::ScratchDb;

const SCHEMA: &str = "
    CREATE TABLE seen (chat INTEGER, key INTEGER, micros INTEGER, PRIMARY KEY (chat, key)) WITHOUT ROWID;
    CREATE TABLE threads (number INTEGER PRIMARY KEY, chat INTEGER, key INTEGER, author INTEGER, oldest_reply INTEGER, UNIQUE (chat, key));";

/// The memory for sorting messages.
const SORT_BYTES: usize = 16 << 20;

/// The first time that a message cannot have, in Unix microseconds: the start of the year 10000.
pub(super) const MICROS_END: u64 = 253_402_300_800_000_000;

/// Where a message belongs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    pub chat: ChatId,
    /// Identifies the message in its chat. A second message with the same key is dropped.
    pub key: u64,
    /// The key of the message to which it replies.
    pub parent: Option<u64>,
    /// The author of that message, if the reply names one.
    pub parent_author: Option<PersonId>,
    /// Its time in Unix microseconds, below [`MICROS_END`].
    pub micros: u64,
    /// Orders messages of equal times. Those of equal rank keep the order in which they were added.
    pub rank: u64,
}

/// A message as it comes out of the spool.
#[derive(Serialize, Deserialize)]
pub(super) struct Spooled {
    /// Its position in the order of time, counted from 1.
    pub position: u64,
    pub chat: ChatId,
    pub micros: u64,
    /// The number of the thread that the message begins.
    pub thread: Option<u64>,
    /// The number of the thread to whose first message it replies.
    pub replies_to: Option<u64>,
    pub post: Post,
}

/// The threads, by their numbers, whose roots do not precede their replies in the spool.
#[derive(Default)]
pub(super) struct IrregularThreads {
    pub with_early_reply: BTreeSet<u64>,
    pub without_root: BTreeMap<u64, MissingRoot>,
}

impl IrregularThreads {
    /// Returns the threads whose roots were deleted. The first reply of each takes the place of its root.
    pub fn with_deleted_root(&self, team: &Team) -> BTreeSet<u64> {
        let deleted = self.without_root.iter().filter(|(_, root)| team.deleted_roots.contains(&(root.chat, root.key)));
        deleted.map(|(thread, _)| *thread).collect()
    }
}

/// What its replies say about a root that the export lacks.
pub(super) struct MissingRoot {
    pub chat: ChatId,
    pub key: u64,
    pub author: Option<PersonId>,
}

pub(super) struct Spool {
    db: ScratchDb,
    /// The messages as JSON. The first three numbers of a key decide the order.
    posts: Sorter<6>,
    /// The hash of everything that was added.
    pub hasher: Sha256,
    /// The number of messages that were added.
    pub count: u64,
}

impl Spool {
    pub fn new() -> Result<Self> {
        Ok(Self { db: ScratchDb::new(SCHEMA)?, posts: Sorter::new(SORT_BYTES)?, hasher: Sha256::new(), count: 0 })
    }

    /// Adds a message. Returns `false`, and drops the message, if its chat already has one with the identifying key in `place`.
    pub fn add(&mut self, place: Place, post: &Post) -> Result<bool> {
        let Place { chat, key, parent, micros, rank, .. } = place;
        let chat = chat as u64;
        let replies_to = parent.map_or(Ok(0), |parent| self.note_reply(place, parent))?;
        let row = [chat, key, micros].map(u64::cast_signed);
        if self.db.prepare("INSERT OR IGNORE INTO seen VALUES (?, ?, ?)")?.execute(row)? == 0 {
            return Ok(false);
        }
        let json = serde_json::to_vec(post).expect("a post has only texts and numbers");
        // Ranks compare as signed numbers. The order must not change, because another release may continue an import.
        self.posts.add([micros, rank ^ (1 << 63), self.count, chat, key, replies_to], &json)?;
        self.hasher.update([chat, key, micros, rank, replies_to].map(u64::to_le_bytes).as_flattened());
        self.hasher.update(&json);
        self.count += 1;
        Ok(true)
    }

    /// Notes a reply to the message with the key `root`. Returns the number of its thread, counted from 1.
    fn note_reply(&self, reply: Place, root: u64) -> Result<u64> {
        let sql = "INSERT INTO threads (chat, key, author, oldest_reply) VALUES (?1, ?2, ?3, ?4)
                   ON CONFLICT DO UPDATE SET author = ifnull(author, ?3), oldest_reply = min(oldest_reply, ?4) RETURNING number";
        let author = reply.parent_author.map(|author| author as i64);
        let row = (reply.chat as i64, root.cast_signed(), author, reply.micros.cast_signed());
        let number: i64 = self.db.prepare(sql)?.query_row(row, |row| row.get(0))?;
        Ok(number.cast_unsigned())
    }

    /// Finds the irregular threads. Call it when all messages are added.
    pub fn irregular_threads(&self) -> Result<IrregularThreads> {
        let sql = "SELECT number, chat, key, author, micros IS NULL FROM threads LEFT JOIN seen USING (chat, key)
                   WHERE micros IS NULL OR oldest_reply < micros";
        let mut threads = IrregularThreads::default();
        let mut select = self.db.prepare(sql)?;
        let mut rows = select.query([])?;
        while let Some(row) = rows.next()? {
            let (number, chat, key, author, is_missing): (i64, i64, i64, Option<i64>, bool) = row.try_into()?;
            if is_missing {
                let author = author.map(|author| author as PersonId);
                let root = MissingRoot { chat: chat as ChatId, key: key.cast_unsigned(), author };
                threads.without_root.insert(number.cast_unsigned(), root);
            } else {
                threads.with_early_reply.insert(number.cast_unsigned());
            }
        }
        Ok(threads)
    }

    /// Passes all messages to `visit`, oldest first.
    pub fn visit(&mut self, visit: impl FnMut(Spooled) -> Result<()>) -> Result<()> {
        read_ahead(|output| self.read_into(output), visit)
    }

    fn read_into(&mut self, output: &mut Output<Spooled>) -> Result<()> {
        let mut find_thread = self.db.prepare("SELECT number FROM threads WHERE chat = ? AND key = ?")?;
        let mut position = 0;
        self.posts.visit(|[micros, _, _, chat, key, replies_to], json| {
            position += 1;
            let thread = find_thread.query_row([chat, key].map(u64::cast_signed), |row| row.get(0)).optional()?;
            let message = Spooled {
                position,
                chat: chat as ChatId,
                micros,
                thread: thread.map(i64::cast_unsigned),
                replies_to: (replies_to > 0).then_some(replies_to),
                post: serde_json::from_slice(json).map_err(std::io::Error::other)?,
            };
            output.push(message, json.len())
        })
    }
}
