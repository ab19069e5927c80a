//! The channel of ntfy, which limits each address in three ways: its requests, its messages in a day, and its failed logins.

mod quota;
mod replies;

use std::time::{Duration, Instant};

use chat::Command;
use chat::pager::{Contact, ContactMethod, ContactState, NtfyServer, PhoneEntry, PhonePage, ServiceFailure, ServiceId};

use super::calls::{Button, Call, CallId, CallResult, Content, PhoneAction};
use super::queue::{CallQueue, Priority};
use super::service::{EndedPages, Requester, act, state_at_leader, write};
use super::signer::Signer;
use crate::replica::events::Action;
use crate::replica::paging::context::{Cx, now};
use crate::replica::paging::reasons::PageReason;
use crate::wire::paging::ServiceState;
use quota::Quota;
use replies::{Replies, Role};

pub(super) const CONNECTIONS_MAX: usize = 8;
/// By default, ntfy allows a burst of requests, and then one in each interval.
const INTERVAL: Duration = Duration::from_secs(5);
const BURST: u32 = 60;
/// After this many failed logins in a row, only polls and test pages try the token. ntfy locks an address out after 30.
const FAILED_LOGINS_MAX: u32 = 3;
/// How far back the poll before a step looks. Older taps are found by the regular polls.
const RECENT_SECONDS: u64 = 120;

#[derive(Debug)]
pub(crate) struct Ntfy {
    queue: CallQueue<Purpose>,
    ended: EndedPages,
    replies: Replies,
    quota: Quota,
    /// When ntfy allows a whole burst again.
    rested_at: Option<Instant>,
    failed_logins: u32,
    /// When the newest poll before a step began, and the newest that has succeeded.
    recent_poll: Option<Instant>,
    taps_known_at: Option<Instant>,
    /// The taps whose entries are being written.
    unlogged_taps: Vec<PhonePage>,
}

#[derive(Debug)]
enum Purpose {
    Ring(Requester),
    Notify,
    RegularPoll,
    /// It began at this time.
    RecentPoll(Instant),
    Quota,
}

impl Default for Ntfy {
    fn default() -> Self {
        Self {
            queue: CallQueue::new(ContactMethod::Ntfy, CONNECTIONS_MAX),
            ended: Vec::new(),
            replies: Replies::default(),
            quota: Quota::default(),
            rested_at: None,
            failed_logins: 0,
            recent_poll: None,
            taps_known_at: None,
            unlogged_taps: Vec::new(),
        }
    }
}

impl Ntfy {
    /// Returns whether all taps from before `time` are in the log.
    pub fn has_logged_taps_until(&self, time: Instant) -> bool {
        self.taps_known_at >= Some(time) && self.unlogged_taps.is_empty()
    }

    pub(super) fn state(&self) -> ServiceState {
        match self.replies.state {
            ServiceState::Works if self.quota.is_exhausted() => ServiceState::Fails(ServiceFailure::Quota),
            state => state,
        }
    }

    /// The rate limit holds no page back, because the server may have a higher one.
    pub(super) fn ring(
        &mut self,
        cx: &mut Cx<'_>,
        requester: Requester,
        signer: &Signer,
        to: &Contact,
        page: &PhonePage,
        content: Content,
    ) {
        let at = cx.now.at;
        let refusal = match content {
            Content::Page { .. } if self.is_backing_off() => Some(ServiceFailure::InvalidToken),
            Content::Page { is_repeat, .. } => {
                (is_repeat && !self.quota.admit_repeat(now(cx))).then_some(ServiceFailure::Reserved)
            }
            _ => (!self.has_spare_request(at)).then_some(ServiceFailure::RateLimit),
        };
        if let Some(failure) = refusal {
            cx.act(Action::ExplainPage(Box::new(PageReason::SparesNtfy(failure))));
            return self.ended.push((requester, refusal));
        }
        let priority = if content == Content::Test { Priority::Other } else { Priority::Page };
        let button = (to.state == ContactState::Active)
            .then(|| Button { topic: signer.reply_topic(), token: signer.token(page) });
        self.call(Call::Publish { topic: to.address.clone(), content, button }, priority, Purpose::Ring(requester), at);
    }

    /// Sends a notification that does not ring, unless pages need what it would use up.
    pub(super) fn notify(&mut self, cx: &Cx<'_>, topic: ServiceId, content: Content) {
        if self.has_spare_request(cx.now.at) && !self.is_backing_off() && !self.quota.is_low(now(cx)) {
            self.call(Call::Publish { topic, content, button: None }, Priority::Other, Purpose::Notify, cx.now.at);
        }
    }

    /// Polls for the latest taps, unless pages need the request. Returns whether it has.
    pub(super) fn poll_recent(&mut self, signer: &Signer, now: Instant) -> bool {
        if self.recent_poll != Some(now) && self.has_spare_request(now) && !self.is_backing_off() {
            self.recent_poll = Some(now);
            let call = Call::ReadTopic { topic: signer.reply_topic(), seconds: RECENT_SECONDS };
            self.call(call, Priority::Other, Purpose::RecentPoll(now), now);
        }
        self.recent_poll == Some(now)
    }

    /// There is no `signer` before the cluster's first phone.
    pub(super) fn tick(&mut self, cx: &mut Cx<'_>, signer: Option<&Signer>) {
        let at = cx.now.at;
        let role = if cx.paging_term().is_some() {
            Role::Leader
        } else {
            Role::Follower(state_at_leader(cx, ContactMethod::Ntfy))
        };
        if let Some(action) = signer.and_then(|signer| self.replies.update_subscription(signer, role, at)) {
            act(cx, action);
        }
        if let Some(call) = self.replies.take_due_poll(signer, role, at) {
            self.call(call, Priority::Probe, Purpose::RegularPoll, at);
        }
        if self.replies.state == ServiceState::Works && self.quota.take_due_read(at) {
            // This does not count towards the rate limit.
            self.queue.push(Call::ReadQuota, Priority::Poll, Purpose::Quota, at);
        }
    }

    pub(super) fn on_answer(&mut self, cx: &Cx<'_>, id: CallId, answer: CallResult) {
        let at = cx.now.at;
        let purpose = self.queue.end(id, at);
        let failure = answer.as_ref().err().copied();
        if let Purpose::Quota = purpose {
            return self.quota.on_read(&answer, now(cx), at);
        }
        match failure {
            None => self.failed_logins = 0,
            Some(ServiceFailure::InvalidToken) => self.failed_logins += 1,
            Some(_) => {}
        }
        match purpose {
            Purpose::RegularPoll => {
                self.quota.on_polled(at);
                return self.replies.on_polled(failure);
            }
            Purpose::RecentPoll(began) if failure.is_none() => self.taps_known_at = self.taps_known_at.max(Some(began)),
            Purpose::Ring(requester) => {
                self.ended.push((requester, failure));
                self.quota.on_published(failure, now(cx));
                if failure.is_none() {
                    self.replies.on_page_sent(at);
                }
            }
            Purpose::Notify => self.quota.on_published(failure, now(cx)),
            Purpose::RecentPoll(_) | Purpose::Quota => {}
        }
        self.replies.on_other_call(failure, at);
    }

    /// Handles a message in the reply topic.
    pub(super) fn on_token(&mut self, cx: &mut Cx<'_>, signer: &Signer, token: String) {
        if let Some(page) = self.replies.admit(signer, token, now(cx)) {
            self.unlogged_taps.push(page.clone());
            write(cx, PhoneEntry::Acknowledged(page));
        }
    }

    pub(super) fn on_tap_logged(&mut self, page: &PhonePage) {
        self.unlogged_taps.retain(|other| other != page);
    }

    pub(super) fn on_subscribed(&mut self, now: Instant) {
        self.replies.on_subscribed(now);
    }

    pub(super) fn on_subscription_ended(&mut self, now: Instant) {
        self.replies.on_subscription_ended(now);
    }

    pub(super) fn on_token_changed(&mut self, now: Instant) {
        self.failed_logins = 0;
        self.replies.poll_by(now);
    }

    /// Begins the calls that have a connection, and returns the pages that have ended.
    pub(super) fn advance(&mut self, cx: &mut Cx<'_>) -> EndedPages {
        for purpose in self.queue.dropped.drain(..) {
            if let Purpose::Ring(requester) = purpose {
                self.ended.push((requester, Some(ServiceFailure::NoAnswer)));
            }
        }
        while let Some((id, call)) = self.queue.pop() {
            act(cx, PhoneAction::Call(id, call));
        }
        std::mem::take(&mut self.ended)
    }

    /// A page also gets 403 if only its own topic is closed, so the polls must have failed too.
    fn is_backing_off(&self) -> bool {
        self.failed_logins >= FAILED_LOGINS_MAX
            && self.replies.state == ServiceState::Fails(ServiceFailure::InvalidToken)
    }

    /// Half of the burst is kept for pages and the regular polls.
    fn has_spare_request(&self, now: Instant) -> bool {
        self.rested_at < Some(now + INTERVAL * BURST / 2)
    }

    fn call(&mut self, call: Call, priority: Priority, purpose: Purpose, now: Instant) {
        self.rested_at = Some((self.rested_at.unwrap_or(now).max(now) + INTERVAL).min(now + INTERVAL * BURST));
        self.queue.push(call, priority, purpose, now);
    }
}

/// Has the leader log its server, unless that is the `logged` one.
pub(super) fn record_server(cx: &mut Cx<'_>, logged: Option<NtfyServer>) {
    if !cx.is_active_leader() || cx.draft.is_open() || !cx.paging_setups.has_service(cx.id(), ContactMethod::Ntfy) {
        return;
    }
    let public_url = &cx.paging_setups.own().ntfy_url;
    let server = NtfyServer::at_both(public_url, &cx.settings.ntfy_url);
    if logged != Some(server) {
        let public = Some(NtfyServer::at(public_url));
        cx.write_unawaited(&Command::Phone(Box::new(PhoneEntry::Server(server, public))));
    }
}

#[cfg(test)]
mod tests {
    use chat::pager::PhoneKey;

    use super::*;

    #[test]
    fn polls_before_steps_leave_half_of_the_burst_to_pages() {
        let signer = Signer { key: PhoneKey([1; 16]), cluster: None };
        let mut ntfy = Ntfy::default();
        let start = Instant::now();
        assert_eq!(
            (0..60).filter(|millis| ntfy.poll_recent(&signer, start + Duration::from_millis(*millis))).count(),
            31
        );
        assert!(ntfy.poll_recent(&signer, start + 2 * INTERVAL));
    }
}
