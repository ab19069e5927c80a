//! `plainsong send`: sends one message from a script. The exit code says whether it is stored.
//!
//! Promises
//! - Exit code 0 means that the message is stored. After 75 or 69, the same command with the same key may be repeated:
//!   the message is stored only once. A long text is several messages, and the command continues where it stopped.
//! - The text is complete before the account logs in, so a slow program on the pipe does not keep the account online.
//! - The sender's own messages are not affected: nothing is shown, and nothing counts as delivered.

use std::io::{self, IsTerminal, Read};
use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::{ErrCode, Key, Name, Reply};
use clap::{Args, ValueHint};
use plainsong_client::{Client, Fetch, FinalLine, Remember, RequestError, Resolver, Verdict};
use plainsong_command::access::{PASSWORD_VARIABLE, PasswordArg, Servers, variable};
use plainsong_command::escape::escape_for_terminal;
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_server::config::{LINE_BYTES_MAX, LINE_BYTES_MIN};
use plainsong_server::{random_key, text};
use tokio::time::timeout;

use crate::upload::Upload;

/// The environment variables with the name of the system's user. Cron sets the first.
const USER_VARIABLES: [&str; 2] = ["LOGNAME", "USER"];

/// The whole exchange may take this many times `--wait`. The client starts its own time limit again with each
/// successful login, and a cluster may accept a login and still refuse to store.
const WAITS_MAX: u32 = 2;

/// The largest accepted input; a longer one is hardly intended. Of a long text below this limit, the beginning and the end are sent.
const INPUT_BYTES_MAX: u64 = 64 << 20;

/// The text at the end of `--help`.
pub const HELP: &str = "\
A text of several lines is sent as one message. On success the command prints nothing, because cron mails any output. A text that is \
too long for one message is split into several. If it exceeds 64 KiB, only its beginning and its end are sent.

The sending account must exist and, to write to a room, must be a member of it. Its password is read from --password-file or the \
environment variable PLAINSONG_PASSWORD.

The command reads only `replicas` and `tls` from the config. Set PLAINSONG_SERVERS=host:port,host:port to use it without a config. It \
uses TLS under the same conditions as `plainsong client`.

Examples (quote '#ops', because # starts a comment in the shell):
  plainsong send --as cron alice 'the backup is done'
  df -h / | plainsong send --as cron --password-file ~/.plainsong '#ops'
  plainsong send --as cron --file graph.png '#ops' 'load average'
  plainsong send --as cron --key \"backup-$(date +%F)\" alice -- \"$text\"

On a host where plainsong is not installed, use curl:
  curl -f -u cron:secret -d 'disk 3 is full' http://127.0.0.1:8001/rooms/ops

Exit codes: 0 stored, 1 refused, 2 usage error, 66 a file cannot be read, 69 no replica answers, 74 standard input cannot be read, 75 \
timed out (try again with the key that is printed), 78 invalid config.";

/// The arguments of `plainsong send`.
#[derive(Debug, Args)]
pub struct SendArgs {
    /// The recipient: an account, or a room that the sender has joined, such as '#ops'
    #[arg(value_parser = Name::fold_either)]
    pub to: Name,
    /// The text of the message [default: read from standard input]
    pub text: Option<String>,
    /// Attach this file to the message; the text is then optional
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub file: Option<PathBuf>,
    /// The account that sends the message [default: your user name on this system]
    #[arg(long = "as", value_name = "NAME", value_parser = Name::fold)]
    pub sender: Option<Name>,
    /// An idempotency key: a message that is sent again with the same key is stored only once [default: random]
    #[arg(long, value_parser = Key::new)]
    pub key: Option<Key>,
    #[command(flatten)]
    pub(crate) password: PasswordArg,
    /// The timeout for finding a replica, and for each reply
    #[arg(long, value_name = "SECONDS", default_value = "30", value_parser = plainsong_command::seconds)]
    pub wait: Duration,
}

/// Sends one message, and returns once it is stored.
pub fn run(args: &SendArgs, file: &Path) -> Result<(), Failure> {
    let unknown = || Failure::new(Exit::Usage, "the sender is unknown: name an account with --as NAME");
    let system_user = || USER_VARIABLES.into_iter().find_map(variable);
    let sender = args.sender.as_ref().map(Name::to_string).or_else(system_user).ok_or_else(unknown)?;
    let password = args.password.read()?;
    let servers = Servers::find(&[], file)?;
    let key = args.key.clone().unwrap_or_else(random_key);
    if let Some(path) = &args.file {
        let secret = password.unwrap_or_default();
        let text = args.text.clone();
        let to = args.to.clone();
        let upload = Upload { path: path.clone(), text, to, key: key.clone(), sender, secret };
        return block_on(upload.send(&servers, args.wait))?.map_err(|failure| repeated(failure, &key));
    }
    let mut options = servers.clone().options();
    options.connect_give_up = args.wait;
    options.give_up = args.wait;
    options.fetch = Fetch::Nothing;
    options.remember = Remember::Password;
    let text = match &args.text {
        Some(text) => text.clone().into_bytes(),
        None => read_text()?,
    };
    let text = text::read(&text).map_err(|not| Failure::of(Exit::Failed, &not).within("not sent"))?;
    if text.is_empty() {
        return Err(Failure::new(Exit::Failed, "not sent: the text is empty"));
    }
    let text = text::shortened(&text);
    let storing = async {
        let resolver = Resolver::global();
        if timeout(args.wait, resolver.wait_for_any(&options.servers)).await.is_err()
            && let Some(problem) = options.servers.iter().find_map(|server| resolver.lookup_problem(server))
        {
            return Err(Failure::new(Exit::Unavailable, format!("not sent: {problem}")));
        }
        if password.is_some() {
            servers.warn_if_exposed().await;
        }
        let (client, events) =
            Client::connect(options).await.map_err(|error| Failure::from(error).within("not sent"))?;
        // The client acknowledges only messages that a reader of events has seen.
        drop(events);
        let storing = store(&client, &sender, password.as_deref(), &args.to, &key, &text);
        let late = Failure::new(Exit::Temporary, "No replica answered in time");
        timeout(args.wait * WAITS_MAX, storing).await.unwrap_or(Err(late))
    };
    block_on(storing)?.map_err(|failure| repeated(failure, &key))
}

/// Adds to a temporary failure, after which the message may or may not be stored, the advice to send it again with the same key.
fn repeated(failure: Failure, key: &Key) -> Failure {
    match failure.exit() {
        Exit::Temporary => {
            let next = format!("send it again with --key {key}: it is stored only once");
            Failure::new(Exit::Temporary, format!("the message may or may not have been stored. {failure}\n{next}"))
        }
        _ => failure,
    }
}

async fn store(
    client: &Client,
    sender: &str,
    password: Option<&str>,
    to: &Name,
    key: &Key,
    text: &str,
) -> Result<(), Failure> {
    let ended = |error: RequestError| Failure::of(Exit::Usage, &error).within("not sent");
    let entered = client.login(sender, password).await.map_err(ended)?;
    let next = match entered.verdict() {
        Verdict::Err(Some(ErrCode::WrongPassword)) if password.is_none() => {
            format!("; give the password with --password-file FILE or {PASSWORD_VARIABLE}")
        }
        Verdict::Err(Some(ErrCode::NoSuchUser)) => format!("; `plainsong account create {sender}` creates it"),
        _ => String::new(),
    };
    judge(&entered, &format!("not sent: {sender} cannot log in"), &next)?;
    let mut lines = text::parts(text, to, key, LINE_BYTES_MAX as usize);
    let mut at = 0;
    while let Some(line) = lines.get(at) {
        let last = client.request(line).await.map_err(ended)?.final_line;
        if last.verdict() == Verdict::Err(Some(ErrCode::TooLong))
            && at == 0
            && let Some(shorter) = shorter(line, |line_bytes| text::parts(text, to, key, line_bytes))
        {
            lines = shorter;
            continue;
        }
        let next = match last.verdict() {
            Verdict::Err(Some(ErrCode::NotAMember)) => {
                format!("; join it first: echo 'join|{to}' | plainsong client --login {sender}")
            }
            _ => String::new(),
        };
        judge(&last, &format!("not sent to {to}"), &next)?;
        at += 1;
    }
    Ok(())
}

/// Splits the text again, into lines that are shorter than the refused one, or returns `None` if that is impossible. The replicas' limit is
/// unknown: halving finds its default exactly, and any other limit to within a factor of two.
fn shorter(refused: &str, parts: impl Fn(usize) -> Vec<String>) -> Option<Vec<String>> {
    let lengths = std::iter::successors(Some(LINE_BYTES_MAX / 2), |length| Some(length / 2));
    let lengths = lengths.take_while(|length| *length >= LINE_BYTES_MIN);
    lengths.map(|length| parts(length as usize)).find(|lines| lines.iter().all(|line| line.len() < refused.len()))
}

/// Converts the final line of a reply into a result. A `retry` is a temporary failure. The failure for an `err` says
/// `what` was refused, why, and what to do `next`.
pub fn judge(last: &FinalLine, what: &str, next: &str) -> Result<(), Failure> {
    let in_words = |code: &str, text: &str| escape_for_terminal(&format!("{text} ({code})")).into_owned();
    match last.reply() {
        Reply::Ok(_) => Ok(()),
        // An earlier try at another replica may have succeeded.
        Reply::Retry { code, text } => {
            Err(Failure::new(Exit::Temporary, format!("Last response: {}", in_words(code.as_str(), &text))))
        }
        Reply::Err { code, text } => {
            Err(Failure::new(Exit::Failed, format!("{what}: {}{next}", in_words(code.as_str(), &text))))
        }
    }
}

/// Reads standard input to its end.
fn read_text() -> Result<Vec<u8>, Failure> {
    if io::stdin().is_terminal() {
        output::print_stderr("type the message; Ctrl-D at the start of a line sends it");
    }
    let mut text = Vec::new();
    let length = io::stdin().lock().take(INPUT_BYTES_MAX + 1).read_to_end(&mut text)?;
    if length as u64 > INPUT_BYTES_MAX {
        let why = "not sent: the text is larger than 64 MiB; send only its end, for example with: tail -c 60000";
        return Err(Failure::new(Exit::Failed, why));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_argument_cannot_add_a_field() {
        let command = || SendArgs::augment_args(clap::Command::new("send"));
        let is_taken = |arguments: &[&str]| command().try_get_matches_from([&["send"][..], arguments].concat()).is_ok();
        assert!(is_taken(&["#Ops", "--as", "Bob", "--key", "k"]));
        for arguments in
            [&["bob|hi"][..], &["#ops|hi"], &["x", "--as", "bob\n4"], &["x", "--as", "#ops"], &["x", "--key", "k|4"]]
        {
            assert!(!is_taken(arguments), "{arguments:?}");
        }
    }
}
