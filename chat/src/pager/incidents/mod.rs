//! An incident from its trigger to its end: its steps, the answers of people, and what they see of it.

pub(super) mod answers;
pub(super) mod archives;
pub(super) mod cards;
pub(super) mod coverage;
pub(super) mod details;
pub(super) mod events;
pub(super) mod history;
pub(super) mod incident;
pub(super) mod interruptions;
pub(super) mod lifecycle;
pub(super) mod listing;
pub(super) mod look_back;
pub(super) mod ops;
pub(super) mod pauses;
pub(super) mod records;
pub(super) mod repeats;
pub(super) mod retention;
pub(super) mod snoozes;
pub(super) mod steps;
pub(super) mod tracking;
pub(super) mod whole_rooms;
