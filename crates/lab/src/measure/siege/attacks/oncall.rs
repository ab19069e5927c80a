//! Attacks with the requests of on-call paging: incidents, rotations, overrides and job heartbeats.

use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::Context as _;

use super::super::context::AttackContext;
use super::super::swarm::{Next, Swarm, attack_all_replicas, flood_logged_in, once, pipelined};

/// The most unresolved incidents that a room may have, besides its overflow incident.
const INCIDENTS_MAX: usize = 1_000;
/// The most names, overrides and heartbeats that a room may have. `@all` also pages this many members.
const ENTRIES_MAX: usize = 100;
/// The most ids of one request.
pub const IDS_MAX: usize = 100;
/// The number of rooms that are filled up to a limit.
pub const FULL_ROOMS: usize = 10;
/// The number of rooms over which storms of triggers, pages and heartbeats are spread.
const STORM_ROOMS: usize = 100;
/// The number of rooms in which one account is on call, so that each gets a notice when it loses its last device.
pub const NOTICE_ROOMS: usize = 1_000;
/// The number of connections that never read.
pub const DEAF: usize = 2_000;
/// The shortest timeout of a heartbeat that the shipped configuration allows.
const TIMEOUT_MIN: Duration = Duration::from_secs(60);

/// Triggers incidents without a `dedup` in half of the rooms, which fill up and overflow. In the others, it resolves each incident at once,
/// so that new ones never stop.
pub fn triggers(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 2 * STORM_ROOMS)?;
    let text = "x".repeat(1_000);
    let filling = for_each(STORM_ROOMS, |room| format!("trigger|#r{room}|||{text}"));
    let resolving = |connection| {
        for_each(STORM_ROOMS, |n| {
            let room = STORM_ROOMS + n;
            format!("trigger|#r{room}||{connection}|down\nresolve|#r{room}|{connection}")
        })
    };
    let chunks = Vec::from_iter((0..40).map(|n| if n % 2 == 0 { filling.clone() } else { resolving(n) }));
    flood_logged_in(context, chunks.len(), "login|eve", &chunks)
}

/// Repeats triggers with the longest `dedup` and long texts, which are either always the same or change each time.
pub fn dedup_triggers(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 2)?;
    let dedup = "d".repeat(255);
    let trigger = |room, letter: &str| format!("trigger|#r{room}||{dedup}|{}", letter.repeat(7_800));
    let same = pipelined(&trigger(0, "x"));
    let changing = pipelined(&format!("{}\nacknowledge|#r1|{dedup}\n{}", trigger(1, "x"), trigger(1, "y")));
    flood_logged_in(context, 40, "login|eve", &[same, changing])
}

/// In rooms with the most incidents allowed, acknowledges all of them with one request, escalates each one again, and lists them.
pub fn incidents(context: &mut AttackContext) -> anyhow::Result<()> {
    let mut chunks = Vec::new();
    for (room, ids) in fill_with_incidents(context)?.iter().enumerate() {
        chunks.push(for_each(ids.len(), |n| format!("escalate|{}", ids[n])));
        chunks.push(pipelined(&format!("acknowledge|#r{room}")));
        chunks.push(pipelined(&format!("incidents|#r{room}\nincidents\nhistory|#r{room}||1000")));
    }
    flood_logged_in(context, 2 * chunks.len(), "login|eve", &chunks)
}

/// Lists the details of the most incidents allowed: of all rooms, of one room, and one by one.
pub fn incident_details(context: &mut AttackContext) -> anyhow::Result<()> {
    let ids = fill_with_incidents(context)?.concat();
    let chunks = [
        pipelined("incidents||details"),
        for_each(FULL_ROOMS, |room| format!("incidents|#r{room}|details")),
        for_each(ids.len(), |n| format!("incidents|{}|details", ids[n])),
    ];
    flood_logged_in(context, 60, "login|eve", &chunks)
}

/// Sends ever new alerts into the overflow incidents of full rooms, and acknowledges those, so that they page again.
pub fn overflow(context: &mut AttackContext) -> anyhow::Result<()> {
    fill_with_incidents(context)?;
    let text = "x".repeat(1_000);
    attack_all_replicas(context, 40, |n, round| {
        Next::Send(match (round, n % 4) {
            (0, _) => once("login|eve"),
            (_, 0) => for_each(FULL_ROOMS, |room| format!("acknowledge|#r{room}")),
            (_, 1) => for_each(FULL_ROOMS, |room| format!("trigger|#r{room}|||{text}")),
            _ => for_each(FULL_ROOMS, |room| format!("trigger|#r{room}||{n}-{round}|{n} {round} {text}")),
        })
    })
}

/// Subscribes and unsubscribes the only device of an account that is on call in many rooms.
pub fn lost_devices(context: &mut AttackContext) -> anyhow::Result<()> {
    create_own_rotations(context)?;
    let changes = pipelined(&format!("{}\npush|end", subscribe_request(context)?));
    // With more connections, the account would nearly always have another device left.
    flood_logged_in(context, 1, "login|eve\nticket", &[changes])
}

/// Creates and removes heartbeats in many rooms, each of which gets a notice about it.
pub fn removed_heartbeats(context: &mut AttackContext) -> anyhow::Result<()> {
    create_own_rotations(context)?;
    let changes = |job| for_each(NOTICE_ROOMS, |room| format!("heartbeat|#r{room}|{job}\nheartbeat|#r{room}|{job}|0"));
    let chunks = Vec::from_iter((0..40).map(job_name).map(changes));
    flood_logged_in(context, chunks.len(), "login|eve", &chunks)
}

/// Asks for the longest lists of incidents, and never reads.
pub fn deaf_incidents(context: &mut AttackContext) -> anyhow::Result<()> {
    fill_with_incidents(context)?;
    // Another account asks, for which the incidents' messages are not waiting.
    context.prepare(["create|deaf".to_owned()].into_iter().chain(joins(FULL_ROOMS)))?;
    let login = once("login|deaf");
    let lists = pipelined("incidents\nincidents|#r0");
    let lists = [lists, pipelined("incidents||details\nincidents|#r0|details")];
    Swarm { at: context.at.clients.clone(), connections: DEAF, reads: false }
        .attack(context, |n, round| Next::Send(if round == 0 { login.clone() } else { lists[n % 2].clone() }))
}

/// Causes bursts of events in a room, for a member with many connections that never read.
pub fn deaf_events(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 1)?;
    let triggers = (0..IDS_MAX).map(|n| format!("trigger|#r0||{n}|down"));
    let ids = trigger_all(context, triggers)?.join(",");
    context.prepare(["create|deaf".to_owned()].into_iter().chain(joins(1)))?;
    let acknowledgements = pipelined(&format!("acknowledge|{ids}"));
    let at = context.at.clients.clone();
    let senders = at.len();
    Swarm { at, connections: DEAF, reads: false }.attack(context, |n, round| match (n < senders, round) {
        (true, 0) => Next::Send(once("login|eve")),
        (true, _) => Next::Send(acknowledgements.clone()),
        (false, 0) => Next::Send(once("login|deaf")),
        (false, _) => Next::Wait,
    })
}

/// Triggers incidents in many rooms without a rotation, so that each step pages 100 members. Each member has a push subscription.
pub fn page_all(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, STORM_ROOMS)?;
    let subscribe = subscribe_request(context)?;
    for n in 1..ENTRIES_MAX {
        let account = [format!("create|m{n}"), "ticket".to_owned(), format!("{subscribe}{n}")];
        context.prepare(account.into_iter().chain(joins(STORM_ROOMS)))?;
    }
    let shortest_steps = (0..STORM_ROOMS).map(|room| format!("set|#r{room}|escalate|1m"));
    context.prepare(["login|eve".to_owned()].into_iter().chain(shortest_steps))?;
    flood_logged_in(context, 3, "login|eve", &[for_each(STORM_ROOMS, |room| format!("trigger|#r{room}|||wake up"))])
}

/// Replaces the longest rotations with hourly shifts, asks who is on call at distant times, and triggers incidents that page them.
pub fn rotations(context: &mut AttackContext) -> anyhow::Result<()> {
    create_full_rotations(context)?;
    let times = ["1970-01-02", "2100-03-28T01:30:00Z", "9999-12-01"];
    let reads = for_each(FULL_ROOMS, |room| times.map(|time| format!("oncall|#r{room}|{time}")).join("\n"));
    let changes = for_each(FULL_ROOMS, |room| format!("{}\ntrigger|#r{room}|||down", set_full_rotation(room)));
    flood_logged_in(context, 60, "login|eve", &[reads.clone(), reads, changes])
}

/// Adds and removes overrides in rooms that have the most allowed, and lists them.
pub fn overrides(context: &mut AttackContext) -> anyhow::Result<()> {
    create_full_rotations(context)?;
    let changes =
        |room| for_each(ENTRIES_MAX, |n| format!("override|#r{room}|{}\n{}", member(n), add_override(room, n)));
    let mut chunks = Vec::from_iter((0..FULL_ROOMS).map(changes));
    chunks.extend((0..FULL_ROOMS).map(|room| pipelined(&format!("oncall|#r{room}"))));
    flood_logged_in(context, 3 * chunks.len(), "login|eve", &chunks)
}

/// Reports, fails, removes and lists the heartbeats of many rooms that have the most allowed.
pub fn heartbeats(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, STORM_ROOMS)?;
    create_heartbeats(context, "25h")?;
    let text = "x".repeat(1_000);
    attack_all_replicas(context, 60, |n, round| {
        let job = job_name(fastrand::usize(..ENTRIES_MAX));
        Next::Send(match (round, n % 4) {
            (0, _) => once("login|eve"),
            (_, 0) => for_each(STORM_ROOMS, |room| format!("heartbeat|#r{room}")),
            (_, 1) => for_each(STORM_ROOMS, |room| format!("heartbeat|#r{room}|{job}|fail|{text}")),
            (_, 2) => for_each(STORM_ROOMS, |room| format!("heartbeat|#r{room}|{job}|0")),
            _ => for_each(STORM_ROOMS, |room| format!("heartbeat|#r{room}|{job}|1m")),
        })
    })
}

/// Lets 10,000 heartbeats miss their reports at about the same time, as they do when a network fails. The preparation takes a minute.
pub fn missed_heartbeats(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, STORM_ROOMS)?;
    let first_report = Instant::now();
    create_heartbeats(context, &format!("{}s", TIMEOUT_MIN.as_secs()))?;
    drill::pass(TIMEOUT_MIN.saturating_sub(first_report.elapsed()));
    context.begin()?;
    drill::pass(context.left());
    Ok(())
}

/// Creates the account `eve`, and her rooms `#r0`, `#r1` and so on.
pub fn create_rooms(context: &AttackContext, rooms: usize) -> anyhow::Result<()> {
    context.prepare(["create|eve".to_owned()].into_iter().chain(joins(rooms))).map(drop)
}

/// Creates [`FULL_ROOMS`] rooms of `eve`, each with the longest rotation and the most overrides allowed.
pub fn create_full_rotations(context: &AttackContext) -> anyhow::Result<()> {
    create_rooms(context, FULL_ROOMS)?;
    context.prepare(
        (0..ENTRIES_MAX).flat_map(|n| [format!("create|{}", member(n))].into_iter().chain(joins(FULL_ROOMS))),
    )?;
    let rotations = (0..FULL_ROOMS).map(set_full_rotation);
    let overrides = (0..FULL_ROOMS).flat_map(|room| (0..ENTRIES_MAX).map(move |n| add_override(room, n)));
    context.prepare(["login|eve".to_owned()].into_iter().chain(rotations).chain(overrides)).map(drop)
}

/// Creates [`FULL_ROOMS`] rooms of `eve` with the most incidents allowed, and returns the incidents' ids for each room.
pub fn fill_with_incidents(context: &AttackContext) -> anyhow::Result<Vec<Vec<String>>> {
    create_rooms(context, FULL_ROOMS)?;
    // A list shows 300 characters of each text, and these take four bytes each.
    let text = "🔥".repeat(400);
    let fill = |room| trigger_all(context, (0..INCIDENTS_MAX).map(|n| format!("trigger|#r{room}||{n}|{text}")));
    (0..FULL_ROOMS).map(fill).collect()
}

/// Sends triggers as `eve`, and returns the ids of their incidents.
fn trigger_all(context: &AttackContext, triggers: impl Iterator<Item = String>) -> anyhow::Result<Vec<String>> {
    let replies = context.prepare(["login|eve".to_owned()].into_iter().chain(triggers))?;
    Ok(replies.iter().skip(1).filter_map(|reply| reply.last.split('|').nth(2)).map(str::to_owned).collect())
}

/// Creates [`NOTICE_ROOMS`] rooms in which `eve` is on call.
pub fn create_own_rotations(context: &AttackContext) -> anyhow::Result<()> {
    create_rooms(context, NOTICE_ROOMS)?;
    let rotations = (0..NOTICE_ROOMS).map(|room| format!("set|#r{room}|rotation|eve"));
    context.prepare(["login|eve".to_owned()].into_iter().chain(rotations)).map(drop)
}

/// Returns a request that subscribes to the siege's push service. It ends with the endpoint's path.
fn subscribe_request(context: &AttackContext) -> anyhow::Result<String> {
    let reply = context.prepare(["login|eve", "push"])?.pop().context("`push` is answered")?;
    // The cluster's own public key is a valid key for a subscription.
    let key = reply.last.rsplit('|').next().unwrap_or_default();
    Ok(format!("push|{key}|{}|https://{}/device", "A".repeat(22), context.at.push_service))
}

/// Gives each of [`STORM_ROOMS`] rooms the most heartbeats allowed.
fn create_heartbeats(context: &AttackContext, timeout: &str) -> anyhow::Result<()> {
    let report = |n| format!("heartbeat|#r{}|{}|{timeout}", n % STORM_ROOMS, job_name(n / STORM_ROOMS));
    context.prepare(["login|eve".to_owned()].into_iter().chain((0..STORM_ROOMS * ENTRIES_MAX).map(report))).map(drop)
}

pub fn joins(rooms: usize) -> impl Iterator<Item = String> {
    (0..rooms).map(|room| format!("join|#r{room}"))
}

/// Returns an account name of the greatest length.
fn member(n: usize) -> String {
    format!("m{n:0>63}")
}

/// Returns a heartbeat name of the greatest length.
fn job_name(n: usize) -> String {
    format!("{n:0>64}")
}

fn set_full_rotation(room: usize) -> String {
    format!("set|#r{room}|rotation|{}", full_rotation())
}

/// Returns the fields of a rotation that has had half a million handoffs, in a zone whose clocks change by half an hour.
pub fn full_rotation() -> String {
    let names = Vec::from_iter((0..ENTRIES_MAX).map(member)).join(",");
    format!("{names}|1h|1971-01-01T02:15[Australia/Lord_Howe]")
}

/// Returns the request for an override that begins now. All overrides of a room overlap, and end at different times.
fn add_override(room: usize, n: usize) -> String {
    format!("override|#r{room}|{}||{}m", member(n), 6_000 - 37 * n)
}

/// Joins the requests for the numbers below `count` into one write.
pub fn for_each(count: usize, request: impl Fn(usize) -> String) -> Rc<[u8]> {
    once(&Vec::from_iter((0..count).map(request)).join("\n"))
}
