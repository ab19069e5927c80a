//! The dialer's end of a handshake on the internal port: it connects, greets, and answers the challenge with its proof.
//!
//! The two halves are separate, so that a command can greet all members, and send its request to only one.

use std::time::Duration;

use plainsong_replica::wire::handshake::{ENCRYPT, LinkRefusal, Side, Transcript, is_nonce, parse_refusal};
use tokio::time::{Instant, timeout_at};

use super::peer_stream::{PeerAccess, PeerStream};
use super::{CONNECT_TIMEOUT, HANDSHAKE_TIMEOUT, LinkError, receive_line, send_line};

/// An outgoing connection to a replica that has answered the greeting with an authentication challenge.
pub(super) struct ChallengedConnection {
    stream: PeerStream,
    transcript: Transcript,
    round_trip: Duration,
    /// When the whole handshake is given up.
    deadline: Instant,
}

/// A connection to a replica on which both ends have proved that they know the cluster's secret.
pub(super) struct AuthenticatedConnection {
    pub stream: PeerStream,
    /// The handshake line with which the other end has proved that it knows the cluster's secret.
    pub answer: String,
    /// The time from sending the greeting to receiving the peer's challenge. Unlike the kernel's estimate, it includes the path beyond a
    /// proxy.
    pub round_trip: Duration,
}

impl ChallengedConnection {
    /// Connects to a replica's internal port, and sends a greeting. It tries again over TLS if the replica asks for
    /// that.
    pub(super) async fn open(
        access: &PeerAccess,
        address: &str,
        greeting: &impl Fn() -> String,
    ) -> Result<Self, LinkError> {
        match Self::open_once(access, address, &greeting(), false).await {
            Err(LinkError::RefusedByPeer(why)) if why.starts_with(ENCRYPT) => {
                Self::open_once(access, address, &greeting(), true).await
            }
            opened => opened,
        }
    }

    async fn open_once(access: &PeerAccess, address: &str, greeting: &str, encrypts: bool) -> Result<Self, LinkError> {
        let stream = access.resolver.connect(address, CONNECT_TIMEOUT).await?;
        let deadline = Instant::now() + HANDSHAKE_TIMEOUT;
        let opening = async {
            let mut stream = access.encryption.connect(stream, encrypts).await?;
            let mut transcript = access.transcript(&stream)?;
            transcript.add(greeting);
            let greeted_at = Instant::now();
            send_line(&mut stream, greeting).await?;
            let nonce = receive_answer(&mut stream, &mut transcript).await?;
            if !is_nonce(&nonce) {
                return Err(LinkRefusal::NotAReplica.into());
            }
            transcript.add(&nonce);
            let round_trip = greeted_at.elapsed();
            Ok(Self { stream, transcript, round_trip, deadline })
        };
        timeout_at(deadline, opening).await.unwrap_or(Err(LinkError::Timeout))
    }

    /// Sends `line` with the proof that this side knows the cluster's secret.
    pub(super) async fn prove(self, line: &str) -> Result<AuthenticatedConnection, LinkError> {
        let Self { mut stream, mut transcript, round_trip, deadline, .. } = self;
        let proving = async {
            send_line(&mut stream, &transcript.prove(Side::Dialer, line)).await?;
            let answer = receive_answer(&mut stream, &mut transcript).await?;
            let answer = transcript.check(Side::Acceptor, &answer)?.to_owned();
            Ok(AuthenticatedConnection { stream, answer, round_trip })
        };
        timeout_at(deadline, proving).await.unwrap_or(Err(LinkError::Timeout))
    }
}

/// Receives the next line, and turns a refusal into an error.
async fn receive_answer(stream: &mut PeerStream, transcript: &mut Transcript) -> Result<String, LinkError> {
    let line = receive_line(stream).await?;
    match parse_refusal(&line, transcript)? {
        Some(why) => Err(LinkError::RefusedByPeer(why.to_owned())),
        None => Ok(line),
    }
}
