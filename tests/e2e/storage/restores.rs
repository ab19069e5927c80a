//! What a restore refuses, shows and keeps, on real replicas.
//!
//! Holds: A restore undoes nothing that the operator has not allowed.

use std::fs;
use std::path::Path;
use std::time::Instant;

use drill::{Cluster, ClusterOptions, Host, wait_until};
use plainsong_deploy::backup::missing::FETCHED_WITHIN;

use super::forgetting::{await_all_forgotten, files_with};
use crate::messaging::web::{basic, post, web};
use crate::replication::snapshots::{await_cut, send};
use crate::support::harness::{EXIT_CONFIG, PATIENCE, binary, says, start, three, together};
use crate::support::person::Person;

pub const WITH_ARCHIVE: &str = "log: { keep_entries: 1000, archive: archive }";

pub fn back_up(cluster: &Cluster, name: &str) -> String {
    let to = cluster.dir().join(name).display().to_string();
    says(cluster, 0, &["backup", "--to", &to]);
    to
}

#[track_caller]
pub fn restore(cluster: &Cluster, code: i32, from: &str, id: u16, more: &[&str]) -> String {
    says(cluster, code, &[&["restore", "--whole-cluster", "--from", from, "-i", &id.to_string()], more].concat())
}

pub fn stop(cluster: &mut Cluster) {
    cluster.await_whole().expect("all have everything");
    for id in cluster.ids() {
        cluster.terminate(id).expect("it ran");
    }
}

pub fn resume(cluster: &mut Cluster) {
    for id in cluster.ids() {
        cluster.restart(id).expect("it starts");
    }
    cluster.await_whole().expect("all vote");
}

pub fn restore_all(cluster: &mut Cluster, from: &str) {
    stop(cluster);
    for id in cluster.ids().into_iter().rev() {
        restore(cluster, 0, from, id, &["--ignore-newer", "--yes"]);
    }
    resume(cluster);
}

#[test]
fn what_a_restore_has_set_aside_outlasts_an_earlier_forget_and_not_a_later_one() {
    let _turn = together();
    let mut cluster = start(1, "");
    Person::new(&cluster, 1, "ann");
    says(&cluster, 0, &["forget"]);
    let backup = back_up(&cluster, "backup");
    // A backup of release 0.9.0 does not say that its replica has forgotten, so the restored one does it again.
    fs::remove_file(Path::new(&backup).join("forgotten")).expect("it is there");
    Person::back(&cluster, 1, "ann").0.sends("ann", "zzlater");
    restore_all(&mut cluster, &backup);
    let has_forgotten =
        || fs::read_to_string(cluster.data_dir(1).join("forgotten")).is_ok_and(|it| !it.starts_with('0'));
    wait_until("it has taken its turn", PATIENCE, || has_forgotten().then_some(())).expect("it is due");
    assert!(!files_with(&cluster.data_dir(1), "zzlater").is_empty());
    cluster.await_whole().expect("it serves again");
    says(&cluster, 0, &["forget"]);
    assert_eq!(files_with(&cluster.data_dir(1), "zzlater"), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn a_rebuild_keeps_what_it_has_set_aside_and_a_restore_repeats_no_turn_that_is_done() {
    let _turn = together();
    let mut cluster = three();
    says(&cluster, 0, &["forget"]);
    cluster.terminate(3).expect("it ran");
    cluster.await_leader().expect("the others serve");
    says(&cluster, 0, &["rebuild", "-i", "3", "--from-others", "--force", "--yes"]);
    fs::remove_file(cluster.data_dir(3).join("forgotten")).expect("it is of the old files");
    cluster.restart(3).expect("it starts");
    await_all_forgotten(&cluster);
    let names = fs::read_dir(cluster.data_dir(3)).expect("it exists").flatten().map(|entry| entry.file_name());
    assert_eq!(names.filter(|name| name.to_string_lossy().ends_with("-rebuild")).count(), 1);

    cluster.await_whole().expect("all serve");
    Person::new(&cluster, 1, "ann").sends("ann", "since the turn");
    let backup = back_up(&cluster, "backup");
    restore_all(&mut cluster, &backup);
    await_all_forgotten(&cluster);
    assert!(says(&cluster, 0, &["log", "-i", "1"]).contains("|since the turn\n"));
}

#[test]
#[ignore = "slow"]
fn each_change_that_a_backup_lacks_is_named_and_what_the_cluster_writes_by_itself_is_not() {
    let _turn = together();
    let cluster = start(1, "oncall: { min_seconds: 1 }");
    let [mut ann, mut bob, mut cyd, _, _, mut fay, mut gus] =
        ["ann", "bob", "cyd", "dan", "eve", "fay", "gus"].map(|name| Person::new(&cluster, 1, name));
    ann.expect("join|#ops", "ok|*");
    ann.expect("set|#ops|rotation|ann", "ok|*");
    let (_, secret) = ann.sends("#ops", "a secret");
    let ticket = cyd.asks("ticket").replace("ok|ticket|", "");
    let mut cyd = Person::at(&cluster, 1);
    cyd.expect(&format!("login|cyd|{ticket}"), "ok|*");
    ann.expect("heartbeat|#ops|job|2s", "ok|*");
    let backup = back_up(&cluster, "backup");
    let is_missed = || ann.reply_to("incidents").data.concat().contains("job missed").then_some(());
    wait_until("the heartbeat is missed", PATIENCE, is_missed).expect("nobody reports");
    bob.expect("ticket", "ok|*");
    let said = restore(&cluster, 0, &backup, 1, &["--dry-run"]);
    assert!(said.contains("replica 1 has 7 accounts") && !said.contains("undoes"), "{said}");

    ann.expect(&format!("unsend|{secret}"), "ok|*");
    says(&cluster, 0, &["account", "password", "bob", "--generate"]);
    cyd.expect("ticket|end", "ok|*");
    says(&cluster, 0, &["account", "suspend", "dan"]);
    says(&cluster, 0, &["account", "close", "eve"]);
    let said = restore(&cluster, 1, &backup, 1, &["--yes"]);
    assert!(said.contains("replica 1 has changes that are newer than the backup"), "{said}");
    fay.sends("gus", "hello");
    gus.expect("logout", "ok|*");
    gus.expect("create|hal", "ok|*");
    // The comparison needs no log.
    says(&cluster, 0, &["forget"]);
    let said = restore(&cluster, 0, &backup, 1, &["--dry-run", "--ignore-newer"]);
    for line in [
        "erased messages: 1 (ann)",
        "new passwords: 1 (bob)",
        "private rooms: 1 (cyd)",
        "suspensions: 1 (dan)",
        "closed accounts: 1 (eve)",
        "fay)",
        "new accounts: 1 (hal)",
    ] {
        assert!(said.contains(&format!("{line}\n")), "{line}: {said}");
    }
}

#[test]
fn a_backup_and_its_restore_warn_only_of_what_is_wrong() {
    let _turn = together();
    let mut cluster = start(1, "");
    Person::new(&cluster, 1, "ann").sends("ann", "hello");
    let [running, stopped] = ["running", "stopped"].map(|name| cluster.dir().join(name).display().to_string());
    let mut said = says(&cluster, 0, &["backup", "--to", &running]);
    let repeated = says(&cluster, 74, &["backup", "--to", &running]);
    assert!(!repeated.contains("taking a backup"), "{repeated}");
    stop(&mut cluster);
    assert!(says(&cluster, 0, &["backup", "--to", &stopped]).contains("this replica is not serving"));
    said += &restore(&cluster, 0, &running, 1, &["--dry-run"]);
    cluster.empty(1).expect("it had data");
    said += &says(&cluster, 0, &["restore", "--from", &running, "-i", "1"]);
    for warning in ["not serving", "missing or damaged", "undoes", "ANOTHER CLUSTER"] {
        assert!(!said.contains(warning), "{said}");
    }
}

#[test]
fn the_later_backup_of_a_trial_does_not_replace_production() {
    let _turn = together();
    let mut production = start(1, "");
    Person::new(&production, 1, "ann").sends("ann", "real");
    stop(&mut production);
    let trial = start(1, "");
    Person::new(&trial, 1, "ann").sends("ann", "test");
    let backup = back_up(&trial, "backup");
    let said = restore(&production, 1, &backup, 1, &["--yes"]);
    assert!(said.contains("  the backup has 1 account and 1 message") && said.contains("ANOTHER CLUSTER"), "{said}");
    assert!(said.contains("is this the wrong backup?") && said.contains("new accounts: 1 (ann)"), "{said}");

    let config = fs::read_to_string(production.config()).expect("it exists");
    let others = config.lines().filter(|line| !line.starts_with("cluster:"));
    fs::write(production.config(), String::from_iter(others.flat_map(|line| [line, "\n"])) + "cluster: other\n")
        .expect("written");
    let said = restore(&production, EXIT_CONFIG, &backup, 1, &["--yes", "--ignore-newer"]);
    assert!(said.contains("nothing was changed: is this the wrong backup?"), "{said}");
    assert!(says(&production, 0, &["log", "-i", "1"]).contains("|real\n"));
}

#[test]
fn a_damaged_file_is_reported_before_any_change_and_the_rest_is_restored() {
    let _turn = together();
    let options = ClusterOptions { replicas: 1, ..ClusterOptions::default() };
    let cluster = Cluster::start_on(binary(), &options, &Host::loopback(1), |cluster| cluster.add_ports("web_port"));
    let mut cluster = cluster.expect("it starts");
    let mut ann = Person::at(&cluster, 1);
    ann.expect("create|ann|secret-of-ann", "ok|*");
    ann.expect("join|#ops", "ok|*");
    for name in ["zzdamaged", "zzwhole"] {
        let path = format!("/rooms/ops?file={name}.txt");
        let (_, _, answer) = post(web(&cluster, 1), &path, &basic("ann:secret-of-ann"), &format!("bytes of {name}"));
        assert!(answer.contains("ok|sent|"), "{answer}");
    }
    let backup = back_up(&cluster, "backup");
    fs::write(&files_with(Path::new(&backup), "bytes of zzdamaged")[0], "bytes of zzdamagex").expect("written");
    let said = restore(&cluster, 0, &backup, 1, &["--dry-run"]);
    assert!(said.contains("in #ops, from ann: zzdamaged.txt") && !said.contains("zzwhole"), "{said}");
    stop(&mut cluster);
    // The second run is that after an interruption.
    for _ in 0..2 {
        let said = restore(&cluster, 0, &backup, 1, &["--yes"]);
        assert!(said.contains("restored 1 account and 2 messages") && said.contains("next: start"), "{said}");
    }
    assert_eq!(files_with(&cluster.data_dir(1).join("files"), "bytes of zz").len(), 1);
    let again = says(&cluster, 0, &["backup", "--to", &format!("{backup}-2")]);
    assert!(again.contains("but not these files"), "{again}");
    resume(&mut cluster);
    let began = Instant::now();
    back_up(&cluster, "backup-3");
    assert!(began.elapsed() >= FETCHED_WITHIN, "a replica that serves gets the time to fetch the file");
}

/// Checks that no replica shows the messages from `abandoned` on, and that the logs are sound and are still compacted.
fn assert_archives_go_on(cluster: &Cluster, abandoned: usize) {
    send(&mut Person::back(cluster, 1, "joe").0, 100_000, 4_000);
    await_cut(cluster, &cluster.ids(), abandoned as u64 + 2_000);
    for id in cluster.ids().iter().map(u16::to_string) {
        let log = says(cluster, 0, &["log", "-i", &id]);
        assert!(!log.contains(&format!("|message {abandoned}\n")), "replica {id}");
        says(cluster, 0, &["verify", "-i", &id]);
    }
    assert!(says(cluster, 0, &["log", "-i", "1"]).contains("|message 0\n"));
    let kept = files_with(&cluster.dir().join("archive"), &format!("|message {abandoned}\n"));
    assert!(kept.len() == cluster.ids().len() && kept.iter().all(|path| path.contains("set-aside-")), "{kept:?}");
}

#[test]
#[ignore = "slow"]
fn an_archive_loses_the_history_that_a_restore_or_a_recovery_abandons() {
    let _turn = together();
    for is_recovery in [false, true] {
        let mut cluster = start(3, WITH_ARCHIVE);
        drop(Person::new(&cluster, 1, "ann"));
        let mut joe = Person::new(&cluster, 1, "joe");
        send(&mut joe, 0, 2_500);
        await_cut(&cluster, &[1, 2, 3], 1_000);
        let backup = back_up(&cluster, "backup");
        send(&mut joe, 2_500, 3_000);
        await_cut(&cluster, &[1, 2, 3], 3_000);
        if is_recovery {
            stop(&mut cluster);
            (1..=3).for_each(|id| cluster.empty(id).expect("it had data"));
            says(&cluster, 0, &["restore", "--from", &backup, "-i", "1"]);
            let said = says(&cluster, 0, &["recover", "--force", "-i", "1", "--lost", "2,3", "--yes"]);
            assert!(said.contains("archive/1/set-aside-"), "{said}");
            resume(&mut cluster);
        } else {
            restore_all(&mut cluster, &backup);
        }
        assert_archives_go_on(&cluster, 2_500);
        says(&cluster, 0, &["forget"]);
        assert_eq!(files_with(&cluster.dir().join("archive"), "|message 2500\n"), [""; 0]);
    }
}
