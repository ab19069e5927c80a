//! Checks that a page is still needed, and reads its content and its recipient.

use super::page_summary;
use super::page_summary::PageSummary;
use crate::pager::incidents::listing::beginning;
use crate::pager::incidents::repeats;
use crate::pager::schedule::held::Holding;
use crate::storage::{Storage, Subscribed};
use crate::types::pager::{Contact, Incident, PageResult, PhoneKey, ServiceFailure, Step};
use crate::types::{AccountId, Fact, MessageId, Name, PushKey, Subscription};

/// The content and the recipient of a page that is still needed. It is read just before the page is sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfirmedPage {
    /// The name of the account to page.
    pub account: Name,
    /// The oldest of the incidents whose steps are still to be taken.
    pub incident: MessageId,
    /// The account that triggered `incident`.
    pub from: Name,
    /// The beginning of the text of `incident`.
    pub text: String,
    /// The number of incidents whose steps are still to be taken.
    pub count: usize,
    /// Those incidents and the [waiting](PageSummary::waiting) ones, oldest first.
    pub incidents: Vec<MessageId>,
    /// What the page says about them.
    pub summary: PageSummary,
    /// The account's Web Push subscriptions.
    pub subscriptions: Vec<Subscription>,
    /// The cluster's key for Web Push, if it has one.
    pub key: Option<PushKey>,
    /// The steps that are still to be taken.
    pub steps: Vec<Step>,
    /// The account's phones that ring.
    pub phones: Vec<Contact>,
    /// The cluster's key for phones, which it has if there are any.
    pub phone_key: Option<PhoneKey>,
    /// Whether the account has been paged for all of the incidents as they are, and nobody has reacted since.
    pub is_repeat: bool,
}

impl ConfirmedPage {
    /// Returns the steps of all incidents that a tap on the page acknowledges.
    pub fn covered_steps(&self) -> Vec<Step> {
        [&self.steps[..], &self.summary.waiting.steps].concat()
    }
}

/// Returns the account and the result of an incident's pages, newest first, as far as they stay with its message.
pub(super) fn latest_pages<S: Storage>(storage: &S, id: MessageId) -> Result<Vec<(AccountId, PageResult)>, S::Error> {
    let mut pages = Vec::new();
    for event in storage.facts(id)?.incident_events() {
        if let Fact::Incident { by, result: Some(result), .. } = event {
            pages.push((*by, *result));
        }
    }
    pages.reverse();
    Ok(pages)
}

/// Returns whether `step` is the last that was logged for an incident, and nobody has reacted since.
fn is_unanswered_since<S: Storage>(storage: &S, incident: &Incident, step: Step) -> Result<bool, S::Error> {
    Ok(incident.acknowledged_by.is_none()
        && incident.steps > 0
        && storage.incident_record(incident.id)?.is_some_and(|record| record.last_step == step.version))
}

pub(crate) fn confirm_page<S: Storage>(
    storage: &S,
    room: AccountId,
    account: AccountId,
    steps: &[Step],
    may_be_logged: bool,
) -> Result<Option<ConfirmedPage>, S::Error> {
    let holding = Holding::read(storage, room)?;
    let mut open = Vec::new();
    let mut incidents = Vec::new();
    let mut has_risen = false;

    for step in steps {
        let Some(incident) = storage.incident(step.incident)? else { continue };
        let is_needed = incident.step() == *step || may_be_logged && is_unanswered_since(storage, &incident, *step)?;
        if is_needed && !holding.holds(storage, &incident)? {
            has_risen |= incident.steps > 0 && repeats::has_risen(storage, incident.id)?;
            open.push(*step);
            incidents.push(incident);
        }
    }
    open.sort_unstable_by_key(|step| step.incident);
    let Some(oldest) = open.first().map(|step| step.incident) else { return Ok(None) };
    let Some(mut message) = storage.message_in_mailbox(room, oldest)? else { return Ok(None) };
    // The overflow incident pages for its newest alert.
    if storage.paging_condition(room)?.overflow == Some(oldest)
        && let Some(incident) = storage.incident(oldest)?
        && let Some(newest) = storage.message_in_mailbox(room, incident.last_message)?
    {
        message = newest;
    }
    let Some(member) = storage.member(room, account)? else { return Ok(None) };
    if storage.is_suspended(account)? {
        return Ok(None);
    }
    let has_rung = |(paged, result): &(AccountId, PageResult)| {
        [account, room].contains(paged)
            && (result.is_accepted() || matches!(result, PageResult::Service(_, ServiceFailure::Reserved)))
    };
    let is_repeat = match incidents.iter().map(|incident| (incident.steps, incident.id)).min() {
        Some((steps @ 1.., id)) if !has_risen => latest_pages(storage, id)?.iter().take(steps as usize).any(has_rung),
        _ => false,
    };
    let summary = page_summary::read(storage, room, account, &incidents)?;
    let mut covered = Vec::from_iter(open.iter().chain(&summary.waiting.steps).map(|step| step.incident));
    covered.sort_unstable();
    Ok(Some(ConfirmedPage {
        is_repeat,
        account: member.name,
        incident: oldest,
        text: beginning(&message.text).to_owned(),
        from: message.from,
        count: open.len(),
        summary,
        incidents: covered,
        subscriptions: storage.subscriptions(Subscribed::Account(account))?,
        key: storage.push_key()?,
        steps: open,
        phones: storage.contacts(account)?.phones().cloned().collect(),
        phone_key: storage.phone_ledger()?.map(|ledger| ledger.key),
    }))
}
