//! From a notification to an incident: what monitors and jobs send, and which of it counts.

pub(super) mod alert;
pub(super) mod arrival;
pub(super) mod job_heartbeats;
pub(super) mod monitors;
pub(super) mod notifications;
pub(super) mod ops;
pub(super) mod outages;
pub(super) mod severity;
