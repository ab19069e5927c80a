//! Keeps the calls to one service within its limit on connections.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::pager::ContactMethod;

use super::calls::{Call, CallId};

/// The maximum number of waiting calls for each priority.
const WAITING_MAX: usize = chat::limits::RINGING_PAGES_MAX;
/// A call that has waited this long for a connection is dropped, unless it is a probe or a poll.
const WAIT_MAX: Duration = Duration::from_secs(9);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    Page,
    /// If the service hangs, each call ahead of a probe delays the report of the outage by its whole time limit.
    Probe,
    Other,
    UrgentPoll,
    Poll,
}

/// The waiting and the open calls, each with its purpose `P`.
#[derive(Debug)]
pub(super) struct CallQueue<P> {
    connections_max: usize,
    last_id: CallId,
    waiting: BTreeMap<(Priority, u64), (Call, P, Instant)>,
    open: BTreeMap<CallId, (Priority, P)>,
    /// The calls that will never be made, because too many wait, or they have waited too long.
    pub dropped: Vec<P>,
}

impl<P> CallQueue<P> {
    pub fn new(method: ContactMethod, connections_max: usize) -> Self {
        Self {
            connections_max,
            last_id: CallId(method, 0),
            waiting: BTreeMap::new(),
            open: BTreeMap::new(),
            dropped: Vec::new(),
        }
    }

    pub fn push(&mut self, call: Call, priority: Priority, purpose: P, now: Instant) {
        self.last_id.1 += 1;
        let key = (priority, self.last_id.1);
        if self.waiting.range((priority, 0)..key).count() >= WAITING_MAX {
            self.dropped.push(purpose);
        } else {
            self.waiting.insert(key, (call, purpose, now));
        }
    }

    /// Returns a call that may begin now. Half of the connections are kept for pages.
    pub fn pop(&mut self) -> Option<(CallId, Call)> {
        let first = self.waiting.first_entry()?;
        let (priority, number) = *first.key();
        let others = self.open.values().filter(|(priority, _)| *priority != Priority::Page).count();
        if self.open.len() >= self.connections_max || priority != Priority::Page && others >= self.connections_max / 2 {
            return None;
        }
        let (call, purpose, _) = first.remove();
        let id = CallId(self.last_id.0, number);
        self.open.insert(id, (priority, purpose));
        Some((id, call))
    }

    /// Frees the connection of a call, and returns its purpose.
    pub fn end(&mut self, id: CallId, now: Instant) -> P {
        let late = self.waiting.extract_if(..(Priority::UrgentPoll, 0), |(priority, _), (.., since)| {
            *priority != Priority::Probe && now >= *since + WAIT_MAX
        });
        self.dropped.extend(late.map(|(_, (_, purpose, _))| purpose));
        self.open.remove(&id).expect("each call ends once").1
    }
}

#[cfg(test)]
mod tests {
    use super::Priority::{Other, Page, Poll, Probe, UrgentPoll};
    use super::*;

    #[test]
    fn pages_overtake_polls_on_two_connections() {
        let method = ContactMethod::Pushover;
        let mut queue = CallQueue::new(method, 2);
        let pop = |queue: &mut CallQueue<u64>| queue.pop().map(|(id, _)| id.1);
        let now = Instant::now();
        let mut begun = Vec::new();
        for (number, priority) in (1..).zip([Poll, Poll, Page, Page, Page, UrgentPoll]) {
            queue.push(Call::ReadQuota, priority, number, now);
            begun.extend(pop(&mut queue));
        }
        assert_eq!(begun, [1, 3]);
        assert_eq!(queue.end(CallId(method, 1), now), 1);
        assert_eq!([pop(&mut queue), pop(&mut queue)], [Some(4), None]);
        queue.end(CallId(method, 3), now + WAIT_MAX);
        assert_eq!((pop(&mut queue), queue.dropped), (Some(6), vec![5]));
    }

    #[test]
    fn a_probe_waits_only_for_the_call_that_hangs() {
        let mut queue = CallQueue::new(ContactMethod::Pushover, 2);
        let start = Instant::now();
        queue.push(Call::ReadQuota, Poll, (), start);
        let (hanging, _) = queue.pop().expect("a connection is free");
        queue.push(Call::ReadQuota, UrgentPoll, (), start);
        queue.push(Call::ReadQuota, Probe, (), start);
        let probe = queue.last_id;
        queue.push(Call::ReadQuota, Other, (), start + WAIT_MAX);
        queue.end(hanging, start + WAIT_MAX);
        assert_eq!(queue.pop().map(|(id, _)| id), Some(probe));
    }
}
