//! Both ends of the admin protocol of [`plainsong_replica::wire::operator`]: sending a request, such as a change of members or of an account, to a member,
//! and answering it.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::time::Duration;

use chat::FileHash;
use sha2::{Digest as _, Sha256};
use tokio::sync::oneshot;
use tokio::time::timeout;

pub use super::LinkError;
use super::dialer_handshake::ChallengedConnection;
pub use super::import_stream::ImportStream;
use super::operator_bodies::{STEP_BYTES, STEP_TIMEOUT};
use super::peer_stream::{PeerAccess, PeerStream};
use super::{challenge, random_bits, receive_line, receive_line_up_to, send_line};
use crate::actors::messages::one_way;
pub use plainsong_replica::replica::cluster::operator_changes::OperatorAnswer;
use plainsong_replica::wire;
use plainsong_replica::wire::handshake::{LinkRefusal, Side, Transcript};
use plainsong_replica::wire::limits::ADMIN_LINE_BYTES;
use plainsong_replica::wire::operator::{
    Addresses, BodyKind, OperatorBody, OperatorOpening, OperatorRequest, check_greeting, greeting,
};
use plainsong_replica::wire::operator_reply::OperatorReply;

/// The time limit for an answer: the member's own limit plus the round trip.
const ASK_TIMEOUT: Duration = Duration::from_secs(13);
/// The time limit for enough replicas to store a file. A member that sees no progress answers earlier.
const KEEP_TIMEOUT: Duration = Duration::from_secs(300);

/// An admin request that the listener passes to the Replicator, with a channel for the answer. At most [`super::peer_listener::ADMINS_MAX`]
/// changes are pending at a time.
pub(crate) struct OperatorCall {
    pub request: OperatorRequest,
    pub answer: oneshot::Sender<OperatorAnswer>,
}

one_way!(OperatorCall);

/// Sends an admin request to the replica whose internal port is at `address`, and returns its answer.
pub async fn ask(address: &str, access: &PeerAccess, request: &OperatorRequest) -> Result<OperatorAnswer, LinkError> {
    OperatorConnection::open(address, access).await?.ask(request).await
}

/// A connection for one admin request, to a replica that has responded but has not been asked anything yet. Dropping it has no effect on
/// the cluster.
pub struct OperatorConnection(ChallengedConnection);

impl OperatorConnection {
    /// Connects to the replica whose internal port is at `address`.
    pub async fn open(address: &str, access: &PeerAccess) -> Result<Self, LinkError> {
        ChallengedConnection::open(access, address, &|| greet(access)).await.map(Self)
    }

    /// Sends the admin request and returns the answer. Call it soon after `open`, because the replica waits only a few
    /// seconds for the request.
    pub async fn ask(self, request: &OperatorRequest) -> Result<OperatorAnswer, LinkError> {
        let mut stream = if matches!(request, OperatorRequest::Import(_)) {
            self.send_records(request).await?
        } else {
            self.prove(&request.print()).await?
        };
        await_answer(&mut stream, request).await
    }

    pub(super) async fn send_records(self, request: &OperatorRequest) -> Result<PeerStream, LinkError> {
        let records = request.print();
        let mut stream = self.announce(describe_records(&records)).await?;
        send_body(&mut stream, records.as_bytes()).await?;
        Ok(stream)
    }

    /// Uploads a file with this hash and length, and returns the answer to [`OperatorRequest::KeepFile`]. It reads the file with blocking
    /// calls.
    pub async fn upload(self, file: &File, hash: FileHash, bytes: u64) -> Result<OperatorAnswer, LinkError> {
        let mut stream = self.announce(OperatorBody { kind: BodyKind::File, bytes, hash }).await?;
        let mut buffer = vec![0; STEP_BYTES];
        for offset in (0..bytes).step_by(STEP_BYTES) {
            let step = &mut buffer[..(bytes - offset).min(STEP_BYTES as u64) as usize];
            file.read_exact_at(step, offset)?;
            send_step(&mut stream, step).await?;
        }
        await_answer(&mut stream, &OperatorRequest::KeepFile(hash, bytes)).await
    }

    async fn announce(self, body: OperatorBody) -> Result<PeerStream, LinkError> {
        self.prove(&wire::print("", &OperatorOpening::Body(body))).await
    }

    async fn prove(self, line: &str) -> Result<PeerStream, LinkError> {
        Ok(self.0.prove(line).await?.stream)
    }
}

pub(super) fn describe_records(records: &str) -> OperatorBody {
    OperatorBody {
        kind: BodyKind::Records,
        bytes: records.len() as u64,
        hash: FileHash(Sha256::digest(records).into()),
    }
}

pub(super) async fn send_body(stream: &mut PeerStream, body: &[u8]) -> Result<(), LinkError> {
    for step in body.chunks(STEP_BYTES) {
        send_step(stream, step).await?;
    }
    Ok(())
}

pub(super) async fn send_step(stream: &mut PeerStream, bytes: &[u8]) -> Result<(), LinkError> {
    Ok(timeout(STEP_TIMEOUT, stream.send(bytes)).await.map_err(|_| LinkError::Timeout)??)
}

pub(super) async fn await_answer(
    stream: &mut PeerStream,
    request: &OperatorRequest,
) -> Result<OperatorAnswer, LinkError> {
    let limit = if matches!(request, OperatorRequest::KeepFile(..)) { KEEP_TIMEOUT } else { ASK_TIMEOUT };
    timeout(limit, receive_answer(stream, request)).await.unwrap_or(Err(LinkError::Timeout))
}

fn greet(access: &PeerAccess) -> String {
    greeting(&access.credentials.cluster_name, random_bits())
}

async fn receive_answer(stream: &mut PeerStream, request: &OperatorRequest) -> Result<OperatorAnswer, LinkError> {
    let verdict = wire::parse(&receive_line(stream).await?).ok_or(LinkRefusal::NotAReplica)?;
    let (mut members, count) = Addresses::parse_head(&receive_line(stream).await?).ok_or(LinkRefusal::NotAReplica)?;
    for _ in 0..count {
        members.addresses.push(wire::parse(&receive_line(stream).await?).ok_or(LinkRefusal::NotAReplica)?);
    }
    let reply = if OperatorReply::follows(request) { Some(receive_reply(stream, request).await?) } else { None };
    Ok(OperatorAnswer { verdict, members, reply })
}

/// Receives a reply: the rows of a list, if it is one, and a final line.
async fn receive_reply(stream: &mut PeerStream, request: &OperatorRequest) -> Result<OperatorReply, LinkError> {
    let mut rows = Vec::new();
    loop {
        let line = receive_line_up_to(stream, ADMIN_LINE_BYTES).await?;
        if !OperatorReply::is_row(&line) {
            return Ok(OperatorReply::parse(request, &rows, &line));
        }
        rows.push(line);
    }
}

/// Authenticates the sender of an admin request, whose greeting was the line `first`, and returns the parsed line that opens its request.
/// `transcript` must already include `first`.
pub(crate) async fn accept_operator_request(
    stream: &mut PeerStream,
    first: &str,
    cluster_name: &str,
    mut transcript: Transcript,
) -> Result<OperatorOpening, LinkError> {
    check_greeting(first, cluster_name)?;
    let request = challenge(stream, &mut transcript, random_bits(), ADMIN_LINE_BYTES).await?;
    send_line(stream, &transcript.prove(Side::Acceptor, "proof")).await?;
    wire::parse(&request).ok_or(LinkRefusal::NotAReplica.into())
}

/// Sends the answer to an admin request.
pub(crate) async fn reply(stream: &mut PeerStream, answer: &OperatorAnswer) -> Result<(), LinkError> {
    send_line(stream, &wire::print("", &answer.verdict)).await?;
    send_line(stream, &answer.members.print()).await?;
    if let Some(reply) = &answer.reply {
        send_line(stream, &reply.to_string()).await?;
    }
    Ok(())
}
