//! The commands with which an operator manages a running cluster.

mod access;
pub(super) mod account;
mod deletion;
mod erasure;
pub(super) mod forget;
pub(super) mod found;
pub(super) mod import;
pub(super) mod leader;
pub(super) mod message;
mod paging_impact;
pub(super) mod report;
pub(super) mod room;

use chat::{AccountChange, Command, Name};
use plainsong_command::operator::client::ask_any;
use plainsong_command::operator::{OperatorArgs, Submitted, describe, submit};
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_consensus::Index;
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::Config;
use plainsong_server::random_key;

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
