//! Tracks whether the cluster is serving this client. It reports an outage with one line at its start and one at its end. It is pure.

use std::time::{Duration, Instant};

/// How long an outage must last before it is reported. A failover after a replica has died takes less time.
const REPORT_AFTER: Duration = Duration::from_secs(1);

/// How long a reply may be missing before that is reported.
const LATE_AFTER: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
pub(super) struct OutageTracker {
    replica: Option<u64>,
    /// Whether any replica was ever connected. If not, there may be no cluster.
    has_connected: bool,
    outage_in_progress: Option<Outage>,
    last_reply_at: Option<Instant>,
}

#[derive(Debug)]
struct Outage {
    since: Instant,
    /// The reason for the outage, or `None` if no replica was tried yet.
    why: Option<String>,
    is_reported: bool,
}

impl OutageTracker {
    pub(super) fn new(now: Instant) -> OutageTracker {
        OutageTracker {
            outage_in_progress: Some(Outage { since: now, why: None, is_reported: false }),
            ..OutageTracker::default()
        }
    }

    pub(super) fn replica(&self) -> Option<u64> {
        self.replica.filter(|_| self.outage_in_progress.is_none())
    }

    pub(super) fn has_no_reported_outage(&self) -> bool {
        self.outage_in_progress.as_ref().is_none_or(|outage_in_progress| !outage_in_progress.is_reported)
    }

    /// Describes the current outage of the cluster. Returns `None` if there is none, or the user has not been told of
    /// it yet.
    pub(super) fn outage(&self, now: Instant) -> Option<String> {
        let outage_in_progress =
            self.outage_in_progress.as_ref().filter(|outage_in_progress| outage_in_progress.is_reported)?;
        let why = outage_in_progress.why.as_deref().unwrap_or("no replica answers");
        Some(format!("offline for {} s: {why}", now.duration_since(outage_in_progress.since).as_secs()))
    }

    /// Records that the connection was lost. An outage that has already begun keeps its first reason.
    pub(super) fn on_disconnected(&mut self, why: &str, now: Instant) {
        self.replica = None;
        self.on_failure(why, now);
    }

    pub(super) fn on_failure(&mut self, why: &str, now: Instant) {
        let outage_in_progress =
            self.outage_in_progress.get_or_insert(Outage { since: now, why: None, is_reported: false });
        outage_in_progress.why.get_or_insert_with(|| why.to_owned());
    }

    /// Records a new connection. This does not end an outage: only a reply shows that the replica serves.
    pub(super) fn on_connected(&mut self, replica: u64, now: Instant) {
        self.replica = Some(replica);
        self.has_connected = true;
        self.last_reply_at = Some(now);
    }

    /// Records a reply. Returns the line that announces the end of an outage, if its beginning was reported.
    pub(super) fn on_reply(&mut self, now: Instant) -> Option<String> {
        self.last_reply_at = Some(now);
        let outage_in_progress =
            self.outage_in_progress.take().filter(|outage_in_progress| outage_in_progress.is_reported)?;
        let replica = self.replica.map_or("the cluster".to_owned(), |id| format!("replica {id}"));
        Some(format!("back online with {replica} after {} s", now.duration_since(outage_in_progress.since).as_secs()))
    }

    /// Returns when an outage may have to be reported. `asked` is the time of the oldest request without a reply.
    pub(super) fn deadline(&self, asked: Option<Instant>) -> Option<Instant> {
        match &self.outage_in_progress {
            Some(outage_in_progress) => {
                (!outage_in_progress.is_reported).then_some(outage_in_progress.since + REPORT_AFTER)
            }
            None => asked.map(|asked| self.waits_since(asked) + LATE_AFTER),
        }
    }

    /// Returns since when the reply to a request has been due. Replies come in order, so each is due only after the previous one.
    fn waits_since(&self, asked: Instant) -> Instant {
        self.last_reply_at.map_or(asked, |at| at.max(asked))
    }

    /// Returns the line that reports an outage, once its deadline has passed. Each outage is reported only once.
    pub(super) fn tick(&mut self, asked: Option<Instant>, now: Instant) -> Option<String> {
        self.deadline(asked).filter(|at| *at <= now)?;
        let since = asked.map_or(now, |asked| self.waits_since(asked));
        let late = || Outage { since, why: Some("the replica does not answer".to_owned()), is_reported: false };
        let outage_in_progress = self.outage_in_progress.get_or_insert_with(late);
        outage_in_progress.is_reported = true;
        let why = outage_in_progress.why.as_deref().unwrap_or("no replica answers");
        let next = if self.has_connected {
            "your text is kept"
        } else {
            "if no cluster is running, `plainsong cluster` starts one"
        };
        Some(format!("{why}. Still trying; {next}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_prints_one_line_when_it_begins_and_one_when_it_ends() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut service = OutageTracker::new(start);
        service.on_connected(1, start);
        service.on_reply(start);
        let mut notices = Vec::new();
        for second in 10..70 {
            // Replicas come and go, and none serves.
            service.on_disconnected("a:1 closed the connection", at(second));
            service.on_connected(2, at(second));
            service.on_failure("no majority", at(second));
            notices.extend(service.tick(Some(start), at(second)));
        }
        assert_eq!(notices.len(), 1, "{notices:?}");
        assert!(notices[0].starts_with("a:1 closed"), "{notices:?}");
        assert_eq!(service.replica(), None);
        let outage = service.outage(at(70)).expect("it lasts");
        assert_eq!(outage, "offline for 60 s: a:1 closed the connection");
        service.on_connected(2, at(70));
        assert_eq!(service.on_reply(at(71)).expect("the end"), "back online with replica 2 after 61 s");
        assert_eq!((service.replica(), service.on_reply(at(72))), (Some(2), None));
        // For a request that was sent long ago, the timeout starts at the most recent reply.
        assert_eq!(service.tick(Some(start), at(74)), None);
        assert!(service.tick(Some(start), at(75)).is_some());
    }

    #[test]
    fn before_the_first_connection_the_person_learns_how_to_start_a_cluster() {
        let start = Instant::now();
        let mut service = OutageTracker::new(start);
        service.on_disconnected("a:1: Connection refused", start);
        let notices = service.tick(None, start + REPORT_AFTER).expect("it lasts");
        assert!(
            notices.starts_with("a:1: Connection refused") && notices.contains("`plainsong cluster` starts one"),
            "{notices}"
        );
    }

    #[test]
    fn a_quick_failover_is_not_reported() {
        let start = Instant::now();
        let mut service = OutageTracker::new(start);
        service.on_disconnected("a:1 closed the connection", start);
        service.on_connected(2, start);
        assert_eq!((service.tick(None, start), service.on_reply(start)), (None, None));
        assert_eq!(service.replica(), Some(2), "the prompt shows it");
    }
}
