//! `find` in a long history and under load, and how long a `send` takes with its index and without.

use std::fs;
use std::net::SocketAddr;
use std::thread;
use std::time::{Duration, Instant};

use drill::{Cluster, LineClient, wait_until};

use super::history::fill;
use super::load::{Load, Shape};
use super::{cluster, proc, quantile};

#[derive(clap::Args)]
pub struct Args {
    /// Messages in the state. Most are in a room of two members.
    #[arg(long, default_value_t = 10_000_000)]
    messages: u64,
    /// How often each search is tried.
    #[arg(long, default_value_t = 50)]
    times: usize,
    /// Seconds of full load, next to which one client searches.
    #[arg(long, default_value_t = 10)]
    loaded: u64,
    /// Messages a second, while sending with an index is compared with sending without one.
    #[arg(long, default_value_t = 1_000)]
    rate: u32,
    /// How often they are compared.
    #[arg(long, default_value_t = 7)]
    rounds: usize,
}

const WAIT: Duration = Duration::from_secs(30);
const INDEX_MAX: Duration = Duration::from_secs(3600);
/// The file of the index in a replica's folder.
const INDEX: &str = "search.db";
const SENDERS: u32 = 4;
const ROUND: Duration = Duration::from_secs(5);

pub fn run(args: &Args) -> anyhow::Result<()> {
    if args.messages > 0 {
        search(args)?;
    }
    if args.loaded > 0 {
        for (connections, in_flight) in [(10, 100), (256, 1)] {
            under_load(args, Shape { connections, in_flight, text_bytes: 100, has_words: true })?;
        }
    }
    if args.rounds > 0 {
        send(args)?;
    }
    Ok(())
}

/// The first accounts, in this order.
const NAMES: [&str; 4] = ["ann", "bob", "cyd", "dan"];

/// Accounts and rooms, then messages. A third of them is about a disk, and a tenth about a budget.
fn said(n: u64, before: u64) -> String {
    let by = |account: usize, what: &str| format!("{}#{}|{what}", NAMES[account - 1], before + account as u64);
    match n {
        1..=4 => format!("|1|{}", NAMES[n as usize - 1]),
        5 => by(1, "14|#calm"),
        6 => by(2, "14|#loud"),
        7 => by(3, "14|#loud"),
        8..=107 => by(4, &format!("14|#r{}", n - 8)),
        108 => by(1, "5|#calm|the disk is new"),
        109 => by(4, "5|#r7|the disk is new"),
        _ => {
            let what = ["the disk", "the queue", "a cache"][n as usize % 3];
            let why = if n.is_multiple_of(10) { ", and the budget is spent" } else { "" };
            by(2, &format!("5|#loud|{what} of db{n} is full{why}"))
        }
    }
}

fn search(args: &Args) -> anyhow::Result<()> {
    const FIRST: u64 = 110;
    let mut cluster = cluster(1)?;
    proc::pass(Duration::from_secs(1));
    cluster.kill(1)?;
    fill::fill_with(&cluster, FIRST - 1 + args.messages, 0, 0, &said)?;
    let state = fs::metadata(cluster.data_dir(1).join("state.db"))?.len();
    cluster.spawn(1)?;
    cluster.await_leader()?;
    let since = Instant::now();
    let bytes = await_index(&cluster)?;
    println!(
        "index|messages={}|built_s={:.0}|bytes_per_message={}|state_bytes_per_message={}",
        args.messages,
        since.elapsed().as_secs_f64(),
        bytes / args.messages,
        state / args.messages
    );
    let rare = format!("db{}", FIRST + args.messages / 2);
    for (account, words, count) in [
        ("cyd", &*rare, 1),
        ("cyd", "disk", 50),
        ("ann", "disk", 1),
        ("dan", "disk", 1),
        ("dan", "nothing", 0),
        ("cyd", "\"full disk\"", 0),
        ("ann", "budget", 0),
        ("dan", "\"budget is spent\"", 0),
        ("cyd", "\"disk of\" from:bob", 50),
        ("ann", "disk*", 1),
        ("ann", "di*", 1),
        ("ann", "d*", 1),
        ("cyd", "d*", 50),
    ] {
        let mut client = LineClient::connect(cluster.address(1), WAIT)?;
        client.request_ok(&format!("login|{account}"))?;
        let mut took = Vec::new();
        for _ in 0..args.times {
            let since = Instant::now();
            let reply = client.request_ok(&format!("find|{words}"))?;
            took.push(since.elapsed().as_secs_f64() * 1e3);
            anyhow::ensure!(reply.last == format!("ok|find|{count}"), "{account} finds {words}: {}", reply.last);
        }
        took.sort_unstable_by(f64::total_cmp);
        let [p50, worst] = [0.5, 1.0].map(|share| quantile(&took, share));
        println!("find|account={account}|words={words}|found={count}|p50_ms={p50:.2}|worst_ms={worst:.2}");
    }
    Ok(())
}

/// Waits until a search needs no more messages than the index has, and returns its size.
fn await_index(cluster: &Cluster) -> anyhow::Result<u64> {
    let mut client = LineClient::connect(cluster.address(1), WAIT)?;
    client.request_ok("login|cyd")?;
    wait_until("all messages are in the index", INDEX_MAX, || {
        proc::pass(Duration::from_millis(200));
        client.request_ok("find|nothing").ok()
    })?;
    Ok(fs::metadata(cluster.data_dir(1).join(INDEX))?.len())
}

/// A client sends a word, and searches for it at once. No search may be refused.
fn under_load(args: &Args, shape: Shape) -> anyhow::Result<()> {
    let cluster = cluster(3)?;
    let addresses: Vec<_> = cluster.ids().into_iter().map(|id| cluster.address(id)).collect();
    let mut client = LineClient::connect(addresses[0], WAIT)?;
    client.request_ok("create|ann")?;
    let (load, begun, mut took) = (Load::start(&addresses, shape)?, Instant::now(), Vec::new());
    while begun.elapsed().as_secs() < args.loaded {
        client.request_ok(&format!("send|ann|word{}", took.len()))?;
        let since = Instant::now();
        let reply = client.request_ok(&format!("find|word{}", took.len()))?;
        took.push(since.elapsed().as_secs_f64() * 1e3);
        anyhow::ensure!(reply.last == "ok|find|1", "under load: {}", reply.last);
        proc::pass(Duration::from_millis(100));
    }
    let rate = load.stop()? as f64 / begun.elapsed().as_secs_f64();
    took.sort_unstable_by(f64::total_cmp);
    let ([p50, worst], Shape { connections, .. }) = ([0.5, 1.0].map(|share| quantile(&took, share)), shape);
    println!("find|connections={connections}|messages_per_s={rate:.0}|p50_ms={p50:.1}|worst_ms={worst:.1}");
    Ok(())
}

/// The same load in turn on a cluster with an index, and on one that cannot write it.
fn send(args: &Args) -> anyhow::Result<()> {
    let (with, mut without) = (cluster(3)?, cluster(3)?);
    let ids = without.ids();
    without.kill_all(&ids)?;
    for id in ids {
        let index = without.data_dir(id).join(INDEX);
        for end in ["", "-wal", "-shm"] {
            // Some of them do not exist.
            let _ = fs::remove_file(index.with_file_name(format!("{INDEX}{end}")));
        }
        // In the place of the file.
        fs::create_dir(&index)?;
        without.spawn(id)?;
    }
    without.await_whole()?;
    let mut ratios = Vec::new();
    for round in 0..args.rounds {
        let [with, without] = [&with, &without].map(|cluster| latency(cluster, round, args.rate));
        let (with, without) = (with?, without?);
        println!("round: mean {:.3} ms with an index, {:.3} ms without", with.0, without.0);
        ratios.push((with.0 / without.0, with.1 / without.1));
    }
    let median = |pick: fn(&(f64, f64)) -> f64| {
        let mut values: Vec<f64> = ratios.iter().map(pick).collect();
        values.sort_unstable_by(f64::total_cmp);
        quantile(&values, 0.5)
    };
    println!(
        "send|rate={}|rounds={}|mean_by_without={:.2}|p99_by_without={:.2}",
        args.rate,
        args.rounds,
        median(|ratio| ratio.0),
        median(|ratio| ratio.1)
    );
    Ok(())
}

/// Some clients send at a fixed rate in all. The mean and the 99th percentile of the time until an answer, in milliseconds.
fn latency(cluster: &Cluster, round: usize, rate: u32) -> anyhow::Result<(f64, f64)> {
    let every = Duration::from_secs(1) * SENDERS / rate;
    let send = |n: u32, address: SocketAddr| {
        let mut client = LineClient::connect(address, WAIT)?;
        client.request_ok(&format!("create|s{round}-{n}"))?;
        let (begun, mut took) = (Instant::now(), Vec::new());
        for turn in 1.. {
            let since = Instant::now();
            client.request_ok(&format!("send|s{round}-{n}|the disk of db{turn} is full at {n}"))?;
            took.push(since.elapsed().as_secs_f64() * 1e3);
            if begun.elapsed() > ROUND {
                break;
            }
            proc::pass((every * turn).saturating_sub(begun.elapsed()));
        }
        anyhow::Ok(took)
    };
    let addresses: Vec<SocketAddr> = cluster.ids().into_iter().map(|id| cluster.address(id)).collect();
    let mut took = thread::scope(|scope| {
        let sending: Vec<_> = (0..SENDERS)
            .map(|n| {
                let address = addresses[n as usize % addresses.len()];
                scope.spawn(move || send(n, address))
            })
            .collect();
        let took: anyhow::Result<Vec<_>> =
            sending.into_iter().map(|one| one.join().expect("it does not panic")).collect();
        anyhow::Ok(took?.concat())
    })?;
    took.sort_unstable_by(f64::total_cmp);
    Ok((took.iter().sum::<f64>() / took.len() as f64, quantile(&took, 0.99)))
}
