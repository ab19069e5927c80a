//! A turn removes every byte of removed content and keeps the rest, wherever it is interrupted.

use chat::Quota;
use chat::prelude::*;
use plainsong_consensus::{Batch, Body, Boot, ClusterId, Entry, Founding, HardState, Mode, Term};
use plainsong_replica::machine::{self, Formats, Origin, payload};
use tempfile::TempDir;

use super::*;
use crate::{LogReader, OutgoingSnapshot, StateSource};

const ME: ReplicaId = ReplicaId(1);
const CLUSTER: &str = "choir";
const STEPS: [ForgetStep; 6] = [
    ForgetStep::Purging,
    ForgetStep::Verifying,
    ForgetStep::RewritingState,
    ForgetStep::CopyingBase,
    ForgetStep::RewritingLog,
    ForgetStep::Deleting,
];
/// The texts that [`replica_with_removals`] keeps.
const KEPT: [&str; 3] = ["KEPT-in-room", "KEPT-one-side", "KEPT-unapplied"];

/// A replica to which commands are appended.
struct Writer {
    opened: Opened,
    proposals: u64,
    /// The limits with which the entries are stamped.
    quota: Quota,
}

impl Writer {
    fn append(&mut self, body: Body, is_applied: bool) -> u64 {
        let index = self.opened.log.last().next();
        let entry = Entry { index, term: Term(1), time: 1_000 * index.0, body };
        self.opened.log.write(&[Batch { append: vec![entry.clone()], ..Batch::default() }]).expect("written");
        if is_applied {
            let state = &mut self.opened.state;
            state.begin().expect("a transaction");
            let applied = machine::apply(state, &entry, &mut Vec::new()).expect("it applies");
            assert!(!format!("{applied:?}").contains("Refused"), "{entry:?}: {applied:?}");
            state.commit().expect("committed");
        }
        index.0
    }

    fn body(&mut self, command: &str) -> Body {
        self.proposals += 1;
        let origin = Origin { member: self.opened.recovered.me, boot: Boot(1), n: self.proposals };
        Body::Command(payload::stamp(&payload::encode(origin, command), self.quota, |_| false))
    }

    fn run(&mut self, command: &str) -> u64 {
        let body = self.body(command);
        self.append(body, true)
    }
}

/// Creates a stopped replica in which texts with `GONE` were removed before a `forget` entry. Returns the index of that entry.
fn replica_with_removals() -> (TempDir, Index) {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let mut writer =
        Writer { opened: crate::open(dir.path(), ME, CLUSTER).expect("it opens"), proposals: 0, quota: Quota::NONE };
    let vote = HardState { term: Term(7), vote: Some(writer.opened.recovered.me) };
    writer.opened.log.write(&[Batch { hard_state: Some(vote), ..Batch::default() }]).expect("written");
    writer.append(Body::Allow(Formats::RELEASED.newest), true);
    let [ann, bob, eve] = ["ann", "bob", "eve"].map(|name| format!("{name}#{}", writer.run(&format!("|1|{name}"))));
    writer.run(&format!("{ann}|14|#ops"));
    writer.run(&format!("{ann}|14|#old"));
    writer.quota.retention = Some(1);
    let before = writer.run("|expire|1000|1");
    let expired = writer.run(&format!("{ann}|5|#ops|GONE-retention"));
    for (time, upto) in [(10_000, before), (100_000_000, expired), (200_000_000, expired + 2)] {
        writer.run(&format!("|expire|{time}|{upto}"));
    }
    writer.quota = Quota::NONE;
    writer.run(&format!("{ann}|5|#ops|KEPT-in-room"));
    let one_side = writer.run(&format!("{ann}|5|bob|KEPT-one-side"));
    writer.run(&format!("{ann}|8|{one_side}"));
    let edited = writer.run(&format!("{ann}|5|#ops|GONE-edited {}", "GONE ".repeat(1_500)));
    writer.run(&format!("{ann}|23|{edited}|corrected"));
    let unsent = writer.run(&format!("{ann}|5|bob|GONE-unsent"));
    writer.run(&format!("{ann}|32|{unsent}"));
    let own = writer.run(&format!("{ann}|5|eve|GONE-with-the-recipient"));
    writer.run(&format!("{ann}|8|{own}"));
    // More rows than the commits that follow purge by themselves.
    for n in 0..600 {
        writer.run(&format!("{ann}|5|#old|GONE-room-{n}"));
    }
    writer.run(&format!("{eve}|5|eve|GONE-account"));
    writer.run("operator|@k|21|#old");
    writer.run(&format!("{eve}|4"));
    let entry = writer.run("|forget");
    let unapplied = writer.body(&format!("{bob}|5|ann|KEPT-unapplied"));
    writer.append(unapplied, false);
    (dir, Index(entry))
}

/// Returns the files under `dir` that contain `text`.
fn files_with(dir: &Path, text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).expect("a folder").map(|entry| entry.expect("an entry").path()) {
        if entry.is_dir() {
            found.extend(files_with(&entry, text));
        } else if memchr::memmem::find(&fs::read(&entry).expect("a file"), text.as_bytes()).is_some() {
            found.push(entry.display().to_string());
        }
    }
    found
}

fn take_turn(dir: &Path, interrupted_at: Option<ForgetStep>) -> Result<(), StorageError> {
    forget(dir, None, ME, CLUSTER, &mut |step| {
        if Some(step) == interrupted_at { Err(StorageError::Stopping) } else { Ok(()) }
    })
}

#[test]
#[ignore = "slow"]
fn a_turn_that_is_interrupted_at_any_step_loses_nothing_and_can_be_repeated() {
    let (dir, entry) = replica_with_removals();
    let dir = dir.path();
    set_aside::move_away(dir, &[], "1-damaged", chat::Millis(1)).expect("created");
    for name in ["set-aside-1-damaged/state.db", "search.db", "search.db-wal", REWRITE_PART] {
        fs::write(dir.join(name), "GONE").expect("written");
    }
    let describe = || {
        let Opened { state, recovered, .. } = crate::open(dir, ME, CLUSTER).expect("it opens");
        let ann = state.account_id(&chat::Name::fold("ann").expect("a name")).expect("it reads");
        (recovered.me, recovered.hard_state, recovered.last, state.applied(), state.digest(), ann)
    };
    let before = describe();
    for step in STEPS {
        assert!(matches!(take_turn(dir, Some(step)), Err(StorageError::Stopping)));
        assert_eq!((describe(), forgotten_up_to(dir, before.0)), (before, Index(0)), "{step:?}");
    }
    assert!(!files_with(dir, "GONE").is_empty());

    take_turn(dir, None).expect("it forgets");
    assert_eq!(files_with(dir, "GONE"), [""; 0]);
    for text in KEPT {
        assert!(!files_with(dir, text).is_empty(), "{text}");
    }
    assert_eq!((describe(), forgotten_up_to(dir, before.0)), (before, entry));
    assert_eq!(LogReader::open(dir).and_then(|log| log.first()).expect("it reads"), entry.next());
    let history = crate::History::open(dir, None).expect("it opens");
    assert_eq!(StateSource::find(&history, dir).expect("it reads").map(|source| source.at), Some(entry));
    let wiped = Member { incarnation: plainsong_consensus::Incarnation(before.0.incarnation.0 ^ 1), ..before.0 };
    assert_eq!(forgotten_up_to(dir, wiped), Index(0), "a wiped replica may have set old files aside");
}

#[test]
#[ignore = "slow"]
fn a_snapshot_of_a_replica_that_has_yet_to_forget_has_no_removed_content() {
    let (dir, _) = replica_with_removals();
    let outgoing = OutgoingSnapshot::create(dir.path()).expect("it is created").expect("the log has its entry");
    let bytes = outgoing.read(0, usize::MAX).expect("it reads");
    let has = |text: &str| memchr::memmem::find(&bytes, text.as_bytes()).is_some();
    assert!(has("KEPT-in-room") && !has("GONE"));
}

#[test]
#[ignore = "slow"]
fn a_damaged_state_is_noticed_while_the_log_can_still_repair_it() {
    let (dir, _) = replica_with_removals();
    let conn = rusqlite::Connection::open(dir.path().join(state::FILE)).expect("it opens");
    assert_eq!(conn.execute("UPDATE accounts SET name = 'bub' WHERE name = 'bob'", []).expect("changed"), 1);
    drop(conn);
    let error = take_turn(dir.path(), None).expect_err("the state is damaged");
    assert!(error.is_state_unusable(), "{error}");
    assert_eq!(LogReader::open(dir.path()).and_then(|log| log.first()).expect("it reads"), Index(1));
}

#[test]
fn a_folder_counts_as_later_than_every_entry_of_its_files_whatever_the_clock_says() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let mut opened = crate::open(dir.path(), ME, CLUSTER).expect("it opens");
    let members = vec![opened.recovered.me];
    let record = Founding { cluster: ClusterId(7), mode: Mode::Quorum, members, format: Formats::RELEASED.newest };
    let forget = payload::encode(Origin { member: opened.recovered.me, boot: Boot(1), n: 1 }, "|forget").freeze();
    let future = 1 << 50;
    let entries = [(Body::Founding(record), future), (Body::Command(forget), future + 1), (Body::Noop, 5)];
    for ((body, time), expected) in entries.into_iter().zip([future, future + 1, future + 1]) {
        let entry = Entry { index: opened.log.last().next(), term: Term(0), time, body };
        opened.log.write(&[Batch { append: vec![entry.clone()], ..Batch::default() }]).expect("written");
        opened.state.begin().expect("a transaction");
        machine::apply(&mut opened.state, &entry, &mut Vec::new()).expect("it applies");
        opened.state.commit().expect("committed");
        assert_eq!(set_aside::now_for(dir.path()).0, expected);
    }
}
