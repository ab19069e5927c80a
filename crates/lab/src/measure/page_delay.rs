//! Measures the time from the start of an alert's `POST` to the start of the `oncall.command` that sends its page.
//!
//! The alert goes to a follower, once. Each has a room of its own, so that no page waits to be bundled.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, ensure};
use drill::page_command::{await_call, count_failures, fail_at, install_command};
use drill::{Cluster, ClusterOptions, Host, LineClient, pass};

use super::times::Times;
use super::{ANSWER_WAIT, binary, follower, http};

#[derive(clap::Args)]
pub struct Args {
    /// How many alerts are posted in each case.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..=100))]
    alerts: u16,
}

const REPLICAS: u16 = 3;
/// The account that posts the alerts, and is on call.
const ACCOUNT: &str = "anna";
/// The range of the pause before an alert. It varies, so that alerts meet the replicas' timers at all phases.
const PAUSE_MS: std::ops::Range<u64> = 500..1_000;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Case {
    Healthy,
    /// The leader gets SIGKILL just before the `POST`.
    LeaderKilled,
    /// The command fails at once on the leader, and works on the other replicas.
    LeaderCannotSend,
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    let rooms = Vec::from_iter((0..args.alerts).map(|room| format!("#ops{room}")));
    for (name, case) in [
        ("healthy", Case::Healthy),
        ("leader_killed", Case::LeaderKilled),
        ("leader_cannot_send", Case::LeaderCannotSend),
    ] {
        let mut cluster = start_cluster(&rooms)?;
        let times: anyhow::Result<_> = rooms.iter().map(|room| measure_alert(&mut cluster, room, case)).collect();
        let times = Times(times.context(name)?);
        ensure!(case != Case::LeaderCannotSend || count_failures(&cluster)? > 0, "the leader's command did not fail");
        println!("page_delay|case={name}|{times}");
    }
    Ok(())
}

fn start_cluster(rooms: &[String]) -> anyhow::Result<Cluster> {
    let options =
        ClusterOptions { replicas: REPLICAS, extra: format!("oncall: {{ command: ./page.sh, rooms: {rooms:?} }}") };
    let cluster = Cluster::start_on(&binary()?, &options, &Host::loopback(REPLICAS), |cluster| {
        cluster.add_ports("web_port")?;
        install_command(cluster)
    })?;
    let mut client = cluster.connect(cluster.await_leader()?, ANSWER_WAIT)?;
    client.request_ok(&format!("create|{ACCOUNT}"))?;
    for room in rooms {
        client.request_ok(&format!("join|{room}"))?;
        client.request_with_retries(&format!("set|{room}|rotation|{ACCOUNT}"))?;
    }
    Ok(cluster)
}

fn measure_alert(cluster: &mut Cluster, room: &str, case: Case) -> anyhow::Result<Duration> {
    pass(Duration::from_millis(fastrand::u64(PAUSE_MS)));
    let leader = cluster.await_leader()?;
    let follower = follower(cluster)?;
    let web_port = cluster.port(follower, "web_port").context("each replica has a web port")?;
    match case {
        Case::Healthy => {}
        Case::LeaderKilled => cluster.kill(leader)?,
        Case::LeaderCannotSend => fail_at(cluster, &[leader])?,
    }
    let request = format!("POST /rooms/{}/incidents", room.trim_start_matches('#'));
    let posted = SystemTime::now().duration_since(UNIX_EPOCH)?;
    let reply = http::send(web_port, &request, ACCOUNT, b"disk 3 is full", ANSWER_WAIT)?;
    let incident = reply.split('|').nth(2).context("an incident has an id")?;
    let started = Duration::from_millis(await_call(cluster, incident, ANSWER_WAIT)?.started_ms.try_into()?);

    LineClient::visit(cluster.address(follower), ACCOUNT, ANSWER_WAIT)?
        .request_with_retries(&format!("resolve|{incident}"))?;
    if case == Case::LeaderKilled {
        cluster.restart(leader)?;
        cluster.await_whole()?;
    }
    Ok(started.saturating_sub(posted))
}
