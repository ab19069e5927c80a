//! Both ends of a connection that carries the batches of an import without waiting for their answers.
//!
//! The first batch is an ordinary admin request. After its answer, the member offers to take more. One connection keeps them in order, and
//! is trusted like a link once its handshake is over. The member proposes each batch before it awaits the outcome of the previous one, so
//! its log never runs dry, and it holds at most two. Any others wait in the socket's buffers.

use std::time::Duration;

use plainsong_replica::wire;
use plainsong_replica::wire::handshake::LinkRefusal;
use plainsong_replica::wire::operator::{BodyKind, ImportBatch, OperatorOpening, OperatorRequest};
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::operator::{
    OperatorAnswer, OperatorConnection, await_answer, describe_records, reply, send_body, send_step,
};
use super::operator_bodies::{STEP_TIMEOUT, receive_records};
use super::peer_stream::PeerStream;
use super::{LinkError, receive_line, send_line};

/// The line with which a member offers to take further batches.
const MORE: &str = "more";
/// The line with which the caller asks for the answer to its last batch.
const WAIT: &str = "wait";
/// How long a member waits for the next line. The caller may be uploading files meanwhile.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The caller's end.
pub struct ImportStream {
    stream: PeerStream,
    unanswered: usize,
    /// Whether the member keeps the answer to the last batch until it gets another line.
    is_last_withheld: bool,
}

impl ImportStream {
    /// Sends the first batch, and returns its answer. There is no stream if the member runs a release that takes only one batch.
    pub async fn open(
        connection: OperatorConnection,
        first: &OperatorRequest,
    ) -> Result<(OperatorAnswer, Option<Self>), LinkError> {
        let mut stream = connection.send_records(first).await?;
        let answer = await_answer(&mut stream, first).await?;
        let takes_more = matches!(timeout(STEP_TIMEOUT, receive_line(&mut stream)).await, Ok(Ok(line)) if line == MORE);
        Ok((answer, takes_more.then_some(Self { stream, unanswered: 0, is_last_withheld: false })))
    }

    /// Sends an [`OperatorRequest::Import`]. The caller must limit the unanswered ones, so that their answers fit into the socket's buffer.
    pub async fn send(&mut self, batch: &OperatorRequest) -> Result<(), LinkError> {
        let records = batch.print();
        let line = wire::print("", &OperatorOpening::Body(describe_records(&records))) + "\n";
        send_step(&mut self.stream, line.as_bytes()).await?;
        send_body(&mut self.stream, records.as_bytes()).await?;
        self.unanswered += 1;
        self.is_last_withheld = true;
        Ok(())
    }

    /// Receives the answer to the oldest batch that has none yet.
    pub async fn receive(&mut self) -> Result<OperatorAnswer, LinkError> {
        self.unanswered = self.unanswered.checked_sub(1).expect("a batch was sent");
        if self.unanswered == 0 && std::mem::take(&mut self.is_last_withheld) {
            send_step(&mut self.stream, format!("{WAIT}\n").as_bytes()).await?;
        }
        await_answer(&mut self.stream, &OperatorRequest::Import(ImportBatch(Vec::new()))).await
    }
}

/// Takes the batches after the first one, until the caller closes the connection. `submit` passes one to the Replicator.
pub(super) async fn serve(
    stream: &mut PeerStream,
    submit: impl Fn(OperatorRequest) -> oneshot::Receiver<OperatorAnswer>,
) -> Result<(), LinkError> {
    send_line(stream, MORE).await?;
    let mut pending = None;
    while let Ok(Ok(line)) = timeout(IDLE_TIMEOUT, receive_line(stream)).await {
        let next = match wire::parse(&line) {
            Some(OperatorOpening::Body(body)) if body.kind == BodyKind::Records => {
                Some(submit(receive_records(stream, body).await?))
            }
            _ if line == WAIT => None,
            _ => return Err(LinkRefusal::NotAReplica.into()),
        };
        if let Some(previous) = std::mem::replace(&mut pending, next) {
            // It is dropped unanswered only when this replica ends.
            let Ok(answer) = previous.await else { break };
            timeout(STEP_TIMEOUT, reply(stream, &answer)).await.map_err(|_| LinkError::Timeout)??;
        }
    }
    Ok(())
}
