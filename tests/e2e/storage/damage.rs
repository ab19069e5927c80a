//! A damaged state is never shown to clients, and is rebuilt from the log.
//!
//! Holds: Damage on disk is found, never shown to a client, and never copied to other replicas.
//! Holds: A replica whose state differs from that of a majority derives it again from the log.

use std::fs;

use drill::{Cluster, read_mailbox, wait_until};
use plainsong_consensus::ReplicaId;
use plainsong_replica::machine::{MachineStorage, audit};
use rusqlite::Connection;

use crate::support::harness::{PATIENCE, last_follower, start, three, together};
use crate::support::person::Person;

/// The name that drills give their cluster.
const CLUSTER: &str = "drill";
const SENT: [&str; 3] = ["the first", "the second", "the third"];

/// Changes one letter of a stored text behind a replica's back.
fn corrupt_text(cluster: &Cluster, id: u16) {
    let conn = Connection::open(cluster.data_dir(id).join("state.db")).expect("a replica's file");
    let changed = conn.execute("UPDATE messages SET text = 'the secone' WHERE text = 'the second'", []);
    assert_eq!(changed.expect("it is written"), 1);
}

/// All mail of ann's, as soon as the replica shows it; whatever it answers before is no mail.
#[track_caller]
fn mail_at(cluster: &Cluster, id: u16) -> Vec<String> {
    let mail = wait_until("the replica shows mail", PATIENCE, || read_mailbox(cluster.address(id), "ann").ok());
    mail.expect("it serves").into_iter().map(|message| message.text).collect()
}

fn states_set_aside(cluster: &Cluster, id: u16) -> usize {
    let files = fs::read_dir(cluster.data_dir(id)).expect("it has a directory").flatten();
    files.filter(|file| file.file_name().to_string_lossy().ends_with("-damaged")).count()
}

/// A bit of a text is flipped in the state of a stopped replica, and then in that of a running one, which rebuilds its state without a
/// restart.
#[test]
fn a_flipped_bit_in_the_state_is_never_shown_and_heals_by_itself() {
    let _turn = together();
    for replicas in [3, 1] {
        let mut cluster = start(replicas, "");
        let mut ann = Person::new(&cluster, 1, "ann");
        ann.expect("9|0", "ok|ack|0");
        for text in SENT {
            ann.sends("ann", text);
        }
        let leader = cluster.await_leader().expect("a leader");
        let victim = if replicas == 1 { leader } else { last_follower(&cluster, leader) };
        // It has applied everything before it stops.
        assert_eq!(mail_at(&cluster, victim), SENT);
        cluster.terminate(victim).expect("it ran");
        corrupt_text(&cluster, victim);
        cluster.restart(victim).expect("it starts");
        assert_eq!(mail_at(&cluster, victim), SENT, "{replicas} replicas");
        assert_eq!(states_set_aside(&cluster, victim), 1);
        cluster.await_whole().expect("it takes part again");

        let leader = cluster.await_leader().expect("a leader");
        // The newest messages are in memory until the next start.
        cluster.terminate(leader).expect("it ran");
        cluster.restart(leader).expect("it starts");
        let before = states_set_aside(&cluster, leader);
        assert_eq!(mail_at(&cluster, leader), SENT);
        corrupt_text(&cluster, leader);
        assert_eq!(mail_at(&cluster, leader), SENT, "{replicas} replicas, while it serves");
        assert_eq!(states_set_aside(&cluster, leader), before + 1);
        cluster.await_whole().expect("it takes part again");
        assert_eq!(cluster.ended(leader).expect("our own child"), None, "in the same process");
        Person::back(&cluster, leader, "ann").0.sends("ann", "the fourth");
    }
}

/// Gives a stopped replica another history, with right checksums, but a digest that no other replica has.
fn diverge(cluster: &Cluster, id: u16) {
    let mut opened = plainsong_storage::open(&cluster.data_dir(id), ReplicaId(id), CLUSTER).expect("its files");
    let state = &mut opened.state;
    state.begin().expect("a transaction");
    let applied = state.applied();
    let digest = state.digest();
    state.advance(applied, !digest);
    state.commit().expect("it is written");
}

/// A bug or faulty memory can make a state diverge while all its checksums stay valid.
#[test]
#[ignore = "slow"]
fn a_state_that_differs_from_the_majority_is_rebuilt() {
    let _turn = together();
    let mut cluster = three();
    let leader = cluster.await_leader().expect("a leader");
    let victim = last_follower(&cluster, leader);
    cluster.terminate(victim).expect("it ran");
    diverge(&cluster, victim);
    cluster.restart(victim).expect("it starts");
    cluster.await_whole().expect("it takes part");
    let mut ann = Person::new(&cluster, leader, "ann");
    ann.expect("9|0", "ok|ack|0");
    // Until all have passed a checkpoint.
    let sent: Vec<String> = (0..audit::CHECKPOINT_INTERVAL).map(|n| format!("message {n}")).collect();
    for text in &sent {
        ann.sends("ann", text);
    }
    let is_found = || (states_set_aside(&cluster, victim) == 1).then_some(());
    wait_until("the divergence is found", PATIENCE, is_found).expect("it is compared with the others");
    cluster.await_whole().expect("it takes part again");
    assert_eq!(mail_at(&cluster, victim), sent);
    assert_eq!(states_set_aside(&cluster, leader), 0, "the majority keeps its own");
}
