//! Dials other replicas, and shakes hands. Then the link is an [`OpenLink`](open_link::OpenLink).
//!
//! Each pair of replicas has one connection of each kind. The higher id dials it, and both use it. So both agree on when the
//! link is up, and nothing that is sent over it is lost while it is.

pub mod admin;
pub(super) mod data_links;
pub mod dialing;
pub mod joining;
pub mod open_link;
pub mod peer_listener;
pub mod peer_stream;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout, timeout_at};

use super::directory::Shared;
use crate::consensus::{ClusterId, ReplicaId, Run};
use crate::replica::cluster::liveness;
use crate::replica::cluster::liveness::{Look, ProbeResult};
use crate::replica::events::Ending;
use crate::wire;
use crate::wire::admin::Question;
use crate::wire::handshake::{
    ENCRYPT, GONE, Hello, LinkKind, LinkRefusal, Side, TWIN, Transcript, WRONG_SECRET, is_nonce, parse_refusal,
    print_nonce,
};
use peer_stream::{Access, PeerStream};

/// A handshake that takes longer is given up.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_millis(1_000);
/// The time for finding out whether the linked process with the same id is alive.
const TWIN_PROBE_TIMEOUT: Duration = Duration::from_millis(200);
/// A link ends when the peer's kernel does not acknowledge bytes for this long.
const USER_TIMEOUT: Duration = Duration::from_secs(5);

/// Why a link did not come up.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    #[error(transparent)]
    Io(#[from] io::Error),
    /// This side refuses the other.
    #[error(transparent)]
    Refused(#[from] LinkRefusal),
    /// The other side refuses this one.
    #[error("refused: {0}")]
    RefusedByPeer(String),
    #[error("no answer within {} ms", HANDSHAKE_TIMEOUT.as_millis())]
    Timeout,
}

impl LinkError {
    /// Whether an operator has to correct something, because one side refuses the other.
    pub fn is_grave(&self) -> bool {
        matches!(self, Self::Refused(_) | Self::RefusedByPeer(_))
    }

    /// Tells the other end, which may be gone already.
    pub(super) async fn tell(self, stream: &mut PeerStream) -> Self {
        let line = match &self {
            // This may be a client, which may also wait for a greeting. So the line is one of the client protocol.
            Self::Refused(LinkRefusal::NotAReplica) | Self::Timeout => {
                format!("err|BAD_REQUEST|{}", LinkRefusal::NotAReplica)
            }
            // It was told already, with a proof.
            Self::Refused(refused) if refused.ends_the_process() => return self,
            Self::Refused(refused) => format!("refuse|{refused}"),
            Self::Io(_) | Self::RefusedByPeer(_) => return self,
        };
        let _ = timeout(HANDSHAKE_TIMEOUT, send_line(stream, &line)).await;
        self
    }
}

/// What this replica needs for handshakes.
#[derive(Clone, Debug)]
pub struct Identity {
    pub access: Access,
    pub shared: Arc<Shared>,
}

/// The other end of an accepted connection. It has proved itself.
#[derive(Debug)]
pub enum Caller {
    Replica(Hello),
    /// A replica of a second cluster with this name. It was told why it is refused.
    Stranger(ReplicaId, ClusterId, LinkRefusal),
    /// A command of an operator, or a replica that joins.
    Admin(Question),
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

    /// Probes all addresses of a replica at the same time. The answers come as they arrive.
    pub fn look_for(&self, id: ReplicaId) -> impl StreamExt<Item = (String, Result<Hello, LinkError>)> {
        let looks = self.shared.book.borrow().internal(id).into_iter().map(|address| async move {
            let answer = self.dial(&address, id, LinkKind::Probe).await.map(|(_, hello)| hello);
            (address, answer)
        });
        looks.collect::<FuturesUnordered<_>>()
    }

    /// Connects to a replica that may be at any of these addresses. If there are several, it dials the first that answers a
    /// probe, because two links of one kind would replace each other.
    pub async fn dial_any(
        &self,
        addresses: &[String],
        to: ReplicaId,
        kind: LinkKind,
    ) -> Result<(PeerStream, Hello), LinkError> {
        if let [address] = addresses {
            return self.dial(address, to, kind).await;
        }
        let mut gravest = LinkError::Timeout;
        let mut looks = self.look_for(to);
        while let Some((address, answer)) = looks.next().await {
            match answer {
                Ok(_) => return self.dial(&address, to, kind).await,
                Err(error) if error.is_grave() || !gravest.is_grave() => gravest = error,
                Err(_) => {}
            }
        }
        Err(gravest)
    }

    /// Connects to a replica and shakes hands.
    pub async fn dial(&self, address: &str, to: ReplicaId, kind: LinkKind) -> Result<(PeerStream, Hello), LinkError> {
        let dialing = connect(&self.access, address, || self.hello(kind, to).print(), "proof");
        let dialed = timeout(HANDSHAKE_TIMEOUT, dialing).await.unwrap_or(Err(LinkError::Timeout));
        if let Err(LinkError::RefusedByPeer(why)) = &dialed {
            if why.starts_with(TWIN) {
                self.shared.shutdown_signal.speak(Ending::Twin);
            } else if why.starts_with(GONE) {
                self.shared.shutdown_signal.speak(Ending::Removed);
            }
        }
        let (stream, answer) = dialed?;
        let theirs = Hello::parse(&answer)?;
        theirs.check(&self.hello(kind, to), |id| self.knows(id))?;
        if theirs.who.member.id != to {
            return Err(LinkRefusal::OtherReplica(to).into());
        }
        self.shared.links.answers(to, theirs.who.run, address);
        Ok((stream, theirs))
    }

    fn knows(&self, id: ReplicaId) -> bool {
        self.shared.book.borrow().knows(id)
    }

    /// Looks for a run at all addresses of its replica. An answer of that run ends the search.
    pub async fn probe(&self, id: ReplicaId, run: Run, patience: Duration) -> ProbeResult {
        let looking = async {
            let (mut answers, mut looks) = (self.look_for(id), Vec::new());
            while let Some((address, answer)) = answers.next().await {
                looks.push(match answer {
                    Ok(hello) if hello.who.run == run => return ProbeResult::Alive,
                    Ok(_) => Look::Replaced,
                    Err(LinkError::Io(error)) if error.kind() == io::ErrorKind::ConnectionRefused => {
                        Look::Refused { was_here: self.shared.links.get(id).has_answered_at(run, &address) }
                    }
                    Err(_) => Look::Nothing,
                });
            }
            liveness::judge(&looks)
        };
        timeout(patience, looking).await.unwrap_or(ProbeResult::Unknown)
    }

    /// Whether another run than `run` is linked under that id, and answers at one of its addresses. After a restart, the former
    /// run does not answer, though its connection may still seem to be up. A second process with the same id finds that the
    /// first one answers, and is refused.
    async fn has_twin(&self, id: ReplicaId, run: Run) -> bool {
        let Some(linked) = self.shared.links.get(id).data.filter(|linked| *linked != run) else { return false };
        // Boxed, because it is a handshake within a handshake. A probe of the linked run itself goes no deeper.
        Box::pin(self.probe(id, linked, TWIN_PROBE_TIMEOUT)).await == ProbeResult::Alive
    }

    /// Shakes hands with the caller. One that is refused is told so in one line.
    pub async fn accept(&self, stream: TcpStream) -> Result<(PeerStream, Caller), LinkError> {
        tune(&stream)?;
        let deadline = Instant::now() + HANDSHAKE_TIMEOUT;
        let encrypting = self.access.encryption.accept(stream);
        let mut stream = timeout_at(deadline, encrypting).await.map_err(|_| LinkError::Timeout)??;
        match timeout_at(deadline, self.shake(&mut stream)).await.unwrap_or(Err(LinkError::Timeout)) {
            Ok(caller) => Ok((stream, caller)),
            Err(error) => Err(error.tell(&mut stream).await),
        }
    }

    async fn shake(&self, stream: &mut PeerStream) -> Result<Caller, LinkError> {
        let line = match receive_line(stream).await {
            // `nc -N` has sent no whole line, but can still read.
            Err(LinkError::Io(error)) if error.kind() == io::ErrorKind::UnexpectedEof => {
                return Err(LinkRefusal::NotAReplica.into());
            }
            line => line?,
        };
        let asks = line.starts_with("admin|");
        if (asks || line.starts_with("hello|")) && !self.access.encryption.suffices(stream)? {
            return Err(LinkRefusal::Plain.into());
        }
        let mut said = self.access.transcript(stream)?;
        said.add(&line);
        if asks {
            let cluster = &self.access.credentials.cluster_name;
            return admin::listen_to(stream, &line, cluster, said).await.map(Caller::Admin);
        }
        let theirs = Hello::parse(&line)?;
        let mine = self.hello(theirs.kind, theirs.who.member.id);
        let member = theirs.who.member;
        let is_gone = self.shared.book.borrow().gone.contains(&member);
        if !is_gone && let Err(why) = theirs.check(&mine, |id| self.knows(id)) {
            let is_other = |theirs: &ClusterId| mine.who.cluster.is_some_and(|ours| ours != *theirs);
            let Some(cluster) =
                theirs.who.cluster.filter(|id| is_other(id) && theirs.cluster_name == mine.cluster_name)
            else {
                return Err(why.into());
            };
            // This raises an alert, so it must be true.
            challenge(stream, &mut said, mine.nonce).await?;
            send_line(stream, &format!("refuse|{why}")).await?;
            return Ok(Caller::Stranger(member.id, cluster, why));
        }
        challenge(stream, &mut said, mine.nonce).await?;
        let ends = if is_gone {
            Some(LinkRefusal::Gone(member))
        } else {
            self.has_twin(member.id, theirs.who.run).await.then_some(LinkRefusal::Twin(member.id))
        };
        if let Some(why) = ends {
            send_line(stream, &why.print(&mut said)).await?;
            return Err(why.into());
        }
        send_line(stream, &said.prove(Side::Acceptor, &mine.print())).await?;
        Ok(Caller::Replica(theirs))
    }
}

pub(super) fn tune(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let socket = socket2::SockRef::from(stream);
    socket.set_tcp_user_timeout(Some(USER_TIMEOUT))?;
    let keepalive = socket2::TcpKeepalive::new().with_time(USER_TIMEOUT).with_interval(Duration::from_secs(1));
    socket.set_tcp_keepalive(&keepalive)
}

pub(super) fn random_bits() -> u128 {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).expect("the operating system gives random numbers");
    u128::from_ne_bytes(bytes)
}

/// Connects, and proves itself with the second of two lines. Returns the line with which the other end has proved itself.
///
/// It tries again with the secret as it is written if the other end refuses the proof.
pub(super) async fn connect(
    access: &Access,
    address: &str,
    greeting: impl Fn() -> String,
    proven: &str,
) -> Result<(PeerStream, String), LinkError> {
    match connect_with(access, address, &greeting, proven).await {
        Err(LinkError::RefusedByPeer(why)) if why.starts_with(WRONG_SECRET) => match access.as_written() {
            Some(access) => connect_with(&access, address, &greeting, proven).await,
            None => Err(LinkError::RefusedByPeer(why)),
        },
        ended => ended,
    }
}

/// Tries again over TLS if the other end asks for that.
async fn connect_with(
    access: &Access,
    address: &str,
    greeting: &impl Fn() -> String,
    proven: &str,
) -> Result<(PeerStream, String), LinkError> {
    match try_to_connect(access, address, &greeting(), proven, false).await {
        Err(LinkError::RefusedByPeer(why)) if why.starts_with(ENCRYPT) => {
            try_to_connect(access, address, &greeting(), proven, true).await
        }
        ended => ended,
    }
}

async fn try_to_connect(
    access: &Access,
    address: &str,
    greeting: &str,
    proven: &str,
    encrypts: bool,
) -> Result<(PeerStream, String), LinkError> {
    let mut stream = access.encryption.connect(address, encrypts).await?;
    let mut said = access.transcript(&stream)?;
    said.add(greeting);
    send_line(&mut stream, greeting).await?;
    let nonce = receive_answer(&mut stream, &mut said).await?;
    if !is_nonce(&nonce) {
        return Err(LinkRefusal::NotAReplica.into());
    }
    said.add(&nonce);
    send_line(&mut stream, &said.prove(Side::Dialer, proven)).await?;
    let answer = receive_answer(&mut stream, &mut said).await?;
    let answer = said.check(Side::Acceptor, &answer)?.to_owned();
    Ok((stream, answer))
}

/// The next line, if it is no refusal.
async fn receive_answer(stream: &mut PeerStream, said: &mut Transcript) -> Result<String, LinkError> {
    let line = receive_line(stream).await?;
    match parse_refusal(&line, said)? {
        Some(why) => Err(LinkError::RefusedByPeer(why.to_owned())),
        None => Ok(line),
    }
}

/// The acceptor's end: the dialer must prove itself. Until then nothing is sent that depends on the secret. Returns the proven
/// line.
pub(super) async fn challenge(
    stream: &mut PeerStream,
    said: &mut Transcript,
    nonce: u128,
) -> Result<String, LinkError> {
    let line = print_nonce(nonce);
    said.add(&line);
    send_line(stream, &line).await?;
    Ok(said.check(Side::Dialer, &receive_line(stream).await?)?.to_owned())
}

pub(super) async fn send_line(stream: &mut PeerStream, line: &str) -> io::Result<()> {
    stream.send(format!("{line}\n").as_bytes()).await
}

/// One line of a handshake. Reads nothing behind its LF.
pub(super) async fn receive_line(stream: &mut PeerStream) -> Result<String, LinkError> {
    let limit = wire::limits::HANDSHAKE_LINE_BYTES;
    // It reads some more, because a refusal is lost if the connection has unread input.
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
mod secret_tests;
#[cfg(test)]
mod stranger_tests;
