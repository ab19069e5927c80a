//! Attacks with the requests about people: profiles, pins, unmatched mentions, admins and links.

use anyhow::Context as _;

use super::super::context::{AttackContext, id_of};
use super::super::probes::create_login_accounts;
use super::super::swarm::{Next, Swarm, attack_all_replicas, flood_logged_in, once, pipelined};
use super::oncall::create_rooms;

/// The number of accounts with a profile.
const PEOPLE: usize = 2_000;
/// The most names of one `whois`, and the most valid links.
const LIST_MAX: usize = 100;
/// The most pins that a room may have.
const PINS_MAX: usize = 50;
/// The most rooms that an invitation may name.
const LINK_ROOMS_MAX: usize = 20;
/// The number of connections that never read.
const DEAF: usize = 2_000;
const ZONES: [&str; 4] = ["Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Africa/Casablanca"];
const ADMIN_LOGIN: &str = "login|mallory|secret";

/// Searches many long display names for a text that none has, and looks up the most accounts allowed, all with quiet hours.
pub fn searches(context: &mut AttackContext) -> anyhow::Result<()> {
    create_people(context, PEOPLE)?;
    let reads = ["people|ééx", "people", &whois(), &whois().replace("whois", "traits")];
    flood_logged_in(context, 60, "login|p0", &reads.map(pipelined))
}

/// Changes the settings of an account with many connections, each of which gets an event for every change.
pub fn profiles(context: &mut AttackContext) -> anyhow::Result<()> {
    create_people(context, 1)?;
    let changes = format!("{}\nprofile|pause|1h\nprofile|pause|\nprofile", profile_changes(1).join("\n"));
    flood_logged_in(context, 100, "login|p0", &[pipelined(&changes)])
}

/// Lists the most pins allowed, all of long messages, and removes and adds them.
pub fn pins(context: &mut AttackContext) -> anyhow::Result<()> {
    let ids = fill_with_pins(context)?;
    let changes = Vec::from_iter(ids.iter().map(|id| format!("unpin|{id}\npin|{id}"))).join("\n");
    flood_logged_in(context, 60, "login|eve", &[pipelined("pins|#r0"), pipelined("pins|#r0"), once(&changes)])
}

/// Asks for the longest lists of pins and of people, and never reads.
pub fn deaf_pins(context: &mut AttackContext) -> anyhow::Result<()> {
    fill_with_pins(context)?;
    create_people(context, LIST_MAX)?;
    // Another account asks, for which the pinned messages are not waiting.
    context.prepare(["create|deaf", "join|#r0"])?;
    let login = once("login|deaf");
    let lists = [pipelined("pins|#r0"), pipelined("people"), pipelined(&whois())];
    Swarm { at: context.at.clients.clone(), connections: DEAF, reads: false }
        .attack(context, |n, round| Next::Send(if round == 0 { login.clone() } else { lists[n % lists.len()].clone() }))
}

/// Asks for the unmatched mentions of a text in which each `@` could mean many names.
pub fn unmatched_mentions(context: &mut AttackContext) -> anyhow::Result<()> {
    create_rooms(context, 1)?;
    let text = String::from_iter((0..100).map(|n| format!("@{n}{} ", "田".repeat(20))));
    let sent = context.prepare(["login|eve".to_owned(), format!("send|#r0|{text}")])?;
    let id = sent.last().and_then(id_of).context("`send` is answered with an id")?;
    flood_logged_in(context, 60, "login|eve", &[pipelined(&format!("mentions|{id}"))])
}

/// As an admin, creates and lists links while the most allowed are stored, and repeats every other action.
pub fn admin(context: &mut AttackContext) -> anyhow::Result<()> {
    let ids = fill_with_pins(context)?;
    context.prepare(["create|bob", "create|cyd", "join|#r0"])?;
    create_people(context, PEOPLE)?;
    let token = create_invitations(context, LIST_MAX - 1)?;
    let erasures = Vec::from_iter(ids.iter().map(|id| format!("admin|erase|{id}\nadmin|revoke|{id}"))).join("\n");
    let chunks = [
        pipelined("admin|links\nadmin|setup"),
        pipelined("admin|reset|eve"),
        pipelined("admin|suspend|bob\nadmin|resume|bob"),
        pipelined("admin|owner|#r0|cyd\nadmin|owner|#r0|eve"),
        pipelined("admin|newcomers\nadmin|welcome|p1"),
        pipelined(&format!("leave|#invited0\nlink|{token}|accept")),
        once(&erasures),
    ];
    flood_logged_in(context, 2 * chunks.len(), ADMIN_LOGIN, &chunks)
}

/// Without a login, guesses tokens, and reads an invitation that has leaked.
pub fn links(context: &mut AttackContext) -> anyhow::Result<()> {
    create_login_accounts(context)?;
    let token = create_invitations(context, 1)?;
    attack_all_replicas(context, 200, |n, _| {
        let token = if n % 2 == 0 { token.clone() } else { format!("link-{:032x}", fastrand::u128(..)) };
        Next::Send(pipelined(&format!("link|{token}\nredeem|{token}|mallory|secret")))
    })
}

/// Without a login, begins company logins, and guesses codes and passes.
pub fn company(context: &mut AttackContext) -> anyhow::Result<()> {
    create_login_accounts(context)?;
    let uri = format!("http://{}/", context.at.web[0]);
    let lines = pipelined(&format!("company|start|{uri}\ncompany|login|{uri}|verifier|code\nlogin|eve|ticket-pass-0"));
    attack_all_replicas(context, 200, |_, _| Next::Send(lines.clone()))
}

/// From ten addresses, sends codes that the provider refuses.
pub fn company_visitors(context: &mut AttackContext) -> anyhow::Result<()> {
    let uri = format!("http://{}/", context.at.web[0]);
    let lines = pipelined(&format!("company|login|{uri}|verifier|code\ncompany|identify|{uri}|verifier|code"));
    context.addresses = 10;
    Swarm { at: vec![context.at.clients[0]], connections: 200, reads: true }
        .attack(context, |_, _| Next::Send(lines.clone()))
}

/// Creates accounts with an invitation that has leaked. Each costs a password hash.
pub fn invitations(context: &mut AttackContext) -> anyhow::Result<()> {
    create_login_accounts(context)?;
    let token = create_invitations(context, 1)?;
    Swarm { at: vec![context.at.clients[0]], connections: 200, reads: true }
        .attack(context, |n, round| Next::Send(once(&format!("redeem|{token}|new{n}-{round}|secret"))))
}

/// Returns the requests that set the longest display name, which is slow to compare, the longest status, and quiet hours.
fn profile_changes(number: usize) -> [String; 3] {
    [
        format!("profile|name|{}", "é".repeat(64)),
        format!("profile|status|1h|{}", "é".repeat(100)),
        format!("profile|quiet|00:01-00:00[{}]", ZONES[number % ZONES.len()]),
    ]
}

/// Creates the accounts `p0`, `p1` and so on, with their profiles.
fn create_people(context: &AttackContext, count: usize) -> anyhow::Result<()> {
    context.prepare((0..count).flat_map(|n| [format!("create|p{n}")].into_iter().chain(profile_changes(n)))).map(drop)
}

fn whois() -> String {
    format!("whois|{}", Vec::from_iter((0..LIST_MAX).map(|n| format!("p{n}"))).join("|"))
}

/// Creates the room `#r0` of `eve` with the most pins allowed, and returns their ids.
fn fill_with_pins(context: &AttackContext) -> anyhow::Result<Vec<String>> {
    create_rooms(context, 1)?;
    let as_eve = |requests: Vec<String>| context.prepare(["login|eve".to_owned()].into_iter().chain(requests));
    let sent = as_eve(vec![format!("send|#r0|{}", "x".repeat(8_000)); PINS_MAX])?;
    let ids = Vec::from_iter(sent[1..].iter().filter_map(id_of).map(str::to_owned));
    as_eve(ids.iter().map(|id| format!("pin|{id}")).collect())?;
    Ok(ids)
}

/// Creates the admin `mallory`, and invitations with the most uses and rooms allowed. Returns the last token.
fn create_invitations(context: &AttackContext, count: usize) -> anyhow::Result<String> {
    let rooms = Vec::from_iter((0..LINK_ROOMS_MAX).map(|room| format!("#invited{room}")));
    let joins = rooms.iter().map(|room| format!("join|{room}"));
    context.prepare(["create|mallory|secret".to_owned()].into_iter().chain(joins))?;
    context.make_admin("mallory")?;
    let invitations = vec![format!("admin|invite|1d|1000|{}", rooms.join("|")); count];
    let reply = context.prepare([ADMIN_LOGIN.to_owned()].into_iter().chain(invitations))?.pop();
    Ok(reply.context("`admin` is answered")?.last.rsplit('|').next().unwrap_or_default().to_owned())
}
