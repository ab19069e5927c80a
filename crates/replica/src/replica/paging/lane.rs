//! Decides which room the pager looks at next, and which room gets a free slot.
//!
//! The rooms in `oncall.rooms` have a lane of their own, so that the rooms which anybody can create do not delay them.

use std::collections::{BTreeSet, VecDeque};

use chat::{AccountId, Millis};

use super::wakeups::Wakeups;

/// The rooms that share one set of slots for pages.
#[derive(Debug, Default)]
pub(super) struct Lane {
    pub wakeups: Wakeups,
    /// The rooms that wait for a slot, oldest first.
    waiting: VecDeque<AccountId>,
    /// The rooms that were woken because a slot is free. One slot is kept for each until it has had its turn.
    invited: BTreeSet<AccountId>,
}

impl Lane {
    /// Wakes as many waiting rooms as there are free slots.
    pub fn invite(&mut self, free_slots: usize) {
        while self.invited.len() < free_slots
            && let Some(room) = self.waiting.pop_front()
        {
            self.invited.insert(room);
            self.wakeups.add(room, Millis(0));
        }
    }

    /// Returns how many of the `free_slots` the room may take now. This uses up the slot that `invite` reserved for it, if any. A room
    /// without a reservation gets none while others wait.
    pub fn take_turn(&mut self, room: AccountId, free_slots: usize) -> usize {
        let was_invited = self.invited.remove(&room);
        if was_invited || self.waiting.is_empty() { free_slots.saturating_sub(self.invited.len()) } else { 0 }
    }

    /// Queues a room that needs a slot.
    pub fn wait_for_slot(&mut self, room: AccountId) {
        if !self.waiting.contains(&room) {
            self.waiting.push_back(room);
        }
    }

    /// Returns whether any room waits for a slot, or is due at `time`.
    pub fn has_work_by(&self, time: Millis) -> bool {
        !self.waiting.is_empty() || self.wakeups.has_due(time)
    }
}
