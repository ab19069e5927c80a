//! Requests `oncall.watchdog_url` when the replica says so. The URL is a secret, so it is never logged.

use std::cell::RefCell;
use std::io;
use std::time::Duration;

use chat::pager::ServiceFailure;
use http_body_util::Full;
use hyper::{Request, Uri};
use plainsong_replica::replica::events::Event;
use rustls::pki_types::CertificateDer;
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::timeout;

use super::worker::start_tasks;
use crate::actors::envelope::ActorSender;
use crate::outbound::{HttpClient, failure_of, with_causes};

/// The time limit for one request. With an interval of at least a second, it also bounds the number of requests in flight.
const REQUEST_MAX: Duration = Duration::from_secs(15);

/// A handle to the thread that makes the requests. Dropping it ends the thread.
#[derive(Debug)]
pub struct Watchdog(UnboundedSender<()>);

struct Requester {
    url: Uri,
    client: HttpClient,
    replicator: ActorSender<Event>,
    last_failure: RefCell<Option<String>>,
}

impl Watchdog {
    pub fn start(
        url: Uri,
        authorities: Vec<CertificateDer<'static>>,
        replicator: ActorSender<Event>,
    ) -> io::Result<Self> {
        let requester = || Requester {
            url,
            client: HttpClient::from_env(authorities),
            replicator,
            last_failure: RefCell::default(),
        };
        start_tasks("watchdog", requester, async |requester, ()| requester.run().await).map(Self)
    }

    pub fn request(&self) {
        self.0.send(()).expect("a panic aborts the process");
    }
}

impl Requester {
    /// Makes one request, and logs when its outcome changes.
    async fn run(&self) {
        let silence = |_| Err((ServiceFailure::NoAnswer, format!("no answer within {REQUEST_MAX:?}")));
        let (cause, failure) = timeout(REQUEST_MAX, self.get()).await.unwrap_or_else(silence).err().unzip();
        self.replicator.do_send(Event::WatchdogAnswered(cause));
        if self.last_failure.replace(failure.clone()) != failure {
            match failure {
                Some(why) => log::warn!("the request to `oncall.watchdog_url` failed: {why}"),
                None => log::info!("`oncall.watchdog_url` answers again"),
            }
        }
    }

    /// A failure comes with details for the log.
    async fn get(&self) -> Result<(), (ServiceFailure, String)> {
        let request = Request::get(&self.url).body(Full::default()).expect("the URL is valid");
        let response = self.client.fetch(request).await.map_err(|error| (failure_of(&error), with_causes(&*error)))?;
        let status = response.status();
        let failure = match status.as_u16() {
            // Healthchecks answers so for an unknown check, which can never raise an alarm.
            200 if response.body().starts_with(b"OK (not found)") => {
                return Err((ServiceFailure::InvalidToken, "the service does not know this check".to_owned()));
            }
            200..300 => return Ok(()),
            408 | 429 | 500.. => ServiceFailure::Broken,
            _ => ServiceFailure::InvalidToken,
        };
        Err((failure, format!("the service answers {status}")))
    }
}
