//! Decides when this replica subscribes to the cluster's reply topic, when it polls it, and which messages there are new taps.
//!
//! A subscription brings a tap at once, and counts as one request however long it lasts. But a proxy can buffer it, and it can die
//! silently. Polls find what it misses, and also show whether ntfy works. They share the rate limit with pages, and behind one address all
//! replicas share it too. So followers poll rarely, unless the leader cannot.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use chat::Millis;
use chat::limits::PHONE_PAGE_MILLIS;
use chat::pager::{PhonePage, ServiceFailure, ServiceId};

use crate::replica::paging::channels::calls::{Call, PhoneAction};
use crate::replica::paging::channels::signer::Signer;
use crate::wire::paging::ServiceState;

/// The seconds between two subscriptions, by how many have failed in a row.
const SUBSCRIBE_PAUSES: [u64; 6] = [10, 10, 30, 60, 120, 300];
/// A subscription that lasts this long has not failed.
const STABLE_AFTER: Duration = Duration::from_secs(60);
/// ntfy.sh writes its cache every 1.5 s. A message from just before a subscription is neither in there nor live.
const CACHE_DELAY: Duration = Duration::from_secs(3);
/// The shortest time between two polls that the results of other calls bring about.
const POLL_PAUSE_MIN: Duration = Duration::from_secs(5);
/// What is polled before the cluster has a reply topic. The access rules for that topic cover it.
const PROBE_TOPIC: &str = "plainsong-replies-probe";
/// The number of tokens that are remembered. A forgotten one costs a log entry without effect.
const SEEN_MAX: usize = 1_024;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Leader,
    /// With how ntfy works for the leader.
    Follower(ServiceState),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Subscription {
    #[default]
    None,
    Requested,
    Open,
}

#[derive(Debug, Default)]
pub(super) struct Replies {
    /// The result of the last poll.
    pub state: ServiceState,
    /// How many polls before it had the same result.
    repeats: usize,
    last_poll: Option<Instant>,
    /// When to poll at the latest, apart from the regular pause.
    extra_poll: Option<Instant>,
    is_polling: bool,
    subscription: Subscription,
    subscribed_at: Option<Instant>,
    failed_subscriptions: usize,
    /// Until when a page that this replica has sent can be acknowledged.
    awaited_until: Option<Instant>,
    seen: BTreeSet<(Millis, String)>,
}

impl Replies {
    pub fn on_page_sent(&mut self, now: Instant) {
        self.awaited_until = Some(now + Duration::from_millis(PHONE_PAGE_MILLIS));
    }

    pub fn on_subscribed(&mut self, now: Instant) {
        if self.subscription == Subscription::Requested {
            self.subscription = Subscription::Open;
            self.extra_poll = Some(now + CACHE_DELAY);
        }
    }

    pub fn on_subscription_ended(&mut self, now: Instant) {
        if std::mem::take(&mut self.subscription) == Subscription::Open {
            self.poll_by(now);
        }
        let was_stable = self.subscribed_at.is_some_and(|time| time + STABLE_AFTER <= now);
        self.failed_subscriptions =
            if was_stable { 0 } else { (self.failed_subscriptions + 1).min(SUBSCRIBE_PAUSES.len() - 1) };
    }

    pub fn update_subscription(&mut self, signer: &Signer, role: Role, now: Instant) -> Option<PhoneAction> {
        if !self.is_responsible(role, now) && self.awaited_until <= Some(now) {
            return (std::mem::take(&mut self.subscription) != Subscription::None).then_some(PhoneAction::Unsubscribe);
        }
        let pause = Duration::from_secs(SUBSCRIBE_PAUSES[self.failed_subscriptions]);
        let is_refused = self.state == ServiceState::Fails(ServiceFailure::InvalidToken);
        if self.subscription != Subscription::None
            || is_refused
            || self.subscribed_at.is_some_and(|time| now < time + pause)
        {
            return None;
        }
        self.subscription = Subscription::Requested;
        self.subscribed_at = Some(now);
        Some(PhoneAction::Subscribe(signer.reply_topic()))
    }

    pub fn poll_by(&mut self, time: Instant) {
        self.extra_poll = Some(self.extra_poll.map_or(time, |other| other.min(time)));
    }

    /// Polls soon if another call contradicts the last poll. After a rate limit, that would only take a request from the pages.
    pub fn on_other_call(&mut self, failure: Option<ServiceFailure>, now: Instant) {
        if failure.is_some() != self.state.failure().is_some() && failure != Some(ServiceFailure::RateLimit) {
            let is_urgent = failure == Some(ServiceFailure::InvalidToken);
            self.poll_by(self.last_poll.filter(|_| !is_urgent).map_or(now, |last| last + POLL_PAUSE_MIN));
        }
    }

    /// Returns the poll to make now, if one is due. [`Self::on_polled`] must follow.
    pub fn take_due_poll(&mut self, signer: Option<&Signer>, role: Role, now: Instant) -> Option<Call> {
        let is_responsible = self.is_responsible(role, now);
        let pause = Duration::from_secs(self.poll_pause_seconds(role, is_responsible, signer.is_some()));
        if self.is_polling
            || self.extra_poll.take_if(|time| *time <= now).is_none()
                && self.last_poll.is_some_and(|last| now < last + pause)
        {
            return None;
        }
        self.is_polling = true;
        self.last_poll = Some(now);
        let topic = signer.map_or_else(|| ServiceId::parse(PROBE_TOPIC).expect("it is plain"), Signer::reply_topic);
        let wants_taps = signer.is_some() && (is_responsible || self.subscription != Subscription::None);
        Some(Call::ReadTopic { topic, seconds: if wants_taps { PHONE_PAGE_MILLIS / 1_000 } else { 1 } })
    }

    pub fn on_polled(&mut self, failure: Option<ServiceFailure>) {
        let state = failure.map_or(ServiceState::Works, ServiceState::Fails);
        if failure.is_none() && self.state.failure().is_some() {
            self.failed_subscriptions = 0;
        }
        self.repeats = if state == self.state { self.repeats + 1 } else { 0 };
        self.state = state;
        self.is_polling = false;
    }

    /// Returns whether taps can be lost unless this replica reads them.
    fn is_responsible(&self, role: Role, now: Instant) -> bool {
        match role {
            Role::Leader | Role::Follower(ServiceState::Fails(_)) => true,
            Role::Follower(ServiceState::Unknown) => self.awaited_until > Some(now),
            Role::Follower(ServiceState::Works) => false,
        }
    }

    fn poll_pause_seconds(&self, role: Role, is_responsible: bool, has_phones: bool) -> u64 {
        match (self.state.failure(), role) {
            // ntfy forgives one failed login in a minute, which must suffice for five replicas.
            (Some(ServiceFailure::InvalidToken), Role::Leader | Role::Follower(ServiceState::Works)) => {
                [15, 30, 90][self.repeats.min(2)]
            }
            (Some(ServiceFailure::InvalidToken), _) => 900,
            (Some(failure), Role::Leader) if failure.is_refusal() => 20,
            (Some(failure), _) if failure.is_refusal() => 90,
            (Some(_), _) => 10,
            (None, _) if !is_responsible => 300,
            (None, _) if has_phones && self.subscription != Subscription::Open => 10,
            (None, _) => 30,
        }
    }

    /// Returns the page of a token, unless that is forged, expired or known.
    pub fn admit(&mut self, signer: &Signer, token: String, now: Millis) -> Option<PhonePage> {
        let page = signer.verify(&token).filter(|page| now < page.expires)?;
        let is_new = self.seen.insert((page.expires, token));
        if self.seen.len() > SEEN_MAX {
            self.seen.pop_first();
        }
        is_new.then_some(page)
    }
}
