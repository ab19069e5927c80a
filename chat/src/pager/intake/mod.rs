//! From a notification to an incident: what monitors and jobs send, and which of it counts.

pub(super) mod job_heartbeats;
pub(crate) mod monitors;
pub(crate) mod notifications;
pub(super) mod outages;
