//! `plainsong account list`.

use chat::AccountOverview;
use plainsong_command::operator::OperatorArgs;
use plainsong_command::{Failure, output};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::Config;

use crate::operator::print_all;

/// Prints all accounts or only the admins, fetching one page of the list after another.
pub fn run(operator: &OperatorArgs, config: &Config, only_admins: bool) -> Result<(), Failure> {
    let request = if only_admins { OperatorRequest::Admins } else { OperatorRequest::Accounts };
    let issuer = config.login.as_ref().map_or("", |login| &login.issuer);
    print_all(operator, config, request, |reply| {
        let OperatorReply::Accounts(accounts) = reply else { return None };
        Some(accounts.iter().map(|account| (row(account, issuer), account.name.clone())).collect())
    })
}

/// Formats an account as one row, separated by tabs so that `cut` finds the columns. `issuer` is the configured one.
fn row(account: &AccountOverview, issuer: &str) -> String {
    let AccountOverview { name, login, suspended, rooms, company } = account;
    let login = login.map_or_else(|| "-".to_owned(), |time| time.to_string());
    let state = if *suspended { "suspended" } else { "active" };
    let rooms = if rooms.is_empty() { "-".to_owned() } else { rooms.join(" ") };
    let [name, rooms] = [name, &rooms].map(|text| output::column(text));
    let company = company.as_ref().map(|label| {
        let mark = if label.is_from(issuer) { "" } else { " (no longer configured)" };
        format!("\t{}\t{}{mark}", output::column(label.name()), output::column(label.issuer()))
    });
    format!("{name}\t{login}\t{state}\t{rooms}{}\n", company.unwrap_or_default())
}
