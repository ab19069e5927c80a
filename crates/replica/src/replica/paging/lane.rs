//! Decides which room the pager looks at next, and which room gets a free slot.
//!
//! The rooms with the command have a lane of their own, so that the rooms which anybody can create do not delay them.

use std::collections::{BTreeSet, VecDeque};

use chat::{AccountId, Millis};

use super::wakeups::Wakeups;

/// A group of rooms that share one limit on concurrent on-call pages, with the order in which they are served. The
/// rooms that run `oncall.command` form one group, and all others a second.
#[derive(Debug, Default)]
pub(super) struct Lane {
    pub wakeups: Wakeups,
    /// The rooms that wait for a slot, oldest first.
    waiting: VecDeque<AccountId>,
    /// The rooms that were woken because a slot is free. One slot is kept for each until it has had its turn.
    invited: BTreeSet<AccountId>,
}

impl Lane {
    /// For on-call paging, offers free capacity to the rooms that wait because too many alerts (pages) were in
    /// progress. It reserves one page for each of the first rooms, until `free_slots` are reserved, and schedules an
    /// immediate check of their incidents.
    pub fn invite(&mut self, free_slots: usize) {
        while self.invited.len() < free_slots
            && let Some(room) = self.waiting.pop_front()
        {
            self.invited.insert(room);
            self.wakeups.add(room, Millis(0));
        }
    }

    /// Returns how many on-call pages (alerts to one account) `room` may begin now, given that the limit on concurrent
    /// pages allows `free_slots` more. If `invite` reserved a slot for the room while it waited, this call uses up that
    /// reservation. A room without one gets none while other rooms wait.
    pub fn take_turn(&mut self, room: AccountId, free_slots: usize) -> usize {
        let was_invited = self.invited.remove(&room);
        if was_invited || self.waiting.is_empty() { free_slots.saturating_sub(self.invited.len()) } else { 0 }
    }

    /// Queues a room that cannot begin an on-call page because the limit on concurrent pages is reached.
    pub fn wait_for_slot(&mut self, room: AccountId) {
        if !self.waiting.contains(&room) {
            self.waiting.push_back(room);
        }
    }

    /// For on-call paging, returns whether any room waits to begin an alert because too many are in progress, or has
    /// timers, such as for the escalation of an incident, that must be checked by `time`.
    pub fn has_work_by(&self, time: Millis) -> bool {
        !self.waiting.is_empty() || self.wakeups.has_due(time)
    }
}
