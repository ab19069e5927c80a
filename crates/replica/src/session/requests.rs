//! Decides when each request of a connection starts.
//!
//! There are two kinds of requests. *Writes* (`send`, `erase`, `ack`), and `ping`, start as they arrive,
//! many at once. Their replies wait in [`Replies`] for earlier ones. All other requests read or change the connection's state, and a
//! `send` that mentions a person on call reads first. Each of them is a *barrier*: it starts when all earlier requests are answered, and
//! later ones wait for it. So requests take effect in line order, even if the Replicator answers reads and writes in another order.
//!
//! A `create` or a `login` that does not end with `ok` logs the connection out. Otherwise the lines after it would take effect under the
//! former account.
//!
//! [`Replies`]: crate::session::replies::Replies

use core::net::IpAddr;

use bytes::BytesMut;
use chat::requests;
use chat::{
    ByeCode, Command, ErrCode, Key, KeyLogin, LineItem, Mentions, MessageExtras, MessageId, Name, OkLine, Outcome,
    Parsed, Reply, Request, RetryCode,
};

use super::barriers::is_pipelined;
use super::core::{SessionCore, SessionPhase};
use super::handlers::pictures::{self, PictureRequest};
use super::handlers::{changes, files};
use super::limits::REQUESTS_MAX;
use super::messages::{FileRequest, PostedReply, RetryLater, SessionResponse, Slot};
use crate::session::limits::credit::{CreditDecision, ENTRY_BYTES};
use crate::session::limits::pace;
use crate::session::limits::window::IN_FLIGHT_BYTES_MAX;

/// The most bytes that the key and the recipient's name of a write in flight take.
const WRITE_FIELDS_BYTES: usize = chat::limits::KEY_BYTES_MAX + chat::limits::NAME_BYTES_MAX;

/// Returns the client address from a proxy's first line, as HAProxy writes it: `PROXY TCP4 192.0.2.7 10.0.0.1 4000 6667`. That line gets no
/// answer. Returns `proxy` itself for `PROXY UNKNOWN`, and `None` for any other line.
fn parse_proxy_header(line: &str, proxy: IpAddr) -> Option<IpAddr> {
    match line.strip_prefix("PROXY ")?.split(' ').collect::<Vec<_>>()[..] {
        ["UNKNOWN", ..] => Some(proxy),
        ["TCP4" | "TCP6", source, _, _, _] => source.parse().ok(),
        _ => None,
    }
}

/// Returns what is needed to refuse a line without parsing it: its key, and whether it tries to log in.
fn inspect(item: &LineItem) -> (Option<Key>, bool) {
    match item {
        LineItem::Line(line) => (requests::key(line), requests::is_login_attempt(line.as_bytes())),
        LineItem::TooLong { is_login_attempt } | LineItem::NotUtf8 { is_login_attempt } => (None, *is_login_attempt),
        LineItem::Http => (None, false),
    }
}

impl SessionCore {
    /// Starts as many of the buffered requests as the limits allow.
    pub(super) fn begin_requests(&mut self) {
        self.paced_until = None;
        while self.input.may_have_lines() && self.may_begin() {
            let has_room = self.has_room_for_request();
            if !has_room && self.input.waits() {
                self.is_stopped = true;
                return;
            }
            let Some((arrived_at, item)) = self.input.next(self.now) else { return };
            self.active = self.now;
            if let LineItem::Line(line) = &item {
                self.notice_forwarding(line);
            }
            if let Some(proxy) = self.proxy.take() {
                let named = if let LineItem::Line(line) = &item { parse_proxy_header(line, proxy) } else { None };
                self.actions.client = Some(named.unwrap_or(proxy));
                if named.is_none() {
                    self.input.put_back(arrived_at, item);
                }
                return;
            }
            let verdict = match &mut self.pace {
                Some(pace) if has_room => pace.verdict(self.now, arrived_at),
                _ => pace::RateDecision::Begin,
            };
            let is_begun = match verdict {
                _ if !has_room => {
                    self.is_stopped = true;
                    false
                }
                pace::RateDecision::Begin => self.begin(&item),
                pace::RateDecision::Wait(until) => {
                    self.paced_until = Some(until);
                    false
                }
                pace::RateDecision::SlowDown => self.slow_down(&item),
                pace::RateDecision::Flood => {
                    self.pending_bye = Some((ByeCode::Flood, "far too many requests, for too long"));
                    self.quit();
                    true
                }
            };
            if !is_begun {
                self.input.put_back(arrived_at, item);
                return;
            }
            if let (Some(pace), pace::RateDecision::Begin) = (&mut self.pace, verdict) {
                pace.begun(self.now);
            }
        }
    }

    /// Refuses a request that came too fast.
    fn slow_down(&mut self, item: &LineItem) -> bool {
        let rate = self.pace.as_ref().map_or(0, |pace| pace.rate());
        let text = format!("more than {rate} requests a second; nothing was done, wait a second");
        self.refuse(item, &Reply::retry(RetryCode::SlowDown, text))
    }

    /// Stops taking requests, and drops the remaining input.
    fn quit(&mut self) {
        self.phase = SessionPhase::Quitting;
        self.input.forget();
    }

    fn may_begin(&self) -> bool {
        self.phase == SessionPhase::Serving
            && self.barrier.is_none()
            && self.actions.client.is_none()
            && (self.replies.is_empty() || !self.next_line_is_blocked)
            && self.replies.len() < REQUESTS_MAX
            && self.replies.in_flight_bytes() < IN_FLIGHT_BYTES_MAX
    }

    fn has_room_for_request(&self) -> bool {
        let held = self.held();
        let waits = !self.replies.is_empty();
        self.memory.may_begin(&held)
            && (!waits || self.memory.may_wait(&held, self.replies.grows_by(WRITE_FIELDS_BYTES)))
    }

    /// Starts one request. Returns `false` if it must wait until earlier ones are answered, or until there is room for its answer.
    fn begin(&mut self, item: &LineItem) -> bool {
        self.next_line_is_blocked = false;
        let line = match item {
            LineItem::Line(line) => line,
            LineItem::TooLong { .. } => return self.refuse(item, &Reply::err(ErrCode::TooLong)),
            LineItem::NotUtf8 { .. } => return self.refuse(item, &Reply::err(ErrCode::NotUtf8)),
            LineItem::Http => {
                let text = "this port does not speak HTTP; open the web port in a browser, or use nc here";
                self.end(Some((ByeCode::NotHttp, text)));
                return true;
            }
        };
        if self.config.send_only
            && let Some((key, asked)) = FileRequest::read(line)
        {
            return self.begin_posted(item, key, |ctx, me| files::file(ctx, me, asked));
        }
        if self.config.send_only
            && let Some((key, asked)) = PictureRequest::read(line)
        {
            return self.begin_posted(item, key, |ctx, me| pictures::picture(ctx, me, asked));
        }
        if self.config.send_only
            && let Some((key, reply)) = PostedReply::read(line)
        {
            return self.begin_posted(item, Some(key), |ctx, me| changes::posted_reply(ctx, me, reply));
        }
        if self.config.send_only
            && let Some(Ok(name)) = line.strip_prefix("calendar|").map(Name::fold_either)
        {
            return self.begin_calendar(item, name);
        }
        if self.config.send_only
            && self.principal.is_none()
            && let Some(login) = KeyLogin::parse(line)
        {
            return self.begin_key_login(login);
        }
        // No barrier is under way, so the login is that of all earlier requests.
        let is_logged_in = self.principal.is_some();
        let from_monitor = if self.config.send_only { requests::parse_from_monitor(line, is_logged_in) } else { None };
        let may_mention = from_monitor.is_none();
        let Parsed { key, op, request } = from_monitor.unwrap_or_else(|| super::local_times::parse(line, is_logged_in));
        self.ops.add(op);
        match request.and_then(|request| self.allows(&request).map(|()| request)) {
            Err(refusal) => self.refuse(item, &refusal.into()),
            Ok(request) if is_pipelined(&request) => self.begin_pipelined(key, line.len(), request, may_mention),
            Ok(request) => {
                self.next_line_is_blocked = !self.replies.is_empty();
                let prints_pages = op.expects_page(&request) || matches!(request, Request::Deliver { .. });
                if self.next_line_is_blocked || prints_pages && !self.has_room_for_page() {
                    return false;
                }
                self.barrier_op = op;
                self.begin_barrier(key, line.len(), request);
                true
            }
        }
    }

    /// Starts a request that need not wait for earlier ones. A message with a monitor's prefix is a hook's, and may not mention anyone.
    fn begin_pipelined(&mut self, key: Option<Key>, cost: usize, request: Request, may_mention: bool) -> bool {
        let principal = self.principal.clone();
        let command = match (request, principal) {
            (Request::Send { to, text }, Some(principal)) => {
                let mentions = if may_mention { Mentions::of(text.as_str()) } else { Mentions::default() };
                let mut context = MessageExtras { mentions, ..MessageExtras::default() };
                if self.config.send_only {
                    context.mentions.drop_aliases_of_all();
                }
                Command::Send { principal, key: key.clone(), to, text, context }
            }
            (Request::Erase { ids }, Some(principal)) => Command::Erase { principal, key: key.clone(), ids },
            (Request::Ack { id }, Some(principal)) => return self.begin_ack(key, cost, principal, id),
            (Request::Manual, _) => {
                self.mailbox.switch_to_manual_ack();
                return self.answer_now(key.as_ref(), &Reply::Ok(OkLine::Ack { id: MessageId(0) }));
            }
            (Request::Ping { text }, _) => {
                let text = text.as_ref().map_or("", |text| text.as_str());
                return self.answer_now(key.as_ref(), &Reply::Ok(OkLine::Ping { text }));
            }
            (Request::Quit, _) => {
                let is_answered = self.answer_now(key.as_ref(), &Reply::Ok(OkLine::Quit));
                if is_answered {
                    self.quit();
                }
                return is_answered;
            }
            _ => unreachable!("the request is a barrier, or was checked to need a login"),
        };
        if matches!(&command, Command::Send { context, .. } if context.mentions.may_mean_on_call()) {
            return self.begin_on_call_message(cost, command);
        }
        match self.credit.verdict(self.replies.in_flight_bytes(), (cost + ENTRY_BYTES) as u64) {
            CreditDecision::Go => self.write(key.as_ref(), cost, command),
            CreditDecision::CheckFirst if self.replies.is_empty() => self.check_before_write(key, cost, command),
            CreditDecision::Wait | CreditDecision::CheckFirst => {
                self.next_line_is_blocked = true;
                return false;
            }
        }
        true
    }

    /// Answers a request at once. Returns `false` if its reply would have to wait for earlier ones, and there is no room to queue it.
    fn answer_now(&mut self, key: Option<&Key>, reply: &Reply<'_>) -> bool {
        if self.replies.is_empty() {
            self.output.reply(key, reply);
            return true;
        }
        let mut group = BytesMut::new();
        reply.write(key, &mut group);
        self.next_line_is_blocked = group.len() > self.memory.message_reserve()
            || !self.memory.may_wait(&self.held(), self.replies.grows_by(group.len()));
        if !self.next_line_is_blocked {
            let Slot(slot) = self.next_slot();
            self.replies.add(slot, &group);
        }
        !self.next_line_is_blocked
    }

    /// Refuses a line with `reply`. Returns `false` if there is no room to queue the reply, like [`SessionCore::answer_now`].
    pub(super) fn refuse(&mut self, item: &LineItem, reply: &Reply<'_>) -> bool {
        let (key, is_login_attempt) = inspect(item);
        if is_login_attempt && self.principal.is_some() {
            self.refuse_login(key.as_ref(), reply);
            return true;
        }
        self.answer_now(key.as_ref(), reply)
    }

    /// Passes an answer to the pipelined request in `slot`. Returns whether [`Replies`](crate::session::replies::Replies) had such a
    /// request.
    pub(super) fn take_answer(&mut self, slot: Slot, result: &Result<SessionResponse, RetryLater>) -> bool {
        match result {
            Ok(SessionResponse::Outcome(outcome)) => {
                let under_way = self.replies.in_flight_bytes();
                let is_answer = self.replies.answer(slot.0, Ok(outcome));
                match outcome {
                    Outcome::Refused(_) => self.credit.refused(),
                    // An `ack` is never refused, so it earns no credit for writes that can be.
                    Outcome::Acked(id) => self.mailbox.unacked.acked(*id),
                    _ => self.credit.accepted(under_way - self.replies.in_flight_bytes()),
                }
                is_answer
            }
            Ok(SessionResponse::Left) => self.replies.release_held(slot.0),
            Ok(_) => false,
            Err(later) => {
                if later.code == RetryCode::Busy {
                    self.credit.slowed();
                }
                self.replies.answer(slot.0, Err((later.code, &later.text)))
            }
        }
    }

    /// Refuses all requests that have not started, because the replica is shutting down. Returns `false` if some still wait for room in the
    /// output.
    pub(super) fn refuse_lines(&mut self) -> bool {
        while self.has_room_for_request() {
            let Some((_, item)) = self.input.next(self.now) else { return true };
            let (key, is_login_attempt) = inspect(&item);
            if is_login_attempt {
                // The reply does not wait for the replica to confirm this, because no later request is started.
                self.leave();
            }
            let reply = Reply::retry(RetryCode::Draining, "this replica is shutting down; try another one");
            self.answer_now(key.as_ref(), &reply);
        }
        self.is_stopped = true;
        false
    }
}
