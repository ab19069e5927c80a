//! After `recover`, the replicas of the old cluster stop, and those of a cluster whose backup is tried do not.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::Command;

use drill::{Cluster, Placing, free_ports, wait_until};

use crate::released_programs::released_program;
use crate::support::harness::{
    EXIT_CONFIG, Killed, PATIENCE, await_log, binary, run, says, start, three, together, with_web_ports,
};
use crate::support::person::Person;

const STOPPED: &str = "a recovery has replaced its cluster";

/// Stops all replicas, and makes a new cluster of one, which then runs alone.
fn recover(cluster: &mut Cluster, id: u16) -> String {
    cluster.kill_all(&cluster.running()).expect("they ran");
    let lost = Vec::from_iter(cluster.ids().iter().filter(|other| **other != id).map(u16::to_string)).join(",");
    let said = says(cluster, 0, &["recover", "--force", "--yes", "-i", &id.to_string(), "--lost", &lost]);
    cluster.restart(id).expect("it starts");
    said
}

/// Starts replicas, and waits until each has exited because its cluster is succeeded.
#[track_caller]
fn assert_stop(cluster: &mut Cluster, ids: &[u16]) {
    for id in ids {
        fs::write(cluster.log_file(*id), "").expect("it is emptied");
        cluster.spawn(*id).expect("it starts");
    }
    for id in ids {
        assert_eq!(cluster.await_end(*id, PATIENCE).expect("it stops").code(), Some(EXIT_CONFIG));
        await_log(cluster, *id, STOPPED);
    }
}

fn refill(cluster: &mut Cluster, id: u16) {
    let words = ["rebuild", "--from-others", "--yes", "-i", &id.to_string()];
    let is_set_aside = || run(cluster, &words).status.success().then_some(());
    wait_until("the others serve", PATIENCE, is_set_aside).expect("it is set aside");
    cluster.restart(id).expect("it starts");
    await_status(cluster, id, &format!("replica|{id}|follower|"));
}

fn await_status(cluster: &Cluster, id: u16, part: &str) {
    let has_it = || Person::at(cluster, id).reply_to("status").data.iter().any(|line| line.contains(part));
    wait_until(part, PATIENCE, || has_it().then_some(())).expect("`status` has it");
}

#[test]
fn old_replicas_stop_also_after_a_restart_and_can_be_refilled() {
    let _turn = together();
    for mode in ["quorum", "primary-backup"] {
        let mut cluster = start(3, &format!("replication: {mode}"));
        Person::new(&cluster, 1, "ann").sends("ann", "before");
        cluster.await_whole().expect("all have it");
        for id in [1, 2] {
            fs::create_dir_all(cluster.data_dir(id).join("kept/stays")).expect("it is created");
        }
        assert!(recover(&mut cluster, 1).contains("If replica 2, 3 returns with its data, it stops"));
        Person::back(&cluster, 1, "ann").0.sends("ann", "after");
        await_status(&cluster, 1, "|2|left_behind|recovery");
        assert!(says(&cluster, 0, &["status"]).contains("replica 2, 3 has not joined since the recovery"));

        assert_stop(&mut cluster, &[2, 3]);
        cluster.terminate(1).expect("it still runs");
        let said = says(&cluster, EXIT_CONFIG, &["server", "-i", "2"]);
        let config = cluster.config().display().to_string();
        assert!(said.contains(&format!("recover --config {config} --force -i 2 --lost 1,3`")), "{said}");
        assert!(said.contains(&format!("rebuild --config {config} --from-others -i 2`")), "{said}");
        assert!(says(&cluster, 0, &["log", "-i", "2"]).contains("|before\n"), "nothing is deleted");

        cluster.restart(1).expect("it starts");
        Person::back(&cluster, 1, "ann");
        for id in ["2", "3"] {
            assert!(says(&cluster, 0, &["rebuild", "--from-others", "--yes", "-i", id]).contains("-succeeded"));
        }
        for id in [2, 3] {
            cluster.restart(id).expect("it starts");
        }
        cluster.await_ready().expect("both are filled, and vote");
        assert!(says(&cluster, 0, &["log", "-i", "2"]).contains("|after\n"), "{mode}");
        assert!([1, 2].iter().all(|id| cluster.data_dir(*id).join("kept/stays").exists()));
        cluster.kill(3).expect("it ran");
        cluster.await_leader().expect("the others go on");
        assert!(!says(&cluster, 0, &["status"]).contains("has not joined"), "{mode}");
    }
}

#[test]
#[ignore = "slow"]
fn a_member_that_has_joined_later_stops_an_old_replica_and_so_does_its_own_successor() {
    let _turn = together();
    let mut cluster = start(4, "");
    recover(&mut cluster, 1);
    refill(&mut cluster, 2);
    await_status(&cluster, 2, "|2|succeeds|");
    for id in [1, 2] {
        cluster.terminate(id).expect("it ran");
    }
    cluster.restart(2).expect("it starts");
    assert_stop(&mut cluster, &[3]);
    recover(&mut cluster, 2);
    assert_stop(&mut cluster, &[1, 4]);
}

#[test]
#[ignore = "slow"]
fn recover_on_a_stopped_replica_reverses_the_recovery() {
    let _turn = together();
    let mut cluster = three();
    Person::new(&cluster, 1, "ann").sends("ann", "before");
    cluster.await_whole().expect("all have it");
    recover(&mut cluster, 1);
    Person::back(&cluster, 1, "ann").0.sends("ann", "a mistake");
    assert_stop(&mut cluster, &[2]);
    let said = says(&cluster, 1, &["recover", "--force", "--yes", "-i", "2", "--lost", "1,3"]);
    assert!(said.contains("To reverse that recovery, stop them first"), "{said}");

    assert!(recover(&mut cluster, 2).contains("This reverses the recovery"));
    assert_stop(&mut cluster, &[1, 3]);
    Person::back(&cluster, 2, "ann").0.sends("ann", "it goes on");
    assert!(says(&cluster, 0, &["log", "-i", "1"]).contains("|a mistake\n"));
    // And back again.
    recover(&mut cluster, 1);
    assert_stop(&mut cluster, &[2]);
    Person::back(&cluster, 1, "ann");
}

/// The old replica has other internal ports for all, and another web port for itself or for the recovered one.
#[test]
#[ignore = "slow"]
fn either_web_port_is_enough_and_a_stranger_stops_nothing() {
    let _turn = together();
    let mut cluster = with_web_ports("");
    let web = cluster.port(2, "web_port").expect("it has one");
    let id = plainsong_storage::LogReader::open(&cluster.data_dir(2)).and_then(|log| log.cluster()).expect("it reads");
    let forged = format!("succession|1|ab:{}|{}", id.expect("it is founded"), "0".repeat(64));
    for body in [forged, "x".repeat(3_000)] {
        let mut stream = TcpStream::connect(web).expect("it listens");
        let head = format!(
            "POST /cluster/succession HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: {}",
            body.len()
        );
        write!(stream, "{head}\r\n\r\n{body}").expect("it is sent");
        let mut response = String::new();
        stream.read_to_string(&mut response).expect("it answers");
        assert!(response.starts_with("HTTP/1.1 403") && !response.contains("succession|"), "{response}");
    }
    Person::new(&cluster, 2, "ann");

    recover(&mut cluster, 1);
    let right = fs::read_to_string(cluster.config()).expect("a config");
    for (old, unreachable) in [(2, 2), (3, 1)] {
        let ports = free_ports(4).expect("four free ports");
        let web_port = cluster.port(unreachable, "web_port").expect("it has one").port();
        let mut text = right.replace(&format!("web_port: {web_port}"), &format!("web_port: {}", ports[3]));
        for (Placing { internal_port, .. }, port) in cluster.placings().into_iter().zip(&ports) {
            text = text.replace(&format!("internal_port: {internal_port}"), &format!("internal_port: {port}"));
        }
        fs::write(cluster.config(), text).expect("written");
        assert_stop(&mut cluster, &[old]);
        fs::write(cluster.config(), &right).expect("written");
    }
}

/// The trial has the name, the secret and the addresses of the cluster, which has been recovered itself.
#[test]
#[ignore = "slow"]
fn a_restored_backup_stops_no_replica() {
    let _turn = together();
    let mut cluster = three();
    recover(&mut cluster, 1);
    refill(&mut cluster, 2);
    let backup = cluster.dir().join("monday").display().to_string();
    says(&cluster, 0, &["backup", "-i", "1", "--to", &backup]);
    for is_whole_cluster in [true, false] {
        cluster.kill_all(&cluster.running()).expect("they ran");
        if is_whole_cluster {
            says(&cluster, 0, &["restore", "--from", &backup, "-i", "1", "--whole-cluster", "--yes"]);
            cluster.restart(1).expect("it starts");
        } else {
            cluster.empty(1).expect("it had data");
            says(&cluster, 0, &["restore", "--from", &backup, "-i", "1"]);
            assert!(recover(&mut cluster, 1).contains("stops no other replica"));
        }
        await_status(&cluster, 1, "|2|left_behind|restore");
        // Replica 3 has the data from before the recovery, and 2 that from after it, so they are not run together.
        for id in [2, 3] {
            cluster.restart(id).expect("it starts");
            await_status(&cluster, 1, &format!("|{id}|stranger|"));
            await_status(&cluster, id, "|1|stranger|");
            assert!(says(&cluster, 1, &["status", "--check"]).contains("a second cluster runs"));
            assert!(cluster.terminate(id).expect("it still runs").success());
        }
    }
}

#[test]
#[ignore = "needs the previous release"]
fn the_previous_release_understands_the_handshake_of_a_recovered_cluster_and_stops() {
    let _turn = together();
    let previous = released_program("0.10.0");
    let options = drill::ClusterOptions { replicas: 3, ..Default::default() };
    let mut cluster = Cluster::start(&previous, &options).expect("it starts");
    cluster.kill_all(&[1, 2, 3]).expect("they ran");
    says(&cluster, 0, &["recover", "--force", "--yes", "-i", "1", "--lost", "2,3"]);
    let mut server = Command::new(binary());
    server.args(["server", "-i", "1", "--config"]).arg(cluster.config());
    let _first =
        Killed(server.stderr(fs::File::create(cluster.log_file(1)).expect("a log")).spawn().expect("it starts"));
    cluster.spawn(2).expect("it starts");
    assert_eq!(cluster.await_end(2, PATIENCE).expect("it stops").code(), Some(EXIT_CONFIG));
    await_log(&cluster, 2, "was removed from the cluster");
}
