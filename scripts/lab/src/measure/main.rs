//! What a cluster of real processes costs and how fast it is, apart from the rate of sends that `plainsong bench` shows: each
//! measurement starts replicas of its own on free ports, and ends with one line for scripts.
//!
//! ```text
//! cargo run --profile dist -p lab --bin measure -- cold          reads beside others that wait for the disk
//! cargo run --profile dist -p lab --bin measure -- idle          CPU and memory of idle replicas
//! cargo run --profile dist -p lab --bin measure -- connections   memory of an idle connection; a push to each of 20,000
//! cargo run --profile dist -p lab --bin measure -- pages         a push to 1,000 open pages; memory of a page
//! cargo run --profile dist -p lab --bin measure -- fanout        one sender, 1,000 sessions of one account
//! cargo run --profile dist -p lab --bin measure -- disk          bytes that a message takes on each replica
//! cargo run --profile dist -p lab --bin measure -- failover      20 leaders each killed, stopped, asked to end
//! cargo run --profile dist -p lab --bin measure -- files         messages of others beside uploads; memory of an upload
//! cargo run --profile dist -p lab --bin measure -- find          `find` among 10 million messages; a `send` with its index and without
//! cargo run --profile dist -p lab --bin measure -- history       millions of stored messages: start, catch-up, throughput, a join
//! cargo run --profile dist -p lab --bin measure -- tls           CPU of the replicas a message, with TLS to clients and without
//! cargo run --profile dist -p lab --bin measure -- siege         three honest users while one attacker does its worst
//! ```
//!
//! The replicas run the program `$PLAINSONG`, by default `target/dist/plainsong`, which must have been built. All
//! figures come from outside the replicas: clients, `/proc`, and the sizes of files.

mod cold;
mod connections;
mod disk;
mod failover;
mod fanout;
mod files;
mod find;
mod history;
mod http;
mod idle;
mod load;
mod pages;
mod proc;
mod siege;
mod tls;

use std::path::PathBuf;

use anyhow::Context;
use clap::{Parser, Subcommand};
use drill::{Cluster, ClusterOptions};

#[derive(Parser)]
struct Cli {
    #[command(subcommand)]
    what: What,
}

#[derive(Subcommand)]
enum What {
    /// Whether some clients wait for the disk reads of others, while the state is not in memory.
    Cold(cold::Args),
    /// CPU and memory of three, then of five idle replicas.
    Idle(idle::Args),
    /// Many logged-in connections at one replica: what one costs, and whether each is reached.
    Connections(connections::Args),
    /// Open pages at one replica: how soon a message reaches them all, and what one costs.
    Pages(pages::Args),
    /// Messages to an account with many sessions.
    Fanout(fanout::Args),
    /// How many bytes a message takes on each replica.
    Disk(disk::Args),
    /// How long clients of the other replicas wait when the leader ends.
    Failover(failover::Args),
    /// How long others wait while four accounts upload files, and how much memory an upload takes.
    Files(files::Args),
    /// Searches in a long history, and a `send` with their index and without.
    Find(find::Args),
    /// A cluster with a long history: how it starts, catches up and serves, compared with an empty one.
    History(history::Args),
    /// What TLS to clients costs the replicas, compared with plain text.
    Tls(tls::Args),
    /// What honest users feel during each attack of a hostile one; fails when they are harmed.
    Siege(siege::Args),
}

fn main() -> anyhow::Result<()> {
    println!("load average before: {}", proc::load_average()?);
    match Cli::parse().what {
        What::Cold(args) => cold::run(&args),
        What::Idle(args) => idle::run(&args),
        What::Connections(args) => connections::run(&args),
        What::Pages(args) => pages::run(&args),
        What::Fanout(args) => fanout::run(&args),
        What::Disk(args) => disk::run(&args),
        What::Failover(args) => failover::run(&args),
        What::Files(args) => files::run(&args),
        What::Find(args) => find::run(&args),
        What::History(args) => history::run(&args),
        What::Tls(args) => tls::run(&args),
        What::Siege(args) => siege::run(&args),
    }
}

/// The program under test.
fn binary() -> anyhow::Result<PathBuf> {
    let built = || {
        let own = std::env::current_exe().ok()?;
        // It is target/PROFILE/measure: the fully optimised build next to it, whatever this one's profile is.
        Some(own.ancestors().nth(2)?.join("dist").join("plainsong"))
    };
    let path = std::env::var_os("PLAINSONG").map(PathBuf::from).or_else(built).context("where is this program?")?;
    path.canonicalize().with_context(|| format!("no {}: run `cargo build --profile dist`", path.display()))
}

/// A cluster of so many replicas with the shipped configuration.
fn cluster(replicas: u16) -> anyhow::Result<Cluster> {
    let options = ClusterOptions { replicas, ..ClusterOptions::default() };
    Ok(Cluster::start(&binary()?, &options)?)
}

/// The share of sorted values below which so many of them lie: 0.5 is the median, 1 the worst.
fn quantile<T: Copy>(sorted: &[T], share: f64) -> T {
    let last = sorted.len() - 1;
    sorted[((last as f64) * share).round() as usize]
}
