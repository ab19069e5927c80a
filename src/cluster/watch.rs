//! Looks at the replicas from outside, like a client: which ones answer, and which one leads.
//!
//! Both functions poll, because nothing reports that a port has opened, and the protocol does not push the results of elections. Together
//! they cause less load than one busy client.

use std::time::Duration;

use plainsong_command::access::wire::ReplicaConnection;
use plainsong_command::report::{self, Report};
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::supervisor_state::ChildEvent;

/// How long a replica may take from its start until it greets a client. In that time it opens its files and checks
/// their ends.
pub(super) const READY_WAIT_MAX: Duration = Duration::from_secs(30);

/// How often a replica that does not answer yet is tried.
const READY_POLL_INTERVAL: Duration = Duration::from_millis(25);

/// How often a replica is asked for the leader.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Sends one event that says whether replica `id` has greeted a client within [`READY_WAIT_MAX`].
pub(super) async fn readiness(id: u16, address: String, events: mpsc::Sender<ChildEvent>) {
    let deadline = Instant::now() + READY_WAIT_MAX;
    let mut ticks = interval(READY_POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let event = loop {
        ticks.tick().await;
        let why = match ReplicaConnection::open(&address, None).await {
            Ok(connection) if connection.replica == id => break ChildEvent::Ready { id },
            Ok(other) => format!("replica {} of another cluster answers there", other.replica),
            Err(error) => error.to_string(),
        };
        if Instant::now() >= deadline {
            break ChildEvent::NotReady { id, why };
        }
    };
    // If the supervisor has ended, the report is not needed.
    let _ = events.send(event).await;
}

/// Polls the replicas at `addresses`, and sends an event for each change of the leader, until the receiver of `events`
/// is dropped.
pub(crate) async fn leadership(addresses: Vec<String>, events: mpsc::Sender<ChildEvent>) {
    let mut ticks = interval(LEADER_POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut tracker = LeaderTracker::new(addresses.len());
    let mut open: Option<ReplicaConnection> = None;
    let mut asked = 0;
    loop {
        ticks.tick().await;
        let report = poll_status(&mut open, &addresses[asked]).await;
        let leader = report.and_then(|report| Some((report.leader?, report.term)));
        if leader.is_none() {
            // It may be cut off or have ended. Another replica may know more.
            open = None;
            asked = (asked + 1) % addresses.len();
        }
        if let Some(event) = tracker.on_poll(leader)
            && events.send(event).await.is_err()
        {
            return;
        }
    }
}

async fn poll_status(open: &mut Option<ReplicaConnection>, address: &str) -> Option<Report> {
    if open.is_none() {
        *open = Some(ReplicaConnection::open(address, None).await.ok()?);
    }
    report::ask(open.as_mut()?).await.ok()
}

/// Tracks what the replicas have said about the leader, so that only changes are reported.
struct LeaderTracker {
    replicas: usize,
    /// The leader that was reported last, and its term.
    reported: Option<(u64, u64)>,
    /// The highest term seen. An older one comes from a replica that is cut off.
    term: u64,
    /// The number of answers in a row without a leader.
    leaderless_polls: usize,
}

impl LeaderTracker {
    fn new(replicas: usize) -> Self {
        Self { replicas, reported: None, term: 0, leaderless_polls: 0 }
    }

    fn on_poll(&mut self, leader: Option<(u64, u64)>) -> Option<ChildEvent> {
        match leader.filter(|&(_, term)| term >= self.term) {
            Some((id, term)) => {
                self.leaderless_polls = 0;
                self.term = term;
                let change = self.reported.is_none_or(|reported| reported != (id, term));
                self.reported = Some((id, term));
                change.then_some(ChildEvent::Leads { id, term })
            }
            None => {
                self.leaderless_polls += 1;
                let everybody_was_asked = self.leaderless_polls >= self.replicas;
                (everybody_was_asked && self.reported.take().is_some()).then_some(ChildEvent::NoLeader)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_change_of_leader_is_reported() {
        let mut tracker = LeaderTracker::new(3);
        assert_eq!(tracker.on_poll(None), None, "nobody has led yet");
        assert_eq!(tracker.on_poll(Some((2, 5))), Some(ChildEvent::Leads { id: 2, term: 5 }));
        assert_eq!(tracker.on_poll(Some((2, 5))), None);
        assert_eq!(tracker.on_poll(Some((2, 6))), Some(ChildEvent::Leads { id: 2, term: 6 }), "elected again");
        assert_eq!(tracker.on_poll(Some((1, 4))), None, "an old story");
        assert_eq!(tracker.on_poll(Some((3, 7))), Some(ChildEvent::Leads { id: 3, term: 7 }));
    }

    #[test]
    fn a_missing_leader_is_reported_only_after_all_replicas_were_polled() {
        let mut tracker = LeaderTracker::new(2);
        assert_eq!(tracker.on_poll(Some((2, 5))), Some(ChildEvent::Leads { id: 2, term: 5 }));
        assert_eq!(tracker.on_poll(None), None);
        assert_eq!(tracker.on_poll(None), Some(ChildEvent::NoLeader));
        assert_eq!(tracker.on_poll(None), None, "told already");
        assert_eq!(tracker.on_poll(Some((2, 5))), Some(ChildEvent::Leads { id: 2, term: 5 }), "it was only slow");
    }
}
