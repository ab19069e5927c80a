//! The writing side of a connection: writes all pending output at once, and asks the kernel how much the peer has acknowledged. Without
//! output, it holds no buffer.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use bytes::{Buf, BytesMut};
use tokio::io::AsyncWrite;

use crate::actors::clients::kernel::Kernel;
use crate::session::core::Watch;
use crate::session::limits::window::UNUSED_BYTES_MAX;

/// The first pause between two questions to the kernel while something waits for the answer. It doubles each time.
const CLOSE_PAUSE_MIN: Duration = Duration::from_millis(1);
/// The pause while only marks of pushes wait. The protocol allows 100 ms for them, and the actors need the rest.
const LAZY_PAUSE: Duration = Duration::from_millis(75);
/// A connection that is at work anyway asks when so little of a pause is left. That costs less than to wake it for the question alone.
const EARLY: Duration = Duration::from_millis(50);
/// The pause while the answer only shows whether the peer is still there.
const ALIVE_PAUSE: Duration = Duration::from_secs(5);

/// The output that is not written yet, and how much the peer has.
#[derive(Debug, Default)]
pub(super) struct Outgoing {
    pending: BytesMut,
    /// Bytes of memory behind it.
    allocated: usize,
    written: u64,
    acknowledged: u64,
    /// Nothing will be added.
    complete: bool,
}

impl Outgoing {
    /// Appends output. If none is pending, it takes the buffer itself, and copies nothing.
    pub(super) fn put(&mut self, output: BytesMut) {
        if self.pending.is_empty() {
            self.allocated = output.capacity();
            self.pending = output;
        } else if !output.is_empty() {
            if self.pending.capacity() < self.pending.len() + output.len() {
                self.reallocate(output.len() + UNUSED_BYTES_MAX);
            }
            self.pending.extend_from_slice(&output);
        }
    }

    /// The kernel takes no more for now: releases the memory of written output.
    fn trim(&mut self) {
        if self.allocated > self.pending.len() + UNUSED_BYTES_MAX {
            self.reallocate(0);
        }
    }

    fn reallocate(&mut self, room: usize) {
        let mut moved = BytesMut::with_capacity(self.pending.len() + room);
        moved.extend_from_slice(&self.pending);
        (self.allocated, self.pending) = (moved.capacity(), moved);
    }

    /// Bytes of memory.
    #[cfg(test)]
    pub(super) fn held(&self) -> usize {
        self.allocated
    }

    /// Nothing will be added. The sending side is closed after the pending output.
    pub(super) fn complete(&mut self) {
        self.complete = true;
    }

    /// Bytes that the kernel has not taken.
    pub(super) fn unsent(&self) -> u64 {
        self.pending.len() as u64
    }

    pub(super) fn written(&self) -> u64 {
        self.written
    }

    /// As of the last question.
    pub(super) fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    fn took(&mut self, bytes: usize) {
        self.pending.advance(bytes);
        if self.pending.is_empty() {
            (self.pending, self.allocated) = (BytesMut::new(), 0);
        }
        self.written += bytes as u64;
    }

    /// Records how many bytes the peer's kernel lacks. Returns whether it has more than before.
    fn set_unacknowledged(&mut self, unacknowledged: u64) -> bool {
        let before = self.acknowledged;
        self.acknowledged = self.written.saturating_sub(unacknowledged).max(before);
        self.acknowledged > before
    }

    fn is_all_acknowledged(&self) -> bool {
        self.acknowledged == self.written && self.pending.is_empty()
    }
}

pub(super) struct Writer<W> {
    socket: W,
    question: Option<KernelQuestion>,
}

/// When to ask the kernel next.
#[derive(Clone, Copy, Debug)]
struct KernelQuestion {
    watch: Watch,
    pause: Duration,
    at: Instant,
}

impl KernelQuestion {
    fn early(&self) -> Duration {
        if self.watch == Watch::Close { Duration::ZERO } else { EARLY }
    }
}

impl<W: AsyncWrite + Kernel + Unpin> Writer<W> {
    pub(super) fn new(socket: W) -> Self {
        Self { socket, question: None }
    }

    /// Ready when the sending side is closed, or broken.
    pub(super) fn poll_write(&mut self, outgoing: &mut Outgoing, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !outgoing.pending.is_empty() {
            let Poll::Ready(taken) = Pin::new(&mut self.socket).poll_write(cx, &outgoing.pending) else {
                outgoing.trim();
                return Poll::Pending;
            };
            match taken? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                bytes => outgoing.took(bytes),
            }
        }
        if outgoing.complete { Pin::new(&mut self.socket).poll_shutdown(cx) } else { Poll::Pending }
    }

    /// Asks the kernel, if it is time to. Returns whether the peer has more than before.
    pub(super) fn ask(&mut self, outgoing: &mut Outgoing, watch: Watch, now: Instant) -> io::Result<bool> {
        let is_due = |question: &&mut KernelQuestion| question.at <= now + question.early();
        let Some(question) = self.question.as_mut().filter(is_due) else { return Ok(false) };
        let news = outgoing.set_unacknowledged(self.socket.unacknowledged()?);
        let pause = next_pause(watch, question.pause, news);
        *question = KernelQuestion { watch, pause, at: now + pause };
        Ok(news)
    }

    /// Asks the kernel now, so that a burst of pushes goes on as soon as the peer has the first of them.
    pub(super) fn ask_at_once(&mut self, outgoing: &mut Outgoing) -> io::Result<()> {
        outgoing.set_unacknowledged(self.socket.unacknowledged()?);
        Ok(())
    }

    /// When to call [`Writer::ask`]. `None`: the peer has everything.
    pub(super) fn asks_at(&mut self, outgoing: &Outgoing, watch: Watch, now: Instant) -> Option<Instant> {
        if outgoing.is_all_acknowledged() {
            self.question = None;
        } else if self.question.is_none_or(|question| question.watch < watch) {
            let pause = first_pause(watch);
            self.question = Some(KernelQuestion { watch, pause, at: now + pause });
        }
        self.question.map(|question| question.at)
    }
}

fn first_pause(watch: Watch) -> Duration {
    match watch {
        Watch::Close => CLOSE_PAUSE_MIN,
        Watch::Lazy => LAZY_PAUSE,
        Watch::No => ALIVE_PAUSE,
    }
}

/// While acknowledgements come, the next ones are near.
fn next_pause(watch: Watch, pause: Duration, news: bool) -> Duration {
    match watch {
        Watch::Close if news => CLOSE_PAUSE_MIN,
        Watch::Close => (pause * 2).clamp(CLOSE_PAUSE_MIN, LAZY_PAUSE),
        Watch::Lazy | Watch::No => first_pause(watch),
    }
}
