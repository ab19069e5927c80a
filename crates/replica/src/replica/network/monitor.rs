//! Measures the links of this replica, and learns the state of the others' links. Pure: the time is an argument.
//!
//! Heartbeats test only the links of the leader. So every replica also pings every peer over the heartbeat connection, and sends a
//! [`LinkReport`] with each ping. If a peer reports that it cannot reach a third replica, the report is passed on to that replica, which
//! then knows that the peer is alive and that the link is at fault.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use plainsong_consensus::{ReplicaId, Run};

use super::map::LinkMap;
use crate::wire::{LinkReport, PeerLine, PeerLink};

/// The time between two pings.
pub const PING_INTERVAL: Duration = Duration::from_millis(250);
/// A link is broken after this much silence plus [`SILENT_ROUND_TRIPS`]. That is enough for TCP to send a lost packet twice more.
const SILENCE_MAX: Duration = Duration::from_millis(1_250);
const SILENT_ROUND_TRIPS: u32 = 4;
/// The leader in an older report does not count: its author may hang, together with that leader.
const LEADER_VALID_FOR: Duration = PING_INTERVAL.saturating_mul(2);
/// How long a replica that has just started or was isolated waits, after its first link comes up, before it reports the
/// links that are still missing as broken.
pub const LINKING_TIME: Duration = Duration::from_secs(5);
/// The round-trip time is the shortest of this many samples. Longer ones include a retransmission, or a pause of a process.
const SAMPLES: usize = 8;
/// Longer round trips count as this one, which bounds all waits that are derived from them.
const ROUND_TRIP_MAX: Duration = Duration::from_secs(2);

/// The state of all links. All durations in it count only the time in which this process ran, so a pause breaks no link.
#[derive(Debug)]
pub struct LinkMonitor {
    me: ReplicaId,
    peers: BTreeMap<ReplicaId, MonitoredPeer>,
    /// The last report of each other replica, and its age.
    reports: BTreeMap<ReplicaId, (LinkReport, Duration)>,
    leader: Option<ReplicaId>,
    /// For how long at least one link has worked.
    linked_for: Duration,
    /// The origin of the time stamps in pings.
    epoch: Option<Instant>,
    pinged_at: Option<Instant>,
    /// The lines to send, by peer.
    outbox: Vec<(ReplicaId, Vec<PeerLine>)>,
}

#[derive(Debug, Default)]
struct MonitoredPeer {
    /// The run at the other end of the data connection, if its release answers pings.
    data: Option<Run>,
    /// The run at the other end of the heartbeat connection.
    heartbeat: Option<Run>,
    /// The time since the peer's last answer, or `None` if it has not answered since this replica started or was isolated.
    silence: Option<Duration>,
    samples: VecDeque<Duration>,
}

impl MonitoredPeer {
    fn is_connected(&self) -> bool {
        self.data.is_some() && self.data == self.heartbeat
    }

    fn round_trip(&self) -> Duration {
        self.samples.iter().copied().min().unwrap_or_default()
    }

    /// Returns whether the link works. A connection that is replaced quickly does not count as a broken link.
    fn is_up(&self) -> bool {
        self.silence.is_some_and(|silence| silence < silence_max(self.round_trip()))
    }
}

fn silence_max(round_trip: Duration) -> Duration {
    SILENCE_MAX + SILENT_ROUND_TRIPS * round_trip
}

impl LinkMonitor {
    /// Creates the monitor of a replica without any link.
    pub fn new(me: ReplicaId) -> Self {
        Self {
            me,
            peers: BTreeMap::new(),
            reports: BTreeMap::new(),
            leader: None,
            linked_for: Duration::ZERO,
            epoch: None,
            pinged_at: None,
            outbox: Vec::new(),
        }
    }

    /// Sets the peer's run at the other end of the data link, or `None` if there is no link.
    pub fn set_data_link(&mut self, id: ReplicaId, run: Option<Run>, now: Instant) {
        self.peers.entry(id).or_default().data = run;
        self.ping(id, now);
    }

    /// Sets the peer's run at the other end of the heartbeat link, or `None` if there is no link over which to ping it.
    pub fn set_heartbeat_link(&mut self, id: ReplicaId, run: Option<Run>, now: Instant) {
        self.peers.entry(id).or_default().heartbeat = run;
        self.ping(id, now);
    }

    /// Sets the leader that this replica knows, which may be itself. The peers are told of a change at once.
    pub fn set_leader(&mut self, leader: Option<ReplicaId>, now: Instant) {
        if self.leader != leader {
            self.leader = leader;
            self.ping_all(now);
        }
    }

    /// The round-trip time to a peer, or zero if it was never measured.
    pub fn round_trip(&self, id: ReplicaId) -> Duration {
        self.peers.get(&id).map(MonitoredPeer::round_trip).unwrap_or_default()
    }

    /// Returns when [`LinkMonitor::tick`] is next due, or `None` if there has never been a peer to ping.
    pub fn next_tick(&self) -> Option<Instant> {
        Some(self.pinged_at.or(self.epoch)? + PING_INTERVAL)
    }

    /// Handles a line from a heartbeat connection if it is a ping, a pong or a report on links. Any other line is
    /// returned to the caller.
    pub fn handle(&mut self, from: ReplicaId, line: PeerLine, now: Instant) -> Option<PeerLine> {
        match line {
            PeerLine::Ping(stamp) => self.outbox.push((from, vec![PeerLine::Pong(stamp)])),
            PeerLine::Pong(stamp) => self.on_pong(from, stamp, now),
            PeerLine::Links(report) => {
                if report.from != self.me {
                    self.reports.insert(report.from, (report, Duration::ZERO));
                }
            }
            other => return Some(other),
        }
        None
    }

    fn on_pong(&mut self, from: ReplicaId, stamp: u64, now: Instant) {
        let elapsed = self.stamp(now).checked_sub(stamp).map(Duration::from_micros);
        let (Some(peer), Some(elapsed)) = (self.peers.get_mut(&from), elapsed) else { return };
        if peer.samples.len() == SAMPLES {
            peer.samples.pop_front();
        }
        peer.samples.push_back(elapsed.min(ROUND_TRIP_MAX));
        peer.silence = Some(Duration::ZERO);
    }

    /// Pings all peers if the ping interval has passed. Returns whether it did.
    pub fn tick(&mut self, now: Instant) -> bool {
        if self.next_tick().is_none_or(|due| now < due) {
            return false;
        }
        self.pinged_at = Some(now);
        self.age_by(PING_INTERVAL);
        self.ping_all(now);
        true
    }

    fn ping_all(&mut self, now: Instant) {
        for id in self.peers.keys().copied().collect::<Vec<_>>() {
            self.ping(id, now);
        }
    }

    fn age_by(&mut self, time: Duration) {
        for silence in self.peers.values_mut().filter_map(|peer| peer.silence.as_mut()) {
            *silence = silence.saturating_add(time);
        }
        let longest = self.peers.values().map(MonitoredPeer::round_trip).max().unwrap_or_default();
        self.reports.retain(|_, (_, age)| {
            *age += time;
            *age < silence_max(longest)
        });
        if self.peers.values().any(MonitoredPeer::is_up) {
            self.linked_for = self.linked_for.saturating_add(time);
        } else {
            // When an outage of this site ends, its links come back one after the other. The later ones are not broken.
            self.linked_for = Duration::ZERO;
            for peer in self.peers.values_mut() {
                peer.silence = None;
            }
        }
    }

    fn ping(&mut self, id: ReplicaId, now: Instant) {
        if !self.peers.get(&id).is_some_and(MonitoredPeer::is_connected) {
            return;
        }
        let mut lines = vec![PeerLine::Ping(self.stamp(now)), PeerLine::Links(self.own_report())];
        // Only first-hand reports are passed on, so none can circle after its author has died.
        let is_reached = |from: ReplicaId| self.peers.get(&from).is_some_and(MonitoredPeer::is_up);
        let reports = self.reports.values().map(|(report, _)| report);
        let complaints = reports.filter(|report| report.from != id && report.misses(id) && is_reached(report.from));
        lines.extend(complaints.cloned().map(PeerLine::Links));
        self.outbox.push((id, lines));
    }

    fn stamp(&mut self, now: Instant) -> u64 {
        let epoch = *self.epoch.get_or_insert(now);
        u64::try_from(now.duration_since(epoch).as_micros()).unwrap_or(u64::MAX)
    }

    fn own_report(&self) -> LinkReport {
        let link = |(id, peer): (&ReplicaId, &MonitoredPeer)| PeerLink {
            peer: *id,
            is_up: peer.is_up(),
            round_trip_ms: u64::try_from(peer.round_trip().as_millis()).unwrap_or(u64::MAX),
        };
        let is_reached = |id: &ReplicaId| *id == self.me || self.peers.get(id).is_some_and(MonitoredPeer::is_connected);
        LinkReport {
            from: self.me,
            leader: self.leader.filter(is_reached),
            is_complete: self.linked_for >= LINKING_TIME,
            links: self.peers.iter().filter(|(_, peer)| peer.silence.is_some()).map(link).collect(),
        }
    }

    /// Takes the lines that are to be sent over the heartbeat connections.
    pub fn take_lines(&mut self) -> Vec<(ReplicaId, Vec<PeerLine>)> {
        std::mem::take(&mut self.outbox)
    }

    /// The present state of all links.
    pub fn map(&self) -> LinkMap {
        let working = self.peers.iter().filter(|(_, peer)| peer.is_connected() && peer.is_up());
        let others = self.reports.iter().map(|(id, (report, age))| {
            let leader = report.leader.filter(|_| *age <= LEADER_VALID_FOR);
            (*id, LinkReport { leader, ..report.clone() })
        });
        LinkMap {
            round_trips: working.map(|(id, peer)| (*id, peer.round_trip())).collect(),
            reports: others.chain([(self.me, self.own_report())]).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::Boot;

    const RUN: Run = Run { boot: Boot(1), nonce: 7 };
    const DELAY: Duration = Duration::from_millis(10);

    /// Three monitors. Each line takes [`DELAY`], and is lost if its pair is blocked.
    struct Mesh {
        monitors: Vec<LinkMonitor>,
        blocked: Vec<(u16, u16)>,
        now: Instant,
    }

    impl Mesh {
        fn new(blocked: &[(u16, u16)]) -> Self {
            let now = Instant::now();
            let mut monitors: Vec<_> = (1..=3).map(|id| LinkMonitor::new(ReplicaId(id))).collect();
            for monitor in &mut monitors {
                let me = monitor.me;
                for peer in (1..=3).map(ReplicaId).filter(|peer| *peer != me) {
                    monitor.set_data_link(peer, Some(RUN), now);
                    monitor.set_heartbeat_link(peer, Some(RUN), now);
                }
            }
            Self { monitors, blocked: blocked.to_vec(), now }
        }

        /// Runs for so many milliseconds. Returns the most cuts that replica 1 knew of at any time.
        fn run(&mut self, millis: u32) -> usize {
            let mut most = 0;
            for _ in 0..millis / 10 {
                self.now += DELAY;
                let sent: Vec<_> = self.monitors.iter_mut().map(|monitor| (monitor.me, monitor.take_lines())).collect();
                for (from, (to, lines)) in
                    sent.into_iter().flat_map(|(from, all)| all.into_iter().map(move |it| (from, it)))
                {
                    if !self.blocked.contains(&(from.0.min(to.0), from.0.max(to.0))) {
                        for line in lines {
                            assert_eq!(self.monitors[usize::from(to.0) - 1].handle(from, line, self.now), None);
                        }
                    }
                }
                for monitor in &mut self.monitors {
                    _ = monitor.tick(self.now);
                }
                most = most.max(self.cuts(1).len());
            }
            most
        }

        fn cuts(&self, id: usize) -> Vec<(u16, u16)> {
            self.monitors[id - 1].map().cuts().map(|(low, high)| (low.0, high.0)).collect()
        }
    }

    #[test]
    fn all_replicas_learn_of_a_cut_within_two_seconds_and_of_its_repair() {
        let mut mesh = Mesh::new(&[]);
        mesh.run(500);
        assert_eq!(mesh.monitors[0].map().round_trip(ReplicaId(3)), 2 * DELAY);
        mesh.blocked = vec![(1, 2)];
        mesh.run(2_000);
        assert_eq!([1, 2, 3].map(|id| mesh.cuts(id)), [[(1, 2)]; 3]);
        mesh.blocked.clear();
        mesh.run(1_000);
        assert!((1..=3).all(|id| mesh.cuts(id).is_empty()));
    }

    #[test]
    fn a_link_that_never_came_up_is_cut_after_the_time_for_linking() {
        let mut mesh = Mesh::new(&[(1, 2)]);
        assert_eq!(mesh.run(4_000), 0);
        assert_eq!(mesh.run(2_000), 1);
    }

    #[test]
    fn a_site_that_goes_dark_and_comes_back_link_by_link_causes_no_cut() {
        let mut mesh = Mesh::new(&[]);
        mesh.run(6_000);
        mesh.blocked = vec![(1, 2), (2, 3)];
        assert_eq!(mesh.run(10_000), 0);
        mesh.blocked = vec![(1, 2)];
        assert_eq!(mesh.run(3_000), 0);
    }

    #[test]
    fn a_short_stall_or_a_pause_of_all_processes_breaks_no_link() {
        let mut mesh = Mesh::new(&[]);
        mesh.run(6_000);
        mesh.blocked = vec![(1, 2)];
        assert_eq!(mesh.run(700), 0);
        mesh.blocked.clear();
        mesh.now += Duration::from_secs(60);
        assert_eq!(mesh.run(2_000), 0);
    }

    #[test]
    fn the_leader_of_a_peer_that_has_fallen_silent_is_soon_forgotten() {
        let mut mesh = Mesh::new(&[]);
        mesh.monitors[2].set_leader(Some(ReplicaId(3)), mesh.now);
        mesh.run(1_000);
        assert_eq!(mesh.monitors[0].map().leader_of_peers(ReplicaId(1)), Some(ReplicaId(3)));
        mesh.blocked = vec![(1, 3), (2, 3)];
        mesh.run(800);
        assert_eq!(mesh.monitors[0].map().leader_of_peers(ReplicaId(1)), None);
    }

    #[test]
    fn a_peer_is_pinged_only_while_both_links_lead_to_the_same_run() {
        let mut monitor = LinkMonitor::new(ReplicaId(1));
        let now = Instant::now();
        monitor.set_heartbeat_link(ReplicaId(2), Some(RUN), now);
        monitor.set_data_link(ReplicaId(2), None, now);
        // Its successor has the heartbeat connection already, and the data connection is still that of this run.
        monitor.set_heartbeat_link(ReplicaId(3), Some(Run { boot: Boot(2), ..RUN }), now);
        monitor.set_data_link(ReplicaId(3), Some(RUN), now);
        monitor.tick(now + PING_INTERVAL);
        assert_eq!(monitor.take_lines(), []);
    }
}
