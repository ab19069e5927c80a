//! The HTTPS client for push services.
//!
//! Each request has a connection of its own, which ends when its future is dropped. So the limits on attempts are also limits on
//! sockets, which would not hold with a pool.

use std::cell::RefCell;
use std::collections::HashSet;
use std::future::poll_fn;
use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use chat::Endpoint;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};
use tokio_rustls::client::TlsStream;

use super::answer::ServiceAnswer;
use crate::outbound::{AnyError, HostResolver, HttpsConnector, with_causes};

/// The time limit for one attempt, from the DNS lookup to the response.
const ATTEMPT_MAX: Duration = Duration::from_secs(10);
/// How long the body of a refusal may take after its head.
const BODY_WAIT_MAX: Duration = Duration::from_secs(1);
const HEAD_BYTES_MAX: usize = 8 << 10;
const BODY_BYTES_MAX: usize = 1 << 10;
/// The number of hosts whose addresses are remembered. With `*.name` in `push.hosts`, accounts can invent any number.
const HOSTS_REMEMBERED_MAX: usize = 256;

/// Sends requests to push services, directly or through the proxy that the environment names.
pub(super) struct PushClient {
    connector: HttpsConnector,
    /// The resolver, and the hosts that it was asked for.
    names: RefCell<(HostResolver, HashSet<String>)>,
}

impl PushClient {
    /// Creates a client that follows `HTTPS_PROXY` and `NO_PROXY`.
    pub(super) fn from_env() -> Self {
        Self { connector: HttpsConnector::from_env(Vec::new()), names: RefCell::default() }
    }

    /// Sends one request, and follows no redirect. The error is a sentence for the log, without the endpoint's path.
    pub(super) async fn send(
        &self,
        endpoint: &Endpoint<'_>,
        request: Request<Full<Bytes>>,
    ) -> Result<ServiceAnswer, String> {
        let deadline = Instant::now() + ATTEMPT_MAX;
        let answer = async {
            let stream = timeout_at(deadline, self.connect(endpoint)).await.map_err(|_| too_late("connection"))??;
            exchange(stream, request, deadline).await
        };
        answer.await.map_err(|error| with_causes(&*error))
    }

    /// Opens a TLS connection to the endpoint's host. The certificate must be valid for that host, even through a proxy.
    async fn connect(&self, endpoint: &Endpoint<'_>) -> Result<TlsStream<TcpStream>, AnyError> {
        self.connector.connect(self.resolver_for(&endpoint.host), &endpoint.host, endpoint.port).await
    }

    fn resolver_for(&self, host: &str) -> HostResolver {
        let (resolver, hosts) = &mut *self.names.borrow_mut();
        if hosts.len() >= HOSTS_REMEMBERED_MAX && !hosts.contains(host) {
            *resolver = HostResolver::default();
            hosts.clear();
        }
        hosts.insert(host.to_owned());
        resolver.clone()
    }
}

async fn exchange(
    stream: TlsStream<TcpStream>,
    request: Request<Full<Bytes>>,
    deadline: Instant,
) -> Result<ServiceAnswer, AnyError> {
    // hyper limits each head, but not the number of `100 Continue` before the answer.
    let (reader, writer) = tokio::io::split(stream);
    let limited = TokioIo::new(tokio::io::join(reader.take((HEAD_BYTES_MAX + BODY_BYTES_MAX) as u64), writer));
    let (mut sender, mut connection) =
        http1::Builder::new().max_buf_size(HEAD_BYTES_MAX).title_case_headers(true).handshake(limited).await?;
    let mut answer = pin!(async {
        let response = timeout_at(deadline, sender.send_request(request)).await.map_err(|_| too_late("answer"))??;
        Ok::<_, AnyError>(read_answer(response, deadline).await)
    });
    let result = tokio::select! {
        result = &mut answer => result,
        // An error of the connection also fails the request.
        _ = poll_fn(|task| connection.poll_without_shutdown(task)) => answer.await,
    };
    result.or_else(|error| ServiceAnswer::from_partial_head(&connection.into_parts().read_buf).ok_or(error))
}

/// Reads a response, with the beginning of its body unless it is a success. The status alone decides the outcome of the push, so a late or
/// broken body is not an error.
async fn read_answer(response: Response<Incoming>, deadline: Instant) -> ServiceAnswer {
    let (head, mut incoming) = response.into_parts();
    let deadline = deadline.min(Instant::now() + BODY_WAIT_MAX);
    let mut body = Vec::new();
    while !head.status.is_success()
        && body.len() < BODY_BYTES_MAX
        && let Ok(Some(Ok(frame))) = timeout_at(deadline, incoming.frame()).await
    {
        body.extend_from_slice(&frame.into_data().unwrap_or_default());
    }
    body.truncate(BODY_BYTES_MAX);
    ServiceAnswer { status: head.status, headers: head.headers, body }
}

fn too_late(what: &str) -> String {
    format!("no {what} within {ATTEMPT_MAX:?}")
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::net::SocketAddr;
    use std::sync::atomic::{AtomicBool, Ordering};

    use plainsong_client::Resolver;
    use socket2::{Domain, Socket, Type};
    use tokio::net::TcpListener;
    use tokio::time::timeout;

    use super::*;
    use crate::outbound::CONNECT_MAX;

    /// Connects to `push.example` through this resolver. Returns whether the listener is reached, which then ends the connection.
    async fn reaches(resolver: &Resolver, listener: &TcpListener) -> bool {
        let names = RefCell::new((HostResolver(resolver.clone()), HashSet::new()));
        let client = PushClient { connector: HttpsConnector::direct(), names };
        let port = listener.local_addr().expect("it is bound").port();
        let endpoint = Endpoint { host: "push.example".to_owned(), port, path: "/" };
        tokio::select! {
            accepted = listener.accept() => accepted.is_ok(),
            _ = client.connect(&endpoint) => false,
        }
    }

    #[actix_macros::test]
    #[ignore = "needs IPv6"]
    async fn a_host_is_reached_over_ipv4_while_its_ipv6_addresses_are_silent() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let working = listener.local_addr().expect("it is bound");
        // This is an IPv6 address for the connector, and needs no IPv6 on loopback.
        let dropped: SocketAddr = format!("[::ffff:127.0.0.2]:{}", working.port()).parse().expect("an address");
        let silent = Socket::new(Domain::IPV6, Type::STREAM, None).expect("the kernel supports IPv6");
        // A listener whose queue is full drops further connections without an answer.
        silent.bind(&dropped.into()).and_then(|()| silent.listen(0)).expect("the port is free");
        let _queued = TcpStream::connect(dropped).await.expect("the queue has one place");
        let resolver = Resolver::with_lookup(move |_| Ok(vec![dropped, dropped, dropped, dropped, working]));
        assert_eq!(timeout(CONNECT_MAX - Duration::from_secs(1), reaches(&resolver, &listener)).await, Ok(true));
    }

    #[actix_macros::test]
    async fn a_known_host_is_reached_while_dns_is_down() {
        static IS_DOWN: AtomicBool = AtomicBool::new(false);
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("it is bound");
        let resolver = Resolver::with_lookup(move |_| {
            if IS_DOWN.swap(true, Ordering::Relaxed) {
                Err(io::Error::other("no nameserver"))
            } else {
                Ok(vec![address])
            }
        });
        assert!(reaches(&resolver, &listener).await);
        assert!(resolver.look_up("push.example:443").await.is_err());
        assert!(reaches(&resolver, &listener).await);
    }
}
