//! Simulates ntfy and Pushover, with their limits and their faults. [`super::phones`] has the people who get their notifications.

use std::collections::BTreeMap;

use chat::pager::{ContactMethod, PageResult, ServiceFailure, ServiceId};
use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::replica::paging::PageId;
use plainsong_replica::replica::paging::channels::{Call, CallAnswer, CallId, Content, PhoneAction, PhoneEvent};

use super::phones::Notification;
use crate::checkers::{Channel, ensure};
use crate::world::{Event, MS, SECOND, Time, World};

/// The time after which the server gives up a call.
pub const CALL_TIMEOUT: Time = 10 * SECOND;
/// Pushover's shortest pause between two polls of a receipt, and before a retry.
pub const PUSHOVER_PAUSE: Time = 5 * SECOND;
/// ntfy allows each host a burst of requests, and then one in each interval.
const NTFY_BURST: u64 = 60;
const NTFY_INTERVAL: Time = 5 * SECOND;
const NTFY_MESSAGES: u64 = 17_280;
/// The time after which the server gives up a silent subscription.
const SILENCE_MAX: Time = 55 * SECOND;

/// How a service treats the calls of one host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ServiceState {
    #[default]
    Works,
    Hangs,
    /// A call has its effect, but gets no answer.
    LosesAnswers,
    Fails(ServiceFailure),
    /// Calls work, but a subscription brings nothing, as behind a proxy that buffers.
    Buffers,
    /// Calls hang, and a subscription falls silent without an error.
    Unreachable,
}

#[derive(Default)]
pub struct Services {
    states: BTreeMap<(usize, ContactMethod), ServiceState>,
    /// Whether the states count although the random faults have ended.
    pub is_outage_staged: bool,
    /// Each call that was made, with its time.
    pub calls: Vec<(Time, Call)>,
    /// What has reached the phones. A receipt is a position here.
    pub notifications: Vec<Notification>,
    /// The time, the topic and the text of each message that others than replicas have published at ntfy.
    replies: Vec<(Time, ServiceId, String)>,
    /// The process on each host that has subscribed, and its topic.
    subscribers: BTreeMap<usize, (u64, ServiceId)>,
    /// When ntfy allows each host a whole burst again.
    rested_at: BTreeMap<usize, Time>,
}

/// The answer to a call, on its way to the process.
#[derive(Debug)]
pub struct CallEnd {
    id: CallId,
    method: ContactMethod,
    page: Option<PageId>,
    answer: Result<CallAnswer, ServiceFailure>,
}

impl World {
    pub fn set_service(&mut self, host: usize, method: ContactMethod, state: ServiceState) {
        self.note(|| format!("{method} for host {host}: {state:?}"));
        if self.services.states.insert((host, method), state) == Some(ServiceState::Fails(ServiceFailure::InvalidToken))
        {
            // Only a new token repairs that.
            self.post_to_current(host, ReplicaEvent::Phone(PhoneEvent::TokenChanged(method)));
        }
        if method == ContactMethod::Ntfy
            && state != ServiceState::Works
            && let Some((life, _)) = self.services.subscribers.remove(&host)
        {
            let is_silent = matches!(state, ServiceState::Buffers | ServiceState::Unreachable);
            self.post_phone_event_after(
                if is_silent { SILENCE_MAX } else { MS },
                host,
                life,
                PhoneEvent::SubscriptionEnded,
            );
        }
    }

    pub fn set_service_everywhere(&mut self, method: ContactMethod, state: ServiceState) {
        for host in 0..self.scenario.hosts {
            self.set_service(host, method, state);
        }
    }

    pub fn run_phone_action(&mut self, host: usize, life: u64, action: PhoneAction) {
        match action {
            PhoneAction::Call(id, call) => self.begin_call(host, life, id, call),
            PhoneAction::Unsubscribe => _ = self.services.subscribers.remove(&host),
            PhoneAction::Subscribe(topic) => {
                if self.admit(host, ContactMethod::Ntfy, true) != ServiceState::Works {
                    return self.post_phone_event(host, life, PhoneEvent::SubscriptionEnded);
                }
                self.post_phone_event(host, life, PhoneEvent::Subscribed);
                for text in self.services.replies_since(&topic, 0) {
                    self.post_phone_event(host, life, PhoneEvent::Reply(text));
                }
                self.services.subscribers.insert(host, (life, topic));
            }
        }
    }

    /// Publishes a message at ntfy, as a phone or a stranger does.
    pub(super) fn publish(&mut self, topic: &ServiceId, text: &str) {
        self.services.replies.push((self.now, topic.clone(), text.to_owned()));
        for (host, (life, _)) in self.services.subscribers.clone().into_iter().filter(|(_, (_, to))| to == topic) {
            self.post_phone_event(host, life, PhoneEvent::Reply(text.to_owned()));
        }
    }

    fn post_phone_event(&mut self, host: usize, life: u64, event: PhoneEvent) {
        let latency = self.rng.u64(MS..50 * MS);
        self.post_phone_event_after(latency, host, life, event);
    }

    fn post_phone_event_after(&mut self, latency: Time, host: usize, life: u64, event: PhoneEvent) {
        self.after(latency, Event::Post { host, life, mail: Box::new(ReplicaEvent::Phone(event)) });
    }

    /// Counts a request towards the rate limit if it `is_limited`, and returns how it is treated.
    fn admit(&mut self, host: usize, method: ContactMethod, is_limited: bool) -> ServiceState {
        if self.faults_stopped && !self.services.is_outage_staged {
            return ServiceState::Works;
        }
        if method == ContactMethod::Ntfy && is_limited {
            let rested_at = self.services.rested_at.entry(host).or_default();
            if *rested_at > self.now + (NTFY_BURST - 1) * NTFY_INTERVAL {
                return ServiceState::Fails(ServiceFailure::RateLimit);
            }
            *rested_at = self.now.max(*rested_at) + NTFY_INTERVAL;
        }
        self.services.state(host, method)
    }

    fn begin_call(&mut self, host: usize, life: u64, id: CallId, call: Call) {
        let method = call.method();
        let mut page = None;
        if let Call::Publish { topic: to, content, .. } | Call::Send { user: to, content, .. } = &call
            && let Content::Page { page: sent, .. } = content
        {
            let model = &self.checkers.model;
            if let Some(owners) = self.owners_of(to) {
                let owners = Vec::from_iter(owners.iter().map(|owner| model.name_of(*owner)));
                ensure!(NoSkips, owners.contains(&sent.account.as_str()), "{sent:?} goes to a phone of {owners:?}");
            }
            self.on_page_sent(host, sent, Channel::Phone(method));
            page = Some(sent.id);
        }
        self.checkers.paging.check_call(self.pager(host), method);
        let (took, has_failed) = self.draw_delivery(CALL_TIMEOUT);
        let is_message = matches!(call, Call::Publish { .. } | Call::Send { .. });
        let (took, answer) = match self.admit(host, method, call != Call::ReadQuota) {
            ServiceState::Hangs | ServiceState::Unreachable => (CALL_TIMEOUT, Err(ServiceFailure::NoAnswer)),
            ServiceState::LosesAnswers => (CALL_TIMEOUT, self.serve(host, &call).and(Err(ServiceFailure::NoAnswer))),
            ServiceState::Fails(failure) if is_message || failure != ServiceFailure::Quota => (took, Err(failure)),
            _ if has_failed => (took, Err(ServiceFailure::Broken)),
            _ => (took, self.serve(host, &call)),
        };
        if let (Call::ReadTopic { topic, seconds }, Ok(_)) = (&call, &answer) {
            for text in self.services.replies_since(topic, self.now.saturating_sub(seconds * SECOND)) {
                self.post_phone_event_after(took / 2, host, life, PhoneEvent::Reply(text));
            }
        }
        if answer == Err(ServiceFailure::InvalidToken) {
            for (_, notification) in self.services.concerned_by(&call) {
                notification.was_refused = true;
            }
        }
        self.note(|| format!("host {host} calls {call:?}: {answer:?} after {took} us"));
        self.services.calls.push((self.now, call));
        self.after(took, Event::CallEnded { host, life, end: Box::new(CallEnd { id, method, page, answer }) });
    }

    /// Executes a call that has arrived. Pushover knows no user whose key begins with `x`.
    fn serve(&mut self, host: usize, call: &Call) -> Result<CallAnswer, ServiceFailure> {
        match call {
            Call::Send { user, .. } | Call::Validate { user } if user.as_str().starts_with('x') => {
                return Err(ServiceFailure::InvalidKey);
            }
            Call::Publish { topic, content, button } => self.notify_phone(host, topic, content, button.clone(), None),
            Call::Send { user, content, tag } => {
                let receipt = ServiceId::parse(&self.services.notifications.len().to_string()).expect("digits");
                self.notify_phone(host, user, content, None, tag.clone());
                if tag.is_some() {
                    return Ok(CallAnswer::Receipt(receipt));
                }
            }
            Call::ReadTopic { .. } | Call::Validate { .. } => {}
            Call::ReadQuota => {
                let is_exhausted = !self.faults_stopped
                    && self.services.state(host, ContactMethod::Ntfy) == ServiceState::Fails(ServiceFailure::Quota);
                return Ok(CallAnswer::Quota {
                    limit: NTFY_MESSAGES,
                    remaining: if is_exhausted { 0 } else { NTFY_MESSAGES },
                });
            }
            Call::Poll { .. } => {
                let (receipt, polled) =
                    self.services.concerned_by(call).next().expect("Pushover has issued the receipt");
                let last = polled.polls.insert(host, self.now);
                ensure!(
                    Services,
                    last.is_none_or(|last| last + PUSHOVER_PAUSE <= self.now),
                    "host {host} polls {receipt} too soon after {last:?}"
                );
                if polled.is_tapped {
                    return Ok(CallAnswer::AcknowledgedBy(polled.address.clone()));
                }
                if !polled.is_ringing(self.now) {
                    return Ok(CallAnswer::Expired);
                }
            }
            Call::Cancel { .. } => {
                for (_, notification) in self.services.concerned_by(call) {
                    notification.is_cancelled = true;
                    self.checkers.paging.count("cancelled_pages");
                }
            }
        }
        Ok(CallAnswer::Done)
    }

    pub fn on_call_ended(&mut self, host: usize, life: u64, CallEnd { id, method, page, answer }: CallEnd) {
        if self.replica(host, life).is_none() {
            return;
        }
        let pager = self.pager(host);
        self.checkers.paging.record_answer(self.now, pager, method);
        if method == ContactMethod::Ntfy {
            self.checkers.paging.record_ntfy_answer(self.now, pager, &answer);
        }
        if let Some(page) = page.filter(|_| self.checkers.has_model()) {
            let outcome =
                answer.as_ref().map_or_else(|failure| PageResult::Service(method, *failure), |_| PageResult::Accepted);
            self.checkers.paging.record_end(pager, page, Channel::Phone(method), outcome);
        }
        self.post(host, life, ReplicaEvent::Phone(PhoneEvent::Answered(id, answer)));
    }
}

impl Services {
    pub fn state(&self, host: usize, method: ContactMethod) -> ServiceState {
        self.states.get(&(host, method)).copied().unwrap_or_default()
    }

    fn replies_since(&self, topic: &ServiceId, since: Time) -> Vec<String> {
        self.replies
            .iter()
            .filter(|(time, to, _)| *time >= since && to == topic)
            .map(|(.., text)| text.clone())
            .collect()
    }

    /// Returns the notifications that a poll or a cancellation names, with their receipts.
    fn concerned_by(&mut self, call: &Call) -> impl Iterator<Item = (usize, &mut Notification)> {
        self.notifications.iter_mut().enumerate().filter(move |(at, one)| match call {
            Call::Poll { receipt } => receipt.as_str().parse() == Ok(*at),
            Call::Cancel { tag } => one.tag.as_ref() == Some(tag),
            _ => false,
        })
    }
}
