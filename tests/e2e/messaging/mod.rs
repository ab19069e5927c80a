//! Rooms, files and people, through every port.

pub mod erasing;
pub mod files;
pub mod irc;
pub mod later;
pub mod ownership;
pub mod pictures;
pub mod presence;
pub mod profiles;
pub mod protocol_examples;
pub mod rooms;
pub mod web;
