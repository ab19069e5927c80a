//! Measures the processor time that all replicas together need for each read, while 16 clients of a follower repeat it.
//!
//! A baseline fills the cluster and is measured first. The cluster is then upgraded, so both programs read the same data.

mod cases;
mod ports;

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use drill::{Cluster, DrillError, LineClient, wait_until};
use rusqlite::{Connection, OpenFlags};

use super::Aged;
use super::history::{self, PASSWORD};
use crate::{ANSWER_WAIT, binary, follower, http, proc};
use cases::{Case, PAGE};

const CLIENTS: usize = 16;
/// A replica prefetches its first thousand reads, which doubles their cost.
const WARMING_READS: usize = 1_100;

#[derive(clap::Args)]
pub struct Args {
    /// Another program to compare with, such as the previous release.
    #[arg(long)]
    baseline: Option<PathBuf>,
    /// The sizes, in ascending order. Scale 1 has about 200,000 messages.
    #[arg(long, value_delimiter = ',', default_value = "1,5")]
    scales: Vec<u32>,
    /// Keep the filled clusters as `aged-SCALE` in this directory, and copy those that are there instead of filling new ones.
    #[arg(long)]
    keep: Option<PathBuf>,
    /// For how long each read is repeated.
    #[arg(long, default_value_t = 300)]
    millis: u64,
    /// Measure only the reads whose names contain one of these texts.
    only: Vec<String>,
}

/// What one program has needed at one scale.
#[derive(Default)]
struct Figures {
    /// The name of each read, its microseconds and its bytes. A read that the program refuses has none.
    reads: Vec<(String, Option<(f64, usize)>)>,
    hook_mib: u64,
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    let links = tempfile::tempdir()?;
    let link = links.path().join("plainsong");
    let install = |program: &Path| -> anyhow::Result<()> {
        // There is none at first.
        let _ = fs::remove_file(&link);
        Ok(symlink(program.canonicalize()?, &link)?)
    };
    let mut smallest: Option<Figures> = None;
    for &scale in &args.scales {
        install(&args.baseline.clone().map_or_else(binary, Ok)?)?;
        let mut aged = prepare(&link, scale, args.keep.as_deref())?;
        let mut baseline = Figures::default();
        if args.baseline.is_some() {
            baseline = measure(&aged.cluster, args)?;
            install(&binary()?)?;
            restart(&mut aged)?;
        }
        let figures = measure(&aged.cluster, args)?;
        report(scale, &figures, &baseline, smallest.as_ref());
        println!("read_limit|scale={scale}|{PAGE} as one SQLite query|cpu_us={:.0}", page_limit(&aged.cluster)?);
        smallest.get_or_insert(figures);
    }
    Ok(())
}

fn report(scale: u32, figures: &Figures, baseline: &Figures, smallest: Option<&Figures>) {
    for (at, (name, cost)) in figures.reads.iter().enumerate() {
        let Some((micros, bytes)) = cost else {
            println!("read|scale={scale}|{name}|refused");
            continue;
        };
        let mut line = format!("read|scale={scale}|{name}|bytes={bytes}|cpu_us={micros:.0}");
        if let Some((_, Some((before, _)))) = baseline.reads.get(at) {
            line += &format!("|baseline_us={before:.0}|speedup={:.1}", before / micros);
        }
        if let Some((_, Some((small, _)))) = smallest.map(|smallest| &smallest.reads[at]) {
            line += &format!("|growth={:.1}", micros / small);
        }
        println!("{line}");
    }
    let before = if baseline.reads.is_empty() { String::new() } else { format!("|baseline_mib={}", baseline.hook_mib) };
    println!("hook_memory|scale={scale}|mib={}{before}", figures.hook_mib);
}

/// Returns a filled cluster that has just been started.
fn prepare(program: &Path, scale: u32, keep: Option<&Path>) -> anyhow::Result<Aged> {
    let kept = keep.map(|keep| keep.join(format!("aged-{scale}")));
    if let Some(kept) = kept.as_ref().filter(|kept| kept.exists()) {
        let adopt = |cluster: &Cluster| {
            adopt(kept, cluster).map_err(io::Error::other).map_err(DrillError::io("copy a cluster"))
        };
        return Aged::launch(program, scale, adopt);
    }
    let mut aged = Aged::launch(program, scale, |_| Ok(()))?;
    history::fill(&mut aged)?;
    if let Some(kept) = kept {
        aged.cluster.kill_all(&aged.cluster.ids())?;
        fs::create_dir_all(&kept)?;
        fs::copy(aged.cluster.config(), kept.join("config.yaml"))?;
        copy_data(aged.cluster.dir(), &kept)?;
    }
    restart(&mut aged)?;
    Ok(aged)
}

/// Gives a new cluster the name and the data of a kept one.
fn adopt(kept: &Path, cluster: &Cluster) -> anyhow::Result<()> {
    let read = |path: PathBuf| anyhow::Ok(serde_yaml::from_str::<serde_yaml::Value>(&fs::read_to_string(path)?)?);
    let name = read(kept.join("config.yaml"))?["cluster"].as_str().context("it has a name")?.to_owned();
    let config = fs::read_to_string(cluster.config())?.replacen("cluster: drill", &format!("cluster: {name}"), 1);
    fs::write(cluster.config(), config)?;
    copy_data(kept, cluster.dir())
}

fn copy_data(from: &Path, to: &Path) -> anyhow::Result<()> {
    ensure!(Command::new("cp").arg("-a").arg(from.join("data")).arg(to).status()?.success(), "the data is not copied");
    Ok(())
}

fn restart(aged: &mut Aged) -> anyhow::Result<()> {
    aged.cluster.kill_all(&aged.cluster.running())?;
    for id in aged.cluster.ids() {
        aged.cluster.spawn(id)?;
    }
    aged.cluster.ids().into_iter().try_for_each(|id| aged.await_replica(id))
}

fn log_in(cluster: &Cluster, replica: u16, name: &str) -> anyhow::Result<LineClient> {
    let mut client = cluster.connect(replica, ANSWER_WAIT)?;
    client.request_with_retries(&format!("login|{name}|{PASSWORD}"))?;
    Ok(client)
}

fn cluster_cpu(cluster: &Cluster) -> anyhow::Result<Duration> {
    cluster.ids().into_iter().map(|id| proc::cpu_of_threads(&cluster.pid(id)?.as_raw_nonzero().to_string())).sum()
}

/// Waits until the replicas have built and checked their search indexes, and are idle.
fn settle(cluster: &Cluster) -> anyhow::Result<()> {
    const INTERVAL: Duration = Duration::from_secs(1);
    let is_idle = || {
        let before = cluster_cpu(cluster).ok()?;
        drill::pass(INTERVAL);
        (cluster_cpu(cluster).ok()?.saturating_sub(before) < INTERVAL / 15).then_some(())
    };
    Ok(wait_until("the replicas are idle", 10 * ANSWER_WAIT, is_idle)?)
}

fn measure(cluster: &Cluster, args: &Args) -> anyhow::Result<Figures> {
    settle(cluster)?;
    let replica = follower(cluster)?;
    let mut client = log_in(cluster, replica, "p00")?;
    let mut figures = Figures::default();
    for case in cases::all(cluster, replica)? {
        if args.only.is_empty() || args.only.iter().any(|part| case.name.contains(part)) {
            let cost = repeat(cluster, replica, &case, &mut client, args).with_context(|| case.name.clone())?;
            figures.reads.push((case.name, cost));
        }
    }
    figures.hook_mib = hook_growth_mib(cluster, replica, &mut client)?;
    Ok(figures)
}

/// Returns the microseconds and the bytes of one read, or `None` if it is refused.
fn repeat(
    cluster: &Cluster,
    replica: u16,
    case: &Case,
    other: &mut LineClient,
    args: &Args,
) -> anyhow::Result<Option<(f64, usize)>> {
    let mut clients =
        (0..CLIENTS).map(|_| ports::connect(cluster, replica, case)).collect::<anyhow::Result<Vec<_>>>()?;
    let Ok(bytes) = clients[0]() else { return Ok(None) };
    other.request_all(vec!["block".to_owned(); WARMING_READS])?;
    let before = cluster_cpu(cluster)?;
    let end = Instant::now() + Duration::from_millis(args.millis);
    let count: usize = thread::scope(|scope| {
        let ask_until_the_end = |ask: &mut ports::Ask| {
            let mut count = 0;
            while count == 0 || Instant::now() < end {
                ask()?;
                count += 1;
            }
            anyhow::Ok(count)
        };
        let threads = Vec::from_iter(clients.iter_mut().map(|ask| scope.spawn(move || ask_until_the_end(ask))));
        threads.into_iter().map(|thread| thread.join().expect("a client does not panic")).sum::<anyhow::Result<_>>()
    })?;
    Ok(Some((cluster_cpu(cluster)?.saturating_sub(before).as_secs_f64() * 1e6 / count as f64, bytes)))
}

/// Posts a hook with a megabyte of the smallest objects, and returns by how much the replica has grown.
fn hook_growth_mib(cluster: &Cluster, replica: u16, owner: &mut LineClient) -> anyhow::Result<u64> {
    let created = owner.request_with_retries("integration|#ops|create|page|monitor")?.last;
    let request = format!("POST /hooks/json/{}", created.rsplit('|').next().unwrap_or_default());
    let body = format!("[{}0]", r#"{"a":1},"#.repeat((1 << 17) - 1));
    let at = cluster.port(replica, "web_port").context("it has a web port")?;
    let post = || http::send_anonymously(at, &request, body.as_bytes(), ANSWER_WAIT).map(drop);
    Ok(proc::peak_growth_kib(&cluster.pid(replica)?.as_raw_nonzero().to_string(), post)? >> 10)
}

/// Returns the microseconds of one prepared query that reads the rows of a page: its messages, and their facts.
fn page_limit(cluster: &Cluster) -> anyhow::Result<f64> {
    const ROUNDS: u32 = 5_000;
    let ids = cases::ids_of(&mut log_in(cluster, 1, "p00")?, PAGE)?.join(",");
    let state = Connection::open_with_flags(cluster.data_dir(1).join("state.db"), OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    let mut query =
        state.prepare(&format!("SELECT * FROM messages LEFT JOIN notes ON message = id WHERE id IN ({ids})"))?;
    let columns = query.column_count();
    let before = proc::cpu_of_this_thread()?;
    for _ in 0..ROUNDS {
        let mut rows = query.query([])?;
        while let Some(row) = rows.next()? {
            (0..columns).try_for_each(|column| row.get_ref(column).map(drop))?;
        }
    }
    Ok(((proc::cpu_of_this_thread()? - before) / ROUNDS).as_secs_f64() * 1e6)
}
