//! Web Push: real replicas against a mock push service with TLS, also while their leader is killed.
//!
//! `tests/push/*.test.mjs` are the cases. They need `node`, `npm` and `openssl`. A machine without them is told so, also when all tests
//! pass. With `PLAINSONG_TIER=full`, the leader is killed 50 times.

use std::io::{self, Write as _};
use std::path::Path;
use std::process::Command;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/push");

fn succeeds(program: &str, args: &[&str]) -> bool {
    Command::new(program).args(args).current_dir(FOLDER).output().is_ok_and(|output| output.status.success())
}

/// What this machine lacks. Installs the packages, unless that was done before.
fn obstacle() -> Option<&'static str> {
    if !succeeds("node", &["--test-concurrency=1", "--version"]) || !succeeds("openssl", &["version"]) {
        return Some("there is no `node` of version 20.10 or later, or no `openssl`");
    }
    // npm writes this file last.
    let is_installed = Path::new(FOLDER).join("node_modules/.package-lock.json").is_file()
        || succeeds("npm", &["ci", "--fetch-retries=0", "--fetch-timeout=60000"]);
    (!is_installed).then_some("`npm ci` fails in tests/push")
}

#[test]
#[ignore = "slow"]
fn a_push_service_gets_what_alerts_an_account() {
    if let Some(why) = obstacle() {
        // What a test that passes prints is not shown.
        let _ = writeln!(io::stderr(), "\nNOT TESTED: Web Push: {why}");
        return;
    }
    // The cases mostly wait, so most files run at once. More would start more replicas than two cores can serve.
    let status = Command::new("node")
        .args(["--test", "--test-concurrency=6", "--test-reporter=spec"])
        .current_dir(FOLDER)
        .env("PLAINSONG", env!("CARGO_BIN_EXE_plainsong"))
        .status()
        .expect("node runs");
    assert!(status.success(), "see above");
}
