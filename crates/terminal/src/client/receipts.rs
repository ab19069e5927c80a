//! Acknowledges the messages that the reader of a pipe has taken. Those that are still in the pipe stay undelivered, so a bot that hangs
//! and is killed gets them when it starts again.
//!
//! The kernel says how much is unread, but not when that changes. So it is polled while a direct message is in the pipe.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::time::Duration;

use plainsong_client::Acknowledger;
use plainsong_platform::pipe::Backlog;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

/// A reader that has taken nothing for this long has *stalled*. It may be waiting for the client's exit, so nothing waits for it then.
const STALL: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(10);
const POLL_STALLED: Duration = Duration::from_millis(100);

/// How far the reader has come with the direct messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reader {
    HasAll,
    Reads,
    /// It has stalled, or has closed the pipe.
    Stopped,
}

pub(super) struct Receipts<'a> {
    acknowledger: Acknowledger,
    backlog: &'a dyn Fn() -> Backlog,
    ledger: RefCell<Ledger>,
    on_expected: Notify,
}

/// Positions in the output, in bytes from its beginning.
struct Ledger {
    /// The end of each direct message that is not taken yet, with its number among all messages. They are in the pipe or in the one
    /// batch that is being written, which limits their number.
    untaken: VecDeque<(u64, u64)>,
    written: u64,
    taken: u64,
    /// When the reader last took something, or had nothing to take.
    progress_at: Instant,
}

impl<'a> Receipts<'a> {
    pub(super) fn new(acknowledger: Acknowledger, backlog: &'a dyn Fn() -> Backlog) -> Self {
        let ledger = Ledger { untaken: VecDeque::new(), written: 0, taken: 0, progress_at: Instant::now() };
        Self { acknowledger, backlog, ledger: RefCell::new(ledger), on_expected: Notify::new() }
    }

    /// Notes that the message with this `number` ends at the offset `end` of the batch that is written next.
    pub(super) fn expect(&self, number: u64, end: usize) {
        let ledger = &mut *self.ledger.borrow_mut();
        if ledger.untaken.is_empty() {
            ledger.progress_at = Instant::now();
            self.on_expected.notify_one();
        }
        ledger.untaken.push_back((ledger.written + end as u64, number));
    }

    /// Notes that the kernel has a whole batch.
    pub(super) fn on_written(&self, bytes: usize) {
        self.ledger.borrow_mut().written += bytes as u64;
        self.acknowledge_taken();
    }

    /// Acknowledges the messages that the reader has taken by now.
    pub(super) fn acknowledge_taken(&self) -> Reader {
        let ledger = &mut *self.ledger.borrow_mut();
        if ledger.untaken.is_empty() {
            return Reader::HasAll;
        }
        // A write in progress, or another writer, makes this too low, which only delays an acknowledgement.
        let backlog = (self.backlog)();
        let taken = ledger.written.saturating_sub(backlog.unread_max);
        if taken > ledger.taken {
            ledger.taken = taken;
            ledger.progress_at = Instant::now();
        }
        while let Some((_, number)) = ledger.untaken.pop_front_if(|(end, _)| *end <= taken) {
            self.acknowledger.acknowledge(number);
        }
        if ledger.untaken.is_empty() {
            Reader::HasAll
        } else if backlog.is_closed || ledger.progress_at.elapsed() >= STALL {
            Reader::Stopped
        } else {
            Reader::Reads
        }
    }

    /// Waits until the reader has all direct messages, or has stopped.
    pub(super) async fn await_reader(&self) -> Reader {
        loop {
            match self.acknowledge_taken() {
                Reader::Reads => sleep(POLL).await,
                reader => return reader,
            }
        }
    }

    /// Acknowledges messages as they are taken, for ever.
    pub(super) async fn watch(&self) -> std::convert::Infallible {
        loop {
            if self.await_reader().await == Reader::HasAll {
                self.on_expected.notified().await;
            } else {
                sleep(POLL_STALLED).await;
            }
        }
    }
}
