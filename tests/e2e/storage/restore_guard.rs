//! A restore names every kind of change that it would undo, and leaves no private room public.

use std::fs;
use std::path::Path;

use drill::{Cluster, wait_until};

use super::restores::{back_up, restore, restore_all, resume, stop};
use crate::operation::older_data::{await_format, unpack};
use crate::support::harness::{PATIENCE, prepared, says, start, three, together};
use crate::support::person::Person;

/// Nothing listens at that port.
const WITH_PHONES: &str = "oncall: { min_seconds: 1, rooms: ['#phones'], ntfy: { url: 'http://127.0.0.1:1' } }";

/// Returns the lines that say what a restore would undo.
fn undone(cluster: &Cluster, backup: &str) -> Vec<String> {
    let said = restore(cluster, 1, backup, 1, &["--dry-run"]);
    let lines = said.lines().skip_while(|line| !line.starts_with("a restore undoes")).skip(1);
    lines.map_while(|line| line.strip_prefix("  ")).map(str::to_owned).collect()
}

fn ask_all(person: &mut Person, requests: &str) {
    for request in requests.split(", ") {
        person.expect(request, "ok|*");
    }
}

#[test]
#[ignore = "slow"]
fn each_kind_of_setting_is_named_when_it_is_made_and_when_it_is_taken_back() {
    let _turn = together();
    let cluster = start(1, WITH_PHONES);
    let [mut bob, mut cyd] = ["bob", "cyd"].map(|name| Person::new(&cluster, 1, name));
    let mut ann = Person::at(&cluster, 1);
    ann.expect("create|ann|secret", "ok|*");
    ask_all(&mut ann, "join|#a, join|#b, join|#c, join|#d, join|#e, join|#f, join|#g, join|#phones");
    bob.expect("join|#a", "ok|*");
    let (_, id) = ann.sends("#a", "hello");
    ask_all(&mut ann, "integration|#a|create|page|grafana, trigger|#a||disk|the disk is full");
    let backup = back_up(&cluster, "before");

    says(&cluster, 0, &["account", "admin", "ann"]);
    ann.expect("integration|#b|create|page|grafana", "ok|*");
    ask_all(&mut ann, "heartbeat|#b|nightly|1d, contact|ntfy, schedule|key, admin|invite|1d|1|#a, resolve|#a|disk");
    ask_all(&mut ann, "set|#a|access|closed, set|#a|topic|zztopic, set|#b|topic_by|members, archive|#g, join|#new");
    ask_all(
        &mut ann,
        "set|#b|rotation|ann, maintenance|#c|2090-05-01T10:00Z|2h, set|#d|hours|mon-fri 0-24[Europe/Berlin]",
    );
    ask_all(
        &mut ann,
        &format!("set|#e|hours_for|warnings, set|#phones|callers|anyone, pin|{id}, later|{id}|2090-01-01"),
    );
    ask_all(&mut bob, &format!("block|cyd, notify|#a|nothing, profile|name|Bob, react|{id}|yes, follow|{id}, star|#a"));
    ask_all(&mut cyd, "join|#f, profile|status||away, absence|2090-02-01|2090-02-08");
    let expected = [
        "new rooms: 1 (#new)",
        "rooms made private: 1 (#a)",
        "new keys, whose monitors and programs are refused after the restore: 1 (grafana in #b)",
        "new, changed or removed heartbeats: 1 (nightly in #b)",
        "new or changed phones: 1 (ann)",
        "new admins: 1 (ann)",
        "new calendar keys: 1 (ann)",
        "new invitations or reset links: 1 (ann)",
        "joined or left rooms: 2 (ann in #new, cyd in #f)",
        "room settings: 4 (#a, #b, #g, #new)",
        "on-call settings, maintenance or absences: 6 (#b, #c, #d, #e, #phones, cyd)",
        "acknowledged, escalated or resolved incidents: 1 (ann)",
        "blocks: 1 (bob)",
        "notification settings: 1 (bob)",
        "profiles: 2 (bob, cyd)",
        "reactions: 1 (bob)",
        "pins: 1 (#a)",
        "followed threads: 1 (#a)",
        "stars, saved messages or reminders: 3 (ann, bob)",
    ];
    assert_eq!(undone(&cluster, &backup), expected);

    says(&cluster, 0, &["account", "suspend", "cyd"]);
    let backup = back_up(&cluster, "after");
    says(&cluster, 0, &["account", "resume", "cyd"]);
    ask_all(&mut bob, &format!("unblock|cyd, unreact|{id}|yes"));
    ask_all(&mut ann, "set|#a|access|open, end|#new, heartbeat|#b|nightly|0, maintenance|#c|2090-05-01T10:00Z|0");
    ask_all(&mut ann, &format!("device|remove|ntfy|anyway, schedule|key|remove, later|{id}, leave|#f|cyd"));
    let expected = [
        "resumed accounts: 1 (cyd)",
        "revoked devices, keys, roles or private rooms: 2 (ann)",
        "deleted rooms: 1 (#new)",
        "rooms made public: 1 (#a)",
        "new, changed or removed heartbeats: 1 (nightly in #b)",
        "joined or left rooms: 1 (cyd in #f)",
        "rules on who may be added to a room, or inherit it: 1 (cyd in #f)",
        "on-call settings, maintenance or absences: 1 (#c)",
        "blocks: 1 (bob)",
        "reactions: 1 (bob)",
        "stars, saved messages or reminders: 1 (ann)",
    ];
    assert_eq!(undone(&cluster, &backup), expected);
}

#[test]
#[ignore = "slow"]
fn reading_reporting_paging_and_reminding_stop_no_restore() {
    let _turn = together();
    let cluster = start(1, WITH_PHONES);
    let [mut ann, mut bob] = ["ann", "bob"].map(|name| Person::new(&cluster, 1, name));
    ask_all(
        &mut ann,
        "join|#ops, join|#ops|bob, set|#ops|rotation|ann,bob, set|#ops|escalate|1s, heartbeat|#ops|alive|1d",
    );
    let (_, id) = ann.sends("#ops", "hello");
    ask_all(&mut ann, &format!("trigger|#ops||disk|the disk is full, heartbeat|#ops|job|4s, later|{id}|4s"));
    let backup = back_up(&cluster, "backup");
    let is_done = || {
        let is_missed = ann.reply_to("incidents").data.concat().contains("job missed");
        (is_missed && ann.reply_to("history|@pager").data.concat().contains("Reminder")).then_some(())
    };
    wait_until("the heartbeat is missed, and the reminder is sent", PATIENCE, is_done).expect("nobody prevents it");
    ask_all(&mut ann, "heartbeat|#ops|alive, heartbeat|#ops|job|4s");
    ask_all(&mut bob, &format!("ticket, read|#ops|{id}, unread|#ops|{id}"));
    let said = restore(&cluster, 0, &backup, 1, &["--dry-run"]);
    assert!(!said.contains("undoes"), "{said}");
}

#[test]
#[ignore = "slow"]
fn the_backup_of_any_release_restores_over_its_upgraded_cluster() {
    let _turn = together();
    let releases = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")).expect("it is there");
    for release in releases.flatten().filter(|folder| folder.path().join("quorum.tar.gz").exists()) {
        let mut cluster = prepared();
        unpack(&cluster, &release.file_name().to_string_lossy(), "quorum");
        let backup = cluster.dir().join("before-the-upgrade").display().to_string();
        says(&cluster, 0, &["backup", "-i", "1", "--to", &backup]);
        resume(&mut cluster);
        await_format(&cluster, chat::NEWEST_FORMAT);
        // The log shows these requests, so the states are compared.
        let mut alice = Person::at(&cluster, 1);
        assert!(alice.insists("login|alice|correct | horse").starts_with("ok|"));
        ask_all(&mut alice, "block|zoe, unblock|zoe");
        restore(&cluster, 0, &backup, 1, &["--dry-run"]);
        alice.expect("block|zoe", "ok|*");
        assert_eq!(undone(&cluster, &backup), ["blocks: 1 (alice)"], "{release:?}");
    }
}

/// Returns a stopped cluster in which #ops was made private after the backup, while replica 1 was down.
fn closed_without_the_first() -> (Cluster, String) {
    let mut cluster = three();
    let mut ann = Person::new(&cluster, 2, "ann");
    ask_all(&mut ann, "join|#ops, join|#public");
    cluster.await_whole().expect("all have it");
    let backup = back_up(&cluster, "backup");
    cluster.terminate(1).expect("it ran");
    cluster.await_leader().expect("the others serve");
    assert!(ann.insists("@k|set|#ops|access|closed").starts_with("@k|ok|"));
    cluster.kill_all(&[2, 3]).expect("they ran");
    (cluster, backup)
}

#[track_caller]
fn assert_only_ops_is_private(cluster: &Cluster) {
    let mut eve = Person::new(cluster, 1, "eve");
    assert!(eve.insists("join|#ops").starts_with("err|FORBIDDEN|"));
    assert!(eve.insists("join|#public").starts_with("ok|"));
}

#[test]
fn a_room_that_only_the_other_replicas_have_as_private_is_so_for_the_first_client() {
    let _turn = together();
    let (mut cluster, backup) = closed_without_the_first();
    let said = restore(&cluster, 1, &backup, 3, &["--yes"]);
    assert!(said.contains("rooms made private: 1 (#ops)"), "{said}");
    // The backup's folder may be read-only, so the note must not be needed on one machine.
    for id in [3, 2] {
        restore(&cluster, 0, &backup, id, &["--yes", "--ignore-newer"]);
        fs::remove_file(Path::new(&backup).join("private-rooms")).expect("it is there");
    }
    let said = restore(&cluster, 0, &backup, 1, &["--yes"]);
    assert!(said.contains("private again, with the members that they have in the backup: #ops\n"), "{said}");
    cluster.restart(1).expect("it starts");
    assert_only_ops_is_private(&cluster);
}

#[test]
#[ignore = "slow"]
fn a_room_stays_private_if_the_replicas_share_only_the_backup_and_until_its_owner_opens_it() {
    let _turn = together();
    let (mut cluster, backup) = closed_without_the_first();
    for id in [3, 2] {
        restore(&cluster, 0, &backup, id, &["--yes", "--ignore-newer"]);
        fs::remove_dir_all(cluster.data_dir(id)).expect("it is out of the first replica's reach");
    }
    // The second run is that after an interruption.
    for _ in 0..2 {
        let said = restore(&cluster, 0, &backup, 1, &["--yes", "--ignore-newer"]);
        assert!(said.contains("in the backup: #ops\n") && !said.contains("still matters"), "{said}");
    }
    resume(&mut cluster);
    assert_only_ops_is_private(&cluster);
    restore_all(&mut cluster, &backup);
    assert_only_ops_is_private(&cluster);

    Person::back(&cluster, 1, "ann").0.expect("set|#ops|access|open", "ok|*");
    restore_all(&mut cluster, &backup);
    assert!(Person::new(&cluster, 1, "eve").insists("join|#ops").starts_with("ok|"));
    stop(&mut cluster);
    says(&cluster, 0, &["verify", "-i", "3"]);
}
