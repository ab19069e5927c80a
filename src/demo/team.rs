//! The demo's sample team: its accounts, its conversation, its rotation, and the monitor that fires alerts.

use std::io;
use std::process::Stdio;
use std::time::Duration;

use chat::{Hex, MessageId, OkLine, Reply};
use jiff::Timestamp;
use plainsong_client::{Client, ClientOptions, Event, Events, FinalLine, Verdict};
use plainsong_command::access::Servers;
use plainsong_command::access::web::{AttemptOutcome, WebClient, at_any_replica};
use plainsong_command::{Exit, Failure};
use tokio::process::Command;

use super::site::Site;

/// The account of the person who runs the demo.
pub(super) const USER: &str = "anna";
/// The room with the rotation.
pub(super) const ROOM: &str = "#ops";
/// The time after which an unanswered page goes to the next person.
pub(super) const ESCALATE: Duration = Duration::from_secs(60);

/// The severities and texts of the alerts that are fired in turn. The first line of a text is its title.
const ALERTS: [(&str, &str); 4] = [
    (
        "critical",
        "The database db1 does not answer\nThree health checks in a row have timed out.\nRunbook: https://wiki.example/db1",
    ),
    ("warning", "The disk of web2 is 97% full\nAt this rate, it is full in 40 minutes."),
    ("critical", "Checkout fails for 12% of the requests\nThe payment service answers with status 502."),
    ("warning", "The nightly backup has failed\nThe backup host has refused the connection."),
];
const MONITOR: &str = "monitor";

/// The clients wait out any outage that the user causes.
const GIVE_UP: Duration = Duration::from_secs(365 * 24 * 60 * 60);
const PASSWORD_BYTES: usize = 6;
/// How often an operator's command is run while it reports a temporary failure.
const COMMAND_ATTEMPTS_MAX: usize = 5;

pub(super) struct Team {
    password: String,
    ticket: String,
    servers: Servers,
    /// They stay connected, so that they are shown as online.
    _colleagues: [Client; 2],
}

impl Team {
    /// Creates the accounts and their content in a new cluster.
    pub(super) async fn create(site: &Site) -> Result<Self, Failure> {
        let mut random = [0; PASSWORD_BYTES];
        getrandom::fill(&mut random).map_err(io::Error::other)?;
        let password = Hex(&random).to_string();
        let sign_up = |name| sign_up(site, name, &password);
        // Events that nobody reads must be dropped.
        let ((anna, events), (bob, _), (carol, _), (monitor, _)) =
            tokio::try_join!(sign_up(USER), sign_up("bob"), sign_up("carol"), sign_up(MONITOR))?;
        make_admin(site).await?;
        create_rooms(&anna).await?;
        converse(&anna, &bob, &carol).await?;
        set_rotation(&anna, events).await?;
        let hint =
            "In the demo's terminal, press `k` to kill the leader and `a` to fire an alert. You still get the page.";
        post(&carol, &format!("send|{ROOM}|{hint}")).await?;
        let ticket = request(&anna, "ticket").await?.to_string().split_off("ok|ticket|".len());
        anna.close().await;
        monitor.close().await;
        Ok(Self { password, ticket, servers: Servers::of_config(&site.config_file)?, _colleagues: [bob, carol] })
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
        let attempt = async |url: &str| self.post_alert(url, number).await;
        at_any_replica(&self.servers, GIVE_UP, attempt).await.map_err(|failure| failure.to_string())
    }

    /// Only an alert over HTTP can have a severity.
    async fn post_alert(&self, url: &str, number: usize) -> io::Result<AttemptOutcome<MessageId>> {
        let (severity, text) = ALERTS[number % ALERTS.len()];
        let path = format!("/rooms/{}/incidents?severity={severity}&dedup=alert-{number}", &ROOM[1..]);
        let mut web = WebClient::connect(url, &self.servers).await?;
        let answer = web.post_text(web.request(&path, MONITOR, &self.password), text).await?;
        if let Some(OkLine::Trigger { id, .. }) = OkLine::parse(&answer) {
            return Ok(AttemptOutcome::Done(id));
        }
        let is_refused = matches!(Reply::parse(&answer), Some(Reply::Err { .. }));
        Ok(if is_refused { AttemptOutcome::Refused(answer) } else { AttemptOutcome::Later(answer) })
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
    for line in [
        "join|#general".to_owned(),
        "join|#general|bob".to_owned(),
        "join|#general|carol".to_owned(),
        format!("join|{ROOM}"),
        format!("set|{ROOM}|access|closed"),
        format!("set|{ROOM}|topic|Deployments and alerts"),
        format!("join|{ROOM}|bob"),
        format!("join|{ROOM}|carol"),
        format!("join|{ROOM}|{MONITOR}"),
        format!("set|{ROOM}|escalate|{}s", ESCALATE.as_secs()),
    ] {
        request(anna, &line).await?;
    }
    Ok(())
}

/// Returns once the pager has announced the rotation, so that the messages of each demo are in the same order.
async fn set_rotation(anna: &Client, mut events: Events) -> Result<(), Failure> {
    let start = Timestamp::now().strftime("%Y-%m-%dT%H:00[UTC]");
    request(anna, &format!("set|{ROOM}|rotation|{USER},bob,carol|1w|{start}")).await?;
    while events.next().await.is_some_and(|event| !matches!(event, Event::Message(message) if message.from == "@pager"))
    {
    }
    Ok(())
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
    Ok(())
}

/// Sends a message, and returns its id.
async fn post(client: &Client, line: &str) -> Result<MessageId, Failure> {
    let answer = request(client, line).await?;
    match answer.ok_line() {
        Some(OkLine::Sent { id, .. }) => Ok(id),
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
