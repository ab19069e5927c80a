//! What a message and a failover cost at distant sites, next to the physical minimum.

use std::time::{Duration, Instant};

use super::scenario::{Scenario, median};
use crate::DrillError;
use crate::sites::SITES;
use crate::stage::DrillRun;

/// A message may take this many times the physical minimum, plus [`PROCESSING`].
const LATENCY_FACTOR: f64 = 1.3;
/// The time for fsyncs and scheduling.
const PROCESSING: Duration = Duration::from_millis(20);
/// The default of `election_timeout_min_ms`. No follower suspects a silent leader sooner.
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(250);
/// The default of `election_timeout_max_ms`.
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(500);
/// A failover may take this many of the longest round trips, after the survivors could have noticed the failure.
const FAILOVER_ROUND_TRIPS: u32 = 5;

/// How the leader, replica 1, fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Failure {
    /// The leader's process is killed, so its host closes the connections.
    Kill,
    /// All packets to and from its site are dropped.
    Dark,
}

/// The cost of one failover.
#[derive(Clone, Copy, Debug)]
struct Failover {
    took: Duration,
    terms: u64,
}

/// Measures message latency at each site. Then measures failover times, both after killing the leader and after dropping all packets to and
/// from its site.
pub fn latency_and_failover(stage: &mut DrillRun) -> Result<(), DrillError> {
    Scenario::run(stage, |scenario| {
        measure_latency(scenario, scenario.by_form(7, 51))?;
        let mut terms = measure_failovers(scenario, Failure::Kill, scenario.by_form(3, 9))?;
        terms.extend(measure_failovers(scenario, Failure::Dark, scenario.by_form(2, 9))?);
        // Two candidates can tie by chance, so a single failover may take another term.
        scenario.stage.check(median(&terms) == 1, "most failovers took more than one term");
        Ok(())
    })
}

/// Checks that a cluster serves clients and replaces a killed leader when, from its first start, its links have the longest supported
/// round-trip times.
pub fn longest_round_trips(stage: &mut DrillRun) -> Result<(), DrillError> {
    Scenario::run(stage, |scenario| {
        measure_latency(scenario, scenario.by_form(1, 11))?;
        scenario.await_healthy(3)?;
        measure_failovers(scenario, Failure::Kill, scenario.by_form(1, 3)).map(drop)
    })
}

/// Measures the latency at each site against its physical minimum: a message must travel to the leader and back, and from the leader to its
/// nearest follower and back.
fn measure_latency(scenario: &mut Scenario, messages: usize) -> Result<(), DrillError> {
    let round_trips = scenario.sites().round_trips();
    let term = scenario.term()?;
    let minimums = SITES.map(|site| round_trips.between(site, 1) + round_trips.to_nearest(1));
    let mut medians = Vec::new();
    for (site, minimum) in SITES.into_iter().zip(minimums) {
        // The first message also logs in.
        scenario.write_at(site)?;
        let times: Vec<Duration> = (0..messages).map(|_| scenario.write_at(site)).collect::<Result<_, _>>()?;
        let took = median(&times);
        let what = format!("a message at site {site}");
        scenario.check_time(&what, took, minimum.mul_f64(LATENCY_FACTOR) + PROCESSING);
        scenario.stage.check(took > minimum / 2, &format!("{what} took only {took:.1?}: packets bypass the relay"));
        medians.push(took);
    }
    scenario.report_times("message_ms", &medians);
    scenario.report_times("message_minimum_ms", &minimums);
    scenario.check_no_election(term, "normal operation")
}

/// Measures failovers against their minimum: the survivors must notice the failure, and need one round trip for the votes and one for the
/// message. Returns the terms that each failover took.
fn measure_failovers(scenario: &mut Scenario, failure: Failure, rounds: usize) -> Result<Vec<u64>, DrillError> {
    let round_trips = scenario.sites().round_trips();
    let last_packet = round_trips.to_nearest(1) / 2;
    let (name, earliest_notice, latest_notice) = match failure {
        Failure::Kill => ("kill", last_packet, last_packet),
        Failure::Dark => ("dark", ELECTION_TIMEOUT_MIN, ELECTION_TIMEOUT_MAX),
    };
    let failovers: Vec<Failover> = (0..rounds).map(|_| fail_over(scenario, failure)).collect::<Result<_, _>>()?;
    let (times, terms): (Vec<Duration>, Vec<u64>) = failovers.iter().map(|it| (it.took, it.terms)).unzip();
    scenario.report_times(&format!("{name}_ms"), &times);
    scenario.report_times(&format!("{name}_minimum_ms"), &[earliest_notice + 2 * round_trips.between(2, 3)]);
    scenario.stage.add_fact(&format!("{name}_terms"), terms.iter().map(u64::to_string).collect::<Vec<_>>().join(","));
    let limit = latest_notice + FAILOVER_ROUND_TRIPS * round_trips.between(1, 3) + PROCESSING;
    scenario.check_time(&format!("the median failover ({name})"), median(&times), limit);
    Ok(terms)
}

/// Lets the leader fail, measures the time until a message at site 2 is acknowledged, and repairs the failure.
fn fail_over(scenario: &mut Scenario, failure: Failure) -> Result<Failover, DrillError> {
    scenario.stage.route(&[2, 3]);
    scenario.move_leader(1)?;
    scenario.write_at(3)?;
    scenario.write_at(2)?;
    let term = scenario.term()?;
    let failed = Instant::now();
    match failure {
        Failure::Kill => scenario.stage.kill(&[1])?,
        Failure::Dark => {
            scenario.stage.mark_fault("site 1 goes dark");
            scenario.sites().cut(1, &SITES);
        }
    }
    scenario.write_at(2)?;
    let failover = Failover { took: failed.elapsed(), terms: scenario.stage.cluster.status(2)?.term - term };
    scenario.stage.await_acks(1)?;
    match failure {
        Failure::Kill => scenario.stage.start(&[1])?,
        Failure::Dark => {
            scenario.stage.heal("site 1 is back");
            scenario.sites().set_loss(0.0);
        }
    }
    scenario.stage.recover()?;
    Ok(failover)
}
