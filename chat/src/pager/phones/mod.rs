//! How a page reaches a person, and how the answer returns: contacts, the content and result of a page, and taps.

pub(super) mod confirmation;
pub(super) mod contact;
pub(super) mod contact_request;
pub(super) mod due_notices;
pub(super) mod entries;
pub(super) mod ntfy_servers;
pub(super) mod page_result;
pub(super) mod page_summary;
pub(super) mod phone_page;
pub(super) mod queries;
pub(super) mod taps;
pub(super) mod test_requests;
pub(super) mod unreached;
mod waiting;
