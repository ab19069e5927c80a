//! The health of this replica, for load balancers and monitoring, and the progress of its start, for the service manager.

use std::time::{Duration, Instant};

use chat::Name;
use plainsong_consensus::{Index, ReplicaId};

use super::condition;
use super::foreign::LeftBehind;
use super::peers::Peers;
use crate::machine::FLOOR;
use crate::on_call::finding::{Finding, ROOM_CANNOT_PAGE, ROOMS_CANNOT_PAGE};
use crate::replica::context::Context;
use crate::replica::disks::write_times::WriteTimes;
use crate::replica::files::{FileStats, LOST_FILES_DETAIL};
use crate::replica::forgetting::Forgetting;
use crate::replica::network::monitor::LINKING_TIME;
use crate::replica::paging::verdict::{Verdict, cluster_findings};
use crate::replica::paging::watch::PagingWatch;
use crate::replica::requests::metrics::{DurationHistogram, RequestMetrics};
use crate::session::messages::{ClusterStatus, DetailStatus, ReplicaStatus};

/// The detail of `status` with a digest of the settings with which the answering replica runs.
pub const CONFIG_DETAIL: &str = "config";
/// The detail of `status` with the answering replica's `accounts.signup`: `open`, `closed` or `unset`. The digest in [`CONFIG_DETAIL`] is
/// the same for `open` and `unset`.
pub const SIGNUP_DETAIL: &str = "signup";
/// The detail of `status` with the age in seconds of the answering replica's newest backup.
pub const BACKUP_DETAIL: &str = "backup";
/// The number of election timeouts without a leader after which a starting replica counts as waiting for other replicas or the operator. An
/// election takes one or two.
const ELECTIONS_MAX: u32 = 10;
/// How long a silent voter may hold up a healthy replica. One that has crashed is left out sooner.
const BLOCKED_MAX: Duration = Duration::from_secs(1);

/// The name of the `detail` lines that say what is wrong with paging in a room.
pub const PAGING_DETAIL: &str = "paging";
/// The name of the `detail` lines that say what is wrong with the replicas' `oncall` settings, their commands or the watchdog.
pub const PAGING_SETUP_DETAIL: &str = "paging_setup";
/// The name of the `detail` line that counts the warnings about paging, if there are any.
pub const PAGING_WARNINGS_DETAIL: &str = "paging_warnings";
/// The name of the `detail` lines that describe the maintenance or the paging hours of a room.
pub const HOLD_DETAIL: &str = "hold";

/// The condition of this replica and of the cluster.
#[derive(Clone, Debug)]
pub struct ReplicaHealth {
    /// The reason why clients should use another replica, or `None` if this one is healthy.
    pub unhealthy_reason: Option<String>,
    /// The progress of this replica's startup.
    pub start: StartupStatus,
    /// How many entries are committed, as far as this replica knows.
    pub committed: u64,
    /// The cluster's status, as the `status` request shows it without a login.
    pub status: ClusterStatus,
    /// The number of problems with paging that `status` lists for somebody who can see all rooms.
    pub paging_problem_count: usize,
    /// Statistics on the attached files on this replica's disk.
    pub files: FileStats,
    /// Counts and latencies of the messages that this replica's clients have sent.
    pub request_metrics: RequestMetrics,
    /// How long the writes of the log took, each with its fsync.
    pub fsyncs: DurationHistogram,
    /// How far this machine's clock is ahead of the others, in milliseconds, or `None` if no other clock is known.
    pub clock_off: Option<i64>,
    /// The link to each other member.
    pub links: Vec<(ReplicaId, LinkHealth)>,
}

impl ReplicaHealth {
    /// Returns what is wrong with paging. None of it makes the replica unhealthy.
    pub fn paging_problems(&self) -> impl Iterator<Item = &str> {
        self.status.details.iter().filter(|detail| is_paging_problem(detail)).map(|detail| &*detail.value)
    }
}

fn is_paging_problem(detail: &DetailStatus) -> bool {
    [PAGING_DETAIL, PAGING_SETUP_DETAIL].contains(&detail.what)
}

/// The state of this replica's link to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkHealth {
    /// The link works. The round-trip time is missing until it is measured.
    Up(Option<Duration>),
    /// There is no connection, or the peer does not answer.
    Down,
}

/// The progress of this replica's startup, for a service manager such as systemd, which waits for its completion before
/// it starts or stops other replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StartupStatus {
    /// Whether the replica has caught up, or can only wait for other replicas or the operator. Without the second case, the first of three
    /// hosts would wait for ever for the second, which is started after it.
    pub is_complete: bool,
    /// A description of what the replica is doing, for the service manager.
    pub status: String,
}

/// Evaluates the health of a replica at one moment.
pub(crate) struct HealthCheck<'a> {
    pub cx: &'a Context,
    pub peers: &'a Peers,
    pub forgetting: &'a Forgetting,
    pub files: FileStats,
    pub paging: &'a PagingWatch,
    pub now: Instant,
}

impl HealthCheck<'_> {
    /// Returns the replica's health and statistics, for load balancers and monitoring.
    pub fn report(&self, request_metrics: RequestMetrics, disk: &WriteTimes) -> ReplicaHealth {
        let cx = self.cx;
        let status = self.status(|_, _| false);
        let unhealthy_reason = self.unhealthy_reason(&status, disk);
        ReplicaHealth {
            start: self.start(&status, unhealthy_reason.as_deref()),
            unhealthy_reason,
            committed: cx.node.commit().0,
            status,
            paging_problem_count: self.paging_details(|_, _| true).filter(is_paging_problem).count(),
            files: self.files,
            request_metrics,
            fsyncs: disk.histogram,
            clock_off: cx.clocks.offset(cx.now.wall, cx.now.at),
            links: self.links(),
        }
    }

    fn links(&self) -> Vec<(ReplicaId, LinkHealth)> {
        let me = self.cx.id();
        let network = &self.cx.cluster.network;
        let is_silent = |id| network.reports.get(&me).is_some_and(|own| own.misses(id));
        let health = |id| match self.cx.cluster.links.contains(id) && !is_silent(id) {
            true => LinkHealth::Up(network.round_trips.get(&id).copied()),
            false => LinkHealth::Down,
        };
        self.cx.cluster.addresses().keys().filter(|id| **id != me).map(|id| (*id, health(*id))).collect()
    }

    /// Returns the content of the reply to `status`. `can_see` gets a room's name and whether it is public, and says whether the reader may
    /// learn of it.
    pub fn status(&self, can_see: impl Fn(&Name, bool) -> bool) -> ClusterStatus {
        let now = self.now;
        let mut status = condition::status(&self.cx.cluster, self.cx.node.applied(), now);
        for (id, release) in &self.peers.releases {
            status.details.push(DetailStatus { id: id.0, what: "release", value: release.clone().into() });
        }
        status.details.extend(self.peers.foreign.details(now));
        status.details.extend(LeftBehind::details(self.cx));
        status.details.extend(self.forgetting.details(self.cx));
        for (what, value) in &self.cx.cluster.host_details {
            if let Some(value) = value {
                status.details.push(DetailStatus { id: self.cx.id().0, what, value: value.clone().into() });
            }
        }
        let links = self.links();
        let is_alone = !links.is_empty() && links.iter().all(|(_, health)| *health == LinkHealth::Down);
        // A replica that has just started has no links either.
        let has_tried = |lost| self.cx.cluster.was_in_contact || lost >= LINKING_TIME;
        if is_alone && self.cx.cluster.out_of_contact(now).is_some_and(has_tried) {
            status.details.push(DetailStatus { id: self.cx.id().0, what: "isolated", value: "yes".into() });
        }
        for (peer, health) in links {
            let value = match health {
                LinkHealth::Up(Some(round_trip)) => format!("{peer} {}", round_trip.as_millis()),
                LinkHealth::Up(None) => format!("{peer} up"),
                LinkHealth::Down => format!("{peer} down"),
            };
            status.details.push(DetailStatus { id: self.cx.id().0, what: "link", value: value.into() });
        }
        for (one, other) in self.cx.cluster.network.cuts() {
            status.details.push(DetailStatus { id: one.0, what: "cut", value: other.to_string().into() });
        }
        let FileStats { count, bytes, lost, .. } = self.files;
        if count > 0 {
            let value = format!("{count} {bytes}").into();
            status.details.push(DetailStatus { id: self.cx.id().0, what: "files", value });
        }
        if lost > 0 {
            status.details.push(DetailStatus {
                id: self.cx.id().0,
                what: LOST_FILES_DETAIL,
                value: lost.to_string().into(),
            });
        }
        status.details.extend(self.paging_details(can_see));
        status
    }

    /// Names the rooms that the reader can see if their pages have failed or are held, and counts all others that have a problem.
    fn paging_details(&self, can_see: impl Fn(&Name, bool) -> bool) -> impl Iterator<Item = DetailStatus> {
        let verdicts = &self.paging.verdicts;
        let of_cluster = cluster_findings(self.cx, self.now);
        let is_visible = |verdict: &Verdict| can_see(&verdict.room, verdict.is_open);
        let failures = verdicts.iter().filter(|verdict| is_visible(verdict)).flat_map(|verdict| &verdict.failures);
        let shown = failures.map(|finding| (PAGING_DETAIL, finding));
        let shown = shown.chain(of_cluster.iter().map(|finding| (PAGING_SETUP_DETAIL, finding)));
        let mut details = Vec::from_iter(
            shown.filter(|(_, finding)| finding.is_problem()).map(|(what, finding)| (what, finding.cause.clone())),
        );
        let has_hidden_problem = |verdict: &&Verdict| match is_visible(verdict) {
            true => verdict.private.iter().any(Finding::is_problem),
            false => verdict.findings().any(Finding::is_problem),
        };
        match verdicts.iter().filter(has_hidden_problem).count() {
            0 => {}
            1 => details.push((PAGING_DETAIL, ROOM_CANNOT_PAGE.to_owned())),
            count => details.push((PAGING_DETAIL, ROOMS_CANNOT_PAGE.replace("{}", &count.to_string()))),
        }
        let warnings = verdicts
            .iter()
            .flat_map(Verdict::findings)
            .chain(&of_cluster)
            .filter(|finding| !finding.is_problem())
            .count();
        details.extend((warnings > 0).then(|| (PAGING_WARNINGS_DETAIL, warnings.to_string())));
        details.extend(self.paging.holds.lines(&can_see).into_iter().map(|hold| (HOLD_DETAIL, hold)));
        details.into_iter().map(|(what, text)| DetailStatus { id: self.cx.id().0, what, value: text.into() })
    }

    /// Returns why clients should use another replica, or `None` if this one is healthy. An election does not count, because requests wait
    /// for its end. Otherwise a load balancer that checks during one would drop all replicas.
    fn unhealthy_reason(&self, status: &ClusterStatus, disk: &WriteTimes) -> Option<String> {
        if self.cx.is_stopping {
            return Some("this replica is shutting down".to_owned());
        }
        if let Some(why) = self.cx.cluster.disk_full_refusal() {
            return Some(why.to_owned());
        }
        if self.cx.cluster.disks.redirects_clients {
            return Some(format!("the disk of this replica is slow: a write takes {:.1} s", disk.own().as_secs_f64()));
        }
        if let Some(lost) = self.cx.cluster.out_of_contact(self.now) {
            let is_long = lost >= self.cx.settings.request_timeout || !self.cx.cluster.was_in_contact;
            return is_long.then(|| format!("no leader for {:.1} s", lost.as_secs_f64()));
        }
        if let Some((id, _)) = self.cx.cluster.blocking_voter.filter(|(_, since)| *since + BLOCKED_MAX <= self.now) {
            return Some(format!(
                "replica {id} does not answer, and in `primary-backup` mode every request waits for it"
            ));
        }
        let me = row(status, status.this).filter(|me| self.knows_lag(status) && self.is_catching_up(me));
        if let Some(me) = me {
            return Some(format!("this replica is catching up: it lacks {} entries", me.lag));
        }
        if self.cx.formats.is_below_floor() {
            return Some(format!(
                "this replica waits for log format {FLOOR}: start the replicas that are down, or upgrade the leader"
            ));
        }
        (!self.knows_lag(status)).then(|| "this replica is catching up".to_owned())
    }

    fn start(&self, status: &ClusterStatus, unhealthy_reason: Option<&str>) -> StartupStatus {
        if let Some(lost) = self.cx.cluster.out_of_contact(self.now) {
            let is_long = lost >= self.elections_max();
            // A joining replica waits: its cluster runs already, and will add it.
            let joins = self.cx.settings.joins && self.cx.cluster.voters.is_empty();
            return StartupStatus { is_complete: is_long && !joins, status: self.describe_wait(status) };
        }
        let knows_lag = self.knows_lag(status);
        let is_behind = row(status, status.this).is_none_or(|me| self.is_catching_up(me));
        let status = match unhealthy_reason {
            Some(unhealthy_reason) => unhealthy_reason.to_owned(),
            None if status.leader == status.this => "serves, and leads the cluster".to_owned(),
            None => format!("serves; replica {} leads the cluster", status.leader),
        };
        let has_waited = self.cx.formats.waiting_since().is_some_and(|since| since + self.elections_max() <= self.now);
        let is_ready = knows_lag && !is_behind && (!self.cx.formats.is_below_floor() || has_waited);
        // With a full disk, it cannot catch up before the operator has freed some space.
        StartupStatus { is_complete: is_ready || self.cx.cluster.disk_full_refusal().is_some(), status }
    }

    /// Returns whether this replica knows how far behind it is. It does not before the leader's first heartbeat.
    fn knows_lag(&self, status: &ClusterStatus) -> bool {
        let is_informed = |replica: &ReplicaStatus| replica.id != status.this || replica.id == status.leader;
        status.replicas.iter().any(|replica| is_informed(replica) && replica.applied > 0)
    }

    fn is_catching_up(&self, replica: &ReplicaStatus) -> bool {
        replica.role == "learner" || self.cx.readiness().is_behind(Index(replica.applied))
    }

    fn elections_max(&self) -> Duration {
        self.cx.settings.election_timeout_max * ELECTIONS_MAX
    }

    /// Describes what this replica is waiting for while it has no leader.
    fn describe_wait(&self, status: &ClusterStatus) -> String {
        let founders: Vec<_> = self.cx.node.awaited_founders().iter().map(|(id, _)| id.to_string()).collect();
        if !founders.is_empty() {
            return format!("the first start of the cluster waits for replica {}", founders.join(", "));
        }
        let down =
            chat::comma_separated(status.replicas.iter().filter(|replica| !replica.up).map(|replica| replica.id));
        if down.is_empty() {
            "waits for a leader".to_owned()
        } else {
            format!("waits for a leader; down: replica {down}")
        }
    }
}

fn row(status: &ClusterStatus, id: u16) -> Option<&ReplicaStatus> {
    status.replicas.iter().find(|replica| replica.id == id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::Formats;
    use crate::replica::Replica;
    use crate::replica::cluster::condition::LAG_ENTRIES_MAX;
    use crate::replica::events::FileEvent;
    use crate::replica::testkit::{leader, member, voter};
    use crate::wire::ReplicaReport;
    use plainsong_consensus::{Address, Checkpoint, NodeRole, NodeStatus, Term};

    fn with_addresses(mut replica: Replica, of: u16) -> Replica {
        let at = |id| Address::new(ReplicaId(id), format!("127.0.0.1:500{id}"), format!("127.0.0.1:700{id}"));
        replica.cx.cluster.set_addresses((1..=of).map(|id| (ReplicaId(id), at(id))).collect());
        replica.cx.cluster.voters = (1..=of).map(member).collect();
        replica
    }

    fn start(replica: &Replica, now: Instant) -> (bool, String) {
        let StartupStatus { is_complete, status } = replica.health(now).start;
        (is_complete, status)
    }

    /// `systemctl start` on the first of three hosts must end before the second host is started.
    #[test]
    fn a_replica_without_others_has_started_after_some_elections() {
        let (replica, now) = voter(3, Formats::for_this_process());
        let mut replica = with_addresses(replica, 3);
        let waits = |is_complete| (is_complete, "waits for a leader; down: replica 2, 3".to_owned());
        let later = now.at + replica.health_check(now.at).elections_max();
        assert_eq!(start(&replica, now.at), waits(false));
        assert_eq!(start(&replica, later), waits(true));
        // It belongs to no cluster yet, and was told to join one.
        replica.cx.settings.joins = true;
        replica.cx.cluster.voters = Vec::new();
        assert!(!start(&replica, later).0);
    }

    #[test]
    fn the_only_replica_has_started_when_it_leads() {
        let (replica, now) = leader(Formats::for_this_process());
        let replica = with_addresses(replica, 1);
        assert_eq!(start(&replica, now.at), (true, "serves, and leads the cluster".to_owned()));
    }

    #[test]
    fn a_follower_has_started_when_it_knows_that_it_has_caught_up() {
        let (replica, now) = voter(3, Formats::for_this_process());
        let mut replica = with_addresses(replica, 3);
        let now = now.at;
        replica.cx.cluster.link_up(member(2), now);
        replica
            .cx
            .cluster
            .set_status(NodeStatus { role: NodeRole::Follower, term: Term(4), leader: Some(ReplicaId(2)) }, now);
        assert_eq!(start(&replica, now), (false, "this replica is catching up".to_owned()), "no heartbeat has come");
        let mut heartbeat = |applied| {
            let id = ReplicaId(2);
            let applied = Index(applied);
            let report =
                ReplicaReport { id, up: true, votes: true, full: false, applied, checkpoint: Checkpoint::default() };
            replica.cx.cluster.record_reports(vec![report]);
            start(&replica, now)
        };
        let lacks = "this replica is catching up: it lacks 20000 entries".to_owned();
        assert_eq!(heartbeat(20_001), (false, lacks));
        assert_eq!(heartbeat(LAG_ENTRIES_MAX + 1), (true, "serves; replica 2 leads the cluster".to_owned()));
        replica.cx.cluster.voters.retain(|voter| voter.id != ReplicaId(1));
        assert!(!start(&replica, now).0, "it does not vote yet");
        replica.cx.cluster.disks.is_full = true;
        assert!(start(&replica, now).0, "only the operator can help");
    }

    /// The values of the details of `status` with this name.
    fn details(check: &HealthCheck<'_>, what: &str) -> Vec<String> {
        let details = check.status(|_, _| false).details.into_iter();
        details.filter(|detail| detail.what == what).map(|detail| detail.value.to_string()).collect()
    }

    #[test]
    fn the_status_shows_each_link_and_says_isolated_only_if_all_are_down() {
        let (replica, now) = voter(3, Formats::RELEASED);
        let mut replica = with_addresses(replica, 3);
        let later = now.at + LINKING_TIME;
        assert!(details(&replica.health_check(now.at), "isolated").is_empty(), "it has just started");
        assert_eq!(details(&replica.health_check(later), "isolated"), ["yes"]);
        replica.cx.cluster.link_up(member(2), now.at);
        assert_eq!(details(&replica.health_check(later), "link"), ["2 up", "3 down"]);
        assert!(details(&replica.health_check(later), "isolated").is_empty());
    }

    #[test]
    fn the_status_counts_the_files_on_the_disk_and_the_lost_ones() {
        let (mut replica, now) = leader(Formats::RELEASED);
        replica.files.on_event(&mut replica.cx, FileEvent::Listed(vec![(chat::FileHash([1; 32]), 9)]));
        let mut check = replica.health_check(now.at);
        assert_eq!(details(&check, "files"), ["1 9"]);
        assert!(details(&check, LOST_FILES_DETAIL).is_empty());
        check.files.lost = 2;
        assert_eq!(details(&check, LOST_FILES_DETAIL), ["2"]);
    }
}
