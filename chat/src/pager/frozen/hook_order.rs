//! Puts the notifications of a *hook* in order. A hosted monitor sends each change of an alert once to every host, so the copies of several
//! changes can arrive in any order.
//!
//! If the sender says when the state changed, the newest change wins. Where it gives no times, or equal ones, [`super::arrival_order`]
//! decides. A resolve is then taken for a copy if another host has lately received it more often. A trigger never is, because it may be
//! the only report of a new outage.

use crate::grammar::Millis;
use crate::limits::RESOLVE_COPIES_MAX;
use crate::types::pager::{HookHistory, ResolveCopy};

/// For how long a resolve keeps older triggers from paging. That bounds the harm of a sender whose clock was wrong.
const ENDED_MILLIS: u64 = 60 * 60 * 1_000;
/// For how long the copies of a resolve are counted.
const COPIES_MILLIS: u64 = 2 * 60 * 1_000;

/// Where a notification stands among those that were applied before it, by the sender's times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    /// It has its usual effect, however long it has waited.
    Newest,
    /// It has no effect.
    Outdated,
    /// It is the trigger of an outage that has already ended. Its incident only records that, and pages nobody.
    Missed,
    /// The times do not tell.
    Unknown,
}

impl HookHistory {
    /// Places a trigger. `is_open` says whether the alert has an unresolved incident.
    pub(super) fn order_of_trigger(&self, time: Option<Millis>, is_open: bool, now: Millis) -> Order {
        let newest = self.began.max(self.ended);
        let has_ended = time < self.ended && now.0.abs_diff(self.logged.0) < ENDED_MILLIS;
        match time {
            None => Order::Unknown,
            _ if time > newest => Order::Newest,
            _ if is_open && time < newest => Order::Outdated,
            _ if has_ended && self.lacks_trigger && time > self.began => Order::Missed,
            _ if has_ended => Order::Outdated,
            _ => Order::Unknown,
        }
    }

    /// Records a trigger that has taken effect.
    pub(super) fn record_trigger(&mut self, time: Option<Millis>, order: Order) {
        self.began = time;
        self.lacks_trigger = false;
        // The sender's clock has gone back, so its earlier times say nothing about the next ones.
        if order == Order::Unknown && time < self.ended {
            self.ended = None;
        }
    }

    /// Places a resolve, and records its time.
    pub(super) fn record_resolve(&mut self, time: Option<Millis>, is_open: bool, now: Millis) -> Order {
        if time > self.ended {
            self.lacks_trigger = !is_open && self.began <= self.ended;
            self.ended = time;
            self.logged = now;
        }
        match time.zip(self.began) {
            Some((ended, began)) if ended > began => Order::Newest,
            Some((ended, began)) if ended < began => Order::Outdated,
            _ => Order::Unknown,
        }
    }

    /// Counts a delivery of a resolve. Returns whether another host has received that resolve more often, so that this is a copy.
    pub(super) fn count_delivery(&mut self, delivery: ResolveCopy) -> bool {
        self.resolves.retain(|earlier| delivery.logged.0.abs_diff(earlier.logged.0) < COPIES_MILLIS);
        let equal = || self.resolves.iter().filter(|earlier| earlier.fingerprint == delivery.fingerprint);
        let count = |receiver| equal().filter(|earlier| earlier.receiver == receiver).count();
        let is_copy = equal().any(|earlier| count(earlier.receiver) > count(delivery.receiver));
        if self.resolves.len() >= RESOLVE_COPIES_MAX {
            self.resolves.remove(0);
        }
        self.resolves.push(delivery);
        is_copy
    }
}
