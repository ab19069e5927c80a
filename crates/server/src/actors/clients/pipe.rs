//! A pipe in memory, for one direction between the IRC gateway and a session. Unlike `tokio::io::duplex`, it holds no memory while it is
//! empty, so a burst to thousands of clients leaves nothing behind.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};

use plainsong_bounds::OutputBuffer;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::kernel::Kernel;

#[derive(Debug)]
struct PipeState {
    bytes: OutputBuffer,
    /// Whether either end has been closed or dropped.
    is_closed: bool,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

/// The reading end of an in-memory [`pipe`]. After the writer has closed, it returns the remaining bytes and then EOF.
#[derive(Debug)]
pub(super) struct PipeReader(Arc<Mutex<PipeState>>);

/// The writing end of an in-memory [`pipe`].
#[derive(Debug)]
pub(super) struct PipeWriter(Arc<Mutex<PipeState>>);

/// Creates a one-way, in-memory pipe that buffers up to `bytes_max` bytes.
pub(super) fn pipe(bytes_max: usize) -> (PipeWriter, PipeReader) {
    let state = PipeState { bytes: OutputBuffer::with_limit(bytes_max), is_closed: false, reader: None, writer: None };
    let state = Arc::new(Mutex::new(state));
    (PipeWriter(Arc::clone(&state)), PipeReader(state))
}

fn lock(state: &Mutex<PipeState>) -> MutexGuard<'_, PipeState> {
    state.lock().expect("a panic ends the process")
}

fn wake(waiting: &mut Option<Waker>) {
    if let Some(waker) = waiting.take() {
        waker.wake();
    }
}

fn close(state: &Mutex<PipeState>) {
    let mut state = lock(state);
    state.is_closed = true;
    wake(&mut state.reader);
    wake(&mut state.writer);
}

impl AsyncRead for PipeReader {
    fn poll_read(self: Pin<&mut Self>, task: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let mut state = lock(&self.0);
        if state.bytes.is_empty() && !state.is_closed {
            state.reader = Some(task.waker().clone());
            return Poll::Pending;
        }
        let count = state.bytes.len().min(into.remaining());
        into.put_slice(&state.bytes.unsent()[..count]);
        state.bytes.consume(count);
        // Refilling a pipe that is not empty would copy its contents.
        if state.bytes.is_empty() {
            wake(&mut state.writer);
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for PipeWriter {
    fn poll_write(self: Pin<&mut Self>, task: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let mut state = lock(&self.0);
        if state.is_closed {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        if state.bytes.room() == 0 {
            state.writer = Some(task.waker().clone());
            return Poll::Pending;
        }
        let count = bytes.len().min(state.bytes.room());
        state.bytes.push(&bytes[..count])?;
        wake(&mut state.reader);
        Poll::Ready(Ok(count))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        close(&self.0);
        Poll::Ready(Ok(()))
    }
}

/// The gateway acknowledges messages by itself, when the kernel of its client has them.
impl Kernel for PipeWriter {
    fn unacknowledged(&self) -> io::Result<u64> {
        Ok(0)
    }
}

impl Drop for PipeReader {
    fn drop(&mut self) {
        close(&self.0);
    }
}

impl Drop for PipeWriter {
    fn drop(&mut self) {
        close(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn a_pipe_carries_more_than_its_size_and_then_holds_no_memory() {
        let (mut writer, mut reader) = pipe(10);
        let sent = Vec::from_iter(0..=255);
        let mut heard = Vec::new();
        let write = async {
            writer.write_all(&sent).await?;
            writer.shutdown().await
        };
        tokio::try_join!(write, reader.read_to_end(&mut heard)).expect("both ends are there");
        assert_eq!((heard, lock(&reader.0).bytes.allocated()), (sent, 0));
    }

    #[tokio::test]
    async fn a_writer_that_waits_for_room_fails_when_the_reader_is_dropped() {
        let (mut writer, reader) = pipe(10);
        let (written, ()) = tokio::join!(biased; writer.write_all(&[0; 11]), async { drop(reader) });
        assert_eq!(written.map_err(|error| error.kind()), Err(io::ErrorKind::BrokenPipe));
    }
}
