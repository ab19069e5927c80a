//! What the commands of `plainsong` share: exit codes, output, options, and the ways to reach a replica or its host.

// `println!` panics if the reader has closed the pipe. Use `output`.
#![cfg_attr(not(test), warn(clippy::print_stdout))]

pub mod access;
pub mod escape;
mod exit;
pub mod follow_up;
pub mod operator;
mod options;
pub mod output;
pub mod owner;
pub mod progress;
pub mod report;
pub mod settings_diff;
pub mod shell;
pub mod time;

use std::io;

pub use exit::{Exit, Failure};
pub use options::{DataArg, load, note_default_config, read_config, seconds};

/// Runs a future to completion on the current thread.
pub fn block_on<T>(future: impl Future<Output = T>) -> io::Result<T> {
    Ok(tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(future))
}
