//! Runs one search, within its time limits.
//!
//! A `list` reads the names from the state's file while the state's thread writes it ([`NamesReader`]). It is linearizable, because the
//! state's thread first reports what the file does not contain yet ([`chat::reads::SnapshotNames`]).

use std::time::{Duration, Instant};

use chat::{ErrCode, Refusal};
use plainsong_replica::session::search::{Search, SearchAbort, SearchResult, search_all, search_among};
use plainsong_storage::{NamesReader, SEARCH_CANDIDATES_MAX, SearchCandidates, SearchIndex, StorageError};

use super::indexer::Indexer;
use super::queue::{LONG, SearchJob, SearchQueue};

/// The limit on the processor time of one search. Matching a million names with an ordinary pattern takes 0.3 to 0.6 s. It is not
/// wall-clock time, so that a busy machine does not refuse a good pattern.
const SEARCH_CPU_MAX: Duration = Duration::from_secs(2);

/// The limit in wall-clock time. Meanwhile the search holds a view of the state's file, and the write-ahead log grows.
const SEARCH_MAX: Duration = Duration::from_secs(10);

/// Runs the search of `job`. Between its steps, new jobs are queued and new messages are indexed.
pub(super) fn run(
    names: &NamesReader,
    index: &mut SearchIndex,
    indexer: &mut Indexer,
    job: &SearchJob,
    search_queue: &mut SearchQueue,
) -> Result<SearchResult, StorageError> {
    let begun = indexer.search_time();
    let end = Instant::now() + SEARCH_MAX;
    let mut may_continue = |index: &mut SearchIndex| {
        search_queue.enqueue_received();
        if search_queue.take_has_grown() {
            indexer.keep_up(names, index);
        }
        let taken = indexer.search_time().saturating_sub(begun);
        if taken > SEARCH_CPU_MAX {
            return Err(SearchAbort::Slow);
        }
        let must_yield = taken > LONG && search_queue.should_yield(job.user, Instant::now());
        if must_yield || Instant::now() > end || !job.to.connected() {
            return Err(SearchAbort::Busy);
        }
        Ok(())
    };
    match &job.search {
        Search::Among(pattern, names) => Ok(search_among(pattern, names, || may_continue(index))),
        Search::Messages(scope, wanted, before) => {
            Ok(match index.find_candidates(scope, wanted, *before, may_continue) {
                Ok(SearchCandidates { ids, messages, changes }) => SearchResult::Messages {
                    has_more: ids.len() == SEARCH_CANDIDATES_MAX,
                    ids,
                    searched_to: messages,
                    changes,
                },
                Err(SearchAbort::Busy) => SearchResult::Busy,
                Err(SearchAbort::Slow) => {
                    let why = "this search takes too long; use rarer words, or in: and from:";
                    SearchResult::Refused(Refusal::new(ErrCode::BadRequest, why))
                }
            })
        }
        Search::All { .. } if names.is_wal_too_large() => Ok(SearchResult::Busy),
        Search::All { pattern, after, limit, now } => {
            search_all(&names.view(now)?, pattern.as_ref(), after.as_ref(), *limit, || may_continue(index))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::sync_channel;

    use actix::Arbiter;
    use chat::{AccountId, Command, MessageId, Millis, Name, Pattern, Principal, Quota, Read, Request, reads};
    use plainsong_consensus::ReplicaId;
    use plainsong_replica::replica::fair_use::user::User;
    use plainsong_replica::session::messages::Slot;

    use super::*;
    use crate::actors::testkit::job_listener;

    #[actix_macros::test]
    async fn the_index_keeps_up_during_a_search() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let mut opened = plainsong_storage::open(dir.path(), ReplicaId(1), "plainsong").expect("it opens");
        let state = &mut opened.state;
        let names = state.names_reader().expect("a reader");
        let mut index = state.index().expect("an index");
        state.begin().expect("it begins");
        for (at, line) in (1..).zip(["|1|ann", "ann#1|5|ann|disk"]) {
            let command = Command::parse(line).expect("a command");
            let effects = &mut Vec::<chat::Effect>::new();
            chat::apply(state, at, Millis(at), true, &Quota::NONE, &command, effects).expect("the state takes it");
        }
        state.feed_index();
        let (jobs, inbox) = sync_channel(1);
        jobs.send(None).expect("the channel has room");

        let (to, _heard) = job_listener(&Arbiter::current());
        let search = Search::Among(Pattern::new("a").expect("short"), vec![Name::from_stored("ann"); 1_000]);
        let job = SearchJob { slot: Slot(0), search, to, user: User::Replica, queued: Instant::now() };
        run(&names, &mut index, &mut Indexer::default(), &job, &mut SearchQueue::new(inbox)).expect("it searches");

        let Ok(Request::Find(wanted)) = chat::requests::parse("27|disk", true).request else { panic!("no search") };
        let query = reads::FindSearchScope {
            principal: Principal { id: AccountId(1), name: Name::from_stored("ann") },
            wanted: wanted.clone(),
        };
        let Ok(Ok(scope)) = query.run(state) else { panic!("no scope") };
        let proposed = index.find_candidates(&scope, &wanted, scope.before, |_| Ok::<(), SearchAbort>(()));
        assert_eq!(proposed.ok().map(|proposed| proposed.ids), Some(vec![MessageId(2)]));
    }
}
