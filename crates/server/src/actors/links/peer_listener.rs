//! The internal port: accepts connections, shakes hands, and passes each link to the actor that owns links of its kind.
//!
//! It accepts connections at once, so that no member waits behind unauthenticated callers in the kernel's queue.
//! [`plainsong_replica::replica::cluster::handshakes`] decides which handshakes go on.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::{Duration, Instant};

use actix::Recipient;
use chat::RetryCode;
use plainsong_consensus::{Address, ChangeRefusal, ChangeVerdict, Member, MemberChange, ReplicaId};
use plainsong_replica::replica::cluster::handshakes::{HANDSHAKES_PER_GROUP_MAX, HandshakeId, Handshakes};
use plainsong_replica::replica::events::Event;
use plainsong_replica::wire::handshake::{Hello, LinkKind, LinkRefusal};
use plainsong_replica::wire::operator::{Addresses, OperatorOpening, OperatorRequest};
use plainsong_replica::wire::operator_reply::OperatorReply;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::operator::{OperatorAnswer, OperatorCall};
use super::peer_stream::PeerStream;
use super::relay::{RelayHandler, answer_calls};
use super::{Caller, Identity, LinkError};
use super::{import_stream, member_names, operator, operator_bodies};
use crate::actors::clients::accept::accept;
use crate::actors::envelope::ActorSender;
use crate::actors::messages::AttachLink;
use crate::actors::threads::files::FileThreads;

/// The maximum number of concurrent admin requests that change members or accounts. Further callers must try again.
pub const ADMINS_MAX: usize = 8;
/// How long a caller may take to send its first byte, which follows the connection at once unless it is lost. A client at the wrong port
/// is told so after this time, before it gives up.
const FIRST_BYTE_TIMEOUT: Duration = Duration::from_millis(1_500);

/// The shortest time between two warnings of one kind. Refused replicas, and floods, come again and again.
const WARN_INTERVAL: Duration = Duration::from_secs(60);

/// The actors to which the internal port passes links, admin requests and events.
pub struct PeerRecipients {
    pub data: Recipient<AttachLink>,
    pub heartbeat: Recipient<AttachLink>,
    pub questions: Recipient<OperatorCall>,
    pub events: ActorSender<Event>,
    /// The threads that store the files which `plainsong import` uploads.
    pub files: FileThreads,
    pub relay: RelayHandler,
}

/// What the tasks of the internal port share.
struct PeerListener {
    identity: Identity,
    recipients: PeerRecipients,
    /// The handshakes in progress. Dropping a sender aborts its handshake.
    handshakes: RefCell<Handshakes<oneshot::Sender<Infallible>>>,
    admins: Semaphore,
    /// The task of the newest relay link from each replica.
    relays: RefCell<BTreeMap<ReplicaId, JoinHandle<()>>>,
    warned_of_refusal: WarnLimiter,
    warned_of_flood: WarnLimiter,
}

/// Accepts connections from other replicas and admin commands on the internal port, for as long as the process serves.
pub async fn listen(listener: TcpListener, identity: Identity, recipients: PeerRecipients) {
    let peer_listener = Rc::new(PeerListener {
        handshakes: RefCell::default(),
        admins: Semaphore::new(ADMINS_MAX),
        relays: RefCell::default(),
        warned_of_refusal: WarnLimiter::default(),
        warned_of_flood: WarnLimiter::default(),
        identity,
        recipients,
    });
    actix_rt::spawn(member_names::keep_resolved(peer_listener.identity.clone(), {
        let peer_listener = Rc::clone(&peer_listener);
        move |addresses| peer_listener.handshakes.borrow_mut().set_member_ips(addresses)
    }));
    loop {
        let (stream, from) = accept(&listener).await;
        peer_listener.receive(stream, from);
        // In a flood, this gives the connections that were accepted before a chance to be read from.
        tokio::task::yield_now().await;
    }
}

impl PeerListener {
    fn receive(self: &Rc<Self>, stream: TcpStream, from: SocketAddr) {
        let (handle, given_up) = oneshot::channel();
        let (number, older) = self.handshakes.borrow_mut().begin(from.ip(), handle);
        if older.is_some() && self.warned_of_flood.try_acquire() {
            log::warn!(
                "internal port: more than {HANDSHAKES_PER_GROUP_MAX} connections have not completed their handshake, one of them from {}; \
                 the oldest are closed; let only replicas reach this port",
                from.ip()
            );
        }
        let peer_listener = Rc::clone(self);
        actix_rt::spawn(async move {
            let accepted = tokio::select! {
                _ = given_up => return,
                accepted = peer_listener.shake_hands(stream, number) => accepted,
            };
            peer_listener.handshakes.borrow_mut().end(number, accepted.is_ok());
            let done = match accepted {
                Ok((stream, Caller::Replica(hello))) => {
                    let id = hello.who.member.id;
                    let run = hello.who.run;
                    peer_listener.identity.shared.links.change(id, |link| link.shown = Some(run));
                    peer_listener.attach(stream, hello);
                    Ok(())
                }
                Ok((_, Caller::ForeignReplica(id, cluster, why))) => {
                    peer_listener.recipients.events.do_send(Event::ForeignReplica(id, cluster));
                    Err(why.into())
                }
                Ok((stream, Caller::Operator(opening))) => peer_listener.answer_operator(stream, from, opening).await,
                Err(error) => Err(error),
            };
            if let Err(error) = done {
                peer_listener.log_failure(from, &error);
            }
        });
    }

    async fn shake_hands(&self, stream: TcpStream, number: HandshakeId) -> Result<(PeerStream, Caller), LinkError> {
        if timeout(FIRST_BYTE_TIMEOUT, stream.readable()).await.is_err() {
            // This may be a client that waits for a greeting.
            return Err(LinkError::Timeout.send_to(&mut PeerStream::Plain(stream)).await);
        }
        drop(self.handshakes.borrow_mut().on_first_bytes(number));
        self.identity.accept(stream).await
    }

    fn attach(&self, stream: PeerStream, hello: Hello) {
        let (alive, _) = oneshot::channel();
        match hello.kind {
            LinkKind::Data => self.recipients.data.do_send(AttachLink { hello, stream, alive }),
            LinkKind::Heartbeat => self.recipients.heartbeat.do_send(AttachLink { hello, stream, alive }),
            LinkKind::Relay => {
                let task = actix_rt::spawn(answer_calls(stream, Rc::clone(&self.recipients.relay)));
                if let Some(older) = self.relays.borrow_mut().insert(hello.who.member.id, task) {
                    older.abort();
                }
            }
            // The handshake itself has answered the probe.
            LinkKind::Probe => {}
        }
    }

    /// Warns of a refused replica: two config files differ, or it is an attack. All other failures are logged at `debug`.
    fn log_failure(&self, from: SocketAddr, error: &LinkError) {
        // After the refusal of a plain link, the replica dials again over TLS.
        let needs_operator = matches!(error, LinkError::Refused(refused) if !matches!(refused, LinkRefusal::NotAReplica | LinkRefusal::Plain));
        if needs_operator && self.warned_of_refusal.try_acquire() {
            log::warn!("a replica at {from} is refused: {error}");
        } else {
            log::debug!("internal port: {from}: {error}");
        }
    }

    /// Whether a member answers at the address that it gives. Not checked for a replica that joins, because it does not answer before
    /// it is added, nor for the only voter, because no other replica needs its address.
    async fn is_found_at(&self, member: Member, at: &Address) -> bool {
        let is_due = {
            let voters = &self.identity.shared.directory.borrow().voters;
            voters.len() > 1 && voters.contains(&member)
        };
        let probe = async || self.identity.dial(&at.replicas, member.id, LinkKind::Probe).await;
        !is_due || probe().await.is_ok_and(|(_, hello)| hello.who.member == member)
    }

    async fn answer_operator(
        &self,
        mut stream: PeerStream,
        from: SocketAddr,
        opening: OperatorOpening,
    ) -> Result<(), LinkError> {
        let answer = |verdict, reply| OperatorAnswer { verdict, members: Addresses::default(), reply };
        let (is_write, is_member_change) = match &opening {
            OperatorOpening::Request(request) => (request.is_write(), matches!(request, OperatorRequest::Change(_))),
            OperatorOpening::Body(_) => (true, false),
        };
        // Only a change takes time. The Replicator answers the rest in its next turn.
        let permit = (is_write || is_member_change).then(|| self.admins.try_acquire());
        if let Some(Err(_)) = permit {
            let reply = is_write.then(|| {
                OperatorReply::retry(
                    RetryCode::Busy,
                    "this replica is busy with other operators; try again in a moment",
                )
            });
            return operator::reply(&mut stream, &answer(ChangeVerdict::Later, reply)).await;
        }
        let request = match opening {
            OperatorOpening::Request(request) => request,
            OperatorOpening::Body(body) => match operator_bodies::receive(&mut stream, body, &self.recipients.files)
                .await?
            {
                Ok(request) => request,
                Err(reply) => return operator::reply(&mut stream, &answer(ChangeVerdict::Later, Some(reply))).await,
            },
        };
        let level = if request.is_routine() { log::Level::Debug } else { log::Level::Info };
        log::log!(level, "{from} asks: {}", request.describe());
        if let OperatorRequest::Change(MemberChange::Join(member, at)) = &request
            && !self.is_found_at(*member, at).await
        {
            let verdict = ChangeVerdict::Refused(ChangeRefusal::NotFoundAt(member.id));
            return operator::reply(&mut stream, &answer(verdict, None)).await;
        }
        let is_import = matches!(request, OperatorRequest::Import(_));
        // Dropped unanswered only when this replica ends.
        let Ok(answer) = self.submit(request).await else { return Ok(()) };
        operator::reply(&mut stream, &answer).await?;
        if is_import {
            import_stream::serve(&mut stream, |batch| self.submit(batch)).await?;
        }
        Ok(())
    }

    fn submit(&self, request: OperatorRequest) -> oneshot::Receiver<OperatorAnswer> {
        let (answer, answered) = oneshot::channel();
        self.recipients.questions.do_send(OperatorCall { request, answer });
        answered
    }
}

/// Limits a warning to one in [`WARN_INTERVAL`].
#[derive(Default)]
struct WarnLimiter(Cell<Option<Instant>>);

impl WarnLimiter {
    /// Returns whether the warning may be logged now. If so, the next interval begins.
    fn try_acquire(&self) -> bool {
        let is_due = self.0.get().is_none_or(|at| at.elapsed() >= WARN_INTERVAL);
        if is_due {
            self.0.set(Some(Instant::now()));
        }
        is_due
    }
}
