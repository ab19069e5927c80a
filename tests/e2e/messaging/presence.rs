//! Which accounts count as online when a replica hangs, dies or returns.
//!
//! Holds: An account does not count as online while its replica hangs or is cut off.

use std::time::Duration;

use drill::{Cluster, wait_until};

use crate::support::harness::{PATIENCE, last_follower, soon, three, together};
use crate::support::person::{Person, Presence};

/// Five missed heartbeats of 50 ms make a replica silent. Links of a process that hangs stand longer than this.
const SILENT: Duration = Duration::from_millis(250);

#[track_caller]
fn await_presence(sender: &mut Person, name: &str, presence: Presence, within: Duration) {
    let wanted = if presence == Presence::Online { "ok|sent|" } else { "ok|queued|" };
    // Without a leader, it is refused, or its outcome is unknown.
    let is_so = || sender.asks(&format!("5|{name}|there?")).starts_with(wanted).then_some(());
    wait_until("presence follows", within, is_so).unwrap_or_else(|error| panic!("{name} is not {presence:?}: {error}"));
}

/// Waits until so many of the replicas that serve name bob.
#[track_caller]
fn await_named(cluster: &Cluster, at: [u16; 2], count: usize, within: Duration) {
    let names = |id: u16| Person::at(cluster, id).reply_to("10|^bob$").data.len();
    let named = || (at.into_iter().map(names).sum::<usize>() == count).then_some(());
    wait_until("`who` follows", within, named).expect("all know it");
}

/// A process that hangs keeps its connections open, but sends no heartbeats.
#[test]
#[ignore = "slow"]
fn sessions_of_a_hung_replica_are_offline_until_it_resumes() {
    let _turn = together();
    let mut cluster = three();
    let leader = cluster.await_leader().expect("a leader");
    let hangs = last_follower(&cluster, leader);
    let other = cluster.ids().into_iter().find(|&id| id != leader && id != hangs).expect("three replicas");
    let mut bob = Person::new(&cluster, hangs, "bob");
    let mut ann = Person::new(&cluster, leader, "ann");
    await_presence(&mut ann, "bob", Presence::Online, PATIENCE);
    cluster.pause(hangs).expect("it runs");
    await_presence(&mut ann, "bob", Presence::Offline, soon(SILENT));
    await_named(&cluster, [leader, other], 0, soon(SILENT));
    cluster.resume(hangs).expect("it is paused");
    await_presence(&mut ann, "bob", Presence::Online, PATIENCE);
    await_named(&cluster, [leader, other], 2, PATIENCE);
    // Nothing was lost meanwhile, and bob did nothing for it.
    let mut ids = Vec::new();
    let (_, last) = ann.sends("bob", "the last");
    while ids.last() != Some(&last) {
        ids.push(bob.hears().id);
    }
    assert!(ids.is_sorted_by(|one, next| one < next), "each once, in order: {ids:?}");

    // The leader hangs, and then dies. The next one misses the heartbeats of the one before.
    let mut cyd = Person::new(&cluster, leader, "cyd");
    let mut ann = Person::new(&cluster, other, "dan");
    await_presence(&mut ann, "cyd", Presence::Online, PATIENCE);
    cluster.pause(leader).expect("it runs");
    await_presence(&mut ann, "cyd", Presence::Offline, PATIENCE);
    cluster.resume(leader).expect("it is paused");
    await_presence(&mut ann, "cyd", Presence::Online, PATIENCE);
    cyd.expect("12|", "ok|ping|");
    cluster.kill(leader).expect("it runs");
    await_presence(&mut ann, "cyd", Presence::Offline, PATIENCE);
}
