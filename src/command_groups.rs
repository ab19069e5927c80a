//! Lists the subcommands under headings in `plainsong --help`, which has those that a team needs, and in `plainsong help --all`.
//!
//! clap has only one heading for all subcommands. So it formats the list, and this module inserts the headings between the rows.

use clap::Command;

/// Headings, each with its subcommands in the order in which they are listed.
type Groups = [(&'static str, &'static [&'static str])];

const COMMON: &Groups = &[
    ("Getting started", &["demo", "cluster", "client", "send"]),
    ("Run it on your hosts", &["init", "apply", "status", "check-config", "host", "upgrade", "backup"]),
    ("People and their history", &["account", "room", "import", "export"]),
];
const ALL: &Groups = &[
    ("Getting started", &["demo", "cluster", "client", "send"]),
    ("Run it on your hosts", &["init", "apply", "status", "check-config", "host", "upgrade", "leader"]),
    ("People and their history", &["account", "room", "message", "forget", "import", "export"]),
    ("Run it by hand", &["server", "irc", "setup", "found", "leave", "remove"]),
    ("Back up and repair", &["backup", "restore", "verify", "rebuild", "recover"]),
    ("Investigate", &["log", "replay", "report"]),
    ("Test", &["bench", "drill"]),
    ("Help", &["completions", "man", "help"]),
];
const MORE: &str = "`plainsong COMMAND --help` explains a command, and has examples.\n\
    `plainsong help --all` lists all commands, the options and the exit codes.";

/// Returns the top-level command with the short help.
pub(super) fn with_common(command: Command) -> Command {
    with_headings(command, COMMON, &format!("\n{MORE}\n"))
}

/// Returns the top-level command with the whole help.
pub(super) fn with_all(command: Command) -> Command {
    let style = *command.get_styles().get_header();
    with_headings(command, ALL, &format!("\n{style}Options:{style:#}\n{{options}}{{after-help}}"))
}

fn with_headings(command: Command, groups: &Groups, end: &str) -> Command {
    let names = Vec::from_iter(groups.iter().flat_map(|(_, names)| names.iter().copied()));
    let mut listed = command.clone();
    // This adds clap's own `help`.
    listed.build();
    let listed =
        listed.mut_subcommands(|subcommand| match names.iter().position(|name| *name == subcommand.get_name()) {
            Some(position) => subcommand.display_order(position),
            None => subcommand.hide(true),
        });
    let style = *command.get_styles().get_header();
    let rows = listed.help_template("{subcommands}").render_help();
    let mut list = String::new();
    for (plain, styled) in rows.to_string().lines().zip(rows.ansi().to_string().lines()) {
        // A description that continues from the previous row is indented further.
        let name = plain.strip_prefix("  ").and_then(|row| row.split(' ').next());
        if let Some((heading, _)) = groups.iter().find(|(_, names)| Some(names[0]) == name) {
            list += &format!("\n{style}{heading}:{style:#}\n");
        }
        list += styled;
        list.push('\n');
    }
    command.help_template(format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n{list}{end}"))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::Cli;

    #[test]
    fn every_subcommand_is_in_exactly_one_group() {
        let command = Cli::command();
        let mut defined: Vec<&str> = command.get_subcommands().map(Command::get_name).chain(["help"]).collect();
        let mut grouped: Vec<&str> = ALL.iter().flat_map(|(_, names)| names.iter().copied()).collect();
        defined.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(defined, grouped, "add the new subcommand to ALL");
    }

    #[test]
    fn the_help_lists_each_subcommand_under_its_heading_at_any_width() {
        for width in [40, 80, 200] {
            let command = || Cli::command().term_width(width);
            for (groups, mut command) in [(COMMON, with_common(command())), (ALL, with_all(command()))] {
                let help = command.render_help().to_string();
                for (heading, names) in groups {
                    let (_, section) = help.split_once(&format!("\n{heading}:\n")).unwrap_or_else(|| panic!("{help}"));
                    let rows = section.lines().take_while(|line| !line.starts_with(|first| first != ' '));
                    let first_words = rows.filter_map(|row| row.strip_prefix("  ")?.split(' ').next());
                    assert_eq!(Vec::from_iter(first_words.filter(|word| !word.is_empty())), *names, "{help}");
                }
                assert_eq!(help.contains("--config") && help.contains("Exit codes"), groups == ALL, "{help}");
            }
        }
    }

    #[test]
    fn the_short_help_takes_one_line_for_each_command() {
        let help = with_common(Cli::command().term_width(80)).render_help().to_string();
        assert!(help.lines().count() <= 28, "{help}");
    }
}
