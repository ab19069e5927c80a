//! `plainsong account list`.

use chat::AccountOverview;
use plainsong_command::{Failure, output};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::Config;

use crate::operator::members::OperatorArgs;
use crate::operator::print_all;

/// Prints all accounts or only the admins, fetching one page of the list after another.
pub fn run(operator: &OperatorArgs, config: &Config, only_admins: bool) -> Result<(), Failure> {
    let request = if only_admins { OperatorRequest::Admins } else { OperatorRequest::Accounts };
    print_all(operator, config, request, |reply| {
        let OperatorReply::Accounts(accounts) = reply else { return None };
        Some(accounts.iter().map(|account| (row(account), account.name.clone())).collect())
    })
}

/// Formats an account as one row, separated by tabs so that `cut` finds the columns.
fn row(account: &AccountOverview) -> String {
    let AccountOverview { name, login, suspended, rooms } = account;
    let login = login.map_or_else(|| "-".to_owned(), |time| time.to_string());
    let state = if *suspended { "suspended" } else { "active" };
    let rooms = if rooms.is_empty() { "-".to_owned() } else { rooms.join(" ") };
    let [name, rooms] = [name, &rooms].map(|text| output::column(text));
    format!("{name}\t{login}\t{state}\t{rooms}\n")
}
