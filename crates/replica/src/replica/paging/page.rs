//! A page as the pager hands it to the threads that send it.

use std::sync::Arc;
use std::time::Duration;

use chat::pager::PageSummary;
use chat::{MessageId, Name, PushKey, Subscription};

/// Identifies a page among those that this process has begun.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PageId(pub u64);

/// One attempt to wake an account, for one incident or a bundle of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// The id with which the end of the command and of each push is reported.
    pub id: PageId,
    /// The account to wake.
    pub account: Name,
    /// The room of the incidents.
    pub room: Name,
    /// The oldest incident that the page is a step of.
    pub incident: MessageId,
    /// The account that triggered the oldest incident.
    pub from: Name,
    /// The first 300 characters of the oldest incident's text.
    pub text: String,
    /// The number of incidents that it is a step of.
    pub count: usize,
    /// Those incidents and the [waiting](PageSummary::waiting) ones, oldest first. A tap covers them all.
    pub incidents: Vec<MessageId>,
    /// What the page says about them.
    pub summary: PageSummary,
    /// The room's time between two steps, after which the page is outdated.
    pub escalate: Duration,
    /// Whether the leader repeats a page that has failed.
    pub is_retry: bool,
}

/// Returns the id of an incident, unless only a draft has it.
pub fn logged_id(incident: MessageId) -> Option<MessageId> {
    (incident.0 < chat::pager::FIRST_DRAFT_INDEX).then_some(incident)
}

/// A page for one browser.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PagePush {
    /// The page.
    pub page: Arc<Page>,
    /// The subscription that gets the push.
    pub subscription: Subscription,
    /// The cluster's key, which signs the request to the push service.
    pub key: PushKey,
}

/// The number of pages that this replica has sent, for the metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PageCounts {
    /// The pages that were accepted.
    pub done: u64,
    /// The pages that failed, or had no way to reach their person.
    pub failed: u64,
}
