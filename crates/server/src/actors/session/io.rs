//! Moves the bytes of a connection: a future of the Session actor, polled with it.
//!
//! ```text
//! socket ── bytes ──> Core ── Outgoing ──> Writer ── socket
//!                      ^──── progress ───────┘
//! ```
//!
//! It is polled after each message to the session, and when the socket or the alarm is ready. Each time it looks at what the session wants:
//! output to write, lines to read, a time to wake up. Reader, session and writer are one task, because three tasks that wake each other
//! took more time, and a fifth more memory. Separate tasks would pay off only if writing a client's output delayed reading its input.
//!
//! It reads no more than [`SessionCore::readable`] allows. So TCP stops a peer that sends faster than it is served, or reads slower than it
//! asks. No buffer is held while nothing comes, because it reads onto the stack.

use std::future::Future;
use std::io;
use std::mem::MaybeUninit;
use std::pin::{Pin, pin};
use std::task::{Context as TaskContext, Poll};
use std::time::{Duration, Instant};

use actix::fut::ActorFuture;
use actix::{ActorContext, Context};
use plainsong_bounds::TurnBudget;
use plainsong_replica::session::core::{AckPolling, SessionCore};
use plainsong_replica::session::limits::READ_BYTES_MAX;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::task::coop::unconstrained;
use tokio::time::{Sleep, sleep_until};

use super::actor::Session;
use super::turns::SchedulerEntry;
use super::writer::Writer;
use crate::actors::clients::kernel::Kernel;

/// An alarm that would fire within this time is postponed if it is not needed.
const SOON: Duration = Duration::from_millis(25);
/// What a turn of the session costs besides its output. After eight in a row, the other connections of the thread run.
const TURN_COST: usize = TurnBudget::BYTES / 8;

pub(super) struct Io<R, W> {
    reader: R,
    writer: Writer<W>,
    /// Whether the peer has closed its sending side.
    is_read_closed: bool,
    /// Whether our sending side is closed.
    is_write_closed: bool,
    scheduler_entry: SchedulerEntry,
    alarm: Alarm,
}

impl<R, W> Io<R, W>
where
    R: AsyncRead + Unpin,
    W: AsyncWrite + Kernel + Unpin,
{
    pub(super) fn new(reader: R, writer: Writer<W>) -> Self {
        Self {
            reader,
            writer,
            is_read_closed: false,
            is_write_closed: false,
            scheduler_entry: SchedulerEntry::default(),
            alarm: Alarm::default(),
        }
    }

    fn run(&mut self, session: &mut Session, ctx: &mut Context<Session>, task: &mut TaskContext<'_>) -> io::Result<()> {
        let now = Instant::now();
        let mut budget = TurnBudget::new();
        let mut has_progress = !self.is_write_closed
            && self.writer.poll_kernel_if_due(&mut session.outgoing, session.core.watch(), now)?;
        self.write(session, &mut budget, ctx, task)?;
        while session.has_updates() && self.may_update(session, now, task) {
            has_progress = false;
            if session.core.watch() == AckPolling::Close {
                self.writer.poll_kernel_now(&mut session.outgoing)?;
            }
            session.process_next_update(ctx);
            // Updates are bounded by one applied batch, and were paid for by their senders. If they had to wait for the next poll, a
            // client that keeps up would fall behind, and its mailbox would be read instead.
            self.write(session, &mut TurnBudget::new(), ctx, task)?;
        }
        while !budget.is_spent() && session.paused_until(now).is_none() && self.take_turn(session, ctx, task)? {
            // Each turn begins with the progress.
            has_progress = false;
            self.write(session, &mut budget, ctx, task)?;
            budget.spend(TURN_COST);
        }
        if has_progress {
            session.turn(ctx, |_| ());
            self.write(session, &mut budget, ctx, task)?;
        }
        // After reading, because a line that waited in the socket was not late.
        let mut deadline = session.core.next_deadline();
        let is_due = deadline.is_some_and(|at| at <= now);
        if is_due {
            session.turn(ctx, SessionCore::handle_deadlines);
            deadline = session.core.next_deadline();
        }
        if is_due || budget.is_spent() {
            // It goes on when others have had their turn.
            task.waker().wake_by_ref();
        }
        // The kernel is not asked about a closed connection. That time would stay in the past, and the alarm would never stop.
        let next_poll_at = if self.is_write_closed {
            None
        } else {
            self.writer.next_poll_at(&session.outgoing, session.core.watch(), now)
        };
        self.alarm.set([deadline, next_poll_at, session.paused_until(now)].into_iter().flatten().min(), now, task);
        Ok(())
    }

    /// An answer can take long to print, and starts the next request of a pipeline. So it waits for its user's turn, like input.
    fn may_update(&mut self, session: &Session, now: Instant, task: &TaskContext<'_>) -> bool {
        !session.has_only_answers()
            || session.paused_until(now).is_none() && self.scheduler_entry.may_work(session.user(), task.waker())
    }

    fn write(
        &mut self,
        session: &mut Session,
        budget: &mut TurnBudget,
        ctx: &mut Context<Session>,
        task: &mut TaskContext<'_>,
    ) -> io::Result<()> {
        if !self.is_write_closed
            && let Poll::Ready(closed) = self.writer.poll_write(&mut session.outgoing, budget, task)
        {
            closed?;
            self.is_write_closed = true;
            if self.is_read_closed {
                ctx.stop();
            }
            // Otherwise the end of the input, or a deadline, stops the session.
        }
        Ok(())
    }

    /// Runs a turn of the session if there is room for output again, or if bytes have arrived. Returns whether another turn may follow.
    fn take_turn(
        &mut self,
        session: &mut Session,
        ctx: &mut Context<Session>,
        task: &mut TaskContext<'_>,
    ) -> io::Result<bool> {
        let unsent = session.outgoing.unsent();
        if session.core.waits_for_unsent().is_some_and(|enough| unsent <= enough) {
            // Requests that were read earlier cost their user as much as new ones.
            if session.core.has_stopped_requests() && !self.scheduler_entry.may_work(session.user(), task.waker()) {
                return Ok(false);
            }
            session.turn(ctx, |_| ());
            return Ok(true);
        }
        self.read(session, ctx, task)
    }

    /// Reads from the socket once. Returns whether to try again.
    fn read(
        &mut self,
        session: &mut Session,
        ctx: &mut Context<Session>,
        task: &mut TaskContext<'_>,
    ) -> io::Result<bool> {
        let readable = session.core.readable();
        if self.is_read_closed || readable == 0 || !self.scheduler_entry.may_work(session.user(), task.waker()) {
            return Ok(false);
        }
        let mut bytes = [MaybeUninit::uninit(); READ_BYTES_MAX];
        let mut input = ReadBuf::uninit(&mut bytes[..readable]);
        if Pin::new(&mut self.reader).poll_read(task, &mut input)?.is_pending() {
            return Ok(false);
        }
        self.is_read_closed = input.filled().is_empty();
        if self.is_read_closed {
            session.turn(ctx, SessionCore::eof);
        } else {
            session.on_input(ctx, input.filled());
        }
        Ok(true)
    }
}

impl<R, W> ActorFuture<Session> for Io<R, W>
where
    R: AsyncRead + Unpin,
    W: AsyncWrite + Kernel + Unpin,
{
    type Output = ();

    fn poll(
        self: Pin<&mut Self>,
        session: &mut Session,
        ctx: &mut Context<Session>,
        task: &mut TaskContext<'_>,
    ) -> Poll<()> {
        match self.get_mut().run(session, ctx, task) {
            Ok(()) => Poll::Pending,
            Err(error) => {
                session.broken(&error, ctx);
                Poll::Ready(())
            }
        }
    }
}

/// The timer of a connection. It may fire too early, and is then set again. That keeps resets rare: they happen only
/// when the timer is new, is needed earlier, or is about to fire needlessly.
#[derive(Default)]
pub(in crate::actors) struct Alarm(Option<Pin<Box<Sleep>>>);

impl Alarm {
    /// Arranges for the task to be woken at the time `wanted`, or earlier.
    pub(in crate::actors) fn set(&mut self, wanted: Option<Instant>, now: Instant, task: &mut TaskContext<'_>) {
        let soon = now + SOON;
        let Some(at) = wanted else {
            self.0.take_if(|timer| timer.is_elapsed() || timer.deadline().into_std() < soon);
            return;
        };
        let is_set = |timer: &Sleep| {
            let fires_at = timer.deadline().into_std();
            !timer.is_elapsed() && fires_at <= at && (fires_at >= soon || at < soon)
        };
        let at = at.into();
        let timer = match &mut self.0 {
            Some(timer) if is_set(timer) => return,
            Some(timer) => {
                timer.as_mut().reset(at);
                timer
            }
            none => none.insert(Box::pin(sleep_until(at))),
        };
        // Without the budget of the task: a timer that is not polled now would never wake it.
        if pin!(unconstrained(timer.as_mut())).poll(task).is_ready() {
            task.waker().wake_by_ref();
        }
    }
}
