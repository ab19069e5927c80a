//! Moves each reply that is older than its root to just after that root, because a stored message can refer only to an earlier one.

use std::collections::BTreeSet;

use rusqlite::OptionalExtension as _;

use super::spool::{Spool, Spooled};
use crate::error::Result;
use crate::scratch::ScratchDb;

/// `waiting` has the replies whose roots are still to come, and `ready` those whose roots have come.
const SCHEMA: &str = "
    CREATE TABLE waiting (thread INTEGER, position INTEGER, message BLOB, PRIMARY KEY (thread, position));
    CREATE TABLE ready (position INTEGER PRIMARY KEY, message BLOB);";

/// Passes all messages to `visit`, oldest first, but no reply before its root. `threads` are the numbers of those with an early reply.
pub(super) fn visit_roots_first(
    spool: &mut Spool,
    threads: BTreeSet<u64>,
    mut visit: impl FnMut(Spooled) -> Result<()>,
) -> Result<()> {
    let mut held = HeldReplies { db: ScratchDb::new(SCHEMA)?, awaited: threads };
    spool.visit(|message| match message.replies_to.filter(|thread| held.awaited.contains(thread)) {
        Some(thread) => held.add(thread, &message),
        None => held.visit_with_replies(message, &mut visit),
    })?;
    // Only messages that reply to each other in a circle are left.
    while let Some(thread) = held.awaited.pop_first() {
        held.release(thread)?;
        while let Some(reply) = held.take_ready()? {
            held.visit_with_replies(reply, &mut visit)?;
        }
    }
    Ok(())
}

struct HeldReplies {
    db: ScratchDb,
    /// The threads whose replies must wait for their root.
    awaited: BTreeSet<u64>,
}

impl HeldReplies {
    fn add(&mut self, thread: u64, reply: &Spooled) -> Result<()> {
        // In Plainsong's own export, a reply can have replies.
        self.awaited.extend(reply.thread);
        let json = serde_json::to_vec(reply).expect("a message has only texts and numbers");
        let row = (thread.cast_signed(), reply.position.cast_signed(), json);
        self.db.prepare("INSERT INTO waiting VALUES (?, ?, ?)")?.execute(row)?;
        Ok(())
    }

    /// Visits a message, and then everything that has waited for it.
    fn visit_with_replies(&mut self, first: Spooled, visit: &mut impl FnMut(Spooled) -> Result<()>) -> Result<()> {
        let mut next = Some(first);
        let mut has_released = false;
        while let Some(message) = next {
            if let Some(thread) = message.thread.filter(|thread| self.awaited.remove(thread)) {
                self.release(thread)?;
                has_released = true;
            }
            visit(message)?;
            next = if has_released { self.take_ready()? } else { None };
        }
        Ok(())
    }

    fn release(&self, thread: u64) -> Result<()> {
        let thread = [thread.cast_signed()];
        self.db.prepare("INSERT INTO ready SELECT position, message FROM waiting WHERE thread = ?")?.execute(thread)?;
        self.db.prepare("DELETE FROM waiting WHERE thread = ?")?.execute(thread)?;
        Ok(())
    }

    /// Takes the oldest reply that no longer has to wait.
    fn take_ready(&self) -> Result<Option<Spooled>> {
        let sql = "DELETE FROM ready WHERE position = (SELECT min(position) FROM ready) RETURNING message";
        let json: Option<Vec<u8>> = self.db.prepare(sql)?.query_row([], |row| row.get(0)).optional()?;
        Ok(json.map(|json| serde_json::from_slice(&json)).transpose().map_err(std::io::Error::other)?)
    }
}
