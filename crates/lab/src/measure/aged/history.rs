//! Fills a cluster with some years of a company of 60, of whom ten have left.
//!
//! Each unit of scale has about 200,000 messages in 60 rooms and in direct chats, with threads, reactions, edits and mentions, 280 files and
//! 2,000 resolved incidents. Five sixths are imported, and dated 2022 to 2025. The rest goes through the line protocol, and [`ABSENT`] has
//! missed it. p00 writes most, #r00 is the largest room, and the most common word is `w0`.

use std::fs::File;
use std::io::{BufWriter, Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;

use anyhow::{Context as _, ensure};
use base64ct::{Base64, Encoding as _};
use drill::LineClient;
use fastrand::Rng;
use serde_json::{Value, json};

use super::Aged;
use crate::ANSWER_WAIT;

pub const PASSWORD: &str = "aged-secret";
pub const ABSENT: &str = "p49";
/// The posts that one unit of scale imports. Their replies come on top.
pub const POSTS: u64 = 100_000;
const PEOPLE: usize = 60;
/// The people who are online. The next one is absent, and the rest have left.
const ONLINE: usize = 49;
const ROOMS: usize = 60;
const WORDS: usize = 30_000;
const ROUNDS: u32 = 40;
const FIRST_MILLIS: u64 = 1_641_000_000_000;
const PERIOD_MILLIS: u64 = 100_000_000_000;

/// Returns a number below `count`. Their frequencies follow Zipf's law.
fn favourite(rng: &mut Rng, count: usize) -> usize {
    ((count + 1) as f64).powf(rng.f64()) as usize - 1
}

fn person(number: usize) -> String {
    format!("p{number:02}")
}

fn rooms_of(person: usize) -> Vec<String> {
    (0..ROOMS).filter(|room| *room < 6 || (room + person).is_multiple_of(3)).map(|room| format!("r{room:02}")).collect()
}

/// Texts of 1 to 200 words, some with a mention or a link.
pub struct Texts(Rng);

impl Texts {
    pub fn new(seed: u64) -> Self {
        Self(Rng::with_seed(seed))
    }

    pub fn next_text(&mut self) -> String {
        let rng = &mut self.0;
        let words = if rng.u8(..50) == 0 { rng.usize(1..=200) } else { rng.usize(1..=22) };
        let text = Vec::from_iter((0..words).map(|_| format!("w{}", favourite(rng, WORDS)))).join(" ");
        match rng.u16(..1_000) {
            0..2 => format!("@all {text}"),
            2..80 => format!("@{} {text}", person(rng.usize(..=ONLINE))),
            80..120 => format!("{text} https://git.example/pull/{}", rng.u32(..500_000)),
            _ => text,
        }
    }
}

pub fn fill(aged: &mut Aged) -> anyhow::Result<()> {
    let mut client = aged.cluster.connect(1, ANSWER_WAIT)?;
    for number in 0..PEOPLE {
        client.request_with_retries(&format!("create|{}|{PASSWORD}", person(number)))?;
        client.request_with_retries("join|#ops")?;
    }
    drop(client);
    write_export(&aged.cluster.dir().join("first.jsonl"), aged.scale, POSTS * u64::from(aged.scale))?;
    aged.command("import first.jsonl --merge-accounts")?;
    for number in ONLINE + 1..PEOPLE {
        aged.command(&format!("account {} {}", if number % 2 == 0 { "suspend" } else { "close" }, person(number)))?;
    }
    converse(aged)
}

/// Writes `later.jsonl`, which has a fifth more posts than were imported.
pub fn write_later_export(aged: &Aged) -> anyhow::Result<()> {
    write_export(&aged.cluster.dir().join("later.jsonl"), aged.scale, POSTS * u64::from(aged.scale) * 6 / 5)
}

/// Writes the first `posts` of the team's history in Mattermost's format.
fn write_export(path: &Path, scale: u32, posts: u64) -> anyhow::Result<()> {
    let mut out = BufWriter::new(File::create(path)?);
    let mut put = |kind: &str, value: Value| writeln!(out, r#"{{"type":"{kind}","{kind}":{value}}}"#);
    put("version", json!(1))?;
    put("team", json!({ "name": "firm", "display_name": "Firm", "type": "O" }))?;
    for room in (0..ROOMS).map(|room| format!("r{room:02}")) {
        put("channel", json!({ "team": "firm", "name": room, "display_name": room, "type": "O" }))?;
    }
    let rooms = Vec::from_iter((0..PEOPLE).map(rooms_of));
    for (number, rooms) in rooms.iter().enumerate() {
        let channels = Vec::from_iter(rooms.iter().map(|room| json!({ "name": room })));
        let (name, teams) = (person(number), json!([{ "name": "firm", "channels": channels }]));
        put("user", json!({ "username": name, "email": format!("{name}@firm.example"), "teams": teams }))?;
    }
    for (one, other) in (0..PEOPLE).flat_map(|other| (0..other).map(move |one| (one, other))) {
        put("direct_channel", json!({ "members": [person(one), person(other)] }))?;
    }
    let mut rng = Rng::with_seed(1);
    let mut texts = Texts::new(1);
    for n in 0..posts {
        let (author, other) = (favourite(&mut rng, PEOPLE), favourite(&mut rng, PEOPLE));
        let time = FIRST_MILLIS + n * (PERIOD_MILLIS / POSTS / u64::from(scale));
        let mut post = json!({ "user": person(author), "message": texts.next_text(), "create_at": time });
        if n % 29 == 1 {
            post["edit_at"] = json!(time + 9);
        }
        if n % 3 == 1 && author != other {
            post["channel_members"] = json!([person(author.min(other)), person(author.max(other))]);
            put("direct_post", post)?;
            continue;
        }
        let room = &rooms[author][favourite(&mut rng, rooms[author].len())];
        let speakers = [author, if rooms[other].contains(room) { other } else { author }].map(person);
        if n % 6 == 0 {
            let reply = |k: u64| json!({ "user": speakers[k as usize % 2], "message": texts.next_text(), "create_at": time + 1 + k });
            post["replies"] = (0..=n / 6 % 7).map(reply).collect();
        }
        if n % 5 == 0 {
            post["reactions"] = json!([{ "user": speakers[1], "emoji_name": "thumbsup", "create_at": time + 9 }]);
        }
        post["team"] = json!("firm");
        post["channel"] = json!(room);
        put("post", post)?;
    }
    Ok(out.flush()?)
}

/// Lets everybody who is online chat, upload files and handle incidents, in rounds.
fn converse(aged: &Aged) -> anyhow::Result<()> {
    let mut people = Vec::new();
    for number in 0..ONLINE {
        let mut client = aged.cluster.connect(1, ANSWER_WAIT)?;
        client.request_with_retries(&format!("login|{}|{PASSWORD}", person(number)))?;
        people.push(client);
    }
    people[0].request_with_retries("set|#ops|rotation|p01,p02,p03")?;
    let ticket = people[1].request_ok("ticket")?.last.replace("ok|ticket|", "");
    let mut rng = Rng::with_seed(2);
    let mut texts = Texts::new(2);
    for round in 0..ROUNDS * aged.scale {
        for (number, client) in people.iter_mut().enumerate() {
            take_turn(client, number, round, &mut rng, &mut texts)?;
        }
        for room in 0..7 {
            let bytes = Vec::from_iter((0..rng.usize(1_000..60_000)).map(|_| rng.u8(..)));
            upload(aged, &ticket, &format!("/rooms/r0{}?file=f{round}.bin", room % 6), &bytes)?;
        }
    }
    // Otherwise, an alert that follows another one waits for a minute.
    people[0].request_ok("set|#ops|escalate|5s")?;
    Ok(())
}

fn take_turn(
    client: &mut LineClient,
    number: usize,
    round: u32,
    rng: &mut Rng,
    texts: &mut Texts,
) -> anyhow::Result<()> {
    let rooms = rooms_of(number);
    let mut chats = Vec::from_iter((0..8).map(|_| format!("#{}", rooms[favourite(rng, rooms.len())])));
    chats.extend((0..4).map(|_| person(rng.usize(..=ONLINE))));
    let sent = client.request_all(chats.iter().map(|chat| format!("send|{chat}|{}", texts.next_text())))?;
    let id = |at: usize| sent[at].last.split('|').nth(3).unwrap_or_default();
    let mut requests = Vec::from_iter([0, 0, 1, 2].map(|at| format!("reply|{}|{}", id(at), texts.next_text())));
    let key = format!("a{round}-{number}");
    requests.extend([
        format!("react|{}|👍", id(3)),
        format!("edit|{}|{}", id(4), texts.next_text()),
        format!("read|{}|{}", chats[5], id(5)),
        format!("heartbeat|#ops|job{}|25h", number % 20),
        format!("trigger|#ops||{key}|disk {number} is full"),
        format!("acknowledge|#ops|{key}"),
        format!("resolve|#ops|{key}"),
    ]);
    client.request_all(requests)?;
    drop((client.pushes_so_far(), client.events_so_far()));
    Ok(())
}

fn upload(aged: &Aged, ticket: &str, path: &str, bytes: &[u8]) -> anyhow::Result<()> {
    let mut stream = TcpStream::connect(aged.cluster.port(1, "web_port").context("it has a web port")?)?;
    stream.set_read_timeout(Some(ANSWER_WAIT))?;
    let login = Base64::encode_string(format!("p01:{ticket}").as_bytes());
    let head =
        format!("POST {path} HTTP/1.0\r\nAuthorization: Basic {login}\r\nContent-Length: {}\r\n\r\n", bytes.len());
    stream.write_all(&[head.as_bytes(), bytes].concat())?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    ensure!(response.starts_with("HTTP/1.0 200"), "an upload is refused: {response}");
    Ok(())
}
