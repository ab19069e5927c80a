//! Other users of the machine can read neither a replica's files nor the cluster's secret.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use crate::replication::snapshots::{MESSAGES, await_cut, lose_state, send};
use crate::support::harness::{EXIT_CONFIG, PATIENCE, last_follower, says, start, three, together};
use crate::support::person::Person;

/// A folder, and everything below it.
fn walk(path: &Path) -> Vec<PathBuf> {
    let below = fs::read_dir(path).into_iter().flatten().map(|entry| walk(&entry.expect("it reads").path()));
    [path.to_owned()].into_iter().chain(below.flatten()).collect()
}

fn mode(path: &Path) -> u32 {
    fs::symlink_metadata(path).expect("it is there").permissions().mode() & 0o777
}

/// Folders are 0700, and files 0600.
#[track_caller]
fn assert_private(path: &Path, files_min: usize) {
    let all = walk(path);
    assert!(all.len() > files_min, "there is more to look at: {all:?}");
    let open = |path: &&PathBuf| mode(path) != if path.is_dir() { 0o700 } else { 0o600 };
    let open: Vec<String> =
        all.iter().filter(open).map(|path| format!("{:o} {}", mode(path), path.display())).collect();
    assert!(open.is_empty(), "{open:#?}");
}

/// Checks the log, the state, the archive, a transferred snapshot, a backup, and the files derived from them.
#[test]
#[ignore = "slow"]
fn other_users_can_read_no_file_and_loose_permissions_are_fixed_at_the_next_start() {
    let _turn = together();
    let mut cluster = start(3, "log: { keep_entries: 1000, archive: old }");
    let leader = cluster.await_leader().expect("a leader");
    let victim = last_follower(&cluster, leader);
    drop(Person::new(&cluster, leader, "ann"));
    send(&mut Person::new(&cluster, leader, "bob"), 0, MESSAGES);
    await_cut(&cluster, &[1, 2, 3], 200);
    cluster.kill(victim).expect("it ran");
    lose_state(&cluster, victim);
    cluster.restart(victim).expect("it sets its log aside, and starts");
    cluster.await_whole().expect("it is sent a copy of the state");
    let id = victim.to_string();
    let folder = |name: &str| cluster.dir().join(name);
    let backup = folder("monday").display().to_string();
    let replayed = folder("then").display().to_string();
    says(&cluster, 0, &["backup", "-i", &id, "--to", &backup]);
    says(&cluster, 0, &["replay", "-i", &leader.to_string(), "--into", &replayed]);
    for (path, files_min) in [("data", 15), ("old", 3), ("monday", 3), ("then", 1)] {
        assert_private(&folder(path), files_min);
    }

    // As an earlier version left them, or a copy.
    let own = [cluster.data_dir(victim), folder("old").join(&id)];
    cluster.terminate(victim).expect("it ran");
    for path in own.iter().flat_map(|path| walk(path)) {
        fs::set_permissions(&path, Permissions::from_mode(if path.is_dir() { 0o755 } else { 0o644 })).expect("ours");
    }
    cluster.restart(victim).expect("it starts");
    for path in own.iter() {
        assert_private(path, 1);
    }
}

#[test]
#[ignore = "slow"]
fn replicas_that_start_together_form_one_cluster_with_one_secret_that_is_never_replaced() {
    let _turn = together();
    let mut cluster = three();
    let file = cluster.dir().join("data/secret");
    let secret = fs::read_to_string(&file).expect("one of them has made it");
    assert!(secret.len() > 32 && mode(&file) == 0o600, "{:o}", mode(&file));

    cluster.terminate(3).expect("it ran");
    for text in ["", &secret[1..]] {
        fs::write(&file, text).expect("written");
        cluster.spawn(3).expect("the binary runs");
        let status = cluster.await_end(3, PATIENCE).expect("it ends by itself");
        assert_eq!(status.code(), Some(EXIT_CONFIG), "{}", cluster.log_tails());
        assert_eq!(fs::read_to_string(&file).expect("it is there"), text);
    }
    fs::write(&file, &secret).expect("written");
    cluster.restart(3).expect("it starts");
    cluster.await_whole().expect("the others have let it in");
    assert_eq!(fs::read_to_string(&file).expect("it is there"), secret);
}
