//! Which replicas are alive, and the evidence that one is not. This runs on the heartbeat thread, apart from everything that
//! clients and peers can flood. Pure: the time is an argument.
//!
//! - A replica is *alive* while its heartbeat link is up and, for a leader, while it answers heartbeats.
//! - A link that ends is evidence that a process is gone, so its address is probed. Unless the same run answers, the election
//!   timers are told.
//! - The *death* of a run is proven only when its host refuses connections, or another run answers. While the node waits for
//!   such a proof, this looks for it at every tick.
//! - Its [`LinkMonitor`] measures the links to all peers.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use plainsong_consensus::{Frame, Member, NodeRole, NodeStatus, ReplicaId, Run};

use crate::replica::events::{Event, ToElection, ToHeartbeat};
use crate::replica::network::map::LinkMap;
use crate::replica::network::monitor::LinkMonitor;
use crate::wire::PeerLine;

/// Linux waits at least this long before it sends a lost packet again.
const RETRANSMISSION_MIN: Duration = Duration::from_millis(200);

/// How much longer than configured a follower may be silent, because a lost packet delays all that follow it. A heartbeat and its answer
/// can both be lost. On a LAN, which hardly loses packets, this is next to nothing.
fn loss_allowance(round_trip: Duration) -> Duration {
    4 * round_trip + RETRANSMISSION_MIN.min(10 * round_trip)
}

/// What connecting to a replica's addresses shows about whether one particular process of that replica is still running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProbeResult {
    /// The probed process answers.
    Alive,
    /// The probed process has certainly exited: see [`judge`].
    Dead,
    /// Nothing is proven: there is no answer, or it does not come from a replica.
    Unknown,
}

/// The result of connecting to one address of a replica, when the probed process does not answer there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddressProbe {
    /// A different process of that replica answers, so the probed one has exited.
    Replaced,
    /// The host refuses the connection.
    Refused {
        /// Whether the probed process has answered at this address before.
        was_here: bool,
    },
    /// There is no answer, or it comes from an unrelated process.
    Nothing,
}

/// Decides whether a replica's process that answers at none of its addresses has certainly exited.
///
/// A process keeps its ports until it ends. So a refused connection proves a crash only where that process has answered
/// before, and only if all other addresses refuse, too. Otherwise:
///   1. Replica 3 moves, and replica 1 still has its old address.
///   2. The link between them breaks, and the old host refuses connections.
///   3. Replica 1 declares 3 dead, and continues without it, while 3 may do the same.
pub fn judge(probes: &[AddressProbe]) -> ProbeResult {
    let all_refuse = probes.iter().all(|probe| matches!(probe, AddressProbe::Refused { .. }));
    let was_there = probes.contains(&AddressProbe::Refused { was_here: true });
    let is_dead = probes.contains(&AddressProbe::Replaced) || all_refuse && was_there;
    if is_dead { ProbeResult::Dead } else { ProbeResult::Unknown }
}

/// Why this replica tests whether a peer's process is still running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The heartbeat connection to the process has just closed. The probe's answer counts only if it comes at once.
    LinkEnded,
    /// The consensus node is waiting for proof that the process has exited.
    Watched,
}

impl Reason {
    /// Returns how long to wait for the probe's answer.
    pub fn timeout(self) -> Duration {
        match self {
            // A process that dies closes its descriptors one by one. So its port may accept a connection when its heartbeat link
            // has ended, but no handshake follows. A distant replica cannot answer in this time. That is intended: waiting for it would
            // delay every failover, and a campaign against a living leader is refused.
            Self::LinkEnded => Duration::from_millis(10),
            // A handshake ends by itself.
            Self::Watched => Duration::MAX,
        }
    }
}

/// An action that the liveness tracker asks the heartbeat thread to carry out.
#[derive(Debug)]
pub enum LivenessAction {
    /// Pass this event to the replica.
    Replica(Event),
    /// Pass this message to the election timers.
    Election(ToElection),
    /// Send these lines over the heartbeat link, if it is up and has room for them.
    Send(ReplicaId, Vec<PeerLine>),
    /// Connect to the replica's addresses to test whether this process of it is still running, and report the result.
    Probe(Member, Run, Reason),
}

/// Tracks which replicas are alive, from their heartbeat links, and decides when to probe for proof that one has died.
#[derive(Debug)]
pub struct Liveness {
    me: ReplicaId,
    /// The silence after which a leader stops counting a replica as alive.
    silence_max: Duration,
    links: BTreeMap<ReplicaId, WatchedPeer>,
    leads: bool,
    /// A round was requested and not yet handled: if the replica hangs, it sends no heartbeats, and collects no ticks.
    tick_pending: bool,
    /// Whether a read waits for the answers to the last round. Each answer is then passed on at once.
    is_awaited: bool,
    /// Answers to a round for which no read waits. They go with the next tick, because each wakes the serving thread.
    answers: Vec<(Member, Vec<PeerLine>)>,
    living: BTreeSet<ReplicaId>,
    /// The runs for whose death the node needs proof, and the replicas that are being probed for it.
    watched: Vec<(Member, Run)>,
    probing: BTreeSet<ReplicaId>,
    monitor: LinkMonitor,
    /// The state of the links that the replica and the election timers were told last.
    published: LinkMap,
    actions: Vec<LivenessAction>,
}

#[derive(Clone, Copy, Debug)]
struct WatchedPeer {
    member: Member,
    run: Run,
    heard_at: Instant,
}

impl Liveness {
    /// Creates a tracker without any heartbeat link. A leader counts a replica as alive until it has been silent for `silence_max`.
    pub fn new(me: ReplicaId, silence_max: Duration) -> Self {
        Self {
            me,
            silence_max,
            links: BTreeMap::new(),
            leads: false,
            tick_pending: false,
            is_awaited: false,
            answers: Vec::new(),
            living: BTreeSet::new(),
            watched: Vec::new(),
            probing: BTreeSet::new(),
            monitor: LinkMonitor::new(me),
            published: LinkMap::default(),
            actions: Vec::new(),
        }
    }

    /// Takes the actions that have accumulated since the last call, in order.
    pub fn take_actions(&mut self) -> Vec<LivenessAction> {
        self.actions.extend(self.monitor.take_lines().into_iter().map(|(id, lines)| LivenessAction::Send(id, lines)));
        std::mem::take(&mut self.actions)
    }

    /// Returns whether [`Liveness::tick`] must be called after each heartbeat interval. An idle follower needs no
    /// ticks, so that its processor can sleep.
    pub fn needs_ticks(&self) -> bool {
        self.leads || !self.watched.is_empty()
    }

    /// Returns when [`Liveness::check_links`] must next be called to ping the peers.
    pub fn next_link_check(&self) -> Option<Instant> {
        self.monitor.next_tick()
    }

    /// Pings the peers, if that is due.
    pub fn check_links(&mut self, now: Instant) {
        if self.monitor.tick(now) {
            self.publish_links();
        }
    }

    fn publish_links(&mut self) {
        let map = self.monitor.map();
        if map.round_trips != self.published.round_trips {
            self.actions.push(LivenessAction::Election(ToElection::RoundTrips(map.round_trips.clone())));
        }
        if map != self.published {
            self.published = map.clone();
            self.actions.push(LivenessAction::Replica(Event::Links(map)));
        }
    }

    /// Records that the heartbeat link to `member` is up.
    pub fn link_up(&mut self, member: Member, run: Run, now: Instant) {
        self.flush_answers();
        self.monitor.set_heartbeat_link(member.id, Some(run), now);
        let before = self.links.insert(member.id, WatchedPeer { member, run, heard_at: now });
        if let Some(before) = before.filter(|before| before.run != run) {
            // A newer run of that replica is here before the end of the old link.
            self.actions.push(LivenessAction::Election(ToElection::Gone(member.id, before.run)));
        }
        self.update_living(now);
    }

    /// Records that the heartbeat link to a replica has ended, and asks for a probe of its process.
    pub fn link_down(&mut self, id: ReplicaId, now: Instant) {
        if let Some(link) = self.links.remove(&id) {
            self.flush_answers();
            self.actions.push(LivenessAction::Probe(link.member, link.run, Reason::LinkEnded));
            self.monitor.set_heartbeat_link(id, None, now);
            self.publish_links();
            self.update_living(now);
        }
    }

    /// Handles lines that arrived over the heartbeat link from `member`.
    pub fn on_lines(&mut self, member: Member, lines: Vec<PeerLine>, now: Instant) {
        let Some(link) = self.links.get_mut(&member.id).filter(|link| link.member == member) else { return };
        // Other changes wait for the next ping, because each one wakes the serving thread.
        let is_urgent = lines.iter().any(|line| match line {
            PeerLine::Pong(_) => !self.published.round_trips.contains_key(&member.id),
            PeerLine::Links(report) => {
                self.published.reports.get(&report.from).is_some_and(|it| it.leader != report.leader)
            }
            _ => false,
        });
        let lines: Vec<_> = lines.into_iter().filter_map(|line| self.monitor.handle(member.id, line, now)).collect();
        // Pings are no sign of life, because the heartbeat thread answers them even if the replica hangs.
        if !lines.is_empty() {
            link.heard_at = now;
            self.forward_lines(member, lines);
        }
        if is_urgent {
            self.publish_links();
        }
    }

    fn forward_lines(&mut self, member: Member, lines: Vec<PeerLine>) {
        if self.can_wait(member, &lines) {
            self.answers.push((member, lines));
        } else {
            self.notify_replica(Event::Lines(member, lines));
        }
    }

    /// Whether these lines may wait for the next tick. One answer of each peer can: a second one is to another round.
    fn can_wait(&self, member: Member, lines: &[PeerLine]) -> bool {
        let is_heartbeat_reply =
            |line: &PeerLine| matches!(line, PeerLine::Frame(Frame::HeartbeatReply { .. }) | PeerLine::Report(_));
        self.leads
            && !self.is_awaited
            && lines.iter().all(is_heartbeat_reply)
            && self.answers.iter().all(|(of, _)| *of != member)
    }

    /// Passes an event to the replica. Answers that wait go first, to keep the order.
    fn notify_replica(&mut self, event: Event) {
        self.flush_answers();
        self.actions.push(LivenessAction::Replica(event));
    }

    fn flush_answers(&mut self) {
        let lines = |(member, lines)| LivenessAction::Replica(Event::Lines(member, lines));
        self.actions.extend(self.answers.drain(..).map(lines));
    }

    fn update_living(&mut self, now: Instant) {
        let silence_max = |id| self.silence_max + loss_allowance(self.monitor.round_trip(id));
        let answers =
            |link: &WatchedPeer| !self.leads || now.duration_since(link.heard_at) <= silence_max(link.member.id);
        let mut living: BTreeSet<ReplicaId> =
            self.links.iter().filter(|(_, link)| answers(link)).map(|(id, _)| *id).collect();
        living.insert(self.me);
        if living != self.living {
            self.living = living.clone();
            self.notify_replica(Event::Living(living.clone()));
            self.actions.push(LivenessAction::Election(ToElection::Living(living)));
        }
    }

    /// Handles a message from the replica to the heartbeat thread.
    pub fn handle(&mut self, now: Instant, event: ToHeartbeat) {
        match event {
            ToHeartbeat::Heartbeats { lines, ticked, awaited } => {
                self.actions.extend(lines.into_iter().map(|(id, lines)| LivenessAction::Send(id, lines)));
                self.on_round_begun(ticked, awaited);
            }
            ToHeartbeat::NodeStatus(status) => self.set_status(status, now),
            ToHeartbeat::Watch(watched) => self.watched = watched,
            ToHeartbeat::DataLink(id, run) => self.monitor.set_data_link(id, run, now),
        }
    }

    fn set_status(&mut self, status: NodeStatus, now: Instant) {
        let leads = status.role == NodeRole::Leader;
        if leads && !self.leads {
            // Before this, there was no heartbeat to answer.
            for link in self.links.values_mut() {
                link.heard_at = now;
            }
        }
        self.leads = leads;
        self.monitor.set_leader(status.leader, now);
        self.flush_answers();
        self.update_living(now);
    }

    /// Records that a round of heartbeats has begun. `ticked` says that the last tick caused it, and `awaited` that a read waits for it.
    fn on_round_begun(&mut self, ticked: bool, awaited: bool) {
        self.tick_pending &= !ticked;
        self.is_awaited = awaited;
        if awaited {
            self.flush_answers();
        }
    }

    /// Handles the end of a heartbeat interval. Returns whether a round of heartbeats is due.
    pub fn tick(&mut self, now: Instant) -> bool {
        let is_due = self.leads && !self.tick_pending;
        if is_due {
            self.tick_pending = true;
            let answers = std::mem::take(&mut self.answers);
            self.actions.push(LivenessAction::Replica(Event::HeartbeatDue(answers)));
        }
        self.update_living(now);
        // This is repeated until there is a proof or a link: at first, a dying process may still hold its port.
        for (member, run) in self.watched.clone() {
            let linked = self.links.get(&member.id).is_some_and(|link| (link.member, link.run) == (member, run));
            if !linked && self.probing.insert(member.id) {
                self.actions.push(LivenessAction::Probe(member, run, Reason::Watched));
            }
        }
        is_due
    }

    /// Handles the result of testing whether the process `run` of `member` is still running.
    pub fn on_probe_result(&mut self, member: Member, run: Run, reason: Reason, result: ProbeResult) {
        if reason == Reason::Watched {
            self.probing.remove(&member.id);
        }
        if result == ProbeResult::Dead {
            self.notify_replica(Event::Dead(member, run));
        }
        if reason == Reason::LinkEnded && result != ProbeResult::Alive {
            self.actions.push(LivenessAction::Election(ToElection::Gone(member.id, run)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::{Boot, Incarnation, Index, Round, Term};

    const SILENCE_MAX: Duration = Duration::from_millis(250);
    const RUN: Run = Run { boot: Boot(1), nonce: 7 };

    fn member(id: u16) -> Member {
        Member { id: ReplicaId(id), incarnation: Incarnation(1) }
    }

    /// Replica 2 answers a heartbeat.
    fn answers(liveness: &mut Liveness, now: Instant) {
        let answer = Frame::HeartbeatReply { term: Term(1), round: Round(1), received: Index(0) };
        liveness.on_lines(member(2), vec![PeerLine::Frame(answer)], now);
    }

    /// A leader with a heartbeat link to replica 2.
    fn leader(now: Instant) -> Liveness {
        let mut liveness = Liveness::new(ReplicaId(1), SILENCE_MAX);
        liveness.link_up(member(2), RUN, now);
        liveness.set_status(NodeStatus { role: NodeRole::Leader, term: Term(1), leader: Some(ReplicaId(1)) }, now);
        liveness.take_actions();
        liveness
    }

    /// What was found, a word for each: an answer, a tick with so many answers, how many live, who is gone or dead, a probe.
    fn found(liveness: &mut Liveness) -> String {
        let word = |finding| match finding {
            LivenessAction::Replica(Event::Lines(..)) => "answer".to_owned(),
            LivenessAction::Replica(Event::HeartbeatDue(answers)) => format!("tick+{}", answers.len()),
            LivenessAction::Replica(Event::Dead(member, _)) => format!("dead:{}", member.id),
            LivenessAction::Election(ToElection::Gone(id, _)) => format!("gone:{id}"),
            LivenessAction::Election(ToElection::Living(living)) => format!("living:{}", living.len()),
            LivenessAction::Probe(member, ..) => format!("probe:{}", member.id),
            _ => String::new(),
        };
        let words: Vec<String> =
            liveness.take_actions().into_iter().map(word).filter(|word| !word.is_empty()).collect();
        words.join(" ")
    }

    #[test]
    fn an_answer_waits_for_the_tick_unless_a_read_waits_for_it() {
        let now = Instant::now();
        let mut liveness = leader(now);
        answers(&mut liveness, now);
        assert_eq!(found(&mut liveness), "", "no read waits for it");
        liveness.on_round_begun(true, true);
        assert_eq!(found(&mut liveness), "answer", "a read waits: what is known is told");
        answers(&mut liveness, now);
        assert_eq!(found(&mut liveness), "answer", "at once");
        liveness.on_round_begun(true, false);
        answers(&mut liveness, now);
        assert_eq!(found(&mut liveness), "", "the read was answered");
        answers(&mut liveness, now);
        assert_eq!(found(&mut liveness), "answer answer", "what came first is told first");
        answers(&mut liveness, now);
        assert!(liveness.tick(now));
        assert_eq!(found(&mut liveness), "tick+1");
        assert!(!liveness.tick(now), "the last tick was not handled");
    }

    #[test]
    fn a_follower_that_answers_no_heartbeat_is_not_alive_until_it_does() {
        let start = Instant::now();
        let mut liveness = leader(start);
        liveness.tick(start + SILENCE_MAX);
        assert_eq!(found(&mut liveness), "tick+0");
        let later = start + SILENCE_MAX + Duration::from_millis(1);
        liveness.tick(later);
        assert_eq!(found(&mut liveness), "living:1", "this replica alone");
        answers(&mut liveness, later);
        liveness.tick(later);
        assert_eq!(found(&mut liveness), "answer living:2");
    }

    #[test]
    fn a_distant_follower_may_be_silent_for_some_round_trips_more_but_its_pongs_do_not_count() {
        let start = Instant::now();
        let round_trip = Duration::from_millis(100);
        let mut liveness = leader(start);
        liveness.handle(start, ToHeartbeat::DataLink(ReplicaId(2), Some(RUN)));
        liveness.on_lines(member(2), vec![PeerLine::Pong(0)], start + round_trip);
        let limit = start + SILENCE_MAX + 4 * round_trip + RETRANSMISSION_MIN;
        liveness.tick(limit);
        assert_eq!(found(&mut liveness), "tick+0");
        liveness.tick(limit + Duration::from_millis(1));
        assert_eq!(found(&mut liveness), "living:1");
    }

    #[test]
    fn the_probe_after_a_broken_link_decides_whether_the_peer_is_alive_gone_or_dead() {
        for (result, evidence) in
            [(ProbeResult::Alive, ""), (ProbeResult::Unknown, "gone:2"), (ProbeResult::Dead, "dead:2 gone:2")]
        {
            let now = Instant::now();
            let mut liveness = leader(now);
            liveness.link_down(ReplicaId(2), now);
            assert_eq!(found(&mut liveness), "probe:2 living:1");
            liveness.on_probe_result(member(2), RUN, Reason::LinkEnded, result);
            assert_eq!(found(&mut liveness), evidence, "{result:?}");
        }
    }

    #[test]
    fn a_watched_run_is_probed_again_and_again_while_it_has_no_link() {
        let now = Instant::now();
        let mut liveness = leader(now);
        liveness.handle(now, ToHeartbeat::Watch(vec![(member(2), RUN), (member(3), RUN)]));
        liveness.tick(now);
        assert_eq!(found(&mut liveness), "tick+0 probe:3", "replica 2 is linked");
        liveness.tick(now);
        assert_eq!(found(&mut liveness), "", "one at a time");
        liveness.on_probe_result(member(3), RUN, Reason::Watched, ProbeResult::Unknown);
        liveness.tick(now);
        assert_eq!(found(&mut liveness), "probe:3");
    }

    #[test]
    fn a_refused_connection_proves_a_death_only_at_the_runs_address_and_if_all_probes_agree() {
        let here = AddressProbe::Refused { was_here: true };
        let elsewhere = AddressProbe::Refused { was_here: false };
        for (probes, evidence) in [
            (&[here][..], ProbeResult::Dead),
            (&[here, elsewhere], ProbeResult::Dead),
            (&[elsewhere, elsewhere], ProbeResult::Unknown),
            (&[here, AddressProbe::Nothing], ProbeResult::Unknown),
            (&[AddressProbe::Nothing, AddressProbe::Replaced], ProbeResult::Dead),
            (&[], ProbeResult::Unknown),
        ] {
            assert_eq!(judge(probes), evidence, "{probes:?}");
        }
    }
}
