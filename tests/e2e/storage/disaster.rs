//! Tests of disaster recovery: finding damage with `verify` and repairing it, restoring backups, and recovering from a lost majority.
//!
//! Holds: `plainsong verify` checks a replica's files, and `plainsong replay` shows the state at any earlier time that the log still covers.
//! Holds: A backup holds every message that was acknowledged before it began.

use std::fs;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use drill::{Cluster, Placing, free_ports, wait_until};
use plainsong_storage::LogReader;
use rusqlite::Connection;

use crate::replication::snapshots::lose_state;
use crate::support::harness::{
    EXIT_UNAVAILABLE, PATIENCE, await_log, last_follower, passes_check, run, says, start, three, together,
};
use crate::support::person::Person;

/// Two entries with so much between them have different times.
const CLOCK_STEP: Duration = Duration::from_millis(20);

fn run_sql(cluster: &Cluster, id: u16, file: &str, sql: &str) {
    let conn = Connection::open(cluster.data_dir(id).join(file)).expect("a stopped replica's file");
    assert!(conn.execute(sql, []).expect("it is written") > 0, "{sql}");
}

#[test]
#[ignore = "slow"]
fn replay_includes_the_newest_message_or_says_how_to_get_it() {
    let _turn = together();
    let mut cluster = start(1, "");
    let replay = |cluster: &Cluster, name: &str, more: &[&str]| {
        let into = cluster.dir().join(name).display().to_string();
        says(cluster, 0, &[&["replay", "-i", "1", "--into", &into, "--mailbox", "ann"], more].concat())
    };
    let mut ann = Person::new(&cluster, 1, "ann");
    ann.sends("ann", "the first");
    let running = replay(&cluster, "running", &[]);
    assert!(running.contains("|the first\n") && !running.contains("left out"), "{running}");

    // A crash leaves a state that is older than the log.
    let dir = cluster.data_dir(1);
    let older = cluster.dir().join("running/state.db");
    ann.sends("ann", "the second");
    cluster.kill(1).expect("it ran");
    lose_state(&cluster, 1);
    fs::copy(older, dir.join("state.db")).expect("it is copied");
    let last = LogReader::open(&dir).and_then(|log| log.last()).expect("there is a log").to_string();
    let crashed = replay(&cluster, "crashed", &[]);
    assert!(crashed.contains(&format!("use --to-index {last}")) && !crashed.contains("the second"), "{crashed}");
    assert!(replay(&cluster, "whole", &["--to-index", &last]).contains("|the second\n"));
}

#[test]
fn replay_shows_an_earlier_mailbox_and_damage_is_reported_and_repaired() {
    let _turn = together();
    let mut cluster = three();
    let mut ann = Person::new(&cluster, 1, "ann");
    let (_, first) = ann.sends("ann", "the first");
    let began = Instant::now();
    wait_until("the clock goes on", PATIENCE, || (began.elapsed() > CLOCK_STEP).then_some(())).expect("it does");
    ann.sends("ann", "the second");
    cluster.await_whole().expect("all have applied all");
    let into = cluster.dir().join("then").display().to_string();
    let words = ["replay", "-i", "1", "--into", &into, "--to-index", &first.to_string(), "--mailbox", "Ann"];
    let then = says(&cluster, 0, &words);
    assert!(then.contains(&format!("msg|{first}|ann|")) && then.contains("|the first\n"), "{then}");
    assert!(!then.contains("the second"), "{then}");
    let log = says(&cluster, 0, &["log", "-i", "1", "--kind", "send"]);
    let sent = log.lines().find(|line| line.ends_with("|the first")).and_then(|line| line.split('|').nth(2));
    let then = cluster.dir().join("by-time").display().to_string();
    let until = sent.expect("the log has the first message");
    let mail = says(&cluster, 0, &["replay", "-i", "1", "--into", &then, "--until", until, "--mailbox", "ann"]);
    assert!(mail.contains("|the first\n") && !mail.contains("the second"), "{mail}");
    assert!(says(&cluster, 1, &["replay", "-i", "1", "--into", &into, "--to-index", "2"]).contains("new directory"));

    let leader = cluster.await_leader().expect("a leader");
    let victim = last_follower(&cluster, leader);
    let id = victim.to_string();
    assert!(says(&cluster, 0, &["verify", "-i", &id]).contains("sound"), "while it runs");
    assert!(says(&cluster, 75, &["rebuild", "-i", &id, "--state", "--yes"]).contains("in use"));
    cluster.terminate(victim).expect("it ran");
    assert!(says(&cluster, 0, &["verify", "-i", &id]).contains("it matches the log"));
    run_sql(&cluster, victim, "state.db", "UPDATE messages SET text = 'the secone' WHERE text = 'the second'");
    let said = says(&cluster, 65, &["verify", "-i", &id]);
    let advice = said.contains("rebuild --config") && said.contains("--state");
    assert!(said.contains("checksum of message") && advice, "{said}");
    assert!(says(&cluster, 1, &["rebuild", "-i", &id, "--state"]).contains("nothing was changed"), "nobody said yes");
    says(&cluster, 0, &["rebuild", "-i", &id, "--state", "--yes"]);
    says(&cluster, 0, &["verify", "-i", &id]);
    run_sql(&cluster, victim, "log.db", "DELETE FROM entries WHERE idx = 4");
    let said = says(&cluster, 65, &["verify", "-i", &id]);
    assert!(said.contains("entry 4") && said.contains("rebuild --config") && said.contains("--from-others"), "{said}");
    assert!(
        says(&cluster, 0, &["rebuild", "-i", &id, "--from-others", "--yes"]).contains("are serving without this one")
    );
    cluster.restart(victim).expect("it starts");
    cluster.await_whole().expect("it is filled, and votes");
    assert!(says(&cluster, 0, &["verify", "-i", &id]).contains("sound"));

    // It is not given up when the others do not serve.
    cluster.kill_all(&cluster.ids()).expect("they ran");
    let said = says(&cluster, EXIT_UNAVAILABLE, &["rebuild", "-i", &id, "--from-others", "--yes"]);
    assert!(said.contains("none of the other replicas is serving"), "{said}");
    assert!(cluster.data_dir(victim).join("log.db").exists());
    assert!(says(&cluster, 0, &["rebuild", "-i", &id, "--from-others", "--force", "--yes"]).contains("--force"));
    assert!(!cluster.data_dir(victim).join("log.db").exists());
}

#[test]
fn a_cluster_that_has_started_empty_says_so_and_is_restored_only_from_a_named_backup() {
    let _turn = together();
    let mut cluster = three();
    let series = cluster.dir().join("series");
    let folder = series.display().to_string();
    // Two backups of one second would have the same name.
    let back_up = |cluster: &Cluster, name: &str| {
        let said = says(cluster, 0, &["backup", "-i", "1", "--to", &folder, "--keep", "9"]);
        let newest = plainsong_storage::series::list(&series).pop().expect("it was taken");
        fs::rename(newest, series.join(name)).expect("it is renamed");
        said
    };
    let [real, empty] = ["2020-01-01-000000", "2020-01-02-000000"];
    Person::new(&cluster, 1, "ann").sends("ann", "before the loss");
    assert!(!back_up(&cluster, real).contains("another cluster"));
    cluster.kill_all(&[1, 2, 3]).expect("they ran");
    for id in 1..=3 {
        cluster.empty(id).and_then(|()| cluster.spawn(id)).expect("it starts empty");
    }
    cluster.await_ready().expect("a new cluster is founded");
    for said in [back_up(&cluster, empty), passes_check(&cluster, &[])] {
        assert!(said.contains("another cluster") && said.contains(real) && !said.contains(empty), "{said}");
    }

    let restore = |cluster: &Cluster, code, from: &str, id: &str, more: &[&str]| {
        says(cluster, code, &[&["restore", "--whole-cluster", "--from", from, "-i", id], more].concat())
    };
    let said = restore(&cluster, 1, &folder, "1", &["--yes"]);
    assert!(said.contains(real) && said.contains(empty) && said.contains("name the one"), "{said}");
    let named = format!("{folder}/{real}");
    assert!(restore(&cluster, 75, &named, "1", &["--yes"]).contains("still runs"));
    Person::new(&cluster, 2, "bob").sends("bob", "after the loss");
    cluster.await_whole().expect("all have it");
    cluster.kill_all(&[1, 2, 3]).expect("they ran");
    let said = restore(&cluster, 1, &named, "2", &["--yes"]);
    assert!(said.contains("newer than the backup") && said.contains("plainsong recover"), "{said}");
    assert!(restore(&cluster, 1, &named, "2", &["--ignore-newer"]).contains("to confirm, use --yes"));
    assert!(
        restore(&cluster, 0, &named, "2", &["--ignore-newer", "--dry-run"]).contains("0 min ago"),
        "its entries count"
    );
    assert!(cluster.data_dir(2).join("log.db").exists());
    // The first replica's part is repeated, as after an interruption.
    for id in ["3", "2", "1", "1"] {
        assert!(!restore(&cluster, 0, &named, id, &["--ignore-newer", "--yes"]).contains("restore that backup"));
    }
    for id in 1..=3 {
        cluster.restart(id).expect("it starts");
    }
    cluster.await_whole().expect("all vote");
    let log = says(&cluster, 0, &["log", "-i", "3"]);
    assert!(log.contains("before the loss") && !log.contains("after the loss"), "{log}");
    let aside = cluster.data_dir(2).join("set-aside-1-restore").display().to_string();
    assert!(says(&cluster, 0, &["log", &aside]).contains("after the loss"));

    for said in [back_up(&cluster, "2020-01-03-000000"), says(&cluster, 0, &["status"])] {
        assert!(!said.contains("another cluster"), "the empty cluster is the one that was replaced: {said}");
    }
    fs::remove_dir_all(series.join(empty)).expect("it is deleted");
    assert!(restore(&cluster, 0, &folder, "1", &["--dry-run"]).contains("2020-01-03-000000"));
}

#[test]
fn a_single_replica_passes_the_check_unless_it_is_to_be_restarted() {
    let _turn = together();
    let cluster = start(1, "");
    passes_check(&cluster, &[]);
    assert!(says(&cluster, 1, &["status", "--check", "--backups"]).contains("a backup is overdue"));
    assert!(
        says(&cluster, 1, &["status", "--check", "--ignore-paging"]).contains("the next failure stops the cluster;")
    );
}

/// Two of three disks are presumed lost, and the third is recovered. Then the other two return with empty disks.
#[test]
#[ignore = "slow"]
fn a_recovered_replica_serves_alone_and_fills_empty_ones() {
    let _turn = together();
    let mut cluster = three();
    Person::new(&cluster, 1, "ann").sends("ann", "before");
    cluster.await_whole().expect("all have it");
    assert!(says(&cluster, 75, &["recover", "--force", "-i", "1", "--yes"]).contains("in use"));
    cluster.kill_all(&[1, 2, 3]).expect("they ran");
    assert!(says(&cluster, 2, &["recover", "-i", "1", "--yes"]).contains("--force"));
    let recover = ["recover", "--force", "-i", "1", "--lost", "2,3", "--yes"];
    let said = says(&cluster, 1, &recover[..6]);
    assert!(said.contains("to confirm, use --yes") && said.contains("acknowledged after that is lost"), "{said}");
    let said = says(&cluster, 0, &recover);
    assert!(said.contains("No longer members: 2."), "{said}");
    cluster.restart(1).expect("it starts");
    Person::back(&cluster, 1, "ann").0.sends("ann", "after");

    for id in [2, 3] {
        cluster.empty(id).expect("it had a directory");
        cluster.restart(id).expect("it starts");
    }
    cluster.await_whole().expect("both are filled, and vote");
    assert!(says(&cluster, 0, &["log", "-i", "3"]).contains("|after\n"));
    cluster.terminate(1).expect("it ran");
    Person::back(&cluster, 3, "ann").0.sends("ann", "without the first");
}

/// A backup is made under load. First, one disk is lost, and restored from it: the replica is a new member, without the vote of the
/// old one. Then all three disks are lost, and the backup becomes the cluster.
#[test]
fn one_backup_restores_a_replica_and_then_a_cluster_with_all_acknowledged_messages() {
    let _turn = together();
    let mut cluster = three();
    let mut ann = Person::new(&cluster, 1, "ann");
    for n in 0..200 {
        ann.sends("ann", &format!("message {n}"));
    }
    let committed = || says(&cluster, 0, &["verify", "-i", "3"]).contains("it matches the log").then_some(());
    wait_until("the state is on disk, too", PATIENCE, committed).expect("it is committed now and then");
    let to = cluster.dir().join("monday").display().to_string();
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let mut bob = Person::new(&cluster, 2, "bob");
        let is_over = &is_over;
        scope.spawn(move || {
            while !is_over.load(Ordering::Relaxed) {
                bob.sends("bob", "meanwhile");
            }
        });
        let output = run(&cluster, &["backup", "-i", "3", "--to", &to]);
        is_over.store(true, Ordering::Relaxed);
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && said.contains("entries up to"), "{output:?}");
        assert!(!said.contains("is not serving"), "{said}");
    });
    assert!(says(&cluster, 0, &["verify", &to]).contains("it matches the log"));

    ann.sends("ann", "after");
    cluster.await_whole().expect("all have it");
    cluster.kill(3).expect("it ran");
    let old = LogReader::open(&cluster.data_dir(3)).expect("opens").owner().expect("an owner").member.to_string();
    cluster.empty(3).expect("it had a directory");
    says(&cluster, 0, &["restore", "--from", &to, "-i", "3"]);
    cluster.restart(3).expect("it starts");
    let holds = |id: &str, kind: &[&str], words: &str| {
        let holds = || says(&cluster, 0, &[&["log", "-i", id], kind].concat()).contains(words).then_some(());
        wait_until(&format!("replica {id} has {words}"), PATIENCE, holds).expect("it is filled by the others");
    };
    holds("3", &[], "|after\n");
    holds("1", &["--kind", "voters"], &old);
    cluster.await_whole().expect("the new one votes");

    cluster.kill_all(&[1, 2, 3]).expect("they ran");
    for &id in [1, 2, 3].iter() {
        cluster.empty(id).expect("it had a directory");
    }
    assert!(says(&cluster, 0, &["restore", "--from", &to, "-i", "1"]).contains("--force -i 1 --lost 2,3"));
    assert!(says(&cluster, 74, &["restore", "--from", &to, "-i", "1"]).contains("already exists"));
    says(&cluster, 0, &["recover", "--force", "-i", "1", "--lost", "2,3", "--yes"]);
    for &id in [1, 2, 3].iter() {
        cluster.restart(id).expect("it starts");
    }
    cluster.await_whole().expect("all are filled, and vote");
    Person::back(&cluster, 3, "ann");
    let log = says(&cluster, 0, &["log", "-i", "3"]);
    assert!((0..200).all(|n| log.contains(&format!("|message {n}\n"))), "all that was acknowledged before");
    cluster.terminate(3).expect("it ran");
    assert!(says(&cluster, 0, &["verify", "-i", "3"]).contains("it matches the log"));
}

/// `recover` must work without the address of another replica, and also in `primary-backup` mode.
#[test]
#[ignore = "slow"]
fn the_backup_of_a_cluster_of_one_replica_becomes_a_cluster_again_also_at_another_address() {
    let _turn = together();
    for mode in ["quorum", "primary-backup"] {
        let mut cluster = start(1, &format!("replication: {mode}"));
        Person::new(&cluster, 1, "ann").sends("ann", "before");
        let to = cluster.dir().join("monday").display().to_string();
        says(&cluster, 0, &["backup", "-i", "1", "--to", &to]);
        let recover = ["recover", "--force", "-i", "1", "--yes"];
        let elsewhere = cluster.dir().join("elsewhere").display().to_string();
        says(&cluster, 0, &["restore", "--from", &to, "-i", "1", "--data", &elsewhere]);
        let said = says(&cluster, 1, &[&recover[..], &["--data", &elsewhere]].concat());
        assert!(said.contains("this replica is still running"), "there would be two clusters: {said}");

        cluster.kill(1).expect("it ran");
        cluster.empty(1).expect("it had a directory");
        let said = says(&cluster, 0, &["restore", "--from", &to, "-i", "1"]);
        assert!(said.contains("recover ") && !said.contains("--lost"), "{said}");
        cluster.move_all(|_| Ipv4Addr::new(127, 0, 0, 2)).expect("another address");
        says(&cluster, 0, &recover);
        cluster.restart(1).expect("it starts");
        let (mut ann, _) = Person::back(&cluster, 1, "ann");
        ann.sends("ann", "after");
        assert_eq!(ann.reply_to("history").data.len(), 2, "{mode}");
    }
}

/// All three replicas are lost. The backup is restored with a config of one replica, which has no address of the others.
#[test]
#[ignore = "slow"]
fn the_backup_of_three_replicas_becomes_a_cluster_of_one() {
    let _turn = together();
    for mode in ["quorum", "primary-backup"] {
        let mut cluster = start(3, &format!("replication: {mode}"));
        Person::new(&cluster, 1, "ann").sends("ann", "before");
        let to = cluster.dir().join("monday").display().to_string();
        says(&cluster, 0, &["backup", "-i", "2", "--to", &to]);
        cluster.kill_all(&[1, 2, 3]).expect("they ran");
        cluster.empty(1).expect("it had a directory");
        let all = fs::read_to_string(cluster.config()).expect("a config");
        let others: Vec<String> = cluster.placings()[1..].iter().map(Placing::line).collect();
        let alone = all.lines().filter(|line| !others.iter().any(|other| line.contains(other.as_str())));
        fs::write(cluster.config(), alone.collect::<Vec<_>>().join("\n")).expect("written");
        assert!(says(&cluster, 0, &["restore", "--from", &to, "-i", "1"]).contains("-i 1 --lost 2,3;"));
        assert!(says(&cluster, 1, &["recover", "--force", "-i", "1", "--yes"]).ends_with("add --lost 2,3\n"));
        says(&cluster, 0, &["recover", "--force", "-i", "1", "--lost", "2,3", "--yes"]);
        cluster.restart(1).expect("it starts");
        Person::back(&cluster, 1, "ann").0.sends("ann", "after");

        fs::write(cluster.config(), all).expect("written");
        cluster.terminate(1).expect("it ran");
        for &id in [1, 2].iter() {
            cluster.restart(id).expect("it starts");
        }
        await_log(&cluster, 1, "two different clusters");
        cluster.kill(2).expect("it ran");
        for &id in [2, 3].iter() {
            cluster.empty(id).expect("it had a directory");
        }
        for &id in [2, 3].iter() {
            cluster.restart(id).expect("it starts");
        }
        cluster.await_whole().expect("both are filled, and vote");
    }
}

/// Gives all replicas other ports in the config file, at which none of them is.
fn write_wrong_ports(cluster: &Cluster) {
    let mut text = fs::read_to_string(cluster.config()).expect("a config");
    for (placing, port) in cluster.placings().into_iter().zip(free_ports(3).expect("three free ports")) {
        text = text.replace(&placing.line(), &Placing { port, ..placing }.line());
    }
    fs::write(cluster.config(), text).expect("written");
}

/// Recovering a disk of such a cluster would create a second cluster.
#[test]
#[ignore = "slow"]
fn recovery_is_refused_under_any_config_if_the_cluster_serves_or_would_with_this_replica() {
    let _turn = together();
    let mut cluster = three();
    let right = fs::read_to_string(cluster.config()).expect("a config");
    let recover = ["recover", "--force", "-i", "1", "--yes"];
    let but = |lost| [&recover[..], &["--lost", lost]].concat();
    cluster.kill(1).expect("it ran");
    cluster.await_leader().expect("the others elect one");
    let said = says(&cluster, 1, &recover);
    assert!(said.contains("nothing was changed: replica ") && said.contains(" leads: "), "{said}");

    // The config has wrong ports, and the log no addresses: all connections are refused.
    write_wrong_ports(&cluster);
    let before = says(&cluster, 0, &["log", "-i", "1"]);
    let said = says(&cluster, 1, &recover);
    assert!(said.contains("That does not prove a loss") && said.contains("add --lost 2,3"), "{said}");
    assert!(says(&cluster, 1, &but("3")).contains("add --lost 2"));
    assert_eq!(says(&cluster, 0, &["log", "-i", "1"]), before, "nothing was changed");

    // Since a disk was replaced, the log has the addresses, so the command finds the others, although the operator says that they are lost.
    fs::write(cluster.config(), &right).expect("written");
    cluster.restart(1).expect("it is back");
    cluster.kill(3).expect("it ran");
    cluster.empty(3).expect("it had a directory");
    cluster.restart(3).expect("it starts blank");
    cluster.await_whole().expect("it is filled");
    cluster.kill(1).expect("it ran");
    cluster.await_leader().expect("the others elect one");
    write_wrong_ports(&cluster);
    let said = says(&cluster, 1, &but("2,3"));
    assert!(said.contains("nothing was changed: replica ") && said.contains(" leads: "), "{said}");
    fs::write(cluster.config(), &right).expect("written");

    cluster.kill(3).expect("it ran");
    let said = wait_until("replica 2 notices", PATIENCE, || {
        let said = says(&cluster, 1, &recover);
        (!said.contains(" leads: ")).then_some(said)
    });
    let said = said.expect("it is alone");
    assert!(said.contains("replicas 1, 2 are a majority of 3 voters"), "{said}");
    cluster.kill(2).expect("it ran");
    let said = says(&cluster, 1, &recover);
    assert!(said.contains("Replica 2 does not answer") && said.ends_with("add --lost 2,3\n"), "{said}");
    says(&cluster, 0, &but("2,3"));
}
