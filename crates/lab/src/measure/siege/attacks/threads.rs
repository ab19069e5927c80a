//! Attacks with threads and group chats.

use super::super::context::{AttackContext, id_of};
use super::super::swarm::{Next, Swarm, flood_logged_in, once, pipelined};
use super::oncall::{DEAF, create_rooms};

const THREADS: usize = 20;
/// The most replies that a read walks.
const REPLIES: usize = 1_000;
const GROUPS: usize = 900;

/// Reads and counts the longest threads.
pub fn threads(context: &mut AttackContext) -> anyhow::Result<()> {
    let reads = create_threads(context)?;
    flood_logged_in(context, 60, "login|reader", &reads.map(|read| pipelined(&read)))
}

/// Asks for the longest pages of a thread, and never reads.
pub fn deaf_threads(context: &mut AttackContext) -> anyhow::Result<()> {
    let [page, _] = create_threads(context)?;
    let page = pipelined(&page);
    Swarm { at: context.at.clients.clone(), connections: DEAF, reads: false }
        .attack(context, |_, round| Next::Send(if round == 0 { once("login|reader") } else { page.clone() }))
}

/// Lists the chats of an account with many private rooms, whose names can be split into account names in the most ways.
pub fn groups(context: &mut AttackContext) -> anyhow::Result<()> {
    let rooms = (0..GROUPS).map(|n| format!("#group-{n}{}", "-a".repeat(26)));
    let requests =
        rooms.flat_map(|room| [format!("join|{room}"), format!("set|{room}|access|closed"), format!("send|{room}|hi")]);
    context.prepare(["create|eve".to_owned()].into_iter().chain(requests))?;
    flood_logged_in(context, 60, "login|eve", &[pipelined("groups"), pipelined("notify\nchats|1000")])
}

/// Creates threads that the account `reader` can see. Returns the requests for a page of one, and for the counts of all.
fn create_threads(context: &AttackContext) -> anyhow::Result<[String; 2]> {
    create_rooms(context, 1)?;
    let sent = context.prepare(["login|eve"].into_iter().chain(["send|#r0|root"; THREADS]))?;
    let roots = Vec::from_iter(sent[1..].iter().filter_map(id_of));
    let replies = (0..THREADS * REPLIES).map(|n| format!("reply|{}|{}", roots[n % THREADS], "x".repeat(500)));
    context.prepare(["login|eve".to_owned()].into_iter().chain(replies))?;
    context.prepare(["create|reader", "join|#r0"])?;
    Ok([format!("thread|{0}|>{0}|200", roots[0]), format!("threads|{}", roots.join(","))])
}
