//! An open link. Its owner writes lines to the socket at once, so that the peer works on them while the owner goes on. One task writes
//! what the socket did not take, and another one reads.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker, ready};

use actix::Recipient;
use bytes::{Buf as _, BytesMut};
use log::Level;
use plainsong_consensus::Member;
use plainsong_replica::wire::handshake::LinkKind;
use plainsong_replica::wire::{self, Decoder, PeerLine};
use tokio::io::{AsyncReadExt, AsyncWrite as _};
use tokio::sync::{Notify, oneshot};
use tokio::task::JoinHandle;

use super::peer_stream::{PeerReader, PeerWriter};
use crate::actors::messages::{AttachLink, one_way};

/// A data link with this many unsent bytes is closed, because the peer is not reading.
const LINK_OUT_BYTES_MAX: usize = 64 << 20;
/// A heartbeat link with this many unsent bytes drops further heartbeats. The next round replaces them.
const HEARTBEAT_OUT_BYTES_MAX: usize = 4096;
const HEARTBEAT_LINE_BYTES_MAX: usize = 4096;
/// A larger write buffer is released once it is written.
const BUFFER_BYTES_KEPT: usize = 128 << 10;
/// A link reads into blocks of memory. Each is as large as the unfinished line so far, within these bounds.
const BLOCK_BYTES_MIN: usize = 64 << 10;
const BLOCK_BYTES_MAX: usize = 256 << 10;
/// A new block is taken when the current one has fewer free bytes than this.
const READ_BYTES_MIN: usize = 4 << 10;

/// An established connection to another replica. Dropping it ends its reader and writer tasks.
pub struct OpenLink {
    pub outbox: Arc<Outbox>,
    tasks: [JoinHandle<()>; 2],
    /// Dropped with the link, so that the dialer knows that it has ended.
    _alive: oneshot::Sender<()>,
}

/// A message from a link to the actor that owns it: received lines, or the end of the link.
pub struct LinkMessage {
    pub member: Member,
    /// The received lines, or `None` if the link has ended.
    pub lines: Option<Vec<PeerLine>>,
    /// Identifies the link among all to that replica.
    outbox: Arc<Outbox>,
}

one_way!(LinkMessage);

impl Drop for OpenLink {
    fn drop(&mut self) {
        for task in &self.tasks {
            task.abort();
        }
    }
}

impl OpenLink {
    /// Starts the link's reader and writer tasks on the current thread, where they run once the caller yields.
    pub fn start(attach: AttachLink, owner: Recipient<LinkMessage>) -> Self {
        let AttachLink { hello, stream, alive } = attach;
        let kind = hello.kind;
        let member = hello.who.member;
        let (line_bytes_max, out_bytes_max, level) = match kind {
            LinkKind::Data => (wire::limits::LINE_BYTES_MAX, LINK_OUT_BYTES_MAX, Level::Warn),
            LinkKind::Heartbeat | LinkKind::Probe | LinkKind::Relay => {
                (HEARTBEAT_LINE_BYTES_MAX, HEARTBEAT_OUT_BYTES_MAX, Level::Debug)
            }
        };
        let (read, write) = stream.into_split();
        let outbox = Arc::new(Outbox::new(write, out_bytes_max));
        let message = {
            let outbox = Arc::clone(&outbox);
            move |lines| LinkMessage { member, lines, outbox: Arc::clone(&outbox) }
        };
        let log = move |level: Level, result: io::Result<()>| {
            if let Err(error) = result {
                log::log!(level, "{} link to replica {}: {error}", wire::print("", &kind), member.id);
            }
        };
        let writer = {
            let outbox = Arc::clone(&outbox);
            let owner = owner.clone();
            let message = message.clone();
            actix_rt::spawn(async move {
                log(Level::Debug, outbox.write_remaining().await);
                owner.do_send(message(None));
            })
        };
        let reader = actix_rt::spawn(async move {
            let hand_over = async |lines| owner.send(message(Some(lines))).await.is_ok();
            log(level, read_from(read, line_bytes_max, hand_over).await);
            owner.do_send(message(None));
        });
        Self { outbox, tasks: [reader, writer], _alive: alive }
    }

    /// Returns whether the message came from this link, and not from an earlier one to the same replica.
    pub fn is_source_of(&self, message: &LinkMessage) -> bool {
        Arc::ptr_eq(&self.outbox, &message.outbox)
    }
}

/// The sending side of a link. It buffers the lines that the socket does not accept at once.
pub struct Outbox {
    unsent: Mutex<Unsent>,
    bytes_max: usize,
    stuck: Notify,
}

struct Unsent {
    bytes: BytesMut,
    socket: PeerWriter,
    /// Whether the socket has not taken everything. Until it has, only the writer task writes.
    is_stuck: bool,
}

impl Outbox {
    fn new(socket: PeerWriter, bytes_max: usize) -> Self {
        Self {
            unsent: Mutex::new(Unsent { bytes: BytesMut::new(), socket, is_stuck: false }),
            bytes_max,
            stuck: Notify::new(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Unsent> {
        self.unsent.lock().expect("no thread panics while it holds this: a panic aborts")
    }

    /// Sends or queues `lines` without waiting. Returns `false`, and drops them, if too much output is still unsent.
    pub fn put(&self, lines: &[PeerLine]) -> bool {
        let mut unsent = self.lock();
        if unsent.bytes.len() >= self.bytes_max {
            return false;
        }
        for line in lines {
            wire::encode(line, &mut unsent.bytes);
        }
        // After an error, the task meets one too, and reports it.
        if !unsent.is_stuck
            && !matches!(unsent.poll_write(&mut Context::from_waker(Waker::noop())), Poll::Ready(Ok(())))
        {
            unsent.is_stuck = true;
            self.stuck.notify_one();
        }
        true
    }

    /// Writes whatever the socket did not take at once. Runs until the connection fails.
    async fn write_remaining(&self) -> io::Result<()> {
        loop {
            self.stuck.notified().await;
            poll_fn(|task| self.lock().poll_write(task)).await?;
        }
    }
}

impl Unsent {
    fn poll_write(&mut self, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.bytes.is_empty() {
            match ready!(Pin::new(&mut self.socket).poll_write(task, &self.bytes))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                taken => self.bytes.advance(taken),
            }
        }
        // The TLS session may have a buffer.
        ready!(Pin::new(&mut self.socket).poll_flush(task))?;
        if self.bytes.try_reclaim(BUFFER_BYTES_KEPT + 1) {
            self.bytes = BytesMut::new();
        }
        self.is_stuck = false;
        Poll::Ready(Ok(()))
    }
}

/// Reads frames until the link ends, and passes them on after each read. `hand_over` waits while the receiving actor is busy. Then the
/// socket is not read, and TCP stops the peer.
async fn read_from(
    mut socket: PeerReader,
    line_bytes_max: usize,
    hand_over: impl AsyncFn(Vec<PeerLine>) -> bool,
) -> io::Result<()> {
    let mut decoder = Decoder::new(line_bytes_max);
    let mut buffer = BytesMut::new();
    loop {
        make_room(&mut buffer, line_bytes_max);
        match socket.read_buf(&mut buffer).await {
            Ok(0) => return Ok(()),
            // A process that was killed has not closed its TLS sessions. No frame is cut unnoticed, because its length is known.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            read => read?,
        };
        let mut lines = Vec::new();
        while let Some(line) = decoder.next(&mut buffer).map_err(|e| io::Error::new(io::ErrorKind::InvalidData, e))? {
            lines.push(line);
        }
        if !lines.is_empty() && !hand_over(lines).await {
            return Ok(());
        }
    }
}

/// Makes room in the read buffer once its block is nearly full. The same block is reused if no chunk of a file or snapshot still refers to
/// it.
fn make_room(buffer: &mut BytesMut, line_bytes_max: usize) {
    if buffer.capacity() - buffer.len() < READ_BYTES_MIN {
        buffer.reserve(buffer.len().clamp(BLOCK_BYTES_MIN, BLOCK_BYTES_MAX).min(line_bytes_max));
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use tokio::net::TcpListener;

    use super::*;
    use crate::actors::links::peer_stream::{Encryption, PeerStream};
    use crate::config::PeerTls;
    use plainsong_consensus::{Frame, Term};

    async fn pair(peer_tls: PeerTls) -> (PeerStream, PeerStream) {
        let encryption = Encryption::new(peer_tls);
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port");
        let address = listener.local_addr().expect("bound").to_string();
        let accepting = async {
            let (stream, _) = listener.accept().await.expect("a connection comes");
            match peer_tls {
                PeerTls::Always => encryption.accept(stream).await,
                PeerTls::BetweenHosts => Ok(PeerStream::Plain(stream)),
            }
        };
        let stream = tokio::net::TcpStream::connect(address).await.expect("it listens");
        let (dialed, accepted) = tokio::join!(encryption.connect(stream, false), accepting);
        (dialed.expect("it listens"), accepted.expect("both speak TLS"))
    }

    #[test]
    fn small_lines_share_a_block_of_memory_and_long_ones_get_larger_blocks() {
        let mut buffer = BytesMut::new();
        let mut kept = Vec::new();
        let mut blocks = std::collections::BTreeSet::new();
        let lines = 1000;
        for _ in 0..lines {
            make_room(&mut buffer, wire::limits::LINE_BYTES_MAX);
            blocks.insert(buffer.as_ptr() as usize + buffer.capacity());
            buffer.extend_from_slice(&[b'x'; 250]);
            kept.push(buffer.split().freeze());
        }
        assert!(blocks.len() <= 2 + 250 * lines / (BLOCK_BYTES_MIN - READ_BYTES_MIN), "{} blocks", blocks.len());
        buffer.extend_from_slice(&vec![b'x'; 10 * BLOCK_BYTES_MIN]);
        make_room(&mut buffer, wire::limits::LINE_BYTES_MAX);
        assert!(buffer.capacity() - buffer.len() >= READ_BYTES_MIN);
    }

    /// One command with the marks of hundreds of connections can be that long. It is resent, so refusing it would end every new link too.
    #[actix_macros::test]
    async fn a_line_longer_than_any_client_line_does_not_end_the_link() {
        for peer_tls in [PeerTls::BetweenHosts, PeerTls::Always] {
            passes(
                pair(peer_tls).await,
                vec![forward(1, plainsong_replica::replica::delivery::receipts::RECEIPTS_BYTES_MAX)],
            )
            .await;
        }
    }

    /// The test sends more than the kernel accepts in one write.
    #[actix_macros::test]
    async fn bytes_left_after_a_partial_write_are_sent_in_order() {
        for peer_tls in [PeerTls::BetweenHosts, PeerTls::Always] {
            passes(pair(peer_tls).await, (0..200).map(|term| forward(term, 50_000)).collect()).await;
        }
    }

    #[actix_macros::test]
    async fn a_line_is_sent_before_any_task_runs() {
        let (near, far) = pair(PeerTls::BetweenHosts).await;
        let PeerStream::Plain(mut far) = far else { panic!("it is not encrypted") };
        let (_unused, near) = near.into_split();
        let outbox = Outbox::new(near, LINK_OUT_BYTES_MAX);
        assert!(outbox.put(&[forward(1, 1)]) && outbox.lock().bytes.is_empty());
        far.read_u8().await.expect("it has come");
    }

    fn forward(term: u64, bytes: usize) -> PeerLine {
        PeerLine::Frame(Frame::Forward { term: Term(term), payloads: vec![Bytes::from(vec![b'x'; bytes]); 3] })
    }

    async fn passes((near, far): (PeerStream, PeerStream), sent: Vec<PeerLine>) {
        let (_unused, near) = near.into_split();
        let outbox = Outbox::new(near, LINK_OUT_BYTES_MAX);
        assert!(sent.chunks(1).all(|line| outbox.put(line)));
        let (told, mut heard) = tokio::sync::mpsc::unbounded_channel();
        let reading =
            read_from(far.into_split().0, wire::limits::LINE_BYTES_MAX, async |lines| told.send(lines).is_ok());
        let hearing = async {
            let mut all = Vec::new();
            while all.len() < sent.len() {
                all.extend(heard.recv().await.expect("the reader lives"));
            }
            all
        };
        tokio::select! {
            ended = reading => panic!("the link ended: {ended:?}"),
            ended = outbox.write_remaining() => panic!("the link ended: {ended:?}"),
            all = hearing => assert!(all == sent, "other lines have come"),
        }
    }
}
