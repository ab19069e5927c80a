//! `plainsong completions` and `plainsong man`: generate shell completions and manual pages from the definition of the command line.

use std::io;
use std::path::{Path, PathBuf};

use clap::error::ErrorKind;
use clap::{Args, CommandFactory as _, ValueHint};
use clap_complete::Shell;
use plainsong_command::output;

use crate::Cli;

/// The arguments of `plainsong completions`.
#[derive(Args, Debug)]
pub struct CompletionsArgs {
    /// The shell for which to print the script
    pub shell: Shell,
}

/// The arguments of `plainsong man`.
#[derive(Args, Debug)]
pub struct ManArgs {
    /// The subcommand whose page to print [default: the page for plainsong itself]
    pub subcommand: Option<String>,
    /// Write all manual pages to this directory
    #[arg(long, value_name = "FOLDER", conflicts_with = "subcommand", value_hint = ValueHint::DirPath)]
    pub to: Option<PathBuf>,
}

/// Prints a completion script for a shell.
pub fn completions(args: &CompletionsArgs) -> io::Result<()> {
    let mut text = Vec::new();
    clap_complete::generate(args.shell, &mut Cli::command(), "plainsong", &mut text);
    output::print(&String::from_utf8_lossy(&text))
}

/// Prints one manual page in roff, or writes all manual pages to a directory.
pub fn man(args: &ManArgs) -> io::Result<()> {
    let all = described();
    match &args.to {
        Some(folder) => write_all(&all, folder),
        None => output::print(&page(all, args.subcommand.as_deref())?),
    }
}

fn described() -> clap::Command {
    // There is no page for `plainsong help`.
    let mut all = Cli::command().disable_help_subcommand(true);
    // Building gives each subcommand its full name and the global option `--config`.
    all.build();
    all
}

fn page(mut all: clap::Command, subcommand: Option<&str>) -> io::Result<String> {
    let name = subcommand.unwrap_or_default();
    let found = if name.is_empty() { Some(&all) } else { all.find_subcommand(name) };
    let Some(found) = found.cloned() else {
        let why = format!("unknown subcommand {name}: `plainsong help --all` lists them");
        all.error(ErrorKind::InvalidSubcommand, why).exit();
    };
    let mut text = Vec::new();
    manual(found).render(&mut text)?;
    Ok(String::from_utf8_lossy(&text).into_owned())
}

fn manual(command: clap::Command) -> clap_mangen::Man {
    clap_mangen::Man::new(command).source(Cli::command().render_version().trim_end())
}

/// Writes the manual pages of a command and of all its nested subcommands, to which the other pages refer.
fn write_all(command: &clap::Command, folder: &Path) -> io::Result<()> {
    command.get_subcommands().filter(|one| !one.is_hide_set()).try_for_each(|one| write_all(one, folder))?;
    manual(command.clone()).generate_to(folder).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_shows_the_whole_command_and_links_to_pages_that_exist() {
        let account = page(described(), Some("account")).expect("rendered");
        assert!(account.contains("\n\\fBplainsong account\\fR [\\fB\\-\\-config\\fR]"), "{account}");
        let folder = tempfile::tempdir().expect("a folder");
        write_all(&described(), folder.path()).expect("written");
        let mut links = 0;
        for entry in folder.path().read_dir().expect("it lists") {
            let text = std::fs::read_to_string(entry.expect("it lists").path()).expect("text");
            assert!(text.contains(concat!("\"plainsong ", env!("CARGO_PKG_VERSION"))), "{text}");
            for name in text.lines().filter_map(|line| line.strip_suffix("(1)")) {
                links += 1;
                assert!(folder.path().join(format!("{}.1", name.replace('\\', ""))).exists(), "{name}");
            }
        }
        assert!(links > 20, "{links}");
    }
}
