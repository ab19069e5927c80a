//! Web Push: real replicas against a mock push service with TLS, also while their leader is killed.
//!
//! `tests/push/*.test.mjs` are the cases. With `PLAINSONG_TIER=full`, the leader is killed 50 times.

use std::process::Command;

use crate::node::run_tests;

#[test]
#[ignore = "needs Node.js and OpenSSL"]
fn notifications_reach_a_mock_push_service() {
    // The cases mostly wait, so most files run at once. More would start more replicas than two cores can serve.
    run_tests(&mut Command::new("node"), "push", &["--test-concurrency=6"]);
}

#[test]
#[ignore = "needs Node.js and ntfy"]
fn phones_are_paged_and_acknowledge_through_ntfy_and_pushover() {
    run_tests(&mut Command::new("node"), "push", &["phones.mjs"]);
}

#[test]
#[ignore = "needs Node.js, ntfy and Alertmanager"]
fn the_last_host_still_pages() {
    run_tests(&mut Command::new("node"), "push", &["alone.mjs"]);
}

#[test]
#[ignore = "needs Node.js, ntfy, nginx and OpenSSL"]
fn the_pager_outlasts_or_reports_the_faults_of_ntfy() {
    run_tests(&mut Command::new("node"), "push", &["ntfy-faults.mjs"]);
}

#[test]
#[ignore = "needs the previous release, Node.js and ntfy"]
fn the_previous_release_is_upgraded_and_rolled_back_and_its_clients_keep_working() {
    run_tests(&mut Command::new("node"), "push", &["previous-release.mjs"]);
}
