//! Asks the members to change an account or a room, and repeats the question while they enable a new kind of change.
//!
//! All requests have one key, so the change is made once, however many members are asked.

pub(super) mod account;
mod deletion;
pub(super) mod found;
pub(super) mod leader;
pub(super) mod members;
pub(super) mod report;
pub(super) mod room;
pub(super) mod upgrade;

use std::time::Duration;

use chat::{AccountChange, Command, Name, Reply, RetryCode};
use tokio::time::sleep;

use super::{Exit, Failure, block_on};
use crate::terminal::output;
use members::{OperatorArgs, access, ask};
use plainsong::config::Config;
use plainsong::consensus::{ChangeVerdict, Index};
use plainsong::random_key;
use plainsong::wire::admin::Question;

/// The first use of a new kind of change enables it. That takes one round of the log.
const ENABLED_WITHIN: u32 = 50;
const ENABLING_PAUSE: Duration = Duration::from_millis(100);

/// Prints a list, one part after the other. `row` reads a line of it: what is printed, and after which name the next part begins.
fn print_all(
    operator: &OperatorArgs,
    config: &Config,
    question: fn(String) -> Question,
    row: impl Fn(&str) -> Option<(String, String)>,
) -> Result<(), Failure> {
    let access = access(config)?;
    let mut after = String::new();
    loop {
        let (_, answer) = block_on(ask(&operator.contacts(config), &access, &question(after)))??;
        let said = answer.said.unwrap_or_default();
        if !matches!(answer.verdict, ChangeVerdict::Done(_)) {
            return Err(Failure::new(Exit::Temporary, format!("the list cannot be read now ({said})")));
        }
        let (rows, names): (Vec<String>, Vec<String>) = said.lines().filter_map(&row).unzip();
        let Some(last) = names.into_iter().next_back() else { return Ok(()) };
        output::print(&rows.concat())?;
        after = last;
    }
}

/// The word in quotes, for a shell.
fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Makes the change, or says why not. Returns the member that has made it, and its entry.
pub(super) fn operate(
    operator: &OperatorArgs,
    config: &Config,
    name: &Name,
    change: AccountChange,
) -> Result<(String, Index), Failure> {
    let access = access(config)?;
    let key = random_key();
    let question = Question::Account(Command::Operator { key, name: name.clone(), change });
    let (member, answer) = block_on(async {
        for _ in 1..ENABLED_WITHIN {
            let (member, answer) = ask(&operator.contacts(config), &access, &question).await?;
            match answer.said.as_deref().and_then(Reply::parse) {
                Some(Reply::Retry { code, .. }) if code == RetryCode::Upgrading.into() => sleep(ENABLING_PAUSE).await,
                _ => return Ok((member, answer)),
            }
        }
        ask(&operator.contacts(config), &access, &question).await
    })??;
    let said = answer.said.unwrap_or_default();
    match Reply::parse(&said) {
        Some(Reply::Ok(_)) if let ChangeVerdict::Done(entry) = answer.verdict => Ok((member, entry)),
        Some(Reply::Err { code, text }) => Err(Failure::new(Exit::Failed, format!("{text} ({})", code.as_str()))),
        Some(Reply::Retry { code, text }) if code != RetryCode::Unknown.into() => {
            Err(Failure::new(Exit::Temporary, format!("{text} ({})", code.as_str())))
        }
        _ => {
            let next = "check with `plainsong client`, and repeat the command";
            Err(Failure::new(Exit::Temporary, format!("the outcome is unknown ({said}): {next}")))
        }
    }
}
