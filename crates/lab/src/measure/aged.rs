//! Runs each operation that reads or writes data on a cluster that is years old, while people write and alerts page.
//!
//! Each must end, and its processor time must grow no faster than the data, or than a plain copy if it copies whole databases. Meanwhile no
//! replica may need much memory, and no writer or page may wait for long. All replicas and the command share this machine's cores and disk.

mod history;
mod logins;
mod meter;
mod operations;
pub mod reads;
mod traffic;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use drill::{Cluster, ClusterOptions, DrillError, Host, Status, page_command, wait_until};
use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};

use super::{binary, plain_copy, proc};
use meter::Meter;
use traffic::{Traffic, Waits};

const MEMORY_MIB_MAX: u64 = 200;
const WAIT_MAX: Duration = Duration::from_secs(1);
/// The time after which an operation counts as endless, for each unit of scale.
const TIME_MAX: Duration = Duration::from_secs(120);
/// How much faster than the data the processor time may grow. Deeper trees and colder caches cost that much.
const GROWTH_MAX: f64 = 1.5;
/// A shorter processor time counts as this long when its growth is judged, because the traffic's own share varies by as much.
const CPU_MIN: Duration = Duration::from_millis(200);

#[derive(clap::Args)]
pub struct Args {
    /// The sizes, in ascending order. Scale 1 has about 200,000 messages.
    #[arg(long, value_delimiter = ',', default_value = "1,10")]
    scales: Vec<u32>,
    /// Run only the operations whose names contain one of these texts. Some need an earlier one, such as `backup`.
    only: Vec<String>,
}

/// What one operation has cost.
struct Cost {
    took: Duration,
    /// The processor time of the commands and of all replicas.
    cpu: Duration,
    /// The most memory that a replica has had.
    memory_mib: u64,
    waits: Waits,
}

/// An aged cluster under traffic.
struct Aged {
    cluster: Cluster,
    program: PathBuf,
    scale: u32,
    meter: Meter,
    traffic: Option<Traffic>,
    /// The processor time of the commands that have ended.
    commands_cpu: Duration,
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    let is_chosen = |name: &str| args.only.is_empty() || args.only.iter().any(|part| name.contains(part));
    let chosen = Vec::from_iter(operations::ALL.iter().filter(|(name, _)| is_chosen(name)));
    ensure!(!chosen.is_empty(), "no operation has such a name");
    let mut smallest = Vec::new();
    let mut smallest_copy = None;
    let mut faults = Vec::new();
    for &scale in &args.scales {
        let mut aged = Aged::build(scale)?;
        let data_growth = f64::from(scale) / f64::from(args.scales[0]);
        let copy = plain_copy::run(&aged.cluster, 1)?;
        let copy_growth = copy.div_duration_f64(*smallest_copy.get_or_insert(copy));
        println!("aged_plain_copy|scale={scale}|cpu_s={:.2}|cpu_growth={copy_growth:.1}", copy.as_secs_f64());
        for (at, (name, operation)) in chosen.iter().enumerate() {
            let cost = aged.measure(*operation).with_context(|| format!("{name}\n{}", aged.cluster.log_tails()))?;
            if scale == args.scales[0] {
                smallest.push(cost.cpu.max(CPU_MIN));
            }
            let growth = cost.cpu.max(CPU_MIN).div_duration_f64(smallest[at]);
            let Cost { took, cpu, memory_mib, waits: Waits { write, read, page } } = cost;
            println!(
                "aged|scale={scale}|{name}|seconds={:.1}|cpu_s={:.1}|cpu_growth={growth:.1}|memory_mib={memory_mib}|write_ms={}|read_ms={}|page_ms={}",
                took.as_secs_f64(),
                cpu.as_secs_f64(),
                write.as_millis(),
                read.as_millis(),
                page.as_millis()
            );
            let expected = if operations::COPYING.contains(name) { data_growth.max(copy_growth) } else { data_growth };
            for (is_fault, what) in [
                (growth > GROWTH_MAX * expected, "grows too fast"),
                (memory_mib > MEMORY_MIB_MAX, "makes a replica too large"),
                (write.max(page) > WAIT_MAX, "makes a writer or a page wait too long"),
            ] {
                faults.extend(is_fault.then(|| format!("at scale {scale}, `{name}` {what}")));
            }
        }
    }
    ensure!(faults.is_empty(), "{}", faults.join("\n"));
    Ok(())
}

impl Aged {
    /// Starts three replicas, after `prepare` has had their directories.
    fn launch(
        program: &Path,
        scale: u32,
        prepare: impl Fn(&Cluster) -> Result<(), DrillError>,
    ) -> anyhow::Result<Self> {
        let extra = "push: { hosts: [] }\noncall: { command: ./page.sh, rooms: ['#ops'], min_seconds: 1 }".to_owned();
        let cluster =
            Cluster::start_on(program, &ClusterOptions { replicas: 3, extra }, &Host::loopback(3), |cluster| {
                cluster.add_ports("web_port")?;
                cluster.add_ports("irc_port")?;
                page_command::install_command(cluster)?;
                prepare(cluster)
            })?;
        let program = program.to_owned();
        Ok(Self { cluster, program, scale, meter: Meter::start(), traffic: None, commands_cpu: Duration::ZERO })
    }

    fn build(scale: u32) -> anyhow::Result<Self> {
        let mut aged = Self::launch(&binary()?, scale, |_| Ok(()))?;
        let began = Instant::now();
        history::fill(&mut aged)?;
        history::write_later_export(&aged)?;
        // An operator finds replicas that have long been running, but never one that has just taken in years.
        for id in aged.cluster.ids() {
            aged.cluster.terminate(id)?;
            aged.start(id)?;
        }
        let entries = aged.cluster.status(1)?.replicas[0].applied;
        let mib = proc::bytes_in(&aged.cluster, 1, "")? >> 20;
        println!("aged_cluster|scale={scale}|entries={entries}|mib={mib}|seconds={:.0}", began.elapsed().as_secs_f64());
        aged.traffic = Some(Traffic::start(&aged.cluster)?);
        Ok(aged)
    }

    fn measure(&mut self, operation: operations::Operation) -> anyhow::Result<Cost> {
        // Writing back the files of the previous operation would count against this one.
        rustix::fs::sync();
        self.take_waits()?;
        self.meter.take();
        self.commands_cpu = Duration::ZERO;
        let began = Instant::now();
        operation(self)?;
        let took = began.elapsed();
        let (replicas_cpu, memory_mib) = self.meter.take();
        Ok(Cost { took, cpu: self.commands_cpu + replicas_cpu, memory_mib, waits: self.take_waits()? })
    }

    fn take_waits(&self) -> anyhow::Result<Waits> {
        self.traffic.as_ref().map_or(Ok(Waits::default()), Traffic::take_waits)
    }

    fn time_max(&self) -> Duration {
        TIME_MAX * self.scale
    }

    /// Runs a command of the program to its successful end. Spaces separate its words, and paths are relative to the cluster's directory.
    fn command(&mut self, line: &str) -> anyhow::Result<()> {
        let mut command = Command::new(&self.program);
        command.args(line.split(' ')).arg("--config").arg(self.cluster.config());
        self.run_to_end(command).with_context(|| format!("plainsong {line}"))
    }

    fn run_to_end(&mut self, mut command: Command) -> anyhow::Result<()> {
        let errors = self.cluster.dir().join("errors.txt");
        command.current_dir(self.cluster.dir()).stdin(Stdio::null()).stdout(Stdio::null());
        let mut child = command.stderr(std::fs::File::create(&errors)?).spawn()?;
        // The process is not reaped yet, so that its processor time can still be read.
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        let has_ended = || waitid(WaitId::Pid(Pid::from_child(&child)), options).ok().flatten();
        let ended = wait_until("the command ends", self.time_max(), has_ended);
        self.commands_cpu += proc::cpu_of(&child.id().to_string())?;
        child.kill()?;
        let status = child.wait()?;
        ended?;
        ensure!(status.success(), "it ended with {status}: {}", std::fs::read_to_string(errors)?);
        Ok(())
    }

    /// Starts a replica, and waits until it has caught up and votes.
    fn start(&mut self, id: u16) -> anyhow::Result<()> {
        self.cluster.spawn(id)?;
        self.await_replica(id)
    }

    fn await_replica(&mut self, id: u16) -> anyhow::Result<()> {
        self.meter.watch(self.cluster.pid(id)?);
        let serves = || self.cluster.connect(id, WAIT_MAX).ok()?.request_ok("list|^$").ok();
        wait_until("the replica answers reads", self.time_max(), serves)?;
        self.cluster.await_state_within("all replicas vote", self.time_max(), Status::is_whole)?;
        Ok(())
    }
}
