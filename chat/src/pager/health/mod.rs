//! What the state says about whether a room can page, now or after an operator's change.

pub(crate) mod cluster_reports;
pub(super) mod held_rooms;
pub(super) mod listed_rooms;
pub(super) mod problems;
pub(super) mod readiness;
