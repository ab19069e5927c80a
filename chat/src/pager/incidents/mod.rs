//! An incident from its trigger to its end: its steps, the answers of people, and what they see of it.

pub(super) mod answers;
pub(super) mod archives;
pub(super) mod cards;
pub(super) mod coverage;
pub(super) mod details;
pub(super) mod events;
pub(super) mod interruptions;
pub(super) mod lifecycle;
pub(super) mod listing;
pub(super) mod look_back;
pub(super) mod pauses;
pub(crate) mod records;
pub(super) mod repeats;
pub(super) mod retention;
pub(super) mod snoozes;
pub(super) mod steps;
pub(super) mod tracking;
mod whole_rooms;
