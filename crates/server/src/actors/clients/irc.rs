//! A port for IRC clients: `irc_port` of a replica, or that of `plainsong irc`. The crate `plainsong-irc` translates.
//!
//! In a replica, each IRC connection has a session of its own, through a pipe in memory. That session has the client's address, so
//! limits and wrong passwords count as at the other ports. The connection ends with it.

use std::cell::Cell;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::LocalBoxFuture;
use plainsong_client::{ClientExtras, ClientOptions};
use plainsong_irc::{Gateway, closing_line};
use plainsong_replica::replica::fair_use::user::User;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

use super::accept::accept;
use super::client_listener::{REFUSED_LINGER, SessionFactory, prepare};
use super::connection_limits::{ConnectionCounts, ConnectionLimit, ConnectionRefusal, Permit};
use super::kernel::Kernel as _;
use super::pipe::pipe;
use super::refusal::{refuse_connection, refuse_without_waiting};
use crate::actors::session::{Peer, Session, turns};
use crate::actors::web::certificates::{Certificates, TlsAccept};
use crate::actors::web::channel::Channel;
use crate::actors::web::transport;
use crate::memory;

/// The capacity of the pipes between gateway and session. They absorb a burst of pushes, as a socket's kernel buffer does.
const PIPE_BYTES: usize = 16 * 1024;
/// How often the IRC port checks whether it can return memory to the system.
const RELEASE_EVERY: Duration = Duration::from_millis(500);
/// The minimum number of turns within `RELEASE_EVERY` that counts as busy. Fewer turns free too little memory to be worth returning.
const BUSY_TURNS_MIN: u64 = 64;

/// The state that all connections at the IRC port share.
pub struct IrcListener {
    gateway: Gateway,
    certificates: Option<Certificates>,
    /// Whether [`release_memory`] runs. It begins with the first connection.
    releases_memory: Cell<bool>,
}

/// Gives memory back to the system whenever a busy time of the port ends: after a burst of messages, or when many clients have left.
async fn release_memory(irc_listener: Weak<IrcListener>) {
    let mut counted = 0;
    let mut previous_turns = 0;
    loop {
        sleep(RELEASE_EVERY).await;
        let Some(irc_listener) = irc_listener.upgrade() else { return };
        irc_listener.gateway.forget_expired();
        let turns = irc_listener.gateway.turns() - counted;
        if previous_turns >= BUSY_TURNS_MIN && turns < previous_turns / 2 {
            memory::release_to_os();
        }
        counted += turns;
        previous_turns = turns;
    }
}

impl IrcListener {
    /// Creates the listener. With `certificates`, it accepts only TLS.
    pub fn new(certificates: Option<Certificates>) -> Rc<Self> {
        Rc::new(Self { gateway: Gateway::default(), certificates, releases_memory: Cell::new(false) })
    }

    /// Returns the bytes to send to a refused connection without reading from it. They are empty with TLS, which needs a handshake first.
    pub(super) fn refusal(&self, why: ConnectionRefusal) -> Bytes {
        if self.certificates.is_some() { Bytes::new() } else { closing_line(why.text()).into() }
    }

    /// Serves one IRC client inside a replica, through a session that it reaches over an in-memory pipe.
    pub(super) async fn serve_in_replica(
        self: Rc<Self>,
        stream: TcpStream,
        mut peer: Peer,
        session_factory: Rc<SessionFactory>,
    ) {
        let _permit = peer.permit.take();
        let Some(channel) = self.accept_channel(stream).await else { return };
        let (requests, reader) = pipe(PIPE_BYTES);
        let (writer, replies) = pipe(PIPE_BYTES);
        let near = tokio::io::join(replies, requests);
        let config = session_factory.session_config(session_factory.is_from_outside(peer.address));
        let user = Session::start_for_gateway(peer, reader, writer, config, session_factory.links());
        let replica = ClientOptions::new(vec!["this replica".to_owned()]);
        self.translate(channel, &user, replica, ClientExtras::default().over(Box::new(near))).await;
    }

    /// Runs the IRC gateway forever as a program of its own, outside any replica. It accepts IRC clients, and gives
    /// each its own connection to one of the chat servers in `replicas`. The current thread must run a `LocalSet`.
    ///
    /// The future is boxed so that it is compiled in this crate, because the caller's package is not optimised.
    pub fn serve_alone(
        self: Rc<Self>,
        listener: TcpListener,
        replicas: ClientOptions,
        connections_max: usize,
    ) -> LocalBoxFuture<'static, ()> {
        Box::pin(self.accept_all(listener, replicas, connections_max))
    }

    async fn accept_all(self: Rc<Self>, listener: TcpListener, replicas: ClientOptions, connections_max: usize) {
        let counts = Arc::<ConnectionCounts>::default();
        let limit = ConnectionLimit { all: connections_max, per_address: None };
        loop {
            let (stream, from) = accept(&listener).await;
            let Ok(here) = prepare(&stream).and_then(|()| stream.local_addr()) else { continue };
            let Ok(permit) = Permit::take(&counts, Some(from.ip().into()), limit) else {
                refuse_without_waiting(stream, &self.refusal(ConnectionRefusal::Full));
                continue;
            };
            let irc_listener = Rc::clone(&self);
            let replicas = replicas.clone();
            tokio::task::spawn_local(async move {
                if let Some(channel) = irc_listener.accept_channel(stream).await {
                    let user = Cell::new(from.ip().into());
                    irc_listener
                        .translate(channel, &user, replicas, ClientExtras::default().on_behalf_of(from, here))
                        .await;
                }
                drop(permit);
            });
        }
    }

    async fn accept_channel(&self, stream: TcpStream) -> Option<Channel> {
        let Some(certificates) = &self.certificates else { return Some(Channel::Left(stream.into())) };
        match certificates.accept(stream).await {
            TlsAccept::Secure(channel) => Some(channel),
            TlsAccept::NotTls(stream) => {
                let line = closing_line("this port speaks TLS; turn it on in your client");
                let _ = timeout(REFUSED_LINGER, refuse_connection(stream, line.as_bytes())).await;
                None
            }
            TlsAccept::Failed => None,
        }
    }

    /// Runs the gateway for one connection. `user` pays for its time.
    async fn translate(
        self: &Rc<Self>,
        channel: Channel,
        user: &Cell<User>,
        replicas: ClientOptions,
        extras: ClientExtras,
    ) {
        if !self.releases_memory.get() {
            self.releases_memory.set(true);
            tokio::task::spawn_local(release_memory(Rc::downgrade(self)));
        }
        let (stream, kernel) = transport::lines(channel);
        let serving = self.gateway.serve(stream, || kernel.unacknowledged(), replicas, extras);
        turns::in_passes(|| user.get(), "an IRC connection", Box::pin(serving)).await;
    }
}
