//! The requests to ntfy and Pushover, and their answers, without HTTP.

#![expect(missing_docs, reason = "the fields have the names that the services use")]

use std::sync::Arc;

use chat::pager::{ContactMethod, ServiceFailure, ServiceId};

use crate::replica::paging::page::Page;

pub type CallResult = Result<CallAnswer, ServiceFailure>;

/// Identifies a call among those of this process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CallId(pub ContactMethod, pub u64);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PhoneAction {
    /// Make one request, and report its end with exactly one [`PhoneEvent::Answered`], within ten seconds.
    Call(CallId, Call),
    /// Subscribe to this ntfy topic, beginning with its last hour, in place of any earlier subscription.
    Subscribe(ServiceId),
    Unsubscribe,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PhoneEvent {
    Answered(CallId, CallResult),
    /// The subscription or a poll has brought a message with this text, which anybody may have written.
    Reply(String),
    /// ntfy has accepted the subscription.
    Subscribed,
    /// The subscription has failed.
    SubscriptionEnded,
    /// These are now the services whose token cannot be read.
    TokensChecked(Vec<ContactMethod>),
    /// This service's token file has a new content.
    TokenChanged(ContactMethod),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Call {
    /// Publishes at ntfy.
    Publish { topic: ServiceId, content: Content, button: Option<Button> },
    /// Polls the last `seconds` of an ntfy topic. Each message is reported as a [`PhoneEvent::Reply`] before the answer.
    ReadTopic { topic: ServiceId, seconds: u64 },
    /// Asks ntfy how many messages are left today.
    ReadQuota,
    /// Asks Pushover whether it would accept a message for a user.
    Validate { user: ServiceId },
    /// Sends a message through Pushover. Only one that rings has a tag.
    Send { user: ServiceId, content: Content, tag: Option<ServiceId> },
    /// Asks Pushover about a receipt.
    Poll { receipt: ServiceId },
    /// Stops the ringing of all Pushover messages with a tag.
    Cancel { tag: ServiceId },
}

impl Call {
    pub fn method(&self) -> ContactMethod {
        match self {
            Self::Publish { .. } | Self::ReadTopic { .. } | Self::ReadQuota => ContactMethod::Ntfy,
            Self::Send { .. } | Self::Poll { .. } | Self::Cancel { .. } | Self::Validate { .. } => {
                ContactMethod::Pushover
            }
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    Page {
        page: Arc<Page>,
        /// An unconfirmed phone may be lost. It rings, but is shown nothing of `page`, and cannot acknowledge.
        is_confirmed: bool,
        /// Whether the phone has rung for all of its incidents before.
        is_repeat: bool,
    },
    /// A test page, which rings once.
    Test,
    /// An ordinary notification.
    Notice { title: String, text: String },
    /// Takes the place of anything but a page on an unconfirmed phone.
    Withheld,
    /// Confirms the tap on a test page.
    Tested,
    /// Says how many incidents a tap has silenced, and how many go on paging.
    Tapped { acknowledged: u64, paging: u64 },
}

/// The button of an ntfy page, with which the phone publishes `token` to `topic`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Button {
    pub topic: ServiceId,
    pub token: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallAnswer {
    /// The request has succeeded. For a poll, the page is still ringing.
    Done,
    /// Pushover has accepted a message that rings.
    Receipt(ServiceId),
    /// The user with this key has acknowledged the page.
    AcknowledgedBy(ServiceId),
    /// The page has stopped ringing unanswered.
    Expired,
    /// The messages that ntfy allows in a day, and those that are left.
    Quota { limit: u64, remaining: u64 },
}
