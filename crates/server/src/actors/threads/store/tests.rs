//! Entries are applied in one order to one state, whether inline or by the state's thread.

use std::io;
use std::path::Path;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use actix::Arbiter;
use plainsong_consensus::{Batch, Body, Boot, Entry, Index, Member, ReplicaId, Term};
use plainsong_platform::threads::DiskReads;
use plainsong_replica::machine::{self, MachineStorage};
use plainsong_replica::replica::events::{Event, StateEvent, StateJob, StateQuery};
use plainsong_replica::replica::fair_use::user::User;
use plainsong_storage::{Opened, StateStore};
use tempfile::TempDir;
use tokio::sync::mpsc::UnboundedReceiver;

use super::inline::{INLINE_ENTRIES_MAX, INLINE_MESSAGES_MAX, INLINE_PAUSE_MAX, INLINE_TIME_MAX};
use super::*;
use crate::actors::envelope::ActorSender;
use crate::actors::testkit;
use crate::actors::threads::disk_space::DiskSpace;

fn listener() -> (ActorSender<Event>, UnboundedReceiver<Event>) {
    testkit::listener(&Arbiter::current())
}

/// Returns the result of the next job.
async fn updates(heard: &mut UnboundedReceiver<Event>) -> StateEvent {
    loop {
        match heard.recv().await {
            Some(Event::State(updates)) if updates.is_empty() => {}
            Some(Event::StateNeededDisk) => {}
            Some(Event::State(mut updates)) if updates.len() == 1 => return updates.remove(0),
            other => panic!("{other:?}"),
        }
    }
}

fn open(dir: &Path) -> Opened {
    plainsong_storage::open(dir, ReplicaId(1), "plainsong").expect("it opens")
}

/// Entries from `from` to `to`: an account, and its messages to itself.
fn entries(me: Member, from: u64, to: u64) -> Vec<Entry> {
    (from..=to).map(|n| entry(me, n, &format!("text {n}"))).collect()
}

fn entry(me: Member, n: u64, text: &str) -> Entry {
    let command = if n == 1 { "|1|bob".to_owned() } else { format!("bob#1|5|bob|{text}") };
    let origin = machine::Origin { member: me, boot: Boot(1), n };
    let body = Body::Command(machine::payload::encode(origin, &command).freeze());
    Entry { index: Index(n), term: Term(1), time: 1_800_000_000_000 + n, body }
}

/// A directory whose log holds so many entries, and whose state none of them.
fn logged(count: u64) -> (TempDir, Opened) {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let mut opened = open(dir.path());
    let append = entries(opened.recovered.me, 1, count);
    opened.log.write(&[Batch { append, ..Batch::default() }]).expect("it is written");
    (dir, opened)
}

fn until(updates: &StateEvent) -> Index {
    match updates {
        StateEvent::Applied { until, own, .. } => {
            assert!(own.iter().all(|own| own.outcome.is_ok()), "all of them have their effect");
            *until
        }
        StateEvent::Answer(..) | StateEvent::Draft(_) | StateEvent::Synced(_) | StateEvent::Damaged => {
            panic!("nothing of the kind was asked")
        }
    }
}

fn start(
    dir: &Path,
    state: StateStore,
    me: Member,
    to: ActorSender<Event>,
) -> io::Result<(StateAccess, JoinHandle<()>)> {
    let (space, _) = DiskSpace::start(plainsong_storage::Reserve::of(dir), to.clone())?;
    start_state(state, me, Boot(1), space, None, to)
}

/// As soon as the thread is idle: it looks at its work for a moment when it starts, and after each errand.
fn at_once(access: &StateAccess, entries: &[Entry]) -> StateEvent {
    let give_up = Instant::now() + Duration::from_secs(10);
    loop {
        if let Some(updates) = access.try_apply_inline(entries) {
            return updates;
        }
        assert!(Instant::now() < give_up, "the thread is never idle");
        std::thread::yield_now();
    }
}

#[actix_macros::test]
async fn a_sync_is_reported_once_all_earlier_entries_are_committed() {
    let (dir, opened) = logged(20);
    let me = opened.recovered.me;
    let (to, mut heard) = listener();
    let (access, thread) = start(dir.path(), opened.state, me, to).expect("a thread");
    access.send(StateJob::Apply(entries(me, 1, 20)));
    access.send(StateJob::Sync);
    assert_eq!(until(&updates(&mut heard).await), Index(20));
    assert!(matches!(updates(&mut heard).await, StateEvent::Synced(Index(20))));
    drop(access);
    thread.join().expect("it ends");
    drop(dir);
}

#[actix_macros::test]
async fn few_entries_are_applied_inline_and_many_by_the_thread() {
    let many = 2 + INLINE_ENTRIES_MAX as u64 + 1;
    let (dir, Opened { dir: lock, log, state, recovered }) = logged(many + 1);
    let me = recovered.me;
    let (to, mut heard) = listener();
    let (access, thread) = start(dir.path(), state, me, to).expect("a thread");
    assert_eq!(until(&at_once(&access, &entries(me, 1, 2))), Index(2));
    assert!(access.try_apply_inline(&entries(me, 3, many)).is_none(), "too many");
    access.send(StateJob::Apply(entries(me, 3, many)));
    assert_eq!(until(&updates(&mut heard).await), Index(many));
    // The thread may still do some of the commit's work: then it must be sent them.
    let last = entries(me, many + 1, many + 1);
    match access.try_apply_inline(&last) {
        Some(updates) => assert_eq!(until(&updates), Index(many + 1)),
        None => access.send(StateJob::Apply(last)),
    }
    drop(access);
    thread.join().expect("it ends");
    drop((log, lock));
    assert_eq!(open(dir.path()).state.applied(), Index(many + 1), "all of it is committed");
}

/// An account with many sessions asks for so much that everybody else would wait.
#[actix_macros::test]
async fn neither_entries_nor_other_users_wait_behind_all_queries() {
    const MANY: u64 = 500;
    let (dir, opened) = logged(1);
    let me = opened.recovered.me;
    let (to, mut heard) = listener();
    let (access, _thread) = start(dir.path(), opened.state, me, to).expect("a thread");
    let held = access.applier.lock().expect("no panic");
    let [eve, ann] = [1, 2].map(|host| User::from(core::net::IpAddr::from([10, 0, 0, host])));
    let ask = |user, number, query| access.send(StateJob::Query(StateQuery { number, user, query }));
    // A hundred look-ups each.
    for number in 0..MANY {
        ask(eve, number, chat::reads::FindRecent { ids: (0..100).map(chat::MessageId).collect() }.into());
    }
    for number in MANY..MANY + 10 {
        ask(ann, number, chat::reads::SnapshotNames {}.into());
    }
    access.send(StateJob::Apply(entries(me, 1, 1)));
    drop(held);
    assert_eq!(until(&updates(&mut heard).await), Index(1));
    let mut order = Vec::new();
    while !order.contains(&(MANY - 1)) {
        let Event::State(updates) = heard.recv().await.expect("the thread runs") else { continue };
        order
            .extend(updates.iter().filter_map(|one| if let StateEvent::Answer(n, ..) = one { Some(*n) } else { None }));
    }
    let before_her_last = order.iter().position(|number| *number == MANY + 9).expect("she is answered");
    assert!(before_her_last < 18, "she waits for less than one of his for each of hers: {:?}", &order[..30]);
}

/// Applying inline would make the serving thread, and so all clients, wait for the disk.
#[actix_macros::test]
async fn while_the_state_must_be_read_from_the_disk_the_thread_applies() {
    let (dir, opened) = logged(3);
    let me = opened.recovered.me;
    let (to, _heard) = listener();
    let (access, _thread) = start(dir.path(), opened.state, me, to).expect("a thread");
    at_once(&access, &entries(me, 1, 1));
    access.applier.lock().expect("no panic").record_applied_inline(INLINE_TIME_MAX);
    at_once(&access, &entries(me, 2, 2));
    let begun = Instant::now();
    access.applier.lock().expect("no panic").record_applied_inline(2 * INLINE_TIME_MAX);
    at_once(&access, &entries(me, 3, 3));
    assert!(begun.elapsed() >= INLINE_PAUSE_MAX, "it has paused");
}

#[actix_macros::test]
async fn an_ack_of_many_messages_is_left_to_the_thread() {
    let many = INLINE_MESSAGES_MAX + 2;
    let (dir, opened) = logged(2);
    let me = opened.recovered.me;
    let (to, mut heard) = listener();
    let (access, _thread) = start(dir.path(), opened.state, me, to).expect("a thread");
    access.send(StateJob::Apply(entries(me, 1, many)));
    assert_eq!(until(&updates(&mut heard).await), Index(many));
    let ack = |from, to| {
        let origin = machine::Origin { member: me, boot: Boot(1), n: many + 1 };
        let body = Body::Command(machine::payload::encode(origin, &format!("bob#1|9|{to}|{from}-{to}")).freeze());
        [Entry { index: Index(many + 1), term: Term(1), time: 1_800_000_000_000 + many, body }]
    };
    let affects_few_messages = |entry: &[Entry]| access.applier.lock().expect("no panic").affects_few_messages(entry);
    assert!(!affects_few_messages(&ack(1, many)) && affects_few_messages(&ack(3, many)), "one message too many");
    assert!(access.try_apply_inline(&ack(1, many)).is_none());
    assert_eq!(until(&at_once(&access, &ack(3, many))), Index(many + 1), "just few enough");
}

#[actix_macros::test]
async fn entries_applied_inline_are_committed_in_time() {
    let (dir, opened) = logged(2);
    let me = opened.recovered.me;
    let (to, _heard) = listener();
    let (access, _thread) = start(dir.path(), opened.state, me, to).expect("a thread");
    at_once(&access, &entries(me, 1, 2));
    let conn = rusqlite::Connection::open(dir.path().join("state.db")).expect("it opens");
    let applied = || conn.query_row("SELECT applied FROM meta", [], |row| row.get::<_, i64>(0)).expect("a number");
    let give_up = Instant::now() + Duration::from_secs(10);
    while applied() < 2 {
        assert!(Instant::now() < give_up, "nobody commits it");
        std::thread::yield_now();
    }
}

#[actix_macros::test]
async fn a_purge_is_finished_without_further_entries_also_after_a_restart() {
    const MESSAGES: u64 = 2_000;
    for is_restarted in [false, true] {
        let (dir, mut opened) = logged(1);
        let me = opened.recovered.me;
        let mut all = entries(me, 1, MESSAGES);
        let origin = machine::Origin { member: me, boot: Boot(1), n: MESSAGES + 1 };
        let body = Body::Command(machine::payload::encode(origin, "bob#1|4").freeze());
        all.push(Entry { body, ..entry(me, MESSAGES + 1, "") });
        if is_restarted {
            opened.log.write(&[Batch { append: all[1..].to_vec(), ..Batch::default() }]).expect("it is written");
            opened.state.begin().expect("it begins");
            for entry in all.drain(..) {
                machine::apply(&mut opened.state, &entry, &mut Vec::new()).expect("it applies");
            }
            opened.state.commit().expect("it commits");
            drop(opened);
            opened = open(dir.path());
        }
        let (to, _heard) = listener();
        let (access, _thread) = start(dir.path(), opened.state, me, to).expect("a thread");
        if !is_restarted {
            access.send(StateJob::Apply(all));
        }
        let conn = rusqlite::Connection::open(dir.path().join("state.db")).expect("it opens");
        let sql = "SELECT applied > 0 AND NOT EXISTS (SELECT 1 FROM messages) FROM meta";
        let give_up = Instant::now() + Duration::from_secs(30);
        while !conn.query_row(sql, [], |row| row.get::<_, bool>(0)).expect("a number") {
            assert!(Instant::now() < give_up, "the messages stay; restarted: {is_restarted}");
            std::thread::yield_now();
        }
    }
}

#[actix_macros::test]
async fn damage_found_inline_is_reported_by_the_thread() {
    let (dir, mut opened) = logged(2);
    let me = opened.recovered.me;
    opened.state.begin().expect("it begins");
    for entry in entries(me, 1, 1) {
        machine::apply(&mut opened.state, &entry, &mut Vec::new()).expect("it applies");
    }
    opened.state.commit().expect("it commits");
    drop(opened);
    let conn = rusqlite::Connection::open(dir.path().join("state.db")).expect("it opens");
    assert_eq!(conn.execute("UPDATE accounts SET crc = crc + 1", []).expect("it is changed"), 1);
    drop(conn);
    let (to, mut heard) = listener();
    let (access, thread) = start(dir.path(), open(dir.path()).state, me, to).expect("a thread");
    let last = entries(me, 2, 2);
    assert!(access.try_apply_inline(&last).is_none());
    assert!(access.try_apply_inline(&last).is_none(), "not before the thread has dealt with it");
    access.send(StateJob::Apply(last.clone()));
    assert!(matches!(updates(&mut heard).await, StateEvent::Damaged));
    assert!(access.try_apply_inline(&last).is_none(), "nor after it has given up");
    drop(access);
    thread.join().expect("it ends");
}

#[actix_macros::test]
#[ignore = "slow"]
async fn the_write_ahead_log_is_checkpointed_concurrently_with_writes() {
    /// In one commit they are 3 MB of pages: enough for the copier, and too few for the writer.
    const MANY: u64 = 80_000;
    let (dir, opened) = logged(2);
    let me = opened.recovered.me;
    let (to, mut heard) = listener();
    let (access, thread) = start(dir.path(), opened.state, me, to).expect("a thread");
    access.send(StateJob::Apply(entries(me, 1, MANY)));
    assert_eq!(until(&updates(&mut heard).await), Index(MANY));
    let copied = || std::fs::metadata(dir.path().join("state.db")).expect("it is there").len();
    let give_up = Instant::now() + Duration::from_secs(20);
    while copied() < 1 << 20 {
        assert!(Instant::now() < give_up, "only {} bytes are in the file", copied());
        std::thread::yield_now();
    }
    drop(access);
    thread.join().expect("it ends");
}

#[test]
#[ignore = "needs Linux, and a temporary directory on a disk"]
fn prefetched_data_needs_no_disk_access() {
    // More than SQLite keeps in memory.
    const COUNT: u64 = 20_000;
    let text = "x".repeat(1_500);
    let (dir, Opened { state: mut store, recovered, log, dir: lock }) = logged(COUNT);
    store.begin().expect("it begins");
    for n in 1..=COUNT {
        machine::apply(&mut store, &entry(recovered.me, n, &text), &mut Vec::new()).expect("it is applied");
    }
    store.commit().expect("it commits");
    drop((store, log, lock));

    let Opened { state: store, .. } = open(dir.path());
    // It stays open: to close it would take SQLite's locks away.
    let file = std::fs::File::open(dir.path().join("state.db")).expect("it is there");
    let evict = || {
        file.sync_all().expect("it is synced");
        #[cfg(target_os = "linux")]
        rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed).expect("Linux knows this");
    };
    let query = |before| {
        let page = chat::HistoryPage::Before(chat::MessageId(before)).into();
        chat::reads::ReadHistory { account: chat::AccountId(1), with: None, page, limit: 50, bytes_max: usize::MAX }
            .into()
    };
    let mut disk_reads = DiskReads::default();
    let mut answer_needs_disk = |before| {
        disk_reads.any();
        chat::answer(&store, &query(before)).expect("it answers");
        disk_reads.any()
    };
    evict();
    assert!(answer_needs_disk(COUNT / 10), "nothing was read from a disk; set TMPDIR to a directory on one");
    evict();
    store.prefetcher().and_then(|mut prefetcher| prefetcher.prefetch(&query(COUNT / 5))).expect("all is committed");
    assert!(!answer_needs_disk(COUNT / 5));
}
