//! Attacks with phones and integration keys.

use super::super::context::AttackContext;
use super::super::paging_probe::ATTACKERS_ROOM;
use super::super::swarm::{Next, attack_all_replicas, flood_logged_in, once, pipelined};
use super::oncall::{NOTICE_ROOMS, create_own_rotations, create_rooms, for_each};
use super::oncall_web::{enqueue, flood, large_details};
use crate::http;

const LOGIN: &str = "login|eve|secret";
/// The most keys that a room may have.
const KEYS_MAX: usize = 50;
/// The number of members with phones.
const MEMBERS: usize = 30;
/// The senders of the route for hooks.
const HOOK_SENDERS: [&str; 9] =
    ["sns", "google", "azure", "sentry", "pingdom", "uptimerobot", "slack", "json", "github"];

/// Adds and removes the only phone of an account that is on call in many rooms. Others test and page phones whose services are down.
pub fn contacts(context: &mut AttackContext) -> anyhow::Result<()> {
    create_own_rotations(context)?;
    context.prepare(["login|eve", "passwd|secret"])?;
    for n in 0..MEMBERS {
        let pushover = format!("contact|pushover|u{n:029}");
        context.prepare([
            &format!("create|m{n}|secret"),
            &format!("join|{ATTACKERS_ROOM}"),
            "contact|ntfy",
            &pushover,
        ])?;
    }
    let changes = pipelined("contact|ntfy\ncontact|confirm|ntfy\ncontact|remove|ntfy");
    let tests = "contact|test|ntfy\ncontact|test|pushover\ncontact|tested";
    let uses = pipelined(&format!(
        "contact\ncontact|qr\ncontact|{ATTACKERS_ROOM}\ncontact|{ATTACKERS_ROOM}|verdict\ntrigger|{ATTACKERS_ROOM}|||down\n{tests}"
    ));
    attack_all_replicas(context, MEMBERS + 1, |n, round| {
        Next::Send(match (n, round) {
            (MEMBERS, 0) => once(LOGIN),
            (MEMBERS, _) => changes.clone(),
            (_, 0) => once(&format!("login|m{n}|secret")),
            _ => uses.clone(),
        })
    })
}

/// Creates keys up to the limits, lists the most allowed, and revokes some.
pub fn key_changes(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, NOTICE_ROOMS)?;
    let keys = create_keys(context, &["page"; KEYS_MAX])?;
    let chunks = [
        for_each(NOTICE_ROOMS, |room| format!("integration|#r{room}|create|page|program")),
        pipelined("integration|#r0\nintegration|#r0|readings"),
        for_each(KEYS_MAX, |n| format!("integration|#r0|revoke|{}", keys[n].0)),
        for_each(NOTICE_ROOMS, |room| format!("integration|#r{room}|create|post|program{room}")),
    ];
    flood_logged_in(context, 3 * chunks.len(), LOGIN, &chunks)
}

/// Uses each kind of key, and a wrong one, on every route that takes keys.
pub fn key_posts(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 1)?;
    let keys = create_keys(context, &["page", "post", "calendar"])?;
    let mut requests = Vec::new();
    for key in keys.into_iter().map(|(_, key)| key).chain(["0".repeat(32)]) {
        requests.push(enqueue(&key, "null"));
        requests.push(http::anonymous_request(&format!("GET /rooms/r0/oncall.ics?key={key}"), b"").into());
        for path in
            [format!("ping/{key}/backup"), format!("rooms/r0?key={key}"), format!("rooms/r0/incidents?key={key}")]
        {
            requests.push(http::anonymous_request(&format!("POST /{path}"), &[b'x'; 7_000]).into());
        }
    }
    flood(context, &requests)
}

/// Sends each hook unreadable and expensive bodies, and alerts that fire and recover, with both kinds of key and a wrong one.
pub fn hooks(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 1)?;
    let keys = create_keys(context, &["page", "post"])?;
    let words = "a *b* http://c.example/ ".repeat(600);
    let mut bodies = Vec::from_iter(HOOK_SENDERS.map(|sender| (sender, "\"".repeat(16_000))));
    bodies.push(("json", format!("[{}0]", r#"{"a":1},"#.repeat(130_000))));
    bodies.extend(large_details().map(|details| ("json", format!(r#"{{"message":{details}}}"#))));
    for (state, color) in [("alerting", "danger"), ("ok", "good")] {
        bodies.push(("json", format!(r#"{{"alert_uid":1,"state":"{state}","message":"{words}"}}"#)));
        bodies.push(("slack", format!(r#"{{"attachments":[{{"color":"{color}","text":"{words}"}}]}}"#)));
    }
    let mut requests = Vec::new();
    for key in keys.into_iter().map(|(_, key)| key).chain(["0".repeat(32)]) {
        for (sender, body) in &bodies {
            requests.push(http::anonymous_request(&format!("POST /hooks/{sender}/{key}"), body.as_bytes()).into());
        }
    }
    flood(context, &requests)
}

/// Gives `eve` a password, and creates a key in `#r0` for each purpose. Returns their ids and keys.
fn create_keys(context: &AttackContext, purposes: &[&str]) -> anyhow::Result<Vec<(String, String)>> {
    context.prepare(["login|eve", "passwd|secret"])?;
    let creates = purposes.iter().map(|purpose| format!("integration|#r0|create|{purpose}|program"));
    let replies = context.prepare([LOGIN.to_owned()].into_iter().chain(creates))?;
    let keys = replies.iter().filter_map(|reply| reply.last.strip_prefix("ok|integration|")?.split_once('|'));
    Ok(keys.map(|(id, key)| (id.to_owned(), key.to_owned())).collect())
}
