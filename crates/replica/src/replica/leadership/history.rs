//! Which replica has led since when, and why the leader changed, as far as this replica has seen it. Pure: the time is an argument.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use chat::Millis;
use plainsong_consensus::{Frame, ReplicaId, Term};

use crate::wire::operator::{LeaderChange, Witness};

/// The maximum number of leader changes that a replica remembers.
const CHANGES_MAX: usize = 100;
/// A hand-over, and the stop that follows it, are over after this time. An avoided leader tries no more often: each try holds up
/// writes, and replicas with different configs would pass leadership back and forth.
const HAND_OVER_TIME: Duration = Duration::from_secs(10);
/// After a leader's crash, the end of its link can be noticed up to this long after the election.
const LINK_ENDS_WITHIN: Duration = Duration::from_secs(1);

/// The changes of leader that this replica has seen since it started, with their likely reasons.
#[derive(Debug, Default)]
pub struct LeadershipHistory {
    /// The leader changes, oldest first.
    changes: VecDeque<LeaderChange>,
    evidence: EndOfTerm,
    /// The previous leader, a deadline, and the reason that replaces that of the last change if its link ends before the deadline.
    if_gone: Option<(ReplicaId, Instant, String)>,
    /// When this replica last handed over because it is avoided.
    avoided_at: Option<Instant>,
}

/// The evidence for why the present leader's term is ending.
#[derive(Debug, Default)]
struct EndOfTerm {
    /// Why and when this replica, as the leader, began to hand over.
    own_reason: Option<(&'static str, Instant)>,
    /// Whether the leader has asked this replica to take over.
    was_asked: bool,
    /// Whether the link to the leader has ended, and no heartbeat has arrived over a new link since.
    is_gone: bool,
    /// Whether a replica has asked for pre-votes since the last heartbeat. A successor in a hand-over skips that step.
    is_missed: bool,
}

impl LeadershipHistory {
    /// The last known leader.
    pub fn leader(&self) -> Option<ReplicaId> {
        self.changes.back().map(|change| change.leader)
    }

    /// Iterates over the leader changes, oldest first.
    pub fn changes(&self) -> impl Iterator<Item = &LeaderChange> {
        self.changes.iter()
    }

    /// Returns whether this leader, which is in `avoid_as_leader`, should try to hand over now. If so, records the attempt.
    pub fn try_begin_hand_over(&mut self, now: Instant) -> bool {
        let is_due = self.avoided_at.is_none_or(|at| now >= at + HAND_OVER_TIME);
        if is_due {
            self.avoided_at = Some(now);
            self.record_hand_over("`avoid_as_leader` names it", now);
        }
        is_due
    }

    /// Records and logs that this leader is handing over, and why.
    pub fn record_hand_over(&mut self, why: &'static str, now: Instant) {
        if self.own_reason(now) != Some(why) {
            log::info!("this replica hands leadership over, because {why}");
            self.evidence.own_reason = Some((why, now));
        }
    }

    fn own_reason(&self, now: Instant) -> Option<&'static str> {
        self.evidence.own_reason.filter(|(_, at)| now < *at + HAND_OVER_TIME).map(|(why, _)| why)
    }

    /// Records what a consensus message shows about why the leader may change. A leader's last heartbeats can arrive after its link has
    /// ended.
    pub fn on_frame(&mut self, from: ReplicaId, frame: &Frame, is_linked: impl FnOnce() -> bool) {
        match frame {
            Frame::Heartbeat { .. } if Some(from) == self.leader() && (!self.evidence.is_gone || is_linked()) => {
                self.evidence.is_gone = false;
                self.evidence.is_missed = false;
            }
            Frame::PreVote { .. } => self.evidence.is_missed = true,
            Frame::TimeoutNow { .. } => self.evidence.was_asked = true,
            _ => {}
        }
    }

    /// Records that this replica is campaigning because it has not heard from the leader.
    pub fn record_leader_missed(&mut self) {
        self.evidence.is_missed = true;
    }

    /// Records that the link to `id` has ended. If that was the previous leader, it may correct the reason for the last change.
    pub fn link_down(&mut self, id: ReplicaId, now: Instant) {
        self.evidence.is_gone |= Some(id) == self.leader();
        if let Some((_, _, why)) = self.if_gone.take_if(|(before, until, _)| *before == id && now < *until)
            && let Some(change) = self.changes.back_mut()
        {
            log::info!("replica {} leads from term {} on: {why}", change.leader, change.term);
            change.why = why;
        }
    }

    /// Records that `leader` leads in `term`, with the likely reason for the change, unless that is already known.
    pub fn record_leader(&mut self, me: ReplicaId, leader: ReplicaId, term: Term, now: Instant, time: Millis) {
        if self.changes.back().is_some_and(|last| (last.leader, last.term) == (leader, term)) {
            return;
        }
        let reason = self.own_reason(now);
        let evidence = std::mem::take(&mut self.evidence);
        let seen = if leader == me { Witness::Successor } else { Witness::Follower };
        let ended = |before| format!("replica {before} ended, or its connection did");
        let stopped = |before| format!("replica {before} handed over, and stopped");
        self.if_gone = None;
        let (witness, why) = match (self.leader(), reason) {
            (None, _) if leader == me => (seen, format!("replica {me} started, and found no leader")),
            (None, _) => (Witness::Absent, "it led already when the replicas that answer started".to_owned()),
            (Some(_), Some(why)) => (Witness::Predecessor, format!("replica {me} handed over, because {why}")),
            // It may have missed several terms.
            (Some(before), None) if before == me && leader != me => {
                (Witness::Absent, format!("replica {me} lost its leadership"))
            }
            (Some(before), None) if evidence.is_gone && evidence.was_asked => (seen, stopped(before)),
            (Some(before), None) if evidence.is_gone => (seen, ended(before)),
            (Some(before), None) if evidence.is_missed && !evidence.was_asked => {
                self.if_gone = Some((before, now + LINK_ENDS_WITHIN, ended(before)));
                (seen, format!("replica {before} was silent: it hung, or lost contact with a majority"))
            }
            (Some(before), None) => {
                self.if_gone = Some((before, now + HAND_OVER_TIME, stopped(before)));
                (seen, format!("replica {before} handed over"))
            }
        };
        if witness != Witness::Absent {
            log::info!("replica {leader} leads from term {term} on: {why}");
        }
        if self.changes.len() == CHANGES_MAX {
            self.changes.pop_front();
        }
        self.changes.push_back(LeaderChange { term, leader, time, witness, why });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::{Index, Round};

    const ONE: ReplicaId = ReplicaId(1);
    const TWO: ReplicaId = ReplicaId(2);
    const BEAT: Frame = Frame::Heartbeat { term: Term(1), round: Round(1), commit: Index(0) };
    const PRE_VOTE: Frame = Frame::PreVote { term: Term(2), last: Index(1), last_term: Term(1) };

    /// What replica `me` says after replica 2 has followed replica 1.
    fn why(me: u16, between: impl Fn(&mut LeadershipHistory, Instant)) -> (Witness, String) {
        let mut leadership = LeadershipHistory::default();
        let now = Instant::now() + HAND_OVER_TIME;
        leadership.record_leader(ReplicaId(me), ONE, Term(1), now, Millis(7));
        between(&mut leadership, now);
        leadership.record_leader(ReplicaId(me), TWO, Term(2), now, Millis(7));
        let last = leadership.changes.pop_back().expect("a change");
        (last.witness, last.why)
    }

    #[test]
    fn a_follower_tells_a_crash_from_silence_and_from_a_hand_over() {
        let crash = why(3, |seen, now| {
            seen.on_frame(TWO, &PRE_VOTE, || true);
            seen.link_down(ONE, now);
            seen.on_frame(ONE, &BEAT, || false);
        });
        assert_eq!(crash, (Witness::Follower, "replica 1 ended, or its connection did".to_owned()));
        let silence = why(2, |seen, _| seen.record_leader_missed());
        assert!(silence.0 == Witness::Successor && silence.1.starts_with("replica 1 was silent"), "{silence:?}");
        let after_old_trouble = why(3, |seen, now| {
            seen.on_frame(TWO, &PRE_VOTE, || true);
            seen.link_down(ONE, now);
            seen.on_frame(ONE, &BEAT, || true);
        });
        assert_eq!(after_old_trouble.1, "replica 1 handed over");
    }

    #[test]
    fn an_old_failed_handover_is_not_given_as_the_reason_for_a_change() {
        let fresh = why(1, |seen, now| seen.record_hand_over("it stops", now));
        assert_eq!(fresh, (Witness::Predecessor, "replica 1 handed over, because it stops".to_owned()));
        assert_eq!(why(1, |seen, now| seen.record_hand_over("it stops", now - HAND_OVER_TIME)).0, Witness::Absent);
    }

    #[test]
    fn only_the_newest_changes_are_kept() {
        let mut leadership = LeadershipHistory::default();
        let now = Instant::now();
        for term in 1..=150 {
            leadership.record_leader(ONE, TWO, Term(term), now, Millis(7));
        }
        assert_eq!((leadership.changes.len(), leadership.changes[0].term), (CHANGES_MAX, Term(51)));
    }

    #[test]
    fn replicas_that_avoid_themselves_pass_leadership_on_only_now_and_then() {
        let mut leadership = LeadershipHistory::default();
        let now = Instant::now();
        let tries = [0, 1, 9, 10].map(|seconds| leadership.try_begin_hand_over(now + Duration::from_secs(seconds)));
        assert_eq!(tries, [true, false, false, true]);
    }

    #[test]
    fn a_crash_is_not_reported_as_silence_if_the_election_ends_before_the_link_does() {
        let mut leadership = LeadershipHistory::default();
        let now = Instant::now();
        leadership.record_leader(TWO, ONE, Term(1), now, Millis(7));
        leadership.record_leader_missed();
        leadership.record_leader(TWO, TWO, Term(2), now, Millis(7));
        leadership.link_down(ONE, now);
        assert_eq!(leadership.changes[1].why, "replica 1 ended, or its connection did");
    }
}
