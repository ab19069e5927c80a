//! Dials other replicas, and shakes hands. Then the link is an [`OpenLink`](open_link::OpenLink).
//!
//! Each pair of replicas has a *heartbeat link*, and a *data link* for everything else. The higher id dials each, and both use it. So both
//! agree on when the link is up, and nothing that is sent over it is lost while it is. The price is that a replica whose outgoing
//! connections are blocked has no link to those with lower ids.

pub(super) mod data_links;
mod dialer_handshake;
pub mod dialing;
mod import_stream;
pub mod joining;
mod member_names;
pub mod open_link;
pub mod operator;
mod operator_bodies;
pub mod peer_listener;
pub mod peer_stream;
mod probing;
pub mod relay;
pub mod relay_lines;
pub(crate) mod succession;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use plainsong_consensus::{ClusterId, ReplicaId};
use plainsong_replica::replica::events::StopReason;
use plainsong_replica::wire;
use plainsong_replica::wire::handshake::{
    DUPLICATE_ID, Hello, LinkKind, LinkRefusal, REMOVED, Side, Transcript, print_nonce,
};
use plainsong_replica::wire::operator::OperatorOpening;
use plainsong_replica::wire::succession::{Lineage, Succession};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

use super::directory::Shared;
use dialer_handshake::{AuthenticatedConnection, ChallengedConnection};
use peer_stream::{PeerAccess, PeerStream};

/// The time limit for TCP to connect, after the lookup. It allows for one lost packet. It is short, because the kernel repeats its
/// attempts ever more slowly, and a repaired link should come back soon.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The time limit for a handshake on a connected socket: three round trips of up to 400 ms, a probe for a duplicate id, and lost packets.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(6);
/// A link ends when the peer's kernel does not acknowledge bytes for this long.
const USER_TIMEOUT: Duration = Duration::from_secs(5);

/// Why a connection to another replica could not be established.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    /// The connection has failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// This side refuses the other.
    #[error(transparent)]
    Refused(#[from] LinkRefusal),
    /// The other side refuses this one.
    #[error("refused: {0}")]
    RefusedByPeer(String),
    /// The other side has stopped answering.
    #[error("it accepts the connection, but does not answer in time")]
    Timeout,
}

impl LinkError {
    /// Returns whether one side has refused the other, which means that an operator has to correct something.
    pub fn needs_operator(&self) -> bool {
        matches!(self, Self::Refused(_) | Self::RefusedByPeer(_))
    }

    /// Sends this error to the other end of `stream` as the reason for refusing it, unless that end already knows or is
    /// gone. Returns the error unchanged.
    pub(super) async fn send_to(self, stream: &mut PeerStream) -> Self {
        let line = match &self {
            // This may be a client, which may also wait for a greeting. So the line is one of the client protocol.
            Self::Refused(LinkRefusal::NotAReplica) | Self::Timeout => {
                format!("err|BAD_REQUEST|{}", LinkRefusal::NotAReplica)
            }
            // A fatal refusal was already sent, with a proof.
            Self::Refused(refused) if refused.is_fatal() => return self,
            Self::Refused(refused) => format!("refuse|{refused}"),
            Self::Io(_) | Self::RefusedByPeer(_) => return self,
        };
        let _ = timeout(HANDSHAKE_TIMEOUT, send_line(stream, &line)).await;
        self
    }
}

/// What this replica needs to authenticate itself and its peers when it connects to another replica, or accepts one.
#[derive(Clone, Debug)]
pub struct Identity {
    pub access: PeerAccess,
    pub shared: Arc<Shared>,
    /// The recoveries that this replica knows of.
    pub lineage: watch::Sender<Lineage>,
}

/// The authenticated caller at the other end of an accepted connection.
#[derive(Debug)]
pub enum Caller {
    Replica(Hello),
    /// A replica of a different cluster that has the same name as this one. It has been told why it is refused.
    ForeignReplica(ReplicaId, ClusterId, LinkRefusal),
    /// A caller with an admin request: an operator's command, or a replica that wants to join.
    Operator(OperatorOpening),
}

impl Identity {
    fn hello(&self, kind: LinkKind, to: ReplicaId) -> Hello {
        Hello {
            kind,
            cluster_name: self.access.credentials.cluster_name.clone(),
            to,
            who: self.shared.introduction(),
            nonce: random_bits(),
        }
    }

    /// Connects to a replica that may be at any of these addresses. If there are several, it dials the first that answers a probe, because
    /// two links of one kind would replace each other.
    pub async fn dial_any(
        &self,
        addresses: &[String],
        to: ReplicaId,
        kind: LinkKind,
    ) -> Result<(PeerStream, Hello), LinkError> {
        if let [address] = addresses {
            return self.dial(address, to, kind).await;
        }
        let mut worst_error = LinkError::Timeout;
        let mut probes = self.probe_all_addresses(to);
        while let Some((address, answer)) = probes.next().await {
            match answer {
                Ok(_) => return self.dial(&address, to, kind).await,
                Err(error) if error.needs_operator() || !worst_error.needs_operator() => worst_error = error,
                Err(_) => {}
            }
        }
        Err(worst_error)
    }

    /// Connects to a replica and performs the authenticating handshake.
    pub async fn dial(&self, address: &str, to: ReplicaId, kind: LinkKind) -> Result<(PeerStream, Hello), LinkError> {
        let greeting = || self.hello(kind, to).print();
        let line = self.own_succession().map_or_else(|| "proof".to_owned(), |own| format!("proof|{own}"));
        let dialed =
            async { ChallengedConnection::open(&self.access, address, &greeting).await?.prove(&line).await }.await;
        if let Err(LinkError::RefusedByPeer(why)) = &dialed {
            if why.starts_with(DUPLICATE_ID) {
                self.shared.shutdown_signal.trigger(StopReason::DuplicateId);
            } else if why.starts_with(REMOVED) {
                self.learn(Succession::at_end_of(why));
                self.shared.shutdown_signal.trigger(StopReason::Removed);
            }
        }
        let AuthenticatedConnection { stream, answer, round_trip } = dialed?;
        let theirs = Hello::parse(&answer)?;
        theirs.check(&self.hello(kind, to), |id| self.knows(id))?;
        if theirs.who.member.id != to {
            return Err(LinkRefusal::OtherReplica(to).into());
        }
        // A name can move to another host, so what counts is the address that it resolved to.
        let reached = address.parse().or_else(|_| stream.tcp().peer_addr())?;
        self.shared.links.record_answer(to, theirs.who.run, &reached.to_string());
        self.record_round_trip(&theirs, round_trip);
        Ok((stream, theirs))
    }

    fn record_round_trip(&self, theirs: &Hello, round_trip: Duration) {
        if theirs.kind == LinkKind::Data {
            self.shared.links.change(theirs.who.member.id, |link| link.handshake_round_trip = round_trip);
        }
    }

    fn knows(&self, id: ReplicaId) -> bool {
        self.shared.directory.borrow().knows(id)
    }

    /// Performs the authenticating handshake on an accepted connection. A caller that is refused is told so in one line.
    pub async fn accept(&self, stream: TcpStream) -> Result<(PeerStream, Caller), LinkError> {
        tune(&stream)?;
        let deadline = Instant::now() + HANDSHAKE_TIMEOUT;
        let encrypting = self.access.encryption.accept(stream);
        let mut stream = timeout_at(deadline, encrypting).await.map_err(|_| LinkError::Timeout)??;
        match timeout_at(deadline, self.authenticate(&mut stream)).await.unwrap_or(Err(LinkError::Timeout)) {
            Ok(caller) => Ok((stream, caller)),
            Err(error) => Err(error.send_to(&mut stream).await),
        }
    }

    async fn authenticate(&self, stream: &mut PeerStream) -> Result<Caller, LinkError> {
        let line = match receive_line(stream).await {
            // `nc -N` has sent no whole line, but can still read.
            Err(LinkError::Io(error)) if error.kind() == io::ErrorKind::UnexpectedEof => {
                return Err(LinkRefusal::NotAReplica.into());
            }
            line => line?,
        };
        let is_operator = line.starts_with("admin|");
        if (is_operator || line.starts_with("hello|")) && !self.access.encryption.suffices(stream)? {
            return Err(LinkRefusal::Plain.into());
        }
        let mut transcript = self.access.transcript(stream)?;
        transcript.add(&line);
        if is_operator {
            let cluster = &self.access.credentials.cluster_name;
            return operator::accept_operator_request(stream, &line, cluster, transcript).await.map(Caller::Operator);
        }
        let theirs = Hello::parse(&line)?;
        let mine = self.hello(theirs.kind, theirs.who.member.id);
        let member = theirs.who.member;
        let is_gone = self.shared.directory.borrow().gone.contains(&member);
        if !is_gone && let Err(why) = theirs.check(&mine, |id| self.knows(id)) {
            let is_other = |theirs: &ClusterId| mine.who.cluster.is_some_and(|ours| ours != *theirs);
            let Some(cluster) =
                theirs.who.cluster.filter(|id| is_other(id) && theirs.cluster_name == mine.cluster_name)
            else {
                return Err(why.into());
            };
            // This raises an alert, so the caller must prove that it knows the secret.
            self.challenge_replica(stream, &mut transcript, &mine, &theirs).await?;
            send_line(stream, &format!("refuse|{why}")).await?;
            return Ok(Caller::ForeignReplica(member.id, cluster, why));
        }
        let challenged_at = Instant::now();
        self.challenge_replica(stream, &mut transcript, &mine, &theirs).await?;
        let round_trip = challenged_at.elapsed();
        let ends = if is_gone {
            Some(LinkRefusal::Removed(member))
        } else {
            self.has_duplicate(member.id, theirs.who.run, round_trip)
                .await
                .then_some(LinkRefusal::DuplicateId(member.id))
        };
        if let Some(why) = ends {
            send_line(stream, &why.print(&mut transcript)).await?;
            return Err(why.into());
        }
        send_line(stream, &transcript.prove(Side::Acceptor, &mine.print())).await?;
        self.record_round_trip(&theirs, round_trip);
        Ok(Caller::Replica(theirs))
    }

    /// Has a replica prove that it knows the secret. Fails if one of the two clusters succeeds the other, whose replica then stops.
    async fn challenge_replica(
        &self,
        stream: &mut PeerStream,
        transcript: &mut Transcript,
        mine: &Hello,
        theirs: &Hello,
    ) -> Result<(), LinkError> {
        let line = challenge(stream, transcript, mine.nonce, wire::limits::HANDSHAKE_LINE_BYTES).await?;
        if self.learn(Succession::at_end_of(&line)) {
            return Err(LinkRefusal::OtherCluster.into());
        }
        let succeeds_them = |own: &Succession| theirs.who.cluster.is_some_and(|cluster| own.succeeds(cluster));
        let Some(own) = self.own_succession().filter(succeeds_them) else { return Ok(()) };
        let why = LinkRefusal::Succeeded(own.to_string());
        send_line(stream, &why.print(transcript)).await?;
        Err(why.into())
    }
}

pub(super) fn tune(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let socket = socket2::SockRef::from(stream);
    plainsong_platform::tcp::give_up_after(stream, Some(USER_TIMEOUT))?;
    let keepalive = socket2::TcpKeepalive::new().with_time(USER_TIMEOUT).with_interval(Duration::from_secs(1));
    socket.set_tcp_keepalive(&keepalive)
}

pub(super) fn random_bits() -> u128 {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).expect("the operating system gives random numbers");
    u128::from_ne_bytes(bytes)
}

/// Challenges the dialer to prove that it knows the secret, and returns the line that it has authenticated. Until then, nothing is sent
/// that depends on the secret. `bytes_max` limits the length of the line.
pub(super) async fn challenge(
    stream: &mut PeerStream,
    transcript: &mut Transcript,
    nonce: u128,
    bytes_max: usize,
) -> Result<String, LinkError> {
    let line = print_nonce(nonce);
    transcript.add(&line);
    send_line(stream, &line).await?;
    Ok(transcript.check(Side::Dialer, &receive_line_up_to(stream, bytes_max).await?)?.to_owned())
}

pub(super) async fn send_line(stream: &mut PeerStream, line: &str) -> io::Result<()> {
    stream.send(format!("{line}\n").as_bytes()).await
}

/// Receives one line of a handshake, without consuming anything after its LF.
pub(super) async fn receive_line(stream: &mut PeerStream) -> Result<String, LinkError> {
    receive_line_up_to(stream, wire::limits::HANDSHAKE_LINE_BYTES).await
}

/// Receives one line of at most `limit` bytes, without consuming anything after its LF.
pub(super) async fn receive_line_up_to(stream: &mut PeerStream, limit: usize) -> Result<String, LinkError> {
    // Read beyond the limit, because a refusal is lost if the connection has unread input.
    let mut line = stream.take_line(2 * limit).await?;
    if line.len() > limit {
        return Err(LinkRefusal::NotAReplica.into());
    }
    match line.pop() {
        Some(b'\n') => String::from_utf8(line).map_err(|_| LinkRefusal::NotAReplica.into()),
        _ => Err(io::Error::from(io::ErrorKind::UnexpectedEof).into()),
    }
}

#[cfg(test)]
mod authentication_tests;
#[cfg(test)]
mod distance_tests;
#[cfg(test)]
mod secret_tests;
