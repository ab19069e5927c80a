//! Measures whether the look back at one week depends on how many incidents a room has in all, and what it costs other users.
//!
//! The replicas' clocks cannot be set, so the *week* is the period in which [`WEEK`] incidents were triggered. Each measurement has its
//! own, in the middle of the room's history.

use std::net::SocketAddr;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use drill::{LineClient, pass};

use super::siege::verdict::WAIT_MS_MAX;
use super::times::quantile;
use super::{ANSWER_WAIT, cluster, follower};

#[derive(clap::Args)]
pub struct Args {
    /// For how many seconds another user's messages are timed, in each of the two measurements.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=60))]
    seconds: u64,
}

const TOTALS: [usize; 2] = [10_000, 100_000];
const WEEK: usize = 1_000;
/// Each of the filling connections has at most [`OPEN_MAX`] unresolved incidents, so that the room does not overflow.
const FILLERS: usize = 20;
const OPEN_MAX: usize = 25;
/// The number of connections that read the whole history while the other user is timed.
const READERS: usize = 20;
const OPENINGS: usize = 51;
/// How much slower the week may open with the larger history. A cost that grew with the history would give about 10.
const RATIO_MAX: f64 = 1.5;
const SETTLE: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(10);
const ALL_TIME: [&str; 2] = ["1970-01-01", "9999-01-01"];

pub fn run(args: &Args) -> anyhow::Result<()> {
    let cluster = cluster(3)?;
    let addresses = cluster.addresses(&[cluster.await_leader()?, follower(&cluster)?]);
    let (leader, follower) = (addresses[0], addresses[1]);
    let accounts = ["create|alerts", "join|#ops", "create|anna", "join|#ops", "create|other", "join|#lunch"];
    LineClient::connect(leader, ANSWER_WAIT)?.request_all(accounts.map(str::to_owned))?;

    let mut stored = 0;
    let mut week_ms = Vec::new();
    let mut longest_wait_ms = 0.0_f64;
    for total in TOTALS {
        let around = (total - stored - WEEK) / 2;
        let from = fill(leader, around)?;
        let until = fill(leader, WEEK)?;
        fill(leader, around)?;
        stored = total;
        pass(SETTLE);

        let mut anna = LineClient::visit(follower, "anna", ANSWER_WAIT)?;
        let listed = count_resolved(&mut anna, ALL_TIME, None)?;
        ensure!(listed == total, "{listed} of {total} incidents are listed");
        let median = time_week(&mut anna, [&from, &until])?;
        let waits = time_other_user(follower, Duration::from_secs(args.seconds))?;
        let longest = waits.iter().copied().fold(0.0, f64::max);
        println!(
            "look-back|resolved={total}|in_week={WEEK}|week_ms={median:.1}|others_median_ms={:.1}|others_max_ms={longest:.1}",
            quantile(&waits, 0.5)
        );
        week_ms.push(median);
        longest_wait_ms = longest_wait_ms.max(longest);
    }
    let ratio = week_ms[1] / week_ms[0];
    println!("look-back|ratio={ratio:.2}");
    ensure!(ratio <= RATIO_MAX, "a week opens more than {RATIO_MAX} times as slowly in the larger history");
    ensure!(longest_wait_ms <= WAIT_MS_MAX, "another user waited for more than {WAIT_MS_MAX} ms");
    Ok(())
}

/// Adds resolved incidents. Returns a time of the cluster that is after all of them, and not after any later one.
fn fill(address: SocketAddr, count: usize) -> anyhow::Result<String> {
    assert!(count.is_multiple_of(FILLERS * OPEN_MAX), "all connections have the same number of full rounds");
    thread::scope(|scope| {
        let fillers = Vec::from_iter(
            (0..FILLERS).map(|_| scope.spawn(|| trigger_and_resolve(address, count / FILLERS / OPEN_MAX))),
        );
        fillers.into_iter().try_for_each(|filler| filler.join().expect("it does not panic"))
    })?;
    pass(PAUSE);
    let sent = LineClient::visit(address, "other", ANSWER_WAIT)?.request_ok("send|#lunch|what time is it?")?;
    Ok(sent.last.split('|').find(|field| field.ends_with('Z')).context("a message has a time")?.to_owned())
}

fn trigger_and_resolve(address: SocketAddr, rounds: usize) -> anyhow::Result<()> {
    let mut client = LineClient::connect(address, ANSWER_WAIT)?;
    client.request_ok("login|alerts")?;
    for _ in 0..rounds {
        let triggers = (0..OPEN_MAX).map(|n| format!("trigger|#ops|||FIRING Rule{n}: disk 3 is full (instance=db1)"));
        let replies = client.request_all(triggers)?;
        let ids = Vec::from_iter(replies.iter().filter_map(|reply| reply.last.split('|').nth(2))).join(",");
        client.request_all([format!("acknowledge|{ids}"), format!("resolve|{ids}")])?;
        drop((client.pushes_so_far(), client.events_so_far()));
    }
    Ok(())
}

/// Reads all pages of a period as the web client does, or those that begin before `deadline`.
fn count_resolved(
    client: &mut LineClient,
    [from, until]: [&str; 2],
    deadline: Option<Instant>,
) -> anyhow::Result<usize> {
    let mut next = until.to_owned();
    let mut count = 0;
    while !next.is_empty() && deadline.is_none_or(|deadline| Instant::now() < deadline) {
        let page = client.request_ok(&format!("incidents|#ops|resolved|{from}|{next}"))?;
        count += page.data.len();
        page.last.rsplit('|').next().unwrap_or_default().clone_into(&mut next);
    }
    Ok(count)
}

/// Returns the median of the milliseconds that reading the week takes.
fn time_week(client: &mut LineClient, week: [&str; 2]) -> anyhow::Result<f64> {
    let mut times = Vec::new();
    for _ in 0..OPENINGS {
        let begun = Instant::now();
        let count = count_resolved(client, week, None)?;
        times.push(begun.elapsed().as_secs_f64() * 1e3);
        ensure!(count == WEEK, "the week has {count} incidents instead of {WEEK}");
        pass(PAUSE);
    }
    Ok(quantile(&times, 0.5))
}

/// Returns the milliseconds that each request of another user takes, while [`READERS`] connections at its replica look back.
fn time_other_user(address: SocketAddr, duration: Duration) -> anyhow::Result<Vec<f64>> {
    let mut other = LineClient::visit(address, "other", ANSWER_WAIT)?;
    let deadline = Instant::now() + duration;
    let read = || -> anyhow::Result<()> {
        let mut anna = LineClient::visit(address, "anna", ANSWER_WAIT)?;
        while Instant::now() < deadline {
            count_resolved(&mut anna, ALL_TIME, Some(deadline))?;
        }
        Ok(())
    };
    thread::scope(|scope| {
        let readers = Vec::from_iter((0..READERS).map(|_| scope.spawn(read)));
        let mut waits = Vec::new();
        for request in ["send|#lunch|hello", "history|#lunch"].iter().cycle().take_while(|_| Instant::now() < deadline)
        {
            let begun = Instant::now();
            other.request_ok(request)?;
            waits.push(begun.elapsed().as_secs_f64() * 1e3);
            pass(PAUSE);
        }
        readers.into_iter().try_for_each(|reader| reader.join().expect("it does not panic"))?;
        Ok(waits)
    })
}
