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
mod tally;

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::rc::Rc;
use std::time::{Duration, Instant};

use clap::Args;
use futures_util::stream::{self, StreamExt};
use tokio::sync::{Barrier, watch};
use tokio::task::{JoinSet, LocalSet};

use super::access::Servers;
use super::{Exit, Failure, block_on, seconds};
use crate::cli::terminal::output;
use sender::{BenchSender, StartSignal};
use tally::BenchTally;

/// Accounts that are deleted at a time, at the end.
const DELETIONS_AT_ONCE: usize = 50;

/// `plainsong bench`
#[derive(Debug, Args)]
pub struct BenchArgs {
    /// Connect to this replica instead of those of the config; may be repeated
    #[arg(long = "server", value_name = "HOST:PORT")]
    pub servers: Vec<String>,
    /// Connections, spread over the replicas
    #[arg(short = 'n', long, default_value_t = 50, value_parser = at_least_one)]
    pub connections: usize,
    /// Messages that each connection keeps in flight
    #[arg(long, default_value_t = 1, value_parser = at_least_one)]
    pub in_flight: usize,
    /// Bytes of a message's text
    #[arg(long, default_value_t = 100, value_parser = at_least_one)]
    pub size: usize,
    /// Seconds to measure for
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = seconds)]
    pub duration: Duration,
    /// Seconds of warm-up before
    #[arg(long, value_name = "SECONDS", default_value = "1", value_parser = seconds)]
    pub warmup: Duration,
    /// Continue at another replica when one is lost, and repeat requests without an answer under the same keys
    #[arg(long)]
    pub failover: bool,
    /// Write to one room that all connections have joined, so that each message is pushed to all others
    #[arg(long)]
    pub room: bool,
}

fn at_least_one(text: &str) -> Result<usize, String> {
    text.parse().ok().filter(|n| *n > 0).ok_or_else(|| "a number from 1 on".to_owned())
}

/// Runs it.
pub(super) fn run(args: &BenchArgs, file: &Path) -> Result<(), Failure> {
    let servers = Rc::new(Servers::find(&args.servers, file)?);
    let tally =
        block_on(async { LocalSet::new().run_until(measure(args, Rc::clone(&servers))).await })?.map_err(|error| {
            let next = match error.kind() {
                io::ErrorKind::PermissionDenied => {
                    "its accounts have no passwords: use a cluster for tests, with open `accounts`"
                }
                _ => servers.how_to_start(file),
            };
            Failure::new(Exit::Unavailable, format!("{error}\n{next}"))
        })?;
    let tally = tally.borrow();
    output::print(&report(args, &tally))?;
    if tally.acked() == 0 {
        let first = tally.refusal.as_deref().unwrap_or("none");
        let said = format!("nothing was acknowledged; the first answer was: {first}");
        return Err(Failure::new(Exit::Temporary, said));
    }
    Ok(())
}

async fn measure(args: &BenchArgs, servers: Rc<Servers>) -> io::Result<Rc<RefCell<BenchTally>>> {
    let run: String = std::iter::repeat_with(fastrand::alphanumeric).take(8).collect();
    let name = |n: usize| format!("bench-{run}-{n}").to_lowercase();
    let room = args.room.then(|| format!("#bench-{run}").to_lowercase());
    // All senders, and this function.
    let everybody = Rc::new(Barrier::new(args.connections + 1));
    let (start, wait) = watch::channel::<StartSignal>(None);
    let mut senders = JoinSet::new();
    for n in 0..args.connections {
        let mut order: VecDeque<String> = servers.addresses.iter().cloned().collect();
        order.rotate_left(n % order.len());
        let sender = BenchSender {
            name: name(n),
            to: room.clone().unwrap_or_else(|| name((n + 1) % args.connections)),
            text: "x".repeat(args.size).into(),
            in_flight: args.in_flight,
            failover: args.failover,
            order,
            servers: Rc::clone(&servers),
        };
        senders.spawn_local(sender.run(Rc::clone(&everybody), wait.clone()));
    }
    tokio::select! {
        _ = everybody.wait() => {}
        Some(ended) = senders.join_next() => ended.expect("a sender does not panic")?,
    }
    let begins = Instant::now() + args.warmup;
    let tally = Rc::new(RefCell::new(BenchTally::new(begins, begins + args.duration)));
    // Without a receiver there would be no connection, which the arguments rule out.
    let _ = start.send(Some(Rc::clone(&tally)));
    let progress = tokio::task::spawn_local(show_progress(Rc::clone(&tally)));
    while let Some(ended) = senders.join_next().await {
        ended.expect("a sender does not panic")?;
    }
    progress.abort();
    output::overwrite("");
    delete_accounts((0..args.connections).map(name), room.as_deref(), &servers).await;
    Ok(tally)
}

/// At any replica that serves. If an account is left, it does no harm.
async fn delete_accounts(names: impl Iterator<Item = String>, room: Option<&str>, servers: &Servers) {
    let delete = async |name: String| {
        for server in &servers.addresses {
            if BenchSender::delete(&name, room, servers, server).await.is_ok() {
                break;
            }
        }
    };
    stream::iter(names).for_each_concurrent(DELETIONS_AT_ONCE, delete).await;
}

/// Shows a row every second, if standard error is a terminal.
async fn show_progress(tally: Rc<RefCell<BenchTally>>) {
    output::overwrite("warming up");
    let BenchTally { begins, ends, .. } = *tally.borrow();
    let mut every = tokio::time::interval_at((begins + Duration::from_secs(1)).into(), Duration::from_secs(1));
    for second in 1.. {
        every.tick().await;
        let (rate, median, tail) = tally.borrow_mut().look(Duration::from_secs(1));
        let of = (ends - begins).as_secs();
        output::overwrite(&format!("{second} of {of} s  {rate:.0}/s  p50 {}  p99 {}", millis(median), millis(tail)));
    }
}

fn millis(micros: u64) -> String {
    format!("{:.2} ms", micros as f64 / 1_000.0)
}

fn report(args: &BenchArgs, tally: &BenchTally) -> String {
    let seconds = args.duration.as_secs_f64();
    let (rate, pushes) = (tally.acked() as f64 / seconds, tally.pushed as f64 / seconds);
    let gap = tally.longest_gap(tally.ends);
    let quantiles = [("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("p99.9", 0.999), ("max", 1.0)];
    let mut text = format!(
        "{} connection{}, {} in flight each, {} bytes, {seconds:.0} s\n\n  acknowledged  {rate:>12.0} /s\n  pushed        {pushes:>12.0} /s\n",
        args.connections,
        if args.connections == 1 { "" } else { "s" },
        args.in_flight,
        args.size
    );
    for (label, share) in quantiles {
        text += &format!("  {label:<12}  {:>12}\n", millis(tally.quantile(share)));
    }
    text += &format!("  longest gap   {:>12}\n", millis(u64::try_from(gap.as_micros()).unwrap_or(u64::MAX)));
    if let Some(refusal) = &tally.refusal {
        text += &format!("  refused       {:>12}   (the first: {refusal})\n", tally.refused + tally.retried);
    }
    let fields = quantiles.map(|(label, share)| format!("{}_us={}", label.replace('.', ""), tally.quantile(share)));
    text += &format!(
        "\nbench|acked={}|per_s={rate:.0}|pushed={}|{}|gap_us={}|retried={}|refused={}|reconnects={}\n",
        tally.acked(),
        tally.pushed,
        fields.join("|"),
        gap.as_micros(),
        tally.retried,
        tally.refused,
        tally.reconnects
    );
    text
}
