//! The syntax of the line protocol: what a client types, and what a server writes.

pub(crate) mod code;
pub(crate) mod control;
pub(crate) mod data_line;
pub(crate) mod field;
pub(crate) mod hex;
mod message_event;
pub(crate) mod notice_time;
pub(crate) mod number;
pub mod numbers;
mod ok_line;
mod refusal;
mod reply;
mod server_line;
mod time;

pub use code::{ByeCode, Code, ErrCode, NoteCode, RetryCode};
pub use data_line::{Acknowledgement, DataLine, ReplicaLine};
pub use field::split_field;
pub use hex::Hex;
pub use message_event::{EventDetail, MessageEvent, PageFields};
pub use notice_time::{convert_notice_times, notice_time};
pub use ok_line::OkLine;
pub use refusal::Refusal;
pub use reply::{Reply, Role};
pub use server_line::ServerLine;
pub use time::Millis;

/// Joins the items with commas for a human reader, as in `1, 2, 3`.
pub fn comma_separated(items: impl IntoIterator<Item: ToString>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}
