//! Carries out the requests of monitors at whichever replica can serve them. [`Failover`] decides which replicas are asked.

use std::cell::{Cell, RefCell};
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use actix::Recipient;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use plainsong_consensus::ReplicaId;
use plainsong_replica::session::SessionConfig;
use plainsong_replica::wire::handshake::Credentials;
use tokio::sync::watch;
use tokio::time::{sleep_until, timeout};

use super::HttpListener;
use super::session_pipe::SessionPipe;
use crate::actors::clients::client_listener::SessionFactory;
use crate::actors::directory::Shared;
use crate::actors::links::Identity;
use crate::actors::links::relay::{RelayHandler, RelayLinks};
use crate::actors::links::relay_lines::{LogProgress, RelayCall, RelayReply};
use crate::actors::messages::OfferCall;
use crate::http::posts::failover::{Effect, FAILOVER_MAX, Failover, LastSettled, NoReply, Step, Target, order_targets};
use crate::http::posts::reply::{PostReply, RefusedPost, final_line};

/// How long a replica that stops waits for the requests that it is passing on.
const FINISH_MAX: Duration = Duration::from_secs(3);

/// What a replica needs to pass requests on, and to serve those of its peers. It also exists without a web port.
pub struct Relay {
    links: RelayLinks,
    session_factory: Rc<SessionFactory>,
    pub(super) shared: Arc<Shared>,
    pub(super) credentials: Credentials,
    pub(super) offers: Recipient<OfferCall>,
    /// The peer that last settled a request.
    proven: Cell<Option<ReplicaId>>,
    settled: RefCell<LastSettled>,
    /// Has a receiver for each [`MonitorSession`].
    in_progress: watch::Sender<()>,
}

impl Relay {
    pub fn new(identity: Identity, session_factory: Rc<SessionFactory>, offers: Recipient<OfferCall>) -> Self {
        Self {
            shared: Arc::clone(&identity.shared),
            credentials: identity.access.credentials.clone(),
            offers,
            links: RelayLinks::new(identity),
            session_factory,
            proven: Cell::new(None),
            settled: RefCell::default(),
            in_progress: watch::Sender::default(),
        }
    }

    /// Returns the function that serves the calls of peers.
    pub fn handler(self: &Rc<Self>) -> RelayHandler {
        let relay = Rc::clone(self);
        Rc::new(move |call| Box::pin(Rc::clone(&relay).answer_peer(call)))
    }

    /// Waits for the requests in progress. A shutdown would not, because they may have no session at this replica.
    pub async fn finish(&self) {
        let _ = timeout(FINISH_MAX, self.in_progress.closed()).await;
    }

    pub(super) fn progress(&self) -> LogProgress {
        LogProgress { format: self.shared.introduction().uses, committed: self.shared.commit.load(Ordering::Relaxed) }
    }

    async fn answer_peer(self: Rc<Self>, call: RelayCall) -> RelayReply {
        // The peer has fitted the text to its own limit, which may be higher.
        let mut config = SessionConfig::clone(&self.session_factory.limits().session);
        config.line_bytes = config.line_bytes.max(call.request.as_ref().map_or(0, String::len));
        match timeout(FAILOVER_MAX, self.ask_locally(&Cell::new(None), &config, &call)).await {
            Ok(Ok(reply)) => reply,
            Ok(Err(_)) | Err(_) => RelayReply { progress: self.progress(), reply: Err(RefusedPost::unknown()) },
        }
    }

    /// Carries out a call at this replica. `idle` keeps a session that is logged in and has no unanswered request.
    async fn ask_locally(
        &self,
        idle: &Cell<Option<SessionPipe>>,
        config: &SessionConfig,
        call: &RelayCall,
    ) -> Result<RelayReply, NoReply> {
        let (pipe, reply) = if let (Some(mut pipe), Some(request)) = (idle.take(), &call.request) {
            let reply = pipe.ask(request).await.ok_or(NoReply::Lost)?;
            (pipe, reply)
        } else {
            let mut pipe = SessionPipe::open(&self.session_factory, call.client, config);
            let mut reply = pipe.ask(&call.login).await.ok_or(NoReply::NotSent)?;
            if let Some(request) = call.request.as_ref().filter(|_| reply.is_ok()) {
                reply = pipe.ask(request).await.ok_or(NoReply::Lost)?;
            }
            (pipe, reply)
        };
        idle.set(reply.is_ok().then_some(pipe));
        Ok(RelayReply { progress: self.progress(), reply })
    }
}

/// The login of a monitor for one HTTP request, which is not tied to one replica.
pub(super) struct MonitorSession {
    call: RelayCall,
    local: Cell<Option<SessionPipe>>,
    /// The replica that settled the previous request, and so gets the next one first.
    served_by: Option<Target>,
    /// The progress of that replica's log. The local log may be hours behind.
    pub(super) progress: LogProgress,
    _in_progress: watch::Receiver<()>,
}

impl MonitorSession {
    pub(super) fn new(relay: &Relay, client: IpAddr, login: String) -> Self {
        Self {
            call: RelayCall { client, login, request: None },
            local: Cell::new(None),
            served_by: None,
            progress: relay.progress(),
            _in_progress: relay.in_progress.subscribe(),
        }
    }

    /// Makes a request, which must have an idempotency key if it changes anything, and returns its reply. Without a request, it
    /// checks the login.
    pub(super) async fn ask(
        &mut self,
        listener: &HttpListener,
        config: &SessionConfig,
        request: Option<&str>,
    ) -> PostReply {
        let relay = &listener.relay;
        let mut targets = match listener.condition().await {
            Some(health) => order_targets(health.unhealthy_reason.is_none(), &health.links, relay.proven.get()),
            None => vec![Target::Local],
        };
        targets.sort_by_key(|target| Some(*target) != self.served_by);
        let effect = if request.is_some_and(|line| line.starts_with('@')) { Effect::Write } else { Effect::Read };
        let mut failover = Failover::new(targets, effect, Instant::now());
        self.call.request = request.map(str::to_owned);
        let attempt = async |target| match target {
            Target::Local => (target, relay.ask_locally(&self.local, config, &self.call).await),
            Target::Peer(id) => (target, relay.links.call(id, &self.call).await),
        };
        let mut attempts = FuturesUnordered::new();
        let (target, RelayReply { progress, reply }) = loop {
            let step = failover.next_step(&relay.settled.borrow(), Instant::now());
            match step {
                Step::Ask(target) => attempts.push(attempt(target)),
                Step::GiveUp(refused) => return Err(refused),
                Step::Wait(until) => tokio::select! {
                    biased;
                    Some((target, result)) = attempts.next() => match result {
                        Ok(answer) => {
                            if failover.record_reply(target, &answer.reply, Instant::now()) {
                                break (target, answer);
                            }
                            log::debug!("{target:?} does not serve a monitor: {}", final_line(&answer.reply));
                        }
                        Err(why) => failover.record_failure(target, why, Instant::now()),
                    },
                    () = sleep_until(until.into()) => {}
                },
            }
        };
        if let Target::Peer(id) = target {
            relay.proven.set(Some(id));
        }
        relay.settled.borrow_mut().insert((target, effect), Instant::now());
        self.served_by = Some(target);
        self.progress = progress;
        reply
    }
}
