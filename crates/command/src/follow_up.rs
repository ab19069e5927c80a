//! Completes the commands that a message suggests, such as `plainsong status`, with the program's path and the `--config` and `--data`
//! options of the current invocation.

use std::path::PathBuf;
use std::sync::OnceLock;

use clap::{ArgMatches, Command};

/// Builds the whole command line. That takes time, so it waits until a message needs it.
type DescribeCommands = fn() -> Command;

/// The options of this run.
static INVOCATION: OnceLock<(InvocationOptions, DescribeCommands)> = OnceLock::new();

/// The parts of this run's command line that the next one needs, too.
#[derive(Debug, Default)]
struct InvocationOptions {
    program: Option<String>,
    config: Option<String>,
    data: Option<String>,
}

/// Remembers the program's path and this run's `--config` and `--data`, which `complete` adds to suggested commands.
pub fn keep(given: &ArgMatches, commands: DescribeCommands) {
    let path = |of: &ArgMatches, option| {
        let path = of.try_get_one::<PathBuf>(option).ok().flatten();
        path.map(|path| quoted(&path.display().to_string()))
    };
    let options = InvocationOptions {
        // Without a slash, the shell found the program, and will find it again.
        program: std::env::args().next().filter(|program| program.contains('/')).map(|program| quoted(&program)),
        config: path(given, "config"),
        data: given.subcommand().and_then(|(_, of)| path(of, "dir")),
    };
    // A process runs only one command line, and a second call would store the same options.
    let _ = INVOCATION.set((options, commands));
}

/// Returns the text with this run's program path, `--config` and `--data` added to each `plainsong` command in it.
pub fn complete(text: &str) -> String {
    INVOCATION.get().map_or_else(|| text.to_owned(), |(given, commands)| given.complete(&commands(), text))
}

impl InvocationOptions {
    fn complete(&self, cli: &Command, text: &str) -> String {
        let mut completed = String::new();
        let mut copied = 0;
        for (at, name) in text.match_indices("plainsong ") {
            let rest = &text[at + name.len()..];
            let word = rest.split(|char: char| !char.is_ascii_lowercase() && char != '-').next().unwrap_or_default();
            let is_in_word = text[..at].ends_with(|char: char| char.is_alphanumeric() || "/-_.".contains(char));
            let Some(subcommand) = cli.find_subcommand(word).filter(|_| !is_in_word) else { continue };
            completed += &format!("{}{} {word}", &text[copied..at], self.program.as_deref().unwrap_or("plainsong"));
            copied = at + name.len() + word.len();
            let line = text[copied..].split(['`', '\n', ';']).next().unwrap_or_default();
            let takes_data = subcommand.get_arguments().any(|arg| arg.get_long() == Some("data"));
            // A command that names a folder in the data directory does not need `--data`.
            let data = self.data.as_ref().filter(|data| takes_data && !line.contains(data.as_str()));
            for (option, value) in [("--config", self.config.as_ref()), ("--data", data)] {
                completed.extend(value.filter(|_| !line.contains(option)).map(|value| format!(" {option} {value}")));
            }
        }
        completed + &text[copied..]
    }
}

/// The word, quoted for a shell if necessary.
pub fn quoted(word: &str) -> String {
    let is_shell_safe = |char: char| char.is_alphanumeric() || "/._-+:@%,=".contains(char);
    if !word.is_empty() && word.chars().all(is_shell_safe) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn commands() -> Command {
        let with_data = |name| Command::new(name).arg(clap::Arg::new("dir").long("data"));
        Command::new("plainsong")
            .subcommands(["cluster", "server", "rebuild"].map(with_data))
            .subcommand(Command::new("status"))
    }

    #[test]
    fn a_suggested_command_gets_the_options_of_this_one() {
        let given =
            InvocationOptions { program: None, config: Some("test.yaml".to_owned()), data: Some("/tmp/d".to_owned()) };
        for (text, completed) in [
            (
                "start it with `plainsong cluster`, or",
                "start it with `plainsong cluster --config test.yaml --data /tmp/d`, or",
            ),
            ("check `plainsong status`", "check `plainsong status --config test.yaml`"),
            ("next: plainsong server -i 3\n", "next: plainsong server --config test.yaml --data /tmp/d -i 3\n"),
            ("plainsong rebuild --state /tmp/d/1", "plainsong rebuild --config test.yaml --state /tmp/d/1"),
            ("cluster plainsong: 5 replicas of plainsong", "cluster plainsong: 5 replicas of plainsong"),
            ("/opt/plainsong status", "/opt/plainsong status"),
        ] {
            assert_eq!(given.complete(&commands(), text), completed);
            assert_eq!(InvocationOptions::default().complete(&commands(), text), text);
        }
    }

    #[test]
    fn the_program_is_named_as_it_was_called() {
        let given =
            InvocationOptions { program: Some("target/release/plainsong".to_owned()), ..InvocationOptions::default() };
        assert_eq!(given.complete(&commands(), "`plainsong status`"), "`target/release/plainsong status`");
        assert_eq!(quoted("my config.yaml"), "'my config.yaml'");
    }
}
