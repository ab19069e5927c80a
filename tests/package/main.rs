//! What `scripts/package.sh` makes, as an operator uses it: the static program, the Debian package, the unit and the container image.
//!
//! Most of these tests need root, and programs that `.ci/packages` installs.

mod authority;
mod compose;
mod containers;
mod debian;
mod engine;
mod hosts;
mod https;
mod image;
mod machines;
mod manual;
mod mistakes;
mod names;
mod neighbours;
mod network;
mod orders;
mod outage;
mod program;
#[path = "../released/programs.rs"]
mod released_programs;
mod second_day;
mod site;
mod unit;
mod way_back;
mod year;

use std::io;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Every wait for something that must come: enough for a slow and busy machine.
const PATIENCE: Duration = Duration::from_secs(60);

/// A socket with a timeout fails at any signal, such as that of a child that has ended.
fn uninterrupted<T>(mut receive: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    loop {
        match receive() {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            received => return received,
        }
    }
}

/// Runs a command that must succeed. Returns both of its outputs.
#[track_caller]
fn run(command: &mut Command) -> String {
    let output = command.stdin(Stdio::null()).output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let said = format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{command:?}: {}\n{said}", output.status);
    said
}
