//! Sends alerts through real Prometheus, Alertmanager, three replicas and a real ntfy to a simulated phone, while replicas and ntfy are
//! killed and frozen. [`tally`] defines what is counted.
//!
//! Each alert fires until its page has been acknowledged, and a while longer. Some fire again soon after their resolve. Half use the
//! manual's recipe for webhooks, with three peers. The others use that for PagerDuty's templates, which is for a single Alertmanager.
//! A [`script`] sends further alerts, each only once.

mod exporter;
mod faults;
mod monitor;
mod phone;
mod programs;
mod script;
mod tally;

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, SystemTime};

use anyhow::{Context as _, ensure};
use chat::Millis;
use drill::{Cluster, ClusterOptions, Host};
use fastrand::Rng;

use super::{ANSWER_WAIT, binary};
use exporter::Exporter;
use programs::Program;

#[derive(clap::Args)]
pub struct Args {
    /// How many alerts fire.
    #[arg(long, default_value_t = 320, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    alerts: u32,
    /// How many faults are injected. Each takes about 35 seconds with its pause.
    #[arg(long, default_value_t = 32, value_parser = clap::value_parser!(u32).range(1..=200))]
    faults: u32,
    /// Chooses the faults and their lengths; by default a random one.
    #[arg(long)]
    seed: Option<u64>,
    /// The ntfy server. `.ci/packages` installs it at the default.
    #[arg(long, default_value = "target/tmp/ntfy/bin/ntfy")]
    ntfy: PathBuf,
    /// Alertmanager.
    #[arg(long, default_value = "prometheus-alertmanager")]
    alertmanager: PathBuf,
    /// Prometheus.
    #[arg(long, default_value = "prometheus")]
    prometheus: PathBuf,
}

const REPLICAS: u16 = 3;
const PEERS: u16 = 3;
/// Every second room gets its alerts as PagerDuty events.
const ROOMS: [&str; 4] = ["hook1", "event1", "hook2", "event2"];
/// Two long faults in a row leave the cluster without a margin, which it reports in this room. Those incidents belong to no alert.
const CLUSTER_ROOM: &str = "cluster";
const ROTATION: [&str; 2] = ["anna", "bob"];
const ESCALATE: Duration = Duration::from_secs(60);
/// The time limit for a request to a program that may be frozen.
const REQUEST_MAX: Duration = Duration::from_secs(1);

pub fn run(args: &Args) -> anyhow::Result<()> {
    let seed = args.seed.unwrap_or_else(|| fastrand::u64(..1_000_000));
    let mut rng = Rng::with_seed(seed);
    let plan = faults::plan(args.faults, &mut rng);
    let length: Duration = plan.iter().map(|fault| fault.pause + fault.length).sum();
    println!("seed {seed}: the faults take {} s", length.as_secs());

    let mut ntfy = Program::ntfy(&args.ntfy)?;
    // The first listed room gets the cluster's reports.
    let rooms = Vec::from_iter(all_rooms().map(|room| format!("#{room}")));
    let extra = format!("oncall: {{ rooms: {rooms:?}, ntfy: {{ url: 'http://{}' }} }}", ntfy.address);
    let options = ClusterOptions { replicas: REPLICAS, extra };
    let mut cluster =
        Cluster::start_on(&binary()?, &options, &Host::loopback(REPLICAS), |cluster| cluster.add_ports("web_port"))?;
    let (topics, mut keys) = create_team(&cluster)?;
    let script_key = keys.pop().context("the script has a key")?;
    let web_ports = Vec::from_iter(cluster.ids().into_iter().filter_map(|id| cluster.port(id, "web_port")));
    let peers = Program::alertmanagers(PEERS, &args.alertmanager, &cluster, &keys)?;
    let single = Program::alertmanagers(1, &args.alertmanager, &cluster, &keys)?;
    let exporters = [Exporter::start()?, Exporter::start()?];
    let _for_peers = Program::prometheus(&args.prometheus, exporters[0].address, &peers)?;
    let _for_single = Program::prometheus(&args.prometheus, exporters[1].address, &single)?;

    let monitor = monitor::Monitor::new(exporters, cluster.addresses(&cluster.ids()), rng.fork());
    let phone = phone::Phone::new(ntfy.address, &topics, rng.fork());
    let is_over = AtomicBool::new(false);
    let (outages, alerts, sent, pages) = thread::scope(|scope| {
        let sent = scope.spawn(|| script::run(&web_ports, &script_key, length, rng));
        let alerts = scope.spawn(|| monitor.run(args.alerts, length));
        let pages = scope.spawn(|| phone.run(&is_over));
        let outages = faults::inject(&plan, &mut cluster, &mut ntfy);
        let alerts = alerts.join();
        is_over.store(true, Ordering::Relaxed);
        (
            outages,
            alerts.expect("the monitor does not panic"),
            sent.join().expect("the script does not panic"),
            pages.join().expect("the phone does not panic"),
        )
    });
    let outages = outages?;
    let mut tally =
        tally::count(&alerts, &tally::read_incidents(&cluster, &ROOMS, &outages.of_majority)?, &pages, &outages.all);
    tally.add_script(
        &sent,
        &tally::read_incidents(&cluster, &[script::ROOM], &outages.of_majority)?,
        &pages,
        &outages.of_ntfy,
    );
    println!("pager_soak|seed={seed}|alerts={}|faults={}|{tally}", args.alerts, args.faults);
    ensure!(tally.is_clean(), "the pager has failed; the replicas' files are in {}", cluster.keep_files().display());
    Ok(())
}

fn all_rooms() -> impl Iterator<Item = &'static str> {
    [CLUSTER_ROOM].into_iter().chain(ROOMS).chain([script::ROOM])
}

/// Returns the topic of each person, and the page key of each of the [`ROOMS`], followed by that of the script.
fn create_team(cluster: &Cluster) -> anyhow::Result<(Vec<String>, Vec<String>)> {
    let mut client = cluster.connect(cluster.await_leader()?, ANSWER_WAIT)?;
    let mut ask = |request: &str| {
        let reply = client.request_ok(request)?;
        reply.last.rsplit('|').next().map(str::to_owned).context("a reply has a field")
    };
    let mut topics = Vec::new();
    for name in ROTATION {
        ask(&format!("create|{name}"))?;
        topics.push(ask("contact|ntfy")?);
        for room in all_rooms() {
            ask(&format!("join|#{room}"))?;
        }
    }
    ask(&format!("login|{}", ROTATION[0]))?;
    for room in all_rooms() {
        ask(&format!("set|#{room}|rotation|{}", ROTATION.join(",")))?;
        ask(&format!("set|#{room}|escalate|{}s", ESCALATE.as_secs()))?;
    }
    let mut keys = Vec::new();
    for room in all_rooms().skip(1) {
        keys.push(ask(&format!("integration|#{room}|create|page|alertmanager-{room}"))?);
    }
    Ok((topics, keys))
}

/// Returns the time in Unix milliseconds, which is also the replicas' time.
fn now() -> u64 {
    Millis::from_system_time(SystemTime::now()).0
}
