//! A cluster is founded once, by all of its replicas, in whatever order they start.
//!
//! Holds: A cluster is founded once, by all of its replicas.

use drill::{Cluster, ClusterOptions, Placing, free_ports, wait_until};

use crate::support::harness::{
    EXIT_UNAVAILABLE, PATIENCE, await_log, binary, prepared, run, said, says, start, together,
};
use crate::support::person::Person;

/// The cluster's id, as the greeting tells it.
fn id_of(cluster: &Cluster, replica: u16) -> String {
    Person::at(cluster, replica).client().hello().rsplit('|').next().unwrap_or_default().to_owned()
}

#[test]
#[ignore = "slow"]
fn five_replicas_found_one_cluster_in_any_order() {
    let _turn = together();
    for order in [[1, 2, 3, 4, 5], [5, 3, 4, 2, 1]] {
        let mut cluster = Cluster::prepare(binary(), &ClusterOptions::default()).expect("prepared");
        for &id in order[..4].iter() {
            cluster.restart(id).expect("it starts");
        }
        // Four blank replicas cannot know whether the fifth holds a cluster's data: they must not begin a new one.
        for &id in &order[..4] {
            let answer = Person::at(&cluster, id).asks("1|too-early");
            assert!(answer.starts_with("retry|"), "{order:?}: {answer}");
            assert_eq!(cluster.status(id).expect("status is local").leader, None, "{order:?}");
        }
        cluster.restart(order[4]).expect("it starts");
        cluster.await_whole().expect("the last one completes the cluster");
        let first = id_of(&cluster, 1);
        assert!(cluster.ids().into_iter().all(|id| id_of(&cluster, id) == first), "{order:?}: one cluster");
        Person::new(&cluster, order[0], "first").sends("first", "hello");
        // From now on any majority starts, in any order.
        cluster.kill_all(&cluster.ids()).expect("all were running");
        for &id in order.iter().rev().take(3) {
            cluster.restart(id).expect("it starts");
        }
        cluster.await_leader().expect("three of five elect a leader");
        Person::back(&cluster, order[4], "first");
    }
}

/// The operator founds the cluster without one of its three replicas, which can join later.
#[test]
fn the_found_command_needs_two_of_three_replicas() {
    let _turn = together();
    let mut cluster = prepared();
    says(&cluster, EXIT_UNAVAILABLE, &["found", "--yes"]);
    cluster.restart(2).expect("it starts");
    let refused = says(&cluster, 1, &["found", "--yes"]);
    assert!(refused.contains("2 are needed"), "{refused}");
    cluster.restart(3).expect("it starts");
    says(&cluster, 1, &["found"]);
    let founded = wait_until("the two are linked", PATIENCE, || {
        let output = run(&cluster, &["found", "--yes"]);
        output.status.success().then(|| said(&output))
    })
    .expect("they found it");
    assert!(founded.contains("missing: 1") && founded.contains("-i 1 --join"), "{founded}");
    cluster.await_leader().expect("two of two lead");
    Person::new(&cluster, 3, "first").sends("first", "hello");
    let said = says(&cluster, 1, &["found", "--yes"]);
    assert!(said.contains("is already founded"), "{said}");
}

/// Replicas that wait to found the cluster must say so, with the missing replica and the reason.
#[test]
#[ignore = "slow"]
fn founding_replicas_report_that_the_third_is_missing_or_has_another_config() {
    let _turn = together();
    let mut cluster = prepared();
    for id in [1, 2] {
        cluster.restart(id).expect("it starts");
    }
    for id in [1, 2] {
        await_log(&cluster, id, "waits for replica 3 (not linked: start it, or correct its address)");
    }
    let said = says(&cluster, 75, &["status"]);
    assert!(said.contains("it is not founded yet") && said.contains("it waits for replica 3 "), "{said}");
    let port = free_ports(1).expect("a free port")[0];
    let second = cluster.placings()[1];
    cluster.misguide(3, Some(Placing { port, ..second })).expect("a copy of the file of all");
    cluster.restart(3).expect("it starts");
    await_log(&cluster, 1, "waits for replica 3 (its config.yaml has other `replicas`");
    cluster.kill(3).expect("it ran");
    cluster.misguide(3, None).expect("the file of all");
    cluster.restart(3).expect("it starts");
    cluster.await_whole().expect("it was the last one, and the files are equal");
}

/// A cluster of one replica has no other copy of its data.
#[test]
fn a_single_replica_that_loses_its_disk_founds_a_new_cluster() {
    let _turn = together();
    let mut cluster = start(1, "");
    let before = id_of(&cluster, 1);
    Person::new(&cluster, 1, "ann").sends("ann", "for myself");
    cluster.kill(1).expect("it ran");
    cluster.restart(1).expect("it is back");
    cluster.await_leader().expect("alone");
    assert_eq!((id_of(&cluster, 1), Person::back(&cluster, 1, "ann").1), (before.clone(), 1), "the disk was there");
    cluster.kill(1).expect("it ran");
    cluster.empty(1).expect("it had a directory");
    cluster.restart(1).expect("it starts blank");
    cluster.await_leader().expect("alone");
    assert_ne!(id_of(&cluster, 1), before);
    Person::at(&cluster, 1).expect("2|ann", "err|NO_SUCH_USER|*");
}
