//! Measures what a cluster of real processes costs and how fast it is, apart from the rate of sends that `plainsong bench` shows. Each
//! measurement starts replicas of its own on free ports, and ends with lines for scripts. This lists them:
//!
//! ```text
//! cargo run --profile dist -p lab --bin measure -- --help
//! ```
//!
//! The replicas run the program `$PLAINSONG`, by default `target/dist/plainsong`, which must have been built. All
//! figures come from outside the replicas: clients, `/proc`, and the sizes of files.

mod aged;
mod cold;
mod compare;
mod crowds;
mod failover;
mod files;
mod fill;
mod find;
mod forget;
mod history;
mod http;
mod import;
mod irc;
mod load;
mod look_back;
mod oncall;
mod page_delay;
mod pager_soak;
mod plain_copy;
mod proc;
mod resources;
mod siege;
mod stores;
mod times;
mod tls;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use clap::Parser;
use drill::{Cluster, ClusterOptions, Host};

/// The time limit for an answer. Exceeding it ends the measurement.
const ANSWER_WAIT: Duration = Duration::from_secs(60);

#[derive(Parser)]
enum What {
    /// Every operation on a cluster that is years old and busy, at two sizes; fails when one needs too much, or makes others wait.
    Aged(aged::Args),
    /// Whether some clients wait for the disk reads of others, while the state is not in memory.
    Cold(cold::Args),
    /// How long messages take at a steady rate, while three logs and three states share a disk.
    Commits(stores::Commits),
    /// Throughput at five loads, compared with Prosody and Redis; needs `prosody` and `redis-server`.
    Compare(compare::Args),
    /// Many connections at one replica, each of its own account: what one costs, and a message to each.
    Connections(crowds::Args),
    /// Open pages at one replica, all in one room: what one costs, and how soon a message reaches them all.
    Pages(crowds::Args),
    /// The same for the sessions of one account, at all replicas.
    Fanout(crowds::Args),
    /// CPU and memory of three, then of five idle replicas.
    Idle(resources::Idle),
    /// How many bytes a message takes on each replica.
    Disk(resources::Disk),
    /// How long clients of the other replicas wait when the leader ends.
    Failover(failover::Args),
    /// How long others wait while four accounts upload files, and how much memory an upload takes.
    Files(files::Args),
    /// Searches in a long history, and a `send` with their index and without.
    Find(find::Args),
    /// How long clients wait while a cluster with a long history forgets; fails when that is too long.
    Forget(forget::Args),
    /// A cluster with a long history: how it starts, catches up and serves, compared with an empty one.
    History(history::Args),
    /// The import of a large export: its time and memory, and how long other users wait; fails when that is too much.
    Import(import::Args),
    /// The IRC port, compared with the plain one: deliveries in a large room, and the memory of clients; fails when that is too much.
    Irc(irc::Args),
    /// The look back at one week among 10,000 and 100,000 resolved incidents; fails when it slows down, or others wait too long.
    LookBack(look_back::Args),
    /// What 1,000 open incidents and 10,000 job heartbeats cost an idle leader and a message; fails when the leader needs over 2 % of a core.
    Oncall(oncall::Args),
    /// The time from an alert's POST to the start of its page: healthy, with the leader killed, and with a leader that cannot send.
    PageDelay(page_delay::Args),
    /// Alerts through a real Alertmanager and ntfy, while replicas and ntfy are killed and frozen; fails if one is lost, late or undone.
    PagerSoak(pager_soak::Args),
    /// The processor time of each read on a cluster that is years old, through each port, at two sizes, and compared with another program.
    Reads(aged::reads::Args),
    /// Requests in a large room, and of an account in many rooms.
    Rooms(stores::Rooms),
    /// How fast log and state store messages, and the time of a `history`. The files are kept, for `plainsong verify`.
    Storage(stores::Storage),
    /// What TLS to clients costs the replicas, compared with plain text.
    Tls(tls::Args),
    /// What honest users feel during each attack of a hostile one; fails when they are harmed.
    Siege(siege::Args),
}

fn main() -> anyhow::Result<()> {
    let what = What::parse();
    println!("load average before: {}", proc::load_average()?);
    match what {
        What::Aged(args) => aged::run(&args),
        What::Cold(args) => cold::run(&args),
        What::Commits(args) => stores::commits(&args),
        What::Compare(args) => compare::run(&args),
        What::Connections(args) => crowds::run(crowds::ClientKind::Connections, &args),
        What::Pages(args) => crowds::run(crowds::ClientKind::Pages, &args),
        What::Fanout(args) => crowds::run(crowds::ClientKind::Fanout, &args),
        What::Idle(args) => resources::idle(&args),
        What::Disk(args) => resources::disk(&args),
        What::Failover(args) => failover::run(&args),
        What::Files(args) => files::run(&args),
        What::Find(args) => find::run(&args),
        What::Forget(args) => forget::run(&args),
        What::History(args) => history::run(&args),
        What::Import(args) => import::run(&args),
        What::Irc(args) => irc::run(&args),
        What::LookBack(args) => look_back::run(&args),
        What::Oncall(args) => oncall::run(&args),
        What::PageDelay(args) => page_delay::run(&args),
        What::PagerSoak(args) => pager_soak::run(&args),
        What::Reads(args) => aged::reads::run(&args),
        What::Rooms(args) => stores::rooms(&args),
        What::Storage(args) => stores::storage(&args),
        What::Tls(args) => tls::run(&args),
        What::Siege(args) => siege::run(&args),
    }
}

/// Returns the path of the program under test: `$PLAINSONG`, or else the build of the `dist` profile.
fn binary() -> anyhow::Result<PathBuf> {
    let built = || {
        let own = std::env::current_exe().ok()?;
        // It is target/PROFILE/measure: the fully optimised build next to it, whatever this one's profile is.
        Some(own.ancestors().nth(2)?.join("dist").join("plainsong"))
    };
    let path = std::env::var_os("PLAINSONG").map(PathBuf::from).or_else(built).context("where is this program?")?;
    path.canonicalize().with_context(|| format!("no {}: run `cargo build --profile dist`", path.display()))
}

/// Starts a cluster with the shipped configuration, and with web ports.
fn cluster(replicas: u16) -> anyhow::Result<Cluster> {
    let options = ClusterOptions { replicas, ..ClusterOptions::default() };
    Ok(Cluster::start_on(&binary()?, &options, &Host::loopback(replicas), |cluster| cluster.add_ports("web_port"))?)
}

/// Returns the id of a replica that is not the leader.
fn follower(cluster: &Cluster) -> anyhow::Result<u16> {
    let leader = cluster.await_leader()?;
    cluster.ids().into_iter().find(|&id| id != leader).context("a cluster of one replica has no follower")
}
