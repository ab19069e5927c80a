//! Sends a last line to a connection that is not served, and closes it.

use std::future::poll_fn;
use std::io::{self, Write as _};

use plainsong_bounds::{OutputBuffer, TurnBudget};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// Sends `line`, which says why the client is refused, and closes the connection. Before closing, it discards the
/// peer's input, because closing a socket with unread input resets the connection, and the line would be lost. The
/// caller must apply a timeout.
pub(crate) async fn refuse_connection(mut stream: impl AsyncRead + AsyncWrite + Unpin, line: &[u8]) -> io::Result<()> {
    let mut output = OutputBuffer::new();
    output.push(line)?;
    poll_fn(|task| output.poll_write(&mut stream, &mut TurnBudget::new(), task)).await?;
    stream.shutdown().await?;
    let mut ignored = [0; 512];
    while stream.read(&mut ignored).await? > 0 {}
    Ok(())
}

/// Tries once, without blocking, to send the refusal `line` to a new connection, and then closes the connection.
pub(super) fn refuse_without_waiting(stream: TcpStream, line: &[u8]) {
    // A new socket has room for one line. The reactor does not know this yet, so the line is written without it.
    let _ = stream.into_std().and_then(|mut stream| stream.write(line));
}
