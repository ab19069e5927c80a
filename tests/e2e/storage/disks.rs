//! Disks that fail or fill up, as drills on file systems of their own. They need root.
//!
//! Holds: One full disk, or one quota that is used up, costs clients one change of replica.
//! Holds: After a failed write or fsync, the replica ends.

use std::process::Command;

use crate::support::harness::{alone_if_timed, binary, is_timed, said};

/// Runs a drill. One that is skipped reports no counts, and so fails the test.
fn passes(name: &str) {
    let output = Command::new(binary()).args(["drill", name, "--messages", "60"]).output().expect("the binary runs");
    let told = String::from_utf8_lossy(&output.stdout);
    let mut broken: Vec<&str> = told.trim_end().split('|').filter_map(|field| field.strip_prefix("why=")).collect();
    // A busy machine breaks promises of time.
    broken.retain(|why| is_timed() || !why.ends_with("more than a second"));
    assert!(told.contains("|lost=0|doubled=0|reordered=0|") && broken.is_empty(), "{told}{}", said(&output));
}

#[test]
#[ignore = "needs root"]
fn writes_acknowledged_after_a_failed_fsync_survive_a_power_loss() {
    let _turn = alone_if_timed();
    passes("thin_disk");
    passes("thin_disk_alone");
}

#[test]
#[ignore = "needs root"]
fn a_full_disk_or_quota_costs_clients_one_change_of_replica_and_no_wrong_answer() {
    let _turn = alone_if_timed();
    passes("full_for_clients");
    passes("quota_for_clients");
}

#[test]
#[ignore = "needs root"]
fn in_primary_backup_one_full_disk_stops_all_writes_but_no_reads() {
    let _turn = alone_if_timed();
    passes("full_stops_all");
}
