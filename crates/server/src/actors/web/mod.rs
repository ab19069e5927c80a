//! The web port: HTTP and WebSockets at `web_port`, and TLS there and at `tls_port`. [`crate::http`] makes the decisions, and this
//! module does the I/O.
//!
//! A WebSocket is served by the same [`Session`] as a line connection, through a [`transport`]. A `POST` has a session of its own
//! for as long as it takes ([`session_pipe`]). One for paging can also be served by another replica ([`relay`]).
//!
//! Before it is a session, a connection costs at most one connection permit, [`BUFFER_BYTES`] of input, one output buffer ([`bounded`]),
//! [`HEAD_MAX`] for the head of a request, and [`UNREAD_MAX`] for an answer that the client does not read.

mod body;
mod bounded;
pub mod certificates;
pub(super) mod channel;
mod context;
mod files;
mod hooks;
mod keeping;
mod memory;
mod offers;
mod origin;
mod paging;
mod pictures;
pub mod plain_http;
mod post;
pub mod relay;
mod session_pipe;
mod succession;
pub mod transport;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};
use std::os::fd::{AsRawFd as _, RawFd};
use std::path::PathBuf;
use std::rc::Rc;
use std::time::{Duration, Instant};

use actix::Recipient;
use bytes::Bytes;
use futures_util::FutureExt as _;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_MAX_AGE,
    ALLOW, HOST, HeaderMap, HeaderValue, ORIGIN, VARY,
};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use plainsong_platform::tcp;
use plainsong_replica::session::Recoveries;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;

use self::bounded::{BoundedStream, HttpBudget};
use self::certificates::{Certificates, TlsAccept};
use self::channel::{Channel, socket};
use self::origin::{RequestOrigin, WebClient};
pub use self::post::random_key;
use self::relay::Relay;
use super::messages::ConditionRequest;
use super::session::{Peer, Session, turns};
use crate::actors::clients::client_listener::{REFUSED_LINGER, SessionFactory};
use crate::actors::clients::connection_limits::ConnectionRefusal;
use crate::actors::clients::refusal::refuse_connection;
use crate::actors::links::Identity;
use crate::actors::stopwatch::slow_laps;
use crate::actors::threads::files::FileThreads;
use crate::http::metrics_access::{MetricsAccess, WebRequest};
use crate::http::paging::pagerduty;
use crate::http::posts::arrival::{ArrivalClock, Prelude};
use crate::http::posts::is_from_alertmanager_or_grafana;
use crate::http::posts::query::PostParameters;
use crate::http::posts::submission::PostKind;
use crate::http::proxies::{FORWARDED_FOR, Network, client, is_listed};
use crate::http::route::{NoRoute, Route, is_enqueue, route};
use crate::http::{complete, metrics, raw_response, strangers, text, upgrade};
use crate::mounts::backup_age;
use plainsong_consensus::ReplicaId;
use plainsong_replica::replica::cluster::health::ReplicaHealth;
use plainsong_replica::replica::cluster::members::MemberDirectory;
use plainsong_replica::session::Standing;
use plainsong_storage::DiskUsage;
use plainsong_web::Asset;
use plainsong_web::origins::Origins;

/// The time limit from the end of one response to the end of the next request's head.
const HEAD_MAX: Duration = Duration::from_secs(20);
/// A client that reads nothing of its answer for this long is disconnected.
const UNREAD_MAX: Duration = Duration::from_secs(20);
/// The size of a connection's input buffer, and so the maximum length of a request's head.
const BUFFER_BYTES: usize = 16 * 1024;
/// How long to wait for the Replicator's answer about its condition.
const CONDITION_TIMEOUT: Duration = Duration::from_secs(5);
/// The log names at most this many proxies that are missing in `web.proxies`.
const LOGGED_PROXIES_MAX: usize = 8;

/// The body of an HTTP response. For an attached file, it is read from the disk as it is sent.
type HttpBody = UnsyncBoxBody<Bytes, io::Error>;

/// The part of the config that concerns the web port.
#[derive(Clone, Debug)]
pub struct WebSettings {
    /// The id of this replica.
    pub me: ReplicaId,
    /// The web ports of all replicas in the config.
    pub ports: Vec<u16>,
    /// The additional origins whose pages may connect, from `web.origins`.
    pub origins: Vec<String>,
    /// The URL that leads to all hosts, if the config has one.
    pub common_url: Option<String>,
    /// Whether nobody can sign up, from any address.
    pub is_signup_closed: bool,
    /// Whether this replica's `web_url`, or one of `web.origins`, is public.
    pub is_public: bool,
    /// `login.name`, percent-encoded for a header.
    pub login_name: Option<String>,
    /// The trusted proxies, from `web.proxies`.
    pub proxies: Vec<Network>,
    /// Who may read `/metrics`, from `web.metrics`.
    pub readers: MetricsAccess,
    /// The `host:port` of this replica's web port in the config.
    pub own: String,
    /// The maximum size of an attached file, from `limits.file_bytes`; 0 disables files.
    pub file_bytes: u64,
    /// The maximum total bytes of all attached files, from `limits.files_total`; 0 means no limit.
    pub files_total: u64,
    /// The data directory of this replica.
    pub data: PathBuf,
}

/// The state that all connections at the web port share.
pub struct HttpListener {
    settings: WebSettings,
    session_factory: Rc<SessionFactory>,
    replicator: Recipient<ConditionRequest>,
    identity: Identity,
    /// The addresses of the replicas.
    directory: watch::Receiver<MemberDirectory>,
    certificates: Option<Certificates>,
    files: FileThreads,
    relay: Rc<Relay>,
    posts: context::PostState,
    arrivals: RefCell<ArrivalClock>,
    /// The proxies that the log has named.
    logged_proxies: RefCell<BTreeSet<IpAddr>>,
}

/// One HTTP connection.
struct HttpConnection {
    listener: Rc<HttpListener>,
    /// Taken by the session when this becomes a WebSocket.
    peer: RefCell<Option<Peer>>,
    address: IpAddr,
    /// The client of the last request, which pays for the connection's time. Behind a proxy, that is not `address`.
    client: Cell<WebClient>,
    /// Why the connection was refused, if it was. It then gets one response: that of `/health`, or this refusal.
    refused: Option<ConnectionRefusal>,
    /// The address of this end.
    here: IpAddr,
    becomes_web_socket: Cell<bool>,
    descriptor: RawFd,
    prelude: Cell<Prelude>,
}

impl HttpListener {
    /// Creates the shared state of a web port. With `certificates`, the port accepts only TLS.
    pub fn new(
        settings: WebSettings,
        session_factory: Rc<SessionFactory>,
        replicator: Recipient<ConditionRequest>,
        identity: Identity,
        certificates: Option<Certificates>,
        files: FileThreads,
        relay: Rc<Relay>,
    ) -> Self {
        Self {
            settings,
            session_factory,
            replicator,
            directory: identity.shared.directory.subscribe(),
            identity,
            certificates,
            files,
            relay,
            posts: context::PostState::default(),
            arrivals: RefCell::new(ArrivalClock::new(fastrand::u64(1..1 << 40), Instant::now())),
            logged_proxies: RefCell::default(),
        }
    }

    /// Returns whether the web port uses TLS.
    pub fn is_secure(&self) -> bool {
        self.certificates.is_some()
    }

    /// Whether this address is that of a proxy in `web.proxies`.
    pub fn is_proxy(&self, address: IpAddr) -> bool {
        is_listed(&self.settings.proxies, address)
    }

    /// Asks the Replicator for the replica's health. Returns `None` if it does not answer in time.
    async fn condition(&self) -> Option<ReplicaHealth> {
        timeout(CONDITION_TIMEOUT, self.replicator.send(ConditionRequest)).await.ok()?.ok()
    }

    fn allowed(&self) -> Origins {
        Origins::new(self.directory.borrow().web_urls(), &self.settings.ports, &self.settings.origins)
    }

    /// The address of this replica for browsers.
    fn own_url(&self) -> String {
        let directory = self.directory.borrow();
        let url = directory.addresses.get(&self.settings.me).and_then(|place| place.extra_addresses.web.clone());
        url.unwrap_or_else(|| "the `web_url` of this replica".to_owned())
    }
}

/// Serves one HTTP connection at the web port until it ends. If `peer` is an error, the connection exceeds a limit on
/// the number of connections and is only sent a refusal; the caller must then put a timeout on this call.
pub async fn serve(
    stream: TcpStream,
    address: IpAddr,
    peer: Result<Peer, ConnectionRefusal>,
    listener: Rc<HttpListener>,
) {
    let Ok(here) = stream.local_addr().map(|here| here.ip()) else { return };
    let descriptor = stream.as_raw_fd();
    let waited = tcp::input(descriptor).unwrap_or_default().age;
    let prelude = Cell::new(Prelude::Accepted { at: Instant::now(), waited });
    let accepted = match &listener.certificates {
        Some(certificates) => certificates.accept(stream).await,
        None => TlsAccept::Secure(Channel::Left(stream.into())),
    };
    let mut channel = match accepted {
        TlsAccept::Secure(channel) => channel,
        TlsAccept::NotTls(stream) => {
            let words = raw_response("400 Bad Request", &format!("use {}", listener.own_url()));
            let _ = timeout(REFUSED_LINGER, refuse_connection(stream, &words)).await;
            return;
        }
        TlsAccept::Failed => return,
    };
    if socket(&mut channel).cut_slow_readers(Some(UNREAD_MAX)).is_err() {
        return;
    }
    let refused = peer.as_ref().err().copied();
    let becomes_web_socket = Cell::new(false);
    let is_from_outside = listener.settings.is_public || listener.session_factory.is_from_outside(address);
    let client = Cell::new(WebClient { address, is_from_outside, recoveries: Recoveries::Final });
    let peer = RefCell::new(peer.ok());
    let http_connection =
        HttpConnection { listener, address, client, refused, here, peer, becomes_web_socket, descriptor, prelude };
    let service = service_fn(|request| http_connection.answer(request).map(Ok::<_, Infallible>));
    let budget = HttpBudget::default();
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_MAX)
        .max_buf_size(BUFFER_BYTES)
        .half_close(true)
        .keep_alive(refused.is_none())
        .serve_connection(TokioIo::new(BoundedStream::new(channel, &budget)), service);
    let serving = async {
        let parts = budget.run(connection.without_shutdown()).await.map_err(io::Error::other)?;
        io::Result::Ok((parts.io.into_inner().finish().await?, parts.read_buf))
    };
    match turns::in_passes(|| http_connection.client.get().address.into(), "an HTTP request", Box::pin(serving)).await {
        Ok((channel, input)) => http_connection.end(channel, &input).await,
        Err(error) => log::debug!("a web connection from {address} ends: {error}"),
    }
}

impl HttpConnection {
    /// Finishes the HTTP phase: starts a session if the connection became a WebSocket, and closes it otherwise. `input` is what
    /// was read beyond the last request.
    async fn end(&self, mut channel: Channel, input: &[u8]) {
        if !self.becomes_web_socket.get() {
            // Closing a socket with unread input resets the connection, and the last answer would be lost.
            let _ = timeout(REFUSED_LINGER, refuse_connection(&mut channel, b"")).await;
            return;
        }
        let Some(peer) = self.peer.take() else { return };
        if socket(&mut channel).cut_slow_readers(None).is_err() {
            return;
        }
        socket(&mut channel).user = peer.address.into();
        let config = self.listener.session_factory.session_config(self.client.get().is_from_outside);
        let (reader, writer) = transport::web_socket(channel, input, config.line_bytes);
        Session::start(peer, reader, writer, config, self.listener.session_factory.links());
    }

    async fn answer(&self, request: Request<Incoming>) -> Response<HttpBody> {
        // A proxy may use the connection for many clients, and need not mark each request.
        let is_from_outside = self.client.get().is_from_outside || strangers::is_forwarded(request.headers());
        let recoveries =
            if is_from_alertmanager_or_grafana(request.headers()) { Recoveries::Revocable } else { Recoveries::Final };
        let client = WebClient { address: self.client(request.headers()), is_from_outside, recoveries };
        self.client.set(client);
        let route = route(request.method(), request.uri().path());
        // A page of another replica may read the answer.
        let is_shared = route.as_ref().is_ok_and(|route| route.is_shared() || *route == Route::Preflight);
        let origin = request.headers().get(ORIGIN).filter(|_| is_shared && self.allows(request.headers())).cloned();
        let mut response = match route {
            Ok(route) => self.follow(route, client, request).await,
            Err(NoRoute::NotFound) => text(StatusCode::NOT_FOUND, "nothing is here; the chat is at /").map(whole),
            Err(NoRoute::Method(methods)) => {
                let mut response = refusal(&request, StatusCode::METHOD_NOT_ALLOWED, &format!("this takes {methods}"));
                response.headers_mut().insert(ALLOW, HeaderValue::from_static(methods));
                response.map(whole)
            }
        };
        if let Some(origin) = origin {
            response.headers_mut().insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        }
        response.headers_mut().entry(VARY).or_insert(HeaderValue::from_static("origin"));
        complete(&mut response, self.listener.is_secure());
        self.prelude.set(Prelude::Answered(Instant::now()));
        response
    }

    async fn follow(&self, route: Route, client: WebClient, request: Request<Incoming>) -> Response<HttpBody> {
        if let Some(why) = self.refused.filter(|_| route != Route::Health) {
            return refusal(&request, StatusCode::SERVICE_UNAVAILABLE, why.text()).map(whole);
        }
        let headers = request.headers();
        let origin = || {
            RequestOrigin::new(client, self.descriptor, self.prelude.get(), &mut self.listener.arrivals.borrow_mut())
        };
        let response = match route {
            Route::File(file) => self.file(file, client, request.uri().query(), headers),
            Route::Metrics
                if let Err(why) = self.listener.settings.readers.check_access(self.asked(client.address, headers)) =>
            {
                text(StatusCode::FORBIDDEN, why)
            }
            Route::Health | Route::PagingHealth | Route::Metrics => match self.listener.condition().await {
                None => text(StatusCode::SERVICE_UNAVAILABLE, "this replica is too busy to report its health"),
                Some(condition) if route == Route::Metrics => metrics::response(&condition, &self.host().await),
                Some(ReplicaHealth { unhealthy_reason: Some(unhealthy_reason), .. }) => {
                    text(StatusCode::SERVICE_UNAVAILABLE, unhealthy_reason)
                }
                Some(ref condition)
                    if route == Route::PagingHealth
                        && let Some(problem) = condition.paging_problems().next() =>
                {
                    text(StatusCode::SERVICE_UNAVAILABLE, problem)
                }
                Some(_) => text(StatusCode::OK, "ok"),
            },
            _ if (route.has_session() || route == Route::Preflight) && !self.allows(headers) => {
                let why = "this origin is not allowed; add it to `web.origins` in config.yaml";
                refusal(&request, StatusCode::FORBIDDEN, why)
            }
            _ if route.has_session() && !self.try_admit_client(client.address) => {
                refusal(&request, StatusCode::SERVICE_UNAVAILABLE, ConnectionRefusal::FullForAddress.text())
            }
            Route::Lines => {
                let response = upgrade::answer(headers);
                if response.status() == StatusCode::SWITCHING_PROTOCOLS {
                    self.becomes_web_socket.set(true);
                    if let Some(peer) = self.peer.borrow_mut().as_mut() {
                        peer.address = client.address;
                    }
                }
                response
            }
            Route::Send(to) if PostParameters::parse(request.uri().query()).file.is_some() => {
                files::receive(&self.listener, client, to, request).await
            }
            Route::Send(to) => post::send(&self.listener, origin(), PostKind::Message, to, request).await,
            Route::Incidents(room) => post::send(&self.listener, origin(), PostKind::Incident, room, request).await,
            Route::Enqueue => paging::enqueue(&self.listener, origin(), request).await,
            Route::Ping => paging::ping(&self.listener, origin(), request).await,
            Route::Hook => hooks::receive(&self.listener, origin(), request).await,
            Route::Offer => offers::receive(&self.listener, request).await,
            Route::Calendar(room) => paging::show_calendar(&self.listener, client, room, &request.into_parts().0).await,
            Route::Picture(name) => pictures::serve(&self.listener, client, name, request).await,
            Route::Succession => succession::answer(&self.listener.identity, request).await,
            Route::FileLimit => text(StatusCode::OK, self.listener.settings.file_bytes.to_string()),
            Route::Preflight => {
                let mut response = Response::new(Bytes::new());
                *response.status_mut() = StatusCode::NO_CONTENT;
                for (name, value) in [
                    (ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, PUT, DELETE"),
                    (ACCESS_CONTROL_ALLOW_HEADERS, "authorization, content-type, idempotency-key"),
                    (ACCESS_CONTROL_MAX_AGE, "600"),
                ] {
                    response.headers_mut().insert(name, HeaderValue::from_static(value));
                }
                response
            }
            Route::FileOf(id) => return files::show(&self.listener, client, id, &request.into_parts().0).await,
        };
        response.map(whole)
    }

    async fn host(&self) -> metrics::HostStats {
        let data = self.listener.settings.data.clone();
        // A disk may hang.
        let looking =
            timeout(CONDITION_TIMEOUT, tokio::task::spawn_blocking(move || (DiskUsage::of(&data), backup_age(&data))));
        let (space, backup_age) = looking.await.ok().and_then(Result::ok).unwrap_or_default();
        metrics::HostStats {
            connections: self.listener.session_factory.connections(),
            slow_turns: slow_laps(),
            data: space.taken,
            free: space.free,
            backup_age,
            files_total: self.listener.settings.files_total,
            certificate_days: self.listener.certificates.as_ref().and_then(Certificates::days_left),
            certificate_failures: self.listener.certificates.as_ref().and_then(Certificates::renewal_failures),
        }
    }

    fn asked<'a>(&'a self, client: IpAddr, headers: &'a HeaderMap) -> WebRequest<'a> {
        let peer = self.address;
        let own = self.listener.settings.own.as_str();
        WebRequest { peer, is_own: is_own(peer), here: self.here, own, client, headers }
    }

    /// The address of the client, also behind a proxy.
    fn client(&self, headers: &HeaderMap) -> IpAddr {
        let forwarded: Vec<_> = headers.get_all(FORWARDED_FOR).iter().filter_map(|value| value.to_str().ok()).collect();
        if !forwarded.is_empty() && !self.listener.is_proxy(self.address) {
            let mut logged_proxies = self.listener.logged_proxies.borrow_mut();
            if logged_proxies.len() < LOGGED_PROXIES_MAX && logged_proxies.insert(self.address) {
                log::warn!(
                    "requests from {0} name other clients: if it is your proxy, add it to `web.proxies`, or all its clients count as one",
                    self.address
                );
            }
        }
        client(&self.listener.settings.proxies, self.address, forwarded.into_iter())
    }

    /// Counts the connection for `client`, which may be behind a proxy. Returns `false` if that address has too many connections.
    fn try_admit_client(&self, client: IpAddr) -> bool {
        let limit = self.listener.session_factory.limits().connection_limit;
        let mut peer = self.peer.borrow_mut();
        let permit = peer.as_mut().and_then(|peer| peer.permit.as_mut());
        permit.is_none_or(|permit| permit.pass_to(client.into(), limit).is_ok())
    }

    fn allows(&self, headers: &HeaderMap) -> bool {
        let allowed = self.listener.allowed();
        headers.get_all(ORIGIN).iter().all(|origin| origin.to_str().is_ok_and(|origin| allowed.allows(origin)))
    }

    fn file(
        &self,
        file: &'static Asset,
        client: WebClient,
        query: Option<&str>,
        headers: &HeaderMap,
    ) -> Response<Bytes> {
        let host = headers.get(HOST).map(|host| host.to_str().unwrap_or_default());
        if let Some(host) = host.filter(|host| !self.listener.allowed().allows_host(host)) {
            let own = self.listener.own_url();
            let scheme = if self.listener.is_secure() { "https" } else { "http" };
            let line = format!("add {scheme}://{host} to `web.origins` in config.yaml");
            return text(StatusCode::FORBIDDEN, format!("Plainsong is at {own}; to use this address, too, {line}."));
        }
        let settings = &self.listener.settings;
        let response = file.respond(query, headers, self.listener.directory.borrow().web_urls(), &settings.origins);
        let standing = self.listener.session_factory.session_config(client.is_from_outside).standing;
        let can_sign_up = !settings.is_signup_closed && standing != Standing::Stranger;
        let response = plainsong_web::with_signup(response, can_sign_up);
        let response = plainsong_web::with_login(response, settings.login_name.as_deref());
        plainsong_web::with_common_url(response, settings.common_url.as_deref())
    }
}

/// Builds the response that refuses a request before its handler runs: a line of text, or JSON for a PagerDuty event.
fn refusal(request: &Request<Incoming>, status: StatusCode, why: &str) -> Response<Bytes> {
    if is_enqueue(request.uri().path()) { pagerduty::early_refusal(status, why) } else { text(status, why) }
}

/// Wraps bytes as a response body that is sent in one piece.
fn whole(bytes: Bytes) -> HttpBody {
    Full::new(bytes).map_err(|never| match never {}).boxed_unsync()
}

/// Returns whether this machine has the address. If so, the kernel picks that same address as the source for it. No packet is sent.
fn is_own(address: IpAddr) -> bool {
    /// The port of the `discard` service. A socket must be connected to some port, and it does not matter which.
    const ANY_PORT: u16 = 9;
    let address = address.to_canonical();
    let from = if address.is_ipv4() { IpAddr::from(Ipv4Addr::UNSPECIFIED) } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((from, 0)).and_then(|socket| socket.connect((address, ANY_PORT)).map(|()| socket));
    socket.and_then(|socket| socket.local_addr()).is_ok_and(|here| here.ip() == address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_addresses_are_distinguished_from_others() {
        let is_own = |address: &str| is_own(address.parse().expect("an address"));
        assert!(is_own("127.0.0.1") && is_own("::ffff:127.0.0.1"));
        // For documentation: no machine has them.
        assert!(!is_own("192.0.2.1") && !is_own("2001:db8::1"));
    }
}
