//! Both ends of a *relay link*, over which a replica that cannot serve has another one carry out the requests of monitors.
//!
//! It is authenticated and encrypted like any link, and dialed when it is first needed. All calls to one peer share it, so a storm of
//! alerts costs one handshake. The acceptor never passes a call on.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, HashMap};
use std::io;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;

use futures_util::future::LocalBoxFuture;
use futures_util::{StreamExt as _, stream};
use plainsong_consensus::ReplicaId;
use plainsong_replica::wire::handshake::LinkKind;
use plainsong_replica::wire::limits::LINE_BYTES_MAX;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

use super::Identity;
use super::peer_stream::{PeerReader, PeerStream, PeerWriter};
use super::relay_lines::{RelayCall, RelayReply};
use crate::http::posts::failover::NoReply;

/// The maximum number of unanswered calls to one peer. Further ones wait in their order.
pub const CALLS_MAX: usize = 256;
/// A long call counts as one more for each multiple of this size.
const CALL_BYTES: usize = 16 << 10;

const _: () = assert!(LINE_BYTES_MAX < CALLS_MAX * CALL_BYTES, "the longest call must get its turn");

/// Carries out a call that a peer has made. It must end within a time limit.
pub type RelayHandler = Rc<dyn Fn(RelayCall) -> LocalBoxFuture<'static, RelayReply>>;

/// The dialer's ends of this replica's relay links.
pub struct RelayLinks {
    identity: Identity,
    peers: RefCell<BTreeMap<ReplicaId, CallQueue>>,
    last_number: Cell<u64>,
}

#[derive(Clone)]
struct CallQueue {
    calls: mpsc::Sender<QueuedCall>,
    slots: Arc<Semaphore>,
}

struct QueuedCall {
    number: u64,
    lines: String,
    reply_to: oneshot::Sender<Result<RelayReply, NoReply>>,
    /// Held until the peer has answered, even if the caller no longer waits.
    slots: OwnedSemaphorePermit,
}

impl RelayLinks {
    pub fn new(identity: Identity) -> Self {
        Self { identity, peers: RefCell::default(), last_number: Cell::new(0) }
    }

    /// Has `peer` carry out a call. The caller sets the time limit.
    pub async fn call(&self, peer: ReplicaId, call: &RelayCall) -> Result<RelayReply, NoReply> {
        let queue = self.peers.borrow_mut().entry(peer).or_insert_with(|| self.start_queue(peer)).clone();
        let slots = (1 + call.bytes() / CALL_BYTES) as u32;
        let slots = queue.slots.acquire_many_owned(slots).await.expect("it is never closed");
        let number = self.last_number.get() + 1;
        self.last_number.set(number);
        let (reply_to, reply) = oneshot::channel();
        let queued = QueuedCall { number, lines: call.print(number), reply_to, slots };
        queue.calls.send(queued).await.map_err(|_| NoReply::NotSent)?;
        reply.await.unwrap_or(Err(NoReply::Lost))
    }

    fn start_queue(&self, peer: ReplicaId) -> CallQueue {
        let (calls, queued) = mpsc::channel(CALLS_MAX);
        actix_rt::spawn(dial_on_demand(self.identity.clone(), peer, queued));
        CallQueue { calls, slots: Arc::new(Semaphore::new(CALLS_MAX)) }
    }
}

async fn dial_on_demand(identity: Identity, peer: ReplicaId, mut queued: mpsc::Receiver<QueuedCall>) {
    while let Some(first) = queued.recv().await {
        let addresses = identity.shared.directory.borrow().internal(peer);
        match identity.dial_any(&addresses, peer, LinkKind::Relay).await {
            Ok((stream, _)) => {
                log::info!("alerts and pings that this replica cannot serve in time are passed on to replica {peer}");
                exchange_calls(stream, first, &mut queued).await;
            }
            Err(error) => {
                log::debug!("no relay link to replica {peer}: {error}");
                for call in std::iter::successors(Some(first), |_| queued.try_recv().ok()) {
                    let _ = call.reply_to.send(Err(NoReply::NotSent));
                }
            }
        }
    }
}

/// Sends calls and hands out their replies, until the link ends.
async fn exchange_calls(stream: PeerStream, first: QueuedCall, queued: &mut mpsc::Receiver<QueuedCall>) {
    let (reader, mut writer) = stream.into_split();
    let unanswered = RefCell::new(HashMap::new());
    let sending = async {
        let mut next = Some(first);
        while let Some(QueuedCall { number, lines, reply_to, slots }) = next {
            if !reply_to.is_closed() {
                unanswered.borrow_mut().insert(number, (reply_to, slots));
                if send(&mut writer, lines).await.is_err() {
                    return;
                }
            }
            next = queued.recv().await;
        }
    };
    let receiving = async {
        let mut reader = BufReader::new(reader);
        while let Some((number, reply)) = receive(&mut reader).await.as_deref().and_then(RelayReply::parse) {
            if let Some((reply_to, _slots)) = unanswered.borrow_mut().remove(&number) {
                let _ = reply_to.send(Ok(reply));
            }
        }
    };
    tokio::select! {
        () = sending => {}
        () = receiving => {}
    }
}

/// Answers the calls on an accepted link, until it ends.
pub(super) async fn answer_calls(stream: PeerStream, handler: RelayHandler) {
    let (reader, mut writer) = stream.into_split();
    let calls = stream::unfold(BufReader::new(reader), async |mut reader| {
        let head = receive(&mut reader).await?;
        let call = RelayCall::parse(&head, receive(&mut reader).await?)?;
        Some((call, reader))
    });
    let handler = &handler;
    let replies = calls.map(|(number, call)| async move { handler(call).await.print(number) });
    let mut replies = pin!(replies.buffer_unordered(CALLS_MAX));
    while let Some(reply) = replies.next().await {
        if send(&mut writer, reply).await.is_err() {
            return;
        }
    }
}

async fn send(writer: &mut PeerWriter, lines: String) -> io::Result<()> {
    writer.write_all(lines.as_bytes()).await?;
    writer.flush().await
}

/// Returns the next line, or `None` if the link has ended or the line is too long.
async fn receive(reader: &mut BufReader<PeerReader>) -> Option<String> {
    let mut line = String::new();
    reader.take(LINE_BYTES_MAX as u64).read_line(&mut line).await.ok()?;
    (line.pop() == Some('\n')).then_some(line)
}
