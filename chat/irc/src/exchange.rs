//! What passes between the translator and its dialog. The dialog is a future, so both hold this by a shared reference.

use std::collections::VecDeque;
use std::time::Instant;

use bytes::BytesMut;
use chat::{MessageId, Millis};
use plainsong_client::{Event, Reply};

use crate::line::IrcFramer;

/// With so much unwritten output, the dialog takes no further command and no push.
const OUTPUT_BYTES_HIGH: usize = 32 * 1024;

/// A task for the driver.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum IrcOrder {
    /// Send this request. The dialog waits for its reply.
    Ask(String),
    /// The client's kernel has so many of the library's messages.
    Acknowledge(u64),
    /// Fetch the messages that were undelivered at the login.
    FetchUndelivered,
    /// There is a new answer to `who`: run all translators.
    WakeAll,
    /// Warn the operator.
    Warn(String),
}

/// What holds once the client's kernel has the output up to `end`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Landmark {
    pub(crate) end: u64,
    /// The newest message.
    pub(crate) newest: Option<MessageId>,
    /// The number of the library's messages, if the last of them needs an `ack`.
    pub(crate) messages: Option<u64>,
}

#[derive(Debug)]
pub(crate) struct IrcExchange {
    pub(crate) now: Instant,
    /// The same moment in the calendar.
    pub(crate) date: Millis,

    // For the dialog.
    pub(crate) input: IrcFramer,
    pub(crate) is_input_over: bool,
    /// The name of the cluster, once a replica serves.
    pub(crate) cluster: Option<String>,
    pub(crate) pushes: VecDeque<Event>,
    /// The bytes that have come in pushes since the queue was empty.
    pub(crate) pushed_bytes: usize,
    /// With the number of pushes that came before it.
    pub(crate) reply: Option<(Reply, usize)>,

    // From the dialog.
    pub(crate) output: BytesMut,
    /// The bytes that have left `output`.
    pub(crate) written: u64,
    pub(crate) landmarks: VecDeque<Landmark>,
    pub(crate) orders: VecDeque<IrcOrder>,
    pub(crate) awaits_reply: bool,
    /// The account and the `USER` name, from 001 on.
    pub(crate) identity: Option<(String, String)>,
    /// When the login that is under way is given up.
    pub(crate) login_ends_at: Option<Instant>,
    /// When the idle dialog has something to do.
    pub(crate) wakes_at: Option<Instant>,
    /// Why the connection ends.
    pub(crate) ending: Option<String>,
}

impl IrcExchange {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            now,
            date: Millis(0),
            input: IrcFramer::default(),
            is_input_over: false,
            cluster: None,
            pushes: VecDeque::new(),
            pushed_bytes: 0,
            reply: None,
            output: BytesMut::new(),
            written: 0,
            landmarks: VecDeque::new(),
            orders: VecDeque::new(),
            awaits_reply: false,
            identity: None,
            login_ends_at: None,
            wakes_at: None,
            ending: None,
        }
    }

    pub(crate) fn has_room(&self) -> bool {
        self.output.len() < OUTPUT_BYTES_HIGH
    }

    /// The first reason counts.
    pub(crate) fn end(&mut self, why: &str) {
        self.ending.get_or_insert_with(|| why.to_owned());
    }

    /// Sets a landmark behind all output so far. There is at most one for each line that the client's kernel lacks.
    pub(crate) fn landmark(&mut self, newest: Option<MessageId>, messages: Option<u64>) {
        let end = self.written + self.output.len() as u64;
        match self.landmarks.back_mut() {
            Some(last) if last.end == end => {
                (last.newest, last.messages) = (last.newest.max(newest), last.messages.max(messages));
            }
            _ => self.landmarks.push_back(Landmark { end, newest, messages }),
        }
    }
}
