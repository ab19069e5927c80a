//! Attacks that need no account.

use std::time::Duration;

use super::super::context::AttackContext;
use super::super::probes;
use super::super::swarm::{Next, Swarm, attack_all_replicas, flood, once, pipelined};

/// The number of accounts that a regex is matched against.
const ACCOUNTS: usize = 5_000;
/// The number of silent connections that are opened to each internal port per second.
const DIALS_PER_SECOND: u32 = 100;
/// The number of silent connections that the attacker keeps open: those of ten seconds.
const SILENT_MAX: usize = 3_000;

pub fn nothing(context: &mut AttackContext) -> anyhow::Result<()> {
    context.begin()?;
    drill::pass(context.left());
    Ok(())
}

/// Floods the cluster with regexes that are slow to compile.
pub fn regex(context: &mut AttackContext) -> anyhow::Result<()> {
    flood(context, 6, &format!("0|(?i){}", r"[\w\W]".repeat(1_300)))
}

/// Floods the cluster with short regexes that compile quickly but take seconds to match: the automaton needs a new state for nearly each
/// letter of a random name.
pub fn slow_regex(context: &mut AttackContext) -> anyhow::Result<()> {
    let mut random = fastrand::Rng::with_seed(1);
    let mut name = || (0..64).map(|_| if random.bool() { '1' } else { '0' }).collect::<String>();
    context.prepare((0..ACCOUNTS).map(|_| format!("1|{}", name())))?;
    flood(context, 6, "0|(.{1,90}[^0]){9}[^01]")
}

/// Floods the leader alone with pings.
pub fn pings(context: &mut AttackContext) -> anyhow::Result<()> {
    let line = pipelined("12|");
    Swarm { at: vec![context.at.clients[0]], connections: 300, reads: true }
        .attack(context, |_, _| Next::Send(line.clone()))
}

/// Floods the leader with pings on a single connection, while others log in.
pub fn lone_pings(context: &mut AttackContext) -> anyhow::Result<()> {
    probes::create_login_accounts(context)?;
    let line = pipelined("ping");
    Swarm { at: vec![context.at.clients[0]], connections: 1, reads: true }
        .attack(context, |_, _| Next::Send(line.clone()))
}

/// Creates accounts with passwords, and tries wrong passwords for them.
pub fn passwords(context: &mut AttackContext) -> anyhow::Result<()> {
    probes::create_login_accounts(context)?;
    Swarm { at: vec![context.at.clients[0]], connections: 200, reads: true }.attack(context, |n, round| {
        let tries: String = (0..5).map(|guess| format!("2|thief{n}-{round}|guess {guess}\n")).collect();
        Next::Send(format!("1|thief{n}-{round}|secret\n{tries}").into_bytes().into())
    })
}

/// Opens silent connections to the internal ports.
pub fn internal(context: &mut AttackContext) -> anyhow::Result<()> {
    context.begin()?;
    let mut due = Duration::ZERO;
    while context.should_continue_at(due)? {
        due += Duration::from_secs(1) / DIALS_PER_SECOND;
        for &port in &context.at.internal {
            context.held.push(context.dial(port, None)?);
        }
        // By now the replicas have closed these.
        let old = context.held.len().saturating_sub(SILENT_MAX);
        context.held.drain(..old);
        context.count("connections", context.at.internal.len() as u64);
    }
    Ok(())
}

/// Floods the cluster with the shortest invalid lines. Each is answered with forty times its bytes.
pub fn garbage(context: &mut AttackContext) -> anyhow::Result<()> {
    flood(context, 100, "x")
}

/// Floods the cluster with `status` requests, which have longer answers than pings.
pub fn status(context: &mut AttackContext) -> anyhow::Result<()> {
    flood(context, 300, "11|")
}

/// Opens connections that send one ping and close.
pub fn connects(context: &mut AttackContext) -> anyhow::Result<()> {
    let line = once("12|");
    attack_all_replicas(context, 500, |_, round| if round == 0 { Next::Send(line.clone()) } else { Next::Reconnect })
}
