//! `plainsong client`: an interactive prompt in a terminal, or protocol lines in a pipeline. It fails over when its replica fails.
//!
//! In a terminal, [`console`] makes the decisions and [`terminal`] performs the I/O. In a pipeline, [`pipe`] reads requests and writes
//! their replies in order, and exits once the input has ended and every request is answered.
//!
//! Promises
//! - **A pipeline gets the same lines as with `nc`,** with these exceptions: the client adds idempotency keys to changes and hides them in
//!   the replies, does not print the greeting, and reports a failover on standard error.
//! - **Messages are acknowledged when they are shown, or taken from the pipe.** To the user or script, this looks like automatic
//!   acknowledgement: `6|` does not repeat messages that were shown, and counts only the new ones.
//! - After a failover, the client prints all undelivered messages, and those that it missed in rooms.
//! - In a terminal, it shows direct messages and those of the open room. For any other room, it reports once that there are new messages.
//! - In a terminal, it shows the events of incidents in every room, and rings the bell when its account is paged. A page in a history does
//!   not ring.
//! - While the account's notifications are paused, only a page rings the bell.
//! - A display name is shown only after its account name.
//! - In a terminal, it keeps looking for a replica until the user quits.
//! - However it ends, short of being killed outright or having no replica, it revokes the tickets that it created for itself.
//! - Text from other users cannot control the terminal.

mod cards;
mod chats;
mod commands;
mod console;
mod editor;
mod history_file;
mod keys;
mod look_back;
mod names;
mod oncall;
mod outages;
mod passwords;
mod people;
mod periods;
mod pipe;
mod quiet_hours;
mod raw;
mod receipts;
mod render;
mod rooms;
mod screen;
mod search;
mod signals;
mod terminal;

use std::io::{self, IsTerminal};
use std::os::fd::AsFd as _;
use std::path::Path;
use std::time::Duration;

use clap::Args;
use plainsong_client::{Client, ClientExtras, Fetch, Remember};
use plainsong_command::Failure;
use plainsong_command::access::{PasswordArg, Servers, variable};
use tokio::signal::unix::SignalKind;
use tokio::time::timeout;

use self::commands::login_line;
use signals::EndSignals;
use terminal::Login;

/// How long a replica may be silent before an interactive client probes it. It is short, because a person is waiting.
const PROBE_AFTER: Duration = Duration::from_millis(500);

/// How long a client that ends waits for the revocation of its tickets.
const REVOKE_WITHIN: Duration = Duration::from_secs(2);

/// The text at the end of `--help`.
pub const HELP: &str = "\
In a terminal, /create NAME creates an account, /join #ROOM joins a room, /to NAME opens a conversation, and /help lists the other \
commands. In a conversation, each line that you type is a message, and pasted text is sent as one message. A line that begins like a \
login is never sent as a message. While no conversation is open, you can also type protocol requests such as `send|bob|hi`. Ctrl-C \
clears the line, and Ctrl-D or /quit exits.

/page TEXT pages whoever is on call in the open room, and /help oncall lists the related commands. The terminal's bell rings when you \
are paged.

/name sets your display name, /pause and /quiet hold back notifications and the bell, except for pages, and /pin pins a message. /help \
people lists the related commands.

If its replica fails, the client connects to another one, logs in again, retries unanswered requests, and shows each new message once.

In a pipeline, the client reads and writes protocol lines, and exits at the end of its input.

The client reads only `replicas` and `tls` from the config. Set PLAINSONG_SERVERS=host:port,host:port to use it without a config. It \
reads the password from --password-file or PLAINSONG_PASSWORD, or prompts for it. The command history, which excludes passwords, is \
saved in $XDG_STATE_HOME/plainsong/history (by default under ~/.local/state).

The client uses TLS if the config has a `tls_port`, or if every address begins with tls://. It trusts the system's certificate \
authorities, and those in the file that `tls.ca` names in the config. Set SSL_CERT_FILE=FILE to trust another authority or a \
self-signed certificate instead of the system's authorities.

Examples:
  plainsong client --login alice
  plainsong client --server 127.0.0.1:5001 < script
  plainsong client --server tls://chat.example:6001

Exit codes: 0 success, 1 a piped request was refused (`err`), 2 usage error, 66 the password file cannot be read, 69 no replica \
answers, 74 I/O error, 75 timed out (try again), 78 invalid config.

Set NO_COLOR=1 to turn colours off.";

/// The arguments of `plainsong client`.
#[derive(Debug, Args)]
pub struct ClientArgs {
    /// Connect to this replica instead of those in the config; may be repeated
    #[arg(long = "server", value_name = "HOST:PORT")]
    pub servers: Vec<String>,
    /// Send and print raw protocol lines, without a prompt or explanations
    #[arg(long)]
    pub raw: bool,
    /// Log in to this account after connecting
    #[arg(long, value_name = "NAME")]
    pub login: Option<String>,
    #[command(flatten)]
    pub(crate) password: PasswordArg,
}

/// Runs `plainsong client`.
pub fn run(args: &ClientArgs, file: &Path) -> Result<(), Failure> {
    let servers = Servers::find(&args.servers, file)?;
    let password = args.password.read()?;
    let login = args.login.clone().map(|name| Login { name, password });
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let ended = runtime.block_on(run_session(servers, login, args.raw));
    // A thread may still read standard input, and cannot be stopped.
    runtime.shutdown_background();
    ended
}

/// Returns the label under which this terminal appears among the account's devices.
fn device_label() -> String {
    format!("Terminal on {}", plainsong_platform::host_name())
}

async fn run_session(servers: Servers, login: Option<Login>, is_raw: bool) -> Result<(), Failure> {
    // A password can also be typed later, or be in a piped line.
    servers.warn_if_exposed().await;
    let mut options = servers.clone().options();
    options.remember = Remember::Ticket;
    let is_seen = io::stdout().is_terminal();
    if is_seen && io::stdin().is_terminal() && variable("TERM").is_some_and(|term| term != "dumb") {
        // With one request in flight, lines stay in order through any failure. An interactive user does not notice the cost.
        options.in_flight_max = 1;
        options.give_up = Duration::MAX;
        options.probe_after = PROBE_AFTER;
        options.fetch = if is_raw { Fetch::Missed } else { Fetch::Waiting };
        let mut extras = ClientExtras::default();
        if !is_raw {
            extras = extras
                .incident_events_with_replies()
                .giving_up_on_upgrades()
                .giving_up_on_late_changes()
                .returning_delayed_answers()
                .labelled(&device_label());
        }
        let (client, events) = Client::open_with(options, extras)?;
        let session = async { Ok(terminal::run(&client, events, login, is_raw, &servers).await?) };
        return run_and_revoke(&client, session, &[SignalKind::hangup(), SignalKind::terminate()]).await;
    }
    let (client, events) = Client::connect(options).await?;
    let login = login.map(|Login { name, password }| login_line(&name, password.as_deref()));
    let input = tokio::io::BufReader::new(tokio::io::stdin());
    let backlog = || plainsong_platform::pipe::backlog(io::stdout().as_fd());
    let output = pipe::Output { writer: tokio::io::stdout(), backlog: &backlog, is_read_by_person: is_seen };
    let session = pipe::run(client.clone(), events, login, input, output);
    run_and_revoke(&client, session, &[]).await
}

/// Runs `session` until it ends or a signal arrives, and then revokes the client's tickets. The signals in `normal_ends` count as a success,
/// and the others end the process.
async fn run_and_revoke(
    client: &Client,
    session: impl Future<Output = Result<(), Failure>>,
    normal_ends: &[SignalKind],
) -> Result<(), Failure> {
    let mut signals = EndSignals::catch()?;
    let (ended, signal) = tokio::select! {
        biased;
        signal = signals.next() => (Ok(()), Some(signal)),
        ended = session => (ended, None),
    };
    // The session has dropped its events, so no message is acknowledged that was not shown.
    let _ = timeout(REVOKE_WITHIN, client.abort()).await;
    if let Some(signal) = signal.filter(|signal| !normal_ends.contains(signal)) {
        signals::die_from(signal);
    }
    ended
}
