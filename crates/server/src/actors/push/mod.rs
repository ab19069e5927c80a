//! Sends pushes to the push services of browsers (RFC 8030), in a thread of its own. The replica decides which, and bounds how many
//! are under way: [`plainsong_replica::replica::notifications::pushes`]. The pushes of pages are bounded here, apart from all others.
//!
//! An account chooses the URL. So the host must be in `push.hosts`, its certificate must be valid for that name, and no redirect is
//! followed. A client learns only whether its own test notification was accepted.

mod answer;
mod client;
mod failure_log;
pub mod keys;
mod page_slots;
mod request;

use std::cell::RefCell;
use std::io;
use std::time::{Duration, Instant, SystemTime};

use chat::{Endpoint, PushHosts};
use plainsong_replica::replica::events::Event;
use plainsong_replica::replica::notifications::pushes::{OutgoingPush, PushContent, PushEnd};
use plainsong_replica::replica::paging::PagePush;
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::timeout;

use super::threads::worker::start_tasks;
use crate::actors::envelope::ActorSender;
use client::PushClient;
use failure_log::{FailureLog, PushFailure};
use keys::Tokens;
pub use page_slots::PAGE_PUSHES_MAX;
use page_slots::PageSlots;
use request::PlainPush;

/// How long the push of a page waits for a slot before it fails. With the time limit of the attempt, it ends sooner than a command that
/// hangs, so it delays escalation no more than that.
const PAGE_SLOT_WAIT_MAX: Duration = Duration::from_secs(15);

/// A handle to the thread that sends Web Push requests. The thread ends when this is dropped.
#[derive(Debug)]
pub struct Pusher(UnboundedSender<PushJob>);

/// A push for the thread to send.
#[derive(Debug)]
enum PushJob {
    Ordinary(Box<OutgoingPush>),
    Page(Box<PagePush>),
}

/// The state that all attempts to send a push share.
struct PushSender {
    hosts: PushHosts,
    contact: String,
    client: PushClient,
    tokens: RefCell<Tokens>,
    failures: RefCell<FailureLog>,
    page_slots: PageSlots,
    replicator: ActorSender<Event>,
}

impl Pusher {
    /// Starts the thread that sends Web Push requests. `contact` says how push services reach the operator, and may be empty.
    pub fn start(hosts: PushHosts, contact: String, replicator: ActorSender<Event>) -> io::Result<Self> {
        let sender = || PushSender {
            hosts,
            contact,
            client: PushClient::from_env(),
            tokens: RefCell::default(),
            failures: RefCell::default(),
            page_slots: PageSlots::default(),
            replicator,
        };
        let jobs = start_tasks("push", sender, async |sender, job: PushJob| match job {
            PushJob::Ordinary(push) => sender.send(&push).await,
            PushJob::Page(push) => sender.send_page(&push).await,
        });
        jobs.map(Self)
    }

    /// Begins one attempt to send a notification to its push service. An [`Event::PushEnded`] follows, or an [`Event::PushTestEnded`] for a
    /// test notification.
    pub fn begin(&self, push: Box<OutgoingPush>) {
        self.0.send(PushJob::Ordinary(push)).expect("a panic aborts the process");
    }

    /// Begins the only attempt to send a page to one subscription. An [`Event::PagePushEnded`] follows.
    pub fn begin_page(&self, push: Box<PagePush>) {
        self.0.send(PushJob::Page(push)).expect("a panic aborts the process");
    }
}

impl PushSender {
    async fn send(&self, push: &OutgoingPush) {
        let endpoint = push.subscription.device.endpoint();
        let (end, failure) = self.attempt(PlainPush::ordinary(push), &endpoint).await;
        self.log(&endpoint.authority(), failure);
        let subscriber = (push.subscription.account, push.subscription.id);
        self.replicator.do_send(match push.content {
            PushContent::Test { .. } => Event::PushTestEnded(subscriber, end),
            PushContent::Message(..) | PushContent::TakenBack { .. } => Event::PushEnded(subscriber, end),
        });
    }

    async fn send_page(&self, push: &PagePush) {
        let endpoint = push.subscription.device.endpoint();
        let host = endpoint.authority();
        let (end, failure) = match timeout(PAGE_SLOT_WAIT_MAX, self.page_slots.take(&host)).await {
            Ok(_slot) => self.attempt(PlainPush::page(push), &endpoint).await,
            Err(_) => {
                let text = format!("misses a page, because earlier ones took more than {PAGE_SLOT_WAIT_MAX:?}");
                (PushEnd::Failed(None), Some(PushFailure { status: None, text }))
            }
        };
        self.log(&host, failure);
        self.replicator.do_send(Event::PagePushEnded(push.page.id, push.subscription.id, end));
    }

    /// Makes one attempt to send a push. Returns its outcome, and any problem with the host that the operator should know of.
    async fn attempt(&self, push: PlainPush<'_>, endpoint: &Endpoint<'_>) -> (PushEnd, Option<PushFailure>) {
        let unanswered = |text: &str| Some(PushFailure { status: None, text: text.to_owned() });
        if self.hosts.allow(endpoint).is_err() {
            return (PushEnd::Refused, unanswered("is not in `push.hosts`, so its subscriptions get nothing"));
        }
        let token = self.tokens.borrow_mut().get(push.key, &endpoint.authority(), &self.contact, SystemTime::now());
        let Some((token, request)) =
            token.as_ref().zip(token.as_ref().and_then(|it| request::build(push, endpoint, it)))
        else {
            return (PushEnd::Refused, unanswered("gets no push, because a stored key is not valid"));
        };
        let answer = match self.client.send(endpoint, request).await {
            Ok(answer) => answer,
            Err(why) => {
                return (
                    PushEnd::Failed(None),
                    unanswered(&format!("does not answer: {why}; pushes are tried again, except for pages")),
                );
            }
        };
        let end = answer.end(SystemTime::now());
        if matches!(end, PushEnd::Done | PushEnd::Gone) {
            return (end, None);
        }
        let mut text = format!("answers with status {}", answer.status.as_u16());
        let reason = answer.reason(&[endpoint.path, token]);
        if !reason.is_empty() {
            text += &format!(": {reason}");
        }
        if reason.contains("BadJwtToken") {
            text += "; check `push.contact`, and this machine's clock";
        }
        (end, Some(PushFailure { status: Some(answer.status), text }))
    }

    fn log(&self, host: &str, failure: Option<PushFailure>) {
        let mut failures = self.failures.borrow_mut();
        if let Some(PushFailure { status, text }) = failure {
            if failures.on_failure(host, status, Instant::now()) {
                log::warn!("Web Push: {host} {text}");
            }
        } else if failures.on_success(host) {
            log::info!("Web Push: {host} answers again");
        }
    }
}
