//! Gives each action of `plainsong account`, and each drill, a help page of its own.
//!
//! These are parsed as values rather than subcommands, because their options may also precede them, as in `account --admin create ann`.
//! Only the command that prints help has them as subcommands.

mod account;

use clap::{Arg, Command};
use drill::{DRILLS, Drill};

/// Adds the help pages to the top-level command. The result must not be used to run a command line.
pub(super) fn with_pages(command: Command) -> Command {
    command
        .mut_subcommand("account", |command| add_pages(command, account::pages))
        .mut_subcommand("drill", |command| add_pages(command, drill_pages))
}

/// Adds hidden subcommands. `pages` builds them from the command's arguments, except the first, which names the action.
fn add_pages(command: Command, pages: fn(&[Arg]) -> Vec<Command>) -> Command {
    let arguments: Vec<Arg> = command.get_arguments().skip(1).cloned().collect();
    command
        .subcommand_negates_reqs(true)
        .disable_help_subcommand(true)
        .subcommands(pages(&arguments).into_iter().map(|page| page.hide(true)))
}

fn drill_pages(arguments: &[Arg]) -> Vec<Command> {
    let page = |drill: &Drill| {
        let example = format!("Example:\n  plainsong drill {}", drill.name);
        Command::new(drill.name).about(drill.claim).args(arguments).after_help(example)
    };
    DRILLS.iter().map(page).collect()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::{Cli, explain};

    /// Returns what is printed for a command line that is not run.
    fn printed(line: &str) -> String {
        let words: Vec<_> = format!("plainsong {line}").split(' ').map(Into::into).collect();
        explain(Cli::command().try_get_matches_from(&words).expect_err(line), &words).to_string()
    }

    #[test]
    fn the_help_of_an_action_has_its_own_usage_and_examples() {
        let all = with_pages(Cli::command());
        all.clone().debug_assert();
        let mut pages = 0;
        for command in all.get_subcommands() {
            for action in command.get_subcommands() {
                let words = format!("{} {}", command.get_name(), action.get_name());
                let help = printed(&format!("{words} --help"));
                assert!(help.contains(&format!("Usage: plainsong {words} ")), "{help}");
                let examples: Vec<&str> = help.lines().filter_map(|line| line.strip_prefix("  plainsong ")).collect();
                assert!(!examples.is_empty() && examples.iter().all(|line| line.starts_with(&words)), "{help}");
                assert_eq!(printed(&format!("help {words}")), help);
                pages += 1;
            }
        }
        assert!(pages > DRILLS.len() + 10, "{pages}");
    }

    #[test]
    fn the_help_of_create_describes_only_create() {
        let help = printed("account create --help");
        assert!(["--generate", "--admin", "--member", "--config"].iter().all(|word| help.contains(word)), "{help}");
        assert!(!["--erase", "--remove", "list", "suspend", "close"].iter().any(|word| help.contains(word)), "{help}");
        assert_eq!(printed("account --data close --admin create ann -h"), help);
    }

    #[test]
    fn options_may_precede_the_action() {
        let words = "plainsong account --join #a --generate create --join #b ann --to file".split(' ');
        let given = Cli::command().try_get_matches_from(words).expect("it is valid");
        let rooms = given.subcommand_matches("account").and_then(|account| account.get_raw("rooms"));
        assert_eq!(rooms.expect("they are given").collect::<Vec<_>>(), ["#a", "#b"]);
        assert!(printed("account --generate create ann --password-file f").contains("cannot be used with"));
    }
}
