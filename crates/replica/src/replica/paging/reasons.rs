//! Why the pager sends, delays or skips a page. The server logs these reasons, and the simulator verifies them.

use chat::pager::{BundlingPause, ServiceFailure, Urgency};
use chat::{AccountId, MessageId, Millis};

use super::page::PageId;

/// A decision of the pager. `now` is the time that it has gone by.
#[expect(missing_docs, reason = "the comment of each variant names its fields")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PageReason {
    /// The page `id` begins, because no pause holds back the `urgency` of `incident`.
    Due { id: PageId, room: AccountId, account: AccountId, incident: MessageId, urgency: Urgency, now: Millis },
    /// The account's incidents wait. The first to be free is the one that `pause` holds back `until` then.
    Paused {
        room: AccountId,
        account: AccountId,
        incident: MessageId,
        pause: BundlingPause,
        until: Millis,
        now: Millis,
    },
    /// A page is not sent to ntfy, to spare one of its limits.
    SparesNtfy(ServiceFailure),
}
