//! Who is on call and when: rotations, overrides, absences, targets, handoffs, and the holds during which nobody is paged.

pub(super) mod absence_notices;
pub(super) mod absences;
pub(super) mod duty_records;
pub(super) mod entries;
pub(super) mod handoffs;
pub(super) mod held;
pub(super) mod holds;
pub(super) mod queries;
pub(super) mod questions;
mod reviews;
pub(super) mod room_schedule;
pub(super) mod rosters;
pub(super) mod rotations;
pub(crate) mod target_setting;
pub(super) mod targets;
