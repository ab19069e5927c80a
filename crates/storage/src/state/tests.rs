//! The SQLite state gives the same answers, outcomes, effects and digests as the in-memory state, even across crashes and full disks.

use std::fs;
use std::path::Path;

use bytes::Bytes;
use chat::prelude::*;
use chat::{
    AccountChange, AccountId, AgreedTime, Change, ChoiceAction, ChoiceRequest, Command, Credential, Effect, Erasure,
    ErasureCursor, ErasureSearch, ErasureTarget, Feature, File, FileHash, FileKind, FileName, HistoryPage,
    HistoryPosition, IdRange, Key, Level, Mentions, MessageChange, MessageExtras, MessageId, MessageIds,
    MessageRequest, Millis, Name, OPERATOR, PasswordFingerprint, PasswordHash, Principal, Query, Quota, Reaction, Read,
    ReadMark, RoomChange, RoomRequest, ShownRanges, Text, TicketHash, reads,
};
use fastrand::Rng;
use rusqlite::StatementStatus;
use tempfile::TempDir;

mod contacts;
mod draft;
mod growth;
mod integrations;
mod paging;
mod people;
mod released;
mod script;
mod search_index;
mod statements;

use self::script::{Script, id_of};
use super::StateStore;
use super::chat::keys::FORGET_KEYS;
use crate::StorageError;
use crate::state::recent::memtable::FlushLimits;
use crate::state::tables::catalog;
use crate::tier::runs;
use plainsong_consensus::{
    Body, Boot, ClusterId, Entry, Format, Founding, Incarnation, Index, Member, Mode, ReplicaId, Term,
};
use plainsong_replica::machine::{Applied, Formats, MachineStorage, Origin, apply, payload};
use plainsong_testkit::MapMachine;

const ME: Member = Member { id: ReplicaId(3), incarnation: Incarnation(u64::MAX) };
const NAMES: [&str; 6] = ["ann", "bob", "cyd", "dan", "eve", "zoë"];
const ROOMS: [&str; 4] = ["#a", "#b", "#dev", "#zoë"];

fn dir() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

/// Files so early and so slowly that a short test sees every stage of it.
fn open(dir: &Path) -> StateStore {
    let mut state = StateStore::open(dir, ME, "plainsong").expect("the state opens");
    state.memtable.write().pace = FlushLimits { messages_max: 40, rows_min: 3, page_max: 4 };
    state
}

fn name(typed: &str) -> Name {
    Name::fold_either(typed).expect("a name")
}

#[test]
fn the_sqlite_state_passes_the_conformance_checks() {
    for (what, check) in plainsong_testkit::conformance::checks() {
        println!("{what}");
        let dir = dir();
        let mut state = open(dir.path());
        state.begin().expect("it begins");
        state.allow(Formats::RELEASED.newest).expect("it knows all steps");
        check(&mut state);
        state.commit().expect("it commits");
    }
}

#[test]
fn a_number_beyond_i64_max_fails_the_commit() {
    const BEYOND: u64 = i64::MAX as u64 + 1;
    let dir = dir();
    let mut state = open(dir.path());
    state.begin().expect("it begins");
    let ann = chat::Account { id: AccountId(1), name: name("ann"), password: None };
    state.insert_account(&ann).expect("it is inserted");
    let text = Text::new("x").expect("a text");
    // Messages are written with the commit.
    state.insert_message(MessageId(2), ann.id, ann.id, chat::Millis(BEYOND), &text).expect("it is held");
    assert!(state.commit().is_err());
    assert_eq!(state.account(&ann.name).expect("it answers"), None, "all of it is undone");
}

#[test]
fn retention_keeps_the_newer_messages_of_a_room() {
    const DAY: u64 = 24 * 60 * 60;
    let quota = Quota { retention: Some(30 * DAY), ..Quota::NONE };
    let dir = dir();
    let mut state = open(dir.path());
    state.begin().expect("it begins");
    let mut apply = |index: u64, day: u64, line: &str| {
        let command = Command::parse(line).expect("a command");
        let time = Millis(day * DAY * 1_000);
        let outcome = chat::apply(&mut state, index, time, true, &quota, &command, &mut Vec::<Effect>::new());
        outcome.expect("the state takes it").to_string()
    };
    apply(1, 0, "|1|ann");
    apply(2, 0, "ann#1|14|#ops");
    for day in 1..=31 {
        let index = 2 * day + 1;
        if day == 1 || day == 5 {
            apply(index, day, "ann#1|5|#ops|x");
        }
        let expired = apply(index + 1, day, &format!("|expire|{}|{index}", day * DAY * 1_000));
        let left = if day == 31 { "ok|expired|1" } else { "ok|expired|0" };
        assert_eq!(expired, left, "day {day}");
    }
}

#[test]
fn an_operator_erases_all_listed_messages_from_both_mailboxes_or_none() {
    let dir = dir();
    let mut state = open(dir.path());
    state.begin().expect("it begins");
    state.allow(Formats::RELEASED.newest).expect("it knows all steps");
    let steps = [
        ("|1|ann", "ok|created|1"),
        ("|1|bob", "ok|created|2"),
        ("ann#1|5|bob|x", "ok|sent|3"),
        ("operator|@k|8|3,99", "err|NO_SUCH_MESSAGE"),
        ("operator|@k|8|3", "ok|erased|1"),
        ("ann#1|8|3", "err|NO_SUCH_MESSAGE"),
        ("bob#2|8|3", "err|NO_SUCH_MESSAGE"),
    ];
    for (index, (line, expected)) in (1..).zip(steps) {
        let command = Command::parse(line).expect("a command");
        let outcome = chat::apply(&mut state, index, Millis(index), true, &Quota::NONE, &command, &mut Vec::new());
        assert_eq!(outcome.expect("the state takes it").to_string(), expected, "{line}");
    }
}

/// Applies to both, and compares everything that comes of it.
/// Gives how many messages went with the retention.
fn apply_both(model: &mut MapMachine, state: &mut StateStore, entry: &Entry) -> u64 {
    let mut expected = Vec::<Effect>::new();
    let mut found = Vec::new();
    let should = apply(model, entry, &mut expected).expect("a map does not fail");
    let does = apply(state, entry, &mut found).expect("the state takes it");
    assert_eq!(does, should, "{entry:?}");
    assert_eq!(found, expected, "{entry:?}");
    assert_eq!(state.digest(), model.digest());
    match does {
        Applied::Done { outcome: chat::Outcome::Expired { messages, .. }, .. } => messages,
        _ => 0,
    }
}

/// Returns the first page of the messages that the account has sent. Its cursor is left out, because it depends on pending purges.
fn erasable_of<S: chat::Storage>(storage: &S, typed: &str) -> Vec<MessageId> {
    let search = ErasureSearch { target: ErasureTarget::SentBy(name(typed)), cursor: ErasureCursor::default() };
    reads::FindErasable { search }.run(storage).expect("the storage answers").unwrap_or_default().ids
}

/// Compares everything that can be asked.
fn compare(model: &MapMachine, state: &StateStore) {
    assert_eq!((state.applied(), state.digest()), (model.applied(), model.digest()));
    let mut prefetcher = state.prefetcher().expect("it has a path");
    let mut same = |query: Query| {
        // In the middle of a transaction, the newest messages are not found.
        let _ = prefetcher.prefetch(&query);
        let should = chat::answer(model.chat(), &query).expect("a map does not fail");
        assert_eq!(chat::answer(state, &query).expect("the state answers"), should, "{query:?}");
    };
    assert_eq!(state.dates().expect("the state answers"), model.chat().dates().expect("a map does not fail"));
    if state.has_feature(Feature::ExactRetention) {
        assert_eq!(Ok(state.protected_ranges().expect("the state answers")), model.chat().protected_ranges());
    }
    let deliveries = (model.chat().oldest_delivery().expect("a map does not fail"), state.oldest_delivery());
    assert_eq!(deliveries.1.expect("the state answers"), deliveries.0);
    for n in 0..90 {
        let key = Key::new(&format!("o{n}")).expect("a key");
        let should = model.chat().key(OPERATOR, &key).expect("a map does not fail");
        assert_eq!(state.key(OPERATOR, &key).expect("the state answers"), should);
    }
    same(reads::ListNames { regex: None, after: None, limit: 3 }.into());
    same(reads::ListNames { regex: None, after: Some(name("bob")), limit: 100 }.into());
    let middle = id_of(model.mode(), Index(model.applied().0 / 2));
    same(reads::ListAllRooms { after: None, limit: 9 }.into());
    for room in ROOMS {
        let target = ErasureTarget::RoomBefore(name(room), script::time_at(Index(model.applied().0 / 2)));
        same(reads::FindErasable { search: ErasureSearch { target, cursor: ErasureCursor::default() } }.into());
    }
    let both = (model.chat(), state);
    for typed in NAMES {
        assert_eq!(erasable_of(state, typed), erasable_of(model.chat(), typed), "{typed}");
        let kept = (both.0.is_name_reserved(&name(typed)), both.1.is_name_reserved(&name(typed)));
        assert_eq!(kept.1.expect("the state answers"), kept.0.expect("a map does not fail"), "{typed}");
        same(reads::FindAccount { name: name(typed) }.into());
        for n in 0..3 {
            same(reads::CheckTicket { name: name(typed), hash: TicketHash([n; 32]) }.into());
        }
        let Some(account) = model.chat().account(&name(typed)).expect("a map does not fail") else {
            continue;
        };
        let credential = [Credential::Ticket(TicketHash([1; 32])), Credential::Password(PasswordFingerprint::of(None))];
        for credential in credential.map(Some).into_iter().chain([None]) {
            same(reads::FinishLogin { name: account.name.clone(), account: account.id, credential }.into());
        }
        let empty_rooms_of = (both.0.empty_rooms_of(account.id, 9), both.1.empty_rooms_of(account.id, 9));
        assert_eq!(
            empty_rooms_of.1.expect("the state answers"),
            empty_rooms_of.0.expect("a map does not fail"),
            "{typed}"
        );
        let shown = ShownRanges { backlog_to: middle, ..ShownRanges::default() };
        for shown in [ShownRanges::default(), shown] {
            let again_after = None;
            let limit = 1_000;
            let bytes_max = 4_000;
            let account = account.id;
            let counts_left = true;
            same(reads::ReadUndelivered { account, shown, again_after, counts_left, limit, bytes_max }.into());
        }
        for after in [MessageId(0), middle, MessageId(u64::MAX)] {
            same(reads::ReadFeed { account: account.id, after, limit: 1_000, bytes_max: usize::MAX }.into());
        }
        for with in NAMES.iter().map(|typed| Some(name(typed))).chain([None]) {
            for page in
                [HistoryPage::Before(MessageId(u64::MAX)), HistoryPage::Before(middle), HistoryPage::After(middle)]
            {
                let account = account.id;
                let with = with.clone();
                same(reads::ReadHistory { account, with, page: page.into(), limit: 40, bytes_max: usize::MAX }.into());
            }
        }
        let principal = Principal { name: account.name.clone(), id: account.id };
        for after in [None, Some(name("bob")), Some(name(ROOMS[0]))] {
            same(reads::ListChats { principal: principal.clone(), after, limit: 1_000 }.into());
        }
        same(reads::CountUnread { account: account.id, rooms: ROOMS.map(name).into(), begun: None }.into());
        same(reads::ListRooms { account: account.id, after: Some(name("#a")), limit: 9 }.into());
        for room in ROOMS {
            let account = account.id;
            let room = name(room);
            let after = Some(name("bob"));
            same(reads::ListMembers { account, room: room.clone(), after, limit: 3 }.into());
            let with = Some(room.clone());
            let limit = 30;
            let bytes_max = usize::MAX;
            same(
                reads::ReadHistory { account, with, page: HistoryPage::After(middle).into(), limit, bytes_max }.into(),
            );
            let up_to = HistoryPosition::Time(Millis(1_700_000_000_000 + model.applied().0 * 25));
            same(reads::FindReadPosition { account, chat: room, up_to }.into());
        }
        for n in 0..30 {
            let key = Key::new(&format!("k{n}")).expect("a key");
            let should = model.chat().key(account.id, &key).expect("a map does not fail");
            assert_eq!(state.key(account.id, &key).expect("the state answers"), should);
        }
    }
}

#[test]
fn random_commands_give_the_same_state_as_in_memory() {
    // Rollbacks and reopens that found rows of one generation in both places: the tables, and the memory.
    let mut rolled_back = 0_u64;
    let mut reopened = 0;
    let mut expired = 0;
    let seeds = runs(4, 28);
    for seed in 0..seeds {
        let dir = dir();
        let mut script = Script::new(seed);
        let mut model = MapMachine::new();
        let mut state = open(dir.path());
        let mut done = 0;
        for _ in 0..60 {
            let before = model.clone();
            let streams = script.streams;
            state.begin().expect("it begins");
            for _ in 0..script.rng.u8(1..20) {
                let entry = script.entry(&model);
                expired += apply_both(&mut model, &mut state, &entry);
                done += 1;
            }
            if script.rng.u8(..4) == 0 {
                compare(&model, &state);
            }
            // Filing is rare, so it is interrupted more often.
            match script.rng.u8(..if is_filing(&state) { 3 } else { 10 }) {
                0 => {
                    rolled_back += u64::from(is_filing(&state));
                    state.rollback().expect("it rolls back");
                    model = before;
                    script.streams = streams;
                }
                1 => {
                    state.commit().expect("it commits");
                    reopened += u64::from(is_filing(&state));
                    drop(state);
                    state = open(dir.path());
                    state.set_mode(model.mode());
                }
                _ => state.commit().expect("it commits"),
            }
        }
        compare(&model, &state);
        assert!(done > 300 && model.chat().accounts_count().is_ok_and(|count| count > 1), "seed {seed} said something");
        settle(&mut state);
        compare(&model, &state);
        assert_tidy(&state);
    }
    // The few seeds of a short search may lack the rare events.
    if seeds >= 8 {
        assert!(expired > seeds, "{expired} messages went with the retention");
        assert!(
            rolled_back > seeds / 8 && reopened > seeds / 8,
            "{rolled_back} and {reopened} in the middle of filing"
        );
    }
}

fn is_filing(state: &StateStore) -> bool {
    state.memtable.read().flushed().cursor != (0, 0)
}

/// Files and purges all there is.
fn settle(state: &mut StateStore) {
    state.memtable.write().pace = FlushLimits { messages_max: 1, rows_min: 10_000, ..FlushLimits::default() };
    for _ in 0..20 {
        state.begin().expect("it begins");
        state.commit().expect("it commits");
    }
}

/// In a settled state the counters are the numbers of rows, and no row is left that nobody can reach.
fn assert_tidy(state: &StateStore) {
    // The views with a row for each entry.
    state
        .conn
        .execute_batch(
            "CREATE TEMP TABLE IF NOT EXISTS views (account, id, received, name_id, first); DELETE FROM temp.views;",
        )
        .expect("a table");
    for (account, first, entry) in crate::state::tables::pages::all(&state.conn).expect("all pages are read") {
        let row = [account, entry.id, entry.received.into(), entry.other.0, first].map(crate::number::Num);
        state.conn.execute("INSERT INTO temp.views VALUES (?1, ?2, ?3, ?4, ?5)", row).expect("it is inserted");
    }
    let wrongs = [
        "accounts WHERE living IN (1, 2) AND undelivered <> (SELECT count(*) FROM inbox WHERE account = accounts.id)",
        "accounts WHERE living IN (1, 2) AND undelivered_bytes <> (SELECT coalesce(sum(length(CAST(text AS BLOB))), 0)
         FROM inbox JOIN messages USING (id) WHERE account = accounts.id)",
        "meta WHERE accounts <> (SELECT count(*) FROM accounts WHERE living = 1)",
        "accounts WHERE living IN (1, 2) AND keys <> (SELECT count(*) FROM keys WHERE account = accounts.id)",
        "views WHERE account NOT IN (SELECT id FROM accounts WHERE living IN (1, 2))",
        "inbox WHERE NOT EXISTS (SELECT 1 FROM views WHERE account = inbox.account AND id = inbox.id AND received = 1)",
        "conversations WHERE (account, name_id, first) NOT IN (SELECT account, name_id, first FROM views)",
        "views WHERE (account, name_id, first) NOT IN (SELECT account, name_id, first FROM conversations)
         AND (account NOT IN (SELECT id FROM rooms) OR (SELECT user_version FROM pragma_user_version) < 16)",
        "keys WHERE account > 0 AND account NOT IN (SELECT id FROM accounts WHERE living IN (1, 2))",
        "tickets WHERE account NOT IN (SELECT id FROM accounts WHERE living IN (1, 2))",
        "messages WHERE id NOT IN (SELECT id FROM views)",
        "purges",
        "departures WHERE room NOT IN (SELECT id FROM rooms)",
    ];
    let has_departures = state.format_version() > 0;
    for wrong in wrongs.into_iter().filter(|wrong| has_departures || !wrong.starts_with("departures")) {
        let sql = format!("SELECT count(*) FROM {wrong}");
        let count: i64 = state.conn.query_row(&sql, [], |row| row.get(0)).expect("a number");
        assert_eq!(count, 0, "{wrong}");
    }
}

/// A history, and a live state that has applied and committed it, `batch` entries at a time.
fn lived(dir: &Path, seed: u64, entries: usize, batch: usize) -> (Vec<Entry>, MapMachine, StateStore) {
    let mut script = Script::new(seed);
    let mut model = MapMachine::new();
    let mut state = open(dir);
    let mut history = Vec::new();
    while history.len() < entries {
        state.begin().expect("it begins");
        for _ in 0..batch {
            let entry = script.entry(&model);
            apply_both(&mut model, &mut state, &entry);
            history.push(entry);
        }
        state.commit().expect("it commits");
    }
    (history, model, state)
}

#[test]
#[ignore = "slow"]
fn a_state_that_lost_its_tail_reverts_to_an_earlier_commit_and_catches_up() {
    let live = dir();
    let copy = dir();
    let (history, model, state) = lived(live.path(), 77, 600, 10);
    let wal = fs::metadata(live.path().join("state.db-wal")).expect("it is there").len();
    let mut starts = std::collections::BTreeSet::new();
    for part in 0..=20 {
        for file in ["state.db", "state.db-wal"] {
            fs::copy(live.path().join(file), copy.path().join(file)).expect("the files copy");
        }
        let torn = fs::OpenOptions::new().write(true).open(copy.path().join("state.db-wal")).expect("it opens");
        torn.set_len(wal * part / 20).expect("it is cut");
        let mut again = open(copy.path());
        again.set_mode(model.mode());
        let applied = again.applied();
        assert_eq!(applied.0 % 10, 0, "a batch is there as a whole, or not at all");
        starts.insert(applied);
        again.begin().expect("it begins");
        for entry in &history[usize::try_from(applied.0).expect("a small number")..] {
            apply(&mut again, entry, &mut Vec::new()).expect("the state takes it");
        }
        again.commit().expect("it commits");
        compare(&model, &again);
        drop(again);
        fs::remove_file(copy.path().join("state.db")).expect("the copy goes");
    }
    assert!(starts.len() > 10 && starts.contains(&Index(600)), "the cuts fell between the commits: {starts:?}");
    drop(state);
}

#[test]
fn a_full_disk_rolls_back_and_the_same_entries_apply_again() {
    let dir = dir();
    let (_, mut model, mut state) = lived(dir.path(), 5, 100, 20);
    let pages: u32 = state.conn.query_row("PRAGMA page_count", [], |row| row.get(0)).expect("a number");
    state.conn.pragma_update(None, "max_page_count", pages + 1).expect("a limit is set");

    let member = Member { id: ReplicaId(9), incarnation: Incarnation(9) };
    let text = "x".repeat(3_000);
    let before = model.clone();
    let mut living = NAMES.iter().filter_map(|typed| before.chat().account(&name(typed)).expect("a map does not fail"));
    let principal = living.next().expect("the script leaves somebody");
    let entries: Vec<Entry> = (1..=200)
        .map(|n| {
            let command = format!("{0}#{1}|5|{0}|{text}", principal.name, principal.id);
            let payload = payload::encode(Origin { member, boot: Boot(1), n }, &command).freeze();
            let index = Index(before.applied().0 + n);
            Entry { index, term: Term(50), time: 1_800_000_000_000 + n, body: Body::Command(payload) }
        })
        .collect();
    for _ in 0..2 {
        let error = fill(&mut state, &entries).expect_err("the disk is full");
        assert!(error.can_retry(), "{error}");
        state.rollback().expect("it rolls back");
        compare(&before, &state);
    }
    state.conn.pragma_update(None, "max_page_count", 1 << 20).expect("a limit is set");
    fill(&mut state, &entries).expect("there is space again");
    for entry in &entries {
        let done = apply(&mut model, entry, &mut Vec::new()).expect("a map does not fail");
        assert!(matches!(done, Applied::Done { .. }));
    }
    compare(&model, &state);
}

fn fill(state: &mut StateStore, entries: &[Entry]) -> Result<(), StorageError> {
    state.begin()?;
    for entry in entries {
        apply(state, entry, &mut Vec::new())?;
    }
    state.commit()
}

/// A replica that has replayed its log never gets such a file, so `verify` and `backup` must not miss it.
#[test]
fn a_file_that_only_waits_for_its_purge_is_not_attached() {
    let dir = dir();
    let mut state = open(dir.path());
    let [ann, bob] = [(1, "ann"), (2, "bob")].map(|(id, typed)| chat::Account {
        id: AccountId(id),
        name: name(typed),
        password: None,
    });
    state.begin().expect("it begins");
    state.allow(Formats::RELEASED.newest).expect("it knows all formats");
    for account in [&ann, &bob] {
        state.insert_account(account).expect("it is inserted");
    }
    for (id, from, to) in [(3, ann.id, ann.id), (4, ann.id, bob.id), (5, bob.id, ann.id)] {
        let name = FileName::new("a.png").expect("a name");
        let file = File { hash: FileHash([id; 32]), bytes: 9, kind: FileKind::Png, name };
        let id = MessageId(id.into());
        state.insert_message(id, from, to, Millis(5), &Text::from_stored("x")).expect("it is inserted");
        state.set_fact(id, &chat::Fact::File(file), true).expect("it is stored");
    }
    state.commit().expect("it commits");
    state.begin().expect("it begins");
    state.remove_account(&ann).expect("it is removed");
    assert_eq!((state.is_purging(), state.files(None, 9).expect("it answers").len()), (true, 3));
    assert_eq!(state.attached_files().expect("it answers"), [4, 5].map(|byte| (FileHash([byte; 32]), 9)));
}

#[test]
fn the_rows_of_a_deleted_account_are_purged_in_steps() {
    let dir = dir();
    let mut state = open(dir.path());
    let account = |id, typed| chat::Account { id: AccountId(id), name: name(typed), password: None };
    let ann = account(1, "ann");
    let bob = account(2, "bob");
    let cyd = account(3, "cyd");
    let text = Text::new("x").expect("a text");
    state.begin().expect("it begins");
    for account in [&ann, &bob, &cyd] {
        state.insert_account(account).expect("it is inserted");
    }
    for id in 10..3_010 {
        let (from, to) = if id % 2 == 0 { (ann.id, bob.id) } else { (ann.id, ann.id) };
        state.insert_message(MessageId(id), from, to, chat::Millis(5), &text).expect("it is inserted");
    }
    state.remove_account(&ann).expect("it is removed");
    state.commit().expect("it commits");
    let count = |state: &StateStore, what: &str| -> i64 {
        state.conn.query_row(&format!("SELECT count(*) FROM {what}"), [], |row| row.get(0)).expect("a number")
    };
    assert!(count(&state, "pages WHERE account = 1") > 15, "not at once");
    assert_eq!(state.received(ann.id, MessageId(0), 10).expect("it answers").messages, []);
    let mut commits = 0;
    while count(&state, "purges") > 0 {
        state.begin().expect("it begins");
        state.commit().expect("it commits");
        commits += 1;
        assert!(commits < 50, "each step takes something away");
    }
    assert_eq!(count(&state, "pages WHERE account = 1"), 0);
    assert_eq!(count(&state, "inbox WHERE account = 1"), 0);
    assert_eq!(count(&state, "conversations WHERE account = 1"), 0);
    assert_eq!(count(&state, "messages"), 1_500, "what bob received stays");
    let bobs = state.received(bob.id, MessageId(0), 9_999).expect("it answers");
    assert_eq!(bobs.messages.len(), 1_500);
    let first = state.received(bob.id, MessageId(0), 1).expect("it answers").messages.pop().expect("one");
    assert_eq!(first.from, ann.name, "under the name of who is gone");
}

/// The memtable is rebuilt from the stored messages, so they must record the erasure.
#[test]
fn a_message_erased_in_the_memtable_stays_erased() {
    let dir = dir();
    let mut state = StateStore::open(dir.path(), ME, "plainsong").expect("the state opens");
    let account = |id, typed| chat::Account { id: AccountId(id), name: name(typed), password: None };
    let ann = account(1, "ann");
    let bob = account(2, "bob");
    state.begin().expect("it begins");
    state.insert_account(&ann).expect("it is inserted");
    state.insert_account(&bob).expect("it is inserted");
    for (id, from, to) in [(10, &ann, &bob), (11, &ann, &bob), (12, &ann, &bob), (13, &ann, &ann)] {
        let text = Text::new("x").expect("a text");
        state.insert_message(MessageId(id), from.id, to.id, chat::Millis(5), &text).expect("it is inserted");
    }
    for (account, id) in [(&ann, 10), (&bob, 11), (&ann, 12), (&bob, 12), (&ann, 13)] {
        state.erase(account.id, MessageId(id)).expect("it erases");
    }
    state.commit().expect("it commits");
    for pace in [FlushLimits::default(), FlushLimits { messages_max: 1, rows_min: 100, ..FlushLimits::default() }] {
        drop(state);
        state = StateStore::open(dir.path(), ME, "plainsong").expect("the state opens");
        let newest = HistoryPage::Before(MessageId(u64::MAX));
        let view = |of: &chat::Account, with: &chat::Account| {
            let ids = state.history(of.id, Some(&with.name), newest, 9).expect("it answers");
            assert_eq!(state.history(of.id, None, newest, 9).expect("it answers"), ids);
            ids.iter().map(|id| id.0).collect::<Vec<_>>()
        };
        assert_eq!((view(&ann, &bob), view(&bob, &ann)), (vec![11], vec![10]));
        assert_eq!(state.undelivered_count(bob.id).expect("it answers"), 1);
        let rows: i64 = state.conn.query_row("SELECT count(*) FROM messages", [], |row| row.get(0)).expect("a number");
        assert_eq!(rows, 2, "what is in no view is nowhere");
        state.memtable.write().pace = pace;
        state.begin().expect("it begins");
        state.commit().expect("it commits");
    }
    assert_eq!(state.memtable.read().flushed().to, 11, "all is in the tables");
    assert_tidy(&state);
}

#[test]
fn the_oldest_key_is_evicted_without_scanning_the_others() {
    const KEYS: u64 = 1_000;
    let dir = dir();
    let state = open(dir.path());
    for at in 1..=KEYS {
        catalog::KEYS.put(&state.conn, [1, at, 7, 1], [&format!("key {at}"), "ok|marked"]).expect("it is inserted");
    }
    let mut forget = state.conn.prepare(FORGET_KEYS).expect("it is SQL");
    assert_eq!(forget.execute([1, 1]).expect("it deletes"), 1);
    let steps = forget.get_status(StatementStatus::VmStep);
    assert!(steps < 100, "{steps} steps of SQLite for one of {KEYS} keys");
    let oldest = catalog::KEYS.all(&state.conn, "ORDER BY at LIMIT 1", [], |[_, at, ..], _| at);
    assert_eq!(oldest.expect("it answers"), [2]);
}

#[test]
#[should_panic(expected = "the state is changed outside a transaction, after entry 0")]
fn a_change_outside_a_transaction_is_a_bug() {
    let dir = dir();
    let account = chat::Account { id: AccountId(1), name: name("ann"), password: None };
    let _ = open(dir.path()).insert_account(&account);
}

#[test]
fn the_state_of_another_log_is_refused() {
    let dir = dir();
    drop(open(dir.path()));
    let reborn = Member { incarnation: Incarnation(4), ..ME };
    for (me, cluster) in [(reborn, "plainsong"), (ME, "chant")] {
        let opened = StateStore::open(dir.path(), me, cluster).map(drop);
        assert!(matches!(opened, Err(StorageError::ForeignState)), "{opened:?}");
    }
}

#[test]
fn a_store_can_move_to_its_thread() {
    fn assert_send<T: Send>() {}
    assert_send::<StateStore>();
    assert_send::<crate::LogStore>();
}

#[test]
fn replies_that_an_earlier_release_stored_are_indexed_when_the_state_opens() {
    let dir = dir();
    let mut state = open(dir.path());
    state.begin().expect("it begins");
    state.allow(Format(2)).expect("it knows the format");
    state.conn.execute_batch("DROP INDEX replies").expect("the format has brought the index");
    state.set_fact(MessageId(7), &chat::Fact::Replied(MessageId(5)), true).expect("it is stored");
    state.commit().expect("it commits");
    drop(state);
    let state = open(dir.path());
    assert_eq!(state.replies(MessageId(5), HistoryPage::After(MessageId(0)), 9).expect("it reads"), [MessageId(7)]);
    assert_eq!(state.format(), Format(2));
}

#[test]
fn a_state_is_migrated_by_the_entry_that_allows_a_format_and_older_builds_then_refuse_it() {
    let dir = dir();
    let later = || {
        StateStore::open_with_formats(dir.path(), ME, "plainsong", Formats { newest: Format(2), ..Formats::RELEASED })
    };
    let earlier = || {
        let formats = Formats { newest: Format(1), ..Formats::RELEASED };
        StateStore::open_with_formats(dir.path(), ME, "plainsong", formats)
    };
    let tables = |state: &StateStore| {
        ["departures", "notes"].map(|table| state.conn.table_exists(None, table).expect("it reads"))
    };
    let mut state = later().expect("it opens");
    state.begin().expect("it begins");
    state.commit().expect("it commits");
    assert_eq!((state.format(), tables(&state)), (Format(0), [false, false]));
    drop(state);
    drop(earlier().expect("nothing of the later build was used: back"));
    let mut state = later().expect("and forward again");
    let mut effects = Vec::new();
    let allow =
        |index, format| Entry { index: Index(index), term: Term(1), time: 1, body: Body::Allow(Format(format)) };
    state.begin().expect("it begins");
    apply(&mut state, &allow(1, 1), &mut effects).expect("it is applied");
    state.rollback().expect("it is given up");
    assert_eq!((state.format(), tables(&state)), (Format(0), [false, false]), "all or nothing");
    state.begin().expect("it begins");
    for entry in [allow(1, 1), allow(2, 1), allow(3, 2)] {
        apply(&mut state, &entry, &mut effects).expect("it is applied");
    }
    state.commit().expect("it commits");
    assert_eq!((state.format(), tables(&state)), (Format(2), [true, true]));
    drop(state);
    assert!(matches!(earlier(), Err(StorageError::NewerRelease)));
    let mut state = later().expect("it opens");
    assert_eq!((state.format(), state.applied()), (Format(2), Index(3)));
    state.begin().expect("it begins");
    assert!(matches!(apply(&mut state, &allow(4, 3), &mut effects), Err(StorageError::NewerRelease)));
}
