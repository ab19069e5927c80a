//! Makes requests of the line protocol on behalf of an HTTP request.

use std::borrow::Cow;
use std::cell::{OnceCell, RefCell};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use chat::limits::KEYS_PER_ACCOUNT_MAX;
use chat::pager::Arrival;
use chat::{AccountId, ErrCode, Key, Millis, Name, Reading, Refusal, RetryCode};
use hyper::body::Incoming;
use plainsong_replica::replica::fair_use::user::User;
use plainsong_replica::session::limits::pace::RateDecision;
use plainsong_replica::session::{Recoveries, SessionConfig, Standing};
use tokio::sync::Mutex;
use tokio::time::{sleep_until, timeout};
use xxhash_rust::xxh3::xxh3_64;

use super::HttpListener;
use super::body::arrive;
use super::keeping::{KeepingSession, is_outage};
use super::memory::{BodyMemory, SharedBodies};
use super::origin::{RequestOrigin, WebClient};
use super::relay::MonitorSession;
use super::session_pipe::SessionPipe;
use crate::actors::links::relay_lines::LogProgress;
use crate::actors::threads::bodies::BodyThread;
use crate::http::posts::rate_limit::PostRateLimiter;
use crate::http::posts::readings::{RecordedReadings, reading_line};
use crate::http::posts::reminders::{AlertDeduplicator, Likeness};
use crate::http::posts::reply::{AcceptedKey, Attempts, PostReply, PostResult, RefusedPost, Success};
use crate::http::posts::sender::Sender;
use crate::text::key_of;

/// The maximum size of a `POST` body, which is enough for about 600 alerts.
const BODY_BYTES_MAX: usize = 1 << 20;
/// The maximum size of a body that is parsed on the serving thread. A longer one goes to the `BodyThread`.
const SHORT_BYTES_MAX: usize = 16 << 10;
/// How long to try to find out whether a message was stored.
const OUTCOME_MAX: Duration = Duration::from_secs(10);
/// How long the response to a request may wait for its reading to be recorded.
const READING_MAX: Duration = Duration::from_secs(1);
/// The pause between two tries.
const AGAIN_PAUSE: Duration = Duration::from_millis(200);

/// The state that all `POST` requests at a web port share.
#[derive(Default)]
pub(super) struct PostState {
    paces: RefCell<PostRateLimiter>,
    reminders: RefCell<AlertDeduplicator>,
    readings: RefCell<RecordedReadings>,
    pub(super) bodies: SharedBodies,
    /// The thread that parses long bodies. It is started for the first one.
    body_thread: OnceCell<BodyThread>,
    /// The lock that an upload holds while it is checked against `limits.files_total` and stored.
    pub(super) counting: Mutex<()>,
}

impl PostState {
    /// Parses a body with `read`. A long one is parsed on another thread, where its time is charged to `user`.
    pub(super) async fn parse<T: Send + 'static>(
        &self,
        user: User,
        body: Arc<Vec<u8>>,
        read: impl FnOnce(&[u8]) -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, RefusedPost> {
        if body.len() <= SHORT_BYTES_MAX {
            return Ok(read(&body)?);
        }
        let thread = match self.body_thread.get() {
            Some(thread) => thread,
            None => BodyThread::start()
                .map(|thread| self.body_thread.get_or_init(|| thread))
                .map_err(|_| RefusedPost::busy())?,
        };
        Ok(timeout(OUTCOME_MAX, thread.read(user, body, read)).await.map_err(|_| RefusedPost::busy())??)
    }
}

/// Where the changes of an HTTP request are submitted.
pub(super) enum PostSession {
    /// At this replica, for an ordinary message.
    Local(SessionPipe),
    /// At any replica that serves, for paging.
    Monitor(MonitorSession),
    /// At this replica, after none could serve. Every request then fails, although it may be kept.
    Keeping(KeepingSession),
}

impl PostSession {
    /// Returns whether a request that has failed may be kept, so that the following ones must still be made.
    pub(super) fn is_keeping(&self) -> bool {
        matches!(self, Self::Keeping(_))
    }
}

/// The state of one HTTP request that acts for an account.
pub(super) struct PostContext<'a> {
    pub(super) listener: &'a HttpListener,
    pub(super) client: IpAddr,
    pub(super) config: Cow<'a, SessionConfig>,
    sender: Sender,
    recoveries: Recoveries,
    /// What the login has found out about the sender's integration key.
    accepted: OnceCell<AcceptedKey>,
    /// Whether the message has been submitted, and so may have been stored.
    is_begun: bool,
}

impl<'a> PostContext<'a> {
    pub(super) fn new(
        listener: &'a HttpListener,
        client: WebClient,
        config: &'a SessionConfig,
        sender: Sender,
    ) -> Self {
        let stricter = client.is_from_outside.then(|| config.for_stranger()).flatten();
        let config = stricter.map_or(Cow::Borrowed(config), Cow::Owned);
        Self {
            listener,
            client: client.address,
            config,
            sender,
            recoveries: client.recoveries,
            accepted: OnceCell::new(),
            is_begun: false,
        }
    }

    /// Records what a successful login has found out about an integration key.
    fn finish_login(&self, login: Success) -> Result<(), RefusedPost> {
        if let Sender::Key(_) = self.sender {
            let PostResult::KeyAccepted(key) = login.result else { return Err(RefusedPost::busy()) };
            self.accepted.get_or_init(|| key);
        }
        Ok(())
    }

    fn accepted(&self) -> &AcceptedKey {
        self.accepted.get().expect("the sender has logged in with an integration key")
    }

    /// Returns the name under which the sender posts. It must have logged in.
    pub(super) fn name(&self) -> &Name {
        match &self.sender {
            Sender::Account(credentials) => &credentials.name,
            Sender::Key(_) => &self.accepted().name,
        }
    }

    /// Returns the room of the sender's routing key, which is `named` in it unless it is an integration key.
    pub(super) fn routed_room(&self, named: Option<Name>) -> Name {
        named.unwrap_or_else(|| self.accepted().room.clone())
    }

    /// Makes the sender's idempotency key private to it. The state keeps those of all programs of a room together.
    pub(super) fn scope_key(&self, key: Key) -> Key {
        match &self.sender {
            Sender::Account(_) => key,
            Sender::Key(_) => key_of(&[&"program", &self.name().as_str(), &key.as_str()]),
        }
    }

    /// Returns under which label the sender's limits are counted. Each key has its own, because other rooms can use the same name.
    fn limit_label(&self) -> String {
        match &self.sender {
            Sender::Account(credentials) => credentials.name.to_string(),
            Sender::Key(_) => format!("@{}", self.accepted().id),
        }
    }

    /// Opens a session and logs in as the sender.
    pub(super) async fn log_in(&self) -> Result<SessionPipe, RefusedPost> {
        let entering = async {
            let mut session = SessionPipe::open(&self.listener.session_factory, self.client, &self.config);
            let entered = session.ask(&self.sender.login()).await.ok_or_else(|| self.late())??;
            self.finish_login(entered).map(|()| session)
        };
        timeout(OUTCOME_MAX, entering).await.unwrap_or_else(|_| Err(self.late()))
    }

    /// Logs in like [`Self::log_in`], but at another replica if this one cannot serve.
    pub(super) async fn log_in_monitor(&self) -> Result<PostSession, RefusedPost> {
        // Another replica does not learn that the sender is a stranger, so this one applies the rules for its login.
        let is_stranger = self.config.standing == Standing::Stranger;
        if is_stranger && self.sender.lacks_password() {
            return Err(Refusal::stranger_without_password().into());
        }
        let hide_name = |refused: RefusedPost| {
            let tells_of_account = refused.is_err(ErrCode::NoSuchUser) || refused.is_err(ErrCode::WrongPassword);
            let has_name = matches!(self.sender, Sender::Account(_));
            if is_stranger && has_name && tells_of_account { Refusal::login_failed().into() } else { refused }
        };
        let mut session = MonitorSession::new(&self.listener.relay, self.client, self.sender.login());
        match session.ask(self.listener, &self.config, None).await.map_err(hide_name) {
            Ok(entered) => self.finish_login(entered).map(|()| PostSession::Monitor(session)),
            Err(refused) => self.fall_back(refused).await,
        }
    }

    /// Logs in at this replica alone, if the cluster has `refused` because it cannot serve.
    async fn fall_back(&self, refused: RefusedPost) -> Result<PostSession, RefusedPost> {
        if !is_outage(&refused) {
            return Err(refused);
        }
        let login = self.sender.login();
        let config = SessionConfig { keeps_alerts: Some(self.recoveries), ..SessionConfig::clone(&self.config) };
        let pipe = SessionPipe::open(&self.listener.session_factory, self.client, &config);
        let (session, entered) = KeepingSession::open(pipe, &login, refused).await?;
        self.finish_login(entered).map(|()| PostSession::Keeping(session))
    }

    /// Returns the progress of the log at the replica that serves `session`.
    fn progress(&self, session: &PostSession) -> LogProgress {
        match session {
            PostSession::Local(_) | PostSession::Keeping(_) => self.listener.relay.progress(),
            PostSession::Monitor(session) => session.progress,
        }
    }

    /// Returns when a monitor's request arrived.
    pub(super) async fn arrival(&self, session: &PostSession, origin: RequestOrigin) -> Option<Arrival> {
        if matches!(session, PostSession::Local(_)) {
            return None;
        }
        Some(origin.stamp(self.listener.condition().await.and_then(|health| health.clock_off).unwrap_or(0)))
    }

    /// Returns the user that is charged for the body's memory and time. The web port knows an account only by its name.
    pub(super) fn user(&self) -> User {
        User::from(self.client).logged_in(AccountId(xxh3_64(self.limit_label().as_bytes())))
    }

    /// Receives the body, and parses it with `read`. A long body is parsed on another thread.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        body: &mut Incoming,
        read: impl FnOnce(&[u8]) -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, RefusedPost> {
        let state = &self.listener.posts;
        BodyMemory::lend(&state.bodies, self.user(), async |memory| {
            let body = arrive(body, memory, BODY_BYTES_MAX).await?;
            state.parse(self.user(), Arc::new(body), read).await
        })
        .await
    }

    /// Submits the first request of an alert notification, and returns the key that it used with the reply. A copy gets the
    /// reply of its original.
    pub(super) async fn submit_notification(
        &mut self,
        session: &mut PostSession,
        first: &Key,
        likeness: Likeness,
        line: impl Fn(&Key) -> String,
    ) -> Result<(Key, Success), RefusedPost> {
        let health = self.listener.condition().await.ok_or_else(|| self.late())?;
        // To a clock that is ahead of the others, even a request that was just stored would look old.
        let clock_ahead = health.clock_off.and_then(|off| u64::try_from(off).ok()).unwrap_or(0);
        let committed = health.committed.max(self.progress(session).committed);
        let reminders = &self.listener.posts.reminders;
        let mut key = reminders.borrow().newest(first);
        // No chain is longer than the number of keys that an account keeps.
        for _ in 0..=KEYS_PER_ACCOUNT_MAX {
            let answer = self.submit(session, &line(&key), true).await?;
            let now = Millis(Millis::from_system_time(SystemTime::now()).0.saturating_sub(clock_ahead));
            let stored = answer.stored();
            match stored.and_then(|stored| reminders.borrow_mut().next(first, &key, &stored, likeness, committed, now))
            {
                Some(next) => key = next,
                None => return Ok((key, answer)),
            }
        }
        Err(self.late())
    }

    /// Submits a change within the account's rate limit and a time limit. With `retries`, it retries
    /// while the outcome is unknown. For a monitor it always does, and at last has it kept.
    pub(super) async fn submit(&mut self, session: &mut PostSession, line: &str, retries: bool) -> PostReply {
        self.pace().await?;
        loop {
            match session {
                PostSession::Local(pipe) => {
                    let storing = timeout(OUTCOME_MAX, self.store(pipe, line, retries));
                    return storing.await.map_err(|_| RefusedPost::unknown())?;
                }
                PostSession::Monitor(monitor) => match monitor.ask(self.listener, &self.config, Some(line)).await {
                    Ok(answer) => return Ok(answer),
                    Err(refused) => *session = self.fall_back(refused).await?,
                },
                PostSession::Keeping(keeping) => return Err(keeping.keep(line).await),
            }
        }
    }

    /// Submits a message. With `retries`, it retries while the outcome is unknown.
    pub(super) async fn store(&mut self, session: &mut SessionPipe, line: &str, retries: bool) -> PostReply {
        self.is_begun = true;
        let mut attempts = Attempts::default();
        loop {
            let last = session.ask(line).await.ok_or_else(|| self.late())?;
            if !(attempts.should_retry(&last) && retries) {
                return last;
            }
            sleep_until((Instant::now() + AGAIN_PAUSE).into()).await;
        }
    }

    /// Records how a request with an integration key was understood, if that is news. `answer` may name its message.
    /// After a failure, the key's next request tries again.
    pub(super) async fn record_reading(&self, session: &mut PostSession, reading: Reading, answer: Option<&Success>) {
        let Some(key) = self.accepted.get() else { return };
        let recorded = &self.listener.posts.readings;
        if !recorded.borrow().is_news(key.id, reading) {
            return;
        }
        let line = reading_line(&key.room, key.id, reading, answer.and_then(Success::stored).map(|stored| stored.id));
        let recording = async {
            match session {
                PostSession::Local(pipe) => pipe.ask(&line).await.is_some_and(|reply| reply.is_ok()),
                PostSession::Monitor(session) => session.ask(self.listener, &self.config, Some(&line)).await.is_ok(),
                PostSession::Keeping(_) => false,
            }
        };
        if timeout(READING_MAX, recording).await.unwrap_or(false) {
            recorded.borrow_mut().insert(key.id, reading);
        }
    }

    /// Sends a read-only request to `session`.
    pub(super) async fn ask(&self, session: &mut SessionPipe, line: &str) -> PostReply {
        timeout(OUTCOME_MAX, session.ask(line)).await.ok().flatten().ok_or_else(|| self.late())?
    }

    /// Waits until the account's rate limit allows another request.
    pub(super) async fn pace(&self) -> Result<(), RefusedPost> {
        let Some(rate) = self.config.requests_per_second else { return Ok(()) };
        let came = Instant::now();
        loop {
            let verdict = self.listener.posts.paces.borrow_mut().next(&self.limit_label(), rate, came, Instant::now());
            match verdict {
                RateDecision::Begin => return Ok(()),
                RateDecision::Wait(until) => sleep_until(until.into()).await,
                RateDecision::SlowDown | RateDecision::Flood => {
                    let text = format!("more than {rate} requests a second; wait a second, and send it again");
                    return Err(RefusedPost::retry(RetryCode::SlowDown, &text));
                }
            }
        }
    }

    /// Returns the refusal of a request that timed out: `UNKNOWN` if the message may have been stored, and `BUSY` otherwise.
    pub(super) fn late(&self) -> RefusedPost {
        if self.is_begun { RefusedPost::unknown() } else { RefusedPost::busy() }
    }
}
