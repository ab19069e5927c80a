//! Three replicas at distant sites: the short forms of the drills of `scripts/distant_sites.sh`. They need root.
//!
//! Holds: An acknowledged message is never lost, doubled or reordered.
//! Holds: Any majority serves.

use std::io::{self, Write as _};
use std::process::Command;

use crate::support::harness::{alone_if_timed, binary, said};

/// Runs the short form of a drill.
fn assert_passes(name: &str) {
    let _turn = alone_if_timed();
    let output = Command::new(binary()).args(["drill", name, "--short"]).output().expect("the binary runs");
    let verdict = String::from_utf8_lossy(&output.stdout);
    assert!(verdict.starts_with(&format!("drill|{name}|pass|")), "{}", said(&output));
    // This bypasses the test harness, which would hide the measurements of a test that passes.
    let _ = write!(io::stderr(), "\n{verdict}");
}

#[test]
#[ignore = "needs root"]
fn messages_take_about_the_physical_minimum_and_most_failovers_take_one_term() {
    assert_passes("distant_sites");
}

#[test]
#[ignore = "needs root"]
fn a_distant_replica_catches_up_without_duplicates_and_is_not_a_spare_meanwhile() {
    assert_passes("distant_catch_up");
}

#[test]
#[ignore = "needs root"]
fn packet_loss_neither_floods_a_replica_that_catches_up_nor_raises_an_alarm() {
    assert_passes("distant_loss");
}

#[test]
#[ignore = "needs root"]
fn with_any_link_cut_every_host_can_send_and_status_names_the_link() {
    assert_passes("distant_cuts");
}

#[test]
#[ignore = "needs root"]
fn clients_leave_a_cut_off_replica_when_the_leader_may_not_hand_over() {
    assert_passes("distant_avoided");
}

#[test]
#[ignore = "needs root"]
fn an_upload_at_the_far_site_does_not_wait_for_each_part() {
    assert_passes("distant_upload");
}

#[test]
#[ignore = "needs root"]
fn operator_commands_move_the_leader_and_answer_while_a_site_is_dark() {
    assert_passes("distant_commands");
}

#[test]
#[ignore = "needs root"]
fn restarted_replicas_and_commands_work_while_nameservers_are_dead() {
    assert_passes("distant_dns");
}

#[test]
#[ignore = "needs root"]
fn sites_that_are_400_ms_apart_link_elect_and_serve() {
    assert_passes("distant_400_ms");
}

#[test]
#[ignore = "needs root"]
fn no_page_is_missed_while_leaders_are_killed_at_distant_sites() {
    assert_passes("distant_paging");
}

#[test]
#[ignore = "needs root"]
fn another_site_sends_a_page_that_fails_on_the_leader() {
    assert_passes("distant_retries");
}

#[test]
#[ignore = "needs root, Alertmanager and nginx"]
fn the_recipes_deliver_once_and_promptly_while_any_site_is_dark() {
    assert_passes("distant_senders");
}
