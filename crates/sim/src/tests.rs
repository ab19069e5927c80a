//! Runs the simulator as a test, with a fixed range of seeds and every seed that has ever failed.
//!
//! The seeds are fixed, so a failure is caused by a change to the code. Fresh seeds are for long runs:
//! `SIM_FROM=<a number> cargo test --test sim`, or `cargo run --release -p lab --bin sim`.
//!
//! Holds: A leader that is asked to stop hands over first.

use plainsong_consensus::Mode;

use crate::alone::ALONE_FROM;
use crate::faults::Fault;
use crate::run::{Summary, add, excessive_excuses, run, run_scenario};
use crate::scenario::{FORGET_FROM, ON_CALL_FROM, PRIMARY_BACKUP_FROM, Scenario, TEAM_INTERVAL, has_senders};
use crate::seeds::{capture_panics, regression_seeds, replay_command, try_seed};
use crate::sites::Sites;
use crate::tier::runs;
use crate::trace::Trace;
use crate::world::{SECOND, World, id};

/// Number of seeds.
const SEEDS: u64 = 300;
const SEEDS_QUICK: u64 = 4;
/// Number of seeds in the mode `primary-backup`.
const SEEDS_WITH_VIEWS: u64 = 150;
const SEEDS_WITH_VIEWS_QUICK: u64 = 8;
/// Number of seeds in which all hosts get new addresses.
const SEEDS_WITH_MOVES: u64 = 50;
/// Number of additional seeds with Web Push.
const SEEDS_WITH_PUSHES: u64 = 50;
/// Number of seeds with distant sites, in each mode.
const SEEDS_WITH_SITES: u64 = 40;
/// Number of seeds in which the leader is moved or avoided, in each mode.
const SEEDS_WITH_LEADER_MOVES: u64 = 12;
/// Number of seeds with on-call paging. A quarter of them are in the mode `primary-backup`.
const SEEDS_WITH_ON_CALL: u64 = 48;
/// Number of seeds that lose their majority.
const SEEDS_ALONE: u64 = 24;
const SEEDS_ALONE_QUICK: u64 = 2;
/// Number of seeds with a team.
const SEEDS_WITH_TEAMS: u64 = 24;
/// Number of seeds with `plainsong forget`.
const SEEDS_WITH_FORGETTING: u64 = 48;

fn run_all(seeds: impl Iterator<Item = u64>) -> Summary {
    run_until(seeds, |_| false)
}

/// Like [`run_all`], but stops as soon as the sum so far is enough.
fn run_until(seeds: impl Iterator<Item = u64>, mut is_enough: impl FnMut(&Summary) -> bool) -> Summary {
    capture_panics();
    let mut all = Summary::default();
    let mut failed = Vec::new();
    for seed in seeds {
        if is_enough(&all) {
            break;
        }
        match try_seed(seed) {
            Ok(summary) => add(&mut all, summary),
            Err(violation) => {
                failed.push(format!("{}: {}\n  {}", violation.invariant, violation.text, replay_command(seed)))
            }
        }
    }
    failed.extend(excessive_excuses(&all));
    // The failures are printed, because the panic hook hides the message of the assertion.
    for text in failed.iter() {
        println!("{text}");
    }
    assert!(failed.is_empty(), "{} seeds failed", failed.len());
    all
}

/// Runs seeds until each name has been counted under the prefix, and returns those that never were.
fn find_uncounted(seeds: impl Iterator<Item = u64>, prefix: &str, mut names: Vec<String>) -> Vec<String> {
    let is_counted = |all: &Summary, name: &String| all.contains_key(&format!("{prefix}_{name}"));
    let all = run_until(seeds, |all| names.iter().all(|name| is_counted(all, name)));
    names.retain(|name| !is_counted(&all, name));
    names
}

/// The first seed: 1, or `SIM_FROM`.
fn first_seed() -> u64 {
    std::env::var("SIM_FROM").map_or(1, |text| text.parse().expect("a number"))
}

/// The minimum average of each count per world. Without it, worlds in which nothing happens would pass.
const MINIMUM_ACTIVITY: [(&str, f64); 11] = [
    ("simulated", 10.0 * SECOND as f64),
    ("events", 1_000.0),
    ("committed", 100.0),
    ("acknowledged", 30.0),
    ("reads", 10.0),
    ("expired", 1.0),
    // One world in eight has upgrades, and only some of those reach the newer format.
    ("upgraded", 1.0 / 32.0),
    // One world in eight has files.
    ("files", 0.25),
    ("histories", 0.001),
    // Only a full disk causes these.
    ("rollbacks", 0.05),
    ("postponed_commits", 0.01),
];

fn check_seeds(seeds: std::ops::Range<u64>) {
    println!("seeds from {}", seeds.start);
    let count = (seeds.end - seeds.start) as f64;
    let all = run_all(seeds);
    println!("{all:?}");
    // The quick tier runs too few worlds to require the rare events.
    let is_too_low = |(name, least): &&(&str, f64)| {
        (all.get(*name).copied().unwrap_or(0) as f64) < least * count && runs(*least > 1.0, true)
    };
    let too_low: Vec<_> = MINIMUM_ACTIVITY.iter().filter(is_too_low).collect();
    assert!(too_low.is_empty(), "too little activity: {too_low:?}");
}

#[test]
fn invariants_hold_in_quorum_mode() {
    let first = first_seed();
    check_seeds(first..first + runs(SEEDS_QUICK, SEEDS));
}

/// In this mode the leader waits for a replica that is silent, but not for one that is dead.
#[test]
fn invariants_hold_in_primary_backup_mode() {
    let first = PRIMARY_BACKUP_FROM + first_seed() % PRIMARY_BACKUP_FROM;
    check_seeds(first..first + runs(SEEDS_WITH_VIEWS_QUICK, SEEDS_WITH_VIEWS));
}

#[test]
#[ignore = "slow"]
fn invariants_hold_while_replicas_forget() {
    let first = FORGET_FROM + first_seed() % FORGET_FROM;
    let count = SEEDS_WITH_FORGETTING;
    let all = run_all(first..first + count);
    println!("{all:?}");
    assert!(all["turns"] >= 3 * count, "too few turns: {all:?}");
}

/// The minimum average of each case per world with a team.
const MINIMUM_TEAM_ACTIVITY: [(&str, f64); 14] = [
    ("pager_messages", 0.5),
    ("first_admins", 0.04),
    ("pinned", 0.5),
    ("unpinned", 0.04),
    ("used_invitations", 0.5),
    ("used_resets", 0.1),
    ("revoked_links", 0.5),
    ("erased_by_admins", 0.25),
    ("appointed_owners", 0.5),
    ("closed_accounts", 0.04),
    ("erased_by_the_operator", 3.0),
    ("imported_messages", 5.0),
    ("skipped_import_records", 5.0),
    ("finished_imports", 0.5),
];

fn team_seeds(first: u64, count: u64) -> impl Iterator<Item = u64> {
    (first..).filter(|seed| seed.is_multiple_of(TEAM_INTERVAL)).take(count as usize)
}

#[test]
#[ignore = "slow"]
fn invariants_hold_with_admins_links_imports_and_erasures() {
    let all = run_all(team_seeds(first_seed() + SEEDS, SEEDS_WITH_TEAMS));
    let seen = |name: &str| all.get(name).copied().unwrap_or(0) as f64 / SEEDS_WITH_TEAMS as f64;
    let too_low: Vec<_> = MINIMUM_TEAM_ACTIVITY.iter().filter(|(name, least)| seen(name) < *least).collect();
    println!("{all:?}\ntoo little activity: {too_low:?}");
    assert!(too_low.is_empty());
}

/// The web port's requests that present a key and handle a picture, and the forms that are counted on their own.
const FORMS: &str = "key picture profile_status contact_ntfy contact_pushover contact_remove contact_confirm contact_test contact_tested \
    integration_readings \
    integration_create integration_revoke set_hours shifts_several acknowledge_several resolve_several incidents_resolved \
    incidents_timeline incidents_cards acknowledge_flaps acknowledge_seen admin_newcomers admin_welcome link_accept \
    admin_setup contact_qr";

/// A request that is always refused would test nothing, so each must be answered with `ok`.
#[test]
#[ignore = "slow"]
fn terminals_send_every_request_of_the_table() {
    let name_of = |help: String| help.split('|').nth(1).expect("a name follows the number").to_owned();
    let mut missing: Vec<String> = chat::requests::help_lines().map(name_of).collect();
    missing.extend(FORMS.split_whitespace().map(str::to_owned));
    // The model knows no provider and no passes, so this request is only refused here. The session's tests and a browser run it.
    missing.retain(|name| name != "company");
    let seeds =
        on_call_seeds(1, SEEDS_WITH_ON_CALL).zip(team_seeds(1, 2 * SEEDS_WITH_TEAMS)).flat_map(<[u64; 2]>::from);
    let missing = find_uncounted(seeds, "ok", missing);
    println!("requests that no terminal has sent with success: {missing:?}; see crates/sim/src/terminals");
    assert!(missing.is_empty());
}

/// The minimum average of each on-call case per world.
const MINIMUM_ON_CALL_ACTIVITY: [(&str, f64); 59] = [
    ("pages", 15.0),
    ("pushes", 1.0),
    ("bundles", 1.0),
    // They are checked only while the clocks are steady.
    ("pauses", 8.0),
    ("first_steps", 10.0),
    ("later_steps", 4.0),
    ("new_rounds", 1.0),
    ("steps_for_a_name", 1.0),
    ("steps_for_all", 1.0),
    ("overrides", 1.0),
    ("changed_texts", 0.5),
    ("acknowledgements", 8.0),
    ("expired_acknowledgements", 1.0),
    ("escalations", 3.0),
    ("removed_messages", 1.0),
    ("missed_heartbeats", 4.0),
    // Entries that log a step after it was acknowledged, resolved, or logged by another leader.
    ("outdated_steps", 1.0),
    ("pages_repeated_by_the_next_leader", 0.5),
    ("timers_after_the_faults", 4.0),
    ("results", 40.0),
    ("late_results", 2.0),
    ("failures", 10.0),
    ("attempts", 5.0),
    ("second_attempts", 1.0),
    ("steps_after_a_failure", 1.0),
    ("failed_rounds", 0.25),
    ("killed_commands", 0.1),
    ("watchdog_requests", 10.0),
    ("suspensions", 0.5),
    ("rerouted_incidents", 0.1),
    ("losses_of_people", 1.0),
    ("losses_of_monitors", 1.0),
    ("flapping_incidents", 0.5),
    ("late_answers", 0.05),
    ("handed_incidents", 0.05),
    ("interrupted_acknowledgements", 0.02),
    ("copies", 1.0),
    ("outdated_resolves", 0.5),
    ("outdated_hooks", 0.05),
    ("lasting_outages", 5.0),
    ("late_triggers_of_lasting_outages", 1.0),
    ("recoveries", 1.0),
    ("handoffs", 5.0),
    ("forwarded_notices", 2.0),
    ("notices_for_others", 2.0),
    ("absences", 0.5),
    ("swaps", 0.05),
    ("targets", 0.5),
    ("calls", 0.1),
    ("planned_holds", 0.05),
    ("holds_by_hours", 0.1),
    ("released_incidents", 3.0),
    ("pages_after_a_hold", 0.5),
    ("pages_to_phones", 15.0),
    ("taps", 0.4),
    ("taps_without_effect", 1.0),
    ("forged_taps", 0.5),
    ("tested_phones", 0.25),
    ("cancelled_pages", 5.0),
];

/// Returns `count` seeds with on-call paging, of which every fourth is in the mode `primary-backup`.
fn on_call_seeds(first: u64, count: u64) -> impl Iterator<Item = u64> {
    let first = ON_CALL_FROM + first % PRIMARY_BACKUP_FROM;
    // Each mode has consecutive seeds, because the low bits of a seed select the features of its world.
    (0..count).map(move |n| if n % 4 == 3 { first + PRIMARY_BACKUP_FROM + n / 4 } else { first + n - n / 4 })
}

#[test]
#[ignore = "slow"]
fn on_call_promises_hold_under_all_faults() {
    let count = SEEDS_WITH_ON_CALL;
    let all = run_all(on_call_seeds(first_seed(), count));
    println!("{all:?}");
    let seen = |name: &str| all.get(&format!("oncall_{name}")).copied().unwrap_or(0) as f64;
    let is_too_low = |(name, least): &&(&str, f64)| seen(name) < least * count as f64;
    let too_low: Vec<_> = MINIMUM_ON_CALL_ACTIVITY.iter().filter(is_too_low).collect();
    for (name, least) in &too_low {
        println!("too little activity: fewer than {least} {name} per world");
    }
    assert!(too_low.is_empty());
}

/// The promises of rule 1 that `checkers/paging/outages.rs` verifies, and the effects of late requests that the model does.
const CASES_OF_RULE_1: &str = "lasting_outages late_triggers_of_lasting_outages outages_after_a_fast_clock echoes \
    recorded_outages triggers_of_recorded_outages triggers_after_dated_recoveries overtaken_triggers outages_within_a_stall \
    outages_that_page_once incidents_ended_by_their_page recoveries keyed_recoveries late_recoveries \
    recoveries_after_a_fast_clock outdated_dated_recoveries overtaken_recoveries copied_recoveries abandoned_recoveries \
    abandoned_recoveries_with_their_triggers overtaken_acknowledgements late_reports outdated_reports expired_reports \
    outages_after_a_set_back recoveries_after_a_set_back worse_triggers_after_a_set_back repeated_events copied_events";

/// Some of these cases are too rare for a minimum per world.
#[test]
#[ignore = "slow"]
fn senders_meet_every_case_of_rule_1() {
    let seeds = on_call_seeds(1, 10 * SEEDS_WITH_ON_CALL).filter(|seed| has_senders(*seed));
    let missing = find_uncounted(seeds, "oncall", CASES_OF_RULE_1.split_whitespace().map(str::to_owned).collect());
    println!("cases that no sender has met: {missing:?}; see crates/sim/src/terminals/senders.rs");
    assert!(missing.is_empty());
}

#[test]
fn alerts_ring_without_a_majority() {
    let first = ALONE_FROM + first_seed();
    let all = run_all(first..first + runs(SEEDS_ALONE_QUICK, SEEDS_ALONE));
    println!("{all:?}");
    assert!(all.contains_key("alone_pages"));
}

/// After a membership change, the log holds all addresses. If all hosts then move, the corrected config files must take precedence.
#[test]
#[ignore = "slow"]
fn clusters_whose_hosts_all_get_new_addresses_serve_again() {
    let first = first_seed();
    println!("seeds from {first}");
    for seed in first..first + SEEDS_WITH_MOVES {
        println!("seed {seed}");
        let scenario = Scenario { changes: true, moves: true, ..Scenario::draw(&mut fastrand::Rng::with_seed(seed)) };
        run_scenario(seed, Some(scenario), Trace::off());
    }
}

#[test]
#[ignore = "slow"]
fn leaders_that_die_and_push_services_that_fail_lose_no_push() {
    let first = first_seed();
    let seeds = SEEDS_WITH_PUSHES;
    let mut all = Summary::default();
    for seed in first..first + seeds {
        println!("seed {seed}");
        let scenario = Scenario { pushes: true, ..Scenario::draw(&mut fastrand::Rng::with_seed(seed)) };
        add(&mut all, run_scenario(seed, Some(scenario), Trace::off()).0);
    }
    println!("{all:?}");
    assert!(all["pushes"] > 2 * seeds, "{all:?}");
}

#[test]
fn invariants_hold_while_leaders_are_moved_and_avoided() {
    let first = first_seed();
    for seed in (first..first + runs(1, SEEDS_WITH_LEADER_MOVES)).flat_map(|seed| [seed, PRIMARY_BACKUP_FROM + seed]) {
        println!("seed {seed}");
        let mut rng = fastrand::Rng::with_seed(seed);
        let drawn = Scenario::draw(&mut rng);
        let avoided = (0..drawn.hosts).filter(|_| rng.u8(..3) == 0).map(id).collect();
        let scenario = Scenario { leader_moves: true, avoided, changes: seed % 4 == 0, ..drawn }.in_mode_of(seed);
        run_scenario(seed, Some(scenario), Trace::off());
    }
}

#[test]
fn invariants_hold_with_distant_sites_and_long_partitions() {
    let first = first_seed();
    for seed in (first..first + runs(1, SEEDS_WITH_SITES)).flat_map(|seed| [seed, PRIMARY_BACKUP_FROM + seed]) {
        println!("seed {seed}");
        let mut rng = fastrand::Rng::with_seed(seed);
        let drawn = Scenario::draw(&mut rng);
        let sites = Some(Sites::draw(drawn.hosts, &mut rng));
        let scenario = Scenario { sites, fault_duration: 3 * drawn.fault_duration, files: seed % 4 == 0, ..drawn }
            .in_mode_of(seed);
        run_scenario(seed, Some(scenario), Trace::off());
    }
}

#[test]
#[ignore = "slow"]
fn leadership_moves_as_requested_and_uses_an_avoided_host_only_if_it_must() {
    for mode in [Mode::Quorum, Mode::PrimaryBackup] {
        let scenario = Scenario { hosts: 5, avoided: [0, 1, 2].map(id).into(), mode, ..Scenario::plain(SECOND) };
        let mut world = World::new(7, Some(scenario), Trace::off());
        let leader_after = |world: &mut World, seconds| {
            world.run_until(world.now + seconds * SECOND);
            world.leader().expect("a leader")
        };
        assert!(leader_after(&mut world, 3) > 2, "{mode:?}");
        for (wanted, leads) in [(4, 4), (3, 3), (0, 3)] {
            world.move_leader(wanted);
            assert_eq!(leader_after(&mut world, 1), leads, "{mode:?}");
        }
        for (crashed, leads) in [(3, 4..5), (4, 0..3)] {
            world.crash(crashed);
            assert!(leads.contains(&leader_after(&mut world, 2)), "{mode:?}");
        }
        world.start(3);
        assert_eq!(leader_after(&mut world, 11), 3, "{mode:?}");
    }
}

/// No request has an unknown outcome without faults, or during rolling restarts.
#[test]
#[ignore = "slow"]
fn graceful_stops_finish_pending_requests() {
    for faults in [Vec::new(), vec![Fault::RollingRestart]] {
        let scenario = Scenario { faults, ..Scenario::plain(20 * SECOND) };
        let (summary, _) = run_scenario(7, Some(scenario.clone()), Trace::off());
        // Except for requests that were under way when all clients disconnected at the end.
        let is_finished = summary["acknowledged"] > 300 && summary["unknown"] <= scenario.clients as u64;
        assert!(is_finished, "{:?}: {summary:?}", scenario.faults);
    }
}

#[test]
#[ignore = "slow"]
fn seeds_that_failed_once_do_not_fail_again() {
    run_all(regression_seeds().into_iter());
}

#[test]
fn a_seed_run_twice_gives_the_same_trace() {
    for seed in (PRIMARY_BACKUP_FROM..PRIMARY_BACKUP_FROM + runs(1, 3))
        .chain(1..=runs(0, 5))
        .chain(on_call_seeds(1, runs(0, 2)))
    {
        let one = run(seed, Trace::kept()).1;
        let other = run(seed, Trace::kept()).1;
        assert!(one.text().len() > 10_000, "the trace says nothing");
        assert!(one.text() == other.text(), "seed {seed}");
    }
}

/// Prints the first seed that violates an invariant, trying the regression seeds first. `tests/mutants` parses the output.
#[test]
#[ignore = "helper: tests/mutants runs it on a copy with a deliberate bug"]
fn report_first_failing_seed() {
    let seeds = hunted_seeds();
    let with_views = PRIMARY_BACKUP_FROM..PRIMARY_BACKUP_FROM + seeds / 4;
    report_first_failure(regression_seeds().into_iter().chain(1..=seeds).chain(with_views));
}

/// Prints the first seed with on-call paging that violates an invariant. `tests/mutants` parses the output.
#[test]
#[ignore = "helper: tests/mutants runs it on a copy with a deliberate bug"]
fn report_first_failing_on_call_seed() {
    let recorded = regression_seeds().into_iter().filter(|seed| *seed >= ON_CALL_FROM);
    report_first_failure(recorded.chain(on_call_seeds(first_seed(), hunted_seeds())));
}

/// The number of seeds in which a deliberate bug is looked for.
fn hunted_seeds() -> u64 {
    std::env::var("HUNT_SEEDS").ok().map_or(SEEDS, |text| text.parse().expect("a number"))
}

fn report_first_failure(mut seeds: impl Iterator<Item = u64>) {
    capture_panics();
    if let Some((seed, violation)) = seeds.find_map(|seed| try_seed(seed).err().map(|violation| (seed, violation))) {
        println!("\nbroken|{seed}|{}|{}", violation.invariant, violation.text.replace('\n', " "));
    }
}
