//! A flood of messages, while the state of one distant replica is too slow for it. `--nocapture` shows the figures.

use plainsong_replica::machine::MachineStorage as _;

use super::{DELIVERY_TIME, MINUTE, TEAM, scenario, start_team};
use crate::clients::name;
use crate::networks::PROVIDERS;
use crate::scenario::Scenario;
use crate::sites::Sites;
use crate::world::{MS, SECOND, Time, World};

/// The distant host, and the time that its state needs for an entry. That is slower than the flood.
const SLOW: usize = 2;
const ENTRY_TIME: Time = 250;

/// Starts the team at three sites. Host 0 leads, and the terminal is at host 1.
fn start_sites() -> World {
    let mut world = start_team(5, Scenario { sites: Some(Sites::three(PROVIDERS)), ..scenario() });
    world.move_leader(0);
    world.await_condition(MINUTE, |world| world.leader() == Some(0));
    world.log_terminal_in(0, 1, TEAM[0]);
    world
}

impl World {
    /// Floods the leader, while a client at the slow host keeps `far_window` messages in flight.
    fn begin_flood(&mut self, far_window: usize) {
        for (client, host, account, window) in [(0, 0, "sink", 0), (1, SLOW, "far", far_window), (0, 0, "flood", 200)] {
            self.hang_up(client);
            self.clients[client].flood_window = window;
            self.connect_to(client, host);
            self.look_up(client, name(account));
            self.await_condition(MINUTE, |world| world.clients[client].principal.is_some());
        }
        self.hosts[SLOW].entry_time = ENTRY_TIME;
    }

    /// Returns the longest time that the slow state would have needed to catch up, during the next two seconds.
    fn longest_lag(&mut self) -> Time {
        let lags = (0..200).map(|_| {
            self.run_for(10 * MS);
            let host = &self.hosts[SLOW];
            let commit = host.replica.as_ref().expect("it runs").node().commit();
            (commit.0 - host.stores.state.applied().0) * ENTRY_TIME
        });
        lags.max().expect("there are samples")
    }

    /// Returns the longest waits of three incidents in milliseconds: for the trigger, the entry of its page, and the acknowledgement.
    fn time_incidents(&mut self) -> [u64; 3] {
        let mut longest = [0; 3];
        for _ in 0..3 {
            let number = self.checkers.paging.pages.len() + 1;
            let triggered = self.now;
            let id = self.trigger();
            let trigger = self.now - triggered;
            let ended = self.await_page(number, 3 * SECOND) + DELIVERY_TIME;
            self.run_until(ended);
            let entry = self.await_events("paged", number, SECOND) - ended;
            let acknowledged = self.now;
            self.request(&format!("acknowledge|{id}"));
            for (longest, wait) in longest.iter_mut().zip([trigger, entry, self.now - acknowledged]) {
                *longest = (wait / MS).max(*longest);
            }
        }
        longest
    }
}

#[test]
#[ignore = "slow"]
fn a_flood_is_slowed_to_the_pace_of_a_distant_state_only_while_clients_wait_there() {
    let [(lag, entries), (unheld_lag, unheld_entries)] = [1, 0].map(|far_window| {
        let mut world = start_sites();
        world.begin_flood(far_window);
        let before = world.checkers.ledger.committed();
        (world.longest_lag(), world.checkers.ledger.committed().0 - before.0)
    });
    println!("with a client: {lag} us behind, {entries} entries; without: {unheld_lag} us, {unheld_entries}");
    assert!(lag < 500 * MS && unheld_lag > 750 * MS);
    assert!(entries * ENTRY_TIME > 3 * SECOND / 2, "the slow state is kept busy");
}

#[test]
#[ignore = "slow"]
fn triggers_acknowledgements_and_the_pagers_entries_pass_a_flood_that_is_held_back() {
    let quiet = start_sites().time_incidents();
    let mut world = start_sites();
    world.begin_flood(1);
    world.run_for(400 * MS);
    let flooded = world.time_incidents();
    println!("quiet: {quiet:?} ms; during the flood: {flooded:?} ms");
    // They share the link and the disks with the batch that they take along.
    assert!(quiet.into_iter().zip(flooded).all(|(quiet, flooded)| flooded <= quiet + 30));
}
