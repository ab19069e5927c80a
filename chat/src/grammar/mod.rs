//! The syntax of the line protocol: what a client types, and what a server writes.

pub(super) mod code;
pub(super) mod control;
pub(super) mod data_line;
pub(super) mod field;
pub(super) mod hex;
pub(super) mod line;
pub(super) mod message_event;
pub(super) mod notice_time;
pub(super) mod number;
pub(super) mod ok_line;
pub(super) mod refusal;
pub(super) mod reply;
pub(super) mod server_line;
pub(super) mod time;

/// Joins the items with commas for a human reader, as in `1, 2, 3`.
pub fn comma_separated(items: impl IntoIterator<Item: ToString>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}
