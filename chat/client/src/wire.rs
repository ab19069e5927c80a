//! One connection to a replica, with TLS if that is wanted.

use std::fmt;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};
use tokio::net::{TcpStream, lookup_host};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

/// No replica sends a longer line.
const SERVER_LINE_BYTES_MAX: usize = 4 << 20;

/// A gateway has thousands of connections, and each uses all of its buffer in turn.
const READ_BYTES: usize = 8 << 10;

/// If an address of a name is silent for this long, the next one is tried, too: the value of RFC 8305.
const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(250);

/// A stream of bytes.
pub trait Connection: AsyncRead + AsyncWrite + Send + Unpin {}

impl<C: AsyncRead + AsyncWrite + Send + Unpin> Connection for C {}

/// The result of a handshake.
pub type Handshake = Pin<Box<dyn Future<Output = io::Result<Box<dyn Connection>>> + Send>>;

/// TLS is not a part of this library, so that a bot compiles in seconds. The program `plainsong` has an implementation.
pub trait Tls: fmt::Debug + Send + Sync {
    /// Shakes hands with the replica at `server`, which is `host:port`. Its certificate must name that host. If it is not trusted, the
    /// error has the kind [`io::ErrorKind::InvalidData`], and the client does not try again.
    fn shake_hands(&self, server: &str, stream: TcpStream) -> Handshake;
}

/// An open connection: lines are read from it, and bytes written to it.
pub struct LineStream {
    stream: Box<dyn Connection>,
    server: String,
    tls: Option<Arc<dyn Tls>>,
    /// `None`: the program has opened the connection.
    address: Option<SocketAddr>,
    input: BytesMut,
    /// [`LineStream::advance`] writes these bytes.
    pub output: BytesMut,
    /// TLS may buffer a part of what was written.
    is_flushed: bool,
    pub(crate) since: Instant,
    /// The time from `since` to the greeting.
    pub(crate) greeted_in: Option<Duration>,
    /// The begin of `input` that contains no LF.
    searched: usize,
}

/// Connects to the replica at `server`, which is `host:port`. If the name has several addresses, the next one is tried when one fails or is
/// silent for 250 ms. There is no other time limit.
pub async fn connect(server: &str) -> io::Result<TcpStream> {
    connect_to_any(lookup_host(server).await?).await
}

async fn connect_to_any(mut addresses: impl Iterator<Item = SocketAddr>) -> io::Result<TcpStream> {
    let mut last = io::Error::new(io::ErrorKind::NotFound, "its name has no address");
    // Dropped with all that are still connecting.
    let mut connecting = JoinSet::new();
    loop {
        if let Some(address) = addresses.next() {
            connecting.spawn(TcpStream::connect(address));
        }
        match timeout(NEXT_ADDRESS_AFTER, connecting.join_next()).await {
            Ok(Some(Ok(Ok(stream)))) => return Ok(stream),
            Ok(Some(Ok(Err(error)))) => last = error,
            Ok(Some(Err(error))) => last = error.into(),
            Ok(None) => return Err(last),
            Err(_) => {}
        }
    }
}

async fn speak(stream: TcpStream, server: &str, tls: Option<&dyn Tls>) -> io::Result<Box<dyn Connection>> {
    // A request is one small write: it must not wait for the acknowledgement of the one before.
    stream.set_nodelay(true)?;
    match tls {
        Some(tls) => tls.shake_hands(server, stream).await,
        None => Ok(Box::new(stream)),
    }
}

impl LineStream {
    /// Connects to the replica at `server`, which is `host:port`. The handshake has the time limit of the greeting, because the replica
    /// itself must answer for both.
    pub async fn dial(
        server: String,
        tls: Option<Arc<dyn Tls>>,
        connect_within: Duration,
        greet_within: Duration,
    ) -> io::Result<LineStream> {
        let late = |_| io::Error::new(io::ErrorKind::TimedOut, "it does not answer");
        let stream = timeout(connect_within, connect(&server)).await.map_err(late)??;
        let address = stream.peer_addr()?;
        let stream = timeout(greet_within, speak(stream, &server, tls.as_deref())).await.map_err(late)??;
        Ok(LineStream { server, tls, address: Some(address), ..LineStream::over(stream) })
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

    /// Waits until something was read or written. Cancel-safe.
    pub async fn advance(&mut self, may_read: bool) -> io::Result<()> {
        self.input.reserve(READ_BYTES);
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

    fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let closed = || io::Error::new(io::ErrorKind::UnexpectedEof, "the replica closed the connection");
        let read = ready!(pin!(self.stream.read_buf(&mut self.input)).poll(cx));
        Poll::Ready(match read {
            Ok(0) => Err(closed()),
            Ok(_) if self.input.len() > SERVER_LINE_BYTES_MAX + READ_BYTES => {
                Err(io::Error::other("the replica sent an endless line"))
            }
            Ok(_) => Ok(()),
            // TLS reports this if the other process was killed.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Err(closed()),
            Err(error) => Err(error),
        })
    }

    /// The next line, without its end, if all of it was read.
    pub fn take_line(&mut self) -> Option<BytesMut> {
        let Some(lf) = memchr::memchr(b'\n', &self.input[self.searched..]) else {
            self.searched = self.input.len();
            return None;
        };
        let mut line = self.input.split_to(self.searched + lf);
        self.input.advance(1);
        self.searched = 0;
        if line.ends_with(b"\r") {
            line.truncate(line.len() - 1);
        }
        Some(line)
    }

    /// Whether the replica greets a second connection in time. It does so at once, even while it holds requests without a leader.
    pub(crate) fn greets_others(&self, limit: Duration) -> impl Future<Output = bool> + Send + use<> {
        let (server, tls, address) = (self.server.clone(), self.tls.clone(), self.address);
        let greeting = async move {
            let Some(address) = address else { return Ok(()) };
            speak(TcpStream::connect(address).await?, &server, tls.as_deref()).await?.read_u8().await.map(drop)
        };
        async move { matches!(timeout(limit, greeting).await, Ok(Ok(_))) }
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::{TcpListener, TcpSocket};

    use super::*;

    #[tokio::test]
    async fn a_silent_address_does_not_hide_the_next_one() {
        let silent = TcpSocket::new_v4().expect("a socket");
        silent.bind("127.0.0.1:0".parse().expect("an address")).expect("a free port");
        // The kernel queues one connection, and does not answer the next.
        let silent = silent.listen(0).expect("it listens");
        let silent_at = silent.local_addr().expect("bound");
        let _queued = TcpStream::connect(silent_at).await.expect("there is room for one");
        let replica = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let replica_at = replica.local_addr().expect("bound");
        let connecting = connect_to_any([silent_at, replica_at].into_iter());
        let stream = timeout(Duration::from_secs(20), connecting).await.expect("it does not wait for the first");
        assert_eq!(stream.expect("connected").peer_addr().expect("connected"), replica_at);
    }

    #[tokio::test]
    async fn the_last_error_is_reported_when_no_address_answers() {
        // Bound, but not listening.
        let refusing = TcpSocket::new_v4().expect("a socket");
        refusing.bind("127.0.0.1:0".parse().expect("an address")).expect("a free port");
        let gone = refusing.local_addr().expect("bound");
        let error = connect_to_any([gone, gone].into_iter()).await.expect_err("nothing listens");
        assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
        let error = connect_to_any(std::iter::empty()).await.expect_err("no address");
        assert_eq!(error.kind(), io::ErrorKind::NotFound);
    }
}
