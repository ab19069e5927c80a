//! The background writer. It sends one message after the other while the drill injects faults, and records what it tried, what was
//! acknowledged, and when.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::{DrillError, KeyedWriter, wait_until};

/// The time limit for a message to be acknowledged. After that the sending client gives up, and the drill fails.
pub const ACK_WAIT: Duration = Duration::from_secs(60);
/// How long to wait for the writer's next acknowledgement. It exceeds `ACK_WAIT`, so that a writer that gives up is seen to do so.
const PROGRESS_WAIT: Duration = Duration::from_secs(70);
/// The most messages one drill writes: bounds its memory whatever the pace.
const MESSAGES_MAX: usize = 200_000;

/// What each text begins with, before its number.
const NUMBERED: &str = "message";

/// The rate and size of the messages that the background writer sends.
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    /// The pause after each acknowledgement.
    pub between: Duration,
    /// The length in bytes to which each text is padded.
    pub text_bytes: usize,
}

impl Pace {
    /// A fast pace that still leaves processor time for others on a shared machine.
    pub const STEADY: Self = Self { between: Duration::from_millis(4), text_bytes: 0 };
}

/// The timing of one acknowledged message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sent {
    /// When the message was first tried.
    pub began: Instant,
    /// When the message was answered with `ok`.
    pub acked: Instant,
    /// Whether the message had to be sent again, after a `retry` reply or a lost connection.
    pub was_repeated: bool,
}

/// The record of what the background writer has sent.
#[derive(Debug, Default)]
pub struct Written {
    /// Every text that the background writer tried to send, in order. All differ.
    pub attempted: Vec<String>,
    /// The timing of each acknowledged message. These are the first messages of `attempted`.
    pub sent: Vec<Sent>,
    /// How often the background writer got a `retry` reply, or lost its connection.
    pub refusals: usize,
    /// The error with which the background writer gave up, if it did.
    pub gave_up: Option<DrillError>,
}

impl Written {
    /// Returns the texts that were acknowledged.
    pub fn acknowledged(&self) -> &[String] {
        &self.attempted[..self.sent.len()]
    }
}

/// What the drill may change, and see, while the writer writes.
#[derive(Debug, Default)]
struct Shared {
    acked: AtomicUsize,
    refusals: AtomicUsize,
    route: Mutex<Option<Vec<SocketAddr>>>,
}

/// A handle to the thread that sends messages in the background during a drill. Dropping it tells the thread to stop, without waiting for
/// it.
#[derive(Debug)]
pub struct Load {
    shared: Arc<Shared>,
    /// Dropping this sender tells the writer to stop.
    go_on: Sender<()>,
    thread: JoinHandle<Written>,
}

impl Load {
    /// Starts a thread that sends numbered messages through `writer`. When told to finish, it continues until it has sent at least `least`
    /// in all.
    pub fn start(writer: KeyedWriter, pace: Pace, least: usize) -> Self {
        let shared = Arc::new(Shared::default());
        let (go_on, ending) = mpsc::channel();
        let thread = thread::spawn({
            let shared = Arc::clone(&shared);
            move || write(writer, pace, least, &shared, &ending)
        });
        Self { shared, go_on, thread }
    }

    /// Returns how many messages have been acknowledged.
    pub fn acked(&self) -> usize {
        self.shared.acked.load(Ordering::Acquire)
    }

    /// Returns how often the background writer got a `retry` reply, or lost its connection.
    pub fn refusals(&self) -> usize {
        self.shared.refusals.load(Ordering::Acquire)
    }

    /// Makes the background writer use these addresses from its next message on. It keeps its connection if that leads to one of them.
    pub fn redirect(&self, addresses: Vec<SocketAddr>) {
        *self.shared.route.lock().expect("no holder panics") = Some(addresses);
    }

    /// Waits until `more` further messages have been acknowledged.
    ///
    /// # Errors
    /// [`DrillError::Timeout`] when the background writer has given up, or makes no such progress.
    pub fn await_acks(&self, more: usize) -> Result<(), DrillError> {
        let mut seen = self.acked();
        let goal = seen + more;
        let what = "the writer's messages are acknowledged";
        // Each acknowledgement begins the wait again: what is waited for is progress, however slow.
        while seen < goal {
            let ended = wait_until(what, PROGRESS_WAIT, || {
                (self.acked() > seen || self.thread.is_finished()).then(|| self.thread.is_finished())
            })?;
            seen = self.acked();
            if ended && seen < goal {
                return Err(DrillError::Timeout { what: what.to_owned(), waited: ACK_WAIT });
            }
        }
        Ok(())
    }

    /// Stops the background writer after at least one further message, and returns the record of what it sent.
    pub fn finish(self) -> Written {
        drop(self.go_on);
        self.thread.join().expect("the writer returns what it has, it does not panic")
    }
}

fn write(mut writer: KeyedWriter, pace: Pace, least: usize, shared: &Shared, ending: &Receiver<()>) -> Written {
    let mut written = Written::default();
    let mut last = false;
    while written.attempted.len() < MESSAGES_MAX {
        if let Some(route) = shared.route.lock().expect("no holder panics").take() {
            writer.redirect(route);
        }
        let n = written.attempted.len() + 1;
        let text = padded(&format!("{NUMBERED} {n}"), pace.text_bytes);
        written.attempted.push(text.clone());
        let began = Instant::now();
        let refusals_before = writer.refusals();
        if let Err(error) = writer.send(&format!("message-{n}"), &text, ACK_WAIT) {
            written.gave_up = Some(error);
            break;
        }
        let acked = Instant::now();
        written.sent.push(Sent { began, acked, was_repeated: writer.refusals() > refusals_before });
        shared.refusals.store(writer.refusals(), Ordering::Release);
        shared.acked.store(written.sent.len(), Ordering::Release);
        if last && written.sent.len() >= least {
            break;
        }
        // One more follows after the end was announced: however fast the writer is, that one shows that the cluster
        // goes on after whatever was done last.
        last = last || ending.recv_timeout(pace.between) == Err(RecvTimeoutError::Disconnected);
    }
    Written { refusals: writer.refusals(), ..written }
}

/// Extracts the sequence number, counted from 1, from the text of a message that the background writer sent. Returns `None` for any other
/// text.
pub fn number(text: &str) -> Option<usize> {
    text.strip_prefix(NUMBERED)?.split_whitespace().next()?.parse().ok()
}

fn padded(text: &str, bytes: usize) -> String {
    format!("{text} {}", "z".repeat(bytes.saturating_sub(text.len() + 1))).trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn padding_extends_a_short_text_and_keeps_a_long_one() {
        assert_eq!(padded("message 1", 12), "message 1 zz");
        assert_eq!(padded("message 1", 3), "message 1");
        assert_eq!((number("message 17 zz"), number("a message 17")), (Some(17), None));
    }
}
