//! Keeps the messages of an export in a temporary file, and returns them oldest first. A temporary database sorts their positions.

use std::io::Write as _;

use rusqlite::{Connection, params};
use sha2::{Digest as _, Sha256};

use super::scratch::ScratchWriter;
use super::team::{ChatId, Post};
use crate::error::Result;

/// The database has no name, so the system deletes it even if the process is killed. Its cache also bounds the memory for sorting.
const SETUP: &str = "
    PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -24000;
    CREATE TABLE posts (chat INTEGER, key INTEGER, micros INTEGER, rank INTEGER, replies_to INTEGER, start INTEGER, bytes INTEGER,
        UNIQUE (chat, key));
    CREATE TABLE threads (number INTEGER PRIMARY KEY, chat INTEGER, key INTEGER, UNIQUE (chat, key));
    BEGIN;";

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
    conn: Connection,
    /// The messages as JSON, one after the other.
    posts: ScratchWriter,
    /// The hash of everything that was added.
    pub hasher: Sha256,
    /// The number of messages that were added.
    pub count: u64,
}

impl Spool {
    pub fn new() -> Result<Self> {
        let conn = Connection::open("")?;
        conn.execute_batch(SETUP)?;
        Ok(Self { conn, posts: ScratchWriter::new()?, hasher: Sha256::new(), count: 0 })
    }

    /// Adds a message. Returns `false`, and drops the message, if its chat already has one with the identifying key in `place`.
    pub fn add(&mut self, place: Place, post: &Post) -> Result<bool> {
        let Place { chat, key, parent, micros, rank } = place;
        let replies_to = parent.map(|parent| self.thread_number(chat, parent)).transpose()?;
        let json = serde_json::to_vec(post).expect("a post has only texts and numbers");
        let numbers = [chat as u64, key, micros, rank].map(u64::cast_signed);
        let [start, bytes] = [self.posts.length(), json.len() as u64].map(u64::cast_signed);
        let row = params![numbers[0], numbers[1], numbers[2], numbers[3], replies_to, start, bytes];
        if self.conn.prepare_cached("INSERT OR IGNORE INTO posts VALUES (?, ?, ?, ?, ?, ?, ?)")?.execute(row)? == 0 {
            return Ok(false);
        }
        self.posts.write_all(&json)?;
        for number in numbers.into_iter().chain([replies_to.unwrap_or(0)]) {
            self.hasher.update(number.to_le_bytes());
        }
        self.hasher.update(&json);
        self.count += 1;
        Ok(true)
    }

    fn thread_number(&self, chat: ChatId, key: u64) -> Result<i64> {
        let sql = "INSERT INTO threads (chat, key) VALUES (?, ?) ON CONFLICT DO UPDATE SET key = key RETURNING number";
        Ok(self.conn.prepare_cached(sql)?.query_row([chat as u64, key].map(u64::cast_signed), |row| row.get(0))?)
    }

    /// Passes all messages to `visit`, oldest first.
    pub fn visit(&mut self, mut visit: impl FnMut(Spooled) -> Result<()>) -> Result<()> {
        let sql =
            "SELECT posts.chat, micros, number, replies_to, start, bytes FROM posts LEFT JOIN threads USING (chat, key)
                   ORDER BY micros, rank, posts.rowid";
        let mut statement = self.conn.prepare(sql)?;
        let posts = self.posts.share()?;
        let mut post = Vec::new();
        let mut rows = statement.query([])?;
        let mut position = 0;
        while let Some(row) = rows.next()? {
            position += 1;
            let number = |column| row.get::<_, Option<i64>>(column).map(|number| number.map(i64::cast_unsigned));
            post.resize(number(5)?.unwrap_or_default() as usize, 0);
            posts.read_exact_at(&mut post, number(4)?.unwrap_or_default())?;
            visit(Spooled {
                position,
                chat: number(0)?.unwrap_or_default() as ChatId,
                micros: number(1)?.unwrap_or_default(),
                thread: number(2)?,
                replies_to: number(3)?,
                post: serde_json::from_slice(&post).map_err(std::io::Error::other)?,
            })?;
        }
        Ok(())
    }
}
