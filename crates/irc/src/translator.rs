//! One IRC connection: bytes, events and the time go in, and output and actions come out. It runs the [`Dialog`], and keeps what must go on
//! while that waits: deadlines, the end of the connection, and what the client's kernel has. A *turn* is one poll of the connection's task.
//!
//! | queue | bound | when it is full |
//! |---|---|---|
//! | commands | `INPUT_BYTES_HIGH` | the socket is not read |
//! | output | [`OutputBuffer::BYTES_MAX`](plainsong_bounds::OutputBuffer::BYTES_MAX) | the dialog waits, also in the middle of an answer |
//! | pushes | see [`push_queue`](crate::push_queue) | the replica is not read, or messages are fetched again; none is lost |
//! | one reply | [`ReplyPart::PAGE_BYTES`](crate::exchange::ReplyPart::PAGE_BYTES) | the rest is asked again as the next page |

use std::cell::RefCell;
use std::collections::VecDeque;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Waker};
use std::time::{Duration, Instant};

use chat::Millis;
use plainsong_client::Event;

use crate::dialog::{Dialog, refusal_text};
use crate::exchange::{AckPoint, DriverAction, IrcExchange};
use crate::line::BODY_BYTES_MAX;
use crate::shared::GatewayShared;
use crate::text::cut;

/// The silence after which a client gets a `PING`. After `GONE_AFTER`, it is disconnected.
const PING_AFTER: Duration = Duration::from_secs(90);
const GONE_AFTER: Duration = Duration::from_secs(150);
/// The longest delay before the kernel is polled for acknowledgements of new output. A connection that runs anyway polls after half of it.
const KERNEL_PAUSE: Duration = Duration::from_millis(200);

/// The number of `TOO_MANY_CONNECTIONS` refusals from replicas after which a new IRC connection is closed.
const REFUSALS_MAX: usize = 5;

const INPUT_BYTES_HIGH: usize = 4096;

/// Formats the `ERROR` line, with its CR LF, that tells an IRC client why its connection is closed.
pub fn closing_line(why: &str) -> String {
    format!("{}\r\n", cut(&format!("ERROR :Closing link: {why}"), BODY_BYTES_MAX))
}

pub(crate) struct Translator {
    exchange: Rc<RefCell<IrcExchange>>,
    gateway_state: Rc<RefCell<GatewayShared>>,
    /// The future of the dialog, or `None` once the last line has been written.
    dialog: Option<Pin<Box<dyn Future<Output = ()>>>>,
    opened_at: Instant,
    last_input_at: Instant,
    is_pinged: bool,
    /// When to ask the kernel at the latest.
    kernel_at: Option<Instant>,
    /// The position in the output that the client's kernel had acknowledged at the last poll.
    arrived: u64,
    /// Why the last replica has closed the connection.
    bye: Option<String>,
    refusals: usize,
}

impl Translator {
    pub(crate) fn new(gateway_state: Rc<RefCell<GatewayShared>>, now: Instant) -> Self {
        let exchange = Rc::new(RefCell::new(IrcExchange::new(now)));
        let dialog = Box::pin(Dialog::new(Rc::clone(&exchange), Rc::clone(&gateway_state)).run());
        Self {
            exchange,
            gateway_state,
            dialog: Some(dialog),
            opened_at: now,
            last_input_at: now,
            is_pinged: false,
            kernel_at: None,
            arrived: 0,
            bye: None,
            refusals: 0,
        }
    }

    /// Returns the shared state, from which the driver writes the output and in which it sets each turn's budget.
    pub(crate) fn exchange(&self) -> &Rc<RefCell<IrcExchange>> {
        &self.exchange
    }

    /// Sets the current time. Call it before passing any other input.
    pub(crate) fn at(&mut self, now: Instant, date: Millis) {
        let exchange = &mut *self.exchange.borrow_mut();
        exchange.now = now;
        exchange.date = date;
    }

    pub(crate) fn wants_bytes(&self) -> bool {
        let exchange = self.exchange.borrow();
        !exchange.is_input_over && exchange.input.waiting() < INPUT_BYTES_HIGH
    }

    /// Accepts bytes from the IRC client. An empty slice means that the client has closed its sending side.
    pub(crate) fn received(&mut self, bytes: &[u8]) {
        let mut exchange = self.exchange.borrow_mut();
        exchange.budget.spend(bytes.len());
        exchange.input.add(bytes);
        exchange.is_input_over = bytes.is_empty();
        self.last_input_at = exchange.now;
        self.is_pinged = false;
        // This may be a `QUIT`. Output to a client that has gone resets the connection, and the kernel says nothing after that.
        self.kernel_at = self.kernel_at.map(|_| exchange.now);
    }

    pub(crate) fn wants_events(&self) -> bool {
        let exchange = self.exchange.borrow();
        exchange.ending.is_none()
            && !exchange.budget.is_spent()
            && (exchange.awaits_reply || exchange.pushes.has_room())
    }

    /// Handles an event of the client library. `cluster` is the cluster's name, if the library knows it.
    pub(crate) fn event(&mut self, event: Event, cluster: Option<&str>) {
        let exchange = &mut *self.exchange.borrow_mut();
        exchange.budget.spend(match &event {
            Event::Message(message) => message.text.len(),
            Event::Happened(event) => event.value.len(),
            Event::Reply(reply) => reply.data.iter().map(String::len).sum(),
            _ => 0,
        });
        match event {
            Event::Message(message) => exchange.pushes.add_message(message),
            Event::Happened(event) => exchange.pushes.add_event(event),
            Event::Connected { again, .. } => {
                exchange.cluster = cluster.map(str::to_owned);
                self.bye = None;
                exchange.pushes.has_reconnected |= again;
                exchange.pushes.has_lost_events |= again;
            }
            Event::Note(note) if note.code == "EVENTS_MISSED" => exchange.pushes.has_lost_events = true,
            Event::Note(note) if note.code == "LOGGED_OUT" => exchange.end(&note.text),
            Event::Note(note) if note.code == "PROXY_REFUSED" => {
                let mut gateway_state = self.gateway_state.borrow_mut();
                if !gateway_state.is_distrust_logged {
                    gateway_state.is_distrust_logged = true;
                    exchange.actions.push_back(DriverAction::Warn(note.text));
                }
            }
            Event::Reply(reply) => {
                exchange.reply = Some((reply, exchange.pushes.len()));
                exchange.awaits_reply = false;
            }
            Event::Bye(bye) => {
                self.refusals += usize::from(exchange.cluster.is_none() && bye.code == "TOO_MANY_CONNECTIONS");
                if self.refusals == REFUSALS_MAX {
                    exchange.end(&bye.text);
                }
                self.bye = Some(bye.text);
            }
            Event::LoginKept(_) => exchange.pushes.has_lost_events = true,
            Event::LoginLost(last) => exchange.end(&refusal_text(&last)),
            Event::Ended(_) => exchange.end(self.bye.as_deref().unwrap_or("no replica answers; try again later")),
            Event::Note(_) | Event::Chats(_) | Event::Disconnected { .. } | Event::Other(_) => {}
        }
    }

    /// Advances the connection as far as it can without I/O: handles commands, pushed messages and timeouts, within the budget of this
    /// turn.
    pub(crate) fn run(&mut self) {
        let Some(dialog) = &mut self.dialog else { return };
        let had_many_in_transit = self.exchange.borrow().has_many_in_transit();
        // The dialog waits only for the exchange, so it needs no waker.
        let is_over = dialog.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready();
        let exchange = &mut *self.exchange.borrow_mut();
        let now = exchange.now;
        if exchange.login_ends_at.is_some_and(|at| at <= now) {
            exchange.end("the cluster cannot check the login now; try again later");
        } else if self.last_input_at + GONE_AFTER <= now {
            exchange.end("no answer to PING");
        } else if exchange.identity.is_none() && self.opened_at + GONE_AFTER <= now {
            exchange.end("the login took too long");
        } else if !self.is_pinged && self.last_input_at + PING_AFTER <= now {
            self.is_pinged = true;
            exchange.write(b"PING :plainsong\r\n");
        }
        if let Some(first) = exchange.ack_points.front() {
            // An `ack` that needs no further output, and a dialog that has just begun to wait for the kernel, need the answer now.
            let is_urgent = first.end <= self.arrived || exchange.has_many_in_transit() && !had_many_in_transit;
            let at = if is_urgent { now } else { now + KERNEL_PAUSE };
            self.kernel_at = Some(self.kernel_at.map_or(at, |before| before.min(at)));
        }
        if is_over || exchange.ending.is_some() {
            let line = closing_line(exchange.ending.as_deref().unwrap_or("goodbye"));
            exchange.write(line.as_bytes());
            self.dialog = None;
        }
    }

    /// Returns whether the dialog has ended, and the closing line is in the output.
    pub(crate) fn is_over(&self) -> bool {
        self.dialog.is_none()
    }

    pub(crate) fn next_action(&mut self) -> Option<DriverAction> {
        self.exchange.borrow_mut().actions.pop_front()
    }

    /// When to call [`Translator::run`] again, if nothing happens before.
    pub(crate) fn deadline(&self) -> Instant {
        let exchange = self.exchange.borrow();
        let silence_ends_at = self.last_input_at + if self.is_pinged { GONE_AFTER } else { PING_AFTER };
        let login_by = exchange.identity.is_none().then(|| self.opened_at + GONE_AFTER);
        let others = [login_by, exchange.login_ends_at, exchange.wakes_at, self.kernel_at];
        others.into_iter().flatten().fold(silence_ends_at, Instant::min)
    }

    /// Returns whether messages in the output are waiting for the IRC client's kernel to acknowledge them before they
    /// count as received.
    pub(crate) fn awaits_kernel(&self) -> bool {
        !self.exchange.borrow().ack_points.is_empty()
    }

    /// Returns whether it is time to ask the socket how many bytes are unacknowledged, and pass that to
    /// [`Translator::on_unacknowledged`].
    pub(crate) fn is_kernel_poll_due(&self) -> bool {
        self.kernel_at.is_some_and(|at| at <= self.exchange.borrow().now + KERNEL_PAUSE / 2)
    }

    /// Records that the client's kernel has acknowledged all written output except `bytes`, and acts on the ack points that this reaches.
    /// `None` means that the connection is broken, and nothing more will arrive.
    pub(crate) fn on_unacknowledged(&mut self, bytes: Option<u64>) {
        let exchange = &mut *self.exchange.borrow_mut();
        let mut reached = AckPoint::default();
        if let Some(bytes) = bytes {
            self.arrived = exchange.output.written().saturating_sub(bytes);
            while let Some(ack_point) = exchange.ack_points.pop_front_if(|ack_point| ack_point.end <= self.arrived) {
                reached.merge(ack_point);
            }
        }
        exchange.direct_in_transit -= reached.direct;
        if bytes.is_none() || exchange.ack_points.is_empty() {
            exchange.ack_points = VecDeque::new();
            exchange.direct_in_transit = 0;
        }
        if let (Some(newest), Some((account, user))) = (reached.newest, &exchange.identity) {
            self.gateway_state.borrow_mut().set_bookmark(account, user, newest, exchange.now);
        }
        if let Some(messages) = reached.messages {
            exchange.actions.push_back(DriverAction::Acknowledge(messages));
        }
        self.kernel_at = None;
    }

    /// Records that the connection has ended, so that the week for which its bookmark is kept starts at this time.
    pub(crate) fn closed(&mut self) {
        let exchange = self.exchange.borrow();
        let mut gateway_state = self.gateway_state.borrow_mut();
        if let Some((account, user)) = &exchange.identity
            && let Some(newest) = gateway_state.bookmark(account, user, self.opened_at)
        {
            gateway_state.set_bookmark(account, user, newest, exchange.now);
        }
    }
}
