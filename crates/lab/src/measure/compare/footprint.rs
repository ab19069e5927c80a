//! Compares what three replicas and one Prosody need without any load: the time to start, memory and CPU.

use std::time::{Duration, Instant};

use drill::pass;

use super::NODES;
use super::prosody::Prosody;
use crate::{cluster, proc};

const SETTLING_TIME: Duration = Duration::from_secs(2);
const IDLE_TIME: Duration = Duration::from_secs(10);

pub fn measure() -> anyhow::Result<()> {
    let begun = Instant::now();
    let prosody = Prosody::start()?;
    report("prosody", begun.elapsed(), &[prosody.pid()])?;
    drop(prosody);

    let begun = Instant::now();
    let cluster = cluster(NODES)?;
    cluster.await_leader()?;
    report("plainsong", begun.elapsed(), &super::pids_of(&cluster)?)
}

/// Prints the sums over a system's processes.
fn report(name: &str, start: Duration, pids: &[String]) -> anyhow::Result<()> {
    let cpu = || pids.iter().map(|pid| proc::cpu_of(pid)).sum::<anyhow::Result<Duration>>();
    pass(SETTLING_TIME);
    let before = cpu()?;
    pass(IDLE_TIME);
    let percent = 100.0 * (cpu()? - before).div_duration_f64(IDLE_TIME);
    let kib = pids.iter().map(|pid| proc::resident_kib(pid)).sum::<anyhow::Result<u64>>()?;
    println!("idle|system={name}|start_ms={}|cpu_percent={percent:.1}|resident_mib={}", start.as_millis(), kib / 1024);
    Ok(())
}
