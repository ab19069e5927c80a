//! Data directories and hosts for the tests of backups and restores.

use std::fs;
use std::path::{Path, PathBuf};

use plainsong_command::shell::Shell;
use plainsong_command::shell::template::ReplicaLocation;
use plainsong_consensus::{
    Batch, Body, ClusterId, Entry, Format, Founding, FoundingState, Index, Mode, ReplicaId, Term,
};
use plainsong_replica::machine::apply;
use plainsong_server::config::{Config, ReplicaConfig};
use tempfile::TempDir;

use crate::releases::Release;

/// The field of a command that attaches a file with the bytes `x`.
pub const FILE: &str =
    "%2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881 1 application/octet-stream x.bin";

/// Creates the data directory of a replica that has applied these commands. The first has the index 2, and each has its index as its time.
pub fn store(dir: &Path, cluster: u64, commands: &[&str]) {
    let mut opened = plainsong_storage::open(dir, ReplicaId(1), "choir").expect("a new folder");
    let members = vec![opened.recovered.me];
    let format = Format(chat::NEWEST_FORMAT);
    let body = Body::Founding(Founding { cluster: ClusterId(cluster), mode: Mode::Quorum, members, format });
    let mut append = vec![Entry { index: Index(1), term: Term(0), time: 0, body }];
    append.extend((2..).zip(commands).map(|(index, command)| command_entry(index, command)));
    opened.state.begin().expect("a transaction");
    for entry in &append {
        apply(&mut opened.state, entry, &mut Vec::new()).expect("it applies");
    }
    opened.state.commit().expect("committed");
    let founding = Some(FoundingState::Sealed);
    opened.log.write(&[Batch { founding, append, ..Batch::default() }]).expect("written");
}

/// Changes one byte of the entry with this command in the log in `dir`.
pub fn spoil_entry(dir: &Path, command: &str) {
    let mut bytes = fs::read(dir.join("log.db")).expect("it reads");
    let at = bytes.windows(command.len()).position(|found| found == command.as_bytes()).expect(command);
    bytes[at] ^= 1;
    fs::write(dir.join("log.db"), bytes).expect("written");
}

/// Adds a command to the log in `dir`, without applying it.
pub fn append(dir: &Path, command: &str) {
    let mut opened = plainsong_storage::open(dir, ReplicaId(1), "choir").expect("it opens");
    let append = vec![command_entry(opened.recovered.last.0 + 1, command)];
    opened.log.write(&[Batch { append, ..Batch::default() }]).expect("written");
}

fn command_entry(index: u64, command: &str) -> Entry {
    assert!(chat::Command::parse(command).is_some(), "{command}");
    let body = Body::Command(format!("-1.a0.7.{}|{command}", index - 1).into());
    Entry { index: Index(index), term: Term(1), time: index, body }
}

/// The hosts `a`, `b` and `c` of the replicas 1 to 3. Each has this release, records its tasks, and gives a fixed answer to all.
pub struct FakeHosts {
    pub config: Config,
    dir: TempDir,
}

impl FakeHosts {
    pub fn new() -> Self {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let script = format!(
            r#"cd "$(dirname "$0")"
            if [ "$3" = --version ]; then exec echo plainsong {}; fi
            echo "$1 $(cat)" >>tasks
            echo plainsong-result
            cat "$1""#,
            Release::own()
        );
        fs::write(dir.path().join("host"), script).expect("written");
        let replicas = (1..)
            .zip(["a", "b", "c"])
            .map(|(id, host)| format!("\n- {{id: {id}, host: {host}, port: 1, internal_port: 2}}"));
        let text =
            format!("secret_file: s\ndata_dir: {}\nreplicas:{}", dir.path().display(), String::from_iter(replicas));
        Self { config: Config::parse(text.as_bytes()).expect("it is valid"), dir }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub fn shell(&self, replica: &ReplicaConfig) -> Shell {
        let via = format!("sh {} {{host}}", self.path("host").display());
        Shell::remote(&ReplicaLocation::of(replica), &via).expect("it is safe")
    }

    /// Sets the result of a host's tasks, with the bytes that follow it. A host without one fails.
    pub fn answer(&self, host: &str, result: &impl serde::Serialize, rest: &[u8]) {
        let line = serde_json::to_vec(result).expect("it is JSON");
        fs::write(self.path(host), [&line, &b"\n"[..], rest].concat()).expect("written");
    }

    /// Returns the tasks since the last call, as in `a Keep, b Keep`.
    pub fn take_tasks(&self) -> String {
        let tasks = fs::read_to_string(self.path("tasks")).unwrap_or_default();
        fs::write(self.path("tasks"), "").expect("written");
        tasks.trim_end().replace('"', "").replace('\n', ", ")
    }
}
