//! Turns an export of Slack or Mattermost into the numbered records of an import, in two steps.
//!
//! [`Source::read`] reads the export into a form that is the same for both products. Its hash identifies the import, so the command can ask
//! the cluster whether an earlier run has begun it, and under which limits. [`Source::plan`] then assigns the names, converts the messages,
//! and puts them in order.

mod json;
mod mattermost;
mod messages;
mod names;
mod plan;
mod records;
mod report;
mod scratch;
mod slack;
mod source;
mod spool;
mod team;
#[cfg(test)]
pub(crate) mod tests;

pub use names::Rename;
pub use plan::{Plan, PlannedAccount, PlannedFile};
pub use records::Records;
pub use report::Report;
pub use source::Source;
