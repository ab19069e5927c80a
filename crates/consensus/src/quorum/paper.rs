//! Sentences of the Raft paper (figure 2, sections 5.2 to 5.4), and other rules, that no golden script shows: one test each.

use std::collections::VecDeque;

use bytes::Bytes;

use crate::founding::Introduction;
use crate::*;

pub(crate) const CLUSTER: ClusterId = ClusterId(1);

pub(crate) fn member(id: u16) -> Member {
    Member { id: ReplicaId(id), incarnation: Incarnation(1) }
}

pub(crate) fn entry(index: u64, term: u64) -> Entry {
    Entry { index: Index(index), term: Term(term), time: 0, body: Body::Noop }
}

/// What replica `me` of a founded cluster starts with, in term `term`. The log holds the founding record.
pub(crate) fn founded(mode: Mode, me: u16, voters: u16, term: u64) -> (Recovered, Settings) {
    let members: Vec<Member> = (1..=voters).map(member).collect();
    let record = Founding { cluster: CLUSTER, mode, members: members.clone(), format: Format(0) };
    let run = |boot| Run { boot: Boot(boot), nonce: 0 };
    let recovered = Recovered {
        views: None,
        me: member(me),
        boot: Boot(1),
        hard_state: HardState { term: Term(term), vote: None },
        founding: FoundingState::Sealed,
        base: Base::default(),
        term_starts: vec![(Term(0), Index(1))],
        last: Index(1),
        memberships: vec![(Index(1), Membership { voters: members, ..Membership::default() })],
        record: Some(record),
        applied: Index(1),
        cluster: None,
        peer_runs: (1..=voters).filter(|id| *id != me).map(|id| (member(id), run(1))).collect(),
    };
    let ids = (1..=voters).map(ReplicaId).collect();
    let settings = Settings {
        run: run(1),
        ids,
        addresses: Vec::new(),
        config_digest: 0,
        joins: false,
        fresh_cluster: CLUSTER,
        reads: Format(0),
    };
    (recovered, settings)
}

/// Replica 1 of a founded cluster, in term `term`, linked to all others.
fn replica(voters: u16, term: u64) -> Node {
    replica_with_id(1, voters, term)
}

fn replica_with_id(me: u16, voters: u16, term: u64) -> Node {
    let (recovered, settings) = founded(Mode::Quorum, me, voters, term);
    let mut node = Node::new(&recovered, settings);
    for id in (1..=voters).filter(|id| *id != me) {
        node.step(0, Input::LinkUp(introduction(id, Some(CLUSTER))));
    }
    answer(&mut node);
    node
}

pub(crate) fn introduction(id: u16, cluster: Option<ClusterId>) -> Introduction {
    let founding = if cluster.is_some() { FoundingState::Sealed } else { FoundingState::Blank };
    let last = Index(u64::from(cluster.is_some()));
    let run = Run { boot: Boot(1), nonce: 0 };
    let reads = Format(0);
    let uses = Format(0);
    Introduction { member: member(id), run, cluster, founding, config_digest: 0, joins: false, last, reads, uses }
}

/// Carries the outputs out as a disk that answers at once would. Returns all of them.
fn answer(node: &mut Node) -> Vec<Output> {
    let mut all = Vec::new();
    loop {
        let outputs = node.outputs();
        if outputs.is_empty() {
            return all;
        }
        for output in &outputs {
            if let Output::Persist(batch) = output {
                node.step(0, Input::Stored(batch.ticket));
            }
        }
        all.extend(outputs);
    }
}

fn receive(node: &mut Node, from: u16, frame: Frame) -> Vec<Output> {
    node.step(0, Input::Frame(member(from), frame));
    answer(node)
}

fn sent(outputs: &[Output]) -> Vec<Frame> {
    let frame = |output: &Output| if let Output::Send(_, frame) = output { Some(frame.clone()) } else { None };
    outputs.iter().filter_map(frame).collect()
}

pub(crate) fn append(term: u64, prev: (u64, u64), commit: u64, entries: Vec<Entry>) -> Frame {
    let (prev, prev_term) = (Index(prev.0), Term(prev.1));
    Frame::Append { term: Term(term), prev, prev_term, commit: Index(commit), entries }
}

fn vote(term: u64, last: u64, last_term: u64) -> Frame {
    Frame::Vote { term: Term(term), last: Index(last), last_term: Term(last_term) }
}

fn grants_vote(outputs: &[Output]) -> bool {
    sent(outputs).iter().any(|f| matches!(f, Frame::VoteReply { granted: true, .. }))
}

#[test]
fn logs_are_compared_by_last_term_and_then_by_length() {
    for (last, last_term, newer) in [(3, 2, true), (9, 1, false), (2, 3, true), (2, 2, false), (4, 2, true)] {
        let mut node = replica(3, 0);
        receive(&mut node, 2, append(2, (1, 0), 1, vec![entry(2, 1), entry(3, 2)]));
        assert_eq!(grants_vote(&receive(&mut node, 3, vote(3, last, last_term))), newer, "{last}@{last_term}");
        assert_eq!(node.hard.term, Term(3), "refused or not, the term is taken over");
    }
}

#[test]
fn a_candidate_follows_the_leader_of_its_term() {
    let mut node = replica(3, 0);
    node.step(0, Input::Campaign);
    answer(&mut node);
    receive(&mut node, 2, Frame::PreVoteReply { term: Term(1), granted: true });
    assert_eq!((node.status().role, node.status().term), (NodeRole::Candidate, Term(1)));
    receive(&mut node, 3, append(1, (1, 0), 1, vec![entry(2, 1)]));
    assert_eq!((node.status().role, node.status().leader), (NodeRole::Follower, Some(ReplicaId(3))));
    receive(&mut node, 2, Frame::VoteReply { term: Term(1), granted: true });
    assert_eq!(node.status().role, NodeRole::Follower, "a late vote makes nobody a leader");
}

#[test]
fn a_late_or_duplicate_append_removes_no_entries() {
    let mut node = replica(3, 0);
    receive(&mut node, 2, append(1, (1, 0), 1, vec![entry(2, 1), entry(3, 1), entry(4, 1)]));
    let outputs = receive(&mut node, 2, append(1, (1, 0), 1, vec![entry(2, 1)]));
    assert_eq!(node.common.log.last(), Index(4));
    let all = Frame::AppendOk { term: Term(1), matched: DurableIndex::claimed_by_peer(Index(4)) };
    assert_eq!(sent(&outputs), [all]);
}

#[test]
fn a_follower_commits_no_further_than_the_last_entry_it_was_sent() {
    let mut node = replica(3, 0);
    receive(&mut node, 2, append(1, (1, 0), 1, vec![entry(2, 1), entry(3, 1)]));
    // The leader of term 2 has committed another entry 3; what this append vouches for ends at 2.
    receive(&mut node, 3, append(2, (2, 1), 3, Vec::new()));
    assert_eq!(node.common.commit, Index(2));
    let heartbeat = Frame::Heartbeat { term: Term(2), round: Round(1), commit: Index(3) };
    receive(&mut node, 3, heartbeat);
    assert_eq!(node.common.commit, Index(2), "a heartbeat vouches for no more than the appends did");
}

#[test]
fn entries_truncated_after_being_read_are_not_sent() {
    let mut node = replica(1, 0);
    node.step(0, Input::Campaign);
    answer(&mut node);
    node.step(0, Input::Propose(vec![Bytes::from_static(b"a")]));
    answer(&mut node);
    assert_eq!((node.status().role, node.common.commit), (NodeRole::Leader, Index(3)));
    // A blank replica needs the log from 1, which is not in memory. What comes back says that entry 2 is of term 0, as
    // this disk did before this replica led term 1.
    node.step(0, Input::LinkUp(introduction(2, None)));
    let asked = Output::Load(Reader::Peer(ReplicaId(2)), Index(1), Index(3));
    assert!(answer(&mut node).contains(&asked));
    node.step(0, Input::Loaded(Reader::Peer(ReplicaId(2)), vec![entry(1, 0), entry(2, 0)]));
    let outputs = answer(&mut node);
    assert!(sent(&outputs).is_empty() && outputs.contains(&asked), "it is read again: {outputs:?}");
    node.step(0, Input::Loaded(Reader::Peer(ReplicaId(2)), vec![entry(1, 0), entry(2, 1)]));
    assert!(matches!(sent(&answer(&mut node))[..], [Frame::Append { .. }, ..]));
}

#[test]
fn a_follower_whose_state_is_far_behind_keeps_a_bounded_window_and_applies_all_entries_from_the_disk() {
    let large = |index| Entry { body: Body::Command(Bytes::from_static(&[0; 500_000])), ..entry(index, 1) };
    let mut node = replica(3, 1);
    let mut outputs = VecDeque::new();
    for index in 2..=100 {
        outputs.extend(receive(&mut node, 2, append(1, (index - 1, u64::from(index > 2)), index, vec![large(index)])));
    }
    let in_memory = (2..=100).filter_map(|index| node.common.log.entries(Index(index), Index(index), 0)).flatten();
    assert!(in_memory.map(|entry| entry.size()).sum::<usize>() <= limits::WINDOW_BYTES);
    let mut applied = Vec::new();
    while let Some(output) = outputs.pop_front() {
        match output {
            Output::Apply(entries) => {
                applied.extend(entries.iter().map(|entry| entry.index.0));
                node.step(0, Input::Applied(Index(applied[applied.len() - 1])));
            }
            Output::Load(reader, from, _) => node.step(0, Input::Loaded(reader, vec![large(from.0)])),
            _ => {}
        }
        outputs.extend(answer(&mut node));
    }
    assert_eq!(applied, Vec::from_iter(2..=100));
}

/// More entries are compacted between the offer of the snapshot and the answer.
#[test]
fn a_follower_that_answers_an_old_snapshot_too_late_is_offered_a_newer_one() {
    let mut node = replica(1, 0);
    node.step(0, Input::Campaign);
    answer(&mut node);
    let cut_at_the_end = |node: &mut Node| {
        node.step(0, Input::Propose(vec![Bytes::from_static(b"a"), Bytes::from_static(b"b")]));
        answer(node);
        let index = node.common.commit;
        node.step(0, Input::Applied(index));
        node.step(0, Input::StateDurable(index));
        node.step(0, Input::Cut(Checkpoint { index, digest: 0 }));
        answer(node);
        index
    };
    let first = cut_at_the_end(&mut node);
    node.step(0, Input::LinkUp(introduction(2, None)));
    assert!(answer(&mut node).contains(&Output::MakeSnapshot(first)));
    let then = cut_at_the_end(&mut node);
    let late = Frame::AppendOk { term: Term(1), matched: DurableIndex::claimed_by_peer(first.next()) };
    assert!(receive(&mut node, 2, late).contains(&Output::MakeSnapshot(then)), "nothing after {first} can be sent");
}

#[test]
fn compaction_keeps_entries_that_the_durable_state_lacks() {
    let mut node = replica(1, 0);
    node.step(0, Input::Campaign);
    answer(&mut node);
    let cut = Input::Cut(Checkpoint { index: Index(2), digest: 0 });
    node.step(0, Input::Applied(Index(2)));
    node.step(0, cut.clone());
    answer(&mut node);
    assert_eq!(node.common.log.base(), Index(0), "entry 2 is applied, but not on stable storage");
    node.step(0, Input::StateDurable(Index(2)));
    node.step(0, cut);
    answer(&mut node);
    assert_eq!(node.common.log.base(), Index(2));
}

#[test]
fn a_clock_that_was_briefly_a_day_ahead_affects_no_later_timestamp() {
    let mut node = replica(1, 0);
    node.step(1_000, Input::Campaign);
    answer(&mut node);
    let mut times = Vec::new();
    for clock in [1_001, 86_401_002, 1_003] {
        node.step(clock, Input::Propose(vec![Bytes::from_static(b"x")]));
        for output in answer(&mut node) {
            if let Output::Persist(batch) = output {
                times.extend(batch.append.iter().map(|entry| entry.time));
            }
        }
    }
    assert_eq!(times, [1_001, 86_401_002, 1_003]);
}

#[test]
fn the_rival_candidate_with_the_higher_id_withdraws_at_most_once_per_term() {
    let mut node = replica_with_id(2, 3, 0);
    for campaigns_on in [false, true] {
        node.step(0, Input::Campaign);
        answer(&mut node);
        receive(&mut node, 1, Frame::PreVote { term: Term(1), last: Index(1), last_term: Term(0) });
        receive(&mut node, 3, Frame::PreVoteReply { term: Term(1), granted: true });
        assert_eq!(node.status().term == Term(1), campaigns_on);
    }
}

#[test]
fn a_removal_is_in_the_committed_membership_only_once_it_is_committed() {
    let removal = Membership { voters: vec![member(1), member(2)], removed: vec![member(3)], addresses: Vec::new() };
    for (commit, removed) in [(1, vec![]), (2, vec![member(3)])] {
        let mut node = replica(3, 0);
        let entries = vec![Entry { body: Body::Membership(removal.clone()), ..entry(2, 1) }];
        receive(&mut node, 2, append(1, (1, 0), commit, entries));
        let core = mode::Core::Quorum(Box::new(node));
        assert_eq!(core.committed_membership().expect("the founders are committed").removed, removed);
    }
}

pub(crate) fn holds(index: u64) -> Frame {
    Frame::AppendOk { term: Term(1), matched: DurableIndex::claimed_by_peer(Index(index)) }
}

/// The leader of term 1. Both followers hold entry 2, and the entries 3 to 5 are on their way in one append each.
fn leader_with_appends_in_flight() -> Node {
    let mut node = replica(3, 0);
    node.step(0, Input::Campaign);
    answer(&mut node);
    receive(&mut node, 2, Frame::PreVoteReply { term: Term(1), granted: true });
    receive(&mut node, 2, Frame::VoteReply { term: Term(1), granted: true });
    receive(&mut node, 2, holds(2));
    receive(&mut node, 3, holds(2));
    for _ in 3..=5 {
        node.step(0, Input::Propose(vec![Bytes::from_static(b"x")]));
        answer(&mut node);
    }
    node
}

#[test]
fn a_rejection_amid_the_appends_in_flight_repeats_them_and_a_stale_one_does_not() {
    let mut node = leader_with_appends_in_flight();
    let rejects = |prev| Frame::AppendReject { term: Term(1), prev: Index(prev), hint: Index(2), hint_term: Term(1) };
    assert_eq!(sent(&receive(&mut node, 2, rejects(1))), []);
    let frames = sent(&receive(&mut node, 2, rejects(3)));
    assert!(matches!(frames[..], [Frame::Append { prev: Index(2), .. }]), "{frames:?}");
}

#[test]
fn a_follower_that_was_sent_all_compacted_entries_needs_no_snapshot() {
    let mut node = leader_with_appends_in_flight();
    receive(&mut node, 3, holds(5));
    let index = Index(5);
    node.step(0, Input::Applied(index));
    node.step(0, Input::StateDurable(index));
    node.step(0, Input::Cut(Checkpoint { index, digest: 0 }));
    answer(&mut node);
    assert_eq!(node.common.log.base(), index);
    assert!(!receive(&mut node, 2, holds(3)).contains(&Output::MakeSnapshot(index)));
}
