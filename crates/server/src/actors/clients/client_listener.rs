//! Accepts client connections at all ports for clients, and limits their number. A connection beyond a limit gets one line, and is
//! closed. At the web port it gets the answer to one request, so that load balancers learn the health of a replica that is full.
//!
//! `TCP_USER_TIMEOUT` is not set for sessions, for the reason in [`super::kernel`].

use std::cell::Cell;
use std::io;
use std::net::IpAddr;
use std::os::fd::AsFd;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use chat::{ByeCode, ServerLine};
use plainsong_platform::tcp;
use plainsong_replica::session::SessionConfig;
use plainsong_replica::session::messages::SessionId;
use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::accept::accept;
use super::connection_limits::{ConnectionCounts, ConnectionLimit, ConnectionRefusal, Permit};
use super::irc::IrcListener;
use super::refusal::{refuse_connection, refuse_without_waiting};
use crate::actors::session::{Peer, Session, SessionRecipients};
use crate::actors::web;
use crate::actors::web::certificates::{Certificates, TlsAccept};
use crate::actors::web::{HttpListener, plain_http, transport};
use crate::http::challenge::PlainHttp;
use crate::http::proxies::{Network, is_listed};
use crate::http::strangers::is_from_outside;

/// The idle time after which the kernel starts keepalive probes. The connection is closed after `KEEPALIVE_PROBES` unanswered ones.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(60);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
const KEEPALIVE_PROBES: u32 = 4;
/// The number of unsent bytes at which the kernel accepts no more (`TCP_NOTSENT_LOWAT`). Without this limit, a peer that does not read
/// costs 4 MB of kernel memory (measured), with it 0.3 MB.
const NOT_SENT_BYTES: u32 = 128 * 1024;

/// The maximum number of refused connections per port that are given time to read the refusal. Further ones are closed at once.
pub const REFUSED_CONNECTIONS_MAX: usize = 64;
/// How long a refused connection stays open, so that the client can read the refusal.
pub const REFUSED_LINGER: Duration = Duration::from_secs(1);

/// The settings that apply to each new client connection. They may change while the replica runs.
#[derive(Clone, Debug)]
pub struct ConnectionSettings {
    pub session: Arc<SessionConfig>,
    pub connection_limit: ConnectionLimit,
}

/// Provides what the sessions of all client ports need: ids, settings, actor addresses and connection counts.
pub struct SessionFactory {
    limits: watch::Receiver<ConnectionSettings>,
    links: SessionRecipients,
    /// The trusted proxies, from `web.proxies`.
    proxies: Vec<Network>,
    counts: Arc<ConnectionCounts>,
    last_session: Cell<u64>,
}

impl SessionFactory {
    pub fn new(limits: watch::Receiver<ConnectionSettings>, links: SessionRecipients, proxies: Vec<Network>) -> Self {
        Self { limits, links, proxies, counts: Arc::default(), last_session: Cell::new(0) }
    }

    pub fn limits(&self) -> ConnectionSettings {
        self.limits.borrow().clone()
    }

    /// Returns whether a connection from this address may come from the internet.
    pub fn is_from_outside(&self, address: IpAddr) -> bool {
        is_from_outside(&self.proxies, address)
    }

    /// Returns the settings of a new session.
    pub fn session_config(&self, is_from_outside: bool) -> Arc<SessionConfig> {
        let config = self.limits().session;
        if is_from_outside && let Some(stricter) = config.for_stranger() { Arc::new(stricter) } else { config }
    }

    pub fn links(&self) -> SessionRecipients {
        self.links.clone()
    }

    pub fn next_session(&self) -> SessionId {
        self.last_session.set(self.last_session.get() + 1);
        SessionId(self.last_session.get())
    }

    /// Returns the number of open client connections, over all ports.
    pub fn connections(&self) -> usize {
        self.counts.taken()
    }

    fn receive(&self, address: IpAddr, port: &PortProtocol) -> Result<Peer, ConnectionRefusal> {
        let limit = self.limits.borrow().connection_limit;
        let is_proxy = !matches!(port, PortProtocol::Irc(_)) && is_listed(&self.proxies, address);
        let permit = Permit::take(&self.counts, (!is_proxy).then(|| address.into()), limit)?;
        // At the web port, a header names the client.
        let proxy = (is_proxy && !matches!(port, PortProtocol::Web(_))).then_some(limit);
        Ok(Peer { session: self.next_session(), address, permit: Some(permit), proxy })
    }
}

/// The protocol of a port.
#[derive(Clone)]
pub enum PortProtocol {
    Lines,
    /// The line-based client protocol, over TLS.
    SecureLines(Certificates),
    /// HTTP and WebSockets.
    Web(Rc<HttpListener>),
    Irc(Rc<IrcListener>),
    /// Plain HTTP, for ACME challenges and redirects to HTTPS.
    PlainHttp(Rc<PlainHttp>),
}

impl PortProtocol {
    fn serve(&self, stream: TcpStream, peer: Peer, session_factory: &Rc<SessionFactory>) {
        let is_from_outside = session_factory.is_from_outside(peer.address);
        match self {
            Self::Lines => {
                let (reader, writer) = stream.into_split();
                Session::start(
                    peer,
                    reader,
                    writer,
                    session_factory.session_config(is_from_outside),
                    session_factory.links(),
                );
            }
            Self::SecureLines(certificates) => {
                let certificates = certificates.clone();
                let config = session_factory.session_config(is_from_outside);
                let links = session_factory.links();
                tokio::task::spawn_local(async move {
                    match certificates.accept(stream).await {
                        TlsAccept::Secure(channel) => {
                            let (reader, writer) = transport::lines(channel);
                            Session::start(peer, reader, writer, config, links);
                        }
                        TlsAccept::NotTls(stream) => {
                            let text = "this port speaks TLS: try `openssl s_client -quiet -connect HOST:PORT`";
                            let _ =
                                timeout(REFUSED_LINGER, refuse_connection(stream, &bye(ByeCode::NotTls, text))).await;
                        }
                        TlsAccept::Failed => {}
                    }
                });
            }
            Self::Web(handler) => {
                tokio::task::spawn_local(web::serve(stream, peer.address, Ok(peer), Rc::clone(handler)));
            }
            Self::Irc(handler) => {
                tokio::task::spawn_local(Rc::clone(handler).serve_in_replica(stream, peer, Rc::clone(session_factory)));
            }
            Self::PlainHttp(port) => {
                let port = Rc::clone(port);
                tokio::task::spawn_local(async move {
                    plain_http::serve(stream, peer.address, &port).await;
                    // The connection counts against the limits until here.
                    drop(peer);
                });
            }
        }
    }

    /// Answers a connection that is refused, and closes it.
    async fn refuse_connection(&self, stream: TcpStream, why: ConnectionRefusal) {
        match self {
            Self::Web(handler) => {
                if let Ok(from) = stream.peer_addr() {
                    web::serve(stream, from.ip(), Err(why), Rc::clone(handler)).await;
                }
            }
            // A replica that is full must still be able to renew its certificate.
            Self::PlainHttp(port) => {
                if let Ok(from) = stream.peer_addr() {
                    plain_http::serve(stream, from.ip(), port).await;
                }
            }
            Self::Lines | Self::SecureLines(_) | Self::Irc(_) => {
                drop(refuse_connection(stream, &self.refusal(why)).await)
            }
        }
    }

    /// Returns the bytes to send to a refused connection without reading from it.
    fn refusal(&self, why: ConnectionRefusal) -> Bytes {
        match self {
            Self::Lines => bye(ByeCode::TooManyConnections, why.text()),
            // TLS carries no text before its handshake.
            Self::SecureLines(_) => Bytes::new(),
            Self::Web(handler) if handler.is_secure() => Bytes::new(),
            Self::Web(_) | Self::PlainHttp(_) => crate::http::raw_response("503 Service Unavailable", why.text()),
            Self::Irc(handler) => handler.refusal(why),
        }
    }
}

fn bye(code: ByeCode, text: &str) -> Bytes {
    let mut line = BytesMut::new();
    ServerLine::bye(code, text).write(&mut line);
    line.freeze()
}

/// The tasks that accept connections at the client ports.
pub struct ClientPorts {
    session_factory: Rc<SessionFactory>,
    ports: Vec<JoinHandle<()>>,
    web: Option<JoinHandle<()>>,
}

impl ClientPorts {
    pub fn new(session_factory: Rc<SessionFactory>) -> Self {
        Self { session_factory, ports: Vec::new(), web: None }
    }

    /// Starts accepting connections from `listener` on the current thread, which must run a `LocalSet`.
    pub fn open(&mut self, listener: TcpListener, port: PortProtocol) {
        self.open_later(std::future::ready(listener), port);
    }

    /// Like [`Self::open`], for a port that does not listen yet.
    pub fn open_later(&mut self, listener: impl Future<Output = TcpListener> + 'static, port: PortProtocol) {
        let is_web = matches!(port, PortProtocol::Web(_));
        let session_factory = Rc::clone(&self.session_factory);
        let task = tokio::task::spawn_local(async move { receive(listener.await, port, session_factory).await });
        if is_web { self.web = Some(task) } else { self.ports.push(task) }
    }

    /// Stops accepting new clients, but keeps the open connections. The web port stays open, so that `GET /health` can
    /// report why the replica does not serve.
    pub fn drain(&self) {
        for port in &self.ports {
            port.abort();
        }
    }

    /// Accepts no more connections at any port.
    pub fn close(&self) {
        self.drain();
        if let Some(web) = &self.web {
            web.abort();
        }
    }

    #[cfg(test)]
    pub fn connections(&self) -> usize {
        self.session_factory.connections()
    }
}

async fn receive(listener: TcpListener, port: PortProtocol, session_factory: Rc<SessionFactory>) {
    let refusal_slots = Arc::new(Semaphore::new(REFUSED_CONNECTIONS_MAX));
    loop {
        let (stream, from) = accept(&listener).await;
        match session_factory.receive(from.ip(), &port) {
            Ok(peer) => match prepare(&stream) {
                Ok(()) => port.serve(stream, peer, &session_factory),
                Err(error) => log::debug!("a connection from {from} could not be served: {error}"),
            },
            Err(why) => refuse(stream, &port, why, &refusal_slots),
        }
    }
}

fn refuse(stream: TcpStream, port: &PortProtocol, why: ConnectionRefusal, slots: &Arc<Semaphore>) {
    match Arc::clone(slots).try_acquire_owned() {
        Ok(slot) => {
            let port = port.clone();
            tokio::task::spawn_local(async move {
                let _ = timeout(REFUSED_LINGER, port.refuse_connection(stream, why)).await;
                drop(slot);
            });
        }
        Err(_) => refuse_without_waiting(stream, &port.refusal(why)),
    }
}

pub(crate) fn prepare(stream: &impl AsFd) -> io::Result<()> {
    let socket = SockRef::from(stream);
    let keepalive =
        TcpKeepalive::new().with_time(KEEPALIVE_IDLE).with_interval(KEEPALIVE_INTERVAL).with_retries(KEEPALIVE_PROBES);
    socket.set_tcp_nodelay(true)?;
    tcp::limit_unsent(stream, NOT_SENT_BYTES)?;
    socket.set_tcp_keepalive(&keepalive)
}
