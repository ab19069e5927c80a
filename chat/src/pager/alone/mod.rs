//! The rules for a replica that pages *alone*, because no replica within its reach can store an alert.
//!
//! Such a replica *keeps* what it could not log: alerts, pages and taps. It applies them to a *draft*, which is a copy of its state that is
//! never saved, and pages from that with the leader's code. Once the cluster serves again, the same [entries](crate::KeptEntry) go into the
//! log.
//!
//! An incident of a draft has an id that the log never gives, and the majority may have opened its own for the same alert. So whatever is
//! kept refers to incidents by the [names] of their alerts.

pub(crate) mod names;
pub(crate) mod steps;
pub(super) mod taps;
