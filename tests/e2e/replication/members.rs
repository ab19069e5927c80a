//! Clusters that grow, shrink and are replaced while they serve.
//!
//! Holds: Replicas join, move, leave and are replaced while the others serve.

use std::fs;
use std::process::{Command, Stdio};

use drill::{Cluster, Status, free_ports};

use crate::support::harness::{EXIT_CONFIG, EXIT_UNAVAILABLE, Killed, PATIENCE, binary, said, says, three, together};
use crate::support::load::Story;

/// Waited for: a replica that has just begun to lead may not have applied the change.
#[track_caller]
fn await_members(cluster: &Cluster, expected: &[u16]) {
    let are = |status: &Status| {
        let mut ids: Vec<u16> = status.replicas.iter().map(|replica| replica.id).collect();
        ids.sort_unstable();
        ids == expected
    };
    cluster.await_state(&format!("{expected:?} are the members"), are).expect("as it was said");
}

/// A replica that was removed ends by itself, and says by its exit code that its config is to be corrected.
#[track_caller]
fn ends(cluster: &mut Cluster, id: u16) {
    let status = cluster.await_end(id, PATIENCE).expect("it ends by itself");
    assert_eq!(status.code(), Some(EXIT_CONFIG), "{status}");
}

#[test]
#[ignore = "slow"]
fn a_replica_joins_and_is_counted_and_knows_its_peers_from_its_own_log() {
    let _turn = together();
    let mut cluster = three();
    let mut story = Story::begin(&cluster);
    story.goes_on(&cluster, &[1, 2], 20);
    assert_eq!(cluster.join().expect("it is started"), 4);
    let votes = |status: &Status| status.replica(4).is_some_and(|it| it.role == "follower" && it.up);
    cluster.await_state("it votes", votes).expect("it votes");
    await_members(&cluster, &[1, 2, 3, 4]);
    // Three of four are needed now: it counts.
    cluster.kill(3).expect("it ran");
    story.goes_on(&cluster, &[1, 2], 20);
    cluster.kill(4).expect("it ran");
    cluster.restart(3).expect("it is back");
    story.goes_on(&cluster, &[1, 2], 5);
    cluster.restart(4).expect("it is back");
    cluster.await_whole().expect("all four vote");
    story.is_whole(&cluster);
}

#[test]
fn the_leader_leaves_cleanly_and_cannot_return_with_its_old_data() {
    let _turn = together();
    let mut cluster = three();
    let mut story = Story::begin(&cluster);
    let leader = cluster.await_leader().expect("a leader");
    let mut there = cluster.connect(leader, PATIENCE).expect("it serves");
    let output = cluster.take_out("leave", leader).expect("the binary runs");
    let told = said(&output);
    assert!(output.status.success() && told.contains("survives 0 failures"), "{told}");
    let bye = there.line().expect("a word before the end");
    assert!(bye.starts_with("bye|REMOVED|"), "{bye}");
    ends(&mut cluster, leader);
    let rest: Vec<u16> = (1..=3).filter(|id| *id != leader).collect();
    await_members(&cluster, &rest);
    cluster.spawn(leader).expect("the binary runs");
    ends(&mut cluster, leader);
    story.goes_on(&cluster, &rest, 5);
}

#[test]
#[ignore = "slow"]
fn a_dead_replica_is_removed_unless_the_quorum_would_be_lost_and_learns_of_it_on_return() {
    let _turn = together();
    let mut cluster = three();
    cluster.kill(1).expect("it ran");
    cluster.await_leader().expect("another leads");
    for (id, why) in [(2, "remaining voters are up, and 2 are needed"), (9, "replica 9 is not a member")] {
        let told = says(&cluster, 1, &["remove", "--yes", "-i", &id.to_string()]);
        assert!(told.contains(why), "{told}");
    }
    let refused = cluster.take_out("leave", 1).expect("the binary runs");
    assert_eq!(refused.status.code(), Some(EXIT_UNAVAILABLE), "{}", said(&refused));
    let output = cluster.take_out("remove", 1).expect("the binary runs");
    assert!(output.status.success(), "{}", said(&output));
    // The lowest id dials no other replica. It must find out all the same.
    cluster.spawn(1).expect("the binary runs");
    ends(&mut cluster, 1);
    await_members(&cluster, &[2, 3]);
}

#[test]
#[ignore = "slow"]
fn a_second_process_with_the_same_id_exits_and_the_first_keeps_serving() {
    let _turn = together();
    let mut cluster = three();
    // Replica 1 dials no other; replica 3 dials all. The second process has a blank directory, a copy, or the same one.
    for (id, data) in [(1, "blank"), (3, "blank"), (1, "copy"), (3, "copy"), (1, "same")] {
        let second = cluster.dir().join(format!("{data}-{id}"));
        if data == "copy" {
            cluster.kill(id).expect("it ran");
            fs::create_dir(&second).expect("a fresh one");
            let copied = Command::new("cp").arg("-r").arg(cluster.data_dir(id)).arg(&second).status();
            assert!(copied.expect("cp runs").success());
            cluster.restart(id).expect("it is back");
            cluster.await_whole().expect("it votes");
        }
        let ports = free_ports(2).expect("two free ports");
        let mut text = fs::read_to_string(cluster.config()).expect("written");
        text = text
            .replace(&format!("port: {},", cluster.address(id).port()), &format!("port: {},", ports[0]))
            .replace(&cluster.internal_address(id).port().to_string(), &ports[1].to_string());
        if data != "same" {
            let elsewhere = format!("data_dir: {}\nsecret_file: data/secret", second.display());
            text = text.replace("data_dir: data", &elsewhere);
        }
        let config = cluster.dir().join(format!("second-{id}.yaml"));
        fs::write(&config, text).expect("written");
        let mut command = Command::new(binary());
        command.args(["server", "-i", &id.to_string(), "--config"]).arg(&config);
        let child = command.stdin(Stdio::null()).stderr(Stdio::null()).spawn().expect("the binary runs");
        let code = Killed(child).code().expect("it ends by itself");
        assert!(code == EXIT_UNAVAILABLE || data == "same" && code != 0, "{id}, {data}: {code}");
        cluster.await_whole().expect("undisturbed");
    }
}
