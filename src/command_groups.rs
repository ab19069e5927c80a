//! Lists the subcommands under headings in `plainsong --help`.
//!
//! clap has only one heading for all subcommands. So it formats the list, and this module inserts the headings between the rows.

use clap::Command;

/// The headings, each with its subcommands in the order in which they are listed.
const GROUPS: [(&str, &[&str]); 10] = [
    ("Run", &["demo", "cluster", "server", "irc"]),
    ("Install", &["init", "setup", "check-config"]),
    ("Chat", &["client", "send"]),
    ("Accounts and rooms", &["account", "room", "message", "forget"]),
    ("Move in and out", &["import", "export"]),
    ("Manage the cluster", &["status", "apply", "host", "leader", "upgrade", "found", "leave", "remove"]),
    ("Back up and repair", &["backup", "restore", "verify", "rebuild", "recover"]),
    ("Investigate", &["log", "replay", "report"]),
    ("Test", &["bench", "drill"]),
    // clap lists its own `help` last.
    ("Help", &["completions", "man"]),
];

/// Returns the top-level command with a help text that lists its subcommands in groups.
pub(super) fn with_headings(mut command: Command) -> Command {
    for (position, name) in GROUPS.iter().flat_map(|(_, names)| *names).enumerate() {
        command = command.mut_subcommand(name, |subcommand| subcommand.display_order(position));
    }
    let style = *command.get_styles().get_header();
    let rows = command.clone().help_template("{subcommands}").render_help();
    let mut list = String::new();
    for (plain, styled) in rows.to_string().lines().zip(rows.ansi().to_string().lines()) {
        // A description that continues from the previous row is indented further.
        let name = plain.strip_prefix("  ").and_then(|row| row.split(' ').next());
        if let Some((heading, _)) = GROUPS.iter().find(|(_, names)| Some(names[0]) == name) {
            list += &format!("\n{style}{heading}:{style:#}\n");
        }
        list += styled;
        list.push('\n');
    }
    command.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n{list}\n{style}Options:{style:#}\n{{options}}{{after-help}}"
    ))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::Cli;

    #[test]
    fn every_subcommand_is_in_exactly_one_group() {
        let command = Cli::command();
        let mut defined: Vec<&str> = command.get_subcommands().map(Command::get_name).collect();
        let mut grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| names.iter().copied()).collect();
        defined.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(defined, grouped, "add the new subcommand to GROUPS");
    }

    #[test]
    fn the_help_lists_each_subcommand_under_its_heading_at_any_width() {
        for width in [40, 80, 200] {
            let help = with_headings(Cli::command().term_width(width)).render_help().to_string();
            for (heading, names) in GROUPS {
                let (_, section) = help.split_once(&format!("\n{heading}:\n")).unwrap_or_else(|| panic!("{help}"));
                let rows = section.lines().take_while(|line| !line.ends_with(':') || line.starts_with(' '));
                let first_words = rows.filter_map(|row| row.strip_prefix("  ")?.split(' ').next());
                let listed: Vec<&str> = first_words.filter(|word| !["", "help"].contains(word)).collect();
                assert_eq!(listed, names, "{help}");
            }
            assert!(help.contains("--config") && help.contains("Getting started:"), "{help}");
        }
    }
}
