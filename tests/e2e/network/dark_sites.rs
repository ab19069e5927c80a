//! The commands of an operator while one replica neither answers nor refuses, as when its site has lost its network.

use std::fs;
use std::time::{Duration, Instant};

use drill::Cluster;

use crate::support::harness::{is_timed, says, together, with_web_ports};

/// On a busy machine, late heartbeats must cause no election.
const UNHURRIED: &str = "election_timeout_min_ms: 1500\nelection_timeout_max_ms: 2000";

#[track_caller]
fn says_promptly(cluster: &Cluster, code: i32, words: &[&str]) -> String {
    // A command that waits for the silent replica takes longer than the generous limit, too.
    let limit = if is_timed() { Duration::from_secs(3) } else { Duration::from_millis(5_900) };
    let started = Instant::now();
    let said = says(cluster, code, words);
    assert!(started.elapsed() < limit, "{words:?} took {:?}: {said}", started.elapsed());
    said
}

#[test]
#[ignore = "slow"]
fn no_command_waits_for_a_silent_replica() {
    let _turn = together();
    let mut cluster = with_web_ports(UNHURRIED);
    cluster.await_whole().expect("all are up");
    let password = cluster.dir().join("password");
    fs::write(&password, "correct horse battery").expect("written");
    let password = password.to_str().expect("UTF-8");
    says(&cluster, 0, &["account", "create", "bob", "--password-file", password, "--join", "#ops"]);
    says(&cluster, 0, &["leader", "--to", "2"]);
    // It is the first one of the config.
    cluster.pause(1).expect("it runs");

    let send = ["send", "--as", "bob", "--password-file", password, "#ops", "hello"];
    for (words, code, part) in [
        (&["status"][..], 0, "replica 2 leads"),
        (&send, 0, ""),
        (&[&send[..], &["--file", password]].concat(), 0, ""),
        (&["account", "suspend", "bob"], 0, "suspended account bob"),
        (&["account", "list"], 0, "suspended"),
        (&["room", "end", "#ops"], 0, "with 2 messages"),
        (&["leader"], 0, "LEADER"),
        (&["leader", "--to", "3"], 0, "replica 3 leads, term"),
        (&["leader", "--to", "3"], 0, "leads already"),
        (&["found", "--yes"], 1, "missing: 1"),
        (&["upgrade", "--run", "false {id}"], 75, "replica 1 is unreachable"),
        (&["leave", "-i", "1"], 69, "replica 1 does not answer"),
        (&["remove", "-i", "1"], 0, "no longer a member"),
    ] {
        let said = says_promptly(&cluster, code, words);
        assert!(said.contains(part), "{words:?}: {said}");
    }
}

#[test]
#[ignore = "slow"]
fn the_leader_moves_again_right_after_its_election() {
    let _turn = together();
    let cluster = with_web_ports(UNHURRIED);
    cluster.await_whole().expect("all are up");
    let mut leader = cluster.await_leader().expect("it serves");
    for _ in 0..6 {
        leader = leader % 3 + 1;
        let said = says(&cluster, 0, &["leader", "--to", &leader.to_string()]);
        assert!(said.contains(&format!("replica {leader} leads, term")), "{said}");
    }
}
