//! A temporary database with the time and the parties of each post and of each imported message, so that they need not fit into memory.

use std::ops::RangeInclusive;

use chat::{AccountId, Fingerprint, ImportId, MessageId, Millis};
use rusqlite::{OptionalExtension as _, Row, params_from_iter};
use sha2::{Digest as _, Sha256};

use crate::error::Result;
use crate::import::team::{ChatId, PersonId};
use crate::scratch::ScratchDb;

/// `old` lists the posts that were imported before, each with its first message, or 0 if that is unknown.
const SCHEMA: &str = "
    CREATE TABLE messages (import, id, time, sender, recipient, text, reactions, PRIMARY KEY (import, time, id)) WITHOUT ROWID;
    CREATE TABLE posts (number INTEGER PRIMARY KEY, time, chat, author, user, text, thread, reactions, was_skipped);
    CREATE TABLE old (post INTEGER PRIMARY KEY, message, thread);
    CREATE INDEX threads ON old (thread) WHERE thread > 0;";

/// A message that the cluster has stored.
#[derive(Clone, Copy)]
pub(super) struct MessageStamp {
    pub id: MessageId,
    pub time: Millis,
    pub from: AccountId,
    pub to: AccountId,
    pub text: Fingerprint,
    /// How many of the directly following log entries are its reactions.
    pub reactions: u64,
}

/// A post of the export.
#[derive(Clone, Copy)]
pub(in crate::import) struct PostStamp {
    /// Its position in the order of time.
    pub number: u64,
    pub time: Millis,
    pub chat: ChatId,
    pub author: PersonId,
    /// The author, or the owner of the webhook that is the author.
    pub user: PersonId,
    pub text: Fingerprint,
    /// The number of the thread that it begins, or 0.
    pub thread: u64,
    pub reactions: u64,
    /// Whether releases up to 0.9.0 left it out as empty.
    pub was_skipped: bool,
}

pub(in crate::import) struct Stamps(ScratchDb);

impl Stamps {
    pub(super) fn new() -> Result<Self> {
        ScratchDb::new(SCHEMA).map(Self)
    }

    pub(super) fn add_message(&self, import: ImportId, message: MessageStamp) -> Result<()> {
        let MessageStamp { id, time, from, to, text, reactions } = message;
        self.execute(
            "INSERT INTO messages VALUES (?, ?, ?, ?, ?, ?, ?)",
            &[import.0, id.0, time.0, from.0, to.0, text.0.into(), reactions],
        )
    }

    pub fn add_post(&self, post: PostStamp) -> Result<()> {
        let PostStamp { number, time, chat, author, user, text, thread, reactions, was_skipped } = post;
        let row = [
            number,
            time.0,
            chat as u64,
            author as u64,
            user as u64,
            text.0.into(),
            thread,
            reactions,
            was_skipped.into(),
        ];
        self.execute("INSERT INTO posts VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)", &row)
    }

    /// Returns the import's messages that have this time, in the order of their ids.
    pub(super) fn messages_at(&self, import: ImportId, time: Millis) -> Result<Vec<MessageStamp>> {
        let mut messages = Vec::new();
        self.visit("SELECT * FROM messages WHERE import = ? AND time = ? ORDER BY id", &[import.0, time.0], |row| {
            messages.push(message_of(row));
            Ok(())
        })?;
        Ok(messages)
    }

    /// Visits the import's messages, oldest first. With `only_old`, it skips those that are not the first message of an old post.
    pub(super) fn visit_messages_by_time(
        &self,
        import: ImportId,
        only_old: bool,
        mut visit: impl FnMut(MessageStamp),
    ) -> Result<()> {
        let sql = if only_old {
            "SELECT messages.* FROM old CROSS JOIN posts ON number = post
             CROSS JOIN messages ON import = ? AND messages.time = posts.time AND id = message ORDER BY post"
        } else {
            "SELECT * FROM messages WHERE import = ? ORDER BY time"
        };
        self.visit(sql, &[import.0], |row| {
            visit(message_of(row));
            Ok(())
        })
    }

    /// Visits each time at which there are both posts and messages of the import.
    pub(super) fn visit_shared_times(
        &self,
        import: ImportId,
        mut visit: impl FnMut(&[PostStamp], &[MessageStamp]) -> Result<()>,
    ) -> Result<()> {
        let mut flush = |posts: &[PostStamp]| {
            let Some(first) = posts.first() else { return Ok(()) };
            let messages = self.messages_at(import, first.time)?;
            if messages.is_empty() { Ok(()) } else { visit(posts, &messages) }
        };
        let mut posts: Vec<PostStamp> = Vec::new();
        self.visit("SELECT * FROM posts ORDER BY number", &[], |row| {
            let post = post_of(row);
            if posts.last().is_some_and(|last| last.time != post.time) {
                flush(&posts)?;
                posts.clear();
            }
            posts.push(post);
            Ok(())
        })?;
        flush(&posts)
    }

    /// Visits the import's messages whose ids are above `after`, the last one first.
    pub(super) fn visit_messages(
        &self,
        import: ImportId,
        after: u64,
        mut visit: impl FnMut(MessageStamp),
    ) -> Result<()> {
        self.visit("SELECT * FROM messages WHERE import = ? AND id > ? ORDER BY id DESC", &[import.0, after], |row| {
            visit(message_of(row));
            Ok(())
        })
    }

    /// Visits the posts that are not marked as old, in the order of time, except those that release 0.5.0 would have skipped.
    pub(super) fn visit_new_posts(&self, mut visit: impl FnMut(PostStamp) -> Result<()>) -> Result<()> {
        let sql = "SELECT * FROM posts WHERE NOT was_skipped AND NOT EXISTS (SELECT 1 FROM old WHERE post = number) ORDER BY number";
        self.visit(sql, &[], |row| visit(post_of(row)))
    }

    /// Returns the times of the first and the last post.
    pub(super) fn period(&self) -> Result<RangeInclusive<Millis>> {
        let [first, last] =
            self.row("SELECT ifnull(min(time), 0), ifnull(max(time), 0) FROM posts", &[])?.unwrap_or_default();
        Ok(Millis(first)..=Millis(last))
    }

    /// Counts the different times of the posts from `first` to `last`.
    pub(super) fn count_post_times(&self, first: Millis, last: Millis) -> Result<u64> {
        let sql = "SELECT count(DISTINCT time) FROM posts WHERE time BETWEEN ? AND ?";
        Ok(self.row(sql, &[first.0, last.0])?.map_or(0, |[count]| count))
    }

    pub(super) fn mark_old(&self, post: &PostStamp, message: Option<MessageId>) -> Result<()> {
        self.execute(
            "INSERT OR REPLACE INTO old VALUES (?, ?, ?)",
            &[post.number, message.unwrap_or_default().0, post.thread],
        )
    }

    pub(super) fn clear_old(&self) -> Result<()> {
        self.execute("DELETE FROM old", &[])
    }

    pub(super) fn hash_old(&self, hasher: &mut Sha256) -> Result<()> {
        self.visit("SELECT post, message FROM old ORDER BY post", &[], |row: [u64; 2]| {
            hasher.update(row.map(u64::to_le_bytes).as_flattened());
            Ok(())
        })
    }

    /// Returns why the post with this number counts as old, as the report says it, or `None` if it is new.
    pub fn why_old(&self, post: u64) -> Result<Option<&'static str>> {
        let found = self.row("SELECT message FROM old WHERE post = ?", &[post])?;
        Ok(found.map(|[message]| if message == 0 { "presumed-erased" } else { "already-imported" }))
    }

    /// Returns the first message of a thread, if that was imported before.
    pub fn start_of(&self, thread: u64) -> Result<Option<MessageId>> {
        let sql = "SELECT message FROM old WHERE thread = ? AND thread > 0 AND message > 0";
        Ok(self.row(sql, &[thread])?.map(|[id]| MessageId(id)))
    }

    fn execute(&self, sql: &str, values: &[u64]) -> Result<()> {
        self.0.prepare(sql)?.execute(signed(values))?;
        Ok(())
    }

    fn row<const COUNT: usize>(&self, sql: &str, values: &[u64]) -> Result<Option<[u64; COUNT]>> {
        Ok(self.0.prepare(sql)?.query_row(signed(values), columns).optional()?)
    }

    fn visit<const COUNT: usize>(
        &self,
        sql: &str,
        values: &[u64],
        mut visit: impl FnMut([u64; COUNT]) -> Result<()>,
    ) -> Result<()> {
        self.0.prepare(sql)?.query_map(signed(values), columns)?.try_for_each(|row| visit(row?))
    }
}

fn signed(values: &[u64]) -> impl rusqlite::Params {
    params_from_iter(values.iter().map(|value| value.cast_signed()))
}

fn columns<const COUNT: usize>(row: &Row<'_>) -> rusqlite::Result<[u64; COUNT]> {
    let mut values = [0; COUNT];
    for (at, value) in values.iter_mut().enumerate() {
        *value = row.get::<_, i64>(at)?.cast_unsigned();
    }
    Ok(values)
}

fn message_of([_, id, time, from, to, text, reactions]: [u64; 7]) -> MessageStamp {
    let [from, to] = [from, to].map(AccountId);
    MessageStamp { id: MessageId(id), time: Millis(time), from, to, text: Fingerprint(text as u32), reactions }
}

fn post_of([number, time, chat, author, user, text, thread, reactions, was_skipped]: [u64; 9]) -> PostStamp {
    let [chat, author, user] = [chat, author, user].map(|id| id as usize);
    let was_skipped = was_skipped != 0;
    PostStamp {
        number,
        time: Millis(time),
        chat,
        author,
        user,
        text: Fingerprint(text as u32),
        thread,
        reactions,
        was_skipped,
    }
}
