//! Measures what open incidents and job heartbeats cost: the processor time of an idle leader and of a message, in the same cluster
//! without them and with them.
//!
//! Each incident has a room of its own, so no pages are bundled. The rooms and their members already exist during the first measurement.

use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use drill::{Cluster, LineClient, pass};

use super::load::{Load, LoadConfig};
use super::times::quantile;
use super::{ANSWER_WAIT, cluster, proc};

#[derive(clap::Args)]
pub struct Args {
    /// How many seconds each measurement of the idle leader takes.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=60))]
    seconds: u64,
    /// How many rounds of two seconds each measurement of messages takes. The median round counts.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=20))]
    rounds: u64,
}

const REPLICAS: u16 = 3;
/// The number of rooms, each of which gets one incident.
const ROOMS: u32 = 1_000;
const HEARTBEATS_PER_ROOM: u32 = 10;
const ROTATION: [&str; 3] = ["anna", "bob", "carol"];
/// The default of the room setting `escalate`.
const ESCALATE: Duration = Duration::from_secs(300);
/// The share of one core that the idle leader may use.
const IDLE_PERCENT_MAX: f64 = 2.0;
/// The time that the replicas get to finish their background work before they count as idle.
const SETTLE: Duration = Duration::from_secs(2);
const ROUND: Duration = Duration::from_secs(2);
/// The loads to measure, as connections and messages in flight on each. The light load shows work that is done once per batch of entries.
const LOADS: [(usize, usize); 2] = [(2, 1), (100, 10)];

pub fn run(args: &Args) -> anyhow::Result<()> {
    let cluster = cluster(REPLICAS)?;
    let leader = cluster.await_leader()?;
    let term = cluster.status(leader)?.term;
    let mut client = cluster.connect(leader, ANSWER_WAIT)?;
    create_rooms(&mut client)?;
    let idle_before = measure_idle(&cluster, leader, args.seconds)?;
    let messages_before = measure_messages(&cluster, args.rounds)?;

    let incidents = open_incidents(&mut client)?;
    let idle_after = measure_idle(&cluster, leader, args.seconds)?;
    let escalating = measure_steps(&cluster, leader, &mut client, &incidents, args.seconds)?;
    let messages_after = measure_messages(&cluster, args.rounds)?;
    ensure!(cluster.status(leader)?.term == term, "the leader changed; try again when the machine is idle");

    println!(
        "oncall|incidents={}|heartbeats={}|idle_percent_before={idle_before:.2}|idle_percent_after={idle_after:.2}\
         |escalating_percent={escalating:.2}",
        incidents.len(),
        ROOMS * HEARTBEATS_PER_ROOM
    );
    for (((connections, in_flight), before), after) in LOADS.into_iter().zip(messages_before).zip(messages_after) {
        println!(
            "oncall|connections={connections}|in_flight={in_flight}|message_us_before={before:.1}\
             |message_us_after={after:.1}|ratio={:.2}",
            after / before
        );
    }
    ensure!(idle_after <= IDLE_PERCENT_MAX, "the idle leader uses more than {IDLE_PERCENT_MAX} % of a core");
    Ok(())
}

/// Creates the rooms with their members. The client stays logged in as their owner.
fn create_rooms(client: &mut LineClient) -> anyhow::Result<()> {
    for account in ["alerts"].iter().chain(&ROTATION) {
        client.request_ok(&format!("create|{account}"))?;
        client.request_all((0..ROOMS).map(|room| format!("join|#r{room}")))?;
    }
    client.request_ok("login|alerts")?;
    Ok(())
}

/// Gives each room a rotation, its heartbeats and an incident, and waits until all incidents have paged. Returns the incidents' ids.
fn open_incidents(client: &mut LineClient) -> anyhow::Result<Vec<String>> {
    let rotation = |room| format!("set|#r{room}|rotation|{}|1w|2024-01-01T09:00[Europe/Berlin]", ROTATION.join(","));
    client.request_all((0..ROOMS).map(rotation))?;
    client
        .request_all((0..ROOMS * HEARTBEATS_PER_ROOM).map(|n| format!("heartbeat|#r{}|job{}", n % ROOMS, n / ROOMS)))?;
    let mut ids = Vec::new();
    // One at a time, because a connection that falls behind can miss events.
    for room in 0..ROOMS {
        let reply = client.request_ok(&format!("trigger|#r{room}||disk|disk 3 is full"))?;
        let id = reply.last.split('|').nth(2).context("an incident has an id")?;
        await_page(client, id)?;
        ids.push(id.to_owned());
    }
    Ok(ids)
}

/// Waits for the next `paged` event of an incident.
fn await_page(client: &mut LineClient, id: &str) -> anyhow::Result<()> {
    loop {
        let event = client.event().with_context(|| format!("incident {id} was not paged"))?;
        if matches!(Vec::from_iter(event.split('|'))[..], [_, _, _, "paged", _, paged] if paged == id) {
            return Ok(());
        }
    }
}

/// Returns the percentage of a core that the leader uses while no request arrives and no step is due.
fn measure_idle(cluster: &Cluster, leader: u16, seconds: u64) -> anyhow::Result<f64> {
    pass(SETTLE);
    Ok(proc::cpu_percent(cluster, &[leader], seconds)?[0])
}

/// Returns the percentage of a core that the leader uses while steps fall due at their long-term rate, which is one for each incident in
/// [`ESCALATE`]. To save that wait, `escalate` requests make the steps due. The figure includes these requests, so it is an upper bound.
fn measure_steps(
    cluster: &Cluster,
    leader: u16,
    client: &mut LineClient,
    incidents: &[String],
    seconds: u64,
) -> anyhow::Result<f64> {
    let interval = ESCALATE / ROOMS;
    let used_before = proc::cpu(cluster, leader)?;
    let begun = Instant::now();
    for (step, id) in (1..).zip(incidents).take_while(|_| begun.elapsed().as_secs() < seconds) {
        client.request_ok(&format!("escalate|{id}"))?;
        await_page(client, id)?;
        pass((interval * step).saturating_sub(begun.elapsed()));
    }
    Ok((proc::cpu(cluster, leader)? - used_before).div_duration_f64(begun.elapsed()) * 100.0)
}

/// Returns the microseconds of processor time that all replicas together use for a message, under each of [`LOADS`].
fn measure_messages(cluster: &Cluster, rounds: u64) -> anyhow::Result<Vec<f64>> {
    let ids = cluster.ids();
    let cpu = || ids.iter().map(|id| proc::cpu(cluster, *id)).sum::<anyhow::Result<Duration>>();
    let mut medians = Vec::new();
    for (connections, in_flight) in LOADS {
        let load = Load::start(&cluster.addresses(&ids), LoadConfig::flood(connections, in_flight))?.warm();
        let mut costs = Vec::new();
        for _ in 0..rounds {
            let used_before = cpu()?;
            let acked_before = load.acked();
            pass(ROUND);
            costs.push((cpu()? - used_before).as_secs_f64() * 1e6 / (load.acked() - acked_before) as f64);
        }
        load.stop()?;
        medians.push(quantile(&costs, 0.5));
    }
    Ok(medians)
}
