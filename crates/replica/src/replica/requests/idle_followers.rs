//! Delays commit notices for followers without clients. Such a follower learns of a commit with the next line that it is sent anyway.
//!
//! A line of its own would take a write and a wake-up for each follower: up to a tenth of the cost of a lone message.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use plainsong_consensus::{Frame, Index, Mode, ReplicaId};

use crate::replica::context::Context;
use crate::replica::delivery::presence::Online;
use crate::replica::events::Action;
use crate::wire::PeerLine;

/// How long a follower counts as having a client after it has forwarded a write. This covers a `POST`, which has no account online.
const CLIENT_ACTIVE_FOR: Duration = Duration::from_secs(10);

/// What the leader needs, besides the list of who is online where, to recognise followers without clients, which need not hear of a commit
/// at once.
#[derive(Debug, Default)]
pub struct IdleFollowers {
    /// When each follower last forwarded a write.
    pub forwarded: BTreeMap<ReplicaId, Instant>,
    /// The index of the last entry that a client proposed; it is cleared at the next maintenance tick. Followers are
    /// told of the commit of any other entry at once.
    pub proposed: Option<Index>,
}

impl IdleFollowers {
    /// Emits the lines that are queued for peers. Mere commit notices for followers without clients stay queued.
    pub fn send_lines(&self, cx: &mut Context, online: &Online) {
        if cx.to_peers.is_empty() {
            return;
        }
        let may_wait = cx.node.mode() == Mode::Quorum && !cx.is_stopping;
        let is_idle = |id| !online.has_any_at(id) && self.can_wait(id, cx.node.last(), cx.now.at);
        let due = cx.to_peers.extract_if(.., |id, lines| !(may_wait && are_only_commits(lines) && is_idle(*id)));
        cx.actions.extend(due.map(|(id, lines)| Action::Send(id, lines)));
    }

    /// Returns whether the follower `id` need not be told of a commit at once. `last` is the index of the log's last entry.
    fn can_wait(&self, id: ReplicaId, last: Index, now: Instant) -> bool {
        self.proposed == Some(last) && self.forwarded.get(&id).is_none_or(|at| *at + CLIENT_ACTIVE_FOR <= now)
    }
}

/// Returns whether the lines only tell a follower of a commit, and carry no entries.
fn are_only_commits(lines: &[PeerLine]) -> bool {
    lines.iter().all(|line| matches!(line, PeerLine::Frame(Frame::Append { entries, .. }) if entries.is_empty()))
}
