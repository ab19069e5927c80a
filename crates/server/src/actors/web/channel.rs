//! A client's connection below the protocol: plain, or with TLS. It counts the bytes that the kernel has taken.
//!
//! Input costs its sender a share of the thread's time, whatever it is. Most of it becomes requests, and those are timed
//! later. But pings, empty frames, empty TLS records and what follows a refused request never do.

use std::io;
use std::net::Ipv4Addr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use plainsong_platform::tcp;
use plainsong_replica::replica::fair_use::user::User;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;
use tokio_util::either::Either;

use crate::actors::session::turns::{self, SchedulerEntry};

/// The minimum time that is charged for a byte of input. It is charged on reading, so that the loops above the socket have to yield.
const BYTE: Duration = Duration::from_nanos(4);

/// A TCP socket that counts the bytes written. The bytes that it reads count against the client's fair share of the replica's time.
#[derive(Debug)]
pub struct Socket {
    stream: TcpStream,
    /// The total number of bytes that the kernel has accepted for sending.
    pub taken: u64,
    /// The address or account whose share of the replica's time the input counts against. Behind a proxy, it is the client, not the proxy.
    pub user: User,
    scheduler_entry: SchedulerEntry,
}

/// A client's connection, either plain or with TLS.
pub type Channel = Either<Socket, Box<TlsStream<Socket>>>;

/// Returns the socket that underlies a channel.
pub fn socket(channel: &mut Channel) -> &mut Socket {
    match channel {
        Either::Left(socket) => socket,
        Either::Right(stream) => stream.get_mut().0,
    }
}

impl From<TcpStream> for Socket {
    fn from(stream: TcpStream) -> Self {
        // A peer that has already gone has no address, and sends nothing more.
        let address = stream.peer_addr().map_or(Ipv4Addr::UNSPECIFIED.into(), |address| address.ip());
        Self { stream, taken: 0, user: address.into(), scheduler_entry: SchedulerEntry::default() }
    }
}

impl Socket {
    /// Returns how many bytes the peer's kernel has acknowledged.
    ///
    /// # Errors
    /// As [`tcp::unacknowledged`].
    pub fn acknowledged(&self) -> io::Result<u64> {
        Ok(self.taken.saturating_sub(tcp::unacknowledged(&self.stream)?))
    }

    /// Sets how long the peer may accept no data before it is disconnected. HTTP uses a limit. Sessions use `None`,
    /// because their clients may read slowly.
    pub fn cut_slow_readers(&self, after: Option<Duration>) -> io::Result<()> {
        tcp::give_up_after(&self.stream, after)
    }
}

impl AsyncRead for Socket {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let Self { stream, user, scheduler_entry, .. } = &mut *self;
        if !scheduler_entry.may_work(*user, cx.waker()) {
            return Poll::Pending;
        }
        let before = bytes.filled().len();
        ready!(Pin::new(stream).poll_read(cx, bytes))?;
        turns::record_work(*user, BYTE * (bytes.filled().len() - before) as u32);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let taken = ready!(Pin::new(&mut self.stream).poll_write(cx, bytes))?;
        self.taken += taken as u64;
        Poll::Ready(Ok(taken))
    }
    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }
    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
