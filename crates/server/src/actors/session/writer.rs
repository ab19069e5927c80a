//! The writing side of a connection: writes all pending output at once, and asks the kernel how much the peer has acknowledged. Without
//! output, it holds no buffer.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use bytes::BytesMut;
use plainsong_bounds::{OutputBuffer, OutputFull, TurnBudget};
use plainsong_replica::session::core::AckPolling;
use plainsong_replica::session::limits::window::MemoryBudget;
use tokio::io::AsyncWrite;

use crate::actors::clients::kernel::Kernel;

/// The first pause between two polls of the kernel for acknowledged bytes, while something waits for the result. It doubles each time.
const CLOSE_PAUSE_MIN: Duration = Duration::from_millis(1);
/// The pause between polls while only the delivery marks of pushes wait. The protocol allows 100 ms, and the actors need the rest.
const LAZY_PAUSE: Duration = Duration::from_millis(75);
/// How much earlier than planned a connection polls the kernel if it is running anyway. That costs less than a wake-up for the poll alone.
/// A larger value would give a busy connection more delivery receipts, each for fewer messages.
const EARLY: Duration = Duration::from_millis(20);
/// The pause between polls whose only purpose is to detect a peer that has vanished.
const ALIVE_PAUSE: Duration = Duration::from_secs(5);

/// A session's unwritten output, and the count of bytes that the peer has acknowledged.
#[derive(Debug)]
pub(super) struct Outgoing {
    buffer: OutputBuffer,
    acknowledged: u64,
    /// Whether the output is complete, so that nothing more will be added.
    complete: bool,
    /// Whether the buffer has refused output. After that, nothing more may be written.
    has_overflowed: bool,
}

impl Outgoing {
    pub(super) fn new(window: MemoryBudget) -> Self {
        let buffer = OutputBuffer::with_limit(window.bytes_max());
        Self { buffer, acknowledged: 0, complete: false, has_overflowed: false }
    }

    /// Appends a session's output to the buffer. The session limits its own output, so only a bug can overflow the
    /// buffer. In that case the connection ends, and its messages stay undelivered.
    pub(super) fn put(&mut self, output: BytesMut) {
        if !output.is_empty() && !self.has_overflowed && self.buffer.append_lines(output).is_err() {
            log::error!("a session has exceeded its output limit and is closed; please report this bug");
            self.has_overflowed = true;
        }
    }

    /// Returns the bytes of memory that the buffer has allocated.
    #[cfg(test)]
    pub(super) fn held(&self) -> usize {
        self.buffer.allocated()
    }

    /// Marks the output as complete. The sending side is closed once the pending output is written.
    pub(super) fn complete(&mut self) {
        self.complete = true;
    }

    /// Returns the number of bytes that the kernel has not accepted yet.
    pub(super) fn unsent(&self) -> u64 {
        self.buffer.len() as u64
    }

    pub(super) fn written(&self) -> u64 {
        self.buffer.written()
    }

    /// Returns the number of bytes that the peer had acknowledged at the last poll of the kernel.
    pub(super) fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    /// Records how many written bytes the peer has not acknowledged. Returns whether the acknowledged count has grown.
    fn set_unacknowledged(&mut self, unacknowledged: u64) -> bool {
        let before = self.acknowledged;
        self.acknowledged = self.written().saturating_sub(unacknowledged).max(before);
        self.acknowledged > before
    }

    fn is_all_acknowledged(&self) -> bool {
        self.acknowledged == self.buffer.end()
    }
}

pub(super) struct Writer<W> {
    socket: W,
    schedule: Option<AckPollSchedule>,
}

/// When to ask the kernel next.
#[derive(Clone, Copy, Debug)]
struct AckPollSchedule {
    watch: AckPolling,
    pause: Duration,
    at: Instant,
}

impl AckPollSchedule {
    fn early(&self) -> Duration {
        if self.watch == AckPolling::Close { Duration::ZERO } else { EARLY }
    }
}

impl<W: AsyncWrite + Kernel + Unpin> Writer<W> {
    pub(super) fn new(socket: W) -> Self {
        Self { socket, schedule: None }
    }

    /// Writes pending output. The result is ready only when the sending side has been closed or has failed.
    pub(super) fn poll_write(
        &mut self,
        outgoing: &mut Outgoing,
        budget: &mut TurnBudget,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        if outgoing.has_overflowed {
            return Poll::Ready(Err(OutputFull.into()));
        }
        ready!(outgoing.buffer.poll_write(&mut self.socket, budget, cx))?;
        if outgoing.complete { Pin::new(&mut self.socket).poll_shutdown(cx) } else { Poll::Pending }
    }

    /// Polls the kernel for acknowledged bytes, if a poll is due. Returns whether their count has grown.
    pub(super) fn poll_kernel_if_due(
        &mut self,
        outgoing: &mut Outgoing,
        watch: AckPolling,
        now: Instant,
    ) -> io::Result<bool> {
        let is_due = |schedule: &&mut AckPollSchedule| schedule.at <= now + schedule.early();
        let Some(schedule) = self.schedule.as_mut().filter(is_due) else { return Ok(false) };
        let has_progress = outgoing.set_unacknowledged(self.socket.unacknowledged()?);
        let pause = next_pause(watch, schedule.pause, has_progress);
        *schedule = AckPollSchedule { watch, pause, at: now + pause };
        Ok(has_progress)
    }

    /// Asks the kernel at once how many bytes the peer has acknowledged, so that a burst of pushed messages continues
    /// as soon as the peer has received the first of them.
    pub(super) fn poll_kernel_now(&mut self, outgoing: &mut Outgoing) -> io::Result<()> {
        outgoing.set_unacknowledged(self.socket.unacknowledged()?);
        Ok(())
    }

    /// Schedules the next call of [`Writer::poll_kernel_if_due`] and returns its time, or `None` if the peer has acknowledged everything.
    pub(super) fn next_poll_at(&mut self, outgoing: &Outgoing, watch: AckPolling, now: Instant) -> Option<Instant> {
        if outgoing.is_all_acknowledged() {
            self.schedule = None;
        } else if self.schedule.is_none_or(|schedule| schedule.watch < watch) {
            let pause = first_pause(watch);
            self.schedule = Some(AckPollSchedule { watch, pause, at: now + pause });
        }
        self.schedule.map(|schedule| schedule.at)
    }
}

fn first_pause(watch: AckPolling) -> Duration {
    match watch {
        AckPolling::Close => CLOSE_PAUSE_MIN,
        AckPolling::Lazy => LAZY_PAUSE,
        AckPolling::No => ALIVE_PAUSE,
    }
}

/// Returns the pause before the next poll of the kernel. Progress resets a growing pause, because more acknowledgements are likely soon.
fn next_pause(watch: AckPolling, pause: Duration, has_progress: bool) -> Duration {
    match watch {
        AckPolling::Close if has_progress => CLOSE_PAUSE_MIN,
        AckPolling::Close => (pause * 2).clamp(CLOSE_PAUSE_MIN, LAZY_PAUSE),
        AckPolling::Lazy | AckPolling::No => first_pause(watch),
    }
}
