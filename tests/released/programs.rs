//! The programs of earlier releases, built from git.
//!
//! Today's build with a lower format would still have today's parsers and clients, so it could not show what released code does with new
//! lines.

use std::path::PathBuf;
use std::process::Command;

/// Returns the path of a release's `plainsong`. The first call on a machine builds it.
pub fn released_program(version: &str) -> PathBuf {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/scripts/build_release.sh");
    let output = Command::new(script).arg(version).output().expect("the script starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    PathBuf::from(String::from_utf8(output.stdout).expect("a path").trim_end()).join("plainsong")
}
