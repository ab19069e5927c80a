//! A disk on which each fsync takes two seconds: a preloaded library waits, while a file with the replica's id exists. With
//! the extension `.once`, only the next fsync of the log waits, for 0.7 s. With `.hangs`, each waits until that file is removed.
//!
//! Holds: One slow disk costs clients one change of replica.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use drill::{Cluster, ClusterOptions, Host, KeyedWriter, wait_until};

use crate::messaging::web::{get, web};
use crate::support::harness::{
    PATIENCE, alone_if_timed, await_log, binary, last_follower, run, said, says, soon, writer,
};
use crate::support::person::Person;

const FSYNC: Duration = Duration::from_secs(2);
const LIBRARY: &str = r#"
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
static int is_log(int fd) {
    char link[64], path[4096] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/log.db");
}
static int late(long call, int fd) {
    char once[4096];
    snprintf(once, sizeof once, "%s.once", getenv("SLOW_WHILE"));
    if (is_log(fd) && unlink(once) == 0) poll(0, 0, 700);
    snprintf(once, sizeof once, "%s.hangs", getenv("SLOW_WHILE"));
    while (access(once, F_OK) == 0) poll(0, 0, 50);
    if (access(getenv("SLOW_WHILE"), F_OK) == 0) poll(0, 0, 2000);
    return syscall(call, fd);
}
int fsync(int fd) { return late(SYS_fsync, fd); }
int fdatasync(int fd) { return late(SYS_fdatasync, fd); }
"#;

/// Returns three hosts, each of which has a slow disk while `dir` has a file named after its id.
pub fn hosts(dir: &Path) -> Vec<Host> {
    fs::write(dir.join("slow.c"), LIBRARY).expect("written");
    let built = Command::new("cc").args(["-shared", "-fPIC", "-o", "slow.so", "slow.c"]).current_dir(dir).output();
    assert!(built.as_ref().is_ok_and(|output| output.status.success()), "{built:?}");
    let mut hosts = Host::loopback(3);
    let dir = dir.display();
    for (id, host) in (1..).zip(&mut hosts) {
        host.enter = vec!["env".to_owned(), format!("LD_PRELOAD={dir}/slow.so"), format!("SLOW_WHILE={dir}/{id}")];
    }
    hosts
}

/// Starts a replica on each of those hosts.
pub fn cluster(dir: &Path) -> Cluster {
    let hosts = hosts(dir);
    let options = ClusterOptions { replicas: 3, ..ClusterOptions::default() };
    let cluster =
        Cluster::start_on(binary(), &options, &hosts, |cluster| cluster.add_ports("web_port")).expect("it starts");
    Person::new(&cluster, 1, "ann");
    cluster
}

/// How long a message takes.
fn takes(writer: &mut KeyedWriter, key: &str) -> Duration {
    let since = Instant::now();
    writer.send(key, key, PATIENCE).expect("it is stored");
    since.elapsed()
}

#[test]
#[ignore = "slow"]
fn a_follower_with_a_slow_disk_redirects_its_clients_and_still_helps_to_elect_a_leader() {
    let (_turn, dir) = (alone_if_timed(), tempfile::tempdir().expect("a folder"));
    let mut cluster = cluster(dir.path());
    let leader = cluster.await_leader().expect("one leads");
    let slow = last_follower(&cluster, leader);
    let mut ann = writer(&cluster, "ann", "ann", &[slow, 6 - leader - slow, leader]);
    takes(&mut ann, "before");

    fs::write(dir.path().join(slow.to_string()), "").expect("written");
    let first = takes(&mut ann, "first");
    let later = (0..200).map(|n| takes(&mut ann, &format!("later{n}"))).max().expect("there are some");
    assert!(first <= soon(FSYNC) && later <= soon(Duration::from_millis(500)), "{first:?}, {later:?}");
    await_log(&cluster, slow, "the disk is slow");
    let status = says(&cluster, 1, &["status", "--check"]);
    assert!(status.lines().any(|line| line.starts_with(&slow.to_string()) && line.contains(" slow ")), "{status}");
    assert_eq!(get(web(&cluster, slow), "/health", "").0, 503);
    assert!(get(web(&cluster, slow), "/metrics", "").2.contains("\nplainsong_disk_slow 1\n"));

    cluster.kill(leader).expect("it ran");
    let again = takes(&mut ann, "again");
    println!("first {first:?}, later {later:?}, without the leader {again:?}");
    assert!(again <= soon(6 * FSYNC), "{again:?}");

    fs::remove_file(dir.path().join(slow.to_string())).expect("it was there");
    cluster.restart(leader).expect("it starts");
    await_log(&cluster, slow, "the disk is no longer slow");
    let is_well = || run(&cluster, &["status", "--check"]).status.success().then_some(());
    wait_until("it is a spare again", PATIENCE, is_well).expect("its disk is quick");
}

#[test]
#[ignore = "slow"]
fn one_pause_of_a_disk_costs_the_spare_for_a_moment_and_no_connection() {
    let (_turn, dir) = (alone_if_timed(), tempfile::tempdir().expect("a folder"));
    let cluster = cluster(dir.path());
    let leader = cluster.await_leader().expect("one leads");
    let paused = last_follower(&cluster, leader);
    let mut bob = Person::new(&cluster, paused, "bob");

    fs::write(dir.path().join(format!("{paused}.once")), "").expect("written");
    await_log(&cluster, paused, "this replica is no spare");
    assert!(get(web(&cluster, paused), "/metrics", "").2.contains("\nplainsong_survives_failures 0\n"));
    bob.sends("ann", "while the disk counts as slow");
    await_log(&cluster, paused, "the disk is no longer slow");
    bob.sends("ann", "on the same connection");
}

#[test]
#[ignore = "slow"]
fn a_leader_with_a_slow_disk_hands_over_unless_all_disks_are_slow() {
    let (_turn, dir) = (alone_if_timed(), tempfile::tempdir().expect("a folder"));
    let cluster = cluster(dir.path());
    let first = cluster.await_leader().expect("one leads");
    // No client writes: the replica finds it out itself.
    fs::write(dir.path().join(first.to_string()), "").expect("written");
    await_log(&cluster, first, "clients are sent to the other replicas");
    let has_moved = || cluster.await_leader().ok().filter(|leader| *leader != first);
    let second = wait_until("another one leads", PATIENCE, has_moved).expect("it hands over");

    for id in 1..=3 {
        fs::write(dir.path().join(id.to_string()), "").expect("written");
    }
    let mut ann = writer(&cluster, "ann", "ann", &[second]);
    for key in ["one", "two"] {
        takes(&mut ann, key);
    }
    let status = said(&run(&cluster, &["status"]));
    assert!(status.matches(" slow ").count() == 3 && status.contains(&format!("replica {second} leads")), "{status}");
    assert_eq!(get(web(&cluster, first), "/health", "").0, 200);
}
