//! Parses items on a second thread, while the calling thread converts the earlier ones.

use std::sync::mpsc::{SyncSender, sync_channel};
use std::{io, mem, panic, thread};

use crate::error::Result;

/// Items are handed over in chunks that were parsed from about this many bytes.
const CHUNK_BYTES: usize = 64 << 10;
/// The number of chunks that may wait.
const CHUNKS_MAX: usize = 2;

/// The producer's end.
pub(super) struct Output<T> {
    chunks: SyncSender<Vec<T>>,
    chunk: Vec<T>,
    bytes: usize,
}

impl<T> Output<T> {
    /// Adds an item that was parsed from this many bytes. Fails if the consumer has failed.
    pub fn push(&mut self, item: T, bytes: usize) -> Result<()> {
        self.chunk.push(item);
        self.bytes += bytes.max(size_of::<T>());
        if self.bytes >= CHUNK_BYTES { self.hand_over() } else { Ok(()) }
    }

    fn hand_over(&mut self) -> Result<()> {
        self.bytes = 0;
        let next = Vec::with_capacity(self.chunk.len());
        let sent = self.chunks.send(mem::replace(&mut self.chunk, next));
        Ok(sent.map_err(|_| io::Error::from(io::ErrorKind::BrokenPipe))?)
    }
}

/// Passes the items of `produce` to `consume`, in their order. The error is the first one, as if both ran on one thread.
pub(super) fn read_ahead<T: Send>(
    produce: impl FnOnce(&mut Output<T>) -> Result<()> + Send,
    consume: impl FnMut(T) -> Result<()>,
) -> Result<()> {
    let (chunks, received) = sync_channel(CHUNKS_MAX);
    thread::scope(|scope| {
        let producer = thread::Builder::new().name("read-ahead".to_owned()).spawn_scoped(scope, || {
            let mut output = Output { chunks, chunk: Vec::new(), bytes: 0 };
            let produced = produce(&mut output);
            produced.and(output.hand_over())
        })?;
        let consumed = received.into_iter().flatten().try_for_each(consume);
        consumed.and(producer.join().unwrap_or_else(|panicked| panic::resume_unwind(panicked)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MigrationError;

    /// Produces this many items and then fails, while the consumer fails at the item `bad`. Returns the items consumed, and the error.
    fn run(count: u64, bad: u64) -> (u64, String) {
        let fail = |who: &str| Err(MigrationError::Refused(who.to_owned()));
        let mut next = 0;
        let result = read_ahead(
            |output| (0..count).try_for_each(|item| output.push(item, 1_000)).and_then(|()| fail("producer")),
            |item| {
                assert_eq!(item, next);
                next += 1;
                if item == bad { fail("consumer") } else { Ok(()) }
            },
        );
        (next, result.expect_err("one of them fails").to_string())
    }

    #[test]
    fn items_keep_their_order_and_the_first_error_ends_both_threads() {
        assert_eq!(run(1_000, u64::MAX), (1_000, "producer".to_owned()));
        assert_eq!(run(1_000, 999), (1_000, "consumer".to_owned()));
        assert_eq!(run(u64::MAX, 5), (6, "consumer".to_owned()));
    }
}
