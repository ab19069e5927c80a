//! Chat from a terminal or a script: `plainsong client` and `plainsong send`, with their transfers of files.

// `println!` panics if the reader has closed the pipe. Use `plainsong_command::output`.
#![cfg_attr(not(test), warn(clippy::print_stdout))]

pub mod client;
mod download;
pub mod send;
mod upload;
