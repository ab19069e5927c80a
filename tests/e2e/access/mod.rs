//! Accounts, admins, and what strangers must not get.

pub mod accounts;
pub mod admins;
pub mod devices;
pub mod diagnostics;
pub mod passwords;
pub mod people;
pub mod secrets;
pub mod signup;
pub mod strangers;
