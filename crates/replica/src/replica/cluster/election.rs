//! When to campaign. Pure: the time and the random numbers are arguments.
//!
//! - A follower that hears no leader for the shortest election timeout counts the leader as *lost*: it may grant pre-votes.
//! - At a random time between the shortest and the longest timeout it campaigns itself. The *rank delay* comes on top: a few
//!   milliseconds for each living replica with a lower id. So the lowest living one usually goes first. The replicas of
//!   `avoid_as_leader` come after all others.
//! - The pre-vote changes nothing, so it overlaps the random part of the timeout: it begins a round trip earlier.
//! - When the connection to the leader has ended, and nothing there answers for its process, that is *evidence* that it is
//!   gone. Then the leader is lost at once, and only the rank delay is left. Other voters find the evidence a moment earlier or
//!   later, so the first try may be refused, and is repeated a few times in quick succession.
//! - A learner never campaigns, but may grant votes.
//! - A leader checks after each longest timeout whether a quorum still answers.
//! - Each term without a winner doubles the next pauses, up to a limit: votes have to be on disks, which may take longer than
//!   a timeout that was chosen for healthy ones.
//! - The configured times are minimums. Each wait also includes the measured round trips that it depends on.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use plainsong_consensus::{NodeRole, NodeStatus, ReplicaId};

use crate::replica::events::{Event, ToElection};

/// The delay for each living replica with a lower id.
const RANK_STEP: Duration = Duration::from_millis(5);
/// The pause between tries while there is evidence that the leader is gone.
const EVIDENCE_RETRY: Duration = Duration::from_millis(15);
/// The number of tries on one piece of evidence. Then the random timeouts take over.
const EVIDENCE_TRIES: u32 = 10;
/// A candidate waits this long for votes, plus two round trips, before it tries again.
const VOTING_TIME: Duration = Duration::from_millis(60);
/// The time for votes grows to this many times [`VOTING_TIME`]: to that of a few very slow fsyncs.
const BACKOFF_MAX: u32 = 16;
/// Random timeouts grow to this many times their length. They are longer to begin with, and a vote can also be lost by a bad
/// link.
const TIMEOUT_BACKOFF_MAX: u32 = 4;

/// The election timers of a replica. They decide when the leader counts as lost, when to campaign, and when a leader checks its quorum.
#[derive(Clone, Debug)]
pub struct ElectionTimers {
    me: ReplicaId,
    min: Duration,
    max: Duration,
    living: BTreeSet<ReplicaId>,
    avoided: Vec<ReplicaId>,
    round_trips: BTreeMap<ReplicaId, Duration>,
    status: Option<NodeStatus>,
    lost_at: Option<Instant>,
    campaign_at: Option<Instant>,
    check_at: Option<Instant>,
    /// The number of quick campaigns that are left after evidence that the leader is gone. `gone` is that leader.
    evidence: u32,
    gone: Option<ReplicaId>,
    /// The factor for pauses: 1 while there is a leader, doubled with every term without one.
    backoff: u32,
}

impl ElectionTimers {
    /// Creates the timers of a replica that has heard of no other. `min` and `max` bound the random election timeout.
    pub fn new(me: ReplicaId, min: Duration, max: Duration) -> Self {
        Self {
            me,
            min,
            max,
            living: BTreeSet::from([me]),
            avoided: Vec::new(),
            round_trips: BTreeMap::new(),
            status: None,
            lost_at: None,
            campaign_at: None,
            check_at: None,
            evidence: 0,
            gone: None,
            backoff: 1,
        }
    }

    /// Makes the `avoided` replicas the last to campaign.
    #[must_use]
    pub fn avoiding(self, avoided: Vec<ReplicaId>) -> Self {
        Self { avoided, ..self }
    }

    /// Updates the timers for an event. `random` is between 0 and 1.
    pub fn handle(&mut self, now: Instant, message: ToElection, random: f64) {
        match message {
            ToElection::LeaderHeard => self.on_leader_heard(now, random),
            ToElection::NodeStatus(status) => self.set_status(now, status, random),
            ToElection::CampaignSoon => {
                let soon = now + self.rank_delay();
                if self.may_campaign() {
                    self.campaign_at = Some(self.campaign_at.map_or(soon, |at| at.min(soon)));
                }
            }
            ToElection::PreVoteGranted => {
                // The candidate's request for a vote arrives after one round trip. A campaign before that would split the votes.
                let request_due = now + EVIDENCE_RETRY + 3 * self.longest_round_trip() / 2 + self.rank_delay();
                self.campaign_at = self.campaign_at.map(|at| at.max(request_due));
            }
            ToElection::RoundTrips(round_trips) => self.round_trips = round_trips,
            ToElection::Living(living) => self.living = living,
            ToElection::Gone(id, run) => {
                if self.status.is_some_and(|status| status.leader == Some(id)) {
                    log::info!("the leader, replica {id} (boot {}), is gone", run.boot);
                    self.on_leader_gone(id, now);
                }
            }
        }
    }

    /// Restarts the timers after a sign of the leader, or after a vote was given.
    ///
    /// With evidence, messages of the leader that arrive late do not restart the timers. They can wait in the socket of its data
    /// link while its heartbeat link has ended, and would delay the election by a quarter of a second.
    ///
    /// A candidate ignores these signs: its new status has set the time of the next campaign. Its own vote is reported after
    /// that status. If the vote restarted the timers, a tie would last for half a second.
    fn on_leader_heard(&mut self, now: Instant, random: f64) {
        let ignores_leader = |status: NodeStatus| matches!(status.role, NodeRole::Leader | NodeRole::Candidate);
        if self.evidence == 0 && !self.status.is_none_or(ignores_leader) {
            self.start(now, random);
        }
    }

    fn start(&mut self, now: Instant, random: f64) {
        // A lost packet delays heartbeats by a whole round trip, and the campaign allows for that. Half is enough for a voter, because it
        // only confirms what the candidate has seen.
        self.lost_at = Some(now + self.min + self.leader_round_trip() / 2);
        if self.may_campaign() {
            self.campaign_at = Some(now + self.random_timeout(random));
        }
    }

    /// Adjusts the timers after a change of role, term or leader.
    fn set_status(&mut self, now: Instant, status: NodeStatus, random: f64) {
        let before = self.status.replace(status);
        if matches!(status.role, NodeRole::Leader | NodeRole::Learner) {
            // The evidence has served. If it were kept, a leader that steps down in the same term would be deaf to the next one, and
            // campaign against it.
            self.evidence = 0;
            self.gone = None;
        }
        if status.leader.is_some() {
            self.backoff = 1;
        }
        match status.role {
            NodeRole::Leader => {
                self.lost_at = None;
                self.campaign_at = None;
                if before.map(|s| s.role) != Some(NodeRole::Leader) {
                    self.check_at = Some(now + self.check_interval());
                }
            }
            NodeRole::Learner => {
                // A newer log than its own may name it a voter:
                //   1. replica 1 is wiped, and comes back; 2 and 3 remove its old life and commit the new one;
                //   2. before 1 hears of that, its leader, 3, is lost for good: 1 and 2 are a majority of the voters;
                //   3. if the leader never counted as lost, 1 would refuse 2 its vote for ever.
                self.campaign_at = None;
                self.check_at = None;
                if self.lost_at.is_none() {
                    self.start(now, random);
                }
            }
            NodeRole::Follower | NodeRole::Candidate => {
                self.check_at = None;
                let later = before.is_none_or(|before| before.term < status.term);
                if later && status.role == NodeRole::Candidate {
                    // Its votes have to be on disks. If it campaigned again before, a new term would void them, and with slow disks
                    // no vote would ever be counted. The random part separates two candidates whose slow disks keep them in step.
                    let apart = (VOTING_TIME * (self.backoff - 1)).mul_f64(random.clamp(0.0, 1.0));
                    let voting_time = VOTING_TIME * self.backoff + 2 * self.longest_round_trip();
                    self.campaign_at = Some(now + voting_time + apart + self.rank_delay());
                } else if later || status.leader.is_some_and(|leader| Some(leader) != self.gone) {
                    self.evidence = 0;
                }
                if self.campaign_at.is_none() || self.evidence == 0 && status.role == NodeRole::Follower {
                    self.start(now, random);
                }
                if later && status.leader.is_none() {
                    self.backoff = BACKOFF_MAX.min(self.backoff * 2);
                }
                if before.map(|s| s.role) == Some(NodeRole::Learner) && status.leader.is_none() {
                    // The cluster was founded a moment ago: there is no leader to wait for.
                    self.campaign_at = Some(now + EVIDENCE_RETRY + self.rank_delay());
                }
            }
        }
    }

    fn on_leader_gone(&mut self, leader: ReplicaId, now: Instant) {
        if self.may_campaign() && self.evidence == 0 {
            self.evidence = EVIDENCE_TRIES;
            self.gone = Some(leader);
            self.lost_at = Some(now);
            self.campaign_at = Some(now + self.rank_delay());
        }
    }

    /// Returns the events that are due at `now`. Call it again at the time that [`ElectionTimers::next`] returns.
    pub fn due(&mut self, now: Instant, random: f64) -> Vec<Event> {
        let mut due = Vec::new();
        if self.lost_at.take_if(|at| *at <= now).is_some() {
            due.push(Event::LeaderLost);
        }
        if self.campaign_at.is_some_and(|at| at <= now) {
            self.evidence = self.evidence.saturating_sub(1);
            // Distant voters find the evidence later, so the tries are spread over more than a round trip.
            let retry = EVIDENCE_RETRY + self.longest_round_trip() / 8 + self.rank_delay();
            self.campaign_at = Some(now + if self.evidence > 0 { retry } else { self.random_timeout(random) });
            due.push(Event::Campaign);
        }
        if self.check_at.is_some_and(|at| at <= now) {
            self.check_at = Some(now + self.check_interval());
            due.push(Event::QuorumCheckDue);
        }
        due
    }

    /// Returns the time at which the next timer is due, or `None` if none is set.
    pub fn next(&self) -> Option<Instant> {
        [self.lost_at, self.campaign_at, self.check_at].into_iter().flatten().min()
    }

    fn may_campaign(&self) -> bool {
        self.status.is_some_and(|s| matches!(s.role, NodeRole::Follower | NodeRole::Candidate))
    }

    fn random_timeout(&self, random: f64) -> Duration {
        let random_part = (self.max - self.min).mul_f64(random.clamp(0.0, 1.0));
        let pause = self.min + random_part.saturating_sub(self.pre_vote_time());
        pause * self.backoff.min(TIMEOUT_BACKOFF_MAX) + self.leader_round_trip() + self.rank_delay()
    }

    /// Returns the least time that a pre-vote against the leader takes. Without a leader it returns zero: an election has failed, and the
    /// next one needs all of the random part to separate the candidates.
    fn pre_vote_time(&self) -> Duration {
        let Some(leader) = self.status.and_then(|status| status.leader) else { return Duration::ZERO };
        let others = self.round_trips.iter().filter(|(id, _)| **id != leader);
        others.map(|(_, round_trip)| *round_trip).min().unwrap_or_default()
    }

    fn check_interval(&self) -> Duration {
        self.max + 2 * self.longest_round_trip()
    }

    fn longest_round_trip(&self) -> Duration {
        self.round_trips.values().copied().max().unwrap_or_default()
    }

    /// Returns the round trip to the leader, by which a lost packet delays its heartbeats. Without a leader it returns the longest round
    /// trip, because any peer may become the next one.
    fn leader_round_trip(&self) -> Duration {
        let to_leader = self.status.and_then(|status| self.round_trips.get(&status.leader?));
        to_leader.copied().unwrap_or_else(|| self.longest_round_trip())
    }

    fn rank_delay(&self) -> Duration {
        let rank = |id: &ReplicaId| (self.avoided.contains(id), *id);
        let lower = self.living.iter().filter(|id| rank(id) < rank(&self.me)).count();
        // The pre-vote of a replica that is not avoided needs time to get here.
        let gives_way = self.avoided.contains(&self.me) && lower > 0;
        let head_start = if gives_way { self.longest_round_trip() } else { Duration::ZERO };
        RANK_STEP * u32::try_from(lower).unwrap_or(u32::MAX) + head_start
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::{Boot, Run, Term};

    const MIN: Duration = Duration::from_millis(250);
    const MAX: Duration = Duration::from_millis(500);

    fn status(role: NodeRole, term: u64, leader: Option<u16>) -> NodeStatus {
        NodeStatus { role, term: Term(term), leader: leader.map(ReplicaId) }
    }

    /// Returns the timers of a follower of replica 1 in term 3, with five living replicas.
    fn follower(me: u16, now: Instant) -> ElectionTimers {
        let mut timers = ElectionTimers::new(ReplicaId(me), MIN, MAX);
        timers.living = (1..=5).map(ReplicaId).collect();
        timers.set_status(now, status(NodeRole::Follower, 3, Some(1)), 0.5);
        timers
    }

    fn is_gone(timers: &mut ElectionTimers, id: u16, now: Instant) {
        timers.handle(now, ToElection::Gone(ReplicaId(id), Run { boot: Boot(1), nonce: 7 }), 0.5);
    }

    fn due(timers: &mut ElectionTimers, now: Instant, random: f64) -> String {
        format!("{:?}", timers.due(now, random))
    }

    #[test]
    fn a_silent_leader_counts_as_lost_before_followers_campaign_by_rank() {
        let start = Instant::now();
        let mut timers = follower(3, start);
        for beat in 1..20 {
            assert!(timers.due(start + beat * MIN / 5, 0.1).is_empty(), "the leader is heard");
            timers.on_leader_heard(start + beat * MIN / 5, 0.0);
        }
        let last = start + 19 * MIN / 5;
        assert_eq!(due(&mut timers, last + MIN, 0.5), "[LeaderLost]");
        assert_eq!(timers.next(), Some(last + MIN + 2 * RANK_STEP));
        assert_eq!(due(&mut timers, last + MIN + 2 * RANK_STEP, 0.5), "[Campaign]");
        assert!(timers.due(last + MIN + 2 * RANK_STEP, 0.5).is_empty(), "once");
    }

    #[test]
    fn only_evidence_of_the_leaders_death_triggers_a_few_immediate_campaigns() {
        let start = Instant::now();
        let mut timers = follower(2, start);
        timers.living = (2..=5).map(ReplicaId).collect();
        is_gone(&mut timers, 3, start);
        assert_eq!(due(&mut timers, start, 0.5), "[]", "3 does not lead");
        is_gone(&mut timers, 1, start);
        is_gone(&mut timers, 1, start);
        assert_eq!(due(&mut timers, start, 0.5), "[LeaderLost, Campaign]");
        let mut now = start;
        for _ in 1..EVIDENCE_TRIES {
            now += EVIDENCE_RETRY;
            assert_eq!(due(&mut timers, now, 0.0), "[Campaign]");
        }
        assert_eq!(timers.next(), Some(now + MIN), "then the random timeouts");
    }

    #[test]
    fn a_leader_checks_its_quorum_and_does_not_campaign() {
        let start = Instant::now();
        let mut timers = follower(1, start);
        timers.set_status(start, status(NodeRole::Leader, 3, Some(1)), 0.5);
        timers.handle(start, ToElection::CampaignSoon, 0.5);
        assert_eq!(timers.next(), Some(start + MAX));
        assert_eq!(due(&mut timers, start + MAX, 0.5), "[QuorumCheckDue]");
        timers.set_status(start + MAX, status(NodeRole::Leader, 3, Some(1)), 0.5);
        assert_eq!(timers.next(), Some(start + 2 * MAX));
    }

    #[test]
    fn late_messages_of_a_dead_leader_do_not_delay_its_successor() {
        let start = Instant::now();
        let mut timers = follower(2, start);
        is_gone(&mut timers, 1, start);
        assert_eq!(due(&mut timers, start, 0.5), "[LeaderLost]");
        let soon = Some(start + RANK_STEP);
        timers.on_leader_heard(start, 0.5);
        assert_eq!(timers.next(), soon);
        timers.set_status(start, status(NodeRole::Candidate, 3, None), 0.5);
        assert_eq!(timers.next(), soon, "a pre-vote changes nothing");
        timers.set_status(start, status(NodeRole::Follower, 3, Some(1)), 0.5);
        assert_eq!(timers.next(), soon, "nor does a late append");
        timers.set_status(start, status(NodeRole::Candidate, 4, None), 0.5);
        assert_eq!(timers.next(), Some(start + VOTING_TIME + RANK_STEP), "votes are being counted");
        timers.set_status(start, status(NodeRole::Follower, 4, Some(3)), 0.0);
        timers.due(start + MIN, 0.0);
        assert_eq!(timers.next(), Some(start + MIN + RANK_STEP), "there is a leader");
    }

    #[test]
    fn failed_campaigns_back_off_exponentially() {
        let start = Instant::now();
        let mut timers = follower(1, start);
        let mut now = start + MIN;
        let mut pauses = Vec::new();
        timers.due(now, 0.0);
        for term in 4..12 {
            timers.set_status(now, status(NodeRole::Candidate, term, None), 0.0);
            let next = timers.next().expect("it campaigns again");
            pauses.push(next - now);
            now = next;
            timers.due(now, 0.0);
        }
        assert_eq!(pauses[..4], [1, 2, 4, 8].map(|factor| VOTING_TIME * factor));
        assert_eq!(pauses.last(), Some(&(VOTING_TIME * BACKOFF_MAX)));
        timers.set_status(now, status(NodeRole::Follower, 11, Some(2)), 0.0);
        assert_eq!(timers.next(), Some(now + MIN), "there is a leader");
    }

    #[test]
    fn two_candidates_with_slow_disks_do_not_campaign_together_for_ever() {
        let start = Instant::now();
        let [first, second] = [0.1, 0.9].map(|random| {
            let mut timers = follower(1, start);
            for term in 4..12 {
                timers.set_status(start, status(NodeRole::Candidate, term, None), random);
            }
            timers.campaign_at.expect("it campaigns again")
        });
        assert!(second - first > VOTING_TIME * BACKOFF_MAX / 2, "an fsync of 0.4 s lies between them");
    }

    #[test]
    fn a_candidates_own_vote_does_not_prolong_a_tie() {
        let start = Instant::now();
        let mut timers = follower(2, start);
        timers.due(start + 2 * MAX, 0.5);
        timers.set_status(start + 2 * MAX, status(NodeRole::Candidate, 4, None), 0.5);
        timers.on_leader_heard(start + 2 * MAX, 0.5);
        assert_eq!(timers.next(), Some(start + 2 * MAX + VOTING_TIME + RANK_STEP));
    }

    #[test]
    fn a_leader_elected_on_evidence_campaigns_again_after_stepping_down() {
        let start = Instant::now();
        let mut timers = follower(2, start);
        is_gone(&mut timers, 1, start);
        timers.set_status(start, status(NodeRole::Leader, 3, Some(2)), 0.5);
        timers.set_status(start + MAX, status(NodeRole::Follower, 3, None), 0.0);
        assert_eq!(timers.next(), Some(start + MAX + MIN), "the leader is lost, and then it campaigns");
        timers.on_leader_heard(start + MAX + MIN / 2, 0.0);
        assert_eq!(timers.next(), Some(start + MAX + MIN / 2 + MIN), "a vote that it gives counts again");
    }

    #[test]
    fn a_learner_grants_votes_and_does_not_campaign_until_it_votes_itself() {
        let start = Instant::now();
        let mut timers = ElectionTimers::new(ReplicaId(2), MIN, MAX);
        timers.set_status(start, status(NodeRole::Learner, 3, Some(1)), 0.5);
        timers.on_leader_heard(start + MIN, 0.5);
        is_gone(&mut timers, 1, start + MIN);
        timers.handle(start + MIN, ToElection::CampaignSoon, 0.5);
        assert!(timers.due(start + MIN, 0.5).is_empty());
        assert_eq!(due(&mut timers, start + 2 * MIN, 0.5), "[LeaderLost]");
        assert_eq!(timers.next(), None);
        timers.set_status(start, status(NodeRole::Follower, 3, None), 0.5);
        assert_eq!(timers.next(), Some(start + EVIDENCE_RETRY), "there is no leader to wait for");
    }

    #[test]
    fn waits_include_the_measured_round_trips() {
        let start = Instant::now();
        let near = Duration::from_millis(20);
        let far = Duration::from_millis(400);
        let mut timers = follower(2, start);
        timers.living = [ReplicaId(2)].into();
        timers.handle(start, ToElection::RoundTrips([(ReplicaId(1), near), (ReplicaId(3), far)].into()), 0.0);
        timers.on_leader_heard(start, 0.0);
        assert_eq!(timers.lost_at, Some(start + MIN + near / 2), "only the way to the leader counts");
        assert_eq!(timers.campaign_at, Some(start + MIN + near));
        timers.handle(start, ToElection::PreVoteGranted, 0.0);
        assert!(timers.campaign_at > Some(start + far), "the request for its vote is on its way");
        timers.set_status(start, status(NodeRole::Candidate, 4, None), 0.0);
        assert_eq!(timers.campaign_at, Some(start + VOTING_TIME + 2 * far));
        timers.set_status(start, status(NodeRole::Leader, 4, Some(2)), 0.0);
        assert_eq!(timers.next(), Some(start + MAX + 2 * far));
    }

    #[test]
    fn the_first_pre_vote_overlaps_only_the_random_part_of_the_timeout() {
        let start = Instant::now();
        let round_trip = Duration::from_millis(100);
        let mut timers = follower(2, start);
        timers.living = [ReplicaId(2)].into();
        timers.round_trips = [(ReplicaId(1), Duration::ZERO), (ReplicaId(3), round_trip)].into();
        assert_eq!([0.0, 0.3, 1.0].map(|random| timers.random_timeout(random)), [MIN, MIN, MAX - round_trip]);
        timers.set_status(start, status(NodeRole::Candidate, 3, None), 0.5);
        assert_eq!(timers.random_timeout(1.0), MAX + round_trip);
    }

    #[test]
    fn an_avoided_replica_campaigns_after_all_others() {
        let delay = |me| follower(me, Instant::now()).avoiding(vec![ReplicaId(2)]).rank_delay();
        assert_eq!([1, 3, 5, 2].map(delay), [0, 1, 3, 4].map(|rank| RANK_STEP * rank));
    }
}
