//! The recorded data of every release moves to today's formats, also while a replica is down.
//!
//! Holds: Every release reads the files of the releases before it, back to 0.2.0.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use chat::{FLOOR_FORMAT, NEWEST_FORMAT};
use drill::{Cluster, wait_until};
use plainsong_replica::machine::MachineStorage as _;

use crate::replication::snapshots::await_committed_state;
use crate::support::harness::{PATIENCE, prepared, said, says, together};
use crate::support::person::Person;

/// A question that each release has answered for alice.
const HISTORY: &str = "history|||100";

fn recordings() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")
}

/// Gives a cluster the files that a release has recorded in a mode.
pub fn unpack(cluster: &Cluster, release: &str, mode: &str) {
    let files = recordings().join(release).join(format!("{mode}.tar.gz"));
    let output = Command::new("tar").args(["--no-same-owner", "-xzf"]).arg(files).arg("-C").arg(cluster.dir()).output();
    let output = output.expect("tar and gzip are installed");
    assert!(output.status.success(), "{}", said(&output));
}

/// Returns the format of a replica's state, once that has all of its log.
pub fn format_at(cluster: &Cluster, id: u16) -> u64 {
    await_committed_state(cluster, id).store().format().0
}

pub fn await_format(cluster: &Cluster, format: u64) {
    let has_it = || cluster.running().into_iter().all(|id| format_at(cluster, id) == format).then_some(());
    wait_until(&format!("all have format {format}"), PATIENCE, has_it).expect("no request is needed");
}

/// Checks that a replica has the recorded messages of alice, and the last ones of zoe, which the killed replica had only in its log.
pub fn assert_whole(cluster: &Cluster, id: u16, release: &str, mode: &str) {
    // Long texts are not recorded in full.
    let heading = |line: &str| line.trim_start().split('|').take(5).collect::<Vec<_>>().join("|");
    let page = fs::read_to_string(recordings().join(release).join(format!("{mode}.txt"))).expect("it is recorded");
    let answer = page.lines().skip_while(|line| *line != format!("> {HISTORY}")).skip(1);
    let answer = answer.take_while(|line| line.starts_with("  "));
    let recorded = Vec::from_iter(answer.filter(|line| line.starts_with("  past|")).map(heading));
    assert!(!recorded.is_empty());

    let mut alice = Person::at(cluster, id);
    assert!(alice.insists("login|alice|correct | horse").starts_with("ok|"));
    let found = alice.reply_to(HISTORY).data;
    let found = Vec::from_iter(found.iter().filter(|line| line.starts_with("past|")).map(|line| heading(line)));
    assert_eq!(found, recorded, "{release} at replica {id}");
    let notes = Person::back(cluster, id, "zoe").0.reply_to("history|zoe||100").data;
    assert_eq!(notes.iter().filter(|line| line.contains("|note ")).count(), 10, "{release} at replica {id}");
}

#[test]
#[ignore = "slow"]
fn recorded_data_is_whole_and_takes_writes_and_alerts_while_one_of_three_replicas_is_down() {
    let _turn = together();
    let folders = fs::read_dir(recordings()).expect("it is there").flatten();
    let folders = folders.filter(|folder| folder.path().join("quorum.tar.gz").exists());
    let releases = Vec::from_iter(folders.map(|folder| folder.file_name().to_string_lossy().into_owned()));
    assert!(!releases.is_empty());
    for release in releases {
        // Replica 3 was killed, so its state is behind its log. The others were stopped.
        for (up, down) in [([1, 2], 3), ([2, 3], 1)] {
            serve_without(&release, up, down);
        }
    }
}

fn serve_without(release: &str, up: [u16; 2], down: u16) {
    let mut cluster = prepared();
    unpack(&cluster, release, "quorum");
    for id in up {
        cluster.restart(id).expect("it starts");
    }
    cluster.await_leader().expect("two of three elect a leader");
    for id in up {
        assert_whole(&cluster, id, release, "quorum");
    }

    let mut newcomer = Person::new(&cluster, up[0], "newcomer");
    let requests =
        ["join|#floor", "set|#floor|rotation|newcomer", "trigger|#floor|||disk 3 is full", "acknowledge|#floor"];
    for (key, request) in requests.into_iter().enumerate() {
        let answer = newcomer.insists(&format!("@r{key}|{request}"));
        assert!(answer.starts_with(&format!("@r{key}|ok|")), "{release}: {request}: {answer}");
    }
    let sent = newcomer.sends("#floor", "it goes on").1;
    says(&cluster, 0, &["account", "suspend", "bob"]);
    let format = format_at(&cluster, up[0]);
    assert!(format >= FLOOR_FORMAT, "{release} has format {format}");

    cluster.restart(down).expect("it starts");
    await_format(&cluster, NEWEST_FORMAT);
    assert_whole(&cluster, down, release, "quorum");
    let history = Person::back(&cluster, down, "newcomer").0.reply_to("history|#floor").data;
    assert!(history.iter().any(|line| line.starts_with(&format!("past|{sent}|"))), "{history:?}");
}
