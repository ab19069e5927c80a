//! Reads an account's password from a file or from the environment. A password is never an argument, because every user of the machine can
//! read arguments.

use std::fmt::Display;
use std::fs;
use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use plainsong_server::config::{is_readable_by_all, read_error_advice};
use plainsong_server::text::without_mark;

use super::variable;
use crate::{Exit, Failure, output};

/// The environment variable with the account's password.
pub const PASSWORD_VARIABLE: &str = "PLAINSONG_PASSWORD";

/// The `--password-file` option.
#[derive(Debug, Args)]
pub struct PasswordArg {
    /// Read the password from the first line of this file [default: the environment variable PLAINSONG_PASSWORD]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub password_file: Option<PathBuf>,
}

impl PasswordArg {
    /// Reads the password from `--password-file`, or else from `PLAINSONG_PASSWORD`. Returns `None` if neither gives one.
    pub fn read(&self) -> Result<Option<String>, Failure> {
        match &self.password_file {
            Some(path) => first_line(path).map(Some),
            None => Ok(variable(PASSWORD_VARIABLE).as_deref().and_then(line_of).map(str::to_owned)),
        }
    }
}

/// Reads a password from the first line of a file. Warns if every user can read the file.
pub fn first_line(path: &Path) -> Result<String, Failure> {
    const NEXT: &str = "name a file whose first line is the password";
    let unusable = |why: &dyn Display, next: &str| {
        Failure::new(Exit::NoInput, format!("{}: cannot read a password ({why}): {next}", path.display()))
    };
    let text = fs::read_to_string(path).map_err(|error| unusable(&error, read_error_advice(&error, NEXT)))?;
    if is_readable_by_all(path) {
        let file = path.display();
        output::print_stderr(&format!(
            "{file} contains a password, and every user of this machine can read it: run `chmod o-r` on it"
        ));
    }
    line_of(&text).map(str::to_owned).ok_or_else(|| unusable(&"its first line is empty", NEXT))
}

/// Returns the first line unless it is empty, without the byte order mark that editors on Windows add. Trailing white space is kept: a
/// replica ignores it, unless it is part of the account's password.
fn line_of(text: &str) -> Option<&str> {
    without_mark(text).lines().next().filter(|line| !line.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_the_first_line_however_it_was_saved() {
        for text in ["geheim", "geheim\n", "geheim\r\n\r\n", "\u{feff}geheim\r\n", "geheim\nnotes"] {
            assert_eq!(line_of(text), Some("geheim"), "{text:?}");
        }
        assert!(line_of("").is_none() && line_of("\ngeheim").is_none() && line_of("\u{feff}").is_none());
    }
}
