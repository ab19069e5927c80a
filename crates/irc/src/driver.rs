//! Moves the bytes of an IRC connection, and carries out the actions of its [`Translator`].

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::io;
use std::mem::MaybeUninit;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant, SystemTime};

use chat::Millis;
use plainsong_bounds::TurnBudget;
use plainsong_client::{Client, ClientExtras, ClientOptions, End, Event, Events, Fetch, Remember};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::sync::Notify;
use tokio::time::{interval, sleep_until, timeout};

use crate::dialog::REQUEST_TIMEOUT;
use crate::exchange::{DriverAction, ReplyPart};
use crate::shared::GatewayShared;
use crate::translator::Translator;

const READ_BYTES_MAX: usize = 4096;
/// The time limit for each step of closing a connection: the last output, the last `ack`, and the client's own close.
const LINGER: Duration = Duration::from_secs(2);
/// How often the kernel is polled for acknowledged bytes while the last output is written.
const KERNEL_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Serves the IRC connections of one thread.
#[derive(Debug, Default)]
pub struct Gateway {
    gateway_state: Rc<RefCell<GatewayShared>>,
    /// Wakes all connections when there is a new answer to `who`.
    who_updated: Notify,
    /// The number of turns of all connections so far.
    turns: Cell<u64>,
}

struct IrcConnection<'g, S, K> {
    gateway: &'g Gateway,
    stream: S,
    unacknowledged: K,
    /// Whether writing to the client has failed. The commands that it has sent are still carried out: a script does not wait for answers.
    is_broken: bool,
    translator: Translator,
    client: Client,
    events: Events,
}

impl Gateway {
    /// Returns how often the tasks of all connections have been polled. The increase since an earlier call tells how busy the gateway has
    /// been.
    pub fn turns(&self) -> u64 {
        self.turns.get()
    }

    /// Drops the expired entries from the cache of room member lists that all connections share. Call it about once a second.
    pub fn forget_expired(&self) {
        self.gateway_state.borrow_mut().forget_expired(Instant::now());
    }

    /// Serves one IRC connection until it ends, through a client that connects to `replicas`.
    ///
    /// `unacknowledged` returns how many of the bytes written to `stream` the peer's kernel has not acknowledged. `stream` is never
    /// flushed, so it must not buffer writes.
    pub async fn serve(
        &self,
        stream: impl AsyncRead + AsyncWrite + Unpin,
        unacknowledged: impl Fn() -> io::Result<u64>,
        replicas: ClientOptions,
        extras: ClientExtras,
    ) {
        // A ticket for each connection would displace those of the account's other devices.
        let options =
            ClientOptions { give_up: REQUEST_TIMEOUT, fetch: Fetch::Missed, remember: Remember::Password, ..replicas };
        let extras = extras.known_with_replies().fetching_on_demand().bounded_in_bytes();
        let (client, events) = match Client::open_with(options, extras) {
            Ok(opened) => opened,
            Err(error) => {
                log::error!("an IRC client cannot be served: {error}");
                return;
            }
        };
        let translator = Translator::new(Rc::clone(&self.gateway_state), Instant::now());
        let exchange = Rc::clone(translator.exchange());
        let mut connection =
            IrcConnection { gateway: self, stream, unacknowledged, is_broken: false, translator, client, events };
        let mut serving = pin!(async move {
            connection.run_dialog().await;
            // Boxed, because its state would otherwise enlarge every connection.
            Box::pin(connection.close()).await;
        });
        poll_fn(|task| {
            self.turns.set(self.turns.get() + 1);
            exchange.borrow_mut().budget = TurnBudget::new();
            serving.as_mut().poll(task)
        })
        .await;
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin, K: Fn() -> io::Result<u64>> IrcConnection<'_, S, K> {
    async fn run_dialog(&mut self) {
        let who_updated = &self.gateway.who_updated;
        let mut alarm = pin!(sleep_until(self.translator.deadline().into()));
        let mut who_notified = pin!(who_updated.notified());
        // Whether the dialog has stopped because its turn was over.
        let mut is_interrupted = false;
        while !self.translator.is_over() {
            poll_fn(|task| {
                if self.is_turn_over() {
                    task.waker().wake_by_ref();
                    return Poll::Pending;
                }
                self.translator.at(Instant::now(), Millis::from_system_time(SystemTime::now()));
                let deadline = self.translator.deadline().into();
                // An alarm that is too early does no harm, and setting it takes time.
                if deadline < alarm.deadline() || alarm.is_elapsed() {
                    alarm.as_mut().reset(deadline);
                }
                let is_woken = who_notified.as_mut().poll(task).is_ready();
                if is_woken {
                    who_notified.set(who_updated.notified());
                }
                let has_work = self.write(task) | self.read(task) | self.take_events(task) | self.is_turn_over();
                let is_ready = has_work || is_interrupted || is_woken || alarm.as_mut().poll(task).is_ready();
                if is_ready { Poll::Ready(()) } else { Poll::Pending }
            })
            .await;
            if self.translator.is_kernel_poll_due() {
                self.poll_kernel();
            }
            let mut should_continue = true;
            while should_continue {
                self.translator.run();
                is_interrupted = self.is_turn_over();
                self.carry_out().await;
                should_continue = poll_fn(|task| Poll::Ready(self.write(task))).await;
            }
        }
    }

    fn is_turn_over(&self) -> bool {
        self.translator.exchange().borrow().budget.is_spent()
    }

    fn poll_kernel(&mut self) {
        let lacks = (self.unacknowledged)().ok().filter(|_| !self.is_broken);
        self.is_broken = lacks.is_none();
        self.translator.on_unacknowledged(lacks);
    }

    /// Reads from the socket once, if the translator wants input. Returns whether bytes or the end of the input arrived.
    fn read(&mut self, task: &mut Context<'_>) -> bool {
        let mut bytes = [MaybeUninit::uninit(); READ_BYTES_MAX];
        let mut received = ReadBuf::uninit(&mut bytes);
        // An error is the end of the input, too.
        let has_arrived =
            self.translator.wants_bytes() && Pin::new(&mut self.stream).poll_read(task, &mut received).is_ready();
        if has_arrived {
            self.translator.received(received.filled());
        }
        has_arrived
    }

    /// Passes waiting events of the client library to the translator. Returns whether there were any.
    fn take_events(&mut self, task: &mut Context<'_>) -> bool {
        if !self.translator.wants_events() {
            return false;
        }
        let Poll::Ready(first) = pin!(self.events.next_unacknowledged()).poll(task) else { return false };
        self.translator.event(first.unwrap_or(Event::Ended(End::GaveUp)), self.client.cluster());
        while self.translator.wants_events()
            && let Some(event) = self.events.try_next()
        {
            self.translator.event(event, self.client.cluster());
        }
        true
    }

    /// Writes what the socket takes. Returns whether the translator can go on because of that.
    fn write(&mut self, task: &mut Context<'_>) -> bool {
        let exchange = &mut *self.translator.exchange().borrow_mut();
        let had_room = exchange.has_room();
        if !self.is_broken {
            let written = exchange.output.poll_write(&mut self.stream, &mut exchange.budget, task);
            self.is_broken = matches!(written, Poll::Ready(Err(_)));
        }
        if self.is_broken {
            exchange.output.consume(exchange.output.len());
        }
        !had_room && exchange.has_room()
    }

    /// Performs the translator's pending actions. Errors are ignored, because the client library reports its end with a last event.
    async fn carry_out(&mut self) {
        while let Some(action) = self.translator.next_action() {
            match action {
                DriverAction::Ask(line, ReplyPart::Whole) => drop(self.client.submit(line).await),
                DriverAction::Ask(line, ReplyPart::Page) => {
                    drop(self.client.submit_truncated(line, ReplyPart::PAGE_BYTES).await)
                }
                DriverAction::Ask(line, ReplyPart::WithoutTexts) => drop(self.client.submit_without_texts(line).await),
                DriverAction::Acknowledge(messages) => self.events.acknowledge(messages),
                DriverAction::FetchUndelivered => drop(self.client.fetch_undelivered().await),
                DriverAction::LeaveUndelivered => drop(self.client.leave_undelivered().await),
                DriverAction::WakeAll => self.gateway.who_updated.notify_waiters(),
                DriverAction::Warn(text) => log::warn!("{text}"),
            }
        }
    }

    /// Closes the connection in order. The socket is closed last: by then, the client's messages are delivered and its account is offline.
    async fn close(mut self) {
        let _ = timeout(LINGER, self.write_last_lines()).await;
        self.translator.closed();
        let _ = timeout(LINGER, async {
            self.carry_out().await;
            // An `ack` that is under way is answered before the `ping`, and so the next one is sent before the `quit`.
            let _ = self.client.submit("ping").await;
            let _ = self.client.submit("quit").await;
            while self.events.next_unacknowledged().await.is_some() {}
        })
        .await;
        let Self { mut stream, client, events, .. } = self;
        drop((client, events));
        // Closing a socket with unread input resets the connection, and the last lines would be lost.
        let _ = timeout(LINGER, async {
            stream.shutdown().await?;
            tokio::io::copy(&mut stream, &mut tokio::io::sink()).await
        })
        .await;
    }

    async fn write_last_lines(&mut self) {
        let mut ticks = interval(KERNEL_POLL_INTERVAL);
        loop {
            self.poll_kernel();
            poll_fn(|task| Poll::Ready(self.write(task))).await;
            let is_written = self.translator.exchange().borrow().output.is_empty();
            if self.is_broken || is_written && !self.translator.awaits_kernel() {
                return;
            }
            ticks.tick().await;
        }
    }
}
