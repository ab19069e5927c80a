//! What the channels of ntfy and Pushover have in common.

use chat::pager::{ContactMethod, PhoneEntry, ServiceFailure};
use chat::{Command, Read};

use super::calls::PhoneAction;
use crate::replica::events::Action;
use crate::replica::fair_use::user::User;
use crate::replica::paging::context::{Cx, PhoneTag, Tag};
use crate::replica::paging::page::PageId;
use crate::replica::tasks::Consistency;
use crate::session::messages::{SessionId, Slot};
use crate::wire::paging::ServiceState;

/// Who waits for the result of a page.
#[derive(Debug)]
pub(crate) enum Requester {
    Pager(PageId),
    Session(SessionId, Slot),
}

/// The pages that have ended at one service, each with its failure, if any.
pub(super) type EndedPages = Vec<(Requester, Option<ServiceFailure>)>;

/// Returns how a service works for the leader, as far as this replica knows.
pub(super) fn state_at_leader(cx: &Cx<'_>, method: ContactMethod) -> ServiceState {
    let Some(leader) = cx.cluster.reachable_leader() else { return ServiceState::Unknown };
    match cx.paging_health.report_of(leader) {
        Some(_) if !cx.paging_setups.has_service(leader, method) => ServiceState::Fails(ServiceFailure::NotSetUp),
        Some(report) => report.state(method),
        None => ServiceState::Unknown,
    }
}

pub(super) fn act(cx: &mut Cx<'_>, action: PhoneAction) {
    cx.act(Action::Phone(Box::new(action)));
}

pub(super) fn read(cx: &mut Cx<'_>, tag: PhoneTag, read: impl Read) {
    cx.read(Tag::Phone(tag), read, Consistency::Local, User::Replica);
}

pub(super) fn write(cx: &mut Cx<'_>, entry: PhoneEntry) {
    cx.write(Tag::Phone(PhoneTag::Write(entry.clone())), &Command::Phone(Box::new(entry)));
}

/// Returns the receipts and taps whose writes still wait, as they do for disks that hang.
pub(super) fn pending_writes<'a>(cx: &'a Cx<'_>) -> impl Iterator<Item = &'a PhoneEntry> {
    cx.pending().filter_map(|tag| if let Tag::Phone(PhoneTag::Write(entry)) = tag { Some(entry) } else { None })
}

/// Gives them to a new draft.
pub(super) fn repeat_pending_writes(cx: &mut Cx<'_>) {
    for entry in Vec::from_iter(pending_writes(cx).cloned()) {
        cx.write_unawaited(&Command::Phone(Box::new(entry)));
    }
}
