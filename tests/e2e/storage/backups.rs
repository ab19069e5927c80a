//! What `backup` takes, refuses and keeps when a log is damaged, a replica is stale, or a directory is left over.
//!
//! Holds: Whatever a command has called a backup can be restored, and the newest is never pruned.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use drill::{Cluster, wait_until};
use plainsong_storage::series;

use super::restores::{restore, resume, stop};
use crate::released_programs::released_program;
use crate::replication::snapshots::send;
use crate::support::harness::{PATIENCE, passes_check, run, said, says, start, three, together};
use crate::support::person::Person;

/// A start reads fewer entries than this.
const BEYOND_THE_TAIL: usize = 1_100;

/// Changes one byte of the entry with this text in the log of a stopped replica.
pub fn spoil(dir: &Path, text: &str) {
    let conn = rusqlite::Connection::open(dir.join("log.db")).expect("it opens");
    let sql = "UPDATE entries SET line = replace(line, ?1, 'y' || substr(?1, 2)) WHERE instr(line, ?1)";
    assert!(conn.execute(sql, [text]).expect("written") > 0, "the log lacks {text}");
}

/// Adds a backup to the series of the cluster, with further options. Returns what the command says, and the backup's folder.
#[track_caller]
pub fn add_to_series(cluster: &Cluster, code: i32, keep: usize, more: &[&str]) -> (String, PathBuf) {
    let folder = cluster.dir().join("series");
    let is_free = || (!folder.join(series::new_name()).exists()).then_some(());
    wait_until("the next second gives another name", PATIENCE, is_free).expect("time passes");
    let words = ["backup", "--to", &folder.display().to_string(), "--keep", &keep.to_string()];
    let said = says(cluster, code, &[&words, more].concat());
    (said, series::list(&folder).pop().expect("it was taken"))
}

/// Stores a message whose entry a start does not read.
fn write_an_old_message(cluster: &Cluster) {
    drop(Person::new(cluster, 1, "ann"));
    let mut joe = Person::new(cluster, 1, "joe");
    joe.sends("joe", "zzold");
    send(&mut joe, 0, BEYOND_THE_TAIL);
}

/// Restores the stopped cluster, and checks that every replica has the old message. Returns what the first one's command says.
fn restore_and_serve(cluster: &mut Cluster, from: &Path) -> String {
    let mut said = String::new();
    for id in cluster.ids().into_iter().rev() {
        said = restore(cluster, 0, &from.display().to_string(), id, &["--yes"]);
    }
    resume(cluster);
    for id in cluster.ids() {
        let mut joe = Person::back(cluster, id, "joe").0;
        assert!(joe.reply_to("history|joe").data.concat().contains("|zzold"));
        joe.sends("ann", "it serves");
        says(cluster, 0, &["verify", "-i", &id.to_string()]);
    }
    said
}

#[test]
fn a_damaged_log_is_passed_over_by_a_backup_and_fails_the_check_until_its_remedy_is_applied() {
    let _turn = together();
    let mut cluster = three();
    write_an_old_message(&cluster);
    stop(&mut cluster);
    spoil(&cluster.data_dir(1), "zzold");
    resume(&mut cluster);
    let (text, backup) = add_to_series(&cluster, 0, 1, &[]);
    assert!(text.contains("of the log is damaged") && text.contains("backup of replica 2"), "{text}");
    assert!(!text.contains("no sound log"), "{text}");
    assert!(says(&cluster, 0, &["log", &backup.display().to_string()]).contains("|zzold\n"));

    let is_reported =
        || Some(run(&cluster, &["status", "--check"])).filter(|output| said(output).contains("is damaged"));
    let output = wait_until("the damage is reported", PATIENCE, is_reported).expect("the replica reads its log");
    assert!(output.status.code() == Some(1) && said(&output).contains("--from-others -i 1`"), "{}", said(&output));
    cluster.terminate(1).expect("it ran");
    cluster.await_leader().expect("the others serve");
    says(&cluster, 0, &["rebuild", "--from-others", "-i", "1", "--yes"]);
    cluster.restart(1).expect("it starts");
    cluster.await_whole().expect("it is filled");
    passes_check(&cluster, &[]);
}

#[test]
#[ignore = "slow"]
fn without_a_sound_log_a_backup_has_the_state_and_spares_the_whole_one() {
    let _turn = together();
    let mut cluster = three();
    write_an_old_message(&cluster);
    let (_, whole) = add_to_series(&cluster, 0, 1, &[]);
    Person::back(&cluster, 1, "joe").0.sends("joe", "zznew");
    stop(&mut cluster);
    (1..=3).for_each(|id| spoil(&cluster.data_dir(id), "zzold"));
    resume(&mut cluster);
    let (text, cut) = add_to_series(&cluster, 0, 1, &[]);
    assert!(text.contains("backup of replica 3") && text.contains("no sound log was found"), "{text}");
    assert!(whole.exists());
    says(&cluster, 0, &["verify", &cut.display().to_string()]);
    cluster.kill_all(&[1, 2, 3]).expect("they ran");
    (1..=3).for_each(|id| cluster.empty(id).expect("it had data"));
    let series = cluster.dir().join("series");
    let text = restore_and_serve(&mut cluster, &series);
    assert!(text.contains("the log was cut after entry"), "{text}");
    assert!(Person::back(&cluster, 3, "joe").0.reply_to("history|joe").data.concat().contains("|zznew"));
}

#[test]
#[ignore = "needs the previous release"]
fn the_damaged_log_that_release_0_10_0_has_copied_is_cut_by_a_restore() {
    let _turn = together();
    let mut old =
        Cluster::start(&released_program("0.10.0"), &drill::ClusterOptions { replicas: 1, ..Default::default() });
    let old = old.as_mut().expect("it starts");
    write_an_old_message(old);
    old.terminate(1).expect("it ran");
    spoil(&old.data_dir(1), "zzold");
    let backup = old.dir().join("backup");
    let taken =
        Command::new(released_program("0.10.0")).arg("backup").arg(old.data_dir(1)).arg("--to").arg(&backup).output();
    assert!(taken.expect("it runs").status.success());

    let mut cluster = start(1, "");
    stop(&mut cluster);
    let from = backup.display().to_string();
    assert!(says(&cluster, 65, &["verify", &from]).contains("a restore would have to repair"));
    let unconfirmed = restore(&cluster, 1, &from, 1, &[]);
    assert!(unconfirmed.contains("its log is cut there; no message is lost"), "{unconfirmed}");
    restore_and_serve(&mut cluster, &backup);
}

#[test]
fn a_stale_replica_does_not_push_out_the_backup_with_the_newest_messages() {
    let _turn = together();
    let mut cluster = three();
    let mut ann = Person::new(&cluster, 1, "ann");
    cluster.await_whole().expect("all have it");
    cluster.terminate(3).expect("it ran");
    cluster.await_leader().expect("the others serve");
    ann.insists("send|ann|zznewest");
    let (_, newest) = add_to_series(&cluster, 0, 1, &[]);
    cluster.kill_all(&[1, 2]).expect("they ran");
    (1..=2).for_each(|id| cluster.empty(id).expect("it had data"));
    cluster.restart(3).expect("it starts");
    let (text, stale) = add_to_series(&cluster, 1, 1, &[]);
    assert!(text.contains("reaches less far") && stale != newest && newest.exists(), "{text}");
    let text = restore(&cluster, 0, &cluster.dir().join("series").display().to_string(), 3, &["--dry-run"]);
    assert!(text.contains(&format!("the backup is {}", newest.display())), "{text}");
}

#[test]
fn a_leftover_trial_is_not_taken_for_the_cluster_that_serves() {
    let _turn = together();
    let mut trial = start(1, "");
    stop(&mut trial);
    let cluster = start(1, "");
    let (left_over, to) = (trial.dir().join("data").display().to_string(), cluster.dir().join("backup"));
    let words = ["backup", "--data", &left_over, "--to", &to.display().to_string()];
    for more in [&[][..], &["-i", "1"]] {
        let text = says(&cluster, 1, &[&words, more].concat());
        assert!(text.contains("runs at the config's ports") && !to.exists(), "{text}");
    }
    let names = fs::read_dir(cluster.dir()).expect("it exists").flatten().map(|entry| entry.file_name());
    assert_eq!(names.filter(|name| name.to_string_lossy().contains("scratch")).count(), 0);
    says(&cluster, 0, &["backup", "--via", "false {host}", "--to", &to.display().to_string()]);
}

#[test]
fn forget_names_what_a_restore_has_set_aside_before_it_deletes_it() {
    let _turn = together();
    let mut cluster = start(1, "");
    drop(Person::new(&cluster, 1, "ann"));
    let (_, backup) = add_to_series(&cluster, 0, 1, &[]);
    stop(&mut cluster);
    restore(&cluster, 0, &backup.display().to_string(), 1, &["--yes"]);
    resume(&mut cluster);
    let aside = cluster.data_dir(1).join("set-aside-1-restore");
    let is_known = || Person::at(&cluster, 1).reply_to("status").data.concat().contains("set_aside").then_some(());
    wait_until("the replica has seen the folder", PATIENCE, is_known).expect("it looks at its start");
    let text = says(&cluster, 0, &["forget"]);
    assert!(text.contains(&format!("replica 1: {}\n", aside.display())) && !aside.exists(), "{text}");
    cluster.await_whole().expect("it serves");
    assert!(!says(&cluster, 0, &["forget"]).contains("deletes these files"));
}
