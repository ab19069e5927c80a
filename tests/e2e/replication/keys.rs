//! Request keys stay valid across the death of a leader, a snapshot, and a restart of all replicas.
//!
//! Holds: A request with a key is done once, also when it is repeated on another replica or after a restart.

use std::sync::Barrier;
use std::thread;

use drill::{Cluster, read_mailbox};

use crate::replication::everywhere::use_keys;
use crate::support::harness::{PATIENCE, five, last_follower, start, three, together, writer};
use crate::support::person::Person;

/// Keys that two connections race for.
const RACES: usize = 120;
/// After so many, the leader dies.
const RACES_BEFORE_KILL: usize = 40;

/// Two connections at different replicas send the same line under the same key at the same moment, again and again; in
/// the middle the leader dies. Each is answered, both are told the same id, and the mailbox holds one of each.
#[test]
fn two_connections_race_with_one_key_while_the_leader_dies() {
    let _turn = together();
    let mut cluster = five();
    let leader = cluster.await_leader().expect("a leader");
    Person::new(&cluster, leader, "bob").expect("3", "ok|logout|bob");
    Person::new(&cluster, leader, "ann").expect("3", "ok|logout|ann");
    let others: Vec<u16> = cluster.ids().into_iter().filter(|&id| id != leader).collect();
    // One begins at the leader itself.
    let routes = [[leader, others[0], others[1]], [others[2], others[1], others[0]]];
    let race = Barrier::new(routes.len());
    let at_kill = Barrier::new(routes.len() + 1);
    let ids = thread::scope(|scope| {
        let runners = routes.map(|route| {
            let mut runner = writer(&cluster, "ann", "bob", &route);
            let race = &race;
            let at_kill = &at_kill;
            scope.spawn(move || {
                let mut ids = Vec::new();
                for n in 0..RACES {
                    // Also after a failure, so that no thread waits for ever.
                    race.wait();
                    if n == RACES_BEFORE_KILL {
                        at_kill.wait();
                    }
                    if ids.len() == n {
                        ids.extend(runner.send(&format!("race{n}"), &format!("text {n}"), PATIENCE));
                    }
                }
                ids
            })
        });
        at_kill.wait();
        cluster.kill(leader).expect("it ran");
        runners.map(|runner| runner.join().expect("a runner does not panic"))
    });
    assert_eq!(ids[0].len(), RACES, "every message is acknowledged");
    assert_eq!(ids[0], ids[1], "one key, one message");
    let mail = read_mailbox(cluster.address(others[0]), "bob").expect("it is served");
    let shown: Vec<(u64, String)> = mail.into_iter().map(|message| (message.id, message.text)).collect();
    let sent: Vec<(u64, String)> = ids[0].iter().copied().zip((0..RACES).map(|n| format!("text {n}"))).collect();
    assert_eq!(shown, sent);
}

/// A key is used, and its entry is compacted. A wiped replica is refilled from a snapshot, and then all replicas are killed and restarted.
/// Each time, that replica gives the key's first answer, also as the leader.
#[test]
#[ignore = "slow"]
fn a_key_survives_a_snapshot_and_a_restart_of_all_replicas() {
    let _turn = together();
    let mut cluster = start(3, "log: { keep_entries: 1000 }");
    let leader = cluster.await_leader().expect("a leader");
    Person::new(&cluster, leader, "bob").expect("3", "ok|logout|bob");
    let mut ann = Person::new(&cluster, leader, "ann");
    let first = ann.insists("@once|5|bob|pay 5");
    let away = last_follower(&cluster, leader);
    cluster.kill(away).expect("it ran");
    cluster.empty(away).expect("it had a directory");
    let mut eve = Person::new(&cluster, leader, "eve");
    use_keys(&mut eve, "bob", 0..2_500);
    cluster.restart(away).expect("it starts blank");
    cluster.await_whole().expect("it votes again");
    answers_as(&cluster, away, &first);
    cluster.kill_all(&cluster.ids()).expect("they ran");
    for id in cluster.ids() {
        cluster.restart(id).expect("it starts");
    }
    cluster.await_whole().expect("all are back");
    for id in cluster.ids() {
        answers_as(&cluster, id, &first);
    }
    let other = cluster.ids().into_iter().rfind(|&id| id != away).expect("three replicas");
    cluster.kill(other).expect("it ran");
    answers_as(&cluster, away, &first);
    let mail = read_mailbox(cluster.address(away), "bob").expect("it is served");
    assert_eq!(mail.iter().filter(|message| message.text == "pay 5").count(), 1);
}

#[track_caller]
fn answers_as(cluster: &Cluster, id: u16, first: &str) {
    assert_eq!(Person::back(cluster, id, "ann").0.insists("@once|5|bob|pay 5"), first, "replica {id}");
}

#[test]
#[ignore = "slow"]
fn a_repeated_choice_does_not_undo_a_later_one() {
    let _turn = together();
    let cluster = three();
    let mut ann = Person::new(&cluster, 1, "ann");
    let mut bob = Person::new(&cluster, 2, "bob");
    ann.expect("@b|block|bob", "@b|ok|block|bob");
    ann.expect("@u|unblock|bob", "@u|ok|unblock|bob");
    ann.expect("@b|block|bob", "@b|ok|block|bob");
    ann.expect("block", "ok|block|0");
    ann.expect("block|bob", "ok|block|bob");
    ann.expect("@u|unblock|bob", "@u|ok|unblock|bob");
    ann.expect("block", "ok|block|1");
    ann.expect("@n|notify|bob|nothing", "@n|ok|notify|bob|nothing");
    ann.expect("notify|bob|default", "ok|notify|bob|all");
    ann.expect("@n|notify|bob|nothing", "@n|ok|notify|bob|nothing");
    ann.expect("notify", "ok|notify|0");
    ann.expect("@n|block|bob", "@n|err|KEY_REUSED|*");
    // The block of a deleted account is removed by another kind of entry.
    bob.expect("delete", "ok|delete|bob");
    ann.expect("@d|unblock|bob", "@d|ok|unblock|bob");
    ann.expect("@d|unblock|bob", "@d|ok|unblock|bob");
}
