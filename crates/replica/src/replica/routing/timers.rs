//! Routes the passing of time to the parts that have deadlines.

use std::time::Duration;

use plainsong_consensus::ChangeVerdict;

use crate::replica::Replica;
use crate::replica::cluster::{operators, peers};

/// The interval between two ticks while anything waits.
const TICK_INTERVAL: Duration = Duration::from_millis(50);
/// The interval between two ticks while nothing waits. It is longer, because each tick wakes a sleeping processor.
const IDLE_TICK_INTERVAL: Duration = Duration::from_millis(250);

impl Replica {
    /// Lets each component of the replica do its periodic work and handle the deadlines that have passed.
    pub(in crate::replica) fn run_timers(&mut self) {
        let now = self.cx.now.at;
        if self.clients.receipts.due.is_some_and(|due| due <= now)
            && let Some(batch) = self.clients.receipts.take(now)
        {
            self.cx.needs_turn = true;
            self.propose_receipts(batch);
        }
        self.cx.needs_turn |= self.clients.registry.next_flush_at().is_some_and(|at| at <= now);
        self.cx.needs_turn |= self.requests.batcher.due.is_some_and(|due| due <= now);
        if self.requests.writes.next_pause_end().is_some_and(|end| end <= now) {
            self.cx.needs_turn = true;
            self.requests.writes.end_pauses(now);
        }
        if self.next_tick_at <= now {
            self.cx.needs_turn = true;
            self.next_tick_at = now + IDLE_TICK_INTERVAL;
            self.tick();
        }
        if !self.is_idle() {
            self.next_tick_at = self.next_tick_at.min(now + TICK_INTERVAL);
        }
    }

    fn is_idle(&self) -> bool {
        !self.cx.is_stopping
            && self.members.changes.is_empty()
            && self.cx.cluster.reachable_leader().is_some()
            && !self.cx.formats.is_below_floor()
            && self.requests.is_idle()
            && self.disks.times.is_idle()
            && !self.tasks.pager.task().is_busy()
    }

    fn tick(&mut self) {
        self.cx.advance_format();
        self.cx.cluster.track_blocking_voter(self.cx.now.at);
        self.disks.tick(&mut self.cx, &mut self.clients.registry);
        self.leadership.hand_over_if_disk_slow(&mut self.cx, &self.disks.times);
        if self.leadership.campaign_delay.take_delayed() && self.cx.cluster.reachable_leader().is_none() {
            self.campaign();
        }
        self.leadership.hand_over_if_avoided(&mut self.cx);
        self.leadership.route_around_broken_links(&mut self.cx);
        self.requests.tick(&mut self.cx);
        self.deliver_refusals();

        let Self { cx, clients, requests, .. } = self;
        clients.tick(cx, requests);
        self.keepers.release(clients, None, cx.now.at);
        self.warnings.log_changes(cx);
        peers::compare_clocks(cx);
        for number in self.members.changes.expire(cx.now.at) {
            operators::answer(cx, number, ChangeVerdict::Later, None);
        }
        self.disks.disconnect_clients_if_stuck(cx, &mut clients.registry);
        self.shutdown.tick(cx, &mut clients.registry);
        self.snapshots.tick(cx, &mut self.state);
        self.files.tick(cx, requests, &mut clients.registry);
        cx.paging_setups.retain(|id| cx.cluster.addresses().contains_key(&id) || cx.cluster.links.contains(id));
        self.tasks.tick(cx, requests, &clients.online);
        if self.forgetting.tick(cx) {
            self.stop_to_forget();
        }
        self.update_paging_health();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::Formats;
    use crate::replica::Now;
    use crate::replica::requests::Requests;
    use crate::replica::testkit::{leader, run_until_idle, voter};

    #[test]
    fn a_replica_ticks_more_often_while_it_waits_for_a_leader() {
        let pause = |(mut replica, start): (Replica, Now)| {
            // The state of these replicas never answers what their tasks have read at the start.
            replica.requests = Requests::new(&replica.cx.settings);
            let now = Now { at: start.at + Duration::from_secs(1), wall: start.wall + 1_000 };
            run_until_idle(&mut replica, now);
            replica.next_wakeup() - now.at
        };
        assert_eq!(pause(voter(3, Formats::RELEASED)), TICK_INTERVAL);
        assert_eq!(pause(leader(Formats::RELEASED)), IDLE_TICK_INTERVAL);
    }
}
