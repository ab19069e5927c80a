//! Asks the members to change an account or a room, and retries while they enable the log format that the change needs.
//!
//! All attempts carry the same idempotency key, so the change takes effect once, however many members are asked.

pub(super) mod account;
mod deletion;
mod erasure;
pub(super) mod first_admin;
pub(super) mod forget;
pub(super) mod found;
pub(super) mod import;
pub(super) mod leader;
pub(super) mod members;
pub(super) mod message;
mod operator_client;
mod paging_impact;
pub(super) mod report;
pub(super) mod room;

use std::time::Duration;

use chat::{AccountChange, Command, Name, RetryCode};
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_consensus::{ChangeVerdict, Index};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::Config;
use plainsong_server::random_key;
use tokio::time::{Instant, sleep};

use members::OperatorArgs;
use operator_client::{ChangeAnswer, MemberAnswer, ask_any, ask_for_change, is_being_enabled};

/// How long to retry while a new kind of change is being enabled. Its first use enables it, which takes one round of replication.
const ENABLED_WITHIN: Duration = Duration::from_secs(5);
const ENABLING_PAUSE: Duration = Duration::from_millis(100);

/// Fetches and prints a list page by page. `page` turns a reply into its rows, each with the text to print and the name after which the
/// next page begins.
fn print_all(
    operator: &OperatorArgs,
    config: &Config,
    request: fn(String) -> OperatorRequest,
    page: impl Fn(&OperatorReply) -> Option<Vec<(String, String)>>,
) -> Result<(), Failure> {
    let access = operator.access(config)?;
    let mut after = String::new();
    loop {
        let answer = block_on(ask_any(&operator.contacts(config), &access, &request(after)))??.answer;
        let Some(page) = answer.reply.as_ref().and_then(&page) else {
            let why = describe(answer.reply);
            return Err(Failure::new(Exit::Temporary, format!("the list cannot be read now ({why})")));
        };
        let (rows, names): (Vec<String>, Vec<String>) = page.into_iter().unzip();
        let Some(last) = names.into_iter().next_back() else { return Ok(()) };
        output::print(&rows.concat())?;
        after = last;
    }
}

/// Explains a failure in which no member has answered a request that earlier releases do not know. They close the connection, as if they
/// were down, so this checks whether they answer a request that every release knows.
fn explain_if_outdated(failure: Failure, operator: &OperatorArgs, config: &Config) -> Failure {
    let answers = |access| {
        let contacts = operator.contacts(config);
        matches!(block_on(ask_any(&contacts, &access, &OperatorRequest::MemberDirectory)), Ok(Ok(_)))
    };
    if failure.exit() == Exit::Unavailable && operator.access(config).is_ok_and(answers) {
        let why = "the replicas did not take the request, probably because they run an earlier release";
        return Failure::new(Exit::Temporary, format!("{why}: upgrade all of them, and repeat the command"));
    }
    failure
}

/// Returns the line of a reply that is not the expected one, for an error message.
fn describe(reply: Option<OperatorReply>) -> String {
    reply.map(|reply| reply.to_string()).unwrap_or_default()
}

/// Quotes a word for a shell.
fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Changes an account or a room as an operator. Returns the index of the change's log entry, and whether an earlier
/// attempt may already have made the change.
pub(super) fn operate(
    operator: &OperatorArgs,
    config: &Config,
    name: &Name,
    change: AccountChange,
) -> Result<(Index, bool), Failure> {
    let command = Command::Operator { key: random_key(), name: name.clone(), change };
    let Submitted { entry, is_repeat, .. } = submit(operator, config, command)?;
    Ok((entry, is_repeat))
}

/// The result of an operator's command that the cluster has applied.
struct Submitted {
    /// The index of its log entry.
    entry: Index,
    /// Whether that entry may repeat an earlier one.
    is_repeat: bool,
    /// The `ok` line that a client would get for the same change.
    reply: String,
    /// The internal address of the member that has answered.
    member: String,
}

/// Has the members append an operator's command to the log, and waits until it is applied.
fn submit(operator: &OperatorArgs, config: &Config, command: Command) -> Result<Submitted, Failure> {
    let access = operator.access(config)?;
    let request = OperatorRequest::Account(command);
    let (MemberAnswer { member, answer }, is_repeat) = block_on(async {
        let mut deadline = None;
        let mut was_repeated = false;
        loop {
            let ChangeAnswer { answered, is_repeat } =
                ask_for_change(&operator.contacts(config), &access, &request).await?;
            was_repeated |= is_repeat;
            let deadline = *deadline.get_or_insert_with(|| Instant::now() + ENABLED_WITHIN);
            if !is_being_enabled(&answered.answer) || Instant::now() >= deadline {
                return Ok::<_, Failure>((answered, was_repeated));
            }
            sleep(ENABLING_PAUSE).await;
        }
    })??;
    match answer.reply {
        Some(OperatorReply::Changed(reply)) if let ChangeVerdict::Done(entry) = answer.verdict => {
            Ok(Submitted { entry, is_repeat, reply, member })
        }
        Some(OperatorReply::Refused { code, text }) => Err(Failure::new(Exit::Failed, format!("{text} ({code})"))),
        Some(OperatorReply::Retry { code, text }) if code != RetryCode::Unknown.as_str() => {
            Err(Failure::new(Exit::Temporary, format!("{text} ({code})")))
        }
        other => {
            let response = describe(other);
            let next = "check with `plainsong client`, and repeat the command";
            Err(Failure::new(Exit::Temporary, format!("the outcome is unknown ({response}): {next}")))
        }
    }
}
