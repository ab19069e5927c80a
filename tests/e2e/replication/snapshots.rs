//! Tests of log compaction, and of replicas that need a snapshot to catch up.
//!
//! Holds: With `log.archive`, entries are archived before they leave the log.

use std::fs;

use drill::{Cluster, read_mailbox, wait_until};
use plainsong_replica::machine::MachineStorage as _;
use plainsong_storage::{LogReader, StateView};

use crate::support::harness::{PATIENCE, await_log, last_follower, says, start, together};
use crate::support::person::{Person, matches};

/// More than `keep_entries`, so that something is cut, and what follows is more than that again.
pub const MESSAGES: usize = 2_500;

/// Sends so many messages to ann, all at once, and waits until each is answered.
pub fn send(person: &mut Person, from: usize, count: usize) {
    let lines: Vec<String> = (from..from + count).map(|n| format!("5|ann|message {n}")).collect();
    for some in lines.chunks(250) {
        for line in some.iter() {
            person.client().send(line).expect("it is sent");
        }
        for _ in some.iter() {
            let answer = person.client().reply().expect("an answer").last;
            assert!(matches("ok|*|ann|*", &answer), "{answer}");
        }
    }
}

/// Where the log of a replica begins.
fn base(cluster: &Cluster, id: u16) -> u64 {
    LogReader::open(&cluster.data_dir(id)).and_then(|log| log.base()).map_or(0, |base| base.index.0)
}

pub fn await_cut(cluster: &Cluster, ids: &[u16], beyond: u64) {
    wait_until("the logs are cut", PATIENCE, || ids.iter().all(|&id| base(cluster, id) > beyond).then_some(()))
        .expect("old entries go");
}

/// Returns the state file of a replica once it has every entry that is now in the log. The file is committed later than clients are answered.
pub fn await_committed_state(cluster: &Cluster, id: u16) -> StateView {
    let dir = cluster.data_dir(id);
    let last = LogReader::open(&dir).and_then(|log| log.last()).expect("there is a log");
    let committed = || StateView::open(&dir).ok()?.filter(|view| view.store().applied() >= last);
    wait_until("the state is committed", PATIENCE, committed).expect("it catches up with the log")
}

/// Removes the state of a replica that was killed.
pub fn lose_state(cluster: &Cluster, id: u16) {
    for name in ["state.db", "state.db-wal", "state.db-shm"] {
        fs::remove_file(cluster.data_dir(id).join(name)).expect("it is there after a kill");
    }
}

#[track_caller]
fn is_whole_at(cluster: &Cluster, id: u16, count: usize) {
    let mail = wait_until("the replica shows mail", PATIENCE, || read_mailbox(cluster.address(id), "ann").ok());
    let shown: Vec<String> = mail.expect("it serves").into_iter().map(|message| message.text).collect();
    let sent: Vec<String> = (0..count).map(|n| format!("message {n}")).collect();
    assert!(shown == sent, "replica {id} shows {} messages of {count}", shown.len());
}

/// A follower stops, and the entries that it lacks are compacted. It returns with its data, with an empty disk, and without its state.
#[test]
fn a_replica_that_missed_compacted_entries_catches_up_completely() {
    let _turn = together();
    let mut cluster = start(3, "log: { keep_entries: 1000 }");
    let leader = cluster.await_leader().expect("a leader");
    let away = last_follower(&cluster, leader);
    drop(Person::new(&cluster, leader, "ann"));
    let mut bob = Person::new(&cluster, leader, "bob");
    send(&mut bob, 0, 100);
    cluster.kill(away).expect("it ran");
    send(&mut bob, 100, MESSAGES);
    await_cut(&cluster, &cluster.running(), 200);
    cluster.restart(away).expect("it starts");
    cluster.await_whole().expect("it takes part again");
    is_whole_at(&cluster, away, 100 + MESSAGES);
    assert!(base(&cluster, away) > 200, "it was sent no entry that is gone");
    let files = fs::read_dir(cluster.data_dir(away)).expect("it has a directory").flatten();
    let left: Vec<_> = files.map(|file| file.file_name()).collect();
    assert!(!left.iter().any(|name| name.to_string_lossy().contains("incoming")), "no copy is left: {left:?}");

    for is_blank in [true, false] {
        cluster.kill(away).expect("it ran");
        if is_blank {
            cluster.empty(away).expect("it had a directory");
        } else {
            lose_state(&cluster, away);
        }
        cluster.restart(away).expect("it starts");
        cluster.await_whole().expect("it votes again");
        // Of a wiped replica the others may still show what it was: it knows itself when it votes.
        let votes = || (cluster.status(away).ok()?.replica(away)?.role == "follower").then_some(());
        wait_until("it knows that it votes", PATIENCE, votes).expect("an entry says so");
        is_whole_at(&cluster, away, 100 + MESSAGES);
    }

    // What it holds counts: with another one gone, it is half of what is left.
    let gone = cluster.ids().into_iter().find(|&id| id != leader && id != away).expect("another follower");
    cluster.kill(gone).expect("it ran");
    send(&mut bob, 100 + MESSAGES, 100);
    is_whole_at(&cluster, away, 200 + MESSAGES);
}

/// A replica compacts its log under load and is killed repeatedly, yet archive and log together hold every entry. An unwritable archive
/// stops only the compaction.
#[test]
#[ignore = "slow"]
fn compacted_entries_are_archived_first_and_read_as_part_of_the_log() {
    let _turn = together();
    let mut cluster = start(3, "log: { keep_entries: 1000, archive: old }");
    let leader = cluster.await_leader().expect("a leader");
    let victim = last_follower(&cluster, leader);
    drop(Person::new(&cluster, leader, "ann"));
    let mut bob = Person::new(&cluster, leader, "bob");
    for round in 0..3 {
        send(&mut bob, round * MESSAGES, MESSAGES);
        cluster.kill(victim).expect("it ran");
        cluster.restart(victim).expect("it starts");
    }
    cluster.await_whole().expect("all is well");
    send(&mut bob, 3 * MESSAGES, MESSAGES);
    // The commands below read the base state, which delays a compaction that is still under way. With an archive, at least 1,000 entries
    // leave at a time, so none is due once fewer than 2,000 are left.
    let last = LogReader::open(&cluster.data_dir(leader)).and_then(|log| log.last()).expect("it reads");
    await_cut(&cluster, &[victim, leader], last.0 - 2_000);
    cluster.await_whole().expect("all have applied all");
    for id in [victim, leader] {
        let id = id.to_string();
        let verified = says(&cluster, 0, &["verify", "-i", &id]);
        assert!(verified.contains("archive") && verified.contains("it matches the log"), "{verified}");
        let log = says(&cluster, 0, &["log", "-i", &id, "--kind", "send"]);
        let sent: Vec<&str> = log.lines().filter_map(|line| line.rsplit_once("|ann|").map(|(_, text)| text)).collect();
        assert_eq!(sent, (0..4 * MESSAGES).map(|n| format!("message {n}")).collect::<Vec<_>>());
    }
    let into = cluster.dir().join("replayed").display().to_string();
    let mail = says(&cluster, 0, &["replay", "-i", &victim.to_string(), "--into", &into, "--mailbox", "ann"]);
    assert_eq!(mail.lines().filter(|line| line.starts_with("msg|")).count(), 4 * MESSAGES);
    let folder = cluster.dir().join("old").join(victim.to_string());
    fs::remove_dir_all(&folder).expect("it is there");
    fs::write(&folder, "in its way").expect("written");
    // Entries up to here may have been archived already, and can still leave the log.
    let archived = LogReader::open(&cluster.data_dir(victim)).and_then(|log| log.last()).expect("it reads").0 - 1_000;
    send(&mut bob, 4 * MESSAGES, 2 * MESSAGES);
    await_log(&cluster, victim, "the log is not compacted, and grows");
    assert!(base(&cluster, victim) <= archived);
    cluster.await_whole().expect("it takes part");
}

/// Each restart comes before the replica has written as much as its log keeps.
#[test]
#[ignore = "slow"]
fn a_log_stays_short_through_restarts_and_earlier_mailboxes_can_be_read_from_it() {
    const KEPT: u64 = 1_000;
    const ROUNDS: usize = 10;
    const EACH: usize = 600;
    /// What leaves the log together, and what the core keeps in front of that.
    const SLACK: u64 = KEPT / 4 + 100;
    let _turn = together();
    let mut cluster = start(1, &format!("log: {{ keep_entries: {KEPT} }}"));
    let log = |cluster: &Cluster| LogReader::open(&cluster.data_dir(1)).expect("there is a log");
    let mut times = Vec::new();
    drop(Person::new(&cluster, 1, "ann"));
    for round in 0..ROUNDS {
        let mut bob = if round == 0 { Person::new(&cluster, 1, "bob") } else { Person::back(&cluster, 1, "bob").0 };
        send(&mut bob, round * EACH, EACH);
        let length = || (log(&cluster).last().ok()?.0 - base(&cluster, 1) <= KEPT + SLACK).then_some(());
        wait_until("the log is short", PATIENCE, length).expect("old entries go");
        let last = log(&cluster).last().expect("it reads");
        times.push(chat::Millis(log(&cluster).read(last, last, 0).expect("it reads")[0].time).to_string());
        cluster.kill(1).expect("it ran");
        if round == ROUNDS / 2 {
            lose_state(&cluster, 1);
        }
        cluster.restart(1).expect("it starts");
    }
    drop(await_committed_state(&cluster, 1));
    let into = |name: &str| cluster.dir().join(name).display().to_string();
    let then = &times[ROUNDS - 2];
    let mail = says(&cluster, 0, &["replay", "-i", "1", "--into", &into("then"), "--until", then, "--mailbox", "ann"]);
    assert_eq!(mail.lines().filter(|line| line.starts_with("msg|")).count(), (ROUNDS - 1) * EACH, "{mail}");
    let base_before = base(&cluster, 1);
    let said = says(&cluster, 1, &["replay", "-i", "1", "--into", &into("early"), "--until", &times[0]]);
    // The replica may be compacting, and its base state advances first.
    let mut bases = base_before..=base_before + SLACK;
    assert!(bases.any(|base| said.contains(&format!("the one after entry {base}, of 20"))), "{said}");
    let verified = says(&cluster, 0, &["verify", "-i", "1"]);
    assert!(verified.contains("it matches the log"), "{verified}");
    cluster.kill(1).expect("it ran");
    let said = says(&cluster, 0, &["rebuild", "-i", "1", "--state", "--yes"]);
    assert!(said.contains("digest") && !said.contains("did not match"), "{said}");
    cluster.restart(1).expect("it starts");
    is_whole_at(&cluster, 1, ROUNDS * EACH);
}
