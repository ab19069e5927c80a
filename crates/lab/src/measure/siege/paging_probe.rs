//! Measures how soon the incidents of an honest team are paged during an attack.

use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use drill::{Cluster, LineClient};

use super::verdict::Figures;
use crate::http;
use crate::times::Times;

/// A room in `oncall.rooms` that an attacker may create.
pub const ATTACKERS_ROOM: &str = "#listed";
const ACCOUNT: &str = "monitor";
/// The number of rooms that are used in turn. A room pages an account at most once in a fifth of `escalate`, which is 12 seconds here, and
/// one pass through the rooms takes longer than that.
const ROOMS: usize = 32;
/// The pause between two incidents.
const PAUSE: Duration = Duration::from_millis(500);
/// The time after which a page counts as failed.
const PAGE_WAIT: Duration = Duration::from_secs(10);

/// Returns the lines of the cluster's config that run a command for each page of the honest team. Both phone services are at
/// `service`.
pub fn config(service: SocketAddr, token_file: &Path) -> String {
    let rooms = Vec::from_iter((0..ROOMS).map(|room| format!("'#ops{room}'")));
    let phones = format!("{{ url: 'http://{service}', token_file: {token_file:?} }}");
    format!(
        "oncall: {{ command: /bin/true, ntfy: {phones}, pushover: {phones}, rooms: ['{ATTACKERS_ROOM}', {}] }}",
        rooms.join(", ")
    )
}

/// Creates the honest team's account and rooms.
pub fn prepare(cluster: &Cluster) -> anyhow::Result<()> {
    let mut client = cluster.connect(cluster.ids()[0], PAGE_WAIT)?;
    client.request_ok(&format!("create|{ACCOUNT}"))?;
    for room in 0..ROOMS {
        client.request_ok(&format!("join|#ops{room}"))?;
        client.request_with_retries(&format!("set|#ops{room}|rotation|{ACCOUNT}"))?;
        client.request_ok(&format!("set|#ops{room}|escalate|1m"))?;
    }
    Ok(())
}

/// Triggers one incident after another for `time`, alternately with `trigger` at the leader and with `/v2/enqueue` at each replica. Each is
/// timed from its request to its `paged` event.
pub fn measure(cluster: &Cluster, leader: u16, time: Duration) -> anyhow::Result<Figures> {
    let end = Instant::now() + time;
    let mut client = cluster.connect(leader, PAGE_WAIT)?;
    client.request_with_retries(&format!("login|{ACCOUNT}"))?;
    let reply = client.request_with_retries("ticket")?;
    let ticket = reply.last.rsplit('|').next().unwrap_or_default();
    let ids = cluster.ids();
    let mut waits = Times::default();
    let mut failed = 0;
    for n in (0..).take_while(|_| Instant::now() < end) {
        let room = format!("ops{}", n % ROOMS);
        let web_port = cluster.port(ids[n / 2 % ids.len()], "web_port").context("each replica has a web port")?;
        let paged = waits.add(|| {
            if n % 2 == 0 {
                client.request_ok(&format!("trigger|#{room}||probe|the site is down"))?;
            } else {
                let key = format!(r#""routing_key":"{room}:{ACCOUNT}:{ticket}","dedup_key":"probe""#);
                let event = format!(r#"{{{key},"event_action":"trigger","payload":{{"summary":"the site is down"}}}}"#);
                http::send_anonymously(web_port, "POST /v2/enqueue", event.as_bytes(), PAGE_WAIT)?;
            }
            await_page(&mut client, &room)
        });
        if let Err(error) = paged {
            eprintln!("an honest incident in #{room}: {error:#}");
            failed += 1;
        }
        client.request_with_retries(&format!("resolve|#{room}|probe"))?;
        client.events_so_far();
        drill::pass(PAUSE);
    }
    let [(_, median), .., (_, worst)] = waits.quantiles();
    let pages = waits.0.len() as f64;
    Ok(vec![("pages", pages), ("pages_failed", failed.into()), ("page_p50_ms", median), ("page_max_ms", worst)])
}

/// Waits for the next `paged` event of a room, which is named without its `#`.
fn await_page(client: &mut LineClient, room: &str) -> anyhow::Result<()> {
    let start = format!("event|#{room}|");
    loop {
        let event = client.event().context("it was not paged")?;
        if event.starts_with(&start) && event.split('|').nth(3) == Some("paged") {
            return Ok(());
        }
    }
}
