//! Model-checks the consensus core. Unlike the simulator, it explores every order of events within small bounds, and reports the
//! shortest path to a violation.
//!
//! The model has three replicas of the real core, ordered links, and disks that lose unfinished writes in a crash. An *always*
//! property is checked in every state. A *sometimes* property keeps the model from passing only because nothing happens in it.
//!
//! The model leaves founding, reads, wiped disks, membership changes and time to `crates/sim`. Without time, every peer of a
//! candidate also misses the leader, and an outage is the same as a delay in delivery.
//!
//! ```text
//! cargo test -p model -- --nocapture                                         states, depth and time of each
//! cargo test --release -p model -- --ignored --nocapture --test-threads 1    the larger bounds
//! ```

#[path = "../../sim/src/disk.rs"]
#[allow(dead_code)] // no log is cut here
mod disk;
mod replica;
mod world;

use std::time::Instant;

use stateright::{Checker, Model};
use world::Budget;

/// The smallest budget: one replica campaigns, and nothing else happens.
const ONE_ELECTION: Budget = Budget { campaigns: 1, proposals: 0, crashes: 0, fast_disks: false };
const TWO_ELECTIONS: Budget = Budget { campaigns: 2, fast_disks: true, ..ONE_ELECTION };

fn explore(budget: Budget) {
    let start = Instant::now();
    let checker = budget.checker().spawn_bfs().join();
    let states = checker.unique_state_count();
    let steps = checker.state_count();
    let depth = checker.max_depth();
    println!("{budget:?}: {states} states, {steps} steps, depth {depth}, {:.1?}", start.elapsed());
    checker.assert_properties();
}

#[test]
fn two_elections_are_safe_in_every_order() {
    explore(TWO_ELECTIONS);
}

#[test]
fn a_crash_at_any_moment_of_an_election_or_its_first_commit_is_safe() {
    explore(Budget { crashes: 1, ..ONE_ELECTION });
}

#[test]
#[ignore = "nightly: a third of a million states"]
fn two_elections_and_a_proposal_are_safe() {
    explore(Budget { proposals: 1, ..TWO_ELECTIONS });
}

#[test]
#[ignore = "nightly: a quarter of a million states"]
fn two_elections_over_slow_disks_are_safe() {
    explore(Budget { fast_disks: false, ..TWO_ELECTIONS });
}
