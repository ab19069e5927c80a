//! The channel of `oncall.command`. It limits the commands that run at a time. A page that waits here delays no other channel.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use chat::AccountId;

use crate::replica::paging::page::PageId;
use crate::wire::paging::PageRequest;

/// The maximum number of `oncall.command` processes that run at a time.
pub const COMMANDS_MAX: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct CommandChannel {
    /// The room of each page whose command is running, or is being confirmed.
    running: BTreeMap<PageId, AccountId>,
    /// The accounts of the listed rooms in the order in which they began to wait, each with its newest page first.
    waiting: VecDeque<WaitingCommand>,
}

/// A page whose command has not begun. It must be confirmed again, because it can wait for minutes.
#[derive(Debug)]
pub(crate) struct WaitingCommand {
    pub id: PageId,
    pub request: PageRequest,
    pub escalate: Duration,
}

impl CommandChannel {
    /// Reserves a process for a page, if one is free. [`Self::release`] must follow.
    pub fn try_reserve(&mut self, id: PageId, room: AccountId) -> bool {
        let is_free = self.has_capacity() && self.waiting.is_empty();
        if is_free {
            self.running.insert(id, room);
        }
        is_free
    }

    pub fn release(&mut self, id: PageId) {
        self.running.remove(&id);
    }

    /// Queues a page ahead of the room's earlier pages to that account. Those that a phone has accepted are dropped. The others stay,
    /// because only their commands can end them.
    pub fn wait(&mut self, page: WaitingCommand, is_unaccepted: impl Fn(PageId) -> bool) {
        let recipient = (page.request.room, page.request.account);
        let is_earlier = |other: &WaitingCommand| (other.request.room, other.request.account) == recipient;
        let place = self.waiting.iter().position(is_earlier).unwrap_or(self.waiting.len());
        self.waiting.retain(|other| !is_earlier(other) || is_unaccepted(other.id));
        self.waiting.insert(place, page);
    }

    /// Reserves a process for a waiting page, beginning with the rooms that have the fewest.
    pub fn reserve_next(&mut self) -> Option<WaitingCommand> {
        if !self.has_capacity() {
            return None;
        }
        let running_for = |room: AccountId| self.running.values().filter(|other| **other == room).count();
        let next = (0..self.waiting.len()).min_by_key(|at| running_for(self.waiting[*at].request.room))?;
        let page = self.waiting.remove(next)?;
        self.running.insert(page.id, page.request.room);
        Some(page)
    }

    /// Removes and returns the waiting pages for which `is_meant` holds.
    pub fn withdraw(&mut self, is_meant: impl Fn(PageId) -> bool) -> Vec<PageId> {
        let ids = self.waiting.iter().map(|page| page.id).filter(|id| is_meant(*id)).collect();
        self.waiting.retain(|page| !is_meant(page.id));
        ids
    }

    fn has_capacity(&self) -> bool {
        self.running.len() < COMMANDS_MAX
    }
}
