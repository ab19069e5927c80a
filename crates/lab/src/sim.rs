//! Runs the simulation of whole clusters for any number of seeds. Each seed gives one *world*.
//!
//! ```text
//! cargo run --release -p lab --bin sim -- --seeds 100000            many worlds, on every core
//! cargo run --release -p lab --bin sim -- --seed 4711 --trace       one, with everything that happens in it
//! cargo run --release -p lab --bin sim -- --on-call                 worlds with on-call paging
//! cargo run --release -p lab --bin sim -- --alone                   worlds that lose their majority, and page alone
//! ```
//!
//! A world that breaks ends its process (releases abort on a panic, as the server does). So each world runs in a child process, which
//! prints its counts or what broke.

use std::process::{Command, ExitCode};
use std::sync::mpsc::channel;
use std::thread;
use std::time::Instant;

use clap::Parser;
use plainsong_sim::{
    ALONE_FROM, ON_CALL_FROM, SECOND, Summary, Trace, Violation, add, excessive_excuses, replay_command, run,
};

/// The number of seeds between two lines of progress.
const PROGRESS_INTERVAL: u64 = 1_000;

#[derive(Parser)]
#[command(about = "Simulates whole clusters, one seed each", long_about = None)]
struct Args {
    /// How many seeds to run
    #[arg(long, default_value_t = 1_000)]
    seeds: u64,
    /// The first of them
    #[arg(long, default_value_t = 1)]
    from: u64,
    /// Run worlds with on-call paging, whose seeds are 10^15 higher
    #[arg(long, conflicts_with = "seed")]
    on_call: bool,
    /// Run worlds that lose their majority, whose seeds are 2 * 10^15 higher
    #[arg(long, conflicts_with_all = ["seed", "on_call"])]
    alone: bool,
    /// Run this one, in this process
    #[arg(long)]
    seed: Option<u64>,
    /// Print everything that happens in it
    #[arg(long, requires = "seed")]
    trace: bool,
    /// Child processes
    #[arg(long, default_value_t = thread::available_parallelism().map_or(1, usize::from))]
    jobs: usize,
}

fn main() -> ExitCode {
    let args = Args::parse();
    let Some(seed) = args.seed else { return run_many(&args) };
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        let Violation { invariant, text } = Violation::from_panic(info);
        println!("{invariant}: {text:.400}");
        report(info);
    }));
    let (counts, _) = run(seed, if args.trace { Trace::printed() } else { Trace::off() });
    for (name, count) in counts.iter() {
        println!("{name}={count}");
    }
    ExitCode::SUCCESS
}

/// Runs the world of one seed in a child process. Returns its counts, or a description of what broke.
fn run_in_child(seed: u64) -> Result<Summary, String> {
    let child = std::env::current_exe().and_then(|this| Command::new(this).arg(format!("--seed={seed}")).output());
    let child = child.map_err(|error| format!("cannot run a child: {error}"))?;
    let printed = String::from_utf8_lossy(&child.stdout);
    let count =
        |line: &str| line.split_once('=').and_then(|(name, count)| Some((name.to_owned(), count.parse().ok()?)));
    match child.status.success() {
        true => Ok(printed.lines().filter_map(count).collect()),
        false => Err(format!("{printed}  {} ({})", replay_command(seed), child.status)),
    }
}

fn run_many(&Args { from, seeds, jobs, on_call, alone, .. }: &Args) -> ExitCode {
    let from = from
        + if alone {
            ALONE_FROM
        } else if on_call {
            ON_CALL_FROM
        } else {
            0
        };
    let begun = Instant::now();
    let (worlds, ended) = channel();
    let jobs = jobs.max(1);
    for (job, worlds) in (0..).zip(vec![worlds; jobs]) {
        thread::spawn(move || {
            (from + job..from + seeds).step_by(jobs).try_for_each(|seed| worlds.send(run_in_child(seed)))
        });
    }
    let mut sum = Summary::new();
    let mut failed = 0;
    for (world, done) in ended.iter().zip(1_u64..) {
        failed += u64::from(world.is_err());
        world.map_or_else(|violation| println!("{violation}"), |counts| add(&mut sum, counts));
        if done % PROGRESS_INTERVAL == 0 || done == seeds {
            let simulated = sum.get("simulated").copied().unwrap_or_default() / SECOND;
            let speed = simulated as f64 / begun.elapsed().as_secs_f64();
            eprintln!("{done} of {seeds} seeds, {failed} failed; {speed:.0} simulated seconds a second");
        }
    }
    println!("{seeds} seeds, {failed} failed: {sum:?}");
    let excuses = excessive_excuses(&sum);
    for excuse in &excuses {
        println!("{excuse}");
    }
    if failed == 0 && excuses.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
