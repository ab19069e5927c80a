//! Compares the holds and handoffs that leaders log with the schedule and the clocks.
//!
//! The model posts one notice for each handoff, and [`super::check_incident_events`] allows no other. `oncall/ending.rs` checks that none
//! stays undone.
//!
//! Holds: Each change of the person on call is announced once.

use std::ops::RangeInclusive;

use super::{Paging, SentPage};
use crate::checkers::ensure;
use crate::checkers::model::{Hold, Incident, Model, Step};
use crate::world::{Time, true_clock_at};

/// A replica whose clock is further off than this many milliseconds goes by those of its peers.
const SKEW_MAX: u64 = 2_000;

impl Paging {
    /// Records that the reading `theirs` of a peer's clock arrives at a replica. It is behind by the time that it has travelled.
    pub fn record_peer_clock(&mut self, now: Time, theirs: u64) {
        let error = theirs.cast_signed() - true_clock_at(now) - 1;
        self.received_clock_error = Some(self.received_clock_error.map_or(error, |lowest| lowest.min(error)));
    }

    /// Returns what clocks can have shown from a time until now.
    pub fn clocks_since(&self, time: Time) -> RangeInclusive<u64> {
        let (earliest, latest) = self.clocks_at(time);
        let received = self
            .received_clock_error
            .map_or(earliest, |error| u64::try_from(true_clock_at(time) + error).unwrap_or(0))
            .min(earliest);
        let can_be_used = latest - received > SKEW_MAX;
        (if can_be_used { received } else { earliest })..=self.clocks_at(self.now()).1
    }

    fn clocks_since_entry(&self, id: u64) -> RangeInclusive<u64> {
        self.clocks_since(self.commits.get(&id).map_or(0, |commit| commit.at))
    }

    pub(super) fn check_hold(&mut self, model: &Model, room: u64, since: u64) {
        let before = model.duty_decided_on(room, since);
        let hold = model.duty(room).hold;
        let clocks = self.clocks_since_entry(since);
        ensure!(Holds, before.calls_for(hold, &clocks), "{before:?} is followed by {hold:?} at {clocks:?}");
        self.count(match hold {
            Some(Hold::Hours) => "holds_by_hours",
            Some(Hold::Maintenance) => "holds_by_maintenance",
            None => "ended_holds",
        });
    }

    pub(super) fn check_handoff(&mut self, model: &Model, room: u64, since: u64) {
        let account = model.duty(room).on_call;
        let clocks = self.clocks_since_entry(since);
        let times = model.duty_decided_on(room, since).times_at(&clocks);
        let roster = model.paging.roster(room);
        let mut orders = model.orders_decided_on(room, since, &times);
        orders.retain(|order| order.first().copied() == account);
        ensure!(Handoffs, !orders.is_empty(), "{account:?} is not on call at {times:?} by {roster:?}");
        let duty = model.duty(room);
        ensure!(
            Handoffs,
            !duty.is_announced || orders.iter().any(|order| order.get(1).copied() == duty.backup),
            "{duty:?} has the wrong backup at {times:?} by {roster:?}"
        );
        self.count("handoffs");
    }

    /// Checks that the first page after a hold covers all the released incidents that still wait for it.
    pub(super) fn check_release(&mut self, model: &Model, incident: &Incident, step: &Step, sent: &SentPage) {
        let is_also_possible = |other: &Step| {
            other.since != step.since
                && self.can_page(model, sent.began, (sent.pager, sent.id), incident, other, sent.account)
        };
        if !model.paging.releases.contains(&step.since) || incident.steps.iter().any(is_also_possible) {
            return;
        }
        // An alert that is snoozed across its flaps is acknowledged instead. If that entry finds the snooze over, the next page has it.
        if incident.group.unsnoozed_step == Some(step.since) {
            return;
        }
        let audible = model
            .paging
            .unresolved(sent.room)
            .filter(|incident| incident.group.snooze.is_none() && incident.group.unsnoozed_step != Some(step.since));
        let steps = audible.filter_map(|incident| incident.steps.last());
        let waiting = steps.filter(|other| other.since == step.since && other.stopped_by().is_none()).count();
        ensure!(Holds, sent.count >= waiting, "{waiting} incidents were released together, and {sent:?} has fewer");
        self.count("pages_after_a_hold");
    }
}
