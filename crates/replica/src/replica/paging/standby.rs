//! Runs this replica's command for a page that the leader could not send.
//!
//! The leader's request can be old when it arrives, so this replica has the page confirmed by a majority itself.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::{ConfirmedPage, Name, PagingAnswer};
use plainsong_consensus::ReplicaId;

use super::page::{Page, PageId};
use crate::replica::events::Action;
use crate::replica::tasks::TaskContext;
use crate::wire::PeerLine;
use crate::wire::paging::{AttemptEnd, AttemptId, PagingLine};

/// The pages that this replica is confirming or sending for others, by their ids in this process.
#[derive(Debug, Default)]
pub(super) struct Standby(BTreeMap<PageId, Attempt>);

#[derive(Debug)]
struct Attempt {
    leader: ReplicaId,
    id: AttemptId,
    room: Name,
}

impl Standby {
    pub fn count(&self) -> usize {
        self.0.len()
    }

    pub fn contains(&self, id: AttemptId) -> bool {
        self.0.values().any(|attempt| attempt.id == id)
    }

    pub fn begin(&mut self, page: PageId, leader: ReplicaId, id: AttemptId, room: Name) {
        self.0.insert(page, Attempt { leader, id, room });
    }

    pub fn on_confirmation<Tag>(&mut self, cx: &mut TaskContext<'_, Tag>, id: PageId, answer: Option<PagingAnswer>) {
        match answer {
            Some(PagingAnswer::ConfirmPage(Some(confirmed))) => {
                let ConfirmedPage { account, incident, from, text, count, incidents, .. } = *confirmed;
                let room = self.0[&id].room.clone();
                // Only Web Push needs `escalate`, and the leader has sent that.
                let page = Page { id, account, room, incident, from, text, count, incidents, escalate: Duration::ZERO };
                cx.act(Action::RunPageCommand(Arc::new(page)));
            }
            Some(_) => self.end(cx, id, AttemptEnd::Obsolete),
            None => self.end(cx, id, AttemptEnd::Declined),
        }
    }

    /// Answers the leader that has asked for this page.
    pub fn end<Tag>(&mut self, cx: &mut TaskContext<'_, Tag>, page: PageId, end: AttemptEnd) {
        if let Some(Attempt { leader, id, .. }) = self.0.remove(&page) {
            cx.send_to_peer(leader, PeerLine::Paging(Box::new(PagingLine::Tried(id, end))));
        }
    }
}
