//! Turns an export of Slack or Mattermost into the numbered records of an import, in two steps.
//!
//! [`Source::read`] reads the export into a form that is the same for both products. [`Source::plan_for`] compares it with the cluster's
//! [`Inventory`], assigns the names, converts the messages that are new, and puts them in order.

mod choices;
mod conflicts;
mod earlier;
mod early_replies;
mod json;
mod mattermost;
mod messages;
mod names;
mod plan;
mod read_ahead;
mod records;
mod report;
mod roster;
mod slack;
mod sorter;
mod source;
mod spool;
mod team;
#[cfg(test)]
pub(crate) mod tests;

pub use choices::Choices;
pub use conflicts::{Conflict, ConflictKind};
pub use earlier::inventory::{Destination, Inventory};
pub use names::Rename;
pub use plan::{Plan, PlannedFile};
pub use records::Records;
pub use report::{OutOfOrder, Report};
pub use roster::PlannedAccount;
pub use source::Source;
