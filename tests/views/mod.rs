//! A random walk over the primary-backup core (`plainsong_consensus::primary_backup`), in clusters of three or sometimes five
//! replicas. There is no clock: each step is chosen at random.
//!
//! This mode's worst cases are rare, so random simulations of the whole product miss most of its deliberate bugs.
//!
//! Replicas crash in the middle of a turn, lose unsynced writes, restart, lose links with their frames, learn of real deaths at any
//! later time, and campaign for no reason. `oracle.rs` checks that no acknowledged entry is lost or reordered, that no older view
//! acknowledges after a newer one, that the last replica to fail is the first to lead, and that frames claim only durable data.
//! Reads must be current, and after each walk all replicas must recover and serve together.
//!
//! ```text
//! cargo test --test cores views -- --nocapture                             how many steps, and what happened in them
//! VIEWS_SEEDS=100000 cargo test --release --test cores views::invariants   more walks
//! VIEWS_SEED=4711 cargo test --test cores views::replay -- --nocapture     one, with everything that happens
//! ```
//!
//! Holds: An acknowledged message is never lost, doubled or reordered.

mod faults;
mod oracle;
mod world;

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::tier::runs;
use world::{Counts, World};

/// The number of walks in the longer test tiers. A plain `cargo test` uses `SEEDS_QUICK`.
const SEEDS: u64 = 2_000;
const SEEDS_QUICK: u64 = 200;
/// The number of random steps in a walk, after which all replicas recover.
const STEPS: u64 = 1_500;

fn env_number(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().expect("a number"))
}

fn walk(seed: u64, verbose: bool) -> Counts {
    let mut world = World::new(if seed.is_multiple_of(8) { 5 } else { 3 }, seed, verbose);
    world.usually_found_cluster();
    for _ in 0..STEPS {
        world.step();
    }
    world.recover_all();
    world.counts.committed = world.oracle.committed.len() as u64;
    world.counts
}

#[test]
fn invariants_hold_in_random_walks() {
    let mut sum = Counts::default();
    for seed in 1..=env_number("VIEWS_SEEDS").unwrap_or(runs(SEEDS_QUICK, SEEDS)) {
        match catch_unwind(AssertUnwindSafe(|| walk(seed, false))) {
            Ok(counts) => sum.add(&counts),
            Err(_) => panic!("seed {seed}: VIEWS_SEED={seed} cargo test --test cores views::replay -- --nocapture"),
        }
    }
    println!("{sum:?}");
    sum.assert_that_something_happened();
}

/// Three replicas are tested in every order. Of five and seven, each fails last once, and returns either last or first.
#[test]
fn after_a_total_stop_no_replica_serves_until_the_last_to_fail_is_back() {
    const THREE: [[usize; 3]; 6] = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];
    for (dead, back) in THREE.iter().flat_map(|dead| THREE.map(|back| (dead, back))) {
        stop_and_return(dead, &back);
    }
    for (size, last) in [5, 7].into_iter().flat_map(|size| (0..size).map(move |last| (size, last))) {
        let mut order: Vec<usize> = (1..=size).map(|n| (last + n) % size).collect();
        stop_and_return(&order, &order);
        let dead = order.clone();
        order.reverse();
        stop_and_return(&dead, &order);
    }
}

fn stop_and_return(dead: &[usize], back: &[usize]) {
    let mut world = World::new(dead.len(), 7, false);
    world.recover_all();
    for victim in dead {
        assert!(world.serve().is_some(), "{victim} and those after it in {dead:?} live");
        world.crash(*victim);
    }
    for (n, host) in back.iter().enumerate() {
        world.start(*host);
        let serves = back[..=n].contains(&dead[dead.len() - 1]);
        assert_eq!(world.serve().is_some(), serves, "they died in the order {dead:?}, and {:?} are back", &back[..=n]);
    }
    world.recover_all();
}

/// Runs the seed in `VIEWS_SEED`, and prints everything that happens in it.
#[test]
fn replay_one_seed() {
    walk(env_number("VIEWS_SEED").unwrap_or(1), std::env::var("VIEWS_SEED").is_ok());
}
