//! Leaders die: nothing is lost, doubled or reordered, and it does not take long.
//!
//! Holds: An acknowledged message is never lost, doubled or reordered.
//! Holds: A crashed leader is replaced in milliseconds.
//! Holds: A leader that is asked to stop hands over first.

use std::process::Command;
use std::time::{Duration, Instant};

use drill::Cluster;
use drill::judge::longest_gap;
use drill::load::Load;

use crate::support::harness::{alone_if_timed, binary, five, is_timed, last_follower, said, start, together, writer};
use crate::support::load::{AT_ONCE, Crew, Story, assert_kept, kill_leaders};
use crate::support::person::Person;
use crate::tier::runs;

/// Leaders killed by the clock, and where no time is judged.
const KILLS_TIMED: usize = 20;
const KILLS_BUSY: usize = 3;
/// What a client at a follower may notice of a failover, at the median and at worst, on a machine with nothing else to do.
const GAPS_MAX: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(500)];
/// A leader that is asked to end hands over: no timeout has to pass.
const GAP_HANDOVER_MAX: Duration = Duration::from_millis(250);
/// Acknowledgements before and after the end of a leader.
const STEADY: usize = 20;

/// A new cluster has no earlier release to roll back to, so no format waits for the third replica.
#[test]
#[ignore = "slow"]
fn a_new_cluster_supports_all_requests_while_one_replica_is_down() {
    let _turn = together();
    let mut cluster = start(3, "");
    cluster.kill(3).expect("it ran");
    let mut ann = Person::new(&cluster, 1, "ann");
    let (_, id) = ann.sends("ann", "hello @ann");
    ann.expect("27|hello", "ok|find|1");
    ann.expect(&format!("24|{id}|+"), &format!("ok|react|{id}"));
}

#[test]
fn successive_leaders_die_under_load_and_nothing_is_lost_doubled_or_reordered() {
    let _turn = together();
    let mut cluster = five();
    let crew = Crew::start(&cluster, &[("w1", &[5, 4, 3, 2, 1]), ("w2", &[4, 3, 2, 1, 5]), ("w3", &[3, 2, 1, 5, 4])]);
    kill_leaders(&mut cluster, runs(2, 10), || crew.gets_on());
    crew.finish();
}

/// An operator's command uses the same ports, and a replica joins through one.
#[test]
#[ignore = "slow"]
fn over_encrypted_links_leaders_die_and_nothing_is_lost_doubled_or_reordered() {
    let _turn = together();
    let mut cluster = start(3, "peer_tls: always");
    let crew = Crew::start(&cluster, &[("writer", &[3, 2, 1])]);
    kill_leaders(&mut cluster, 3, || crew.gets_on());
    crew.finish();
    cluster.await_whole().expect("all three vote");
    let joined = cluster.join().expect("a fourth joins");
    let votes = |status: &drill::Status| status.replica(joined).is_some_and(|it| it.role == "follower" && it.up);
    cluster.await_state("it votes", votes).expect("it votes");
    let left = cluster.take_out("leave", joined).expect("the command runs");
    assert!(left.status.success(), "{}", said(&left));
}

/// Ends the leader while a client writes through a follower. Gives the leader, and the longest time without an acknowledgement.
fn gap_around(cluster: &mut Cluster, name: &str, end: impl FnOnce(&mut Cluster, u16)) -> (u16, Duration) {
    let leader = cluster.await_leader().expect("a leader");
    let at = last_follower(cluster, leader);
    drop(Person::new(cluster, at, name));
    let load = Load::start(writer(cluster, name, "reader", &[at]), AT_ONCE, 0);
    load.await_acks(STEADY).expect("it gets on");
    let began = Instant::now();
    end(cluster, leader);
    load.await_acks(STEADY).expect("it gets on");
    let until = Instant::now();
    let times: Vec<Instant> = load.finish().sent.iter().map(|sent| sent.acked).collect();
    (leader, longest_gap(&times, began, until).expect("acknowledgements came after"))
}

#[test]
#[ignore = "slow"]
fn a_failover_is_short_at_a_client_on_a_follower_and_a_handover_shorter() {
    let _turn = alone_if_timed();
    let mut cluster = five();
    drop(Person::new(&cluster, 1, "reader"));
    let kills = if is_timed() { KILLS_TIMED } else { KILLS_BUSY };
    let mut gaps = Vec::with_capacity(kills);
    for round in 0..kills {
        let kill = |cluster: &mut Cluster, leader| cluster.kill(leader).expect("it ran");
        let (victim, gap) = gap_around(&mut cluster, &format!("writer{round}"), kill);
        gaps.push(gap);
        cluster.restart(victim).expect("the victim comes back");
        cluster.await_whole().expect("the victim takes part again");
    }
    gaps.sort_unstable();
    let median = gaps[kills / 2];
    let worst = gaps[kills - 1];

    let leader = cluster.await_leader().expect("a leader");
    let mut guest = Person::at(&cluster, leader);
    let (_, handover) = gap_around(&mut cluster, "last", |cluster, leader| {
        let status = cluster.terminate(leader).expect("SIGTERM ends it");
        assert_eq!(status.code(), Some(0), "{status}");
    });
    let lines = guest.sees_the_end();
    assert!(lines.last().is_some_and(|line| line.starts_with("bye|DRAINING|")), "{lines:?}");
    println!("failover by kill -9, {kills} times: median {median:?}, worst {worst:?}; by SIGTERM: {handover:?}");
    if is_timed() {
        let is_short = median <= GAPS_MAX[0] && worst <= GAPS_MAX[1] && handover <= GAP_HANDOVER_MAX;
        assert!(is_short, "{gaps:?}, {handover:?}");
    }
}

#[test]
fn acknowledged_messages_survive_a_crash_of_all_five_replicas_in_any_restart_order() {
    let _turn = together();
    let mut cluster = five();
    let mut story = Story::begin(&cluster);
    story.goes_on(&cluster, &[3], 1);
    let first = Person::back(&cluster, 2, "writer").0.asks("@k0|5|reader|message 0");
    drop(Person::new(&cluster, 1, "load"));
    drop(Person::new(&cluster, 1, "hall"));
    let load = Load::start(writer(&cluster, "load", "hall", &[2, 5, 1, 4, 3]), AT_ONCE, 0);
    for order in [[3, 5, 1, 4, 2], [1, 2, 3, 4, 5], [5, 4, 3, 2, 1]].into_iter().take(runs(1, 3)) {
        load.await_acks(STEADY).expect("it gets on");
        cluster.kill_all(&cluster.ids()).expect("all were running");
        for &id in order.iter() {
            cluster.restart(id).expect("it comes back");
        }
        let mut keyed = Person::back(&cluster, order[0], "writer").0;
        assert_eq!(keyed.asks("@k0|5|reader|message 0"), first, "a key survives restarts");
    }
    load.await_acks(STEADY).expect("it gets on");
    let written = [("load".to_owned(), load.finish())];
    for id in cluster.ids() {
        story.is_whole_at(&cluster, id);
        let read = drill::read_mailbox(cluster.address(id), "hall").expect("it serves");
        assert_kept(&written, &read);
    }
}

/// Runs `plainsong drill`, which prints one line.
fn drill(name: &str) -> String {
    let output = Command::new(binary()).args(["drill", name, "--messages", "60"]).output().expect("the binary runs");
    assert!(output.status.success(), "{}", said(&output));
    let told = String::from_utf8(output.stdout).expect("UTF-8");
    assert_eq!(told.lines().count(), 1, "{told}");
    told
}

#[test]
#[ignore = "slow"]
fn the_drill_kill_leader_passes_and_says_so_in_one_line() {
    let _turn = together();
    let told = drill("kill_leader");
    // The writer goes on until the last kill, so a busy machine sends more than was asked for.
    let sent = told.split(['=', '|']).nth(4).and_then(|count| count.parse::<u32>().ok()).expect("it has a count");
    let expected = format!("drill|kill_leader|pass|sent={sent}|acked={sent}|lost=0|doubled=0|reordered=0|gap_ms=");
    assert!(sent >= 60 && told.starts_with(&expected), "{told}");
}

#[test]
#[ignore = "slow"]
fn no_page_is_missed_while_leaders_are_killed_during_escalations() {
    let _turn = together();
    let output =
        Command::new(binary()).args(["drill", "paging_failover", "--short"]).output().expect("the binary runs");
    let verdict = said(&output);
    assert!(verdict.starts_with("drill|paging_failover|pass|") && verdict.contains("|missed=0|"), "{verdict}");
}

/// The replicas run on separate hosts, and their config does not mention encryption.
#[test]
#[ignore = "needs root"]
fn a_recording_of_the_traffic_between_hosts_reveals_no_content() {
    let _turn = together();
    let told = drill("eavesdrop");
    assert!(told.starts_with("drill|eavesdrop|pass|"), "{told}");
}
