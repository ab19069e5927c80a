//! `plainsong bench`: how fast a cluster acknowledges messages, as its users see it.
//!
//! Each connection has an account, and keeps a number of messages in flight to the account of the next connection,
//! which is online and gets them as pushes. With `--room`, all write to one room. Progress goes to standard error. The
//! result goes to standard output, and ends with one line for scripts. The benchmark kills nothing. With `--failover`
//! it continues while you kill replicas, and the longest time without an acknowledgement is the failover that a user
//! sees.
//!
//! It does not send at a fixed rate. Like most load generators it waits for answers, so it sends less to a server that
//! stalls, and percentiles do not show how many requests would have waited. The longest gap does.

mod sender;
mod stats;

use std::cell::RefCell;
use std::io;
use std::path::Path;
use std::rc::Rc;
use std::time::{Duration, Instant};

use clap::Args;
use futures_util::stream::{self, FuturesUnordered, StreamExt, TryStreamExt};
use plainsong_command::access::Servers;
use plainsong_command::{Exit, Failure, block_on, output, seconds};
use tokio::task::{LocalSet, spawn_local};

use sender::BenchSender;
use stats::BenchStats;

/// How many accounts are deleted concurrently at the end of a benchmark.
const DELETIONS_AT_ONCE: usize = 50;

/// The arguments of `plainsong bench`.
#[derive(Clone, Debug, Args)]
pub struct BenchArgs {
    /// Connect to this replica instead of those in the config; may be repeated
    #[arg(long = "server", value_name = "HOST:PORT")]
    pub servers: Vec<String>,
    /// The number of connections, which are spread over the replicas
    #[arg(short = 'n', long, default_value_t = 50, value_parser = at_least_one)]
    pub connections: usize,
    /// The number of unacknowledged messages that each connection keeps in flight
    #[arg(long, default_value_t = 1, value_parser = at_least_one)]
    pub in_flight: usize,
    /// The size of each message's text, in bytes
    #[arg(long, default_value_t = 100, value_parser = at_least_one)]
    pub size: usize,
    /// How long to measure
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = seconds)]
    pub duration: Duration,
    /// How long to warm up before measuring
    #[arg(long, value_name = "SECONDS", default_value = "1", value_parser = seconds)]
    pub warmup: Duration,
    /// When a replica fails, connect to another one and retry unanswered requests with the same idempotency keys
    #[arg(long)]
    pub failover: bool,
    /// Send to one room that all connections have joined, so that each message is pushed to all the others
    #[arg(long)]
    pub room: bool,
}

fn at_least_one(text: &str) -> Result<usize, String> {
    text.parse().ok().filter(|n| *n > 0).ok_or_else(|| "expected a whole number of at least 1".to_owned())
}

/// What all connections of one benchmark share.
struct BenchPlan {
    args: BenchArgs,
    servers: Servers,
    /// The prefix of the benchmark's account and room names. It is random, so that no other benchmark uses them.
    prefix: String,
}

impl BenchPlan {
    fn account(&self, n: usize) -> String {
        format!("{}-{n}", self.prefix)
    }

    fn room(&self) -> Option<String> {
        self.args.room.then(|| format!("#{}", self.prefix))
    }
}

/// Runs `plainsong bench` and prints its report. `file` is the config file.
pub(super) fn run(args: &BenchArgs, file: &Path) -> Result<(), Failure> {
    let servers = Servers::find(&args.servers, file)?;
    if cfg!(debug_assertions) {
        output::print_stderr(
            "this build is not optimised; to measure, build the replicas and the benchmark with `cargo build --release`",
        );
    }
    let prefix = format!("bench-{:08x}", fastrand::u32(..));
    let plan = Rc::new(BenchPlan { args: args.clone(), servers, prefix });
    let stats = block_on(async { LocalSet::new().run_until(measure(&plan)).await })?.map_err(|error| {
        let next = match error.kind() {
            io::ErrorKind::PermissionDenied => {
                "the benchmark creates accounts without passwords: use a test cluster whose `accounts` settings allow that"
            }
            _ => plan.servers.start_advice(file),
        };
        Failure::new(Exit::Unavailable, format!("{error}\n{next}"))
    })?;
    let stats = stats.borrow();
    output::print(&report(args, &stats))?;
    if stats.all.is_empty() {
        let first = stats.refusal.as_deref().unwrap_or("none");
        let message = format!("nothing was acknowledged; the first answer was: {first}");
        return Err(Failure::new(Exit::Temporary, message));
    }
    Ok(())
}

async fn measure(plan: &Rc<BenchPlan>) -> io::Result<Rc<RefCell<BenchStats>>> {
    let senders = spawn_all((0..plan.args.connections).map(|n| BenchSender::create(Rc::clone(plan), n))).await?;
    let begins = Instant::now() + plan.args.warmup;
    let stats = Rc::new(RefCell::new(BenchStats::new(begins, begins + plan.args.duration)));
    let progress = spawn_local(show_progress(Rc::clone(&stats)));
    spawn_all(senders.into_iter().map(|(sender, stream)| sender.run(stream, Rc::clone(&stats)))).await?;
    progress.abort();
    output::overwrite("");
    // Any replica that serves can delete the account. An account that is left over does no harm.
    let delete = async |n| {
        stream::iter(&plan.servers.addresses).any(async |server| sender::delete(plan, n, server).await.is_ok()).await;
    };
    stream::iter(0..plan.args.connections).for_each_concurrent(DELETIONS_AT_ONCE, delete).await;
    Ok(stats)
}

/// Runs each future in a task of its own, and collects the results. Returns at the first error.
async fn spawn_all<T: 'static>(
    all: impl Iterator<Item: Future<Output = io::Result<T>> + 'static>,
) -> io::Result<Vec<T>> {
    let tasks: FuturesUnordered<_> = all.map(spawn_local).collect();
    tasks.map(|ended| ended.expect("a sender does not panic")).try_collect().await
}

/// Shows a row every second, if standard error is a terminal.
async fn show_progress(stats: Rc<RefCell<BenchStats>>) {
    output::overwrite("warming up");
    let BenchStats { begins, ends, .. } = *stats.borrow();
    let mut every = tokio::time::interval_at((begins + Duration::from_secs(1)).into(), Duration::from_secs(1));
    for second in 1..u64::MAX {
        every.tick().await;
        let recent = &mut stats.borrow_mut().recent;
        let [median, tail] = [0.5, 0.99].map(|share| millis(recent.value_at_quantile(share)));
        let of = (ends - begins).as_secs();
        let rate = recent.len();
        output::overwrite(&format!("{second} of {of} s  {rate}/s  p50 {median}  p99 {tail}"));
        recent.reset();
    }
}

fn millis(micros: u64) -> String {
    format!("{:.2} ms", micros as f64 / 1_000.0)
}

fn report(args: &BenchArgs, stats: &BenchStats) -> String {
    let BenchArgs { connections, in_flight, size, duration, .. } = *args;
    let BenchStats { pushed, retried, refused, reconnects, .. } = *stats;
    let acked = stats.all.len();
    let seconds = duration.as_secs_f64();
    let gap = stats.longest_gap().as_micros();
    let rate = acked as f64 / seconds;
    let pushes = pushed as f64 / seconds;
    let plural = if connections == 1 { "" } else { "s" };
    let mut text =
        format!("{connections} connection{plural}, {in_flight} in flight each, {size} bytes, {seconds:.0} s\n\n");
    text += &format!("  acknowledged  {rate:>12.0} /s\n  pushed        {pushes:>12.0} /s\n");
    let mut for_scripts = format!("bench|acked={acked}|per_s={rate:.0}|pushed={pushed}");
    for (label, share) in [("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("p99.9", 0.999), ("max", 1.0)] {
        let micros = stats.all.value_at_quantile(share);
        text += &format!("  {label:<12}  {:>12}\n", millis(micros));
        for_scripts += &format!("|{}_us={micros}", label.replace('.', ""));
    }
    text += &format!("  longest gap   {:>12}\n", millis(u64::try_from(gap).unwrap_or(u64::MAX)));
    if let Some(refusal) = &stats.refusal {
        text += &format!("  refused       {:>12}   (the first: {refusal})\n", refused + retried);
    }
    format!("{text}\n{for_scripts}|gap_us={gap}|retried={retried}|refused={refused}|reconnects={reconnects}\n")
}
