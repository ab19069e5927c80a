//! How a page travels. Each *channel* has its own module, state and limits, so none waits for another.
//!
//! ntfy and Pushover, the *services*, also bring the acknowledgements back. A phone therefore needs no route to any replica.
//!
//! ```text
//!  ntfy:      publish with a signed token  ->  the phone publishes it to the reply topic  ->  replies   -+
//!  Pushover:  send, and log the receipt    ->  the phone tells Pushover                   ->  receipts  -+->  log the acknowledgement
//! ```
//!
//! The replica that has sent a page also waits for its answer, because it may be the only one that reaches the service. The leader always
//! reads the reply topic, and takes over the receipts of replicas that are gone.

pub(crate) mod calls;
pub(super) mod command;
mod ntfy;
mod pushover;
mod queue;
mod service;
mod signer;
#[cfg(test)]
mod tests;
pub(super) mod web_push;

use std::time::{Duration, Instant};

use chat::pager::{
    Contact, ContactMethod, ContactState, PageRecord, PageResult, PhoneEntry, PhoneKey, PhonePage, ServiceFailure,
};
use chat::{AccountId, Answer, Feature, Name, Outcome, reads};
use plainsong_consensus::Format;

use super::context::{Cx, PhoneTag};
use super::page::PageId;
use crate::machine::format_of;
use crate::replica::tasks::TaskReply;
use crate::session::messages::{SessionId, Slot};
use crate::wire::paging::HealthReport;
pub use calls::{Button, Call, CallAnswer, CallId, CallResult, Content, PhoneAction, PhoneEvent};
use command::CommandChannel;
use ntfy::Ntfy;
pub(super) use pushover::PUSHOVER_PAUSE;
use pushover::Pushover;
pub(crate) use service::Requester;
use service::{pending_writes, read, repeat_pending_writes, write};
use signer::Signer;

/// The connections to both services, with the subscription.
pub const PHONE_CONNECTIONS_MAX: usize = ntfy::CONNECTIONS_MAX + pushover::CONNECTIONS_MAX + 1;
/// How often the ringing pages are read, and refused entries are written again.
const INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of refused entries that are kept.
const UNWRITTEN_MAX: usize = 1_024;

/// The channels of one replica. They work on followers too.
#[derive(Debug, Default)]
pub(crate) struct Channels {
    pub command: CommandChannel,
    pub ntfy: Ntfy,
    pushover: Pushover,
    signer: Option<Signer>,
    unwritten: Vec<PhoneEntry>,
    next_read: Option<Instant>,
    is_reading: bool,
    /// Whether this replica led at the last tick.
    was_leader: bool,
    /// Whether it had a draft then.
    had_draft: bool,
    /// The results that the pager has yet to take.
    pub ended_pages: Vec<(PageId, ContactMethod, PageResult)>,
    /// The results that their sessions have yet to get.
    pub ended_tests: Vec<(SessionId, Slot, PageResult)>,
}

impl Channels {
    /// Sends a page or a test page through a service that this replica has.
    pub fn ring(
        &mut self,
        cx: &mut Cx<'_>,
        requester: Requester,
        key: PhoneKey,
        to: &Contact,
        mut page: PhonePage,
        content: Content,
    ) {
        // The page does not wait for the entry. If that is lost with the leader, so is the result of the step, which is then repeated.
        if let (Content::Page { page: sent, .. }, Some(room)) = (&content, page.room)
            && page.is_large()
        {
            let covered = sent.summary.alone.as_ref().map_or(&sent.incidents, |alone| &alone.names);
            let record = PageRecord::of_incidents(room, covered.clone(), page.expires);
            page.record = Some(record.digest);
            write(cx, PhoneEntry::Covers(record));
        }
        let signer = self.signer.insert(Signer { key, cluster: cx.node.cluster() });
        if to.method == ContactMethod::Ntfy {
            self.ntfy.ring(cx, requester, signer, to, &page, content);
        } else {
            self.pushover.ring(cx, requester, signer, to, page, content);
        }
        self.advance(cx);
    }

    /// Sends an ordinary notification about a room in `oncall.rooms` to an account's phones. It is tried once.
    pub fn notify(&self, cx: &mut Cx<'_>, account: AccountId, room: &Name, text: String) {
        let setup = cx.paging_setups.own();
        if !setup.services.is_empty() && setup.rooms.contains(room) {
            find_recipient(cx, account, Content::Notice { title: format!("On call in {room}"), text }, None);
        }
    }

    /// Asks ntfy for the taps that may have been missed. Returns whether it has.
    pub fn poll_taps(&mut self, cx: &mut Cx<'_>) -> bool {
        let signer = self.signer.filter(|_| cx.paging_setups.has_service(cx.id(), ContactMethod::Ntfy));
        let is_polling = signer.is_some_and(|signer| self.ntfy.poll_recent(&signer, cx.now.at));
        self.advance(cx);
        is_polling
    }

    /// Returns whether this replica has read a tap on a page of the room, and the disks have yet to take it.
    pub fn is_logging_tap(&self, cx: &Cx<'_>, room: AccountId) -> bool {
        let is_tap = |entry: &PhoneEntry| matches!(entry, PhoneEntry::Acknowledged(page) if page.room == Some(room));
        pending_writes(cx).chain(&self.unwritten).any(is_tap)
    }

    /// Returns what this replica has found out about the services.
    pub fn health(&self) -> HealthReport {
        HealthReport {
            ntfy: self.ntfy.state(),
            pushover: self.pushover.state,
            invalid_keys: self.pushover.invalid_keys(),
            watchdog: None,
        }
    }

    pub fn tick(&mut self, cx: &mut Cx<'_>) {
        let at = cx.now.at;
        if cx.paging_setups.own().services.is_empty() {
            return;
        }
        // A new leader logs ntfy's server before any phone can be tested there.
        let is_leader = cx.is_active_leader();
        if std::mem::replace(&mut self.was_leader, is_leader) != is_leader {
            self.next_read = None;
        }
        let has_draft = cx.draft.is_open();
        if !std::mem::replace(&mut self.had_draft, has_draft) && has_draft {
            repeat_pending_writes(cx);
            self.next_read = None;
        }
        if !self.is_reading && self.next_read.is_none_or(|due| due <= at) {
            self.is_reading = true;
            self.next_read = Some(at + INTERVAL);
            read(cx, PhoneTag::Ringing, reads::ReadRinging { displaced: self.pushover.displaced() });
            for entry in std::mem::take(&mut self.unwritten) {
                write(cx, entry);
            }
        }
        if cx.paging_setups.has_service(cx.id(), ContactMethod::Ntfy) {
            self.ntfy.tick(cx, self.signer.as_ref());
        }
        if let Some(signer) = self.signer.filter(|_| cx.paging_setups.has_service(cx.id(), ContactMethod::Pushover)) {
            self.pushover.tick(cx, &signer);
        }
        self.advance(cx);
    }

    pub fn on_reply(&mut self, cx: &mut Cx<'_>, tag: PhoneTag, reply: TaskReply) {
        self.is_reading &= !matches!(tag, PhoneTag::Ringing);
        if let PhoneTag::Write(PhoneEntry::Acknowledged(page)) = &tag {
            self.ntfy.on_tap_logged(page);
        }
        match (tag, reply) {
            (_, TaskReply::Answer(Answer::ReadRinging((key, server, pages)), _)) => {
                if let Some(key) = key {
                    self.signer = Some(Signer { key, cluster: cx.node.cluster() });
                    self.pushover.follow(cx, pages);
                }
                ntfy::record_server(cx, server);
            }
            (_, TaskReply::Answer(Answer::ListPushoverUsers(phones), _)) => self.pushover.probe(&phones, cx.now.at),
            (PhoneTag::Recipient(content, only), TaskReply::Answer(Answer::ReadContacts(own), _)) => {
                for Contact { method, address, state, .. } in own.contacts.into_iter().filter(Contact::rings) {
                    let content = if state == ContactState::Active { content.clone() } else { Content::Withheld };
                    match method {
                        _ if only.is_some_and(|only| only != method)
                            || !cx.paging_setups.has_service(cx.id(), method) => {}
                        ContactMethod::Ntfy => self.ntfy.notify(cx, address, content),
                        _ => self.pushover.notify(address, content, cx.now.at),
                    }
                }
            }
            (PhoneTag::Write(entry), TaskReply::Refused) if self.unwritten.len() < UNWRITTEN_MAX => {
                self.unwritten.push(entry)
            }
            // The tap has overtaken the kept alerts that its page was for.
            (
                PhoneTag::Write(PhoneEntry::Acknowledged(page)),
                TaskReply::Outcome(Outcome::Tapped { acknowledged: 0, paging: 0 }),
            ) if page.names_alerts() && cx.draft.expects_entries(cx.now.at) && self.unwritten.len() < UNWRITTEN_MAX => {
                self.unwritten.push(PhoneEntry::Acknowledged(page))
            }
            // The ntfy app shows only that it has published the token.
            (PhoneTag::Write(PhoneEntry::Acknowledged(page)), TaskReply::Outcome(outcome))
                if page.method == ContactMethod::Ntfy =>
            {
                let content = match outcome {
                    Outcome::Counted(1..) if page.room.is_none() => Some(Content::Tested),
                    Outcome::Counted(acknowledged @ 1..) => Some(Content::Tapped { acknowledged, paging: 0 }),
                    Outcome::Tapped { acknowledged, paging } => Some(Content::Tapped { acknowledged, paging }),
                    _ => None,
                };
                if let Some(content) = content {
                    find_recipient(cx, page.account, content, Some(page.method));
                }
            }
            _ => {}
        }
        self.advance(cx);
    }

    pub fn on_event(&mut self, cx: &mut Cx<'_>, event: PhoneEvent) {
        match event {
            PhoneEvent::Answered(id @ CallId(ContactMethod::Ntfy, _), answer) => self.ntfy.on_answer(cx, id, answer),
            PhoneEvent::Answered(id, answer) => self.pushover.on_answer(cx, id, answer),
            PhoneEvent::Reply(token) => {
                if let Some(signer) = &self.signer {
                    self.ntfy.on_token(cx, signer, token);
                }
            }
            PhoneEvent::Subscribed => self.ntfy.on_subscribed(cx.now.at),
            PhoneEvent::SubscriptionEnded => self.ntfy.on_subscription_ended(cx.now.at),
            PhoneEvent::TokenChanged(ContactMethod::Ntfy) => self.ntfy.on_token_changed(cx.now.at),
            PhoneEvent::TokenChanged(_) => self.pushover.on_token_changed(cx.now.at),
            PhoneEvent::TokensChecked(_) => unreachable!("it changes the replica's setup"),
        }
        self.advance(cx);
    }

    /// Begins the calls that have a connection, and collects the results of pages.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        for (method, ended) in
            [(ContactMethod::Ntfy, self.ntfy.advance(cx)), (ContactMethod::Pushover, self.pushover.advance(cx))]
        {
            for (requester, failure) in ended {
                let result = page_result(method, failure, cx.formats.allowed);
                match requester {
                    Requester::Pager(id) => self.ended_pages.push((id, method, result)),
                    Requester::Session(session, slot) => self.ended_tests.push((session, slot, result)),
                }
            }
        }
    }
}

/// A result enters the log, so it must be one that all readers of the `allowed` format know.
fn page_result(method: ContactMethod, failure: Option<ServiceFailure>, allowed: Format) -> PageResult {
    match failure {
        None => PageResult::Accepted,
        Some(ServiceFailure::Terms) if allowed < format_of(Feature::UnacceptedTerms) => {
            PageResult::Service(method, ServiceFailure::InvalidToken)
        }
        Some(failure) => PageResult::Service(method, failure),
    }
}

fn find_recipient(cx: &mut Cx<'_>, account: AccountId, content: Content, only: Option<ContactMethod>) {
    read(cx, PhoneTag::Recipient(content, only), reads::ReadContacts { account, rooms: Vec::new() });
}
