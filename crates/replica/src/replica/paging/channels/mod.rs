//! Pages phones through ntfy and Pushover, and fetches their acknowledgements from there. A phone therefore needs no route to any replica.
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
mod queue;
mod receipts;
mod replies;
mod signer;
pub(super) mod web_push;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::{
    AccountId, Answer, Command, Contact, ContactAnswer, ContactMethod, ContactQuery, ContactState, Name, Outcome,
    PageResult, PhoneEntry, PhoneKey, PhonePage, Query, RingingPage, RingingStatus, ServiceFailure,
};
use plainsong_consensus::ReplicaId;

use super::context::{Cx, PhoneTag, Tag, is_reachable, now};
use super::page::PageId;
use crate::replica::events::Action;
use crate::replica::fair_use::user::User;
use crate::replica::tasks::{Consistency, TaskReply};
use crate::session::messages::{SessionId, Slot};
pub use calls::{Button, Call, CallAnswer, CallId, Content, PhoneAction, PhoneEvent};
use command::CommandChannel;
use queue::CallQueue;
pub use queue::PHONE_CONNECTIONS_MAX;
pub(super) use receipts::PUSHOVER_PAUSE;
use receipts::Receipts;
use replies::Replies;
use signer::Signer;

/// How often the ringing pages are read, and refused entries are written again.
const INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of refused entries that are kept.
const UNWRITTEN_MAX: usize = 1_024;

/// The part of the pager that talks to the two services. It works on followers too.
#[derive(Debug, Default)]
pub(crate) struct Channels {
    pub command: CommandChannel,
    signer: Option<Signer>,
    queue: CallQueue,
    purposes: BTreeMap<CallId, Purpose>,
    last_call: CallId,
    receipts: Receipts,
    replies: Replies,
    unwritten: Vec<PhoneEntry>,
    next_read: Option<Instant>,
    is_reading: bool,
    /// The results that the pager has yet to take.
    pub ended_pages: Vec<(PageId, ContactMethod, PageResult)>,
    /// The results that their sessions have yet to get.
    pub ended_tests: Vec<(SessionId, Slot, PageResult)>,
}

/// Who waits for the result of a page.
#[derive(Debug)]
pub(crate) enum Requester {
    Pager(PageId),
    Session(SessionId, Slot),
}

#[derive(Debug)]
enum Purpose {
    Ring(Requester, PhonePage),
    Follow(u64),
    Notify,
}

impl Channels {
    /// Sends a page or a test page through a service that this replica has.
    pub fn ring(
        &mut self,
        cx: &mut Cx<'_>,
        requester: Requester,
        key: PhoneKey,
        to: &Contact,
        page: PhonePage,
        content: Content,
    ) {
        let signer = *self.signer.insert(Signer { key, cluster: cx.node.cluster() });
        let call = if to.method == ContactMethod::Ntfy {
            let button = (to.state == ContactState::Active)
                .then(|| Button { topic: signer.reply_topic(), token: signer.token(&page) });
            Call::Publish { topic: to.address.clone(), content, button }
        } else {
            // If this replica dies before the answer, another one can still stop the ringing. The page does not wait for the entry.
            let entry =
                PhoneEntry::Ringing(RingingPage { page: page.clone(), sender: cx.id().0.into(), receipt: None });
            cx.write_unawaited(&Command::Phone(Box::new(entry)));
            Call::Send { user: to.address.clone(), content, tag: Some(signer.tag(&page)) }
        };
        self.call(cx, call, Purpose::Ring(requester, page));
    }

    /// Sends an ordinary notification about a room in `oncall.rooms` to an account's phones. It is tried once.
    pub fn notify(&self, cx: &mut Cx<'_>, account: AccountId, room: &Name, text: String) {
        let setup = cx.paging_setups.own();
        if !setup.services.is_empty() && setup.rooms.contains(room) {
            find_recipient(cx, account, Content::Notice { title: format!("On call in {room}"), text }, None);
        }
    }

    pub fn tick(&mut self, cx: &mut Cx<'_>) {
        let at = cx.now.at;
        if cx.paging_setups.own().services.is_empty() {
            return;
        }
        if !self.is_reading && self.next_read.is_none_or(|due| due <= at) {
            self.is_reading = true;
            self.next_read = Some(at + INTERVAL);
            cx.read(
                Tag::Phone(PhoneTag::Ringing),
                Query::Contacts(ContactQuery::Ringing(self.receipts.displaced())),
                Consistency::Local,
                User::Replica,
            );
            for entry in std::mem::take(&mut self.unwritten) {
                write(cx, entry);
            }
        }
        let Some(signer) = self.signer else { return };
        if cx.paging_setups.has_service(cx.id(), ContactMethod::Ntfy)
            && let Some(action) = self.replies.advance(&signer, cx.is_active_leader(), at)
        {
            cx.act(Action::Phone(Box::new(action)));
        }
        for (id, call) in self.receipts.take_due(&signer, at) {
            self.call(cx, call, Purpose::Follow(id));
        }
    }

    pub fn on_reply(&mut self, cx: &mut Cx<'_>, tag: PhoneTag, reply: TaskReply) {
        match (tag, reply) {
            (PhoneTag::Ringing, reply) => {
                self.is_reading = false;
                if let TaskReply::Answer(Answer::Contacts(ContactAnswer::Ringing(Some(key), mut pages)), _) = reply {
                    self.signer = Some(Signer { key, cluster: cx.node.cluster() });
                    self.receipts.find_displaced(&mut pages);
                    pages.retain(|status| {
                        now(cx) < status.ringing.page.expires
                            && (self.receipts.is_displaced(status.id) || is_responsible(cx, status))
                    });
                    self.receipts.follow(pages, cx.now.at);
                }
            }
            (PhoneTag::Recipient(content, only), TaskReply::Answer(Answer::Contacts(ContactAnswer::Own(own)), _)) => {
                for Contact { method, address, .. } in own.contacts.into_iter().filter(Contact::rings) {
                    let call = match method {
                        _ if only.is_some_and(|only| only != method)
                            || !cx.paging_setups.has_service(cx.id(), method) =>
                        {
                            continue;
                        }
                        ContactMethod::Ntfy => Call::Publish { topic: address, content: content.clone(), button: None },
                        _ => Call::Send { user: address, content: content.clone(), tag: None },
                    };
                    self.call(cx, call, Purpose::Notify);
                }
            }
            (PhoneTag::Write(entry), TaskReply::Refused) if self.unwritten.len() < UNWRITTEN_MAX => {
                self.unwritten.push(entry)
            }
            // The ntfy app shows only that it has published the token.
            (PhoneTag::Write(PhoneEntry::Acknowledged(page)), TaskReply::Outcome(Outcome::Counted(count @ 1..)))
                if page.method == ContactMethod::Ntfy =>
            {
                find_recipient(cx, page.account, Content::Acknowledged(page.room.map(|_| count)), Some(page.method));
            }
            (PhoneTag::Recipient(..) | PhoneTag::Write(_), _) => {}
        }
    }

    pub fn on_answer(&mut self, cx: &mut Cx<'_>, id: CallId, answer: Result<CallAnswer, ServiceFailure>) {
        self.end_call(cx, id, answer);
        for late in self.queue.end(id, cx.now.at) {
            self.end_call(cx, late, Err(ServiceFailure::NoAnswer));
        }
        self.begin_calls(cx);
    }

    /// Handles a message in the reply topic.
    pub fn on_token(&mut self, cx: &mut Cx<'_>, token: String) {
        if let Some(page) = self.signer.and_then(|signer| self.replies.admit(&signer, token, now(cx))) {
            write(cx, PhoneEntry::Acknowledged(page));
        }
    }

    pub fn on_subscription_ended(&mut self) {
        self.replies.on_subscription_ended();
    }

    fn call(&mut self, cx: &mut Cx<'_>, call: Call, purpose: Purpose) {
        self.last_call.0 += 1;
        self.purposes.insert(self.last_call, purpose);
        match self.queue.push(self.last_call, call, cx.now.at) {
            Ok(()) => self.begin_calls(cx),
            Err(failure) => self.end_call(cx, self.last_call, Err(failure)),
        }
    }

    fn begin_calls(&mut self, cx: &mut Cx<'_>) {
        while let Some((id, call)) = self.queue.pop() {
            cx.act(Action::Phone(Box::new(PhoneAction::Call(id, call))));
        }
    }

    fn end_call(&mut self, cx: &mut Cx<'_>, id: CallId, answer: Result<CallAnswer, ServiceFailure>) {
        match self.purposes.remove(&id).expect("each call ends once") {
            Purpose::Ring(requester, page) => {
                let method = page.method;
                let result = answer
                    .as_ref()
                    .map_or_else(|failure| PageResult::Service(method, *failure), |_| PageResult::Accepted);
                self.await_acknowledgement(cx, page, answer);
                match requester {
                    Requester::Pager(id) => self.ended_pages.push((id, method, result)),
                    Requester::Session(session, slot) => self.ended_tests.push((session, slot, result)),
                }
            }
            Purpose::Follow(id) => {
                for entry in self.receipts.on_answer(id, answer, cx.now.at) {
                    write(cx, entry);
                }
            }
            Purpose::Notify => {}
        }
    }

    fn await_acknowledgement(&mut self, cx: &mut Cx<'_>, page: PhonePage, answer: Result<CallAnswer, ServiceFailure>) {
        let ringing = RingingPage { page, sender: cx.id().0.into(), receipt: None };
        match (ringing.page.method, answer) {
            (ContactMethod::Ntfy, Ok(_)) => self.replies.on_page_sent(cx.now.at),
            (ContactMethod::Ntfy, Err(_)) => {}
            (_, Ok(CallAnswer::Receipt(receipt))) => {
                write(cx, PhoneEntry::Ringing(RingingPage { receipt: Some(receipt), ..ringing }))
            }
            // The message may have arrived all the same, even after a cancellation.
            (_, Ok(_) | Err(ServiceFailure::NoAnswer | ServiceFailure::Broken)) => {
                write(cx, PhoneEntry::Ringing(ringing))
            }
            (_, Err(_)) => write(cx, PhoneEntry::Silenced(ringing)),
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
        Ok(sender) if sender == cx.id() => cx.destination().is_some(),
        Ok(sender) if is_reachable(cx, sender) && cx.paging_setups.has_service(sender, page.method) => false,
        _ => cx.is_active_leader(),
    }
}

fn write(cx: &mut Cx<'_>, entry: PhoneEntry) {
    cx.write(Tag::Phone(PhoneTag::Write(entry.clone())), &Command::Phone(Box::new(entry)));
}

fn find_recipient(cx: &mut Cx<'_>, account: AccountId, content: Content, only: Option<ContactMethod>) {
    let query = Query::Contacts(ContactQuery::Own(account, Vec::new()));
    cx.read(Tag::Phone(PhoneTag::Recipient(content, only)), query, Consistency::Local, User::Replica);
}
