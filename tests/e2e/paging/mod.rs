//! Incidents and pages.

mod alone;
pub mod command;
pub mod http;
pub mod notifications;
pub mod oncall;
pub mod pager_messages;
pub mod relay;
pub mod rules;
pub mod stalls;
