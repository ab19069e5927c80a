//! A transport between a session and a socket with TLS, with the frames of a WebSocket, or with both. To the session it is a socket of
//! lines, so all promises about connections hold here, too:
//! - It takes bytes of the session only when the kernel has taken everything that they became. Until then, the session offers them
//!   again. So nothing queues here, and a client that does not read falls behind as over plain TCP.
//! - [`Kernel::unacknowledged`] counts output of the *session*, calculated from the kernel's count of the wire ([`AckTracker`]).
//! - It reads only when the session does.
//!
//! A WebSocket gets a ping every [`PING_EVERY`]. If nothing comes from it for [`ANSWER_MAX`] after that, it is gone. One that has not
//! read its output gets no ping, because it would not read that either.

use std::cell::RefCell;
use std::io;
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use bytes::{Buf, BytesMut};
use plainsong_bounds::{OutputBuffer, TurnBudget};
use plainsong_replica::session::limits::READ_BYTES_MAX;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::channel::{Channel, socket};
use crate::actors::clients::kernel::Kernel;
use crate::actors::session::Alarm;
use crate::http::ack_tracker::AckTracker;
use crate::http::frames::WebSocketCodec;

/// The pause between two WebSocket pings. Proxies end connections that are silent for a minute.
pub const PING_EVERY: Duration = Duration::from_secs(25);
/// How long after an unanswered WebSocket ping the client counts as gone. Together with the pause before the ping
/// (`PING_EVERY`), that is a minute after it was last heard.
pub const ANSWER_MAX: Duration = Duration::from_secs(35);
/// The maximum bytes of a session's output that are passed to TLS at a time.
const PIECE_BYTES: usize = 16 * 1024;

/// Adapts a connection with TLS, WebSocket frames or both to the stream of lines that a session reads and writes.
struct Transport {
    channel: Channel,
    /// Encoded bytes that are waiting to be written to the channel.
    out: OutputBuffer,
    /// How many bytes of the session's output are in flight. They count as written only when the kernel has taken all that they became.
    carries: usize,
    ack_tracker: AckTracker,
    web: Option<WebSocket>,
}

/// What only a WebSocket has.
struct WebSocket {
    frames: WebSocketCodec,
    /// Lines that the session has not read.
    lines: BytesMut,
    pings_at: Instant,
    /// When the first ping was sent since the peer was last heard.
    asked_at: Option<Instant>,
    alarm: Alarm,
}

/// The reading or the writing half of a client's TLS or WebSocket connection. A session reads from one half, and writes to the other.
#[derive(Clone)]
pub struct TransportHalf(Rc<RefCell<Transport>>);

/// Creates the reading and writing halves for lines without WebSocket frames, usually over TLS.
pub fn lines(channel: Channel) -> (TransportHalf, TransportHalf) {
    split(channel, None)
}

/// Creates the reading and writing halves for lines in WebSocket frames. `input` is what has already been read from `channel`, and
/// `line_bytes` is the maximum length of a line.
pub fn web_socket(channel: Channel, input: &[u8], line_bytes: usize) -> (TransportHalf, TransportHalf) {
    let mut frames = WebSocketCodec::new(line_bytes);
    let mut lines = BytesMut::new();
    frames.decode(input, &mut lines);
    let pings_at = Instant::now() + PING_EVERY;
    let web = WebSocket { frames, lines, pings_at, asked_at: None, alarm: Alarm::default() };
    split(channel, Some(web))
}

fn split(channel: Channel, web: Option<WebSocket>) -> (TransportHalf, TransportHalf) {
    let transport =
        Transport { channel, out: OutputBuffer::new(), carries: 0, ack_tracker: AckTracker::default(), web };
    let half = TransportHalf(Rc::new(RefCell::new(transport)));
    (half.clone(), half)
}

impl Transport {
    /// Flushes pending bytes to the kernel. If they carry no output of the session, it also sends pending control frames.
    fn poll_out(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        loop {
            // The session has paid for these bytes from its own budget.
            ready!(self.out.poll_write(&mut self.channel, &mut TurnBudget::new(), cx))?;
            ready!(Pin::new(&mut self.channel).poll_flush(cx))?;
            if self.carries > 0 || !self.put_frames(WebSocketCodec::put_control)? {
                return Poll::Ready(Ok(()));
            }
        }
    }

    /// Adds the frames that `put` writes to the empty output, and returns its result. Only a WebSocket has frames.
    fn put_frames<T: Default>(&mut self, put: impl FnOnce(&mut WebSocketCodec, &mut BytesMut) -> T) -> io::Result<T> {
        let Some(web) = &mut self.web else { return Ok(T::default()) };
        let mut wire = BytesMut::new();
        let result = put(&mut web.frames, &mut wire);
        self.out.append(wire)?;
        Ok(result)
    }

    fn poll_write(&mut self, cx: &mut Context<'_>, output: &[u8]) -> Poll<io::Result<usize>> {
        if self.carries == 0 {
            ready!(self.poll_out(cx))?;
            self.carries = match self.web {
                Some(_) => self.put_frames(|frames, wire| frames.encode(output, wire))?,
                // TLS keeps what it took, so no copy is needed.
                None => ready!(Pin::new(&mut self.channel).poll_write(cx, &output[..output.len().min(PIECE_BYTES)]))?,
            };
        }
        ready!(self.poll_out(cx))?;
        let output = std::mem::take(&mut self.carries);
        self.ack_tracker.sent(output, socket(&mut self.channel).taken);
        Poll::Ready(Ok(output))
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, bytes: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let Some(web) = &mut self.web else { return Pin::new(&mut self.channel).poll_read(cx, bytes) };
        loop {
            if !web.lines.is_empty() {
                let here = web.lines.len().min(bytes.remaining());
                bytes.put_slice(&web.lines[..here]);
                web.lines.advance(here);
                if web.lines.is_empty() {
                    web.lines = BytesMut::new();
                }
                return Poll::Ready(Ok(()));
            }
            if web.frames.is_over() {
                return Poll::Ready(Ok(()));
            }
            let mut buffer = [MaybeUninit::uninit(); READ_BYTES_MAX];
            let mut input = ReadBuf::uninit(&mut buffer);
            if Pin::new(&mut self.channel).poll_read(cx, &mut input)?.is_pending() {
                break;
            }
            if input.filled().is_empty() {
                return Poll::Ready(Ok(()));
            }
            web.asked_at = None;
            web.frames.decode(input.filled(), &mut web.lines);
        }
        web.check_keepalive(self.carries == 0, cx)?;
        if self.carries == 0 {
            // What does not fit goes when there is room.
            if let Poll::Ready(sent) = self.poll_out(cx) {
                sent?;
            }
        }
        Poll::Pending
    }

    fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_out(cx))?;
        if self.put_frames(WebSocketCodec::put_close)? {
            ready!(self.poll_out(cx))?;
        }
        Pin::new(&mut self.channel).poll_shutdown(cx)
    }
}

impl WebSocket {
    fn check_keepalive(&mut self, may_ask: bool, cx: &mut Context<'_>) -> io::Result<()> {
        let now = Instant::now();
        if self.asked_at.is_some_and(|at| at + ANSWER_MAX <= now) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        if self.pings_at <= now {
            self.pings_at = now + PING_EVERY;
            if may_ask {
                self.frames.ping();
                self.asked_at.get_or_insert(now);
            }
        }
        let unread_deadline = self.asked_at.map_or(self.pings_at, |at| at + ANSWER_MAX);
        self.alarm.set(Some(self.pings_at.min(unread_deadline)), now, cx);
        Ok(())
    }
}

impl AsyncRead for TransportHalf {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.0.borrow_mut().poll_read(cx, bytes)
    }
}

impl AsyncWrite for TransportHalf {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, output: &[u8]) -> Poll<io::Result<usize>> {
        self.0.borrow_mut().poll_write(cx, output)
    }
    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.borrow_mut().poll_out(cx)
    }
    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.borrow_mut().poll_shutdown(cx)
    }
}

impl Kernel for TransportHalf {
    fn unacknowledged(&self) -> io::Result<u64> {
        let mut transport = self.0.borrow_mut();
        let arrived = socket(&mut transport.channel).acknowledged()?;
        Ok(transport.ack_tracker.unacknowledged(arrived))
    }
}
