//! The commands that set up the hosts of a cluster, change them and check them: `init`, `setup`, `apply`, `host`, `upgrade`, `check-config`,
//! `status`, `restore`, `leave` and `remove`. A new cluster's link for its first admin is here too.

// `println!` panics if the reader has closed the pipe. Use `plainsong_command::output`.
#![cfg_attr(not(test), warn(clippy::print_stdout))]

pub mod backup;
pub mod check_config;
pub mod first_admin;
pub mod host_setup;
pub mod members;
pub mod recovery;
mod releases;
pub mod restore;
pub mod setup;
pub mod status;
mod tasks;
#[cfg(test)]
mod testkit;
pub mod upgrade;
