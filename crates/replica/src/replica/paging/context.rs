//! The pager's access to its replica, and the tags by which its parts recognise replies.

use chat::pager::{ContactMethod, LeaderEntry, PhoneEntry};
use chat::{AccountId, Millis};
use plainsong_consensus::{ReplicaId, Term};

use super::channels::calls::Content;
use super::channels::command::WaitingCommand;
use super::page::PageId;
use crate::replica::context::Context;
use crate::replica::tasks::TaskContext;

pub(crate) type Cx<'a> = TaskContext<'a, Tag>;

/// Identifies a read or a write of the pager.
#[derive(Debug)]
pub(crate) enum Tag {
    Scan(Term, AccountId),
    DueWork(Term, AccountId),
    Unreached(Term, (AccountId, ContactMethod)),
    /// Reads the verdict for the handoff in this room.
    Handoff(AccountId),
    Confirm(Term, PageId),
    ConfirmAttempt(PageId),
    ConfirmCommand(WaitingCommand),
    Phone(PhoneTag),
    Write(LeaderEntry),
}

#[derive(Debug)]
pub(crate) enum PhoneTag {
    Ringing,
    PushoverUsers,
    /// Reads the contacts to notify: those with this method, or all.
    Recipient(Content, Option<ContactMethod>),
    Write(PhoneEntry),
}

/// Returns the time with which this replica stamps entries.
pub(super) fn now(cx: &Cx<'_>) -> Millis {
    Millis(cx.agreed_time())
}

pub(super) fn is_reachable(cx: &Context, peer: ReplicaId) -> bool {
    cx.cluster.links.contains(peer) && !cx.cluster.is_silent(peer)
}
