//! Gives an HTTP connection the output buffer and the turn budget of all client connections.
//!
//! The stream accepts vectored writes, so hyper keeps references to the parts of an answer and copies nothing. The only copy is the one
//! into the [`OutputBuffer`]. Hyper asks a body for its next part only when the earlier ones are nearly written.

use std::cell::RefCell;
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use plainsong_bounds::{OutputBuffer, TurnBudget};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The turn budget of one HTTP connection. The connection's stream spends the budget, and each poll of its future renews it.
#[derive(Debug, Default)]
pub(super) struct HttpBudget(RefCell<TurnBudget>);

impl HttpBudget {
    /// Runs the future of an HTTP connection, and refills the budget before each poll.
    pub(super) async fn run<T>(&self, connection: impl Future<Output = T>) -> T {
        let mut connection = pin!(connection);
        poll_fn(|task| {
            self.0.replace(TurnBudget::new());
            connection.as_mut().poll(task)
        })
        .await
    }
}

/// A stream that writes through an [`OutputBuffer`], and pauses when its budget is spent. Use it only inside [`HttpBudget::run`].
pub(super) struct BoundedStream<'b, S> {
    stream: S,
    output: OutputBuffer,
    budget: &'b HttpBudget,
}

impl<'b, S: AsyncWrite + Unpin> BoundedStream<'b, S> {
    pub(super) fn new(stream: S, budget: &'b HttpBudget) -> Self {
        Self { stream, output: OutputBuffer::new(), budget }
    }

    /// Writes the rest of the output, and returns the stream.
    pub(super) async fn finish(mut self) -> io::Result<S> {
        let budget = self.budget;
        budget.run(poll_fn(|task| self.poll_drain(task))).await?;
        Ok(self.stream)
    }

    fn poll_drain(&mut self, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.output.poll_write(&mut self.stream, &mut self.budget.0.borrow_mut(), task)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for BoundedStream<'_, S> {
    fn poll_read(mut self: Pin<&mut Self>, task: &mut Context<'_>, bytes: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.budget.0.borrow().is_spent() {
            task.waker().wake_by_ref();
            return Poll::Pending;
        }
        let before = bytes.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(task, bytes))?;
        self.budget.0.borrow_mut().spend(bytes.filled().len() - before);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for BoundedStream<'_, S> {
    fn poll_write(self: Pin<&mut Self>, task: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(task, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        task: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if self.output.room() == 0 {
            ready!(self.poll_drain(task))?;
        }
        let before = self.output.len();
        for part in parts {
            let fitting = part.len().min(self.output.room());
            self.output.push(&part[..fitting])?;
        }
        Poll::Ready(Ok(self.output.len() - before))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_drain(task))?;
        Pin::new(&mut self.stream).poll_flush(task)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_drain(task))?;
        Pin::new(&mut self.stream).poll_shutdown(task)
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use tokio::io::AsyncWriteExt as _;

    use super::*;

    const ANSWER_BYTES: usize = 1 << 20;

    #[test]
    fn a_long_answer_arrives_whole_with_one_budget_in_each_turn() {
        let answer: Vec<u8> = (0..ANSWER_BYTES).map(|n| (n % 251) as u8).collect();
        let budget = HttpBudget::default();
        let mut sending = pin!(async {
            let mut stream = BoundedStream::new(Vec::new(), &budget);
            budget.run(stream.write_all(&answer)).await?;
            stream.finish().await
        });
        let task = &mut Context::from_waker(Waker::noop());
        let ended = (1..100).find_map(|turn| match sending.as_mut().poll(task) {
            Poll::Ready(received) => Some((turn, received.expect("a vector takes everything"))),
            Poll::Pending => None,
        });
        let (turns, received) = ended.expect("it ends");
        assert_eq!(turns, ANSWER_BYTES / TurnBudget::BYTES);
        assert!(received == answer);
    }

    #[test]
    fn a_client_that_does_not_read_stops_the_answer_after_one_buffer() {
        let (near, _far) = tokio::io::duplex(1000);
        let budget = HttpBudget::default();
        let mut stream = BoundedStream::new(near, &budget);
        let task = &mut Context::from_waker(Waker::noop());
        for _ in 0..100 {
            let _ = Pin::new(&mut stream).poll_write(task, &[0; 5000]);
        }
        assert_eq!((stream.output.written(), stream.output.len()), (1000, OutputBuffer::BYTES_MAX));
    }
}
