//! `plainsong forget` with real processes: every byte of every data directory, archive and new backup is searched for removed content.
//!
//! Holds: After `plainsong forget`, no replica's disk has what was removed.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use drill::load::{Load, Pace};
use drill::{Cluster, read_mailbox, wait_until};

use crate::messaging::web::{basic, get, post, web};
use crate::support::harness::{
    Killed, PATIENCE, await_log, binary, last_follower, says, start, three, together, with_web_ports, writer,
};
use crate::support::person::Person;

/// The word in all content that is removed. It is in lower case, as the search index stores it.
const GONE: &str = "zzgone";

/// Returns the files under `dir` that contain `text`, also compressed in an archive.
pub fn files_with(dir: &Path, text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for path in fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path()) {
        if path.is_dir() {
            found.extend(files_with(&path, text));
            continue;
        }
        let bytes = match path.extension().is_some_and(|extension| extension == "gz") {
            true => Command::new("zcat").arg(&path).output().expect("zcat runs").stdout,
            // A running replica creates and deletes files.
            false => fs::read(&path).unwrap_or_default(),
        };
        if memchr::memmem::find(&bytes, text.as_bytes()).is_some() {
            found.push(path.display().to_string());
        }
    }
    found
}

/// Checks that no replica's files, and no new backup, have removed content, and that the files are intact.
fn assert_forgotten(cluster: &Cluster) {
    for id in cluster.ids() {
        assert_eq!(files_with(&cluster.data_dir(id), GONE), [""; 0]);
        says(cluster, 0, &["verify", "-i", &id.to_string()]);
    }
    let backup = cluster.dir().join("backup");
    says(cluster, 0, &["backup", "-i", "1", "--to", backup.to_str().expect("a path")]);
    assert_eq!(files_with(&backup, GONE), [""; 0]);
    assert_eq!(files_with(&cluster.dir().join("archive"), GONE), [""; 0]);
}

fn must_forget(cluster: &Cluster, at: u16) -> Vec<String> {
    let status = Person::at(cluster, at).reply_to("11|");
    status.data.into_iter().filter(|line| line.ends_with("|must|forget")).collect()
}

/// Waits until every replica is up, and none must forget any more.
pub fn await_all_forgotten(cluster: &Cluster) {
    let is_done = |id: u16| {
        let status = cluster.connect(id, PATIENCE).and_then(|mut client| client.request("11|"));
        cluster.data_dir(id).join("forgotten").exists()
            && status.is_ok_and(|status| status.data.iter().all(|line| !line.ends_with("|must|forget")))
    };
    wait_until("all have forgotten", PATIENCE, || cluster.ids().into_iter().all(is_done).then_some(()))
        .expect("in time");
}

/// Sends a message with [`GONE`] to a room, and takes it back.
fn send_and_remove(cluster: &Cluster, at: u16) {
    let mut ann = Person::new(cluster, at, "ann");
    ann.expect("14|#ops", "ok|join|#ops|1");
    ann.sends("#ops", "this stays");
    let (_, id) = ann.sends("#ops", &format!("the password is {GONE}"));
    ann.expect(&format!("32|{id}"), "ok|*");
}

fn upload(cluster: &Cluster, room: &str, name: &str, content: &str) -> u64 {
    let (_, _, answer) =
        post(web(cluster, 1), &format!("/rooms/{room}?file={name}"), &basic("ann:secret-of-ann"), content);
    let id = answer.split_once("ok|sent|").and_then(|(_, fields)| fields.split('|').nth(1)?.parse().ok());
    id.unwrap_or_else(|| panic!("{answer}"))
}

#[test]
#[ignore = "slow"]
fn content_that_was_removed_in_any_way_leaves_all_disks_and_the_rest_stays() {
    let _turn = together();
    let cluster = with_web_ports("log: { keep_entries: 1000, archive: archive }");
    let mut ann = Person::at(&cluster, 1);
    ann.expect("1|ann|secret-of-ann", "ok|create|ann");
    let [mut bob, mut eve, mut spammer] = ["bob", "eve", "spammer"].map(|name| Person::new(&cluster, 2, name));
    for room in ["#ops", "#ended", "#deleted", "#early"] {
        ann.expect(&format!("14|{room}"), "ok|join|*");
    }
    spammer.expect("14|#ops", "ok|join|*");
    let (_, kept) = ann.sends("#ops", "a needle that stays");
    let kept_file = upload(&cluster, "ops", "kept.txt", "bytes that stay");
    let text = |way: &str| format!("{GONE}{way} was removed");
    let (_, unsent) = ann.sends("bob", &text("unsend"));
    let (_, erased) = ann.sends("bob", &text("erase"));
    let (_, one_side) = ann.sends("bob", "bob keeps this");
    let (_, edited) = ann.sends("#ops", &text("edit"));
    let (_, by_operator) = ann.sends("#ops", &text("operator"));
    let file = upload(&cluster, "ops", &format!("{GONE}.txt"), &text("file"));
    upload(&cluster, "ended", "other.txt", &text("fileofroom"));
    for room in ["#ended", "#deleted", "#early"] {
        ann.sends(room, &text(&room[1..]));
    }
    eve.sends("eve", &text("delete"));
    spammer.sends("#ops", &text("spam"));
    spammer.sends("bob", &text("directspam"));
    // These move the texts into the archive, the base state and the search index.
    let filler = (0..2_600).map(|n| format!("5|nobody-reads-this|filler {n}"));
    Person::new(&cluster, 1, "nobody-reads-this").client().request_all(filler).expect("all are sent");
    let archive = cluster.dir().join("archive");
    wait_until("the texts are archived", PATIENCE, || files_with(&archive, GONE).pop()).expect("in time");

    for request in [format!("32|{unsent}"), format!("8|{erased},{one_side}"), format!("23|{edited}|corrected")] {
        ann.expect(&request, "ok|*");
    }
    ann.expect(&format!("32|{file}"), "ok|*");
    ann.expect("21|#deleted", "ok|*");
    bob.expect(&format!("8|{erased}"), "ok|*");
    eve.expect("4|", "ok|delete|eve");
    says(&cluster, 0, &["message", "erase", &by_operator.to_string()]);
    says(&cluster, 0, &["message", "erase", "--room", "#early", "--before", "2099-01-01"]);
    says(&cluster, 0, &["room", "end", "#ended"]);
    says(&cluster, 0, &["account", "close", "spammer", "--erase"]);
    assert!(!files_with(&cluster.data_dir(1), GONE).is_empty());

    Person::new(&cluster, 1, "reader");
    Person::new(&cluster, 1, "writer");
    let load = Load::start(writer(&cluster, "writer", "reader", &[1, 2, 3]), Pace::STEADY, 1);
    load.await_acks(5).expect("the writer writes");
    let output = says(&cluster, 0, &["forget"]);
    let written = load.finish();
    assert!(cluster.ids().iter().all(|id| output.contains(&format!("replica {id} has forgotten"))), "{output}");
    assert_forgotten(&cluster);

    assert!(written.gave_up.is_none(), "{:?}", written.gave_up);
    for id in cluster.ids() {
        let read = read_mailbox(cluster.address(id), "reader").expect("it reads");
        assert_eq!(read.into_iter().map(|message| message.text).collect::<Vec<_>>(), written.acknowledged());
        let (_, _, content) = get(web(&cluster, id), &format!("/files/{kept_file}"), &basic("ann:secret-of-ann"));
        assert!(content.ends_with("bytes that stay"));
        let mut ann = Person::at(&cluster, id);
        ann.expect("2|ann|secret-of-ann", "ok|login|*");
        let finds =
            || ann.reply_to("find|needle").data.iter().any(|line| line.contains(&format!("|{kept}|"))).then_some(());
        wait_until("find finds it", PATIENCE, finds).expect("the index is rebuilt");
        assert_eq!(must_forget(&cluster, id), [""; 0]);
    }
    let then = cluster.dir().join("then");
    let replayed =
        says(&cluster, 0, &["replay", "-i", "2", "--into", then.to_str().expect("a path"), "--mailbox", "bob"]);
    assert!(replayed.contains("bob keeps this") && !replayed.contains(GONE), "{replayed}");
}

#[test]
#[ignore = "slow"]
fn a_replica_that_was_down_forgets_when_it_is_back() {
    let _turn = together();
    let mut cluster = three();
    let leader = cluster.await_leader().expect("a leader");
    let down = last_follower(&cluster, leader);
    send_and_remove(&cluster, down);
    cluster.kill(down).expect("killed");
    let output = says(&cluster, 75, &["forget", "--yes"]);
    assert!(output.contains(&format!("replica {down} is down; it will forget when it is back")), "{output}");
    assert_eq!(must_forget(&cluster, leader), [1, 2, 3].map(|id| format!("detail|{id}|must|forget")));
    assert!(says(&cluster, 0, &["status"]).contains("must still forget what was removed: replica 1, 2, 3"));
    assert!(!cluster.data_dir(leader).join("forgotten").exists(), "no replica can be spared");
    cluster.restart(down).expect("it starts");
    await_all_forgotten(&cluster);
    assert_forgotten(&cluster);
}

#[test]
#[ignore = "slow"]
fn a_replica_that_is_killed_at_any_step_of_its_turn_begins_it_again() {
    let _turn = together();
    let mut cluster = start(1, "");
    send_and_remove(&cluster, 1);
    let filler = (0..3_000).map(|n| format!("5|filler|{n} {}", "long ".repeat(400)));
    Person::new(&cluster, 1, "filler");
    Person::new(&cluster, 1, "writer").client().request_all(filler).expect("all are sent");
    let mut command = Command::new(binary());
    command.args(["forget", "--config"]).arg(cluster.config()).stdin(Stdio::null()).stderr(Stdio::null());
    let _command = Killed(command.stdout(Stdio::null()).spawn().expect("the binary runs"));
    let steps = [
        "deleting the rows",
        "verifying",
        "rewriting the state",
        "copying the base",
        "rewriting the log",
        "deleting old",
    ];
    for step in steps {
        await_log(&cluster, 1, &format!("forgetting: {step}"));
        cluster.kill(1).expect("killed");
        says(&cluster, 0, &["verify", "-i", "1"]);
        cluster.spawn(1).expect("it starts");
    }
    await_all_forgotten(&cluster);
    assert_forgotten(&cluster);
    assert_eq!(read_mailbox(cluster.address(1), "filler").expect("it reads").len(), 3_000);
}

#[test]
#[ignore = "slow"]
fn a_disk_without_room_is_refused_before_anything_is_changed() {
    let _turn = together();
    let cluster = start(1, "");
    send_and_remove(&cluster, 1);
    // A sparse write-ahead log makes the state seem larger than any disk. SQLite reads only the frames that it has written.
    let wal = fs::OpenOptions::new().write(true).open(cluster.data_dir(1).join("state.db-wal")).expect("it exists");
    wal.set_len(15 << 40).expect("the file system has sparse files");
    let output = says(&cluster, 1, &["forget"]);
    assert!(output.contains("replica 1 cannot forget: rewriting its files needs"), "{output}");
    assert!(output.contains("nothing was changed"), "{output}");
    assert!(!says(&cluster, 0, &["log", "-i", "1"]).contains("|forget"));
    wal.set_len(64 << 20).expect("shortened");
}

#[test]
fn a_primary_backup_cluster_refuses_to_forget() {
    let _turn = together();
    let cluster = start(1, "replication: primary-backup");
    assert!(says(&cluster, 1, &["forget"]).contains("cannot forget"));
}

#[test]
#[ignore = "slow"]
fn a_followed_log_continues_in_the_new_file() {
    let _turn = together();
    let cluster = start(1, "");
    send_and_remove(&cluster, 1);
    let printed = cluster.dir().join("followed.txt");
    let mut command = Command::new(binary());
    command.args(["log", "-i", "1", "--follow", "--config"]).arg(cluster.config()).stderr(Stdio::null());
    let _follower = Killed(command.stdout(fs::File::create(&printed).expect("created")).spawn().expect("it runs"));
    let has = |text: &str| fs::read_to_string(&printed).expect("it reads").contains(text).then_some(());
    wait_until("the log is printed", PATIENCE, || has("this stays")).expect("in time");
    says(&cluster, 0, &["forget"]);
    Person::new(&cluster, 1, "afterwards");
    wait_until("a new entry is printed", PATIENCE, || has("afterwards")).expect("in time");
}
