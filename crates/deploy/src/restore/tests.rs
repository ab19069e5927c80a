//! Compares real states: what the cluster does by itself is no loss, and a new cluster has the private rooms of the old one.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use plainsong_command::Failure;
use plainsong_consensus::{Body, Entry, Format, Index};
use plainsong_replica::machine::apply;
use plainsong_server::config::Config;
use plainsong_storage::{LogReader, StateStore};

use super::approval::{Contents, Examined, Request, Site};
use super::choice::{self, Candidate};
use super::history::{EntryId, History, OwnWork, is_request};
use super::inventory::{Inventory, LogEnd};
use super::losses::Losses;
use super::replica::{found_cluster, set_aside};
use crate::backup::Source;
use crate::testkit::{FakeHosts, append, store};

/// Three stopped replicas, and a backup. The files in all directories are those of replica 1.
struct Stopped {
    hosts: FakeHosts,
    backup: Candidate,
}

impl Stopped {
    /// Takes a backup after these commands. The replicas have no data yet.
    fn backed_up_after(commands: &[&str]) -> Self {
        let mut hosts = FakeHosts::new();
        hosts.config.cluster = "choir".to_owned();
        let [dir, path] = ["source", "backup"].map(|name| hosts.path(name));
        store(&dir, 7, commands);
        Source { dir, replica: None }.take(&path).expect("it is taken");
        let backup = choice::choose(choice::find(&path).expect("it is there"), &path).expect("there is one");
        Self { hosts, backup }
    }

    fn config(&self) -> &Config {
        &self.hosts.config
    }

    fn dir(&self, id: u16) -> PathBuf {
        self.config().replica_dir(id)
    }

    fn approve(&self, ignores_newer: bool) -> Result<BTreeSet<String>, Failure> {
        let (backup, config) = (&self.backup, self.config());
        let request = Request { backup, file: Path::new("config.yaml"), config, ignores_newer, is_dry_run: false };
        request.approve(self).map(|(_, report)| report.rooms_to_close)
    }

    /// Restores replica 1, and returns its private rooms.
    fn restore(&self) -> Vec<String> {
        let rooms = self.approve(true).expect("it is allowed");
        found_cluster(&self.backup.path, self.backup.end, &rooms, 1, self.config()).expect("it is restored");
        let restored = Inventory::of(&self.dir(1), self.backup.end).expect("it reads").expect("it is founded");
        restored.rooms.into_values().filter(|room| room.is_private).map(|room| room.name).collect()
    }
}

impl Site for Stopped {
    fn names(&self) -> Vec<String> {
        self.config().replicas.iter().map(|replica| replica.host.clone()).collect()
    }

    fn verify(&self, backup: &Candidate) -> Result<Contents, Failure> {
        Ok(Contents::verify(backup)?)
    }

    fn examine(&self, position: usize, backup: &Candidate) -> Result<Examined, Failure> {
        Ok(Examined::of(&self.dir(self.config().replicas[position].id), backup))
    }

    fn has_entry(&self, backup: &Candidate, entry: EntryId) -> Result<bool, Failure> {
        Ok(entry.is_in(&backup.path))
    }

    fn confirm(&self) -> Result<(), Failure> {
        Ok(())
    }

    fn stop(&self) -> Result<(), Failure> {
        Ok(())
    }
}

/// Ann is the account 2, and #ops is 3.
const START: [&str; 2] = ["|1|ann", "ann#2|14|#ops"];
const CLOSE: &str = "ann#2|20|#ops|access|closed";

#[test]
fn a_room_is_made_private_again_whoever_owns_it_in_the_backup() {
    let cases: [(&[&str], &[&str]); 4] = [
        (&[], &[CLOSE]),
        (&["operator|@a|suspend|ann"], &["operator|@b|resume|ann", CLOSE]),
        (&["ann#2|5|#ops|last words", "ann#2|15|#ops"], &["ann#2|14|#ops", CLOSE]),
        (&[], &["ann#2|21|#ops", "ann#2|14|#ops", CLOSE]),
    ];
    for (before, since) in cases {
        let saved = [&START, before, &["ann#2|14|#public"]].concat();
        let stopped = Stopped::backed_up_after(&saved);
        store(&stopped.dir(3), 7, &[&saved, since].concat());
        assert!(stopped.approve(false).is_err_and(|why| why.to_string().contains("c has changes")));
        assert_eq!(stopped.restore(), ["#ops"], "{since:?}");
    }
}

#[test]
fn a_room_is_made_private_again_wherever_a_restore_was_interrupted() {
    let stopped = Stopped::backed_up_after(&START);
    store(&stopped.dir(3), 7, &[&START[..], &[CLOSE]].concat());
    set_aside(&stopped.dir(3), None, 1, stopped.backup.end).expect("it is set aside");
    assert_eq!(stopped.restore(), ["#ops"]);
    fs::remove_dir_all(stopped.dir(3)).expect("it is deleted");
    assert_eq!(stopped.restore(), ["#ops"]);
    set_aside(&stopped.dir(1), None, 1, stopped.backup.end).expect("it is set aside");
    assert_eq!(stopped.restore(), ["#ops"]);
}

#[test]
fn a_stale_replica_neither_stops_a_restore_nor_makes_a_reopened_room_private() {
    let stale = [&START[..], &[CLOSE]].concat();
    let mut stopped = Stopped::backed_up_after(&[&stale[..], &["ann#2|20|#ops|access|open"]].concat());
    store(&stopped.dir(2), 7, &stale);
    assert_eq!(stopped.approve(false).expect("nothing is lost"), BTreeSet::new());
    // As if the cluster had been recovered before the backup.
    stopped.restore();
    let path = stopped.hosts.path("later");
    Source { dir: stopped.dir(1), replica: None }.take(&path).expect("it is taken");
    stopped.backup = choice::choose(choice::find(&path).expect("it is there"), &path).expect("there is one");
    assert_eq!(stopped.approve(false).expect("nothing is lost"), BTreeSet::new());
    // In these logs, the entry that follows has the same term and time as the backup's.
    append(&stopped.dir(2), "|login|2:5");
    append(&stopped.dir(2), "ann#2|5|#ops|only here");
    assert!(stopped.approve(false).is_err_and(|why| why.to_string().contains("b has messages")));
    assert_eq!(stopped.restore(), ["#ops"]);
}

#[test]
fn a_subscription_that_the_push_service_has_ended_is_no_loss() {
    let ticket = "0a".repeat(32);
    let device = "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4|BTBZMqHH6r4Tts7J_aSIgg";
    let start =
        ["|1|ann", &format!("ann#2|22|{ticket}"), &format!("ann#2|31|{ticket}|{device}|https://push.example/zzsecret")];
    let end = LogEnd { origin: 7, cluster: 7, last: 4, term: 1, time: 4 };
    let inventory = |commands: &[&str]| {
        let dir = tempfile::tempdir().expect("a temporary folder");
        store(dir.path(), 7, commands);
        Inventory::of(dir.path(), end).expect("it reads").expect("it is founded")
    };
    let [unsubscribed, subscribed] = [2, 3].map(|count| inventory(&start[..count]));
    let undone = |command: &str| Losses::between(&inventory(&[&start[..], &[command]].concat()), &subscribed, None);
    let counted = "  new or ended push notifications: 1 (ann)\n";
    assert_eq!(Losses::between(&subscribed, &unsubscribed, None).describe(), counted);
    assert_eq!(undone(&format!("ann#2|31|{ticket}|end")).describe(), counted);
    assert!(undone("|pushed|4:0").is_empty());
    let sent = serde_json::to_string(&subscribed).expect("it is JSON");
    assert!(!sent.contains("zzsecret") && !sent.contains(&ticket), "{sent}");
}

/// Applies entries, and lists the state after them.
fn replay(state: &mut StateStore, entries: &[Entry], own_work: &OwnWork) -> Inventory {
    state.begin().expect("it begins");
    for entry in entries {
        apply(state, entry, &mut Vec::new()).expect("it applies");
    }
    state.commit().expect("it commits");
    let end = LogEnd { time: entries.last().map_or(0, |entry| entry.time), ..LogEnd::default() };
    let history = History { end, continues_backup: true, ..History::default() };
    Inventory::of_state(state, history, own_work).expect("it reads")
}

/// The log is enough to show that, but not if it is compacted, or has any request.
#[test]
#[ignore = "slow"]
fn the_states_show_no_loss_for_what_the_pager_of_a_release_has_done_or_for_an_upgrade() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/released");
    let releases = fs::read_to_string(folder.join("commits.txt")).expect("it is there");
    let logs =
        releases.lines().filter_map(|line| Some(folder.join(format!("pager/{}.db.gz", line.split(' ').next()?))));
    let packed = logs.rev().find(|path| path.exists()).expect("a release has recorded its log");
    let mut compared = 0;
    let [log, state_dir] = [(); 2].map(|()| tempfile::tempdir().expect("a temporary folder"));
    let mut unpacked = File::create(log.path().join("log.db")).expect("a new file");
    std::io::copy(&mut GzDecoder::new(File::open(packed).expect("it opens")), &mut unpacked).expect("unpacked");
    let reader = LogReader::open(log.path()).expect("it opens");
    let mut entries = reader.read(Index(1), reader.last().expect("it reads"), usize::MAX).expect("it is intact");
    let last = entries.last().expect("it has entries").clone();
    entries.push(Entry { index: last.index.next(), body: Body::Allow(Format(chat::NEWEST_FORMAT)), ..last });
    let owner = reader.owner().expect("it reads");
    let mut state = StateStore::create_scratch(state_dir.path(), &owner).expect("a new state");
    let own_work = OwnWork::after(log.path(), 0).expect("it reads");
    let mut before = Inventory::default();
    for run in entries.chunk_by(|one, next| is_request(one) == is_request(next)) {
        let after = replay(&mut state, run, &own_work);
        if !is_request(&run[0]) {
            let undone = Losses::between(&after, &before, None).describe();
            assert!(undone.is_empty(), "{run:#?}\n{undone}");
            compared += 1;
        }
        before = after;
    }
    assert!(compared > 100, "{compared}");
}
