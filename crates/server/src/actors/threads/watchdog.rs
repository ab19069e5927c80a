//! Requests `oncall.watchdog_url` when the replica says so. The URL is a secret, so it is never logged.

use std::cell::RefCell;
use std::io;
use std::time::Duration;

use http_body_util::Full;
use hyper::{Request, Uri};
use rustls::pki_types::CertificateDer;
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::timeout;

use super::worker::start_tasks;
use crate::outbound::{AnyError, HttpClient, with_causes};

/// The time limit for one request. With an interval of at least a second, it also bounds the number of requests in flight.
const REQUEST_MAX: Duration = Duration::from_secs(15);

/// A handle to the thread that makes the requests. Dropping it ends the thread.
#[derive(Debug)]
pub struct Watchdog(UnboundedSender<()>);

struct Requester {
    url: Uri,
    client: HttpClient,
    last_failure: RefCell<Option<String>>,
}

impl Watchdog {
    pub fn start(url: Uri, authorities: Vec<CertificateDer<'static>>) -> io::Result<Self> {
        let requester =
            || Requester { url, client: HttpClient::from_env(authorities), last_failure: RefCell::default() };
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
        let response = self.client.fetch(Request::get(&self.url).body(Full::default())?).await?;
        if response.status().is_success() {
            Ok(())
        } else {
            Err(format!("the service answers {}", response.status()).into())
        }
    }
}
