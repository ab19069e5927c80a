//! The tables of `state.db`.

pub(super) mod catalog;
pub(super) mod migrations;
pub(super) mod pages;
pub(super) mod purge;
pub(super) mod rooms;
pub(super) mod rows;
pub(super) mod schema;
mod writes;
