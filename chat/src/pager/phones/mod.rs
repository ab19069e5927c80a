//! How a page reaches a person, and how the answer returns: contacts, the content and result of a page, and taps.

pub(super) mod confirmation;
pub(super) mod contact_request;
pub(super) mod due_notices;
pub(super) mod entries;
pub(super) mod page_summary;
pub(crate) mod queries;
pub(super) mod taps;
pub(super) mod test_requests;
pub(super) mod unreached;
mod waiting;
