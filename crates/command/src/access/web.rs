//! An HTTP client for the replicas' web ports, for what the line protocol cannot carry, such as files.

use std::io;
use std::time::Duration;

use base64ct::{Base64, Encoding as _};
use bytes::Bytes;
use chat::{DataLine, OkLine, Reply};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{AUTHORIZATION, HOST};
use hyper::http::request::Builder;
use hyper::{Method, Request, Uri};
use hyper_util::rt::TokioIo;
use plainsong_client::{Connection, Resolver};
use tokio::time::{Instant, sleep, timeout};

use super::Servers;
use super::plain_text::warn_if_public;
use crate::{Exit, Failure};

/// How long one replica may take to connect.
const CONNECT_MAX: Duration = Duration::from_secs(2);
/// How long the TLS handshake with one replica may take.
const HANDSHAKE_MAX: Duration = Duration::from_secs(4);
/// The pause after all replicas were tried.
const PAUSE: Duration = Duration::from_millis(200);

/// The error kind that indicates a rejected certificate.
const UNSAFE: io::ErrorKind = io::ErrorKind::InvalidData;

/// The outcome of sending an HTTP request to one replica.
pub enum AttemptOutcome<T> {
    /// The transfer has succeeded.
    Done(T),
    /// The request was refused for this reason, and every other replica would refuse it too.
    Refused(String),
    /// This replica cannot serve the request, but another one may.
    Later(String),
}

/// Runs `attempt` with one replica's web URL after another, until it succeeds, is refused, or `wait` has passed. Fails at once if no
/// replica's certificate is trusted, because waiting would not help.
pub async fn at_any_replica<T>(
    servers: &Servers,
    wait: Duration,
    attempt: impl AsyncFn(&str) -> io::Result<AttemptOutcome<T>>,
) -> Result<T, Failure> {
    let deadline = Instant::now() + wait;
    let mut last = String::from("no replica answers");
    let mut has_answer = false;
    loop {
        let urls = find_web_urls(servers).await.unwrap_or_else(|why| {
            if !has_answer {
                last = format!("no replica answers ({why})");
            }
            Vec::new()
        });
        let mut distrusted = 0;
        for url in &urls {
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                // An attempt with no time left would replace the real reason with "timed out".
                break;
            }
            match timeout(left, attempt(url)).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
                Ok(AttemptOutcome::Done(done)) => return Ok(done),
                Ok(AttemptOutcome::Refused(why)) => return Err(Failure::new(Exit::Failed, why)),
                Ok(AttemptOutcome::Later(message)) => (last, has_answer) = (message, true),
                Err(error) => {
                    distrusted += usize::from(error.kind() == UNSAFE);
                    if distrusted == urls.len() {
                        return Err(Failure::new(Exit::Unavailable, format!("no secure connection to {url}: {error}")));
                    }
                    // A replica's answer is more informative than a connection error.
                    if !has_answer {
                        last = format!("{url}: {error}");
                    }
                }
            }
        }
        if Instant::now() >= deadline {
            return Err(Failure::new(Exit::Temporary, format!("Last response: {last}")));
        }
        sleep(PAUSE).await;
    }
}

/// A connection to a web port.
pub struct WebClient {
    /// Sends a request over the connection.
    pub sender: SendRequest<UnsyncBoxBody<Bytes, io::Error>>,
    host: String,
}

impl WebClient {
    /// Connects to the web port at `url`.
    pub async fn connect(url: &str, servers: &Servers) -> io::Result<Self> {
        let uri: Uri = url.parse().map_err(io::Error::other)?;
        let stream = connect(&uri, servers).await?;
        let (sender, connection) = handshake(TokioIo::new(stream)).await.map_err(io::Error::other)?;
        // The task ends with the response, which also carries any error.
        tokio::spawn(connection);
        let host = uri.authority().map_or_else(String::new, |authority| authority.as_str().to_owned());
        Ok(Self { sender, host })
    }

    /// Starts a request that is authenticated as `account`. `secret` is the account's password or a ticket.
    pub fn request(&self, path: &str, account: &str, secret: &str) -> Builder {
        let login = Base64::encode_string(format!("{account}:{secret}").as_bytes());
        Request::builder().uri(path).header(HOST, &self.host).header(AUTHORIZATION, format!("Basic {login}"))
    }

    /// Posts a text, and returns the body of the response.
    pub async fn post_text(&mut self, request: Builder, text: &'static str) -> io::Result<String> {
        let body = Full::from(text).map_err(|never| match never {}).boxed_unsync();
        let request = request.method(Method::POST).body(body).map_err(io::Error::other)?;
        let response = self.sender.send_request(request).await.map_err(io::Error::other)?;
        let body = response.into_body().collect().await.map_err(io::Error::other)?.to_bytes();
        Ok(String::from_utf8_lossy(&body).trim_end().to_owned())
    }
}

async fn connect(uri: &Uri, servers: &Servers) -> io::Result<Box<dyn Connection>> {
    let is_secure = uri.scheme_str() == Some("https");
    let host = uri.host().unwrap_or_default();
    let port = uri.port_u16().unwrap_or(if is_secure { 443 } else { 80 });
    let address = format!("{host}:{port}");
    let stream = Resolver::global().connect(&address, CONNECT_MAX).await?;
    // Without this, the request body would wait for the TCP acknowledgement of the headers.
    stream.set_nodelay(true)?;
    if !is_secure {
        warn_if_public(&address, stream.peer_addr()?.ip());
        return Ok(Box::new(stream));
    }
    let tls = servers.web_tls().map_err(|failure| io::Error::new(UNSAFE, failure.to_string()))?;
    timeout(HANDSHAKE_MAX, tls.shake_hands(&address, stream)).await?
}

/// Returns the web URLs of all replicas, the most promising first. All replicas are asked at once, and the list of the first one that
/// serves is used. Fails with the last error if none answers.
async fn find_web_urls(servers: &Servers) -> Result<Vec<String>, String> {
    let ask = async |address| (address, ask_for_web_urls(servers, String::as_str(address)).await);
    let mut asking: FuturesUnordered<_> = servers.addresses.iter().map(ask).collect();
    let mut best = Err(String::new());
    while let Some((address, answer)) = asking.next().await {
        match answer {
            Ok((urls, true)) => return Ok(urls),
            Ok((urls, false)) => best = Ok(urls),
            Err(error) if best.is_err() => best = Err(format!("{address}: {error}")),
            Err(_) => {}
        }
    }
    best
}

/// Returns the web URLs that one replica knows, and whether it serves. Its own URL comes first if it serves, then those of the replicas
/// that are up.
async fn ask_for_web_urls(servers: &Servers, address: &str) -> io::Result<(Vec<String>, bool)> {
    let mut connection = servers.open(address).await?;
    let mut up = Vec::new();
    let mut urls = Vec::new();
    let mut has_leader = false;
    for line in &connection.ask("status|").await? {
        match (DataLine::parse(line), OkLine::parse(line)) {
            (Some(DataLine::Replica(replica)), _) if replica.up => up.push(replica.id),
            (Some(DataLine::Door { replica, kind: "web", address }), _) => urls.push((replica, address.to_owned())),
            (_, Some(OkLine::Status { leader, .. })) => has_leader = leader.is_some(),
            _ => {}
        }
    }
    // A replica that was cut off a moment ago still names its leader, but answers no read. It refuses this one if names are hidden.
    let serves = has_leader
        && connection.try_read().await.is_some_and(|last| !matches!(Reply::parse(&last), Some(Reply::Retry { .. })));
    let own = u64::from(connection.replica);
    urls.sort_by_key(|(replica, _)| ((*replica == own) != serves, !up.contains(replica)));
    Ok((urls.into_iter().map(|(_, address)| address).collect(), serves))
}
