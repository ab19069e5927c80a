//! Makes the requests to ntfy and Pushover, in a thread of its own. The replica decides on them, and bounds their number.
//!
//! Requests and answers contain secrets, so neither is logged. A token is read for each request, so a new one needs no restart.

mod api;
mod wording;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use chat::pager::{ContactMethod, PageResult, ServiceFailure, ServiceId};
use http_body_util::BodyExt as _;
use hyper::Response;
use hyper::body::Incoming;
use plainsong_replica::replica::events::Event;
use plainsong_replica::replica::paging::channels::{Call, CallAnswer, Content, PhoneAction, PhoneEvent};
use rustls::pki_types::CertificateDer;
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::envelope::ActorSender;
use super::threads::worker::start_tasks;
use crate::config::PhoneService;
use crate::outbound::{AnyError, HttpClient, failure_of, with_causes};
use api::Api;

/// The time limit for a call, and for the beginning of a subscription.
const CALL_MAX: Duration = Duration::from_secs(10);
/// A subscription that is silent for this long is dead, because ntfy sends a line every 45 seconds.
const SILENCE_MAX: Duration = Duration::from_secs(55);
/// The rest of a longer line of the subscription is dropped. No token is that long.
const LINE_BYTES_MAX: usize = 4 << 10;
/// The pause after each reply, so that a flood in the reply topic cannot fill the replica's mailbox.
const REPLY_PAUSE: Duration = Duration::from_millis(1);
const TOKEN_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// A handle to the thread. Dropping it ends the thread.
#[derive(Debug)]
pub struct PhoneCaller(UnboundedSender<PhoneAction>);

struct Caller {
    services: Vec<PhoneService>,
    web_url: Option<String>,
    client: HttpClient,
    replicator: ActorSender<Event>,
    /// Dropping it ends the subscription.
    subscription: RefCell<Option<oneshot::Sender<()>>>,
    /// The last failure of each activity that is failing.
    failures: RefCell<BTreeMap<&'static str, String>>,
}

impl PhoneCaller {
    /// Starts the thread. `web_url` is the address of the web client, for links. `authorities` are those of `tls.ca`.
    pub fn start(
        services: Vec<PhoneService>,
        web_url: Option<String>,
        authorities: Vec<CertificateDer<'static>>,
        replicator: ActorSender<Event>,
    ) -> io::Result<Self> {
        let caller = || {
            tokio::task::spawn_local(watch_tokens(services.clone(), replicator.clone()));
            Caller {
                services,
                web_url,
                client: HttpClient::from_env(authorities),
                replicator,
                subscription: RefCell::default(),
                failures: RefCell::default(),
            }
        };
        start_tasks("phones", caller, async |caller: Rc<Caller>, action| caller.perform(action).await).map(Self)
    }

    pub fn perform(&self, action: PhoneAction) {
        self.0.send(action).expect("a panic aborts the process");
    }
}

impl Caller {
    const READING: &str = "subscribing to ntfy, which makes acknowledgements faster,";

    async fn perform(&self, action: PhoneAction) {
        match action {
            PhoneAction::Call(id, call) => {
                let answer = self.call(&call).await;
                self.log_call(&call, answer.as_ref().err());
                self.report(PhoneEvent::Answered(id, answer.map_err(|(failure, _)| failure)));
            }
            PhoneAction::Subscribe(topic) => {
                let (stop, stopped) = oneshot::channel();
                self.subscription.replace(Some(stop));
                tokio::select! {
                    _ = stopped => {}
                    ended = self.subscribe(&topic) => {
                        self.log_change(Self::READING, ended.err().map(|error| with_causes(&*error)));
                        self.report(PhoneEvent::SubscriptionEnded);
                    }
                }
            }
            PhoneAction::Unsubscribe => drop(self.subscription.take()),
        }
    }

    fn report(&self, event: PhoneEvent) {
        self.replicator.do_send(Event::Phone(event));
    }

    fn build<T>(
        &self,
        method: ContactMethod,
        build: impl FnOnce(Api<'_>) -> hyper::http::Result<T>,
    ) -> Result<T, String> {
        let service =
            self.services.iter().find(|service| service.method == method).expect("the replica knows its services");
        let token = service.read_token()?;
        let api = Api {
            url: &service.url,
            public_url: &service.public_url,
            token: token.as_ref().map(|token| token.trim()),
            web_url: self.web_url.as_deref(),
        };
        build(api).map_err(|error| error.to_string())
    }

    /// Makes a call. A failure comes with details for the log.
    async fn call(&self, call: &Call) -> Result<CallAnswer, (ServiceFailure, String)> {
        let request =
            self.build(call.method(), |api| api.request(call)).map_err(|why| (ServiceFailure::NotSetUp, why))?;
        let fetching = async {
            match call {
                Call::ReadTopic { .. } => self.client.stream(request, |response| self.read_poll(response)).await,
                _ => self.client.fetch(request).await,
            }
        };
        let response = match timeout(CALL_MAX, fetching).await {
            Ok(response) => response.map_err(|error| (failure_of(&error), with_causes(&*error)))?,
            Err(_) => return Err((ServiceFailure::NoAnswer, format!("waited {CALL_MAX:?}"))),
        };
        api::read_answer(call, response.status(), response.body())
            .map_err(|failure| (failure, format!("status {}", response.status())))
    }

    async fn subscribe(&self, topic: &ServiceId) -> Result<(), AnyError> {
        let request = self.build(ContactMethod::Ntfy, |api| api.subscribe(topic))?;
        let (begun, has_begun) = oneshot::channel();
        let reading = self.client.stream(request, async |mut response| {
            let _ = begun.send(());
            if !response.status().is_success() {
                return Err(format!("status {}", response.status()).into());
            }
            self.log_change(Self::READING, None);
            self.report(PhoneEvent::Subscribed);
            self.read_replies(response.body_mut()).await.map(drop)
        });
        tokio::select! {
            ended = reading => ended,
            Err(_) = timeout(CALL_MAX, has_begun) => Err(format!("no answer within {CALL_MAX:?}").into()),
        }
    }

    /// Reads the answer to a poll, which can be of any length. Only its first bytes stay in the response.
    async fn read_poll(&self, mut response: Response<Incoming>) -> Result<Response<Bytes>, AnyError> {
        let beginning = self.read_replies(response.body_mut()).await?;
        Ok(response.map(|_| beginning))
    }

    /// Reports each message in a body, and returns the body's first bytes.
    async fn read_replies(&self, body: &mut Incoming) -> Result<Bytes, AnyError> {
        let mut beginning = None;
        let mut line = Vec::new();
        while let Some(frame) = timeout(SILENCE_MAX, body.frame()).await? {
            let data = frame?.into_data().unwrap_or_default();
            beginning.get_or_insert_with(|| data.clone());
            for piece in data.split_inclusive(|byte| *byte == b'\n') {
                line.extend(piece.iter().take(LINE_BYTES_MAX - line.len()));
                if piece.ends_with(b"\n")
                    && let Some(text) = api::read_message(&std::mem::take(&mut line))
                {
                    self.report(PhoneEvent::Reply(text));
                    sleep(REPLY_PAUSE).await;
                }
            }
        }
        Ok(beginning.unwrap_or_default())
    }

    fn log_call(&self, call: &Call, failure: Option<&(ServiceFailure, String)>) {
        let why = failure
            .map(|(failure, details)| format!("{} ({details})", PageResult::Service(call.method(), *failure).reason()));
        match call {
            Call::Publish { content: Content::Page { page, .. }, .. }
            | Call::Send { content: Content::Page { page, .. }, .. } => {
                if page.is_retry {
                    self.log_change(
                        if call.method() == ContactMethod::Ntfy {
                            "retrying pages at ntfy"
                        } else {
                            "retrying pages at Pushover"
                        },
                        why,
                    );
                } else if let Some(why) = why {
                    log::warn!("paging {} for incident {} in {} failed: {why}", page.account, page.incident, page.room);
                }
            }
            Call::ReadTopic { .. } => self.log_change("reading acknowledgements from ntfy", why),
            Call::ReadQuota => self.log_change("reading the quota from ntfy", why),
            Call::Validate { .. } => self.log_change("checking the token and a user key at Pushover", why),
            Call::Publish { .. } => self.log_change("sending tests and notices to ntfy", why),
            Call::Send { .. } => self.log_change("sending tests and notices to Pushover", why),
            Call::Poll { .. } => self.log_change("reading acknowledgements from Pushover", why),
            Call::Cancel { .. } => self.log_change("cancelling pages at Pushover", why),
        }
    }

    fn log_change(&self, activity: &'static str, failure: Option<String>) {
        let mut failures = self.failures.borrow_mut();
        if let Some(why) = failure {
            if failures.insert(activity, why.clone()).as_ref() != Some(&why) {
                log::warn!("{activity} failed: {why}");
            }
        } else if failures.remove(activity).is_some() {
            log::info!("{activity} works again");
        }
    }
}

/// Tells the replica whenever a token changes, becomes unreadable, or becomes readable again. It runs until the thread ends.
async fn watch_tokens(services: Vec<PhoneService>, replicator: ActorSender<Event>) {
    let mut known = BTreeMap::new();
    let mut tokens = BTreeMap::new();
    let mut checks = tokio::time::interval(TOKEN_CHECK_INTERVAL);
    loop {
        checks.tick().await;
        let mut problems = BTreeMap::new();
        for service in &services {
            let token = service.read_token();
            problems.extend(token.clone().err().map(|problem| (service.method, problem)));
            if tokens.insert(service.method, token.clone()).is_some_and(|earlier| earlier != token) {
                replicator.do_send(Event::Phone(PhoneEvent::TokenChanged(service.method)));
            }
        }
        if problems != known {
            for problem in problems.values() {
                log::warn!("{problem}");
            }
            replicator.do_send(Event::Phone(PhoneEvent::TokensChecked(problems.keys().copied().collect())));
            known = problems;
        }
    }
}
