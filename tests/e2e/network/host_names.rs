//! Replicas and commands with host names that cannot be looked up.

use std::fs;
use std::process::Command;

use drill::{Cluster, wait_until};

use crate::support::harness::{EXIT_UNAVAILABLE, PATIENCE, await_log, binary, prepared, said, together};

/// A config and ports for three replicas with this `host`.
fn prepared_at(host: &str) -> Cluster {
    let cluster = prepared();
    let config = fs::read_to_string(cluster.config()).expect("it is there").replace("127.0.0.1", host);
    fs::write(cluster.config(), config + "\nsecret: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822c\n")
        .expect("written");
    cluster
}

#[test]
fn a_cluster_starts_and_is_operated_with_remembered_addresses() {
    let _turn = together();
    // Its label is too long for DNS, so the lookup fails without asking a nameserver.
    let name = format!("{}.invalid", "x".repeat(64));
    let mut cluster = prepared_at(&name);
    let config = cluster.config();
    let cache = cluster.dir().join("cache");
    let run = |words: &[&str]| {
        let mut command = Command::new(binary());
        command.args(words).arg("--config").arg(&config).env("XDG_CACHE_HOME", &cache).output().expect("it runs")
    };
    let unknown = run(&["status"]);
    assert_eq!(unknown.status.code(), Some(EXIT_UNAVAILABLE));
    assert!(said(&unknown).contains(&format!("the DNS lookup of {name} failed")), "{}", said(&unknown));

    for id in cluster.ids() {
        fs::create_dir_all(cluster.data_dir(id)).expect("created");
        fs::write(cluster.data_dir(id).join("addresses"), format!("{name} 127.0.0.1\n")).expect("written");
        cluster.spawn(id).expect("it starts");
    }
    cluster.await_leader().expect("they link");
    await_log(&cluster, 1, "using the last known address, 127.0.0.1");
    for words in [&["status"][..], &["room", "list"], &["verify", "-i", "1"]] {
        let output = run(words);
        assert!(output.status.success(), "{words:?}: {}", said(&output));
    }
}

#[test]
fn replicas_and_commands_save_the_addresses_that_they_look_up() {
    let _turn = together();
    // Only the system's resolver reads this short form of 127.0.0.1, and it needs no nameserver for that.
    let mut cluster = prepared_at("'127.1'");
    cluster.restart(1).expect("it starts");
    let cache = cluster.dir().join("cache");
    let has_saved = || {
        let mut status = Command::new(binary());
        status.args(["status", "--server", &format!("127.1:{}", cluster.address(1).port())]);
        status.env("XDG_CACHE_HOME", &cache).output().expect("it runs");
        let files = [cluster.data_dir(1).join("addresses"), cache.join("plainsong/addresses")];
        files.iter().all(|file| fs::read_to_string(file).is_ok_and(|text| text == "127.1 127.0.0.1\n")).then_some(())
    };
    wait_until("both have saved the address", PATIENCE, has_saved).expect("they do");
}
