//! Founding a cluster again from the disk of one replica, when the majority of the old one is lost for good.
//!
//! What one disk holds is not what the cluster had promised: entries that only the others held are lost, and entries
//! that only this one held become committed. So nothing here happens by itself; an operator decides it, on a replica
//! that is stopped.
//!
//! The log stays, and gets one entry: this replica is the only voter from there on, in a new term.
//! Every other incarnation that ever voted is removed by it, and so comes back only blank, as after a lost disk.
//!
//! The new cluster has a new id. Were it the old one, then
//!   1. 1 is taken for the only survivor of 1, 2, 3, and recovered: it commits alone;
//!   2. 2 and 3 were only cut off, and are a majority of the old cluster: they commit too, other entries at the same
//!      indexes;
//!   3. the three meet: each entry of one side contradicts what the other side has acknowledged.
//!
//! With it, replicas of the two refuse each other's links. The founding record stays what it was, so the new id stands
//! next to it, durable with the entry. A replica that joins takes the id from the leader that sends it the record. The record cannot be
//! changed, because the log's digest covers it, and could not be recomputed for a compacted log.

use crate::log::stored::{Batch, Recovered};
use crate::types::{Body, Boot, ClusterId, Entry, FoundingState, HardState, Member, Membership, Mode, Run, Term};
use crate::view::{View, ViewId, Views};

/// The error for a disk whose replica has not completed the creation of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this replica is blank, or its cluster was never founded: there is nothing to recover")]
pub struct NotFounded;

/// Returns the batch of log writes that turns the one surviving replica into a new cluster. `clock` is the time in Unix milliseconds, and
/// `cluster` is a new random id.
pub fn refound(disk: &Recovered, clock: u64, cluster: ClusterId) -> Result<Batch, NotFounded> {
    let Some((_, before)) = disk.memberships.last().filter(|_| disk.founding == FoundingState::Sealed) else {
        return Err(NotFounded);
    };
    let me = disk.me;
    let log_term = disk.term_starts.last().map_or_else(Default::default, |(term, _)| *term);
    let renamed = Batch { cluster: Some(cluster), ..Batch::default() };
    if disk.record.as_ref().is_some_and(|record| record.mode == Mode::PrimaryBackup) {
        return Ok(Batch { views: Some(Box::new(single_member_views(disk, log_term))), ..renamed });
    }
    let term = disk.hard_state.term.max(log_term).next();
    // The others keep their addresses: a replica that comes back blank is awaited, as after a lost disk.
    let addresses = before.addresses.clone();
    let membership = Membership { voters: vec![me], removed: former_voters(before, me), addresses };
    let entry = Entry { index: disk.last.next(), term, time: clock, body: Body::Membership(membership) };
    Ok(Batch { hard_state: Some(HardState { term, vote: Some(me) }), append: vec![entry], ..renamed })
}

/// Returns the views for founding again in `primary-backup` mode, where the log gets no entry. The new view contains only this replica,
/// with an unknown run, so its next run proposes a view at once.
fn single_member_views(disk: &Recovered, log_term: Term) -> Views {
    let before = disk.views.clone().unwrap_or_default();
    let number = before.promised.id.number.max(log_term.0) + 1;
    let id = ViewId { number, proposer: disk.me, boot: Boot(0) };
    let view = View { id, base: before.installed.id, members: vec![(disk.me, Run { boot: Boot(0), nonce: 0 })] };
    Views { promised: view.clone(), installed: view }
}

/// Returns every incarnation that has ever voted, except `me`.
fn former_voters(before: &Membership, me: Member) -> Vec<Member> {
    let mut left = before.removed.clone();
    left.extend(before.voters.iter().copied().filter(|voter| !before.removed.contains(voter)));
    left.retain(|member| *member != me);
    left
}
