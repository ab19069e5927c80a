//! Replicas that move to another address, and clusters that meet because an address is wrong.
//!
//! Holds: Replicas join, move, leave and are replaced while the others serve.

use std::fs;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};

use drill::{Cluster, ClusterOptions, Host, Placing, free_ports, wait_until};

use crate::support::harness::{
    EXIT_CONFIG, EXIT_UNAVAILABLE, Killed, PATIENCE, await_log, binary, start, three, together,
};
use crate::support::load::Story;

/// Messages between two events.
const STEADY: usize = 10;

/// Id and incarnation, as a replica names itself at each of its starts.
fn incarnations(cluster: &Cluster, id: u16) -> Vec<String> {
    let text = fs::read_to_string(cluster.log_file(id)).expect("it was started");
    let named = text
        .lines()
        .filter_map(|line| line.split_once(", boot ")?.0.rsplit_once("replica ").map(|(_, m)| m.to_owned()));
    named.collect()
}

/// Every running replica says that this one is at its present address, and votes.
#[track_caller]
fn await_shown(cluster: &Cluster, id: u16) {
    let at = cluster.address(id).to_string();
    for asked in cluster.running() {
        let shown = || {
            let status = cluster.status(asked).ok()?;
            status.replica(id).filter(|r| r.address == at && r.up && r.role != "learner").map(drop)
        };
        wait_until(&format!("replica {asked} shows replica {id} at {at}"), PATIENCE, shown).expect("it is told");
    }
    cluster.await_whole().expect("all vote");
}

/// Starts all after a move: they serve, all show the new addresses, and nothing is lost.
#[track_caller]
fn all_have_moved(cluster: &mut Cluster, story: &mut Story) {
    for id in cluster.ids() {
        cluster.restart(id).expect("it starts at its new address");
    }
    for id in cluster.ids() {
        await_shown(cluster, id);
    }
    story.goes_on(cluster, &cluster.running(), STEADY);
    story.is_whole(cluster);
}

fn stop_all(cluster: &mut Cluster) {
    cluster.kill_all(&cluster.running()).expect("they ran");
}

#[test]
#[ignore = "slow"]
fn a_moved_replica_keeps_its_identity_and_corrected_configs_move_the_whole_cluster() {
    let _turn = together();
    let mut cluster = three();
    let mut story = Story::begin(&cluster);
    // All others dial replica 1, and replica 3 dials all others. The first one moves while the log has no addresses yet.
    for (id, other) in [(1, 3), (3, 1)] {
        cluster.kill(id).expect("it ran");
        story.goes_on(&cluster, &cluster.running(), STEADY);
        cluster.move_to_other_ports(id).expect("there are ports");
        cluster.restart(id).expect("it starts there");
        await_shown(&cluster, id);
        story.is_whole_at(&cluster, id);
        // What is acknowledged now needs it.
        cluster.kill(other).expect("it ran");
        story.goes_on(&cluster, &cluster.running(), STEADY);
        cluster.restart(other).expect("it is back");
        cluster.await_whole().expect("all vote");
        let named = incarnations(&cluster, id);
        assert!(named.len() > 1 && named.iter().all(|member| *member == named[0]), "{named:?}");
    }
    let joined = cluster.join().expect("it is started");
    await_shown(&cluster, joined);
    // An entry is shown before it is committed. What is acknowledged after it proves that it is.
    story.goes_on(&cluster, &cluster.running(), STEADY);
    stop_all(&mut cluster);
    cluster.move_all(|_| Ipv4Addr::LOCALHOST).expect("written");
    all_have_moved(&mut cluster, &mut story);
}

#[test]
#[ignore = "slow"]
fn no_replica_can_join_at_or_move_to_the_address_of_another() {
    let _turn = together();
    let mut cluster = three();
    let contact = cluster.internal_address(1).to_string();
    let taken = cluster.placings()[2];
    // Runs a replica with such a line in its config until it ends by itself.
    let refused = |cluster: &Cluster, placing: Placing, code: i32, words: &str| {
        let file = cluster.dir().join("other.yaml");
        let log = cluster.dir().join("other.log");
        let text =
            format!("cluster: drill\nreplicas:\n  {}\ndata_dir: elsewhere\nsecret_file: data/secret\n", placing.line());
        fs::write(&file, text).expect("written");
        let mut command = Command::new(binary());
        command.args(["server", "-i", &placing.id.to_string(), "--join", &contact, "--config"]).arg(file);
        command.stdin(Stdio::null()).stderr(fs::File::create(&log).expect("a file"));
        let ended = Killed(command.spawn().expect("the binary runs")).code();
        let said = fs::read_to_string(log).expect("it was written");
        assert!(ended == Some(code) && said.contains(words), "{ended:?}: {said}");
    };
    refused(&cluster, Placing { id: 4, ..taken }, EXIT_UNAVAILABLE, "is in use: find the process");
    // Now the port refuses connections, but the members still know the address.
    cluster.kill(3).expect("it ran");
    cluster.await_leader().expect("two of three");
    let free = free_ports(2).expect("two free ports");
    for at in [taken, Placing { port: free[0], ..taken }, Placing { internal_port: free[1], ..taken }] {
        let words = "replica 3 already has that address: choose free ports";
        refused(&cluster, Placing { id: 4, ..at }, EXIT_CONFIG, words);
    }
    // An id is another one's, whether that one is there or not.
    for id in [2, 3] {
        let words = format!("another replica of the cluster already has the id {id}: choose a free id");
        let free = Placing { id, port: free[0], internal_port: free[1], ..taken };
        refused(&cluster, free, EXIT_CONFIG, &words);
    }

    // With the shorter log, replica 3 cannot become the leader.
    cluster.connect(1, PATIENCE).expect("it greets").request_ok("create|ann").expect("two of three");
    // A member that moves there is told so, and is where it was for the others.
    cluster.kill(2).expect("it ran");
    let first = cluster.placings()[0];
    let second = cluster.placings()[1];
    let was = cluster.address(3).to_string();
    let config = cluster.dir().join("moved-3.yaml");
    let lines = [first, Placing { id: 3, ..second }].map(|placing| format!("  {}\n", placing.line())).concat();
    fs::write(&config, format!("cluster: drill\nreplicas:\n{lines}data_dir: data\n")).expect("written");
    let mut command = Command::new(binary());
    command.args(["server", "-i", "3", "--join", &contact, "--config"]).arg(config).stdin(Stdio::null());
    let log = fs::File::create(cluster.log_file(3)).expect("a file");
    let moved = Killed(command.stderr(log).spawn().expect("the binary runs"));
    await_log(&cluster, 3, "replica 2 already has that address: choose free ports");
    assert_eq!(cluster.status(1).expect("it runs").replica(3).expect("it is a member").address, was);
    drop(moved);
    cluster.restart(3).expect("it is back");
    cluster.restart(2).expect("nobody is there");
    cluster.await_whole().expect("all vote");
}

/// Replicas on addresses of their own, of which one lost its disk: since it was filled again, the log has the addresses of all.
fn with_a_replaced_disk(extra: &str) -> Cluster {
    let host = |id| Host { address: Ipv4Addr::new(127, 0, 12, id), enter: Vec::new() };
    let hosts: Vec<Host> = (1..=3).map(host).collect();
    let options = ClusterOptions { replicas: 3, extra: extra.to_owned() };
    let mut cluster = Cluster::start_on(binary(), &options, &hosts, |_| Ok(())).expect("a fresh cluster");
    cluster.kill(3).expect("it ran");
    cluster.empty(3).expect("it had a directory");
    cluster.restart(3).expect("it starts blank");
    cluster.await_whole().expect("it is filled");
    cluster
}

fn elsewhere(id: u16) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 13, u8::try_from(id).expect("few replicas"))
}

/// The corrected configs must take precedence over the addresses in the log, or no leader is elected.
#[test]
#[ignore = "slow"]
fn corrected_configs_move_a_cluster_after_a_disk_was_replaced_and_an_outdated_one_does_not_undo_it() {
    let _turn = together();
    let mut cluster = with_a_replaced_disk("");
    let mut story = Story::begin(&cluster);
    story.goes_on(&cluster, &[1], STEADY);
    stop_all(&mut cluster);
    cluster.move_all(elsewhere).expect("written");
    all_have_moved(&mut cluster, &mut story);
    // The log has the new addresses now: any two of three find each other by it.
    cluster.kill(1).expect("it ran");
    story.goes_on(&cluster, &cluster.running(), STEADY);

    // Two change places: by the log each of them is where the other one is.
    stop_all(&mut cluster);
    cluster.exchange(1, 2).expect("written");
    all_have_moved(&mut cluster, &mut story);

    // Replica 3 has the old addresses of the others, and reaches none of them.
    stop_all(&mut cluster);
    let third = cluster.placings()[2];
    let before = cluster.internal_address(1);
    cluster.misguide(3, Some(third)).expect("a copy of the file of all");
    for &id in [1, 2].iter() {
        cluster.move_in_every_file(id).expect("there are ports");
    }
    all_have_moved(&mut cluster, &mut story);
    let now = cluster.internal_address(1);
    let file = "correct its address in this replica's config.yaml";
    await_log(&cluster, 3, &format!("replica 1 is at {now}, as the log says, and not at {before}: {file}"));
    cluster.kill(2).expect("it ran");
    story.goes_on(&cluster, &cluster.running(), STEADY);
}

#[test]
#[ignore = "slow"]
fn in_primary_backup_corrected_configs_move_one_replica_or_the_whole_cluster() {
    let _turn = together();
    let mut cluster = with_a_replaced_disk("replication: primary-backup");
    let mut story = Story::begin(&cluster);
    cluster.terminate(1).expect("it ran");
    cluster.move_in_every_file(1).expect("there are ports");
    for other in [2, 3] {
        cluster.terminate(other).expect("it ran");
        story.goes_on(&cluster, &cluster.running(), STEADY);
        cluster.restart(other).expect("it is back");
        let is_in = |status: &drill::Status| status.replica(other).is_some_and(|it| it.up && it.role != "learner");
        cluster.await_state("it is in the view", is_in).expect("it comes back");
    }
    cluster.restart(1).expect("it starts there");
    await_shown(&cluster, 1);
    story.is_whole(&cluster);

    stop_all(&mut cluster);
    cluster.move_all(elsewhere).expect("written");
    all_have_moved(&mut cluster, &mut story);
    // A refused connection proves a death at the new address, too.
    cluster.kill_all(&[1, 2]).expect("they ran");
    story.goes_on(&cluster, &[3], STEADY);
}

/// In the config of replica 2, the address of replica 1 leads to a replica of another cluster.
#[test]
#[ignore = "slow"]
fn two_clusters_connected_by_a_wrong_address_refuse_each_other_and_keep_serving() {
    const SECRET: &str = "speak friend and enter";
    let _turn = together();
    for secret in [SECRET, "speak friend and enter"] {
        let mut ours = start(3, &format!("secret: {SECRET}"));
        let mut our_story = Story::begin(&ours);
        let theirs = start(3, &format!("secret: {secret}"));
        let mut their_story = Story::begin(&theirs);
        ours.kill(2).expect("it ran");
        let wrong = theirs.internal_address(1);
        let misplaced = Placing { internal_port: wrong.port(), ..ours.placings()[0] };
        ours.misguide(2, Some(misplaced)).expect("written");
        ours.restart(2).expect("it starts");
        let why = "the data directories belong to two different clusters: correct `data_dir` or the address";
        await_log(&theirs, 1, &format!("is refused: {why}"));
        await_log(&ours, 2, &format!("replica 1 at {wrong}: refused: {why}"));
        our_story.goes_on(&ours, &ours.running(), STEADY);
        their_story.goes_on(&theirs, &theirs.running(), STEADY);

        // Blank, it could belong to any cluster that has the same secret, as far as it knows.
        ours.kill(2).expect("it ran");
        ours.empty(2).expect("it had a directory");
        ours.spawn(2).expect("the binary runs");
        if secret == SECRET {
            let status = ours.await_end(2, PATIENCE).expect("it ends by itself: the other replica 2 runs");
            assert_eq!(status.code(), Some(EXIT_UNAVAILABLE), "{status}");
            await_log(&ours, 2, "another process already runs as replica 2 of this cluster");
        } else {
            await_log(&ours, 2, &format!("replica 1 at {wrong}: refused: the proof of `secret` is wrong"));
            ours.kill(2).expect("a stranger does not end it");
        }
        ours.misguide(2, None).expect("nothing to write");
        ours.restart(2).expect("it starts blank");
        ours.await_whole().expect("it is filled by its own cluster");
        theirs.await_whole().expect("undisturbed");
        our_story.is_whole(&ours);
        their_story.is_whole(&theirs);
    }
}
