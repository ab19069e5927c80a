//! Files of messages: how long a message takes while other accounts upload, and how much memory an upload takes.

use std::fs;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Context;
use drill::{Cluster, ClusterOptions, Host, LineClient};

use super::connections::ANSWER_WAIT;
use super::{binary, http, proc, quantile};

#[derive(clap::Args)]
pub struct Args {
    /// Bytes of a file.
    #[arg(long, default_value_t = 10_000_000)]
    bytes: usize,
    /// For how long messages are sent, first alone and then during uploads.
    #[arg(long, default_value_t = 10)]
    seconds: u64,
}

const REPLICAS: u16 = 5;
/// The accounts that upload, each through a replica of its own.
const SENDERS: [&str; 4] = ["u1", "u2", "u3", "u4"];
const PAUSE: Duration = Duration::from_millis(10);

pub fn run(args: &Args) -> anyhow::Result<()> {
    let options = ClusterOptions { replicas: REPLICAS, ..ClusterOptions::default() };
    let cluster =
        Cluster::start_on(&binary()?, &options, &Host::loopback(REPLICAS), |cluster| cluster.add_ports("web_port"))?;
    cluster.await_leader()?;
    let mut client = LineClient::connect(cluster.address(1), ANSWER_WAIT)?;
    for name in SENDERS {
        client.request(&format!("create|{name}"))?;
    }
    client.request("create|ann")?;
    let webs: Vec<SocketAddr> = cluster.ids().iter().filter_map(|id| cluster.port(*id, "web_port")).collect();

    // What any first upload takes is not the memory of a long one.
    upload(webs[1], SENDERS[0], 100, 0)?;
    let peak = Peak::begin(&cluster, 2)?;
    upload(webs[1], SENDERS[0], args.bytes, 1)?;
    let memory = peak.bytes()?;

    let alone = send(&mut client, args)?;
    let is_over = AtomicBool::new(false);
    let uploads = |at, sender| {
        let mut took = Vec::new();
        while !is_over.load(Ordering::Relaxed) {
            let since = Instant::now();
            upload(at, sender, args.bytes, took.len() + 2)?;
            took.push(since.elapsed().as_secs_f64());
        }
        anyhow::Ok(took)
    };
    let (beside, took) = thread::scope(|scope| {
        let uploads = &uploads;
        let senders: Vec<_> =
            SENDERS.iter().zip(&webs[1..]).map(|(sender, at)| scope.spawn(|| uploads(*at, *sender))).collect();
        let beside = send(&mut client, args);
        is_over.store(true, Ordering::Relaxed);
        let took: Result<Vec<_>, _> = senders.into_iter().map(|one| one.join().expect("it does not panic")).collect();
        anyhow::Ok((beside?, took?.concat()))
    })?;
    println!(
        "files|bytes={}|memory_bytes={memory}|uploads={}|upload_s={:.2}|alone_p50_ms={:.1}|alone_p99_ms={:.1}|\
         beside_p50_ms={:.1}|beside_p99_ms={:.1}|beside_worst_ms={:.1}",
        args.bytes,
        took.len(),
        took.iter().sum::<f64>() / took.len() as f64,
        quantile(&alone, 0.5),
        quantile(&alone, 0.99),
        quantile(&beside, 0.5),
        quantile(&beside, 0.99),
        quantile(&beside, 1.0),
    );
    Ok(())
}

/// Sends messages for that long, and returns how long each took, sorted.
fn send(client: &mut LineClient, args: &Args) -> anyhow::Result<Vec<f64>> {
    let (mut took, end) = (Vec::new(), Instant::now() + Duration::from_secs(args.seconds));
    while Instant::now() < end {
        let since = Instant::now();
        let reply = client.request("send|ann|hello")?;
        anyhow::ensure!(reply.is_ok(), "a message is refused: {reply:?}");
        took.push(since.elapsed().as_secs_f64() * 1e3);
        proc::pass(PAUSE);
    }
    took.sort_unstable_by(f64::total_cmp);
    Ok(took)
}

/// `number` makes it another file than the ones before.
fn upload(at: SocketAddr, name: &str, bytes: usize, number: usize) -> anyhow::Result<()> {
    let mut body = vec![7; bytes];
    let begin = format!("{name} {number}");
    body[..begin.len()].copy_from_slice(begin.as_bytes());
    http::ask(at, "POST /users/ann?file=a", name, &body, ANSWER_WAIT).map(drop)
}

/// The most memory that a replica has taken since `begin`, beyond what it had then.
struct Peak {
    process: String,
    before: u64,
}

impl Peak {
    fn begin(cluster: &Cluster, id: u16) -> anyhow::Result<Self> {
        let process = format!("/proc/{}", cluster.pid(id)?.as_raw_nonzero());
        // 5: the peak begins again at the present size.
        fs::write(format!("{process}/clear_refs"), "5")?;
        Ok(Self { before: highest(&process)?, process })
    }

    fn bytes(&self) -> anyhow::Result<u64> {
        Ok(highest(&self.process)?.saturating_sub(self.before))
    }
}

fn highest(process: &str) -> anyhow::Result<u64> {
    let status = fs::read_to_string(format!("{process}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).context("the kernel tells the peak")?;
    Ok(line.trim().trim_end_matches(" kB").parse::<u64>()? * 1024)
}
