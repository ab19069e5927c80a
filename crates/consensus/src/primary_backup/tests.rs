//! Rules of the mode `primary-backup` that no golden script shows: one test each.

use crate::mode::Core;
use crate::quorum::paper::{CLUSTER, append, entry, founded, holds, introduction, member};
use crate::*;

/// Replica 1 of a founded cluster of two, linked to replica 2. No view has been proposed yet.
fn replica() -> Core {
    let (recovered, settings) = founded(Mode::PrimaryBackup, 1, 2, 0);
    let mut core = Core::new(Mode::PrimaryBackup, &recovered, settings);
    step(&mut core, Input::LinkUp(introduction(2, Some(CLUSTER))));
    core
}

/// Passes the input on, and answers as a disk would that stores at once.
fn step(core: &mut Core, input: Input) {
    core.step(0, input);
    for output in core.outputs() {
        if let Output::Persist(batch) = output {
            step(core, Input::Stored(batch.ticket));
        }
    }
}

fn receive(core: &mut Core, frame: Frame) {
    step(core, Input::Frame(member(2), frame));
}

fn view_id(number: u64, proposer: u16) -> ViewId {
    ViewId { number, proposer: member(proposer), boot: Boot(1) }
}

fn report(promised: ViewId) -> Frame {
    Frame::View(ViewFrame::Report { installed: ViewId::NONE, promised, warm: false })
}

/// Replica 1 after it has proposed view 1.
fn proposer() -> Core {
    let mut core = replica();
    receive(&mut core, report(ViewId::NONE));
    step(&mut core, Input::Campaign);
    core
}

#[test]
fn a_proposer_proposes_again_only_if_a_peer_has_promised_a_newer_view() {
    let mut core = proposer();
    for (promised, term) in [(view_id(1, 1), 1), (view_id(5, 2), 6)] {
        receive(&mut core, report(promised));
        step(&mut core, Input::Campaign);
        assert_eq!((core.status().role, core.status().term), (NodeRole::Candidate, Term(term)));
    }
}

#[test]
fn a_leader_tells_how_much_of_the_log_its_backup_holds() {
    let mut core = proposer();
    receive(&mut core, Frame::View(ViewFrame::Accepted(view_id(1, 1))));
    assert_eq!(core.matched(ReplicaId(2)), None, "it does not lead yet");
    for index in [1, 2] {
        receive(&mut core, holds(index));
        assert_eq!((core.status().role, core.matched(ReplicaId(2))), (NodeRole::Leader, Some(Index(index))));
    }
}

#[test]
fn a_learner_commits_only_entries_that_it_has_compared_in_the_current_view() {
    let installed = |number| {
        let members = vec![(member(2), Run { boot: Boot(1), nonce: 0 })];
        Frame::View(ViewFrame::Installed(View { id: view_id(number, 2), base: ViewId::NONE, members }))
    };
    for (number, commit) in [(2, 1), (1, 3)] {
        let mut core = replica();
        receive(&mut core, installed(1));
        receive(&mut core, append(1, (1, 0), 1, vec![entry(2, 1), entry(3, 1)]));
        receive(&mut core, installed(number));
        receive(&mut core, Frame::Heartbeat { term: Term(number), round: Round(1), commit: Index(3) });
        assert_eq!(core.commit(), Index(commit), "view {number}");
    }
}
