use std::time::Duration;

use chat::{AgreedTime, Millis, RetryCode, reads};
use plainsong_consensus::founding::Introduction;
use plainsong_consensus::{Address, Body, DurableIndex, Frame, Index, Input};

use super::*;
use crate::machine::Formats;
use crate::replica::events::{Action, Event, StateEvent, StateJob, StopReason};
use crate::replica::fair_use::user::User;
use crate::replica::requests::read_queue::{QueuedRead, ReadWaiter};
use crate::replica::requests::refusals::Refusal;
use crate::replica::requests::write_queue::{WriteRequest, WriteWaiter};
use crate::replica::testkit::{leader, member, run_until_idle, voter};
use crate::replica::{Now, Replica};
use crate::wire::{PeerLine, ReplicaReport};

const NEXT: Format = Format(FLOOR.0 + 1);
/// A release in which `EXPIRE` is new.
const NEWER: Formats =
    Formats { newest: NEXT, needs: |command| if matches!(command, Command::Expire(_)) { NEXT } else { FLOOR } };
const EXPIRE: Command = Command::Expire(AgreedTime { time: Millis(0), upto: 0 });
const TERM: Term = Term(1);

/// Replica 1 of three.
struct Voter {
    replica: Replica,
    now: Now,
}

impl Voter {
    /// Starts it with a log of the format `allowed`, and links it with replica 2.
    fn new(allowed: Format) -> Self {
        let (mut replica, now) = voter(3, NEWER);
        replica.cx.formats.allowed = allowed;
        let mut voter = Self { replica, now };
        voter.link(2, NEXT);
        voter
    }

    fn elected(allowed: Format) -> Self {
        let mut voter = Self::new(allowed);
        voter.replica.handle(voter.now, Event::Campaign);
        voter.pass(Duration::ZERO);
        voter.receive(Frame::PreVoteReply { term: TERM, granted: true });
        voter.receive(Frame::VoteReply { term: TERM, granted: true });
        voter
    }

    fn link(&mut self, id: u16, reads: Format) {
        let peer = Introduction { member: member(id), reads, ..self.replica.introduction() };
        self.replica.handle(self.now, Event::LinkUp(peer));
    }

    fn receive(&mut self, frame: Frame) -> (Vec<Entry>, Vec<Action>) {
        self.replica.handle(self.now, Event::Lines(member(2), vec![PeerLine::Frame(frame)]));
        self.pass(Duration::ZERO)
    }

    fn pass(&mut self, time: Duration) -> (Vec<Entry>, Vec<Action>) {
        self.now.at += time;
        run_until_idle(&mut self.replica, self.now)
    }

    /// Lets replica 2 acknowledge all that this leader appends in a few ticks. Returns the formats that were allowed.
    fn commit(&mut self) -> Vec<Format> {
        let mut entries = Vec::new();
        for _ in 0..3 {
            entries.extend(self.pass(Duration::from_millis(250)).0);
            let matched = DurableIndex::claimed_by_peer(self.replica.node().last());
            entries.extend(self.receive(Frame::AppendOk { term: TERM, matched }).0);
        }
        entries.iter().filter_map(|entry| entry.body.allows()).collect()
    }

    /// Lets replica 2, as the leader, append and commit an entry.
    fn follow(&mut self, body: Body) -> Vec<Action> {
        let prev = self.replica.node().last();
        let prev_term = if prev == Index(1) { Term(0) } else { TERM };
        let entries = vec![Entry { index: prev.next(), term: TERM, time: 1, body }];
        let reports =
            [1, 2].map(|id| ReplicaReport { id: ReplicaId(id), ..self.replica.cx.cluster.own_report(prev.next()) });
        self.replica.handle(self.now, Event::Lines(member(2), vec![PeerLine::Report(reports.into())]));
        self.receive(Frame::Append { term: TERM, prev, prev_term, commit: prev.next(), entries }).1
    }

    /// Submits a write, and returns its refusal if it gets one at once.
    fn write(&mut self, command: &Command) -> Option<(RetryCode, String)> {
        let Replica { cx, requests, .. } = &mut self.replica;
        requests.write(cx, command, WriteRequest::internal(WriteWaiter::Nobody, self.now.at));
        requests.refusals.pop_front().map(|(Refusal::Write(_, why) | Refusal::Read(_, why))| (why.code, why.text))
    }
}

fn sends(actions: &[Action], is_wanted: impl Fn(&PeerLine) -> bool) -> bool {
    actions.iter().any(|action| matches!(action, Action::Send(ReplicaId(2), lines) if lines.iter().any(&is_wanted)))
}

#[test]
fn a_leader_allows_the_floor_once_without_waiting_for_an_absent_voter() {
    assert_eq!(Voter::elected(Format(0)).commit(), [FLOOR]);
    assert_eq!(Voter::elected(FLOOR).commit(), []);
}

#[test]
fn a_leader_allows_its_newest_format_as_soon_as_all_voters_read_it() {
    let mut leader = Voter::elected(FLOOR);
    leader.link(3, FLOOR);
    assert_eq!(leader.commit(), []);
    leader.replica.handle(leader.now, Event::LinkDown(ReplicaId(2)));
    leader.link(3, NEXT);
    assert_eq!(leader.commit(), [], "replica 2 may come back with the release before");
    leader.link(2, NEXT);
    assert_eq!(leader.commit(), [NEXT]);
    assert_eq!(leader.replica.introduction().uses, NEXT);
}

#[test]
fn only_a_new_request_is_refused_during_an_upgrade() {
    let mut leader = Voter::elected(FLOOR);
    leader.commit();
    let (code, text) = leader.write(&EXPIRE).expect("it is refused");
    assert!(code == RetryCode::Upgrading && text.ends_with("missing: 3"), "{text}");
    assert_eq!(leader.write(&Command::RevokeLinks), None);
    leader.link(3, NEXT);
    leader.commit();
    assert_eq!(leader.write(&EXPIRE), None);
}

#[test]
fn a_follower_below_the_floor_holds_its_requests_until_that_is_allowed() {
    let forwards = |line: &PeerLine| matches!(line, PeerLine::Frame(Frame::Forward { .. }));
    let queries = |actions: &[Action]| {
        actions.iter().any(|action| matches!(action, Action::Prefetch(..) | Action::State(StateJob::Query(_))))
    };
    let mut follower = Voter::new(Format(0));
    follower.follow(Body::Noop);
    assert_eq!(follower.write(&Command::RevokeLinks), None);
    let query = reads::ListAdmins { after: None, limit: 1 }.into();
    let read = QueuedRead { waiter: ReadWaiter::Operator(1), arrived: follower.now.at, query, user: User::Replica };
    follower.replica.requests.reads.push_local(read);
    for _ in 0..2 {
        let (_, actions) = follower.pass(Duration::from_millis(250));
        assert!(!sends(&actions, forwards) && !queries(&actions), "{actions:?}");
    }
    let actions = follower.follow(Body::Allow(FLOOR));
    assert!(sends(&actions, forwards) && queries(&actions), "{actions:?}");
}

#[test]
fn a_follower_that_stays_below_the_floor_sends_its_clients_elsewhere() {
    let mut follower = Voter::new(Format(FLOOR.0 - 1));
    let at = |id| Address::new(ReplicaId(id), format!("127.0.0.1:500{id}"), format!("127.0.0.1:700{id}"));
    follower.replica.cx.cluster.set_addresses((1..=3).map(|id| (ReplicaId(id), at(id))).collect());
    follower.replica.cx.cluster.voters = (1..=3).map(member).collect();
    follower.follow(Body::Noop);
    let applied = StateEvent::Applied { until: Index(2), own: vec![], effects: vec![], checkpoints: vec![] };
    follower.replica.handle(follower.now, Event::State(vec![applied]));
    follower.pass(Duration::from_millis(250));
    let health = follower.replica.health(follower.now.at);
    assert!(health.unhealthy_reason.as_ref().is_some_and(|why| why.contains(&format!("format {FLOOR}"))), "{health:?}");
    assert!(!health.start.is_complete);

    follower.pass(Duration::from_secs(5));
    assert_eq!(follower.write(&Command::RevokeLinks).map(|(code, _)| code), Some(RetryCode::NotReady));
    assert!(follower.replica.health(follower.now.at).start.is_complete, "it can only wait for the others");

    follower.follow(Body::Allow(FLOOR));
    assert_eq!(follower.write(&Command::RevokeLinks), None);
}

#[test]
fn a_build_stops_at_the_first_format_that_it_cannot_read() {
    let (mut replica, now) = leader(Formats::RELEASED);
    replica.cx.step(Input::Allow(Format(Formats::RELEASED.newest.0 + 1)));
    let (entries, actions) = run_until_idle(&mut replica, now);
    assert!(entries.is_empty() && matches!(actions.last(), Some(Action::End(StopReason::Outdated))));
    replica.cx.step(Input::Propose(vec!["what comes behind it".into()]));
    assert!(run_until_idle(&mut replica, now).0.is_empty());
}
