//! Receives what follows the line of an admin request that is too large for it: the records of an import, or a file.
//!
//! The line has the body's length and SHA-256, and carries the proof of the cluster's secret. So a body is as trustworthy as its line, and
//! none is read from a caller without the secret.

use std::io;
use std::time::Duration;

use chat::{FileHash, RetryCode};
use plainsong_replica::wire::handshake::LinkRefusal;
use plainsong_replica::wire::limits::IMPORT_BATCH_BYTES_MAX;
use plainsong_replica::wire::operator::{BodyKind, OperatorBody, OperatorRequest};
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_storage::StorageError;
use sha2::{Digest as _, Sha256};
use tokio::io::AsyncReadExt as _;
use tokio::time::timeout;

use super::LinkError;
use super::peer_stream::PeerStream;
use crate::actors::threads::files::FileThreads;

/// How many bytes of a body are sent or read at a time.
pub(super) const STEP_BYTES: usize = 64 << 10;
/// The time limit for sending or reading `STEP_BYTES` of a body.
pub(super) const STEP_TIMEOUT: Duration = Duration::from_secs(20);

/// Receives a body, and returns the complete request. The inner error is the reply to send if this replica cannot store the file.
pub(super) async fn receive(
    stream: &mut PeerStream,
    body: OperatorBody,
    files: &FileThreads,
) -> Result<Result<OperatorRequest, OperatorReply>, LinkError> {
    match body.kind {
        BodyKind::Records => receive_records(stream, body).await.map(Ok),
        BodyKind::File => receive_file(stream, body, files).await,
    }
}

pub(super) async fn receive_records(stream: &mut PeerStream, body: OperatorBody) -> Result<OperatorRequest, LinkError> {
    let length = usize::try_from(body.bytes).ok().filter(|length| *length <= IMPORT_BATCH_BYTES_MAX);
    let mut bytes = vec![0; length.ok_or(LinkRefusal::NotAReplica)?];
    for step in bytes.chunks_mut(STEP_BYTES) {
        read_step(stream, step).await?;
    }
    check_hash(body, FileHash(Sha256::digest(&bytes).into()))?;
    let request = str::from_utf8(&bytes).ok().and_then(OperatorRequest::parse);
    Ok(request.filter(|request| matches!(request, OperatorRequest::Import(_))).ok_or(LinkRefusal::NotAReplica)?)
}

async fn receive_file(
    stream: &mut PeerStream,
    body: OperatorBody,
    files: &FileThreads,
) -> Result<Result<OperatorRequest, OperatorReply>, LinkError> {
    let mut part = files.receive().await;
    let mut left = body.bytes;
    // After an error of the disk the rest is read all the same, because a caller that is still writing would not get the reply.
    while left > 0 {
        let mut step = vec![0; left.min(STEP_BYTES as u64) as usize];
        read_step(stream, &mut step).await?;
        left -= step.len() as u64;
        if let Ok(so_far) = part {
            part = files.add(so_far, step).await.map(|(part, _)| part);
        }
    }
    let stored = match part {
        Ok(part) => files.finish(part).await,
        Err(error) => Err(error),
    };
    Ok(match stored {
        Ok((hash, bytes, _)) => {
            // No message will have a wrong file, so it is deleted soon.
            check_hash(body, hash)?;
            Ok(OperatorRequest::KeepFile(hash, bytes))
        }
        Err(StorageError::Full) => {
            Err(OperatorReply::retry(RetryCode::DiskFull, "the disk of this replica has no space for files"))
        }
        Err(error) => {
            log::error!("a file cannot be stored: {error}");
            Err(OperatorReply::retry(RetryCode::Busy, "this replica cannot store files now"))
        }
    })
}

async fn read_step(stream: &mut PeerStream, into: &mut [u8]) -> Result<(), LinkError> {
    timeout(STEP_TIMEOUT, stream.io().read_exact(into)).await.map_err(|_| LinkError::Timeout)??;
    Ok(())
}

fn check_hash(body: OperatorBody, found: FileHash) -> io::Result<()> {
    if found == body.hash {
        Ok(())
    } else {
        Err(io::Error::new(io::ErrorKind::InvalidData, "the body of an admin request does not match its hash"))
    }
}
