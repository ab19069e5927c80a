//! The newest messages: those of the running transaction that are not in the table yet, and some before them.
//!
//! Most messages are delivered within about 60 ms, before the transaction ends. Such a message is written once, as
//! delivered, instead of written and then changed. One prepared statement writes all of them. A rollback drops them,
//! like the table's rows.
//!
//! Messages that were already written are kept for reads: sessions that fall behind their pushes each ask for the newest messages. Reading
//! these from the table took nine tenths of the state's time when an account had a hundred sessions.

use std::collections::VecDeque;

use chat::MessageId;
use rusqlite::Connection;

use crate::error::StorageError;
use crate::state::tables::rows::{self, MessageRow};

/// The maximum number of unwritten messages. At this limit, the oldest ones are written.
const HELD_MAX: usize = 8192;
/// The maximum total bytes of buffered texts. Beyond it, the oldest messages are written.
const TEXT_BYTES_MAX: u64 = 4 << 20;
/// How many messages are written at a time. This bounds the pause that writing causes between two groups of jobs.
const WRITTEN_AT_ONCE: usize = 512;
/// Messages are written ahead of the commit in batches of this size, once they are delivered or older than `AHEAD_AFTER_MS`.
const AHEAD_STEP: usize = 64;
const AHEAD_AFTER_MS: u64 = 100;
/// How many written messages are kept for reads. None is kept while all buffered texts exceed `KEPT_BYTES_MAX`.
const KEPT_MAX: usize = 4096;
const KEPT_BYTES_MAX: u64 = 2 << 20;

/// The first stride of the search around a guessed position. Each further stride doubles.
const NEAR: usize = 8;

/// The newest messages: those not yet written to the table `messages`, and some written ones that are kept for reads.
#[derive(Debug, Default)]
pub(crate) struct WriteBuffer {
    /// The buffered messages, in ascending order of id.
    messages: VecDeque<MessageRow>,
    /// How many messages at the front are already in the table.
    written: usize,
    /// The positions of written messages that were delivered since, but that the table still shows as undelivered.
    delivered: Vec<usize>,
    text_bytes: u64,
}

impl WriteBuffer {
    /// Adds a message, which must be newer than all others. Writes the oldest ones if the buffer is full.
    pub fn add(&mut self, conn: &Connection, message: MessageRow) -> Result<(), StorageError> {
        self.text_bytes += message.text_bytes();
        self.messages.push_back(message);
        if self.messages.len() - self.written < HELD_MAX && self.text_bytes <= TEXT_BYTES_MAX {
            return Ok(());
        }
        self.write_some(conn, WRITTEN_AT_ONCE)
    }

    /// Returns a buffered message. `None` means that it is only in the table, or does not exist.
    pub fn get(&self, id: MessageId) -> Option<&MessageRow> {
        self.find(id).map(|at| &self.messages[at])
    }

    /// Returns the messages that are not in the table yet, oldest first. They are newer than all that are.
    pub fn unwritten(&self) -> impl Iterator<Item = &MessageRow> {
        self.messages.range(self.written..)
    }

    /// Marks a buffered message as delivered. Returns `false` if the message is not in the buffer.
    pub fn mark_delivered(&mut self, id: MessageId) -> bool {
        let Some(at) = self.find(id) else { return false };
        self.messages[at].waiting = false;
        if at < self.written {
            self.delivered.push(at);
        }
        true
    }

    /// Returns a message's position in the buffer. Ids are spread almost evenly, so it interpolates a guess and searches around that.
    fn find(&self, id: MessageId) -> Option<usize> {
        let first = self.messages.front()?.id.0;
        let last = self.messages.back()?.id.0;
        let beyond = id.0.checked_sub(first).filter(|_| id.0 <= last)?;
        let is_before = |at: usize| self.messages[at].id < id;
        let end = self.messages.len() - 1;
        let guess = (u128::from(beyond) * end as u128 / u128::from((last - first).max(1))) as usize;
        let mut from = guess;
        let mut to = guess;
        let mut step = NEAR;
        while from > 0 && !is_before(from) {
            from = from.saturating_sub(step);
            step *= 2;
        }
        while to < end && is_before(to) {
            to = end.min(to + step);
            step *= 2;
        }
        while from < to {
            let middle = from.midpoint(to);
            if is_before(middle) {
                from = middle + 1;
            } else {
                to = middle;
            }
        }
        (self.messages[from].id == id).then_some(from)
    }

    /// Writes all buffered messages and delivery marks that are not in the table yet.
    pub fn write(&mut self, conn: &Connection) -> Result<(), StorageError> {
        self.write_some(conn, usize::MAX)
    }

    /// Writes some messages that are unlikely to change soon, ahead of the commit. Under load, writing them all at the commit would hold up
    /// all replies to clients for 15 ms.
    pub fn write_ahead(&mut self, conn: &Connection) -> Result<(), StorageError> {
        let Some(newest) = self.messages.back().map(|message| message.time.0) else { return Ok(()) };
        let batch_ends =
            self.messages.range(self.written..).take(WRITTEN_AT_ONCE).skip(AHEAD_STEP - 1).step_by(AHEAD_STEP);
        match batch_ends.take_while(|last| !last.waiting || newest.saturating_sub(last.time.0) > AHEAD_AFTER_MS).count()
        {
            0 => Ok(()),
            steps => self.write_some(conn, steps * AHEAD_STEP),
        }
    }

    /// Writes everything and clears the buffer. Call it before changing message rows in the table.
    pub fn empty(&mut self, conn: &Connection) -> Result<(), StorageError> {
        self.write(conn)?;
        *self = Self::default();
        Ok(())
    }

    fn write_some(&mut self, conn: &Connection, most: usize) -> Result<(), StorageError> {
        // Most delivered messages are consecutive, and share one statement.
        self.delivered.sort_unstable();
        for run in std::mem::take(&mut self.delivered).chunk_by(|one, next| one + 1 == *next) {
            let [first, last] = [run[0], run[run.len() - 1]].map(|at| self.messages[at].id);
            rows::mark_delivered(conn, first..=last, run.len())?;
        }
        let until = self.messages.len().min(self.written.saturating_add(most));
        if self.written < until {
            rows::insert_messages(conn, self.messages.range(self.written..until))?;
            self.written = until;
        }
        while self.written > KEPT_MAX || (self.written > 0 && self.text_bytes > KEPT_BYTES_MAX) {
            let oldest = self.messages.pop_front().expect("written messages are in the buffer");
            self.written -= 1;
            self.text_bytes -= oldest.text_bytes();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use chat::{AccountId, Millis, Text};
    use fastrand::Rng;

    use super::*;
    use crate::state::tables::schema;
    use plainsong_consensus::{Incarnation, Member, ReplicaId};

    fn message(id: u64, text: &str) -> MessageRow {
        let from = AccountId(1);
        let to = AccountId(2);
        let text = Text::from_stored(text);
        MessageRow { id: MessageId(id), from, to, time: Millis(0), text, waiting: true, erased: 0 }
    }

    #[test]
    fn long_texts_are_written_early_and_short_ones_together() {
        let mut conn = Connection::open_in_memory().expect("it opens");
        let me = Member { id: ReplicaId(1), incarnation: Incarnation(1) };
        schema::prepare(&mut conn, me, "plainsong").expect("it has tables");
        let mut buffer = WriteBuffer::default();
        for id in 1..HELD_MAX as u64 {
            buffer.add(&conn, message(id, "hello")).expect("it is held");
        }
        buffer.write_ahead(&conn).expect("it writes nothing");
        assert_eq!(buffer.written, 0);
        for id in 1..=150 {
            assert!(buffer.mark_delivered(MessageId(id)));
        }
        buffer.write_ahead(&conn).expect("it writes the delivered ones");
        assert_eq!(buffer.written, 2 * AHEAD_STEP);
        buffer.empty(&conn).expect("they are written");
        let long = "x".repeat(8_000);
        for id in 10_000..12_000 {
            buffer.add(&conn, message(id, &long)).expect("it is held");
            assert!(buffer.text_bytes <= TEXT_BYTES_MAX, "{} bytes", buffer.text_bytes);
        }
    }

    #[test]
    fn a_message_is_found_however_the_ids_are_spread() {
        for seed in 0..500 {
            let mut rng = Rng::with_seed(seed);
            let mut buffer = WriteBuffer::default();
            let mut id = 0_u64;
            let mut ids = Vec::new();
            let widest = rng.u32(..40);
            for _ in 0..rng.usize(..200) {
                let most = 1 << rng.u32(..=widest);
                id += 1 + rng.u64(..=most);
                ids.push(id);
                buffer.messages.push_back(message(id, "x"));
            }
            for at in ids.iter().flat_map(|id| [id - 1, *id, id + 1]).chain([0, u64::MAX]) {
                assert_eq!(buffer.find(MessageId(at)), ids.binary_search(&at).ok(), "seed {seed}, id {at}");
            }
        }
    }
}
