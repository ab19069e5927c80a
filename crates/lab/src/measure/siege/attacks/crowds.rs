//! Attacks by the number of connections or sessions.

use std::time::Duration;

use drill::{DrillError, LineClient, wait_until};

use super::super::context::{AttackContext, CONNECTIONS_MAX};
use super::super::probes;
use super::super::swarm::{Next, Swarm, attack_all_replicas, once, pipelined};

/// The number of connections that never read.
const DEAF: usize = 2_000;
/// The number of sessions, either of one account or of as many accounts.
const SESSIONS: usize = 2_000;
/// The number of descriptors that are left for honest users.
const SPARE: usize = 300;
/// How long to wait until a replica has reached its connection limit.
const FULL_WAIT: Duration = Duration::from_secs(30);
/// How long before the end of the measurement the squatters hang up.
const HANG_UP_TIME: Duration = Duration::from_secs(3);
const QUERY_WAIT: Duration = Duration::from_secs(1);

/// Asks for long lists, then sends long lines, and never reads.
pub fn deaf(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare((0..1_000).map(|n| format!("1|{n:0>60}")))?;
    let lists = pipelined("0|");
    let pings = pipelined(&format!("12|{}", "x".repeat(8_000)));
    Swarm { at: context.at.clients.clone(), connections: DEAF, reads: false }
        .attack(context, |_, round| Next::Send(if round == 0 { lists.clone() } else { pings.clone() }))
}

/// Brings many accounts online, and lets some of them flood the cluster with `who`.
pub fn who(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare((0..SESSIONS).map(|n| format!("1|{n:0>60}")))?;
    let line = pipelined("10|.{9}$");
    attack_all_replicas(context, SESSIONS, |n, round| match round {
        0 => Next::Send(once(&format!("2|{n:0>60}"))),
        _ if n < 30 => Next::Send(line.clone()),
        _ => Next::Wait,
    })
}

/// Opens many sessions of one account at a follower, and floods that account with messages through the leader.
pub fn fanout(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["1|crowd"])?;
    let login = once("2|crowd");
    let line = pipelined("5|crowd|x");
    let at: Vec<_> = (0..SESSIONS).map(|n| context.at.clients[usize::from(n >= 3)]).collect();
    Swarm { at, connections: SESSIONS, reads: true }.attack(context, |n, round| match round {
        0 => Next::Send(login.clone()),
        _ if n < 3 => Next::Send(line.clone()),
        _ => Next::Wait,
    })
}

/// Takes all connections that one replica allows before the measurement begins, sends nothing, and then closes them all at once.
pub fn squatters(context: &mut AttackContext) -> anyhow::Result<()> {
    probes::create_login_accounts(context)?;
    let leader = context.at.clients[0];
    // Where the system allows fewer, it also allows the replica fewer, which needs some for itself.
    while context.held.len() < CONNECTIONS_MAX
        && let Ok(stream) = context.dial(leader, None)
    {
        context.held.push(stream);
    }
    context.held.truncate(context.held.len().saturating_sub(SPARE));
    let is_full = || matches!(LineClient::connect(leader, QUERY_WAIT), Err(DrillError::Bye(_))).then_some(());
    if wait_until("all places are taken", FULL_WAIT, is_full).is_err() {
        // The replica defends its places.
        context.count("not_full", 1);
    }
    context.begin()?;
    context.count("connections", context.held.len() as u64);
    drill::pass(context.left().saturating_sub(HANG_UP_TIME));
    context.held.clear();
    drill::pass(context.left());
    Ok(())
}
