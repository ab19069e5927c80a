//! Checks that a replica's frames and handshakes claim only what is durable on its disk.

use plainsong_consensus::founding::Introduction;
use plainsong_consensus::{FoundingState, Frame, Mode, ReplicaId, Round, ViewFrame};
use plainsong_replica::wire::PeerLine;

use super::{Checkers, ensure};
use crate::disk::Disk;

impl Checkers {
    /// Checks the lines that a replica sends to a peer.
    pub fn check_sent_lines(&mut self, disk: &Disk, to: ReplicaId, lines: &[PeerLine]) {
        for line in lines {
            if let PeerLine::Frame(frame) = line {
                self.check_round(disk, frame);
                self.check_frame(disk, to, frame);
            }
        }
    }

    /// Checks that a follower confirms only heartbeat rounds that have begun in that term.
    fn check_round(&mut self, disk: &Disk, frame: &Frame) {
        match frame {
            Frame::Heartbeat { term, round, .. } => {
                let begun = self.rounds.entry(*term).or_default();
                *begun = (*begun).max(*round);
            }
            Frame::HeartbeatReply { term, round, .. } if *round > Round(0) => {
                let begun = self.rounds.get(term).copied().unwrap_or_default();
                let me = disk.me;
                ensure!(NoFalseClaims, *round <= begun, "{me} says {frame:?}, but round {begun} was begun last");
            }
            _ => {}
        }
    }

    fn check_frame(&self, disk: &Disk, to: ReplicaId, frame: &Frame) {
        match self.mode {
            Mode::Quorum => self.check_quorum_frame(disk, to, frame),
            Mode::PrimaryBackup => check_primary_backup_frame(disk, frame),
        }
    }

    fn check_quorum_frame(&self, disk: &Disk, to: ReplicaId, frame: &Frame) {
        let me = disk.me;
        let hard = disk.hard;
        match frame {
            Frame::PreVote { term, .. } => {
                ensure!(NoFalseClaims, term.prev() <= hard.term, "{me} says {frame:?} with {hard:?} on its disk");
            }
            // A granted pre-vote repeats the term of its request, and a forward only names its recipient's term.
            Frame::PreVoteReply { granted: true, .. } | Frame::Forward { .. } => {}
            Frame::VoteReply { term, granted: true } => {
                ensure!(NoFalseClaims, hard.term >= *term, "{me} votes in term {term} with {hard:?} on its disk");
                ensure!(NoFalseClaims, disk.founding == FoundingState::Sealed, "{me} votes, but is not sealed");
                let gave = hard.term > *term || hard.vote.map(|m| m.id) == Some(to);
                ensure!(NoFalseClaims, gave, "{me} tells {to} that it has its vote, but the disk says {hard:?}");
            }
            Frame::AppendOk { term, matched } => {
                ensure!(NoFalseClaims, hard.term >= *term, "{me} says {frame:?} with {hard:?} on its disk");
                let current = hard.term == *term;
                let held = !current || self.ledger.is_leaders_log(disk, *term, matched.index());
                ensure!(NoFalseClaims, held, "{me} says {frame:?}, but its disk ends at {}", disk.last());
            }
            Frame::PreVoteReply { term, granted: false }
            | Frame::Vote { term, .. }
            | Frame::VoteReply { term, granted: false }
            | Frame::Append { term, .. }
            | Frame::Snapshot { term, .. }
            | Frame::AppendReject { term, .. }
            | Frame::TimeoutNow { term }
            | Frame::ReadIndex { term, .. }
            | Frame::ReadIndexReply { term, .. }
            | Frame::Change { term, .. }
            | Frame::ChangeReply { term, .. }
            | Frame::Heartbeat { term, .. }
            | Frame::HeartbeatReply { term, .. } => {
                ensure!(NoFalseClaims, hard.term >= *term, "{me} says {frame:?} with {hard:?} on its disk");
            }
            Frame::Found(record) => {
                ensure!(NoFalseClaims, disk.founding != FoundingState::Blank, "{me} shows {record:?}, but is blank");
            }
            Frame::FoundingStatus { state, .. } => check_founding_state(disk, *state),
            Frame::View(_) => ensure!(NoFalseClaims, false, "{me} says {frame:?} in a cluster of the other mode"),
        }
    }

    /// Checks what a replica claims about itself in a handshake.
    pub fn check_introduction(&self, disk: &Disk, introduction: &Introduction) {
        let me = introduction.member;
        let last = introduction.last;
        // What was acknowledged may have been truncated since: then a shorter log is being written.
        ensure!(
            NoFalseClaims,
            introduction.run.boot <= disk.boot,
            "{me} shows boot {} before it is durable",
            introduction.run.boot
        );
        ensure!(
            NoFalseClaims,
            last <= disk.last() || disk.hard.term.0 > 0 || disk.views.is_some(),
            "{me} shows {last}, and holds less"
        );
        check_founding_state(disk, introduction.founding);
    }
}

/// Checks that the views and acknowledgements in a frame are durable.
fn check_primary_backup_frame(disk: &Disk, frame: &Frame) {
    let me = disk.me;
    let views = disk.views.clone().unwrap_or_default();
    let durable = match frame {
        Frame::View(ViewFrame::Propose(view)) => views.promised.id >= view.id && view.has(me),
        Frame::View(ViewFrame::Accepted(id)) => views.promised.id >= *id,
        Frame::View(ViewFrame::Installed(view)) => views.installed.id >= view.id,
        Frame::View(ViewFrame::Report { installed, promised, .. }) => {
            views.installed.id >= *installed && views.promised.id >= *promised
        }
        Frame::AppendOk { matched, .. } => matched.index() <= disk.last(),
        Frame::FoundingStatus { state, .. } => {
            check_founding_state(disk, *state);
            return;
        }
        _ => true,
    };
    ensure!(NoFalseClaims, durable, "{me} says {frame:?} with {views:?} on its disk");
}

/// Checks that a replica reports no later founding state than its disk holds.
fn check_founding_state(disk: &Disk, state: FoundingState) {
    let rank = |state: FoundingState| match state {
        FoundingState::Blank => 0,
        FoundingState::Copied => 1,
        FoundingState::Sealed => 2,
    };
    ensure!(
        NoFalseClaims,
        rank(state) <= rank(disk.founding),
        "{} shows {state:?}, but holds {:?}",
        disk.me,
        disk.founding
    );
}
