//! Answers queries of the state, first those of the user that has taken the least time.

use std::time::{Duration, Instant};

use plainsong_replica::machine::MachineStorage;
use plainsong_replica::replica::events::{Event, StateEvent, StateQuery};
use plainsong_replica::replica::fair_use::fair_queue::{FairQueue, micros};
use plainsong_replica::replica::fair_use::user::User;

use super::applier::Applier;
use crate::actors::stopwatch::Stopwatch;

/// How long queries are answered in a row. Then the next entries are applied, and newly arrived queries are queued.
const QUERIES_TIME_MAX: Duration = Duration::from_micros(500);
/// The time above which a query counts as long. The queries of its user are then paused for twice as long as it took,
/// up to `QUERY_PAUSE_MAX`. Otherwise each log entry would have to wait for such a query.
pub(super) const QUERY_LONG: Duration = Duration::from_millis(4);
const QUERY_PAUSE_MAX: Duration = Duration::from_millis(50);

/// The queries that are waiting for the thread that owns the state database.
#[derive(Default)]
pub(super) struct Queries {
    pub(super) waiting: FairQueue<StateQuery>,
    /// The user of the last long query, and when its pause ends.
    pub(super) pause: Option<(User, Instant)>,
}

impl Queries {
    /// Returns how long until a query may be answered, or `None` if no query waits.
    pub(super) fn due_in(&self) -> Option<Duration> {
        let pause = self.pause.filter(|(user, _)| self.waiting.users().all(|other| other == *user));
        let wait = || pause.map_or(Duration::ZERO, |(_, end)| end.saturating_duration_since(Instant::now()));
        (!self.waiting.is_empty()).then(wait)
    }

    pub(super) fn are_due(&self) -> bool {
        self.due_in() == Some(Duration::ZERO)
    }
}

impl Applier {
    /// Answers waiting queries for a limited time, and charges their users. Returns whether the thread should continue.
    pub(super) fn answer(&mut self, queries: &mut Queries) -> bool {
        let mut updates = Vec::new();
        let mut stopwatch = Stopwatch::start(Instant::now());
        let end = stopwatch.now() + QUERIES_TIME_MAX;
        while stopwatch.now() < end
            && queries.are_due()
            && let Some((user, StateQuery { number, query, .. })) = queries.waiting.pop()
        {
            let answer = self.retry_while_disk_full(|applier| {
                if !applier.uncommitted.is_empty() {
                    applier.open_transaction()?;
                }
                chat::answer(&applier.store, &query)
            });
            let Some(answer) = answer else { return false };
            let took = stopwatch.lap(|| format!("a query of the state ({})", query.name()));
            queries.waiting.charge(user, micros(took));
            if took > QUERY_LONG {
                queries.pause = Some((user, stopwatch.now() + (2 * took).min(QUERY_PAUSE_MAX)));
            }
            updates.push(StateEvent::Answer(number, answer, self.store.applied()));
        }
        self.to.do_send(Event::State(updates));
        true
    }
}
