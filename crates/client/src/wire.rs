//! One connection to a replica, with TLS if that is wanted.

use std::fmt;
use std::future::poll_fn;
use std::io;
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use super::resolver::Resolver;

/// The maximum length in bytes of a line from a replica. No replica sends a longer one.
const SERVER_LINE_BYTES_MAX: usize = 4 << 20;

/// The maximum number of bytes in one read. They go to the stack first, so an idle connection holds no buffer: a gateway has thousands of
/// them.
const READ_BYTES: usize = 8 << 10;

/// A bidirectional byte stream to a replica, such as a TCP or TLS connection.
pub trait Connection: AsyncRead + AsyncWrite + Send + Unpin {}

impl<C: AsyncRead + AsyncWrite + Send + Unpin> Connection for C {}

/// A TLS handshake in progress, which resolves to the encrypted connection.
pub type Handshake = Pin<Box<dyn Future<Output = io::Result<Box<dyn Connection>>> + Send>>;

/// A TLS implementation for the client. The library includes none, so that a bot compiles in seconds; the program `plainsong` has one.
pub trait Tls: fmt::Debug + Send + Sync {
    /// Performs the TLS handshake with the replica at `server`, which is `host:port`. Its certificate must name that host. If it is not
    /// trusted, the error has the kind [`io::ErrorKind::InvalidData`], and the client does not try again.
    fn shake_hands(&self, server: &str, stream: TcpStream) -> Handshake;
}

/// An open connection: lines are read from it, and bytes written to it.
pub struct LineStream {
    stream: Box<dyn Connection>,
    server: String,
    tls: Option<Arc<dyn Tls>>,
    /// The replica's address, or `None` if the program has supplied the connection.
    address: Option<SocketAddr>,
    input: BytesMut,
    /// The bytes that [`LineStream::advance`] still has to write.
    pub output: BytesMut,
    /// Whether all written bytes have been flushed, because TLS may buffer some of them.
    is_flushed: bool,
    /// When the TCP connection was established.
    pub(crate) since: Instant,
    /// The time from `since` to the greeting.
    pub(crate) greeted_in: Option<Duration>,
    /// The number of bytes at the start of `input` that are known to contain no LF.
    searched: usize,
}

/// Connects to the replica at `server`, which is `host:port`. If the name has several addresses, the next one is tried when one fails or is
/// silent for 250 ms. Only the wait for a lookup has a time limit: see [`Resolver::connect`].
pub async fn connect(server: &str) -> io::Result<TcpStream> {
    Resolver::global().connect(server, Duration::MAX).await
}

async fn secure_stream(stream: TcpStream, server: &str, tls: Option<&dyn Tls>) -> io::Result<Box<dyn Connection>> {
    // A request is one small write: it must not wait for the acknowledgement of the one before.
    stream.set_nodelay(true)?;
    match tls {
        Some(tls) => tls.shake_hands(server, stream).await,
        None => Ok(Box::new(stream)),
    }
}

impl LineStream {
    /// Connects to the replica at `server`, which is `host:port`. `connect_within` limits the TCP connection. The TLS handshake has the
    /// time limit of the replica's greeting, `greet_within`, because the replica's process must answer for both. The wait for a name lookup
    /// counts towards neither limit.
    pub async fn dial(
        server: String,
        tls: Option<Arc<dyn Tls>>,
        connect_within: Duration,
        greet_within: Duration,
    ) -> io::Result<LineStream> {
        let late = |_| io::Error::new(io::ErrorKind::TimedOut, "it does not answer");
        let stream = Resolver::global().connect(&server, connect_within).await?;
        let address = stream.peer_addr()?;
        let since = Instant::now();
        let stream = timeout(greet_within, secure_stream(stream, &server, tls.as_deref())).await.map_err(late)??;
        Ok(LineStream { server, tls, address: Some(address), since, ..LineStream::over(stream) })
    }

    pub(crate) fn over(stream: Box<dyn Connection>) -> LineStream {
        LineStream {
            stream,
            server: String::new(),
            tls: None,
            address: None,
            input: BytesMut::new(),
            output: BytesMut::new(),
            is_flushed: true,
            since: Instant::now(),
            greeted_in: None,
            searched: 0,
        }
    }

    /// Writes pending output, and reads if `may_read` is set. Returns once something was read or written. Cancel-safe.
    pub async fn advance(&mut self, may_read: bool) -> io::Result<()> {
        poll_fn(|cx| {
            let written = self.poll_write(cx);
            let read = if may_read { self.poll_read(cx) } else { Poll::Pending };
            // The last line of a replica says why no more can be written.
            if read.is_ready() { read } else { written }
        })
        .await
    }

    fn poll_write(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.output.is_empty() {
            let taken = ready!(Pin::new(&mut self.stream).poll_write(cx, &self.output))?;
            self.output.advance(taken);
            self.is_flushed = false;
            return Poll::Ready(Ok(()));
        }
        if !self.is_flushed {
            ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
            self.is_flushed = true;
        }
        Poll::Pending
    }

    /// Appends to the input. `BytesMut` by itself would double its whole allocation, including the lines that were already taken.
    fn add_input(&mut self, bytes: &[u8]) {
        let kept = self.input.len();
        if kept + bytes.len() > self.input.capacity() {
            let mut larger = BytesMut::with_capacity(kept + bytes.len().max(kept / 2));
            larger.extend_from_slice(&self.input);
            self.input = larger;
        }
        self.input.extend_from_slice(bytes);
    }

    fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let closed = || io::Error::new(io::ErrorKind::UnexpectedEof, "the replica closed the connection");
        let mut bytes = [MaybeUninit::uninit(); READ_BYTES];
        let mut received = ReadBuf::uninit(&mut bytes);
        let read = ready!(Pin::new(&mut self.stream).poll_read(cx, &mut received));
        self.add_input(received.filled());
        Poll::Ready(match read.map(|()| received.filled().len()) {
            Ok(0) => Err(closed()),
            Ok(_) if self.input.len() > SERVER_LINE_BYTES_MAX + READ_BYTES => {
                Err(io::Error::other("the replica sent a line that is too long"))
            }
            Ok(_) => Ok(()),
            // TLS reports this if the other process was killed.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Err(closed()),
            Err(error) => Err(error),
        })
    }

    /// Waits until [`LineStream::take_line`] has a line. Cancel-safe.
    pub(crate) async fn wait_for_line(&mut self) -> io::Result<()> {
        while memchr::memchr(b'\n', &self.input[self.searched..]).is_none() {
            self.searched = self.input.len();
            self.advance(true).await?;
        }
        Ok(())
    }

    /// Takes the next line without its terminator, or returns `None` if no line is complete.
    pub fn take_line(&mut self) -> Option<BytesMut> {
        let Some(lf) = memchr::memchr(b'\n', &self.input[self.searched..]) else {
            self.searched = self.input.len();
            return None;
        };
        let mut line = self.input.split_to(self.searched + lf);
        self.input.advance(1);
        self.searched = 0;
        if self.input.is_empty() {
            self.input = BytesMut::new();
        }
        if line.ends_with(b"\r") {
            line.truncate(line.len() - 1);
        }
        Some(line)
    }

    /// Checks whether the replica sends its greeting on a second connection within `limit`. A live replica does so at
    /// once, even while it holds requests because there is no leader.
    pub(crate) fn accepts_second_connection(&self, limit: Duration) -> impl Future<Output = bool> + Send + use<> {
        let server = self.server.clone();
        let tls = self.tls.clone();
        let address = self.address;
        let greeting = async move {
            let Some(address) = address else { return Ok(()) };
            secure_stream(TcpStream::connect(address).await?, &server, tls.as_deref()).await?.read_u8().await.map(drop)
        };
        async move { matches!(timeout(limit, greeting).await, Ok(Ok(_))) }
    }
}
