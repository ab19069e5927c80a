//! A page as the pager hands it to the threads that send it, and the ways in which it can end.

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

/// How a run of `oncall.command`, the configured program that alerts an on-call account, has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageCommandResult {
    /// The command exited with the status 0.
    Done,
    /// The command could not be started, exited with another status, or took too long.
    Failed,
}

/// The numbers of on-call pages (alerts about incidents) that this replica has sent, for the metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PageCounts {
    /// The pages that did not fail, including those for an account that has no way to be reached.
    pub done: u64,
    /// The pages for which `oncall.command` failed and, in a room without it, those whose Web Push requests all failed.
    pub failed: u64,
}
