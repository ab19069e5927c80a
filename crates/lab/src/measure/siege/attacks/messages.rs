//! Attacks on the features of messages: mentions, edits, reactions, searches, unread chats, pushes.

use anyhow::Context as _;
use chat::limits::SAVED_MAX;

use super::super::context::{AttackContext, id_of};
use super::super::swarm::{Next, attack_all_replicas, flood_logged_in, once, pipelined};

/// The number of members of a large room. All are online.
const MEMBERS: usize = 1_000;
/// The number of different reactions that each member adds to one message.
const KINDS: usize = 10;
/// The number of rooms of one account. It has `UNREAD` unread mentions in each.
const ROOMS: usize = 900;
const UNREAD: usize = 100;
/// The number of accounts that get Web Push for all `ROOMS` rooms. Each has `TICKETS` subscriptions.
const PUSH_ACCOUNTS: usize = 8;
const TICKETS: usize = 20;
/// The number of rooms that one text mentions. Each has `TEAM_MEMBERS` members, who are all in its rotation.
const TEAMS: usize = 10;
const TEAM_MEMBERS: usize = 100;
/// The number of long messages that a search has to read.
const SEARCHED: usize = 2_000;

/// Sends texts with the most `@` that a line takes, and with the most accounts that a text can mention.
pub fn mentions(context: &mut AttackContext) -> anyhow::Result<()> {
    let first = room_of(context, 50)?;
    let all: String = (0..50).map(|n| format!("@m{n}!?! ")).collect();
    let hard = "@aא!".repeat(1_600);
    let signs = "@".repeat(8_000);
    let lines = [
        format!("send|#big|{hard}"),
        format!("reply|{first}|{hard}"),
        format!("send|#big|{signs}"),
        format!("send|#big|{all}"),
    ];
    flood_logged_in(context, 40, "login|eve", &lines.map(|line| pipelined(&line)))
}

/// Sends texts that mention the most people on call, and rooms with the most members that a message examines and reaches.
pub fn team_mentions(context: &mut AttackContext) -> anyhow::Result<()> {
    let first = room_of(context, 2 * TEAM_MEMBERS)?;
    let rooms = || (0..TEAMS).map(|n| format!("#t{n}"));
    let joins = |name: String| std::iter::once(name).chain(rooms().map(|room| format!("join|{room}")));
    let outsiders = (0..TEAM_MEMBERS).flat_map(|n| joins(format!("create|o{n}")));
    let rotation = Vec::from_iter((0..TEAM_MEMBERS).map(|n| format!("o{n}"))).join(",");
    let schedules = rooms().map(|room| format!("set|{room}|rotation|{rotation}|1d|2027-01-04T09:00[Europe/Berlin]"));
    let owner = || "login|eve".to_owned();
    context.prepare(joins(owner()).chain(outsiders).chain([owner()]).chain(schedules))?;
    let teams = String::from_iter((1..TEAMS - 1).map(|n| format!("@t{n} "))) + "@big";
    let on_call = String::from_iter((0..TEAMS).map(|n| format!("@oncall-t{n} ")));
    let lines = [
        format!("send|#big|{teams}"),
        format!("send|#big|{on_call}{teams}"),
        format!("reply|{first}|{on_call}{teams}"),
        format!("mentions|#big|{teams}"),
        "history|#big||200".to_owned(),
    ];
    flood_logged_in(context, 40, "login|eve", &lines.map(|line| pipelined(&line)))
}

/// Floods a room of a thousand members with long edits of a message, while they all react to it and some connections read it.
pub fn reactions(context: &mut AttackContext) -> anyhow::Result<()> {
    let id = room_of(context, MEMBERS)?;
    let edits = pipelined(&["x", "y"].map(|text| format!("edit|{id}|{}", text.repeat(8_000))).join("\n"));
    let kinds: String = (0..KINDS).map(|kind| format!("react|{id}|{kind}\n")).collect();
    let reacts = once(&(kinds + &format!("unreact|{id}|0\nunsend|{id}")));
    let reads = pipelined("history|#big");
    attack_all_replicas(context, MEMBERS + 60, |n, round| {
        Next::Send(match (n.checked_sub(MEMBERS), round) {
            (None, 0) => once(&format!("login|m{n}")),
            (None, _) => reacts.clone(),
            (Some(_), 0) => once("login|eve"),
            (Some(n), _) => [&edits, &reads][n % 2].clone(),
        })
    })
}

/// Sends searches that the index cannot answer, in long texts that are hard to split, and that change all the time.
pub fn find(context: &mut AttackContext) -> anyhow::Result<()> {
    let text = "Ёлка ﷺ ".repeat(600);
    let sends = (0..SEARCHED).map(|_| format!("send|seeker|{text}"));
    let sent = context.prepare(["create|seeker".to_owned()].into_iter().chain(sends))?;
    let ids: Vec<&str> = sent.iter().skip(1).filter_map(id_of).collect();
    let searches = [
        "find|q*",
        "find|nothing",
        "find|\"елка елка\"",
        "find|елка",
        "find|in:all елка has:link",
        "find|in:all has:file",
    ]
    .map(pipelined);
    attack_all_replicas(context, 100, |n, round| match round {
        0 => Next::Send(once("login|seeker")),
        _ if n < 12 => Next::Send(once(&format!("edit|{}|{round} {text}", ids[fastrand::usize(..ids.len())]))),
        _ => Next::Send(searches[n % searches.len()].clone()),
    })
}

/// An account with unread mentions in many rooms asks for all that it has, and changes its rooms and choices.
pub fn chats(context: &mut AttackContext) -> anyhow::Result<()> {
    let joins = || (0..ROOMS).map(|n| format!("join|#r{n}"));
    context.prepare(["create|hoarder".to_owned()].into_iter().chain(joins()))?;
    let calls = (0..ROOMS * UNREAD).map(|n| format!("send|#r{}|@all", n % ROOMS));
    context.prepare(["create|caller".to_owned()].into_iter().chain(joins()).chain(calls))?;
    let reads = pipelined("chats|1000\nnotify\nrooms\nmembers|#r1\nblock\nread|#r0|1\ndeliver");
    let changes = |n| {
        let choices = "notify|#r2|all\nnotify|#r2\nnotify|#r2|default\nblock|caller\nunblock|caller";
        pipelined(&format!("join|#own{n}\nset|#own{n}|topic|x\nleave|#own{n}\njoin|#own{n}\nend|#own{n}\n{choices}"))
    };
    attack_all_replicas(context, 90, |n, round| match round {
        0 => Next::Send(once("login|hoarder")),
        _ if n % 2 == 0 => Next::Send(reads.clone()),
        _ => Next::Send(changes(n)),
    })
}

/// Mentions accounts that have the most Web Push subscriptions allowed, in many rooms. Other accounts subscribe without end, and ask for
/// test notifications.
pub fn push(context: &mut AttackContext) -> anyhow::Result<()> {
    let key = context.prepare(["create|caller", "push"])?.pop().context("an answer")?;
    // The cluster's key is a point of the curve, too.
    let keys = format!("{}|{}", key.last.rsplit('|').next().unwrap_or_default(), "A".repeat(22));
    let service = context.at.push_service;
    let subscribe = |path: String| ["ticket".to_owned(), format!("push|{keys}|https://{service}/{path}")];
    let joins = || (0..ROOMS).map(|n| format!("join|#r{n}"));
    for n in 0..PUSH_ACCOUNTS {
        let all = (0..TICKETS).flat_map(|ticket| subscribe(format!("{n}/{ticket}")));
        context.prepare([format!("create|rung{n}")].into_iter().chain(joins()).chain(all))?;
    }
    context.prepare(["login|caller".to_owned()].into_iter().chain(joins()))?;
    let calls = once(&(0..ROOMS).map(|n| format!("send|#r{n}|@all")).collect::<Vec<_>>().join("\n"));
    attack_all_replicas(context, 90, |n, round| {
        Next::Send(match (n < 3, round) {
            (true, 0) => once("login|caller"),
            (true, _) => calls.clone(),
            (false, 0) => once(&format!("create|new{n}")),
            (false, _) => once(&(subscribe(format!("new/{n}/{round}")).join("\n") + "\npush|test\npush|test")),
        })
    })
}

/// Creates the room `#big` with eve and `members` others: `m0`, `m1` …. Returns the id of a message of eve in it.
fn room_of(context: &AttackContext, members: usize) -> anyhow::Result<String> {
    let names = (0..members).map(|n| format!("m{n}")).chain(["eve".to_owned()]);
    let joins = names.flat_map(|name| [format!("create|{name}"), "join|#big".to_owned()]);
    let replies = context.prepare(joins.chain(["send|#big|first".to_owned()]))?;
    Ok(replies.last().and_then(id_of).context("the message has an id")?.to_owned())
}

/// Lists and changes a full list of saved messages, asks for one too many, makes reminders due at once, stars a chat, and asks for
/// the most versions.
pub fn later(context: &mut AttackContext) -> anyhow::Result<()> {
    let note = format!("send|eve|{}", "x".repeat(500));
    let sent = context.prepare(["create|eve"].into_iter().chain([note.as_str(); SAVED_MAX + 1]))?;
    let ids = Vec::from_iter(sent[1..].iter().filter_map(id_of));
    context
        .prepare(["login|eve".to_owned()].into_iter().chain(ids[1..].iter().map(|id| format!("later|{id}|300d"))))?;
    let too_many = format!("later|{}", ids[0]);
    let due_at_once = Vec::from_iter(ids[1..100].iter().map(|id| format!("later|{id}|2000-01-01"))).join("\n");
    let versions = format!("versions|{}", ["eve"; chat::limits::VERSIONS_MAX].join(","));
    flood_logged_in(
        context,
        60,
        "login|eve",
        &["later", &too_many, &due_at_once, &versions, "star|eve\nstar\nstar|eve|off"].map(pipelined),
    )
}
