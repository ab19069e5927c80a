//! Attacks with shifts, holds, actions on several incidents, and the look back.

use super::super::context::AttackContext;
use super::super::swarm::{Next, Swarm, flood_logged_in, once, pipelined};
use super::oncall::{
    DEAF, FULL_ROOMS, IDS_MAX, NOTICE_ROOMS, create_full_rotations, create_own_rotations, fill_with_incidents,
    for_each, full_rotation, joins,
};

/// The most targets of a room.
const TARGETS_MAX: usize = 5;
const RESOLVED: &str = "incidents|#r0|resolved|2000-01-01|2100-01-01";

/// Lists and previews the most shifts allowed, of the longest rotations with the most overrides.
pub fn shifts(context: &mut AttackContext) -> anyhow::Result<()> {
    create_full_rotations(context)?;
    let preview = format!("shifts|#r1|200|{}", full_rotation());
    flood_logged_in(context, 60, "login|eve", &[pipelined("shifts|#r0|200"), pipelined(&preview)])
}

/// Changes who is on call in many rooms, each of which gets a notice about it.
pub fn handoffs(context: &mut AttackContext) -> anyhow::Result<()> {
    create_own_rotations(context)?;
    let changes = ["", "eve"].map(|names| for_each(NOTICE_ROOMS, |room| format!("set|#r{room}|rotation|{names}")));
    flood_logged_in(context, 6, "login|eve", &changes)
}

/// Lists and previews the duties of the longest rotations, and changes absences, swaps, plans and the key of a calendar in many rooms.
pub fn schedules(context: &mut AttackContext) -> anyhow::Result<()> {
    create_full_rotations(context)?;
    let chunks = [
        pipelined("schedule|#r0\nschedule|#r0|entries\nschedule|#r0|remove|7"),
        pipelined("schedule"),
        pipelined("absence|preview||366d"),
        pipelined("schedule|#r0|past|2000-01-01|2100-01-01"),
        pipelined("absence|of|eve"),
        pipelined("absence||1m\nabsence|for|eve||1m"),
        pipelined("swap|#r1|eve||1h|eve|2099-01-01|1h"),
        pipelined("maintenance|#r1|2099-01-01|1h"),
        pipelined("schedule|key"),
    ];
    flood_logged_in(context, 63, "login|eve", &chunks)
}

/// Gives the longest rotations the most targets, which are such rotations too. Reads their timelines, and changes the targets.
pub fn targets(context: &mut AttackContext) -> anyhow::Result<()> {
    create_full_rotations(context)?;
    let set_targets = |room: usize, after| {
        let names = Vec::from_iter((1..=TARGETS_MAX).map(|later| format!("#r{}", (room + later) % FULL_ROOMS)));
        format!("set|#r{room}|then|{after}|{}", names.join(","))
    };
    context.prepare(["login|eve".to_owned()].into_iter().chain((0..FULL_ROOMS).map(|room| set_targets(room, 1))))?;
    let chunks = [
        pipelined("schedule|#r0\noncall|#r0\nschedule\nschedule|rooms"),
        for_each(FULL_ROOMS, |room| format!("{}\n{}", set_targets(room, 2), set_targets(room, 1))),
        pipelined("set|#r1|rotation|eve|1d mon-fri|2020-01-01T00:00[Europe/Berlin]\nset|#r1|rotation|eve"),
    ];
    flood_logged_in(context, 30, "login|eve", &chunks)
}

/// Lists the most rooms that take callers, and pages them as somebody who is no member.
pub fn callers(context: &mut AttackContext) -> anyhow::Result<()> {
    create_own_rotations(context)?;
    let settings = (0..NOTICE_ROOMS).map(|room| format!("set|#r{room}|callers|anyone"));
    context.prepare(["login|eve".to_owned()].into_iter().chain(settings).chain(["create|caller".to_owned()]))?;
    let chunks = [
        pipelined("oncall"),
        for_each(NOTICE_ROOMS, |room| format!("oncall|#r{room}\ntrigger|#r{room}|||the shop is down")),
    ];
    flood_logged_in(context, 40, "login|caller", &chunks)
}

/// Adds short absences of an account that is on call in many rooms, each of which gets a notice about it.
pub fn absences(context: &mut AttackContext) -> anyhow::Result<()> {
    create_own_rotations(context)?;
    flood_logged_in(context, 6, "login|eve", &[pipelined("absence||1s")])
}

/// Begins and ends holds in rooms that are full of incidents, all of which page when a hold ends.
pub fn holds(context: &mut AttackContext) -> anyhow::Result<()> {
    fill_with_incidents(context)?;
    let maintenance = ["1h", "0"].map(|time| for_each(FULL_ROOMS, |room| format!("maintenance|#r{room}|{time}")));
    let hours = ["mon 02:00-02:01[Australia/Lord_Howe]", ""]
        .map(|hours| for_each(FULL_ROOMS, |room| format!("set|#r{room}|hours|{hours}")));
    let [outside, removed] = hours;
    // Each `warnings` releases all incidents of a room.
    let scopes =
        ["warnings", "all"].map(|scope| for_each(FULL_ROOMS, |room| format!("set|#r{room}|hours_for|{scope}")));
    flood_logged_in(context, 12, "login|eve", &[&maintenance[..], &[outside], &scopes, &[removed]].concat())
}

/// Acknowledges the most incidents allowed with each request, and reads their growing timelines and the resolved incidents.
pub fn look_back(context: &mut AttackContext) -> anyhow::Result<()> {
    let ids = fill_and_resolve_one_room(context)?;
    let chunks = [
        pipelined(&format!("acknowledge|{}|30m", ids[..IDS_MAX].join(","))),
        for_each(IDS_MAX, |n| format!("incidents|{}|timeline", ids[n])),
        pipelined(RESOLVED),
        for_each(ids.len() / IDS_MAX - 1, |n| format!("resolve|{}", ids[(n + 1) * IDS_MAX..][..IDS_MAX].join(","))),
    ];
    flood_logged_in(context, 60, "login|eve", &chunks)
}

/// Reads the cards of the most incidents allowed with each request, snoozes and acknowledges them, and hands them over.
pub fn answers(context: &mut AttackContext) -> anyhow::Result<()> {
    let ids = fill_and_resolve_one_room(context)?;
    let list = ids[..IDS_MAX].join(",");
    let chunks = [
        pipelined(&format!("incidents|{list}|cards")),
        pipelined(&format!("acknowledge|{list}|1d|flaps")),
        pipelined(&format!("acknowledge|{list}|1|seen")),
        for_each(IDS_MAX, |n| format!("escalate|{}|eve", ids[n])),
    ];
    flood_logged_in(context, 60, "login|eve", &chunks)
}

/// Asks for the longest lists of resolved incidents and of shifts, and never reads.
pub fn deaf_look_back(context: &mut AttackContext) -> anyhow::Result<()> {
    fill_and_resolve_one_room(context)?;
    context.prepare(["create|deaf".to_owned()].into_iter().chain(joins(1)))?;
    let login = once("login|deaf");
    let lists = [pipelined(RESOLVED), pipelined("shifts|#r0|200|eve,deaf|1h|2020-01-01T00:00[UTC]")];
    Swarm { at: context.at.clients.clone(), connections: DEAF, reads: false }
        .attack(context, |n, round| Next::Send(if round == 0 { login.clone() } else { lists[n % 2].clone() }))
}

/// Fills rooms with incidents, resolves those of `#r0`, and returns the ids of the others.
fn fill_and_resolve_one_room(context: &AttackContext) -> anyhow::Result<Vec<String>> {
    let rooms = fill_with_incidents(context)?;
    let resolves = rooms[0].chunks(IDS_MAX).map(|ids| format!("resolve|{}", ids.join(",")));
    context.prepare(["login|eve".to_owned()].into_iter().chain(resolves))?;
    Ok(rooms[1..].concat())
}
