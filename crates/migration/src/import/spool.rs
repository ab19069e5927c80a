//! Keeps the messages of an export in temporary files, and returns them oldest first.

use rusqlite::OptionalExtension as _;
use sha2::{Digest as _, Sha256};

use super::scratch::ScratchDb;
use super::sorter::Sorter;
use super::team::{ChatId, Post};
use crate::error::Result;

const SCHEMA: &str = "
    CREATE TABLE seen (chat INTEGER, key INTEGER, PRIMARY KEY (chat, key)) WITHOUT ROWID;
    CREATE TABLE threads (number INTEGER PRIMARY KEY, chat INTEGER, key INTEGER, UNIQUE (chat, key));";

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
    /// Its time in Unix microseconds, below [`MICROS_END`].
    pub micros: u64,
    /// Orders messages of equal times. Those of equal rank keep the order in which they were added.
    pub rank: u64,
}

/// A message as it comes out of the spool.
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
        let Place { chat, key, parent, micros, rank } = place;
        let chat = chat as u64;
        let replies_to = parent.map_or(Ok(0), |parent| self.thread_number(chat, parent))?;
        if self.db.prepare("INSERT OR IGNORE INTO seen VALUES (?, ?)")?.execute([chat, key].map(u64::cast_signed))? == 0
        {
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

    /// Returns the number of the thread that a message begins, counted from 1.
    fn thread_number(&self, chat: u64, key: u64) -> Result<u64> {
        let sql = "INSERT INTO threads (chat, key) VALUES (?, ?) ON CONFLICT DO UPDATE SET key = key RETURNING number";
        let number: i64 = self.db.prepare(sql)?.query_row([chat, key].map(u64::cast_signed), |row| row.get(0))?;
        Ok(number.cast_unsigned())
    }

    /// Passes all messages to `visit`, oldest first.
    pub fn visit(&mut self, mut visit: impl FnMut(Spooled) -> Result<()>) -> Result<()> {
        let mut find_thread = self.db.prepare("SELECT number FROM threads WHERE chat = ? AND key = ?")?;
        let mut position = 0;
        self.posts.visit(|[micros, _, _, chat, key, replies_to], json| {
            position += 1;
            let thread = find_thread.query_row([chat, key].map(u64::cast_signed), |row| row.get(0)).optional()?;
            visit(Spooled {
                position,
                chat: chat as ChatId,
                micros,
                thread: thread.map(i64::cast_unsigned),
                replies_to: (replies_to > 0).then_some(replies_to),
                post: serde_json::from_slice(json).map_err(std::io::Error::other)?,
            })
        })
    }
}
