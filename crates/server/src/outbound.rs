//! HTTP and HTTPS connections that this program opens to other services: push services, paging services and certificate authorities.
//!
//! They use the proxy in `HTTPS_PROXY`, unless `NO_PROXY` names the host. `ALL_PROXY` is ignored, because it often names a SOCKS proxy.

use std::error::Error;
use std::future::poll_fn;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::Duration;
use std::{env, io, vec};

use bytes::Bytes;
use chat::pager::ServiceFailure;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::header::{HOST, HeaderValue, USER_AGENT};
use hyper::{Request, Response, Uri};
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::legacy::connect::{HttpConnector, dns};
use hyper_util::client::proxy::matcher::Matcher;
use hyper_util::rt::TokioIo;
use plainsong_client::Resolver;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tower_service::Service;

use crate::config::{provider, system_authorities};

/// The time limit for connecting, which the addresses of one IP family share. The other family starts 300 ms after the first.
pub(crate) const CONNECT_MAX: Duration = Duration::from_secs(8);
/// The maximum size of a response's body in [`exchange`]. A chain of certificates has a few kilobytes.
const BODY_BYTES_MAX: usize = 256 << 10;

/// An error of any layer of a connection. [`with_causes`] formats it.
pub type AnyError = Box<dyn Error + Send + Sync>;

/// Opens TLS connections to other services, directly or through the proxy that the environment names.
pub struct HttpsConnector {
    proxies: Matcher,
    /// The certificate authorities that are trusted in addition to those of the system.
    authorities: Vec<CertificateDer<'static>>,
    /// It is created for the first connection, because that reads all of the system's CA certificates.
    tls: OnceLock<TlsConnector>,
}

impl HttpsConnector {
    /// Creates a connector that follows `HTTPS_PROXY` and `NO_PROXY`, and trusts `authorities` in addition to those of the system.
    #[must_use]
    pub fn from_env(authorities: Vec<CertificateDer<'static>>) -> Self {
        let variable = |name: &str| {
            let values = [name.to_owned(), name.to_lowercase()].into_iter().filter_map(|name| env::var(name).ok());
            values.into_iter().find(|value| !value.is_empty()).unwrap_or_default()
        };
        let proxies = proxy_matcher(&variable("HTTPS_PROXY"), &variable("NO_PROXY"));
        Self { proxies, authorities, tls: OnceLock::new() }
    }

    /// Creates a connector that uses no proxy.
    #[cfg(test)]
    pub(crate) fn direct() -> Self {
        Self { proxies: Matcher::builder().build_lossy(), authorities: Vec::new(), tls: OnceLock::new() }
    }

    /// Opens a TLS connection. The certificate must be valid for `host`, even through a proxy. The caller limits the time.
    pub async fn connect(
        &self,
        resolver: HostResolver,
        host: &str,
        port: u16,
    ) -> Result<TlsStream<TcpStream>, AnyError> {
        let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned())?;
        let origin: Uri = format!("https://{host}:{port}/").parse()?;
        let mut direct = HttpConnector::new_with_resolver(resolver);
        direct.enforce_http(false);
        direct.set_nodelay(true);
        direct.set_connect_timeout(Some(CONNECT_MAX));
        let stream = match self.proxies.intercept(&origin) {
            None => call(direct, origin).await?,
            Some(proxy) if proxy.uri().scheme_str() == Some("http") => {
                let mut tunnel = Tunnel::new(proxy.uri().clone(), direct);
                if let Some(credentials) = proxy.basic_auth() {
                    tunnel = tunnel.with_auth(credentials.clone());
                }
                // The matcher has removed the credentials from this URL.
                call(tunnel, origin).await.map_err(|error| format!("proxy {}: {}", proxy.uri(), with_causes(&error)))?
            }
            Some(_) => return Err("`HTTPS_PROXY` must name a proxy with `http://`".into()),
        };
        Ok(self.tls.get_or_init(|| tls_connector(&self.authorities)).connect(name, stream.into_inner()).await?)
    }
}

/// Requests the `http` and `https` URLs that the operator has configured, each over a connection of its own. It follows no redirect, and its
/// errors contain no path. The caller limits the time.
pub struct HttpClient {
    connector: HttpsConnector,
    resolver: HostResolver,
}

impl HttpClient {
    /// Creates a client that trusts `authorities` in addition to those of the system.
    pub fn from_env(authorities: Vec<CertificateDer<'static>>) -> Self {
        Self { connector: HttpsConnector::from_env(authorities), resolver: HostResolver::default() }
    }

    /// Sends a request that has a whole URL, and reads the whole response.
    pub async fn fetch(&self, request: Request<Full<Bytes>>) -> Result<Response<Bytes>, AnyError> {
        self.stream(request, read_whole).await
    }

    /// Sends a request that has a whole URL, and keeps the connection while `read` runs.
    pub async fn stream<T, F: Future<Output = Result<T, AnyError>>>(
        &self,
        mut request: Request<Full<Bytes>>,
        read: impl FnOnce(Response<Incoming>) -> F,
    ) -> Result<T, AnyError> {
        let url = request.uri().clone();
        let authority = url.authority().ok_or("the URL has no host")?;
        let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
        *request.uri_mut() = format!("{}{query}", url.path()).parse()?;
        request.headers_mut().insert(HOST, authority.as_str().parse()?);
        request.headers_mut().insert(USER_AGENT, HeaderValue::from_static("plainsong"));
        if url.scheme_str() == Some("https") {
            let port = authority.port_u16().unwrap_or(443);
            converse(self.connector.connect(self.resolver.clone(), authority.host(), port).await?, request, read).await
        } else {
            let direct = HttpConnector::new_with_resolver(self.resolver.clone());
            converse(call(direct, url).await?.into_inner(), request, read).await
        }
    }
}

/// Builds the matcher from the values of `HTTPS_PROXY` and `NO_PROXY`.
fn proxy_matcher(proxy: &str, exceptions: &str) -> Matcher {
    // The matcher knows `.example.org`, but not `*.example.org`, which is how `push.hosts` writes it.
    let mut exceptions = exceptions.replace("*.", ".");
    // For the matcher, `*` stands for all names, but for no address.
    if exceptions.split(',').any(|entry| entry.trim() == "*") {
        exceptions += ",0.0.0.0/0,::/0";
    }
    Matcher::builder().https(proxy).no(exceptions).build_lossy()
}

fn tls_connector(authorities: &[CertificateDer<'static>]) -> TlsConnector {
    let mut roots = RootCertStore::empty();
    if roots.add_parsable_certificates(system_authorities().into_iter().chain(authorities.iter().cloned())).0 == 0 {
        log::warn!("this system has no CA certificates; install `ca-certificates`, and restart this replica");
    }
    let config = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
    let config = config.expect("the provider has suites for both versions").with_root_certificates(roots);
    TlsConnector::from(Arc::new(config.with_no_client_auth()))
}

async fn call<C: Service<Uri>>(mut connector: C, origin: Uri) -> Result<C::Response, C::Error> {
    poll_fn(|task| connector.poll_ready(task)).await?;
    connector.call(origin).await
}

/// Sends `GET path` to `host` over an open connection, and reads the whole response. The caller limits the time.
pub async fn get(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    host: &str,
    path: &str,
) -> Result<Response<Bytes>, AnyError> {
    exchange(stream, Request::get(path).header(HOST, host).body(Full::default())?).await
}

/// Sends one request over an open connection, and reads the whole response. The caller limits the time.
pub(crate) async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    request: Request<Full<Bytes>>,
) -> Result<Response<Bytes>, AnyError> {
    converse(stream, request, read_whole).await
}

async fn read_whole(response: Response<Incoming>) -> Result<Response<Bytes>, AnyError> {
    let (head, body) = response.into_parts();
    Ok(Response::from_parts(head, Limited::new(body, BODY_BYTES_MAX).collect().await?.to_bytes()))
}

async fn converse<T, F: Future<Output = Result<T, AnyError>>>(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    request: Request<Full<Bytes>>,
    read: impl FnOnce(Response<Incoming>) -> F,
) -> Result<T, AnyError> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    let mut response = pin!(async { read(sender.send_request(request).await?).await });
    tokio::select! {
        result = &mut response => result,
        // An error of the connection also fails the request.
        _ = connection => response.await,
    }
}

/// Returns why a request has got no answer.
pub(crate) fn failure_of(error: &AnyError) -> ServiceFailure {
    let cause = error.downcast_ref::<io::Error>().and_then(|error| error.get_ref()?.downcast_ref());
    if let Some(rustls::Error::InvalidCertificate(_)) = cause {
        ServiceFailure::Certificate
    } else {
        ServiceFailure::NoAnswer
    }
}

/// Formats an error with its chain of sources, because hyper's errors leave their causes out of their own message.
#[must_use]
pub fn with_causes(error: &(dyn Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |error| (*error).source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// Looks up the hosts of other services, and uses their last addresses while DNS is down. It is separate from the process's resolver, so
/// that names which accounts choose cannot displace those of replicas.
#[derive(Clone)]
pub struct HostResolver(pub(crate) Resolver);

impl Default for HostResolver {
    fn default() -> Self {
        Self(Resolver::with_lookup(|host| Ok((host, 0).to_socket_addrs()?.collect())))
    }
}

impl Service<dns::Name> for HostResolver {
    type Response = vec::IntoIter<SocketAddr>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    /// Resolves `name` to addresses with port 0. The connector sets the real port.
    fn call(&mut self, name: dns::Name) -> Self::Future {
        let resolver = self.0.clone();
        Box::pin(async move { Ok(resolver.addresses(&format!("{name}:0")).await?.into_iter()) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_no_proxy_list_accepts_names_domains_networks_and_a_wildcard() {
        for (exceptions, host, is_direct) in [
            ("", "a.push.example", false),
            ("other.example, push.example", "a.push.example", true),
            ("*.push.example", "a.push.example", true),
            ("*.push.example", "apush.example", false),
            ("127.0.0.0/8", "127.0.0.1", true),
            ("*", "a.push.example", true),
            ("*", "127.0.0.1", true),
        ] {
            let origin = format!("https://{host}:443/").parse().expect("it is a URL");
            let proxy = proxy_matcher("http://proxy.example:3128", exceptions).intercept(&origin);
            assert_eq!(proxy.is_none(), is_direct, "{host} with NO_PROXY={exceptions}");
        }
    }
}
