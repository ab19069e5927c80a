//! Limits the connections that the pushes of pages have open, so that they fit the descriptors that are reserved for them.
//!
//! Ordinary pushes have slots of their own in the replica, so a page never waits for them. A host may take a slot only while it has fewer
//! than are free, so a push service that hangs leaves slots for the others.

use std::cell::RefCell;

use tokio::sync::Notify;

/// The maximum number of concurrent pushes for pages. One push service gets at most half of them.
pub const PAGE_PUSHES_MAX: usize = 64;

/// Limits the number of concurrent pushes for pages, in total and per host.
#[derive(Debug, Default)]
pub(super) struct PageSlots {
    /// The host and port of each push that is being sent.
    taken: RefCell<Vec<String>>,
    released: Notify,
}

/// A permit to send one push for a page. Dropping it frees the slot.
#[derive(Debug)]
pub(super) struct PageSlot<'a> {
    slots: &'a PageSlots,
    host: &'a str,
}

impl PageSlots {
    /// Waits until the limits allow another request to the push service at `host`, and returns the permit for it.
    pub(super) async fn take<'a>(&'a self, host: &'a str) -> PageSlot<'a> {
        // All pushes share one thread, so no slot is released between the check and the wait.
        while !self.has_room_for(host) {
            self.released.notified().await;
        }
        self.taken.borrow_mut().push(host.to_owned());
        PageSlot { slots: self, host }
    }

    fn has_room_for(&self, host: &str) -> bool {
        let taken = self.taken.borrow();
        taken.iter().filter(|other| *other == host).count() < PAGE_PUSHES_MAX - taken.len()
    }
}

impl Drop for PageSlot<'_> {
    fn drop(&mut self) {
        let mut taken = self.slots.taken.borrow_mut();
        let position = taken.iter().position(|host| host == self.host).expect("a slot is listed until it is dropped");
        taken.swap_remove(position);
        self.slots.released.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt as _;

    use super::*;

    /// Takes all slots that `host` gets without waiting.
    fn take_all<'a>(slots: &'a PageSlots, host: &'a str) -> Vec<PageSlot<'a>> {
        std::iter::from_fn(|| slots.take(host).now_or_never()).collect()
    }

    #[test]
    fn hosts_that_hang_leave_slots_for_others_and_never_exceed_the_limit() {
        let slots = PageSlots::default();
        let held = ["a", "b", "c", "d", "e", "f", "g", "h"].map(|host| take_all(&slots, host));
        assert_eq!(held.each_ref().map(Vec::len), [32, 16, 8, 4, 2, 1, 1, 0]);
    }

    #[test]
    fn a_waiting_push_gets_the_slot_that_is_released() {
        let slots = PageSlots::default();
        let mut held = take_all(&slots, "a");
        let mut waiting = pin!(slots.take("a"));
        assert!(waiting.as_mut().now_or_never().is_none());
        held.pop();
        assert!(waiting.now_or_never().is_some());
    }
}
