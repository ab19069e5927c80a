//! Attacks on the HTTP endpoints of on-call paging. `/v2/enqueue` and `/ping/` can be sent a body without a login.

use std::io::{ErrorKind, Write as _};
use std::net::TcpStream;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Context as _;

use super::super::context::AttackContext;
use super::super::swarm::{Next, Swarm};
use super::oncall::{FULL_ROOMS, create_full_rotations, create_rooms, fill_with_incidents};
use crate::http;

const ENQUEUE: &str = "POST /v2/enqueue";
/// The size of a large body, just below the limit of 512 KiB.
const BODY_BYTES: usize = 520_000;
/// The number of connections that send complete requests as fast as they can.
const CONNECTIONS: usize = 160;
/// The number of connections to each replica whose bodies never end.
const SLOW_BODIES: usize = 300;
/// A routing key of the right form, whose ticket does not exist.
const WRONG_KEY: &str = "r0:eve:ticket-00000000000000000000000000000000";

/// Posts the largest events with a wrong routing key: one long string, the most values that fit, and the deepest nesting.
pub fn large_events(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 1)?;
    let requests = large_details().map(|details| enqueue(WRONG_KEY, &details));
    flood(context, &requests)
}

/// Posts events that the server accepts, both the largest and small ones, and triggers incidents through the webhook.
pub fn valid_events(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 1)?;
    let key = create_routing_key(context)?;
    let mut requests = Vec::from(large_details().map(|details| enqueue(&key, &details)));
    requests.push(enqueue(&key, "null"));
    requests.push(http::request("POST /rooms/r0/incidents?dedup=long", "eve", &vec![b'x'; BODY_BYTES]).into());
    flood(context, &requests)
}

/// Posts groups with the most alerts that are told apart. Each is new to its incident, which can remember only some of them.
pub fn alert_groups(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 1)?;
    let notification = |n: usize| {
        let alert = |host| format!(r#"{{"status":"firing","labels":{{"alertname":"A","instance":"{n}-{host}"}}}}"#);
        let alerts = Vec::from_iter((0..chat::limits::GROUP_ALERTS_MAX).map(alert)).join(",");
        let body = format!(r#"{{"groupKey":"{}","alerts":[{alerts}]}}"#, n % 4);
        http::request("POST /rooms/r0/incidents?alertmanager", "eve", body.as_bytes()).into()
    };
    flood(context, &Vec::from_iter((0..64).map(notification)))
}

/// Starts many events without a login, sends most of each body at once, and then sends one byte a second.
pub fn slow_events(context: &mut AttackContext) -> anyhow::Result<()> {
    let mut start = (http::anonymous_head(ENQUEUE, BODY_BYTES) + "\r\n").into_bytes();
    start.resize(BODY_BYTES - 1_000, b' ');
    // Each connection, with the part of `start` that it has not sent yet.
    let mut bodies: Vec<(TcpStream, &[u8])> = Vec::new();
    context.begin()?;
    while context.should_continue()? {
        // This also replaces the connections that a replica has closed.
        while bodies.len() < SLOW_BODIES * context.at.web.len() {
            let at = context.at.web[fastrand::usize(..context.at.web.len())];
            bodies.push((context.dial(at, None)?, &start));
            context.count("connections", 1);
        }
        bodies.retain_mut(|(stream, unsent)| match stream.write(if unsent.is_empty() { b" " } else { unsent }) {
            Ok(written) => {
                *unsent = unsent.get(written..).unwrap_or_default();
                true
            }
            Err(error) => error.kind() == ErrorKind::WouldBlock,
        });
        drill::pass(Duration::from_secs(1).min(context.left()));
    }
    context.held.extend(bodies.into_iter().map(|(stream, _)| stream));
    Ok(())
}

/// Pings a heartbeat with large bodies, as a report, a failure and a log, with a valid routing key and with a wrong one.
pub fn job_pings(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 1)?;
    let body = "@aא!".repeat(BODY_BYTES / 5);
    let mut requests = Vec::new();
    for key in [create_routing_key(context)?.as_str(), WRONG_KEY] {
        for suffix in ["", "/fail", "/log"] {
            requests.push(http::anonymous_request(&format!("POST /ping/{key}/backup{suffix}"), body.as_bytes()).into());
        }
        requests.push(http::anonymous_request(&format!("GET /ping/{key}/backup"), b"").into());
    }
    flood(context, &requests)
}

/// Fetches the longest calendar feeds, of rooms with the longest rotations and the most overrides.
pub fn calendars(context: &mut AttackContext) -> anyhow::Result<()> {
    create_full_rotations(context)?;
    let feed = |room| http::request(&format!("GET /rooms/r{room}/oncall.ics"), "eve", b"").into();
    flood(context, &Vec::from_iter((0..FULL_ROOMS).map(feed)))
}

/// Asks for the health of paging without a login, while many rooms are full of incidents whose pages have failed.
pub fn paging_health(context: &mut AttackContext) -> anyhow::Result<()> {
    fill_with_incidents(context)?;
    flood(context, &[http::anonymous_request("GET /health/paging", b"").into()])
}

/// Poses as a replica that offers kept alerts or tells of a recovery, with wrong proofs.
pub fn false_replicas(context: &mut AttackContext) -> anyhow::Result<()> {
    let hex = "0".repeat(64);
    let offer = format!(
        "POST /cluster/kept HTTP/1.1\r\nHost: h\r\nPlainsong-Offer: offer|1|1|{hex}|{hex}\r\nContent-Length: {BODY_BYTES}\r\n\r\n{}",
        "x".repeat(BODY_BYTES)
    );
    let claim = |body: &str| http::anonymous_request("POST /cluster/succession", body.as_bytes()).into();
    flood(context, &[offer.as_bytes().into(), claim(&format!("succession|1|-|{hex}")), claim(&"|".repeat(BODY_BYTES))])
}

/// Attacks all web ports. Connection `n` repeats request `n % requests.len()` until the end.
pub fn flood(context: &mut AttackContext, requests: &[Rc<[u8]>]) -> anyhow::Result<()> {
    Swarm { at: context.at.web.clone(), connections: CONNECTIONS, reads: true }
        .attack(context, |n, _| Next::Send(requests[n % requests.len()].clone()))
}

/// Returns a valid routing key of `eve` for the room `#r0`.
fn create_routing_key(context: &AttackContext) -> anyhow::Result<String> {
    let reply = context.prepare(["login|eve", "ticket"])?.pop().context("`ticket` is answered")?;
    Ok(format!("r0:eve:{}", reply.last.rsplit('|').next().unwrap_or_default()))
}

/// Returns JSON values of about [`BODY_BYTES`] that are expensive to parse, each in another way.
pub fn large_details() -> [String; 5] {
    let nested = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
    let fields = Vec::from_iter((0..BODY_BYTES / 11).map(|n| format!(r#""{n:06}":0"#)));
    [
        format!(r#""{}""#, r"\u00e9".repeat(BODY_BYTES / 6)),
        format!("[{}0]", "0,".repeat(BODY_BYTES / 2)),
        format!("{{{}}}", fields.join(",")),
        // A parser refuses the first of these at its depth limit, but has to read all of the second.
        nested(BODY_BYTES / 2),
        format!("[{}]", vec![nested(100); BODY_BYTES / 201].join(",")),
    ]
}

/// Builds a request that triggers an incident. The routing key comes last, so that the server has to parse everything to find it.
pub fn enqueue(routing_key: &str, details: &str) -> Rc<[u8]> {
    let payload = format!(r#"{{"summary":"down","custom_details":{details}}}"#);
    let event =
        format!(r#"{{"event_action":"trigger","dedup_key":"d","payload":{payload},"routing_key":"{routing_key}"}}"#);
    http::anonymous_request(ENQUEUE, event.as_bytes()).into()
}
