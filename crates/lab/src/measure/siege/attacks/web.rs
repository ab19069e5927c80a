//! Attacks at the web port, with files, pictures and long bodies, and at `http_port`.

use std::io::Write as _;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Context as _;

use super::super::context::AttackContext;
use super::super::swarm::{Next, Swarm};
use crate::http;

/// The number of slow uploads per replica, which is more than it has memory for.
const SLOW_UPLOADS: usize = 100;
const FILE_BYTES: usize = 10_000_000;
const DOWNLOADS: usize = 1_000;
/// The size of a long body, just below the limit of 1 MiB.
const BODY_BYTES: usize = 1_000_000;
const ANSWER_WAIT: Duration = Duration::from_secs(60);
const UPLOAD: &str = "POST /users/eve?file=a";
const PUT_PICTURE: &str = "PUT /users/eve/picture";
const GET_PICTURE: &str = "GET /users/eve/picture";

/// Starts many uploads from one account that each send one byte a second.
pub fn slow_uploads(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["create|eve"])?;
    let head = http::head(UPLOAD, "eve", FILE_BYTES) + "\r\n";
    context.begin()?;
    while context.should_continue()? {
        // It may have been refused.
        context.held.retain_mut(|stream| stream.write(b"x").is_ok());
        // New ones take what others have given back.
        for at in context.at.web.repeat(if context.held.is_empty() { SLOW_UPLOADS } else { 2 }) {
            let mut stream = context.dial(at, None)?;
            stream.set_nonblocking(false).and_then(|()| stream.write_all(head.as_bytes()))?;
            context.held.push(stream);
            context.count("connections", 1);
        }
        drill::pass(Duration::from_secs(1).min(context.left()));
    }
    Ok(())
}

/// Asks for a long file, and never reads it.
pub fn downloads(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["create|eve"])?;
    let sent = http::send(context.at.web[0], UPLOAD, "eve", &vec![7; FILE_BYTES], ANSWER_WAIT)?;
    let id = sent.split('|').nth(3).context("the message has an id")?;
    let request: Rc<[u8]> = http::request(&format!("GET /files/{id}"), "eve", b"").into();
    Swarm { at: context.at.web.clone(), connections: DOWNLOADS, reads: false }
        .attack(context, |_, round| if round == 0 { Next::Send(request.clone()) } else { Next::Wait })
}

/// Returns the largest picture allowed.
fn picture() -> Vec<u8> {
    [0xff, 0xd8, 0xff].into_iter().cycle().take(chat::limits::PICTURE_BYTES_MAX).collect()
}

/// Stores, reads and removes the largest picture, and asks for the preview of a long file.
pub fn pictures(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["create|eve"])?;
    // Many segments come before the preview, whose checksum must be computed.
    let photo =
        [&b"\xff\xd8"[..], &b"\xff\xe0\0\x02".repeat(12_000), b"\xff\xef\0\x1fPlainsong preview\0deadbeef\xff\xd8\xff"];
    let sent = http::send(context.at.web[0], UPLOAD, "eve", &photo.concat(), ANSWER_WAIT)?;
    let preview = format!("GET /files/{}?preview", sent.split('|').nth(3).context("the message has an id")?);
    let requests: [Rc<[u8]>; 4] =
        [(PUT_PICTURE, picture()), (GET_PICTURE, vec![]), ("DELETE /users/eve/picture", vec![]), (&preview, vec![])]
            .map(|(request, body)| http::request(request, "eve", &body).into());
    Swarm { at: context.at.web.clone(), connections: 160, reads: true }
        .attack(context, |n, _| Next::Send(requests[n % 4].clone()))
}

/// Asks for the largest picture again and again, and never reads it.
pub fn deaf_pictures(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["create|eve"])?;
    http::send(context.at.web[0], PUT_PICTURE, "eve", &picture(), ANSWER_WAIT)?;
    let request: Rc<[u8]> = http::request(GET_PICTURE, "eve", b"").into();
    Swarm { at: context.at.web.clone(), connections: DOWNLOADS, reads: false }
        .attack(context, |_, _| Next::Send(request.clone()))
}

/// Posts the longest bodies, with as many alerts, labels, blocks or mentions as fit.
pub fn alerts(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["create|eve"])?;
    let many = |bytes: usize, one: &dyn Fn(usize) -> String| {
        (0..bytes / (one(99_999).len() + 1)).map(one).collect::<Vec<_>>().join(",")
    };
    let alerts = many(BODY_BYTES, &|n| format!(r#"{{"status":"firing","labels":{{"n":"{n}"}}}}"#));
    let labelled =
        format!(r#"{{"status":"firing","labels":{{{}}}}}"#, many(BODY_BYTES / 2, &|n| format!(r#""{n}":"""#)));
    let blocks = many(BODY_BYTES, &|n| format!(r#"{{"text":"{n}."}}"#));
    let requests = [
        ("", format!(r#"{{"receiver":"r","alerts":[{alerts}]}}"#)),
        ("?alertmanager", format!(r#"{{"alerts":[{labelled},{labelled}]}}"#)),
        ("?slack", format!(r#"{{"blocks":[{blocks}]}}"#)),
        ("", "@aא!".repeat(BODY_BYTES / 5)),
    ];
    let requests: [Rc<[u8]>; 4] =
        requests.map(|(form, body)| http::request(&format!("POST /users/eve{form}"), "eve", body.as_bytes()).into());
    Swarm { at: context.at.web.clone(), connections: 160, reads: true }
        .attack(context, |n, _| Next::Send(requests[n % 4].clone()))
}

/// Asks for ACME challenges at `http_port`, each on a new connection.
pub fn challenges(context: &mut AttackContext) -> anyhow::Result<()> {
    let request: Rc<[u8]> = b"GET /.well-known/acme-challenge/token HTTP/1.1\r\nHost: a\r\n\r\n"[..].into();
    Swarm { at: context.at.http.clone(), connections: 500, reads: true }
        .attack(context, |_, round| if round == 0 { Next::Send(request.clone()) } else { Next::Reconnect })
}

/// Holds many connections at `http_port` that never finish the head of their request.
pub fn slow_challenges(context: &mut AttackContext) -> anyhow::Result<()> {
    let head: Rc<[u8]> = format!("GET / HTTP/1.1\r\nHost: {}", "a".repeat(8000)).into_bytes().into();
    Swarm { at: context.at.http.clone(), connections: 6_000, reads: true }
        .attack(context, |_, round| if round == 0 { Next::Send(head.clone()) } else { Next::Wait })
}
