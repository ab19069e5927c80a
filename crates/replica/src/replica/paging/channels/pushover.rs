//! The channel of Pushover. It also *probes* the service, by validating one user key after the other, which sends no message.
//!
//! Pushover blocks addresses that repeat a request which it has refused. So a refused token is probed only rarely, and a refused key not
//! at all.

mod receipts;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use chat::pager::{
    Contact, ContactMethod, PhoneEntry, PhonePage, RingingPage, RingingStatus, ServiceFailure, ServiceId,
};
use chat::{Command, reads};
use plainsong_consensus::ReplicaId;

use super::calls::{Call, CallAnswer, CallId, CallResult, Content, PhoneAction};
use super::queue::{CallQueue, Priority};
use super::service::{EndedPages, Requester, act, read, state_at_leader, write};
use super::signer::Signer;
use crate::replica::paging::context::{Cx, PhoneTag, is_reachable, now};
use crate::wire::paging::ServiceState;
pub(crate) use receipts::PUSHOVER_PAUSE;
use receipts::Receipts;

/// Pushover allows no more.
pub(super) const CONNECTIONS_MAX: usize = 2;
const PROBE_INTERVAL: Duration = Duration::from_secs(30);
/// The interval while the service fails.
const FAILING_PROBE_INTERVAL: Duration = Duration::from_secs(10);
const REFUSED_PROBE_INTERVAL: Duration = Duration::from_secs(5 * 60);
/// The maximum number of invalid user keys that are remembered.
const INVALID_KEYS_MAX: usize = 1_000;

#[derive(Debug)]
pub(super) struct Pushover {
    pub state: ServiceState,
    queue: CallQueue<Purpose>,
    ended: EndedPages,
    receipts: Receipts,
    next_probe: Option<Instant>,
    is_probing: bool,
    probes: usize,
    /// The [`Contact::proven_at`] of the phones whose key Pushover has refused.
    invalid_keys: BTreeSet<u64>,
}

/// The number in `Ring` and `Probe` is the phone's [`Contact::proven_at`].
#[derive(Debug)]
enum Purpose {
    Ring(Requester, PhonePage, u64),
    Probe(u64),
    Follow(u64),
    Notify,
}

impl Default for Pushover {
    fn default() -> Self {
        Self {
            state: ServiceState::Unknown,
            queue: CallQueue::new(ContactMethod::Pushover, CONNECTIONS_MAX),
            ended: Vec::new(),
            receipts: Receipts::default(),
            next_probe: None,
            is_probing: false,
            probes: 0,
            invalid_keys: BTreeSet::new(),
        }
    }
}

impl Pushover {
    pub fn ring(
        &mut self,
        cx: &mut Cx<'_>,
        requester: Requester,
        signer: &Signer,
        to: &Contact,
        page: PhonePage,
        content: Content,
    ) {
        // If this replica dies before the answer, another one can still stop the ringing. The page does not wait for the entry.
        let entry = PhoneEntry::Ringing(RingingPage { page: page.clone(), sender: cx.id().0.into(), receipt: None });
        cx.write_unawaited(&Command::Phone(Box::new(entry)));
        let priority = if content == Content::Test { Priority::Other } else { Priority::Page };
        let call = Call::Send { user: to.address.clone(), content, tag: Some(signer.tag(&page)) };
        self.queue.push(call, priority, Purpose::Ring(requester, page, to.proven_at()), cx.now.at);
    }

    pub fn notify(&mut self, user: ServiceId, content: Content, now: Instant) {
        self.queue.push(Call::Send { user, content, tag: None }, Priority::Other, Purpose::Notify, now);
    }

    pub fn invalid_keys(&self) -> Vec<u64> {
        self.invalid_keys.iter().copied().collect()
    }

    pub fn displaced(&self) -> Vec<(u64, RingingPage)> {
        self.receipts.displaced()
    }

    /// Takes the ringing pages that the state has now.
    pub fn follow(&mut self, cx: &Cx<'_>, mut pages: Vec<RingingStatus>) {
        self.receipts.find_displaced(&mut pages);
        pages.retain(|status| {
            now(cx) < status.ringing.page.expires
                && (self.receipts.is_displaced(status.id) || is_responsible(cx, status))
        });
        self.receipts.follow(pages, cx.now.at);
    }

    pub fn tick(&mut self, cx: &mut Cx<'_>, signer: &Signer) {
        let at = cx.now.at;
        for (id, call, priority) in self.receipts.take_due(signer, at) {
            self.queue.push(call, priority, Purpose::Follow(id), at);
        }
        let stands_in = match state_at_leader(cx, ContactMethod::Pushover) {
            ServiceState::Fails(failure) => !failure.is_refusal(),
            // A failure must not be forgotten during a change of the leader.
            ServiceState::Unknown => self.state.failure().is_some(),
            ServiceState::Works => false,
        };
        if !cx.is_active_leader() && !stands_in {
            self.state = ServiceState::Unknown;
            self.next_probe = Some(at + FAILING_PROBE_INTERVAL);
        } else if *self.next_probe.get_or_insert(at + PROBE_INTERVAL) <= at && !self.is_probing {
            self.next_probe = Some(at + PROBE_INTERVAL);
            read(cx, PhoneTag::PushoverUsers, reads::ListPushoverUsers { rooms: cx.paging_setups.rooms() });
        }
    }

    /// Validates the next of these phones.
    pub fn probe(&mut self, phones: &[Contact], now: Instant) {
        let valid = Vec::from_iter(phones.iter().filter(|phone| !self.invalid_keys.contains(&phone.proven_at())));
        if valid.is_empty() {
            self.state = ServiceState::Unknown;
            return;
        }
        let phone = valid[self.probes % valid.len()];
        self.probes += 1;
        self.is_probing = true;
        self.queue.push(
            Call::Validate { user: phone.address.clone() },
            Priority::Probe,
            Purpose::Probe(phone.proven_at()),
            now,
        );
    }

    pub fn on_token_changed(&mut self, now: Instant) {
        self.next_probe = Some(now);
    }

    pub fn on_answer(&mut self, cx: &mut Cx<'_>, id: CallId, answer: CallResult) {
        let at = cx.now.at;
        let purpose = self.queue.end(id, at);
        let soon = Some(at + FAILING_PROBE_INTERVAL);
        match (&purpose, answer.as_ref().err().copied()) {
            (Purpose::Ring(.., phone) | Purpose::Probe(phone), failure @ (None | Some(ServiceFailure::InvalidKey))) => {
                self.state = ServiceState::Works;
                self.next_probe = self.next_probe.min(Some(at + PROBE_INTERVAL));
                self.invalid_keys.remove(phone);
                self.invalid_keys.extend(failure.map(|_| *phone));
                if self.invalid_keys.len() > INVALID_KEYS_MAX {
                    self.invalid_keys.pop_first();
                }
            }
            (Purpose::Probe(_), Some(failure)) | (_, Some(failure @ ServiceFailure::InvalidToken)) => {
                self.state = ServiceState::Fails(failure);
                self.next_probe = if failure.is_refusal() { Some(at + REFUSED_PROBE_INTERVAL) } else { soon };
            }
            (_, Some(failure)) if !failure.is_refusal() => self.next_probe = self.next_probe.or(soon).min(soon),
            _ => {}
        }
        self.end_call(cx, purpose, answer);
    }

    /// Begins the calls that have a connection, and returns the pages that have ended.
    pub fn advance(&mut self, cx: &mut Cx<'_>) -> EndedPages {
        for purpose in std::mem::take(&mut self.queue.dropped) {
            self.end_call(cx, purpose, Err(ServiceFailure::NoAnswer));
        }
        while let Some((id, call)) = self.queue.pop() {
            act(cx, PhoneAction::Call(id, call));
        }
        std::mem::take(&mut self.ended)
    }

    fn end_call(&mut self, cx: &mut Cx<'_>, purpose: Purpose, answer: CallResult) {
        match purpose {
            Purpose::Ring(requester, page, _) => {
                self.ended.push((requester, answer.as_ref().err().copied()));
                let ringing = RingingPage { page, sender: cx.id().0.into(), receipt: None };
                let entry = match answer {
                    Ok(CallAnswer::Receipt(receipt)) => {
                        PhoneEntry::Ringing(RingingPage { receipt: Some(receipt), ..ringing })
                    }
                    // The message may have arrived all the same, even after a cancellation.
                    Ok(_) | Err(ServiceFailure::NoAnswer | ServiceFailure::Broken) => PhoneEntry::Ringing(ringing),
                    Err(_) => PhoneEntry::Silenced(ringing),
                };
                write(cx, entry);
            }
            Purpose::Follow(id) => {
                for entry in self.receipts.on_answer(id, answer, cx.now.at) {
                    write(cx, entry);
                }
            }
            Purpose::Probe(_) => self.is_probing = false,
            Purpose::Notify => {}
        }
    }
}

/// Returns whether this replica follows a ringing page. Only one does, because of Pushover's limit on polls.
fn is_responsible(cx: &Cx<'_>, status: &RingingStatus) -> bool {
    let RingingPage { page, sender, .. } = &status.ringing;
    if !cx.paging_setups.has_service(cx.id(), page.method) {
        return false;
    }
    match u16::try_from(*sender).map(ReplicaId) {
        Ok(sender) if sender == cx.id() => cx.destination().is_some() || cx.draft.is_open(),
        Ok(sender) if is_reachable(cx, sender) && cx.paging_setups.has_service(sender, page.method) => false,
        _ => cx.paging_term().is_some(),
    }
}
