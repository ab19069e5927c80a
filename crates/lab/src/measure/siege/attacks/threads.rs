//! Attacks with threads and group chats.

use super::super::context::{AttackContext, id_of};
use super::super::swarm::{Next, Swarm, flood_logged_in, once, pipelined};
use super::oncall::{DEAF, create_rooms};

const THREADS: usize = 20;
/// The most replies that a read walks.
const REPLIES: usize = 1_000;
const FOLLOWERS: usize = 100;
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

/// Replies in a thread with many followers.
pub fn followers(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 1)?;
    let root = Vec::from_iter(context.prepare(["login|eve", "send|#r0|root"])?[1..].iter().filter_map(id_of)).concat();
    context.prepare(
        (0..FOLLOWERS).flat_map(|n| [format!("create|follower{n}"), "join|#r0".to_owned(), format!("follow|{root}")]),
    )?;
    let requests = [format!("reply|{root}|x"), format!("broadcast|{root}|x\nunfollow|{root}\nfollow|{root}")];
    flood_logged_in(context, 60, "login|eve", &requests.map(|request| pipelined(&request)))
}

/// Lists, skims and dismisses the items of an account that has more than one request examines.
pub fn activity(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 1)?;
    context.prepare(["create|reader", "join|#r0"])?;
    let mention = format!("send|#r0|@reader @all {}", "x".repeat(500));
    let sent = context.prepare(["login|eve"].into_iter().chain([mention.as_str(); 2 * REPLIES]))?;
    let ids = Vec::from_iter(sent.iter().rev().take(100).filter_map(id_of)).join(",");
    let requests = ["activity||1000", "activity||1000|new", &format!("seen|{ids}\nskim|#r0|{}", i64::MAX)];
    flood_logged_in(context, 60, "login|reader", &requests.map(pipelined))
}

/// Types without a pause in a room whose members all listen.
pub fn typing(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare((0..FOLLOWERS).flat_map(|n| [format!("create|typist{n}"), "join|#typists".to_owned()]))?;
    let notices = pipelined("typing|on\ntyping|active|#typists\ntyping|done|typist0");
    Swarm { at: context.at.clients.clone(), connections: FOLLOWERS, reads: true }.attack(context, |n, round| {
        Next::Send(if round == 0 { once(&format!("login|typist{n}")) } else { notices.clone() })
    })
}

/// Opens and counts a room that ends with 20,000 unread replies.
pub fn top_level(context: &mut AttackContext) -> anyhow::Result<()> {
    let [_, counts] = create_threads(context)?;
    context.prepare(["login|reader", "send|#r0|unread"])?;
    flood_logged_in(
        context,
        60,
        "login|eve",
        &["toplevel|#r0||1000", "chats|toplevel", &format!("{counts}|details")].map(pipelined),
    )
}

/// Lists the chats of an account with many private rooms, whose names can be split into account names in the most ways.
pub fn groups(context: &mut AttackContext) -> anyhow::Result<()> {
    let rooms = (0..GROUPS).map(|n| format!("#group-{n}{}", "-a".repeat(26)));
    let requests =
        rooms.flat_map(|room| [format!("join|{room}"), format!("set|{room}|access|closed"), format!("send|{room}|hi")]);
    context.prepare(["create|eve".to_owned()].into_iter().chain(requests))?;
    let archives = "join|#old\narchive|#old\narchive\nunarchive|#old\nunread|#old|7\nunread";
    flood_logged_in(context, 60, "login|eve", &["groups", "notify\ncodes\nchats|1000", archives].map(pipelined))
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
