//! Requests `oncall.watchdog_url` when the replica says so. The URL is a secret, so it is never logged.

use std::cell::RefCell;
use std::io;
use std::time::Duration;

use http_body_util::Full;
use hyper::header::{HOST, USER_AGENT};
use hyper::{Request, Uri};
use tokio::net::TcpStream;
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::timeout;

use super::worker::start_tasks;
use crate::outbound::{AnyError, HostResolver, HttpsConnector, exchange, with_causes};

/// The time limit for one request. With an interval of at least a second, it also bounds the number of requests in flight.
const REQUEST_MAX: Duration = Duration::from_secs(15);

/// A handle to the thread that makes the requests. Dropping it ends the thread.
#[derive(Debug)]
pub struct Watchdog(UnboundedSender<()>);

struct Requester {
    url: Uri,
    connector: HttpsConnector,
    resolver: HostResolver,
    last_failure: RefCell<Option<String>>,
}

impl Watchdog {
    pub fn start(url: Uri) -> io::Result<Self> {
        let requester = || Requester {
            url,
            connector: HttpsConnector::from_env(Vec::new()),
            resolver: HostResolver::default(),
            last_failure: RefCell::default(),
        };
        start_tasks("watchdog", requester, async |requester, ()| requester.run().await).map(Self)
    }

    pub fn request(&self) {
        self.0.send(()).expect("a panic aborts the process");
    }
}

impl Requester {
    /// Makes one request, and logs when its outcome changes. The service itself raises the alarm if it gets none.
    async fn run(&self) {
        let failure = match timeout(REQUEST_MAX, self.get()).await {
            Ok(result) => result.err().map(|error| with_causes(&*error)),
            Err(_) => Some(format!("no answer within {REQUEST_MAX:?}")),
        };
        if self.last_failure.replace(failure.clone()) != failure {
            match failure {
                Some(why) => log::warn!("the request to `oncall.watchdog_url` failed: {why}"),
                None => log::info!("`oncall.watchdog_url` answers again"),
            }
        }
    }

    async fn get(&self) -> Result<(), AnyError> {
        let authority = self.url.authority().expect("the config was checked");
        let query = self.url.query().map(|query| format!("?{query}")).unwrap_or_default();
        let request = Request::get(format!("{}{query}", self.url.path()))
            .header(HOST, authority.as_str())
            .header(USER_AGENT, "plainsong")
            .body(Full::default())?;
        let host = authority.host();
        let response = if self.url.scheme_str() == Some("https") {
            let stream =
                self.connector.connect(self.resolver.clone(), host, authority.port_u16().unwrap_or(443)).await?;
            exchange(stream, request).await?
        } else {
            let addresses =
                self.resolver.0.addresses(&format!("{host}:{}", authority.port_u16().unwrap_or(80))).await?;
            exchange(TcpStream::connect(&addresses[..]).await?, request).await?
        };
        if response.status().is_success() {
            Ok(())
        } else {
            Err(format!("the service answers {}", response.status()).into())
        }
    }
}
