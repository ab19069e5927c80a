//! A page as the pager hands it to the threads that send it.

use std::sync::Arc;
use std::time::Duration;

use chat::{MessageId, Name, PushKey, Subscription};

/// Identifies an on-call page (an alert to one account) among those that this process has begun.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PageId(pub u64);

/// An on-call page: one attempt to alert an account of an incident, or of several incidents at once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// The page's id, with which the results of `oncall.command` and of each Web Push request are reported.
    pub id: PageId,
    /// The account to wake.
    pub account: Name,
    /// The room of the incidents.
    pub room: Name,
    /// The oldest incident in the page.
    pub incident: MessageId,
    /// The sender of the oldest incident in the page.
    pub from: Name,
    /// The first 300 characters of the text of the oldest incident in the page.
    pub text: String,
    /// The number of incidents in the page.
    pub count: usize,
    /// The room's time between two escalation steps of an incident, after which the page is outdated.
    pub escalate: Duration,
}

/// An on-call page (an alert about incidents) to send to one browser by Web Push.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PagePush {
    /// The alert to show: the account, the room and the incidents that it is about.
    pub page: Arc<Page>,
    /// The subscription that gets the push.
    pub subscription: Subscription,
    /// The cluster's key, which signs the request to the push service.
    pub key: PushKey,
}

/// The numbers of on-call pages (alerts about incidents) that this replica has sent, for the metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PageCounts {
    /// The pages that were accepted.
    pub done: u64,
    /// The pages that failed, or had no way to reach their person.
    pub failed: u64,
}
