//! The help pages of the actions of `plainsong account`.

use clap::{Arg, Command, ValueEnum as _};

use crate::operator::account::AccountAction::{
    self, Admin, Close, Create, FirstAdmin, List, Password, Resume, Suspend,
};

const FOOTER: &str = "Run this as the user that runs the replicas, because it needs the cluster's secret. For the exit codes, see \
    `plainsong account --help`.";

/// Builds a page for each action, with those of the command's `arguments` that the action takes.
pub(super) fn pages(arguments: &[Arg]) -> Vec<Command> {
    let page = |&action: &AccountAction| {
        let about = action.to_possible_value().and_then(|value| value.get_help().cloned());
        empty_page(action)
            .about(about.expect("each action has a doc comment"))
            .args(arguments.iter().filter_map(|argument| adapt(argument.clone(), action)))
            .after_help(format!("{}\n\n{FOOTER}", examples(action)))
    };
    AccountAction::value_variants().iter().map(page).collect()
}

fn empty_page(action: AccountAction) -> Command {
    match action {
        Create => Command::new("create"),
        Password => Command::new("password").alias("passwd"),
        List => Command::new("list"),
        Admin => Command::new("admin"),
        FirstAdmin => Command::new("first-admin"),
        Suspend => Command::new("suspend"),
        Resume => Command::new("resume"),
        Close => Command::new("close"),
    }
}

/// Words the help of an argument for one action. Returns `None` if the action has no use for it.
fn adapt(argument: Arg, action: AccountAction) -> Option<Arg> {
    match (argument.get_id().as_str(), action) {
        ("name", List | FirstAdmin) => None,
        ("name", _) => Some(argument.required(true).help("The name of the account")),
        ("admin", Create) => Some(argument.help("Make the new account an admin")),
        ("admin", List) => Some(argument.help("List only the admins")),
        ("erase" | "yes", Close) | ("remove", Admin) => Some(argument),
        ("admin" | "erase" | "yes" | "remove", _) => None,
        ("password_file" | "generate" | "to" | "rooms" | "ticket", _) => {
            matches!(action, Create | Password).then_some(argument)
        }
        _ => Some(argument),
    }
}

fn examples(action: AccountAction) -> &'static str {
    match action {
        Create => {
            "Examples:
  plainsong account create bob            (prompts for the password)
  plainsong account create ann --admin    (ann can then invite others)
  plainsong account create cron --generate --to ~/.plainsong --join '#ops'
  plainsong account create alerts --ticket --join '#ops'"
        }
        Password => "Examples:\n  plainsong account password bob\n  plainsong account password bob --generate",
        List => {
            "Example:\n  plainsong account list | cut -f 1,2\n\n\
             There are four columns, separated by tabs: the name, the last login, `active` or `suspended`, and the rooms. A login within \
             an hour of the previous one is not recorded. An account that is in more than 24 rooms takes several lines. One with a \
             company login has two more columns: its name at the provider, and the issuer."
        }
        Admin => "Examples:\n  plainsong account admin bob\n  plainsong account admin bob --remove",
        FirstAdmin => "Example:\n  plainsong account first-admin\n\nA new link revokes the previous one.",
        Suspend => "Example:\n  plainsong account suspend bob",
        Resume => "Example:\n  plainsong account resume bob",
        Close => "Examples:\n  plainsong account close bob\n  plainsong account close bob --erase",
    }
}
