//! Keeps this replica's calls within the limits of each service. The services share nothing here, so one that hangs delays no other.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::{ContactMethod, ServiceFailure};

use super::calls::{Call, CallId, Content};

const NTFY_CONNECTIONS_MAX: usize = 8;
/// Pushover allows no more.
const PUSHOVER_CONNECTIONS_MAX: usize = 2;
/// The connections to both services, with the subscription.
pub const PHONE_CONNECTIONS_MAX: usize = NTFY_CONNECTIONS_MAX + PUSHOVER_CONNECTIONS_MAX + 1;
/// The maximum number of waiting calls for each service and priority.
const WAITING_MAX: usize = chat::limits::RINGING_PAGES_MAX;
/// A call that has waited this long for a connection fails, unless it is a poll.
const WAIT_MAX: Duration = Duration::from_secs(9);
/// By default, ntfy allows a burst of requests, and then one in each interval.
const NTFY_INTERVAL: Duration = Duration::from_secs(5);
const NTFY_BURST: u32 = 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    Page,
    Other,
    Poll,
}

impl Priority {
    fn of(call: &Call) -> Self {
        match call {
            Call::Publish { content: Content::Page { .. }, .. } | Call::Send { content: Content::Page { .. }, .. } => {
                Self::Page
            }
            Call::Publish { .. } | Call::Send { .. } | Call::Cancel { .. } => Self::Other,
            Call::Poll { .. } => Self::Poll,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct CallQueue {
    waiting: BTreeMap<(ContactMethod, Priority, CallId), (Call, Instant)>,
    open: BTreeMap<CallId, (ContactMethod, Priority)>,
    /// When ntfy allows a whole burst again.
    ntfy_rested: Option<Instant>,
}

impl CallQueue {
    /// Queues a call. Half of ntfy's burst is kept for pages. Those are always tried, because the server may have higher limits.
    pub fn push(&mut self, id: CallId, call: Call, now: Instant) -> Result<(), ServiceFailure> {
        let (method, priority) = (call.method(), Priority::of(&call));
        if self.waiting.range((method, priority, CallId(0))..(method, priority, id)).count() >= WAITING_MAX {
            return Err(ServiceFailure::NoAnswer);
        }
        if method == ContactMethod::Ntfy {
            let used = self.ntfy_rested.map_or(Duration::ZERO, |rested| rested.saturating_duration_since(now));
            if priority != Priority::Page && used >= NTFY_INTERVAL * NTFY_BURST / 2 {
                return Err(ServiceFailure::RateLimit);
            }
            self.ntfy_rested = Some(now + (used + NTFY_INTERVAL).min(NTFY_INTERVAL * NTFY_BURST));
        }
        self.waiting.insert((method, priority, id), (call, now));
        Ok(())
    }

    /// Returns a call that may begin now. Half of the connections are kept for pages.
    pub fn pop(&mut self) -> Option<(CallId, Call)> {
        let key = *self.waiting.keys().find(|(method, priority, _)| {
            let max = if *method == ContactMethod::Ntfy { NTFY_CONNECTIONS_MAX } else { PUSHOVER_CONNECTIONS_MAX };
            let open = || self.open.values().filter(|(other, _)| other == method);
            open().count() < max
                && (*priority == Priority::Page || open().filter(|(_, one)| *one != Priority::Page).count() < max / 2)
        })?;
        let ((method, priority, id), (call, _)) = self.waiting.remove_entry(&key)?;
        self.open.insert(id, (method, priority));
        Some((id, call))
    }

    /// Frees the connection of a call. Removes and returns the calls that have waited too long.
    pub fn end(&mut self, id: CallId, now: Instant) -> Vec<CallId> {
        self.open.remove(&id);
        let late = self
            .waiting
            .extract_if(.., |(_, priority, _), (_, since)| *priority != Priority::Poll && now >= *since + WAIT_MAX);
        late.map(|((.., id), _)| id).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use chat::{MessageId, Name, ServiceId};

    use super::*;
    use crate::replica::paging::{Page, PageId};

    fn page() -> Content {
        let [account, room, from] = ["anna", "#ops", "bob"].map(Name::from_stored);
        let page = Page {
            id: PageId(1),
            account,
            room,
            incident: MessageId(1),
            from,
            text: String::new(),
            count: 1,
            incidents: Vec::new(),
            escalate: Duration::ZERO,
        };
        Content::Page { page: Arc::new(page), can_acknowledge: true }
    }

    fn publish(content: Content) -> Call {
        Call::Publish { topic: ServiceId::default(), content, button: None }
    }

    #[test]
    fn pages_overtake_polls_on_two_connections_and_do_not_hold_up_ntfy() {
        let mut queue = CallQueue::default();
        let now = Instant::now();
        let poll = Call::Poll { receipt: ServiceId::default() };
        let send = Call::Send { user: ServiceId::default(), content: page(), tag: None };
        let mut begun = Vec::new();
        for (id, call) in (1..).zip([&poll, &poll, &send, &send, &send, &publish(page())]) {
            queue.push(CallId(id), call.clone(), now).expect("there is room");
            begun.extend(queue.pop().map(|(id, _)| id.0));
        }
        assert_eq!(begun, [1, 3, 6]);
        assert_eq!(queue.end(CallId(1), now), []);
        assert_eq!([queue.pop(), queue.pop()], [Some((CallId(4), send)), None]);
        assert_eq!(queue.end(CallId(3), now + WAIT_MAX), [CallId(5)]);
        assert_eq!(queue.pop(), Some((CallId(2), poll)));
    }

    #[test]
    fn tests_leave_half_of_the_ntfy_burst_to_pages() {
        let mut queue = CallQueue::default();
        let now = Instant::now();
        assert_eq!((1..=60).filter(|id| queue.push(CallId(*id), publish(Content::Test), now).is_ok()).count(), 30);
        assert_eq!(queue.push(CallId(61), publish(page()), now), Ok(()));
        assert_eq!(queue.push(CallId(62), publish(Content::Test), now + 2 * NTFY_INTERVAL), Ok(()));
    }
}
