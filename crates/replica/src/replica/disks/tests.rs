//! Tests of what a replica does while disks are full.

use chat::{RetryCode, reads};

use crate::machine::Formats;
use crate::replica::events::{Action, Event};
use crate::replica::fair_use::user::User;
use crate::replica::testkit::{member, run_until_idle, voter};
use crate::replica::{Now, Replica};
use crate::session::delivery::backlog::Backlog;
use crate::session::messages::{SessionId, SessionOp, SessionRequest, SessionUpdate, Slot};
use crate::wire::{PeerLine, ReplicaReport};
use plainsong_consensus::founding::Introduction;
use plainsong_consensus::{Boot, Checkpoint, DurableIndex, Frame, Index, NodeRole, ReplicaId, Round, Run, Term};

const SESSION: SessionId = SessionId(1);

/// Replica 1 is linked to 2 and 3, which are up.
fn one_of_three() -> (Replica, Now) {
    let (mut replica, now) = voter(3, Formats::RELEASED);
    for id in [2, 3] {
        let run = Run { boot: Boot(1), nonce: 1 };
        replica.handle(now, Event::LinkUp(Introduction { member: member(id), run, ..replica.introduction() }));
    }
    replica.handle(now, Event::Living((1..=3).map(ReplicaId).collect()));
    (replica, now)
}

fn receive(replica: &mut Replica, now: Now, from: u16, frame: Frame) -> Vec<Action> {
    replica.handle(now, Event::Lines(member(from), vec![PeerLine::Frame(frame)]));
    run_until_idle(replica, now).1
}

fn report(id: u16, full: bool) -> ReplicaReport {
    let id = ReplicaId(id);
    let checkpoint = Checkpoint::default();
    ReplicaReport { id, up: true, votes: true, full, applied: Index(1), checkpoint }
}

#[test]
fn a_leader_whose_disk_is_full_hands_over_to_a_replica_with_space() {
    let (mut replica, now) = one_of_three();
    replica.handle(now, Event::LeaderLost);
    replica.handle(now, Event::Campaign);
    run_until_idle(&mut replica, now);
    receive(&mut replica, now, 2, Frame::PreVoteReply { term: Term(1), granted: true });
    receive(&mut replica, now, 2, Frame::VoteReply { term: Term(1), granted: true });
    assert_eq!(replica.node().status().role, NodeRole::Leader);
    for (id, full) in [(2, true), (3, false)] {
        replica.handle(now, Event::Lines(member(id), vec![PeerLine::Report(vec![report(id, full)])]));
        let last = replica.node().last();
        let frame = Frame::AppendOk { term: Term(1), matched: DurableIndex::claimed_by_peer(last) };
        receive(&mut replica, now, id, frame);
    }
    replica.handle(now, Event::DiskFull(true));
    let (_, actions) = run_until_idle(&mut replica, now);
    let stand = |lines: &[PeerLine]| lines.iter().any(|line| matches!(line, PeerLine::Frame(Frame::TimeoutNow { .. })));
    let asked = actions.iter().filter_map(|action| match action {
        Action::Send(id, lines) if stand(lines) => Some(id.0),
        _ => None,
    });
    assert_eq!(asked.collect::<Vec<_>>(), [3], "2 is full, too");
}

/// Otherwise they wait for entries that this replica cannot store.
#[test]
fn reads_at_a_full_follower_are_refused_at_once_unless_nothing_new_can_come() {
    let (mut replica, now) = one_of_three();
    receive(&mut replica, now, 2, Frame::Heartbeat { term: Term(1), round: Round(1), commit: Index(0) });
    replica.handle(now, Event::Opened { session: SESSION, address: User::Replica, backlog: Backlog::default() });
    let mut slot = 0;
    let mut refusal = |replica: &mut Replica, others_full: bool| {
        slot += 1;
        let reports = vec![report(1, true), report(2, others_full), report(3, others_full)];
        replica.handle(now, Event::Lines(member(2), vec![PeerLine::Report(reports)]));
        let request =
            SessionRequest { slot: Slot(slot), arrived: now.at, what: SessionOp::Read(reads::SnapshotNames {}.into()) };
        replica.handle(now, Event::Submit(SESSION, vec![request]));
        let (_, actions) = run_until_idle(replica, now);
        let updates = actions.into_iter().filter_map(|action| match action {
            Action::NotifySessions(updates) => Some(updates),
            _ => None,
        });
        updates.flatten().flat_map(|(_, updates)| updates).find_map(|update| match update {
            SessionUpdate::Answered(_, Err(why), _) => Some(why.code),
            _ => None,
        })
    };
    assert_eq!(refusal(&mut replica, false), None, "it has space, and asks the leader");
    replica.handle(now, Event::DiskFull(true));
    assert_eq!(refusal(&mut replica, false), Some(RetryCode::DiskFull));
    assert_eq!(refusal(&mut replica, true), None, "it lacks nothing");
    replica.handle(now, Event::DiskFull(false));
    assert_eq!(refusal(&mut replica, false), None);
}
