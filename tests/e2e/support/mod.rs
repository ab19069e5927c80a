//! What the tests share.

pub mod harness;
pub mod load;
pub mod person;
pub mod scripted;
pub mod transcript;
