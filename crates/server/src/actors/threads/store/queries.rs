//! Answers queries of the state, first those of the user that has taken the least time.

use std::time::{Duration, Instant};

use plainsong_replica::machine::MachineStorage;
use plainsong_replica::replica::events::{Event, StateEvent, StateQuery};
use plainsong_replica::replica::fair_use::query_queue::QueryQueue;

use super::applier::Applier;
use crate::actors::stopwatch::Stopwatch;

/// How long queries are answered in a row. Then the next entries are applied, and newly arrived queries are queued.
const QUERIES_TIME_MAX: Duration = Duration::from_micros(500);

impl Applier {
    /// Answers waiting queries for a limited time, and charges their users. Returns whether the thread should continue.
    pub(super) fn answer(&mut self, queries: &mut QueryQueue) -> bool {
        let mut updates = Vec::new();
        let mut stopwatch = Stopwatch::start(Instant::now());
        let end = stopwatch.now() + QUERIES_TIME_MAX;
        while stopwatch.now() < end
            && let Some(StateQuery { number, user, query }) = queries.pop(stopwatch.now())
        {
            let answer = self.retry_while_disk_full(|applier| {
                if !applier.uncommitted.is_empty() {
                    applier.open_transaction()?;
                }
                chat::answer(&applier.store, &query)
            });
            let Some(answer) = answer else { return false };
            let took = stopwatch.lap(|| format!("a query of the state ({})", query.name()));
            queries.record_answered(user, took, stopwatch.now());
            updates.push(StateEvent::Answer(number, answer, self.store.applied()));
        }
        self.to.do_send(Event::State(updates));
        true
    }
}
