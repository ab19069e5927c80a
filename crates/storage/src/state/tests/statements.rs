//! The common reads take few SQL statements, in one transaction, however long the history is.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use chat::{ActivityRequest, Answer, NEWEST_FORMAT, Request};
use rusqlite::hooks::{AuthAction, AuthContext, Authorization};

use super::*;

const ANN: AccountId = AccountId(1);
const OPS: AccountId = AccountId(3);
const NEWEST: HistoryPage = HistoryPage::Before(MessageId::MAX);

/// Returns a state in which bob has answered each of ann's messages in `#ops`, and reacted to it. It is opened again, so that no message is
/// buffered.
fn state_with(dir: &TempDir, threads: u64) -> StateStore {
    let mut state = open(dir.path());
    state.begin().expect("it begins");
    state.allow(Format(NEWEST_FORMAT)).expect("it knows all steps");
    let mut lines = Vec::from(["|1|ann", "|1|bob", "ann#1|14|#ops", "bob#2|14|#ops"].map(str::to_owned));
    for root in (5..).step_by(3).take(threads as usize) {
        lines.extend([
            "ann#1|5|#ops|disk".to_owned(),
            format!("bob#2|26|#ops|{root}|full"),
            format!("bob#2|24|{root}|x"),
        ]);
    }
    for (index, line) in (1..).zip(lines) {
        let command = Command::parse(&line).expect("a command");
        let outcome =
            chat::apply(&mut state, index, Millis(index), true, &Quota::NONE, &command, &mut Vec::<Effect>::new());
        assert!(outcome.expect("the state takes it").to_string().starts_with("ok|"), "{line}");
    }
    state.commit().expect("it commits");
    drop(state);
    open(dir.path())
}

/// Answers a query twice, and returns how many statements the second time has read a table with checksums.
fn statements(state: &mut StateStore, query: &Query) -> usize {
    assert!(!matches!(state.answer(query).expect("it answers"), Answer::Refused(_)), "{query:?}");
    let counts = Arc::new([AtomicUsize::new(0), AtomicUsize::new(0)]);
    let counted = Arc::clone(&counts);
    let count = move |context: AuthContext<'_>| {
        match context.action {
            AuthAction::Read { column_name: "crc", .. } => counted[0].fetch_add(1, Ordering::Relaxed),
            AuthAction::Transaction { .. } => counted[1].fetch_add(1, Ordering::Relaxed),
            _ => 0,
        };
        Authorization::Allow
    };
    // SQLite asks only while it prepares a statement.
    state.conn.set_prepared_statement_cache_capacity(0);
    state.conn.authorizer(Some(count)).expect("it is set");
    state.answer(query).expect("it answers");
    let [reads, begins_and_ends] = [0, 1].map(|at| counts[at].load(Ordering::Relaxed));
    assert!(begins_and_ends == 2 && state.conn.is_autocommit(), "{query:?} has one transaction, and ends it");
    reads
}

#[test]
fn a_read_needs_no_statement_for_each_message() {
    for threads in [70, 350] {
        let dir = dir();
        let mut state = state_with(&dir, threads);
        let principal = || Principal { id: ANN, name: name("ann") };
        let ids = state.history(OPS, None, NEWEST, 60).expect("it reads");
        let Ok(Request::Find(wanted)) = chat::requests::parse("find|disk", true).request else { panic!("no search") };
        let activity = |only_new| ActivityRequest { range: IdRange::after(MessageId(0)), limit: 50, only_new };
        let (account, with, bytes_max) = (ANN, Some(name("#ops")), usize::MAX);
        let cases: [(Query, usize); 9] = [
            (reads::ListChats { principal: principal(), after: None, limit: 100 }.into(), 4),
            (reads::ReadHistory { account, with, page: NEWEST.into(), limit: 60, bytes_max }.into(), 3),
            (reads::SelectTopLevel { account, room: name("#ops"), page: NEWEST, limit: 60 }.into(), 12),
            (reads::PrintMessages { account, mailbox: None, ids: ids.clone(), noted: 0, bytes_max }.into(), 2),
            (reads::CheckCandidates { principal: principal(), wanted, ids: ids.clone() }.into(), 31),
            (reads::ListActivity { account, room: None, wanted: activity(false) }.into(), 11),
            // Only the records of the 50 new items are read one by one.
            (reads::ListActivity { account, room: None, wanted: activity(true) }.into(), 12 + 50),
            (reads::ListLevels { principal: principal() }.into(), 6),
            // Each of the 30 threads is walked.
            (reads::CountReplies { account, ids, with_details: true }.into(), 3 + 4 * 30),
        ];
        for (query, most) in cases {
            let count = statements(&mut state, &query);
            assert!(count <= most, "`{}` takes {count} statements with {threads} threads", query.name());
        }
    }
}
