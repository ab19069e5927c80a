//! Compares Plainsong's throughput with that of Prosody and Redis, and optionally with that of another build.
//!
//! Plainsong and Redis run as three nodes on loopback, and acknowledge a message of 100 bytes when two of them have it. Prosody is one
//! process. The systems take turns in each round, on fresh data, so that a change in the machine's speed affects all alike. Redis runs
//! twice: once it only stores each message, and once it also delivers it, as Plainsong does.

mod chart;
mod footprint;
mod generator;
mod prosody;
mod redis;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use drill::{Cluster, ClusterOptions, Host};

use super::times::quantile;
use super::{binary, proc};
use generator::{Protocol, Sample, Target, Workload};
use prosody::Prosody;
use redis::Redis;

#[derive(clap::Args)]
pub struct Args {
    /// How often each system runs each load. The median counts.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=100))]
    rounds: u16,
    /// How long each run is measured, after a second of warming up.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=60))]
    seconds: u64,
    /// Runs only this load, which leaves time for more rounds.
    #[arg(long, value_name = "IN_FLIGHT/CONNECTIONS", value_parser = find_workload, conflicts_with = "chart")]
    load: Option<Workload>,
    /// Another build of Plainsong to compare with, such as the last release.
    #[arg(long, value_name = "PROGRAM")]
    baseline: Option<PathBuf>,
    /// Compares only with the baseline, so that Prosody and Redis are not needed.
    #[arg(long, requires = "baseline", conflicts_with = "chart")]
    only_baseline: bool,
    /// Draws the rates into this SVG file.
    #[arg(long, value_name = "FILE", requires = "build")]
    chart: Option<PathBuf>,
    /// How Plainsong was built, for the chart, such as "packaged build (PGO)".
    #[arg(long, value_name = "TEXT", requires = "chart")]
    build: Option<String>,
}

const NODES: u16 = 3;
const WORKLOADS: [Workload; 5] = [
    Workload { in_flight: 1, connections: 1 },
    Workload { in_flight: 16, connections: 16 },
    Workload { in_flight: 256, connections: 256 },
    Workload { in_flight: 1_000, connections: 1_000 },
    Workload { in_flight: 1_000, connections: 10 },
];
/// From this many connections on, they are spread over all replicas. Fewer all go to the leader.
const SPREAD_CONNECTIONS: usize = 16;

/// One sample for each workload.
type Round = Vec<Sample>;

fn find_workload(name: &str) -> Result<Workload, String> {
    let found = WORKLOADS.into_iter().find(|workload| workload.to_string() == name);
    found.ok_or_else(|| format!("the loads are {}", WORKLOADS.map(|workload| workload.to_string()).join(", ")))
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    let program = binary()?;
    let baseline = args.baseline.as_deref().map(Path::canonicalize).transpose().context("--baseline")?;
    let time = Duration::from_secs(args.seconds);
    let workloads = if args.load.is_some() { args.load.as_slice() } else { &WORKLOADS };
    proc::raise_descriptor_limit(WORKLOADS.iter().map(|workload| workload.connections).sum())?;
    let mut of_plainsong = Vec::new();
    let mut of_prosody = Vec::new();
    let mut of_redis = Vec::new();
    let mut of_redis_chat = Vec::new();
    let mut of_baseline = Vec::new();
    for round in 1..=args.rounds {
        eprintln!("round {round} of {}", args.rounds);
        if !args.only_baseline {
            of_prosody.push(measure_prosody(workloads, time)?);
            of_redis.push(measure_redis("redis", Protocol::Redis, workloads, time)?);
            of_redis_chat.push(measure_redis("redis-chat", Protocol::RedisChat, workloads, time)?);
        }
        let mut builds = vec![("plainsong", &program, &mut of_plainsong)];
        builds.extend(baseline.as_ref().map(|baseline| ("baseline", baseline, &mut of_baseline)));
        // The order matters: in a virtual machine, memory that the first build has just freed is cheaper than untouched memory.
        if round % 2 == 0 {
            builds.reverse();
        }
        for (name, program, rounds) in builds {
            rounds.push(measure_plainsong(name, program, workloads, time)?);
        }
    }
    let others =
        [("prosody", &of_prosody), ("redis", &of_redis), ("redis-chat", &of_redis_chat), ("baseline", &of_baseline)];
    for (name, rounds) in others.into_iter().filter(|(_, rounds)| !rounds.is_empty()) {
        print_ratios(workloads, &of_plainsong, name, rounds);
    }
    if args.load.is_none() && !args.only_baseline {
        footprint::measure()?;
    }
    if let (Some(path), Some(build)) = (&args.chart, &args.build) {
        let svg = chart::draw(
            build,
            workloads,
            [&of_plainsong, &of_prosody, &of_redis_chat, &of_redis].map(|rounds| medians(rounds)),
        );
        std::fs::write(path, svg).with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(())
}

/// Each load gets a new server, which would otherwise still be storing the unconfirmed messages of the previous clients.
fn measure_prosody(workloads: &[Workload], time: Duration) -> anyhow::Result<Round> {
    let mut round = Round::new();
    for workload in workloads {
        let prosody = Prosody::start()?;
        round.extend(measure_round("prosody", &[*workload], time, |_| {
            Ok(Target { protocol: Protocol::Xmpp, addresses: vec![prosody.address], pids: vec![prosody.pid()] })
        })?);
    }
    Ok(round)
}

fn measure_redis(name: &str, protocol: Protocol, workloads: &[Workload], time: Duration) -> anyhow::Result<Round> {
    let redis = Redis::start(NODES.into())?;
    measure_round(name, workloads, time, |_| {
        Ok(Target { protocol, addresses: vec![redis.primary], pids: redis.pids() })
    })
}

fn measure_plainsong(name: &str, program: &Path, workloads: &[Workload], time: Duration) -> anyhow::Result<Round> {
    let options = ClusterOptions { replicas: NODES, ..ClusterOptions::default() };
    let cluster = Cluster::start_on(program, &options, &Host::loopback(NODES), |_| Ok(()))?;
    let pids = pids_of(&cluster)?;
    measure_round(name, workloads, time, |workload| {
        let leader = cluster.await_leader()?;
        let ids = if workload.connections < SPREAD_CONNECTIONS { vec![leader] } else { cluster.ids() };
        Ok(Target { protocol: Protocol::Plainsong, addresses: cluster.addresses(&ids), pids: pids.clone() })
    })
}

fn pids_of(cluster: &Cluster) -> anyhow::Result<Vec<String>> {
    cluster.ids().into_iter().map(|id| Ok(cluster.pid(id)?.as_raw_nonzero().to_string())).collect()
}

fn measure_round(
    name: &str,
    workloads: &[Workload],
    time: Duration,
    target: impl Fn(Workload) -> anyhow::Result<Target>,
) -> anyhow::Result<Round> {
    proc::settle_disk()?;
    let mut round = Round::new();
    for &workload in workloads {
        let sample =
            generator::measure(&target(workload)?, workload, time).with_context(|| format!("{name} at {workload}"))?;
        eprintln!("{name} at {workload}: {:.0} a second, {:.0} µs of CPU each", sample.rate, sample.cpu_micros);
        round.push(sample);
    }
    Ok(round)
}

fn medians(rounds: &[Round]) -> Round {
    let median = |at: usize, figure: fn(&Sample) -> f64| {
        quantile(&Vec::from_iter(rounds.iter().map(|round| figure(&round[at]))), 0.5)
    };
    (0..rounds[0].len())
        .map(|at| Sample { rate: median(at, |sample| sample.rate), cpu_micros: median(at, |sample| sample.cpu_micros) })
        .collect()
}

/// Prints the ratios of the medians, and in how many rounds Plainsong was faster. About half of them means that a difference is noise.
fn print_ratios(workloads: &[Workload], plainsong: &[Round], name: &str, other: &[Round]) {
    for (at, (ours, theirs)) in medians(plainsong).into_iter().zip(medians(other)).enumerate() {
        let workload = workloads[at];
        let faster = plainsong.iter().zip(other).filter(|(ours, theirs)| ours[at].rate > theirs[at].rate).count();
        println!(
            "compare|with={name}|load={workload}|rate={:.0}|rate_ratio={:.2}|cpu_us={:.0}|cpu_ratio={:.2}|faster_rounds={faster}/{}",
            ours.rate,
            ours.rate / theirs.rate,
            ours.cpu_micros,
            ours.cpu_micros / theirs.cpu_micros,
            plainsong.len()
        );
    }
}
