//! Remembers the pages that this replica sends because the leader could not.
//!
//! The leader's request can be old when it arrives, so this replica has the page confirmed by a majority itself.

use std::collections::BTreeMap;

use plainsong_consensus::ReplicaId;

use super::page::PageId;
use crate::replica::tasks::TaskContext;
use crate::wire::PeerLine;
use crate::wire::paging::{AttemptEnd, AttemptId, Channel, PageRequest, PagingLine};

/// The pages that this replica is confirming or sending for others, by their ids in this process.
#[derive(Debug, Default)]
pub(super) struct Standby(BTreeMap<PageId, Attempt>);

#[derive(Debug)]
struct Attempt {
    leader: ReplicaId,
    id: AttemptId,
    request: PageRequest,
}

impl Standby {
    pub fn contains(&self, id: AttemptId) -> bool {
        self.0.values().any(|attempt| attempt.id == id)
    }

    pub fn begin(&mut self, page: PageId, leader: ReplicaId, id: AttemptId, request: PageRequest) {
        self.0.insert(page, Attempt { leader, id, request });
    }

    pub fn request(&self, page: PageId) -> (Channel, PageRequest) {
        let attempt = &self.0[&page];
        (attempt.id.channel, attempt.request.clone())
    }

    /// Answers the leader that has asked for this page.
    pub fn end<Tag>(&mut self, cx: &mut TaskContext<'_, Tag>, page: PageId, end: AttemptEnd) {
        if let Some(Attempt { leader, id, .. }) = self.0.remove(&page) {
            cx.send_to_peer(leader, PeerLine::Paging(Box::new(PagingLine::Tried(id, end))));
        }
    }
}
