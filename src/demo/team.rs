//! The demo's sample team: its accounts, its conversation, its rotation, and the monitor that fires alerts.

use std::process::Stdio;
use std::time::Duration;

use chat::{Done, Hex, MessageId};
use jiff::Timestamp;
use plainsong_client::{Client, ClientOptions, Event, Events, FinalLine, Verdict};
use plainsong_command::{Exit, Failure};
use tokio::process::Command;

use super::site::Site;

/// The account of the person who runs the demo.
pub(super) const USER: &str = "anna";
/// The room with the rotation.
pub(super) const ROOM: &str = "#ops";
/// The time after which an unanswered page goes to the next person.
pub(super) const ESCALATE: Duration = Duration::from_secs(60);

/// The alerts that are fired in turn. The first line of each is its title.
const ALERTS: [&str; 4] = [
    "The database db1 does not answer\u{2028}Three health checks in a row have timed out.",
    "The disk of web2 is 97% full\u{2028}At this rate, it is full in 40 minutes.",
    "Checkout fails for 12% of the requests\u{2028}The payment service answers with status 502.",
    "The nightly backup has failed\u{2028}The backup host has refused the connection.",
];

/// The clients wait out any outage that the user causes.
const GIVE_UP: Duration = Duration::from_secs(365 * 24 * 60 * 60);
const PASSWORD_BYTES: usize = 6;
/// How often an operator's command is run while it reports a temporary failure.
const COMMAND_ATTEMPTS_MAX: usize = 5;

pub(super) struct Team {
    password: String,
    ticket: String,
    monitor: Client,
    /// They stay connected, so that they are shown as online.
    _colleagues: [Client; 2],
}

impl Team {
    /// Creates the accounts and their content in a new cluster.
    pub(super) async fn create(site: &Site) -> Result<Self, Failure> {
        let mut random = [0; PASSWORD_BYTES];
        getrandom::fill(&mut random).map_err(std::io::Error::other)?;
        let password = Hex(&random).to_string();
        let sign_up = |name| sign_up(site, name, &password);
        // Events that nobody reads must be dropped.
        let ((anna, events), (bob, _), (carol, _), (monitor, _)) =
            tokio::try_join!(sign_up(USER), sign_up("bob"), sign_up("carol"), sign_up("monitor"))?;
        make_admin(site).await?;
        create_rooms(&anna).await?;
        await_announcement(events).await;
        converse(&anna, &bob, &carol).await?;
        let ticket = request(&anna, "ticket").await?.to_string().split_off("ok|ticket|".len());
        anna.close().await;
        Ok(Self { password, ticket, monitor, _colleagues: [bob, carol] })
    }

    /// Returns the password of all accounts.
    pub(super) fn password(&self) -> &str {
        &self.password
    }

    /// Returns the link that signs the user in at the web client with the address `web_url`, and opens the room.
    pub(super) fn sign_in_link(&self, web_url: &str) -> String {
        format!("{web_url}/#login={}:{USER}:{}", ROOM.trim_start_matches('#'), self.ticket)
    }

    /// Fires an alert, of which `number` came before. Returns the id of its incident, or why it was refused.
    pub(super) async fn fire_alert(&self, number: usize) -> Result<MessageId, String> {
        let key = format!("alert-{number}");
        let answer = self.monitor.trigger(ROOM, None, Some(&key), ALERTS[number % ALERTS.len()]).await;
        let answer = answer.map_err(|error| error.to_string())?;
        answer.triggered().map(|incident| incident.id).ok_or_else(|| answer.to_string())
    }
}

async fn sign_up(site: &Site, name: &str, password: &str) -> Result<(Client, Events), Failure> {
    let (client, events) = Client::open(ClientOptions { give_up: GIVE_UP, ..ClientOptions::new(site.addresses()) })?;
    request(&client, &format!("create|{name}|{password}")).await?;
    Ok((client, events))
}

async fn make_admin(site: &Site) -> Result<(), Failure> {
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("--config").arg(&site.config_file).args(["account", "admin", USER]);
    // Its cache must not outlive the demo, and Ctrl-C is for the demo alone.
    command.env("XDG_CACHE_HOME", &site.config.data_dir).stdin(Stdio::null()).process_group(0).kill_on_drop(true);
    let mut output = command.output().await?;
    for _ in 1..COMMAND_ATTEMPTS_MAX {
        if output.status.code().map(Exit::from_code) == Some(Exit::Temporary) {
            output = command.output().await?;
        }
    }
    if output.status.success() {
        return Ok(());
    }
    let why = String::from_utf8_lossy(&output.stderr);
    Err(Failure::new(Exit::Failed, format!("cannot make {USER} an admin\n{why}")))
}

async fn create_rooms(anna: &Client) -> Result<(), Failure> {
    let start = Timestamp::now().strftime("%Y-%m-%dT%H:00[UTC]");
    for line in [
        "join|#general".to_owned(),
        "join|#general|bob".to_owned(),
        "join|#general|carol".to_owned(),
        format!("join|{ROOM}"),
        format!("set|{ROOM}|access|closed"),
        format!("set|{ROOM}|topic|Deployments and alerts"),
        format!("join|{ROOM}|bob"),
        format!("join|{ROOM}|carol"),
        format!("join|{ROOM}|monitor"),
        format!("set|{ROOM}|escalate|{}s", ESCALATE.as_secs()),
        format!("set|{ROOM}|rotation|{USER},bob,carol|1w|{start}"),
    ] {
        request(anna, &line).await?;
    }
    Ok(())
}

/// Waits for the room's first message, in which the pager announces the rotation, so that it does not interrupt the conversation.
async fn await_announcement(mut events: Events) {
    while events.next().await.is_some_and(|event| !matches!(event, Event::Message(_))) {}
}

async fn converse(anna: &Client, bob: &Client, carol: &Client) -> Result<(), Failure> {
    post(carol, "send|#general|Welcome! Type `/help` for the keys and commands.").await?;
    let root = post(bob, &format!("send|{ROOM}|I would like to deploy release 4.2 today. Any objections?")).await?;
    post(carol, &format!("reply|{root}|Does it include the migration of the `orders` table?")).await?;
    post(bob, &format!("reply|{root}|Yes. It took 40 seconds on staging, and locked nothing.")).await?;
    let answer = post(anna, &format!("reply|{root}|Go ahead. I am on call, and will watch the graphs.")).await?;
    request(bob, &format!("react|{answer}|👍")).await?;
    let done = post(bob, &format!("send|{ROOM}|Release 4.2 is live.")).await?;
    request(carol, &format!("react|{done}|🎉")).await?;
    let hint = "In the demo's terminal, press `k` to kill the leader and `a` to fire an alert. You still get the page.";
    post(carol, &format!("send|{ROOM}|{hint}")).await?;
    Ok(())
}

/// Sends a message, and returns its id.
async fn post(client: &Client, line: &str) -> Result<MessageId, Failure> {
    let answer = request(client, line).await?;
    match answer.done() {
        Some(Done::Sent { id, .. }) => Ok(id),
        _ => Err(Failure::new(Exit::Failed, format!("a sample message was answered with {answer}"))),
    }
}

/// Sends a request that must succeed.
async fn request(client: &Client, line: &str) -> Result<FinalLine, Failure> {
    let answer = client.request(line).await.map_err(|error| Failure::of(Exit::Failed, &error))?.final_line;
    if answer.verdict() == Verdict::Ok {
        return Ok(answer);
    }
    let name = line.split('|').next().unwrap_or(line);
    Err(Failure::new(Exit::Failed, format!("cannot create the sample team: `{name}` was answered with {answer}")))
}
