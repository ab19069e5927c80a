//! The validated values that lines contain, such as names, texts, keys and passwords. Each is checked where it enters the program.

pub(crate) mod daily_period;
pub(super) mod fact;
pub(super) mod fence;
pub(super) mod file;
pub(super) mod import;
pub(super) mod import_trace;
pub(super) mod integration;
pub(super) mod key;
pub(super) mod link;
pub(super) mod mention;
pub(super) mod message;
pub(super) mod message_link;
pub(super) mod name;
pub(super) mod password;
pub(super) mod pattern;
pub(super) mod picture;
pub(super) mod profile;
pub(super) mod push_hosts;
pub(super) mod room;
pub(super) mod searchable;
pub(super) mod status;
pub(super) mod subscription;
pub(super) mod terms;
pub(super) mod text;
pub(super) mod ticket;
