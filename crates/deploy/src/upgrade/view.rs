//! Assesses the cluster's health from the connections to its replicas. This module is pure: it takes events together with their times.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::{ReplicaLine, Role, comma_separated};
use plainsong_command::report::Report;

/// How far in time a replica may lag and still count as caught up. A healthy one under load lacks the newest entries for a moment. At a
/// distant site, the commit and the reports take three round trips.
const LAG_MAX: Duration = Duration::from_millis(1_500);
/// The age after which a report is ignored, because its replica may hang.
const REPORT_AGE_MAX: Duration = Duration::from_secs(2);

/// An event on the connection over which `plainsong upgrade` polls one replica's status.
#[derive(Debug)]
pub(super) enum StatusLinkEvent {
    /// The connection is open, and the replica has sent its greeting.
    Connected,
    /// The connection has ended, or could not be opened.
    Lost(String),
    /// The replica has answered `status`.
    Report(Report),
}

/// The state of the cluster as the connections to its replicas show it. It determines whether the cluster is healthy.
#[derive(Debug)]
pub(super) struct ClusterView {
    replicas: BTreeMap<u64, SeenReplica>,
    /// The end of the log, as of two moments that are [`LAG_MAX`] apart.
    ends: Option<[(Instant, u64); 2]>,
    /// Whether the cluster is too small to survive a failure.
    is_small: bool,
}

#[derive(Debug)]
struct SeenReplica {
    /// Why there is no connection, or `None` while there is one.
    lost: Option<String>,
    report: Option<(Instant, Report)>,
}

impl ClusterView {
    /// Creates the view of the replicas `ids`, none of which is connected yet. `is_small` says that the cluster is too
    /// small to survive the failure of a replica.
    pub(super) fn new(ids: impl IntoIterator<Item = u64>, is_small: bool) -> Self {
        let unseen = || SeenReplica { lost: Some("it has not been contacted yet".to_owned()), report: None };
        Self { replicas: ids.into_iter().map(|id| (id, unseen())).collect(), ends: None, is_small }
    }

    /// Handles an event of the connection to replica `id`. If an open connection has ended, returns the reason.
    pub(super) fn on_event(&mut self, id: u64, link_event: StatusLinkEvent, now: Instant) -> Option<String> {
        let seen = self.replicas.get_mut(&id)?;
        match link_event {
            StatusLinkEvent::Connected => seen.lost = None,
            StatusLinkEvent::Lost(why) => {
                seen.report = None;
                return seen.lost.replace(why.clone()).is_none().then_some(why);
            }
            StatusLinkEvent::Report(report) => {
                let end = report.replicas().map(|replica| replica.applied + replica.lag).max().unwrap_or_default();
                seen.report = Some((now, report));
                let [_, newer] = *self.ends.get_or_insert([(now, end); 2]);
                if now.duration_since(newer.0) >= LAG_MAX {
                    self.ends = Some([newer, (now, end.max(newer.1))]);
                }
            }
        }
        None
    }

    /// The leader, if a recent report names it.
    pub(super) fn leader(&self, now: Instant) -> Option<u64> {
        self.best(now)?.leader
    }

    /// Returns the release that a replica runs, if a report names it.
    pub(super) fn release(&self, id: u64) -> Option<&str> {
        let reports = || self.replicas.values().filter_map(|seen| seen.report.as_ref().map(|(_, report)| report));
        let own = reports().filter(|report| report.answered_by == id);
        own.chain(reports()).find_map(|report| report.detail(id, "release"))
    }

    /// A warning if the replicas do not all run the same release.
    pub(super) fn mixed_releases(&self) -> Option<String> {
        let releases: Vec<_> = self.replicas.keys().filter_map(|id| Some((id, self.release(*id)?))).collect();
        let is_mixed = releases.iter().any(|(_, release)| *release != releases[0].1);
        let list = comma_separated(releases.iter().map(|(id, release)| format!("replica {id}: {release}")));
        is_mixed
            .then(|| format!("warning: the replicas do not all run the same release ({list}): install it on all hosts"))
    }

    /// Returns how many log entries replica `id` needs to catch up, or `None` if it has not reported. It uses the
    /// replica's own report, because the others may still have the figure from before its restart.
    pub(super) fn lag(&self, id: u64) -> Option<u64> {
        let (_, own) = self.replicas.get(&id)?.report.as_ref()?;
        Some(self.lag_of(&own.replicas().find(|replica| replica.id == id)?))
    }

    fn lag_of(&self, replica: &ReplicaLine<'_>) -> u64 {
        self.ends.map_or(0, |[(_, end), _]| end.saturating_sub(replica.applied))
    }

    fn best(&self, now: Instant) -> Option<&Report> {
        let recent =
            |seen: &SeenReplica| seen.report.as_ref().is_some_and(|(at, _)| now.duration_since(*at) <= REPORT_AGE_MAX);
        let reports = self.replicas.values().filter(|seen| recent(seen)).filter_map(|seen| seen.report.as_ref());
        reports.map(|(_, report)| report).max_by_key(|report| report.rank())
    }

    /// Returns why the cluster is unhealthy. `None` means that all replicas are up, vote and have caught up, and that one of them may fail
    /// unless the cluster is too small for that.
    pub(super) fn fault(&self, now: Instant) -> Option<String> {
        let lost = self.replicas.iter().find_map(|(id, seen)| Some((id, seen.lost.as_ref()?)));
        if let Some((id, why)) = lost {
            return Some(format!("replica {id} is unreachable ({why})"));
        }
        let Some(report) = self.best(now) else { return Some("no replica answers".to_owned()) };
        let Some(leader) = report.leader else { return Some("there is no leader".to_owned()) };
        let fault = |replica: ReplicaLine<'_>| {
            let id = replica.id;
            let own = self.replicas.get(&id).and_then(|seen| seen.report.as_ref());
            Some(match self.lag_of(&replica) {
                _ if !replica.up => format!("replica {id} is down"),
                _ if replica.role == Role::Learner => format!("replica {id} does not vote yet"),
                _ if report.is_full(id) => format!("the disk of replica {id} is full"),
                _ if report.detail(id, "lacks") == Some("files") => format!("replica {id} is still fetching files"),
                1.. => format!("replica {id} lacks {} entries", self.lag_of(&replica)),
                // The other replicas may see a restarted replica before it has learned who the leader is.
                _ if own.is_none_or(|(_, own)| own.leader != Some(leader)) => {
                    format!("replica {id} does not know the leader yet")
                }
                _ => return None,
            })
        };
        let no_spare = "the next failure stops the cluster";
        report
            .replicas()
            .find_map(fault)
            .or_else(|| (report.survives == 0 && !self.is_small).then(|| no_spare.to_owned()))
    }
}
